# shellcheck shell=bash
# The clients of tests/system/guest.bats, and the checks of what they were told. Load it after
# common. Everything is recorded in files of the current directory, and not in the store:
#
#	numbers      NAMESPACE NUMBER, for each number that dcount printed
#	tokens       NAMESPACE/LOCK TOKEN, written by each holder of a lock
#	results      "ran KEY" when a job starts, and "got KEY OUTPUT" when once reports its result
#	statuses     KIND STATUS, for each call
#	violations   a line for each broken promise. The test goes on, so that it shows them all.
# shellcheck disable=SC2016 # commands expand their own variables

: "${GUEST_ROUNDS:=1}"
CLIENTS=50
NAMESPACES=(staging production)

guest_setup()
{
	touch numbers tokens results statuses violations
	echo start >phase
	echo 0 >outages
	mkfifo never
	exec {never}<>never
	loops=()
}

# pause SECONDS: pace a loop, or let a fault last. No check relies on what happens in this time.
pause()
{
	read -rt "$1" -u "$never" || :
}

note()
{
	echo "# ${SECONDS}s: $*" >&3
}

phase()
{
	echo "$*" >phase
	note "$*"
}

violation()
{
	echo "$(<phase): $*" >>violations
}

# expect DESCRIPTION COMMAND...: record a violation unless COMMAND succeeds.
expect()
{
	local text

	text=$("${@:2}" 2>&1) || violation "expected that $1; status $?: ${text//$'\n'/ }"
}

# repeat COMMAND...: run COMMAND again and again in the background, until stop_loops.
repeat()
{
	(
		trap - DEBUG ERR # those of bats slow every command down
		set +e
		until [ -e stop ]; do "$@"; done
	) 3>&- 4>&- &
	loops+=($!)
}

stop_loops()
{
	touch stop
	wait "${loops[@]}"
	loops=()
	rm stop
}

# --- The application.

# Call this before the test takes the primary down, and again when one is up.
toggle_outage()
{
	echo $(($(<outages) + 1)) >outages.new
	mv outages.new outages
}

# application NAME COMMAND...: run one job of the application. Only an outage excuses a failure.
application()
{
	local before text

	before=$(<outages)
	if text=$("${@:2}" 2>&1); then
		echo "$1 0" >>statuses
	elif ((before % 2 == 0)) && [ "$(<outages)" = "$before" ]; then
		violation "$1 failed: $(grep -iE -m 3 'error|failed' <<<"$text" | paste -s)"
	fi
	pause 1
}

# --- The clients.

# in_namespace NAME: print the URL of a namespace.
in_namespace()
{
	if [[ $STORE == *\?* ]]; then
		echo "$STORE&namespace=$1"
	else
		echo "$STORE?namespace=$1"
	fi
}

number_client()
{
	local number

	number=$(dcount next invoice) || return
	echo "$1 $number" >>numbers
}

# The kernel's lock shows whether two holders overlap.
lock_client()
{
	local name=lock$((RANDOM % 2))

	dlock --wait 20s "$name" -- bash -c '
		exec 9>"$1.$2"
		flock -n 9 || echo "$(<phase): $1/$2 has two holders" >>violations
		echo "$1/$2 $DLOCK_TOKEN" >>tokens
		read -rt 0.5 <>never || :' - "$1" "$name"
}

# All clients of a namespace ask for the same key for three seconds.
result_client()
{
	local key=job$((SECONDS / 3)) text

	text=$(once --quiet --wait 20s "$key" -- \
		bash -c 'echo "ran $1" >>results; echo "$SRANDOM"' - "$1/$key") || return
	echo "got $1/$key $text" >>results
}

# These results expire, and must then leave nothing behind.
expiring_client()
{
	once --keep-for 1s --wait 20s "expiring$SRANDOM" -- echo output >/dev/null
}

# client KIND NAMESPACE URL: make one call.
client()
{
	local status=0

	HOLDFAST_STORE=$3 "$1_client" "$2" 2>>clients.log || status=$?
	echo "$1 $status" >>statuses
	case $status in
	0 | 69 | 75 | 120 | 121) ;;
	*) violation "a $1 client exited with status $status" ;;
	esac
	pause "$((1 + RANDOM % 3)).$((RANDOM % 10))"
}

start_clients()
{
	local kinds=(number lock result number expiring) namespace i

	for ((i = 0; i < CLIENTS; i++)); do
		namespace=${NAMESPACES[i % 2]}
		repeat client "${kinds[i % 5]}" "$namespace" "$(in_namespace "$namespace")"
	done
}

# have_succeeded LINE KIND...: succeed if each kind has had a success since that line of statuses.
have_succeeded()
{
	local kind

	for kind in "${@:2}"; do
		grep -qx "$kind 0" <(tail -n "+$1" statuses) || return 1
	done
}

# settle KIND...: wait until these kinds of client and jobs of the application work again.
settle()
{
	expect 'all work continues' wait_until 180 have_succeeded $(($(wc -l <statuses) + 1)) "$@"
}

# --- Two jobs that must survive a fault.

