# ckcheck on directory trees: symbolic links, exclusions, progress and incomplete manifests.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

@test "ckcheck: -r hashes only regular files, in byte order, and reports what it skips" {
	mkdir -p tree/b tree/a
	echo 1 >tree/b/x
	echo 2 >tree/a/y
	echo 3 >tree/Z
	ln -s ../Z tree/a/link
	ln -s .. tree/b/loop
	mkfifo tree/pipe
	run -0 --separate-stderr timeout 20 ckcheck sum -r tree/
	assert_equal "$(cut -c 67- <<<"$output")" $'tree/Z\ntree/a/y\ntree/b/x'
	[[ $output == *$'\n# symlink\ttree/a/link\t../Z\n# symlink\ttree/b/loop\t..' ]]
	[ "$stderr" = "ckcheck: warning: tree/pipe: skipped: not a regular file" ]
	cd tree
	rm pipe
	run -0 --separate-stderr ckcheck sum -r
	assert_equal "$(cut -c 67- <<<"$output")" $'./Z\n./a/y\n./b/x'
}

@test "ckcheck: a manifest written into the tree does not list itself" {
	mkdir tree
	echo 1 >tree/x
	cd tree
	ckcheck sum -r -o SUMS .
	ckcheck sum -r -o SUMS .
	assert_equal "$(cut -c 67- SUMS)" "./x"
	ckcheck sum -r . >SUMS 2>../note
	assert_equal "$(cut -c 67- SUMS)" "./x"
	assert_equal "$(cat ../note)" "ckcheck: warning: ./SUMS: skipped: it is the output file"
	ckcheck scrub -q SUMS
	ckcheck sum -r . >SUMS
	assert_equal "$(cut -c 67- SUMS)" "./x" # the scrub state file is excluded too
}

@test "ckcheck: an error while reading a directory exits 74" {
	needs_strace
	mkdir many
	for i in $(seq 1 50); do : >"many/$i"; done
	run -74 strace -f -o trace -P "$PWD/many" -e inject=getdents64:error=EIO:when=2 \
		ckcheck sum -r -o S many
	[[ "$output" == *"ckcheck: many: "*"S is incomplete"* ]]
}

@test "ckcheck: -L follows symbolic links, skips loops and detects changes in link targets" {
	mkdir -p tree/sub outside/deep
	echo 1 >tree/a
	echo 2 >outside/deep/x
	ln -s ../outside tree/link
	ln -s ../a tree/sub/same
	ln -s .. tree/sub/up
	run -0 --separate-stderr ckcheck sum -r -L tree
	assert_equal "$(cut -c 67- <<<"$output")" $'tree/a\ntree/link/deep/x\ntree/sub/same'
	assert_stderr_is \
		"ckcheck: warning: tree/sub/up: skipped: symbolic link to an ancestor directory"
	echo "$output" >SUMS
	run -0 ckcheck audit -s -L SUMS tree
	touch outside/new
	run -1 --separate-stderr ckcheck audit -q -L SUMS tree
	assert_output_is $'NEW\ttree/link/new'
	echo 3 >outside/deep/x
	run -1 ckcheck check -q SUMS
}

@test "ckcheck: -L reads each directory once, preferring its real name" {
	mkdir -p tree/real outside/deep
	echo 1 >tree/real/x
	echo 2 >outside/deep/y
	ln -s real tree/alias
	ln -s ../outside/deep tree/b
	ln -s ../outside tree/c
	ln -s ../outside tree/d
	run -0 --separate-stderr ckcheck sum -r -L tree
	assert_equal "$(cut -c 67- <<<"$output")" $'tree/b/y\ntree/real/x'
	assert_stderr_is "\
ckcheck: warning: tree/alias: skipped: symbolic link to a directory that is read under its own name
ckcheck: warning: tree/c/deep: skipped: directory already read under another name
ckcheck: warning: tree/d: skipped: directory already read under another name"
	# Without deduplication, these links would yield 2^30 paths.
	mkdir many outside/31
	for i in $(seq 30); do
		mkdir "outside/$i"
		ln -s "../$((i + 1))" "outside/$i/a"
		ln -s "../$((i + 1))" "outside/$i/b"
	done
	ln -s ../outside/1 many/1
	run -0 timeout 20 ckcheck sum -r -L many
}

