/*
 * A store for tests of recipes whose requests arrive late.
 *
 * It forwards requests to a real store, except for one, which fails in the way that the test has
 * chosen. A request that is late is kept, and is applied when the test calls late_deliver, or when
 * a chosen number of steps has passed. Each request is a step.
 */
#ifndef UNIT_CLIENT_RECIPES_LATE_STORE_H
#define UNIT_CLIENT_RECIPES_LATE_STORE_H

#include <stddef.h>

#include "base/arena.h"
#include "base/assert.h"
#include "client/backend.h"

#include "unit/unit.h"

enum late_fault {
	LATE_REFUSED, /* the request does not reach the store, and the client knows that */
	LATE_UNANSWERED, /* it is applied at once, but its response is lost */
	LATE_DELAYED /* the connection fails, and the request is applied later */
};

struct late_store {
	struct store store;
	struct store *real;
	enum late_fault fault;
	unsigned fault_step; /* the request that fails, counting from 1; 0: none */
	unsigned delivery_step; /* a delayed request is applied before this step; 0: never */
	unsigned step; /* the number of steps so far */
	struct kv_program held_program; /* has no operations unless a program is delayed */
	uint64_t held_revocation; /* the lease of a delayed revocation, or 0 */
	struct arena bytes; /* of held_program */
};

static_assert(offsetof(struct late_store, store) == 0, "the two are cast to each other");

/* Apply the delayed request, if there is one. The store may refuse it. */
static inline void late_deliver(struct late_store *late)
{
	struct kv_reply reply;

	kv_reply_init(&reply);
	if (late->held_program.op_count > 0)
		(void)store_run(late->real, &late->held_program, &reply, NULL);
	if (late->held_revocation != 0)
		(void)store_lease_revoke(late->real, late->held_revocation, NULL);
	kv_reply_release(&reply);
	kv_program_release(&late->held_program);
	arena_release(&late->bytes);
	late->held_program = (struct kv_program){ 0 };
	late->held_revocation = 0;
}

/* Begin the next step, and return whether it is the one that fails. */
static inline bool late_step(struct late_store *late)
{
	late->step++;
	if (late->step == late->delivery_step)
		late_deliver(late);
	return late->step == late->fault_step;
}

/* Delay the request that follows `skipped` more requests, until late_deliver is called. */
static inline void late_delay(struct late_store *late, unsigned skipped)
{
	late->fault = LATE_DELAYED;
	late->fault_step = late->step + skipped + 1;
}

static inline void late_copy_span(struct late_store *late, struct span *span)
{
	if (span->len > 0)
		span->data = arena_copy(&late->bytes, *span);
}

static inline void late_copy_keys(struct late_store *late, struct kv_keys *keys)
{
	late_copy_span(late, &keys->key);
	late_copy_span(late, &keys->end);
}

static inline void late_hold(struct late_store *late, const struct kv_program *program)
{
	for (size_t i = 0; i < program->op_count; i++) {
		struct kv_op op = program->ops[i];

		if (op.type == KV_OP_RANGE) {
			late_copy_keys(late, &op.range.keys);
		} else if (op.type == KV_OP_DELETE) {
			late_copy_keys(late, &op.del.keys);
		} else if (op.type == KV_OP_PUT) {
			late_copy_span(late, &op.put.key);
			late_copy_span(late, &op.put.value);
		}
		kv_program_add_op(&late->held_program, op);
	}
	for (size_t i = 0; i < program->compare_count; i++) {
		struct kv_compare compare = program->compares[i];

		late_copy_keys(late, &compare.keys);
		late_copy_span(late, &compare.value);
		kv_program_add_compare(&late->held_program, compare);
	}
}

static inline bool late_is_write(const struct kv_program *program)
{
	for (size_t i = 0; i < program->op_count; i++)
		if (program->ops[i].type == KV_OP_PUT || program->ops[i].type == KV_OP_DELETE)
			return true;
	return false;
}

static inline enum store_result late_run(struct store *s, const struct kv_program *program,
					 struct kv_reply *reply, struct err *err)
{
	struct late_store *late = (struct late_store *)s;

	if (!late_step(late))
		return store_run(late->real, program, reply, err);
	err_set(err, 0, "injected");
	if (late->fault == LATE_REFUSED || !late_is_write(program))
		return STORE_UNAVAILABLE;
	late_hold(late, program);
	if (late->fault == LATE_UNANSWERED)
		late_deliver(late);
	return STORE_UNKNOWN;
}

/* A grant that fails is never in doubt, because no client knows the ID of its lease. */
static inline enum store_result late_grant(struct store *s, enum store_owner owner, uint64_t *ttl_s,
					   uint64_t *lease_out, struct err *err)
{
	struct late_store *late = (struct late_store *)s;

	if (!late_step(late))
		return store_lease_grant(late->real, owner, ttl_s, lease_out, err);
	err_set(err, 0, "injected");
	return STORE_UNAVAILABLE;
}

/* Like the real backends, this repeats a revocation whose response is lost. */
static inline enum store_result late_revoke(struct store *s, uint64_t lease, struct err *err)
{
	struct late_store *late = (struct late_store *)s;

	if (!late_step(late))
		return store_lease_revoke(late->real, lease, err);
	err_set(err, 0, "injected");
	if (late->fault == LATE_REFUSED)
		return STORE_UNAVAILABLE;
	late->held_revocation = lease;
	if (late->fault == LATE_DELAYED)
		return STORE_UNKNOWN;
	late_deliver(late);
	return store_lease_revoke(late->real, lease, err);
}

/* The watch belongs to the real store, which therefore serves all later calls on it. */
static inline enum store_result late_watch_open(struct store *s,
						const struct store_watch_options *options,
						struct store_watch **out, struct err *err)
{
	return store_watch_open(((struct late_store *)s)->real, options, out, err);
}

/* Return a store without a fault. Call late_deliver at the end, to free a delayed request. */
static inline struct late_store late_store_of(struct store *real)
{
	static const struct store_backend backend = { .run = late_run,
						      .lease_grant = late_grant,
						      .lease_revoke = late_revoke,
						      .watch_open = late_watch_open };

	return (struct late_store){ .store = { .backend = &backend, .wake_fd = -1 }, .real = real };
}

#endif
