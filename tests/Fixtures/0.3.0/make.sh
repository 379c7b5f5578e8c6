#!/usr/bin/env bash
# How files.tar.gz beside this script was made. It must never change: every later release has to open it.
#
#   bash make.sh "$(tests/scripts/releases/build-release.sh 0.3.0)"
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
    <Compile Include="$here/*.cs" />
    <Reference Include="$release/*.dll" Exclude="$release/harmony.dll;$release/*.Faults.dll" />
  </ItemGroup>
</Project>
PROJECT
dotnet build -o out --nologo -v q -clp:ErrorsOnly

start() {
  rm -f written
  dotnet out/Writer.dll "$HARMONY_ENDPOINTS" "$1" &
  node=$!
  until [ -f written ]; do
    kill -0 "$node"
    sleep 0.2
  done
}

# The first run's writes end up in the store.
start first
kill "$node" && wait "$node"

# The second run's are only in the log when the node is killed. The snapshot has both.
start second
"$release/harmony" snapshot save snapshot.db
kill -9 "$node"
wait "$node" || true
"$release/harmony" snapshot status snapshot.db

tar --sort=name --owner=0 --group=0 --numeric-owner -czf "$here/files.tar.gz" data snapshot.db
