#!/usr/bin/env bash
# Fails if a program of tests/HarmonyDB.Compatibility observes something else today than in the last release, or on the
# data of any release than that release did, unless its corrections.txt lists that. Exit code 77 means that the last
# release is not in this clone's history.
#
#   dotnet build -c Release && tests/scripts/releases/behavior-compat.sh
#   tests/scripts/releases/behavior-compat.sh compile [RELEASE]   only compiles the programs against the (last) release
#
# CONFIGURATION=Debug checks a Debug build instead.
set -euo pipefail
shopt -s nullglob
cd "$(dirname "$0")/../../.."

all=$(bash tests/scripts/releases/build-release.sh --list)
last=$(bash tests/scripts/releases/build-release.sh --last)
name=HarmonyDB.Compatibility
project=tests/$name
configuration=${CONFIGURATION:-Release}
today=$project/bin/$configuration/net10.0
builds=$PWD/artifacts/compatibility

# framework NAME: the directory of its newest version.
framework() { dotnet --list-runtimes | sed -nE "s/^$1 (10\.[^ ]+) \[(.*)\]$/\2\/\1/p" | tail -n 1; }

# compile RELEASE SOURCE...: unless that is done already. The compiler alone needs no restore, and takes seconds.
compile() {
  local build=$builds/$1 released stamp library file libraries
  released=$(bash tests/scripts/releases/build-release.sh "$1")
  stamp=$({ echo "$released $sdk" && cat tests/scripts/releases/behavior-compat.sh "${@:2}"; } | cksum)
  [ "$stamp" != "$(cat "$build/stamp" 2>/dev/null)" ] || return 0

  rm -rf "$build"
  mkdir -p "$build"
  libraries=("$runtime"/*.dll "$aspnet"/*.dll)
  for library in "$released"/*.{dll,so,dylib}; do
    file=${library##*/}
    if [ ! -e "$runtime/$file" ] && [ ! -e "$aspnet/$file" ]; then
      ln -s "$library" "$build/"
      [[ $file != Akka* && $file != HarmonyDB* && $file != Newtonsoft* ]] || libraries+=("$library")
    fi
  done

  # Every build has the same assembly name, which stored events and reminders contain.
  dotnet "$sdk/Roslyn/bincore/csc.dll" -nologo -noconfig -warn:0 -nullable -define:EARLIER_RELEASE \
    ${SharedCompilationId:+"-shared:$SharedCompilationId"} \
    -out:"$build/$name.dll" "${libraries[@]/#/-reference:}" "${@:2}"
  cp "$today/$name.runtimeconfig.json" "$build/"
  echo "$stamp" >"$build/stamp"
}

if [ "${1:-}" != compile ]; then
  bash tests/scripts/releases/behavior-compat.sh compile
  recordings=$(mktemp -d)
  trap 'rm -rf "$recordings"' EXIT
  for release in $all; do
    mkdir "$recordings/$release"
    tar -xzf "tests/Fixtures/$release/table.tar.gz" -C "$recordings/$release"
  done
  dotnet "$today/$name.dll" compare "$project/corrections.txt" "$builds/$last" "$recordings"/*
  exit
fi

# A second caller waits for the first one. Build servers must not inherit the lock.
if [ -z "${table_is_locked:-}" ] && command -v flock >/dev/null; then
  mkdir -p "$builds"
  table_is_locked=1 exec flock --close "$builds/lock" bash tests/scripts/releases/behavior-compat.sh "$@"
fi

sdk=$(dotnet --list-sdks | sed -nE "s/^($(dotnet --version)) \[(.*)\]$/\2\/\1/p")
runtime=$(framework Microsoft.NETCore.App)
aspnet=$(framework Microsoft.AspNetCore.App)
sources=("$project"/{Program.cs,Table/*.cs} "$project/obj/$configuration/net10.0/$name.GlobalUsings.g.cs")
chosen=${2:-$last}
for release in $all; do
  sources+=("$project/Table/Since$release"/*.cs)
  [ "$release" != "$chosen" ] || break
done
compile "$chosen" "${sources[@]}"
