"""Follows docs/operate/deployment.md with the chart's pods: a connected shop, a lost Secret, and a restore."""
import base64
import json
import re
import shutil
import ssl
from datetime import datetime, timezone

import connected_shop
from cluster import NAMESPACE, Cluster, Pod, selects
from image import Image
from sandbox import WORK, check, eventually, request, run, scenario

CHART = WORK / "chart"
VALUES = {
    "archive": {"url": "/mnt/archive", "unencrypted": True, "uploadInterval": "1s"},
    "extraVolumes": [{"name": "archive", "persistentVolumeClaim": {"claimName": "archive"}}],
    "extraVolumeMounts": [{"name": "archive", "mountPath": "/mnt/archive"}],

    # On a busy machine, neither a failover nor a slow reading of the store's clock may leave writes without a time.
    "extraConfig": """harmony {
        limits.request-timeout = 60s, archive.max-clock-skew = off
        raft { election-timeout-min = 4s, election-timeout-max = 6s }
    }""",
}


def copy_chart():
    """Without an API server, the chart's one lookup reads the value "global.existing"."""
    shutil.copytree("deploy/helm/harmonydb", CHART)
    helpers = CHART / "templates/_helpers.tpl"
    lookup = r'lookup "v1" (.*) \(first \.\)\.Release\.Namespace (\(last \.\))'
    text, count = re.subn(lookup, r"dig (print \1 \2) dict (first .).Values.global.existing", helpers.read_text())
    check(count == 1, "the chart's lookup has changed")
    helpers.write_text(text)


def upgrade(cluster, settings="join=false"):
    existing = {kind + name: content for (kind, name), content in cluster.objects.items()}
    cluster.apply(run("helm", "template", "harmony", CHART, "--namespace", NAMESPACE, "--set", settings, "--values=-",
                      input=json.dumps({**VALUES, "global": {"existing": existing}})))


def client_of_secret():
    secret = WORK / "Secret/harmony-client-tls"
    client = ssl.create_default_context(cafile=secret / "ca.crt")
    client.load_cert_chain(secret / "tls.crt", secret / "tls.key")
    client.check_hostname = False
    return client


def call(pod, client, method, **fields):
    body = json.dumps({name: base64.b64encode(text.encode()).decode() for name, text in fields.items()})
    return json.loads(request(pod.address, pod.port("client"), f"/v3/kv/{method}", "POST", body, client))


def price(pod, client):
    return base64.b64decode(call(pod, client, "range", key="price")["kvs"][0]["value"]).decode()


def mark(pod, name):
    pod.execute("harmony", "archive", "mark", name, "--timeout", "120s")


def replace_client_secret(cluster, pod):
    old = client_of_secret()
    del cluster.objects["Secret", "harmony-client-tls"]
    upgrade(cluster)
    eventually(lambda: price(pod, client_of_secret()))
    price(pod, old)
    print("a running node accepts the regenerated client Secret, and still the old one")


def restore(cluster, members, target):
    upgrade(cluster, f"restore.time={target},storage.directory=data-2,join=true")
    check(cluster.only("StatefulSet")["spec"]["replicas"] == 0, "the members would run during the restore")
    template = cluster.only("Job")["spec"]["template"]
    check(not selects(cluster.objects["Service", "harmony-peers"]["spec"]["selector"], template), "the Job is a peer")
    job = Pod(cluster, "restore", template)
    for pod in members:
        pod.terminate()
    for pod in members:
        pod.wait_for_success()
    check(len(job.log.read_text().splitlines()) <= 1, "the Job has not waited for the members")
    cluster.publish_names()
    job.wait_for_success()
    upgrade(cluster, "restore.time=,storage.directory=data-2,join=true")
    return cluster.start_members()


def main():
    copy_chart()
    cluster = Cluster(Image("Dockerfile"))
    upgrade(cluster)
    members = cluster.start_members()
    shops = connected_shop.start(cluster)
    connected_shop.sell_apples(shops)
    client = client_of_secret()
    call(members[0], client, "put", key="price", value="right")
    mark(members[0], "before")
    target = datetime.now(timezone.utc).isoformat()
    replace_client_secret(cluster, members[0])
    call(members[0], client, "put", key="price", value="wrong")
    connected_shop.sell_apples(shops)
    mark(members[0], "after")

    members = restore(cluster, members, target)
    check([price(pod, client) for pod in members] == ["right"] * 3, "the restore has not undone the write")
    mark(members[0], "taken-over")
    print("three members are back before the mistake, and continue the archive")
    connected_shop.check_restored(shops, apples=len(shops))

    try:
        upgrade(cluster)
    except AssertionError as refusal:
        check("Set storage.directory=data-2," in str(refusal), refusal)
    else:
        check(False, "an upgrade without storage.directory returns to the old data")


with scenario():
    main()
