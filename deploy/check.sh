#!/usr/bin/env bash
# Checks the deployment files, each with its own tool. Starts no container and needs no cluster.
#
#   deploy/check.sh [systemd|compose|entrypoint|helm|alerts|dashboard]...
#
# A part whose tool is missing is skipped. The exit code is 1 if a part failed, and 77 if all were skipped.
set -uo pipefail
cd "$(dirname "$0")" || exit 1
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

fail() {
  echo "FAILED: $*"
  exit 1
}

need() {
  command -v "$1" >/dev/null && return
  echo "skipped: $1 is not installed"
  exit 77
}

# metrics_exist FILE: every metric of HarmonyDB's own that the file names is an instrument in the source.
metrics_exist() {
  local name
  grep -rhoE --include='*.cs' '"harmonydb\.[a-z_.]+"' ../src | tr -d '"' | tr . _ >"$work/instruments"
  for name in $(grep -oE 'harmonydb_[a-z_]+' "$1" | sort -u); do
    grep -qxF "$(sed -E 's/(_seconds|_bytes)?(_total|_bucket)?$//' <<<"$name")" "$work/instruments" ||
      fail "$1 uses $name, which no instrument provides"
  done
}

check_systemd() {
  need systemd-analyze
  # It wants the program to exist, and reports unknown settings without failing.
  sed 's|^ExecStart=[^ ]*|ExecStart=/bin/true|' systemd/harmony.service >"$work/harmony.service"
  systemd-analyze verify "$work/harmony.service" >"$work/problems" 2>&1 || fail "$(cat "$work/problems")"
  ! grep harmony.service "$work/problems" || fail "systemd-analyze has warnings"
}

check_compose() {
  local compose=(docker compose)
  if ! docker compose version >/dev/null 2>&1; then
    need docker-compose
    compose=(docker-compose)
  fi
  : >"$work/empty.env"
  compose+=(--env-file "$work/empty.env" -f ../docker-compose.yml config)
  HARMONY_CLUSTER_KEY=k HARMONY_ROOT_PASSWORD=p "${compose[@]}" >"$work/compose" || fail "docker-compose.yml is invalid"
  ! HARMONY_CLUSTER_KEY=k HARMONY_ROOT_PASSWORD='' "${compose[@]}" >/dev/null 2>&1 || fail "it needs no password"
  ! grep -q 'HARMONY_INSECURE:' "$work/compose" || fail "its nodes are open to anyone"
  [ "$(grep -c '^ *build:' "$work/compose")" -eq 1 ] || fail "exactly one service must build the image"
}

# With a program in place of harmony that prints its arguments.
check_entrypoint() {
  mkdir "$work/image"
  cp docker/entrypoint.sh ../hocon/node.conf "$work/image"
  printf '#!/bin/sh\necho "$@"\n' >"$work/image/harmony"
  chmod +x "$work/image/harmony"
  local run=(env -i "PATH=$work/image:$PATH" HARMONY_DATA_DIR=data CONFIG_FILE=../hocon/node.conf)
  local entrypoint=(sh "$work/image/entrypoint.sh")
  local single='start --set harmony.server.insecure-transport=on --data-dir data'
  single+=' --listen-client-urls http://0.0.0.0:2379'
  [[ $("${run[@]}" "${entrypoint[@]}" 2>/dev/null) == "$single" ]] || fail "no settings must start a closed node"
  [[ $("${run[@]}" HARMONY_ROOT_PASSWORD=p "${entrypoint[@]}") == "$single" ]] || fail "a password must keep one node"
  [[ $("${run[@]}" HARMONY_NAME=n2 "${entrypoint[@]}") == "start --config "* ]] || fail "a variable must select node.conf"
  [[ $("${run[@]}" CONFIG_FILE=check.sh "${entrypoint[@]}") == "start --config check.sh" ]] || fail "another file must be used"
  [[ $("${run[@]}" "${entrypoint[@]}" status) == status ]] || fail "arguments must go to harmony"
}

