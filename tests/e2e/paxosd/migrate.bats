#!/usr/bin/env bats
# Migration between a real etcd and paxosd through snapshots.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/member
load ../../lib/store

setup_file()
{
	needs_program etcd etcdctl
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
	[ -z "${restored_pid-}" ] || stop_store "$restored_pid"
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

# start_restored FILE: restore a snapshot, start etcd on it, and set url.
start_restored()
{
	local tool=etcdctl try

	# etcdutl belongs to etcd 3.5 and later.
	[[ $(etcd --version) == *'Version: 3.4.'* ]] || tool=etcdutl
	"$tool" snapshot status "$1"
	"$tool" snapshot restore "$1" --data-dir restored
	for try in 1 2 3 4 5; do
		url=http://127.0.0.1:$(free_port)
		etcd --data-dir restored --listen-peer-urls http://127.0.0.1:0 \
			--listen-client-urls "$url" --advertise-client-urls "$url" \
			>"etcd$try.log" 2>&1 3>&- 4>&- &
		restored_pid=$!
		wait_until 60 serves_or_ended "etcd$try.log"
		! kill -0 "$restored_pid" 2>/dev/null || return 0
		grep -q 'address already in use' "etcd$try.log" || break
	done
	fail 'etcd does not start' "$(cat "etcd$try.log")"
}

serves_or_ended()
{
	! kill -0 "$restored_pid" 2>/dev/null || grep -q 'serving.* client' "$1"
}

assert_same_dump()
{
	cmp "$1" "$2" || fail "$(diff "$1" "$2" | head -n 20)"
}

# login URL USER PASSWORD: succeed if the server issues a token.
login()
{
	curl -sS "$1/v3/auth/authenticate" -d "{\"name\":\"$2\",\"password\":\"$3\"}" |
		grep -q '"token"'
}

# bats test_tags=ci
@test "migrate: paxosd has every key and lease of an etcd snapshot, at a higher revision" {
	read -r _ saved _ <"$SAVED/dump"
	run -0 --separate-stderr paxosctl restore "$SAVED/open.db" new
	read -r _ _ revision _ <<<"$output"
	[ "$revision" -ge $((saved + 1000000000)) ]
	[ "$output" = $'default\tnew\t'"$revision"$'\t-' ]
	[ -z "$stderr" ]
	start --data new
	migrate dump "$HOLDFAST_STORE" >found
	assert_equal "$(head -n 1 found)" "revision $revision compacted $revision"
	grep -E '^(key|lease) ' "$SAVED/dump" >expected
	grep -E '^(key|lease) ' found >kept
	assert_same_dump expected kept
	assert_equal "$(grep -c '^lease' "$SAVED/dump")" 3
	assert_equal "$(paxosctl put a 3)" $((revision + 1))
}

# bats test_tags=ci
@test "migrate: a backup in etcd's format repeats no revision, however often it is restored" {
	start --data first
	paxosctl put a saved
	etcd_at "$HOLDFAST_STORE" snapshot save backup.db
	lost=$(paxosctl put a lost)
	for directory in second third; do
		finish
		paxosctl restore backup.db "$directory"
		start --data "$directory"
		revision=$(paxosctl put a new)
		[ "$revision" -gt "$lost" ]
		run ! timeout 60 etcdctl --endpoints "$HOLDFAST_STORE" watch --rev $((lost + 1)) a
		assert_output_has compacted
		lost=$revision
	done
}

@test "migrate: users, roles and passwords come along from etcd" {
	paxosctl restore "$SAVED/closed.db" new
	start --data new
	run -77 paxosctl get a
	login "$HOLDFAST_STORE" root secret
	run ! login "$HOLDFAST_STORE" alice password
	export HOLDFAST_USER=alice:pässword
	assert_equal "$(paxosctl get key/000001)" third
	paxosctl put a 3
	run -77 paxosctl get a
	run -77 paxosctl put key/000001 4
	assert_equal "$(HOLDFAST_USER=root:secret paxosctl user list)" $'alice\nrobot\nroot'
}

@test "migrate: a damaged etcd snapshot is refused, and a file without a hash needs an option" {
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
	head -c -32 "$SAVED/open.db" >damaged
	run -65 --separate-stderr paxosctl restore damaged new
	assert_stderr_has 'use --skip-hash-check'
	[ ! -e new ]
	run -0 --separate-stderr paxosctl restore --skip-hash-check stopped/member/snap/db new
	assert_stderr_has 'has no checksum'
	assert_compare "$(paxosctl restore stopped other | cut -f 3)" -gt 1000000000
}

# bats test_tags=ci
@test "migrate: etcd has every key, revision, event and lease of a snapshot from paxosd" {
	start --data new
	migrate fill "$HOLDFAST_STORE" 3000
	paxosctl put --ttl 1h added 1
	paxosctl del key/000100
	migrate dump "$HOLDFAST_STORE" >expected
	etcd_at "$HOLDFAST_STORE" snapshot save back.db
	start_restored back.db
	migrate dump "$url" >found
	assert_same_dump expected found
	# etcd can rebalance the tree down to nothing.
	etcd_at "$url" del --prefix ''
	etcd_at "$url" compaction --physical "$(paxosctl put -s "$url" last 1)"
	assert_equal "$(paxosctl get -s "$url" --prefix '')" $'last\t1'
}

@test "migrate: etcd continues at a revision that has no change" {
	start --data new
	paxosctl put a 1
	curl -fsS "$HOLDFAST_STORE/v3/maintenance/raise-revision" -d '{"revision":5000}'
	etcd_at "$HOLDFAST_STORE" snapshot save back.db
	start_restored back.db
	assert_equal "$(paxosctl put -s "$url" b 2)" 5001
	assert_equal "$(paxosctl get -s "$url" --prefix '')" $'a\t1\nb\t2'
}

@test "migrate: every password works in etcd, however it was set" {
	paxosctl restore "$SAVED/closed.db" new
	start --data new
	etcd_at "$HOLDFAST_STORE" --user root:secret user add bob:secret
	# The bcrypt hash of "secret".
	# shellcheck disable=SC2016
	hash='$2a$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW'
	hash=$(printf %s "$hash" | base64 -w 0)
	token=$(curl -fsS "$HOLDFAST_STORE/v3/auth/authenticate" \
		-d '{"name":"root","password":"secret"}' | jq -r .token)
	curl -fsS -H "Authorization: $token" "$HOLDFAST_STORE/v3/auth/user/add" \
		-d "{\"name\":\"carol\",\"hashedPassword\":\"$hash\"}"
	login "$HOLDFAST_STORE" carol secret
	etcd_at "$HOLDFAST_STORE" --user root:secret snapshot save back.db
	start_restored back.db
	run ! etcd_at "$url" get a
	login "$url" carol secret
	login "$url" bob secret
	run ! login "$url" bob ''
	run ! login "$url" robot ''
	etcd_at "$url" --user alice:pässword get key/000001
	etcd_at "$url" --user alice:pässword put a 3
	run ! etcd_at "$url" --user alice:pässword get a
}

@test "migrate: a password of 72 bytes works in etcd, and a longer one is refused" {
	local longest

	longest=ä$(printf %070d 0)
	paxosctl restore "$SAVED/closed.db" new
	start --data new
	export HOLDFAST_USER=root:secret
	run ! paxosctl user passwd --store-timeout 1m alice <<<"${longest}x"
	assert_output_has 'longer than 72 bytes'
	etcd_at "$HOLDFAST_STORE" --user root:secret user passwd --interactive=false root \
		<<<"$longest"
	run ! login "$HOLDFAST_STORE" alice "$longest"
	etcd_at "$HOLDFAST_STORE" --user "root:$longest" snapshot save back.db
	finish
	start_restored back.db
	login "$url" root "$longest"
	run ! login "$url" root secret
}
