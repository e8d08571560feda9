# Benchmarks of ckcheck fetch from nginx on loopback, and of ckcheck diff for two directories.
# Sourced by dev/bench/bench, which defines row. Every download ends verified and durable.
# shellcheck shell=sh disable=SC2154,SC2034

uses nginx curl aria2c rsync sha256sum /usr/bin/time || return 0

# Create the sets "small" and "large", their lists for each client, and nginx.conf.
fetch_prepare()
{
	mkdir small large out
	head -c $((fetch_files * 4096)) /dev/urandom | split -a 4 -b 4096 - small/
	head -c "${fetch_mib}M" /dev/urandom >large/image
	for name in small large; do
		(cd $name && sha256sum -- *) >$name.sums
		awk -v name=$name -v url="http://$fetch_address/$name/" '{
			print "url = " url $2 >(name ".curl")
			print url $2 "\n checksum=sha-256=" $1 >(name ".aria2")
		}' $name.sums
	done
	cat >nginx.conf <<-END
		master_process off; pid nginx.pid; error_log error.log;
		events {}
		http {
			access_log off; sendfile on;
			client_body_temp_path tmp; proxy_temp_path tmp;
			fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
			server { listen $fetch_address; root .; }
		}
	END
	sync -f .
}

# fetch_rows SET TARGET TITLE: compare the download of a set with both peers. Small files are moved
# away afterwards, because ext4 may create files slowly just after many have been deleted.
fetch_rows()
{
	fetch_ours="cd $fetch_dir/out && ckcheck fetch ../$1.sums http://$fetch_address/$1/"
	fetch_reset="cd $fetch_dir && diff -r $1 out && rm -f out/image &&
		mv out \$(mktemp -d used.XXXXXX) && mkdir out && sync -f ."
	warmups=0 # the files are already cached
	row wall "$2" "$3" "$fetch_ours" 'curl --parallel, sync and sha256sum -c' \
		"cd $fetch_dir/out &&
			curl -f --no-progress-meter --parallel --remote-name-all -K ../$1.curl &&
			sync -f . && sha256sum --quiet -c ../$1.sums" "$fetch_reset"
	# aria2 takes so long that it gets a single round.
	fetch_rounds=$rounds rounds=1
	row wall - "$3" "$fetch_ours" 'aria2 and sync' \
		"cd $fetch_dir/out && aria2c -q --no-conf -i ../$1.aria2 && sync -f ." \
		"$fetch_reset"
	rounds=$fetch_rounds warmups=1
}

# fetch_memory LINES: check the peak memory for a long manifest. The source has none of its files.
fetch_memory()
{
	awk -v count="$1" 'BEGIN {
		for (i = 0; i < count; i++)
			printf "%064d  images/train/%04d/sample-%08d.jpeg\n", i, i / 1000, i
	}' >"$fetch_dir/long.sums"
	must_equal 'the files that fetch reports' "$1" "$(cd "$fetch_dir" &&
		/usr/bin/time -q -f %M -o peak ckcheck fetch -C out long.sums large 2>/dev/null |
		grep -c sample)"
	fetch_peak=$(($(cat "$fetch_dir/peak") / 1024))
	[ "$fetch_peak" -le 300 ] || printf '%s' "$missed"
	echo "ok - fetch, a manifest of $1 lines: $fetch_peak MiB of 300 MiB"
}

for_tool ckcheck
fetch_dir=$bench_dir/fetch fetch_address=127.0.0.1:$("${measure%/*}/free_port")
fetch_files=$((bench_files / 4)) fetch_mib=$((bench_bytes / 4 / 1048576))
mkdir "$fetch_dir"
(cd "$fetch_dir" && fetch_prepare && nginx -p . -c nginx.conf)
fetch_rows small 1 "fetch, $fetch_files files of 4 KiB from nginx"
fetch_rows large 1.5 "fetch, one file of $fetch_mib MiB from nginx"
kill "$(cat "$fetch_dir/nginx.pid")"
budget fetch_memory $((bench_keys / 10))

cp -a "$fetch_dir/small" "$fetch_dir/copy"
# diff always reads from the disk, so rsync starts with a cold page cache too.
fetch_evict=$(eviction_of "$fetch_dir/small" "$fetch_dir/copy")
sh -c "$fetch_evict"
fetch_ours="ckcheck diff $fetch_dir/small $fetch_dir/copy"
fetch_peer="rsync -rcni --delete $fetch_dir/small/ $fetch_dir/copy"
row wall 1 "diff, two directories with $fetch_files files of 4 KiB" "$fetch_ours" \
	'rsync -rcn' "$fetch_peer" "$fetch_evict"
head -c 4096 /dev/zero >"$fetch_dir/copy/aaab"
touch -r "$fetch_dir/small/aaab" "$fetch_dir/copy/aaab"
for fetch_command in "$fetch_ours" "$fetch_peer"; do
	must_equal "$fetch_command: the changed files" 1 \
		"$($fetch_command 2>/dev/null | grep -c aaa)"
done
rm -rf "$fetch_dir"