check_helm() {
  need helm
  local values kind all=backup.enabled=true,podMonitor.enabled=true,tls.serverSecret=a,tls.peerSecret=b
  for values in replicas=1,tls.enabled=false "replicas=5,$all" replicas=3; do
    helm lint --strict --quiet helm/harmonydb --set "$values" || fail "helm lint with $values"
  done
  helm template db helm/harmonydb >"$work/chart" || fail "helm template"
  for kind in StatefulSet PodDisruptionBudget Service ConfigMap Secret; do
    grep -qx "kind: $kind" "$work/chart" || fail "the chart has no $kind"
  done

  [ "$(pod_template)" = "$(pod_template --set replicas=4,join=true)" ] || fail "scaling would restart the pods"
  [ "$(pod_template)" != "$(pod_template --set extraConfig=a=b)" ] || fail "new settings would not restart the pods"
  ! helm template db helm/harmonydb --set replicas=8 >/dev/null 2>&1 || fail "the chart allows 8 replicas"
  chart_pod_values
  chart_restore_values
  chart_unknown_values

  # A node must accept the largest cluster that the chart allows.
  local harmony=../src/HarmonyDB.Cli/bin/${CONFIGURATION:-Release}/net10.0/harmony
  need "$harmony"
  chart_settings "$harmony" replicas=7,tls.enabled=false
  chart_settings "$harmony" replicas=7
  grep -qx 'harmony.server.insecure = off' "$work/settings" || fail "the chart sets insecure beside TLS"
  grep -q '^harmony.server.console.hosts = .*"db-harmonydb.default.svc"' "$work/settings" ||
    fail "the console does not know the Service's name"
  chart_archive "$harmony"
}

# has_lines FILE LINE...: the file has each line, at any indentation.
has_lines() {
  local line
  for line in "${@:2}"; do
    grep -qxF -- "$line" <(sed 's/^ *//' "$1") || fail "the $(basename "$1") lacks: $line"
  done
}

# chart_rejects VALUES REASON
chart_rejects() {
  ! render --set "$1" >"$work/error" 2>&1 && grep -qF "$2" "$work/error" ||
    fail "the chart does not reject $1 because of $2"
}

chart_pod_values() {
  local values=(--values helm/test-values.yaml)
  helm lint --strict --quiet helm/harmonydb "${values[@]}" || fail "helm lint with test-values.yaml"
  pod_template "${values[@]}" >"$work/pod"
  has_lines "$work/pod" 'azure.workload.identity/use: "true"' 'serviceAccountName: "db-harmonydb"' \
    '- name: AWS_REGION' 'envFrom:' 'name: store-credentials' 'claimName: shared' '- mountPath: /mnt/shared' \
    'secretName: "archive-keys"' '- { key: "current", path: key }' \
    '- { name: archive-key, mountPath: /etc/harmony-archive, readOnly: true }' \
    '- { name: HARMONY_ARCHIVE_KEY_FILE, value: "/etc/harmony-archive/key" }'
  has_lines "$work/pod" '- 2000' 'readOnlyRootFilesystem: false'
  ! grep -qE '1654|readOnlyRootFilesystem: true' "$work/pod" || fail "a security context does not replace the default"
  sed -n '/topologySpreadConstraints:/,/affinity:/p' "$work/pod" >"$work/spread"
  has_lines "$work/spread" 'topologyKey: topology.kubernetes.io/zone' 'app.kubernetes.io/instance: db'
  ! grep -q not-selected "$work/pod" || fail "podLabels can take the pods out of the selector"
  render "${values[@]}" --show-only templates/serviceaccount.yaml >"$work/account"
  has_lines "$work/account" 'name: "db-harmonydb"' 'eks.amazonaws.com/role-arn: arn:aws:iam::111122223333:role/harmony'

  render --set serviceAccount.name=own >"$work/chart"
  has_lines "$work/chart" 'serviceAccountName: "own"'
  ! grep -qx 'kind: ServiceAccount' "$work/chart" || fail "the chart creates an account that exists"

  local older=(--set={archive,serviceAccount,podLabels,restore,storage.directory,{podS,s}ecurityContext}=null)
  [ "$(pod_template)" = "$(pod_template "${older[@]}")" ] ||
    fail "an upgrade that reuses the values of an earlier chart would fail"
  chart_rejects archive.url=/mnt/shared archive.keySecret
  chart_rejects archive.url=/mnt/shared,archive.keySecret=a,archive.keyFile=b "only one"
  chart_rejects archive.retension=1d retension
  chart_rejects serviceAccount.annotations.a=b serviceAccount.create
}

# tests/scripts/pods/chart.py runs a restore.
chart_restore_values() {
  local archive=archive.url=/mnt/shared,archive.unencrypted=true
  chart_rejects restore.mark=a archive.url
  chart_rejects "$archive,restore.mark=a" join=true
  chart_rejects "$archive,restore.mark=a,join=true" storage.directory
  chart_rejects "$archive,restore.mark=a,restore.index=1" "only one"
  render --set "$archive,join=true,storage.directory=b" \
    --values <(echo 'restore: { index: 47110000, timeline: 2 }') >"$work/chart"
  has_lines "$work/chart" 'replicas: 0' 'args: ["--index","47110000","--timeline","2"]'
}

