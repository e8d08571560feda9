# examples/two-copies.sh, and the job that keep-two-copies.md builds around it. For a longer search
# with tests/lib/copies_model.py, set SEED and MODEL_ROUNDS.

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon

script=$HOLDFAST_SOURCE/examples/two-copies.sh
guide=$HOLDFAST_SOURCE/docs/guide/howto/keep-two-copies.md

# start_nodes FILES: start the nodes n1 to n3, with that many files on n1.
start_nodes()
{
	mkdir -p n1/data n2 n3
	for i in $(seq "$1"); do echo "$i" >"n1/data/$i"; done
	ckcheck sum -r -C n1 -o SUMS data
	export HBMON_CONTROL=$PWD/control
	watch --control "$HBMON_CONTROL" --detect 10m
	for node in n1 n2 n3; do
		send $node
		wait_until 60 has $node up heard
	done
}

# has_share NODE: succeed if the node has an intact copy of each file that belongs on it.
has_share()
{
	hashring grep -N n1,n2,n3 --replicas 2 --manifest "$1" <SUMS | env -C "$1" sha256sum -c
}

# Create the guide's nodes, heal and hbmon.conf, with shorter times. `limit` holds the time limit.
configure_as_in_guide()
{
	mkdir -p mnt/{1,2,3,4}/node
	sed -n '/^\$ cat >heal/,/^> done >>hbmon.conf/s/^[$>] //p' "$guide" | bash -e
	export HBMON_CONTROL=$PWD/control
	sed -i "1i listen = $monitor\ncontrol = $HBMON_CONTROL" hbmon.conf
	# shellcheck disable=SC2016 # heal expands it
	sed -i 's/-k 10s 1h/-k 1s "$(cat limit)"/; s/dlock/& --ttl 5s/' heal
	compile_preload hung_directory
}

