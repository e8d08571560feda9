#!/usr/bin/env bats
# Each common option of a program that users come from either works with the same meaning, or is
# refused with one line of advice.
# shellcheck disable=SC2016,SC2154 # the tables hold shell text; run sets variables

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db
	printf '%s\n' a b >list
}

# advises COMMAND OPERANDS: read rows of "OPTION,OPTION... | TEXT". With each option between COMMAND
# and OPERANDS, the call must be refused, run nothing, and have one hint, which contains TEXT.
advises()
{
	local options option text
	while IFS='|' read -r options text; do
		IFS=, read -ra options <<<"$options"
		for option in "${options[@]}"; do
			# shellcheck disable=SC2086 # split into words
			run_tool $1 $option $2 <list
			assert_status 64
			[[ $stderr == *$'\nhint: '*"${text# }"* ]] || fail "$option: $stderr"
			[[ $stderr != *'did you mean'* && $stderr != *'the options are'* ]] ||
				fail "$option: $stderr"
			[ "$(wc -l <<<"$stderr")" -eq 2 ] || fail "$option: $stderr"
			[ ! -e ran ]
		done
	done
}

@test "peers: options of GNU parallel that once each lacks" {
	advises 'once each' 'p -- touch ran' <<-'END'
		-j 0, -j0, -j+0, -j 50%, --jobs 200% | nproc
		--halt 2, --halt-on-error 1 | --max-failures 1
		--joblog log, --resume, --resume-failed, --retry-failed | repeat the call
		--timeout 5 | --time-limit
		-k, --keep-order, --group, -u, --ungroup, --lb, --line-buffer | printed whole
		--tag, --tagstring {} | --label
		--results out, --files | --output-dir
		--bar, --eta, --progress | by default
		--dryrun | --dry-run
		--colsep :, -C :, --link | whole line
		--header :, --skip-first-line | sed 1d
		-N 2, -N0, -X, -m, --xargs, --pipe, --pipepart, --block 1M | one item
		-S web1, --sshlogin web1, --slf hosts, --nonall, --onall | each host
		--env f, --wd ., --workdir . | inherits
		--load 80%, --memfree 1G, --nice 10 | only -j
		--shuf | shuf
		--plus | {.}
		--will-cite, --no-notice, --gnu, --quote | omit
	END
}

@test "peers: options of xargs that once each lacks" {
	advises 'once each' 'p -- touch ran' <<-'END'
		-P 4, -P4, --max-procs=4 | -j 4
		-I {}, -I%, -i, --replace={} | replaces {}
		-n 1, -n1, --max-args=2, -L 1, -l, --max-lines=1, -s 999, -x | one item
		-r, --no-run-if-empty, -r0 | empty list
		--null | -0
		-d :, --delimiter=: | tr
		-a list, --arg-file=list | <FILE
		-t, --verbose, -p, --interactive | --dry-run
	END
}

@test "peers: options of GNU parallel and xargs that work in once each" {
	# Each item waits for the other.
	once each -j2 p -c 'touch "$1"; hbmon until --interval 0.01 -- test -e a -a -e b' <list
	once each --jobs=2 q -- true <list
	assert_equal "$(printf 'a\nb\0' | once each -0 r -- printf '<%s>')" $'<a\nb>'
	assert_equal "$(once each --dry-run s -- rm <list)" $'rm a\nrm b'
	[ -e a ]
	assert_equal "$(echo d/a.gz | once each t -- echo {} '{.}' '{/}' '{//}' '{/.}')" \
		'd/a.gz d/a a.gz d a'
	once each --retries 1 --retry-delay 1ms u -c '[ "$ONCE_ATTEMPT" = 2 ]' <list
}

@test "peers: options of flock that dlock lacks" {
	advises dlock 'name -- touch ran' <<-'END'
		-s | --shared
		-e | exclusive
		--nonblocking | --no-wait
		--timeout 5 | --wait
		-u, --unlock | dlock release
		-o, --close | --leftovers leave
		-F, --no-fork | renew
		--verbose | HOLDFAST_TRACE
	END
}

@test "peers: options of flock that work in dlock" {
	for option in -n --nb --nonblock '-w 0' '--wait 0.01' -xn '--exclusive -n'; do
		# shellcheck disable=SC2086 # split into words
		run -9 dlock name -- dlock $option -E 9 name -- touch ran
	done
	run -9 dlock name -- dlock -n --conflict-exit-code 9 name -- touch ran
	[ ! -e ran ]
	assert_equal "$(dlock --shared name -- dlock --shared -n name -c 'echo a b')" 'a b'
	assert_equal "$(dlock name --command 'echo a b')" 'a b'
}

