"""Runs the pods of Kubernetes' objects as processes, with their commands, variables, users, volumes and probes."""
import base64
import contextlib
import os
import re
import signal
import subprocess
from pathlib import Path

import yaml

from image import DOTNET
from sandbox import WORK, check, eventually, request, run

NAMESPACE = "default"


class Cluster:
    def __init__(self, image):
        self.image = image
        self.objects = {}
        self.pods = []  # also those that have ended

    def apply(self, manifests):
        """Replaces all objects. Running pods see the new Secrets and ConfigMaps, and are otherwise left alone."""
        self.objects = {(o["kind"], o["metadata"]["name"]): o for o in yaml.safe_load_all(manifests) if o}
        for (kind, name), content in self.objects.items():
            for key, text in content.get("data", {}).items():
                new = WORK / kind / name / ".new"
                new.parent.mkdir(parents=True, exist_ok=True)
                new.write_bytes(base64.b64decode(text) if kind == "Secret" else text.encode())
                new.replace(new.with_name(key))

    def only(self, kind):
        (found,) = [content for content in self.objects.values() if content["kind"] == kind]
        return found

    def start_member(self, index):
        """Starts a pod of the StatefulSet. The others resolve its name as before, until publish_names."""
        members = self.only("StatefulSet")
        spec, name = members["spec"], f"{members['metadata']['name']}-{index}"
        service = self.objects["Service", spec["serviceName"]]["spec"]
        check(service["clusterIP"] == "None" and service["publishNotReadyAddresses"], "a new pod would have no name")
        check(selects(service["selector"], spec["template"]), "the headless Service does not select the pods")
        claims = [each["metadata"]["name"] for each in spec["volumeClaimTemplates"]]
        volumes = [{"name": claim, "persistentVolumeClaim": {"claimName": f"{claim}-{name}"}} for claim in claims]
        domain = f"{spec['serviceName']}.{NAMESPACE}.svc.cluster.local"
        services = [service_name for (kind, service_name), content in self.objects.items()
                    if kind == "Service" and selects(content["spec"]["selector"], spec["template"])]
        return Pod(self, name, spec["template"], [f"{name}.{domain}", domain, *services], volumes)

    def start_members(self):
        spec = self.only("StatefulSet")["spec"]
        check(spec["podManagementPolicy"] == "Parallel", "the pods would not start together")
        members = [self.start_member(index) for index in range(spec["replicas"])]
        self.publish_names()
        for pod in members:
            pod.wait_until_ready()
        return members

    def publish_names(self):
        for pod in self.pods:
            pod.learn_names()


def selects(labels, template):
    return labels.items() <= template["metadata"]["labels"].items()


