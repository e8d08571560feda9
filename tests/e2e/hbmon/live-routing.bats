#!/usr/bin/env bats
# hbmon live keeps an nginx balancer on the live backends. Real requests judge the runs that exit 0.
# bats file_tags=slow

load ../../lib/common
load ../../lib/hosts
load ../../lib/web_hosts

WEB1=10.0.0.1:80 WEB2=10.0.0.2:80 WEB3=10.0.0.3:80

routing_recipe()
{
	doc_block react-to-failures 'hashring export'
}

# Start all servers but web3. nginx's own failover is off, because it would hide a wrong list.
setup()
{
	local name

	setup_directory
	start_web_hosts web1 web2 web3 lb mon2 mon3
	routing_recipe | write_script lb/route
	printf '#!/bin/bash\nexec %q -p . -c nginx.conf "$@"\n' "$(command -v nginx)" |
		write_script lb/nginx
	echo 'upstream live { server 127.0.0.1:1 down; }' >lb/upstream.conf
	configure_nginx lb 'location / { proxy_pass http://live; proxy_next_upstream off; }' \
		'include upstream.conf;'
	for name in web1 web2 web3; do
		configure_nginx "$name"
	done
	for name in web1 web2 lb; do
		./nginx-on "$name" start
	done
}

# start_controller [OPTION...]
start_controller()
{
	start_on lb hbmon live --interval 100ms --every 300ms "$@" "$WEB1" "$WEB2" "$WEB3" -- \
		../record ./route
	controller=$!
}

start_with_probes()
{
	./nginx-on web3 start
	start_controller --probe 'http://{}/health' "$@"
	assert_routes_to web1 web2 web3
}

# declare_probe NAME MONITOR...
declare_probe()
{
	local name

	for name in "${@:2}"; do
		printf '%s\n' "[probe $1]" "target = http://$1/health" 'interval = 200ms' \
			'timeout = 2s' >>"$name/hbmon.conf"
	done
}

