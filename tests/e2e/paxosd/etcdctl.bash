# shellcheck shell=bash disable=SC2154 # etcdctl.bats sets base, url and other variables
# The etcdctl commands that etcdctl.bats runs against each server, starting from an empty store.
# They print a transcript, which must be the same for etcd and paxosd. The store starts at
# revision base + 1.
#
#	ok ARG...            run etcdctl, which must succeed
#	refused ARG...       run etcdctl, which must fail
#	stream COUNT ARG...  run etcdctl until it has printed COUNT lines
#	mask=SCRIPT ...      edit the output of one command with sed, to hide a value that varies or
#	                     a difference that paxosd-api(7) lists

# record STATUS ARG...: print a command and the file `output`, without the client's log.
record()
{
	echo "\$ etcdctl ${*:2}"
	sed -E -e '/^\{"level":/d' -e "${mask-}" output
	echo "status $1"
}

ok()
{
	local status=0

	etcdctl "$@" >output 2>&1 || status=$?
	record "$status" "$@"
	[ "$status" -eq 0 ] || echo 'UNEXPECTED failure'
}

refused()
{
	local status=0

	etcdctl "$@" >output 2>&1 || status=$?
	record "$status" "$@"
	[ "$status" -ne 0 ] || echo 'UNEXPECTED success'
}

# start_stream COUNT ARG...: like stream, but leave etcdctl running until end_stream.
start_stream()
{
	local count=$1 line

	exec {stream_fd}< <(exec etcdctl "${@:2}" 2>&1)
	stream_pid=$!
	echo "$stream_pid" >>../pids
	while ((count > 0)) && IFS= read -r -t 60 -u "$stream_fd" line; do
		printf '%s\n' "$line"
		count=$((count - 1))
	done >output
	record running "${@:2}"
	((count == 0)) || echo 'UNEXPECTED end of output'
}

end_stream()
{
	kill "$stream_pid"
	cat <&"$stream_fd" >/dev/null
	exec {stream_fd}<&-
}

stream()
{
	start_stream "$@"
	end_stream
}

has_key()
{
	[ -n "$(etcdctl get "$1")" ]
}

commands_for_keys()
{
	ok put a 1
	ok put b 3
	ok put c 2
	ok put a 4 --prev-kv
	ok put a --ignore-value -w json
	refused put missing --ignore-value
	refused put a 1 --lease 1234
	ok get a -w fields
	ok get a c --limit 1 -w json
	ok get b --from-key --keys-only --consistency s
	ok get '' --prefix --sort-by VALUE --order DESCEND
	ok get a --rev $((base + 2))
	refused get a --rev $((base + 99))
	ok txn <<<$'value("a") = "4"\nmod("b") > "0"\n\nput d 5\nget a\ndel c\n\nget b\n'
	ok txn -w json <<<$'version("a") = "0"\n\nput e 6\n\nget b\n'
	refused txn <<<$'\nput e 1\nput e 2\n\n'
	ok del b --prev-kv
	ok del missing
	stream 11 watch a --rev $((base + 2)) --prev-kv
	stream 1 watch '' --prefix --rev $((base + 7)) -w json
	ok compaction $((base + 4)) --physical
	refused compaction $((base + 4))
	refused get a --rev $((base + 3))
	refused watch a --rev $((base + 2))
}

commands_for_leases()
{
	local lease

	ok lease grant 1000
	read -r _ lease _ <output
	ok put leased 1 --lease "$lease"
	mask='s/remaining\([0-9]+s/remaining(Ns/' ok lease timetolive "$lease" --keys
	ok lease list
	ok lease keep-alive --once "$lease"
	stream 1 lease keep-alive "$lease"
	ok lease revoke "$lease"
	ok get leased
	ok lease timetolive "$lease"
	refused lease revoke "$lease"
	refused lease keep-alive --once "$lease"
	ok lease keep-alive "$lease"
}

