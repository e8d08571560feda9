#!/usr/bin/env bats
# The script of docs/guide/wait-and-retry.md that reloads a service, with nginx.
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/console
load ../../lib/cron

setup()
{
	setup_directory
	needs_program nginx
	umask 022
	mkdir etc bin
	port=$(free_port) id_port=$(free_port)
	type_commands rc.10/reload-on-change '^cat >|^chmod|return 503'
	doc_block wait-and-retry 'cmp -s new loaded' |
		sed -e 's,/etc/nginx,etc,; s/nginx -t/nginx -p . -c nginx.conf -t/' \
			-e 's/nginx -s/nginx -p etc -c nginx.conf -s/' >update-site
	sed -i "s/:8080/:$port/; s/:8081/:$id_port/; s/--wait 10s/--wait 60s --interval 50ms/" \
		etc/nginx.conf update-site
	nginx=$(command -v nginx)
	PATH=$PWD/bin:$PATH
	start_nginx
	reloads_to A
}

teardown()
{
	end_jobs
}

start_nginx()
{
	nginx -p etc -c nginx.conf -g 'daemon off;' 3>&- 4>&- &
	nginx_pid=$!
	wait_until 60 curl -s "http://127.0.0.1:$port/"
}

serves()
{
	assert_equal "$(curl -s "http://127.0.0.1:$port/")" "$1"
}

has_one_worker()
{
	assert_equal "$(pgrep -c -P "$nginx_pid")" 1
}

# reloads_to MESSAGE: the script succeeds with a reload, and nginx then serves only this message.
reloads_to()
{
	echo "$1" >message.txt
	run -0 ./update-site
	assert_output_has reloaded
	wait_until 60 serves "$1"
	wait_until 60 has_one_worker # an old worker may still answer with the old message
}

# on_nginx OPTION CODE: run shell code whenever nginx is called with this option, before nginx.
on_nginx()
{
	cat >bin/nginx <<-END
		#!/bin/sh
		case " \$* " in *" $1 "*) $2 ;; esac
		exec "$nginx" "\$@"
	END
	chmod +x bin/nginx
}

# run_until_killed: run the script, whose process ID is in the file "pid", and expect SIGKILL.
run_until_killed()
{
	run -137 sh -c 'echo $$ >pid; exec ./update-site'
	rm bin/nginx
}

@test "update-site: reloads once for each change, also back to old contents or after an edit" {
	echo B >message.txt
	run -0 xargs -P 4 -n 1 ./update-site <<<'1 2 3 4'
	assert_equal "$(grep -c reloaded <<<"$output")" 1
	wait_until 60 serves B
	reloads_to A
	echo 'return 200 edited;' >etc/site.conf
	nginx -p etc -c nginx.conf -s reload
	wait_until 60 serves edited
	reloads_to A
	on_nginx -s 'exit 1'
	run -0 ./update-site
	[ "$output" = '' ]
}

@test "update-site: partial, empty or invalid output is not installed" {
	cp etc/site.conf before
	echo 'echo "return 200 B;"; exit 3' >generate
	sed -i '1i #!/bin/sh' generate
	run -3 ./update-site
	sed -i '2c true' generate
	run -65 ./update-site
	sed -i '2c echo "broken;"' generate
	run -1 ./update-site
	run -1 ./update-site
	cmp before etc/site.conf
	serves A
}

@test "update-site: a reload that failed is repeated" {
	echo B >message.txt
	on_nginx -s 'exit 7'
	run -7 ./update-site
	run -7 ./update-site
	serves A
	rm bin/nginx
	reloads_to B
	kill "$nginx_pid"
	wait "$nginx_pid"
	echo C >message.txt
	run -1 ./update-site
	start_nginx
	reloads_to C
}

@test "update-site: fails for as long as nginx refuses a valid file" {
	taken=$(free_port)
	socat "TCP-LISTEN:$taken,bind=127.0.0.1,reuseaddr,fork" /dev/null 3>&- 4>&- &
	neighbor=$!
	wait_until 60 socat /dev/null "TCP:127.0.0.1:$taken"
	echo "echo 'listen 127.0.0.1:$taken;'" >>generate
	echo B >message.txt
	sed 's/--wait 60s/--wait 500ms/' update-site >impatient
	run -1 sh impatient
	run -1 sh impatient
	serves A
	kill "$neighbor"
	wait "$neighbor" || true
	reloads_to B
}

@test "update-site: the run after a SIGKILL loads its own file, whether old or new" {
	# Kill both the script and its child, tpc-coord, during the validation.
	echo B >message.txt
	on_nginx -t "kill -9 \$(cat '$PWD/pid') \$(pgrep -P \$(cat '$PWD/pid')); exit 1"
	run_until_killed
	serves A
	reloads_to B

	echo C >message.txt
	on_nginx -s "kill -9 \$PPID; exit"
	run_until_killed
	serves B
	reloads_to C

	echo D >message.txt
	on_nginx -s "kill -9 \$PPID"
	run_until_killed
	wait_until 60 serves D
	# C is both the last confirmed file and the installed one, but nginx still serves D.
	echo C >message.txt
	on_nginx -s 'exit 7'
	run -7 ./update-site
	rm bin/nginx
	reloads_to C
}

@test "update-site: validates the new file if nginx reads its directory by an absolute path" {
	unshare -m mount --bind etc etc 2>/dev/null || skip_denied mounts
	# The wrapper stands for the paths that are compiled into nginx.
	printf '#!/bin/sh\nexec "%s" -p "%s" -c nginx.conf "$@"\n' "$nginx" "$PWD/etc" >bin/nginx
	chmod +x bin/nginx
	sed -i "s| -p [^ ]* -c nginx.conf||; s|etc|$PWD/etc|" update-site
	echo "it's broken" >message.txt
	run -1 ./update-site
	assert_file_is etc/site.conf "return 200 'A';"
	reloads_to B
}

@test "reload guide: the cron job finds programs in /usr/sbin, where nginx is installed" {
	make_cron_host
	printf '#!/bin/sh\necho found\n' >host/sbin.extra/nginx
	mkdir host/var/lib/site
	printf '#!/bin/sh\nnginx\n' >host/var/lib/site/update-site
	chmod +x host/sbin.extra/nginx host/var/lib/site/update-site
	doc_block wait-and-retry '/var/lib/site/update-site' >host/etc/cron.d/update-site
	run -0 run_cron 02:30
	[ "$output" = found ]
}
