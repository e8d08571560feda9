#!/usr/bin/env bats
# once each: its placeholders, and the commands and lists that it refuses before anything runs.
# shellcheck disable=SC1083,SC2016,SC2094,SC2154 # commands expand their own variables

load ../../lib/common
load ../../lib/runbook
load ../../lib/batch

# refuses STATUS LIST MESSAGE ARG...: the batch must fail with this message, and store nothing.
refuses()
{
	run "-$1" once each b "${@:4}" <<<"$2"
	assert_output_has "$3"
	assert_equal "$(once list)" ''
}

@test "placeholders: each gives what GNU parallel gives" {
	local item expected count=0

	while read -r item expected; do
		assert_equal "$(once each -q $((++count)) -- echo '{.}|{/}|{//}|{/.}' <<<"$item")" \
			"$expected"
	done <<-'END'
		in/a.tar.gz in/a.tar|a.tar.gz|in|a.tar
		d.x/f       d.x/f|f|d.x|f
		a//b        a//b|b|a|b
		/a.         /a|a.|/|a
		{/}.{}      {/}|}.{}|{|}
	END
}

@test "placeholders: none may give an empty name" {
	local item

	for item in .env ./.env a/.env; do
		refuses 65 "b.c"$'\n'"$item" "empty name for the item $item" -- act out/{.}
		refuses 65 "$item" '{/.} gives an empty name' -c 'act "$1" "$2"' {//}/{/.}
	done
	refuses 65 a/ '{/} gives an empty name' -- act out/{/}
	refuses 65 a/ '{/} gives an empty name' -- act {//}/{/}
	refuses 65 / '{/.} gives an empty name' -- act {/.}
	assert_equal "$(once each -q 1 -- echo {} {/} {//} <<<.env)" '.env .env .'
	assert_equal "$(once each -q 2 -- echo {} {.} {//} <<<$'a/b/\n/')" $'a/b/ a/b/ a\n/ / /'
}

@test "placeholders: files are renamed one by one, and a repeated call skips them" {
	touch {1..5}.txt
	printf '%s\n' ./*.txt >items
	once each b -- mv {} {.}.old <items
	once each b -- mv {} {.}.old <items
	assert_equal "$(echo ./*.old)" './1.old ./2.old ./3.old ./4.old ./5.old'
}

@test "placeholders: two items must not give the same name" {
	refuses 65 $'a.png\nb.png\na.gif' 'the same {.}: a.png and a.gif' -- act {} {.}.jpg
	assert_output_has '-c with "${1%.*}"'
	refuses 65 $'x/a\ny/a' 'the same {/}' -- act {} out/{/}
	refuses 65 $'x/a.1\ny/a.2' 'the same {/.}' -- act {/.}
	refuses 65 $'x/a.1\nx/a.2' 'the same {.}' -- act {//}/{/.}
	refuses 65 $'x/a\ny/a' 'the same {/}' -- sh -c 'act {//} {/}'
	printf '%s\n' x/a.1 y/a.1 x/b.1 x/b.1 |
		once each b -- true {.} {//} {//}/{/} {//}/small/{/.}
}

@test "placeholders: other syntax of GNU parallel is refused, with the form for bash" {
	local form

	for form in '{#}' '{%}' '{1/.}' '{= s/a/b/ =}' '{-1}' '{-12//}' '{2/.}' '{3.}' \
		'{..}' '{/..}' '{+.}' '{2..}' '{##}'; do
		refuses 64 a 'of GNU parallel is not supported' -- act "out-$form"
		refuses 64 a "-c '" -c "act \"\$1\" $form"
	done
	for form in ::: :::: :::+; do
		refuses 64 a 'give the items on standard input' -- act "$form" x y
	done
	for form in '{/}' '{//}' '{/.}' '{}.gz' 'out/{}' '"old-{}"' '{}-old' '{}_2'; do
		refuses 64 a 'is not replaced in the text of -c' -c "act \"\$1\" >$form"
	done
}

@test "placeholders: the hinted argument of -c keeps files without an extension apart" {
	refuses 64 a "as in: -c 'COMMAND \"\$1\" \"\$2\"' {.}" -c 'mv "$1" {.}.old'
	refuses 65 $'a.png\na.gif' 'the same {.}' -c 'act "$1" "$2"' {.}
	touch a b
	printf '%s\n' ./a ./b | once each b -c 'mv "$1" "$2".old' {.}
	assert_equal "$(echo ./*.old)" './a.old ./b.old'
}

@test "placeholders: other braces are text" {
	assert_equal "$(once each -q 1 -- echo '{print $1}' '[0-9]{2}' '${1}${#}' a:::b <<<i)" \
		'{print $1} [0-9]{2} ${1}${#} a:::b i'
	assert_equal "$(once each -q 4 -- echo '{1..5}' '{2,3}' '{1.5}' '{-}' '@{-1}' '{2.' <<<i)" \
		'{1..5} {2,3} {1.5} {-} @{-1} {2. i'
	assert_equal "$(once each -q 2 -c 'echo ${1} ${#} "{}" ${NONE:-{}} |
		xargs -I{} find . -prune -exec echo {} \;' <<<i)" 'i 1 . .'
	assert_equal "$(once each -q 3 -c 'IFS=, read -r a b <<<"$1"; echo "$b$a"' <<<x,y)" yx
}

@test "placeholders: {{.}} is text, but other doubled braces keep their item" {
	local items=$'a.x\na.y\n.env'

	assert_equal "$(once each -q 1 -- echo --format '{{.}}' '{{json .}}' <<<"$items")" \
		"$(printf -- '--format {{.}} {{json .}} %s\n' a.x a.y .env)"
	assert_equal "$(once each -q 2 -c 'echo "{{.}}" "$1"' <<<a.x)" '{{.}} a.x'
	assert_equal "$(once each -q 3 -- echo '{{.}}{.}' '{{}}' '{{.},b}' '{a,{.}}' <<<a.x)" \
		'{{.}}a {a.x} {a,b} {a,a}'
}

@test "placeholders: {1} is text only if the command has \$1 or a placeholder" {
	refuses 64 a '{1} of GNU parallel' -- act out-{1}
	refuses 64 a '{1} of GNU parallel' -- act '{{.}}' {1}
	refuses 64 a '{1} of GNU parallel' -c 'act {1}'
	refuses 64 a '{1} of GNU parallel' --on-crash 'ask:test -e {1}' -- act {}
	refuses 64 a '{#} of GNU parallel' -- mv {} {#}.jpg
	refuses 64 a '{} is not replaced' -c 'mv "$1" {}.old'
	assert_equal "$(once each -q 1 -- echo '[0-9]{1}' {/} <<<d/i)" '[0-9]{1} i'
	assert_equal "$(once each -q 2 -c 'echo "HEAD@{1}" "$1"' <<<i)" 'HEAD@{1} i'
	assert_equal "$(once each -q 3 -c 'echo "[a]{1}" "${1%.*}"' <<<i.x)" '[a]{1} i'
	assert_equal "$(once each -q 4 -- sh -c 'echo "(a){1}" "$1"' sh <<<i)" '(a){1} i'
}

@test "placeholders: {1} is refused in a file name, even if the command uses the item" {
	local name counts=('\d{1}-(a|b){1}.txt' 's/[0-9]{1}.x//' 'stash@{1}')

	for name in '{1}' '{1}.jpg' 'out/{1}' 'old-{1}' 'old_{1}' '--out={1}' 'img{1}' 'log.{1}'; do
		refuses 64 a '{1} of GNU parallel' -- act {} "$name"
		refuses 64 a '{1} of GNU parallel' -c "act \"\$1\" \"$name\""
	done
	refuses 64 a '{1} of GNU parallel' --on-crash 'ask:cmp "$1" out/{1}' -- act {}
	assert_equal "$(once each -q b -- echo "${counts[@]}" {} <<<i)" "${counts[*]} i"
}

@test "lines: a row may have an empty last column, and its key is the whole row" {
	printf 'a\t1\nb\t\nb\t\t\r\n' | once each -q b -- printf '[%s]' >out
	assert_equal "$(<out)" $'[a\t1][b\t][b\t\t]'
}

@test "lines: only a login in a URL, or its parameter password, is a password" {
	local line

	for line in redis://:sesame@h 'a,pg://me:1234@h/db' pg://me@x.test:sesame@h \
		'smb://dom;me:sesame@h' ftp://me:se/same@h ftp://me:123456/x@h ftp://me:12ab@h \
		'{"a":"https://a.test","b":"pg://me:se,same@h"}' 'pg://h/db?password=sesame' \
		'pg://h/db?a=b&sslpassword=sesame' "pg://o'n:sesame@h" \
		'pg://h/db?pass%77ord=sesame' 'pg://h/db?a=b&ss%6C%70assword=sesame'; do
		refuses 65 "$line" 'line 1 has a URL with a password' -- act
	done
	cat >items <<-END
		{"site":"https://a.test","mail":"a@a.test"}
		{'site':'https://a.test','mail':'a@a.test'}
		'https://a.test','a@a.test'
		'https://a.test:8443','a@a.test'
		https://a.test:8443,a@a.test
		https://a.test:8443|a@a.test
		https://a.test;12:30:00;a@a.test
		https://a.test,mailto:a@a.test
		https://a.test?to=mailto:a@a.test
		https://[::1]:80/@anna
		pg://db:main a@a.test
		pg://db:main$(printf '\t')a@a.test
		ftp://anonymous:@a.test
		https://a.test/reset?password=&old_password_set=1
		{"site":"https://a.test/reset?pass%77ord="}
	END
	once each b -- echo <items | cmp - items
	assert_equal "$(once list | grep -c '^b/https://a.test:8443,a@a.test')" 1
}

@test "lines: -0 refuses a list that has a newline but no NUL" {
	touch a b
	refuses 65 $'a\nb' 'it has a newline, but no NUL' -0 -- rm -f
	refuses 65 a 'omit -0' -0 -- rm -f
	assert_equal "$(printf 'a\nb\0c\n' | once each -q0 1 -- printf '[%s]')" $'[a\nb][c\n]'
	assert_equal "$(printf a | once each -q0 2 -- printf '[%s]')" '[a]'
	once each -0 3 -- false </dev/null
}

@test "lines: padding, a comment or a password stops the batch before it starts" {
	refuses 65 $'1\n\n 2' 'line 3 starts with a space' -- act
	assert_output_has 'a corrected line is a new item, and runs again'
	refuses 65 $'1\n2 \r' 'line 2 ends with a space' -- act
	refuses 65 $'1\n\t2' 'line 2 starts with a tab' -- rm -f
	refuses 65 $'\xc2\xa0a' 'starts with a non-breaking space' -- act
	refuses 65 $'a\xe2\x80\x8b' 'ends with a zero-width space' -- act
	refuses 65 $'a\xa0' 'ends with a non-breaking space' -- act
	refuses 65 $'a\n# b' 'line 2 starts with #' -- act
	refuses 65 $'a\nftp://me:sesame@host/x' 'line 2 has a URL with a password' -- act
	[[ $output != *sesame* ]]
	effects_are
}

@test "lines: similar characters elsewhere are data" {
	printf '%s\n' 'a b' $'a\tb' 'a # b' voilà $'a\xc2\xa0b' \
		https://me@host:8/a@b app:1@sha256:12 >items
	once each b -- echo <items | cmp - items
}

@test "lines: the hinted -0 finishes a batch begun with padded lines, however they were saved" {
	local list filter

	printf ' %s\n' 1 2 >plain
	printf '\xef\xbb\xbf 1\r\n \t\r\n\r\n 2\r\n' >windows
	iconv -f UTF-8 -t UTF-16LE <windows >wide
	for list in plain windows wide; do
		rm -f effects
		once "$list/ 1" -- act ' 1'
		run -65 once each "$list" -- act <"$list"
		filter=${output#*pass the list through }
		eval "${filter%, and add -0} <$list" | once each -0 "$list" -- act
		assert_file_is effects $' 1\n 2'
	done
}
