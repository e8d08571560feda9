# The names that ckcheck accepts with -C.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

# make_copies: create the file p/1 in the directory origin, and a corrupt copy of it in orig.
make_copies()
{
	mkdir -p origin/p
	echo 1 >origin/p/1
	cp -a origin orig
	echo 2 >orig/p/1
}

@test "ckcheck: with -C, no verb verifies the original in place of the copy" {
	make_copies
	for name in "$PWD/origin/p/1" ../origin/p/1 p/../../origin/p/1 "$PWD/orig/../origin/p/1"; do
		(cd origin && sha256sum "$name") >S
		cp S before
		for verb in check 'check --lenient' audit scrub update status; do
			# shellcheck disable=SC2086 # a list of words
			run_tool ckcheck $verb -C orig S
			assert_status 77
			assert_output_is ''
			assert_stderr_has "cannot use $name: it is outside orig"
		done
		cmp S before
	done
}

@test "ckcheck: with -C, audit does not take the files after a refused name for new ones" {
	make_copies
	echo 3 >orig/first
	{ (cd orig && sha256sum "$PWD/first"); sha256sum "$PWD/origin/p/1"; } >S
	run_tool ckcheck audit -q -C orig S
	assert_status 77
	assert_output_is ''
}

@test "ckcheck: with -C, any spelling of a name beneath the directory is accepted" {
	make_copies
	ln -s origin link
	for name in "$PWD/origin/p/1" "$PWD/link/p/1" ../origin/p/1 p/../p/1; do
		(cd origin && sha256sum "$name") >S
		run -0 ckcheck check -C origin S
		run -0 ckcheck check -C link/ S
	done
	ckcheck update -q -C origin ABSOLUTE "$PWD/origin"
	run -0 ckcheck check -C / ABSOLUTE
	run -0 ckcheck check --basename -C origin/p ABSOLUTE
	rm -r origin/p
	run_tool ckcheck check -C origin ABSOLUTE
	assert_status 1
	assert_output_has MISSING
}

@test "ckcheck: with -C, update does not record names that it would refuse later" {
	make_copies
	run -77 ckcheck update -C orig S "$PWD/origin"
	[ ! -e S ]
}

@test "ckcheck: -C is not blamed for a current directory that the user cannot enter" {
	mkdir closed
	cp "$(command -v ckcheck)" .
	# Run the copy through a descriptor, because the user may be unable to reach its path.
	from_closed_directory() (
		cd closed && chmod 0 . && as_server_user /proc/self/fd/7 sum -C / dev/null
	) 7<ckcheck
	run_tool from_closed_directory
	chmod 700 closed
	assert_status 66
	assert_stderr_has 'cannot open the current directory: permission denied'
	assert_stderr_has 'cd /'
}

@test "ckcheck: no verb runs elsewhere if the directory of -C is missing, or disappears" {
	compile_preload during_read
	make_copies
	ckcheck update -q -C origin SUMS p
	for verb in update scrub status; do
		run -66 ckcheck $verb -C absent SUMS
		assert_output_is 'ckcheck: -C absent: no such file or directory'
		# The manifest is parsed within the directory, which is then entered again.
		run -66 during_read /SUMS '[ ! -d ../origin ] || mv ../origin ../gone' \
			ckcheck $verb -C origin SUMS
		assert_output_is 'ckcheck: -C origin: no such file or directory'
		mv gone origin
	done
}
