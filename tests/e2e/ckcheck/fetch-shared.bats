# ckcheck fetch in a directory that other users can write.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

# make_source: create the private file from/key, its manifest SUMS, and the shared directory to.
make_source()
{
	mkdir from
	mkdir -m 777 to
	echo secret >from/key
	chmod 600 from/key
	(cd from && sha256sum key) >SUMS
}

@test "ckcheck: fetch does not resume a file that another user may have opened and renamed" {
	local partial held
	make_source
	partial=$(python3 -c 'import hashlib, os, struct
print(hashlib.sha256(struct.pack("I", os.geteuid()) + b"key").hexdigest()[:32])')
	partial=to/.holdfast-$partial.tmp
	echo public >"$partial"
	chmod 644 "$partial"
	exec {held}<"$partial"
	run -0 ckcheck fetch -C to SUMS from
	cmp from/key to/key
	[ "$(cat <&"$held")" = public ]
	# A private file of that name is used.
	rm to/key
	chmod 600 "$partial"
	run -0 ckcheck fetch -C to SUMS from
	[ ! -e "$partial" ]
}

@test "ckcheck: fetch --repair does not save an old version in another user's directory" {
	needs_root
	make_source
	chmod +t to
	echo edit >to/key
	mkdir to/.holdfast-replaced
	chown 65534 to/.holdfast-replaced || skip_denied 'other users'
	run -1 ckcheck fetch --repair -C to SUMS from
	[[ $output == *'.holdfast-replaced belongs to another user'* ]]
	[ "$(cat to/key)" = edit ]
	mv to/.holdfast-replaced theirs
	run -0 ckcheck fetch --repair -C to SUMS from
	[ "$(cat to/.holdfast-replaced/*/key)" = edit ]
}
