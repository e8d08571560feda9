/*
 * Parses the plan of a transaction; see tpc-coord-plan(5).
 *
 *	# A line that starts in the first column gives a participant's name and address.
 *	ledger  pg:host=/run/postgresql dbname=books
 *		update account set balance = balance - 10 where id = 1;
 *	notify  exec:/usr/local/lib/hooks/mailer
 *		invoice 17
 *
 * The indented lines below a participant are its work. The indentation of the first such line is
 * removed from all of them, and trailing empty lines are dropped. This module does no I/O.
 */
#ifndef CORE_TXN_PLAN_H
#define CORE_TXN_PLAN_H

#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/span.h"
#include "core/txn/txn.h"

enum {
	TXN_PLAN_BYTES = 16 << 20, /* maximum size of the text of a plan */
	TXN_PLAN_ADDRESS_BYTES = 4096 /* maximum length of an address */
};

struct txn_plan_participant {
	const char *name, *address; /* the name satisfies branch_gid_is_valid */
	struct span work; /* newline-terminated lines; may be empty */
	uint64_t line; /* line number of the participant, starting at 1 */
	const char
		*work_file; /* the file whose exact contents are the work; NULL if it is inline */
};

struct txn_plan {
	struct txn_plan_participant parts[TXN_BRANCHES_MAX];
	uint32_t count; /* at least 1 */
};

/*
 * Parse a plan, allocating its strings in the arena. Return 0, or set err and return -EBADMSG. The
 * syntax of addresses and of work is not checked.
 */
int txn_plan_read(struct txn_plan *p, struct span text, struct arena *arena, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Append an address to `out` for display, with *** in place of a password= value or URL password.
 */
void txn_plan_redact_address(struct span address, struct buf *out);

#endif
