/*
 * An entry holds the lock when it is compatible with all entries before it. Entries are ordered by
 * creation, so once that is true it stays true, and clients need not communicate with each other.
 * The deciding read also returns the client's own entry, so a waiter whose lease has expired cannot
 * take the lock.
 */
#include "client/recipes/lock.h"

#include <inttypes.h>
#include <poll.h>

#include "base/assert.h"
#include "base/limit.h"
#include "base/num.h"
#include "client/backend.h"
#include "core/kv/limit.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	UNKNOWN_MAX = 5, /* consecutive lost responses */
	AGAIN_MS = 100, /* retry delay after a failure */
	/* A holder opens its watch only after this long, so short commands skip it. */
	SETTLED_MS = 1000
};

/* --- Reading the queue. */

static struct kv_op read_queue_op(const struct lock *l)
{
	bool is_exclusive = l->options.mode == LOCK_EXCLUSIVE;

	/* Newest first: this client's entry, followed by its predecessors. */
	return (struct kv_op){ .type = KV_OP_RANGE,
			       .range = { .keys = { buf_span(&l->queue), buf_span(&l->queue_end) },
					  .max_create = l->token,
					  .order = KV_SORT_DESCEND,
					  .target = KV_SORT_CREATE,
					  .is_keys_only = is_exclusive,
					  .limit = is_exclusive ? 2 : 0 } };
}

static void block_on(struct lock *l, struct span key)
{
	buf_reset(&l->blocker);
	buf_add(&l->blocker, key);
	l->needed = 1;
}

/* Set the state from this client's predecessors, and select the entry to wait for. */
static void find_blocker(struct lock *l, const struct kv_item *items, size_t count)
{
	struct lock_entry self = { .mode = l->options.mode, .slots = l->options.slots }, entry;
	struct lock_predecessors before = { { 0 } };
	size_t needed;

	buf_reset(&l->blocker);
	for (size_t i = 0; i < count; i++) {
		/* An entry whose value is missing or malformed is treated as exclusive. */
		if (!lock_entry_parse(&items[i], &entry))
			entry.mode = LOCK_EXCLUSIVE;
		before.counts[entry.mode]++;
		if (l->blocker.size == 0 &&
		    (self.mode == LOCK_EXCLUSIVE || entry.mode != LOCK_SHARED))
			block_on(l, items[i].key);
	}
	needed = lock_entry_blockers(&self, &before);
	l->state = needed == 0 ? LOCK_HELD : LOCK_WAITING;
	if (self.mode == LOCK_SLOTS) {
		/*
		 * Any deletion may free a slot, so watch the whole queue and count the deletions.
		 */
		buf_reset(&l->blocker);
		l->needed = needed;
	}
	if (l->state == LOCK_HELD && l->held_ms == 0)
		l->held_ms = clock_now_ms();
}

/* Update the state from a read of the queue. */
static void apply_range(struct lock *l, const struct kv_result *range)
{
	const struct kv_item *items = &l->reply.items[range->first_item];

	l->revision = l->reply.revision;
	if (range->item_count == 0 || !span_equal(items[0].key, buf_span(&l->key))) {
		l->state = LOCK_ENDED;
		return;
	}
	l->token = items[0].create_revision;
	find_blocker(l, items + 1, range->item_count - 1);
	/* Only a break request modifies a holder's key, and no watch may have reported it yet. */
	if (l->state == LOCK_HELD && !l->options.is_election && items[0].mod_revision > l->token)
		l->state = LOCK_RELEASE_REQUESTED;
}

static enum store_result read_queue(struct lock *l, struct err *err)
{
	enum store_result result = store_run_op(l->store, read_queue_op(l), &l->reply, err);

	if (result == STORE_DONE)
		apply_range(l, &l->reply.results[0]);
	return result;
}

/* --- Entering. */

static void write_value(const struct lock *l, struct buf *out)
{
	char host[LIMIT_NAME_BYTES] = "?";
	struct lock_entry entry = { .mode = l->options.mode,
				    .kind = l->options.kind,
				    .slots = l->options.slots,
				    .pid = (uint64_t)getpid(),
				    .since_s = clock_wall_ms() / 1000,
				    .command = span_str(l->options.command) };

	if (l->options.is_election) {
		buf_add(out, l->options.value);
		return;
	}
	(void)gethostname(host, sizeof(host) - 1); /* a longer name is truncated */
	entry.host = span_str(host);
	lock_entry_write(&entry, out);
}

