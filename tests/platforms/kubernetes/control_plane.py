"""A real etcd, API server and controller manager on loopback, and a CA in place of cert-manager."""
import json
import os
import secrets
import shlex
import ssl
import subprocess
import time
import urllib.request

SERVER = "https://127.0.0.1:6443"
CORE = "/api/v1/namespaces/default"
DOMAIN = "default.svc.cluster.local"
NEW_KEY = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90"


def run(command, error=None):
    """Runs a command, which must succeed, or else fail with the given error."""
    done = subprocess.run(shlex.split(command), capture_output=True, text=True)
    is_expected = done.returncode == 0 if error is None else done.returncode != 0 and error in done.stderr
    assert is_expected, f"{command} exited with {done.returncode}:\n{done.stdout}{done.stderr}"
    return done.stdout


def until(description, condition, seconds=240):
    deadline, fault = time.monotonic() + seconds, None
    while time.monotonic() < deadline:
        try:
            if result := condition():
                return result
        except OSError as caught:
            fault = caught
        time.sleep(0.3)
    raise AssertionError(f"Timed out waiting until {description}.") from fault


class ControlPlane:
    def __init__(self, work, logs):
        self.work, self.token = work, secrets.token_hex()
        run(f"{NEW_KEY} -subj /CN=ca -addext keyUsage=keyCertSign -keyout {work}/ca.key -out {work}/ca.crt")
        self.issue("api", ["IP:127.0.0.1"], ["server auth"])
        self.tls = ssl.create_default_context(cafile=work / "ca.crt")
        self.http = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=self.tls))
        (work / "tokens").write_text(f"{self.token},admin,admin,system:masters\n")
        run(f"openssl genrsa -out {work}/accounts.key 2048")
        os.environ.update(KUBECONFIG=f"{work}/kubeconfig", HOME=str(work))
        run(f"kubectl config set-cluster test --server {SERVER} --certificate-authority {work}/ca.crt")
        run(f"kubectl config set-credentials test --token {self.token}")
        run("kubectl config set-context test --cluster test --user test")
        run("kubectl config use-context test")

        def start(command):
            with open(logs / f"{command.split()[0]}.log", "w") as log:
                subprocess.Popen(command.split(), stdout=log, stderr=log)

        start(f"etcd --data-dir {work}/etcd")
        start(f"""kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1
            --advertise-address 10.1.0.1 --service-cluster-ip-range 10.2.0.0/24 --token-auth-file {work}/tokens
            --tls-cert-file {work}/api.crt --tls-private-key-file {work}/api.key --service-account-issuer {SERVER}
            --service-account-key-file {work}/accounts.key --service-account-signing-key-file {work}/accounts.key""")
        until("the API server responds", lambda: self.call("GET", f"{CORE}/services/kubernetes"))
        start(f"""kube-controller-manager --kubeconfig {work}/kubeconfig --leader-elect=false --secure-port 0
            --controllers statefulset,job,endpointslice,serviceaccount,garbagecollector,disruption""")
        run("kubectl label namespace default pod-security.kubernetes.io/enforce=restricted")
        self.define("cert-manager.io", "Certificate")
        self.define("monitoring.coreos.com", "PodMonitor")
        self.define("monitoring.coreos.com", "PrometheusRule")
        until("the controllers run", lambda: self.call("GET", f"{CORE}/serviceaccounts/default"))

    def call(self, method, path, body=None):
        content = "application/merge-patch+json" if method == "PATCH" else "application/json"
        request = urllib.request.Request(
            SERVER + path, body and json.dumps(body).encode(), method=method,
            headers={"Authorization": f"Bearer {self.token}", "Content-Type": content})
        with self.http.open(request, timeout=60) as response:
            return json.load(response)

    def list(self, kind, group=None):
        return self.call("GET", f"/apis/{group}/v1/namespaces/default/{kind}" if group else f"{CORE}/{kind}")["items"]

    def define(self, group, kind):
        """Registers an operator's resource, without a schema."""
        plural = kind.lower() + "s"
        schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
        self.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
            "metadata": {"name": f"{plural}.{group}"},
            "spec": {"group": group, "scope": "Namespaced", "names": {"kind": kind, "plural": plural},
                     "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]}})

    def issue(self, name, hosts, usages):
        purposes = ",".join(usage.replace(" auth", "Auth") for usage in usages if usage.endswith(" auth"))
        # Like cert-manager without a common name, this leaves the subject empty.
        run(f"""{NEW_KEY} -subj / -CA {self.work}/ca.crt -CAkey {self.work}/ca.key -addext basicConstraints=CA:false
            -addext subjectAltName=critical,{",".join(hosts)} -addext extendedKeyUsage={purposes}
            -keyout {self.work}/{name}.key -out {self.work}/{name}.crt""")

    def issue_certificates(self):
        for spec in (certificate["spec"] for certificate in self.list("certificates", "cert-manager.io")):
            self.issue("tls", [f"DNS:{name}" for name in spec["dnsNames"]], spec["usages"])
            files = " ".join(f"--from-file {self.work}/{file}" for file in ("tls.crt", "tls.key", "ca.crt"))
            run(f"kubectl create secret generic {spec['secretName']} {files}")
