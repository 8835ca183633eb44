"""Stands in for the scheduler, the kubelet and DNS. A pod is a network namespace and a root directory."""
import base64
import http.client
import os
import shlex
import shutil
import ssl
import subprocess
import threading
import time
from pathlib import Path

from control_plane import CORE, DOMAIN, run, until

DOTNET = Path(shutil.which("dotnet")).resolve().parent
ROUTING_SECONDS = 1


def spawn(target):
    threading.Thread(target=target, daemon=True).start()


def replace(file, content):
    if not file.exists() or file.read_bytes() != content:
        file.with_name(".new").write_bytes(content)
        file.with_name(".new").replace(file)


class Kubelet:
    def __init__(self, api, app, work, logs):
        self.api, self.app, self.work, self.logs = api, app, work, logs
        self.pods, self.files, self.history = {}, {}, [(0, {})]
        self.publishes_names, self.stale = False, {}
        api.call("POST", "/api/v1/nodes", {"metadata": {"name": "machine"}})
        spawn(self.synchronize)

    def nodes(self):
        return {pod.name: pod for pod in list(self.pods.values()) if not pod.is_job and not pod.has_ended}

    def records(self):
        """Returns the addresses of services and pods, which lag behind the API server."""
        return next(records for at, records in reversed(self.history) if at <= time.monotonic() - ROUTING_SECONDS)

    def hosts(self):
        records = self.records() | self.stale if self.publishes_names else {}
        lines = [f"{ip} {name}.{DOMAIN} {name}\n" for name, ips in records.items() for ip in ips]
        return "".join(["127.0.0.1 localhost\n10.2.0.1 kubernetes.default\n", *lines]).encode()

    def synchronize(self):
        while True:
            pods = self.api.list("pods")
            self.files = {
                (kind, item["metadata"]["name"]): {key: decode(value) for key, value in item.get("data", {}).items()}
                for kind, path, decode in (("secret", "secrets?fieldSelector=type=Opaque", base64.b64decode),
                                           ("configMap", "configmaps", str.encode))
                for item in self.api.list(path)}
            self.record_endpoints()
            for claim in self.api.list("persistentvolumeclaims"):
                if claim["status"]["phase"] != "Bound":
                    path = f"{CORE}/persistentvolumeclaims/{claim['metadata']['name']}/status"
                    self.api.call("PATCH", path, {"status": {"phase": "Bound"}})
            for manifest in pods:
                uid = manifest["metadata"]["uid"]
                if uid not in self.pods:
                    self.pods[uid] = Pod(self, manifest, len(self.pods) + 2)
                self.pods[uid].synchronize(manifest)
            time.sleep(0.5)

    def record_endpoints(self):
        records = {}
        for endpoints in self.api.list("endpointslices", "discovery.k8s.io"):
            service = endpoints["metadata"]["labels"]["kubernetes.io/service-name"]
            for endpoint in endpoints["endpoints"] or []:
                if endpoint["conditions"]["ready"]:
                    records.setdefault(service, []).extend(endpoint["addresses"])
                    if "hostname" in endpoint:
                        records[f"{endpoint['hostname']}.{service}"] = endpoint["addresses"]
        self.history.append((time.monotonic(), records))


