#!/usr/bin/env bash
# Part of make.sh. It leaves "quarantined": the directory of n1, one of two members, which has found a bad page of
# history and waits to rejoin. The keys k/10 to k/49 have the value "new", and only its log has the key "last".
set -euo pipefail
harmony=$1/harmony
trap 'kill -9 $(jobs -p) 2>/dev/null || true' EXIT

start() {
  "$harmony" start --name "n$1" --data-dir "n$1" \
    --listen-client-urls "http://127.0.0.1:2407$1" --advertise-client-urls "http://127.0.0.1:2407$1" \
    --listen-peer-urls "http://127.0.0.1:2408$1" --initial-advertise-peer-urls "http://127.0.0.1:2408$1" \
    --initial-cluster n1=http://127.0.0.1:24081,n2=http://127.0.0.1:24082 \
    --set harmony.limits.max-request-bytes=32KiB --set harmony.log.segment-bytes=128KiB \
    --set harmony.store.checkpoint-interval=1h >>"n$1.log" 2>&1 &
}
call() { "$harmony" "$@" --endpoints http://127.0.0.1:24071 >/dev/null; }
stop() { kill -9 $(jobs -p) && wait; }
retry() {
  for _ in {1..60}; do
    "$@" && return
    sleep 1
  done
  return 1
}
shorten_log() { call defrag && call put first 1 && [ ! -e n1/log/0000000000000001-0000000000000001.log ]; }
has_quarantined() { [ -e n1/quarantine/1-store.hdb ] && [ -e n1/store.hdb ]; }

start 1
start 2
retry call put first 1
for i in {10..49}; do call put "k/$i" "old value $i $(printf '%0300d' 0)"; done
for i in {10..49}; do call put "k/$i" new; done
retry shorten_log
call put last "only in the log"
stop

for offset in $(grep -abo 'old value 25' n1/store.hdb | cut -d: -f1); do
  printf n | dd of=n1/store.hdb bs=1 seek="$offset" conv=notrunc status=none
done
start 1
start 2
retry has_quarantined
stop
mv n1 quarantined
