#!/usr/bin/env bash
# Runs the tests of the archive's stores against SeaweedFS and Azurite, in a network namespace that has only loopback.
# Exit code 77 means that a server is not installed, or that this user cannot create the namespace.
#
#   tests/scripts/delivery/archive-stores.sh install DIR     with micromamba and npm
#   dotnet build -c Release && tests/scripts/delivery/archive-stores.sh [DIR]
set -euo pipefail

skip() {
  echo "skipped: $*"
  exit 77
}

if [ "${1:-}" = install ]; then
  micromamba create -y -q -p "$(realpath -m "$2")/weed" -c conda-forge seaweedfs=4.18
  exec npm install --silent --ignore-scripts --no-audit --prefix "$2/npm" azurite@3.37.0
fi

# As the first process of a PID namespace, the script takes the servers with it however it ends.
if [ $$ -ne 1 ] || [ "${1:-}" != isolated ]; then
  [ $# -eq 0 ] || PATH=$(realpath -m "$1")/weed/bin:$(realpath -m "$1")/npm/node_modules/.bin:$PATH
  for tool in weed azurite-blob ip curl; do command -v $tool >/dev/null || skip "$tool is not installed"; done
  isolate=(unshare --map-root-user --net --pid --mount-proc --kill-child)
  "${isolate[@]}" true || skip "no network namespace can be created"
  exec "${isolate[@]}" env -i PATH="$PATH" ${DOTNET_ROOT:+"DOTNET_ROOT=$DOTNET_ROOT"} bash "$0" isolated
fi

cd "$(dirname "$0")/../../.."
ip link set lo up
work=$(mktemp -d)
trap 'kill -9 $(jobs -p) 2>/dev/null || true; wait 2>/dev/null; rm -rf "$work"' EXIT
mkdir "$work/s3" "$work/azure"

# The time zone shows a listing's time that is taken as local.
export HOME=$work TMPDIR=$work TZ=Asia/Tokyo DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
export DOTNET_GENERATE_ASPNET_CERTIFICATE=false DOTNET_SKIP_WORKLOAD_INTEGRITY_CHECK=1

# SeaweedFS creates a missing bucket for an administrator, so the stores get a user who is none.
cat >"$work/users.json" <<'JSON'
{"identities": [
  {"name": "admin", "credentials": [{"accessKey": "admin", "secretKey": "test-secret"}], "actions": ["Admin"]},
  {"name": "test", "credentials": [{"accessKey": "test", "secretKey": "test-secret"}],
   "actions": ["Read", "Write", "List"]}
]}
JSON
weed -logdir="$work/s3" server -dir="$work/s3" -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false \
  -s3 -s3.port=8333 -s3.port.iceberg=0 -s3.config="$work/users.json" \
  -master.peers=none -master.volumeSizeLimitMB=64 -volume.max=100 >"$work/s3.log" 2>&1 &
AZURITE_ACCOUNTS=test:dGVzdA== azurite-blob --blobHost 127.0.0.1 --blobPort 10000 --location "$work/azure" \
  --disableTelemetry --skipApiVersionCheck --silent >"$work/azure.log" 2>&1 &

export HARMONY_TEST_S3=http://127.0.0.1:8333 HARMONY_TEST_AZURE=http://127.0.0.1:10000/test
export AWS_EC2_METADATA_DISABLED=true AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test-secret AWS_REGION=us-east-1
export AZURE_STORAGE_CONNECTION_STRING="AccountName=test;AccountKey=dGVzdA==;BlobEndpoint=$HARMONY_TEST_AZURE"
until curl -so /dev/null -m 5 $HARMONY_TEST_S3 && curl -so /dev/null -m 5 $HARMONY_TEST_AZURE; do
  if [ $SECONDS -gt 600 ]; then
    echo "FAILED: the servers did not start"
    tail "$work"/*.log
    exit 1
  fi
  sleep 0.3
done
echo "the servers started in $SECONDS s"

dotnet test tests/HarmonyDB.Cli.Tests/bin/Release/net10.0/HarmonyDB.Cli.Tests.dll \
  --filter 'S3StoreTests|AzureStoreTests' | tee "$work/result"
grep -qE '^Passed!.*Skipped: +0,' "$work/result"
