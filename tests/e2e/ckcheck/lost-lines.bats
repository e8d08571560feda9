# Another program can add names to an archive's manifest, but cannot change or remove any.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

# make_archive [OPTION...]: create the files p/1 to p/8, their copies in good, and the manifest S.
make_archive()
{
	local i

	rm -rf p good S*
	mkdir p
	for i in {1..8}; do
		seq "$i" 2000 >"p/$i"
	done
	touch -d '2020-01-01 12:00:00.123456789' p/*
	cp -a p good
	ckcheck update -q "$@" S p
	cp S old
}

@test "ckcheck: a failure outlasts every change that another program makes to the manifest" {
	local change

	for change in "sed -i /6$/d S" "sed -i 's/$/\r/' S" 'sha256sum p/* >S' 'md5sum p/* >S' \
		'sha256sum --tag good/* | sed s/good/p/ >S' 'sha256sum -z p/[1-5] >S'; do
		echo "$change"
		make_archive
		rot p/6
		run -1 ckcheck scrub -q S
		touch p/6
		eval "$change"
		for _ in 1 2; do
			run -2 ckcheck status --exit-code S
			run -1 --separate-stderr ckcheck scrub -q S
			assert_output_is $'FAILED\tp/6'
		done
		run -1 --separate-stderr ckcheck update -q --delete S p
		assert_output_is $'FAILED\tp/6'
		cp -p good/6 p
		ckcheck update -q S p
		assert_equal "$(ckcheck check S | grep -c ^OK)" 8
		ckcheck status S
	done
}

@test "ckcheck: a conversion to another algorithm is accepted only for intact files" {
	local scrub

	for scrub in false true; do
		make_archive
		tamper p/6
		echo edited >>p/7
		md5sum p/* >S
		cp S converted
		if $scrub; then
			run -1 --separate-stderr ckcheck scrub -q S
			assert_output_has $'FAILED\tp/6'
		fi
		run -1 --separate-stderr ckcheck update -q S p
		assert_output_is $'FAILED\tp/6'
		assert_equal "$(grep -v p/6 S)" "$(grep -v p/6 converted)"
		cp -p good/6 p
		ckcheck update -q S p
		ckcheck scrub -q S
	done
	make_archive
	md5sum p/* >S
	ckcheck scrub -q S
	ckcheck status S
	ckcheck update -q S p
	md5sum p/* | cmp - S
}

@test "ckcheck: files that vanish after a conversion to another algorithm are missing" {
	make_archive
	md5sum p/* >S
	rm p/1
	run -1 --separate-stderr ckcheck update -q S p
	assert_output_is $'MISSING\tp/1'
	make_archive
	md5sum p/* >S
	rm p/[1-7]
	run -1 ckcheck scrub -q S
	run -77 ckcheck update -q --delete S p
}

@test "ckcheck update: damage is found although the line was lost and the file renamed" {
	make_archive
	sed -i '/[67]$/d' S
	tamper p/6
	mv p/6 p/renamed
	rm p/7
	run -1 --separate-stderr ckcheck update S p
	assert_output_is $'MOVED\tp/renamed\tp/6\nFAILED\tp/renamed\nMISSING\tp/7'
}

@test "ckcheck update: damage is found although another program has listed the new name" {
	local change scrub

	for change in 'sha256sum p/* >S' 'sha256sum p/r >>S' 'md5sum p/* >S' \
		'echo new >p/1; sha256sum p/* >S' 'cp -p good/1 p; sha256sum p/* >S' \
		'mv p/r p/s; sha256sum p/* >S; mv p/s p/r'; do
		for scrub in : ckcheck; do
			echo "$change, $scrub"
			make_archive
			rot p/1
			$scrub scrub -q S || :
			mv p/1 p/r
			eval "$change"
			$scrub scrub -q S || :
			run -1 --separate-stderr ckcheck update S p
			assert_output_has $'FAILED\tp/r'
			grep -x "$(sha256sum <good/1 | cut -c -64)  p/r" S
			run -1 grep p/s S
		done
	done
}

@test "ckcheck update: a rename has the same result whether or not another program lists it" {
	local work damage list

	for work in 'mv p/1 p/r' 'mv p q' 'mv p/2 p/9; mv p/1 p/2' 'cp -a p q; rm -r p'; do
		for damage in : rot; do
			for list in : sha256sum; do
				make_archive
				$damage p/1
				eval "$work"
				[ $list = : ] || sha256sum [pq]/* >S
				run --separate-stderr ckcheck update S [pq]
				echo "$status $(sort <<<"$output") $(sort S)" >"result-$list"
				rm -rf q
			done
			diff result-: result-sha256sum || fail "$work, $damage"
		done
	done
}

@test "ckcheck: a rename that another program lists is no damage with two algorithms" {
	mkdir two
	echo first >two/a
	echo second >two/b
	{ md5sum --tag two/* && sha256sum --tag two/*; } >BOTH
	ckcheck update BOTH two
	mv two/a two/n
	{ md5sum --tag two/* && sha256sum --tag two/*; } >BOTH
	run -0 ckcheck update BOTH two
	[[ $output == $'MOVED\ttwo/n\ttwo/a' ]]
	mv two/n two/m
	md5sum --tag two/m >>BOTH
	run -0 ckcheck scrub BOTH
	run -0 ckcheck update BOTH two
	[[ $output == $'MOVED\ttwo/m\ttwo/n' ]]
}

@test "ckcheck update: a file that another program has listed is judged without a walk too" {
	make_archive
	mkdir q
	rot p/1
	mv p/1 q/damaged
	mv p/2 q/intact
	sha256sum [pq]/* >S
	cp -p S foreign
	run -1 ckcheck scrub S
	assert_output_has $'OK\tq/intact'
	assert_output_has $'FAILED\tq/damaged'
	run -1 ckcheck update --dry-run S "$PWD/q"
	assert_equal "$(grep -c ^MOVED <<<"$output") $(grep -c ^NEW <<<"$output")" '2 0'
	cmp S foreign
	run -1 --separate-stderr ckcheck update S p
	assert_equal "$(sort <<<"$output" | xargs)" \
		'FAILED q/damaged MOVED q/damaged p/1 MOVED q/intact p/2'
}

@test "ckcheck update: lines come back without a state, and unless they are excluded" {
	for protect in '' --protect=20%; do
		make_archive $protect
		sed -i '5,$d' S
		rm S.state
		tamper p/6
		echo edited >>p/7
		run -1 --separate-stderr ckcheck update -q --exclude 8 S p
		assert_output_is $'FAILED\tp/6'
		assert_stderr_has 'the lines of 3 files had been lost'
		cp -p good/6 p
		run -0 --separate-stderr ckcheck update -q --exclude 8 S p
		assert_stderr_is ''
		sha256sum p/[1-7] | cmp - S
	done
}

@test "ckcheck update: lines come back although a scrub has replaced a lost state" {
	local loss change

	for loss in 'rm S.state' 'rot S.state 40'; do
		for change in 'sed -i /6$/d S' 'sha256sum p/* >S'; do
			make_archive
			rot p/6
			eval "$loss; $change"
			ckcheck scrub -q S
			ckcheck scrub -q S
			run -1 --separate-stderr ckcheck update -q S p
			assert_output_is $'FAILED\tp/6'
			sort -k 2 S | cmp - old
		done
	done
}

@test "ckcheck update: lines also come back in a copy of a tree with such a state" {
	make_archive
	rot p/6
	rm S.state
	sed -i '/6$/d' S
	ckcheck scrub -q S
	mkdir copy
	cp -a p S* copy
	cd copy
	run -1 --separate-stderr ckcheck update -q S p
	assert_output_is $'FAILED\tp/6'
	sort -k 2 S | cmp - ../old
}

@test "ckcheck update: an outdated STATE.manifest does not end a backup's failure" {
	make_archive
	rm S.state
	touch -d 2021-01-01 S.state.manifest
	echo edited >>p/6
	sha256sum p/* | tee S >new
	ckcheck scrub -q S
	rot p/6
	run -1 ckcheck scrub -q S
	run -1 --separate-stderr ckcheck update -q S p
	assert_output_is $'FAILED\tp/6'
	cmp S new
}

@test "ckcheck update: an old manifest neither undoes an edit nor admits corruption" {
	for restored in S 'S S.state' 'S S.state S.state.manifest'; do
		for touch in : touch; do
			echo "$restored $touch"
			make_archive --protect 20%
			cp -p S S.state S.state.manifest good
			echo edited | tee -a p/1 >>p/2
			touch -d '+1 hour' p/1 p/2
			ckcheck update -q S p
			cp -p p/1 p/2 good
			rot p/2
			# shellcheck disable=SC2086 # a list of files
			(cd good && cp -p $restored ..)
			$touch -d '+2 hours' S
			run -0 --separate-stderr ckcheck scrub -q --repair S
			assert_output_is $'REPAIRED\tp/2'
			ckcheck update -q S p
			cmp p/1 good/1
			cmp p/2 good/2
			ckcheck check -q S
		done
	done
}

@test "ckcheck update: another program adds names, but records no edit or deletion" {
	make_archive
	echo edited >>p/1
	echo older >p/2
	touch -d 2019-01-01 p/2
	echo new >p/9
	rm p/3
	sha256sum p/* | tee wanted >S
	run -77 ckcheck update --dry-run --max-changes 1 S p
	run -1 --separate-stderr ckcheck update S p
	assert_output_is $'CHANGED\tp/1\nFAILED\tp/2\nMISSING\tp/3'
	ckcheck update -q --delete --accept p/2 S p
	cmp S wanted
	cmp S S.state.manifest
}

@test "ckcheck update: the lost lines of a directory that is not walked come back and stay" {
	make_archive
	mkdir q
	echo new >q/a
	ckcheck update -q S q
	sed -i '/ p\//d' S
	tamper p/6
	mv p/7 p/renamed
	run -1 --separate-stderr ckcheck update -q S q
	assert_output_is $'FAILED\tp/6\nMISSING\tp/7'
	run -1 --separate-stderr ckcheck update S "$PWD/p"
	assert_output_has $'renamed\tp/7'
}

@test "ckcheck update: lost lines of symbolic links and of a BagIt manifest come back" {
	make_archive
	ln -s 1 p/link
	ckcheck update -q S p
	sed -i /link/d S
	rm p/link
	ckcheck scrub -q --restore p/link S
	[ -L p/link ]
	mkdir data
	echo a | tee data/a >'data/x%'
	touch bagit.txt
	ckcheck update -q manifest-sha256.txt data
	sed -i /x%25/d manifest-sha256.txt
	tamper 'data/x%' 0
	run -1 --separate-stderr ckcheck update manifest-sha256.txt data
	assert_output_is $'FAILED\tdata/x%'
}

@test "ckcheck: a manifest that is cut off within a line, or is empty, gets its lines back" {
	local size hmac

	make_key key
	for hmac in '' --hmac=key; do
		# Within a checksum, before a name, within it, and at its end.
		for size in 0 1 100 136 138 139; do
			echo "$size $hmac"
			make_archive $hmac
			tamper p/6
			truncate -s $size S
			run -1 --separate-stderr ckcheck scrub -q $hmac S
			assert_output_is $'FAILED\tp/6'
			run -1 --separate-stderr ckcheck update $hmac S p
			assert_output_is $'FAILED\tp/6'
			assert_stderr_has 'S: its end had been lost'
			cmp S old
		done
	done
}

@test "ckcheck update: a malformed manifest is refused with a hint at its copy" {
	make_archive
	sed -i '3s/^./x/' S
	cp S malformed
	run -65 --separate-stderr ckcheck update S p
	assert_stderr_has "cp --preserve=timestamps $(pwd -P)/S.state.manifest S"
	cmp S malformed
	cp --preserve=timestamps S.state.manifest S
	ckcheck update S p
	echo new >p/9
	sha256sum p/9 | tr -d '\n' >>S
	ckcheck update -q S
	grep p/9 S
	rm S.state*
	: >S
	run -65 --separate-stderr ckcheck update S p
	[[ $stderr != *cp* ]]
}

@test "ckcheck check, audit: fail if the manifest has lost the line of a file in the archive" {
	local change verb

	for change in 'rot p/1; sha256sum p/* >S' 'rot p/1; mv p/1 p/r; sha256sum p/* >S' \
		'rot p/1; ckcheck scrub -q S || rm p/1; sed -i /1$/d S' 'truncate -s 139 S' \
		'echo new >p/9; ckcheck update -q S p; cp old S; : older backup'; do
		echo "$change"
		make_archive
		rm -rf backup
		mkdir backup
		cp -a p backup
		eval "$change"
		[[ $change == *backup* ]] || { rm -r backup/p && cp -a p backup; }
		for verb in 'check S' 'audit S p' 'check -C backup S' 'audit -C backup S p'; do
			# shellcheck disable=SC2086 # a list of arguments
			run -1 --separate-stderr ckcheck $verb -q
			assert_stderr_has 'S: the manifest has lost'
			assert_stderr_has 'run the usual update command'
		done
		run -1 ckcheck check -s S
		assert_output_is ''
		ckcheck check -q - <S
	done
	cd backup
	run -0 ckcheck check -q ../S
	run -1 ckcheck check -q -C .. ../S
}

@test "ckcheck check, audit: accept edits that another program has listed, and a copied archive" {
	make_archive
	mkdir backup
	cp -a S* backup
	echo edited >>p/1
	echo new >p/9
	rm p/3
	for change in 'md5sum p/* >S' 'mv p/2 p/renamed; sha256sum p/* >S'; do
		eval "$change"
		cp -a p S backup
		ckcheck check -q S
		ckcheck audit -q S p
		ckcheck check -q -C backup S
	done
	sed -i /8$/d S backup/S
	env -C backup ckcheck check -q S
	ckcheck check -q --only p/7 S
	run -1 ckcheck check -q --only p S
	ckcheck audit -q --exclude 8 S p
	ckcheck update -q --delete --exclude 8 S p
	ckcheck check -q S
}

@test "ckcheck update: a deleted manifest is not created anew while its copy exists" {
	make_archive
	rm S
	run -66 --separate-stderr ckcheck update S p
	assert_stderr_has "cp -p $(pwd -P)/S.state.manifest S"
	rm S.state.manifest
	ckcheck update S p
}

@test "ckcheck --hmac: a copy without a valid HMAC adds no line" {
	make_key key
	make_archive --hmac key
	cp -p S signed
	echo new >p/9
	ckcheck update -q --hmac key S p
	cp -p signed S
	run -0 ckcheck scrub --hmac key S
	assert_output_has $'OK\tp/9'
	echo forged >p/forged
	sed -i "1i $(sha256sum p/forged)" S.state.manifest
	run -65 --separate-stderr ckcheck update --hmac key S
	assert_stderr_has 'S.state.manifest: authentication failed'
	run -1 grep forged S
	rm S.state.manifest
	ckcheck update --hmac key S
}

@test "ckcheck update: a kill at any point brings back no line that the update has dropped" {
	compile_preload die_at
	for ((step = 1, code = 137; code == 137; step++)); do
		make_archive
		code=0
		DIE_AT=$step LD_PRELOAD=$PWD/die_at.so ckcheck update -q -j 1 --delete --exclude 8 \
			S p || code=$?
		for _ in 1 2; do
			assert_equal "$(ckcheck scrub S | wc -l)" "$(wc -l <S)"
		done
	done
	((code == 0 && step > 5))
}

@test "ckcheck scrub: a backup follows the manifests that it receives" {
	make_archive
	mkdir backup
	cp -a p S* backup
	(cd backup && ckcheck scrub -q S)
	keep_mtime p/1 truncate -s +1 p/1
	ckcheck update -q --accept p/1 S p
	cp -a p S backup
	(cd backup && ckcheck scrub -q S)
}

# make_backup [OPTION...]: like make_archive, but the tree is only scrubbed, and p/6 has failed.
make_backup()
{
	make_archive "$@"
	rm S.state*
	ckcheck scrub -q "$@" S
	rot p/6
	run -1 ckcheck scrub -q "$@" S
}

# list_as FORMAT: print a manifest of the files in p.
list_as()
{
	local file

	case $1 in
	hashdeep) ckcheck sum --format hashdeep p/* ;;
	adler32) ckcheck sum -a adler32 p/* ;;
	multipart)
		for file in p/*; do
			echo "$(openssl md5 -binary "$file" | md5sum | cut -c -32)-1  $file"
		done
		;;
	release)
		printf '%s\n' 'Origin: test' SHA256:
		for file in p/*; do
			echo " $(sha256sum <"$file" | cut -c -64) $(stat -c %s "$file") $file"
		done
		;;
	*) $1 p/* ;;
	esac
}

# make_backup_as FORMAT: like make_backup, with a manifest in this format.
make_backup_as()
{
	make_archive
	rm S.state*
	list_as "$1" >S
	ckcheck scrub -q S
	rot p/6
	run -1 ckcheck scrub -q S
}

# bats test_tags=slow,ci
@test "ckcheck update: a backup's failure is not lost with the format of its manifest" {
	local format

	for format in hashdeep cksum multipart; do
		echo "$format"
		make_backup_as $format
		sha256sum p/* >S
		run -1 ckcheck update S p
		assert_output_has p/6
		cp -p good/6 p
		sha256sum p/* >S
		ckcheck scrub -q S
		ckcheck update S p
	done
}

# bats test_tags=slow,ci
@test "ckcheck sum -o: keeps the good checksum of a backup's failed file in every format" {
	local format options

	for format in sha256sum hashdeep cksum multipart; do
		make_backup_as $format
		for options in -asha256 -acksum -aadler32 --part-size=4K; do
			echo "$format $options"
			run -1 ckcheck sum $options -o S p/*
			assert_output_has 'the good checksum of 1 damaged file: p/6'
		done
		echo edited >>p/6
		ckcheck sum -o S p/*
	done
}

@test "ckcheck sum -o: compares files with the lines of cksum and hashdeep" {
	local format

	for format in cksum hashdeep; do
		make_backup_as $format
		cp -p good/6 p
		rot p/2
		run -1 ckcheck sum --format $format -o S p/*
		assert_output_has 'the good checksum of 1 damaged file: p/2'
		cp -p good/2 p
		ckcheck sum -o S p/*
	done
}

@test "ckcheck: an archive keeps a failure if its manifest gets a format that has sizes" {
	local format

	for format in cksum hashdeep multipart; do
		make_archive
		rot p/6
		list_as $format >S
		for _ in 1 2; do
			run -1 --separate-stderr ckcheck scrub -q S
			assert_output_is $'FAILED\tp/6'
		done
	done
}

# flip_digit FILE: change the checksum of p/6 in FILE to another valid one.
flip_digit()
{
	sed -i '/6$/{s/^0/1/;t;s/^./0/}' "$1"
}

@test "ckcheck: an archive's FAILED file does not become good when its good line is gone" {
	make_archive
	rot p/6
	run -1 ckcheck scrub -q S
	sha256sum p/* >S
	sed -i /6$/d S.state.manifest
	run -1 ckcheck scrub -q S
	run -1 ckcheck update S p
	assert_output_has 'lacks the good checksum of 1 FAILED file: p/6'
	cp old S
	run -1 --separate-stderr ckcheck update -q S p
	assert_output_is $'FAILED\tp/6'
}

@test "ckcheck: rot in STATE.manifest does not reach an intact manifest" {
	local damage

	for damage in flip_digit 'sed -i s/6$/x/'; do
		make_archive
		# shellcheck disable=SC2086 # a command with arguments
		keep_mtime S.state.manifest $damage S.state.manifest
		ckcheck check -q S
		ckcheck scrub -q S
		ckcheck update -q S p
		cmp old S
		cmp old S.state.manifest
	done
}

@test "ckcheck: rot in STATE.manifest does not reach a manifest that has another mtime" {
	make_archive
	touch S
	ckcheck scrub -q S
	keep_mtime S.state.manifest flip_digit S.state.manifest
	ckcheck check -q S
	ckcheck update -q S p
	cmp old S
	cmp old S.state.manifest
}

@test "ckcheck: a damaged STATE.manifest is refused for as long as it is needed" {
	local verb

	make_archive
	rot p/6
	run -1 ckcheck scrub -q S
	sed -i /6$/s/^./x/ S.state.manifest
	run -1 ckcheck scrub -q S
	sha256sum p/* >S
	for verb in scrub scrub update scrub; do
		run -65 --separate-stderr ckcheck $verb -q S
		assert_stderr_has 'S.state.manifest is damaged'
	done
	cp old S.state.manifest
	run -1 --separate-stderr ckcheck update -q S
	assert_output_is $'FAILED\tp/6'
}

@test "ckcheck check: judges files by their records if the manifest has been replaced by cksum's" {
	make_archive
	echo new >p/new
	cksum p/* >S
	ckcheck check -q S
	rm p/new
	rot p/6
	cksum p/* >S
	run -1 --separate-stderr ckcheck check -q S
	assert_output_is $'FAILED\tp/6'
}

@test "ckcheck scrub: a backup that has lost its state follows its manifest" {
	make_archive
	rm S.state*
	ckcheck scrub -q S
	rot p/6
	run -1 ckcheck scrub -q S
	rm p/6 p/7 S.state
	sha256sum p/* >S
	ckcheck scrub -q S
}

@test "ckcheck update: a conversion between the damage and its repair keeps the good checksum" {
	make_archive --protect 20%
	rot p/6
	sha512sum p/* >S
	run -1 --separate-stderr ckcheck check -q S
	assert_output_is $'FAILED\tp/6'
	ckcheck scrub -q --repair S
	ckcheck update -q S p
	cmp p/6 good/6
	sha512sum p/* | cmp - S
}

@test "ckcheck: a link to a damaged file fails although another program has listed it" {
	local verb

	make_archive
	rot p/6
	ln p/6 p/link
	sha256sum p/link >>S
	for verb in check scrub update; do
		run -1 --separate-stderr ckcheck $verb -q S
		assert_output_is $'FAILED\tp/6\nFAILED\tp/link'
	done
	grep -x "$(sha256sum <good/6 | cut -c -64)  p/link" S
}

@test "ckcheck check -r: fails if a manifest has lost the line of a file" {
	mkdir top
	(cd top && make_archive)
	ckcheck check -q -r top
	sed -i /6$/d top/S
	run -1 ckcheck check -q -r top
	assert_output_has 'top/S: the manifest has lost the recorded checksum of 1 file: p/6'
}

@test "ckcheck: a copy that belongs to a third user is not taken for an absent one" {
	needs_root
	make_archive
	tamper p/6
	run -1 ckcheck scrub -q S
	chown 12345 S.state.manifest
	run -1 ckcheck scrub -q S
	sha256sum p/* >S
	run -77 ckcheck update S p
	assert_output_has 'may have been written by another user'
	run -77 ckcheck scrub S
	run -1 ckcheck check S
	run -1 ckcheck sum -r -o S p
	chown 0 S.state.manifest
	run -1 --separate-stderr ckcheck update S p
	assert_output_is $'FAILED\tp/6'
}

@test "ckcheck status: a changed manifest is not judged through another user's link" {
	needs_root
	make_archive
	sed -i /6$/d S
	ln -s . link
	ckcheck status -C link S
	chown -h 12345 link
	run -66 ckcheck status -C link S
	assert_output_has 'a symbolic link that another user owns'
}

@test "ckcheck: without STATE.manifest, lost lines come from the other copies" {
	for protect in '' --protect=20%; do
		make_archive $protect
		ckcheck update -q --delete --exclude 8 S p
		rm S.state.manifest
		sed -i '5,$d' S
		tamper p/6
		for _ in 1 2; do
			run -1 --separate-stderr ckcheck scrub S
			assert_equal "$(grep 'p/[5-8]' <<<"$output" | sort | xargs)" \
				'FAILED p/6 OK p/5 OK p/7'
		done
		run -1 --separate-stderr ckcheck update -q --exclude 8 S p
		assert_output_is $'FAILED\tp/6'
	done
}

@test "ckcheck: a copy that cannot be read stops only a run that needs it" {
	local plain=()

	((EUID != 0)) || plain=(setpriv --bounding-set=-all --inh-caps=-all)
	make_archive
	tamper p/6
	run -1 ckcheck scrub -q S
	chmod 0 S.state.manifest
	"${plain[@]}" test ! -r S.state.manifest || skip_denied capabilities
	run -1 "${plain[@]}" ckcheck scrub -q S
	sed -i /6$/d S
	run -2 "${plain[@]}" ckcheck status --exit-code S
	assert_output_has 'the manifest has lost or changed lines'
	run -77 "${plain[@]}" ckcheck update S p
	run -1 grep p/6 S
}

@test "ckcheck scrub: a state that cannot be saved fails a scrub of intact files" {
	needs_strace
	make_archive
	run -74 strace -f -o /dev/null -e inject=fsync,fdatasync:error=EIO ckcheck scrub -q S
	assert_output_has 'cannot write'
	ckcheck scrub -q S
}

@test "ckcheck scrub: an archive that has lost its state passes after a conversion" {
	make_archive
	rm S.state
	md5sum p/* >S
	ckcheck scrub -q S
}
