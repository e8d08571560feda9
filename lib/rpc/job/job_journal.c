/*
 * The file grows in steps of zeros. Most syncs then change no metadata, which makes them cheaper.
 */
#include "rpc/job/job_journal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "codec/crc/crc.h"
#include "codec/wire.h"
#include "os/fd.h"
#include "rpc/job/stored_job.h"

#include "base/banned.h"

#define NAME "journal"
#define NEW_NAME "journal.new"

enum {
	STEP_BYTES = 32 << 10, /* of reading and growing; also the reserve for urgent appends */
	RECORD_BYTES_MAX = JOB_JOURNAL_HEAD_BYTES + JOB_RECORD_BYTES_MAX
};

struct head {
	uint32_t checksum, size, unsynced;
};

static struct head head_of(struct span record)
{
	struct wire w = wire_reader(record);
	struct head h;

	h.checksum = wire_u32(&w);
	h.size = wire_u32(&w);
	h.unsynced = wire_u32(&w);
	return h;
}

/* Fill in the header of a record whose body is in place. */
static void seal(char *record, uint32_t size, uint32_t unsynced)
{
	struct wire_writer sum = wire_writer(record, 4), w = wire_writer(record + 4, 8);

	wire_put_u32(&w, size - JOB_JOURNAL_HEAD_BYTES);
	wire_put_u32(&w, unsynced);
	wire_put_u32(&sum, crc32c(0, span_of(record + 4, size - 4)));
}

static bool is_intact(struct span record)
{
	return record.len > JOB_JOURNAL_HEAD_BYTES &&
	       head_of(record).checksum == crc32c(0, span_from(record, 4));
}

/* --- Replay. */

struct window {
	const struct job_journal *journal;
	struct buf bytes;
	uint32_t offset;
	int error;
};

/* Return a range of the file, or an empty span if the file is too short or cannot be read. */
static struct span view(struct window *w, uint32_t offset, uint32_t size)
{
	size_t wanted = size > STEP_BYTES ? size : STEP_BYTES;
	int64_t n;

	if (size > w->journal->allocated - offset)
		return SPAN_LITERAL("");
	if (offset < w->offset || offset - w->offset + size > w->bytes.size) {
		buf_reset(&w->bytes);
		w->offset = offset;
		n = fd_read_at(w->journal->fd, buf_room(&w->bytes, wanted), wanted, offset);
		if (n < size) {
			w->error = n < 0 ? (int)n : -EIO;
			return SPAN_LITERAL("");
		}
		buf_commit(&w->bytes, (size_t)n);
	}
	return span_of(w->bytes.data + (offset - w->offset), size);
}

/* Return the intact record at this offset, or an empty span. */
static struct span record_at(struct window *w, uint32_t offset)
{
	struct head h = head_of(view(w, offset, JOB_JOURNAL_HEAD_BYTES));
	struct span record;

	if (h.size == 0 || h.size > JOB_RECORD_BYTES_MAX || h.unsynced > offset)
		return SPAN_LITERAL("");
	record = view(w, offset, JOB_JOURNAL_HEAD_BYTES + h.size);
	return is_intact(record) ? record : SPAN_LITERAL("");
}

/* Return whether a later record shows that the journal was durable beyond `end`. */
static bool was_synced(struct window *w, uint32_t end)
{
	for (uint32_t at = end; at < w->journal->allocated && w->error == 0; at++) {
		struct span record = record_at(w, at);

		if (record.len > 0 && at - head_of(record).unsynced > end)
			return true;
	}
	return false;
}

/* Return the distance from `end` to the end of the last byte that is not zero. */
static uint32_t measure_tail(struct window *w, uint32_t end)
{
	uint32_t size = 0;

	for (uint32_t at = end; at < w->journal->allocated && w->error == 0; at++) {
		struct span byte = view(w, at, 1);

		if (byte.len > 0 && byte.data[0] != '\0')
			size = at + 1 - end;
	}
	return size;
}

static int replay_all(struct job_journal *j, job_replay_fn *replay, void *arg)
{
	struct window w = { .journal = j, .bytes = BUF_INIT(RECORD_BYTES_MAX) };
	struct span record;
	int r = 0;

	while (r == 0 && (record = record_at(&w, j->size)).len > 0) {
		r = replay(arg, span_from(record, JOB_JOURNAL_HEAD_BYTES),
			   (struct job_place){ j->size, (uint32_t)record.len });
		if (r == 0)
			j->size += (uint32_t)record.len;
	}
	if (r == 0 && was_synced(&w, j->size))
		r = -EBADMSG;
	if (r == 0)
		j->discarded = measure_tail(&w, j->size);
	buf_release(&w.bytes);
	return w.error < 0 ? w.error : r;
}

static int replay_file(struct job_journal *j, int flags, job_replay_fn *replay, void *arg)
{
	struct stat st;
	int r;

	j->fd = fd_open_at(j->dir_fd, NAME, flags | O_NOFOLLOW, 0600);
	r = j->fd < 0 ? j->fd : fd_stat(j->fd, &st);
	if (r < 0)
		return r;
	if (st.st_size > INT32_MAX)
		return -EFBIG;
	j->allocated = (uint32_t)st.st_size;
	return replay_all(j, replay, arg);
}

