/*
 * Where things are among the rows. Entries are added behind all others, so that the pages of the
 * file fill one after the other.
 *
 *	INT64_MIN + index	a snapshot
 *	-id			a deadline
 *	0			the head
 *	index			an entry
 */
#include "storage/shared_log.h"

#include <errno.h>
#include <string.h>

#include "base/assert.h"
#include "base/limit.h"
#include "base/mem.h"
#include "codec/wire.h"
#include "os/fd.h"
#include "os/file.h"

#include "base/banned.h"

enum {
	DEADLINE_BYTES = 3 * sizeof(uint64_t) + 1,
	HEAD_BYTES = 3 * sizeof(uint64_t) + SHARED_LOG_BOOT_BYTES
};

/* --- Entries. */

struct read_context {
	shared_log_fn *each;
	void *arg;
};

static void read_entry(void *arg, int64_t id, struct span bytes)
{
	const struct read_context *r = arg;

	r->each(r->arg, (uint64_t)id, bytes);
}

int shared_log_read(struct rows *log, uint64_t from, shared_log_fn *each, void *arg,
		    struct err *err)
{
	struct read_context reading = { each, arg };

	assert(from > 0);
	return rows_read(log, (int64_t)from, INT64_MAX, read_entry, &reading, err);
}

int shared_log_append(struct rows *log, uint64_t index, struct span entry, struct err *err)
{
	assert(index > 0 && index <= SHARED_LOG_ID_MAX);
	return rows_put(log, (int64_t)index, entry, err);
}

/* --- The head. */

struct head_found {
	struct shared_log_head head;
	bool is_damaged;
};

static void read_head(void *arg, int64_t id, struct span bytes)
{
	struct wire w = wire_reader(bytes);
	struct head_found *found = arg;
	struct shared_log_head *head = &found->head;
	struct span boot;

	(void)id;
	head->first = wire_u64(&w);
	head->last = wire_u64(&w);
	head->reserved = wire_u64(&w);
	boot = wire_raw(&w, sizeof(head->boot));
	found->is_damaged = wire_done(&w) < 0 || head->first > head->last ||
			    head->last > SHARED_LOG_ID_MAX || head->reserved > SHARED_LOG_ID_MAX;
	if (!found->is_damaged)
		memcpy(head->boot, boot.data, sizeof(head->boot));
}

int shared_log_head(struct rows *log, struct shared_log_head *out, struct err *err)
{
	struct head_found found = { .is_damaged = false };
	int r = rows_read(log, 0, 0, read_head, &found, err);

	*out = found.head;
	return r == 0 && found.is_damaged ? err_set(err, -EBADMSG, "the log header is malformed")
					  : r;
}

static int write_head(struct rows *log, const struct shared_log_head *head, struct err *err)
{
	char room[HEAD_BYTES];
	struct wire_writer w = wire_writer(room, sizeof(room));

	wire_put_u64(&w, head->first);
	wire_put_u64(&w, head->last);
	wire_put_u64(&w, head->reserved);
	wire_put_raw(&w, span_of(head->boot, sizeof(head->boot)));
	return rows_put(log, 0, span_of(room, w.used), err);
}

static int read_boot(char out[SHARED_LOG_BOOT_BYTES], struct err *err)
{
	struct buf boot = BUF_INIT(LIMIT_NAME_BYTES);
	int r = file_read("/proc/sys/kernel/random/boot_id", &boot, err);

	memset(out, 0, SHARED_LOG_BOOT_BYTES);
	if (r == 0)
		memcpy(out, boot.data,
		       boot.size < SHARED_LOG_BOOT_BYTES ? boot.size : SHARED_LOG_BOOT_BYTES);
	buf_release(&boot);
	return r != -ENOENT ? r
			    : err_set(err, r,
				      "cannot detect reboots: /proc is not mounted; hint: "
				      "mount /proc");
}

int shared_log_is_current_boot(const struct shared_log_head *head, struct err *err)
{
	char boot[SHARED_LOG_BOOT_BYTES];
	int r = read_boot(boot, err);

	return r < 0 ? r : memcmp(boot, head->boot, sizeof(boot)) == 0;
}

int shared_log_reserve(struct rows *log, struct shared_log_head *head, uint64_t number,
		       struct err *err)
{
	int r = read_boot(head->boot, err);

	head->reserved = number;
	return r < 0 ? r : write_head(log, head, err);
}

/* --- Snapshots. */

static int64_t snapshot_id(uint64_t index)
{
	return INT64_MIN + (int64_t)index;
}

int shared_log_save(struct rows *log, struct shared_log_head *head, uint64_t index,
		    struct span snapshot, bool is_first, struct err *err)
{
	int r = rows_delete(log, snapshot_id(is_first ? 0 : head->first + 1),
			    snapshot_id(SHARED_LOG_ID_MAX), err);

