#!/usr/bin/env bats
# Migration between a real etcd and paxosd through snapshots.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/member
load ../../lib/store

setup_file()
{
	command -v etcd >/dev/null || skip 'etcd is not installed'
	export ETCDCTL_API=3 ETCDCTL_COMMAND_TIMEOUT=120s ETCDCTL_DIAL_TIMEOUT=120s
	export ETCD_HEARTBEAT_INTERVAL=10 ETCD_ELECTION_TIMEOUT=100 ETCD_BCRYPT_COST=4
	export SAVED=$BATS_FILE_TMPDIR
	start_store etcd
	echo "$store_pid" >"$SAVED/pid"
	# 3,000 keys of 1 KB make a tree of three levels.
	migrate fill "$store_url" 3000
	migrate dump "$store_url" >"$SAVED/dump"
	etcd_at "$store_url" snapshot save "$SAVED/open.db"
	etcd_at "$store_url" user add root:secret
	etcd_at "$store_url" user grant-role root root
	etcd_at "$store_url" role add reader
	etcd_at "$store_url" role grant-permission reader read --prefix key/
	etcd_at "$store_url" role grant-permission reader write a
	etcd_at "$store_url" user add alice:pässword
	etcd_at "$store_url" user grant-role alice reader
	etcd_at "$store_url" user add robot --no-password
	etcd_at "$store_url" auth enable
	etcd_at "$store_url" --user root:secret snapshot save "$SAVED/closed.db"
	export ETCD_DIRECTORY
	ETCD_DIRECTORY=$(dirname "$SAVED"/store.*/data/member | tail -n 1)
}

teardown_file()
{
	[ ! -e "$SAVED/pid" ] || stop_store "$(cat "$SAVED/pid")"
}

teardown()
{
	kill_all
}

migrate()
{
	/usr/bin/python3 "$BATS_TEST_DIRNAME/../../lib/migrate.py" "$@"
}

etcd_at()
{
	etcdctl --endpoints "$1" "${@:2}"
}

# login URL USER PASSWORD: succeed if the server issues a token.
login()
{
	curl -sS "$1/v3/auth/authenticate" -d "{\"name\":\"$2\",\"password\":\"$3\"}" |
		grep -q '"token"'
}

@test "migrate: paxosd has every key, revision, event and lease of an etcd snapshot" {
	read -r _ revision _ <"$SAVED/dump"
	run -0 --separate-stderr paxosctl restore "$SAVED/open.db" new
	[ "$output" = $'default\tnew\t'"$revision"$'\t-' ]
	[ -z "$stderr" ]
	start --data new
	migrate dump "$HOLDFAST_STORE" | diff "$SAVED/dump" -
	[ "$(grep -c '^lease' "$SAVED/dump")" = 3 ]
	[ "$(paxosctl put a 3)" = $((revision + 1)) ]
}

@test "migrate: users, roles and passwords come along from etcd" {
	paxosctl restore "$SAVED/closed.db" new
	start --data new
	run -77 paxosctl get a
	login "$HOLDFAST_STORE" root secret
	run ! login "$HOLDFAST_STORE" alice password
	export HOLDFAST_USER=alice:pässword
	[ "$(paxosctl get key/000001)" = third ]
	paxosctl put a 3
	run -77 paxosctl get a
	run -77 paxosctl put key/000001 4
	[ "$(HOLDFAST_USER=root:secret paxosctl user list)" = $'alice\nrobot\nroot' ]
}

@test "migrate: a damaged etcd snapshot is refused, and a file without a hash is flagged" {
	cp "$SAVED/open.db" damaged
	printf '\1\2\3\4' | dd of=damaged bs=1 seek=2000 conv=notrunc
	run -65 --separate-stderr paxosctl restore damaged new
	assert_stderr_has 'SHA-256 mismatch'
	head -c 40960 "$SAVED/open.db" >damaged
	run -65 --separate-stderr paxosctl restore damaged new
	assert_stderr_has 'truncated'
	run -64 --separate-stderr paxosctl restore <(cat "$SAVED/open.db") new
	assert_stderr_has 'must be a regular file'
	run -75 --separate-stderr paxosctl restore "$ETCD_DIRECTORY" new
	assert_stderr_has 'etcd is using this database'
	[ ! -e new ]
	cp -r "$ETCD_DIRECTORY" stopped
	run -0 --separate-stderr paxosctl restore stopped/member/snap/db new
	assert_stderr_has 'has no checksum'
	paxosctl restore stopped other
}
