# ckcheck check -r.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

# listed DIRECTORY MANIFEST: create a directory with the file f and a manifest for it.
listed()
{
	mkdir -p "$1"
	echo "$1" >"$1/f"
	(cd "$1" && sha256sum ./f >"$2")
}

@test "check -r: each manifest is relative to its own directory" {
	listed top/a SHA256SUMS
	listed 'top/b/deep 100%25' f.sha256
	listed top checksums.txt
	run -0 --separate-stderr ckcheck check -r top/
	[ "$output" = $'OK\ttop/a/f\nOK\ttop/b/deep 100%25/f\nOK\ttop/f' ]
	[ -z "$stderr" ]
	echo other >top/a/f
	rm top/b/*/f
	cd top
	run -1 --separate-stderr ckcheck check -r -q
	[ "$output" = $'FAILED\ta/f\nMISSING\tb/deep 100%25/f' ]
	[[ $stderr == *'a/SHA256SUMS: 1 files: 1 FAILED'* ]]
	run -0 ckcheck check -r --exclude a --exclude b/ "$PWD"
	[ "$output" = $'OK\t'"$PWD/f" ]
}

@test "check -r: conventional names are manifests, and similar ones are not" {
	local name

	for name in SUMS MD5SUM sha256sums md5sum.txt app-1.0_checksums.txt x-CHECKSUM x.SHA256 \
		x.sha256sum x.sha3-256; do
		listed "yes/$name" "$name"
		run ckcheck check -r "yes/$name"
		[[ $output == *"yes/$name/f"* ]]
	done
	mkdir no
	for name in sha256sum go.sum possums checksum.c SHA256SUMS.gpg SHA256SUMS.previous \
		x.sha256.state ._x.sha256 x.par2.damaged; do
		echo garbage >"no/$name"
	done
	run -66 --separate-stderr ckcheck check -r no
	[[ $stderr == 'ckcheck: no: no manifests or recovery sets found'$'\nhint: '* ]]
}

@test "check -r: an operand without anything to check is an error, but the others are checked" {
	listed a SUMS
	listed b unusual
	mkdir empty
	run -66 --separate-stderr ckcheck check -r empty absent a
	[ "$output" = $'OK\ta/f' ]
	[[ $stderr == *'empty: no manifests'*'absent: no such file'* ]]
	run -0 ckcheck check -r a ./a/ "$PWD/a" b/unusual
	[ "$output" = $'OK\ta/f\nOK\tb/f' ]
	run -64 ckcheck check -r -C a .
}

@test "check -r: a corrupt manifest is reported, and a name never means standard input" {
	listed a SUMS
	echo garbage >SUMS
	echo data >a/-
	sha256sum <a/- >>a/SUMS
	run -65 --separate-stderr ckcheck check -r </dev/null
	[ "$output" = $'OK\ta/f\nOK\ta/-' ]
}

@test "check -r: a PAR2 set is checked once, also without its index" {
	mkdir -p t/a t/b
	seq 20000 | tee t/a/f >t/b/f
	ckcheck protect t/a/f
	ckcheck protect t/b/f
	run -0 ckcheck check -r t
	[ "$output" = $'OK\tt/a/f\nOK\tt/b/f' ]
	rm t/a/f.par2 t/b/f
	run -1 --separate-stderr ckcheck check -r t
	[ "$output" = $'OK\tt/a/f\nMISSING\tt/b/f' ]
}

@test "check -r: a parity set is checked once, from its base directory" {
	mkdir -p t/pool/{d1,d2,d3,d4}
	seq 1000 >t/pool/d1/f
	seq 2000 >t/pool/d2/f
	ckcheck parity -C t/pool -o d3/p -o d4/q d1/f d2/f
	run -0 ckcheck check -r t
	[ "$output" = "$(printf 'OK\tt/pool/%s\n' d1/f d2/f d3/p d4/q)" ]
	rm t/pool/d1/f
	cd t/pool/d4
	run -1 --separate-stderr ckcheck check -r -q
	[ "$output" = $'MISSING\t../d1/f' ]
}

@test "check -r: an archive is checked once, without its sidecars and recovery data" {
	mkdir -p t/a/data t/b/data t/elsewhere
	seq 3000 | tee t/a/data/f >t/b/data/f
	ckcheck update -q -C t/a --protect 5% t/a/list data
	ckcheck update -q -C t/b --protect 5% --recovery-dir t/elsewhere t/b/x.sha256 data
	cp t/a/list t/a/list.previous
	cp t/b/x.sha256 t/b/x.sha256.previous
	mkdir -p t/a/list.recovery/damaged/data
	echo garbage >t/a/list.recovery/damaged/data/SHA256SUMS
	run -0 ckcheck check -r t
	[ "$output" = $'OK\tt/a/data/f\nOK\tt/b/data/f' ]
	run -66 ckcheck check -r t/elsewhere
}
