# Benchmarks of a container's health check with the static hbmon of an archive. Sourced by
# dev/bench/bench, which defines row. HOLDFAST_ARCHIVE names the archive (default: the one that
# make release has built). Each check is a new process, so its start takes most of the time.
# shellcheck shell=sh disable=SC2154,SC2034

static_version=$(hbmon --version | awk 'NR == 1 { print $NF }')
static_archive=${HOLDFAST_ARCHIVE:-build/archives/holdfast-$static_version-linux-$(uname -m).tar.xz}
[ -f "$static_archive" ] || unavailable "$static_archive does not exist" || return 0
uses nginx curl || return 0

# static_row METRIC TARGET BUILD OURS PEER-NAME PEER: compare two commands that take a URL.
static_row()
{
	: >"$static_dir/requests"
	row "$1" "$2" "$static_checks checks of an HTTP URL by wait, $3" \
		"$(repeated "$static_checks" "$4 http://$static_address/ours")" \
		"$5" "$(repeated "$static_checks" "$6 http://$static_address/peer")"
	# nginx has one process, so it has logged all earlier requests when it answers this one.
	curl -fsS "http://$static_address/last" >/dev/null
	for static_side in ours peer; do
		must_equal "$3, against $5: requests ($static_side)" \
			"$((static_checks * (rounds + warmups)))" \
			"$(grep -c "GET /$static_side " "$static_dir/requests")"
	done
}

for_tool hbmon
static_dir=$bench_dir/static static_address=127.0.0.1:$("${measure%/*}/free_port")
static_checks=$((bench_files / 200))
mkdir "$static_dir"
tar -xf "$static_archive" -C "$static_dir" --strip-components=1
cat >"$static_dir/nginx.conf" <<END
master_process off; pid nginx.pid; error_log error.log;
events {}
http {
	access_log requests;
	client_body_temp_path tmp; proxy_temp_path tmp;
	fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
	server { listen $static_address; return 200 ok; }
}
END
(cd "$static_dir" && nginx -p . -c nginx.conf)
static_wait='hbmon wait --wait 4s'
static_row wall 1 'static build' "$static_dir/bin/$static_wait" 'curl -f' 'curl -fsS'
static_row wall - 'dynamic build' "$static_wait" 'curl -f' 'curl -fsS'
static_row cpu - 'static build' "$static_dir/bin/$static_wait" 'the dynamic build' "$static_wait"
kill "$(cat "$static_dir/nginx.pid")"
rm -rf "$static_dir"
