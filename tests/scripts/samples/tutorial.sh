#!/usr/bin/env bash
# Does with samples/Tutorial what docs/tutorial.md tells its reader to do: one local node, three nodes, a killed leader,
# an undone mistake, and a lost disk. Then checks that samples/ApiByExample prints the outputs of docs/guide/api.md.
# DocsTests compares the pages' code with these samples.
#
#   dotnet build -c Release && tests/scripts/samples/tutorial.sh
set -euo pipefail
cd "$(dirname "$0")/../../.."

root=$PWD
built=bin/${CONFIGURATION:-Release}/net10.0
work=$(mktemp -d)
declare -A pids
trap 'kill -9 "${pids[@]}" 2>/dev/null || true; wait 2>/dev/null; rm -rf "$work"' EXIT
cd "$work"
export HARMONY_ENDPOINTS=127.0.0.1:5301,127.0.0.1:5302,127.0.0.1:5303
ARCHIVE_KEY=$(head -c 32 /dev/urandom | base64)
export ARCHIVE_KEY
mkdir archive

fail() {
  echo "FAILED: $*"
  tail -n 15 ./*.log 2>/dev/null
  exit 1
}

harmony() { dotnet "$root/src/HarmonyDB.Cli/$built/harmony.dll" "$@"; }

# eventually WHAT COMMAND...
eventually() {
  local deadline=$((SECONDS + 90))
  until "${@:2}"; do
    [ $SECONDS -lt $deadline ] || fail "timed out waiting until $1"
    sleep 0.2
  done
}

# start CLUSTER NODE...
start() {
  for node in "${@:2}"; do
    rm -f "$node.log"
    dotnet "$root/samples/Tutorial/Shop/$built/Shop.dll" --node "$node" --cluster "$1" >"$node.log" 2>&1 &
    pids[$node]=$!
  done
  for node in "${@:2}"; do eventually "node $node listens" grep -qs 'Now listening' "$node.log"; done
}

# stop SIGNAL NODE...
stop() {
  for node in "${@:2}"; do
    kill "-$1" "${pids[$node]}"
    wait "${pids[$node]}" 2>/dev/null || [ "$1" = KILL ] || fail "node $node did not stop gracefully"
    unset "pids[$node]"
  done
}

# expect METHOD NODE RESPONSE
expect() {
  local response
  response=$(curl -sS --noproxy '*' --max-time 90 -X "$1" "http://127.0.0.1:510$2/sales/apple") || true
  [ "$response" = "$3" ] || fail "$1 on node $2 gave '$response' instead of '$3'"
}

sell() { expect POST "$1" "{\"till\":\"till-$1\",\"number\":$2}"; }

# mark NODE NAME
mark() {
  curl -fsS --noproxy '*' --max-time 90 -o /dev/null -X POST "http://127.0.0.1:510$1/marks/$2" ||
    fail "the mark $2 did not reach the archive"
}

has_three_voters() { [ "$(harmony status --cluster 2>&1 | tee status.log | grep -cE ' (leader|follower) +up ')" = 3 ]; }

{ timeout 60 dotnet "$root/samples/Tutorial/Shop/$built/Shop.dll" || true; } >alone.log 2>&1
grep -q "A connection string is required" alone.log || fail "a single shop starts in Production without its string"

# As dotnet run does.
export DOTNET_ENVIRONMENT=Development
start false 1
sell 1 1
stop KILL 1
start false 1
sell 1 2
expect GET 1 2
stop TERM 1
echo "one node: the till and the projection survive a kill"

start true 1 2 3
sell 2 1
expect GET 3 3
eventually "three members vote" has_three_voters
cat status.log
row=$(harmony sql -w csv "SELECT type, count(*), sales.value FROM events
  JOIN \"by-item\" sales ON sales.key = events.value ->> 'Item' GROUP BY 1" | tail -n 1)
[ "$row" = '"Shop.Sold",3,3' ] || fail "SQL on the events and the read model gave '$row'"

# Node 1 was the only voter, so it leads unless a busy machine has caused an election.
leader=$(sed -nE 's/^[^ ]*520([123]) .* leader .*/\1/p' status.log)
[ -n "$leader" ] || fail "the status names no leader"
survivor=$((leader == 3 ? 1 : 3))
stop KILL "$leader"
sell $survivor $((survivor == 3 ? 1 : 3))
expect GET $survivor 4
echo "three nodes: they have the first node's events, and survive the leader's kill"

mistake=$((survivor == 3 ? 2 : 4))
mark $survivor before-mistake
sell $survivor $mistake
expect GET $survivor 5

# With the mistake in the archive, a restore of the newest state would fail this test.
mark $survivor after-mistake
stop KILL "${!pids[@]}"
for node in 1 2; do
  { timeout 60 dotnet "$root/samples/Tutorial/Shop/$built/Shop.dll" --node $node || true; } >alone.log 2>&1
  grep -q "data/$node' belongs to .* with that cluster's settings" alone.log ||
    fail "node $node, started alone, does not name its directory and the remedy"
done
rm -r data
dotnet "$root/samples/Tutorial/Shop/$built/Shop.dll" --node $survivor --restore before-mistake ||
  fail "the archive was not restored"
start false $survivor
expect GET $survivor 4
mark $survivor taken-over
sell $survivor $mistake
expect GET $survivor 5
stop TERM $survivor
echo "the archive: the till and the read model are back before the mistake, and both continue"

rm -r data
Harmony__Hocon='archive.restore-after = 1s' start false $survivor
sell $survivor $((mistake + 1))
stop TERM $survivor
echo "a lost disk: the node restores the archive by itself"

unset DOTNET_ENVIRONMENT
dotnet "$root/samples/ApiByExample/$built/ApiByExample.dll" >examples.log 2>&1 || fail "the API's examples failed"
awk '/^```/ { inside = ($0 == "```text"); next } inside' "$root/docs/guide/api.md" | diff - examples.log ||
  fail "docs/guide/api.md shows other outputs than its examples print"
echo "the API's examples print what docs/guide/api.md shows"
