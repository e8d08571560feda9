# Benchmark of examples/two-copies.sh after the loss of one of four nodes. Sourced by
# dev/bench/bench, which defines row. The peer is given the lists of missing copies, which the
# script must find. It also verifies the existing copies in the page cache, whereas scrub rereads
# them from the disk.
# shellcheck shell=sh disable=SC2154

# copies_share NODES NODE: print the lines of the manifest that belong on NODE.
copies_share()
{
	hashring grep -N "$1" --replicas 2 --manifest "$2" <SUMS
}

# Fill the surviving nodes n1 to n3 with their shares of a ring that included n4. Write each
# new share to NODE.sums, and the files that the node must fetch to NODE.from.SOURCE.
copies_prepare()
{
	mkdir -p all/data
	head -c $((bench_files * 4096)) /dev/urandom | split -a 4 -b 4096 - all/data/
	(cd all && sha256sum data/*) >SUMS
	for node in n1 n2 n3; do
		copies_share n1,n2,n3,n4 $node | cut -c 67- >$node.old
		copies_share n1,n2,n3 $node >$node.sums
		cut -c 67- $node.sums | comm -23 - $node.old >$node.missing
		rsync -a --files-from $node.old all $node
		printf '[probe %s]\ntarget = exec:test -d %s\n' $node "$PWD/$node" >>hbmon.conf
	done
	for node in n1 n2 n3; do
		for source in n1 n2 n3; do
			comm -12 $node.missing $source.old >$node.from.$source
		done
	done
}

# Print the peer's script.
copies_peer()
{
	cat <<-'END'
		for list in n?.from.n?; do
			[ ! -s $list ] || rsync -a --files-from $list ${list##*.} ${list%%.*}
		done
		sync -f .
		for node in n1 n2 n3; do (cd $node && sha256sum --quiet -c ../$node.sums); done
	END
}

# Print a script that verifies a run, and undoes it. It moves the new copies away, because ext4 may
# create files slowly just after many have been deleted.
copies_reset()
{
	cat <<-'END'
		for node in n1 n2 n3; do
			cd $node
			sha256sum --quiet -c ../$node.sums
			xargs mv -t "$(mktemp -d ../removed.XXXXXX)" <../$node.missing
			cd ..
		done
		sync -f .
	END
}

if uses rsync sha256sum; then
	for_tool ckcheck
	copies_dir=$bench_dir/two-copies
	mkdir "$copies_dir"
	(cd "$copies_dir" && copies_prepare && copies_peer >peer && copies_reset >reset)
	mkfifo "$copies_dir/ready"
	hbmon watch --listen "127.0.0.1:$("${measure%/*}/free_port")" \
		--config "$copies_dir/hbmon.conf" --control "$copies_dir/control" \
		--ready-fd 4 4>"$copies_dir/ready" >/dev/null 2>&1 &
	copies_monitor=$!
	read -r _ <"$copies_dir/ready" || failed 'hbmon did not start'
	row wall 1 "two-copies.sh after losing one of four nodes, $bench_files files of 4 KiB" \
		"cd $copies_dir && HBMON_CONTROL=$copies_dir/control \
			$PWD/examples/two-copies.sh n1 n2 n3" \
		'rsync, sync and cached sha256sum -c' "cd $copies_dir && sh -e peer" \
		"cd $copies_dir && sh -e reset"
	kill "$copies_monitor"
	wait "$copies_monitor" || true
	rm -rf "$copies_dir"
fi
