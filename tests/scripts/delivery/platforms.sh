#!/usr/bin/env bash
# HarmonyDB on other platforms, as far as a Linux x64 machine can tell. Exits with 77 if a tool is missing.
#
#   platforms.sh windows              a cluster, the offline tools and an embedded journal under Wine
#   platforms.sh arm64-storage ...    the storage tests on linux-arm64 under qemu; arguments select them by name
#   platforms.sh publish              the tool is published for osx-arm64, linux-arm64 and linux-musl-x64
#
# NO_PUBLISH=1 uses what an earlier run has published in artifacts/platforms.
# NO_BUILD=1 takes the libraries from a Release build of the solution, and compiles only the programs.
set -euo pipefail
cd "$(dirname "$0")/../../.."
out=$PWD/artifacts/platforms
work=$(mktemp -d)
declare -A pids=()

# Wine 8 can crash the .NET runtime while it dispatches an exception. Only such a run is repeated.
wine_crash='Internal CLR error|^wine: Unhandled (page fault|stack overflow)|^wine client error'
wine_crash_status=75
check_failed=

cleanup() {
  local status=$?
  [ ${#pids[@]} -eq 0 ] || kill -KILL "${pids[@]}" 2>/dev/null || true

  # Only the processes of this run's own Wine prefix.
  [ ! -d "$work/wine" ] || { wineserver -k; wineserver -w; } 2>/dev/null || true

  # To standard error: standard output may still be redirected by the command that failed.
  [ "$status" -eq 0 ] || tail -n 8 "$work"/*.log 2>/dev/null | cut -c 1-300 >&2 || true
  if [ "$status" -ne 0 ] && [ -d "$work/wine" ]; then
    status=1
    if [ -z "$check_failed" ] && grep -saE "$wine_crash" "$work"/*.log; then status=$wine_crash_status; fi
  fi
  rm -rf "$work"
  exit "$status"
}
trap cleanup EXIT

need() { command -v "$1" >/dev/null || { echo "skipped: $1 is not installed"; exit 77; }; }
say() { echo "$* ($SECONDS s)"; }

# died: a process has ended, perhaps through Wine. fail: a result is wrong, whatever the logs say about Wine.
died() { echo "FAILED: $*"; exit 1; }
fail() { check_failed=1; died "$@"; }

# publish PROJECT RUNTIME: with its runtime, to artifacts/platforms/RUNTIME/NAME.
# All runtimes share one build of the libraries, so two runs of this script take turns.
publish() {
  local project build=$out/build options=()
  mkdir -p "$out"
  if [ -n "${NO_BUILD:-}" ]; then
    build=$work/build options=(-p:BuildProjectReferences=false -p:ProduceReferenceAssembly=false)
    for project in src/*/*.csproj tests/HarmonyDB.{Storage.Tests,SimulatedDisk}/*.csproj; do
      mkdir -p "$build/bin/$(basename "$project" .csproj)"
      ln -sfn "$PWD/${project%/*}/bin/Release/net10.0" "$_/release"
    done
  fi
  [ -n "${NO_PUBLISH:-}" ] || flock --close "$out/lock" \
    dotnet publish "$1" -c Release -r "$2" --self-contained -o "$out/$2/$(basename "$1")" \
    --artifacts-path "$build" -p:PublishReadyToRun=false -p:QuickBuild=true -m:1 -v q --nologo "${options[@]}"
}

start_wine() {
  export WINEPREFIX=$work/wine WINEDEBUG=-all WINEDLLOVERRIDES='mscoree=;mshtml=' DOTNET_EnableWriteXorExecute=0
  unset DOTNET_ROOT
  mkdir "$WINEPREFIX"
  wineserver -p
  wine winecfg -v win10 >/dev/null 2>&1
  unset WINEDLLOVERRIDES
}

# eventually WHAT COMMAND...: waits for two minutes until the command succeeds.
eventually() {
  local pid end=$((SECONDS + 120))
  until "${@:2}" >"$work/last.log" 2>&1; do
    for pid in "${pids[@]}"; do kill -0 "$pid" 2>/dev/null || died "a node has ended during the wait for $1"; done
    [ "$SECONDS" -lt "$end" ] || fail "waited in vain for $1"
    sleep 0.3
  done
}

first_port=${HARMONY_TEST_CLIENT_PORT:-7890}
url() { echo "http://127.0.0.1:$((first_port + $1))"; }
call() { curl -sSf -m 60 "$(url "$1")/v3/$2" -d "${3:-}"; }
field() { grep -o "\"$1\":\"\?[0-9]*" | head -n 1 | tr -dc 0-9; }
harmony() { timeout 120 wine "$out/win-x64/HarmonyDB.Cli/harmony.exe" "$@" </dev/null 2>&1 | tr -d '\r'; }

start_node() {
  wine "$out/win-x64/HarmonyDB.Cli/harmony.exe" start --config node.conf --set "harmony.name=n$1" \
    --set "harmony.data-dir=n$1" </dev/null >>"n$1.log" 2>&1 &
  pids[$1]=$!
}

kill_node() {
  kill -KILL "${pids[$1]}"
  wait "${pids[$1]}" 2>/dev/null || true
  unset "pids[$1]"
}

all_keys='"key":"AA==","range_end":"AA=="'
has_keys() { [ "$(call "$1" kv/range "{$all_keys,\"count_only\":true}" | field count)" = "$2" ]; }
has_compacted_log() { ! compgen -G "n$1/log/0000000000000001-*"; }
has_no_replaced_store() { ! compgen -G "n$1/store.replaced.*"; }
is_leader() { local s; s=$(call "$1" maintenance/status); [ "$(field leader <<<"$s")" = "$(field member_id <<<"$s")" ]; }
find_leader() { for leader in "${!pids[@]}"; do is_leader "$leader" && return; done; return 1; }
compacts() { curl -sS -m 60 "$(url "$1")/v3/kv/compaction" -d "{\"revision\":$2}" | grep 'header\|has been compacted'; }
defragments() { call "$1" maintenance/defragment | grep -v '"warning"'; }

windows() {
  start_wine
  cd "$work"

  local n members=()
  for n in 1 2 3; do
    members+=("{ name = n$n, raft-address = \"127.0.0.1:$((first_port + 10 + n))\", client-urls = [\"$(url $n)\"] }")
  done
  cat >node.conf <<EOF
harmony {
  cluster.members = [${members[0]}, ${members[1]}, ${members[2]}]
  raft { election-timeout-min = 1s, election-timeout-max = 2s }
  log { segment-bytes = 2MiB, retain-bytes = 1MiB, retain-for-followers-bytes = 1MiB }
  store { checkpoint-interval = 1s, checkpoint-bytes = 1MiB }
  backup { dir = backups, interval = 20s, keep = 1 }
}
EOF
  for n in 1 2 3; do start_node $n; done
  for n in 1 2 3; do eventually "a put on n$n" call $n kv/put '{"key":"YQ==","value":"MQ=="}'; done
  say "three members serve"

  kill_node 3
  eventually "a put without n3" call 1 kv/put '{"key":"YQ==","value":"Mg=="}'
  awk 'BEGIN { for (i = 0; i < 1000; i++) printf "big/%d;%010000d\n", i, i }' >data.csv
  harmony import data.csv --endpoints "$(url 1)" --timeout 60s | tee import.log
  for n in 1 2; do eventually "n$n to delete log segments" has_compacted_log $n; done
  start_node 3
  eventually "n3 to catch up" has_keys 3 1001
  grep -qi snapshot n3.log || fail "n3 has caught up without a snapshot"
  eventually "n3 to delete its replaced store" has_no_replaced_store 3
  say "a killed member has installed a snapshot"

  local revision size
  size=$(stat -c %s n3/store.hdb)
  eventually "a delete" call 3 kv/deleterange '{"key":"YmlnLw==","range_end":"YmlnMA=="}'
  eventually "a put" call 3 kv/put '{"key":"YQ==","value":"Mw=="}'
  revision=$(field revision <last.log)
  eventually "a compaction" compacts 3 "$revision"
  eventually "a defragmentation without a warning" defragments 3
  [ "$(stat -c %s n3/store.hdb)" -lt $((size / 2)) ] || fail "n3's store has not shrunk, and there was no warning"
  say "defragmented from $size to $(stat -c %s n3/store.hdb) bytes"

  eventually "a leader" find_leader
  local killed=$leader survivor=$((leader % 3 + 1))
  kill_node "$killed"
  eventually "a put after the leader's death" call "$survivor" kv/put '{"key":"Yg==","value":"Mw=="}'
  dd if=/dev/zero of="n$killed/store.hdb" bs=4096 count=2 conv=notrunc status=none
  start_node "$killed"
  eventually "n$killed to be rebuilt" has_keys "$killed" 2
  compgen -G "n$killed/quarantine/*-store.hdb" >/dev/null || fail "the corrupt store is not in quarantine"
  say "the killed leader has quarantined its corrupt store, and is back"

  eventually "a scheduled backup" compgen -G "backups/*.*"
  harmony snapshot save saved.snapshot --endpoints "$(url "$survivor")" --timeout 60s >tools.log
  for n in 1 2 3; do kill_node $n; done
  harmony snapshot restore saved.snapshot --data-dir restored --name r --raft-address 127.0.0.1:1 >>tools.log
  harmony store compact "n$survivor/store.hdb" >>tools.log
  harmony recover --data-dir "n$survivor" >>tools.log
  start_node "$survivor"
  eventually "the recovered member" has_keys "$survivor" 2
  kill_node "$survivor"
  say "a backup, a restore, an offline compaction and a recovery"

  harmony sql --snapshot saved.snapshot -w json "SELECT count(*) AS n FROM keys" >sql.log
  grep -qxF '{"n":2}' sql.log || fail "SQL did not count two keys in the backup"
  say "an SQL query"

  for n in 150 300; do
    timeout 120 wine "$out/win-x64/HarmonyDB.Platforms/HarmonyDB.Platforms.exe" journal embedded \
      </dev/null >journal.log 2>&1 || true
    grep -q '^count ' journal.log || died "the embedded journal ended without a count"
    grep -qw "^count $n" journal.log || fail "the embedded journal did not count to $n"
  done
  say "an embedded journal has recovered after a kill"
}

case ${1:-} in
  windows)
    need wine
    publish src/HarmonyDB.Cli win-x64
    publish tests/HarmonyDB.Platforms win-x64
    say "published"

    bash tests/scripts/delivery/platforms.sh windows-once || {
      [ $? -eq $wine_crash_status ] || exit 1
      echo "Wine has crashed, so the run is repeated once."
      bash tests/scripts/delivery/platforms.sh windows-once
    }
    ;;
  windows-once) windows ;;
  arm64-storage)
    # Debian's qemu-user-static, libc6-arm64-cross and libstdc++6-arm64-cross; and libssl3:arm64, installed or
    # in LD_LIBRARY_PATH.
    need qemu-aarch64-static
    publish tests/HarmonyDB.Platforms linux-arm64
    DOTNET_EnableWriteXorExecute=0 qemu-aarch64-static -L /usr/aarch64-linux-gnu \
      "$out/linux-arm64/HarmonyDB.Platforms/HarmonyDB.Platforms" storage-tests "${@:2}"
    ;;
  publish)
    for runtime in osx-arm64 linux-arm64 linux-musl-x64; do
      publish src/HarmonyDB.Cli $runtime
      [ -s "$out/$runtime/HarmonyDB.Cli/harmony" ] || fail "there is no program for $runtime"
      compgen -G "$out/$runtime/HarmonyDB.Cli/libe_sqlite3.*" >/dev/null || fail "there is no SQLite for $runtime"
      say "published for $runtime"
    done
    ;;
  *) sed -n '2,9s/^# \?//p' "$0"; exit 2 ;;
esac