	if (r == 0)
		r = rows_put(log, snapshot_id(index), snapshot, err);
	if (r == 0 && is_first)
		r = rows_delete(log, 1, (int64_t)index, err);
	head->first = is_first ? index : head->first;
	head->last = index;
	return r < 0 ? r : write_head(log, head, err);
}

int shared_log_truncate(struct rows *log, uint64_t index, struct err *err)
{
	int r = rows_delete(log, (int64_t)index + 1, INT64_MAX, err);

	return r < 0 ? r : rows_delete(log, -(int64_t)SHARED_LOG_ID_MAX, -1, err);
}

int shared_log_load(struct rows *log, uint64_t index, struct buf *out, struct err *err)
{
	return rows_get(log, snapshot_id(index), out, err);
}

/* --- Deadlines. */

static int64_t deadline_id(uint64_t id)
{
	assert(id > 0 && id <= SHARED_LOG_ID_MAX);
	return -(int64_t)id;
}

int shared_log_deadline_set(struct rows *log, const struct shared_log_deadline *deadline,
			    struct err *err)
{
	char room[DEADLINE_BYTES];
	struct wire_writer w = wire_writer(room, sizeof(room));

	wire_put_u64(&w, deadline->at_ms);
	wire_put_u64(&w, deadline->span_ms);
	wire_put_bool(&w, deadline->is_ephemeral);
	wire_put_u64(&w, deadline->liveness);
	return rows_put(log, deadline_id(deadline->id), span_of(room, w.used), err);
}

/* One that is cut short has no id. */
static struct shared_log_deadline read_deadline(int64_t id, struct span bytes)
{
	struct wire w = wire_reader(bytes);
	struct shared_log_deadline d = { .id = 0 };

	d.at_ms = wire_u64(&w);
	d.span_ms = wire_u64(&w);
	d.is_ephemeral = wire_bool(&w);
	d.liveness = wire_u64(&w);
	if (wire_error(&w) == 0)
		d.id = (uint64_t)-id;
	return d;
}

static void copy_deadline(void *arg, int64_t id, struct span bytes)
{
	*(struct shared_log_deadline *)arg = read_deadline(id, bytes);
}

int shared_log_deadline_move(struct rows *log, uint64_t id, uint64_t at_ms, struct err *err)
{
	struct shared_log_deadline d = { .id = 0 };
	int r = rows_read(log, deadline_id(id), deadline_id(id), copy_deadline, &d, err);

	d.at_ms = at_ms;
	return r < 0 || d.id == 0 ? r : shared_log_deadline_set(log, &d, err);
}

int shared_log_deadline_drop(struct rows *log, uint64_t id, struct err *err)
{
	return rows_delete(log, deadline_id(id), deadline_id(id), err);
}

struct deadline_scan {
	const struct shared_log_search *search;
	uint64_t first_ms;
	struct shared_log_due *due;
};

static void scan_deadline(void *arg, int64_t id, struct span bytes)
{
	struct shared_log_deadline d = read_deadline(id, bytes);
	struct deadline_scan *f = arg;
	const struct shared_log_search *s = f->search;

	if (d.id == 0)
		return;
	f->due->count += s->is_lease(s->arg, d.id);
	if (d.at_ms > s->now_ms && d.at_ms < f->due->next_ms)
		f->due->next_ms = d.at_ms;
	if (f->due->id != 0 && f->first_ms <= d.at_ms)
		return;
	if (d.at_ms <= s->now_ms || (s->liveness != NULL && d.liveness != 0 &&
				     liveness_lock_is_free(s->liveness, d.liveness, d.id))) {
		f->due->id = d.id;
		f->first_ms = d.at_ms;
	}
}

int shared_log_find_expired(struct rows *log, const struct shared_log_search *search,
			    struct shared_log_due *out, struct err *err)
{
	struct deadline_scan found = { .search = search, .due = out };

	*out = (struct shared_log_due){ .next_ms = UINT64_MAX };
	return rows_read(log, deadline_id(SHARED_LOG_ID_MAX), -1, scan_deadline, &found, err);
}

struct restart {
	struct shared_log_deadline *items;
	size_t count, cap;
};

static void keep_deadline(void *arg, int64_t id, struct span bytes)
{
	struct restart *r = arg;

	r->items = mem_room(r->items, r->count, &r->cap, sizeof(r->items[0]));
	r->items[r->count] = read_deadline(id, bytes);
	r->count += r->items[r->count].id != 0;
}

int shared_log_deadlines_restart(struct rows *log, uint64_t now_ms, struct err *err)
{
	struct restart all = { 0 };
	int r = rows_read(log, deadline_id(SHARED_LOG_ID_MAX), -1, keep_deadline, &all, err);

	for (size_t i = 0; i < all.count && r == 0; i++) {
		all.items[i].at_ms = all.items[i].is_ephemeral ? 0 : now_ms + all.items[i].span_ms;
		r = shared_log_deadline_set(log, &all.items[i], err);
	}
	mem_free(all.items);
	return r;
}
