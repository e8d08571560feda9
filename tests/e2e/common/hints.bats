#!/usr/bin/env bats
# A hinted command acts on the name that it shows, and runs nothing else.
# shellcheck disable=SC2154,SC2016 # stderr is set by run, and the names must not expand

bats_require_minimum_version 1.5.0
load ../../lib/common

names=('a $(touch injected)' "a'\$(touch injected)'" '-a b')
paths=("${names[@]}" $'a\n\e\xff;touch injected')

# Paste the hint from the word $1 to its end.
paste_from()
{
	local hint=${stderr##*hint: }

	[[ $hint == *"$1"* ]] || fail "$stderr"
	bash -c "$1${hint#*"$1"}"
	[ ! -e injected ]
}

@test "hints: dlock break clears a halted lock of any name" {
	export HOLDFAST_STORE=local:$PWD/store
	for name in "${names[@]:0:2}" -5; do
		for reader in holder waiter; do
			run_tool dlock run --stop-on-failure --slots 1 "$name" -- false
			[ "$reader" = holder ] ||
				run_tool dlock run --stop-on-failure --slots 1 "$name" -- true
			paste_from 'dlock break'
			dlock run --stop-on-failure --slots 1 "$name" -- true
		done
	done
}

@test "hints: dlock break repeats the caller's --store, and works in another directory" {
	export HOLDFAST_STORE=local:$PWD/other
	mkdir elsewhere
	for reader in holder waiter; do
		run_tool dlock run -s 'local:a&store' --stop-on-failure --slots 1 web -- false
		[ "$reader" = holder ] ||
			run_tool dlock run -s 'local:a&store' --stop-on-failure --slots 1 web \
				-- true
		(cd elsewhere && paste_from 'dlock break')
		dlock run -s 'local:a&store' --stop-on-failure --slots 1 web -- true
	done
}

@test "hints: once names a store with control characters" {
	mkdir "${paths[3]}"
	once -s "local:$PWD/${paths[3]}/store" job-1 -- true
	run_tool once forget -s "local:$PWD/${paths[3]}/store" job
	paste_from 'once list' >keys
	grep -q job-1 keys
}

@test "hints: mv renames a store whose own name has control characters" {
	dcount set -s local:store n 7
	for file in store*; do
		mv "$file" "${paths[3]}${file#store}"
	done
	run_tool dcount get -s "local:$PWD/${paths[3]}" n
	assert_status 64
	paste_from old=
	assert_equal "$(dcount get -s "local:$PWD/a" n)" 7
}

@test "hints: chmod protects a key file of any name" {
	for path in "${paths[@]}"; do
		printf '%064d\n' 1 >"$path"
		chmod 644 "./$path"
		run_tool hbmon key -k "$path" web
		paste_from chmod
		assert_equal "$(stat -c %a "./$path")" 640
	done
}

@test "hints: cp restores a manifest of any name" {
	mkdir tree
	echo data >tree/file
	for path in "${paths[@]}"; do
		ckcheck update --protect 10 -- "$path" tree
		mv -- "$path" saved
		run_tool ckcheck update -- "$path" tree
		paste_from 'cp -p'
		cmp -- "$path" saved
	done
}

@test "hints: a lost store of any name is created again" {
	mkdir "${paths[3]}"
	# No store is created under a name with a blank, # or a semicolon.
	for path in "${names[@]//[[:blank:]#;]/}" "${paths[3]}/store"; do
		dcount incr -s "local:$PWD/$path" n
		rm -- "$path"
		run_tool dcount incr -s "local:$PWD/$path" n
		paste_from 'dcount list'
		[ -e "$path" ]
	done
}

@test "hints: rpc quotes a host" {
	run_tool rpc attach -- '-a;b' ''
	assert_stderr_has "hint: rpc jobs -- '-a;b'"
}

@test "hints: a path that is too long is not truncated to another path" {
	path=$(printf '%0200d/' 1 2 3)
	mkdir -p "$path"
	printf '%064d\n' 1 >"$path/key"
	chmod 644 "$path/key"
	run_tool hbmon key -k "$path/key" web
	assert_stderr_has 'hint: chmod g-w,o-rw ... (cannot be shown in full)'
	run -2 bash -n -c "${stderr##*hint: }"
}

@test "hints: the escapes of a daemon's log do not unquote a path" {
	run_tool paxosd -n a -d "${names[1]}"
	hint=$(grep -o '"paxosd --new .*"' <<<"$stderr")
	bash -c ": ${hint:1:-1}"
	[ ! -e injected ]
	eval "set -- $(jq -r . <<<"$hint")"
	[ "$6" = "${names[1]}" ]
}

@test "hints: the command that creates a key keeps it private, and never replaces a key" {
	umask 022
	for option in '--listen 0.0.0.0:0' '--listen 127.0.0.1:0 --ping-listen 127.0.0.1:0'; do
		rm -f hbmon.key
		# shellcheck disable=SC2086 # several words
		run_tool timeout 60 hbmon watch --config /dev/null --control socket $option
		command=$(grep -oE '(\(umask|openssl).*hbmon.key\)?' <<<"$stderr")
		sh -c "$command"
		cp hbmon.key before
		run sh -c "$command"
		cmp before hbmon.key
		hbmon key -k hbmon.key web >/dev/null
	done
}

@test "hints: a directory that is shared like /tmp keeps its mode" {
	mkdir -m 1777 shared
	run_tool tpc-coord recover --log shared
	assert_stderr_has 'other users can write to shared'
	[[ $stderr != *chmod* ]] || fail "$stderr"
}

@test "hints: tpc-coord outcome reads the caller's log" {
	mkdir files
	echo text >source
	printf 'files file:%s/files\n\tput %s source\n' "$PWD" a >first
	printf 'files file:%s/files\n\tput %s source\n' "$PWD" b >second
	tpc-coord run --log 'my log' --id job first
	run_tool tpc-coord run --log 'my log' --id job second
	cd files
	paste_from 'tpc-coord outcome' >outcome
	grep -q committed outcome
}
