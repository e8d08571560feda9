#!/usr/bin/env bats
# paxosctl copy: what the tools have stored means the same in the destination, and status 0 is given
# only for a complete copy.
# shellcheck disable=SC2154,SC2016,SC2030,SC2031 # set by run and by the helpers, in the same shell
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/postgres
load ../../lib/database_plan
load ../../lib/redis
load ../../lib/tls

setup()
{
	setup_directory
	a=local:$PWD/a.db b=local:$PWD/b.db
	servers=()
	unwritten=$(printf 'holdfast/once-pad/%0600d' 560)
	paxosctl put -s "$a" color red >/dev/null 2>&1
}

teardown()
{
	local pid

	for pid in "${servers[@]}"; do
		stop_store "$pid"
	done
	end_jobs
	[ -z "${POSTGRES_DIR:-}" ] || postgres_stop
	[ -z "${redis_dir:-}" ] || redis_stop
}

start_server()
{
	start_store "$@"
	servers+=("$store_pid")
}

# on STORE COMMAND...
on()
{
	HOLDFAST_STORE=$1 "${@:2}"
}

contents()
{
	paxosctl get -s "$1" --store-timeout 1m --prefix ''
}

lease_of()
{
	paxosctl get -s "$1" --store-timeout 1m --json "$2" | jq -r .lease
}

next_token()
{
	dlock -s "$1" --store-timeout 1m token -- sh -c 'echo "$DLOCK_TOKEN"'
}

# pad STORE VALUE: write 600 long keys that sort between the output and the records of once.
pad()
{
	local first

	for first in 100 200 300 400 500 600; do
		# shellcheck disable=SC2046 # one argument per number
		printf "put holdfast/once-pad/%0600d $2\\n" $(seq "$first" $((first + 99))) |
			paxosctl txn -s "$1" --store-timeout 1m >/dev/null
	done
}

# begin_copy FROM TO: start a copy of a padded store, and return in the middle of its writes. It
# reports each padding key as replaced, and cannot go on until that output is read from $rows.
# By then it cannot have written $unwritten, but has read it from paxosd, whose pages are large.
begin_copy()
{
	pad "$2" old
	rm -f rows
	mkfifo rows
	paxosctl copy --store-timeout 1m --overwrite "$1" "$2" >rows 2>errors 3>&- 4>&- &
	copier=$!
	exec {rows}<rows
	assert_equal "$(head -n 260 <&"$rows" | grep -c ^replaced)" 260
}

# Let the copy end, and set status.
finish_copy()
{
	cat <&"$rows" >/dev/null
	exec {rows}<&-
	status=0
	wait "$copier" || status=$?
}

# bats test_tags=ci
@test "copy: data and tokens survive a chain through all stores, with a kill in every copy" {
	local from=$a to token last lease number=1

	postgres_start
	local postgres=$STORE
	redis_start
	start_server paxosd
	export HOLDFAST_STORE=$a
	once --keep-for 1d job -- sh -c 'echo result; echo warning >&2'
	once --keep-for 1d other -- true
	dcount next --id order-1 invoice
	for _ in 1 2 3; do dcount limit --per 1h visits 3; done
	paxosctl decide leader one
	paxosctl put -x 00ff 000a
	pad "$a" new
	for to in "$postgres" "$STORE" "$store_url" "$b"; do
		last=$(next_token "$from")
		begin_copy "$from" "$to"
		kill -KILL "$copier"
		finish_copy
		[ "$status" = 137 ]
		lease=$(lease_of "$to" holdfast/once-out/job)
		[ "$lease" -gt 0 ]
		run -1 paxosctl get -s "$to" --store-timeout 1m holdfast/once/job
		token=$(next_token "$to")
		[ "$token" -gt "$last" ]
		[ "${#token}" -le 14 ] # the most digits that a Lua client of paxosd can write
		paxosctl copy --store-timeout 1m --overwrite "$from" "$to" >/dev/null
		# The ID of dcount's shared lease means nothing in another store, and stays behind.
		cmp <(contents "$from" | sed '\|^holdfast/count-lease/|d') <(contents "$to")
		assert_compare "$(next_token "$to")" -gt "$token"
		assert_equal "$(lease_of "$to" holdfast/once/job)" "$lease"
		number=$((number + 1))
		assert_equal "$(dcount next -s "$to" --store-timeout 1m invoice)" "$number"
		from=$to
	done
	export HOLDFAST_STORE=$b
	assert_equal "$(dcount next --id order-1 invoice) $(dcount get visits)" '1 3'
	assert_equal "$(paxosctl decide leader two)" one
	once forget other
	run_tool once -q job -- sh -c 'echo result; echo warning >&2'
	assert_output_is result
	assert_stderr_is warning
	assert_equal "$(once list | wc -l)" 1
}

