# Benchmarks of ckcheck. Sourced by dev/bench/bench, which defines row and the input sizes.
# shellcheck shell=sh disable=SC2154

limit_rounds 3

# find_par2 VERSION: print the first par2 on PATH whose version line starts with VERSION.
# par2cmdline and par2cmdline-turbo install programs of the same name.
find_par2() (
	IFS=:
	for directory in $PATH; do
		case $("$directory/par2" -V 2>/dev/null) in
		"$1"*)
			echo "$directory/par2"
			return 0
			;;
		esac
	done
	return 1
)

# The suite takes long, so look for the peers first.
par2=$(find_par2 'par2cmdline version') || par2=par2cmdline
par2_turbo=$(find_par2 par2cmdline-turbo) || par2_turbo=par2cmdline-turbo
uses sha256sum openssl xxhsum gzip || return 0
if [ "$mode" = --write ]; then
	uses rhash b3sum rsync rclone /usr/bin/time "$par2" "$par2_turbo" || return 0
	[ -w /proc/sys/vm/drop_caches ] || unavailable 'cannot drop the page cache' || return 0
fi

# in_parallel DIRECTORY BATCH COMMAND: print a script that runs COMMAND for all files in DIRECTORY,
# BATCH files at a time. It uses all processors, as ckcheck does.
in_parallel() {
	echo "find $1 -type f -print0 | xargs -0 -P $(nproc) -n $2 $3"
}

# digests SCRIPT: print a hash of the sorted checksums that SCRIPT prints, or nothing if there are
# none. xargs runs one process at a time, because the output of several would be interleaved.
digests() {
	sh -c "$(echo "$1" | sed 's/ -P [0-9]* / /')" | sed "s|${bench_dir}[^ )]*||" |
		grep -oE '[0-9a-f]{8,}' | sort >"$bench_dir/digests"
	[ ! -s "$bench_dir/digests" ] || sha256sum <"$bench_dir/digests"
}

# sum_row is like row, and then confirms that both commands print the same checksums.
sum_row() {
	row "$@"
	must_equal "$3: the checksums of $5" "$(digests "$4")" "$(digests "$6")"
}

# must_reject SCRIPT: fail the suite unless SCRIPT reports damage with status 1.
must_reject() {
	must_equal "$1: the status for damaged input" 1 "$(sh -c "$1" >/dev/null 2>&1 || echo $?)"
}

big=$bench_dir/big
head -c "$bench_bytes" /dev/zero | openssl enc -aes-128-ctr -k holdfast -nosalt -pbkdf2 >"$big"
budget cp "$big" "$big.2"
tree=$bench_dir/tree
mkdir -p "$tree"
head -c $((bench_files * 16384)) "$big" | split -b 16384 -a 5 - "$tree/f"

sum_row wall 4.3 "sum -a sha256, one file of $bench_size" \
	"ckcheck sum -a sha256 $big" "sha256sum" "sha256sum $big"
sum_row wall 1 "sum -a sha256, one file of $bench_size" \
	"ckcheck sum -a sha256 $big" "openssl dgst -sha256" "openssl dgst -sha256 $big"
budget row wall 1.7 "sum -a sha256, two files of $bench_size" \
	"ckcheck sum $big $big.2" "ckcheck sum -j 1" "ckcheck sum -j 1 $big $big.2"
small="sum -r, tree of $bench_files files of 16 KiB"

# small_row COMMAND: compare with COMMAND on the tree of small files.
small_row() {
	sum_row wall 1 "$small" "ckcheck sum -r $tree" \
		"$1 with xargs -P" "$(in_parallel "$tree" 2000 "$1")"
}

small_row sha256sum
small_row 'openssl dgst -sha256'
mkdir "$bench_dir/long"
head -c $((bench_bytes / 2)) "$big" | split -b 3000000 - "$bench_dir/long/f"
for alg in sha256 md5; do
	sum_row wall - "sum -r -a $alg, tree of files of 3 MB" \
		"ckcheck sum -a $alg -r $bench_dir/long" \
		"openssl dgst -$alg with xargs -P" \
		"$(in_parallel "$bench_dir/long" 30 "openssl dgst -$alg")"
