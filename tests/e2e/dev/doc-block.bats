#!/usr/bin/env bats
# Tests dev/test/doc-block on a small tree.
# shellcheck disable=SC2016 # the pages contain backticks

load ../../lib/dev

setup()
{
	setup_directory
	copy_tree dev/test/doc-block
	mkdir -p docs examples tests/e2e/tool
	touch README.md tests/UNTESTED
	printf '%s\n' '```sh' 'echo one' '```' '- An item:' '  ```crontab' '  @daily two' '  ```' \
		'```console' '$ echo one' '```' >docs/page.md
}

@test "doc-block: prints the only block that contains a text" {
	run -0 python3 dev/test/doc-block page one
	assert_output_is 'echo one'
	run -0 python3 dev/test/doc-block page two
	assert_output_is '@daily two'
	run -65 python3 dev/test/doc-block page o
	run -65 python3 dev/test/doc-block page three
}

@test "doc-block: a block or an example needs a test or a reason, but not both" {
	local check=(python3 dev/test/doc-block --check)

	touch examples/a.sh
	echo "# doc_block page 'one'; a.sh" >tests/e2e/tool/a.bats
	for untested in docs/page.md:1 docs/page.md:5 examples/a.sh; do
		refuses "$untested: no test runs this" "${check[@]}"
	done
	echo "doc_block page 'one' | sh; a.sh" >tests/e2e/tool/a.bats
	printf 'page\ttwo\n' >tests/UNTESTED
	refuses 'expected a page, a text and a reason' "${check[@]}"
	printf 'page\ttwo\tIt takes a day.\n' >tests/UNTESTED
	accepts "${check[@]}"
	echo "doc_block page 'two'" >>tests/e2e/tool/a.bats
	refuses 'this needs no entry' "${check[@]}"
	sed -i s/two/changed/ docs/page.md
	refuses "0 blocks of page.md contain 'two'" "${check[@]}"
}