@test "copy: a lease keeps its remaining time, and a repeated copy changes nothing" {
	local lease left

	start_server paxosd
	lease=$(paxosctl lease -s "$store_url" --store-timeout 1m grant 1h | cut -f 1)
	paxosctl put -s "$store_url" --store-timeout 1m --lease "$lease" first 1
	paxosctl put -s "$store_url" --store-timeout 1m --lease "$lease" second 2
	has_aged() {
		left=$(curl -sS "$store_url/v3/lease/timetolive" -d "{\"ID\":\"$lease\"}" |
			jq -r .TTL)
		[ "$left" -le 3598 ]
	}
	wait_until 60 has_aged
	run -0 paxosctl copy "$store_url" "$a"
	assert_output_is $'done\t2\t0\t0\t0'
	paxosctl get -s "$a" --json --prefix '' >before
	run -0 paxosctl copy "$store_url" "$a"
	assert_output_is $'done\t0\t2\t0\t0'
	paxosctl get -s "$a" --json --prefix '' | cmp - before
	lease=$(lease_of "$a" first)
	run -0 paxosctl lease -s "$a" renew "$lease"
	[ "${output##*$'\t'}" -le $((left + 1)) ]
	[ "${output##*$'\t'}" -gt 3000 ]
	paxosctl lease -s "$a" revoke "$lease"
	assert_equal "$(contents "$a")" $'color\tred'
}

# bats test_tags=ci
@test "copy: tpc-coord remembers a committed transaction, and does not use an old lease ID" {
	start_server paxosd
	a=$store_url
	start_server paxosd
	b=$store_url
	postgres_start max_prepared_transactions=10
	write_database_plan
	tpc-coord run --store "$a" --log log --id move plan
	paxosctl copy "$a" "$b"
	tpc-coord run --store "$b" --log other --id move plan
	has_rows 1
	tpc-coord run --store "$b" --log other --id next plan
	has_rows 2
	assert_compare "$(lease_of "$b" holdfast/tpc/name/next)" -gt 0
}

# bats test_tags=ci
@test "copy: a write whose response is lost is recognized" {
	start_server paxosd
	pad "$a" new
	python3 "$HOLDFAST_SOURCE/tests/lib/servers/lossy_proxy.py" "$store_url" >proxy 3>&- 4>&- &
	wait_until 60 grep -q http proxy
	run -0 paxosctl copy "$a" "$(head -n 1 proxy)"
	assert_output_is $'done\t601\t0\t0\t0'
	grep -q dropped proxy
}

# bats test_tags=ci
@test "copy: conflicts are listed, and nothing is written" {
	paxosctl put -s "$b" color blue
	paxosctl put -s "$a" new 1
	# The values are equal, but the destination would lose this key.
	paxosctl put -s "$a" kept 1
	paxosctl put -s "$b" --lease "$(paxosctl lease -s "$b" grant 1h | cut -f 1)" kept 1
	paxosctl put -s "$a" --lease "$(paxosctl lease -s "$a" grant 9h | cut -f 1)" longer 1
	paxosctl put -s "$b" --lease "$(lease_of "$b" kept)" longer 1
	# The destination's main key would be added to the counter forever, but its shard expires.
	dcount limit -s "$a" --per 1h visits 9
	dcount set -s "$b" visits 5
	dcount limit -s "$b" --per 1h visits 9
	contents "$b" >before
	run_tool paxosctl copy --json "$a" "$b"
	assert_status 1
	assert_stderr_has '4 keys differ in the destination'
	assert_equal "$(jq -r .status <<<"$output" | uniq -c | xargs)" '4 conflict'
	contents "$b" | cmp - before
	paxosctl copy --overwrite "$a" "$b"
	assert_equal "$(paxosctl get -s "$b" color) $(lease_of "$b" kept)" 'red null'
	assert_equal "$(dcount get -s "$b" visits)" 2
}

