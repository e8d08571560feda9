# Benchmarks of copying a tree of small files with ckcheck scrub --restore and ckcheck fetch, and
# of reading one from slow storage. Sourced by dev/bench/bench, which defines row. Every copy ends
# verified and durable.
# shellcheck shell=sh disable=SC2154,SC2034

uses rsync sha256sum || return 0

# Create source/tree, with ten files in each directory, and its manifest.
small_prepare()
{
	seq -f source/tree/%04g $((small_files / 10)) | xargs mkdir -p run/out
	for name in source/tree/*; do
		head -c 40960 /dev/urandom | split -b 4096 - "$name/"
	done
	(cd source && sha256sum tree/*/*) >SUMS
	cp SUMS run
	sync -f .
}

# small_row TARGET VERB ARGUMENTS: compare a verb with rsync. Each copy is moved away with the state
# of its scrub, because ext4 may create files slowly just after many have been deleted.
small_row()
{
	row wall "$1" "$2, $small_files files of 4 KiB in $((small_files / 10)) new directories" \
		"cd $small_dir/run && ckcheck $2 $3" 'rsync, sync and sha256sum -c' \
		"cd $small_dir/run/out && rsync -a ../../source/ . && sync -f . &&
			sha256sum --quiet -c ../SUMS" \
		"cd $small_dir && diff -r source run/out && mv run \$(mktemp -d used.XXXXXX) &&
			mkdir -p run/out && cp SUMS run && sync -f ."
}

for_tool ckcheck
small_dir=$bench_dir/small-files small_files=$((bench_files / 4))
mkdir "$small_dir"
(cd "$small_dir" && small_prepare)
warmups=0 # the files are already cached
small_row 1.2 'scrub --restore' 'tree --from ../source -q -C out SUMS'
small_row 1.7 fetch '-q -C out SUMS ../source'

# Each read takes 20 ms, as on a share.
cc -D_GNU_SOURCE -shared -fPIC -o "$small_dir/delay.so" tests/lib/preload/slow_requests.c
mkdir "$small_dir/share"
head -c $((small_files * 4096 / 5)) /dev/urandom | split -a 4 -b 4096 - "$small_dir/share/slow"
small_slow="cd $small_dir && export LD_PRELOAD=\$PWD/delay.so SLOW_REQUEST_MS=20"
row wall 0.33 "sum, $((small_files / 5)) files of 4 KiB with 20 ms for each read" \
	"$small_slow && ckcheck sum -r share >ours" 'xargs -P16 sha256sum' \
	"$small_slow && find share -type f |
		xargs -P16 -n $((small_files / 80 + 1)) sha256sum >peer"
must_equal 'the checksums' "$(sort "$small_dir/ours")" "$(sort "$small_dir/peer")"
warmups=1
rm -rf "$small_dir"
