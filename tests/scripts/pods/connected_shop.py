"""The pods of the shop's Deployment, which keep their data on the chart's members."""
import json
from pathlib import Path

import yaml

from cluster import Pod, selects
from image import Image
from sandbox import check, eventually, request

MANIFESTS = Path("samples/Tutorial/kubernetes/shop-connected.yaml")


def call(pod, method, item, **options):
    return json.loads(request(pod.address, pod.port("http"), f"/sales/{item}", method, **options))


def start(cluster):
    specs = {content["kind"]: content["spec"] for content in yaml.safe_load_all(MANIFESTS.read_text())}
    template, replicas = specs["Deployment"]["template"], specs["Deployment"]["replicas"]
    for kind, spec in specs.items():
        selector = spec["selector"]
        check(selects(selector.get("matchLabels", selector), template), f"the {kind} does not select the shop's pods")
    image = Image("samples/Tutorial/Dockerfile")
    pods = [Pod(cluster, f"shop-{index}", template, image=image) for index in range(replicas)]
    for pod in pods:
        pod.wait_until_ready()
    return pods


def sell_apples(pods):
    for pod in pods:
        check(call(pod, "POST", "apple")["till"] == pod.name, f"{pod.name} has no till of its own")


def check_restored(pods, apples):
    for pod in pods:
        # The restore has removed an event of the till, so its next sale stops it, and gets no response.
        eventually(lambda: call(pod, "POST", "pear", timeout=3))
        count = call(pod, "GET", "apple")
        check(count == apples, f"{pod.name} counts {count} of {apples} sales")
    print("the connected shops have followed the restore, and sell again")
