#!/usr/bin/env bats
# hbmon live and hbmon wait: names, verdicts, the controller and its processes.
# shellcheck disable=SC2016 # inner shells expand the scripts

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon
load ../../lib/probes
load ../../lib/tls

FAST=(--interval 10ms --timeout 60s)
WAIT=(--interval 0.01 --check-timeout 60)
FILES=("${FAST[@]}" --probe 'exec:test -e {}')

# start COMMAND...: run it in the background as $job, with its output in the files out and err.
start()
{
	"$@" >out 2>err 3>&- 4>&- &
	job=$!
	pids+=("$job")
}

# has_exited FILE: succeed if the process whose ID is in FILE has exited.
has_exited()
{
	! grep -qs '^State:.[^Z]' "/proc/$(<"$1")/status"
}

@test "hbmon live: prints the live names in the given order, and why others are missing" {
	touch a c
	run -0 --separate-stderr hbmon live "${FILES[@]}" c b a c
	assert_output_is $'c\na'
	assert_stderr_is 'hbmon: b is not live: exit status 1'
	run -0 hbmon live "${FILES[@]}" - <<<$'a\r\n\n c'
	assert_output_is $'a\nc'
	run -1 --separate-stderr hbmon live "${FILES[@]}" b
	assert_output_is ''
}

@test "hbmon live: a name is dropped only after --fall failures" {
	local third='exec:echo >>{}; [ $(wc -l <{}) = 3 ]'

	run -0 hbmon live "${FAST[@]}" --probe "$third" a
	run -1 hbmon live "${FAST[@]}" --fall 2 --probe "$third" b
	has_lines 2 b
}

@test "hbmon live: a bad name, template or option is refused before any check" {
	local probe=(--probe 'exec:touch checked {}')

	for name in '$(id)' 'a b' 'a;b' 'web*' 'web[12]' 'web{1..3}' '' -; do
		run -64 hbmon live "${probe[@]}" good "$name"
	done
	run -65 hbmon live "${probe[@]}" - <<<$'good\n-f'
	assert_output_has 'line 2'
	run -65 hbmon live "${probe[@]}" - </dev/null
	run -65 hbmon live "${probe[@]}" - < <(seq 65537)
	run -64 hbmon live --probe '{}' exec:true
	run -64 hbmon live 'exec:>checked'
	run -64 hbmon live --probe 'exec:touch checked' a b
	run -64 hbmon live --probe 'tcp://{}' 127.0.0.1:1 127.0.0.1
	run -64 hbmon live tcp://127.0.0.1:1 db
	run -64 hbmon live "${probe[@]}" -l "$monitor" a
	run -64 hbmon live --body-match ok a
	run -64 hbmon live "${probe[@]}" --every 1s a
	run -64 hbmon live "${probe[@]}" a --
	run -64 hbmon live "${probe[@]}" -- true
	run -64 hbmon wait "${probe[@]}" a --
	[ ! -e checked ]
}

@test "hbmon live: a name has brackets only around an IPv6 address" {
	for name in 'web[1-3]:80' '[a:b]' 'web[::1]' '[::1' 'a:1]' '[::1]:[12]' '[::1%[a]'; do
		run -64 hbmon live "${FAST[@]}" --probe 'exec:: {}' "$name"
	done
	hbmon wait "${WAIT[@]}" --probe 'exec:: {}' '[::1]' 'me@[::1]:22' '[fe80::1%eth0]:80'
}

@test "hbmon live: the shell never expands a name to that of a file" {
	touch ./-rf 1 1:80
	for name in '[::1]' '[::1]:80' '[fe80::1%br-lan.7]:80'; do
		hbmon live "${FAST[@]}" --probe "exec:echo {} '{}' \"{}\" >seen" "$name"
		assert_equal "$(<seen)" "$name $name $name"
	done
	for name in '[::1%-]rf' '[::1%-]' '[::1%+-.]' '[::1%ab-c-d]' '[::1]rf'; do
		run -64 hbmon live "${FAST[@]}" --probe 'exec:: {}' "$name"
	done
}

@test "hbmon wait: -t and --timeout limit the whole wait, and refuse likely milliseconds" {
	for option in -t --timeout; do
		run -1 hbmon wait "$option" 0.05 --check-timeout 1h --probe exec:false a
		assert_output_has 'after 50ms'
		for time in 3600 2h 30000ms; do
			hbmon wait "${WAIT[@]}" "$option" "$time" --probe exec:true a
		done
		for time in 3601 3600.5 30000; do
			run -64 hbmon wait "$option" "$time" --probe exec:true a
			assert_output_has 'needs a unit'
		done
		run -64 hbmon wait "$option" 5 --wait 6 --probe exec:true a
	done
	hbmon wait "${WAIT[@]}" --wait 30000 --probe exec:true a
}

