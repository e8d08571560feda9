# shellcheck shell=bash
# Kills and pauses the processes of a lock holder. Requires the stubborn helper in PATH and a store
# in HOLDFAST_STORE. Load it after common: `load ../../lib/faults`.
#
#	some_faults 20    inject 20 faults, each on its own lock; fail if holders overlap

# signal_roles SIGNAL PID ROLES: signal some processes of a holder. The roles are owner (the process
# that the user started), guard (its child) and parent (the guard's child).
signal_roles()
{
	local role owner=$2 guard parent targets=()

	# On a very slow host, the holder may already have lost the lock. Exclusion must still hold.
	# shellcheck disable=SC2034 # used by name
	guard=$(pgrep -P "$owner") && parent=$(pgrep -P "$guard") || return 0
	for role in ${3//,/ }; do
		targets+=("${!role}")
	done
	kill "-$1" "${targets[@]}" || true
}

# On a very slow host, the lease may expire before the command has written a line.
began_or_lost()
{
	[ -s "$1" ] || ! kill -0 "$2" 2>/dev/null
}

# one_fault SIGNAL ROLES NUMBER: signal a holder and start the next one. Both write their tokens to
# one log, where the tokens must never decrease. If the owner is signaled, the first command runs
# too long to finish on its own.
one_fault()
{
	local name=$1-$2-$3 holder time_ms=5000 code=0

	[[ $2 != *owner* ]] || time_ms=60000
	# Use a separate local store, so that concurrent faults do not block each other.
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

# some_faults COUNT: inject COUNT faults, in concurrent batches of one of each kind.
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