# bats test_tags=ci
@test "copy: --overwrite raises a sequence, but never lowers one" {
	for _ in 1 2 3; do
		dcount next -s "$a" behind
		dcount next -s "$b" ahead
	done
	dcount next -s "$a" ahead
	dcount next -s "$b" behind
	run -1 paxosctl copy "$a" "$b"
	run -0 paxosctl copy --overwrite "$a" "$b"
	assert_output_has $'kept\tholdfast/count/ahead\nreplaced\tholdfast/count/behind\n'
	assert_output_has $'done\t1\t0\t1\t1'
	assert_equal "$(dcount next -s "$b" ahead) $(dcount next -s "$b" behind)" '4 4'
}

# bats test_tags=ci
@test "copy: --overwrite never lets a completed command run again or sooner" {
	local key job=(sh job)

	# The variables are in a script, because once would compare those that the command names.
	echo 'echo "$WHERE"; exit "${CODE:-0}"' >job
	WHERE=a run ! once -s "$a" crashed -- sh -c 'kill -KILL $$'
	has_crashed() { once list -s "$a" | grep -q 'crashed.*crashed'; }
	wait_until 60 has_crashed
	WHERE=a CODE=1 run -1 once -s "$a" failed -- "${job[@]}"
	WHERE=a once -s "$a" --keep-for 1h shorter -- "${job[@]}"
	WHERE=a once -s "$a" --keep-for 9h longer -- "${job[@]}"
	for key in crashed failed shorter longer; do
		WHERE=b once -s "$b" --keep-for 5h "$key" -- "${job[@]}"
	done
	run -0 paxosctl copy --overwrite "$a" "$b"
	assert_output_has $'kept\tholdfast/once/crashed'
	for key in crashed:b failed:b shorter:b longer:a; do
		assert_equal "$(WHERE=again once -q -s "$b" "${key%:*}" -- "${job[@]}")" "${key#*:}"
	done
}

# bats test_tags=ci
@test "copy: a source in a recovery period is refused" {
	redis_start
	paxosctl failover-wait -s "$STORE" --store-timeout 1m 1h
	redis_cli primary replicaof 127.0.0.1 "$(free_port)"
	redis_cli primary replicaof no one
	run -69 paxosctl copy "$STORE" "$b"
	assert_output_has 'may have lost data'
	paxosctl accept-loss -s "$STORE"
	run -75 paxosctl copy "$STORE" "$b"
	assert_output_has 'recovery period'
}

@test "copy: the lock-out of the manual stops the clients of PostgreSQL, but not the copy" {
	postgres_start
	postgres_add_pgbouncer
	dcount next -s "$PGBOUNCER_STORE" --store-timeout 1m invoice
	postgres_psql "$STORE" -c \
		'REVOKE EXECUTE ON FUNCTION holdfast.request_v1 FROM PUBLIC, app'
	run -77 dcount next -s "$STORE" --store-timeout 1m invoice
	run -77 dcount next -s "$PGBOUNCER_STORE" --store-timeout 1m invoice
	postgres_psql "$PGBOUNCER_STORE" -c 'CREATE TABLE orders (id integer)'
	paxosctl copy "${STORE/app@/postgres@}" "$b"
	assert_equal "$(dcount next -s "$b" invoice)" 2
}

