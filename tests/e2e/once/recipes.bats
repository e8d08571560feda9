#!/usr/bin/env bats
# The short recipes of the guides: a cache, mirrors, a validated file, and a release's health.
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell

load ../../lib/common
load ../../lib/runbook

@test "recipes: the cache serves concurrent callers, and keeps no failure or crash" {
	local line callers=()

	line=$(doc_block run-once './fetch')' && echo "$rates"'
	echo 'echo half; exit 3' | install /dev/stdin fetch
	run -3 sh -c "$line"
	echo 'kill -9 $$' >fetch
	run -120 sh -c "$line"
	echo 'act fetch; echo 42' >fetch
	touch fetch.hold
	for caller in 1 2 3; do
		HOLDFAST_TRACE=1 sh -c "$line" >>values 2>"$caller.log" 3>&- &
		callers+=("$!")
		wait_until 60 test -s "$caller.log" -a -s fetch.held
	done
	rm fetch.hold
	for caller in "${callers[@]}"; do
		assert_job_status "$caller" 0
	done
	assert_file_is values $'42\n42\n42'
	effects_are fetch
	once forget rates
	assert_equal "$(sh -c "$line")" 42
	effects_are fetch fetch
}

@test "recipes: the next mirror replaces a download that has broken off" {
	local line port url

	line=$(doc_block wait-and-retry 'app.tar')
	port=$(free_port)
	url=http://127.0.0.1:$port
	mkdir files
	seq 10000 >files/app
	python3 "$HOLDFAST_SOURCE/tests/lib/servers/mirror_server.py" files "$port" >log 3>&- 4>&- &
	hbmon wait --interval 20ms "127.0.0.1:$port"
	echo old >app.tar
	first=$url/cut/app second=$url/404/app run -22 sh -c "$line"
	assert_file_is app.tar old
	first=$url/cut/app second=$url/good/app sh -c "$line"
	cmp app.tar files/app
}

@test "recipes: only a valid file replaces the old one" {
	local line

	line=$(doc_block wait-and-retry './validate new')
	echo old >app.conf
	echo 'echo checking; grep -q good "$1"' | install /dev/stdin validate
	echo 'echo bad' | install /dev/stdin generate
	run -1 sh -c "$line"
	echo 'echo good; exit 3' >generate
	run -3 sh -c "$line"
	assert_file_is app.conf old
	echo 'echo good' >generate
	sh -c "$line"
	assert_file_is app.conf good
}

@test "recipes: a release may start slowly, but is rolled back after one later failure" {
	local line port

	line=$(doc_block wait-and-retry './roll-back' |
		sed 's/wait /&--interval 10ms --check-timeout 1m /g')
	echo 'echo rolled-back >>effects' | install /dev/stdin roll-back
	port=$(free_port)
	python3 - "$port" 500 500 200 200 200 200 200 200 200 200 500 2>log 3>&- 4>&- <<-'END' &
		import http.server, sys
		statuses = map(int, sys.argv[2:])
		class Handler(http.server.BaseHTTPRequestHandler):
		    def do_GET(self):
		        self.send_response(next(statuses, 200))
		        self.end_headers()
		http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
	END
	url=http://127.0.0.1:$port/ sh -c "$line"
	effects_are
	url=http://127.0.0.1:$port/ sh -c "$line"
	effects_are rolled-back
}

@test "recipes: an exported function is a check" {
	local line

	line=$(grep -oP '`\Kexport -f ready[^`]*' "$HOLDFAST_SOURCE/docs/guide/wait-and-retry.md")
	run -0 bash -c "ready() { echo yes; }; $line"
	assert_output_has yes
}

@test "recipes: the timer's units are valid, and its service makes one backup a day" {
	local line

	needs_program systemd-analyze
	doc_block run-once 'Type=oneshot' |
		sed "s|^ExecStart=|&$HOLDFAST_BIN/|" >backup.service
	doc_block run-once 'OnCalendar=' >backup.timer
	run -0 systemd-analyze verify --man=no --recursive-errors=no ./backup.{service,timer}
	assert_output_is ''
	line=$(sed -n 's/^ExecStart=//p' backup.service)
	printf '#!/bin/sh\nact backup\n' | install /dev/stdin backup
	PATH=$PWD:$PATH
	# In this time zone, the day has just reached noon.
	export TZ=NOON$(($(date -u +%-H) - 12))
	touch backup.fail
	run -1 sh -c "$line"
	rm backup.fail
	sh -c "$line"
	sh -c "$line"
	effects_are backup
}