class Pod:
    def __init__(self, kubelet, manifest, number):
        self.kubelet, self.name, self.spec = kubelet, manifest["metadata"]["name"], manifest["spec"]
        [self.container] = self.spec["containers"]
        self.id, self.ip, self.path = f"pod{number}", f"10.1.0.{number}", f"{CORE}/pods/{self.name}"
        self.root, self.log = kubelet.work / self.id, kubelet.logs / f"{number:02}-{self.name}.log"
        self.user, self.is_job = self.spec["securityContext"]["runAsUser"], self.spec["restartPolicy"] == "Never"
        self.process, self.is_ready, self.is_deleted, self.has_ended = None, False, False, False
        volumes = {volume["name"]: volume for volume in self.spec["volumes"]}
        self.mounts = [(self.root / m["mountPath"][1:], volumes[m["name"]]) for m in self.container["volumeMounts"]]
        self.log.touch()
        kubelet.api.call(
            "POST", f"{self.path}/binding", {"metadata": {"name": self.name}, "target": {"name": "machine"}})
        self.create_root()
        run(f"ip netns add {self.id}")
        run(f"ip link add {self.id} up master pods type veth peer name eth0 netns {self.id}")
        for command in (f"address add {self.ip}/24 dev eth0", "link set eth0 up", "link set lo up"):
            run(f"ip -n {self.id} {command}")

    def create_root(self):
        shared = {name: f"/{name}" for name in ("usr", "bin", "lib", "lib64", "etc/ssl", "dev", "proc", "sys")}
        for target, source in (shared | {"app": self.kubelet.app, "dotnet": DOTNET}).items():
            if os.path.exists(source):
                (self.root / target).mkdir(parents=True)
                run(f"mount --rbind -o ro '{source}' {self.root / target}")
        (self.root / "etc/nsswitch.conf").write_text("hosts: files\n")
        (self.root / "etc/passwd").write_text(f"app:x:{self.user}:{self.user}::/home/app:/bin/sh\n")
        for target, volume in self.mounts:
            target.mkdir(parents=True)
            if claim := volume.get("persistentVolumeClaim"):
                (source := self.kubelet.work / claim["claimName"]).mkdir(exist_ok=True)
                run(f"mount --bind {source} {target}")
            if claim or "emptyDir" in volume:
                os.chown(target, self.user, self.user)

    def synchronize(self, manifest):
        self.is_deleted = "deletionTimestamp" in manifest["metadata"]
        replace(self.root / "etc/hosts", self.kubelet.hosts())
        for target, volume in self.mounts:
            for kind in volume.keys() & {"secret", "configMap"}:
                files = self.kubelet.files.get((kind, volume[kind].get("name") or volume[kind]["secretName"]), {})
                if not files and not volume[kind].get("optional"):
                    return
                for name, content in files.items():
                    replace(target / name, content)
                for name in os.listdir(target) - files.keys():
                    (target / name).unlink()
        if self.process is None:
            self.process = self.start(self.container["command"] + self.container.get("args", []))
            self.report("Running")
            spawn(self.run_job if self.is_job else self.run_node)

    def start(self, command):
        # The only reference to a field is the pod's name.
        variables = [f"{v['name']}={self.name if 'valueFrom' in v else v['value']}" for v in self.container["env"]]
        with open(self.log, "a") as log:
            return subprocess.Popen(
                ["nsenter", f"--net=/run/netns/{self.id}", "chroot", f"--userspec={self.user}:{self.user}", self.root,
                 "/usr/bin/env", "-iC", "/app", "PATH=/app:/dotnet:/usr/bin:/bin", "DOTNET_ROOT=/dotnet",
                 "DOTNET_TieredPGO=0", *variables, *command], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def execute(self, command):
        assert self.start(shlex.split(command)).wait() == 0, f"{command} failed; see {self.log}."

    def has_logged(self, text):
        return text in self.log.read_text()

    def report(self, phase):
        self.kubelet.api.call("PATCH", f"{self.path}/status", {"status": {
            "phase": phase, "podIP": self.ip, "podIPs": [{"ip": self.ip}], "conditions": [{
                "type": "Ready", "status": str(self.is_ready),
                "lastTransitionTime": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())}]}})

    def run_job(self):
        assert self.process.wait() == 0, f"{self.name} has failed; see {self.log}."
        self.report("Succeeded")

    def run_node(self):
        spawn(self.probe)
        while not self.is_deleted:
            assert self.process.poll() is None, f"{self.name} has exited; see {self.log}."
            time.sleep(0.2)
        hook = self.start(self.container["lifecycle"]["preStop"]["exec"]["command"])
        until(f"the preStop hook of {self.name} ends", lambda: hook.poll() is not None)
        self.process.terminate()
        assert self.process.wait() == 0, f"{self.name} did not stop cleanly; see {self.log}."
        run(f"ip link delete {self.id}")
        self.kubelet.api.call("DELETE", self.path, {"gracePeriodSeconds": 0})
        self.has_ended = True

    def probe(self):
        startup = self.container["startupProbe"]
        while not self.is_deleted and self.start(startup["exec"]["command"]).wait() != 0:
            time.sleep(startup["periodSeconds"])
        spawn(self.probe_liveness)
        for is_ready in self.verdicts(self.container["readinessProbe"]):
            if is_ready != self.is_ready and not self.is_deleted:
                self.is_ready = is_ready
                self.report("Running")

    def probe_liveness(self):
        assert all(self.verdicts(self.container["livenessProbe"])), f"{self.name} failed its liveness probe."

    def verdicts(self, probe):
        [port] = [p["containerPort"] for p in self.container["ports"] if p["name"] == probe["httpGet"]["port"]]
        tls, failures = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), 0
        # The kubelet does not verify certificates either.
        tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
        while self.process.poll() is None:
            connection = http.client.HTTPSConnection(self.ip, port, timeout=probe["timeoutSeconds"], context=tls)
            try:
                connection.request("GET", probe["httpGet"]["path"])
                failures = 0 if connection.getresponse().status == 200 else failures + 1
            except OSError:
                failures += 1
            connection.close()
            if failures == 0 or failures >= probe["failureThreshold"]:
                yield failures == 0
            time.sleep(probe["periodSeconds"])
