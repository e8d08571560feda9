#!/bin/sh -e
# Charge a card, reserve the goods and ship them, and undo the earlier requests if a later one is
# refused, even across crashes. This pattern is called a saga.
#
#	./run-http-saga.sh NUMBER AMOUNT ITEM ADDRESS
#
# Copy http-post.sh next to the script, and name a store in holdfast.conf(5). Status 0 means that
# the order is shipped, and 99 that it was declined and compensated. While an outcome is unknown,
# the run neither continues nor compensates.
#
# - Nothing resumes an order by itself. Keep each order in your own queue, and repeat its call until
#   the status is 0 or 99, before the services expire their idempotency keys.
# - A finished order is remembered for 90 days. A later call charges the card again.
# - To retry a declined order, use a new number. Repeating the refused step with `once forget` could
#   ship an order that has been refunded.
# - Put the step that cannot be undone last. Any steps that follow it must not have --may-fail.

# The steps keep no files, so --diverge lets another directory or host resume the order.
[ "${ONCE_RUN-}" ] || exec once --on-crash rerun --keep 99 --keep-for 90d --diverge PWD= \
	"order-${1:?}" -- "$(realpath "$0")" "$@"
cd "$(dirname "$0")"
step() { once step --value --on-crash rerun "$@"; }
post=./http-post.sh

# Every compensation must be a step. The shell takes an unknown outcome for a failure, but once then
# refuses to run further steps. The step `declined` guards the exit status in the same way.
if charge=$(step charge --may-fail -- $post /charges "amount=$2"); then
	if hold=$(step reserve --may-fail -- $post /holds "item=$3" "charge=$charge"); then
		step ship --may-fail -- $post /shipments "hold=$hold" "address=$4" >/dev/null &&
			exit
		step release -- $post /releases "hold=$hold" >/dev/null
	fi
	step refund -- $post /refunds "charge=$charge" >/dev/null
fi
step declined -- true >/dev/null
exit 99
