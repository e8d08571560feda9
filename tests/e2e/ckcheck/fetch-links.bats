# ckcheck fetch: the symbolic links of a manifest.
# shellcheck disable=SC2154 # run sets stderr

bats_require_minimum_version 1.5.0
load ../../lib/common
load fetch

# publish_tree: list all files and links of src in S.
publish_tree()
{
	(cd src && ckcheck update -q ../links .)
	cp links S
}

@test "ckcheck fetch: links that stay inside are created, so that check accepts the copy" {
	mkdir -p src/only/links
	ln -s b src/sub/near
	ln -s ../../sub/./b src/only/links/far
	ln -s sub src/directory
	ln -s absent src/dangling
	publish_tree
	fetch 0 S src
	assert_stderr_is ''
	assert_output_has $'FETCHED\tonly/links/far'
	diff -r --no-dereference src dst
	ckcheck check -q -C dst S
	fetch 0 S src
	assert_equal "$(cut -f 1 <<<"$output" | uniq)" OK
	rm dst/sub/near dst/dangling
	fetch 0 --only sub/near S src
	assert_output_is $'FETCHED\tsub/near'
}

@test "ckcheck fetch: a link that may lead outside is MISSING, unless it is already right" {
	ln -s /etc src/absolute
	ln -s ../../x src/sub/above
	ln -s . src/self
	ln -s self/../x src/through
	publish_tree
	fetch 1 -q S src
	assert_output_is "$(printf 'MISSING\t%s\n' absolute sub/above through)"
	assert_stderr_has 'its target /etc may be outside'
	assert_files a self sub/b
	cp -a src/. dst
	fetch 0 S src
	ln -sfn /usr dst/absolute
	fetch 1 -q --repair S src
	assert_output_is $'MISSING\tabsolute'
	assert_equal "$(readlink dst/absolute)" /usr
}

@test "ckcheck fetch: a link replaces only a link, and only with --repair" {
	for name in directory file link; do
		ln -s a "src/$name"
	done
	publish_tree
	mkdir dst/directory
	echo mine >dst/file
	ln -s old dst/link
	fetch 1 -q S src
	assert_output_is "$(printf 'FAILED\t%s\n' directory file link)"
	assert_equal "$(readlink dst/link)" old
	fetch 1 -q --repair S src
	assert_output_is $'FAILED\tdirectory\nFAILED\tfile\nREPAIRED\tlink'
	assert_stderr_has 'replacing the link to old'
	assert_equal "$(readlink dst/link)" a
	assert_file_is dst/file mine
	assert_files a file link sub/b
}

@test "ckcheck fetch: nothing is created through a link, and a hidden link needs -C" {
	mkdir src/d
	ln -s ../a src/d/up
	ln -s a src/.hidden
	publish_tree
	ln -s . dst/d
	run -1 --separate-stderr env -C dst ckcheck fetch -q ../S ../src
	assert_output_is $'MISSING\t.hidden\nUNREADABLE\td/up'
	assert_files a d sub/b
	rm dst/d
	fetch 0 S src
}

@test "ckcheck fetch --repair: no link is replaced while a file has failed" {
	ln -s sub/b src/current
	publish_tree
	ln -s a dst/current
	mv src/sub/b b
	fetch 1 -q --repair S src
	assert_output_is $'MISSING\tsub/b\nFAILED\tcurrent'
	assert_equal "$(readlink dst/current)" a
	mv b src/sub/b
	fetch 0 --repair S src
	assert_equal "$(readlink dst/current)" sub/b
}
