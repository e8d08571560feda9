/*
 * Saves and loads the list of cluster members with which this member was first started.
 *
 * The list is stored in the file `members` in the data directory, in two copies
 * (storage/mirrored_file). It is encoded like a log entry that changes the membership.
 */
#include "replica/roster.h"

#include <errno.h>

#include "base/assert.h"
#include "codec/wire_buf.h"
#include "storage/mirrored_file.h"

#include "base/banned.h"

enum {
	ROSTER_BYTES_MAX = CORE_HEAD_BYTES_MAX + CORE_MEMBERS_MAX * sizeof(struct cluster_member)
};

/* Return like mirrored_file_load. */
static int read_roster(struct cluster_members *out, const char *dir, struct err *err)
{
	struct buf b = BUF_INIT(ROSTER_BYTES_MAX);
	int r = mirrored_file_load(dir, "members", &b, err);

	if (r >= 0 && cluster_members_decode(out, buf_span(&b)) < 0)
		r = err_set(err, -EBADMSG, "cannot read %s/members: unsupported format", dir);
	buf_release(&b);
	return r;
}

int roster_load(struct cluster_members *out, const char *dir, struct err *err)
{
	int r = read_roster(out, dir, err);

	return r == 1 ? roster_save(out, dir, err) : r; /* restore the second copy */
}

bool roster_peek(struct cluster_members *out, const char *dir)
{
	return read_roster(out, dir, NULL) >= 0;
}

int roster_save(const struct cluster_members *members, const char *dir, struct err *err)
{
	struct buf b = BUF_INIT(ROSTER_BYTES_MAX);
	struct wire_writer w = wire_buf(&b);
	int r;

	cluster_members_encode(members, &w);
	r = wire_end(&w);
	assert(r == 0);
	r = mirrored_file_save(dir, "members", buf_span(&b), err);
	buf_release(&b);
	return r;
}
