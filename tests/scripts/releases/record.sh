#!/usr/bin/env bash
# Records the results and the data of the programs in tests/HarmonyDB.Compatibility, as a release runs them. Run it for
# a new release, and after a change to the rows of the last one.
#
#   dotnet build -c Release && tests/scripts/releases/record.sh 0.10.0
set -euo pipefail
cd "$(dirname "$0")/../../.."
[[ $# -eq 1 && $1 != -* ]] || { sed -n '2,5s/^# \?//p' tests/scripts/releases/record.sh && exit 2; }

program=tests/HarmonyDB.Compatibility/bin/Release/net10.0/HarmonyDB.Compatibility.dll
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

bash tests/scripts/releases/behavior-compat.sh compile "$1"
dotnet "$program" record "$PWD/artifacts/compatibility/$1" "$work"
tar -cS --hole-detection=raw --owner=0 --group=0 -C "$work" results.json data | gzip -9n >"$work/table.tar.gz"

mkdir -p "tests/Fixtures/$1"
mv "$work/table.tar.gz" "tests/Fixtures/$1"
