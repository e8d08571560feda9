# Every repair replaces a file that gives EIO, which is how Btrfs and ZFS report corruption.

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

setup()
{
	setup_directory
	compile_preload during_read
	mkdir src dst
	seq 10000 | tee src/a >dst/a
	(cd src && sha256sum a) >S
	inode=$(stat -c %i dst/a)
}

# rotten COMMAND...: run COMMAND while the first sector of the original dst/a cannot be read.
rotten()
{
	during_read /dst/a "[ \$2 -ge 4096 ] || [ \$(stat -c %i \"\$1\") != $inode ]" "$@"
}

assert_replaced()
{
	assert_compare "$(stat -c %i dst/a)" != "$inode"
	cmp src/a dst/a
}

@test "ckcheck fetch: --repair replaces a file that gives EIO, and saves it" {
	run -1 rotten ckcheck fetch -C dst S src
	[[ $output == *$'UNREADABLE\ta'* && $output == *--repair* ]]
	run -1 rotten ckcheck fetch --repair -C dst S absent
	[[ $output == *$'UNREADABLE\ta'* ]]
	run -0 rotten ckcheck fetch --repair -C dst S src
	assert_replaced
	assert_equal "$(stat -c %i dst/.holdfast-replaced/*/a)" "$inode"
}

@test "ckcheck fetch: --repair saves the readable sectors of a file with another link" {
	ln dst/a link
	run -0 rotten ckcheck fetch --repair -C dst S src
	assert_replaced
	cmp dst/.holdfast-replaced/*/a <(head -c 4096 /dev/zero && tail -c +4097 src/a)
}

@test "ckcheck fetch: --repair does not take a file that keeps changing for a corrupt one" {
	run -1 during_read /dst/a "[ \$2 != 0 ] || echo more >>\"\$1\"" \
		ckcheck fetch --repair -C dst S src
	assert_equal "$(stat -c %i dst/a)" "$inode"
}

@test "ckcheck scrub: --repair replaces a file that gives EIO from another copy" {
	ckcheck update -C dst M .
	run -0 rotten ckcheck scrub --repair --from "$PWD/src" -C dst M
	assert_replaced
}

@test "ckcheck scrub: --restore replaces a file that gives EIO from another copy" {
	ckcheck update -C dst M .
	run -0 rotten ckcheck scrub --restore a --from "$PWD/src" -C dst M
	assert_replaced
}

@test "ckcheck scrub: --repair replaces a file that gives EIO from its recovery set" {
	ckcheck update --protect 100 M dst
	run -0 rotten ckcheck scrub --repair M
	assert_replaced
}

@test "ckcheck update: a moved file that gives EIO keeps its checksum and recovery data" {
	mv dst old
	echo other >old/b
	ckcheck update --protect 20 M old
	mv old dst
	run -74 rotten ckcheck update --delete --protect 20 M dst
	[[ $output == *$'MOVED\tdst/a\told/a\nUNREADABLE\tdst/a'* && $output != *REMOVED* ]]
	run -0 rotten ckcheck scrub --repair M
	assert_replaced
}

@test "ckcheck update: a renamed file that gives EIO can be restored" {
	mv dst/a dst/old
	echo other >dst/b
	ckcheck update --protect 20 M dst
	mv dst/old dst/a
	run -74 rotten ckcheck update --delete --protect 20 M dst
	run -1 ckcheck status M
	[[ $output == *critical* ]]
	run -0 rotten ckcheck scrub --restore dst/a M
	assert_replaced
}

@test "ckcheck update: a file that gives EIO keeps its checksum if moved over a listed file" {
	mv dst/a dst/old
	echo other | tee dst/a >dst/b
	ckcheck update M dst
	cp M before
	mv dst/old dst/a
	run -74 rotten ckcheck update --delete M dst
	cmp M before
	run -1 ckcheck update --delete M dst
	cmp M before
	run -0 ckcheck update --delete --accept dst/a --accept dst/old M dst
	ckcheck check M
}

@test "ckcheck update: a file that gives EIO and stays in place does not suspend --delete" {
	echo other >dst/b
	ckcheck update M dst
	run -74 rotten ckcheck scrub M
	rm dst/b
	run -74 rotten ckcheck update --delete M dst
	assert_output_has $'REMOVED\tdst/b'
}

@test "ckcheck update: a file that was moved into an unreadable directory keeps its checksum" {
	local plain=()
	((EUID != 0)) || plain=(setpriv --bounding-set=-all --inh-caps=-all)
	mkdir -m 300 dst/closed
	"${plain[@]}" test ! -r dst/closed || skip_denied capabilities
	for name in accepted excluded kept; do echo $name >dst/$name; done
	ckcheck update --exclude closed M dst
	mv dst/a dst/closed
	rm dst/accepted
	run --separate-stderr "${plain[@]}" \
		ckcheck update --delete --accept dst/accepted --exclude excluded M dst
	chmod 700 dst/closed
	assert_status 74
	assert_output_is $'MISSING\tdst/a\nREMOVED\tdst/accepted\nREMOVED\tdst/excluded'
	run -0 ckcheck update --delete --exclude excluded M dst
	assert_output_is $'MOVED\tdst/closed/a\tdst/a'
}

@test "ckcheck sum: a file that gives EIO keeps its checksum in an archive" {
	echo b >dst/b
	run -74 rotten ckcheck sum -r -C dst -o M
	assert_equal "$(cut -c 67- M)" ./b
	ckcheck update -q -C dst M .
	cp M old
	run -74 rotten ckcheck sum -r -C dst -o M
	assert_output_has 'cannot write M'
	cmp M old
	rotten ckcheck sum -r -C dst --exclude a -o M
	assert_equal "$(cut -c 67- M)" ./b
}

@test "ckcheck repair: a PAR2 set replaces a file that gives EIO" {
	ckcheck protect --redundancy 100 -o set dst/a
	run -0 rotten ckcheck repair set.par2
	assert_replaced
}

@test "ckcheck repair: a parity file replaces a file that gives EIO" {
	ckcheck parity -o P dst/a S
	run -0 rotten ckcheck repair P
	assert_replaced
}

@test "ckcheck fetch: --repair replaces a file that cannot even be opened" {
	needs_strace
	# The fault recurs in each thread, so the final confirmation fails, too.
	run strace -f -o trace -P a -e inject=openat2:error=EIO:when=1 \
		ckcheck fetch --repair -C dst S src
	assert_replaced
}

@test "ckcheck protect: no set is written for a file that gives EIO" {
	run -74 rotten ckcheck protect -o set dst/a
	assert_no_output find . -name '*.par2'
}

@test "ckcheck audit: a new file that gives EIO is an error, because it may be a moved one" {
	sha256sum dst/a | sed 's|dst/a|dst/old|' >M
	run -74 rotten ckcheck audit M dst
	assert_output_has 'dst/a: input/output error'
}

@test "ckcheck pipe: nothing is passed on if the buffered input gives EIO" {
	mkdir spool
	# Only the first read fails, so the buffer could still be copied to the output.
	TMPDIR=$PWD/spool run -74 --separate-stderr during_read /spool/ '! mkdir failed' \
		ckcheck pipe --manifest S a <src/a
	assert_output_is ''
	assert_stderr_has 'cannot read the buffered input'
}

@test "ckcheck repair: a parity set fails if it has lost two files, or both of its tables" {
	ckcheck parity -o P src/a dst/a
	rm src/a dst/a
	run -1 ckcheck repair P
	assert_output_has $'LOST\tsrc/a'
	# A header of 28 bytes precedes the first table, and follows the last.
	for at in 30 $(($(stat -c %s P) - 30)); do
		change_byte P "$at"
	done
	run -65 ckcheck repair P
	assert_output_has 'both copies of the checksum table are corrupt'
}
