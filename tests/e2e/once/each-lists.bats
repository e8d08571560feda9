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

	for form in '{#}' '{%}' '{1}' '{1/.}' '{= s/a/b/ =}' '{-1}' '{-12//}' '{2/.}' '{3.}' \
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

@test "lines: padding, a comment or a password stops the batch before it starts" {
	refuses 65 $'1\n\n 2' 'line 3 starts with a space' -- act
	assert_output_has 'a corrected line is a new item, and runs again'
	refuses 65 $'1\n2 \r' 'line 2 ends with a space' -- act
	refuses 65 $'1\t' 'line 1 ends with a tab' -- act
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
