#!/usr/bin/env bash
# Builds everything and runs all tests.
#
#   tests/run.sh                      the build and the tests
#   tests/run.sh --no-build           the tests of an earlier build
#   tests/run.sh --filter Lease       other options go to `dotnet test`
#
# CONFIGURATION=Debug uses a Debug build. JOBS is the number of test projects that run at once: by default two, because
# the tests of clusters mostly wait.
set -euo pipefail
cd "$(dirname "$0")/.."
configuration=${CONFIGURATION:-Release}

if [ "${1:-}" = --no-build ]; then
  shift
else
  dotnet build HarmonyDB.sln -c "$configuration" --nologo -v minimal -p:UseSharedCompilation=true
fi

# The longest first, so that the jobs end together.
longest=(HarmonyDB.Tests HarmonyDB.Persistence.Tests HarmonyDB.Server.Tests HarmonyDB.Cli.Tests)
projects() {
  {
    printf '%s\n' "${longest[@]}"
    grep -l Microsoft.NET.Test.Sdk tests/*/*.csproj | cut -d/ -f2
  } | awk '!seen[$0]++'
}

logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT

# test_project NAME OPTIONS...: prints its output in one piece, so that two projects' lines do not mix.
test_project() {
  local status=0
  dotnet test "tests/$1/bin/$configuration/net10.0/$1.dll" --nologo "${@:2}" </dev/null >"$logs/$1" 2>&1 || status=1
  until mkdir "$logs/printing" 2>/dev/null; do sleep 0.1; done
  cat "$logs/$1"
  rmdir "$logs/printing"
  [ $status -eq 0 ] || echo "$1" >>"$logs/failed"
}
export -f test_project
export configuration logs

projects | xargs -P "${JOBS:-2}" -I PROJECT bash -c 'test_project "$@"' - PROJECT "$@"

if [ -e "$logs/failed" ]; then
  echo "FAILED after $SECONDS s: $(xargs <"$logs/failed")"
  exit 1
fi
echo "No test failed. $SECONDS s in all."
