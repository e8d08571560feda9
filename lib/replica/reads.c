/*
 * Implements linearizable reads on a member. Reads that arrive together form a round, which asks
 * the leader once for its commit index (the read index), and completes when this member has applied
 * that index. On the leader, this file also answers those requests from the other members.
 */
#include "replica/reads.h"

#include <string.h>

#include "base/knob.h"
#include "base/mem.h"
#include "codec/wire.h"

#include "base/banned.h"

enum {
	ROUNDS_IN_FLIGHT = 2,
	REMOTE_READS_MAX = 4096,
	FIRST_READ_MS = 10000, /* the timeout of one attempt to catch up */
};

/* Local reads that share one read index request. */
struct replica_round {
	struct replica_round *next;
	uint64_t id;
	struct replica_waiters waiters;
	bool is_submitted, has_index;
	uint64_t index, submitted_ms;
	struct span leases, timers; /* owned; see replica_housekeeping_encode_timers */
};

/* Another member's read index request. */
struct replica_remote_read {
	uint64_t cookie, peer, session, id;
	struct span timers; /* owned */
};

static struct span copy_span(struct span bytes)
{
	return span_of(bytes.len == 0 ? NULL : mem_copy(bytes.data, bytes.len), bytes.len);
}

static void free_span(struct span bytes)
{
	mem_free((char *)(uintptr_t)bytes.data);
}

static void add_read(struct replica_reads *reads, bool precedes_write, uint64_t timeout_ms,
		     replica_done_fn *done, void *arg)
{
	if (reads->node->has_failed || replica_lag_is_cut_off(reads->lag)) {
		done(arg, REPLICA_NO_LEADER, NULL);
		return;
	}
	if (reads->queued.count >= KNOB(REPLICA_WAITING_MAX)) {
		done(arg, REPLICA_BUSY, NULL);
		return;
	}
	replica_waiters_add(&reads->queued, done, arg,
			    loop_now_ms(reads->node->config.loop) + timeout_ms);
	reads->queued.all[reads->queued.count - 1].precedes_write = precedes_write;
}

void replica_reads_add(struct replica_reads *reads, uint64_t timeout_ms, replica_done_fn *done,
		       void *arg)
{
	add_read(reads, /* precedes_write */ false, timeout_ms, done, arg);
}

void replica_reads_add_before_write(struct replica_reads *reads, uint64_t timeout_ms,
				    replica_done_fn *done, void *arg)
{
	add_read(reads, /* precedes_write */ true, timeout_ms, done, arg);
}

void replica_reads_add_lease(struct replica_reads *reads, uint64_t lease, uint64_t timeout_ms,
			     replica_done_fn *done, void *arg)
{
	uint8_t id[sizeof(lease)];
	struct wire_writer w = wire_writer(id, sizeof(id));

	/* queued_leases lists the leases of the queued reads. Clear it if those have all failed. */
	if (reads->queued.count == 0)
		buf_reset(&reads->queued_leases);
	wire_put_u64(&w, lease);
	buf_add(&reads->queued_leases, span_of(id, sizeof(id)));
	if (buf_error(&reads->queued_leases) < 0)
		done(arg, REPLICA_BUSY, NULL);
	else
		replica_reads_add(reads, timeout_ms, done, arg);
}

/*
 * Ask for a round's read index: the core if this member leads, and otherwise the leader. Return
 * false if there is no link to the leader, or if the core refuses.
 */
static bool request_index(struct replica_reads *reads, struct replica_round *round)
{
	uint64_t session =
		reads->node->is_leader ? 0 : replica_node_session(reads->node, reads->node->leader);

	if (!reads->node->is_leader && session == 0)
		return false;
	round->is_submitted = true;
	round->submitted_ms = loop_now_ms(reads->node->config.loop);
	if (reads->node->is_leader)
		replica_driver_step(reads->driver,
				    (struct core_event){ .type = CORE_READ,
							 .cookie = replica_cookie_make(
								 REPLICA_COOKIE_READ, round->id) });
	else
		replica_node_request_read_index(reads->node, round->id, round->leases);
	return round->is_submitted; /* a refusal by the core has cleared it again */
}

