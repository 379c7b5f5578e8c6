# Runs and counts the steps of .ci/run, which sets $logs, $strict, $resume and $deadline.

passed=0 failed=0 skipped=0
failures=() # repeated at the end, where they are looked for

say() { printf '\n== %s (%d s)\n' "$*" "$SECONDS"; }

is_overdue() { [ -n "$deadline" ] && [ "$SECONDS" -ge "$deadline" ]; }

# time_left LIMIT: that many seconds, or those until the deadline. Never 0, which timeout takes for no limit.
time_left() {
  local left=$((deadline ? deadline - SECONDS : $1))
  echo $((left < 1 ? 1 : left < $1 ? left : $1))
}

# outcome_of EXIT_CODE: of a command under timeout that has just ended.
outcome_of() {
  if [[ $1 == 124 || $1 == 137 ]] && is_overdue; then
    echo "still running at the deadline of $deadline s"
  else
    echo "exit $1"
  fi
}

# reason_of FILE: what a step that failed said about it: from its first complaint on, or else its end.
reason_of() {
  { grep -m 1 -A 24 -E '^(FAILED:|NOT LINEARIZABLE|VIOLATION|Unhandled exception)' "$1" || tail -n 25 "$1"; } |
    cut -c 1-400 | sed 's/^/    /'
}

# count_skip NAME REASON
count_skip() {
  if [ -n "$strict" ]; then
    echo "FAILED: $1 (skipped, with --strict)"
    failed=$((failed + 1))
    failures+=("$1 (skipped, with --strict)"$'\n'"$2")
  else
    skipped=$((skipped + 1))
  fi
}

# Steps are added to lanes. The lanes run at the same time, and the steps of a lane one after the other.
#
#   timed, beside  mostly wait for elections and timeouts. Steps that fail if a node is slow belong in timed, where they
#                  never overlap, and the other lane yields to them.
#   idle           only computes, without a port, a disk or a timeout. It gets the CPU time that the others leave.
#   long           runs alone, after the others.
step_lanes=() step_names=() step_commands=()
declare -A waiting=() # the steps that are not counted yet

# The seconds after which a step counts as hung. How long a step takes depends on the lanes that its own yields to.
declare -A lane_limits=([timed]=1500 [beside]=1800 [idle]=5000 [long]=18000)

# The long steps that have passed. Any change of a tracked file but the manual begins another list.
code_hash=$({ git ls-files -s ':!*.md' && git diff -- ':!*.md'; } 2>/dev/null | sha1sum | cut -c -12)
passed_before=artifacts/passed/$code_hash

# step LANE NAME COMMAND...: adds a step that passes or fails as a whole. Exit code 77 is a skip.
step() {
  if [ -n "$resume" ] && [ "$1" = long ] && grep -qsxF -- "$2" "$passed_before"; then
    echo "Passed in an earlier run: $2"
    passed=$((passed + 1))
    return
  fi

  waiting[${#step_names[@]}]=1
  step_lanes+=("$1") step_names+=("$2")
  step_commands+=("$(printf '%q ' "${@:3}")")
}

# start_lane LANE: runs the steps that it has, in the background.
start_lane() {
  local priority=() i
  case $1 in
    beside) priority=(nice -n 5) ;;
    idle) chrt --idle 0 true 2>/dev/null && priority=(chrt --idle 0) || priority=(nice -n 19) ;;
  esac
  (
    trap 'kill $! 2>/dev/null; exit' TERM

    # A compiler server inherits the priority, so the other lanes must not use this one. It exits after 10 idle minutes.
    [ "$1" != idle ] || export SharedCompilationId=harmony-idle
    TIMEFORMAT='%0R s, with %0U s of user and %0S s of system CPU time'
    for i in "${!step_names[@]}"; do
      [ "${step_lanes[i]}" = "$1" ] && [ -n "${waiting[$i]:-}" ] || continue
      if is_overdue; then
        touch "$logs/$i.unstarted"
        continue
      fi

      # Into a file: a pipe would stay open for as long as a build server that the step has started.
      { time {
        timeout --kill-after=20 "$(time_left "${lane_limits[$1]}")" "${priority[@]}" \
          bash -c "exec ${step_commands[i]}" </dev/null >"$logs/$i" 2>&1 &
        wait $!
      }; } 2>"$logs/$i.time"
      outcome_of $? >"$logs/$i.ending"
      mv "$logs/$i.ending" "$logs/$i.status"
    done
  ) &
}

