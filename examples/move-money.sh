#!/bin/sh
# Move money from an account in PostgreSQL to one in MariaDB exactly once, even if a database or
# the coordinator crashes. Both databases have a table account(id, balance).
#
#	LEDGER='pg:host=db1 dbname=books' SHOP=mysql:/etc/holdfast/shop.cnf \
#		move-money.sh invoice-17 10
#
# Environment:
#	LEDGER, SHOP	the addresses of the databases (see tpc-coord-plan(5))
#	LOG		the directory of the decision logs (optional)
#	TRIES		how many attempts may abort before the script gives up (default: 10)
#
# The script is idempotent: running it again with the same name does not move the money again.
# Keep `tpc-coord recover --every 10s` running as a service, to release locks after a crash.
set -eu

PATH=${HOLDFAST_BIN:-$(cd "$(dirname "$0")/.." && pwd)/build/bin}:$PATH

if [ $# -ne 2 ]; then
	echo "usage: ${0##*/} NAME AMOUNT" >&2
	exit 64
fi
name=$1 amount=$2

# An aborted attempt has changed nothing, so the next attempt uses a new transaction name. If the
# outcome is unknown, repeat the same name to find out what happened.
try=1
while [ "$try" -le "${TRIES:-10}" ]; do
	status=0
	tpc-coord run ${LOG:+--log "$LOG"} --gid "$name.$try" - <<-END || status=$?
		ledger $LEDGER
		  update account set balance = balance - $amount where id = 1
		shop $SHOP
		  update account set balance = balance + $amount where id = 1
	END
	case $status in
	0) exit 0 ;;
	1 | 124) try=$((try + 1)) ;; # aborted
	75 | 120 | 137) ;; # still running, in doubt, or killed
	*) exit "$status" ;;
	esac
	sleep 1
done
exit 1
