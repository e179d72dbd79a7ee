#!/bin/sh
# Counts instructions with callgrind.
#
#   sh benches/count.sh > benches/instructions.md    the tables of that page
#   sh benches/count.sh WORD                         each case with this word in its name
set -eu
cd "$(dirname "$0")/.."

one=$(cargo bench --profile count --bench one --no-run --color never 2>&1 | sed -n 's/.*Executable.*(\(.*\))/\1/p')
: "${one:?cargo bench --bench one does not build}"
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
out=$folder/callgrind.out

print_millions() {
    awk '/^(summary|totals):/ { printf " %.1f |", $2 / 1e6; exit }' "$out"
}

# Prints a title, and the millions of instructions of each further argument.
row() {
    printf '| %s |' "$1"
    shift
    for name; do
        valgrind --quiet --tool=callgrind --toggle-collect='one::counted*' --callgrind-out-file="$out" \
            "$one" "$name"
        print_millions
    done
    echo
}

if [ $# -gt 0 ]; then
    for found in $("$one" | grep -e "$1"); do
        row "$found" "$found"
    done
    exit
fi

cat <<END
# Instructions

Millions of instructions for 65,536 bases, without building the input. Unlike times, they can be compared on a busy machine.
\`sh benches/count.sh\` counts them with callgrind ($(rustc --version | cut -d ' ' -f 1,2), $(uname -m)). Sizes are services x replicas.

| case | 100x3 | 1000x3 | 10000x3 | 1000x8 |
|---|--:|--:|--:|--:|
END
for it in bootstrap check-sound rebalance-join rebalance-drain-service rebalance-hold-site \
    decommission-service read-json write-json; do
    row "$it" "$it-100x3" "$it-1000x3" "$it-10000x3" "$it-1000x8"
done

cat <<END

## Default caps

The cases above state their caps. These have the default rules, or state the same caps, for 1000x3. The *neighbours* have mixed
weights, and each base is on services that follow each other in the list.

| case | default | stated |
|---|--:|--:|
END
for it in bootstrap check rebalance-join rebalance-neighbours decommission; do
    row "$it" "$it-default-1000x3" "$it-stated-1000x3"
done

cat <<END

## Limited plans

A limited plan solves the complete flow, sorts its moves, and checks what the first ones leave.

| change and limit | complete | limited |
|---|--:|--:|
END
limited=rebalance-limited
row '1000x3, stricter rules; 49,000 moves' rebalance-tighten-1000x3 $limited-tighten-1000x3
row '1000x3, a site is drained; 30,000 moves' rebalance-drain-site-1000x3 $limited-drain-site-1000x3
row '50x3, weights, caps and a held rack; 30,000 moves' $limited-held-complete-50x3 $limited-held-50x3
row '500x9, weights and tight caps; 1 move for each base' $limited-thirds-complete-500x9 $limited-thirds-500x9
row '500x9, weights and the default caps; 1 move for each base' $limited-default-complete-500x9 $limited-default-500x9
row '8x3, the end of a series with a held host; 8,000 moves' $limited-series-end-complete-8x3 $limited-series-end-8x3

cat <<END

## Small, unequal clusters

\`cargo bench --bench slow\` finds its slowest cases among such clusters.

| case | instructions |
|---|--:|
END
row '9x5, two more replicas' rebalance-unequal-exact-9x5
row '9x5, the same with a tolerance of 10 %' rebalance-unequal-tolerance-9x5
row '8x3, a held site leaves no room for the rules' $limited-no-room-8x3
row '8x3, the bases without steps after the loss of a rack' lose-rack-steps-8x3

cat <<END

## Whole commands

The release build of the program, with reading its input and writing its report.

| command | instructions |
|---|--:|
END
cargo build --quiet --release --features cli
program=${CARGO_TARGET_DIR:-$PWD/target}/release/meta0
cd "$folder"

# Prints a title, and the millions of instructions of the program with the further arguments.
command_row() {
    printf '| %s |' "$1"
    shift
    valgrind --quiet --tool=callgrind --callgrind-out-file="$out" "$program" "$@" > /dev/null
    print_millions
    echo
}

# Prints the conscience's list of services, with one for each location on standard input.
services() {
    awk '{ printf "%s{\"addr\":\"10.0.%d.%d:6001\",\"score\":90,\"tags\":{\"tag.loc\":\"%s\"}}",
        (NR == 1 ? "[" : ","), NR / 250, NR % 250 + 1, $0 } END { print "]" }'
}

for count in 1000 1100; do
    awk -v count=$count 'BEGIN { for (n = 0; n < count; n++) { host = int(n / 4)
        printf "site%d.rack%d.host%d.disk%d\n", host % 5, host / 40, host, n % 4 } }' |
        services > $count.json
done
"$program" bootstrap --services 1000.json --quiet --output mapping.json
command_row '100 services join five sites of 200, with --plan' \
    rebalance --services 1100.json --mapping mapping.json --plan plan.json

printf '%s.d0\n' a.r0.h0 a.r1.h0 a.r2.h0 a.r2.h1 a.r2.h2 a.r3.h0 b.r0.h0 c.r0.h0 c.r0.h1 c.r0.h2 \
    c.r0.h3 c.r1.h0 c.r1.h1 c.r2.h0 c.r2.h1 d.r0.h0 d.r0.h1 d.r0.h2 d.r0.h3 | services > 19.json
"$program" bootstrap --services 19.json --quiet --output mapping.json
command_row '19 services in four unequal sites get five replicas' \
    rebalance --services 19.json --mapping mapping.json --replicas 5
