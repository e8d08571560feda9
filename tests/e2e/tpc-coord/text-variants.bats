#!/usr/bin/env bats
# Plans, lists, work files and configuration files are read alike, however an editor has saved them.
# shellcheck disable=SC2154,SC2016 # set by run; reads_variants expands the commands
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator
load ../../lib/text_variants

setup()
{
	setup_directory
	mkdir a b
	echo new >source
	sqlite3 db 'create table note (body text)'
}

teardown()
{
	end_jobs
}

# effects COMMAND...: run the command, and print and undo what it has changed.
effects()
{
	"$@" >/dev/null || return
	find a b -mindepth 1 -name '.*' -prune -o -printf '%p %l\n' | sort
	sqlite3 db 'select hex(body) from note; delete from note'
	rm -f a/* b/*
}

run_plan='effects tpc-coord run --log log plan'

@test "text variants: a plan" {
	printf '%s\n' 'lite sqlite:db' "	insert into note values ('Zoë')" 'files file:a' \
		'	link current v2' >plan
	reads_variants plan "$run_plan"
	printf '%s\n' ':v text' 'lite sqlite:db' '	insert into note values (:v)' \
		'# the entry is last' 'files file:a < work' >plan
	echo 'link current v2' >work
	reads_variants plan 'effects tpc-coord run --log log -v v=1 plan'
}

@test "text variants: a list, and a file of changes" {
	echo 'files@list file:{} < changes' >plan
	printf '%s\n' a b >list
	printf '%s\n' 'put copy source' 'link current v2' >changes
	reads_variants list "$run_plan"
	reads_variants changes "$run_plan"
}

@test "text variants: a file of SQL, in a plan and for exec" {
	echo 'lite sqlite:db < work' >plan
	printf '%s\n' '-- a note' "insert into note values ('Zoë');" >work
	reads_variants work "$run_plan" comment
	start_serve --log log
	interact() {
		local gid

		gid=$(tpc-coord begin --log log - <<<'lite sqlite:db')
		tpc-coord exec --log log -f work "$gid" lite &&
			tpc-coord commit --log log "$gid" && return
		tpc-coord abort --log log "$gid" 2>/dev/null
		return 1
	}
	reads_variants work 'effects interact' comment
}

@test "text variants: SQLite refuses SQL that is not UTF-8, and a hook gets the bytes of a file" {
	printf "insert into note values ('Zo\\xeb');\\n" >work
	run_tool tpc-coord run --log log - <<<'lite sqlite:db < work'
	assert_status 1
	assert_stderr_has 'not valid UTF-8'
	assert_no_output sqlite3 db 'select * from note'
	printf '%s\n' '#!/bin/sh' 'case $1 in prepare) cat >got ;;' \
		'list | status) echo "tpc-answer: unsupported" ;; esac' >hook
	chmod +x hook
	printf '\xef\xbb\xbf%s\r\n' "insert into note values ('x');" |
		iconv -t UTF-16LE -f UTF-8 >work
	printf '%s\n' exec:./hook sqlite:db >list
	tpc-coord run --log log - <<<'both@list {} < work'
	cmp work got
	assert_equal "$(sqlite3 db 'select * from note')" x
}

@test "text variants: an invisible character is part of a name inside it, or after a backslash" {
	printf 'files file:a\n\tput 9\xe2\x80\xafAM source\n\tput end\\\xc2\xa0 source\n' >plan
	tpc-coord run --log log plan
	cmp source a/$'9\xe2\x80\xafAM'
	cmp source a/$'end\xc2\xa0'
}