@test "examples: two-copies.sh copies and heals files, and installs the ring" {
	start_nodes 20
	run -0 --separate-stderr "$script" n1 n2 n3
	assert_stderr_is ''
	run -1 compgen -G 'run.*'
	for file in n2/data/*; do echo rot >"$file"; done
	"$script" n1 n2 n3
	for node in n1 n2 n3; do
		has_share $node
		[ "$(xargs <$node/ring)" = 'n1 n2 n3' ]
	done
	env -C n1 sha256sum -c <SUMS
	grep -r rot run.*
}

@test "two-copies.sh: an empty share is not an error" {
	start_nodes 1
	"$script" n1 n2 n3
}

@test "two-copies.sh: a lost file fails the run, but stops no other copy" {
	start_nodes 20
	echo rot >n1/data/1
	run -1 "$script" n1 n2 n3
	sed -i '/data\/1$/d' SUMS
	has_share n2
	has_share n3
}

@test "two-copies.sh: an unmounted node is not created, and stops no other copy" {
	start_nodes 20
	rmdir n2
	run ! "$script" n1 n2 n3
	has_share n3
	[ ! -e n2 ]
	[ ! -e n1/ring ]
}

@test "two-copies.sh: fails with fewer than two live nodes, or without a monitor" {
	start_nodes 3
	run ! "$script" n1
	run -69 "$script" --timeout 100ms n1 n2 typo
	kill "$sender"
	wait_until 60 has n3 left leave
	run ! "$script" n3
	HBMON_CONTROL=$PWD/absent run -69 "$script" --timeout 100ms n1 n2 n3
	[ ! -e n1/ring ]
}

@test "two-copies.sh: fails with a manifest that proves nothing" {
	start_nodes 3
	"$script" n1 n2 n3
	mv SUMS good
	run -66 "$script" n1 n2 n3
	touch SUMS
	run -66 "$script" n1 n2 n3
	head -c 100 good >SUMS
	run ! "$script" n1 n2 n3
	sha256sum "$PWD"/n1/data/* >SUMS
	run ! "$script" n1 n2 n3
	sed 's,data/2,data/1,' good >SUMS
	run ! "$script" n1 n2 n3
}

@test "two-copies.sh: two names for one directory are not two copies" {
	start_nodes 20
	rmdir n2
	ln -s n1 n2
	run -1 "$script" n1 n2 n3
	assert_output_has 'two nodes share'
}

@test "two-copies.sh: hard links are not two copies, but are allowed within a node" {
	start_nodes 20
	ln n1/data/1 n1/link
	touch n{1,2}/$'two\nlines'
	ln n1/data/2 snapshot
	"$script" n1 n2
	ln -f n1/data/7 n2/data/7
	run -1 "$script" n1 n2
	assert_output_has "two nodes share './data/7'"
}

@test "two-copies.sh: a directory that is mounted in two nodes is not two copies" {
	unshare -m mount --bind . . 2>/dev/null || skip_denied mounts
	start_nodes 20
	mkdir n2/data
	run -1 unshare -m sh -c 'mount --bind n1/data n2/data && "$@"' sh "$script" n1 n2 n3
	assert_output_has 'two nodes share'
	has_share n3
}

@test "two-copies.sh: refuses a path that the ring or another line could overwrite" {
	start_nodes 1
	echo mine | tee n1/ring n1/data/ring 'n1/a  ring' n1/rings
	for format in --text --binary --tag; do
		for path in ring ./ring data//1 data/./1; do
			env -C n1 sha256sum $format $path >SUMS
			run -65 "$script" n1 n2 n3
		done
	done
	grep mine n1/ring
	env -C n1 sha256sum ./data/ring 'a  ring' rings >SUMS
	"$script" n1 n2 n3
}

# bats test_tags=slow
@test "two-copies.sh: converges after a run that overlapped another one was killed" {
	start_nodes 1
	mkdir other slow-other slow-n1
	exec {gate}>gate
	flock "$gate"
	for dir in other n1; do
		printf '%s\n' "node file:$dir" '  put ring SUMS' \
			"slow file:slow-$dir" '  put f SUMS' \
			"  validate-trusted touch '$PWD/$dir.held'; flock -s '$PWD/gate' true" >plan
		tpc-coord run --log tpc plan 3>&- &
		pids+=("$!")
		wait_until 60 test -e $dir.held
	done
	wait_until 60 sh -c 'tpc-coord orphans --list --older 0s file:n1 | grep -F tpc.'
	kill -KILL "${pids[-1]}"
	flock -u "$gate"
	wait "${pids[-1]}" "${pids[-2]}"
	sed 's/tpc-coord run/& --timeout 1s/' "$script" >impatient
	run ! bash impatient n1 n2 n3
	"$script" n1 n2 n3
}

@test "two-copies.sh: the guide shows the script's core" {
	diff <(sed -n '/^hbmon live/,$p' "$script") <(sed -n '/^hbmon live/,/^exit/p' "$guide")
}

# bats test_tags=slow
@test "two-copies.sh: the time limit, or dlock break, ends a run on a hung disk" {
	configure_as_in_guide
	start_nodes 20
	sed -i 's,mnt/1/node.*,n1 n2 n3,' heal
	export HOLDFAST_STORE=local:$PWD/store PATH=${script%/*}:$PATH
	echo 1 >limit
	touch n2.hung
	LD_PRELOAD=$PWD/hung_directory.so run ! ./heal
	echo 1h >limit
	echo mkdirat >n2.hung
	LD_PRELOAD=$PWD/hung_directory.so ./heal 3>&- &
	pids+=("$!")
	wait_until 60 test ! -s n2.hung
	dlock break copies
	./heal
	has_share n2
}

# bats test_tags=slow,ci
@test "two-copies.sh: no random history loses a copy, succeeds falsely or fails to converge" {
	configure_as_in_guide
	"$HOLDFAST_SOURCE/tests/lib/copies_model.py" "$script" "$PWD/hung_directory.so" \
		"${SEED:-1}" "${MODEL_ROUNDS:-1}" >log 2>&1 3>&- || fail "$(tail -n 60 events log)"
	echo "# $(tail -n 1 log)" >&3
}