done
rm -r "$bench_dir/long"
# Dropping the page cache requires root and slows down everything else on the host.
if [ "$mode" = --write ]; then
	empty_cache='echo 3 >/proc/sys/vm/drop_caches'
	sync
	sum_row wall 1 "$small, cold page cache" \
		"$empty_cache; ckcheck sum -r $tree" 'sha256sum with xargs -P' \
		"$empty_cache; $(in_parallel "$tree" 2000 sha256sum)"
fi
if uses rhash; then
	small_row 'rhash --sha256'
	sum_row wall 10 "sum -a crc32, one file of $bench_size" \
		"ckcheck sum -a crc32 $big" "rhash --crc32" "rhash --crc32 --simple $big"
fi
if uses b3sum; then
	b3sum='b3sum --no-mmap --num-threads 1'
	sum_row wall 1 "sum -r -a blake3,${small#*,}" "ckcheck sum -a blake3 -r $tree" \
		"$b3sum with xargs -P" "$(in_parallel "$tree" 2000 "$b3sum")"
	sum_row wall 1 "sum -a blake3, one file of $bench_size" \
		"ckcheck sum -a blake3 $big" "b3sum" "b3sum $big"
fi
sum_row wall 1 "sum -a xxh128, one file of $bench_size" \
	"ckcheck sum -a xxh128 $big" "xxhsum -H2" "xxhsum -q -H2 $big"
sum_row wall - "sum -a blake2b, one file of $bench_size" \
	"ckcheck sum -a blake2b $big" "b2sum" "b2sum $big"
sum_row wall - "sum -a xxh3, one file of $bench_size" \
	"ckcheck sum -a xxh3 $big" "xxhsum -H3" "xxhsum -q -H3 $big"
sum_row wall 2.2 "sum -a cksum, one file of $bench_size" \
	"ckcheck sum -a cksum $big" "cksum" "cksum $big"
head -c $((bench_bytes / 32)) "$big" | od -An -v -tx4 | gzip -1 >"$big.gz"
row wall 3 "test, gzip-compressed text" "ckcheck test $big.gz" "gzip -t" "gzip -t $big.gz"
printf 'CRC!' | dd of="$big.gz" bs=1 seek=$(($(wc -c <"$big.gz") - 8)) conv=notrunc status=none
must_reject "ckcheck test $big.gz"
must_reject "gzip -t $big.gz"

: >"$bench_dir/empty"
budget row wall 1 '20 sums of an empty file' \
	"for i in \$(seq 20); do ckcheck sum $bench_dir/empty; done" \
	'30 starts of sha256sum' "for i in \$(seq 30); do sha256sum $bench_dir/empty; done"

# memory_of TITLE LIMIT COMMAND...: add a row with the peak memory usage of COMMAND, in MiB.
memory_of() {
	title=$1 limit_mib=$2
	shift 2
	/usr/bin/time -f %M -o "$bench_dir/memory" "$@" >"$bench_dir/sums"
	awk -v title="$title" -v limit="$limit_mib" '{ printf("%sok - %s: %.1f MiB, limit %d\n",
		($1 > limit * 1024 ? "not " : ""), title, $1 / 1024, limit) }' "$bench_dir/memory"
}

# A copy of the tree, verified against the manifest of the original.
copy=$bench_dir/copy
manifest=$bench_dir/tree.sums
ckcheck update -q -C "$tree" "$manifest" .
cp -a "$tree" "$copy"
sync -f "$copy" # check and scrub evict each file, and must not have to write it first
check_copy="ckcheck check -q -C $copy $manifest"
copied="a copy of $bench_files files of 16 KiB"

# check -C always reads from the disk, so the other programs start with a cold page cache too.
evict_trees=$(eviction_of "$tree" "$copy")

# copy_row PEER-NAME PEER: add a row, and confirm that both sides notice a change of content alone.
copy_row() {
	sh -c "$evict_trees"
	row wall 1 "check of $copied" "$check_copy" "$1" "$2" "$evict_trees"
	cp "$tree/faaaab" "$copy/faaaaa"
	touch -r "$tree/faaaaa" "$copy/faaaaa"
	must_reject "$check_copy"
	must_reject "$2"
	cp -p "$tree/faaaaa" "$copy"
}

if uses rsync; then # its exit status does not show differences
	copy_row 'rsync -rcn' "changes=\$(rsync -rcni $tree/ $copy) && [ -z \"\$changes\" ]"
