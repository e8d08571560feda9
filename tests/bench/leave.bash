#!/bin/bash
# Creates transactions that have a commit decision but that no participant has committed yet. The
# script blocks the sync of the decisions and then kills the coordinator.
#
#	leave.bash DIR PLAN LOGS COUNT     leave COUNT transactions in each log in DIR/left
set -eu

dir=$1 plan=$2 logs=$3 count=$4
helpers=${HOLDFAST_BUILD:-build/release}/tests/lib

decided()
{
	tpc-coord dump --log "$1" | awk -F '\t' '$3 == "commit"' | wc -l
}

mkdir "$dir/left"
cc -shared -fPIC -o "$dir/bad_disk.so" tests/lib/preload/bad_disk.c
mkfifo "$dir/ready"
for ((i = 0; i < logs; i++)); do
	log=$dir/log.$i
	rm -f "$dir/bad"
	sed 's/%/first/' "$plan" >"$dir/first"
	tpc-coord run --log "$log" "$dir/first" >/dev/null # registers the participants
	BAD_DISK=$dir/bad LD_PRELOAD=$dir/bad_disk.so \
		tpc-coord serve --log "$log" --ready-fd 3 3>"$dir/ready" &
	server=$!
	read -r _ <"$dir/ready"
	mkfifo "$dir/bad"
	"$helpers/transactions" serve "$log/socket" "$plan" "$count" "$count" 2>/dev/null &
	clients=$!
	until (($(decided "$log") > count)); do
		timeout 0.05 tail -f /dev/null || true
	done
	kill -KILL "$server" "$clients"
	wait "$server" "$clients" 2>/dev/null || true
	mv "$log/0" "$dir/left/$i"
done
