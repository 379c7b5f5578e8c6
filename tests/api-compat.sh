#!/usr/bin/env bash
# Fails if a public type or member of release 0.1.0 is gone or changed, or if a public interface or class has gained
# an abstract member. Other additions pass. Exit code 77 means that the release is not in this clone's history.
#
#   dotnet build -c Release && tests/api-compat.sh
#
# CONFIGURATION=Debug checks a Debug build instead.
set -euo pipefail
cd "$(dirname "$0")/.."

release=e4d80a2
released=artifacts/api-$release
# This test project references every library, so its output has the assemblies that types are forwarded to.
current=tests/HarmonyDB.Hosting.Tests/bin/${CONFIGURATION:-Release}/net10.0

if ! git cat-file -e "$release^{commit}" 2>/dev/null; then
  echo "skipped: commit $release is not in this clone; 'git fetch --unshallow' brings it"
  exit 77
fi

if [ ! -d "$released" ]; then
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  git archive "$release" | tar -x -C "$work"
  for project in HarmonyDB.Server HarmonyDB.Hosting; do
    dotnet build "$work/src/$project" -o "$work/out" --nologo -v q -clp:ErrorsOnly \
      -p:RunAnalyzers=false -p:EnforceCodeStyleInBuild=false -p:CopyLocalLockFileAssemblies=true
  done
  mkdir -p artifacts
  mv "$work/out" "$released"
fi

frameworks=$(dotnet --list-runtimes | sed -nE 's/^(Microsoft\.[A-Za-z.]+) (10\.[^ ]+) \[(.*)\]$/\3\/\2/p' | paste -sd,)
assemblies=()
for name in HarmonyDB HarmonyDB.Hosting HarmonyDB.Raft HarmonyDB.Server HarmonyDB.Storage; do
  assemblies+=(--left "$released/$name.dll" --right "$current/$name.dll")
done

dotnet tool restore >/dev/null
dotnet apicompat "${assemblies[@]}" --lref "$released,$frameworks" --rref "$current,$frameworks" \
  --enable-rule-cannot-change-parameter-name
