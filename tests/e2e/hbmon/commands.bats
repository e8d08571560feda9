#!/usr/bin/env bats
# What hbmon run and send promise to the commands that they wrap.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids
# shellcheck disable=SC2016 # expanded by the command

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon

# interrupt SIGNAL process|group STATUS WRAPPER...: run a command under WRAPPER that sends SIGNAL to
# the wrapper or to its whole process group, and exits with STATUS when it gets the signal itself.
interrupt()
{
	local sign=''

	[ "$2" = process ] || sign=-
	env --default-signal setsid sh -c 'echo $$ >wrapper; exec "$@"' sh "${@:4}" -- sh -c "
		tail -f /dev/null &
		trap 'kill -KILL \$! 2>/dev/null; exit $3' $1
		kill -s $1 -- $sign\$(cat wrapper)
		wait" 3>&- 4>&- &
	wait "$!"
}

@test "commands: run does not report a command that was interrupted as a success" {
	local job=(hbmon run -n backup --to "$monitor" --spool .) signal target code state

	add_job backup
	watch --config hbmon.conf
	for signal in TERM INT HUP QUIT; do
		code=$((128 + $(kill -l "$signal")))
		for target in process group; do
			run "-$code" interrupt "$signal" "$target" 0 "${job[@]}"
			state=$(hbmon status -l "$monitor" backup | cut -f 2,3)
			[ "$state" = "down	exit:$code" ]
		done
	done
	run -3 interrupt TERM process 3 "${job[@]}"
	run ! has backup up heard
}

@test "commands: run does not report a command that survives Ctrl-C as a success" {
	add_job backup
	watch --config hbmon.conf
	echo 'tail -f /dev/null & trap "kill -KILL $!; exit 0" INT; touch started; wait' >job
	{ wait_until 60 test -e started && printf '\003'; } |
		env --default-signal script -qec \
			"exec hbmon run -n backup --to $monitor --spool . -- sh job" /dev/null || :
	wait_until 20 has backup down exit:130
}

@test "commands: send returns the status of a command that it has forwarded a signal to" {
	watch
	for signal in TERM INT HUP QUIT; do
		run -0 interrupt "$signal" process 0 hbmon send -n web "$monitor"
	done
}

# runs_despite WARNING WRAPPER...: assert that the wrapper warns, and still runs a command.
runs_despite()
{
	run_tool "${@:2}" -- sh -c 'echo ran; exit 3'
	assert_status 3
	assert_output_is ran
	assert_stderr_has 'hbmon: warning: '
	assert_stderr_has "$1"
}

@test "commands: run and send start the command despite an unusable key, name or address" {
	make_key master
	hbmon key -k master web >web.key
	install -m 644 web.key open.key
	while IFS='|' read -r warning to options; do
		read -r -a options <<<"$options"
		runs_despite "$warning" hbmon run "${options[@]}" --to "$to" --spool . --retry-for 0
		runs_despite "$warning" hbmon send "${options[@]}" "$to"
	done <<-END
		(mode 0644)|$monitor|-k open.key
		none.key: no such file|$monitor|-k none.key
		not a sender key|$monitor|-k master
		the key belongs to web|$monitor|-k web.key -n db
		the name must be|$monitor|--name=
		invalid address|mon1:x|-n web
		invalid address|7788|-n web
		invalid address||-n web
		requires --key-file|10.255.255.1:7788|-n web
		more than 16 monitors|$(seq -s , -f "127.0.0.%g:${monitor#*:}" 17)|-n web
	END
	runs_despite 'start with a dot' hbmon run -n .a --to "$monitor"
	runs_despite '--spool: ' hbmon run -n web --to "$monitor" --spool /dev/null/spool
	run -127 hbmon run -k none.key --to "$monitor" -- ./none
	run -143 interrupt TERM process 0 hbmon run -k none.key --to "$monitor"
	run -64 hbmon run -- touch ran
	run -64 hbmon run web touch ran
	run -64 hbmon run -n web touch
	run -64 hbmon run -n web other -- touch ran
	run -64 hbmon run web --
	run -64 hbmon send -n web -- echo touch ran
	run -64 hbmon send -n web echo touch ran
	[ ! -e ran ]
}

