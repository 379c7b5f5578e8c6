#!/usr/bin/env bash
# Runs a scenario of this directory in its own network, mount and process namespaces. Nothing in it can reach another
# host, or outlive it.
#
#   dotnet build -c Release && tests/scripts/pods/run.sh chart|shop
set -euo pipefail
cd "$(dirname "$0")/../../.."

skip() {
  echo "skipped: $*"
  exit 77
}

case ${1:-} in
  chart) tools=(helm) ;;
  shop) tools=(openssl prometheus) ;;
  *) echo "usage: $0 chart|shop" >&2 && exit 2 ;;
esac
for tool in bwrap ip setpriv "${tools[@]}"; do command -v "$tool" >/dev/null || skip "$tool is not installed"; done
/usr/bin/python3 -c 'import yaml' 2>/dev/null || skip "python3-yaml is not installed"

isolated=(unshare --net --pid --mount-proc --kill-child)
"${isolated[@]}" bwrap --ro-bind / / ip link add type veth || skip "it needs root, and the right to make namespaces"

WORK=$(mktemp -d)
export WORK
trap 'kill -9 $(jobs -p) 2>/dev/null || true; rm -rf "$WORK"' EXIT
"${isolated[@]}" /usr/bin/python3 -B -u "tests/scripts/pods/$1.py" &
wait $!
