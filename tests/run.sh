#!/usr/bin/env bash
# Builds the test projects, without analyzers, and runs them. docs/internals/testing.md says how long that takes.
#
#   tests/run.sh                      the build and the tests
#   tests/run.sh --no-build           the tests of an earlier build
#   tests/run.sh --filter Lease       other options go to `dotnet test`
#
# CONFIGURATION=Debug uses a Debug build. JOBS is the number of tests that run at once, in all projects together: by
# default one for each CPU, because the tests of clusters have real deadlines.
set -euo pipefail
cd "$(dirname "$0")/.."
configuration=${CONFIGURATION:-Release}
jobs=${JOBS:-$(nproc 2>/dev/null || getconf _NPROCESSORS_ONLN)}
projects_at_once=$((jobs < 4 ? jobs : 4))
classes_at_once=$((jobs / projects_at_once))

# The build tools, the test runner and the programs that tests start all end before profiling pays off.
export DOTNET_TieredPGO=0

# 128 MiB. Each collection stops all nodes of all tests in a process, so make them rare.
export DOTNET_GCgen0size=8000000

if [[ " $* " == *" --help "* || " $* " == *" -h "* ]]; then
  sed -n '2,9s/^# \{0,1\}//p' tests/run.sh
  exit
fi

# The directories of the test projects. The longest come first, so that the jobs end together.
projects() {
  {
    printf 'tests/HarmonyDB.%s\n' Tests {Persistence,Remoting,Hosting,Server,Collections,Cli}.Tests
    grep -l Microsoft.NET.Test.Sdk tests/*/*.csproj samples/*/*/*.csproj | xargs -n 1 dirname
  } | awk '!seen[$0]++'
}

logs=$(mktemp -d)
trap 'kill ${progress_job:-} 2>/dev/null || true; rm -rf "$logs"' EXIT
mkdir "$logs/running"
: >"$logs/done"
total=$(projects | grep -c .)

# Builds only the test projects and what they refer to.
build() {
  local solution=artifacts/Tests.slnx
  mkdir -p artifacts
  {
    echo '<Solution>'
    projects | awk -F/ '{ printf "  <Project Path=\"../%s/%s.csproj\" />\n", $0, $NF }'
    echo '</Solution>'
  } >$solution
  dotnet build $solution -c "$configuration" --nologo -v minimal -p:QuickBuild=true \
    -p:UseSharedCompilation=true -p:ShouldUnsetParentConfigurationAndPlatform=false
}

# exclusively COMMAND...: prints its output in one piece, so that the lines of two jobs do not mix.
exclusively() {
  until mkdir "$logs/printing" 2>/dev/null; do
    [ -d "$logs" ] || return
    sleep 0.1
  done
  "$@"
  rmdir "$logs/printing"
}

# test_project DIRECTORY OPTIONS...
test_project() {
  local name=${1##*/} separator=--
  [[ " $* " != *" -- "* ]] || separator=''
  touch "$logs/running/$name"
  exclusively echo "Starting $name"
  local TIMEFORMAT="$name took %0R s"
  {
    time dotnet test "$1/bin/$configuration/net10.0/$name.dll" --nologo --logger "trx;LogFileName=$logs/$name.trx" \
      "${@:2}" $separator "xUnit.MaxParallelThreads=$classes_at_once"
  } </dev/null >"$logs/$name" 2>&1 || echo "$name" >>"$logs/failed"
  rm "$logs/running/$name"
  echo "$name" >>"$logs/done"
  exclusively sed "\|$logs/$name.trx|d" "$logs/$name"
}
export -f exclusively test_project
export configuration logs classes_at_once

report_progress() {
  # The last sleep outlives the script, and must not keep its output open.
  while sleep 20 >/dev/null 2>&1; do
    exclusively echo "$SECONDS s: $(grep -c . "$logs/done") of $total done; running $(ls "$logs/running" | xargs)"
  done
}

if [ "${1:-}" = --no-build ]; then
  shift
else
  echo "Building."
  build
fi

echo "Running $total test projects."
report_progress &
progress_job=$!

projects | xargs -P "$projects_at_once" -I PROJECT bash -c 'test_project "$@"' - PROJECT "$@"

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
