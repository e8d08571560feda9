# Runs examples/keep-two-copies.sh and the lines in its comments on four hosts. For a longer search
# with tests/lib/models/copies_model.py, set SEED and MODEL_ROUNDS.
# bats file_tags=slow
# shellcheck disable=SC2154 # hosts.bash sets host_address

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hosts
load ../../lib/web_hosts

# recipe_block TEXT: print a block of the example's comments, with ./heal in place of its verb.
recipe_block()
{
	example_block keep-two-copies.sh "$1" | sed 's,keep-two-copies.sh heal,heal,'
}

# copies_recipe HOST: install the example, with a command for each verb. The host's directory stands
# for /srv.
copies_recipe()
{
	local verb paths="s,/srv/,$PWD/$1/,g" script=keep-two-copies.sh
	local probe='s/^hbmon live/& --interval 300ms --timeout 20s/'

	mkdir -p "$1"/{copies,disk/node/data}
	touch "$1"/disk/node/{alive,SUMS}
	sed "$paths" "$HOLDFAST_SOURCE/examples/$script" >"$1/copies/$script"
	for verb in heal publish; do
		printf '#!/bin/sh\nexec ./%s %s "$@"\n' $script $verb >"$1/copies/$verb"
	done
	recipe_block '--every 24h' |
		sed "$probe; 1s/^/exec /; s/hbmon run/& --spool spool/" >"$1/copies/controller"
	recipe_block '| ./keep' | sed "$probe" >"$1/copies/heal-now"
	chmod +x "$1"/copies/*
	configure_nginx "$1" 'return 404;' "$(recipe_block 'server {' | sed "$paths")"
	recipe_block '[job' | sed "s/node1/$1/" >>monitor/hbmon.conf
	(umask 077 && hbmon key -k monitor/key "copies-$1" >"$1/copies/copies.key")
}

setup()
{
	local name

	setup_directory
	unshare -m mount --bind /etc/hosts /etc/hosts 2>/dev/null || skip_denied mounts
	start_web_hosts node{1..4} monitor
	export HOLDFAST_STORE=local:$PWD/store
	# A run that lacks a file waits a minute for a dead host. Let that take no real time.
	compile_preload instant_sleep
	mkdir quick
	write_script quick/ckcheck <<-END
		#!/bin/sh
		export ASAN_OPTIONS=\$ASAN_OPTIONS:verify_asan_link_order=0
		export LD_PRELOAD='$PWD/instant_sleep.so'\${LD_PRELOAD:+:\$LD_PRELOAD}
		exec '$(command -v ckcheck)' "\$@"
	END
	PATH=$PWD/quick:$PATH
	make_key monitor/key
	for name in node{1..4} monitor; do echo "${host_address[$name]} $name"; done >hosts
	write_script at <<-'END'
		#!/bin/sh -e
		cd "$1/copies"
		export HOSTNAME=$1
		exec nsenter --net=../net unshare -m \
			sh -c 'mount --bind ../../hosts /etc/hosts && exec "$@"' "$@" 3>&- 4>&-
	END
	for name in node{1..4}; do
		copies_recipe "$name"
		./nginx-on "$name" start
	done
	env -C node1/disk/node sha256sum SUMS | paxosctl put --if-absent manifest
}

watch_jobs()
{
	start_on monitor hbmon watch -l 0.0.0.0:7788 -k key --config hbmon.conf --state state
	wait_until 60 on monitor hbmon status
}

start_controllers()
{
	watch_jobs
	for name in node{1..4}; do
		./at "$name" ./controller >>"$name/log" 2>&1 3>&- 4>&- &
	done
	for name in node{1..4}; do wait_until 60 has_event monitor "copies-$name" up; done
}

# add_files HOST NAME: create 30 files, and add their checksums to `truth`.
add_files()
{
	mkdir "$1/disk/node/data/$2"
	for i in {1..30}; do echo "$2 $i" >"$1/disk/node/data/$2/$i"; done
	(cd "$1/disk/node" && sha256sum "data/$2"/*) >>truth
}

# heal_with HOST LIVE_HOST...
heal_with()
{
	printf '%s\n' "${@:2}" | ./at "$1" ./heal
}

# heal_all HOST...: heal these hosts, which see only each other.
heal_all()
{
	for name; do heal_with "$name" "$@"; done
}

spread_files()
{
	add_files node1 a
	./at node1 ./publish a
	heal_all node{1..4}
}

# have_two_copies HOST...: succeed if each file of `truth` is intact on two of these hosts.
have_two_copies()
{
	for name; do (cd "$name/disk/node" && sha256sum data/*/*); done | sort | uniq -d >twice
	[ -s truth ] && ! grep -vxFf twice truth
}

