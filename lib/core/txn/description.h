/*
 * What the log and others keep of a transaction: its name, and who takes part. Pure.
 */
#ifndef CORE_TXN_DESCRIPTION_H
#define CORE_TXN_DESCRIPTION_H

#include "codec/wire.h"
#include "core/txn/branch_id.h"
#include "core/txn/txn.h"

enum {
	/* Room for all that txn_description_write writes: names, addresses and a head. */
	TXN_DESCRIPTION_BYTES = 512 << 10
};

enum {
	TXN_STORE_BYTES = 32 << 10, /* of its URL */
	TXN_EVIDENCE_BYTES = 255 /* of server and evidence */
};

/* The default and the longest retention period of a decision. */
#define TXN_RETAIN_MS (30 * 86400000ULL)
#define TXN_RETAIN_MS_MAX (365 * 86400000ULL)

struct txn_participant {
	struct span name, address; /* as in the plan */
	unsigned capabilities;
	/* What the participant has said of itself, and when it prepared; empty: not known. */
	struct span server, evidence;
};

struct txn_description {
	struct span gid;
	bool is_named; /* by the user */
	uint64_t epoch; /* of the coordinator when it began */
	uint64_t begun_ms; /* since 1970 */
	uint64_t retain_ms; /* how long its name and its decision are kept after it has ended */
	/*
	 * The store that decides; empty: this log does. Others may decide from then on (since
	 * 1970).
	 */
	struct span store;
	uint64_t takeover_ms;
	uint64_t plan_hash; /* tells another plan of the same name; 0: it was not known yet */
	uint32_t count;
	struct txn_participant parts[TXN_BRANCHES_MAX];
};

/* Return the ID of a branch of this transaction. Its gid is a view of the description's. */
struct branch_id txn_description_branch(const struct txn_description *d, uint64_t coordinator,
					uint32_t number);

/* Whether this is a branch of the transaction. The coordinator is not compared. */
bool txn_description_has_branch(const struct txn_description *d, const struct branch_id *id);

void txn_description_write(struct wire_writer *w, const struct txn_description *d);

/* Views of the bytes. -EBADMSG: they are none, or no transaction could be so. */
int txn_description_read(struct span bytes, struct txn_description *out)
	__attribute__((warn_unused_result));

#endif