fi
if uses rclone; then
	# With a manifest, rclone reads only the copy, as ckcheck does.
	(cd "$tree" && md5sum -- *) >"$tree.md5"
	copy_row 'rclone checksum md5' "rclone checksum md5 -q --config /dev/null $tree.md5 $copy"
fi
# tmpfs refuses --from-disk.
scrub_copy="ckcheck scrub -q -C $copy --state $copy.state $manifest"
if wants_budgets && $check_copy --from-disk >/dev/null 2>&1; then
	budget row wall 1 "scrub of $copied" "$scrub_copy" 'two runs of check --from-disk' \
		"$check_copy --from-disk && $check_copy --from-disk"
fi
rm -r "$copy"

recovery_blocks() {
	cat "$set"/*.par2 | grep -ao RecvSlic | wc -l
}

# must_be_repaired: confirm that both sides have restored the original data.
must_be_repaired() {
	for repaired in "$set/data" "$bench_dir/peer/data"; do
		head -c $((bench_bytes / 4)) "$big" | cmp - "$repaired" ||
			failed "$repaired has not been repaired"
	done
}

# par2_rows PROGRAM NAME CREATE VERIFY REPAIR: compare with a PAR2 program, given three targets.
par2_rows() {
	set=$bench_dir/set protect='ckcheck protect --block-size 262144'
	par2_size="$((bench_bytes / 4 / 1048576)) MiB"
	mkdir "$set"
	head -c $((bench_bytes / 4)) "$big" >"$set/data"
	row wall "$3" "protect, $par2_size, 5 % of parity" \
		"rm -f $set/*.par2; $protect -o $set/data.par2 $set/data" \
		"$2 create" \
		"rm -f $set/*.par2; '$1' create -qq -r5 -s262144 $set/data.par2 $set/data"
	ckcheck check -q "$set/data.par2" || failed "the set of $2 is invalid"
	par2_blocks=$(recovery_blocks)
	rm "$set"/*.par2
	$protect -o "$set/data.par2" "$set/data"
	# The programs may round the number of blocks differently.
	[ "$(($(recovery_blocks) * 100 / par2_blocks))" -ge 97 ] ||
		failed "ckcheck writes fewer recovery blocks than $2"
	row wall "$4" "check, $par2_size with parity, undamaged" \
		"ckcheck check $set/data.par2" "$2 verify" "'$1' verify -qq $set/data.par2"
	# Each tool gets its own files. par2 does not sync, so the next sync of a shared file would
	# wait for its writes.
	cp -r "$set" "$bench_dir/peer"
	damage="dd if=/dev/zero bs=$((bench_bytes / 2048)) seek=100 count=13 conv=notrunc"
	damage="$damage 2>/dev/null of"
	par2_repair="$damage=$bench_dir/peer/data && '$1' repair -qq $bench_dir/peer/data.par2 &&
		rm $bench_dir/peer/data.[0-9]*"
	row wall "$5" "repair, 2.5 % of $par2_size, in place" \
		"$damage=$set/data &&
			ckcheck repair --overwrite-newer --purge $set/data.par2" \
		"$2 repair" "$par2_repair"
	must_be_repaired
	row wall "$5" "repair, 2.5 % of $par2_size, keeping the damaged file" \
		"$damage=$set/data &&
			ckcheck repair --overwrite-newer $set/data.par2 2>/dev/null &&
			rm $set/data.damaged" \
		"$2 repair" "$par2_repair"
	must_be_repaired
	rm -r "$set" "$bench_dir/peer"
}

# par2 takes minutes. The target for verifying depends on the processor's vector extensions.
if [ "$mode" = --write ]; then
	if grep -qw avx512f /proc/cpuinfo; then par2_verify=35; else par2_verify=15; fi
	par2_rows "$par2" par2 13 "$par2_verify" 10
fi
if uses "$par2_turbo"; then
	par2_rows "$par2_turbo" par2cmdline-turbo 1.2 7 1.2
fi
rm -r "$big".* "$tree"

if ! wants_budgets; then
	rm "$big"
	return 0
fi

if [ "$mode" = --write ]; then
	mkdir "$bench_dir/million"
	seq -f "$bench_dir/million/a-picture-of-a-holiday-%07.0f.jpeg" 1000000 | xargs touch
	budget memory_of 'sum -r of a million files' 64 ckcheck sum -r "$bench_dir/million"
	mv "$bench_dir/sums" "$bench_dir/million.sums"
	budget memory_of 'check of a million files' 64 ckcheck check "$bench_dir/million.sums"
	rm -r "$bench_dir/million"
fi

# Two manifests in which one file in a thousand differs.
listed_files=$((bench_files * 50))
old=$bench_dir/old.sums new=$bench_dir/new.sums
head -c $((listed_files * 32)) "$big" | od -An -v -w32 -tx8 | awk -v old="$old" -v new="$new" '{
	name = sprintf("photos/album-%04d/picture-%07d.jpeg", NR / 200, NR)
	print $1 $2 $3 $4 "  " name >old
	print (NR % 1000 ? $1 $2 : $2 $1) $3 $4 "  " name >new
}'
compared="diff of two manifests of $listed_files files"
set -- "ckcheck diff -s $old $new; [ \$? -eq 1 ]"
budget row wall 1 "$compared" "$1" 'sort of both' "sort $old; sort $new"
if [ -x /usr/bin/time ]; then
	budget memory_of "$compared" 286 sh -c "$1" # 300 MB
fi
rm "$old" "$new" "$big"

# A night without changes, in an archive of 200 small files per directory.
archive=$bench_dir/archive
archive_files=$((bench_files * 50))
seq -f "$archive/photos/album-%04.0f" 0 $((archive_files / 200 - 1)) | xargs mkdir -p
awk -v count="$archive_files" -v root="$archive/photos" 'BEGIN {
	for (i = 0; i < count; i++) {
		path = sprintf("%s/album-%04d/picture-%07d.jpeg", root, i / 200, i)
		print i >path
		close(path)
	}
}'
set -- ckcheck update -q --delete --protect 5% -C "$archive" "$archive/sums" photos
ckcheck update -q --protect 5% -C "$archive" "$archive/sums" photos
night="update --protect of $archive_files unchanged files"
budget row wall 1 "$night" "$*" 'two runs of find -printf' \
	"cd $archive; for i in 1 2; do find photos -printf '%s %T@'; done"
if [ -x /usr/bin/time ]; then
	budget memory_of "$night" 286 "$@" # 300 MB
fi
rm -r "$archive"

# bytes_row TITLE BYTES LIMIT-NAME LIMIT: add a row that compares a number of bytes with a limit.
bytes_row() {
	[ "$2" -le "$4" ] || printf '%s' "$missed"
	echo "ok - $1: $2 bytes, limit $4 ($3)"
}

# protect_archive COUNT SIZE: protect COUNT sparse files, in directories of 100, and add a row.
protect_archive() {
	rm -rf "$archive"
	seq -f "$archive/tree/%04.0f" $(($1 / 100)) | xargs mkdir -p
	for directory in "$archive"/tree/*; do
		seq -f "$directory/a-picture-of-a-holiday-%03.0f.jpeg" 100
	done | xargs truncate -s "$2"
	(cd "$archive" && ckcheck update -q --protect 5 SUMS tree)
	budget bytes_row "recovery directory at 5 %, $1 files of $2 bytes" \
		"$(du -s -B 1 "$archive/SUMS.recovery" | cut -f 1)" \
		'7 % of the data and 1 KB per file' $(($1 * $2 * 7 / 100 + $1 * 1000))
}

archive=$bench_dir/archive
archive_files=$((bench_files * 5 / 2))
protect_archive "$archive_files" 100
# The bytes read include about 1 KB per listed file for the manifest, the state and their copies, so
# their share depends on the size of the files.
for size in 131072 262144; do
	protect_archive "$archive_files" "$size"
	for number in $(seq $((archive_files / 1000 + 1))); do
		directory=$archive/tree/000$((number % 3 + 1))
		echo edit >>"$directory/a-picture-of-a-holiday-$(printf %03d "$number").jpeg"
	done
	# A process inherits the counts of the children that it has waited for.
	bytes=$(cd "$archive" && sh -c 'ckcheck update -q --protect 5 SUMS tree &&
		sed -n "s/^rchar: //p" /proc/$$/io')
	budget bytes_row \
		"read by update --protect, 0.1 % of $archive_files files of $size bytes edited" \
		"$bytes" '2 % of the data' $((archive_files * size / 50))
done
rm -r "$archive"
