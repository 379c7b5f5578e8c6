#!/usr/bin/env bash
# Replaces libraries in output directories with ReadyToRun images. Otherwise each of the many short processes of a test
# run spends seconds in the JIT compiler. Unlike CompiledAhead.targets, it compiles a library once for all programs.
#
#   compile-ahead.sh compile DIRECTORY...   keeps the images that it finds there, and compiles the main libraries
#   compile-ahead.sh reuse DIRECTORY...     only copies the images that it has
#
# Needs Linux, and the compiler that a build of the solution has restored.
set -euo pipefail
shopt -s nullglob
[[ ${1:-} =~ ^(compile|reuse)$ ]] || { sed -n '2,8s/^# \?//p' "$0" && exit 2; }
images=$(cd "$(dirname "$0")/../.." && pwd)/artifacts/compiled-ahead
main_libraries='^(HarmonyDB|Akka|DotNetty|Google|Grpc|Newtonsoft)'

# framework NAME: the directory of its newest version.
framework() { dotnet --list-runtimes | sed -nE "s/^$1 (10\.[^ ]+) \[(.*)\]$/\2\/\1/p" | tail -n 1; }

# word FILE OFFSET
word() { echo $(($(od -An -tu4 -N4 -j "$2" "$1"))); }

# The time stamp of the PE header identifies a build, and its image keeps it. An image has no other library's code.
image_of() { echo "$images/${1##*/}/$(word "$1" $(($(word "$1" 60) + 8)))"; }

# A ReadyToRun header begins with this signature.
is_compiled() { LC_ALL=C grep -qaP 'RTR\x00' "$1"; }

add_image() {
  local image
  image=$(image_of "$1")
  if [ -e "$image" ]; then
    return
  elif is_compiled "$1"; then
    cp "$1" "$images/partial"
  elif [[ ${1##*/} =~ $main_libraries ]]; then
    "$compiler" "$1" -O -o "$images/partial" -r "$runtime/*.dll" -r "$aspnet/*.dll" -r "${1%/*}/*.dll" >/dev/null
  else
    return 0
  fi
  mkdir -p "${image%/*}"
  mv "$images/partial" "$image"
}

if [ "$1" = compile ]; then
  runtime=$(framework Microsoft.NETCore.App)
  aspnet=$(framework Microsoft.AspNetCore.App)
  packages=$(dotnet nuget locals global-packages --list | sed 's/^[^:]*: //')
  compiler=$(printf '%s\n' "$packages"/microsoft.netcore.app.crossgen2.*/10.*/tools/crossgen2 | sort -V | tail -n 1)
  [ -n "$compiler" ] || { echo "FAILED: crossgen2 is not in $packages. Run: dotnet restore" && exit 1; }
  mkdir -p "$images"
  find "$images" -type f -mtime +7 -delete
fi

for directory in "${@:2}"; do
  for library in "$directory"/*.dll; do
    [ "$1" = reuse ] || add_image "$library"
    if [ -d "$images/${library##*/}" ] && image=$(image_of "$library") && [ -e "$image" ]; then
      cp --remove-destination "$image" "$library"
    fi
  done
done