# stall_publisher HOST NAME: publish, but pause before the final write while `gate` is locked.
stall_publisher()
{
	mkdir stall
	write_script stall/paxosctl <<-END
		#!/bin/sh
		[ \$1 != put ] || { echo \$\$ >'$PWD/stalled'; flock '$PWD/gate' true; } 9>&-
		exec '$(command -v paxosctl)' "\$@"
	END
	exec {gate}>gate
	flock "$gate"
	PATH=$PWD/stall:$PATH ./at "$1" ./publish "$2" &
	publisher=$!
	wait_until 60 test -s stalled
}

# bats test_tags=ci
@test "two copies: the controllers make up for a lost host" {
	spread_files
	start_controllers
	run ! have_two_copies node{2..4}
	./nginx-on node1 KILL
	wait_until 90 have_two_copies node{2..4}
}

@test "two copies: the controllers make up for a host that drops all packets" {
	spread_files
	sed -i 's/ --timeout 20s//' node?/copies/controller
	start_controllers
	cut_off node1
	wait_until 120 have_two_copies node{2..4}
}

# bats test_tags=ci
@test "two copies: an unmounted disk is reported and left alone, and an empty one is filled" {
	spread_files
	start_controllers
	mv node1/disk/node unplugged
	wait_until 90 have_two_copies node{2..4}
	wait_until 60 has_event monitor copies-node1 down
	assert_no_output ls -A node1/disk
	mkdir node1/disk/node
	run ! ./at node1 ./heal-now
	touch node1/disk/node/alive
	wait_until 90 has_event monitor copies-node1 up
	hashring grep -N node1,node2,node3,node4 -R 2 --manifest node1 truth |
		env -C node1/disk/node sha256sum -c
}

