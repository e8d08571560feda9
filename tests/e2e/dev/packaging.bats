#!/usr/bin/env bats
# Tests the systemd units and default configuration files without running systemd, and make dist.
# tests/system/units runs the units.
# bats file_tags=slow,ci

load ../../lib/dev

setup()
{
	setup_directory
	only_in_release
	root=$PWD/root
	etc=$root/etc/holdfast
	units=$root/usr/local/lib/systemd/system
}

# into_root TARGET [VARIABLE=VALUE...]: run make without rebuilding, and without most documents.
into_root()
{
	make -s -C "$HOLDFAST_SOURCE" -o all DESTDIR="$root" DOCS=README.md MAN_PAGES= "$@"
}

@test "units: systemd-analyze verify finds nothing" {
	into_root install BINDIR="$PWD/the tools"
	ln -s "$root$PWD/the tools" .
	for unit in "$units"/*; do
		run systemd-analyze verify --man=no --recursive-errors=no "$unit"
		assert_status 0
		assert_output_is ''
	done
}

@test "units: the exposure is at most 2.0 for paxosd and senders, and 3.5 for the monitor" {
	into_root install
	for unit in paxosd hbmon-send@; do
		systemd-analyze security --offline=true --threshold=20 "$units/$unit.service"
	done
	systemd-analyze security --offline=true --threshold=35 "$units/hbmon-watch.service"
}

# In a mount namespace, df, pgrep and mountpoint describe the sandbox, and report no error.
@test "units: the commands of users run in the namespaces of the host" {
	local keys='Private.*|Protect(Control|Home|Host|Kernel|Proc|System).*|ProcSubset|.*Paths'

	cd "$HOLDFAST_SOURCE"
	run grep -E "^($keys|DynamicUser|Root.*|TemporaryFileSystem)=" examples/*.service \
		contrib/systemd/{hbmon-watch,rpc-serve,tpc-coord-recover}.service.in
	assert_status 1
}

@test "units: a service that needs mounts, users or the time waits for them, and keeps retrying" {
	cd "$HOLDFAST_SOURCE"
	run grep -L '^After=.*time-sync.target' contrib/systemd/*.service.in
	assert_output_is ''
	for unit in contrib/systemd/{hbmon-watch,rpc-serve,tpc-coord-recover}.service.in; do
		grep '^After=.*remote-fs.target.*nss-user-lookup.target' "$unit"
		run grep ^RestartPreventExitStatus= "$unit"
		assert_status 1
	done
	grep -rl ^Restart=always contrib/systemd examples docs/guide | while read -r unit; do
		grep -x StartLimitIntervalSec=0 "$unit"
	done
}

# A drop-in may set User= to an account that also runs a database. DynamicUser implies RemoveIPC.
@test "units: stopping a service does not delete the shared memory of its user" {
	run grep -rE '^(RemoveIPC|DynamicUser)=' "$HOLDFAST_SOURCE"/{contrib,examples}
	assert_status 1
}

@test "units: no file name becomes an option of the scrub" {
	into_root install
	# shellcheck disable=SC2016 # the text of the unit
	script=$(sed -n '/^ExecStart=/,/MANIFEST"/p' "$units/ckcheck-scrub@.service" |
		tr -d '\\\n' | cut -d "'" -f 2)
	printf '%s\n' '#!/bin/sh' 'echo "$*"' 'exit 1' >stub
	chmod +x stub
	touch ./-Cetc.par2
	run env DIRECTORY=. BUDGET=1 MANIFEST=SUMS OPTIONS='*.par2' \
		sh -fc "${script//\$\$/\$}" scrub ./stub a
	assert_status 1
	assert_output_is 'scrub --quiet --repair --budget 1 *.par2 -- SUMS'
	grep -q '^ExecStart=/bin/sh -fc ' "$units/ckcheck-scrub@.service"
}

@test "units: each is documented, and stopped when the package is removed" {
	into_root install
	for unit in "$units"/*; do
		unit=${unit##*/}
		grep -qF "${unit/@/@NAME}" "$HOLDFAST_SOURCE/man/holdfast-daemon.7"
		grep -qF "${unit/@/@*}" "$HOLDFAST_SOURCE/debian/holdfast.prerm"
	done
}

