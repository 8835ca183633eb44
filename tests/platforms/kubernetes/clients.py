"""Clients of the chart's service, which never retry."""
import hashlib
import hmac
import http.client
import itertools
import json
import socket
import threading
import time

from control_plane import DOMAIN

SERVICE = f"dynamo-http.{DOMAIN}"


class Connection(http.client.HTTPConnection):
    """Like a connection through kube-proxy, it stays with its pod until it is closed, even if that pod is unready."""

    def __init__(self, kubelet, port, host=SERVICE):
        super().__init__(host, port)
        self.kubelet, self.turns = kubelet, itertools.count()

    def connect(self):
        ready = sorted(self.kubelet.records()["dynamo-http"])
        plain = socket.create_connection((ready[next(self.turns) % len(ready)], self.port), 30)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.sock = self.kubelet.api.tls.wrap_socket(plain, server_hostname=self.host)

    def call(self, method, path, body, headers):
        self.request(method, path, body, headers)
        response = self.getresponse()
        text = response.read().decode()
        if response.status >= 300:
            raise OSError(f"{method} {path}: {response.status} {text}")
        return text

    def http(self, token, method, path, body=None):
        return self.call(method, path, body, {"Authorization": f"Bearer {token}", "Content-Type": "text/plain"})

    def dynamodb(self, key_id, secret, operation, **request):
        """Calls an operation on the table "orders", with an AWS Signature Version 4."""
        body, now = json.dumps({"TableName": "orders"} | request), time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        headers = {"host": self.host, "x-amz-date": now, "x-amz-target": f"DynamoDB_20120810.{operation}"}
        signed, scope = ";".join(headers), f"{now[:8]}/us-east-1/dynamodb/aws4_request"
        canonical = "\n".join(["POST", "/", "", *map(":".join, headers.items()), "", signed, sha256(body)])
        key = f"AWS4{secret}".encode()
        for part in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{sha256(canonical)}"):
            key = hmac.digest(key, part.encode(), "sha256")
        signature = f"AWS4-HMAC-SHA256 Credential={key_id}/{scope}, SignedHeaders={signed}, Signature={key.hex()}"
        return json.loads(self.call("POST", "/", body, headers | {"Authorization": signature}))


def sha256(text):
    return hashlib.sha256(text.encode()).hexdigest()


class Load(threading.Thread):
    """Writes new keys to a bucket and a table, and reads earlier ones."""

    def __init__(self, kubelet, secret):
        super().__init__(daemon=True)
        self.buckets, self.tables = Connection(kubelet, 8098), Connection(kubelet, 8000)
        self.token, self.key = secret["token"], ("shop", secret["shop.secret"])
        self.written, self.stopping = 0, threading.Event()

    def run(self):
        while not self.stopping.wait(0.25):
            name = str(self.written)
            self.buckets.http(self.token, "PUT", f"/buckets/carts/keys/{name}", name)
            self.tables.dynamodb(*self.key, "PutItem", Item={"id": {"S": name}})
            self.read(str(self.written // 2))
            self.written += 1
            # One client visits every pod all the time, and the other keeps its connections for a while.
            self.buckets.close()
            if self.written % 10 == 0:
                self.tables.close()

    def read(self, name):
        key = {"id": {"S": name}}
        assert self.buckets.http(self.token, "GET", f"/buckets/carts/keys/{name}") == name
        assert self.tables.dynamodb(*self.key, "GetItem", Key=key, ConsistentRead=True) == {"Item": key}

    def finish(self):
        self.stopping.set()
        self.join()
        assert self.written >= 50, f"Only {self.written} keys were written."
        for number in range(self.written):
            self.read(str(number))