@test "two copies: an empty share is no failure, and no host is its own source" {
	mkdir node1/disk/node/data/a
	echo text >node1/disk/node/data/a/1
	env -C node1/disk/node sha256sum data/a/1 >truth
	./at node1 ./publish a
	heal_all node{1..4}
	have_two_copies node{1..4}
	rm node?/disk/node/data/a/1
	run -1 heal_with node4 node{3,4}
	assert_output_has //node3/
	[[ $output != *//node4/* ]]
}

@test "two copies: hosts whose disks were swapped get their shares back" {
	spread_files
	mv node2/disk spare
	mv node3/disk node2
	mv spare node3/disk
	for host in node2 node3; do
		hashring grep -N node1,node2,node3,node4 -R 2 --manifest $host truth >share
		run ! env -C $host/disk/node sha256sum -c <share
		./at $host ./heal-now
		env -C $host/disk/node sha256sum -c <share
	done
}

# bats test_tags=ci
@test "two copies: rot in files and in the manifest is repaired" {
	spread_files
	echo rot | tee node2/disk/node/{SUMS,data/a/*}
	run ! have_two_copies node{1..4}
	./at node2 ./heal-now
	have_two_copies node{1..4}
}

# bats test_tags=ci
@test "two copies: hosts with different views leave no file short" {
	add_files node1 a
	./at node1 ./publish a
	heal_with node2 node{2..4} # the only source seems dead
	heal_with node3 node{1..3}
	heal_with node4 node{1..4}
	have_two_copies node{1..4}
	run ! heal_with node2 node2
	run ! heal_with node2 node3 node4
	run ! heal_with node2
}

# bats test_tags=ci
@test "two copies: a lost file fails only its hosts, and stops no other copy" {
	add_files node1 a
	./at node1 ./publish a
	echo rot >node1/disk/node/data/a/1
	for host in node{1..4}; do ./at "$host" ./heal-now || echo "$host" >>failed; done
	assert_equal "$(wc -l <failed)" 2
	sed -i '/a\/1$/d' truth
	have_two_copies node{1..4}
}

# bats test_tags=ci
@test "two copies: without the current manifest, hosts heal and fail" {
	spread_files
	cp truth old
	add_files node1 b
	./at node1 ./publish b
	mv node1/disk/node unplugged
	mv old truth
	for host in node{2..4}; do run -1 heal_with "$host" node{2..4}; done
	have_two_copies node{2..4}
	env -C node2/disk/node sha256sum SUMS | paxosctl put manifest
	heal_all node{2..4}
}

@test "two copies: without the store, a host heals and fails" {
	spread_files
	rm -r node2/disk/node/data
	HOLDFAST_STORE=monitor:1 run ! ./at node2 ./heal-now
	have_two_copies node{1..4}
}

@test "two copies: a host does not heal while it publishes" {
	spread_files
	add_files node2 b
	stall_publisher node2 b
	run -124 ./at node2 timeout 2 ./heal-now
	flock -u "$gate"
	wait "$publisher"
	heal_all node{1..4}
	have_two_copies node{1..4}
}

# bats test_tags=ci
@test "two copies: one of two concurrent publishers fails, and can be repeated" {
	spread_files
	add_files node2 b
	add_files node3 c
	stall_publisher node2 b
	./at node3 ./publish c
	flock -u "$gate"
	assert_job_status "$publisher" 1
	./at node2 ./publish b
	heal_all node{1..4}
	have_two_copies node{1..4}
}

# bats test_tags=ci
@test "two copies: publish refuses a changed file under any spelling, a wrong name and a link" {
	spread_files
	./at node2 ./publish a
	before=$(paxosctl get manifest)
	echo edit >node1/disk/node/data/a/1
	for path in a ./a a//1 .. ../SUMS typo ''; do run ! ./at node1 ./publish "$path"; done
	add_files node1 b
	ln -s "$PWD/hosts" node1/disk/node/data/b/link
	run -65 ./at node1 ./publish b
	assert_equal "$(paxosctl get manifest)" "$before"
}

@test "two copies: the time limit ends a run on a hung disk, and the monitor is told" {
	spread_files
	compile_preload hung_directory
	touch node2/disk/node/data.hung
	sed -i "s,timeout 6h,timeout 2 env LD_PRELOAD=$PWD/hung_directory.so,
		s/--every/--retries 0 &/" node2/copies/controller
	watch_jobs
	run -124 ./at node2 ./controller
	wait_until 60 has_event monitor copies-node2 down
	./at node2 ./heal-now
}

@test "two copies: nginx serves no other network, and follows no link" {
	ln -s "$PWD/hosts" node1/disk/node/link
	./at node2 curl -f http://node1/SUMS
	run -22 ./at node2 curl -f http://node1/link
	on node1 ip address add 192.0.2.1/32 dev lo
	run -22 ./at node1 curl -f -H 'Host: node1' http://192.0.2.1/SUMS
}

# bats test_tags=ci
@test "two copies: a host heals if its own name has Debian's address 127.0.1.1" {
	spread_files
	rm -r node2/disk/node/data
	sed -i 's/.* node2$/127.0.1.1 node2/' hosts
	./at node2 ./heal-now
	have_two_copies node{1..4}
}

# bats test_tags=ci
@test "two copies: no random history loses a copy, succeeds falsely or fails to converge" {
	watch_jobs
	"$HOLDFAST_SOURCE/tests/lib/models/copies_model.py" "${SEED:-1}" "${MODEL_ROUNDS:-1}" \
		>log 2>&1 3>&- || fail "$(grep -a ^model: log; tail -n 30 log)"
	echo "# $(tail -n 1 log)" >&3
}