# count_step INDEX: prints a step that has ended, and counts it.
count_step() {
  local name=${step_names[$1]} status
  status=$(cat "$logs/$1.status")
  unset "waiting[$1]"
  say "$name"
  cat "$logs/$1"
  echo "took $(tail -n 1 "$logs/$1.time"), in the lane ${step_lanes[$1]}"
  case $status in
    'exit 0')
      passed=$((passed + 1))
      [ "${step_lanes[$1]}" != long ] || { mkdir -p artifacts/passed && echo "$name" >>"$passed_before"; }
      ;;
    'exit 77') count_skip "$name" "$(reason_of "$logs/$1")" ;;
    *)
      echo "FAILED: $name ($status)"
      failed=$((failed + 1))
      failures+=("$name ($status)"$'\n'"$(reason_of "$logs/$1")")
      ;;
  esac
}

# count_unstarted INDEX
count_unstarted() {
  unset "waiting[$1]"
  failed=$((failed + 1))
  failures+=("${step_names[$1]} (not started before the deadline)")
}

# Counts each step when it ends, until none is left.
wait_for_steps() {
  local i
  while [ ${#waiting[@]} -gt 0 ]; do
    sleep 1
    for i in "${!waiting[@]}"; do
      [ ! -e "$logs/$i.status" ] || count_step "$i"
      [ ! -e "$logs/$i.unstarted" ] || count_unstarted "$i"
    done
  done
}

# require NAME COMMAND...: runs a step at once, and ends the run if it fails.
# It uses the lane idle, so that the build of the last release finds that compiler server warmed up.
require() {
  echo "Starting: $1"
  step idle "$@"
  start_lane idle
  wait_for_steps
  [ "$failed" -eq 0 ] || finish
}

# run_tests NAME SECONDS ARGUMENTS...: tests/run.sh with what was built. Each test counts.
run_tests() {
  local name=$1 limit=$2
  shift 2
  say "$name"
  local status=0 outcome test_passed test_failed test_skipped unexpected=0
  timeout --kill-after=20 "$(time_left "$limit")" \
    bash tests/run.sh --all --no-build --logger "console;verbosity=normal" "$@" </dev/null >"$logs/test" 2>&1 ||
    status=$?
  outcome=$(outcome_of $status)
  grep -E '^(Test Run|Total tests|[A-Za-z.]+ took |     Passed|     Failed|     Skipped| *Failed )|: error |\[FAIL\]' \
    "$logs/test" | head -n 200
  grep -A 10 '^The slowest classes' "$logs/test"
  test_passed=$(count Passed) test_failed=$(count Failed)
  mapfile -t -O "${#failures[@]}" failures < <(awk '
    /^ *Failed [^:]/ { name = $2; message = "" }
    /^ *Stack Trace:/ && name { print name ":" substr(message, 1, 600); name = "" }
    name && !/^ *(Failed |Error Message:)/ { sub(/^ */, " "); message = message $0 }' "$logs/test")
  test_skipped=$(count Skipped)
  [ -z "$strict" ] || unexpected=$((test_skipped - $(skipped_tests | grep -cE "$expected_skips")))
  if [ "$unexpected" -gt 0 ]; then
    failures+=("$name ($unexpected skipped, with --strict)"$'\n'"$(skipped_tests | grep -vE "$expected_skips")")
    test_failed=$((test_failed + unexpected)) test_skipped=$((test_skipped - unexpected))
  fi
  passed=$((passed + test_passed)) failed=$((failed + test_failed)) skipped=$((skipped + test_skipped))
  if [ "$test_passed" -eq 0 ] || [ "$status" -ge 124 ] || { [ "$status" -ne 0 ] && [ "$test_failed" -eq 0 ]; }; then
    echo "FAILED: $name ($outcome)"
    tail -n 60 "$logs/test"
    failed=$((failed + 1))
    failures+=("$name ($outcome)"$'\n'"    $(grep ' done; running ' "$logs/test" | tail -n 1)")
  fi
}
count() { awk -v word="$1:" '$1 == word { n += $2 } END { print n + 0 }' "$logs/test"; }
skipped_tests() { grep '^ *Skipped [^:]' "$logs/test"; }

finish() {
  printf '\n%d s in all\n' "$SECONDS"
  [ ${#failures[@]} -eq 0 ] || printf 'FAILED: %s\n' "${failures[@]}"
  echo "$passed passed, $failed failed, $skipped skipped"
  [ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
  exit
}