void replica_reads_submit(struct replica_reads *reads)
{
	uint64_t now_ms = loop_now_ms(reads->node->config.loop);
	struct replica_round **end = &reads->rounds;
	uint32_t in_flight = 0;

	/* This member counts as caught up once a read has completed, so start one if necessary. */
	if (!reads->has_caught_up && reads->node->leader != 0 && !replica_reads_are_pending(reads))
		replica_reads_add(reads, FIRST_READ_MS, replica_ignore_result, NULL);
	/* Find the end of the list, and count the rounds that still wait for their index. */
	for (; *end != NULL; end = &(*end)->next)
		in_flight += (*end)->has_index ? 0 : 1;
	/* Move the queued reads into a new round, at the end of the list. */
	if (reads->queued.count > 0 && in_flight < ROUNDS_IN_FLIGHT) {
		struct replica_round *round = mem_zalloc(1, sizeof(*round));

		round->id = replica_driver_new_read_id(reads->driver);
		round->waiters = reads->queued;
		reads->queued = (struct replica_waiters){ 0 };
		round->leases = copy_span(buf_span(&reads->queued_leases));
		buf_reset(&reads->queued_leases);
		*end = round;
	}
	for (struct replica_round *round = reads->rounds; round != NULL; round = round->next) {
		if (round->has_index)
			continue;
		if (round->is_submitted && now_ms - round->submitted_ms < REPLICA_RESEND_MS)
			continue; /* the response may still arrive */
		if (!request_index(reads, round))
			break;
	}
}

/* --- Requests from other members. */

void replica_reads_on_request(struct replica_reads *reads, uint64_t peer, uint64_t session,
			      struct span payload)
{
	struct wire w = wire_reader(payload);
	struct replica_remote_read request = { .peer = peer,
					       .session = session,
					       .id = wire_u64(&w) };

	if (wire_error(&w) < 0 || !reads->node->is_leader ||
	    reads->remote_count >= KNOB(REMOTE_READS_MAX))
		return; /* the sender retries */
	/* The rest of the payload lists the leases whose timers the response must carry. */
	request.timers = replica_housekeeping_encode_timers(
		reads->housekeeping, wire_raw(&w, payload.len - sizeof(request.id)));
	reads->remote = mem_room(reads->remote, reads->remote_count, &reads->remote_cap,
				 sizeof(*reads->remote));
	request.cookie = replica_cookie_make(REPLICA_COOKIE_REMOTE_READ,
					     replica_driver_new_read_id(reads->driver));
	reads->remote[reads->remote_count++] = request;
	/* The response is sent when the core has confirmed the read with this cookie. */
	replica_driver_step(reads->driver,
			    (struct core_event){ .type = CORE_READ, .cookie = request.cookie });
}

/*
 * Remove another member's read index request, found by its cookie. Send it *index, unless index is
 * NULL or the session has closed.
 */
static void end_remote_read(struct replica_reads *reads, uint64_t cookie, const uint64_t *index)
{
	for (size_t i = 0; i < reads->remote_count; i++) {
		struct replica_remote_read request = reads->remote[i];

		if (request.cookie != cookie)
			continue;
		reads->remote_count--;
		memmove(&reads->remote[i], &reads->remote[i + 1],
			(reads->remote_count - i) * sizeof(*reads->remote));
		if (index != NULL &&
		    replica_node_session(reads->node, request.peer) == request.session)
			replica_node_send(reads->node, request.peer, request.session,
					  REPLICA_FRAME_READ_OK, (uint64_t[]){ request.id, *index },
					  2, request.timers);
		free_span(request.timers);
		return;
	}
}

/* --- Responses. */

static void set_index(struct replica_reads *reads, uint64_t id, uint64_t index, struct span timers)
{
	for (struct replica_round *round = reads->rounds; round != NULL; round = round->next)
		if (round->id == id && !round->has_index) {
			round->has_index = true;
			round->index = index;
			round->timers = copy_span(timers);
		}
	replica_lag_on_read_index(reads->lag, id, index);
}

void replica_reads_on_confirmed(struct replica_reads *reads, uint64_t cookie, uint64_t index)
{
	if (replica_cookie_kind(cookie) == REPLICA_COOKIE_READ)
		set_index(reads, replica_cookie_id(cookie), index, span_of(NULL, 0));
	else
		end_remote_read(reads, cookie, &index);
}

void replica_reads_on_response(struct replica_reads *reads, struct span payload)
{
	struct wire w = wire_reader(payload);
	uint64_t id = wire_u64(&w), index = wire_u64(&w);

	if (wire_error(&w) == 0)
		set_index(reads, id, index, wire_raw(&w, payload.len - 2 * sizeof(uint64_t)));
}

