# shellcheck shell=bash
# Helpers for lock tests. Each test has its own lock, named $k. Load it after common, store and
# both_stores: `load ../../lib/lock`.
# shellcheck disable=SC2016 # the command expands its own variables

setup()
{
	setup_directory
	PATH=$HOLDFAST_BUILD/tests/lib:$PATH
	k=lock$BATS_TEST_NUMBER
}

# Print the number of processes that hold the lock or wait for it.
places()
{
	if [[ $HOLDFAST_STORE = kubernetes:* ]]; then # only dlock can open it
		dlock list "$k" | awk -F '\t' '$2 != "failed" { n++ } END { print n + 0 }'
		return
	fi
	paxosctl get --prefix "holdfast/lock/$k"$'\t' | cut -f 1 | grep -vc marker- || true
}

places_are()
{
	assert_equal "$(places)" "$1"
}

# Hold the lock in another process until let_go is called.
hold()
{
	mkfifo wake
	dlock -T 30s "$k" -- sh -c 'echo "$DLOCK_TOKEN" >held; read -r x <wake' &
	holder=$!
	wait_until 60 test -s held
}

let_go()
{
	echo >wake
	wait "$holder"
}

# take_random_sets SEED: run commands under random sets of five locks, in random order. Each command
# appends "in" and "out" lines to the file record: EVENT TOKEN MODE LOCK...
take_random_sets()
{
	local mode names also name

	RANDOM=$1
	for _ in $(seq "${ROUNDS:-6}"); do
		mode=exclusive names=$((RANDOM % 5)) also=()
		((RANDOM % 4)) || mode=shared
		while ((${#also[@]} < 4 && RANDOM % 4)); do
			name=$((RANDOM % 5))
			names+=" $name" also+=("--also=$k-$name")
		done
		dlock -T 60s -w 100s "--$mode" "$k-${names%% *}" "${also[@]}" -- sh -c \
			'echo "in $DLOCK_TOKEN $0" >>record; sync record
			echo "out $DLOCK_TOKEN $0" >>record' "$mode $names" || return 1
	done
}

# Let six processes compete, and check their record: an exclusive holder overlaps with no other
# holder, and conflicting holders run in the order of their tokens.
contend_for_random_sets()
{
	local seed=${SEED:-1} workers=() worker

	echo "SEED=$seed"
	for worker in 1 2 3 4 5 6; do
		take_random_sets $((seed + worker)) &
		workers+=($!)
	done
	for worker in "${workers[@]}"; do
		wait "$worker"
	done
	assert_equal "$(wc -l <record)" $((12 * ${ROUNDS:-6}))
	awk '{
		delete seen
		for (i = 4; i <= NF; i++) {
			if (seen[$i]++)
				continue
			if ($1 == "out") {
				inside[$i, $3]--
				continue
			}
			if (inside[$i, "exclusive"] || $2 <= last[$i, "exclusive"] ||
			    ($3 == "exclusive" && (inside[$i, "shared"] ||
						   $2 <= last[$i, "shared"]))) {
				print "conflict on lock " $i " in line " NR ": " $0
				exit 1
			}
			inside[$i, $3]++
			if ($2 > last[$i, $3])
				last[$i, $3] = $2
		}
	}' record
}
