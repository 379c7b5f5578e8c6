#!/usr/bin/env bash
# Builds the test projects, without analyzers, and runs them. docs/internals/testing.md says how long that takes.
#
#   tests/run.sh                      the short run: the tests without [Trait("Speed", "Slow")]
#   tests/run.sh --all                all tests
#   tests/run.sh --filter Lease       all tests that match, slow ones too
#   tests/run.sh --no-build           the tests of an earlier build
#
# Other options go to `dotnet test`. The results of the last run, with each test's time, are in artifacts/test-results.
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

# They also spend much time in the JIT compiler. Optimize a method after 0x2000 calls, and map its code only once.
export DOTNET_TC_CallCountThreshold=2000 DOTNET_EnableWriteXorExecute=0

# 128 MiB. Each collection stops all nodes of all tests in a process, so make them rare.
export DOTNET_GCgen0size=8000000

if [[ " $* " == *" --help "* || " $* " == *" -h "* ]]; then
  sed -n '2,11s/^# \{0,1\}//p' tests/run.sh
  exit
fi

builds=1 is_short=1 options=()
for argument; do
  case $argument in
    --no-build) builds='' ;;
    --all) is_short='' ;;
    --filter | --filter[=:]*) is_short='' options+=("$argument") ;;
    *) options+=("$argument") ;;
  esac
done

# The directories of the test projects. The longest come first, so that the jobs end together.
projects() {
  {
    printf 'tests/HarmonyDB.%s\n' Tests {Persistence,Server,Collections,Cli,Hosting,Simulation,Remoting}.Tests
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
  local assembly=$1/bin/$configuration/net10.0/$name.dll
  [[ " $* " != *" -- "* ]] || separator=''
  touch "$logs/running/$name"
  exclusively echo "Starting $name"
  local TIMEFORMAT="$name took %0R s"
  {
    time dotnet test "$assembly" --nologo --logger "trx;LogFileName=$logs/$name.trx" \
      ${is_short:+--filter 'Speed!=Slow'} "${@:2}" $separator "xUnit.MaxParallelThreads=$classes_at_once"
  } </dev/null >"$logs/$name" 2>&1 || echo "$name" >>"$logs/failed"
  if [ -n "$is_short" ]; then
    dotnet test "$assembly" --nologo --list-tests --filter Speed=Slow </dev/null >"$logs/$name.slow" 2>&1
  fi
  rm "$logs/running/$name"
  echo "$name" >>"$logs/done"
  exclusively sed "\|$logs/$name.trx|d" "$logs/$name"
}
export -f exclusively test_project
export configuration logs classes_at_once is_short

report_progress() {
  # The last sleep outlives the script, and must not keep its output open.
  while sleep 20 >/dev/null 2>&1; do
    exclusively echo "$SECONDS s: $(grep -c . "$logs/done") of $total done; running $(ls "$logs/running" | xargs)"
  done
}

# A result has the test's name and time. The time of a shared fixture is in no result.
print_slowest_classes() {
  echo "The slowest classes:"
  sed -nE 's/^ *<UnitTestResult .* testName="([^"( ]*)\.[^".(]*["(].* duration="([0-9:.]+)".*/\1:\2/p' "$@" |
    awk -F: '{ time[$1] += $2 * 3600 + $3 * 60 + $4 } END { for (c in time) printf "%7.1f s  %s\n", time[c], c }' |
    sort -rn | sed -n 1,10p
}

if [ -n "$builds" ]; then
  echo "Building."
  build
fi

echo "Running $total test projects."
report_progress &
progress_job=$!

projects | xargs -P "$projects_at_once" -I PROJECT bash -c 'test_project "$@"' - PROJECT ${options[@]+"${options[@]}"}

rm -rf artifacts/test-results
mkdir -p artifacts/test-results
if cp "$logs"/*.trx artifacts/test-results 2>/dev/null; then
  LC_ALL=C print_slowest_classes "$logs"/*.trx
fi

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
if [ -n "$is_short" ]; then
  # A theory whose rows cannot be listed counts once.
  left_out=$(cat "$logs"/*.slow | grep -c '^    ')
  echo "At least $left_out slow tests were left out. To run them too: bash tests/run.sh --all"
fi