@test "ckcheck: -L reports a dangling symbolic link" {
	mkdir tree
	echo 1 >tree/a
	ln -s nowhere tree/link
	run -74 --separate-stderr ckcheck sum -r -L tree
	[ "$output" = "$(sha256sum tree/a)" ]
	[ "$stderr" = "ckcheck: tree/link: no such file or directory" ]
}

@test "ckcheck: -o reports an unreadable file, writes the other entries and exits 74" {
	mkdir tree
	echo 1 >tree/a
	echo 2 >tree/c
	ln -s b tree/b
	echo old >SUMS
	run -74 --separate-stderr ckcheck sum -r -L -o SUMS tree
	assert_file_is SUMS "$(sha256sum tree/a tree/c)"
	assert_stderr_is "ckcheck: tree/b: its path has a symbolic link that cannot be followed
ckcheck: SUMS is incomplete: files omitted because of the errors above: 1"
	rm tree/a tree/c
	run -74 ckcheck sum -r -L -o SUMS tree
	assert_equal "$(wc -l <SUMS)" 2
}

# bats test_tags=slow
@test "ckcheck: every long-running verb supports --progress" {
	compile_preload slow_disk
	mkdir tree
	head -c 5000000 /dev/urandom >tree/a
	seq 900000 >tree/b
	gzip -c tree/b >tree/c.gz
	ckcheck sum -r -o SUMS tree
	while read -r call; do
		shown=' of .*B/s'
		[[ $call != audit* ]] || shown='B/s' # audit computes no total
		# shellcheck disable=SC2086,SC2094 # split into words; slow_disk only reads err
		SLOW_DISK=err SLOW_DISK_UNTIL=$shown SLOW_DISK_BYTES=4096 \
			LD_PRELOAD=$PWD/slow_disk.so ckcheck $call --progress 2>err
		grep -q "$shown" err || fail "$call: no '$shown' in: $(tail -c 200 err)"
	done <<-'END'
		sum -r tree
		check SUMS
		audit SUMS tree
		scrub -b 90% SUMS
		update new tree
		test -r tree
		protect -o set tree/a
		check set.par2
		repair set.par2
		parity -o even tree/a tree/b
		repair even
	END
}

@test "ckcheck: --progress draws on stderr and leaves stdout alone" {
	mkfifo pipe
	ckcheck sum --progress pipe >out 2>err 3>&- 4>&- &
	exec 9>pipe
	wait_until 30 grep -q 'B/s' err
	exec 9>&-
	wait "$!"
	assert_file_is out "$(sha256sum </dev/null | sed 's/-/pipe/')"
}

@test "ckcheck: -o shows progress on a terminal, as > does" {
	mkfifo pipe
	script -qefc 'ckcheck sum -o SUMS pipe' screen </dev/null >/dev/null &
	exec 9>pipe
	wait_until 30 grep -q '0 B/s' screen
	exec 9>&-
	wait $!
	assert_equal "$(wc -l <SUMS)" 1
}

@test "ckcheck: names are relative to the current directory, or to the one given with -C" {
	mkdir -p data/sub
	echo 1 >data/sub/x
	ckcheck sum -C data -r -o data/SUMS sub
	assert_file_is data/SUMS "$(cd data && sha256sum sub/x)"
	run -1 --separate-stderr ckcheck check data/SUMS
	assert_stderr_has $'relative to the current directory\nhint: use -C data to change that'
	run -0 ckcheck check -C data data/SUMS data/SUMS
	run -66 ckcheck check -C nowhere data/SUMS
	run -66 ckcheck sum -C nowhere -o new sub
	[ ! -e new ]
}