chart_unknown_values() {
  chart_rejects replica=5,storage.sise=1Gi 'unknown values: "replica", "storage.sise".'
  render --values helm/test-values.yaml --set={resources.limits,nodeSelector,podMonitor.labels}.a=b >"$work/chart" ||
    fail "templates/_unknown.tpl lacks a value"

  mkdir -p "$work/parent/charts"
  cp -r helm/harmonydb "$work/parent/charts"
  echo '{ apiVersion: v2, name: parent, version: 1.0.0 }' >"$work/parent/Chart.yaml"
  helm template db "$work/parent" --set own=1,global.a=b --set=harmonydb.{enabled=true,tls.enabled=false} \
    >"$work/chart" || fail "a subchart refuses its parent's values"
}

# chart_archive HARMONY: a node accepts the archive's values. With these variables the SDK looks up no credentials.
chart_archive() {
  export AWS_ACCESS_KEY_ID=unused AWS_SECRET_ACCESS_KEY=unused AWS_EC2_METADATA_DISABLED=true
  mkdir "$work/archive"
  "$1" archive new-key >"$work/archive/key" 2>/dev/null
  chart_settings "$1" tls.enabled=false,join=true --values helm/test-values.yaml
  has_lines "$work/settings" harmony.archive.{'retention = 30d','prune = false','restore-if-empty = true'} \
    harmony.archive.{'restore-after = 5m','upload-interval = 1s','max-backlog-bytes = 2GiB'}
  chart_settings "$1" "tls.enabled=false,archive.url=$work/archive,archive.keyFile=$work/archive/key"
  chart_settings "$1" "tls.enabled=false,archive.url=$work/archive,archive.unencrypted=true"
}

# With named Secrets, since generating keys takes most of a rendering's time.
render() { helm template db helm/harmonydb --set tls.serverSecret=a,tls.peerSecret=b "$@"; }

pod_template() {
  render --show-only templates/statefulset.yaml "$@" | sed -n '/^  template:/,$p'
}

# chart_settings HARMONY VALUES [OPTION...]: checks the files that a pod would mount, and writes $work/settings.
chart_settings() {
  local role file
  helm template db helm/harmonydb --namespace default --set "$2" "${@:3}" >"$work/chart" || fail "helm template with $2"
  for role in server peer; do
    mkdir -p "$work/tls/$role"
    for file in ca.crt tls.crt tls.key; do
      sed -n "/^  name: db-harmonydb-$role-tls/,/^---/s/^  $file: //p" "$work/chart" | base64 -d >"$work/tls/$role/$file"
    done
  done
  sed -n '/^  node.conf:/,/^---/s/^    //p' "$work/chart" |
    sed "s|/etc/harmony-|$work/|; s|/var/lib/harmony|$work|" >"$work/node.conf"
  export POD_NAME=db-harmonydb-0
  "$1" config check --config "$work/node.conf" || fail "a node rejects the chart's settings with $2"
  "$1" config show --config "$work/node.conf" >"$work/settings"
}

check_alerts() {
  metrics_exist prometheus/alerts.yml
  need promtool
  promtool check rules prometheus/alerts.yml && promtool test rules prometheus/alerts.test.yml || fail "the alert rules"
}

check_dashboard() {
  metrics_exist grafana/dashboard.json
  need promtool
  need python3
  # Its queries as recording rules, for promtool to parse.
  python3 - >"$work/queries.yml" <<'PYTHON' || fail "the dashboard is invalid"
import json
panels = json.load(open("grafana/dashboard.json"))["panels"]
queries = [target["expr"].replace("$__rate_interval", "5m") for panel in panels for target in panel["targets"]]
assert all("$database" in query for query in queries if "harmonydb_" in query)
rules = [{"record": f"query{i}", "expr": query} for i, query in enumerate(queries)]
print(json.dumps({"groups": [{"name": "dashboard", "rules": rules}]}))
PYTHON
  promtool check rules "$work/queries.yml" || fail "a query of the dashboard is invalid"
}

[ $# -gt 0 ] || set -- systemd compose entrypoint helm alerts dashboard
result=77
for part in "$@"; do
  declare -F "check_$part" >/dev/null || fail "there is no part $part"
  ("check_$part")
  case $? in
    0) echo "$part: ok" && [ $result -eq 1 ] || result=0 ;;
    77) ;;
    *) result=1 ;;
  esac
done
exit $result
