#!/usr/bin/env bash
# Checks that the README's program is samples/Hello, byte for byte. Then runs the README's commands for it in an empty
# directory, and compares what they print with what the README shows.
#
#   dotnet build -c Release samples/Hello && tests/scripts/samples/readme.sh
set -euo pipefail
cd "$(dirname "$0")/../../.."

root=$PWD
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp global.json "$work"
cd "$work"

fail() {
  echo "FAILED: $*"
  exit 1
}

# block LANGUAGE: the README's code in that language.
block() { awk -v fence='```'"$1" '/^```/ { inside = ($0 == fence); next } inside' "$root/README.md"; }

block csharp | diff - "$root/samples/Hello/Program.cs" || fail "the README's program is not that of samples/Hello"

mapfile -t commands < <(block console | sed -n 's/^\$ //p')
[ ${#commands[@]} -eq 2 ] || fail "the README does not run its program twice"
for command in "${commands[@]}"; do
  echo "\$ $command"
  read -ra words <<<"$command"
  timeout 180 "${words[@]/#samples/"$root/samples"}" --no-build 2>&1 || echo "exit code $?"
done | tee output

# A busy machine can cause a warning, such as of a slow write.
grep -v '^\[WARNING\]' output | diff <(block console) - || fail "the README shows another output"