@test "default configuration: passes --check-config" {
	into_root install
	run paxosd --config "$etc/paxosd.conf" --check-config
	assert_status 0
	assert_output_is ''
	run hbmon watch --config "$etc/hbmon.conf" --check-config
	assert_status 0
	assert_output_is ''
	for verb in recover serve; do
		run tpc-coord "$verb" --config "$etc/tpc-coord.conf" --check-config --log .
		assert_status 0
	done
	# A server without any method is not configured yet.
	printf '%s\n' '[method id]' 'command = id' >"$etc/rpc.conf.d/local.conf"
	run rpc serve --config "$etc/rpc.conf" --check-config --listen unix:socket
	assert_status 0
	assert_output_is ''
}

@test "default configuration: lists exactly the keys of each daemon" {
	"$HOLDFAST_SOURCE/dev/docs/gen-default-configs" --check
	for tool in paxosd hbmon rpc tpc-coord; do
		"$tool" --dump-options | awk '$1 == "key" { print $3 }' | sort -u >keys
		# The sections at the end are only examples.
		sed -n '/^#\[/q; s/^#\?\([a-z-]*\) = .*/\1/p' \
			"$HOLDFAST_SOURCE/contrib/etc/$tool.conf" | sort | diff keys -
	done
}

@test "install and uninstall: keep an existing configuration" {
	into_root install
	echo 'quota = 8G' >"$etc/paxosd.conf"
	echo 'every = 1m' >"$etc/tpc-coord.conf.d/local.conf"
	ln -sf missing "$etc/rpc.conf"
	into_root install
	find "$etc" | sort >before
	into_root uninstall
	assert_file_is "$etc/paxosd.conf" 'quota = 8G'
	find "$etc" | sort | diff before -
}

# with_manuals TARGET [VARIABLE=VALUE...]: like into_root, but with all manuals and documents.
with_manuals()
{
	make -s -C "$HOLDFAST_SOURCE" -o all DESTDIR="$root" "$@"
}

@test "manuals: the page of a tool names all its options" {
	with_manuals install
	cd "$root/usr/local"
	for tool in bin/*; do
		mandoc -Tascii "share/man/man1/${tool#*/}.1" | sed 's/.\x08//g' |
			grep -oE -e '--[a-z0-9-]+' >named
		"$tool" --dump-options |
			awk -F '\t' '$1 == "option" && $5 != "hidden" { print "--" $3 }' >options
		[ -s options ]
		run -1 grep -vFxf named options
	done
}

@test "manuals: TOOL-VERB opens the page that the help of the verb names" {
	with_manuals install
	cd "$root/usr/local/share/man/man1"
	for tool in "$root"/usr/local/bin/*; do
		for verb in $("$tool" --dump-options | awk '$1 == "verb" { print $2 }'); do
			page=$("$tool" "$verb" --help | awk 'END { print $NF }').1
			alias=${tool##*/}-$verb.1
			grep -q '^\.Dt ' "$page"
			[ "$alias" = "$page" ] || assert_file_is "$alias" ".so man1/$page"
		done
	done
}

@test "uninstall: removes only the named tools, and the shared files with the last tool" {
	with_manuals install TOOLS=hbmon
	find "$root/usr" -type f ! -path '*/doc/holdfast/man/*' | sort >before
	with_manuals install TOOLS=rpc
	with_manuals uninstall TOOLS=rpc
	find "$root/usr" -type f ! -path '*/doc/holdfast/man/*' | sort | diff before -
	with_manuals uninstall TOOLS=hbmon
	assert_no_output find "$root/usr" -type f
}

@test "uninstall: keeps the files of another project that have the same names" {
	with_manuals install TOOLS=hashring
	for file in bin/once share/man/man1/once.1 share/zsh/site-functions/_once \
		share/man/man1/once-{gc,run}.1 lib/systemd/system/paxosd.service; do
		echo 'not a part of holdfast' >"$root/usr/local/$file"
		echo "$root/usr/local/$file"
	done | sort >foreign
	echo '.so man1/once.1' >"$root/usr/local/share/man/man1/once-run.1"
	with_manuals uninstall TOOLS=hashring
	find "$root/usr" -type f | sort | diff foreign -
	run -0 with_manuals uninstall
	assert_output_has "keeping $root/usr/local/bin/once"
	find "$root/usr" -type f | sort | diff foreign -
}

