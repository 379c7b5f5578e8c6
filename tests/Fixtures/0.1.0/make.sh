#!/usr/bin/env bash
# How the files beside this script were made. They must never change: every later release has to open them.
#
#   bash make.sh PATH/TO/harmony     with harmony built from e4d80a2; needs etcdctl
set -euo pipefail
harmony=$1
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'kill -9 "$node" 2>/dev/null || true; rm -rf "$work"' EXIT
cd "$work"
export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=127.0.0.1:23791

cat >node.conf <<CONF
harmony {
  name = n1
  data-dir = data
  cluster.members = [{ name = n1, raft-address = "127.0.0.1:24053", client-urls = ["http://$ETCDCTL_ENDPOINTS"] }]
  limits.max-request-bytes = 32KiB
  log.segment-bytes = 128KiB
  store.checkpoint-interval = 1h
}
CONF

start() {
  "$harmony" start --config node.conf >>node.log 2>&1 &
  node=$!
  until etcdctl get any >/dev/null 2>&1; do sleep 0.2; done
}

# Revisions 2 to 36 end up in the store.
start
for i in $(seq -w 1 30); do etcdctl put "key/$i" "value $i"; done
etcdctl put key/01 changed
etcdctl del key/02
etcdctl put large "$(printf 'x%.0s' $(seq 10000))"
lease=$(etcdctl lease grant 1000000 | cut -d' ' -f2)
etcdctl put --lease "$lease" leased attached
printf '\nput txn/a 1\nput txn/b 2\n\n\n' | etcdctl txn
etcdctl compact 20
"$harmony" snapshot save --endpoints "$ETCDCTL_ENDPOINTS" snapshot.db
kill "$node" && wait "$node"
cp data/store.hdb store.hdb
"$harmony" store backup store.hdb store.backup
"$harmony" store dump store.hdb >store.dump

# Revisions 37 to 40 are only in the log when the node is killed. The lock registers a session.
start
etcdctl put key/03 "after the checkpoint"
etcdctl del key/04
etcdctl lock mutex true
kill -9 "$node"
wait "$node" || true

tar --sort=name --owner=0 --group=0 --numeric-owner -czf "$here/files.tar.gz" \
  data snapshot.db store.hdb store.backup store.dump
