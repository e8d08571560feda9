/*
 * Loads the replicated state from a member's snapshot file.
 *
 * A snapshot file is a sequence of pieces (storage/snapshot_file). The first piece is the encoded
 * struct cluster_state, and the remaining pieces hold the contents of the key-value store.
 */
#include "replica/snapshot_load.h"

#include <errno.h>

#include "core/kv/snapshot/snapshot.h"
#include "storage/snapshot_file.h"

#include "base/banned.h"

/* Read the next piece. Return 1, 0 at the end of the file, or -EBADMSG. */
static int read_piece(struct snapshot_reader *s, struct buf *piece, struct err *err)
{
	int r = snapshot_read(s, piece);

	return r < 0 ? err_set(err, r, "the file is corrupt, truncated or unreadable") : r;
}

static int load_cluster_state(struct snapshot_reader *s, struct buf *piece,
			      struct cluster_state *out, struct err *err)
{
	int r = read_piece(s, piece, err);

	if (r < 0)
		return r;
	if (r == 0)
		return err_set(err, -EBADMSG, "the snapshot is empty");
	r = cluster_state_decode(out, buf_span(piece));
	if (r < 0)
		return err_set(err, r,
			       "the cluster's state is malformed or has an unknown version");
	return 0;
}

/* Build the store from the remaining pieces of the file. */
static int load_store(struct snapshot_reader *s, struct buf *piece, struct kv **out,
		      struct err *err)
{
	struct kv_restore *restore = kv_restore_open(&(struct kv_restore_config){ 0 });
	int r;

	while ((r = read_piece(s, piece, err)) > 0) {
		r = kv_restore_add(restore, buf_span(piece), err);
		if (r < 0)
			break;
	}
	if (r == 0)
		r = kv_restore_end(restore, out, err);
	kv_restore_free(restore);
	return r;
}

int snapshot_load(const char *path, struct cluster_state *out, struct err *err)
{
	struct buf piece = BUF_INIT(SNAPSHOT_PIECE_BYTES + 1);
	struct snapshot_reader s;
	int r = snapshot_read_open(&s, path);

	*out = (struct cluster_state){ 0 };
	if (r < 0)
		err_set_errno(err, r);
	if (r == 0)
		r = load_cluster_state(&s, &piece, out, err);
	if (r == 0)
		r = load_store(&s, &piece, &out->kv, err);
	snapshot_read_release(&s);
	buf_release(&piece);
	if (r < 0)
		cluster_state_release(out);
	return r;
}
