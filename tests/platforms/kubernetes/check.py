"""The life of a release, from installation to the last pod's stop. The script "run" starts it in new namespaces."""
import json
import os
import secrets
import shutil
import signal
import sys
import threading
import time
from pathlib import Path

from clients import Connection, Load
from control_plane import CORE, ControlPlane, run, until
from kubelet import Kubelet

RELEASE = "dynamo config/helm/dynamo -f tests/platforms/kubernetes/values.yaml"
SECRET = {name: secrets.token_hex(32)
          for name in ("key", "token", "metrics-token", "shop.secret", "exports.secret", "offsite-key")}
STALE_SECONDS = 20
FORMED, JOINED = "forming a new cluster", "Welcome from"


def step(title):
    print(time.strftime("%H:%M:%S"), title)


def until_ready(count, replaced=()):
    def are_ready():
        pods, routed = kubelet.nodes().values(), kubelet.records().get("dynamo-http", [])
        return len(pods) == count and all(pod.ip in routed and pod not in replaced for pod in pods)

    until(f"{count} pods are ready", are_ready, seconds=600)


def until_one_akka_cluster():
    until("every node is in an Akka cluster",
          lambda: all(pod.has_logged(FORMED) or pod.has_logged(JOINED) for pod in kubelet.nodes().values()))
    founders = [pod.name for pod in list(kubelet.pods.values()) if pod.has_logged(FORMED)]
    assert len(founders) == 1, f"Akka clusters were formed by {founders}."


def successor(old):
    return until(f"{old.name} is replaced", lambda: (pod := kubelet.nodes().get(old.name)) is not old and pod)


def validate():
    step("Validating the manifests and the values")
    run("kubectl apply --dry-run=server --validate=strict -f config/kubernetes.yaml -f config/kubernetes-haproxy.yaml")
    (work / "chart.yaml").write_text(run(f"helm template {RELEASE} --set replicas=6"))
    run(f"kubectl apply --dry-run=server --validate=strict -f {work}/chart.yaml")
    run(f"helm template {RELEASE} --set replicas=2", error="replicas")
    run(f"helm template {RELEASE} --set replicaCount=5", error="replicaCount")

    # Git on Windows checks out a symbolic link as a file that contains its target.
    chart = shutil.copytree("config/helm/dynamo", work / "windows")
    (chart / "prometheus-alerts.yml").write_text("../../prometheus-alerts.yml")
    run(f"helm template dynamo {chart}")
    run(f"helm template dynamo {chart} --set monitoring.enabled=true", error="checks out this symbolic link")


def install():
    step("Installing, with names that resolve late")
    api.call("POST", f"{CORE}/secrets", {"metadata": {"name": "dynamo"}, "stringData": SECRET})
    run(f"helm install {RELEASE}")
    api.issue_certificates()
    until("the names are logged", lambda: sum(p.has_logged("does not resolve") for p in kubelet.nodes().values()) == 3)
    time.sleep(STALE_SECONDS)
    kubelet.publishes_names = True
    until_ready(3)
    until_one_akka_cluster()
    run(f"helm upgrade {RELEASE} --set partitions=32", error="cannot change")

    tables, admin = Connection(kubelet, 8000), ("admin", SECRET["token"])
    until("the table is created", lambda: tables.dynamodb(
        *admin, "CreateTable", BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}]))
    until("the table is active", lambda: tables.dynamodb(*admin, "DescribeTable")["Table"]["TableStatus"] == "ACTIVE")


def finalize():
    step("Finalizing, which has no effect on a new cluster")
    assert "dynamo-finalize" not in run(f"helm template {RELEASE} --set upgrade.finalize=0.1.0")
    run(f"helm upgrade {RELEASE} --set upgrade.finalize=true")
    assert kubelet.nodes()["dynamo-0"].has_logged("POST /admin/upgrade"), "The finalization was not audited."


