/*
 * Writes on their way: encoded into the open batch, sealed with it, and sent to the core or to the
 * leader; sent again when the leader changes or is silent. The batch has a number by which it is
 * applied only once, so sending it again is always safe.
 */
#include "base/assert.h"
#include "base/mem.h"
#include "codec/wire_buf.h"
#include "core/cluster/batch.h"
#include "core/kv/limit.h"
#include "os/clock.h"
#include "replica/state.h"

#include "base/banned.h"

enum {
	SLACK_MS = 2 * REPLICA_CHECK_MS /* a batch that nobody has seen is given up as a whole */
};

static void seal(struct replica *r)
{
	const uint64_t applied = r->state.applied;
	struct cluster_batch head = { .origin = r->config.boot, .number = r->next_batch++ };
	struct replica_batch *batch = mem_zalloc(1, sizeof(*batch));
	uint8_t bytes[CLUSTER_BATCH_HEAD_BYTES];

	if (r->hashes[applied % REPLICA_HASHES].index == applied) {
		head.check_index = applied;
		head.check_hash = r->hashes[applied % REPLICA_HASHES].hash;
	}
	cluster_batch_encode(&head, bytes);
	r->sealed_ms = loop_now_ms(r->config.loop);
	batch->number = head.number;
	batch->blob = blob_new(span_of(bytes, sizeof(bytes)), buf_span(&r->items));
	batch->waiters = r->opening;
	r->opening = (struct replica_waiters){ 0 };
	r->waiting_bytes += batch->blob->size;
	buf_reset(&r->items);
	*r->batches_end = batch;
	r->batches_end = &batch->next;
}

/* --- new writes */

static bool grows(const struct kv_entry *entry)
{
	if (entry->type == KV_ENTRY_LEASE_GRANT)
		return true;
	for (size_t i = 0; entry->type == KV_ENTRY_WRITE && i < entry->program.op_count; i++)
		if (entry->program.ops[i].type == KV_OP_PUT)
			return true;
	return false;
}

/* What can be said at once; REPLICA_DONE: nothing. */
static enum replica_result check_room(const struct replica *r, const struct kv_entry *entry)
{
	if (r->has_failed || replica_is_cut_off(r))
		return REPLICA_NO_LEADER;
	if (entry != NULL && r->state.alarms[REPLICA_ALARM_NO_SPACE - 1][0] != 0 && grows(entry))
		return REPLICA_NO_SPACE;
	if (r->waiting + r->opening.count >= REPLICA_WAITING_MAX ||
	    r->waiting_bytes + r->items.size >= REPLICA_WAITING_BYTES)
		return REPLICA_BUSY;
	return REPLICA_DONE;
}

/* Adds an item, whose bytes `put` appends; false where it is too large, and nothing is added. */
static bool add_item(struct replica *r, enum cluster_item_type type, const struct kv_entry *entry,
		     struct span bytes)
{
	size_t before = r->items.size, size;
	struct wire_writer w = wire_buf(&r->items);

	wire_put_u8(&w, (uint8_t)type);
	wire_put_u32(&w, 0); /* the size, once it is known */
	if (entry != NULL)
		kv_entry_encode(entry, &w);
	wire_put_raw(&w, bytes);
	if (wire_end(&w) < 0 || r->items.size - before > LIMIT_KV_ENTRY_BYTES) {
		struct span kept = span_of(r->items.data, before);

		buf_reset(&r->items); /* the bytes stay where they are */
		buf_add(&r->items, kept);
		return false;
	}
	size = r->items.size - before - CLUSTER_ITEM_HEAD_BYTES;
	w = wire_writer(r->items.data + before + 1, sizeof(uint32_t));
	wire_put_u32(&w, (uint32_t)size);
	return true;
}

void replica_write(struct replica *r, const struct kv_entry *entry, uint64_t timeout_ms,
		   replica_done_fn *done, void *arg)
{
	enum replica_result result = check_room(r, entry);
	struct kv_entry timed = *entry;

	if (result != REPLICA_DONE) {
		done(arg, result, NULL);
		return;
	}
	if (r->items.size >= REPLICA_BATCH_BYTES)
		seal(r);
	timed.time_ms = clock_wall_ms();
	if (add_item(r, CLUSTER_ITEM_STORE, &timed, span_of(NULL, 0)))
		replica_wait(&r->opening, done, arg, loop_now_ms(r->config.loop) + timeout_ms);
	else
		done(arg, REPLICA_TOO_LARGE, NULL);
}