@test "copy: the lock-outs of the manual stop the clients of Redis" {
	redis_start
	redis_cli primary acl setuser holdfast on '>secret' '~{holdfast}:*' +@all
	dcount next -s "${STORE/\/\////holdfast:secret@}" --store-timeout 1m invoice
	redis_cli primary acl setuser holdfast resetkeys
	run -77 dcount next -s "${STORE/\/\////holdfast:secret@}" --store-timeout 1m invoice
	paxosctl copy "$STORE" "$b"
	redis_cli primary copy '{holdfast}:head' '{holdfast}:retired'
	redis_cli primary set '{holdfast}:head' retired
	run -69 dcount next -s "$STORE" --store-timeout 1s invoice
	run -69 dcount next -s "$STORE?accept_data_loss=yes" --store-timeout 1s invoice
	redis_cli primary rename '{holdfast}:retired' '{holdfast}:head'
	assert_equal "$(dcount next -s "$STORE" --store-timeout 1m invoice)" 2
}

# bats test_tags=ci
@test "copy: a source with a lock, a leader, a running job or an open transaction is refused" {
	export HOLDFAST_STORE=$a
	run -75 dlock deploy -- paxosctl copy "$a" "$b"
	assert_output_has $'in-use\tholdfast/lock/deploy'
	run -75 paxosctl elect web one -- paxosctl copy "$a" "$b"
	assert_output_has $'in-use\tweb/'
	run -75 once job -- paxosctl copy "$a" "$b"
	assert_output_has $'in-use\tholdfast/once-run/job'
	paxosctl put holdfast/tpc/begun/x description
	run -75 paxosctl copy "$a" "$b"
	assert_output_has 'the source is in use'
	assert_no_output -1 contents "$b"
}

# bats test_tags=ci
@test "copy: a change to either store during the copy gives status 75" {
	local change

	start_server paxosd
	b=$store_url
	pad "$a" new
	once -s "$a" --store-timeout 1m job -- true
	for change in 'paxosctl put color green' 'paxosctl del color' 'dlock x -- true' \
		'once forget job'; do
		begin_copy "$a" "$b"
		# shellcheck disable=SC2086 # a command with its arguments
		on "$a" $change
		finish_copy
		[ "$status" = 75 ]
		grep -q 'the source was changed' errors
	done
	begin_copy "$a" "$b"
	paxosctl put -s "$b" --store-timeout 1m "$unwritten" theirs
	finish_copy
	[ "$status $(paxosctl get -s "$b" --store-timeout 1m "$unwritten")" = '75 theirs' ]
	grep -q 'the destination was changed' errors
	paxosctl put -s "$a" --store-timeout 1m color red
	begin_copy "$a" "$b"
	paxosctl del -s "$b" --store-timeout 1m color
	finish_copy
	[ "$status" = 75 ]
	grep -q 'the stores differ' errors
}

@test "copy: a namespace is copied alone, while another is in use" {
	pad "$a?namespace=one" new
	begin_copy "$a?namespace=one" "$b?namespace=two"
	paxosctl put -s "$a?namespace=other" --store-timeout 1m color green
	finish_copy
	[ "$status" = 0 ]
	assert_equal "$(contents "$a?namespace=one")" "$(contents "$b?namespace=two")"
	assert_equal "$(contents "$b" | wc -l)" 600
}

@test "copy: a lease that expires during the copy is not a change" {
	local lease

	start_server paxosd
	a=$store_url
	pad "$a" new
	lease=$(paxosctl lease -s "$a" --store-timeout 1m grant 3s | cut -f 1)
	# On a slow host, the lease may be over before the copy starts.
	paxosctl put -s "$a" --store-timeout 1m --lease "$lease" early 1 || :
	paxosctl put -s "$a" --store-timeout 1m --lease "$lease" "$unwritten-late" 2 || :
	begin_copy "$a" "$b"
	is_gone() {
		! paxosctl get -s "$a" --store-timeout 1m early &&
			! paxosctl get -s "$b" --store-timeout 1m early
	}
	wait_until 60 is_gone
	finish_copy
	[ "$status" = 0 ]
}

