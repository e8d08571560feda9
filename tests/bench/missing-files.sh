# Benchmark of restoring a few deleted files of a large directory from parity data. All files have
# the same size, so any of them could be a missing file under a new name. Sourced by
# dev/bench/bench, which defines row.
# shellcheck shell=sh disable=SC2154,SC2034

uses par2 sha256sum || return 0

# Create and protect the tree, and delete every 500th file. Write the checksums of the deleted files
# to lost.sums, and the names of their recovery sets to lost.sets.
missing_prepare()
{
	mkdir tree
	head -c $((missing_files * 16384)) /dev/urandom | split -d -a 5 -b 16384 - tree/f
	ckcheck update -q --protect 5% SUMS tree
	seq -f tree/f%05g 0 500 $((missing_files - 1)) >lost
	xargs sha256sum <lost >lost.sums
	cut -d / -f 2 lost >lost.names
	grep -lFf lost.names SUMS.recovery/*.par2 | grep -v '\.vol' >lost.sets
	xargs rm <lost
}

for_tool ckcheck
missing_dir=$bench_dir/missing-files missing_files=$((bench_files / 2))
mkdir "$missing_dir"
(cd "$missing_dir" && missing_prepare)
missing_count=$(wc -l <"$missing_dir/lost")
warmups=0 # the files are already cached
row cpu 1 "scrub --restore, $missing_count of $missing_files files of 16 KiB from parity" \
	"cd $missing_dir && ckcheck scrub -q --restore tree SUMS" \
	'par2 repair' "cd $missing_dir && xargs -n 1 par2 repair -qq -B tree <lost.sets" \
	"cd $missing_dir && sha256sum --quiet -c lost.sums && xargs rm <lost"
warmups=1
rm -rf "$missing_dir"
