#!/usr/bin/env bats
# What a client without rights can cost or guess, and the key that signs tokens.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/member

teardown()
{
	kill_all
	end_jobs
}

# Start a member with the users root and ann, who may use the keys below ann/. The password of both
# is "secret", whose bcrypt hash has the lowest cost.
start_with_users()
{
	# shellcheck disable=SC2016
	local name hash='$2a$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW'

	hash=$(printf %s "$hash" | base64 -w 0)
	start --data d
	for name in root ann; do
		post '' auth/user/add "{\"name\":\"$name\",\"hashedPassword\":\"$hash\"}" -f
		paxosctl role add "$name"
		paxosctl user grant-role "$name" "$name"
	done
	paxosctl role grant-permission -p ann readwrite ann/
	paxosctl auth enable
	export HOLDFAST_USER=root:secret
}

# post TOKEN PATH BODY [OPTION...]
post()
{
	curl -sS -m 60 -H "Authorization: $1" "$HOLDFAST_STORE/v3/$2" -d "$3" "${@:4}"
}

log_in()
{
	post '' auth/authenticate "{\"name\":\"$1\",\"password\":\"secret\"}" -f | jq -r .token
}

# send_gzip METHOD TOKEN: send the file `packed` as a compressed message, and print the status.
send_gzip()
{
	python3 -c 'import sys; b = sys.stdin.buffer.read()
sys.stdout.buffer.write(b"\1" + len(b).to_bytes(4, "big") + b)' <packed >request
	nghttp -nv -t 120 -d request -H 'content-type: application/grpc' -H 'te: trailers' \
		-H 'grpc-encoding: gzip' ${2:+-H "token: $2"} "$HOLDFAST_STORE/etcdserverpb.$1" |
		sed -n 's/.*) grpc-status: //p'
}

# Write to `packed` a compressed put of the key k, with the word "payload" in a value of 1 MiB.
pack_put()
{
	{
		printf '\12\1k\22\200\200\100payload'
		head -c $((1048576 - 7)) /dev/zero
	} | gzip >packed
}

@test "paxosd admission: a refused write does not reach the write-ahead log" {
	needs_program nghttp
	start_with_users
	pack_put
	assert_equal "$(send_gzip KV/Put '')" 3
	assert_equal "$(send_gzip KV/Put "$(log_in ann)")" 7
	run -0 post "$(log_in ann)" kv/put '{"key":"aw==","value":"cGF5bG9hZA=="}'
	assert_output_has 'permission denied'
	run -1 grep -rq payload d
	assert_equal "$(send_gzip KV/Put "$(log_in root)")" 0
	grep -rq payload d
}

@test "paxosd admission: a client is authenticated before its message is decompressed" {
	needs_program nghttp
	start_with_users
	echo 'not gzip' >packed
	assert_equal "$(send_gzip KV/Put "$(log_in root)")" 13
	assert_equal "$(send_gzip KV/Put '')" 3
	assert_equal "$(send_gzip KV/Put forged)" 16
	assert_equal "$(send_gzip Watch/Watch forged)" 16
	assert_equal "$(send_gzip KV/Compact "$(log_in ann)")" 7

	# A method that waits for a linearizable read still gets its message.
	paxosctl put k v
	printf '\10\2' | gzip >packed
	assert_equal "$(send_gzip KV/Compact "$(log_in root)")" 0
	grep -q 'audit: compact .*revision 2: done' log

	# Methods that are open to all take only small messages.
	printf '\12\3ann\22\6secret' | gzip >packed
	assert_equal "$(send_gzip Auth/Authenticate '')" 0
	pack_put
	assert_equal "$(send_gzip Auth/Authenticate '')" 8
}

@test "paxosd admission: a burst of 150 logins succeeds" {
	start_with_users
	paxosctl user passwd --store-timeout 1m ann <<<other # this hash has the default cost
	curl -fsS -m 120 --parallel --parallel-immediate --parallel-max 150 -o 'reply.#1' \
		-d '{"name":"ann","password":"other"}' \
		"$HOLDFAST_STORE/v3/auth/authenticate?[1-150]"
	assert_equal "$(grep -l '"token"' reply.* | wc -l)" 150
}

# is_signed_by TOKEN FILE: succeed if any 32 bytes of FILE are the key that signed TOKEN.
is_signed_by()
{
	python3 - "$@" <<-'END'
		import hmac, sys
		text, _, mac = sys.argv[1].rpartition(".")
		data = open(sys.argv[2], "rb").read()
		keys = {data[i:i + 32] for i in range(len(data))}
		macs = {hmac.new(key, text.encode(), "sha256").hexdigest() for key in keys}
		sys.exit(mac not in macs)
	END
}

