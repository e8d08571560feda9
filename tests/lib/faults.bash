# shellcheck shell=bash
# Faults of who holds a lock: `load ../../lib/faults` behind common, with stubborn in the PATH and a
# store in HOLDFAST_STORE.
#
#	some_faults 20    so many, each with a lock of its own; fails where two held one at once

# Roles of the processes of a holder: the one that the user started, its child, and that one's.
signal_roles()
{
	local role owner=$2 guard parent targets=()

	# On a very slow host it may have lost the lock before: no two hold it even then.
	# shellcheck disable=SC2034 # used by name
	guard=$(pgrep -P "$owner") && parent=$(pgrep -P "$guard") || return 0
	for role in ${3//,/ }; do
		targets+=("${!role}")
	done
	kill "-$1" "${targets[@]}" || true
}

# On a very slow host the time may be over before the command has written a line.
began_or_lost()
{
	[ -s "$1" ] || ! kill -0 "$2" 2>/dev/null
}

# one_fault SIGNAL ROLES NUMBER: the next holder writes to the same log, in which tokens must not
# fall. A holder whose owner and parent stay finishes its work; for the others it is too long.
one_fault()
{
	local name=$1-$2-$3 holder time_ms=5000 code=0

	[[ $2 != *owner* ]] || time_ms=60000
	# Each has a file of its own: they do not wait for each other's.
	[[ $HOLDFAST_STORE != local:* ]] || HOLDFAST_STORE=local:$PWD/$name.db
	while [ ! -s "log-$name" ]; do
		dlock -T 3s --leftovers wait "$name" -- \
			stubborn "log-$name" "$time_ms" 2>/dev/null &
		holder=$!
		wait_until 60 began_or_lost "log-$name" "$holder"
	done
	signal_roles "$1" "$holder" "$2"
	dlock --leftovers wait "$name" -- stubborn "log-$name" 300
	kill -CONT "$holder" 2>/dev/null || true
	wait "$holder" 2>/dev/null || code=$?
	[ "$code" != 70 ] || fail "$name: an assertion failed"
	sort -n -c "log-$name" || fail "$name: two at once"
	[ "$(sort -u "log-$name" | wc -l)" = 2 ] ||
		fail "$name: not two holders: $(sort -u "log-$name")"
	echo "$name: status $code after $SECONDS s"
}

# All kinds at once, and again.
some_faults()
{
	local round pid code=0
	local -a pids=()
	local -a faults=({KILL,STOP}\ {owner{,\,guard,\,parent},guard{,\,parent},parent})

	for ((round = 1; round <= $1; round++)); do
		# shellcheck disable=SC2086
		one_fault ${faults[round % ${#faults[@]}]} "$round" >"out-$round" 2>&1 &
		pids+=("$!")
		if ((round % ${#faults[@]} == 0 || round == $1)); then
			for pid in "${pids[@]}"; do
				wait "$pid" || code=1
			done
			pids=()
		fi
		[ "$code" = 0 ] || break
	done
	tail -n 99 out-*
	return "$code"
}
