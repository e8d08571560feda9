# Signed manifests: ckcheck refuses them, and checks the text that gpgv has verified.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# shellcheck disable=SC2094 # files are only read

bats_require_minimum_version 1.5.0
load ../../lib/common

setup_file()
{
	needs_program gpg
	needs_program gpgv
	GNUPGHOME=$(mktemp -d /tmp/gnupg.XXXXXX) # the path of the agent's socket must be short
	export GNUPGHOME
	gpg -q --batch --passphrase '' --quick-generate-key test ed25519 3>&- 4>&-
	gpg --export >"$GNUPGHOME/KEYRING"
}

teardown_file()
{
	if [[ ${GNUPGHOME-} = /tmp/gnupg.* ]]; then
		gpgconf --kill gpg-agent
		rm -rf "$GNUPGHOME"
	fi
}

setup()
{
	setup_directory
	cp "$GNUPGHOME/KEYRING" .
	echo good >good
	echo evil >evil
	sha256sum good | gpg --clear-sign >good.asc
}

# check_signed FILE [OPTION...]: the form that the guide teaches.
check_signed()
{
	sums=$(gpgv --keyring ./KEYRING --output - "$1") &&
		printf '%s\n' "$sums" | ckcheck check "${@:2}" -
}

# is_harmless FILE: the forged manifest does not vouch for evil, with or without gpgv.
is_harmless()
{
	run -65 --separate-stderr ckcheck check --lenient --ignore-missing "$1"
	assert_output_is ''
	assert_stderr_has gpgv
	run -65 --separate-stderr ckcheck pipe --manifest "$1" evil <evil
	assert_output_is ''
	run --separate-stderr check_signed "$1"
	[[ $output != *evil* ]]
}

@test "ckcheck: a signed manifest is refused, with a hint that works" {
	cp good.asc FILE
	run -65 ckcheck update FILE
	run -65 ckcheck scrub FILE
	cmp good.asc FILE
	run -65 --separate-stderr ckcheck check FILE
	hint=${stderr#*hint: }
	run -0 --separate-stderr sh -c "$hint"
	assert_output_is $'OK\tgood'
	sed "s/.*  good/$(sha256sum evil)/" good.asc >FILE
	run -1 --separate-stderr sh -c "$hint"
	assert_output_is ''
}

@test "ckcheck: a signature cannot hide in a NUL-terminated record" {
	for start in '#' "$(sha256sum good)"; do
		{ printf '%s\0%s\n' "$(sha256sum evil)" "$start"; cat good.asc; printf '\0'; } >x
		is_harmless x
	done
}

@test "ckcheck: lines around the signed text are not used, even after false armor" {
	{ echo '-----BEGIN PGP SIGNED MESSAGE------'; sha256sum evil; cat good.asc; } >dash
	sha256sum evil | cat - good.asc >before
	sha256sum evil | cat good.asc - >after
	for manifest in dash before after; do
		is_harmless $manifest
	done
}

@test "ckcheck: a signature cannot hide in a UTF-16 comment or a gzip header" {
	{ printf '%s\n#' "$(sha256sum evil)" | iconv -t UTF-16; echo; cat good.asc; } >wide
	is_harmless wide
	{
		printf '\x1f\x8b\x08\x10\0\0\0\0\0\x03\n%s\n\0' "$(cat good.asc)"
		sha256sum evil | gzip | tail -c +11
	} >packed
	is_harmless packed
}

@test "ckcheck: a file that is named like armor does not stop the jobs of an archive" {
	mkdir p
	cp good p/$'\n-----BEGIN PGP SIGNED MESSAGE-----\n'
	ckcheck update -q -z S p
	ckcheck update -q -z S p
	ckcheck scrub -q -z S
}

@test "ckcheck: an InRelease file is checked through gpgv" {
	needs_program apt-ftparchive
	mkdir -p stable/main
	echo 'Package: a' >stable/main/Packages
	apt-ftparchive release stable | gpg --clear-sign >InRelease
	mv InRelease stable
	run -65 ckcheck check stable/InRelease
	run -0 --separate-stderr check_signed stable/InRelease -a sha256 -C stable
	assert_output_is $'OK\tmain/Packages'
	[[ $stderr != *'not verified'* ]]
	echo 'Package: b' >stable/main/Packages
	run -1 check_signed stable/InRelease -C stable
}

@test "ckcheck: the guide's line for a Debian mirror fails for a changed index or signature" {
	needs_program apt-ftparchive
	doc_block verify-downloads 'InRelease' | sed 's|/usr/share/keyrings/[^ ]*|./KEYRING|' >line
	mkdir -p dists/stable/main
	echo 'Package: a' >dists/stable/main/Packages
	apt-ftparchive release dists/stable | gpg --clear-sign >InRelease
	cp InRelease dists/stable
	run -0 sh line
	echo 'Package: b' >dists/stable/main/Packages
	run -1 sh line
	rm dists/stable/main/Packages
	run ! sh line
	echo 'Package: a' >dists/stable/main/Packages
	sed 's/^Date:/Suite:/' InRelease >dists/stable/InRelease
	run -1 sh line
}

@test "ckcheck: the guide's line for a detached signature fails for a changed file or manifest" {
	doc_block verify-downloads 'SHA256SUMS.sig' >line
	cp KEYRING publisher.gpg
	cp good install.sh
	sha256sum install.sh >SHA256SUMS
	gpg --detach-sign SHA256SUMS
	run -0 sh line
	cp evil install.sh
	run -1 sh line
	sha256sum install.sh >SHA256SUMS
	run -1 sh line
}

@test "check -r: a signed manifest is refused unless an unsigned version is next to it" {
	for names in SHA256SUMS.asc:SHA256SUMS InRelease:Release SHA256:SHA256; do
		mkdir t
		cp good t
		cp good.asc "t/${names%:*}"
		run -65 --separate-stderr ckcheck check -r t
		assert_stderr_has gpgv
		sha256sum good >"t/${names#*:}"
		run -0 --separate-stderr ckcheck check -r t
		assert_output_is $'OK\tt/good'
		rm -r t
	done
}
