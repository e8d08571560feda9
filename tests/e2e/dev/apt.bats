#!/usr/bin/env bats
# dev/deps/packages with the real apt, which works on a private repository and status file, and
# whose dpkg only records its arguments.
# bats file_tags=slow,ci

load ../../lib/dev

# publish NAME [FIELD...]: add the directory NAME to the repository.
publish()
{
	local deb=repository/$1.deb

	mkdir -p "$1/DEBIAN" repository
	chmod 755 "$1/DEBIAN"
	printf '%s\n' "Package: $1" 'Version: 1' 'Architecture: all' 'Description: a stand-in' \
		"${@:2}" >"$1/DEBIAN/control"
	dpkg-deb --build "$1" "$deb" >/dev/null 2>&1
	printf '%s\n' "$(<"$1/DEBIAN/control")" "Filename: ./$1.deb" "Size: $(stat -c %s "$deb")" \
		"SHA256: $(sha256sum <"$deb" | cut -d ' ' -f 1)" '' >>repository/Packages
}

setup()
{
	setup_directory
	only_in_release
	needs_root
	needs_program apt-get
	mkdir -p libmariadb-dev/usr/include/mariadb dev/deps apt/{lists,archives}/partial none
	echo '#define FROM_MARIADB' >libmariadb-dev/usr/include/mariadb/mysql.h
	publish libmariadb3
	publish libmariadb-dev 'Depends: libmariadb3' 'Conflicts: libmysqlclient-dev'
	grep '^build .*libmariadb' "$HOLDFAST_SOURCE/dev/deps/packages.txt" >dev/deps/packages.txt
	echo "deb [trusted=yes] copy:$PWD/repository ./" >apt/sources.list
	printf '#!/bin/sh\necho "$@" >>%q\n' "$PWD/dpkg-calls" >apt/dpkg
	chmod +x apt/dpkg
	cat >apt/config <<-END
		Dir::Etc { parts "$PWD/none"; sourceparts "$PWD/none"; };
		Dir::Etc::sourcelist "$PWD/apt/sources.list";
		Dir::State "$PWD/apt"; Dir::State::status "$PWD/apt/status";
		Dir::Cache "$PWD/apt"; Dir::Log "$PWD/apt"; Dir::Bin::dpkg "$PWD/apt/dpkg";
		APT::Sandbox::User root;
	END
	export APT_CONFIG=$PWD/apt/config HOLDFAST_ROOT=$PWD PKG_CONFIG_LIBDIR=$PWD/none
}

@test "packages: MariaDB's headers are unpacked if their package conflicts with MySQL's" {
	printf '%s\n' 'Package: libmysqlclient-dev' 'Status: install ok installed' 'Version: 1' \
		'Architecture: all' >apt/status
	run "$HOLDFAST_SOURCE/dev/deps/packages" --install build
	assert_status 0
	grep libmariadb3 dpkg-calls
	run grep -e --remove -e libmariadb-dev dpkg-calls
	assert_status 1
	flags=$(PKG_CONFIG_PATH=build/unpacked/pkgconfig pkg-config --cflags libmariadb)
	# shellcheck disable=SC2086 # a list of words
	cc $flags -dM -E -include mysql.h -x c /dev/null | grep FROM_MARIADB
}

@test "packages: libmariadb-dev is installed if nothing conflicts with it" {
	: >apt/status
	run "$HOLDFAST_SOURCE/dev/deps/packages" --install build
	grep libmariadb-dev dpkg-calls
	[ ! -e build/unpacked/libmariadb-dev ]
}

@test "packages: an installation waits for each lock of apt, and says so" {
	: >apt/status
	for lock in lists/lock lock-frontend archives/lock; do
		rm -f dpkg-calls apt/lists/*_* log
		# Hold the lock until the wait has been announced.
		python3 - "apt/$lock" "$HOLDFAST_SOURCE/dev/deps/packages" <<-'END'
			import fcntl, subprocess, sys
			lock = open(sys.argv[1], "w")
			fcntl.lockf(lock, fcntl.LOCK_EX)
			run = subprocess.Popen([sys.argv[2], "--install", "build"],
			                       stderr=subprocess.PIPE)
			has_waited = any(b"waiting for another program" in line
			                 for line in run.stderr)
			lock.close()
			run.communicate()
			sys.exit(not has_waited)
		END
		grep libmariadb-dev dpkg-calls
	done
}
