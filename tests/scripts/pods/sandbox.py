"""A scenario's directory, network and checks. run.sh has made the namespaces."""
import contextlib
import http.client
import os
import subprocess
import sys
import time
from pathlib import Path

WORK = Path(os.environ["WORK"])
PATIENCE_SECONDS = 240


def check(condition, problem):
    if not condition:
        raise AssertionError(problem)


def run(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_SECONDS, **options)
    check(done.returncode == 0, f"{command[0]} exited with {done.returncode}: {done.stdout}{done.stderr}")
    return done.stdout


def eventually(assertion):
    """Repeats a function until its checks pass."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while time.monotonic() < deadline:
        with contextlib.suppress(AssertionError):
            return assertion()
        time.sleep(1)
    return assertion()


def request(host, port, path, method="GET", body=None, tls=None, timeout=90):
    """Returns the body of a response with the status 200."""
    connection = http.client.HTTPSConnection(host, port, context=tls) if tls else http.client.HTTPConnection(host, port)
    connection.timeout = timeout
    try:
        with contextlib.closing(connection):
            connection.request(method, path, body)
            response = connection.getresponse()
            status, text = response.status, response.read().decode()
    except (OSError, http.client.HTTPException) as error:
        status, text = "no response", error
    check(status == 200, f"{method} {host}:{port}{path} gave {status}: {text}")
    return text


@contextlib.contextmanager
def scenario():
    """Makes the pods' bridge, and shows their logs after a failure."""
    check(os.getpid() == 1, "start this with run.sh")
    os.umask(0o022)
    run("mount", "-t", "tmpfs", "tmpfs", "/run")
    run("ip", "-batch", "-", input="""
        link set lo up
        link add pods address 02:00:0a:2a:00:fe up type bridge
        address add 10.42.0.254/24 dev pods
        """)
    try:
        yield
    except AssertionError as failure:
        print(f"FAILED: {failure}")
        for log in sorted(WORK.glob("*.log")):
            print(f"-- {log.name}", *log.read_text().splitlines()[-20:], sep="\n")
        sys.exit(1)
