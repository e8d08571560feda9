#!/usr/bin/env bats
# make install, and the installer of the archives, over an existing installation.

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	mkdir -p archive/{bin,lib,share/man} prefix/bin
	cp "$HOLDFAST_SOURCE/dev/release/install" archive
	cp "$HOLDFAST_BIN/dlock" archive/bin
	echo page >archive/share/man/dlock.1
	echo old >prefix/bin/dlock
	archive=(sh archive/install "$PWD/prefix")
	make=(make -s -C "$HOLDFAST_SOURCE" -o all install DESTDIR="$PWD" PREFIX=/prefix
		DOCS= MAN_PAGES=)
}

# keeps_old_tool COMMAND...: run an installation that cannot write a large file.
keeps_old_tool()
{
	run ! prlimit --core=0 --fsize=100000 "$@"
	cmp prefix/bin/dlock <(echo old)
	assert_equal "$(find prefix -type f)" prefix/bin/dlock
}

@test "reinstall: an archive that does not fit leaves the old version" {
	keeps_old_tool "${archive[@]}"
}

@test "reinstall: make install leaves the old version if the new one does not fit" {
	keeps_old_tool "${make[@]}"
}

# bats test_tags=slow
@test "reinstall: only a rename touches the name of a tool" {
	needs_strace
	strace -f -o by-archive -e trace=%file "${archive[@]}"
	strace -f -o by-make -e trace=%file "${make[@]}"
	for trace in by-archive by-make; do
		grep -E 'rename.*["/]dlock"' "$trace"
		run -1 grep -E 'unlink.*("|prefix/bin/)dlock"' "$trace"
		run -1 grep -E 'prefix/bin/dlock".*O_(WRONLY|RDWR)' "$trace"
	done
}

@test "reinstall: an archive keeps a linked directory, and ignores the umask" {
	mkdir elsewhere
	ln -s ../elsewhere prefix/share
	umask 077
	chmod -R go= archive
	"${archive[@]}"
	assert_equal "$(stat -c %a prefix/bin/dlock elsewhere/man{,/dlock.1})" $'755\n755\n644'
	prefix/bin/dlock --version
}

@test "reinstall: an archive's empty directories are installed, such as paxosd.conf.d" {
	mkdir -p archive/share/holdfast/etc/paxosd.conf.d
	"${archive[@]}"
	[ -d prefix/share/holdfast/etc/paxosd.conf.d ]
}