void replica_reads_on_refused(struct replica_reads *reads, uint64_t cookie)
{
	if (replica_cookie_kind(cookie) == REPLICA_COOKIE_REMOTE_READ) {
		end_remote_read(reads, cookie, NULL); /* the sender retries */
		return;
	}
	if (replica_cookie_kind(cookie) != REPLICA_COOKIE_READ)
		return;
	for (struct replica_round *round = reads->rounds; round != NULL; round = round->next)
		if (round->id == replica_cookie_id(cookie))
			round->is_submitted = false;
}

void replica_reads_resubmit(struct replica_reads *reads)
{
	for (struct replica_round *round = reads->rounds; round != NULL; round = round->next)
		round->is_submitted = false;
}

static void free_round(struct replica_round *round)
{
	replica_waiters_release(&round->waiters);
	free_span(round->leases);
	free_span(round->timers);
	mem_free(round);
}

bool replica_reads_can_complete(const struct replica_reads *reads)
{
	for (const struct replica_round *round = reads->rounds; round != NULL; round = round->next)
		if (round->has_index && round->index <= reads->node->state.applied)
			return true;
	return false;
}

void replica_reads_complete(struct replica_reads *reads)
{
	struct replica_round **at = &reads->rounds;

	while (*at != NULL) {
		struct replica_round *round = *at;

		if (!round->has_index || round->index > reads->node->state.applied) {
			at = &round->next;
			continue;
		}
		*at = round->next; /* unlink first, because callbacks may start new reads */
		reads->has_caught_up = true;
		replica_housekeeping_adopt_timers(reads->housekeeping, round->timers);
		replica_waiters_complete_all(&round->waiters, REPLICA_DONE);
		free_round(round);
	}
}

/* Return whether a round may be waiting for a disk that hangs. */
static bool may_wait_for_disk(const struct replica_reads *reads, const struct replica_round *round)
{
	return reads->has_caught_up && replica_node_is_held_up(reads->node, REPLICA_DISK_LATE) &&
	       (round->has_index || reads->node->leader == 0);
}

/* Fail the reads that their clients can repeat on a member with a faster disk. */
static void fail_repeatable_reads(struct replica_round *round)
{
	for (uint32_t i = 0; i < round->waiters.count; i++)
		if (!round->waiters.all[i].precedes_write)
			replica_waiters_complete(&round->waiters, i, REPLICA_NO_LEADER, NULL);
}

void replica_reads_expire(struct replica_reads *reads)
{
	uint64_t now_ms = loop_now_ms(reads->node->config.loop);
	struct replica_round **at = &reads->rounds;

	if (replica_lag_is_cut_off(reads->lag))
		now_ms = UINT64_MAX; /* expire every read */
	replica_waiters_expire(&reads->queued, now_ms, REPLICA_NO_LEADER);
	while (*at != NULL) {
		struct replica_round *round = *at;

		if (may_wait_for_disk(reads, round))
			fail_repeatable_reads(round);
		replica_waiters_expire(&round->waiters, now_ms, REPLICA_NO_LEADER);
		if (round->waiters.pending > 0) {
			at = &round->next;
			continue;
		}
		*at = round->next;
		free_round(round);
	}
}

bool replica_reads_are_pending(const struct replica_reads *reads)
{
	return reads->rounds != NULL || reads->queued.count > 0;
}

uint64_t replica_reads_pending_count(const struct replica_reads *reads)
{
	uint64_t count = reads->queued.pending;

	for (const struct replica_round *round = reads->rounds; round != NULL; round = round->next)
		count += round->waiters.pending;
	return count;
}

void replica_reads_cancel(struct replica_reads *reads, const void *arg)
{
	replica_waiters_cancel(&reads->queued, arg);
	for (struct replica_round *round = reads->rounds; round != NULL; round = round->next)
		replica_waiters_cancel(&round->waiters, arg);
}

void replica_reads_release(struct replica_reads *reads)
{
	replica_waiters_complete_all(&reads->queued, REPLICA_UNKNOWN);
	while (reads->rounds != NULL) {
		struct replica_round *round = reads->rounds;

		reads->rounds = round->next;
		replica_waiters_complete_all(&round->waiters, REPLICA_UNKNOWN);
		free_round(round);
	}
	replica_waiters_release(&reads->queued);
	buf_release(&reads->queued_leases);
	for (size_t i = 0; i < reads->remote_count; i++)
		free_span(reads->remote[i].timers);
	mem_free(reads->remote);
}
