# Benchmarks of ckcheck for one small file, where the time to start dominates. Sourced by
# dev/bench/bench, which defines row.
# shellcheck shell=sh disable=SC2154

uses sha256sum nginx curl openssl || return 0
one_system_ca=/etc/ssl/certs/ca-certificates.crt
[ -s $one_system_ca ] || unavailable 'ca-certificates is not installed' || return 0

# Create the files, a certificate and nginx.conf. The clients trust the system's CAs and one more,
# because loading those is a large part of a real download.
one_prepare()
{
	mkdir www out
	head -c 4096 /dev/urandom >small
	head -c 1M /dev/urandom >www/file
	bash -ec '. "$HOLDFAST_SOURCE/tests/lib/tls.bash"
		make_ca ca
		make_certificate ca server server'
	cat $one_system_ca ca.pem >trusted.pem
	cat >nginx.conf <<-END
		master_process off; pid nginx.pid; error_log error.log;
		events {}
		http {
			access_log off; ssl_certificate server.pem; ssl_certificate_key server.key;
			client_body_temp_path tmp; proxy_temp_path tmp;
			fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
			server { listen $one_address ssl; root www; }
		}
	END
	sync -f .
}

# one_sum_row TITLE SETTINGS: compare sums of the small file after the shell commands SETTINGS.
one_sum_row()
{
	one_ours="ckcheck sum $one_dir/small" one_peer="sha256sum $one_dir/small"
	row wall 0.9 "$1" "$2 $(repeated "$one_sums" "$one_ours")" \
		sha256sum "$(repeated "$one_sums" "$one_peer")"
	must_equal "$1: the checksum" "$($one_peer)" "$(sh -c "$2 $one_ours")"
}

for_tool ckcheck
one_dir=$bench_dir/one-file one_address=127.0.0.1:$("${measure%/*}/free_port")
one_sums=$((bench_files / 40)) one_fetches=$(((bench_files + 999) / 1000))
mkdir "$one_dir"
(cd "$one_dir" && export HOLDFAST_SOURCE && one_prepare && nginx -p . -c nginx.conf)

one_sum_row "$one_sums sums of one file of 4 KiB" ''
same_row cpu 0.65
one_sum_row "$one_sums sums of one file of 4 KiB, without SHA extensions" \
	'export HOLDFAST_CPU=generic;'

one_digest=$(sha256sum <"$one_dir/www/file" | cut -c -64) one_url=https://$one_address/file
one_ours="ckcheck fetch --tls-ca ../trusted.pem --expect sha256:$one_digest -o \$i $one_url"
one_peer="curl -fsS --cacert ../trusted.pem -o \$i $one_url && sync \$i . &&
	echo \"$one_digest  \$i\" | sha256sum -c"
row wall 1 "$one_fetches fetches of one file of 1 MiB by HTTPS" \
	"cd $one_dir/out && $(repeated "$one_fetches" "$one_ours")" 'curl, sync and sha256sum -c' \
	"cd $one_dir/out && $(repeated "$one_fetches" "$one_peer")" \
	"cd $one_dir/out && $(repeated "$one_fetches" "cmp \$i ../www/file && rm \$i"); sync ."
kill "$(cat "$one_dir/nginx.pid")"
rm -rf "$one_dir"
