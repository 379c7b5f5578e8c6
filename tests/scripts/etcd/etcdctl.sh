#!/usr/bin/env bash
# A real etcdctl against three nodes: keys, leases, transactions, history, compaction, watches, locks, elections, members, maintenance, snapshots; make-mirror both ways with a real etcd,
# if there is one; and curl on the JSON gateway, /health and /version. With --all also check perf, which takes a minute.
# Needs etcdctl and a built src/HarmonyDB.Cli (Release). Prints what it ran; exits 1 at the first wrong answer, 77 without etcdctl.
set -euo pipefail
all_parts=${1:-}
cd "$(dirname "$0")/../../.."
command -v etcdctl >/dev/null || { echo "skipped: etcdctl is not installed"; exit 77; }
export ETCDCTL_API=3
harmony=(dotnet src/HarmonyDB.Cli/bin/Release/net10.0/harmony.dll)
folder=$(mktemp -d)

# Below the ports that tests take at random.
client_port=${HARMONY_TEST_CLIENT_PORT:-7790}
remote_port=${HARMONY_TEST_REMOTE_PORT:-7530}

# The answers assume one leader, so the election timeout outlasts the pauses of a busy machine.
start_node() { # NAME DATA-DIR MEMBERS SETTINGS: starts a node and leaves its process in $node
  cat >"$folder/$1.conf" <<CONF
harmony {
  name = $1
  data-dir = "$2"
  log.segment-bytes = 16MiB
  raft { election-timeout-min = 5s, election-timeout-max = 7s }
  cluster.members = [ $3 ]
  $4
}
CONF
  "${harmony[@]}" start --config "$folder/$1.conf" >"$folder/$1.log" 2>&1 </dev/null &
  node=$!
}

# Not INT: a shell without job control starts what is in the background with it ignored.
stop_node() { kill -TERM "$@" 2>/dev/null || true; wait "$@" 2>/dev/null || true; }

members="" nodes=()
for i in 0 1 2; do
  members+="{ name = n$((i + 1)), raft-address = \"127.0.0.1:$((remote_port + 10 * i))\", "
  members+="client-urls = [\"http://127.0.0.1:$((client_port + 10 * i))\"] }, "
done
for name in n1 n2 n3; do
  start_node $name "$folder/$name" "${members%, }" ""
  nodes+=("$node")
done
stop() {
  stop_node "${nodes[@]}"
  rm -rf "$folder"
}
trap stop EXIT

endpoints=()
for i in 0 1 2; do endpoints+=("127.0.0.1:$((client_port + 10 * i))"); done

for attempt in $(seq 1 120); do
  if curl -sf --fail-early "${endpoints[@]/%//health}" >/dev/null 2>&1; then break; fi
  kill -0 "${nodes[@]}" 2>/dev/null || { cat "$folder"/n?.log; exit 1; }
  [ "$attempt" -lt 120 ] || { echo "no leader within a minute"; cat "$folder"/n?.log; exit 1; }
  sleep 0.5
done

expect() { # WANTED COMMAND...: the output must be exactly this
  local wanted=$1 got
  shift
  got=$("$@")
  printf '$ %s\n%s\n' "${*/$folder/DIR}" "$got"
  if [ "$got" != "$wanted" ]; then
    printf 'expected:\n%s\n' "$wanted"
    exit 1
  fi
}

