/*
 * The name of a branch at its participant: "tpc.COORDINATOR.EPOCH.EXPIRES.NUMBER.GID", where
 * COORDINATOR has 16 hexadecimal digits. It identifies the coordinator that owns the branch, the
 * start of that coordinator which created it, and how long its decision is retained. Pure.
 */
#ifndef CORE_TXN_BRANCH_ID_H
#define CORE_TXN_BRANCH_ID_H

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"

enum {
	BRANCH_GID_BYTES = 64, /* the user's part: letters, digits, '.', '-', '_' and ':' */
	BRANCH_ID_BYTES = 127, /* all of it; XA takes 128, PostgreSQL 199 */
	BRANCH_PREFIX_BYTES = 21 /* of all branches of a coordinator, the last dot included */
};

struct branch_id {
	uint64_t coordinator;
	uint64_t epoch; /* up to UINT32_MAX */
	uint64_t expires_s; /* end of the retention period, in seconds since 1970 */
	uint32_t number; /* of the branch in its transaction */
	struct span gid; /* a view */
};

/* Whether a user may call a transaction so. */
bool branch_gid_is_valid(struct span gid);

/* With a NUL behind it; the gid is valid. */
void branch_id_write(const struct branch_id *id, char text[static BRANCH_ID_BYTES + 1]);

/* Write the ID of the branch's transaction, which is the name of its branch number 0. */
void branch_id_write_transaction(const struct branch_id *id, char text[static BRANCH_ID_BYTES + 1]);

/* What all branches of this coordinator begin with. */
void branch_id_prefix(uint64_t coordinator, char text[static BRANCH_PREFIX_BYTES + 1]);

/* False: not one of ours. */
bool branch_id_read(struct span text, struct branch_id *out) __attribute__((warn_unused_result));

#endif
