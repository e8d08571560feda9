# The guide's probe of a name server, against dnsmasq.

bats_require_minimum_version 1.5.0
load ../../lib/common

setup() {
	setup_directory
}

teardown() {
	end_jobs
}

@test "guide: the probe of a name server passes only for the right address" {
	local port target

	needs_program dig dnsmasq
	port=$(free_port)
	target=$(doc_block watch 'exec:dig' |
		sed -n "s/^target = //; s/@ns1.example.org/@127.0.0.1 -p $port +tries=1/p")
	dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --bind-interfaces \
		--listen-address 127.0.0.1 --port "$port" --host-record www.example.org,192.0.2.10 \
		--host-record old.example.org,192.0.2.100 3>&- 4>&- &
	wait_until 60 hbmon probe --once -t 60 "$target"
	run ! hbmon probe --once -t 60 "${target/www/old}"
	run ! hbmon probe --once -t 60 "${target/www/unknown}"
}
