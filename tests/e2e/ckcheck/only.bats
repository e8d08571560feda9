# The option --only of ckcheck check and scrub.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

# make_archive: protect the files p/a/1, p/a/2, p/ab/1 and p/ab/2 under the manifest S.
make_archive()
{
	mkdir -p p/a p/ab
	for file in p/{a,ab}/{1,2}; do head -c 20000 /dev/urandom >"$file"; done
	ckcheck update -q --protect 100% S p
}

@test "ckcheck: --only verifies the named files and directories, and no others" {
	make_archive
	rot p/ab/1
	for verb in check scrub; do
		run -0 ckcheck $verb --only ./p/a/ --only p/ab/2 --only p/a/1 S
		assert_equal "$(sort <<<"$output")" "$(printf 'OK\t%s\n' p/a/1 p/a/2 p/ab/2)"
		run_tool ckcheck $verb -q --only p/ab S
		assert_status 1
		assert_output_is $'FAILED\tp/ab/1'
	done
}

@test "ckcheck: --only fails for a path that is not listed, or whose files are all missing" {
	make_archive
	echo new >p/new
	rm p/a/1
	for verb in check scrub; do
		for path in p/new p/a/1/x a ''; do
			run_tool ckcheck $verb --only p/ab --only "$path" S
			assert_status 66
			assert_stderr_has "cannot $verb $path: the manifest does not list it"
		done
		run_tool ckcheck $verb -q --only p/a/1 S
		assert_status 1
		assert_output_is $'MISSING\tp/a/1'
	done
	run -1 ckcheck check --ignore-missing --only p/a/1 S
}

@test "ckcheck: check --only searches all its manifests, and refuses a recovery set" {
	make_archive
	sha256sum p/a/* >A
	sha256sum p/ab/* >B
	echo 'SM3 (p/other) = 00000000000000000000000000000000' >>B
	run -0 ckcheck check --only p/ab/1 A B
	[ "$output" = $'OK\tp/ab/1' ]
	ckcheck protect -o set.par2 p/a/1
	run -64 ckcheck check --only p/a/1 set.par2
	run -64 ckcheck check --only p/a/1 -r .
}

@test "ckcheck: scrub --only ignores the known failures of other files and of the sets" {
	make_archive
	rot p/ab/1
	rm p/ab/2
	for file in S.recovery/*.vol*.par2; do rot "$file" 200; done
	run -1 ckcheck scrub S
	run -0 ckcheck scrub -q --only p/a S
	[ "$output" = '' ]
	run -1 ckcheck status S
	[[ $output == *$'corrupt_files\t1'*$'damaged_sets\t1'* ]]
}

@test "ckcheck: scrub --only records a failure, but does not count as the last scrub" {
	make_archive
	rot p/a/1
	run -1 ckcheck scrub --only p/a S
	run -1 ckcheck status S
	[[ $output == *$'corrupt_files\t1'*$'last_scrub\t-'* ]]
}

@test "ckcheck: scrub --only --repair changes no other file" {
	make_archive
	rot p/a/1
	rot p/ab/1
	run_tool ckcheck scrub -q --repair --only p/a S
	assert_status 0
	assert_output_is $'REPAIRED\tp/a/1'
	run_tool ckcheck check -q S
	assert_output_is $'FAILED\tp/ab/1'
}

@test "ckcheck: scrub --only fails if the file was edited" {
	make_archive
	echo edit >>p/a/1
	touch -d tomorrow p/a/1
	run -1 --separate-stderr ckcheck scrub -q --only p/a/1 S
	assert_output_is $'EDITED\tp/a/1'
}

@test "ckcheck: check --only reports a missing file whose name is spelled for Windows or BagIt" {
	mkdir -p d 'data/5%'
	touch bagit.txt
	for file in {d,data/5%}/{a,b} 'd\c'; do echo "$file" >"$file"; done
	sha256sum d/* | tr / '\134' >S
	sha256sum 'd\c' >>S
	ckcheck sum -r -o manifest-sha256.txt data
	rm d/b data/5%/b
	run_tool ckcheck check --only d S
	assert_status 1
	assert_output_is $'OK\td/a\nMISSING\td\\\\b'
	run_tool ckcheck check -q --only data/5% manifest-sha256.txt
	assert_status 1
	assert_output_is $'MISSING\tdata/5%25/b'
}

@test "ckcheck: check --only accepts the spelling of the manifest, even if the path differs" {
	mkdir d
	echo a >d/a
	sha256sum d/a | tr / '\134' >S
	run -0 ckcheck check --only 'd\a' S
	[ "$output" = $'OK\td/a' ]
}
