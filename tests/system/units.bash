# shellcheck shell=bash
# The checks of tests/system/units. They run in order on the host, each in a new shell.
# shellcheck disable=SC2016 # hooks contain shell code
set -euo pipefail
# shellcheck source=tests/system/nspawn.bash
. ./nspawn.bash

DAEMONS=(paxosd hbmon-watch hbmon-send@web-1 rpc-serve tpc-coord-recover)
ETC=/etc/holdfast
UNIT_PATTERN='paxosd|hbmon|rpc-serve|tpc-coord|ckcheck'
RPC=unix:/run/holdfast-rpc.sock

eventually()
{
	wait_until 120 "$@"
}

# Unlike `! COMMAND`, this function ends the shell under set -e.
fails()
{
	! "$@"
}

# has UNIT PROPERTY VALUE
has()
{
	[ "$(systemctl show --value --property="$2" "$1")" = "$3" ]
}

main_pid()
{
	systemctl show --value --property=MainPID "$1"
}

# has_logged UNIT PATTERN
has_logged()
{
	journalctl --unit="$1" --output=cat | grep -- "$2"
}

# drop_in UNIT LINE...
drop_in()
{
	mkdir -p "/etc/systemd/system/$1.service.d"
	printf '%s\n' '[Service]' "${@:2}" >"/etc/systemd/system/$1.service.d/local.conf"
	systemctl daemon-reload
}

all_are_active()
{
	local unit

	for unit in "${DAEMONS[@]}"; do
		systemctl is-active "$unit" || return
	done
}

store()
{
	paxosctl "$1" --store https://localhost:2379 --tls-ca "$ETC/server.pem" "${@:2}"
}

has_kept_the_value()
{
	[ "$(store get greeting)" = hello ]
}

sender_is()
{
	hbmon status | grep -P "^web-1\t$1\t"
}

installation_enables_nothing()
{
	apt-get install -qq ./holdfast.deb
	useradd --create-home app
	systemctl list-units | fails grep -E "$UNIT_PATTERN"
	find /etc/systemd -type l | fails grep -E "$UNIT_PATTERN"
	[ "$(stat -c '%U %a' /var/lib/paxosd)" = 'paxosd 700' ]
}

installation_does_not_affect_daemons_run_by_hand()
{
	local command

	for command in 'paxosd --new' 'hbmon watch' 'rpc serve -l unix:socket -m id=id'; do
		# shellcheck disable=SC2086 # a list of words
		systemd-run --unit=by-hand --uid=app --working-directory=/home/app \
			--service-type=notify $command
		systemctl stop by-hand
	done
}

unconfigured_units_fail()
{
	local unit

	for unit in paxosd hbmon-send@web-1 ckcheck-scrub@photos; do
		fails systemctl start "$unit"
		has "$unit" ActiveState failed
	done
	has_logged ckcheck-scrub@photos 'DIRECTORY: is not set in .*/photos.env'
	fails systemctl start rpc-serve
	eventually fails has rpc-serve NRestarts 0
	systemctl stop rpc-serve
	systemctl reset-failed
}

paxosd_serves_with_tls()
{
	install -DT /dev/null /var/lib/paxosd/new
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost \
		-addext subjectAltName=DNS:localhost -keyout server.key -out "$ETC/server.pem"
	install -m 640 -g paxosd server.key "$ETC/server.key"
	printf '%s\n' "tls-cert = $ETC/server.pem" "tls-key = $ETC/server.key" \
		'metrics = 127.0.0.1:2381' >"$ETC/paxosd.conf.d/local.conf"
	systemctl enable --now paxosd
	store put greeting hello
	has_kept_the_value
	[ "$(ps -o user= -p "$(main_pid paxosd)")" = paxosd ]
	fails runuser -u hbmon -- cat "$ETC/server.key"
}

rpc_runs_methods_as_other_users()
{
	printf '%s\n' '[method who]' 'command = id -un' 'user = app' \
		'[method where]' 'command = touch file' 'user = app' \
		'[method slow]' 'command = sh /root/slow' >"$ETC/rpc.conf.d/local.conf"
	mkfifo gate
	echo 'touch /root/started; cat /root/gate' >slow
	systemctl enable --now rpc-serve
	[ "$(rpc call --no-input "$RPC" who)" = app ]
	rpc call --no-input "$RPC" where
	[ "$(stat -c %U /home/app/file)" = app ]

	# Stopping the unit lets a running call finish.
	rpc call --no-input "$RPC" slow >result &
	eventually test -e started
	systemctl stop --no-block rpc-serve
	eventually fails rpc ping "$RPC"
	timeout 60 tee gate <<<finished
	wait "$!"
	[ "$(cat result)" = finished ]
	eventually has rpc-serve ActiveState inactive
	systemctl start rpc-serve
}

