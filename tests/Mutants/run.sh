#!/usr/bin/env bash
# Runs the checks of each mutant, and fails if one survives. README.md describes the banks.
#
#   tests/Mutants/run.sh                all mutants, which takes hours
#   tests/Mutants/run.sh node R28 B5    these banks and mutants
#
#   ALL=1      also runs the "or" checks of a mutant that is killed already
#   AGAIN=1    what is built is up to date, and passes without a mutant
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 2
export DOTNET_CLI_UI_LANGUAGE=en
output=$(mktemp)
trap 'rm -f "$output"' EXIT

fail() {
  echo "error: $1" >&2
  exit 2
}

# checks NAME: prints "ID and|or test|run PROJECT ARGUMENTS" for each check of a mutant, of a bank, or of "all".
checks() {
  awk -v name="$1" '
    FNR == 1 { id = ""; shared = 0 }
    /^[A-Z]/ {
      id = $1
      wanted = name == "all" || name == id || FILENAME == "tests/Mutants/" name ".txt"
      for (i = 0; wanted && i < shared; i++) print id, of_bank[i]
    }
    /^(or )?(test|run) / {
      check = ($1 == "or" ? "" : "and ") $0
      if (id == "") of_bank[shared++] = check
      else if (wanted) print id, check
    }' tests/Mutants/*.txt
}

# run_check ID KIND PROJECT ARGUMENTS
run_check() {
  local program=artifacts/mutants/bin/HarmonyDB.$3/release/HarmonyDB.$3.dll arguments
  if [ "$2" = test ]; then
    arguments=(test "$program" --filter "$4" -- RunConfiguration.TreatNoTestsAsError=true)
  else
    read -ra arguments <<<"exec $program $4"
  fi
  HARMONY_MUTANT=$1 timeout --kill-after=5 600 dotnet "${arguments[@]}" </dev/null >"$output" 2>&1
}

# notices ID KIND PROJECT ARGUMENTS. Only a reported failure counts: a busy machine causes timeouts too.
notices() {
  local status=0 failure
  run_check "$@" || status=$?
  failure=$(sed -nE 's/^ *Failed HarmonyDB\.(.*) \[.*/\1/p; s/^FAILED: //p' "$output" | head -1 | cut -c1-160)
  echo "$1, $3: ${failure:-no failure reported, exit code $status}"
  [ $status -ne 0 ] && [ -n "$failure" ]
}

is_killed() {
  local id joint kind project arguments killed=true
  while read -r id joint kind project arguments; do
    if [ "$joint" = and ]; then
      notices "$id" "$kind" "$project" "$arguments" || killed=false
    elif ! $killed || [ -n "${ALL:-}" ]; then
      notices "$id" "$kind" "$project" "$arguments" && killed=true
    fi
  done < <(checks "$1")
  $killed
}

plan=$(for name in "${@:-all}"; do checks "$name" | grep . || fail "tests/Mutants has no bank or mutant $name"; done) ||
  exit 2

if [ -z "${AGAIN:-}" ]; then
  for project in $(cut -d' ' -f4 <<<"$plan" | sort -u); do
    dotnet build "tests/HarmonyDB.$project" -c Release -p:Mutants=true -m:1 --nologo -v q -clp:ErrorsOnly || exit 2
  done
  while read -r kind project arguments; do
    if ! run_check "" "$kind" "$project" "$arguments"; then
      tail -n 40 "$output" >&2
      fail "\"$kind $project $arguments\" fails without a mutant"
    fi
  done < <(cut -d' ' -f3- <<<"$plan" | sort -u)
fi

total=0
kills=0
for id in $(cut -d' ' -f1 <<<"$plan" | uniq); do
  total=$((total + 1))
  if is_killed "$id"; then kills=$((kills + 1)); else echo "$id SURVIVED"; fi
done
figure=$(IFS=- && echo "mutants-${*:-all}")
echo "figure $figure $total mutants"
echo "figure $figure-killed $kills mutants"
[ $kills -eq $total ]