@test "hbmon wait: -t 0 waits without limit, as in wait-for-it" {
	hbmon wait -t 0 --interval 10ms --probe 'exec:echo >>checks; test -e go' a 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 sh -c 'test "$(wc -l <checks)" -ge 3'
	touch go
	wait "$!"
	run -64 hbmon wait -w 0 --probe exec:true a
}

@test "hbmon wait: HOST:PORT is a TCP port, unless an option selects a monitor" {
	run -1 hbmon wait -w 50ms "$monitor" -- touch ran
	assert_output_has "tcp://$monitor is not live"
	watch --detect 5m
	hbmon wait "${WAIT[@]}" "$monitor" "tcp://$monitor"
	hbmon wait "${WAIT[@]}" - <<<"$monitor"
	run -1 hbmon wait -w 50ms -l "$monitor" "$monitor"
	run -64 hbmon wait "$monitor" touch ran
	assert_output_has 'put -- before a command'
	run -64 hbmon wait web "$monitor"
	run -64 hbmon live "tcp://$monitor" "$monitor"
	[ ! -e ran ]
}

@test "hbmon wait: refuses a broken HOST:PORT at once, but not other names with a colon" {
	for name in :5432 : db: db:0 db:99999 db:80/health '[::1]:' '[::1]:99999'; do
		run -64 hbmon wait -w 50ms "$name"
		assert_output_has 'not a valid HOST:PORT'
		run -1 hbmon wait -w 10ms -l "$monitor" "$name"
	done
	run -64 hbmon wait -w 50ms db:5432 :6379
	assert_output_has 'not a valid HOST:PORT'
	run -65 hbmon wait -w 50ms - <<<db:
	run -64 hbmon wait -w 50ms ''
	run -64 hbmon wait -w 50ms 'db 5432'
	run -1 hbmon wait -w 10ms db:primary job:2nd web:eu:1 team/web:1 fe80::1 '[::1]'
}

@test "hbmon wait: refuses a HOST:PORT that the default monitor knows as a name" {
	unshare -n ip link set lo up || skip_denied 'network namespaces'
	printf '%s\n' '[sender 127.0.0.1:7788]' >hbmon.conf
	mkfifo ready
	start unshare -n sh -c 'ip link set lo up &&
		exec hbmon watch --config hbmon.conf --ready-fd 9 9>ready'
	read -r _ <ready
	inside=(nsenter -n -t "$job")
	run -64 "${inside[@]}" hbmon wait -w 50ms 127.0.0.1:7788
	assert_output_has 'write tcp://127.0.0.1:7788'
	"${inside[@]}" hbmon wait "${WAIT[@]}" tcp://127.0.0.1:7788 localhost:7788
}

@test "hbmon wait: the hint for an ambiguous HOST:PORT names the monitor of HBMON_CONTROL" {
	printf '%s\n' '[sender db:5432]' >hbmon.conf
	start hbmon watch --config hbmon.conf --listen "$monitor" --control "$PWD/control"
	hbmon until --interval 10ms -- hbmon status --control "$PWD/control"
	HBMON_CONTROL=$PWD/control run -64 hbmon wait -w 50ms db:5432
	assert_output_has "add --control $PWD/control"
}

@test "hbmon wait: exec: is offered only where it is accepted" {
	run -64 hbmon wait amqp://db/app
	[[ $output != *' exec:'* ]]
	assert_output_has "--probe 'exec:COMMAND'"
	run -3 hbmon probe --once amqp://db/app
	assert_output_has ' or exec:COMMAND'
}

# bats test_tags=slow,ci
@test "hbmon live: a redirect to another host name fails, unless --redirects is given" {
	local other

	serve others
	other=$port
	serve requests
	hbmon live "${FAST[@]}" "$url/redirect/302?http://127.0.0.1:$other/"
	set -- "${FAST[@]}" "$url/redirect/302?/redirect/302?http://localhost:$other/away"
	run -1 hbmon live "$@"
	assert_output_has 'redirected to localhost, which is another host'
	start hbmon wait -w 5m "${WAIT[@]}" "${@: -1}"
	wait_until 60 grep -q 'localhost, which is another host' err
	run -1 grep away others
	hbmon live --redirects 2 "$@"
	hbmon probe --once "$@"
}