hbmon_hears_a_sender_and_answers_root()
{
	(
		umask 077
		openssl rand -hex 32 >monitor.key
		hbmon key -k monitor.key web-1 >web-1.key
	)
	install -m 640 -g hbmon monitor.key "$ETC/hbmon.key"
	install -m 640 -g hbmon-send web-1.key "$ETC/web-1.key"
	printf '%s\n' 'listen = *:7788' "key-file = $ETC/hbmon.key" 'flap-half-life = 0' \
		'hook = echo "$HBMON_STATE" >>/var/lib/hbmon/hook' >"$ETC/hbmon.conf.d/local.conf"
	echo MONITORS=10.0.0.1:7788 >>"$ETC/hbmon-send.env"
	echo "OPTIONS=--key-file $ETC/web-1.key" >"$ETC/hbmon-send.env.d/web-1.env"
	systemctl enable --now hbmon-watch hbmon-send@web-1
	eventually sender_is up
	eventually grep up /var/lib/hbmon/hook
	fails runuser -u app -- hbmon status
	fails runuser -u hbmon-send -- cat "$ETC/hbmon.key"
}

hbmon_sees_the_real_host()
{
	local pid

	pid=$(main_pid hbmon-watch)
	[ "$(readlink /proc/"$pid"/ns/{mnt,net,pid,uts})" = \
		"$(readlink /proc/1/ns/{mnt,net,pid,uts})" ]
}

hbmon_sends_mail_through_rpc()
{
	echo 'postfix postfix/main_mailer_type select Local only' | debconf-set-selections
	apt-get install -qq postfix
	printf '%s\n' '[method mail]' 'command = /usr/sbin/sendmail -i -t' 'allow = user:hbmon' \
		>"$ETC/rpc.conf.d/hbmon.conf"
	printf '%s\n' '[receiver root]' 'type = mail' 'to = root' "sendmail = rpc call $RPC mail" \
		>"$ETC/hbmon.conf.d/mail.conf"
	systemctl reload rpc-serve hbmon-watch
	eventually has_logged rpc-serve reloaded
	eventually has_logged hbmon-watch reloaded
	systemctl stop hbmon-send@web-1
	eventually hbmon test-alert
	eventually grep -r 'Subject: TEST RESOLVED' /var/mail
}

hbmon_sends_mail_with_msmtp()
{
	apt-get install -qq msmtp
	printf '%s\n' '[receiver root]' 'type = mail' 'to = root@localhost' \
		'from = smtp@localhost' \
		'sendmail = msmtp --host=localhost --read-envelope-from -t' \
		>"$ETC/hbmon.conf.d/mail.conf"
	systemctl reload hbmon-watch
	eventually hbmon test-alert
	eventually grep -r 'From: smtp@localhost' /var/mail
}

hbmon_sends_mail_with_the_postfix_drop_in()
{
	echo 'hook = echo "Subject: directly $HBMON_STATE" | /usr/sbin/sendmail root' \
		>"$ETC/hbmon.conf.d/mail.conf"
	drop_in hbmon-watch SupplementaryGroups=postdrop
	systemctl restart hbmon-watch
	systemctl start hbmon-send@web-1
	eventually grep -r 'Subject: directly up' /var/mail
	rm "$ETC/hbmon.conf.d/mail.conf"
	systemctl revert hbmon-watch
	systemctl restart hbmon-watch
}

# crash_and_recover USER: kill a coordinator after its decision, and wait for the unit to commit.
crash_and_recover()
{
	local home

	home=$(getent passwd "$1" | cut -d : -f 6)
	install -m 755 -o "$1" /dev/stdin "$home/hook" <<-END
		#!/bin/sh
		case \$1:\$TPC_ATTEMPT in
		commit:1) kill -KILL \$PPID ;;
		commit:*) id -un >$home/committed ;;
		prepare:* | rollback:*) ;;
		*) echo 'tpc-answer: unsupported' ;;
		esac
	END
	echo "step exec:$home/hook" >"$home/plan"
	fails runuser -l "$1" -c 'tpc-coord run plan'
	eventually grep -x "$1" "$home/committed"
}

recovery_commits_a_transaction_of_root()
{
	echo 'every = 1s' >"$ETC/tpc-coord.conf.d/local.conf"
	systemctl enable --now tpc-coord-recover
	crash_and_recover root
}

