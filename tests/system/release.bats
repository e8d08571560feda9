#!/usr/bin/env bats
# Tests the archives that make release has left in build/archives (make test-archives).
# shellcheck disable=SC2154 # stderr is set by run

load ../lib/common

ARCHIVES=$HOLDFAST_SOURCE/build/archives
ARCHS=(x86_64 aarch64)
# The system calls that Linux 4.18 lacks, or that older sandboxes forbid. clone3 is not among them,
# because glibc creates no thread if it fails with EPERM.
NEWER_CALLS=pidfd_open,pidfd_send_signal,close_range,statx,openat2,landlock_create_ruleset

setup_file()
{
	local arch

	for arch in "${ARCHS[@]}"; do
		mkdir "$BATS_FILE_TMPDIR/$arch"
		tar -x -f "$ARCHIVES"/holdfast-*-linux-"$arch".tar.gz --strip-components=1 \
			-C "$BATS_FILE_TMPDIR/$arch"
	done
}

setup()
{
	setup_directory
	native=$BATS_FILE_TMPDIR/$(uname -m)
	PATH=$native/bin:$PATH
}

# use_old_glibc ARCH: put wrappers in PATH that run the tools with no libraries but those of
# glibc 2.28, under qemu-user if the host has another architecture.
use_old_glibc()
{
	local libraries=$ARCHIVES/work/$1/sysroot/lib64 emulator='' tool

	if [ "$1" != "$(uname -m)" ]; then
		# The emulator of Debian 12 refuses PR_SET_CHILD_SUBREAPER. That of 13 is static.
		"$HOLDFAST_SOURCE/dev/deps/fetch-packages" "$ARCHIVES/work/qemu" trixie \
			"$(dpkg --print-architecture)" qemu-user
		emulator=$ARCHIVES/work/qemu/usr/bin/qemu-$1
	fi
	mkdir wrappers
	for tool in "$BATS_FILE_TMPDIR/$1"/bin/*; do
		printf '#!/bin/sh\nexec %s "%s" --inhibit-cache --library-path "%s" "%s" "$@"\n' \
			"$emulator" "$libraries/ld-2.28.so" "$libraries" "$tool" \
			>"wrappers/${tool##*/}"
	done
	chmod +x wrappers/*
	PATH=$PWD/wrappers:$PATH
}

# smoke [COMMAND...]: run the smoke test, under COMMAND if there is one.
smoke()
{
	run timeout -k 10 600 "$@" "$BATS_TEST_DIRNAME/release-smoke" \
		"$(free_port)" "$(free_port)" 3>&- 4>&-
	assert_status 0
	assert_output_has passed
}

# smoke_with_error ERRNO CALLS
smoke_with_error()
{
	local call

	smoke strace -f --seccomp-bpf -o trace -e trace="$2" -e inject="$2:error=$1"
	for call in close_range statx; do
		grep -q "$call.*$1.*INJECTED" trace || fail "$call has never failed"
	done
}

@test "release: the checksum file covers both archives" {
	cd "$ARCHIVES"
	run sha256sum --check --strict SHA256SUMS
	assert_status 0
	[ "${#lines[@]}" -eq 2 ]
}

@test "release: an archive has every tool, manual, completion, unit and notice" {
	local arch source name

	for arch in "${ARCHS[@]}"; do
		cd "$BATS_FILE_TMPDIR/$arch"
		for source in "$HOLDFAST_SOURCE"/bin/*/main.c; do
			name=$(basename "${source%/*}")
			ls "bin/$name" "share/bash-completion/completions/$name" \
				"share/zsh/site-functions/_$name" \
				"share/fish/vendor_completions.d/$name.fish"
		done
		for source in "$HOLDFAST_SOURCE"/man/*.[1-8]; do
			cmp "$source" "share/man/man${source##*.}/${source##*/}"
		done
		for source in "$HOLDFAST_SOURCE"/contrib/systemd/*.in; do
			ls "lib/systemd/system/$(basename "$source" .in)"
		done
		for name in libuv1 libhttp-parser libprotobuf-c zlib1g libsqlite3 libnghttp2 \
			libxxhash; do
			grep -qi copyright "share/doc/holdfast/licenses/$name"
		done
		[ -z "$(find . -name '*.so' -o -name '*.so.*')" ]
	done
}

@test "release: the tools are hardened, link only glibc, and contain no path of the build" {
	local arch

	for arch in "${ARCHS[@]}"; do
		cd "$BATS_FILE_TMPDIR/$arch"
		# This check needs the symbols, which the archive does not have.
		OBJDUMP=$arch-linux-gnu-objdump "$HOLDFAST_SOURCE/dev/check/check-hardening" \
			"$ARCHIVES/work/$arch"/source/build/bin/*
		readelf --dynamic bin/* >"$BATS_TEST_TMPDIR/dynamic"
		run -1 grep -P 'R(UN)?PATH|NEEDED(?!.*\[(lib(c|m|dl|pthread)\.so|ld-linux))' \
			"$BATS_TEST_TMPDIR/dynamic"
		run -1 grep -rlF "$HOLDFAST_SOURCE/" .
	done
}

# The linker reports such a clash only if it needs both object files.
@test "release: the project defines no name that a linked library defines" {
	local work=$ARCHIVES/work/x86_64

	names()
	{
		x86_64-linux-gnu-nm --quiet --extern-only --defined-only "$@" |
			awk 'NF == 3 { print $3 }' | sort -u
	}
	names "$work/source/build/release/libholdfast.a" >ours
	names "$work"/debian/usr/lib/*/lib{uv_a,http_parser,protobuf-c,z,sqlite3,nghttp2}.a >theirs
	grep -qx crc32c ours
	grep -qx crc32 theirs
	run comm -12 ours theirs
	assert_output_is ''
}