/*
 * Create this client's entry if it does not exist, and read the queue. If the response is lost, the
 * retry finds the entry and a separate read follows. An exclusive try requires the whole queue to
 * be empty.
 */
static enum store_result enqueue(struct lock *l, struct err *err)
{
	struct kv_keys own = { .key = buf_span(&l->key) };
	struct kv_keys all = { buf_span(&l->queue), buf_span(&l->queue_end) };
	bool needs_all = l->options.is_try && l->options.mode == LOCK_EXCLUSIVE;
	struct buf value = BUF_INIT(LIMIT_RECORD_BYTES);
	struct kv_program p = { 0 };
	enum store_result result;
	unsigned unknown = 0;

	write_value(l, &value);
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN, .txn = { 1, 2, 1 } });
	kv_program_add_compare(&p, (struct kv_compare){ .keys = needs_all ? all : own,
							.target = KV_COMPARE_CREATE });
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_PUT,
					      .put = { .key = own.key,
						       .value = buf_span(&value),
						       .lease = l->lease.id } });
	kv_program_add_op(&p, read_queue_op(l));
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_RANGE, .range.keys = own });
	do
		result = store_run(l->store, &p, &l->reply, err);
	while (result == STORE_UNKNOWN && ++unknown < UNKNOWN_MAX);
	kv_program_release(&p);
	buf_release(&value);
	if (result != STORE_DONE)
		return result;
	if (l->reply.results[0].succeeded) {
		apply_range(l, &l->reply.results[2]);
		return STORE_DONE;
	}
	l->state = LOCK_BUSY;
	if (l->reply.results[1].item_count == 0)
		return STORE_DONE;
	l->token = l->reply.items[l->reply.results[1].first_item].create_revision;
	return read_queue(l, err);
}

enum store_result lock_enter(struct lock *l, struct store *s, const struct lock_options *options,
			     struct err *err)
{
	enum store_result result;

	assert(lock_name_is_valid(options->name));
	*l = (struct lock){ .store = s, .options = *options };
	buf_init(&l->queue, LIMIT_KV_KEY_BYTES);
	buf_init(&l->queue_end, LIMIT_KV_KEY_BYTES);
	buf_init(&l->key, LIMIT_KV_KEY_BYTES);
	buf_init(&l->blocker, LIMIT_KV_KEY_BYTES);
	kv_reply_init(&l->reply);
	if (options->is_election)
		buf_addf(&l->queue, "%s/", options->name);
	else
		buf_addf(&l->queue, LOCK_PREFIX "%s\t", options->name);
	(void)store_prefix(buf_span(&l->queue), &l->queue_end);
	/* With a delay, the lock must stay held after this process terminates. */
	store_own_leases(s, options->delay_s > 0 || options->outlives_process ? STORE_HOST
									      : STORE_PROCESS);
	result = lease_grant(&l->lease, s, options->ttl_s + options->delay_s, err);
	store_own_leases(s, STORE_NOBODY);
	if (result == STORE_DONE) {
		lease_set_margin(&l->lease, options->delay_s);
		buf_add(&l->key, buf_span(&l->queue));
		buf_addf(&l->key, options->is_election ? "%" PRIx64 : "%016" PRIx64, l->lease.id);
		result = enqueue(l, err);
	}
	if (result != STORE_DONE || l->state == LOCK_BUSY)
		(void)lock_leave(l, NULL); /* on failure, the lease expires */
	return result;
}

/* --- Waiting. */

static void pause_for(const struct lock *l, uint64_t ms)
{
	struct pollfd wake = { .fd = l->store->wake_fd, .events = POLLIN };

	(void)poll(&wake, 1, ms > INT32_MAX ? INT32_MAX : (int)ms);
}

static void end_watch(struct lock *l)
{
	store_watch_free(l->watch);
	l->watch = NULL;
	l->is_watch_over = false;
}