@test "paxosd tokens: a backup lacks the key, and a restored cluster has a new one" {
	local token source

	start_with_users
	token=$(log_in root)
	paxosctl put k v
	paxosctl snapshot backup
	is_signed_by "$token" <(head -c 16K d/log/*.wal)
	run -1 is_signed_by "$token" backup
	post "$token" kv/range '{"key":"aw=="}' -f
	finish
	for source in backup d; do
		paxosctl restore "$source" "from-$source"
		start_joined --data "from-$source" -l 127.0.0.1:0
		run -0 post "$token" kv/range '{"key":"aw=="}'
		assert_output_has 'invalid auth token'
		assert_equal "$(paxosctl get --store-timeout 1m k)" v
		finish
	done
}

@test "paxosctl auth rotate-key: tokens become invalid, and a held lock survives" {
	local token holder

	start_with_users
	token=$(log_in ann)
	HOLDFAST_USER=ann:secret run -77 paxosctl auth rotate-key
	paxosctl auth enable # as in etcd, this changes nothing
	post "$token" kv/put '{"key":"YW5uL2E="}' -f
	mkfifo end
	dlock --ttl 1m job -- sh -c ': >held; cat end' 3>&- &
	holder=$!
	wait_until 60 test -e held
	paxosctl auth rotate-key
	run -0 post "$token" kv/put '{"key":"YW5uL2E="}'
	assert_output_has 'invalid auth token'
	post "$(log_in ann)" kv/put '{"key":"YW5uL2E="}' -f
	: >end
	wait "$holder"
	dlock -n job -- true
	grep -q 'audit: auth rotate-key .*identity=root .*done' log
	paxosctl auth disable
	run -1 paxosctl auth rotate-key
}

# has_waiter: succeed once a second key is in the queue of the lock ann/l.
has_waiter()
{
	post "$token" kv/range '{"key":"YW5uL2wv","range_end":"YW5uL2ww"}' | grep '"count":"2"'
}

# ends_streams COMMAND...: the command ends ann's idle streams, and paxosctl watch logs in again.
ends_streams()
{
	local token name

	start_with_users
	token=$(log_in ann)
	paxosctl put ann/l/1 before
	HOLDFAST_USER=ann:secret paxosctl watch --from-rev 1 ann/l/1 >own 3>&- &
	post "$token" watch '{"create_request":{"key":"YW5uL2wvMQ=="}}' -N >watcher 3>&- &
	post "$token" election/observe '{"name":"YW5uL2w="}' -N >observer 3>&- &
	post "$token" lock/lock '{"name":"YW5uL2w="}' >waiter 3>&- &
	wait_until 60 test -s watcher -a -s observer -a -s own
	wait_until 60 has_waiter
	"$@"
	for name in watcher observer waiter; do
		wait_until 30 grep -q 'invalid auth token' "$name"
	done
	paxosctl put ann/l/1 after
	wait_until 60 grep -q after own
	run -1 grep YWZ0ZXI watcher observer
}

change_password()
{
	post "$(log_in root)" auth/user/changepw '{"name":"ann","password":"secret"}' -f
}

@test "paxosd: a new signing key ends the streams of the old tokens" {
	ends_streams paxosctl auth rotate-key
}

@test "paxosd: a new password ends the streams of the user's tokens" {
	ends_streams change_password
}

# SplitMix64 is a bijection, so an ID that it produces reveals all later ones.
@test "paxosd leases: an ID does not reveal the next one" {
	start --data d
	for _ in 1 2; do
		post '' lease/grant '{"TTL":60}' -f | jq -r .ID
	done >ids
	python3 - <<-'END'
		M, A, B = 1 << 64, 0xBF58476D1CE4E5B9, 0x94D049BB133111EB
		def unshift(x, n):
		    return x ^ x >> n ^ x >> 2 * n
		def state(x):
		    x = unshift(x, 31) * pow(B, -1, M) % M
		    return unshift(unshift(x, 27) * pow(A, -1, M) % M, 30)
		first, second = ([state(int(n) | top) for top in (0, M // 2)] for n in open("ids"))
		assert 0x9E3779B97F4A7C15 not in {(b - a) % M for a in first for b in second}
	END
}