commands_for_coordination()
{
	local -a destination=()

	# shellcheck disable=SC2016 # expanded by the command's shell
	ok lock --ttl 600 mutex -- sh -c 'echo "$ETCD_LOCK_KEY $ETCD_LOCK_REV"'
	start_stream 2 elect office candidate
	(stream 2 elect --listen office)
	end_stream
	ok get office --prefix -w json

	[ -z "${ETCDCTL_CACERT-}" ] || destination=(--dest-cacert "$ETCDCTL_CACERT"
		--dest-cert "$ETCDCTL_CERT" --dest-key "$ETCDCTL_KEY")
	ok put from/old 1
	start_stream 0 make-mirror --prefix from/ --dest-prefix to/ "${destination[@]}" "$url"
	wait_until 60 has_key to/old
	ok put from/new 2
	wait_until 60 has_key to/new
	end_stream
	ok get to/ --prefix -w json
}

commands_for_maintenance()
{
	local id

	mask='s/took = .*/took = TIME/' ok endpoint health
	# The version, the size, the term and the log positions belong to each implementation.
	mask='s/, 3\.[0-9.]+, [0-9.]+ k?B, /, VERSION, SIZE, /; s/(, [0-9]+){3},/, N, N, N,/' \
		ok endpoint status --cluster
	id=$((16#$(cut -d ' ' -f 2 output | tr -d ,)))
	mask='s/, [0-9]+/, HASH/' ok endpoint hashkv
	refused endpoint hashkv --rev $((base + 99))
	mask='s/ took .*//' ok defrag
	ok alarm list
	curl -fsS -m 60 -o /dev/null "${curl_options[@]}" "$url/v3/maintenance/alarm" \
		-d "$(printf '{"action":"ACTIVATE","alarm":"NOSPACE","memberID":"%u"}' "$id")"
	ok alarm list
	refused put a 1
	ok alarm disarm
	ok put a 1
	ok snapshot save saved
	mask='s/^[0-9a-f]+, ([0-9]+), .*/HASH, \1, KEYS, SIZE/' ok snapshot status saved
	mask='/^[0-9]{4}-/d' ok snapshot restore saved --data-dir restored
}

commands_for_members()
{
	local first second

	ok member list
	first=$(cut -d , -f 1 output | tr -d ' ')
	ok move-leader "$first"
	refused move-leader 1234
	refused member add second --learner --peer-urls "$peer_url"
	mask='s/^(ETCD_INITIAL_CLUSTER=")(second=[^,]*),(.*)"/\1\3,\2"/' \
		ok member add second --learner --peer-urls http://127.0.0.1:1
	second=$(awk '$1 == "Member" { print $2 }' output)
	mask='/unstarted/!d' ok member list
	refused member promote "$second"
	refused member promote "$first"
	ok member update "$second" --peer-urls http://127.0.0.1:2
	# After an update, etcd no longer lists the member as a learner.
	mask='/unstarted/!d; s/, (true|false)$//' ok member list
	ok member remove "$second"
	refused member remove "$second"
}

commands_for_users()
{
	ok user add root:secret
	refused user add root:secret
	ok user add ann --no-password
	ok user add bob:old
	ok user passwd bob --interactive=false <<<new
	ok role add jobs
	refused role add jobs
	ok role grant-permission jobs readwrite jobs/ --prefix
	ok role grant-permission jobs read a
	ok role grant-permission jobs write x --from-key
	ok role get jobs
	ok role revoke-permission jobs a
	refused role revoke-permission jobs a
	ok user grant-role bob jobs
	refused user grant-role bob missing
	ok user get bob --detail
	ok user list
	ok auth enable
	refused get a
	refused --user bob:old get jobs/1
	ok --user bob:new put jobs/1 1
	refused --user bob:new get a
	refused --user bob:new user list
	stream 3 --user bob:new watch jobs/1 --rev $((base + 5))
	ok --user root:secret role list
	[ "$version" = 3.4 ] || mask='/^AuthRevision/d' ok --user root:secret auth status
	ok --user root:secret auth disable
	ok user revoke-role bob jobs
	ok role delete jobs
	ok user delete bob
	refused user get bob
}

all_commands()
{
	ok version
	commands_for_keys
	commands_for_leases
	commands_for_coordination
	commands_for_maintenance
	commands_for_members
	commands_for_users
}
