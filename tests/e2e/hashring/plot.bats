# hashring plot: the picture states the figures of plan and stats, in a bounded space.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

# print_ring COUNT FORMAT [ZONES]: the nodes take turns in the zones z0, z1, ...
print_ring() {
	echo 'hashring 1'
	seq "$1" | awk -v format="$2" -v zones="${3:-0}" \
		'{ printf "node " format "%s\n", $1, zones ? " zone=z" $1 % zones : "" }'
}

# texts ARG...: run plot, require valid XML, and write the visible texts to the file `texts`.
texts() {
	hashring plot "$@" >plot.svg
	/usr/bin/python3 -c 'import xml.etree.ElementTree as tree
for text in tree.parse("plot.svg").findall("{*}text"):
    for title in text.findall("{*}title"):
        title.text = ""
    print("".join(text.itertext()))' >texts
}

height() {
	sed -n 's/^<svg .* height="\([0-9]*\)".*/\1/p' plot.svg
}

@test "hashring plot: a change starts with the share that moves, and shows the flows of plan" {
	printf '%s\n' a b c d >old
	printf '%s\n' a b c d e >new
	texts -R 3 old new
	assert_equal "$(head -n 1 texts)" '20.0 % of the data moves'
	hashring plan -R 3 old new | sort -k 4nr | awk '{ printf "%s\n%.1f %%\n", $1, $4 }' >wanted
	printf 'e (joins)\n20.0 %%\n' >>wanted
	sed '1,/^to$/d; /^Load of/,$d' texts | diff wanted -
	assert_equal "$(grep -c fill-opacity plot.svg)" 4
	texts old old
	assert_equal "$(head -n 1 texts)" 'No data moves'
}

@test "hashring plot: --vnodes applies to both rings" {
	printf '%s\n' a b c >list
	texts --vnodes 40 list list
	assert_equal "$(head -n 1 texts)" 'No data moves'
}

@test "hashring plot: points out moves between unchanged nodes" {
	printf '%s\n' 'a 6' 'b 3' 'c 2' >old
	cat old - <<<'d 1' >new
	texts -l ketama old new
	grep -q 'moves between unchanged nodes' texts
	texts old new
	run -1 grep 'unchanged nodes' texts
}

@test "hashring plot: bars have the loads of stats, grouped by zone and busiest first" {
	print_ring 8 n%d 3 >ring
	texts -R 3 --spread zone ring
	for zone in z0 z1 z2; do
		echo "$zone"
		hashring stats -R 3 --spread zone --ring ring | sort -k 3nr | cut -f 1 |
			grep -Fx "$(awk -v zone="zone=$zone" '$3 == zone { print $2 }' ring)"
	done >wanted
	grep -x '[nz][0-9]' texts | diff wanted -
	assert_equal "$(grep -x -A 1 z0 texts)" $'z0\n1.33'
}

@test "hashring plot: large rings are summarized" {
	print_ring 60 n%d 3 >old
	print_ring 61 n%d 3 | grep -v 'n3 ' >new
	texts old new
	grep -qx 'n3 (leaves)' texts
	grep -qx '[0-9]* nodes in z1' texts
	assert_equal "$(grep -cx 'n[0-9]*' texts)" 61
	assert_compare "$(height)" -lt 1200
	for zones in 0 3 200; do
		print_ring 500 n%d "$zones" >old
		print_ring 550 n%d "$zones" | sed 2,30d >new
		texts old new
		assert_compare "$(height)" -lt 1600
	done
}

@test "hashring plot: names are escaped, and long ones stay distinct" {
	print_ring 3 'cache-%d.sessions.internal.example.com:11211' >ring
	texts ring
	grep -qx cache-2 texts
	grep -q '<title>cache-2.sessions.internal.example.com:11211<' plot.svg
	print_ring 3 'größe-größe-größe-größe-größe-größe-%d-größe-größe-größe' >ring
	echo 'node b<&> zone=<z>' >>ring
	texts ring
	assert_equal "$(grep '^größe.*…' texts | sort -u | wc -l)" 3
	grep -qx 'b<&>' texts
}

@test "hashring plot: takes the rings as options or operands" {
	print_ring 2 n%d >old
	print_ring 3 n%d >new
	hashring plot --ring old | cmp - <(hashring plot old)
	hashring plot --ring old new | cmp - <(hashring plot old new)
	texts -l jump -N a,b
	grep -q 'estimated from random keys' texts
	run -64 hashring plot --ring old old new
	run -66 hashring plot --ring old gone
	every_option_works hashring plot -N a
}
