#!/bin/bash
# A short demonstration of holdfast on one host.
#
#	quickstart.sh [TREE]
#
# Part 1 keeps two copies of some files from TREE (default: /usr/share/doc) on four nodes, while a
# node dies, the store's leader dies, and a byte rots. heal.sh does the recovery; this script
# only stages the failures, and checks the results with sha256sum.
# Part 2 kills a release script halfway, and resumes it.
#
# TREE is only read. Everything else happens in a temporary directory, which is removed at exit.
set -eu
umask 077

tree=${1:-/usr/share/doc}
examples=$(dirname "$(realpath "$0")")
nodes=(node1 node2 node3 node4)
max_files=120
work='' controller=''

# --- Output

bold='' dim='' red='' green='' plain='' full='#' empty='.'
if [ -t 1 ] && [ -z "${NO_COLOR-}" ] && [ "${TERM:-dumb}" != dumb ]; then
	bold=$'\e[1m' dim=$'\e[2m' red=$'\e[31m' green=$'\e[32m' plain=$'\e[0m'
fi
if [ "$(locale charmap 2>/dev/null)" = UTF-8 ]; then
	full='■' empty='·'
fi

# heading TEXT: start a section. On a terminal, first pause for the reader, unless time is short.
heading() {
	if [ -t 1 ] && ((SECONDS < 20)); then sleep 2; fi
	printf '\n%s\n\n' "$bold$1$plain"
}

say() { printf '   %s\n' "$@"; }
show() { say "$dim\$ $1$plain"; }

# run COMMAND: show a shell command, run it, and show its output.
run() {
	local status=0

	show "$1"
	eval "$1" >output 2>&1 || status=$?
	sed 's/^/   /' output
	[ "$status" = 0 ] || fail "the command exited with status $status"
}

fail() {
	echo "quickstart: $1" >&2
	[ ! -s "$work/log" ] || tail -n 5 "$work/log" >&2
	exit "${2:-1}"
}

# --- Counting the copies, without holdfast

# intact NODE...: print a line for each file on these nodes that matches its original.
intact() {
	local node

	for node; do
		[ ! -d "$node/data" ] || (cd "$node" && find data -type f -exec sha256sum {} +)
	done | grep -aFxf originals || true
}

# Print the number of files that have fewer than two intact copies.
at_risk() {
	echo $((total - $(intact "${nodes[@]}" | sort | uniq -d | wc -l)))
}

# chart [NODE REMARK]: draw a bar of the intact copies on each node.
chart() {
	local node count width bar rest remark

	echo
	for node in "${nodes[@]}"; do
		count=$(intact "$node" | wc -l) remark=''
		width=$((count * 40 / total))
		printf -v bar '%*s' "$width" ''
		printf -v rest '%*s' $((40 - width)) ''
		[ "$node" != "${1-}" ] || remark="  $red$2$plain"
		[ -d "$node" ] || remark="  ${red}dead$plain"
		printf '     %s  %s %3d%s\n' "$node" \
			"$green${bar// /$full}$plain$dim${rest// /$empty}$plain" "$count" "$remark"
	done
	count=$(at_risk)
	if [ "$count" = 0 ]; then
		say "         ${green}SAFE: every file has a second copy$plain"
	else
		say "         ${red}AT RISK: only one copy of $count of the $total files$plain"
	fi
}

expect_safe() {
	chart
	[ "$(at_risk)" = 0 ] || fail "a file lacks its second copy"
}

# --- Processes

# start COMMAND...: run COMMAND in the background, out of reach of Ctrl-C, until finish() stops it.
start() { setsid "$@" 2>>log & }

# Stop the controller first, because it needs the store to release its lock.
finish() {
	trap '' HUP INT QUIT PIPE TERM
	set +e
	[ -z "$controller" ] || { kill "$controller" && wait "$controller"; }
	for pid in $(jobs -p); do kill "$pid"; done
	wait
	rm -rf "$work"
} 2>/dev/null

