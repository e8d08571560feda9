/*
 * Builds a store from an etcd snapshot. The store has exactly the snapshot's revision, compacted
 * revision, history, leases, users, roles and passwords. The snapshot is untrusted input.
 *
 * Data that a store cannot hold is an error. The members and the consensus state describe the old
 * cluster and are not imported. Every other difference is counted in the report.
 */
#ifndef CORE_KV_ETCD_IMPORT_H
#define CORE_KV_ETCD_IMPORT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/span.h"
#include "core/kv/kv.h"

struct kv_etcd_import_report {
	bool has_hash; /* false for the database file of a member, which has none */
	bool has_no_space_alarm, has_corrupt_alarm; /* alarms are not imported */
	uint64_t extended_leases; /* had a checkpoint, and get their full TTL again */
	uint64_t invalid_passwords; /* are not bcrypt hashes; those users get no password */
};

/*
 * Import a whole snapshot or database file, and store the new store, which the caller owns, in
 * *out. Like a backup, it has no key for signing tokens. Return 0, or -EBADMSG if the file is
 * corrupt or has data that a store cannot hold.
 */
int kv_etcd_import(struct span file, struct kv **out, struct kv_etcd_import_report *report,
		   struct err *err) __attribute__((warn_unused_result));

#endif
