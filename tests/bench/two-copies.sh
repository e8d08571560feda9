# Benchmark of `examples/keep-two-copies.sh heal` after the loss of one of four hosts. Sourced
# by dev/bench/bench, which defines row. The three survivors run at once, and share one nginx and
# one disk. The first peer is given the URLs of the missing copies. The second must find them, as
# the script does.
# shellcheck shell=sh disable=SC2154

limit_rounds 3

# copies_share NODES NODE: print the lines of the manifest that belong on NODE.
copies_share()
{
	hashring grep -N "$1" --replicas 2 --manifest "$2" <SUMS
}

# copies_install NODE: install the example as NODE.heal. Its first source is the dead host.
copies_install()
{
	sed "s,/srv/copies/,$1.,; s,/srv/disk/node,$1,
		s,/.HOSTNAME/,/127.0.0.${1#n}:,
		s/node{1..4}/127.0.0.{4,1,2,3}:$copies_port/" \
		"$HOLDFAST_SOURCE/examples/keep-two-copies.sh" >"$1.heal"
	echo "server { listen 127.0.0.${1#n}:$copies_port; root $1; }" >>servers.conf
}

# Fill the surviving nodes n1 to n3 with their shares of a ring that included n4. Write each
# new share to NODE.sums, and the URLs that the node must fetch to NODE.curl.
copies_prepare()
{
	mkdir -p all/data n1/data n2/data n3/data
	head -c $((copies_files * 4096)) /dev/urandom | split -a 4 -b 4096 - all/data/
	(cd all && sha256sum data/*) >SUMS
	sha256sum SUMS | paxosctl put --store "local:$PWD/store" manifest >/dev/null
	for node in n1 n2 n3; do
		copies_share n1,n2,n3,n4 $node | cut -c 67- >$node.old
		copies_share n1,n2,n3 $node >$node.sums
		cut -c 67- $node.sums | comm -23 - $node.old >$node.missing
		env -C all xargs cp -t ../$node/data <$node.old
		cp SUMS $node
		copies_install $node
		echo $node >>live
	done
	for node in n1 n2 n3; do
		for source in 1 2 3; do
			comm -12 $node.missing n$source.old |
				sed "s,^,url = http://127.0.0.$source:$copies_port/,"
		done >$node.curl
	done
	cat >nginx.conf <<-END
		master_process off; pid nginx.pid; error_log error.log;
		events {}
		http {
			access_log off; log_not_found off; sendfile on; include servers.conf;
			client_body_temp_path tmp; proxy_temp_path tmp;
			fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
		}
	END
}

# Write each side's script for one node. The searching peer hashes each file once, and asks each
# other live host for the files that are still missing. It omits -f, with which curl would close its
# connection after every 404.
copies_scripts()
{
	cat >ours <<-'END'
		HOSTNAME=$1 HOLDFAST_STORE=local:$PWD/store bash $1.heal heal <live 2>$1.log ||
			{ cat $1.log >&2; exit 1; }
	END
	cat >peer <<-'END'
		cd $1
		curl -f --no-progress-meter --parallel --output-dir data --remote-name-all \
			-K ../$1.curl
		sync -f .
		sha256sum --quiet -c ../$1.sums
	END
	cat >searching-peer <<-'END'
		cd $1
		hashring grep --ring ../live --replicas 2 --manifest $1 SUMS >share
		sha256sum --quiet -c share 2>/dev/null | cut -d : -f 1 | tee wanted >left
		for source in $(grep -vx $1 ../live); do
			[ -s left ] || break
			sed "s,^,url = http://127.0.0.${source#n}:$PORT/," left >urls
			curl --no-progress-meter --parallel --output-dir data --remote-name-all \
				-K urls -w '%{http_code} %{filename_effective}\n' |
				sed '/^200/d; s/^... //' >left
		done
		sync -f .
		grep -Ff wanted share | sha256sum --quiet -c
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

# copies_row PEER-NAME PEER-SCRIPT
copies_row()
{
	row wall 1 "two copies after losing one of four hosts, $copies_files files of 4 KiB" \
		"$copies_each ours" "$1" "$copies_each $2" "cd $copies_dir && sh -e reset"
}

if uses nginx curl sha256sum; then
	for_tool ckcheck
	copies_dir=$bench_dir/two-copies copies_port=$("${measure%/*}/free_port")
	copies_files=$((bench_files / 4))
	copies_each="cd $copies_dir && PORT=$copies_port no_proxy='*' xargs -a live -n 1 -P 3 sh -e"
	mkdir "$copies_dir"
	(cd "$copies_dir" && copies_prepare && copies_scripts && copies_reset >reset &&
		nginx -p . -c nginx.conf)
	copies_row 'curl --parallel, sync and sha256sum -c' peer
	copies_row 'curl in a script that finds the missing files and their hosts' searching-peer
	kill "$(cat "$copies_dir/nginx.pid")"
	rm -rf "$copies_dir"
fi
