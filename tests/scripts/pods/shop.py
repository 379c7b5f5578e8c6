"""Follows docs/operate/deployment.md with the shop's pods: the first start, a rollout under load, and monitoring."""
import threading
import time
from pathlib import Path

import yaml

import monitoring
from cluster import Cluster, selects
from image import Image
from sandbox import WORK, check, eventually, request, run, scenario

FILES = Path("samples/Tutorial/kubernetes")

# As long as Kubernetes' DNS caches a name.
STALE_SECONDS = 30


def call(pod, method, path):
    return request(pod.address, pod.port("http"), path, method)


class Customers(threading.Thread):
    """Buys from each pod of the Service in turn, without a retry."""

    def __init__(self, pods):
        super().__init__(daemon=True)
        self.pods, self.buying, self.sales, self.failures = list(pods), threading.Lock(), 0, []
        self.start()

    def run(self):
        while self.pods:
            with self.buying:
                try:
                    for pod in self.pods:
                        call(pod, "POST", "/sales/apple")
                        self.sales += 1
                except AssertionError as failure:
                    self.failures.append(failure)
            time.sleep(0.5)

    def use(self, pods):
        with self.buying:
            self.pods = list(pods)


def roll_out(cluster, pods, customers):
    for index in reversed(range(len(pods))):
        old = pods.pop(index)
        customers.use(pods)
        old.terminate()
        old.wait_for_success()
        new = cluster.start_member(index)

        # The first seed node gets no response meanwhile, and must not take that for an empty cluster.
        threading.Timer(STALE_SECONDS if index == 0 else 0, cluster.publish_names).start()
        new.wait_until_ready()
        pods.insert(index, new)
        customers.use(pods)
        eventually(lambda: check("Welcome from" in new.log.read_text(), f"{new.name} has not joined the others"))
        time.sleep(cluster.only("StatefulSet")["spec"]["minReadySeconds"])
        print(f"{new.name} has moved from {old.address} to {new.address}")


def main():
    run("sh", FILES / "make-secrets.sh", WORK / "Secret")
    manifests, monitor = (FILES / "shop.yaml").read_text(), yaml.safe_load((FILES / "podmonitor.yaml").read_text())
    cluster = Cluster(Image("samples/Tutorial/Dockerfile"))
    cluster.apply(manifests)
    for selecting in (cluster.objects["Service", "shop"], cluster.only("PodDisruptionBudget"), monitor):
        selector = selecting["spec"]["selector"]
        check(selects(selector.get("matchLabels", selector), cluster.only("StatefulSet")["spec"]["template"]),
              f"the {selecting['kind']} does not select the pods")

    pods = cluster.start_members()
    eventually(lambda: call(pods[0], "POST", "/marks/before-rollout"))
    customers = Customers(pods)
    cluster.apply(manifests.replace("quota-bytes = 2GiB", "quota-bytes = 3GiB"))
    roll_out(cluster, pods, customers)
    check("3GiB" in pods[0].variables["Harmony__Hocon"], "the rollout has changed nothing")

    monitoring.start(pods, *monitor["spec"]["podMetricsEndpoints"])
    eventually(monitoring.check_series)
    customers.use([])
    check(customers.sales > 0 and not customers.failures, f"sales have failed: {customers.failures[:3]}")
    call(pods[0], "POST", "/marks/after-rollout")
    for pod in pods:
        count = int(call(pod, "GET", "/sales/apple"))
        check(count == customers.sales, f"{pod.name} counts {count} of {customers.sales} sales")
        eventually(lambda: check(pod.probe("readinessProbe") == "Healthy", f"{pod.name} is degraded"))
    print(f"none of {customers.sales} sales has failed, and all are counted and archived")

    for stopping, alert in ((pods[2:], "HarmonyDBMemberDown"), (pods[:2], "HarmonyDBClusterUnreachable")):
        for pod in stopping:
            pod.terminate()
        monitoring.wait_for_alert(alert)
    for pod in pods:
        pod.wait_for_success()
    print("the alerts and the dashboard have their series, and stopped pods raise alerts")


with scenario():
    main()
