#!/usr/bin/env bash
# Builds everything and runs all tests. docs/testing.md says how long that takes.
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

if [[ " $* " == *" --help "* || " $* " == *" -h "* ]]; then
  sed -n '2,9s/^# \{0,1\}//p' tests/run.sh
  exit
fi

if [ "${1:-}" = --no-build ]; then
  shift
else
  echo "Building."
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
mkdir "$logs/running"
: >"$logs/done"
total=$(projects | grep -c .)

# exclusively COMMAND...: prints its output in one piece, so that the lines of two jobs do not mix.
exclusively() {
  until mkdir "$logs/printing" 2>/dev/null; do
    [ -d "$logs" ] || return
    sleep 0.1
  done
  "$@"
  rmdir "$logs/printing"
}

# test_project NAME OPTIONS...
test_project() {
  touch "$logs/running/$1"
  exclusively echo "Starting $1"
  dotnet test "tests/$1/bin/$configuration/net10.0/$1.dll" --nologo --logger "trx;LogFileName=$logs/$1.trx" \
    "${@:2}" </dev/null >"$logs/$1" 2>&1 || echo "$1" >>"$logs/failed"
  rm "$logs/running/$1"
  echo "$1" >>"$logs/done"
  exclusively sed "\|$logs/$1.trx|d" "$logs/$1"
}
export -f exclusively test_project
export configuration logs

report_progress() {
  # The last sleep outlives the script, and must not keep its output open.
  while sleep 20 >/dev/null 2>&1; do
    exclusively echo "$SECONDS s: $(grep -c . "$logs/done") of $total done; running $(ls "$logs/running" | xargs)"
  done
}

echo "Running $total test projects."
report_progress &
progress_job=$!
trap 'kill $progress_job 2>/dev/null || true; rm -rf "$logs"' EXIT

projects | xargs -P "${JOBS:-2}" -I PROJECT bash -c 'test_project "$@"' - PROJECT "$@"

if [ -e "$logs/failed" ]; then
  echo "FAILED after $SECONDS s: $(xargs <"$logs/failed")"
  exit 1
fi
passed=$(sed -n 's/^ *<Counters .* passed="\([0-9]*\)".*/\1/p' "$logs"/*.trx | awk '{ n += $1 } END { print n + 0 }')
if [ "$passed" -eq 0 ]; then
  echo "FAILED: no test ran. Check the filter."
  exit 1
fi
echo "$passed tests passed in $SECONDS s."
