/*
 * Represents one side of `paxosctl copy`, the source or the destination store, and scans all its
 * keys.
 *
 * Any function in this directory that returns an exit status logs its own failures. Messages call a
 * store "source" or "destination" rather than show its URL, which may contain a password.
 */
#ifndef PAXOSCTL_COPY_SIDE_H
#define PAXOSCTL_COPY_SIDE_H

#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/exit.h"
#include "client/store.h"

struct copy_side {
	const char *name; /* "source" or "destination" */
	struct store *store; /* NULL: a file that a dry run must not create; it counts as empty */
	struct kv_reply reply; /* of the last request */
	struct err err;
};

struct side_size {
	uint64_t revision, key_count;
};

/* Log side->err unless result is STORE_DONE, and return the exit status. */
enum exit_code side_report(const struct copy_side *side, enum store_result result);

/* Read a range into side->reply. The store must exist. */
enum store_result side_read(struct copy_side *side, struct kv_range range);

/* Return the range of all keys. */
struct kv_keys side_all_keys(void);

/*
 * Read until the revision stands still. A database hides the keys of expired leases at once, but
 * deletes only a few per request, and those deletions would later look like the work of a client.
 */
enum exit_code side_settle(struct copy_side *side);

/* Read the revision, and the number of keys at that revision. */
enum exit_code side_measure(struct copy_side *side, struct side_size *out);

/* Read the time left in a lease, rounded up. *left_s_out is 0 if the lease does not exist. */
enum exit_code side_lease_left(struct copy_side *side, uint64_t lease, uint64_t *left_s_out);

/* A scan in key order. Other requests may be made during it, and it holds one page in memory. */
struct side_scan {
	struct copy_side *side; /* all members are private */
	struct arena page;
	struct kv_item *items;
	size_t count, next;
	uint64_t limit; /* of the next page */
	struct buf from;
	bool is_last_page;
};

void side_scan_init(struct side_scan *scan, struct copy_side *side);
void side_scan_release(struct side_scan *scan);

/* Set *out to the next key, or to NULL at the end. The item is valid until the next call. */
enum exit_code side_scan_next(struct side_scan *scan, const struct kv_item **out);

#endif