class Pod:
    """One container as process 1, at a new address and on a read-only root. It is never restarted."""

    def __init__(self, cluster, name, template, host_names=(), claims=(), image=None):
        self.cluster, self.name, self.host_names = cluster, name, host_names
        self.image, self.spec = image or cluster.image, template["spec"]
        (self.container,) = self.spec["containers"]
        self.volumes = {volume["name"]: volume for volume in [*self.spec["volumes"], *claims]}
        cluster.pods.append(self)
        self.id, self.address = f"pod{len(cluster.pods)}", f"10.42.0.{len(cluster.pods)}"
        self.log, self.hosts = WORK / f"{self.id}-{name}.log", WORK / f"{self.id}.hosts"

        run("ip", "netns", "add", self.id)
        run("ip", "link", "add", self.id, "master", "pods", "up", "type", "veth", "peer", "eth0", "netns", self.id)
        run("ip", "-netns", self.id, "-batch", "-",
            input=f"link set lo up\nlink set eth0 up\naddress add {self.address}/24 dev eth0\n")
        self.hosts.touch()
        self.learn_names()

        self.variables = dict(self.image.variables)
        for variable in self.container["env"]:
            self.variables[variable["name"]] = self._value_of(variable)
        command = self.container.get("command", self.image.entrypoint) + self.container.get("args", [])
        with self.log.open("w") as log:
            self.process = subprocess.Popen(self._contained(map(self._expand, command)), stdout=log, stderr=log)

    def learn_names(self):
        """A hosts file stands for the pod's DNS cache. It is never truncated, since a lookup may be reading it."""
        lines = [f"{pod.address} {' '.join(pod.host_names)}\n" for pod in self.cluster.pods if pod.host_names]
        with self.hosts.open("r+") as hosts:
            hosts.write(f"127.0.0.1 localhost\n{self.address} {self.name}\n{''.join(lines)}".ljust(2048))

    def port(self, name):
        return next(port["containerPort"] for port in self.container["ports"] if port["name"] == name)

    def probe(self, kind):
        get = self.container[kind]["httpGet"]
        return request(self.address, self.port(get["port"]), get["path"])

    def wait_until_ready(self):
        for kind in ("startupProbe", "livenessProbe", "readinessProbe"):
            eventually(lambda: self.process.poll() is not None or self.probe(kind))
        check(self.process.poll() is None, f"{self.name} exited with {self.process.returncode}")

    def execute(self, *command):
        return run(*self._contained(command))

    def terminate(self):
        check(self.process.poll() is None, f"{self.name} exited with {self.process.returncode}")
        if "lifecycle" in self.container:
            self.execute(*self.container["lifecycle"]["preStop"]["exec"]["command"])
        for status in Path("/proc").glob("[0-9]*/status"):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if f"\nPPid:\t{self.process.pid}\n" in status.read_text():
                    os.kill(int(status.parent.name), signal.SIGTERM)

    def wait_for_success(self):
        """Waits for the exit code 0, and gives up the address."""
        eventually(lambda: check(self.process.poll() is not None, f"{self.name} does not end"))
        check(self.process.returncode == 0, f"{self.name} exited with {self.process.returncode}")
        run("ip", "link", "delete", self.id)
        self.host_names = ()

    def _expand(self, text):
        return re.sub(r"\$\((\w+)\)", lambda reference: self.variables[reference[1]], text)

    def _value_of(self, variable):
        match variable:
            case {"value": text}:
                return self._expand(text)
            case {"valueFrom": {"secretKeyRef": {"name": name, "key": key}}}:
                return (WORK / "Secret" / name / key).read_text()
        return {
            "metadata.name": self.name,
            "metadata.namespace": NAMESPACE,
            "metadata.labels['apps.kubernetes.io/pod-index']": self.name.rpartition("-")[2],
        }[variable["valueFrom"]["fieldRef"]["fieldPath"]]

    def _source_of(self, mount):
        group = self.spec["securityContext"]["fsGroup"]
        match self.volumes[mount["name"]]:
            case {"configMap": {"name": name}}:
                return "--ro-bind", WORK / "ConfigMap" / name
            case {"secret": {"secretName": name, "defaultMode": mode}}:
                for file in (WORK / "Secret" / name).iterdir():
                    os.chown(file, 0, group)
                    file.chmod(mode)
                (WORK / "Secret" / name).chmod(0o755)
                return "--ro-bind", WORK / "Secret" / name
            case {"persistentVolumeClaim": {"claimName": name}}:
                directory = WORK / "claims" / name / mount.get("subPath", "")
            case {"emptyDir": _}:
                directory = WORK / self.id / mount["name"]
        directory.mkdir(parents=True, exist_ok=True)
        os.chown(directory, 0, group)
        directory.chmod(0o2775)
        return "--bind", directory

    def _contained(self, command):
        image, user = self.image, self.spec["securityContext"]
        mounts = [("--ro-bind", "/usr", "/usr"), ("--ro-bind", DOTNET, DOTNET), ("--proc", "/proc"), ("--dev", "/dev")]
        mounts += [(*self._source_of(mount), mount["mountPath"]) for mount in self.container["volumeMounts"]]
        for *_, target in mounts:
            (image.root / target.lstrip("/")).mkdir(parents=True, exist_ok=True)
        return [
            "ip", "netns", "exec", self.id,
            "bwrap", "--unshare-pid", "--as-pid-1", "--unshare-uts", "--hostname", self.name,
            "--ro-bind", image.root, "/", "--ro-bind", self.hosts, "/etc/hosts",
            *(word for mount in mounts for word in mount), "--chdir", image.directory,
            "setpriv", f"--reuid={user['runAsUser']}", f"--regid={user['runAsGroup']}", f"--groups={user['fsGroup']}",
            "env", "-i", *(f"{name}={value}" for name, value in self.variables.items()), *command,
        ]
