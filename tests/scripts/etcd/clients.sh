#!/usr/bin/env bash
# Programs that were written for etcd, against three nodes on loopback with authentication on.
#
#   bash tests/scripts/etcd/clients.sh [SCENARIO...]
#
#   libraries    (default) a real etcd's snapshot, then etcdctl, python3-etcd3, python3-etcd3gw and npm's etcd3
#   kubernetes   a running kube-apiserver is moved from etcd by snapshot, then the leader is killed
#   patroni      Patroni with two PostgreSQL servers: the leader is killed, then the primary
#   watches      100,000 watches on one node, and the memory that they take
#
# Needs a Release build of src/HarmonyDB.Cli, curl, and the programs of the scenario on PATH (npm's etcd3 on NODE_PATH).
# Exits with 1 at the first wrong result, and with 77 if a program is missing.
set -euo pipefail
cd "$(dirname "$0")/../../.."

if [ $# -gt 1 ]; then
  for scenario; do bash tests/scripts/etcd/clients.sh "$scenario"; done
  exit
fi

scenario=${1:-libraries}
case $scenario in
  libraries | kubernetes | patroni | watches) ;;
  *) echo "unknown scenario: $scenario" >&2 && exit 2 ;;
esac

source tests/scripts/etcd/clients/cluster.sh
source "tests/scripts/etcd/clients/$scenario.sh"
say "$scenario: passed"
