# shellcheck shell=bash
# Creates a paxosd store with a past, for tests of clients. Load it after member.

# is_unreadable REVISION: succeed if the server answers a read with "out of range".
is_unreadable()
{
	curl -sS -m 60 "$HOLDFAST_STORE/v3/kv/range" -d "{\"key\":\"AA==\",\"revision\":$1}" |
		jq -e '.code == 11'
}

# compact_automatically: write and delete a key, until a member with --keep-revisions 2 has
# compacted beyond the revision that was next.
compact_automatically()
{
	local first

	first=$(paxosctl put --store-timeout 1m filler 0)
	for _ in {1..6}; do
		paxosctl put --store-timeout 1m filler 1
	done >/dev/null
	paxosctl del --store-timeout 1m filler >/dev/null
	wait_until 60 is_unreadable "$first"
}

# make_aged_store DIR [OPTION...]: create a store without keys that has been compacted, restarted
# and restored, and set aged_revision to its revision. The options are those of paxosctl restore.
make_aged_store()
{
	start --data "$1.old" --keep-revisions 2
	compact_automatically
	finish
	start --data "$1.old"
	paxosctl snapshot --store-timeout 1m "$1.saved" >/dev/null
	finish
	paxosctl restore "${@:2}" "$1.saved" "$1" >"$1.members"
	# shellcheck disable=SC2034 # read by the caller
	aged_revision=$(cut -f 3 "$1.members")
}
