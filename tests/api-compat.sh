#!/usr/bin/env bash
# Fails if a public type or member of an earlier release is gone or changed, or if a public interface or class has
# gained an abstract member. Other additions pass. Exit code 77 means that a release is not in this clone's history.
#
#   dotnet build -c Release && tests/api-compat.sh
#
# CONFIGURATION=Debug checks a Debug build instead.
set -euo pipefail
cd "$(dirname "$0")/.."

output=bin/${CONFIGURATION:-Release}/net10.0
frameworks=$(dotnet --list-runtimes | sed -nE 's/^(Microsoft\.[A-Za-z.]+) (10\.[^ ]+) \[(.*)\]$/\3\/\2/p' | paste -sd,)
dotnet tool restore >/dev/null

# Libraries that no release has yet, so there is nothing to compare them with.
unreleased=()
compared=()

# compare RELEASE ASSEMBLY...
compare() {
  local released name assemblies=()
  released=$(bash tests/build-release.sh "$1")
  compared+=("${@:2}")
  for name in "${@:2}"; do
    assemblies+=(--left "$released/$name.dll" --right "src/$name/$output/$name.dll")
  done

  # The output of that program has the packages, and the assemblies that types are forwarded to.
  echo "release $1: ${*:2}"
  dotnet apicompat "${assemblies[@]}" --enable-rule-cannot-change-parameter-name \
    --lref "$released,$frameworks" --rref "tests/HarmonyDB.Faults/$output,$frameworks"
}

compare 0.1.0 HarmonyDB HarmonyDB.{Hosting,Raft,Server,Storage}
compare 0.2.0 HarmonyDB HarmonyDB.{Abstractions,Client,Hosting,Persistence,Raft,Server,Server.Hosting,Storage,TestKit}
compare 0.3.0 HarmonyDB HarmonyDB.{Abstractions,Client,Collections,Hosting,Persistence,Raft,Server,Server.Hosting} \
  HarmonyDB.{Storage,TestKit}
compare 0.4.0 HarmonyDB HarmonyDB.{Abstractions,Archive.Azure,Archive.S3,AspNetCore,Client,Collections,Hosting} \
  HarmonyDB.{Persistence,Raft,Server,Server.Hosting,Storage,TestKit}

for project in src/*/*.csproj; do
  name=$(basename "$project" .csproj)
  if ! grep -q '<OutputType>Exe' "$project" && [[ " ${compared[*]} ${unreleased[*]} " != *" $name "* ]]; then
    echo "FAILED: tests/api-compat.sh neither compares $name with a release nor lists it as unreleased"
    exit 1
  fi
done
echo "not released yet: ${unreleased[*]:-none}"
