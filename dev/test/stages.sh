# shellcheck shell=sh
# Runs stages and counts their results, for dev/test/stages and dev/test/test-long. A stage is one
# call of make. Its TAP lines are counted, so a suite that ran nothing cannot pass. Its full output
# is in build/log/NAME.log. A stage that takes longer than STAGE_SECONDS is terminated and has
# failed.

progress=$(cd "$(dirname "$0")/../build" && pwd)/progress
cd "${HOLDFAST_ROOT:-$(dirname "$0")/../..}" || exit

# Keep only the variables from the command line of the calling make, and not its job server.
case ${MAKEFLAGS:-} in
*' -- '*) MAKEFLAGS=" -- ${MAKEFLAGS#* -- }" ;;
'-- '*) ;;
*) MAKEFLAGS= ;;
esac
export MAKEFLAGS
unset MFLAGS MAKELEVEL GNUMAKEFLAGS || true

logs=build/log
limit=${STAGE_SECONDS:-3000}
passed_sum=0
failed_sum=0
skipped_sum=0
seconds_sum=0

# Sets passed, failed and skipped from the TAP lines of a log.
count()
{
	counts=$(awk '
		!/^[ \t]*(not )?ok( |$)/ { next }
		/# [Ss][Kk][Ii][Pp]/ { skipped++; next }
		/^[ \t]*not/ { failed++; next }
		{ passed++ }
		END { print passed + 0, failed + 0, skipped + 0 }' "$1")
	read -r passed failed skipped <<-END
		$counts
	END
}

# list_failures LOG LINES RERUN: print each failed test of a log with up to LINES lines of its
# explanation, and the command that reruns it, which starts with RERUN.
list_failures()
{
	awk -v limit="$2" -v rerun="$3" '
		function finish()
		{
			if (is_shown)
				print "    rerun: " rerun (only == "" ? "" : " ONLY=" only)
			is_shown = 0
		}
		/^# test_[a-z0-9_]+$/ { finish(); program = $2 }
		/^[ \t]*ok( |$)/ { finish() }
		/^[ \t]*not ok( |$)/ {
			finish()
			is_shown = $0 !~ /# [Ss][Kk][Ii][Pp]/
			only = $4 ~ /\.md$/ ? $4 : program
			lines = 0
		}
		is_shown && match($0, /in test file [^ ]*, line [0-9]+/) {
			only = substr($0, RSTART + 13, RLENGTH - 13)
			sub(/, line /, ":", only)
		}
		is_shown && !/^(#[ \t]*ok|make.*:) / && lines++ < limit { print "    " $0 }
		END { finish() }' "$1"
}

# fail_stage REASON: add a failure that no test has reported, with the end of the log as its cause.
fail_stage()
{
	cause=$(grep -vE '^(ok|  [A-Z]+) ' "$log" | tail -n 25 | sed 's/^/# /')
	printf 'not ok - %s\n%s\n' "$1" "$cause" >>"$log"
	failed=1
}

# Prints the skipped tests of a stage: its name, the reason and the test, separated by tabs.
list_skipped()
{
	awk -v stage="$1" '/^[ \t]*(not )?ok / && match($0, / *# [Ss][Kk][Ii][Pp] */) {
		name = substr($0, 1, RSTART - 1)
		reason = substr($0, RSTART + RLENGTH)
		sub(/^[ \t]*(not )?ok [0-9]* ?(- )?/, "", name)
		print stage "\t" (reason == "" ? "no reason given" : reason) "\t" name
	}' "$2"
}

# stage NAME TARGET [VARIABLE=VALUE...]: run one stage, count its results, and set `seconds`.
stage()
{
	name=$1
	target=$2
	log=$logs/$(printf '%s' "$name" | tr -c 'A-Za-z0-9_.\n-' '-').log
	status=0
	start=$(date +%s)
	shift
	"$progress" "$name" "$log" timeout --foreground -k 30 "$limit" "${MAKE:-make}" \
		"-j$(nproc)" "$@" || status=$?
	seconds=$(($(date +%s) - start))
	if [ "$status" -eq 124 ] || [ "$status" -eq 137 ]; then
		echo "not ok - $name took longer than $limit s; what still runs:" >>"$log"
		ps -N --ppid 2 -o pid,etimes,stat,args --forest | cut -c 1-200 | tail -n 38 >>"$log"
	fi

	count "$log"
	if [ $((passed + failed + skipped)) -eq 0 ]; then
		case $status:$target in
		0:check-unit | 0:check-threads | 0:check-e2e* | 0:check-fuzz)
			fail_stage 'nothing ran'
			;;
		0:*) passed=1 ;;
		esac
	fi
	if [ "$status" -ne 0 ] && [ "$failed" -eq 0 ]; then
		fail_stage "$name ended with status $status"
	fi

	skipped_text=
	if [ "$skipped" -gt 0 ]; then
		skipped_text="$skipped skipped, "
		list_skipped "$name" "$log" >>"$logs/skipped"
	fi
	echo "$name: $passed passed, $failed failed, $skipped_text$seconds s"
	if [ "$failed" -gt 0 ]; then
		rerun="make $*"
		list_failures "$log" 60 "$rerun"
		{ echo "failed in $name:" && list_failures "$log" 20 "$rerun"; } >>"$logs/failed"
	fi
	passed_sum=$((passed_sum + passed))
	failed_sum=$((failed_sum + failed))
	skipped_sum=$((skipped_sum + skipped))
	seconds_sum=$((seconds_sum + seconds))
}

# Print one line for each reason to skip, the failed tests with their causes and the commands
# that rerun them, and finally `N passed, N failed`. Fail if a test has failed.
summarize()
{
	if [ -s "$logs/skipped" ]; then
		cut -f 2 "$logs/skipped" | LC_ALL=C sort | uniq -c | sed 's/^ *//; s/ / skipped: /'
		echo "the skipped tests are listed in $logs/skipped"
	fi
	# A CI system may show only the end of a long output.
	[ ! -f "$logs/failed" ] || head -n 120 "$logs/failed"
	echo "$passed_sum $failed_sum $skipped_sum $seconds_sum" >"$logs/totals"
	echo "all stages: $seconds_sum s, $skipped_sum skipped"
	echo "$passed_sum passed, $failed_sum failed"
	[ "$failed_sum" -eq 0 ]
}

mkdir -p "$logs"
trap 'exit 130' INT TERM