def scrape():
    step("Scraping as the monitor specifies")
    [endpoint] = api.list("podmonitors", "monitoring.coreos.com")[0]["spec"]["podMetricsEndpoints"]
    token = SECRET[endpoint["authorization"]["credentials"]["key"]]
    metrics = Connection(kubelet, 8098, endpoint["tlsConfig"]["serverName"]).http(token, "GET", endpoint["path"])
    assert "dynamo_node_reachable" in metrics
    groups = api.list("prometheusrules", "monitoring.coreos.com")[0]["spec"]["groups"]
    alerts = [rule for group in groups for rule in group["rules"] if "alert" in rule]
    assert len(alerts) == Path("config/prometheus-alerts.yml").read_text().count("- alert:")


def reload():
    def statuses():
        # Each new connection goes to the next pod.
        tables, found = Connection(kubelet, 8000), set()
        for _ in pods:
            try:
                found.add(tables.dynamodb("reports", secret, "DescribeTable")["Table"]["TableStatus"])
            except OSError as error:
                found.add("unknown key" if "UnrecognizedClient" in str(error) else str(error))
            tables.close()
        return found

    step("Adding an access key, whose secret arrives late, and removing it")
    pods, secret = kubelet.nodes(), secrets.token_hex(32)
    run(f"helm upgrade {RELEASE} --no-hooks --set accessKeys[2].id=reports,accessKeys[2].may=read")
    until("the secret is missed", lambda: all(pod.has_logged("config_rejected") for pod in pods.values()))
    api.call("PATCH", f"{CORE}/secrets/dynamo", {"stringData": {"reports.secret": secret}})
    until("the key is accepted", lambda: statuses() == {"ACTIVE"})
    run(f"helm upgrade {RELEASE} --no-hooks")
    until("the key is rejected", lambda: statuses() == {"unknown key"})
    assert not any(pod.is_deleted for pod in pods.values())


def restart():
    step("Rolling restart, with a compaction of dynamo-2 and a stale name for dynamo-0")
    old = kubelet.nodes()
    run("kubectl create configmap dynamo-maintenance --from-literal=dynamo-2=")
    run("kubectl rollout restart statefulset dynamo")
    held = successor(old["dynamo-2"])
    until("the pod is held", lambda: held.has_logged("is held"))
    held.execute("dynamo compact --data /var/lib/dynamo/data")
    run("kubectl delete configmap dynamo-maintenance")

    # The lowest name is the one that would form a second Akka cluster.
    until("dynamo-0 is stopping", lambda: old["dynamo-0"].is_deleted)
    kubelet.stale = {"dynamo-0.dynamo": [old["dynamo-0"].ip]}
    last = successor(old["dynamo-0"])
    until("dynamo-0 has started", lambda: last.has_logged("has started"))
    time.sleep(STALE_SECONDS)
    assert held.has_logged(f"resolves to {old['dynamo-0'].ip}, which accepts no connection")
    kubelet.stale = {}
    until_ready(3, replaced=old.values())
    until_one_akka_cluster()


def scale():
    scale_to(4)
    assert "replicas: 4" in run(f"helm upgrade {RELEASE} --dry-run=server"), "Omitting replicas would remove a node."
    roll_back()
    scale_to(3)


def roll_back():
    def grow_job():
        [uid] = [job["metadata"]["uid"] for job in api.list("jobs", "batch") if "-grow-" in job["metadata"]["name"]]
        return uid

    step("Rolling back to a revision whose job has completed, as after a failed scale-down")
    completed, revision = grow_job(), json.loads(run("helm status dynamo -o json"))["version"]
    run(f"helm rollback dynamo {revision} --wait --wait-for-jobs")
    assert grow_job() != completed, "The rollback would not rejoin nodes that have left."


