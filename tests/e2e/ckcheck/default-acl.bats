# New files respect the default ACL of their directory.
# shellcheck disable=SC2154 # url is set by serve

bats_require_minimum_version 1.5.0
load ../../lib/common
load fetch

# set_default ACL: give dst a default ACL.
set_default()
{
	needs_program setfacl
	setfacl -d --set "$1" dst || skip 'needs ACLs'
}

@test "ckcheck fetch: a new file gets the same ACL as one that the shell creates" {
	serve
	seq 100000 >src/large
	chmod 666 src/a src/large src/sub/b
	publish a large sub/b
	for acl in u::rwx,g::rx,o::- u::rwx,g::-,o::- u::rwx,u:65534:rwx,g::r,m::rwx,o::-; do
		for source in src "$url/good"; do
			rm -rf dst/*
			set_default "$acl"
			: >dst/model
			fetch 0 S "$source"
			for name in a large sub/b; do
				assert_equal "$(getfacl -c "dst/$name")" "$(getfacl -c dst/model)"
			done
		done
	done
}

@test "ckcheck: no verb creates a file for users whom the default ACL denies" {
	set_default u::rwx,g::rx,o::-
	cd dst
	seq 1000 | tee a >b
	chmod 644 a b
	ckcheck sum -o SUMS a
	ckcheck protect -o set a
	ckcheck parity -o P a b
	ckcheck update M .
	ckcheck status -o status M || [ -s status ]
	assert_equal "$(find . -type f -perm /007 | sort | xargs)" './a ./b'
	chmod 644 P ./*.par2
	rm a
	ckcheck repair P
	assert_equal "$(stat -c %a a)" 640
}

@test "ckcheck: a default ACL does not open a manifest that the umask keeps private" {
	set_default u::rwx,g::rwx,o::rx
	(umask 077 && ckcheck sum -o dst/SUMS src/a)
	assert_equal "$(stat -c %a dst/SUMS)" 600
}