# await PID COMMAND...: repeat COMMAND until it succeeds, as long as the process PID runs.
await() {
	local deadline=$((SECONDS + 600))

	until "${@:2}"; do
		kill -0 "$1" 2>/dev/null || fail "a process exited while waiting for: ${*:2}"
		((SECONDS < deadline)) || fail "timed out waiting for: ${*:2}"
		sleep 0.05
	done
}

# await_recovery: let the controller's next run proceed, wait until one succeeds, and show repairs.
await_recovery() {
	: >healed
	rm paused
	await "$controller" test -e paused
	sed -n 's/^REPAIRED\t/   REPAIRED  /p' healed
}

find_leader() {
	leader=$(paxosctl status 2>>log | awk '$2 == "leader" { print $1; exit }')
	[ -n "$leader" ]
}

# --- The story

# Put a sample of the tree on node1, and enter the temporary directory.
prepare() {
	[ -d "$tree" ] || fail "$tree: not a directory" 66
	tree=$(realpath -- "$tree")
	work=$(mktemp -d "$(realpath "${TMPDIR:-/tmp}")/holdfast-quickstart.XXXXXX")
	cd "$tree"
	mapfile -d '' files < <(find . -type f -readable -size +0 -size -256k -print0 2>/dev/null |
		head -z -n "$max_files")
	total=${#files[@]}
	[ "$total" != 0 ] || fail "$tree: no readable file between 1 byte and 255 KiB" 66
	mkdir -p "${nodes[@]/#/"$work"/}" "$work/node1/data"
	cp --parents --no-preserve=mode -t "$work/node1/data" "${files[@]}"
	cd "$work"
	(cd node1 && sha256sum "${files[@]/#./data}") >originals
	cp "$examples/heal.sh" .
	# Ignore the caller's own store, credentials and monitor.
	unset "${!HOLDFAST_@}" "${!HBMON_@}"
	export LC_ALL=C TMPDIR=$work
}

introduce() {
	printf '\n%s\n\n' "${bold}PART 1: Keep two copies of every file while things fail$plain"
	say 'Four directories stand for four hosts. Six tools look after them:'
	echo
	say '  hbmon      reports which nodes are alive' \
		'  hashring   chooses two of them for each file' \
		'  ckcheck    copies what is missing or corrupt, and verifies it' \
		'  tpc-coord  installs the list of nodes on all of them, or on none' \
		'  dlock      lets only one controller run at a time' \
		'  paxosd     replicates the store that holds the lock'
}

# The long time limits keep a busy host from looking like a failed one.
start_services() {
	local node address monitor

	heading '1. Start a store of three members, a monitor, and four nodes'
	show 'paxosd --dev 3 &'
	start paxosd --dev 3 >members
	store=$!
	await "$store" test -s members
	HOLDFAST_STORE=$(cut -f 2 members | paste -s -d ,)
	export HOLDFAST_STORE
	export HBMON_CONTROL=control # an absolute path may be too long for a socket

	show 'hbmon watch &'
	start hbmon watch --config /dev/null --listen 127.0.0.1:0 --control "$HBMON_CONTROL" \
		--name monitor --detect 5m >events
	monitor=$!
	await "$monitor" grep -q 'name=monitor address=' log
	address=$(sed -n 's/.*name=monitor address=\([^ ]*\).*/\1/p' log)

	cat >server <<-'END'
		echo $$ >"$1.pid"
		exec sleep 1d
	END
	for node in "${nodes[@]}"; do
		show "hbmon send --name $node $address -- sh server $node &"
		start hbmon send --name "$node" "$address" -- sh server "$node" >>log
		await $! test -s "$node.pid"
	done
	show 'hbmon wait node{1..4}'
	hbmon wait --wait 10m "${nodes[@]}" 2>>log || fail 'the nodes did not start'
	echo
	say "node1 starts with $total files from $tree."
	chart
}

spread_files() {
	heading '2. Record the checksums, and start a controller that spreads the files'
	run 'ckcheck sum -r -C node1 -o SUMS data'
	run "grep -v '^#' heal.sh | expand -t 2"
	# Pause after each success, so that the next damage can be shown before it is repaired.
	cat >paced <<-'END'
		[ -e paused ] || { sh heal.sh >>healed && touch paused; }
	END
	touch paused
	show 'dlock copies -- hbmon live --every 1s node{1..4} -- sh heal.sh &'
	start dlock --wait 5m --ttl 2m copies -- \
		hbmon live --every 1s --timeout 10m --retries 3 "${nodes[@]}" -- sh paced >>log
	controller=$!
	await_recovery
	expect_safe
}

lose_node_and_leader() {
	local leader_pid state blame

	heading "3. node1 dies with all the originals, and so does the store's leader"
	await "$store" find_leader
	leader_pid=$(awk -v url="$leader" '$2 == url { pid = $3 } END { print pid }' members)
	run 'rm -r node1'
	run "kill -KILL $leader_pid $(<node1.pid)    # the leader, and the server of node1"
	chart

	heading '4. The monitor notices, and the controller runs the script'
	await "$controller" grep -q "	node1	down	" events
	await_recovery
	await "$store" find_leader
	read -r state blame < <(hbmon status node1 | cut -f 2,9)
	[ "$state $blame" = 'down process' ] || fail "node1 is $state, and the blame is $blame"
	say "hbmon      node1 is $state; its $blame is at fault, not the host or network" \
		"paxosd     the members held an election, and ${leader#*//} leads" \
		"ckcheck    the lost copies were made again from the surviving ones" \
		"tpc-coord  the list of nodes is now: $(paste -s -d ' ' node2/ring)"
	if ! cmp -s node2/ring node3/ring || ! cmp -s node2/ring node4/ring; then
		fail 'the nodes have different lists'
	fi
	expect_safe
}

rot_byte() {
	local node file byte=X

	heading '5. One byte rots on a disk'
	for node in "${nodes[@]}"; do
		file=$node/data/${files[0]#./}
		[ ! -e "$file" ] || break
	done
	if printf X | cmp -s -n 1 - "$file"; then byte=Y; fi
	run "printf $byte 1<>$(printf %q "$file")"
	chart "$node" 'and 1 corrupt'

	heading '6. The controller repeats the script, which repairs the file'
	await_recovery
	expect_safe
}

verify() {
	local node

	heading '7. sha256sum has the last word'
	for node in "${nodes[@]:1}"; do
		[ -d "$node/data" ] || continue
		show "(cd $node && sha256sum --check --ignore-missing ../originals)"
		(cd "$node" && sha256sum --check --ignore-missing ../originals) >>verdicts ||
			fail "$node has a corrupt file"
	done
	echo
	say "$green$(wc -l <verdicts) copies of $total files are OK. Nothing was lost.$plain"
}

resume_script() {
	local release ran

	heading 'PART 2: Kill a release script halfway, and resume it'
	export HOLDFAST_STORE=local:$work/store.db
	cat >release <<-'END'
		once step migrate -- sh migrate
		once step build --on-crash rerun -- sh build
		once step deploy -- sh deploy
	END
	# Each command logs its name, and the first attempt to build never ends.
	tee migrate build >deploy <<-'END'
		echo "$0" >>ran
		[ "$0.$ONCE_ATTEMPT" != build.1 ] || sleep 1h
	END
	run 'cat release'
	show 'once release-812 -- sh -e release &'
	start once release-812 -- sh -e release >>log
	release=$!
	await "$release" grep -qs build ran
	show "kill -KILL $release    # during the build"
	{ kill -KILL "$release" && wait "$release"; } 2>/dev/null || true
	run 'once --wait 5m release-812 -- sh -e release'
	ran=$(paste -s -d ' ' ran)
	[ "$ran" = 'migrate build build deploy' ] || fail "a step was lost or repeated: $ran"
	echo
	say "${green}Only the interrupted step ran again: $ran$plain"
}

trap finish EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 131' QUIT
trap 'exit 141' PIPE
trap 'exit 143' TERM

prepare
introduce
start_services
spread_files
lose_node_and_leader
rot_byte
verify
resume_script

heading 'Next'
say "Build this yourself in ten minutes:  ${examples%/*}/docs/guide/tutorial.md" \
	"Do the same on separate hosts:       $examples/keep-two-copies.sh"
