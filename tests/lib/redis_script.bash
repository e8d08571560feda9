# shellcheck shell=bash
# Sends requests of the protocol in docs/design/DATABASES.md straight to the script of Redis stores,
# on the server "primary". Load it after common and redis: `load ../../lib/redis_script`.

# request VERB ARGUMENT...: print the reply on one line, without its revision. $SEEN, $ACCEPTS
# and $APPENDFSYNC set the fields before the verb.
request()
{
	redis_cli primary --eval "$HOLDFAST_SOURCE/lib/client/redis/store.lua" '{holdfast}:head' , \
		"${ACCEPTS:-0}" "${APPENDFSYNC-unknown}" "${SEEN:-0}" "$@" |
		sed 2d | paste -s -d ' '
}

# assert_reply PATTERN VERB ARGUMENT...: assert that the reply matches a glob pattern.
assert_reply()
{
	local reply

	reply=$(request "${@:2}")
	# shellcheck disable=SC2053 # $1 is a pattern
	[[ $reply == $1 ]] || fail "request: ${*:2:12}" "expected: $1" "received: ${reply:0:500}"
}

# head_field NAME
head_field()
{
	redis_cli primary hget '{holdfast}:head' "$1"
}

# make_overdue LEASE...: move the deadlines of these leases into the past, in this order.
make_overdue()
{
	local lease deadline=0 pairs=()

	for lease; do
		pairs+=($((++deadline)) "$lease")
	done
	assert_equal "$(redis_cli primary zadd '{holdfast}:deadlines' xx ch "${pairs[@]}")" $#
}
