#!/usr/bin/env bash
# Takes the protections of the simulator's three rules out, one at a time (tests/Mutants/rules.txt). Both a scripted
# test and a random seed must notice each.
#
#   tests/mutants-rules.sh          all of them
#   tests/mutants-rules.sh V1 V5    some of them
#
#   SEEDS (100)  the most seeds to try      AGAIN=1  what is built is up to date, and passes without a mutant
set -uo pipefail

cd "$(dirname "$0")/.."
dotnet=${DOTNET:-dotnet}
bin=artifacts/mutants/bin

run_tests() {
    timeout 600 $dotnet test $bin/HarmonyDB.Simulation.Tests/release/HarmonyDB.Simulation.Tests.dll --filter RulesTests
}

run_seeds() {
    timeout 600 $dotnet $bin/HarmonyDB.Simulation/release/HarmonyDB.Simulation.dll \
        --lifecycle --seeds "${SEEDS:-100}" --failures 1
}

if [ -z "${AGAIN:-}" ]; then
    $dotnet build tests/HarmonyDB.Simulation.Tests -c Release -p:Mutants=true -m:1 -v q -clp:ErrorsOnly || exit 2
    if ! output=$(run_tests && run_seeds); then
        printf '%s\nerror: the simulator fails without any mutant\n' "$output" >&2
        exit 2
    fi
fi

status=0
for id in ${*:-$(grep -oE '^V[0-9]+' tests/Mutants/rules.txt)}; do
    export HARMONY_MUTANT=$id
    tests=$(run_tests 2>&1 | sed -nE 's/^ *Failed .*RulesTests\.(\w+).*/\1/p' | sort -u | xargs)
    seed=$(run_seeds | sed -nE 's/^FAILED: (seed [0-9]+),[^:]*/\1/p' | head -1 | cut -c1-160)
    printf '%s\n  tests: %s\n  seeds: %s\n' "$id" "${tests:-SURVIVED}" "${seed:-SURVIVED}"
    [ -n "$tests" ] && [ -n "$seed" ] || status=1
done
exit $status
