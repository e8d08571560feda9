#!/usr/bin/env bats
# The limits and the housekeeping of the script that keeps a store in Redis. The conformance suite
# covers its ordinary answers.
# bats file_tags=slow

load ../../lib/common
load ../../lib/redis
load ../../lib/redis_script

setup()
{
	setup_directory
	redis_start 'appendfsync no'
}

teardown()
{
	redis_stop
}

# repeat COUNT TEMPLATE...: send each request COUNT times, with & replaced by 1, 2, and so on.
repeat()
{
	local sha template script=

	sha=$(redis_cli primary -x script load <"$HOLDFAST_SOURCE/lib/client/redis/store.lua")
	for template in "${@:2}"; do
		script+="evalsha $sha 1 {holdfast}:head 0 no 0 $template\\n"
	done
	seq "$1" | sed "s/.*/${script%\\n}/" | redis_cli primary >replies
	assert_equal "$(grep -cx ok replies)" $(($1 * ($# - 1)))
}

# puts PREFIX LEASE: print 1,000 put instructions for `repeat`.
puts()
{
	awk -v prefix="$1" -v lease="$2" 'BEGIN {
		for (i = 0; i < 1000; i++)
			printf " put %s-%d v %s \"\"", prefix, i, lease
	}'
}

counts()
{
	assert_equal "$(request run range "$1" "$2" 0 0 0 0 c 0 0 0 0 | cut -d ' ' -f 3)" "$3"
}

changes_so_far()
{
	redis_cli primary info persistence | grep ^rdb_changes_since_last_save
}

@test "redis script: it changes nothing when it asks for appendfsync" {
	APPENDFSYNC='' assert_reply need-appendfsync inspect
	assert_equal "$(redis_cli primary dbsize)" 0
	APPENDFSYNC='' assert_reply 'ok *' run put a 1 0 ''
}

# bats test_tags=ci
@test "redis script: reads, polls and refused programs write nothing" {
	assert_reply 'ok *' run put a 1 0 ''
	before=$(changes_so_far)
	assert_reply 'ok * a 1 *' run range a '' 0 0 0 0 '' 0 0 0 0
	assert_reply 'ok * 1 0' watch a '' 0 '' a b 9000000000000000
	assert_reply 'error 10' run put b 1 0 '' put c 1 77 ''
	assert_reply 'error 15' run put b 1 0 '' goto 1
	assert_reply 'error 15' run put b 1 0 '' range a
	assert_equal "$(changes_so_far)" "$before"
}

@test "redis script: a range reads its values in batches" {
	repeat 1 "run $(puts k 0)"
	redis_cli primary config resetstat
	assert_reply 'ok * 1000 0 1000 k-0 v * k-999 v *' run range k l 0 0 0 0 '' 0 0 0 0
	redis_cli primary info commandstats >statistics
	assert_compare "$(awk -F '[=,]' '{ calls += $2 } END { print calls }' statistics)" -le 50
}

# bats test_tags=ci
@test "redis script: a user that lacks one write command changes nothing" {
	assert_reply 'ok *' run put a 1 0 ''
	before=$(changes_so_far)
	redis_cli primary acl setuser default -zrem
	assert_reply 'NOPERM * ZREM *' run delete a '' ''
	assert_equal "$(changes_so_far)" "$before"
}

# bats test_tags=ci
@test "redis script: a replica refuses reads too, even if it is writable" {
	assert_reply 'ok *' run put a 1 0 ''
	redis_cli primary config set replica-read-only no
	redis_cli primary replicaof 127.0.0.1 "$(free_port)"
	assert_reply 'READONLY *' run range a '' 0 0 0 0 '' 0 0 0 0
}

# bats test_tags=ci
@test "redis script: a store behind Sentinel can lose writes, even before it has a replica" {
	APPENDFSYNC=always assert_reply 'ok * can_lose 0' inspect
	APPENDFSYNC=always assert_reply 'ok * can_lose 1 warning *sentinels*' inspect sentinel
}

# bats test_tags=ci
@test "redis script: a store of another format is left alone" {
	redis_cli primary hset '{holdfast}:head' format 2
	ACCEPTS=1 assert_reply 'ERR the store has format 2, but this program uses format 1*' inspect
	assert_equal "$(head_field format)" 2
}

@test "redis script: lease IDs and revisions keep all their digits" {
	assert_reply ok grant 9223372036854775807 60 plain
	assert_reply 'error 10' remaining 9223372036854775806
	assert_reply ok raise 8000000000000001
	assert_reply 'ok 8000000000000002 0' run put a 1 9223372036854775807 ''
	assert_reply 'ok 1' run 'if' 1 9 a '' 4 1 9223372036854775806
	assert_reply 'error 13' raise 9007199254740993
	assert_reply 'ok 9223372036854775807 0 0' watch a '' 9223372036854775807 '' '' '' 0
}

@test "redis script: an expired key is invisible even if many leases expire at once" {
	repeat 300 'grant & 600 keys' 'run put k& v & ""'
	assert_reply 'ok *' run put kept v 0 ''
	next=$(($(head_field revision) + 1))
	# shellcheck disable=SC2046 # one argument for each lease
	make_overdue $(seq 300)
	assert_reply 'ok * 0 0 0' run range k300 '' 0 0 0 0 '' 0 0 0 0
	assert_reply 'ok 0' renew 299
	assert_reply 'error 10' run put x v 298 ''
	assert_reply 'ok 1' run 'if' 1 9 k297 '' 1 0 0
	assert_reply 'ok * 0 1 1 0 k296 *' watch k296 '' "$next" '' '' '' 0
	# These requests have done only a bounded part of the work.
	assert_compare "$(redis_cli primary hlen '{holdfast}:leases')" -gt 200
	counts k l 1
}

@test "redis script: a request that meets too many expired keys is told to try again" {
	repeat 14 'grant & 600 keys' "run $(puts 'k&' '&')"
	# shellcheck disable=SC2046 # one argument for each lease
	make_overdue $(seq 14)
	assert_reply 'TRYAGAIN *' run range k l 0 0 0 0 c 0 0 0 0
	run_tool paxosctl get -s "$STORE" --store-timeout 60s --prefix k
	assert_status 1
	assert_output_is ''
}

@test "redis script: a request above the work limit has no effect, and a lease has a limit" {
	assert_reply ok grant 7 600 plain
	repeat 10 "run $(puts 'a&' 7)"
	assert_reply 'error 36' run put b v 7 ''
	repeat 2 "run $(puts 'b&' 0)"
	assert_reply 'error 35' run put c v 0 '' delete a c ''
	counts a d 12000
	assert_reply ok revoke 7
	counts a d 2000
}

@test "redis script: the history keeps 10,000 revisions, also across a leap" {
	assert_reply 'ok *' run put a first 0 ''
	first=$(head_field revision)
	assert_reply ok raise $((first + 1000000))
	repeat 9999 'run put a & 0 ""'
	assert_reply 'ok * a first *' run range a '' "$first" 0 0 0 '' 0 0 0 0
	repeat 100 'run put a & 0 ""'
	assert_reply 'error 7' run range a '' "$first" 0 0 0 '' 0 0 0 0
	assert_compare "$(redis_cli primary hlen '{holdfast}:values')" -le 10002

	assert_reply ok compact "$(head_field revision)"
	repeat 160 'run put a & 0 ""'
	assert_compare "$(redis_cli primary hlen '{holdfast}:values')" -le 163
}

# age_history MINUTES: move back the time with which each change ends.
age_history()
{
	redis_cli primary eval "for _, c in ipairs(redis.call('ZRANGE', KEYS[1], 1, -1)) do
		local made_ms = struct.unpack('>d', c:sub(-8)) - $1 * 60000
		redis.call('ZREM', KEYS[1], c)
		redis.call('ZADD', KEYS[1], 0, c:sub(1, -9) .. struct.pack('>d', made_ms))
	end" 1 '{holdfast}:changes'
}

@test "redis script: a write trims history after an hour, but not what a current reader needs" {
	assert_reply 'ok *' run put a old 0 '' put output secret 0 ''
	age_history 31
	assert_reply 'ok *' run delete output '' ''
	assert_equal "$(head_field history_revisions)" 2
	last=$(head_field revision)
	age_history 61
	assert_reply 'ok *' run put a new 0 ''
	[[ $(redis_cli primary hvals '{holdfast}:values') != *secret* ]]
	assert_reply 'error 7' watch a z "$last" '' '' '' 0
	assert_reply 'error 7' run range a z $((last - 1)) 0 0 0 '' 0 0 0 0
	assert_reply 'ok * a old *' run range a z "$last" 0 0 0 '' 0 0 0 0
	assert_reply 'ok * a new * a old *' watch a z $((last + 1)) p '' '' 0
}