await() { # CONDITION...: true within half a minute
  for attempt in $(seq 1 150); do
    if "$@"; then return 0; fi
    sleep 0.2
  done
  echo "not within half a minute: $*"
  tail -n 20 "$folder"/*.log
  exit 1
}

for endpoint in "${endpoints[@]}"; do
  ctl=(etcdctl --endpoints "$endpoint")
  expect OK "${ctl[@]}" put /fruit/apple red
  expect OK "${ctl[@]}" put /fruit/pear green
  expect OK "${ctl[@]}" put /tree/oak tall
  expect $'/fruit/apple\nred' "${ctl[@]}" get /fruit/apple
  expect $'/fruit/apple\nred\n/fruit/pear\ngreen' "${ctl[@]}" get --prefix /fruit/
  expect $'/fruit/apple\n\n/fruit/pear' bash -c "etcdctl --endpoints $endpoint get --prefix --keys-only /fruit/ | sed -e '\$!b' -e '/^\$/d'"
  expect $'1\n/fruit/pear\ngreen' "${ctl[@]}" del --prev-kv /fruit/pear
  expect 2 "${ctl[@]}" del --prefix /
  expect "" "${ctl[@]}" get --prefix /
done

without_time() { sed -E 's/remaining\([0-9]+s\)/remaining(TIME)/' <<<"$("$@")"; }
for endpoint in "${endpoints[@]}"; do
  ctl=(etcdctl --endpoints "$endpoint")
  echo "\$ ${ctl[*]} lease grant 60"
  granted=$("${ctl[@]}" lease grant 60)
  echo "$granted"
  lease=$(awk '{print $2}' <<<"$granted")
  [ "$granted" = "lease $lease granted with TTL(60s)" ]
  expect OK "${ctl[@]}" put --lease="$lease" /lease/a 1
  expect OK "${ctl[@]}" put --lease="$lease" /lease/b 2
  expect "lease $lease granted with TTL(60s), remaining(TIME), attached keys([/lease/a /lease/b])" without_time "${ctl[@]}" lease timetolive "$lease" --keys
  expect "lease $lease keepalived with TTL(60)" "${ctl[@]}" lease keep-alive --once "$lease"
  expect "found 1 leases"$'\n'"$lease" "${ctl[@]}" lease list
  expect "lease $lease revoked" "${ctl[@]}" lease revoke "$lease"
  expect "" "${ctl[@]}" get --prefix /lease/
  expect "lease $lease already expired" "${ctl[@]}" lease timetolive "$lease"
  expect "found 0 leases" "${ctl[@]}" lease list
  if refusal=$("${ctl[@]}" put --lease="$lease" /lease/c 3 2>&1); then echo "a put with a lease that has ended was taken"; exit 1; fi
  grep -o 'etcdserver: requested lease not found' <<<"$refusal"
done

ctl=(etcdctl --endpoints "${endpoints[1]}")
revision() { "${ctl[@]}" get x -w json | sed -e 's/.*"revision":\([0-9]*\).*/\1/'; }
txn() { printf '%s\n' "$1" | "${ctl[@]}" txn | grep -v '^$'; }
create=$'version("/lock") = "0"\n\nput /lock mine\n\nget /lock\n'
expect $'SUCCESS\nOK' txn "$create"
expect $'FAILURE\n/lock\nmine' txn "$create"
expect $'SUCCESS\n1\nOK' txn $'value("/lock") = "mine"\nmod("/lock") > "1"\n\ndel /lock\nput /done yes\n\n'
expect OK "${ctl[@]}" put /a 3
expect OK "${ctl[@]}" put /b 2
before=$(revision)
expect OK "${ctl[@]}" put /c 1
expect $'/a\n3\n/b\n2\n/done\nyes' "${ctl[@]}" get --prefix / --rev "$before"
expect $'/c\n1\n/b\n2\n/a\n3' bash -c "etcdctl --endpoints ${endpoints[1]} get --prefix / --sort-by value --limit 3 --order ascend"
expect $'/done\n/c' bash -c "etcdctl --endpoints ${endpoints[1]} get --prefix / --sort-by key --order descend --limit 2 --keys-only | grep -v '^$'"
expect "compacted revision $((before + 1))" "${ctl[@]}" compaction --physical $((before + 1))
refused() { "$@" 2>&1 | grep -o 'etcdserver: .*' | sed -e 's/[}")].*//' | sort -u || true; }
expect 'etcdserver: mvcc: required revision has been compacted' refused "${ctl[@]}" get /a --rev "$before"
expect 'etcdserver: mvcc: required revision is a future revision' refused "${ctl[@]}" get /a --rev 1000000
expect 'etcdserver: duplicate key given in txn request' refused bash -c "printf '\nput /a 1\nput /a 2\n\n\n' | etcdctl --endpoints ${endpoints[1]} txn"
expect $'/a\n3' "${ctl[@]}" get /a --rev $((before + 1))
expect held "${ctl[@]}" lock /mutex echo held
expect 4 "${ctl[@]}" del --prefix /

# Watches: from a past revision, on each node; what is told must be exactly this, so none is lost and none comes twice.
watchers=()
watched=$'PUT\n/watch/a\n1\nPUT\n/watch/b\n2\nDELETE\n/watch/a'
start=$(( $(etcdctl --endpoints "${endpoints[0]}" put /watch/a 1 -w json | grep -o '"revision":[0-9]*' | cut -d: -f2) ))
for i in 0 1 2; do
  etcdctl --endpoints "${endpoints[$i]}" watch --prefix /watch/ --rev "$start" >"$folder/watch.$i" &
  watchers+=($!)
done
expect OK etcdctl --endpoints "${endpoints[1]}" put /watch/b 2
expect 1 etcdctl --endpoints "${endpoints[2]}" del /watch/a
has_lines() { [ "$(wc -l <"$2")" -ge "$1" ]; }
for i in 0 1 2; do
  await has_lines 9 "$folder/watch.$i"
  kill "${watchers[$i]}"
  expect "$watched" cat "$folder/watch.$i"
done
expect 1 etcdctl --endpoints "${endpoints[0]}" del --prefix /watch/

all=$(IFS=,; echo "${endpoints[*]}")
echo "\$ etcdctl endpoint status -w table"
etcdctl --endpoints "$all" endpoint status -w table
expect 3 bash -c "etcdctl --endpoints ${endpoints[0]} endpoint status --cluster | wc -l"
[ "$(etcdctl --endpoints "$all" endpoint status -w json | grep -o '"leader":[0-9]*' | sort -u | wc -l)" -eq 1 ]
echo "\$ etcdctl member list"
etcdctl --endpoints "${endpoints[1]}" member list
[ "$(etcdctl --endpoints "${endpoints[1]}" member list | wc -l)" -eq 3 ]
etcdctl --endpoints "$all" endpoint health
expect '{"health":"true","reason":""}' curl -sf "http://${endpoints[0]}/health?serializable=true"
for endpoint in "${endpoints[@]}"; do
  printf '$ curl http://%s/health\n%s\n' "$endpoint" "$(curl -sf "http://$endpoint/health")"
  printf '$ curl http://%s/version\n%s\n' "$endpoint" "$(curl -sf "http://$endpoint/version")"
done

# The JSON gateway, as scripts use it.
json() { curl -s "http://${endpoints[1]}/v3/$1" -d "$2"; }
without_header() { json "$@" | sed -E 's/"header":\{[^}]*\},?//g'; }
expect '{}' without_header kv/put '{"key":"L2pzb24=","value":"eWVz"}'
without_revisions() { without_header "$@" | sed -E 's/"(create|mod)_revision":"[0-9]+",//g'; }
expect '{"kvs":[{"key":"L2pzb24=","version":"1","value":"eWVz"}],"count":"1"}' without_revisions kv/range '{"key":"L2pzb24="}'
expect '{"error":"etcdserver: key is not provided","code":3,"message":"etcdserver: key is not provided"}' json kv/put '{}'
expect '{"succeeded":true,"responses":[{"response_delete_range":{"deleted":"1"}}]}' without_header kv/txn \
  '{"compare":[{"key":"L2pzb24=","target":"VALUE","value":"eWVz"}],"success":[{"request_delete_range":{"key":"L2pzb24="}}]}'
expect '"name":"n1"' bash -c "curl -s http://${endpoints[0]}/v3/cluster/member/list -d '{}' | grep -o '\"name\":\"n1\"'"
curl -sN "http://${endpoints[2]}/v3/watch" -d '{"create_request":{"key":"L3dhdGNoLWpzb24="}}' >"$folder/watch.json" &
json_watch=$!
await grep -q '"created":true' "$folder/watch.json"
expect OK etcdctl --endpoints "${endpoints[0]}" put /watch-json 1
await grep -q '"events":\[{"kv":{"key":"L3dhdGNoLWpzb24="' "$folder/watch.json"
kill "$json_watch"

# Elections: the second candidate leads once the first has resigned.
leader_is() { etcdctl --endpoints "${endpoints[2]}" get --prefix office/ --print-value-only --sort-by create --order ascend --limit 1 | grep -qx "$1"; }
etcdctl --endpoints "${endpoints[0]}" elect office first >"$folder/elect.first" &
first=$!
await leader_is first
etcdctl --endpoints "${endpoints[1]}" elect office second >"$folder/elect.second" &
second=$!
await grep -qx first "$folder/elect.first"
[ ! -s "$folder/elect.second" ]
kill -INT "$first"
await grep -qx second "$folder/elect.second"
leader_is second
etcdctl --endpoints "${endpoints[0]}" elect -l office >"$folder/elect.observer" &
observer=$!
await has_lines 2 "$folder/elect.observer"
expect second tail -1 "$folder/elect.observer"
kill -INT "$observer" "$second"
wait "$first" "$second" "$observer" || true
echo "\$ etcdctl elect: second leads after first has resigned"

# Maintenance: hashes are equal once all have applied the same, and each member can be told to make its file shorter.
expect OK "${ctl[@]}" put /hash 1
at=$(revision)
hashes() { etcdctl --endpoints "$all" endpoint hashkv --rev "$at" | awk '{print $2}' | sort -u; }
equal_hashes() { [ "$(hashes 2>/dev/null | wc -l)" -eq 1 ]; }
await equal_hashes
printf '$ etcdctl endpoint hashkv --rev %s\n%s\n' "$at" "$(etcdctl --endpoints "$all" endpoint hashkv --rev "$at")"
etcdctl --endpoints "$all" --command-timeout 60s defrag
await equal_hashes
expect "" etcdctl --endpoints "$all" alarm list
expect "" etcdctl --endpoints "$all" alarm disarm

# Alarms: raised through one node they are known to all, and forbid what etcd forbids until they are taken back.
alarms() { etcdctl --endpoints "$@" | sed -e 's/ *$//'; }
raise() { json maintenance/alarm "{\"action\":\"ACTIVATE\",\"memberID\":\"1\",\"alarm\":\"$1\"}" >/dev/null; }
raise NOSPACE
for endpoint in "${endpoints[@]}"; do
  expect 'memberID:1 alarm:NOSPACE' alarms "$endpoint" alarm list
done
expect 'etcdserver: mvcc: database space exceeded' refused "${ctl[@]}" put /full 1
expect 'etcdserver: mvcc: database space exceeded' refused "${ctl[@]}" lease grant 60
expect 1 "${ctl[@]}" del /hash
expect 'memberID:1 alarm:NOSPACE' alarms "${endpoints[2]}" alarm disarm
expect "" etcdctl --endpoints "$all" alarm list
raise CORRUPT
expect 'etcdserver: corrupt cluster' refused "${ctl[@]}" del /hash
expect "" "${ctl[@]}" get /hash
expect 'memberID:1 alarm:CORRUPT' alarms "${endpoints[0]}" alarm disarm
expect OK "${ctl[@]}" put /hash 1
leader_id=$(etcdctl --endpoints "$all" endpoint status -w json | grep -o '"leader":[0-9]*' | head -1 | cut -d: -f2)
other_id=$(( leader_id % 3 + 1 ))
expect "Leadership transferred from $(printf %x "$leader_id") to $(printf %x "$other_id")" etcdctl --endpoints "$all" move-leader "$(printf %x "$other_id")"

# A snapshot that etcdctl saves, and a cluster made of it.
expect "Snapshot saved at DIR/saved.snapshot" bash -c "etcdctl --endpoints ${endpoints[1]} snapshot save $folder/saved.snapshot 2>/dev/null | sed -e 's|$folder|DIR|'"
"${harmony[@]}" snapshot status "$folder/saved.snapshot"
restored_port=$((client_port + 200))
restored_raft=127.0.0.1:$((remote_port + 200))
"${harmony[@]}" snapshot restore "$folder/saved.snapshot" --data-dir "$folder/restored" --name r1 --raft-address "$restored_raft" --client-urls "http://127.0.0.1:$restored_port"
start_node r1 "$folder/restored" \
  "{ name = r1, raft-address = \"$restored_raft\", client-urls = [\"http://127.0.0.1:$restored_port\"] }" ""
restored=$node
trap 'stop_node "$restored"; stop' EXIT
healthy() { curl -sf "http://127.0.0.1:$1/health" >/dev/null 2>&1; }
await healthy "$restored_port"
expect $'/hash\n1' etcdctl --endpoints "127.0.0.1:$restored_port" get /hash
expect OK etcdctl --endpoints "127.0.0.1:$restored_port" put /after-restore 1
expect "" "${ctl[@]}" get /after-restore
stop_node "$restored"
trap stop EXIT

# The same from this project's own program.
own=("${harmony[@]}" --endpoints "http://${endpoints[0]}")
"${own[@]}" snapshot save "$folder/own.snapshot" | grep -o '2 keys at revision [0-9]*'
expect $'SUCCESS\n\nOK\n\n/own\n1' bash -c "printf 'version(\"/own\") = \"0\"\n\nput /own 1\nget /own\n\n\n' | ${own[*]} txn"
granted=$("${own[@]}" lease grant 60)
lease=$(awk '{print $2}' <<<"$granted")
expect OK etcdctl --endpoints "${endpoints[1]}" put --lease="$lease" /own-leased 1
expect "lease $lease keepalived with TTL(60)" "${own[@]}" lease keep-alive --once "$lease"
expect "lease $lease granted with TTL(60s), remaining(TIME), attached keys([/own-leased])" without_time "${own[@]}" lease timetolive --keys "$lease"
expect "lease $lease revoked" "${own[@]}" lease revoke "$lease"
if etcdctl --endpoints "${endpoints[2]}" lease list | grep -q "$lease"; then echo "the lease that was revoked is there"; exit 1; fi
at=$(revision)
expect "compacted revision $at" "${own[@]}" compact --physical "$at"
expect 1 "${ctl[@]}" del /own

# Members: a fourth one is added, moved to another address, caught up, promoted and removed.
fourth_port=$((client_port + 40))
fourth_raft=127.0.0.1:$((remote_port + 40))
echo "\$ etcdctl member add n4 --learner --peer-urls http://127.0.0.1:1"
added=$("${ctl[@]}" member add n4 --learner --peer-urls http://127.0.0.1:1)
grep -o 'Member *[0-9a-f]* added to cluster' <<<"$added"
fourth=$(grep -o 'Member *[0-9a-f]* added' <<<"$added" | awk '{print $2}')
"${ctl[@]}" member update "$fourth" --peer-urls "http://$fourth_raft" | grep -o 'updated in cluster'
expect 'etcdserver: can only promote a learner member which is in sync with leader' refused etcdctl --endpoints "$all" member promote "$fourth"
start_node n4 "$folder/n4" \
  "$members { name = n4, raft-address = \"$fourth_raft\", client-urls = [\"http://127.0.0.1:$fourth_port\"] }" "cluster.join = on"
fourth_node=$node
trap 'stop_node "$fourth_node"; stop' EXIT
promoted() { etcdctl --endpoints "$all" member promote "$fourth" 2>/dev/null | grep -q 'promoted in cluster'; }
await promoted
[ "$("${ctl[@]}" member list | grep -c started)" -eq 4 ]
expect $'/hash\n1' etcdctl --endpoints "127.0.0.1:$fourth_port" get /hash
"${ctl[@]}" member remove "$fourth" | grep -o 'removed from cluster'
[ "$("${ctl[@]}" member list | wc -l)" -eq 3 ]
stop_node "$fourth_node"
trap stop EXIT

# What moves keys to HarmonyDB from etcd, and back.
if command -v etcd >/dev/null; then
  etcd_port=$((client_port + 300))
  etcd_endpoint=127.0.0.1:$etcd_port
  env -u ETCDCTL_API etcd --data-dir "$folder/etcd" --listen-client-urls "http://$etcd_endpoint" --advertise-client-urls "http://$etcd_endpoint" \
    --listen-peer-urls "http://127.0.0.1:$((etcd_port + 1))" --initial-advertise-peer-urls "http://127.0.0.1:$((etcd_port + 1))" \
    --initial-cluster "default=http://127.0.0.1:$((etcd_port + 1))" --logger zap --log-outputs "$folder/etcd.log" >/dev/null 2>&1 </dev/null &
  etcd=$!
  trap 'stop_node "$etcd"; stop' EXIT
  await healthy "$etcd_port"
  mirror() { # FROM TO PREFIX: keys that are there before, and changes that come while it runs, arrive at the other side
    local copy
    etcdctl --endpoints "$1" put "$3a" 1 >/dev/null
    etcdctl --endpoints "$1" put "$3b" 2 >/dev/null
    etcdctl --endpoints "$1" make-mirror --prefix "$3" "$2" >"$folder/mirror.log" 2>&1 &
    copy=$!
    has() { [ "$(etcdctl --endpoints "$1" get --prefix "$2")" = "$3" ]; }
    await has "$2" "$3" "$3a"$'\n1\n'"$3b"$'\n2'
    etcdctl --endpoints "$1" put "$3c" 3 >/dev/null
    etcdctl --endpoints "$1" del "$3a" >/dev/null
    await has "$2" "$3" "$3b"$'\n2\n'"$3c"$'\n3'
    stop_node "$copy"
    echo "\$ etcdctl --endpoints $1 make-mirror --prefix $3 $2: as expected"
  }
  mirror "$etcd_endpoint" "${endpoints[0]}" /from-etcd/
  mirror "${endpoints[2]}" "$etcd_endpoint" /to-etcd/
  stop_node "$etcd"
  trap stop EXIT
else
  echo "make-mirror: skipped, there is no etcd here (Debian's package etcd-server has it)"
fi

if [ "$all_parts" = --all ]; then
  echo "\$ etcdctl check perf --load=s"
  etcdctl --endpoints "$all" check perf --load=s 2>&1 | tr '\r' '\n' | grep -E '^(PASS|FAIL)' | tee "$folder/perf"
  grep -q '^PASS: Throughput' "$folder/perf"
else
  echo "check perf: only with --all, as it takes a minute"
fi

echo "etcdctl: all answers as expected"
