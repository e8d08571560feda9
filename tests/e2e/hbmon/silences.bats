#!/usr/bin/env bats
# Silences in a real Alertmanager, which reminds of a firing alert several times a second.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon

# start_alertmanager: start it without silences.
start_alertmanager()
{
	prometheus-alertmanager --config.file=alertmanager.yml --storage.path="$(mktemp -d -p .)" \
		--web.listen-address="$address" --cluster.listen-address= \
		2>alertmanager.log 3>&- 4>&- &
	alertmanager=$!
	pids+=("$!")
	wait_until 60 curl -sf "http://$address/-/ready"
}

# start [OPTION...]: start Alertmanager and a monitor, and let the jobs a and b fail.
start()
{
	local port

	port=$(free_port)
	address=127.0.0.1:$(free_port)
	python3 "$HOLDFAST_SOURCE/tests/lib/servers/record_requests.py" "$port" \
		>>requests 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 test -e "$port.ready"
	cat >alertmanager.yml <<-END
		route: {receiver: r, group_by: [...], group_wait: 10ms, group_interval: 100ms,
		  repeat_interval: 100ms}
		receivers: [{name: r, webhook_configs: [{url: "http://127.0.0.1:$port/"}]}]
	END
	start_alertmanager
	add_job a
	add_job b
	printf '%s\n' '[receiver r]' 'type = alertmanager' 'url = http://127.0.0.1:1' \
		"url = http://$address/api/v2/alerts" 'header = X-Name: {{name}}' >>hbmon.conf
	watch --config hbmon.conf --flap-half-life 0 "$@"
	report a false
	report b false
	wait_until 60 has_alerts 'a:active b:active'
}

# report JOB COMMAND
report()
{
	hbmon run -n "$1" --to "$monitor" --spool . -- "$2" || :
}

# has_alerts 'NAME:STATE...'
has_alerts()
{
	assert_equal "$(curl -sf "http://$address/api/v2/alerts" |
		jq -r 'map(.labels.name + ":" + .status.state) | sort | join(" ")')" "$1"
}

# silences FILTER: apply a jq filter to the active silences, and fail if it yields false.
silences()
{
	curl -sf "http://$address/api/v2/silences" |
		jq -er "map(select(.status.state == \"active\")) | $1"
}

# notices NAME STATUS: print the number of Alertmanager's notifications.
notices()
{
	jq -r '.body | fromjson | .alerts[] | .labels.name + " " + .status' requests |
		grep -cx "$1 $2" || :
}

# has_notices NAME STATUS COUNT
has_notices()
{
	(($(notices "$1" "$2") >= $3))
}

@test "silences: ack stops reminders, but hides neither the recovery nor the next incident" {
	local before

	start
	hbmon ack -l "$monitor" a
	wait_until 60 has_alerts 'a:suppressed b:active'
	before=$(notices a firing)
	wait_until 60 has_notices b firing $(($(notices b firing) + 10))
	(($(notices a firing) <= before + 1)) # one may have been on its way
	assert_equal "$(notices a resolved)" 0
	hbmon ack -l "$monitor" b
	wait_until 60 has_alerts 'a:suppressed b:suppressed'
	report a true
	wait_until 60 has_notices a resolved 1
	report a false
	wait_until 60 has_alerts 'a:active b:suppressed'
	silences 'length == 1'
	assert_equal "$(grep -c 'cannot silence alerts: 127.0.0.1:1:' log)" 1
}

@test "silences: reminders resume after maintenance, without a recovery in between" {
	start
	hbmon set -l "$monitor" a maintenance=on
	wait_until 60 has_alerts 'a:suppressed b:active'
	hbmon set -l "$monitor" a maintenance=off
	wait_until 60 silences 'length == 0'
	wait_until 60 has_notices a firing $(($(notices a firing) + 2))
	assert_equal "$(notices a resolved)" 0
}

@test "silences: a silence is short, and is renewed even if Alertmanager has lost it" {
	local end

	start
	hbmon ack -l "$monitor" a
	wait_until 60 silences 'length == 1'
	end=$(silences '.[0].endsAt')
	(($(date -d "$end" +%s) <= $(date +%s) + 120))
	wait_until 90 silences "length == 1 and .[0].endsAt > \"$end\""
	kill -KILL "$alertmanager"
	wait "$alertmanager" || :
	start_alertmanager
	hbmon ack -l "$monitor" b
	wait_until 60 silences '.[0].matchers[0].value | split("|") | length == 2'
}

@test "silences: a reload keeps the silence, and a clean stop deletes it" {
	local id end

	start
	hbmon ack -l "$monitor" a
	wait_until 60 has_alerts 'a:suppressed b:active'
	id=$(silences '.[0].id') end=$(silences '.[0].endsAt')
	kill -HUP "$watcher"
	wait_until 60 silences "any(.endsAt > \"$end\")"
	silences "map(.id) == [\"$id\"]"
	report a true
	wait_until 60 has_notices a resolved 1
	hbmon ack -l "$monitor" b
	wait_until 60 has_alerts 'b:suppressed'
	kill "$watcher"
	wait "$watcher"
	silences 'length == 0'
}

# copy_silence FILTER: create a changed copy of the silence in the file `silence`, and print its ID.
copy_silence()
{
	jq "del(.id) | $1" silence | curl -sf -H 'Content-Type: application/json' -d @- \
		"http://$address/api/v2/silences" | jq -er .silenceID
}

@test "silences: a crashed monitor's silence hides no recovery, and a person's silence stays" {
	local id

	mkdir -m 700 state
	start --state state
	hbmon ack -l "$monitor" a
	hbmon ack -l "$monitor" b
	wait_until 60 has_alerts 'a:suppressed b:suppressed'
	kill -KILL "$watcher"
	wait "$watcher" || :
	silences '.[0]' >silence
	copy_silence '.comment = "x" * 20000 | .matchers[0].name = "other"' # makes the list long
	rm ready
	watch --config hbmon.conf --flap-half-life 0 --state state
	report a true
	wait_until 20 has_notices a resolved 1
	has_alerts b:suppressed
	id=$(copy_silence '.createdBy = "anna"')
	report b true
	wait_until 60 has_alerts ''
	wait_until 60 silences "map(select(.matchers[0].name == \"incident\").id) == [\"$id\"]"
}

# has_groups 'GROUP...': compare the groups of the alerts that fire for the job a.
has_groups()
{
	assert_equal "$(curl -sf "http://$address/api/v2/alerts" |
		jq -r 'map(.labels | select(.name == "a") | .group // "-") | join(" ")')" "$1"
}

@test "silences: new labels end the old alert, also after a restart or if they do not match" {
	mkdir -m 700 state
	start --state state
	sed -i 's/^\[job a\]/&\ngroup = one/' hbmon.conf
	echo 'groups = -,one,two' >>hbmon.conf
	kill -HUP "$watcher"
	wait_until 60 has_groups one
	wait_until 60 has_notices a resolved 1
	kill "$watcher"
	wait "$watcher"
	rm ready
	sed -i 's/^group = one/group = two/' hbmon.conf
	watch --config hbmon.conf --flap-half-life 0 --state state
	wait_until 60 has_groups two
	sed -i 's/^group = two/group = other/' hbmon.conf
	kill -HUP "$watcher"
	wait_until 60 has_groups ''
	sed -i 's/^group = other/group = one/' hbmon.conf
	kill -HUP "$watcher"
	wait_until 60 has_groups one
	report a true
	wait_until 60 has_alerts b:active
}
