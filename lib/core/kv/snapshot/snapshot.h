/*
 * Saves and restores the whole store. Equal states produce equal bytes, and a restored store has
 * the same hash and the same future behavior as the original.
 *
 * A snapshot is read in pieces while entries continue to be applied, and shows the store as it was
 * when the snapshot was opened. Until it is closed, compacted versions stay in memory, and the
 * following entries then free them in steps. Only one snapshot can be open at a time.
 *
 *	struct kv_snapshot *s = kv_snapshot_open(kv);
 *	do {
 *		more = kv_snapshot_read(s, &buffer, 1 << 20);
 *		write(buffer);
 *		buf_reset(&buffer);
 *	} while (more);
 *	kv_snapshot_close(s);
 *
 *	struct kv_restore *r = kv_restore_open(&config);
 *	while (...)
 *		error = kv_restore_add(r, piece, &err);
 *	error = kv_restore_end(r, &kv, &err);
 *	kv_restore_free(r);
 *
 * The only checksum is the state hash, which detects corruption only at the end, so code that
 * stores or sends a snapshot should checksum each piece. Restoring treats the input as untrusted
 * and checks limits, ordering, duplicates and every invariant of the store.
 */
#ifndef CORE_KV_SNAPSHOT_SNAPSHOT_H
#define CORE_KV_SNAPSHOT_SNAPSHOT_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/span.h"
#include "core/kv/kv.h"

struct kv_snapshot;

/* Open a snapshot of the current state. Return NULL if another snapshot is open. */
struct kv_snapshot *kv_snapshot_open(struct kv *kv);

/* Open a snapshot that will leave the cluster. It shows the store without its key for tokens. */
struct kv_snapshot *kv_snapshot_open_backup(struct kv *kv);

/*
 * Append the next piece to out, and return true if more remains. A piece has `wanted` bytes or up
 * to one key and value more; only the last may be shorter. out must have room for wanted +
 * KV_SNAPSHOT_ROOM_BYTES.
 */
bool kv_snapshot_read(struct kv_snapshot *s, struct buf *out, size_t wanted);

/* Close and free a snapshot, even if it was not read to the end. s may be NULL. */
void kv_snapshot_close(struct kv_snapshot *s);

struct kv_restore_config {
	bool ignores_hash; /* skip the hash check, so that fuzzers exercise the other checks */
};

struct kv_restore;

/* Start a restore. The caller frees the result with kv_restore_free. */
struct kv_restore *kv_restore_open(const struct kv_restore_config *config);

/*
 * Process the next bytes, of any length. Return 0, or -EBADMSG with the reason in err if they are
 * invalid. After an error, all further calls fail too.
 */
[[nodiscard]] int kv_restore_add(struct kv_restore *r, struct span bytes, struct err *err);

/*
 * Finish the restore and store the new store, which the caller owns, in *out. Return 0, or -EBADMSG
 * if the snapshot is incomplete or inconsistent.
 */
[[nodiscard]] int kv_restore_end(struct kv_restore *r, struct kv **out, struct err *err);

void kv_restore_free(struct kv_restore *r); /* r may be NULL */

enum {
	KV_SNAPSHOT_ROOM_BYTES = (5 << 20) + (1 << 18)
};

#endif