@test "release: the commands in INSTALL keep a linked directory, and stop at a wrong checksum" {
	local commands

	commands=$(grep -A 1 -F 'sha256sum --check' "$HOLDFAST_SOURCE/INSTALL" |
		sed 's/VERSION/*/; s|/usr/local|prefix|')
	cp "$ARCHIVES"/SHA256SUMS "$ARCHIVES"/holdfast-*.tar.gz .
	mkdir prefix programs
	ln -s ../programs prefix/bin
	eval "$commands"
	[[ -L prefix/bin && -x programs/dlock ]]

	rm programs/dlock
	sed -i 's/^0/1/; t; s/^./0/' SHA256SUMS
	run ! eval "$commands"
	[ ! -e programs/dlock ]
}

@test "release: the command in INSTALL adapts the units to another directory" {
	local command

	command=$(grep -F "sed -i" "$HOLDFAST_SOURCE/INSTALL")
	cp -a "$native" moved
	(cd moved && eval "$command")
	run -1 grep -r /usr/local moved/lib
	grep -q "^ExecStart=$PWD/moved/bin/paxosd " moved/lib/systemd/system/paxosd.service
	systemd-analyze verify --man=no moved/lib/systemd/system/*.service
}

@test "release: the tools work with the libraries of the host" {
	smoke
	PATH=$native/bin:$PATH timeout -k 10 600 "$HOLDFAST_SOURCE/examples/quickstart.sh" \
		"$native/share/man" 3>&- 4>&-
}

@test "release: the x86-64 tools work with glibc 2.28 alone" {
	use_old_glibc x86_64
	smoke
}

@test "release: the arm64 tools work with glibc 2.28 alone" {
	use_old_glibc aarch64
	smoke
}

@test "release: a feature whose library is absent names the package" {
	use_old_glibc "$(uname -m)"
	run_tool dcount get --store postgres://127.0.0.1:1/none hits
	assert_status 69
	assert_stderr_has libpq5
	make_key key
	run_tool rpc ping --key-file key 127.0.0.1:1
	assert_status 69
	assert_stderr_has libssl3
}

@test "release: the tools work if the newer system calls fail with ENOSYS" {
	smoke_with_error ENOSYS "$NEWER_CALLS,clone3"
}

@test "release: the tools work if the newer system calls fail with EPERM" {
	STATX_IS_FORBIDDEN=1 smoke_with_error EPERM "$NEWER_CALLS"
	assert_output_has 'a sandbox forbids the system call statx'
}
# The copy has other times, permissions and settings, but the same sysroots.
@test "release: a build in another directory gives the same archives" {
	local epoch

	epoch=$(stat -c %Y "$native/bin/dlock")
	umask 077
	tar -c -C "$HOLDFAST_SOURCE" --exclude=./build --exclude=./.git . |
		tar -x --touch --no-same-permissions
	echo 'CFLAGS := -O0' >config.mk
	SYSROOT_X86_64=$ARCHIVES/work/x86_64/sysroot \
		SYSROOT_AARCH64=$ARCHIVES/work/aarch64/sysroot SOURCE_DATE_EPOCH=$epoch \
		TZ=Asia/Tokyo CPPFLAGS=-DNDEBUG CC_WRAPPER='' dev/release/make-release
	diff "$ARCHIVES/SHA256SUMS" build/archives/SHA256SUMS
}