# start_three_monitors [MONITOR]: only this monitor, if one is given, declares web3.
start_three_monitors()
{
	(($# > 0)) || set -- lb mon2 mon3
	declare_probe "$WEB1" lb mon2 mon3
	declare_probe "$WEB2" lb mon2 mon3
	declare_probe "$WEB3" "$@"
	start_monitors lb mon2 mon3
}

# route_once_by_monitors [MONITOR]: route to all backends, and stop the controller.
route_once_by_monitors()
{
	./nginx-on web3 start
	start_three_monitors "$@"
	start_controller
	assert_routes_to web1 web2 web3
	kill "$controller"
	wait "$controller" || : # the signal may interrupt a run
}

workers()
{
	pgrep -P "$(cat lb/nginx.pid)"
}

has_one_worker()
{
	assert_equal "$(workers | wc -l)" 1
}

# assert_requests_reach HOST...: 60 requests must all succeed, and reach exactly these backends.
# They are not repeated, because nginx avoids a backend after an error.
assert_requests_reach()
{
	wait_until 60 has_one_worker # after a reload, the old worker briefly accepts requests
	on lb curl -fsS --fail-early -m 60 -w '\n' 'http://127.0.0.1/[1-60]' >responses
	[ "$(sort -u responses | xargs)" = "$*" ] || fail "$(sort responses | uniq -c)"
}

assert_routes_to()
{
	await_run lb 0 "$(addresses "$*" | sed 's/,/:80/g'):80"
	assert_requests_reach "$@"
}

# No form may report success for web3, and the controller may not run its command.
assert_no_verdict()
{
	run_tool on lb hbmon live --timeout 500ms "$WEB1" "$WEB3"
	assert_status 69
	assert_output_is ''
	run_tool on lb hbmon wait --listen 127.0.0.1:7788 --wait 500ms "$WEB3"
	assert_status 1
	: >lb/runs
	start_controller --timeout 500ms
	assert_job_status "$controller" 69
	[ ! -s lb/runs ]
}

# assert_follows_failures: fail web3, which has never started, in each way that needs no timeout.
assert_follows_failures()
{
	wait_until 90 test -s lb/runs
	run ! grep -F "$WEB3" lb/runs
	assert_routes_to web1 web2
	./nginx-on web3 start
	assert_routes_to web1 web2 web3
	touch web3/broken
	assert_routes_to web1 web2
	rm web3/broken
	./nginx-on web1 KILL
	assert_routes_to web2 web3
}

assert_follows_silence()
{
	./nginx-on web3 STOP
	assert_routes_to web1 web2
	./nginx-on web3 CONT
	on web2 ip route flush dev eth0
	assert_routes_to web1 web3
	on web2 ip route add 10.0.0.0/24 dev eth0
	assert_routes_to web1 web2 web3
}

assert_survives_loss()
{
	lose_every 20 lb
	: >lb/runs
	assert_requests_reach web1 web2 web3
	wait_until 90 awk 'END { exit NR < 5 }' lb/runs
	run ! grep -vF "$WEB1 $WEB2 $WEB3" lb/runs
	touch web3/broken
	assert_routes_to web1 web2
}

# bats test_tags=ci
@test "routing by probes: a backend never started, answers 500, or dies" {
	line=$(doc_block react-to-failures ':8080 -- ./route')
	line=${line/'{11..13}:8080 --'/'{1..3}:80 -- ../record'}
	start_on lb bash -c "${line/live/live --interval 100ms --every 300ms}"
	assert_follows_failures
}

@test "routing by probes: a backend hangs, or a route is lost at either end" {
	start_with_probes --timeout 1s --fall 2
	on lb ip route add unreachable "${host_address[web1]}"
	assert_routes_to web2 web3
	on lb ip route del unreachable "${host_address[web1]}"
	assert_follows_silence
}

@test "routing by probes: 5% packet loss drops no backend, and hides no failure" {
	start_with_probes
	assert_survives_loss
}

# bats test_tags=ci
@test "routing by probes: an idle run reloads nothing, and an empty list fails" {
	start_with_probes
	workers >before
	assert_routes_to web1 web2 web3
	workers | diff before -
	touch web{1,2,3}/broken
	await_run lb 65
	on lb env -C lb ./nginx -tq
	rm web2/broken
	assert_routes_to web2
}

# bats test_tags=ci
@test "routing by probes: a local user cannot confirm a reload" {
	local address id line

	address=$(routing_recipe | grep -o '127.0.0.1:[0-9]*' | sort -u)
	[[ $address != *$'\n'* ]]
	id=$(printf '%s\n' "$WEB1" "$WEB2" |
		hashring export -l nginx-consistent --section live - | cksum)
	RESPONSE=$'HTTP/1.0 200 OK\r\n\r\n'$id start_on lb env -C / \
		setpriv --reuid=65534 --clear-groups socat -dd "TCP-LISTEN:${address#*:},fork" \
		"SYSTEM:sed -n '/^.\$/q'; printenv RESPONSE"
	wait_until 60 grep -E 'listening|exit' lb/log
	line=$(doc_block react-to-failures ':8080 -- ./route')
	start_on lb bash -c "${line/'{11..13}:8080 --'/'{1..2}:80 -- ../record'}"
	wait_until 90 grep -q '^0 ' lb/runs
	assert_requests_reach web1 web2
}

@test "routing by probes: runs fail for as long as nginx refuses to reload" {
	start_with_probes
	# Only the master process finds that it cannot listen, so `nginx -s reload` exits 0.
	sed -i 's/listen 80;/& listen 192.0.2.1:81;/' lb/nginx.conf
	touch web3/broken
	await_run lb 1 "$WEB1" "$WEB2"
	run ! grep -xF "0 $WEB1 $WEB2" lb/runs
	sed -i 's/listen 192.0.2.1:81;//' lb/nginx.conf
	assert_routes_to web1 web2
}

# bats test_tags=ci
@test "routing by monitors: a backend never started, answers 500, or dies" {
	start_three_monitors
	start_controller
	assert_follows_failures
}

@test "routing by monitors: a backend hangs, or loses its route" {
	route_once_by_monitors
	start_controller
	assert_follows_silence
}

@test "routing by monitors: 5% packet loss drops no backend, and hides no failure" {
	route_once_by_monitors
	start_controller
	assert_survives_loss
}

@test "routing by monitors: no verdict on a backend to which only the balancer has no route" {
	route_once_by_monitors
	on lb ip route add unreachable "${host_address[web3]}"
	wait_until 60 has_event lb "$WEB3" suspect
	assert_no_verdict
}

# bats test_tags=ci
@test "routing by monitors: a stalled or absent monitor gives no verdict, and the routes stay" {
	route_once_by_monitors
	kill -STOP "${monitor_pid[lb]}"
	assert_no_verdict
	stop_monitor lb
	assert_no_verdict
	assert_requests_reach web1 web2 web3
}

@test "routing by monitors: no verdict without a quorum, until it returns" {
	route_once_by_monitors
	part lb 'mon2 mon3'
	wait_until 60 grep -q $'\tdown\t.*\tquorum$' lb/events
	assert_no_verdict
	assert_requests_reach web1 web2 web3
	./nginx-on web3 KILL
	start_controller
	heal lb && heal mon2 && heal mon3
	assert_routes_to web1 web2
}

# bats test_tags=ci
@test "routing by monitors: a dead backend that one of three monitors declares is not live" {
	route_once_by_monitors lb
	./nginx-on web3 KILL
	wait_until 60 has_event lb "$WEB3" suspect
	assert_no_verdict
	run_tool on mon2 hbmon live --timeout 500ms "$WEB3"
	assert_status 69
}

# bats test_tags=ci
@test "routing by monitors: a restarted monitor does not list a backend from its saved state" {
	route_once_by_monitors
	for _ in 'saved as up' 'saved as down'; do
		stop_monitor lb TERM
		./nginx-on web3 STOP
		start_monitor lb
		run_tool on lb hbmon live "$WEB1" "$WEB2" "$WEB3"
		assert_output_is "$WEB1"$'\n'"$WEB2"
	done
	start_controller
	assert_routes_to web1 web2
}