def scale_to(replicas):
    step(f"Scaling to {replicas} pods")
    run(f"helm upgrade dynamo config/helm/dynamo --reuse-values --set replicas={replicas} --wait --wait-for-jobs")
    until_ready(replicas)
    members = json.loads(Connection(kubelet, 8098).http(SECRET["token"], "GET", "/admin/cluster"))["members"]
    assert {m["name"]: m["zone"] for m in members} == {f"dynamo-{i}": "abc"[i % 3] for i in range(replicas)}, members
    claims = {c["metadata"]["name"]: c["spec"].get("storageClassName") for c in api.list("persistentvolumeclaims")}
    assert all(claims[f"data-{m['name']}"] == f"zone-{m['zone']}" for m in members), claims
    until_one_akka_cluster()


def restore():
    step("Uploading images with the CronJob, and restoring dynamo-1 from them")
    old = kubelet.nodes()["dynamo-1"]
    old.execute("dynamo offsite start")
    run("kubectl create job backup --from cronjob/dynamo-backup")
    run("kubectl wait job/backup --for condition=complete --timeout 4m")
    run("kubectl create configmap dynamo-maintenance --from-literal=dynamo-1=")
    run("kubectl delete pod dynamo-1 --wait=false")
    held = successor(old)
    until("the pod is held", lambda: held.has_logged("is held"))
    held.execute("dynamo offsite fetch --from s3://backups/shop --to /tmp/backups")
    held.execute("sh -c 'rm -rf /var/lib/dynamo/backups && mkdir /var/lib/dynamo/backups'")
    held.execute("cp -r /tmp/backups/dynamo-1 /var/lib/dynamo/backups/dynamo-1")
    held.execute("sh -c 'ls /etc/dynamo-maintenance/$POD_NAME && mv -T /var/lib/dynamo/data /var/lib/dynamo/old'")
    held.execute("dynamo restore --from /var/lib/dynamo/backups/dynamo-1 --data /var/lib/dynamo/data")
    run("kubectl delete configmap dynamo-maintenance")
    until_ready(3)
    until_one_akka_cluster()


def stop():
    step("Stopping the pods one after another")
    run("kubectl scale statefulset dynamo --replicas=2")
    until_ready(2)
    needed = kubelet.nodes()["dynamo-1"]
    run("kubectl scale statefulset dynamo --replicas=1")
    until("preStop waits for the sake of dynamo-0", lambda: needed.has_logged("dynamo-ready"))
    assert Connection(kubelet, 8000).dynamodb("admin", SECRET["token"], "PutItem", Item={"id": {"S": "last"}}) == {}
    run("helm uninstall dynamo")
    until("all pods have stopped", lambda: not kubelet.nodes(), seconds=120)
    claims = [claim["metadata"] for claim in api.list("persistentvolumeclaims")]
    kept = {claim["name"] for claim in claims if "deletionTimestamp" not in claim}
    assert kept >= {f"data-{pod.name}" for pod in list(kubelet.pods.values()) if not pod.is_job}, kept


def abort(failure):
    """Fails the check as soon as a request or a pod fails."""
    step("Failed")
    threading.__excepthook__(failure)
    os._exit(1)


assert os.getpid() == 1, "Start this check with tests/platforms/kubernetes/run."
threading.excepthook = abort
# The first process of a namespace ignores signals that it does not handle.
signal.signal(signal.SIGTERM, lambda *_: os._exit(143))
app, work, logs = map(Path, sys.argv[1:4])
stages = {"reload": reload, "restart": restart, "scale": scale, "restore": restore}
assert stages.keys() >= set(sys.argv[4:]), f"The stages are {', '.join(stages)}."
os.umask(0o022)
run("mount -t tmpfs tmpfs /run")
run("ip link set lo up")
# Without an address of its own, the bridge would take that of a pod, and change it when the pod ends.
run("ip link add pods address 02:00:00:00:00:01 up type bridge")
run("ip address add 10.1.0.1/24 dev pods")
step("Starting the control plane")
api = ControlPlane(work, logs)
validate()
kubelet = Kubelet(api, app, work, logs)
install()
finalize()
scrape()
load = Load(kubelet, SECRET)
load.start()
for stage in sys.argv[4:] or stages:
    stages[stage]()
load.finish()
stop()
step(f"Passed: none of {load.written * 4} requests failed, and every write was read back.")
