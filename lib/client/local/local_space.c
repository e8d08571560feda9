/*
 * Deletes the history of a local: store, and gives the freed space back to the disk.
 *
 * The work is divided into short transactions. It also pauses regularly, because a writer that
 * waits for SQLite's lock only polls it, every 100 ms, and would otherwise rarely find it free.
 */
#include <errno.h>

#include "client/local/local_keys.h"
#include "client/local/local_request.h"
#include "client/local/local_store.h"
#include "os/clock.h"

#include "base/banned.h"

/* The history that one transaction deletes. On a full disk, it must fit into the spare blocks. */
static constexpr uint64_t TRIM_BYTES = 256 << 10;
static constexpr uint64_t FULL_DISK_TRIM_BYTES = 4 << 10;
static constexpr uint64_t ROOM_BYTES = 2 << 20; /* a disk without room for this is almost full */
static constexpr uint64_t LARGE_HISTORY_BYTES = 1 << 20;
static constexpr uint64_t WATCH_GRACE_MS = 2000; /* a watch polls at least once a second */
static constexpr uint64_t TURN_MS = 400;
static constexpr uint64_t TURN_PAUSE_MS = 120;
static constexpr uint64_t READER_PAUSE_MS = 20;
static constexpr uint64_t READER_WAIT_MS = 10000;

struct history_trim {
	uint64_t revision; /* discard the changes up to this one, and any that have expired */
	uint64_t bytes;
	bool has_more;
};

/* Call this before each of a long series of writes. */
static void let_others_write(struct local_store *l)
{
	if (l->turn_end_ms != 0 && clock_now_ms() < l->turn_end_ms)
		return;
	if (l->turn_end_ms != 0)
		clock_pause(TURN_PAUSE_MS);
	l->turn_end_ms = clock_now_ms() + TURN_MS;
}

static bool is_almost_full(struct local_store *l)
{
	return rows_reserve_space(l->state.rows, ROOM_BYTES, NULL) < 0;
}

static int trim_body(struct local_leases *leases, void *arg, enum kv_error *, struct err *err)
{
	struct local_head *head = &leases->state->head;
	struct history_trim *trim = arg;
	int r;

	if (trim->revision > head->compacted)
		head->compacted = trim->revision;
	if (trim->revision > head->trimmed)
		head->trimmed = trim->revision;
	r = local_keys_trim(leases->state, trim->bytes, err);
	trim->has_more = r > 0;
	return r < 0 ? r : 0;
}

enum store_result local_space_trim(struct local_store *l, uint64_t revision, struct err *err)
{
	struct history_trim trim = { .revision = revision, .has_more = true };
	struct local_request request = { .mode = ROWS_WRITE_NO_SYNC,
					 .body = trim_body,
					 .arg = &trim };
	enum store_result result = STORE_DONE;

	while (result == STORE_DONE && trim.has_more) {
		let_others_write(l);
		trim.bytes = TRIM_BYTES;
		if (is_almost_full(l)) {
			rows_make_room(l->state.rows);
			trim.bytes = FULL_DISK_TRIM_BYTES;
		}
		result = local_request_run(&l->leases, &request, err);
	}
	return result;
}

bool local_space_make_room(struct store *s)
{
	struct local_store *l = (struct local_store *)s;

	let_others_write(l);
	if (!is_almost_full(l))
		return false;
	(void)local_space_trim(l, l->state.head.revision, NULL); /* the deletion may still fit */
	rows_make_room(l->state.rows);
	return true;
}

static int shrink_file(struct local_store *l, struct err *err)
{
	uint64_t position = 0, progress_ms = clock_now_ms();

	for (;;) {
		const int r = rows_shrink(l->state.rows, &position, err);

		if (r > 0) {
			let_others_write(l);
			progress_ms = clock_now_ms();
		} else if (r == -EAGAIN && clock_now_ms() < progress_ms + READER_WAIT_MS) {
			clock_pause(READER_PAUSE_MS);
		} else {
			return r;
		}
	}
}

enum store_result local_space_shrink(struct store *s, struct err *err)
{
	struct local_store *l = (struct local_store *)s;
	uint64_t revision = 0;
	enum store_result result;

	if (is_almost_full(l)) {
		revision = l->state.head.revision;
	} else if (l->state.own_history_bytes >= LARGE_HISTORY_BYTES) {
		revision = l->state.head.revision;
		clock_pause(WATCH_GRACE_MS);
	}
	result = local_space_trim(l, revision, err);
	if (result == STORE_DONE && shrink_file(l, err) < 0)
		return STORE_UNAVAILABLE;
	return result;
}