recovery_commits_a_transaction_of_another_user()
{
	drop_in tpc-coord-recover User=app
	systemctl restart tpc-coord-recover
	crash_and_recover app
}

scrub_repairs_a_private_directory()
{
	local directory='/home/app/my photos' ctime

	runuser -l app -c "umask 077 && mkdir '$directory' && cd '$directory' &&
		seq 100000 >1 && touch -d 2020-01-01 1 &&
		ckcheck update --protect 5% SUMS ."
	echo "DIRECTORY=$directory" >"$ETC/ckcheck-scrub.env.d/photos.env"
	systemctl start ckcheck-scrub@photos
	[ "$(stat -c '%U %a' "$directory/SUMS.state")" = 'app 600' ]

	ctime=$(stat -c %.9Z "$directory/1")
	printf damage | dd of="$directory/1" bs=1 seek=5000 conv=notrunc status=none
	touch -d 2020-01-01 "$directory/1"
	runuser -u app -- /opt/rewind_ctime "$directory/1" "${ctime/./}" "$directory/SUMS.state"
	fails systemctl start ckcheck-scrub@photos
	eventually has_logged ckcheck-scrub@photos 'root does not repair'
	mkdir -p /etc/systemd/system/ckcheck-scrub@photos.service.d
	printf '[Service]\nUser=app\n' >/etc/systemd/system/ckcheck-scrub@photos.service.d/user.conf
	systemctl daemon-reload
	systemctl start ckcheck-scrub@photos
	eventually has_logged ckcheck-scrub@photos REPAIRED
	seq 100000 | cmp - "$directory/1"
	[ "$(stat -c '%U %a' "$directory/1")" = 'app 600' ]

	# A persistent timer that last ran long ago starts the service.
	mkdir -p /var/lib/systemd/timers /etc/systemd/system/ckcheck-scrub@.timer.d
	printf '[Timer]\nRandomizedDelaySec=0\n' \
		>/etc/systemd/system/ckcheck-scrub@.timer.d/local.conf
	touch -d 2020-01-01 /var/lib/systemd/timers/stamp-ckcheck-scrub@photos.timer
	systemctl enable --now ckcheck-scrub@photos.timer
	eventually has ckcheck-scrub@photos ActiveState inactive
	has ckcheck-scrub@photos Result success
}

# A forbidden system call is fatal in this unit, which has no SystemCallErrorNumber=.
in_sandbox()
{
	systemd-run --quiet --wait --pipe --collect -p User=app -p ProtectHome=yes \
		-p StateDirectory=app -p WorkingDirectory=/var/lib/app \
		-p SystemCallFilter=@system-service \
		-p 'SystemCallFilter=~@resources @privileged' "$@"
}

wrappers_work_in_a_sandbox()
{
	local status=0

	# No store is named, and the sandbox hides the user's holdfast.conf, which may name one.
	in_sandbox -E XDG_STATE_HOME=/var/lib/app dlock job -- true || status=$?
	[ "$status" = 77 ]
	echo 'store = local:/var/lib/app/store' >/etc/holdfast.conf
	in_sandbox dlock job -- once job -- true
	rm /etc/holdfast.conf

	# The unit's own end would kill the process, so look for it from inside.
	printf '%s\n' 'once try --retries 0 --time-limit 5s -c "tail -f limited & wait"' \
		'[ $? = 124 ] && ! pgrep -fx "tail -f limited"' >/var/lib/app/limited
	in_sandbox sh limited
	in_sandbox ckcheck sum -o SUMS limited
	in_sandbox ckcheck sum -o SUMS limited
}

