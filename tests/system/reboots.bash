# shellcheck shell=bash
# The steps of tests/system/reboots. They run in the guest, each in a new shell in /root.
# shellcheck disable=SC2016 # hooks and methods contain shell code
# shellcheck source=tests/system/units.bash
. ./units.bash

export HOLDFAST_STORE=local:/root/store.db
PAXOSD=(--store http://127.0.0.1:2379 --store-timeout 2m)

no_unit_has_failed()
{
	systemctl is-system-running --wait || { systemctl --failed && false; }
	[ ! -e orders ] || eventually all_are_active # the first boot has no daemons yet
}

the_units_start()
{
	seq 50000 >orders
	printf '%s\n' 'hashring 1' 'node first' >ring
	install /dev/stdin job <<-'END'
		#!/bin/sh
		trap 'exit 0' TERM
		[ ! -e /run/hold-job ] || { rm /run/hold-job; tail -f /dev/null; }
		echo finished >>/root/job.log
	END
	install /dev/stdin participant <<-'END'
		#!/bin/sh -e
		cd /root
		case $1 in
		prepare) cat >"$2"; sync "$2" . ;;
		commit)
			[ ! -e /run/hold-commit ] || { rm /run/hold-commit; tail -f /dev/null; }
			[ ! -e "$2" ] || mv "$2" committed
			sync . ;;
		rollback) rm -f "$2" ;;
		*) echo 'tpc-answer: unsupported' ;;
		esac
	END
	# With real-time priority, the job exits at a shutdown before its runner can react.
	printf '%s\n' '[method copy]' 'command = cp /root/orders /root/rpc' \
		'[method job]' 'command = chrt --fifo 1 /root/job' 'idempotent = yes' \
		>"$ETC/rpc.conf.d/local.conf"
	printf '%s\n' 'flap-half-life = 0' \
		'hook = echo "$HBMON_STATE" >"/var/lib/hbmon/$HBMON_NAME.hook"' \
		'[job backup]' 'every = 7d' >"$ETC/hbmon.conf.d/local.conf"
	echo MONITORS=127.0.0.1:7788 >>"$ETC/hbmon-send.env"
	systemd-sysusers holdfast.conf
	systemd-tmpfiles --create holdfast.conf
	touch /var/lib/paxosd/new
	systemctl enable --now "${DAEMONS[@]}"
}

# alert TEXT: send at most three alerts per day.
alert()
{
	dcount limit --per 1d alerts 3 || return 0
	echo "$1" >>outbox
}

a_rate_limit_closes()
{
	alert 1; alert 2; alert 3; alert 4
	seq 3 | cmp - outbox
}

the_rate_limit_has_expired()
{
	alert 4
	seq 4 | cmp - outbox
}

an_rpc_job_starts()
{
	touch /run/hold-job
	rpc call --detach --no-input --id job "$RPC" job
	eventually test ! -e /run/hold-job
}

the_interrupted_rpc_job_runs_again()
{
	rpc call --no-input --id job "$RPC" job
	[ "$(cat job.log)" = finished ]
}

the_runbook_of_the_guide_is_installed()
{
	local program

	install maintain /usr/local/sbin/maintain
	cp maintain@.service /etc/systemd/system
	for program in install-updates check-services; do
		printf '#!/bin/sh\necho "%s $(date +%%F)" >>/root/runbook.log\n' "$program" |
			install /dev/stdin "/usr/local/sbin/$program"
	done
}

the_runbook_of_the_guide_has_finished()
{
	eventually has maintain@test ActiveState inactive
	fails systemctl is-enabled maintain@test
	printf '%s\n' 'install-updates 2035-03-01' 'check-services 2035-03-22' | diff - runbook.log
}

# copy_by METHOD: copy the file `orders` to the file METHOD, unless that is recorded as done.
copy_by()
{
	case $1 in
	step)
		# The runbook does not end, so only the step can have flushed the copy.
		once --wait 2m --lost-after 1h runbook -- sh -ec \
			'once step copy -- cp orders step; touch /run/copied; tail -f /dev/null' &
		eventually test -e /run/copied
		;;
	slot) once --slot month --lost-after 1h monthly -- cp orders slot ;;
	rpc) rpc call --no-input --id copy "$RPC" copy ;;
	fetch)
		# One file is intact but not flushed, and the other is missing.
		mkdir source
		cp orders source/fetch
		cp orders source/fetched
		(cd source && sha256sum fetch fetched) >SUMS
		cp orders fetch
		ckcheck fetch SUMS source
		;;
	esac
}

# Nothing after the copy calls sync(), so each tool must flush its own state. The cut finds a lock
# held, and a transaction decided but not yet committed.
work_starts_with()
{
	copy_by "$1"
	cp orders "$1.unflushed"
	paxosctl put "${PAXOSD[@]}" last "$1"
	dcount set "$1" 7
	hashring node --ring ring add "$1"
	touch /run/hold-commit
	printf '%s\n' 'file exec:/root/participant' " $1" >"$1.plan"
	dlock --ttl 1d commit -- tpc-coord run --timeout 1h "$1.plan" &
	eventually test ! -e /run/hold-commit
}

the_cut_lost_the_unflushed_file_of()
{
	[ ! -s "$1.unflushed" ]
}

the_cut_kept_the_copy_of()
{
	cmp orders "$1"
	if [ "$1" = fetch ]; then
		cmp orders fetched
	else
		# The result has survived too, so the call is not repeated.
		rm "$1"
		copy_by "$1"
		[ ! -e "$1" ]
	fi
}

the_cut_kept_the_state_written_after()
{
	[ "$(paxosctl get "${PAXOSD[@]}" last)" = "$1" ]
	[ "$(dcount get "$1")" = 7 ]
	grep -w "$1" ring
	dlock --no-wait commit -- true
	eventually grep -x "$1" committed
}

# health_is NAME HEALTH
health_is()
{
	hbmon status --json "$1" | grep "\"health\":\"$2\""
}

hbmon_records_a_run_and_a_maintenance()
{
	hbmon run --name backup --to 127.0.0.1:7788 -- true
	eventually grep -x up /var/lib/hbmon/backup.hook
	eventually sender_is up
	hbmon set web-1 maintenance=on until=+1d
	health_is web-1 maintenance
}

# systemd has advanced the clock from 2000 to the date of its own release, which is still wrong.
the_date_is_corrected_to()
{
	(($(date +%Y) < 2035))
	health_is backup up
	rm -f /var/lib/hbmon/backup.hook
	date --set "$1"
}

hbmon_ends_the_maintenance()
{
	eventually health_is web-1 up
}

hbmon_reports_the_missed_run()
{
	eventually grep -x down /var/lib/hbmon/backup.hook
}
