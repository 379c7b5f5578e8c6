#!/usr/bin/env bash
# Checks that samples/Quickstart has the README's first snippet unchanged, and that it survives the restart of each
# node: one without its data directory, one gracefully, and the first seed node by a kill.
#
#   dotnet build -c Release && tests/quickstart.sh
set -euo pipefail
cd "$(dirname "$0")/.."

program=$PWD/samples/Quickstart/bin/${CONFIGURATION:-Release}/net10.0/Quickstart.dll
work=$(mktemp -d)
declare -A pids
trap 'kill -9 "${pids[@]}" 2>/dev/null || true; wait 2>/dev/null; rm -rf "$work"' EXIT

fail() {
  echo "FAILED: $*"
  tail -n 15 "$work"/*.log 2>/dev/null
  exit 1
}

snippet=$(awk '/^```csharp/ { inside = 1; next } inside && /^```/ { exit } inside && !/^(using |$)/' README.md)
[[ -n $snippet && $(grep -v '^$' samples/Quickstart/Program.cs) == *"$snippet"* ]] ||
  fail "the README's first snippet differs from samples/Quickstart/Program.cs"

start() {
  (cd "$work" && exec dotnet "$program" "$1" >"$1.log" 2>&1) &
  pids[$1]=$!
}

expect() {
  for _ in $(seq 450); do
    grep -qs "^Start $2 of node $1\." "$work/$1.log" && echo "start $2 of node $1" && return
    sleep 0.2
  done
  fail "node $1 did not count start $2"
}

restart() {
  kill "-$2" "${pids[$1]}"
  wait "${pids[$1]}" 2>/dev/null || [ "$2" = KILL ] || fail "node $1 did not stop gracefully"
  [ "${3:-}" != wiped ] || rm -r "$work/data/$1"
  start "$1"
  expect "$1" 2
}

for port in 4051 4052 4053; do start $port; done
for port in 4051 4052 4053; do expect $port 1; done
restart 4053 TERM wiped
restart 4052 TERM
restart 4051 KILL