@test "commands: run NAME takes its monitors and its key from the configuration" {
	export XDG_CONFIG_HOME=$PWD/config
	mkdir -p config/holdfast
	make_key master
	(umask 077 && hbmon key -k master backup >config/holdfast/backup.key)
	add_job backup
	watch --config hbmon.conf -k master
	set -- hbmon run backup --spool . --retry-for 0
	runs_despite 'the job is not monitored: no monitor is configured' "$@"
	echo 'monitr = x' >config/holdfast.conf
	runs_despite 'monitr: unknown setting' "$@"
	echo 'monitor =' >config/holdfast.conf
	runs_despite 'monitor in holdfast.conf' "$@"
	once -s "local:$PWD/store.db" job -- true # a bad monitor stops no other tool
	printf 'monitor = localhost:%s, %s\r\n' "${monitor#*:}" "$monitor" >config/holdfast.conf
	run -4 "$@" -- sh -c 'exit 4'
	assert_output_is ''
	wait_until 60 has backup down exit:4
	chmod 644 config/holdfast/backup.key
	runs_despite 'backup.key' "$@"
	rm config/holdfast/backup.key
	runs_despite "found no backup.key in $PWD/config/holdfast or /etc/holdfast" "$@"
	make_key other
	(umask 077 && hbmon key -k other backup >config/holdfast/backup.key)
	runs_despite 'keys do not match' "$@"
}

@test "commands: the address of a monitor has the default port" {
	unshare -rn true 2>/dev/null || skip_denied namespaces
	add_job backup
	cat >script <<-'END'
		ip link set lo up
		hbmon watch --config hbmon.conf --state . --control socket >events &
		trap 'kill $!' EXIT
		hbmon until -- hbmon status --control socket
		hbmon run backup --to 127.0.0.1 --spool . --retry-for 0 -- sh -c 'exit 3'
		hbmon send -n web localhost -- hbmon until -- grep web events
	END
	unshare -rn bash script
	has backup down exit:3
	has web up heard
}

@test "commands: an invalid address does not keep reports from the other monitors" {
	add_job backup
	watch --config hbmon.conf
	runs_despite 'a:x: invalid address' hbmon run -n backup --to "a:x,$monitor" --spool .
	wait_until 20 has backup down exit:3
	hbmon send -n web "a:x,$monitor" -- tail -f /dev/null 3>&- 4>&- &
	wait_until 60 has web up heard
}

@test "commands: send passes readiness on to systemd even if its key is unusable" {
	watch
	hbmon send -n outer --sd-notify "$monitor" -- \
		hbmon send -k none.key --sd-notify "$monitor" -- \
		hbmon watch -l 127.0.0.1:0 >/dev/null 2>&1 3>&- 4>&- &
	wait_until 20 has outer up heard
}

@test "commands: without a key, run and send refuse a name with a non-loopback address" {
	local refusal='a non-loopback monitor requires --key-file or --insecure'

	compile_preload listed_names
	set -- env ADDRESSES=224.0.0.1 "LD_PRELOAD=$PWD/listed_names.so" hbmon
	"$@" send -n web monitor.test:7788 2>sent 3>&- 4>&- &
	wait_until 60 grep -q -e "$refusal" sent
	runs_despite "$refusal" "$@" run -n web --to monitor.test:7788 --spool . --retry-for 0
}

@test "commands: run and send answer only a monitor that has their key" {
	make_key master
	hbmon key -k master web >web.key
	set -- python3 "$HOLDFAST_SOURCE/tests/lib/servers/forging_monitor.py" web.key hbmon
	assert_equal "$("$@" send -k web.key {} -- tail -f /dev/null)" genuine
	assert_equal "$("$@" run -k web.key --to {} --spool . --retry-for 0 -- \
		tail -f /dev/null)" genuine
}
