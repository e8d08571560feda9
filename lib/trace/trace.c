/*
 * The trace is double-buffered: one block is filled while the other is written. Each block is
 * assigned its file offset when it is sealed. A block can therefore be written while an earlier
 * write is in progress, and trace_save can safely repeat an unfinished write.
 */
#include "trace/trace.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/buf.h"
#include "base/mem.h"
#include "codec/crc/crc.h"
#include "codec/wire_buf.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	FILES_MAX = 1000, /* maximum number of trace files */
	PATH_BYTES = 4096,
	FULL_BYTES = 64 << 10, /* write a block when it reaches this size */
	WAIT_MS = 100, /* or this long after the previous write */
	EVENT_BYTES =
		TRACE_BLOCK_BYTES / 2, /* exceeds the largest event, a batch of configurations */
	EFFECTS_BYTES = 9
};

struct trace_block {
	struct buf bytes; /* head and body */
	uint64_t offset;
};

struct trace {
	struct loop *loop;
	char path[PATH_BYTES];
	int fd;
	uint64_t offset, offset_max; /* offset of the next block, and the file size limit */
	struct trace_block blocks[2];
	unsigned filling; /* index of the block being filled */
	bool is_writing;
	int write_error; /* set by the thread pool */
	uint64_t written_ms;
	const char *why_ended;
};

/* --- The file. */

/* Create the first unused file name, and store the total size of the earlier files. */
static int make_file(struct trace *t, const char *path, uint64_t *earlier_out)
{
	struct stat st;

	*earlier_out = 0;
	for (unsigned n = 0; n < FILES_MAX; n++) {
		int size = n == 0 ? snprintf(t->path, sizeof(t->path), "%s", path)
				  : snprintf(t->path, sizeof(t->path), "%s.%u", path, n);

		if (size < 0 || (size_t)size >= sizeof(t->path))
			return -ENAMETOOLONG;
		t->fd = fd_open(t->path, O_WRONLY | O_CREAT | O_EXCL, 0600);
		if (t->fd != -EEXIST)
			return t->fd < 0 ? t->fd : 0;
		if (stat(t->path, &st) == 0 && st.st_size > 0)
			*earlier_out += (uint64_t)st.st_size;
	}
	return -EEXIST;
}

static void start_block(struct trace *t)
{
	struct buf *b = &t->blocks[t->filling].bytes;
	char *head;

	buf_reset(b);
	head = buf_room(b, TRACE_HEAD_BYTES);
	assert(head != NULL);
	buf_commit(b, TRACE_HEAD_BYTES); /* filled in by seal */
}

int trace_open(struct trace **out, struct loop *loop, const char *path, uint64_t bytes_max,
	       struct err *err)
{
	struct trace *t = mem_zalloc(1, sizeof(*t));
	uint64_t earlier_bytes;
	int r;

	t->loop = loop;
	for (unsigned i = 0; i < 2; i++)
		buf_init(&t->blocks[i].bytes, TRACE_HEAD_BYTES + TRACE_BLOCK_BYTES);
	r = make_file(t, path, &earlier_bytes);
	if (r == 0 && earlier_bytes >= bytes_max) {
		(void)unlink(t->path);
		r = -ENOSPC;
		err_set(err, r,
			"earlier traces have used up the size limit; hint: move or "
			"delete them");
	} else if (r == 0) {
		r = fd_write_at(t->fd, span_of(TRACE_MAGIC, TRACE_MAGIC_BYTES), 0);
		err_set_errno(err, r);
	} else {
		err_set_errno(err, r);
	}
	if (r < 0) {
		trace_close(t);
		return err_wrap(err, r, "cannot write the trace %s", path);
	}
	t->offset = TRACE_MAGIC_BYTES;
	t->offset_max = bytes_max - earlier_bytes;
	start_block(t);
	*out = t;
	return 0;
}

/* --- Blocks. */

/* Fill in the current block's header and assign its file offset. */
static struct trace_block *seal(struct trace *t)
{
	struct trace_block *block = &t->blocks[t->filling];
	struct span body = span_from(buf_span(&block->bytes), TRACE_HEAD_BYTES);
	struct wire_writer w = wire_writer(block->bytes.data, TRACE_HEAD_BYTES);

