/*
 * Reads a trace and acts as the core's host. Like any host, it must keep payloads valid for as long
 * as core.h requires: an event's until its step is complete, and a record's until it is superseded.
 */
#include "trace/replay.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/assert.h"
#include "base/buf.h"
#include "base/mem.h"
#include "codec/crc/crc.h"
#include "core/cluster/blob.h"
#include "os/fd.h"

#include "base/banned.h"

struct replay {
	int fd;
	uint64_t offset;
	bool is_damaged;
	struct buf block;
	struct wire records; /* the unread part of the block */
	struct trace_boot boot;
	const struct core_ops *ops;
	void *core;
	struct core_out out;
	uint8_t *zeros; /* stands in for the payloads */
	struct core_entry *kept; /* persisted entries, by index modulo twice the window */
	/* A step may span several events. The first is kept until the step is complete. */
	struct trace_event first, more;
	struct trace_event *event;
};

/* --- Reading. */

static int damaged(struct replay *r, struct err *err)
{
	r->is_damaged = true;
	return err_set(err, -EBADMSG, "corrupt at byte %llu", (unsigned long long)r->offset);
}

/* Read and verify the next block. Return 1, 0 at the end of the file, or a negative errno. */
static int read_block(struct replay *r, struct err *err)
{
	uint8_t head[TRACE_HEAD_BYTES];
	struct wire w = wire_reader(span_of(head, sizeof(head)));
	uint32_t size, sum;
	int64_t got;
	char *room;

	if (r->is_damaged)
		return damaged(r, err);
	got = fd_read_full(r->fd, head, sizeof(head));
	if (got < 0)
		return err_set_errno(err, (int)got);
	if (got < TRACE_HEAD_BYTES)
		return 0;
	size = wire_u32(&w);
	sum = wire_u32(&w);
	if (wire_u32(&w) != crc32c(0, span_of(head, TRACE_HEAD_BYTES - 4)) || size == 0 ||
	    size > TRACE_BLOCK_BYTES)
		return damaged(r, err);
	buf_reset(&r->block);
	room = buf_room(&r->block, size);
	assert(room != NULL);
	got = fd_read_full(r->fd, room, size);
	if (got < 0)
		return err_set_errno(err, (int)got);
	if (got < size)
		return 0;
	if (crc32c(0, span_of(room, size)) != sum)
		return damaged(r, err);
	r->records = wire_reader(span_of(room, size));
	r->offset += TRACE_HEAD_BYTES + size;
	return 1;
}

/* Read the type of the next record. Return 0 at the end of the file, or a negative errno. */
static int next_record(struct replay *r, struct err *err)
{
	int found = r->records.left > 0 || wire_error(&r->records) < 0 ? 1 : read_block(r, err);

	return found <= 0 ? found : wire_u8(&r->records);
}

/* --- Opening and closing. */

static int make_core(struct replay *r, struct err *err)
{
	const struct trace_boot *boot = &r->boot;
	size_t size = 0;

	for (size_t i = 0; core_protocols[i] != NULL; i++)
		if (strcmp(core_protocols[i]->name, boot->protocol) == 0)
			r->ops = core_protocols[i];
	if (r->ops != NULL)
		size = r->ops->size(&boot->config);
	if (size == 0)
		return err_set(err, -ENOTSUP,
			       "protocol %s is not in this build or does not support the "
			       "recorded configuration",
			       boot->protocol);
	r->core = mem_zalloc(1, size);
	r->ops->init(r->core, &boot->config);
	r->kept = mem_zalloc((size_t)2 * boot->config.window, sizeof(*r->kept));
	r->zeros = mem_zalloc(1, TRACE_PAYLOAD_BYTES);
	return 0;
}

