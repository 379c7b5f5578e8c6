#!/usr/bin/env bash
# How files.tar.gz beside this script was made. It must never change: every later release has to open it.
#
#   bash make.sh "$(tests/scripts/releases/build-release.sh 0.2.0)"
set -euo pipefail
release=$1
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
node=
trap 'kill -9 $node 2>/dev/null || true; rm -rf "$work"' EXIT
cd "$work"
export HARMONY_ENDPOINTS=127.0.0.1:23792

cat >Writer.csproj <<PROJECT
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <Compile Include="$here/Writer.cs" />
    <Reference Include="$release/*.dll" Exclude="$release/harmony.dll;$release/*.Faults.dll" />
  </ItemGroup>
</Project>
PROJECT
dotnet build -o out --nologo -v q -clp:ErrorsOnly

harmony() { "$release/harmony" "$@"; }
repeat() { head -c "$2" /dev/zero | tr '\0' "$1"; }

start() {
  rm -f written
  dotnet out/Writer.dll "$HARMONY_ENDPOINTS" "$@" &
  node=$!
  until [ -f written ]; do kill -0 "$node" && sleep 0.2; done
}

# Revisions 2 to 6 end up in the store. The event and the snapshot of "large" do not fit into one request.
start small:event:e{1..6} small:snapshot:after-6 small:event:e{7,8} small:delete:3 \
  "large:event:$(repeat e 100000)" "large:snapshot:$(repeat s 120000)"
harmony put /app/key first
harmony put /app/key second
harmony put "$(repeat k 2000)" long
harmony put "$(repeat k 32768)" longest
lease=$(harmony lease grant 1000000 | grep -oE '\b[0-9a-f]{8,16}\b' | head -n 1)
harmony put --lease "$lease" leased attached
harmony role add root
harmony role add app
harmony role grant-permission app readwrite /app/ --prefix
harmony user add root:root-password
harmony user add alice:alice-password
harmony user grant-role root root
harmony user grant-role alice app
harmony auth enable
export HARMONY_USER=root:root-password
harmony snapshot save snapshot.db
kill "$node" && wait "$node"
cp data/store.hdb store.hdb
harmony store backup store.hdb store.backup
harmony store dump store.hdb >store.dump

# Revisions 7 and 8, two events, a snapshot and a user are only in the log when the node is killed.
start small:event:e9 small:snapshot:after-9 small:event:e10
harmony put "$(repeat l 5000)" late
harmony del /app/key
harmony user add bob --no-password
kill -9 "$node"
wait "$node" || true

tar --sort=name --owner=0 --group=0 --numeric-owner -czf "$here/files.tar.gz" \
  data snapshot.db store.hdb store.backup store.dump