	wire_put_u32(&w, (uint32_t)body.len);
	wire_put_u32(&w, crc32c(0, body));
	wire_put_u32(&w, crc32c(0, span_of(block->bytes.data, TRACE_HEAD_BYTES - 4)));
	block->offset = t->offset;
	t->offset += block->bytes.size;
	return block;
}

static int write_block(const struct trace *t, const struct trace_block *block)
{
	return fd_write_at(t->fd, buf_span(&block->bytes), block->offset);
}

static bool has_records(const struct trace *t)
{
	return t->blocks[t->filling].bytes.size > TRACE_HEAD_BYTES;
}

static void write_run(void *arg)
{
	struct trace *t = arg;

	t->write_error = write_block(t, &t->blocks[1 - t->filling]);
}

static void write_done(void *arg)
{
	struct trace *t = arg;

	t->is_writing = false;
	if (t->write_error < 0 && t->why_ended == NULL)
		t->why_ended = "write error";
}

void trace_turn(struct trace *t)
{
	uint64_t now_ms = loop_now_ms(t->loop);

	if (t->why_ended != NULL || t->is_writing || !has_records(t) ||
	    (t->blocks[t->filling].bytes.size < FULL_BYTES && now_ms < t->written_ms + WAIT_MS))
		return;
	(void)seal(t);
	t->filling = 1 - t->filling;
	start_block(t);
	t->is_writing = true;
	t->written_ms = now_ms;
	loop_work(t->loop, write_run, write_done, t);
}

/*
 * Write the block synchronously if another event might not fit. This happens before the loop runs,
 * or if the thread pool is slow.
 */
static void make_room(struct trace *t)
{
	if (t->blocks[t->filling].bytes.size + EVENT_BYTES <= TRACE_BLOCK_BYTES)
		return;
	if (write_block(t, seal(t)) < 0)
		t->why_ended = "write error";
	start_block(t);
}

/* --- Records. */

static struct wire_writer begin(struct trace *t, enum trace_record type)
{
	struct wire_writer w = wire_buf(&t->blocks[t->filling].bytes);

	wire_put_u8(&w, (uint8_t)type);
	return w;
}

static void end(struct wire_writer *w)
{
	int r = wire_end(w);

	assert(r == 0); /* guaranteed by make_room */
}

void trace_boot(struct trace *t, const struct trace_boot *boot)
{
	struct wire_writer w = begin(t, TRACE_BOOT);

	trace_put_boot(&w, boot);
	end(&w);
}

void trace_event(struct trace *t, const struct core_event *event)
{
	struct buf *b = &t->blocks[t->filling].bytes;
	struct wire_writer w;
	size_t before;

	if (t->why_ended == NULL)
		make_room(t);
	if (t->why_ended != NULL)
		return;
	before = b->size;
	w = begin(t, TRACE_EVENT);
	trace_put_event(&w, event);
	end(&w);
	if (t->offset + b->size + EFFECTS_BYTES <= t->offset_max)
		return;
	b->size = before;
	trace_save(t);
	t->why_ended = "size limit reached";
}

void trace_effects(struct trace *t, const struct core_out *out, uint64_t deadline_ms)
{
	struct wire_writer w;

	if (t->why_ended != NULL)
		return;
	w = begin(t, TRACE_EFFECTS);
	wire_put_u64(&w, trace_digest(out, deadline_ms));
	end(&w);
}

/* --- Ending the trace. */

void trace_save(void *trace)
{
	struct trace *t = trace;

	if (t == NULL || t->why_ended != NULL)
		return;
	t->why_ended = "member is stopping";
	/* The thread pool may never finish its write, so repeat it here. */
	if (t->is_writing && write_block(t, &t->blocks[1 - t->filling]) < 0)
		return;
	if (has_records(t))
		(void)write_block(t, seal(t)); /* too late to report an error */
}

void trace_close(struct trace *t)
{
	if (t == NULL)
		return;
	if (t->offset > 0)
		trace_save(t);
	(void)fd_close(t->fd); /* traces are best effort */
	for (unsigned i = 0; i < 2; i++)
		buf_release(&t->blocks[i].bytes);
	mem_free(t);
}

const char *trace_path(const struct trace *t)
{
	return t->path;
}

const char *trace_ended(const struct trace *t)
{
	return t->why_ended;
}
