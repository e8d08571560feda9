/*
 * Reads, writes and checks the commit mark: a record of the latest commit of an SQLite database,
 * which is kept in a separate file to reveal that the database has lost commits.
 *
 * That file holds two identical copies of the mark, each with a checksum, so that one damaged copy
 * is harmless. Both copies fit in one disk sector, so a power failure cannot leave them partly
 * written.
 */
#include "storage/commit_mark.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "codec/hash/xxh.h"
#include "codec/wire.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	COPIES = 2,
	FIELDS_BYTES = 2 * sizeof(uint32_t) + 3 * sizeof(uint64_t),
	COPY_BYTES = FIELDS_BYTES + sizeof(uint64_t),
	READS_MAX = 3, /* a read that overlaps a write may see parts of two marks */
	BOOT_ID_BYTES = 36
};

uint64_t commit_mark_boot(void)
{
	char id[BOOT_ID_BYTES];
	int fd = fd_open("/proc/sys/kernel/random/boot_id", O_RDONLY, 0);
	int64_t size = fd < 0 ? fd : fd_read(fd, id, sizeof(id));

	fd_release(fd);
	return size == BOOT_ID_BYTES ? xxh64(span_of(id, sizeof(id)), 0) : 0;
}

/* Decode one copy. Return false if its checksum is wrong. */
static bool decode(const char *copy, struct commit_mark *out)
{
	struct wire w = wire_reader(span_of(copy, COPY_BYTES));
	struct commit_mark mark = { .is_set = true };

	mark.last = wire_u32(&w);
	mark.synced = wire_u32(&w);
	mark.boot = wire_u64(&w);
	mark.floor = wire_u64(&w);
	mark.identity = wire_u64(&w);
	if (wire_u64(&w) != xxh64(span_of(copy, FIELDS_BYTES), 0))
		return false;
	*out = mark;
	return true;
}

int commit_mark_read(int fd, struct commit_mark *out, struct err *err)
{
	static const char zeros[COPIES * COPY_BYTES];

	/* Retry, because a read that overlaps a write may see parts of two marks. */
	for (int i = 0; i < READS_MAX; i++) {
		char bytes[COPIES * COPY_BYTES] = { 0 };
		int64_t size = fd < 0 ? 0 : fd_read_some_at(fd, bytes, sizeof(bytes), 0);

		if (size < 0)
			return err_set_errno(err, (int)size);
		/*
		 * There is no mark if the file is missing, empty or zeroed. After a power failure,
		 * a new file may have its size but not its contents.
		 */
		if (memcmp(bytes, zeros, sizeof(bytes)) == 0) {
			*out = (struct commit_mark){ .is_set = false };
			return 0;
		}
		if (decode(bytes, out) || decode(bytes + COPY_BYTES, out))
			return 0;
	}
	return err_set(err, -EBADMSG, "the record of the last commit is unreadable");
}

int commit_mark_read_or_unset(int fd, struct commit_mark *out, struct err *err)
{
	int r = commit_mark_read(fd, out, err);

	if (r != -EBADMSG)
		return r;
	*out = (struct commit_mark){ .is_set = false };
	return 0;
}

int commit_mark_write(int fd, const struct commit_mark *mark)
{
	char bytes[COPIES * COPY_BYTES];
	struct wire_writer w = wire_writer(bytes, COPY_BYTES);

	wire_put_u32(&w, mark->last);
	wire_put_u32(&w, mark->synced);
	wire_put_u64(&w, mark->boot);
	wire_put_u64(&w, mark->floor);
	wire_put_u64(&w, mark->identity);
	wire_put_u64(&w, xxh64(span_of(bytes, FIELDS_BYTES), 0));
	memcpy(bytes + COPY_BYTES, bytes, COPY_BYTES);
	return fd_write_at(fd, span_of(bytes, sizeof(bytes)), 0);
}

/* Compare in serial number arithmetic (RFC 1982). */
static bool is_before(uint32_t commit, uint32_t other)
{
	return commit - other > INT32_MAX;
}

int commit_mark_check(const struct commit_mark *mark, uint32_t commit, struct err *err)
{
	uint32_t missing = mark->last - commit;

	if (!mark->is_set || !is_before(commit, mark->last))
		return 0;
	/* If the host may have rebooted, a power failure can explain missing unsynced commits. */
	if (!is_before(commit, mark->synced) &&
	    (mark->boot == 0 || mark->boot != commit_mark_boot()))
		return 0;
	if (missing == 1)
		return err_set(err, -EBADMSG, "the last commit is missing");
	return err_set(err, -EBADMSG, "the last %u commits are missing", missing);
}
