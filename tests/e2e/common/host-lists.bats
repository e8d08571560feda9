#!/usr/bin/env bats
# One list of hosts suits every verb that reads such a list.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator
load ../../lib/rpc

# Each command reads the file `hosts`, and fails or prints something else if it misreads a name.
VERBS=(
	"hbmon live --probe 'exec:test -d {}.d' - <hosts"
	"hbmon wait --probe 'exec:test -d {}.d' - <hosts"
	'hashring map --ring hosts keys'
	'hashring grep --ring hosts unix:a keys'
	'hashring split --ring hosts -o share-%n keys && tail share-*'
	'hashring explain --ring hosts key'
	'hashring stats --ring hosts'
	'hashring lint -l rendezvous --ring hosts'
	'hashring tune --ring hosts'
	'hashring dump --ring hosts'
	'hashring plot --ring hosts'
	'hashring plan --moves plain hosts <keys'
	'hashring export -l nginx hosts'
	'hashring import --from ketama hosts'
	'rpc fleet --jobs 1 --no-input hosts greet'
	'tpc-coord run --log decisions plan >/dev/null && rm -v ./*.d/keys'
	'tpc-coord begin --log served plan | xargs tpc-coord commit --log served >/dev/null &&
		rm -v ./*.d/keys'
)

# bats test_tags=slow,ci
@test "host lists: every verb accepts comments, blank lines, CRLF and a byte order mark" {
	local verb text host failed=0

	for host in unix:a unix:b; do
		offer greet 'echo hello'
		server=$host serve
		mkdir $host.d
		echo $host >>plain
	done
	seq 20 >keys
	printf 'host@hosts file:{}.d\n put keys keys\n' >plan
	start_serve --log served
	for verb in "${VERBS[@]}"; do
		cp plain hosts
		sh -c "$verb" >expected || failed=1
		for text in '\xef\xbb\xbfunix:a\r\nunix:b' \
			'unix:a\n\xef\xbb\xbf# second file\n\xef\xbb\xbfunix:b\n' \
			'\xef\xbb\xbf# all hosts\r\n\r\n unix:a \r\n\t#unix:c\n \n\nunix:b\n#'; do
			printf %b "$text" >hosts
			if ! sh -c "$verb" >actual || ! cmp expected actual; then
				echo "failed: $verb: $text"
				failed=1
			fi
		done
	done
	stop_serve
	[ $failed = 0 ]
}

@test "host lists: comments count as lines, but not as names" {
	run -65 hbmon live --probe 'exec:true {}' - <<<'# none'
	run -65 --separate-stderr hbmon live --probe 'exec:true {}' - <<<$'# one\n\na\001'
	assert_stderr_has 'line 3'
}

@test "host lists: tpc-coord commits on the hosts that hbmon live prints" {
	mkdir a b
	touch a/up new
	printf '%s\n' '# all hosts' a b >hosts
	printf 'host@/dev/stdin file:{}\n put new new\n' >plan
	hbmon live --probe 'exec:test -e {}/up' - <hosts | tpc-coord run --log log plan
	assert_equal "$(echo ?/new)" a/new
	rm a/up
	run -65 tpc-coord run --log log plan < <(hbmon live --probe 'exec:test -e {}/up' - <hosts)
}