static int read_boot(struct replay *r, struct err *err)
{
	char magic[TRACE_MAGIC_BYTES];
	int64_t got = fd_read_full(r->fd, magic, sizeof(magic));
	int type;

	if (got < 0)
		return err_set_errno(err, (int)got);
	if (got < TRACE_MAGIC_BYTES || memcmp(magic, TRACE_MAGIC, sizeof(magic)) != 0)
		return err_set(err, -EBADMSG, "not a trace file, or an unsupported version");
	r->offset = TRACE_MAGIC_BYTES;
	type = next_record(r, err);
	if (type < 0)
		return type;
	if (type == TRACE_BOOT)
		trace_get_boot(&r->records, &r->boot);
	if (type != TRACE_BOOT || wire_error(&r->records) < 0)
		return err_set(err, -EBADMSG, "the boot record is missing");
	return 0;
}

int replay_open(struct replay **out, const char *path, struct err *err)
{
	struct replay *r = mem_zalloc(1, sizeof(*r));
	int error;

	buf_init(&r->block, TRACE_BLOCK_BYTES);
	r->fd = fd_open(path, O_RDONLY, 0);
	error = r->fd < 0 ? err_set_errno(err, r->fd) : read_boot(r, err);
	if (error == 0)
		error = make_core(r, err);
	if (error < 0) {
		replay_close(r);
		return err_wrap(err, error, "%s", path);
	}
	*out = r;
	return 0;
}

void replay_close(struct replay *r)
{
	if (r == NULL)
		return;
	(void)fd_close(r->fd); /* read only */
	trace_event_release(&r->first);
	trace_event_release(&r->more);
	for (size_t i = 0; r->kept != NULL && i < (size_t)2 * r->boot.config.window; i++)
		blob_unref(r->kept[i].blob);
	buf_release(&r->block);
	mem_free(r->core);
	mem_free(r->kept);
	mem_free(r->zeros);
	mem_free(r);
}

const struct trace_boot *replay_boot(const struct replay *r)
{
	return &r->boot;
}

const struct core_ops *replay_ops(const struct replay *r)
{
	return r->ops;
}

/* --- Events. */

int replay_next(struct replay *r, const struct core_event **out, struct err *err)
{
	int type = next_record(r, err);

	if (type <= 0)
		return type;
	trace_event_release(&r->more);
	if (!r->out.more)
		trace_event_release(&r->first);
	r->event = r->out.more ? &r->more : &r->first;
	if (type == TRACE_EVENT)
		trace_get_event(&r->records, r->zeros, r->event);
	if (type != TRACE_EVENT || wire_error(&r->records) < 0)
		return damaged(r, err);
	*out = &r->event->event;
	return 1;
}

static void keep(struct replay *r, const struct core_entry *entry)
{
	struct core_entry *held = &r->kept[entry->index % (2 * r->boot.config.window)];

	if (entry->blob == NULL && held->index == entry->index && held->epoch == entry->epoch)
		return;
	(void)blob_ref(entry->blob);
	blob_unref(held->blob);
	*held = *entry;
}

static void keep_records(struct replay *r)
{
	const struct core_event *event = &r->event->event;

	if (event->type == CORE_REPLAY && event->record->type == CORE_RECORD_ENTRY)
		keep(r, &event->record->entry);
	for (uint32_t i = 0; i < r->out.count; i++)
		if (r->out.effects[i].type == CORE_PERSIST)
			for (uint32_t j = 0; j < r->out.effects[i].entry_count; j++)
				keep(r, &r->out.effects[i].entries[j]);
}

enum replay_verdict replay_step(struct replay *r)
{
	uint64_t digest;

	r->ops->step(r->core, &r->event->event, &r->out);
	digest = trace_digest(&r->out, r->ops->deadline(r->core));
	keep_records(r);
	if (r->records.left == 0)
		return REPLAY_UNRECORDED;
	if (wire_u8(&r->records) != TRACE_EFFECTS)
		wire_fail(&r->records); /* makes the next replay_next fail */
	return wire_u64(&r->records) == digest ? REPLAY_SAME : REPLAY_DIFFERS;
}

const struct core_out *replay_out(const struct replay *r)
{
	return &r->out;
}
