#!/bin/sh
# Move money from an account in PostgreSQL to one in MariaDB exactly once, even if a database or
# the coordinator crashes. Both databases have a table account(id, balance) of integers. Nothing
# moves unless both accounts exist and the balance suffices.
#
#	LEDGER='pg:host=db1 dbname=books' SHOP=mysql:/etc/holdfast/shop.cnf \
#		move-money.sh invoice-17 FROM TO AMOUNT
#
# Environment:
#	LEDGER, SHOP	the addresses of the databases (see tpc-coord-plan(5))
#	LOG		the directory of the decision logs (optional)
#	RETRIES		how often to retry after a deadlock or an outage (default: 10)
#
# The exit status is that of tpc-coord: 0 if the money has moved, and 1 if the transfer was aborted.
# Status 65 means that an account or the amount is not an integer.
# After any other status, run the script again with the same name; it never moves the money twice.
# Keep `tpc-coord recover --every 10s` running as a service, to release locks after a crash.
set -eu

if [ $# -ne 4 ]; then
	echo "usage: ${0##*/} NAME FROM TO AMOUNT" >&2
	exit 64
fi

exec tpc-coord run ${LOG:+--log "$LOG"} --gid "$1" --retries "${RETRIES:-10}" \
	--literal from="$2" --literal to="$3" --literal amount="$4" - <<-END
	:amount integer
	:from integer
	:to integer
	ledger $LEDGER
	  UPDATE account SET balance = balance - :amount
	    WHERE id = :from AND :amount BETWEEN 1 AND balance;
	  \\expect 1
	shop $SHOP
	  UPDATE account SET balance = balance + :amount WHERE id = :to;
	  \\expect 1
END
