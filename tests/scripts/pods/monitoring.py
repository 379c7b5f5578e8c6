"""Checks the alert rules and the dashboard against a Prometheus that scrapes an application's pods."""
import json
import re
import subprocess
from pathlib import Path
from urllib.parse import urlencode

import yaml

from sandbox import WORK, check, eventually, request

ALERTS = Path("deploy/prometheus/alerts.yml").resolve()
DASHBOARD = json.loads(Path("deploy/grafana/dashboard.json").read_text())

# The shop has no jobs, queues, scheduled backups or certificates. It deletes no events, and its disk was never full.
UNUSED = re.compile(r"harmonydb_(job_|queue_|backup_|disk_full_|peer_certificate_|store_held_)")


def query(expression):
    expression = expression.replace("$job", "shop").replace("$database", "()").replace("$__rate_interval", "1m")
    return json.loads(request("127.0.0.1", 9090, "/api/v1/query?" + urlencode({"query": expression})))["data"]["result"]


def series_in(expression):
    """The names with an underscore that are neither a function nor a label."""
    return re.findall(r"\b[a-z]+_\w+\b(?!\()", re.sub(r"\{.*?\}|\b(by|on) \(.*?\)", "", expression))


def start(pods, endpoint):
    targets = [f"{pod.address}:{pod.port(endpoint['port'])}" for pod in pods]
    (WORK / "prometheus.yml").write_text(json.dumps({
        "global": {"scrape_interval": "3s", "evaluation_interval": "3s"},
        "rule_files": [str(ALERTS)],
        "scrape_configs": [
            {"job_name": "shop", "metrics_path": endpoint["path"], "static_configs": [{"targets": targets}]}],
    }))
    with (WORK / "prometheus.log").open("w") as log:
        subprocess.Popen(["prometheus", f"--config.file={WORK}/prometheus.yml", f"--storage.tsdb.path={WORK}/series",
                          "--web.listen-address=127.0.0.1:9090"], stderr=log)


def check_series():
    rules = yaml.safe_load(ALERTS.read_text())["groups"][0]["rules"]
    for rule in rules:
        for name in series_in(rule["expr"]):
            check(UNUSED.match(name) or query(name), f"{rule['alert']} needs {name}")

        # Arithmetic on two series gives nothing unless their labels are equal.
        for pair in re.findall(r"(harmonydb_\w+) [-/<][ \d.*]+(harmonydb_\w+)", rule["expr"]):
            check(query(" - ".join(pair)), f"the series of {rule['alert']} have different labels")

    for panel in DASHBOARD["panels"]:
        expressions = [target["expr"] for target in panel["targets"]]
        if not all(map(UNUSED.match, series_in(" ".join(expressions)))):
            values = [sample["value"][1] for expression in expressions for sample in query(expression)]
            check(set(values) - {"NaN"}, f"the panel '{panel['title']}' is empty")

    check(not query('ALERTS{alertname=~"HarmonyDB(MemberDown|ClusterUnreachable)"}'), "a whole cluster has an alert")


def wait_for_alert(name):
    """Until it is pending. deploy/prometheus/alerts.test.yml covers the minutes until it fires."""
    eventually(lambda: check(query(f'ALERTS{{alertname="{name}"}}'), f"{name} is not raised"))
