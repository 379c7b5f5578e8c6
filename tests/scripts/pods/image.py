"""What a Dockerfile gives a container, with the solution's build in place of its dotnet publish."""
import json
import os
import re
import shlex
import shutil
from pathlib import Path

from sandbox import WORK

DOTNET = str(Path(shutil.which("dotnet")).resolve().parent)


class Image:
    def __init__(self, dockerfile):
        self.root = WORK / "images" / dockerfile
        self.directory = "/"

        # Those of the base image, and three that save CPU time: a short run gains nothing from optimized code.
        self.variables = {"PATH": f"{DOTNET}:/usr/bin", "DOTNET_ROOT": DOTNET, "HOME": "/home/app",
                          "DOTNET_RUNNING_IN_CONTAINER": "true", "ASPNETCORE_HTTP_PORTS": "8080",
                          "DOTNET_TieredPGO": "0", "DOTNET_ThreadPool_UnfairSemaphoreSpinLimit": "0",
                          "DOTNET_TC_CallCountThreshold": "FFFF"}

        build, last_stage = Path(dockerfile).read_text().replace("\\\n", "").rsplit("\nFROM ", 1)
        project, output = re.search(r"dotnet publish (\S+) .*?-o (\S+)", build).groups()
        built = {output: f"{project}/bin/{os.environ.get('CONFIGURATION', 'Release')}/net10.0"}
        for instruction, text in re.findall(r"(?m)^([A-Z]+) (.*)", last_stage):
            match [instruction, *shlex.split(text.replace("${PATH}", self.variables["PATH"]))]:
                case ["COPY", "--from=build", source, target]:
                    self._copy(built[source], target)
                case ["COPY", *sources, target]:
                    for source in sources:
                        self._copy(source, target)
                case ["ENV", *pairs]:
                    self.variables.update(pair.split("=", 1) for pair in pairs)
                case ["WORKDIR", directory]:
                    self.directory = directory
                case ["ENTRYPOINT", *_]:
                    self.entrypoint = json.loads(text)

        for name in ("bin", "lib", "lib64"):
            (self.root / name).symlink_to(f"usr/{name}")
        (self.root / "etc").mkdir(exist_ok=True)
        (self.root / "etc/nsswitch.conf").write_text("hosts: files\n")
        (self.root / "etc/hosts").touch()

    def _copy(self, source, target):
        directory = self.root / target.lstrip("/")
        directory.mkdir(parents=True, exist_ok=True)
        if Path(source).is_dir():
            shutil.copytree(source, directory, dirs_exist_ok=True)
        else:
            shutil.copy(source, directory)
