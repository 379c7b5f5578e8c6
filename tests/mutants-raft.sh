#!/usr/bin/env bash
# Puts known faults of other implementations (tests/Mutants/raft.txt) into the Raft core, one at a time. The core's
# tests, the model checker or the simulator must notice each. They run in that order, until one does.
#
#   tests/mutants-raft.sh            all of them
#   tests/mutants-raft.sh R2 R28     some of them
#
# The table in artifacts/mutants/raft.md says what killed each. Rows of mutants that were not run stay.
#
#   ALL=1            runs all three against each mutant, which takes much longer
#   STATES (300000)  distinct states in each scenario of the model
#   SEEDS (200)      seeds of the simulator
#   AGAIN=1          what is built is up to date, and passes without a mutant
set -uo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
cd "$root"
dotnet=${DOTNET:-dotnet}
states=${STATES:-300000}
seeds=${SEEDS:-200}
bank=tests/Mutants/raft.txt
bin=artifacts/mutants/bin
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
limit() { timeout --kill-after=5 "$@"; }

for project in HarmonyDB.Raft.Tests HarmonyDB.Model HarmonyDB.Simulation; do
    [ -n "${AGAIN:-}" ] && break
    $dotnet build "tests/$project" -c Release -p:Mutants=true -m:1 --nologo -v q -clp:ErrorsOnly || exit 2
done

# Mutants are built without the documentation that PublicTypesTests reads.
run_tests() {
    limit 240 $dotnet test "$bin/HarmonyDB.Raft.Tests/release/HarmonyDB.Raft.Tests.dll" --nologo --logger "console;verbosity=normal" \
        --filter 'FullyQualifiedName!~Raft.Tests.Model&FullyQualifiedName!~PublicTypesTests' >"$work/tests" 2>&1
}

run_model() { limit 240 $dotnet exec "$bin/HarmonyDB.Model/release/HarmonyDB.Model.dll" --states "$states" >"$work/model" 2>&1; }

run_simulator() {
    limit 600 $dotnet exec "$bin/HarmonyDB.Simulation/release/HarmonyDB.Simulation.dll" --seeds "$seeds" --failures 1 \
        >"$work/simulator" 2>&1
}

# Without a mutant everything must pass, or a failure would say nothing.
if [ -z "${AGAIN:-}" ]; then
    for part in tests model simulator; do
        if ! "run_$part"; then
            tail -n 40 "$work/$part" >&2
            echo "error: the $part fail without any mutant" >&2
            exit 2
        fi
    done
fi

describe_tests() {
    local names transcripts others
    names=$(sed -nE 's/^ *Failed HarmonyDB\.Raft\.Tests\.(.*) \[[0-9<].*$/\1/p' "$work/tests" | sort -u)
    transcripts=$(grep -c '^TranscriptTests\.' <<<"$names")
    others=$(grep -v '^TranscriptTests\.\|^RandomClusterTests\.' <<<"$names" | grep -c .)
    echo "${transcripts/#0/-}|${others/#0/-}|$(grep -oE 'Seed [0-9]+[,:]' "$work/tests" | grep -oE '[0-9]+' | sort -n | head -1 | grep . || echo -)"
}

describe_model() { sed -nE 's/^FAILED: scenario ([a-z-]+), ([0-9]+) steps.*/\1, \2 steps/p' "$work/model"; }
describe_simulator() { sed -nE 's/^FAILED: seed ([0-9]+),.*/\1/p' "$work/simulator" | head -1; }

# check PART: sets result to the part's cells. A timeout is no kill: a busy machine causes it too.
check() {
    result='not run'
    [ -z "$is_killed" ] || [ -n "${ALL:-}" ] || return 0
    HARMONY_MUTANT=$id "run_$1"
    case $? in
        0) result=- ;;
        124 | 137) result=timeout ;;
        *) result=$("describe_$1" | grep . || echo fails) is_killed=1 ;;
    esac
}

wanted=("$@")
[ ${#wanted[@]} -gt 0 ] || mapfile -t wanted < <(grep -oE '^R[0-9]+' "$bank")
table=artifacts/mutants/raft.md
declare -A rows
while IFS= read -r row; do
    id=$(cut -d' ' -f2 <<<"$row")
    grep -q "^$id " "$bank" && rows[$id]=$row
done < <(grep '^| R[0-9]' "$table" 2>/dev/null)

for id in "${wanted[@]}"; do
    meaning=$(sed -nE "s/^$id (.*)/\1/p" "$bank")
    [ -n "$meaning" ] || { echo "error: $bank has no mutant $id" >&2; exit 2; }
    is_killed=
    check tests
    IFS='|' read -r transcripts others random <<<"$result"
    rows[$id]="| $id | $meaning | $transcripts | ${others:--} | ${random:--} |"
    for part in model simulator; do
        check $part
        rows[$id]+=" $result |"
    done
    [ -n "$is_killed" ] || echo "$id SURVIVED"
    echo "${rows[$id]}"
done

mapfile -t ordered < <(grep -oE '^R[0-9]+' "$bank" | while read -r id; do [ -n "${rows[$id]:-}" ] && echo "${rows[$id]}"; done)
survivors=$(printf '%s\n' "${ordered[@]}" |
    awk -F' *\\| *' '($4 $5 $6 $7 $8) ~ /^(-|timeout|not run)+$/ { printf "%s ", $2 }')
killed=$((${#ordered[@]} - $(wc -w <<<"$survivors")))
# Of the random cluster and the simulator, whichever needed fewer seeds.
median=$(printf '%s\n' "${ordered[@]}" | awk -F' *\\| *' '
    { fewest = ""; for (i = 6; i <= 8; i += 2) if ($i ~ /^[0-9]+$/ && (fewest == "" || $i + 0 < fewest)) fewest = $i + 0; if (fewest != "") print fewest }' |
    sort -n | awk '{ v[NR] = $1 } END { print NR ? v[int((NR + 1) / 2)] : "-" }')
{
    cat <<EOF
# Mutants of the core

- For transcripts and other tests, the table shows how many failed.
- For the random clusters and the simulator, it shows the first seed that failed, counting from 1.
- For the model ($states distinct states per scenario), it shows the scenario and the length of the path.
- A dash means that the mutant went unnoticed there.

$killed of ${#ordered[@]} killed${survivors:+; not killed: $survivors}. Where random faults found it, the median of the seeds needed is $median.

| id | what it does | transcripts | other tests | random cluster | model | simulator |
| --- | --- | ---: | ---: | ---: | --- | ---: |
EOF
    printf '%s\n' "${ordered[@]}"
} >"$table"
echo "figure raft-mutants ${#ordered[@]} mutants"
echo "figure raft-mutants-killed $killed mutants"
echo "figure raft-mutants-seeds $median seeds"
[ -z "$survivors" ]
