#!/usr/bin/env bats
# Parameters, work from files, lists of addresses and parallel work.
# shellcheck disable=SC2154 # set by run
# shellcheck disable=SC2016 # hook scripts and SQL contain literal dollar signs

bats_require_minimum_version 1.5.0
load ../../lib/common

# The hook keeps a prepared branch in the file state/ID, and renames it to the participant's name on
# commit.
setup()
{
	setup_directory
	mkdir state
	export HOOK_DIR=$PWD/state
	cat >hook <<-'END'
		#!/bin/sh
		cd "$HOOK_DIR" || exit 1
		case $1 in
		prepare) cat >"$2" ;;
		commit) [ ! -e "$2" ] || mv "$2" "$TPC_BRANCH" ;;
		rollback) rm -f "$2" ;;
		*) echo 'tpc-answer: unsupported' ;;
		esac
	END
	chmod +x hook
	printf 'one exec:./hook\n\thello\n' >plan
}

teardown()
{
	end_jobs
}

# named STATUS ARGUMENT...: run the plan under one name, and expect this exit status.
named()
{
	run_tool tpc-coord run --log log --id same "${@:2}" plan
	assert_status "$1"
}

@test "tpc-coord plan: a name identifies the parameters, whatever their order and source" {
	printf 'x\n' >value
	named 0 -v a@value -v b@/dev/null --literal c=@value
	named 0 --literal c=@value -v b= -v $'a=x\n'
	named 0 --literal c=@value -v b= -v a@- <value
	named 122 -v a=x@value -v b= --literal c=@value
	named 122 -v a@value -v b= -v c@value
	named 122 -v a@value --literal c=@value
	named 122 -v $'a=x\nb' --literal c=@value
}

@test "tpc-coord plan: invalid parameters are refused without showing their values" {
	for argument in secret =secret 1a=secret a-b=secret; do
		named 64 -v "$argument"
		[[ $stderr == *"expected NAME=VALUE"* && $stderr != *secret* ]]
	done
	named 64 -v a=1 --literal a=2
	named 66 -v a@missing
	echo secret >value
	named 64 -v a=@value
	assert_stderr_has 'write -v NAME@FILE'
	named 64 --literal a@value
	named 65 -v a@/dev/zero
	run_tool tpc-coord run --log log -v a@- - <plan
	assert_status 64
}

@test "tpc-coord plan: standard input is read only once, under any name" {
	echo 'a exec:true' >plan
	run -64 tpc-coord run --log log -v a@/dev/stdin -v b@/dev/fd/0 plan < <(echo value)
	run -64 tpc-coord run --log log - < <(echo 'a exec:true < /dev/stdin')
}