@test "hbmon live: a private CA applies after a redirect, and beside names without TLS" {
	local secure live=(hbmon live "${FAST[@]}" --fall 1)

	make_ca ca
	make_certificate ca server server
	make_certificate ca me me
	cat me.key >>me.pem
	chmod 600 me.pem
	serve secure server ca
	secure=$url
	serve plain
	set -- "$url/redirect/301?$secure/"
	run -1 "${live[@]}" "$@"
	"${live[@]}" --tls-ca ca.pem "$@"
	HOLDFAST_TLS_CA=ca.pem HOLDFAST_TLS_CERT=me.pem "${live[@]}" "$@"
	run -1 grep client=me secure
	HOLDFAST_TLS_CA=missing "${live[@]}" "$url"
	HOLDFAST_TLS_CA=missing run ! "${live[@]}" "$@"
	assert_output_has 'missing: no such file'
	hbmon wait "${WAIT[@]}" -w 1m --tls-ca ca.pem --tls-cert me.pem "tcp://127.0.0.1:$port" \
		"$secure"
	grep client=me secure
	run -64 "${live[@]}" --tls-ca ca.pem "tcp://127.0.0.1:$port"
	for option in --tls-cert=me.pem --header=A:b --header-file=me.key --body=a \
		--body-file=me.key; do
		run -64 "${live[@]}" --tls-ca ca.pem "$option" "$url/secret" "$secure"
		assert_output_has 'require an https:// URL'
	done
	run -64 "${live[@]}" --tls-ca ca.pem "http://a:b@127.0.0.1:$port/secret"
	run -1 grep secret plain
}

@test "hbmon live: a command that no name can run gives no verdict" {
	run -69 hbmon live "${FAST[@]}" --probe 'exec:no-such-program {}' a b -- touch ran
	assert_output_has no-such-program
	[ ! -e ran ]
	run -0 --separate-stderr hbmon live "${FAST[@]}" --probe 'exec:exit {}' 127 0
	assert_output_is 0
}

@test "hbmon live: the secrets of a URL are not logged" {
	run -1 hbmon live "${FAST[@]}" "http://user:secret@$monitor/health?token=secret"
	assert_output_has "$monitor/health is not live: connection refused"
	[[ $output != *secret* ]]
}

@test "hbmon live: a shortage of descriptors drops no name" {
	run -0 prlimit --nofile=32 hbmon live "${FAST[@]}" --fall 1 --probe 'exec:: {}' {1..100}
	assert_output_is "$(seq 100)"
}

# bats test_tags=slow,ci
@test "hbmon wait: says what it is waiting for, until all names are live" {
	touch a
	start hbmon wait "${WAIT[@]}" --probe 'exec:test -e {}' -w 5m a b
	wait_until 60 test -s err
	touch b
	assert_job_status "$job" 0
	assert_file_is err 'hbmon: waiting for b: exit status 1'
	run -0 hbmon wait "${WAIT[@]}" --rise 3 --probe 'exec:echo >>{}' count
	has_lines 3 count
}

@test "hbmon wait: names that are never live together reach the deadline" {
	touch a
	run -1 hbmon wait "${WAIT[@]}" -w 300ms --probe 'exec:rm {} || ! touch {}' a b
	assert_output_has 'is not live after 300ms'
	run -1 hbmon wait --check-timeout 1h -w 100ms --probe 'exec:tail -f /dev/null' a
}

# bats test_tags=slow,ci
@test "hbmon wait: suggests tcp:// at once, and waits for a port and for a monitor" {
	start hbmon wait -l "$monitor" -w 5m db:5432
	wait_until 60 grep -q 'hint: .*tcp://db:5432' err
	kill "$job"
	assert_job_status "$job" 143
	rm err
	start hbmon wait -l "$monitor" --interval 10ms -w 5m web
	wait_until 60 test -s err
	watch --detect 5m
	hbmon wait "tcp://$monitor"
	send web
	assert_job_status "$job" 0
}

@test "hbmon live: takes a monitor's verdicts on the given names, also in maintenance" {
	watch --detect 5m
	for name in stranger a b; do
		send "$name"
	done
	hbmon wait -l "$monitor" --interval 10ms stranger a b
	kill -KILL "$sender"
	wait_until 60 has b down gone
	hbmon set -l "$monitor" '*' maintenance=on
	run -0 --separate-stderr hbmon live -l "$monitor" a b
	assert_output_is a
	assert_stderr_has 'b is not live: its state is down'
}

@test "hbmon live: an unknown or pending name, or a stalled monitor, blocks the list" {
	add_job backup
	watch --detect 5m --config hbmon.conf
	send a
	hbmon wait -l "$monitor" --interval 10ms a
	for name in typo backup; do
		run -69 --separate-stderr hbmon live -l "$monitor" -t 100ms a "$name" -- touch ran
	done
	kill -STOP "$watcher"
	run -69 hbmon live -l "$monitor" -t 100ms a -- touch ran
	kill -CONT "$watcher"
	[ ! -e ran ]
}

@test "hbmon: a monitor that dies during a request is unavailable" {
	start perl -MIO::Socket::UNIX -e '$s = IO::Socket::UNIX->new(Local => "sock", Listen => 1);
		print STDERR "ready\n"; $s->accept'
	wait_until 60 test -s err
	run -69 hbmon status --control sock
}