# across_restart COMMAND...: a healthy job is not run again because COMMAND restarts the store.
across_restart()
{
	local name=long$SRANDOM first second
	local -a job=(once -s "$STORE" --wait 5m --on-crash rerun "$name" --
		bash -c 'echo run >>"$1"; until [ -e "$1.end" ]; do read -rt 1 <>never; done; :' -
		"$name")

	"${job[@]}" 2>>clients.log 3>&- 4>&- &
	first=$!
	wait_until 300 test -s "$name"
	"${job[@]}" 2>>clients.log 3>&- 4>&- &
	second=$!
	"$@"
	settle result
	touch "$name.end"
	wait "$first" || violation "a healthy job ended with status $?"
	wait "$second" || violation "the call that waited for a healthy job got status $?"
	[ "$(<"$name")" = run ] || violation 'a healthy job was run again'
}

# A job from cron, which has no --wait, runs although the store is recovering.
run_first_job()
{
	expect 'the first job runs' once -s "$STORE" "first$SRANDOM" -- true
}

# --- A loss of data.

highest_number()
{
	sed -n "s/^$1 //p" numbers | sort -n | tail -n 1
}

has_status()
{
	local status=0

	"${@:2}" || status=$?
	[ "$status" = "$1" ]
}

# across_loss COMMAND...: COMMAND loses the latest numbers and results. None is repeated, even after
# the recovery period, and all work continues after the operator's repair.
across_loss()
{
	local namespace
	local -a job=(once -s "$STORE" --store-timeout 1m forgotten -- true)

	start_clients
	settle number
	stop_loops
	"${job[@]}"
	"$@"
	start_clients
	settle lock
	expect 'a forgotten job is refused' has_status 69 "${job[@]}"
	expect 'health reports the loss' has_status 1 paxosctl health -s "$STORE" --store-timeout 1m
	for namespace in "${NAMESPACES[@]}"; do
		dcount set -s "$(in_namespace "$namespace")" --store-timeout 1m invoice \
			"$(highest_number "$namespace")"
	done
	paxosctl accept-loss -s "$STORE" --store-timeout 1m
	settle number lock result expiring
	stop_loops
	check_numbers
	check_tokens
}

# --- The checks at the end.

# report: record the first lines of standard input as violations.
report()
{
	local line

	while read -r line; do
		violation "$line"
	done < <(head -n 5)
}

check_numbers()
{
	local namespace highest

	sort numbers | uniq -d | sed 's/.*/the number & was issued twice/' | report
	for namespace in "${NAMESPACES[@]}"; do
		highest=$(highest_number "$namespace")
		expect "the sequence of $namespace is at $highest or above" \
			test "$(dcount get -s "$(in_namespace "$namespace")" \
				--store-timeout 1m invoice)" -ge "$highest"
	done
}

check_tokens()
{
	awk '$2 <= last[$1] { print "the token", $2, "of", $1, "follows", last[$1] }
		{ last[$1] = $2 }' tokens | report
}

check_results()
{
	local key text stored

	awk '$1 == "ran" && $2 in got { print $2, "ran again after its result was reported" }
		$1 == "got" && $2 in got && got[$2] != $3 { print $2, "has two results" }
		$1 == "got" { got[$2] = $3 }' results | report
	while read -r _ key text; do
		stored=$(once show -s "$(in_namespace "${key%/*}")" --store-timeout 1m \
			"${key#*/}") || :
		[ "$stored" = "$text" ] || violation "the result of $key is lost"
	done < <(grep ^got results | sort -u)
}

# Change one key more often than the history is long, which is 10,000 to 11,000 revisions.
churn()
{
	seq -f 'put churn %.0f => then; put' 12000 >churn.cases
	"$HOLDFAST_BUILD/tests/stores/stores" "$(in_namespace churn)" churn.cases >churn.tap ||
		fail "$(grep -v '^ok' churn.tap | head)"
}

# only_kept_data_remains COMMAND: COMMAND prints the numbers of keys, leases and past changes on the
# server. A job that is kept, or whose call failed, has up to three keys and one lease. The margin
# covers the counters and the two jobs of each round.
only_kept_data_remains()
{
	local kept keys leases changes

	kept=$(grep ^ran results | sort -u | wc -l)
	kept=$((kept + $(grep -cE '^(result|expiring) 12' statuses) + 2 * GUEST_ROUNDS + 5))
	paxosctl get -s "$STORE" --store-timeout 1m absent # a request removes what has expired
	read -r keys leases changes < <("$1")
	echo "$keys keys, $leases leases and $changes changes, with $kept jobs" >size
	((keys <= 3 * kept && leases <= kept && changes <= 11500)) &&
		! paxosctl get -s "$STORE" --store-timeout 1m --keys-only --prefix '' |
		grep -q -e /holdfast/lock/ -e /holdfast/once-out/expiring
}

# guest_check COMMAND: stop all work, and check everything. See only_kept_data_remains for COMMAND.
guest_check()
{
	phase 'final checks'
	stop_loops
	check_numbers
	check_tokens
	check_results
	churn
	wait_until 120 only_kept_data_remains "$1" || violation 'the store keeps too much'
	note "$(<size)"
	note "calls: $(sort statuses | uniq -c | awk '{ printf "%s=%s: %s, ", $2, $3, $1 }')"
}

assert_no_violation()
{
	[ ! -s violations ] || fail "$(sort violations | uniq -c | head -n 100)"
}