@test "copy: leases that expired while a database was idle are not a change" {
	postgres_start fsync=off
	# Each transaction of fill_store has its own lease, and a request removes 50 leases.
	"$HOLDFAST_BUILD/tests/lib/fill_store" "$STORE" 6000
	paxosctl put -s "$STORE" --store-timeout 1m permanent 1
	postgres_sql "UPDATE holdfast.leases SET deadline = now();
		UPDATE holdfast.head SET next_expiry = '-infinity'"
	run -0 paxosctl copy "$STORE" "$a"
	assert_output_has $'done\t1\t0\t0\t0'
}

# bats test_tags=ci
@test "copy: a source without keys is refused, because its URL may be mistyped" {
	dcount next -s "$a?namespace=shop" invoice
	run -66 paxosctl copy "$a?namespace=shpo" "$b"
	assert_output_has 'the source has no keys'
	run -66 paxosctl copy --dry-run "$a?namespace=shpo" "$b"
}

# bats test_tags=ci
@test "copy: --dry-run, a missing source and a copy onto itself change nothing" {
	run -0 paxosctl copy --dry-run "$a" "$b"
	assert_output_is $'dry-run\t1\t0\t0\t0'
	run -66 paxosctl copy "$b" "$a"
	assert_no_output find . -name 'b.db*'
	ln -s a.db link
	run -64 paxosctl copy "$a" local:link
	assert_output_has 'the same store'
	run -64 paxosctl copy "$a" b.db
	assert_equal "$(paxosctl put -s "$b" other 1 2>/dev/null)" 2
	run -0 paxosctl copy --dry-run "$a" "$b"
	assert_equal "$(paxosctl put -s "$b" other 1) $(paxosctl put -s "$a" other 1)" '3 3'
}

# bats test_tags=ci
@test "copy: large values are copied, and one that is too large is named" {
	local key

	start_server paxosd
	head -c 1400000 /dev/zero | tr '\0' x >large
	for key in large1 large2 large3; do
		paxosctl put -s "$a" "$key" <large
	done
	paxosctl put -s "$a" "$(head -c 65536 large | tr x d)" 1
	pad "$a" new
	paxosctl copy "$a" "$store_url"
	cmp <(contents "$a") <(contents "$store_url")
	# This fits in a request, but not together with the condition that protects its key.
	head -c 172000 large | cat large - | paxosctl put -s "$a" "huge$(head -c 500 large)"
	run -1 paxosctl copy "$a" "$store_url"
	[[ $output == *'cannot copy huge'*'1572000 bytes is too large'* ]]
}

# bats test_tags=ci
@test "copy: each side has its own TLS files and credentials, and only root raises the revision" {
	local source url

	start_server paxosd
	source=$store_url
	make_ca ca
	make_certificate ca server server IP:127.0.0.1
	mkfifo ready
	url=127.0.0.1:$(free_port)
	paxosd --new -d data -l "$url" --tls-cert server.pem --tls-key server.key --ready-fd 9 \
		9>ready 2>log 3>&- 4>&- &
	read -r _ <ready
	url=https://$url
	on "$source" paxosctl put --store-timeout 1m a 1
	on "$source" paxosctl user add --store-timeout 1m root --role root <<<first-secret
	on "$source" paxosctl auth enable --store-timeout 1m
	on "$url" paxosctl user add --store-timeout 1m --tls-ca ca.pem root --role root \
		<<<second-secret
	on "$url" paxosctl role add --store-timeout 1m --tls-ca ca.pem all
	on "$url" paxosctl role grant-permission --store-timeout 1m --tls-ca ca.pem \
		--all all readwrite
	on "$url" paxosctl user add --store-timeout 1m --tls-ca ca.pem jobs --role all \
		<<<third-secret
	on "$url" paxosctl auth enable --store-timeout 1m --tls-ca ca.pem
	export HOLDFAST_USER=root:first-secret
	run -77 paxosctl copy --to-tls-ca ca.pem "$source" "$url"
	[[ $output == *destination:* && $output != *secret* ]]
	(umask 077 && echo jobs:third-secret >login)
	run -77 paxosctl copy --to-tls-ca ca.pem --to-credentials login "$source" "$url"
	assert_output_has 'cannot raise the revision'
	echo root:second-secret >login
	run -0 paxosctl copy --to-tls-ca ca.pem --to-credentials login "$source" "$url"
	assert_output_is $'done\t1\t0\t0\t0'
	for url in postgres://u:secret@127.0.0.1:1/d redis://u:secret@127.0.0.1:1 x://u:secret@h; do
		run ! paxosctl copy --store-timeout 1s "$a" "$url"
		[[ $output == *destination:* && $output != *secret* ]]
	done
}