@test "hbmon live: a controller runs its command for each change, and logs only changes" {
	touch a b
	start hbmon live "${FILES[@]}" --every 1h a b -- sh -c 'echo list: $(cat)'
	wait_until 60 has_lines 1 out
	[ ! -s err ]
	rm a
	wait_until 60 has_lines 2 out
	rm b
	wait_until 60 has_lines 3 out
	touch a
	wait_until 60 has_lines 4 out
	wait_until 60 sh -c '! pgrep -P "$0" -f "^sh .*list:"' "$job"
	kill "$job"
	assert_job_status "$job" 0
	assert_file_is out $'list: a b\nlist: b\nlist:\nlist: a'
	assert_equal "$(cut -d : -f 2 err)" $' a is not live\n b is not live\n a is live'
}

@test "hbmon live: a controller repeats a success, and gives up after --retries" {
	touch a
	run -7 hbmon live "${FILES[@]}" --every 10ms --retries 2 a -- \
		sh -c 'cat >/dev/null; cat /dev/stdin >>runs; [ $(wc -l <runs) -le 2 ] || exit 7'
	has_lines 5 runs
	run -127 hbmon live "${FILES[@]}" a -- ./missing
	run -126 hbmon live "${FILES[@]}" a -- ./a
}

@test "hbmon live: a stopped or killed controller leaves only its command's daemons" {
	touch a
	for signal in TERM:9 HUP:129 KILL:137; do
		start hbmon live "${FILES[@]}" a -- sh -c 'trap "exit 9" TERM
			(setsid tail -f /dev/null & echo $! >daemon)
			tail -f /dev/null & echo $! >child; wait'
		wait_until 60 test -s child
		kill "-${signal%:*}" "$job"
		assert_job_status "$job" "${signal#*:}"
		wait_until 60 has_exited child
		run -1 has_exited daemon
		kill "$(<daemon)"
		rm child
	done
}

@test "hbmon live: no check outlives it" {
	for signal in TERM:143 KILL:137; do
		start hbmon live -t 1h --probe 'exec:tail -f /dev/null & echo $! >{}; wait' child
		wait_until 60 test -s child
		kill "-${signal%:*}" "$job"
		assert_job_status "$job" "${signal#*:}"
		wait_until 60 has_exited child
		rm child
	done
}

@test "hbmon live: a controller that gives up releases its lock" {
	export HOLDFAST_STORE=local:$PWD/store
	touch a
	run -1 dlock recover -- hbmon live "${FILES[@]}" --retries 0 a -- false
	dlock -n recover -- true
}

@test "hbmon live: a name with a blackhole route is dropped" {
	needs_program ip
	unshare -n true 2>/dev/null || skip_denied namespaces
	run -1 unshare -n sh -c 'ip link set lo up && ip route add blackhole 192.0.2.1 &&
		hbmon live --fall 1 tcp://192.0.2.1:80'
	assert_output_has 'is not live: no route to host'
}

@test "hbmon live: a name with a prohibit route is dropped" {
	needs_program ip
	unshare -n true 2>/dev/null || skip_denied namespaces
	run -1 unshare -n sh -c 'ip link set lo up && ip route add prohibit 192.0.2.1 &&
		hbmon live --fall 1 tcp://192.0.2.1:80 http://192.0.2.1/'
	assert_output_has 'is not live: permission denied'
}

@test "hbmon live: a forbidden connection drops a name, but a forbidden socket gives no verdict" {
	needs_strace
	set -- hbmon live --fall 1
	run -1 strace -o trace -e inject=connect:error=EPERM "$@" "tcp://$monitor"
	assert_output_has 'is not live: operation not permitted'
	run -69 strace -o trace -e inject=socket:error=EPERM "$@" "tcp://$monitor"
	run -69 strace -o trace -e inject=socket:error=EPERM "$@" icmp://127.0.0.1
}

@test "hbmon live: Ctrl-C reaches a command that has its own process group" {
	touch a
	echo 'echo $PPID >parent; echo $$ >child; exec tail -f /dev/null' >hang
	{ wait_until 60 test -s child && wait_until 60 timeout_is_ready "$(<parent)" &&
		printf '\3' && wait_until 30 has_exited child &&
		touch interrupted || kill "$(<child)"; } |
		script -qc 'exec hbmon live -t 1m --probe exec:true a -- timeout 1h sh hang' log
	[ -e interrupted ]
}

# bats test_tags=slow,ci
@test "hbmon wait: a deadline during a round does not blame the live names" {
	run -1 hbmon wait "${WAIT[@]}" -w 10s \
		--probe 'exec:mkdir {} || tail -f /dev/null; test {} = a' a b
	assert_output_has 'b is not live'
	[[ $output != *'a is not live'* ]]
}
