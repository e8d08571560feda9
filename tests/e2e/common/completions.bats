#!/usr/bin/env bats
# Tests the committed completions by typing at the prompts of bash, zsh and fish.
# bats file_tags=slow,ci

load ../../lib/common

# Each line is what the user types, a bar for the tab, what the shell adds, and a period.
cases()
{
	cat <<-'END'
		paxosctl member pro|mote .
		paxosctl member --store http://db1:2379 rep|lace .
		paxosctl member --store=http://db1:2379 li|st .
		paxosctl member remove pro|.
		paxosctl lease -s postgres://app@db/app?sslmode=require rev|oke .
		paxosctl alarm d|isarm .
		paxosctl lease rev|oke .
		paxosctl auth ro|tate-key .
		paxosctl bench m|ix .
		paxosctl user gr|ant-role .
		paxosctl user get --revi|.
		paxosctl role grant-permission app w|rite .
		paxosctl role revoke-permission app w|.
		hashring node --ring ring dr|ain .
		hbmon set web maintenance=of|f .
		hbmon set web deg|raded=o.
		rpc resolve db1:7000 job f|ailed .
		tpc-coord resolve order c|ommit .
		once --on-crash rer|un .
		once step --on-crash=ref|use .
		once --on-crash a|sk:.
		once --slot w|eek .
		paxosd --protocol z|ab .
	END
}

# completes COMMAND SETUP: start a shell on a terminal, run SETUP in it, and type each case. Ctrl-A
# then moves to the start of the line, to make it the argument of echo.
completes()
{
	needs_program zsh
	cases | sed 's/|//' >expected
	cases | cut -d '|' -f 1 >typed
	# shellcheck disable=SC2016 # for zsh
	HOME=$PWD TERM=dumb timeout 120 zsh -fc '
		zmodload zsh/zpty
		zpty shell $1
		zpty -w shell "$2; printf %s- is ready"
		zpty -r shell seen "*is-ready-*"
		while read -r line; do
			print -v keys -f "%s\t.\" >>got; printf %%s- is ready\001echo \"" $line
			zpty -w shell $keys
			zpty -r shell seen "*is-ready-*"
		done <typed
		zpty -d shell' zsh "$@"
	diff expected got
}

@test "completions: bash completes the keywords of verbs and the values of options" {
	# shellcheck disable=SC2016 # for the inner shell
	completes 'bash --norc -i' 'for f in "$HOLDFAST_SOURCE"/completions/bash/*; do . "$f"; done'
}

@test "completions: zsh completes the keywords of verbs and the values of options" {
	# shellcheck disable=SC2016
	completes 'zsh -f -i -o emacs' \
		'fpath[1,0]=$HOLDFAST_SOURCE/completions/zsh; autoload compinit; compinit -uD'
}

@test "completions: fish completes the keywords of verbs and the values of options" {
	needs_program fish
	# shellcheck disable=SC2016
	completes 'fish --no-config -i' 'set fish_complete_path $HOLDFAST_SOURCE/completions/fish'
}