@test "tpc-coord plan: work from a file arrives byte for byte at each member of a list" {
	printf '  a\r\n#b\n\0\377\n\nno newline' >work
	printf '# hosts\nweb1\n\nweb 2\n' >list
	mkdir elsewhere
	echo 'h@list exec:./hook2 {} < work' >elsewhere/plan
	printf '#!/bin/sh\nshift $(($# - 2))\nexec %s "$@"\n' "$PWD/hook" >hook2
	chmod +x hook2
	tpc-coord run --log log elsewhere/plan
	cmp work state/h.web1
	cmp work state/h.2
	rm state/*

	tpc-coord serve --log log 3>&- &
	wait_until 60 tpc-coord begin --log log --id served elsewhere/plan
	tpc-coord commit --log log served
	cmp work state/h.web1
	cmp work state/h.2
}

@test "tpc-coord plan: a name identifies the contents of the work file and of the list" {
	echo hook >list
	echo a >work
	echo 'h@list exec:./{} < work' >plan
	named 0
	echo '# a comment' >>list
	named 0
	echo b >work
	named 122
	echo a >work
	echo ./hook >>list
	named 122
}

@test "tpc-coord plan: a missing, empty or binary file is refused before any work" {
	echo 'db sqlite:db < work' >>plan
	named 66
	[[ $stderr == *"plan: line 3: cannot read work: "* ]]
	: >work
	named 65
	[[ $stderr == *"line 3: work: the file is empty"* ]]
	printf 'select 1;\0drop table t' >work
	named 65
	[[ $stderr == *"line 3: work: line 1 contains a NUL byte"* ]]
	ln -sf /dev/zero work
	named 65
	[ ! -e log ]
}

@test "tpc-coord plan: a declared parameter that nothing uses is refused" {
	sqlite3 db 'create table t(note text)'
	printf ":note text\ndb sqlite:db\n\tinsert into t values (':note');\n" >plan
	run_tool tpc-coord run --log log -v note=paid plan
	assert_status 65
	assert_stderr_has 'plan: no participant uses the parameter note'
	assert_stderr_has 'outside quotes'
	sed -i "s/':note'/:note/" plan
	tpc-coord run --log log -v note=paid -v spare=1 plan
	assert_equal "$(sqlite3 db 'select note from t')" paid
}

@test "tpc-coord plan: an undeclared parameter that nothing can use gets a warning" {
	printf ":used text\ndb sqlite:missing\n\tselect :used, ':quoted';\n" >plan
	run_tool tpc-coord run --log log -v used=1 -v quoted=2 plan
	[[ $stderr == *"uses the parameter quoted"* && $stderr != *"parameter used"* ]]
	echo 'one exec:./hook' >>plan
	run_tool tpc-coord run --log log -v used=1 -v quoted=2 plan
	[[ $stderr != *"no participant uses"* ]]
}

@test "tpc-coord plan: members of a list run in parallel, at most --jobs at a time" {
	# Each prepare waits for its partner, and records how many were running.
	cat >pair <<-'END'
		#!/bin/sh
		[ "$2" != list ] || echo 'tpc-answer: unsupported'
		[ "$2" = prepare ] || exit 0
		touch "state/running.$1"
		if [ $(($1 % 2)) = 0 ]; then : >"pair$(($1 / 2))"; else : <"pair$(($1 / 2))"; fi
		find state -name 'running.*' | wc -l >>counts
		rm "state/running.$1"
	END
	chmod +x pair
	mkfifo pair0 pair1 pair2
	seq 0 5 >list
	echo 'h@list exec:./pair {}' >plan
	named 0 --jobs 2 --timeout 100
	assert_equal "$(wc -l <counts)" 6
	assert_compare "$(sort -n counts | tail -1)" -le 2
}

@test "tpc-coord plan: a terminal shows how many participants have prepared" {
	cat >slow <<-'END'
		#!/bin/sh
		[ "$2" != list ] || echo 'tpc-answer: unsupported'
		[ "$1$2" != 3prepare ] || : <go
	END
	chmod +x slow
	mkfifo go
	seq 6 >list
	echo 'h@list exec:./slow {}' >plan
	script -qfec 'tpc-coord run --log log -t 100 --id wide plan' shown </dev/null >/dev/null &
	wait_until 60 grep -q 'wide: 6/6 worked, 5 prepared; waiting for h.3 prepare' shown
	: >go
	wait $!
}

@test "tpc-coord: a piped plan needs a final newline, unlike a file" {
	printf 'a exec:./hook\n\tDELETE FROM t' >plan
	for verb in run begin; do
		for path in - /dev/stdin; do
			run -65 --separate-stderr tpc-coord $verb --log log $path < <(cat plan)
			assert_stderr_has 'may be truncated'
		done
		run -65 tpc-coord $verb --log log <(cat plan)
	done
	run -65 perl -MSocket -e 'socketpair(R, W, AF_UNIX, SOCK_STREAM, 0); print W <STDIN>;
		close W; open STDIN, "<&R"; exec @ARGV' tpc-coord run --log log - <plan
	assert_no_output ls state
	tpc-coord run --log log plan
	tpc-coord run --log log - <plan
	(cat plan && echo) | tpc-coord run --log log -
}

@test "tpc-coord: a piped list or work file needs a final newline, unlike binary work or a value" {
	echo 'a exec:./hook < /dev/stdin' >work.plan
	echo 'a@/dev/stdin exec:env HOST={} ./hook' >list.plan
	for plan in work.plan list.plan; do
		run -65 --separate-stderr tpc-coord run --log log $plan < <(printf cut)
		assert_stderr_has 'may be truncated'
	done
	assert_no_output ls state
	printf 'x\0y' | tpc-coord run --log log -v a@<(printf value) work.plan
	printf 'x\0y' | cmp - state/a
}