@test "ckcheck: audit reports damaged, missing, moved and new files" {
	mkdir -p tree/sub
	for f in same damaged gone old sub/twin; do echo "$f" >"tree/$f"; done
	ckcheck sum -r -o SUMS tree
	run -0 ckcheck audit -q SUMS
	[ "$output" = '' ]
	echo x >tree/damaged
	rm tree/gone
	mv tree/old tree/sub/new
	cp tree/sub/new tree/sub/newer
	echo fresh >tree/fresh
	run -1 --separate-stderr ckcheck audit -q SUMS tree tree/sub
	assert_output_is $'FAILED\ttree/damaged
MOVED\ttree/sub/new\ttree/old
MISSING\ttree/gone
NEW\ttree/fresh
NEW\ttree/sub/newer'
	assert_stderr_has 'ckcheck: SUMS: 1 MISSING, 1 MOVED, 2 NEW'
	mkdir elsewhere
	mv tree elsewhere/tree
	run -1 --separate-stderr ckcheck audit -q -C elsewhere SUMS
	assert_equal "$(grep -c MOVED <<<"$output")" 1
	sha256sum --tag elsewhere/tree/fresh elsewhere/tree/same >TWO
	md5sum --tag elsewhere/tree/fresh elsewhere/tree/same >>TWO
	rm elsewhere/tree/same
	run -1 --separate-stderr ckcheck audit -q TWO elsewhere/tree/sub
	assert_equal "$(grep -c MISSING <<<"$output")" 1
	run -66 ckcheck audit nothing
	echo malformed >>SUMS
	run -65 ckcheck audit -q SUMS
	assert_output_has $'MISSING\ttree/gone'
}

@test "ckcheck audit: an empty directory does not pass for a copy of the listed files" {
	mkdir photos backup
	echo a >photos/a
	ckcheck sum -r -o SUMS photos
	ckcheck sum "$PWD/photos/a" >ABSOLUTE
	run -1 --separate-stderr ckcheck audit -q SUMS backup
	assert_stderr_has ': -C backup'
	run -74 ckcheck audit -q SUMS absent
	[[ $output != *hint* ]]
	run -0 ckcheck audit -q SUMS backup photos
	run -0 ckcheck audit -q ABSOLUTE photos
	cp SUMS backup
	run -1 --separate-stderr ckcheck audit -s backup/SUMS backup
	[ -z "$output$stderr" ]
	cp -r photos backup
	run -1 --separate-stderr ckcheck audit -q SUMS backup
	assert_stderr_has ': -C backup'
	run -0 ckcheck audit -q -C backup SUMS photos
}

@test "ckcheck: --exclude matches names, paths and directories in every recursive verb" {
	mkdir -p tree/cache tree/sub/cache
	touch tree/{a,b.log,cache/x,sub/c.log,sub/cache/y,sub/d}
	run -0 ckcheck sum -r --exclude '*.log' --exclude cache/ tree
	assert_equal "$(cut -c 67- <<<"$output")" $'tree/a\ntree/sub/d'
	run -0 ckcheck sum -r --exclude 'tree/*.log' --exclude ./tree/sub/cache --exclude a/ tree
	assert_equal "$(cut -c 67- <<<"$output")" \
		$'tree/a\ntree/cache/x\ntree/sub/c.log\ntree/sub/d'
	ckcheck sum tree/a >SUMS
	run -0 ckcheck audit -q --exclude sub --exclude cache --exclude '*.log' SUMS tree
	run -0 ckcheck update --exclude sub --exclude cache SUMS tree
	assert_output_is $'NEW\ttree/b.log'
	echo 1 >tree/sub/d
	run -0 ckcheck protect -r --exclude x -o set.par2 tree
	assert_equal "$(ckcheck check set.par2 | cut -f 2)" tree/sub/d
	gzip -k tree/a tree/sub/d
	run -0 ckcheck test -r --exclude sub tree
	[ "${lines[0]}" = $'OK\ttree/a.gz' ]
}

@test "ckcheck: --one-file-system does not cross mount points" {
	mkdir -p tree/proc
	touch tree/a
	unshare -m mount -t tmpfs none tree/proc 2>/dev/null || skip_denied mounts
	run -0 unshare -m sh -c 'mount -t tmpfs none tree/proc && touch tree/proc/b &&
		ckcheck sum -r -x tree && echo && ckcheck sum -r tree'
	assert_equal "$(cut -c 67- <<<"$output")" $'tree/a\n\ntree/a\ntree/proc/b'
}

@test "ckcheck: repair supports --json for PAR2 sets" {
	seq 1000 >x
	ckcheck protect x
	rot x
	run -0 --separate-stderr ckcheck repair --json x.par2
	assert_output_is '{"verdict":"REPAIRED","path":"x"}'
}
