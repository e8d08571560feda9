# The guides' lines that combine ckcheck with minisign, ssh-keygen and rclone.
# shellcheck disable=SC2154 # serve sets url

bats_require_minimum_version 1.5.0
load ../../lib/common
load fetch

# fetches_only_signed: run the guide's line on standard input, for a forged and a signed manifest.
fetches_only_signed()
{
	serve
	sed "s,https://example.org/v2/,$url/good/," >line
	sed -i 1d SHA256SUMS
	run ! sh line
	[ ! -s requests ]
	cp S SHA256SUMS
	sh line
	cmp src/sub/b sub/b
}

@test "ckcheck: the guide's line for minisign fetches only the files of a signed manifest" {
	needs_program minisign
	cp S SHA256SUMS
	minisign -GW -p publisher.pub -s secret
	minisign -Sm SHA256SUMS -s secret
	fetches_only_signed < <(doc_block verify-downloads 'minisign')
}

@test "ckcheck: the guide's line for ssh-keygen fetches only the files of a signed manifest" {
	needs_program ssh-keygen
	cp S SHA256SUMS
	ssh-keygen -q -t ed25519 -N '' -f secret
	echo "publisher $(<secret.pub)" >allowed_signers
	ssh-keygen -Y sign -f secret -n file <S >SHA256SUMS.ssh
	fetches_only_signed < <(doc_block verify-downloads 'allowed_signers')
}

@test "ckcheck: the guide's line for rclone fails for a corrupt or missing copy" {
	needs_program rclone
	ln -s a src/link
	ckcheck update -q archive.sha256 src
	mkdir backup
	cp -r src archive.sha256 backup
	doc_block protect-archive 'rclone checksum' >line
	export RCLONE_CONFIG=/dev/null RCLONE_CONFIG_REMOTE_TYPE=local
	sh line
	echo One >backup/src/a
	run -1 sh line
	rm backup/src/a
	run -1 sh line
}
