#!/usr/bin/env bats
# The example in each verb's --help runs as printed, given the files and servers that it names.
# bats file_tags=slow,ci

load ../../lib/common

setup()
{
	setup_directory
}

# example TOOL VERB: print the commands at the end of the verb's help as one group.
example()
{
	"$1" "$2" --help | sed -n '/^Examples:$/,/^$/s/^  //p' >lines
	grep -qE "(^|[ (:])$1 " lines || fail "$1 $2 has no example"
	echo '$ { :'
	sed -e 's/^/> /' -e '/^> #/d' lines
}

# try_examples TOOL: read a script in which a line "@VERB..." stands for the examples of these
# verbs, and "&VERB" starts one in the background. Run it like a guide, in a network of its own.
try_examples()
{
	local line verb
	tee script | {
		echo '```console'
		while read -r line; do
			case $line in
			@*)
				for verb in ${line#@}; do
					example "$1" "$verb" && printf '> }\n...\n'
				done
				;;
			\&*) example "$1" "${line#&}" && echo '> } >>background.log 2>&1 &' ;;
			*) printf '$ %s\n...\n' "$line" ;;
			esac
		done
		echo '```'
	} >page.md
	for verb in $("$1" --dump-options | grep ^verb | cut -f 2); do
		grep -qE "^[@&](.* )?$verb( |\$)" script || fail "the example of $verb is not tried"
	done
	run "$HOLDFAST_SOURCE/dev/test/run-guide" --timeout 280 page.md
	[ "$status" -ne 75 ] || skip_denied 'a network namespace'
	assert_status 0
}

@test "examples: ckcheck" {
	try_examples ckcheck <<-'END'
		mkdir photos copy disk1 disk2 disk3
		seq 9999 | tee photos/a disk1/image >disk2/image
		tar -czf logs.tar.gz photos; SHA256=$(sha256sum <logs.tar.gz | cut -c 1-64)
		@sum check fetch diff test pipe update audit scrub status protect parity repair
	END
}

@test "examples: dcount" {
	try_examples dcount <<<'@incr decr get set cas next limit watch list reset del'
}

@test "examples: dlock" {
	try_examples dlock <<<'@run guard acquire renew release who list check break'
}

@test "examples: hashring" {
	try_examples hashring <<-'END'
		echo 'upstream cache { hash $uri consistent;' >nginx.conf
		echo 'server 10.0.0.1:80; server 10.0.0.2:80; }' >>nginx.conf
		@map grep split import node export explain stats lint tune plot dump
		cp ring.conf new.conf; hashring node --ring new.conf add 10.0.0.3:80
		@plan
	END
}

@test "examples: hbmon" {
	try_examples hbmon <<-'END'
		umask 022; echo '#!/bin/sh' | tee server >backup; chmod +x server backup
		(umask 077; openssl rand -hex 32 >hbmon.key)
		python3 -m http.server --bind 127.0.0.1 8080 >server.log 2>&1 &
		@wait until live probe key
		&watch
		hbmon until -- hbmon status
		@send run status
		hbmon send --name worker 127.0.0.1 -- false || :
		hbmon until -- grep 'worker is down' changes
		@ack set forget report
		printf '%s\n' '[receiver trial]' 'type = command' 'command = true' >hbmon.conf
		@test-alert
		&top
	END
}

@test "examples: lincheck" {
	try_examples lincheck <<-'END'
		printf '0\tinvoke\twrite\tx\t1\n0\tok\twrite\tx\n' >history.tsv
		@check
	END
}

@test "examples: once" {
	try_examples once <<-'END'
		echo '#!/bin/sh' >download; chmod +x download
		@try step run each status steps show list
		once release-2 -- once step approve --manual </dev/null >log 2>&1 &
		hbmon until -c 'once steps release-2 | grep approve'
		@mark forget gc
	END
}

@test "examples: paxosd" {
	try_examples paxosd <<-'END'
		&run
		hbmon until -- paxosctl put key value
	END
}

@test "examples: paxosctl" {
	needs_program redis-server
	try_examples paxosctl <<-'END'
		paxosd --dev 3 >members 2>paxosd.log &
		redis-server --appendonly yes --appendfsync always >redis.log &
		hbmon wait redis://localhost; hbmon until -- test -s members
		export HOLDFAST_STORE=$(cut -f 2 members | paste -s -d ,)
		paxosctl put web/size 1; dcount next --store local:old.db invoice
		@put get watch del txn decide elect lease health copy
		@failover-wait end-recovery accept-loss schema
		@status member move-leader alarm compact snapshot restore user role auth verify dump
		@bench check-history
	END
}

@test "examples: rpc" {
	try_examples rpc <<-'END'
		seq 3 >access.log; echo unix:rpc.sock >hosts.txt
		&serve
		hbmon until -- rpc ping unix:rpc.sock
		@call fleet list attach jobs ping stat drain
		wait; rpc serve -l unix:rpc.sock --state-dir state -m 'nap=sh nap' 2>log &
		echo 'kill -KILL $$' >nap; hbmon until -- rpc ping unix:rpc.sock
		job=$(rpc call --detach --no-input --id a unix:rpc.sock nap)
		! rpc attach unix:rpc.sock "$job"
		@resolve
		echo 'touch napping; exec hbmon until --wait 10m -- false' >nap
		job=$(rpc call --detach --no-input unix:rpc.sock nap); hbmon until -- rm napping
		@cancel
		echo true >nap
		@rerun
	END
}

@test "examples: tpc-coord" {
	try_examples tpc-coord <<-'END'
		mkdir www; echo new >new.html
		@run file-hook recover list outcome orphans check dump
		&serve
		hbmon until -c 'echo "site file:www" | tpc-coord begin --id release-19 -'
		@abort begin exec commit
		echo '#!/bin/sh' >hook
		echo 'case $1 in prepare) eval "$PREPARE" ;; rollback) ;;' >>hook
		echo 'commit) echo tpc-answer: heuristic-mixed ;;' >>hook
		echo '*) echo tpc-answer: unsupported; esac' >>hook
		chmod +x hook; echo 'mail exec:./hook' >plan
		! PREPARE='kill -KILL $PPID' tpc-coord run --id release-20 plan
		@resolve
		! tpc-coord run --id release-21 plan
		@forget
	END
}