void replica_set_alarm(struct replica *r, enum replica_alarm alarm, uint64_t member, bool is_on,
		       uint64_t timeout_ms, replica_done_fn *done, void *arg)
{
	enum replica_result result = check_room(r, NULL);
	uint8_t bytes[10];
	struct wire_writer w = wire_writer(bytes, sizeof(bytes));
	bool has_room;

	if (result != REPLICA_DONE) {
		done(arg, result, NULL);
		return;
	}
	wire_put_u8(&w, (uint8_t)alarm);
	wire_put_u64(&w, member);
	wire_put_bool(&w, is_on);
	has_room = add_item(r, CLUSTER_ITEM_ALARM, NULL, span_of(bytes, w.used));
	assert(has_room);
	replica_wait(&r->opening, done, arg, loop_now_ms(r->config.loop) + timeout_ms);
}

/* --- giving them on */

/* False where there is no room now. */
static bool propose(struct replica *r, uint64_t cookie, const struct core_blob *blob)
{
	r->was_refused = false;
	replica_step(r, (struct core_event){ .type = CORE_PROPOSE,
					     .cookie = cookie,
					     .kind = CORE_DATA,
					     .blob = blob });
	return !r->was_refused;
}

void replica_add_foreign(struct replica *r, struct span payload)
{
	struct cluster_batch head;
	struct replica_foreign *f;
	struct wire items;

	/* Who does not lead lets it go: its owner gives it again. */
	if (!r->is_leader || r->foreign_count >= REPLICA_FOREIGN_MAX ||
	    !cluster_batch_decode(payload, &head, &items))
		return;
	f = mem_zalloc(1, sizeof(*f));
	f->blob = blob_new(payload, span_of(NULL, 0));
	*r->foreign_end = f;
	r->foreign_end = &f->next;
	r->foreign_count++;
}

static void submit_foreign(struct replica *r)
{
	while (r->foreign != NULL) {
		struct replica_foreign *f = r->foreign;

		if (r->is_leader && !propose(r, REPLICA_COOKIE_FOREIGN, f->blob) && r->is_leader)
			return;
		r->foreign = f->next;
		if (r->foreign == NULL)
			r->foreign_end = &r->foreign;
		r->foreign_count--;
		blob_drop(f->blob);
		mem_free(f);
	}
}

/* Gives a batch to who leads; false where that cannot be now. */
static bool submit(struct replica *r, struct replica_batch *batch)
{
	uint64_t session = r->is_leader ? 0 : replica_session(r, r->leader);

	if (!r->is_leader && session == 0)
		return false;
	batch->is_submitted = batch->was_submitted = true;
	batch->submitted_ms = loop_now_ms(r->config.loop);
	if (r->is_leader)
		return propose(r, batch->number << 2 | REPLICA_COOKIE_BATCH, batch->blob);
	replica_send(r, r->leader, session, REPLICA_FRAME_BATCH, NULL, 0, blob_span(batch->blob));
	return true;
}

/*
 * The leader may have had no room for a batch. Another copy is the last thing that a slow link
 * needs, so it gets the time that the first one takes, there and on to the others.
 */
static bool is_overdue(const struct replica_batch *b, uint64_t now_ms)
{
	uint64_t wait_ms = REPLICA_RESEND_MS + 2 * b->blob->size / REPLICA_SLOW_BYTES;

	return now_ms - b->submitted_ms >= wait_ms << (b->resends < 8 ? b->resends : 8);
}

/*
 * When the open batch may leave. Clients who are answered together write again together: with one
 * message and one sync for all of them there is less to do, and they wait less than in groups that
 * take turns. So what comes while writes are on their way waits for their end, and then for as many
 * as there were; but neither for long.
 */
uint64_t replica_seal_ms(const struct replica *r)
{
	uint32_t out = 0;

	if (r->opening.count == 0)
		return UINT64_MAX;
	for (const struct replica_batch *b = r->batches; b != NULL; b = b->next)
		out++;
	/* Far members have many on their way, which leave the further apart the more there are. */
	if (out > 0)
		return r->sealed_ms + REPLICA_APART_MS * (1 + out / REPLICA_BATCHES_OUT);
	return r->opening.count < r->recent_writes - r->recent_writes / 8
		       ? r->applied_ms + REPLICA_GATHER_MS
		       : 0;
}

void replica_submit_writes(struct replica *r)
{
	uint64_t now_ms = loop_now_ms(r->config.loop), oldest = r->next_batch;

	submit_foreign(r);
	if (r->batches != NULL)
		oldest = r->batches->number;
	if (replica_seal_ms(r) <= now_ms)
		seal(r);
	r->waiting = 0;
	for (struct replica_batch *b = r->batches; b != NULL; b = b->next)
		r->waiting += b->waiters.left;
	for (struct replica_batch *b = r->batches; b != NULL; b = b->next) {
		if (b->number >= oldest + CLUSTER_ORIGIN_WINDOW)
			break; /* the stamps of the older ones would be forgotten */
		if (b->is_submitted && (r->is_leader || !is_overdue(b, now_ms)))
			continue;
		b->resends = b->is_submitted ? b->resends + 1 : 0;
		/* Nobody has seen it yet, so that it can still be called off. */
		if (!b->was_submitted && replica_may_lag(r))
			break;
		if (!submit(r, b))
			break;
	}
}

