/*
 * The plan of a transaction, as text:
 *
 *	# A line that begins in the first column names a participant and its address.
 *	ledger  pg:host=/run/postgresql dbname=books
 *		update account set balance = balance - 10 where id = 1;
 *	notify  exec:/usr/local/lib/hooks/mailer
 *		invoice 17
 *
 * The indented lines below it are its work. They lose the indent of the first of them. Empty lines
 * at the end of the work belong to nobody. Pure.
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
	TXN_PLAN_BYTES = 16 << 20,
	TXN_PLAN_ADDRESS_BYTES = 4096
};

struct txn_plan_participant {
	const char *name, *address; /* the name is one of branch_gid_is_valid */
	struct span work; /* lines with their ends; may be empty */
	uint64_t line; /* of the participant, from 1 on */
};

struct txn_plan {
	struct txn_plan_participant parts[TXN_BRANCHES_MAX];
	uint32_t count; /* at least 1 */
};

/* What it needs is in the arena. -EBADMSG: err names the line. */
int txn_plan_read(struct txn_plan *p, struct span text, struct arena *arena, struct err *err)
	__attribute__((warn_unused_result));

/*
 * An address as people may see it: with *** for the value of a password= and for a password in a
 * URL.
 */
void txn_plan_redact_address(struct span address, struct buf *out);

#endif
