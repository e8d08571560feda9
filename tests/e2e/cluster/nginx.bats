#!/usr/bin/env bats
# Clients of a store behind a real nginx, which buffers responses by default.
# shellcheck disable=SC2154 # set by start_store

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store

setup()
{
	setup_directory
	needs_program nginx
}

teardown()
{
	end_jobs
}

# start_proxy [SETTING]: make nginx the store, in front of $store_url.
start_proxy()
{
	local port

	port=$(free_port)
	cat >nginx.conf <<-END
		daemon off; master_process off; pid nginx.pid; error_log nginx.log;
		events {}
		http {
			access_log off;
			client_body_temp_path .; proxy_temp_path .;
			fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
			server {
				listen 127.0.0.1:$port;
				location / { proxy_pass $store_url; ${1:-} }
			}
		}
	END
	nginx -p "$PWD" -e nginx.log -c nginx.conf 3>&- 4>&- &
	export HOLDFAST_STORE=http://127.0.0.1:$port
	wait_until 60 paxosctl put ready yes
}

has_watcher()
{
	curl -sf "$store_url/metrics" | grep -Eq '^[a-z_]*_watche(r_total|rs|s) [1-9]'
}

# The waiter must succeed before nginx ends an idle stream, which it does after 60 seconds.
waiter_gets_lock()
{
	local token

	token=$(dlock acquire --ttl 1h job)
	timeout 50 dlock --ttl 1h --store-timeout 1h job -- true 3>&- 4>&- &
	wait_until 50 has_watcher
	dlock release job "$token"
	assert_job_status $! 0
}

@test "nginx: with the default settings, a waiter on paxosd notices that the lock is free" {
	start_store paxosd
	start_proxy
	waiter_gets_lock
}

# bats test_tags=slow
@test "nginx: with the setting from the manual, a waiter on etcd notices that the lock is free" {
	needs_program etcd
	start_store etcd
	start_proxy "$(sed -n 's/^\.Dl \(proxy_\)/\1/p' "$HOLDFAST_SOURCE/man/holdfast-stores.7")"
	waiter_gets_lock
}