/* Open a watch: a waiter watches its blocker, and a holder watches its own key. */
static enum store_result begin_watch(struct lock *l, struct err *err)
{
	struct store_watch_options options = { .from_revision = l->revision + 1 };

	options.is_delete_only = l->state == LOCK_WAITING && l->blocker.size > 0;
	if (l->state == LOCK_HELD)
		options.keys.key = buf_span(&l->key);
	else if (l->blocker.size > 0)
		options.keys.key = buf_span(&l->blocker);
	else
		options.keys = (struct kv_keys){ buf_span(&l->queue), buf_span(&l->queue_end) };
	return store_watch_open(l->store, &options, &l->watch, err);
}

/* Apply watch events, and return whether the queue must be read again. */
static bool apply_events(struct lock *l, const struct store_events *events)
{
	struct lock_entry entry;

	for (size_t i = 0; i < events->count; i++) {
		const struct kv_event *event = &events->items[i];

		if (l->state == LOCK_HELD && event->is_deletion)
			l->state = LOCK_ENDED;
		else if (l->state == LOCK_HELD && lock_entry_parse(&event->item, &entry) &&
			 entry.kind == LOCK_BROKEN)
			l->state = LOCK_RELEASE_REQUESTED;
		else if (l->state == LOCK_WAITING && event->is_deletion && l->needed > 0)
			l->needed--;
	}
	return l->state == LOCK_WAITING && l->needed == 0;
}

/* Wait on the watch once. If its revision has been compacted, read the queue instead. */
static enum store_result wait_for_event(struct lock *l, uint64_t timeout_ms, struct err *err)
{
	enum store_result result = STORE_DONE;
	struct store_events events = { 0 };

	if (l->is_watch_over)
		end_watch(l);
	if (l->watch == NULL)
		result = begin_watch(l, err);
	if (result == STORE_DONE)
		result = store_watch_next(l->watch, timeout_ms, &events, err);
	if (result == STORE_DONE && !apply_events(l, &events))
		return STORE_DONE;
	l->is_watch_over = true; /* close it later, to avoid delaying a new holder */
	return result == STORE_DONE || result == STORE_REFUSED ? read_queue(l, err) : result;
}

/* Wait in the way that the current state requires, and pause briefly after a failure. */
static enum store_result wait_for(struct lock *l, uint64_t timeout_ms, struct err *err)
{
	uint64_t held_ms = clock_now_ms() - l->held_ms;
	enum store_result result = STORE_DONE;

	if (l->state == LOCK_RELEASE_REQUESTED)
		pause_for(l, timeout_ms);
	else if (l->state == LOCK_HELD && held_ms < SETTLED_MS)
		pause_for(l, timeout_ms < SETTLED_MS - held_ms ? timeout_ms : SETTLED_MS - held_ms);
	else
		result = wait_for_event(l, timeout_ms, err);
	if (result != STORE_DONE && result != STORE_LOST)
		pause_for(l, timeout_ms < AGAIN_MS ? timeout_ms : AGAIN_MS);
	return result;
}

void lock_wait(struct lock *l, uint64_t timeout_ms, struct err *err)
{
	uint64_t before_ms = l->lease.deadline_ms;
	struct err why;
	enum store_result result = lease_renew_if_due(&l->lease, &why);
	uint64_t left_ms = lease_left_ms(&l->lease), due_ms = lease_due_ms(&l->lease) + 1;

	if (result == STORE_REFUSED || result == STORE_LOST || left_ms == 0) {
		l->state = LOCK_ENDED;
		/* After a renewal, return the new deadline first. */
	} else if (l->lease.deadline_ms == before_ms) {
		timeout_ms = timeout_ms < due_ms ? timeout_ms : due_ms;
		result = wait_for(l, timeout_ms < left_ms ? timeout_ms : left_ms, &why);
		if (result == STORE_LOST)
			l->state = LOCK_ENDED;
	}
	if (err != NULL && (result == STORE_UNAVAILABLE || result == STORE_LOST))
		*err = why;
}

/* --- Slots. */

