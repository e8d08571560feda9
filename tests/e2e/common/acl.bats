#!/usr/bin/env bats
# A file that gets the mode of a file with an ACL gives no user more access than the ACL did.

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

# Without their ACLs, the modes of p/masked and p/denied would admit more users.
setup()
{
	setup_directory
	umask 022
	mkdir p
	echo public >public
	for name in denied group masked; do
		head -c 20000 /dev/urandom >"p/$name"
	done
	touch -d '2020-01-01 00:00:00.5' p/*
	setfacl -m g::-,u:1234:rw,o::- p/masked 2>/dev/null || skip 'needs ACLs'
	setfacl -m g::r,u:1234:rw,o::- p/group
	setfacl -m u:1234:- p/denied
}

# assert_modes MODES FILE...
assert_modes()
{
	[ "$(stat -c %a "${@:2}" | uniq | xargs)" = "$1" ] || fail "$(ls -l "${@:2}")"
}

damage_all()
{
	for file in p/*; do
		echo damage | keep_times "$file" dd of="$file" conv=notrunc status=none
	done
}

@test "ckcheck scrub: a repair keeps an ACL, and a restored file stays within it" {
	ckcheck update -q --protect 100% S p
	before=$(getfacl p/*)
	for _ in 1 2; do
		damage_all
		ckcheck scrub -q --restore p S
		assert_equal "$(getfacl p/*)" "$before"
	done
	rm p/*
	run -0 ckcheck scrub -q --restore p S
	assert_modes '600 640 600' p/*
	assert_output_has 'p/masked: its ACL is not restored'
}

@test "ckcheck scrub: a damaged file gains nothing by losing or getting an ACL" {
	setfacl -b p/group
	ckcheck update -q --protect 100% S p
	damage_all
	setfacl -b p/*
	chmod 660 p/masked
	setfacl -m u:1234:r p/group
	ckcheck scrub -q --restore p S
	assert_modes '600 640 600' p/*
	assert_no_output getfacl -s p/*
}

@test "ckcheck: a set stays within the ACLs of its files, and ignores a default ACL" {
	setfacl -b p/group
	for name in masked denied group; do
		[ "$name" != group ] || setfacl -d -m u:4321:r .
		ckcheck protect -o "$name.par2" "p/$name"
		ckcheck parity -o "$name.parity" "p/$name" public
		assert_modes 600 "$name".*
	done
}

@test "ckcheck repair: a missing file stays within the ACL of its set or its renamed copy" {
	ckcheck protect --redundancy 100 -o set.par2 p/masked
	ckcheck parity -o set.parity p/masked public
	setfacl -m g::-,u:1234:r set.*
	mv p/masked renamed
	for words in set.par2 set.parity 'set.par2 renamed'; do
		eval "ckcheck repair $words"
		assert_modes 600 p/masked
		rm p/masked
	done
}

@test "ckcheck update: the log and the previous manifest stay within the manifest's ACL" {
	ckcheck update -q S p
	setfacl -m u:1234:- S
	echo new >p/new
	ckcheck update -q S p
	assert_modes 600 S.previous S.log
}

@test "tpc-coord: a new file stays within the ACL of its source" {
	mkdir to
	printf '%s\n' 'files file:to' '  put a p/denied' '  put b p/group' '  put c p/masked' >plan
	tpc-coord run --log log plan
	assert_modes '600 640 600' to/*
}

@test "a local store that replaces a lost one gets its ACL" {
	install -m 600 /dev/null store
	setfacl -m u:1234:rw store
	before=$(getfacl store)
	once -s "local:$PWD/store" k -- true
	rm store
	dcount list --new-store -s "local:$PWD/store"
	assert_equal "$(getfacl store)" "$before"
}

@test "the auxiliary files of a local store get its ACL" {
	install -m 600 /dev/null store
	setfacl -m u:1234:rw store
	once -s "local:$PWD/store" k -- echo secret
	for name in store-{made,wal,shm}; do
		[ "$(getfacl -c "$name")" = "$(getfacl -c store)" ] || fail "$(getfacl "$name")"
	done
}
