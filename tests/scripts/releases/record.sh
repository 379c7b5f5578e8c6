#!/usr/bin/env bash
# Records what stands in for a release that CI does not build: its API list, and the results and data of the programs
# in tests/HarmonyDB.Compatibility. Run it for a new release, and after a change to the rows that a release compiles.
#
#   dotnet build -c Release && tests/scripts/releases/record.sh 0.2.0
set -euo pipefail
cd "$(dirname "$0")/../../.."
[[ $# -eq 1 && $1 != -* ]] || { sed -n '2,5s/^# \?//p' tests/scripts/releases/record.sh && exit 2; }

program=tests/HarmonyDB.Compatibility/bin/Release/net10.0/HarmonyDB.Compatibility.dll
released=$(bash tests/scripts/releases/build-release.sh "$1")
commit=$(awk -v release="$1" '$1 == release { print $2 }' tests/releases.txt)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

libraries=()
for name in $(git grep --files-without-match '<OutputType>Exe' "$commit" -- 'src/*.csproj' | cut -d/ -f2); do
  libraries+=("$released/$name.dll")
done
dotnet "$program" api "${libraries[@]}" | gzip -9n >"$work/api.txt.gz"

RELEASES=$1 bash tests/scripts/releases/behavior-compat.sh compile
dotnet "$program" record "$PWD/artifacts/compatibility/$1" "$work"
tar -cS --hole-detection=raw --owner=0 --group=0 -C "$work" results.json data | gzip -9n >"$work/table.tar.gz"

mkdir -p "tests/Fixtures/$1"
mv "$work"/*.gz "tests/Fixtures/$1"