@test "peers: options of timeout and of curl's retries that once lacks" {
	for verb in 'try --retries 1' 'run key'; do
		advises "once $verb" '-- touch ran' <<-'END'
			-k 5, --kill-after=5, --signal=KILL | SIGKILL
			--preserve-status, --foreground | SIGKILL
			--timeout 5, -m 5, --max-time 5, --connect-timeout 5 | --time-limit
			--retry 3 | --retries N
			--retry-all-errors, --retry-connrefused | every failure
			--retry-max-time 60 | --retry-max-delay
		END
	done
	advises 'once try' '-- touch ran' <<<'-s KILL | another signal'
	advises dlock 'name -- touch ran' <<<'--max-time 5 | timeout 60'
}

@test "peers: options of curl's retries that a download and a wait lack" {
	advises 'ckcheck fetch' 'SUMS source' <<-'END'
		--retry 3, --retry-delay 1, --retry-connrefused, --retry-all-errors | by itself
		-fsSL, --fail, --silent, --show-error, --location | by itself
		-m 5, --max-time 5, --retry-max-time 5, --connect-timeout 5 | timeout 60
	END
	advises 'hbmon wait' 'unix:socket -- touch ran' <<-'END'
		--retry 3, --retry-max-time 5, --retry-connrefused, --retry-all-errors | --wait
		--retry-delay 1 | --interval
		-m 5, --max-time 5, --connect-timeout 5 | --check-timeout
		-k, --insecure | --tls-ca
	END
}

@test "peers: options of wait-for-it, wait-on and wait4x that hbmon wait lacks" {
	advises 'hbmon wait' 'unix:socket -- touch ran' <<-'END'
		-h db, --host=db, -p 5432, --port=5432 | tcp://HOST:PORT
		-s, --strict | omit
		-q, --quiet | 2>/dev/null
		-t 60000, --timeout 60000 | -t 5m
		-i 500, --backoff-policy exponential | --interval 500ms
		--window 750 | --rise
		-r, --reverse, -v, --invert-check | hbmon until
		--httpTimeout 500, --tcpTimeout 500, --connection-timeout 5s | --check-timeout
		--expect-status-code 200, --status-codes 200 | --http-status
		--expect-body-regex ok, --expect-body-json ok | --body-match
		--expect-header a | curl
		-H a:b, --request-header a:b, --request-body a | --header
		--no-redirect | --redirects 0
		--insecure-skip-tls-verify, --ca-file a, --cert-file a, --key-file a | --tls-ca
		-c file, --config file | --header-file
		--log, --no-color | omit
		--verbose | HOLDFAST_TRACE
	END
	advises 'hbmon wait' 'unix:socket -- touch ran' <<<'-d 1000, --delay 1000 | sleep'
	advises hbmon db:5432 <<<'tcp, http, postgresql, mysql, redis | hbmon wait tcp://'
}

@test "peers: options of wait-for-it and wait4x that work in hbmon wait" {
	for option in '-t 1' --timeout=1 '--timeout 1s --interval 500ms'; do
		# shellcheck disable=SC2086 # split into words
		run -1 hbmon wait $option unix:socket -- touch ran
		assert_output_has 'after 1s'
	done
	[ ! -e ran ]
}

@test "peers: options of runitor that hbmon run lacks" {
	advises 'hbmon run' '-- touch ran' <<-'END'
		-uuid 1, -uuid=1, -slug a, -ping-key a, -api-url a, -create | --to https://
		-api-retries 5, -api-timeout 5s | 30 seconds
		-every 1h | cron
		-no-output-in-ping, -ping-body-limit 100 | --send-output
		-no-start-ping, -no-run-id | omit
		-quiet, -silent | >/dev/null
	END
}

@test "peers: options of sha256sum that ckcheck lacks" {
	advises ckcheck list <<-'END'
		-b, --binary, -t, --text | ckcheck sum
		-cw | ckcheck check
		-c -w, --check --warn | --lenient
	END
	advises 'ckcheck sum' list <<<'-b, --binary, -t, --text | byte for byte'
}

@test "peers: options of sha256sum that work in ckcheck" {
	for option in --tag -z --zero; do
		cmp <(sha256sum $option list) <(ckcheck sum $option list)
	done
	touch gone
	sha256sum list gone >SUMS
	for options in '-c --quiet' '--quiet --check' '--status -c' '--strict --quiet -c'; do
		# shellcheck disable=SC2086 # split into words
		run -0 ckcheck $options SUMS
		assert_output_is ''
	done
	rm gone
	run -1 ckcheck -c SUMS
	ckcheck --ignore-missing -c SUMS
}
