#!/usr/bin/env bats
# Rules that the options of all tools follow.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common

@test "options: contradictory options are a usage error" {
	export HOLDFAST_STORE="local:$PWD/store"
	while read -r -a words; do
		run_tool "${words[@]}" </dev/null
		assert_status 64
		assert_stderr_has 'cannot be used with'
	done <<-END
		ckcheck check --strict --lenient
		ckcheck sum --format sfv --tag
		ckcheck check --status --json
		ckcheck sum --json --tag
		ckcheck sum --json --format sfv
		hbmon status --exit-code --json
		ckcheck sum --progress --no-progress
		dlock -n -w 1 lock -- true
		dlock --shared -x lock -- true
		dlock --shared -N 2 lock -- true
		dlock acquire --nonblock -w 1 lock
		hashring plan --steps 2 --keys old new
		once -n -w 1 key -- true
		paxosctl del --prefix --if-rev 1 key
		paxosctl get --count-only --keys-only key
		paxosctl get --raw --json key
		paxosctl put --if-absent --if-value old key new
		paxosctl put --ttl 1 --lease 1 key value
		paxosctl watch --now --from-rev 1 key
	END
}

@test "options: two spellings of one option can be combined" {
	dlock -s "local:$PWD/store" -n --nonblock lock -- true
	ckcheck sum -z -0 </dev/null
}

@test "options: a second input is refused, instead of replacing the first" {
	local line words
	for line in 'hashring map --ring' 'hashring map --nodes' 'ckcheck check --directory' \
		'dlock list --store' 'once list --store' 'dcount list --store' \
		'paxosctl get --store' 'paxosd run --config' 'hbmon run --to' \
		'rpc serve --config' 'tpc-coord run --log' 'lincheck check --init'; do
		read -ra words <<<"$line"
		run -64 "${words[@]}" local:1 "${words[2]}" local:2 </dev/null
		[[ $output == *"${words[2]} cannot be repeated"* ]]
	done
}