int job_journal_inspect(int dir_fd, job_replay_fn *replay, void *arg)
{
	struct job_journal j = { .dir_fd = dir_fd };
	int r = replay_file(&j, O_RDONLY | O_NONBLOCK, replay, arg);

	(void)fd_close(j.fd); /* it was only read */
	return r;
}

int job_journal_open(struct job_journal *j, int dir_fd, job_replay_fn *replay, void *arg,
		     struct err *err)
{
	int r;

	*j = (struct job_journal){ .dir_fd = dir_fd };
	(void)unlinkat(dir_fd, NEW_NAME, 0); /* it exists only after a crash in a rewrite */
	r = replay_file(j, O_RDWR | O_CREAT, replay, arg);
	if (r == -EBADMSG)
		return err_set(err, r,
			       "the journal is corrupt at byte %u; hint: move the directory away "
			       "to start without the earlier jobs",
			       j->size);
	if (r == 0 && ftruncate(j->fd, j->size) < 0)
		r = -errno;
	j->allocated = j->size;
	return r < 0 ? err_wrap(err, err_set_errno(err, r), "cannot read the journal") : 0;
}

/* --- Appending and reading. */

static int grow(struct job_journal *j, uint64_t wanted)
{
	char *zeros;
	int r = 0;

	if (wanted <= j->allocated)
		return 0;
	if (wanted > INT32_MAX - STEP_BYTES)
		return -EFBIG;
	zeros = mem_zalloc(STEP_BYTES, 1);
	while (r == 0 && j->allocated < wanted) {
		r = fd_write_at(j->fd, span_of(zeros, STEP_BYTES), j->allocated);
		if (r == 0)
			j->allocated += STEP_BYTES;
	}
	mem_free(zeros);
	return r;
}

int job_journal_append(struct job_journal *j, struct span body, bool is_urgent,
		       struct job_place *out)
{
	uint32_t size = (uint32_t)(JOB_JOURNAL_HEAD_BYTES + body.len);
	int r = grow(j, (uint64_t)j->size + size + (is_urgent ? 0 : STEP_BYTES));
	char *record;

	if (r < 0)
		return r;
	record = mem_alloc(size);
	memcpy(record + JOB_JOURNAL_HEAD_BYTES, body.data, body.len);
	seal(record, size, j->size - j->synced);
	r = fd_write_at(j->fd, span_of(record, size), j->size);
	mem_free(record);
	if (r < 0)
		return r; /* the next append overwrites the fragment */
	*out = (struct job_place){ j->size, size };
	j->size += size;
	return 0;
}

/* Append a whole record to `to`, after verifying it. */
static int read_record(const struct job_journal *j, struct job_place place, struct buf *to)
{
	char *room = buf_room(to, place.size);
	int64_t n = room == NULL ? -EMSGSIZE : fd_read_at(j->fd, room, place.size, place.offset);

	if (n < 0)
		return (int)n;
	if (!is_intact(span_of(room, (size_t)n)))
		return -EBADMSG;
	buf_commit(to, place.size);
	return 0;
}

int job_journal_read(const struct job_journal *j, struct job_place place, struct buf *room,
		     struct span *body)
{
	int r;

	buf_release(room);
	buf_init(room, RECORD_BYTES_MAX);
	r = read_record(j, place, room);
	if (r == 0)
		*body = span_from(buf_span(room), JOB_JOURNAL_HEAD_BYTES);
	return r;
}

/* --- Compaction. */

static int copy_records(const struct job_journal *from, struct job_place *places, size_t count,
			struct job_journal *to)
{
	struct buf batch = BUF_INIT(RECORD_BYTES_MAX + STEP_BYTES);
	int r = 0;

	for (size_t i = 0; i < count; i++) {
		r = read_record(from, places[i], &batch);
		if (r < 0)
			break;
		seal(batch.data + batch.size - places[i].size, places[i].size, 0);
		places[i].offset = to->size;
		to->size += places[i].size;
		if (batch.size < STEP_BYTES && i + 1 < count)
			continue;
		r = fd_write(to->fd, buf_span(&batch));
		if (r < 0)
			break;
		buf_reset(&batch);
	}
	buf_release(&batch);
	return r;
}

int job_journal_rewrite(const struct job_journal *j, struct job_place *places, size_t count,
			struct job_journal *out)
{
	struct job_journal fresh = { .dir_fd = j->dir_fd };
	int r;

	fresh.fd = fd_open_at(j->dir_fd, NEW_NAME, O_RDWR | O_CREAT | O_TRUNC | O_NOFOLLOW, 0600);
	r = fresh.fd < 0 ? fresh.fd : copy_records(j, places, count, &fresh);
	if (r == 0)
		r = fd_sync(fresh.fd);
	if (r == 0 && renameat(j->dir_fd, NEW_NAME, j->dir_fd, NAME) < 0)
		r = -errno;
	if (r < 0) {
		(void)fd_close(fresh.fd); /* the file is discarded */
		(void)unlinkat(j->dir_fd, NEW_NAME, 0);
		return r;
	}
	fresh.allocated = fresh.synced = fresh.size;
	*out = fresh;
	return 0;
}