reload_applies_valid_files_and_reports_invalid_ones()
{
	local pair unit file pid

	for pair in paxosd:paxosd hbmon-watch:hbmon rpc-serve:rpc tpc-coord-recover:tpc-coord; do
		unit=${pair%:*} file=$ETC/${pair#*:}.conf.d/reload.conf
		pid=$(main_pid "$unit")
		echo 'log-format = jason' >"$file"
		fails systemctl reload "$unit"
		eventually has_logged "$unit" reload.conf:1
		echo 'log-format = json' >"$file"
		systemctl reload "$unit"
		eventually has_logged "$unit" '"text":"reloaded"'
		eventually has "$unit" ActiveState active
		has "$unit" MainPID "$pid"
	done

	# The check runs as the daemon's user, so it finds a key that only root can read.
	chgrp root "$ETC/server.key"
	fails systemctl reload paxosd
	chgrp paxosd "$ETC/server.key"
	has_kept_the_value
}

reload_is_refused_by_senders()
{
	local pid

	pid=$(main_pid hbmon-send@web-1)
	fails systemctl reload hbmon-send@web-1
	has hbmon-send@web-1 MainPID "$pid"
}

security_scores_are_low()
{
	systemd-analyze security --threshold=20 paxosd hbmon-send@web-1
	systemd-analyze security --threshold=35 hbmon-watch
	systemd-analyze verify --man=no "${DAEMONS[@]/%/.service}" ckcheck-scrub@a.timer 2>&1 |
		fails grep .
}

killed_daemons_are_restarted()
{
	local unit

	systemctl kill --signal=KILL "${DAEMONS[@]}"
	for unit in "${DAEMONS[@]}"; do
		eventually has "$unit" NRestarts 1
	done
	eventually all_are_active
	has_kept_the_value
}

units_stop_cleanly()
{
	local unit

	systemctl stop "${DAEMONS[@]}"
	for unit in "${DAEMONS[@]}"; do
		has "$unit" ActiveState inactive
		has "$unit" Result success
	done
}

enabled_units_start_at_boot()
{
	all_are_active
	systemctl is-active ckcheck-scrub@photos.timer
	has_kept_the_value
	eventually sender_is up
}

upgrade_restarts_only_running_units()
{
	local unit
	local -A pids

	dpkg-deb --raw-extract holdfast.deb next
	sed -i '/^Version:/s/$/+1/' next/DEBIAN/control
	dpkg-deb -Znone --build next next.deb
	systemctl stop rpc-serve
	for unit in paxosd hbmon-watch hbmon-send@web-1 tpc-coord-recover; do
		pids[$unit]=$(main_pid "$unit")
	done
	apt-get install -qq ./next.deb
	for unit in "${!pids[@]}"; do
		systemctl is-active "$unit"
		fails has "$unit" MainPID "${pids[$unit]}"
	done
	has rpc-serve ActiveState inactive
	grep -x MONITORS=10.0.0.1:7788 "$ETC/hbmon-send.env"
	has_kept_the_value
}

an_rpc_method_upgrades_the_package()
{
	local pid

	printf '%s\n' '[method upgrade]' 'command = dpkg -i /root/next.deb' \
		'[method remove]' 'command = dpkg -r holdfast' >"$ETC/rpc.conf.d/dpkg.conf"
	systemctl start rpc-serve
	pid=$(main_pid rpc-serve)
	timeout 120 rpc call --no-input "$RPC" upgrade
	eventually fails has rpc-serve MainPID "$pid"
	eventually all_are_active
}

an_rpc_method_removes_the_package()
{
	timeout 120 rpc call --no-input "$RPC" remove
	eventually fails pgrep -x 'rpc|paxosd|hbmon|tpc-coord'
}

reinstallation_starts_the_enabled_units()
{
	rm /etc/systemd/system/*.wants/tpc-coord-recover.service
	dpkg -i next.deb
	eventually has ckcheck-scrub@photos.timer ActiveState active
	has tpc-coord-recover ActiveState inactive
	systemctl enable --now tpc-coord-recover
	eventually all_are_active
	has_kept_the_value
}

purge_keeps_the_data()
{
	apt-get purge -qq holdfast
	fails pgrep 'paxosd|hbmon|tpc-coord'
	fails systemctl is-active ckcheck-scrub@photos.timer
	find /etc/systemd -xtype l | fails grep -E "$UNIT_PATTERN"
	[ ! -e "$ETC/paxosd.conf" ]
	[ -s "$ETC/server.key" ]
	[ -n "$(find /var/lib/paxosd -type f -user paxosd)" ]
	[ -n "$(find /var/lib/hbmon -type f -user hbmon)" ]
}

units_of_make_install_work()
{
	systemd-sysusers holdfast.conf
	systemd-tmpfiles --create holdfast.conf
	systemctl daemon-reload
	echo MONITORS=10.0.0.1:7788 >>"$ETC/hbmon-send.env"
	systemctl start "${DAEMONS[@]}" ckcheck-scrub@photos
	[ "$(readlink "/proc/$(main_pid paxosd)/exe")" = /usr/local/bin/paxosd ]
	has_kept_the_value

	# The crontab of once(1) finds the tools.
	{
		grep '^PATH=' /usr/local/share/man/man1/once.1
		echo HOLDFAST_STORE=local:
		echo '* * * * * once --slot day nightly -- touch /root/ran'
	} | crontab
	eventually test -e ran
}
