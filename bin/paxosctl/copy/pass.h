/*
 * Runs one pass of `paxosctl copy`, which compares the keys of the source and the destination store
 * in key order. A copy consists of three passes: check, write and verify. A copy that the check
 * refuses thus writes nothing, and a successful copy has been verified.
 */
#ifndef PAXOSCTL_COPY_PASS_H
#define PAXOSCTL_COPY_PASS_H

#include <stdint.h>

#include "os/out.h"
#include "bin/paxosctl/copy/lease_map.h"

enum pass_kind {
	PASS_CHECK,
	PASS_WRITE,
	PASS_VERIFY
};

/* What the passes of a copy share. */
struct pass_context {
	struct copy_side from, to;
	struct lease_map leases;
	struct side_size start; /* of the source, before the first pass */
	bool may_overwrite, is_dry_run;
	struct out *out; /* receives a row for each key that needs the user's attention */
	unsigned row_form;
};

/* The numbers of keys that a pass has found or, with PASS_WRITE, changed. */
struct pass_counts {
	uint64_t copied, unchanged, replaced, kept;
	uint64_t active; /* see LAYOUT_ACTIVE */
	uint64_t conflicts; /* for PASS_VERIFY, this includes missing keys */
	uint64_t modified; /* in the source, since the start */
};

/*
 * Run a pass. What it finds does not affect the exit status. After PASS_WRITE and PASS_VERIFY, the
 * balances of c->leases are the numbers of keys that left the source between the two.
 */
enum exit_code pass_run(struct pass_context *c, enum pass_kind kind, struct pass_counts *out);

#endif
