#!/usr/bin/env bash
# Checks that samples/Quickstart survives the restart of each node: one without its data directory, one gracefully, and
# the first seed node by a kill.
#
#   dotnet build -c Release && tests/scripts/samples/quickstart.sh
set -euo pipefail
cd "$(dirname "$0")/../../.."

program=$PWD/samples/Quickstart/bin/${CONFIGURATION:-Release}/net10.0/Quickstart.dll
work=$(mktemp -d)
declare -A pids
trap 'kill -9 "${pids[@]}" 2>/dev/null || true; wait 2>/dev/null; rm -rf "$work"' EXIT

fail() {
  echo "FAILED: $*"
  tail -n 15 "$work"/*.log 2>/dev/null
  exit 1
}

start() {
  (cd "$work" && exec dotnet "$program" "$1" >"$1.log" 2>&1) &
  pids[$1]=$!
}

# expect PORT START ALL: the node's own count, and a pattern for the projection's.
expect() {
  for _ in $(seq 450); do
    grep -s "^Start $2 of node $1\. Starts of all nodes: $3\.$" "$work/$1.log" && return
    sleep 0.2
  done
  fail "node $1 did not count start $2, with $3 of all nodes"
}

restart() {
  kill "-$2" "${pids[$1]}"
  wait "${pids[$1]}" 2>/dev/null || [ "$2" = KILL ] || fail "node $1 did not stop gracefully"
  [ "${3:-}" != wiped ] || rm -r "$work/data/$1"
  start "$1"
  expect "$1" 2 $((++starts))
}

for port in 4051 4052 4053; do start $port; done
for port in 4051 4052 4053; do expect $port 1 '[123]'; done
starts=3
restart 4053 TERM wiped
restart 4052 TERM
restart 4051 KILL