@test "install: writes nothing outside a private prefix" {
	into_root install PREFIX=/opt/holdfast
	assert_equal "$(ls "$root")" opt
}

@test "install: refuses a relative prefix and an unknown mode" {
	# shellcheck disable=SC2088 # as in config.mk, where nothing expands it
	run -2 into_root install 'PREFIX=~/.local'
	assert_output_has 'must be an absolute path'
	run -2 into_root install MODE=production
	assert_output_has 'must be release'
	[ ! -e "$root" ]
}

@test "build: uses the packager's archiver and level of fortification" {
	run -0 make -n -C "$HOLDFAST_SOURCE" B="$PWD/objects" BIN="$PWD/tools" TOOLS=hashring \
		AR=gcc-ar CPPFLAGS=-D_FORTIFY_SOURCE=2
	assert_output_has '&& gcc-ar rcs'
	assert_output_has -D_FORTIFY_SOURCE=2
	[[ $output != *-D_FORTIFY_SOURCE=3* ]]
}

@test "version: the changelogs start with the version of the tools" {
	version=$(paxosd --version | grep -oE '[0-9]+\.[0-9]+\.[0-9]+.*')
	head -n 1 "$HOLDFAST_SOURCE/debian/changelog" | grep -F "(${version/-/\~})"
	grep -m 1 '^## ' "$HOLDFAST_SOURCE/CHANGELOG.md" | grep -Fx "## New in $version"
}

# accepts_nghttp2 VERSION: succeed if that version satisfies the package's dependencies on it.
accepts_nghttp2()
{
	printf '%s\n' 'Package: libnghttp2-14' 'Status: install ok installed' "Version: $1" \
		'Architecture: all' >status
	dpkg-checkbuilddeps -I --admindir=. -c '' \
		-d "$(grep '^ libnghttp2-14' "$HOLDFAST_SOURCE/debian/control")" \
		"$HOLDFAST_SOURCE/debian/control"
}

@test "deb: the package requires a libnghttp2 with the fix for CVE-2026-27135" {
	needs_program dpkg-checkbuilddeps
	for version in 1.52.0-1+deb12u3 1.64.0-1.1+deb13u1 1.68.1-1; do
		accepts_nghttp2 "$version"
	done
	for version in 1.52.0-1+deb12u2 1.64.0-1.1 1.68.0-1; do
		run -1 accepts_nghttp2 "$version"
	done
}

@test "dist: the archive depends only on the commit" {
	git init -q first
	echo text >first/file
	git -C first add file
	GIT_COMMITTER_DATE=2020-01-01T00:00:00Z \
		git -C first -c user.name=test -c user.email=test@example.org commit -qm test
	(umask 077 && git clone -q -c tar.umask=077 -c core.autocrlf=true first second)
	HOLDFAST_ROOT=first "$HOLDFAST_SOURCE/dev/release/make-dist" 1.0
	TZ=Asia/Tokyo HOLDFAST_ROOT=second "$HOLDFAST_SOURCE/dev/release/make-dist" 1.0
	archive=build/dist/holdfast-1.0.tar.gz
	cmp "first/$archive" "second/$archive"
	tar -tvf "first/$archive" |
		grep -- '-rw-r--r-- root/root .* 2020-01-01 00:00 holdfast-1.0/file'
	# The gzip header has no timestamp.
	assert_compare "$(od -An -j4 -N4 -tu4 "first/$archive")" -eq 0

	mkdir first/unpacked
	HOLDFAST_ROOT=first/unpacked run "$HOLDFAST_SOURCE/dev/release/make-dist" 1.0
	assert_status 66
}

@test "release and deb: no untracked file is copied, and a file that cannot be read is an error" {
	git init -q tree
	cd tree
	mkdir docs
	touch Makefile 'docs/a guide.md' docs/private.md config.mk
	git add Makefile 'docs/a guide.md'
	"$HOLDFAST_SOURCE/dev/release/copy-source" build/copy
	assert_equal "$(find build -type f | sort)" \
		$'build/copy/Makefile\nbuild/copy/docs/a guide.md'

	rm Makefile
	run ! "$HOLDFAST_SOURCE/dev/release/copy-source" build/copy

	rm -rf .git docs/private.md
	"$HOLDFAST_SOURCE/dev/release/copy-source" build/copy
	assert_equal "$(find build -type f)" 'build/copy/docs/a guide.md'
}