/* Return the lowest slot number that is not among the sorted keys. */
static uint64_t free_slot(const struct kv_reply *reply, size_t prefix_size)
{
	uint64_t slot = 0, taken;

	for (size_t i = 0; i < reply->item_count; i++)
		if (num_parse(span_from(reply->items[i].key, prefix_size), 0, UINT32_MAX, &taken) ==
			    0 &&
		    taken == slot)
			slot++;
	return slot;
}

enum store_result lock_acquire_slot(struct lock *l, uint64_t *slot_out, struct err *err)
{
	struct buf prefix = BUF_INIT(LIMIT_KV_KEY_BYTES), end = BUF_INIT(LIMIT_KV_KEY_BYTES);
	struct buf key = BUF_INIT(LIMIT_KV_KEY_BYTES);
	struct kv_op list = { .type = KV_OP_RANGE };
	enum store_result result;
	struct kv_program p = { 0 };
	bool is_taken = false;

	buf_addf(&prefix, "holdfast/lock-slot/%s\t", l->options.name);
	list.range.keys = store_prefix(buf_span(&prefix), &end);
	do {
		result = store_run_op(l->store, list, &l->reply, err);
		if (result != STORE_DONE)
			break;
		*slot_out = free_slot(&l->reply, prefix.size);
		buf_reset(&key);
		buf_addf(&key, "%.*s%010" PRIu64, (int)prefix.size, prefix.data, *slot_out);
		kv_program_reset(&p);
		kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN, .txn = { 1, 1, 0 } });
		kv_program_add_compare(&p, (struct kv_compare){ .keys.key = buf_span(&key),
								.target = KV_COMPARE_CREATE });
		kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_PUT,
						      .put = { .key = buf_span(&key),
							       .value = SPAN_LITERAL("1"),
							       .lease = l->lease.id } });
		result = store_run(l->store, &p, &l->reply, err);
		is_taken = result == STORE_DONE && l->reply.results[0].succeeded;
	} while (result == STORE_DONE && !is_taken);
	kv_program_release(&p);
	buf_release(&prefix);
	buf_release(&end);
	buf_release(&key);
	return result;
}

/* --- Releasing. */

/* Move the entry to a new lease that is never renewed, then revoke the old lease. */
enum store_result lock_detach(struct lock *l, uint64_t time_s, struct err *err)
{
	struct buf value = BUF_INIT(LIMIT_RECORD_BYTES);
	struct kv_program p = { 0 };
	enum store_result result;
	uint64_t lease = 0;

	end_watch(l);
	store_wake_on(l->store, -1);
	l->options.kind = LOCK_KEPT;
	write_value(l, &value);
	result = store_lease_grant(l->store, &time_s, &lease, err);
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN, .txn = { 1, 1, 0 } });
	kv_program_add_compare(&p, (struct kv_compare){ .keys.key = buf_span(&l->key),
							.target = KV_COMPARE_CREATE,
							.number = (int64_t)l->token });
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_PUT,
					      .put = { .key = buf_span(&l->key),
						       .value = buf_span(&value),
						       .lease = lease } });
	if (result == STORE_DONE)
		result = store_run(l->store, &p, &l->reply, err);
	kv_program_release(&p);
	buf_release(&value);
	if (result == STORE_DONE && !l->reply.results[0].succeeded) {
		(void)store_lease_revoke(l->store, lease, NULL); /* no key is attached to it */
		err_set(err, 0, "the lease has expired or was revoked");
		result = STORE_REFUSED;
	}
	if (result == STORE_DONE)
		return lock_leave(l, err);
	lock_release(l);
	return result;
}

void lock_release(struct lock *l)
{
	end_watch(l);
	kv_reply_release(&l->reply);
	buf_release(&l->queue);
	buf_release(&l->queue_end);
	buf_release(&l->key);
	buf_release(&l->blocker);
}

enum store_result lock_leave(struct lock *l, struct err *err)
{
	enum store_result result = STORE_DONE;
	int wake_fd = l->store->wake_fd;

	store_wake_on(l->store, -1); /* the revocation must not be interrupted */
	if (l->lease.id != 0 && l->state != LOCK_ENDED)
		result = store_lease_revoke(l->store, l->lease.id, err);
	store_wake_on(l->store, wake_fd);
	l->lease.id = 0;
	lock_release(l);
	return result;
}