void replica_on_refused(struct replica *r, uint64_t cookie)
{
	r->was_refused = true;
	switch ((enum replica_cookie)(cookie & 3)) {
	case REPLICA_COOKIE_BATCH:
		for (struct replica_batch *b = r->batches; b != NULL; b = b->next)
			if (b->number == cookie >> 2)
				b->is_submitted = false;
		break;
	case REPLICA_COOKIE_FOREIGN:
		break;
	case REPLICA_COOKIE_READ:
	case REPLICA_COOKIE_QUESTION:
		replica_read_refused(r, cookie);
		break;
	}
}

void replica_resubmit_writes(struct replica *r)
{
	for (struct replica_batch *b = r->batches; b != NULL; b = b->next)
		b->is_submitted = false;
	replica_reask(r);
	replica_ask_lag(r);
}

/* --- their end */

void replica_batch_free(struct replica_batch *batch)
{
	if (batch == NULL)
		return;
	blob_drop(batch->blob);
	mem_free(batch->waiters.all);
	mem_free(batch);
}

struct replica_batch *replica_batch_remove(struct replica *r, uint64_t number)
{
	for (struct replica_batch **at = &r->batches; *at != NULL; at = &(*at)->next) {
		struct replica_batch *batch = *at;

		if (batch->number != number)
			continue;
		*at = batch->next;
		if (batch->next == NULL)
			r->batches_end = at;
		r->waiting_bytes -= batch->blob->size;
		return batch;
	}
	return NULL;
}

/* A batch that nobody has seen can be called off, if all of it is late or nobody will. */
static void expire_unseen(const struct replica *r, struct replica_batch *b, uint64_t now_ms)
{
	uint64_t last_ms = 0;

	for (uint32_t i = 0; i < b->waiters.count; i++)
		if (b->waiters.all[i].done != NULL && b->waiters.all[i].deadline_ms > last_ms)
			last_ms = b->waiters.all[i].deadline_ms;
	if (last_ms <= now_ms || replica_is_cut_off(r))
		replica_answer_all(&b->waiters, REPLICA_NO_LEADER);
	else if (now_ms > SLACK_MS)
		replica_answer_late(&b->waiters, now_ms - SLACK_MS, REPLICA_UNKNOWN);
}

void replica_expire_writes(struct replica *r)
{
	uint64_t now_ms = loop_now_ms(r->config.loop);
	struct replica_batch *next;

	/* Without a leader nothing else seals: writes that came together fail together. */
	if (r->opening.count > 0)
		seal(r);
	for (struct replica_batch *b = r->batches; b != NULL; b = next) {
		if (b->was_submitted)
			replica_answer_late(&b->waiters, now_ms, REPLICA_UNKNOWN);
		else
			expire_unseen(r, b, now_ms);
		next = b->next;
		if (b->waiters.left == 0)
			replica_batch_free(replica_batch_remove(r, b->number));
	}
}

void replica_drop_applied(struct replica *r)
{
	struct replica_batch *next;

	for (struct replica_batch *b = r->batches; b != NULL; b = next) {
		next = b->next;
		if (!cluster_origins_have(&r->state.origins, r->config.boot, b->number))
			continue;
		/* It happened, but what it answered is lost. */
		(void)replica_batch_remove(r, b->number);
		replica_answer_all(&b->waiters, REPLICA_UNKNOWN);
		replica_batch_free(b);
	}
}

void replica_cancel(struct replica *r, const void *arg)
{
	replica_forget_change(r, arg);
	replica_forget(&r->opening, arg);
	replica_forget(&r->asking, arg);
	for (struct replica_batch *b = r->batches; b != NULL; b = b->next)
		replica_forget(&b->waiters, arg);
	for (struct replica_round *round = r->rounds; round != NULL; round = round->next)
		replica_forget(&round->waiters, arg);
}

void replica_release_writes(struct replica *r)
{
	replica_answer_all(&r->opening, REPLICA_UNKNOWN);
	while (r->batches != NULL) {
		replica_answer_all(&r->batches->waiters, REPLICA_UNKNOWN);
		replica_batch_free(replica_batch_remove(r, r->batches->number));
	}
	r->is_leader = false;
	submit_foreign(r); /* lets them go */
	mem_free(r->opening.all);
	buf_release(&r->items);
}