# copy_with SIDE OPTION FILE: copy from or to $url, with valid files for the side's other options.
copy_with()
{
	local -A files=([credentials]=login [tls-ca]=ca.pem [tls-crl]=ca.crl [tls-cert]=client.pem
		[tls-key]=client.key)
	local name arguments=("$url" "$b")

	[ "$1" = from ] || arguments=("$a" "$url")
	files[$2]=$3
	for name in "${!files[@]}"; do
		arguments+=("--$1-$name" "${files[$name]}")
	done
	paxosctl copy --dry-run "${arguments[@]}"
}

# bats test_tags=ci
@test "copy: each credential and TLS option is checked, applies to its side, and accepts a pipe" {
	local admin=(--store-timeout 1m --tls-ca ca.pem --tls-cert client.pem --tls-key client.key)
	local -A names=([from]=source [to]=destination)

	make_ca ca
	make_ca other
	make_certificate ca server server
	make_certificate ca client client
	make_crl ca
	mv ca.crl empty.crl
	make_crl ca server
	mv ca.crl revoked.crl
	mv empty.crl ca.crl
	(umask 077 && echo root:secret >login && echo root:wrong >wrong)
	install -m 644 login public
	install -m 644 client.key public.key
	mkfifo ready
	url=https://127.0.0.1:$(free_port)
	paxosd --new -d data -l "${url#*//}" --tls-ca ca.pem --tls-cert server.pem \
		--tls-key server.key --ready-fd 9 9>ready 2>log 3>&- 4>&- &
	read -r _ <ready
	on "$url" paxosctl put "${admin[@]}" color red
	on "$url" paxosctl user add "${admin[@]}" root --role root <<<secret
	on "$url" paxosctl auth enable "${admin[@]}"
	while read -r option good bad expected text; do
		for side in from to; do
			echo "--$side-$option $bad"
			run -0 copy_with "$side" "$option" <(cat "$good")
			run "-$expected" copy_with "$side" "$option" "$bad"
			assert_output_has "${names[$side]}"
			assert_output_has "$text"
			[[ $output != *root:secret* ]]
		done
	done <<-END
		credentials login wrong 77 password
		credentials login public 77 world-readable
		credentials login root:secret 66 not its content
		tls-ca ca.pem other.pem 77 untrusted
		tls-crl ca.crl revoked.crl 77 revoked
		tls-cert client.pem server.pem 65 does not match
		tls-key client.key public.key 77 world-readable
	END
}

# bats test_tags=ci
@test "copy: an etcd with a lower revision is refused unless lower tokens are accepted" {
	stores | grep -q etcd || skip 'needs etcd and a release build'
	start_server etcd
	once -s "$a" job -- echo result
	run -1 paxosctl copy "$a" "$store_url"
	assert_output_has 'etcdutl snapshot restore --mark-compacted --bump-revision'
	assert_no_output -1 contents "$store_url"
	run -0 paxosctl copy --allow-lower-tokens "$a" "$store_url"
	assert_output_has 'fencing tokens go back'
	for _ in 1 2 3 4; do paxosctl put -s "$store_url" --store-timeout 1m other 1; done
	run -0 paxosctl copy "$a" "$store_url"
	assert_output_is $'done\t0\t4\t0\t0'
	paxosctl copy "$store_url" "$b"
	cmp <(contents "$store_url") <(contents "$b")
}
