#!/usr/bin/env bats
# Stray characters in the name of a store never select another, empty store.
# shellcheck disable=SC2154,SC2016,SC2030,SC2031 # set by run; commands expand their own variables

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/text_variants

setup()
{
	setup_directory
	export XDG_CONFIG_HOME=$PWD
	dcount set -s local:s.db n 7
}

@test "text variants: the store in holdfast.conf" {
	printf '%s\n' '# ours' "store = local:$PWD/s.db" >holdfast.conf
	reads_variants holdfast.conf 'dcount get n'
}

@test "store name: a final line end or blank is dropped" {
	dcount set -s 'local:s.db?namespace=a' n 8
	for end in $'\r' ' ' $'\t' $' \r' $'\n' $'\r\n'; do
		assert_equal "$(HOLDFAST_STORE=local:$PWD/s.db$end dcount get n)" 7
		assert_equal "$(dcount get -s "local:s.db?namespace=a$end" n)" 8
		HOLDFAST_STORE=local:$PWD/s.db$end run -75 dlock -s "local:s.db$end" job -- \
			env -u DLOCK_TOKEN dlock -n job -- true
	done
	HOLDFAST_STORE=$'\r' run -64 dcount get n
	assert_equal "$(echo s.db*[[:space:]]*)" 's.db*[[:space:]]*'
}

@test "store name: no store is created under a name with a blank, # or a semicolon" {
	for end in '  ; for cron' '  # for cron' ';' '#cron' $'\tcron' ' ?namespace=a'; do
		echo "store = local:$PWD/s.db$end" >holdfast.conf
		run -64 dcount next n
		run -64 dlock --show-store
		HOLDFAST_STORE=local:$PWD/s.db$end run -64 once --new-store job -- touch ran
		run -64 paxosctl copy local:s.db "local:s.db$end"
	done
	assert_output_has 'cannot contain a blank, # or ;'
	run -64 dcount get -s 'postgres://127.0.0.1:1/app # ours' n
	assert_no_output find . -name ran -o -name '*[[:space:]#;]*'
}

@test "store name: an existing store opens although its name has a blank, # or a semicolon" {
	for file in s.db*; do mv "$file" "our #1; s.db${file#s.db}"; done
	echo "store = local:$PWD/our #1; s.db" >holdfast.conf
	assert_equal "$(dcount incr n)" 8
}

@test "store name: an invisible character is refused, but only in the name" {
	for url in $'local:s.db\xc2\xa0' $'local:\xe2\x80\x8bs.db' $'local:s.db\r?namespace=a' \
		$'local:s.db\n# for cron'; do
		run -64 dcount get -s "$url" n
		assert_output_has 'the name of the store contains'
	done
	mkdir $'disk #1\xc2\xa0'
	dcount incr -s $'local:disk #1\xc2\xa0/s.db' n
	for url in $'redis://:a #b\xc2\xa0@127.0.0.1:1' \
		$'postgres://u:a #b\xc2\xa0@127.0.0.1:1/app' \
		$'postgres://127.0.0.1:1/app?password=a#b\xc2\xa0'; do
		dcount --show-store -s "$url"
	done
}

@test "store name: a store with a stray character is refused, with a command that renames it" {
	for end in $'\r' $'\n' $'\xc2\xa0'; do
		for file in s.db*; do mv "$file" "s.db$end${file#s.db}"; done
		run -64 --separate-stderr dcount get -s "local:s.db$end" n
		bash -c "${stderr##*run: }"
		assert_equal "$(dcount get -s 'local:s.db?must_exist=yes' n)" 7
	done

	for file in s.db*; do cp "$file" "s.db ${file#s.db}"; done
	dcount incr -s local:s.db n
	run -64 --separate-stderr dcount get -s 'local:s.db ' n
	bash -c "${stderr##*run: }"
	assert_equal "$(dcount get -s 'local:s.db ' n)" 8
	assert_equal "$(dcount get -s local:s.db.stray n)" 7
}
