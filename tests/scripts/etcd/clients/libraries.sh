# A real etcd's data is moved to three nodes, which then serve etcdctl and three client libraries.

need etcd node
"$python" -c 'import etcd3' 2>/dev/null || missing python3-etcd3
"$python" -c 'import etcd3gw' 2>/dev/null || missing python3-etcd3gw
node -e 'require.resolve("etcd3")' 2>/dev/null || missing "npm's etcd3"

use_tls # python-etcd3 sends its token only over TLS
start_etcd
"$python" tests/scripts/etcd/clients/history.py fill "$(url 1)"
enable_auth app /app/
"$python" tests/scripts/etcd/clients/history.py dump "$(url 1)" >"$work/etcd.dump"
move_from_etcd
grow_cluster
for i in 1 2 3; do
  "$python" tests/scripts/etcd/clients/history.py dump "$(url "$i")" >"$work/n$i.dump"
  diff "$work/etcd.dump" "$work/n$i.dump" >"$work/diff.log" || fail "node $i does not serve what etcd served"
done
say "$(etcd --version 2>/dev/null | head -n 1): each node serves the same $(wc -l <"$work/etcd.dump") keys, events, leases and users"

app() { etcdctl --endpoints "$(url "$1")" --dial-timeout 20s --command-timeout 20s --user app:app-secret "${@:2}"; }
expect OK app 1 put /app/ctl one
expect one app 2 get /app/ctl --print-value-only
expect $'SUCCESS\n\nOK' app 3 txn <<<$'value("/app/ctl") = "one"\n\nput /app/ctl two\n\n'
expect locked app 2 lock /app/ctl-lock echo locked
expect 1 app 1 del /app/ctl
expect_error "permission denied" app 2 put /other 1
expect_error "user name is empty" etcdctl --endpoints "$(url 3)" get /app/ctl
expect_error "authentication failed" etcdctl --endpoints "$(url 3)" --user app:wrong get /app/ctl
say "etcdctl"

timeout 120 "$python" tests/scripts/etcd/clients/python_etcd3.py "${ports[@]:0:3}" || fail python3-etcd3
say "python3-etcd3"
timeout 120 "$python" tests/scripts/etcd/clients/python_etcd3gw.py "${ports[@]:0:3}" || fail python3-etcd3gw
say "python3-etcd3gw"
timeout 120 node tests/scripts/etcd/clients/npm-etcd3.js "${ports[@]:0:3}" || fail "npm's etcd3"
say "npm's etcd3"
