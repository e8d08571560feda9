/*
 * model: sends the same random requests to a store and to core/kv, and compares the answers.
 *
 *	model URL SEED STEPS
 *
 * The store's keys are deleted first, and nothing else may use it. The client reconnects now and
 * then, so no state can hide in a session. The exit status is 1 after the first difference.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/num.h"
#include "client/open/store_open.h"
#include "codec/wire_buf.h"
#include "core/kv/snapshot/bump_revision.h"
#include "core/kv/kv.h"
#include "core/kv/request/limit.h"
#include "stores/model/describe.h"
#include "stores/model/generate.h"

enum {
	TIMEOUT_MS = 60000,
	TTL_S = 24 * 3600, /* no lease expires during a run */
	TEXT_BYTES = 16 << 20
};

struct comparison {
	const char *url;
	struct store *store;
	struct kv *kv;
	struct generator generator;
	struct kv_program program;
	struct kv_reply store_reply, kv_reply;
	struct buf entry, request, have, want;
	struct err err;
	uint64_t step, index;
	uint64_t oldest; /* the oldest revision from which events have their previous values */
};

static void print_text(const char *title, const struct buf *b)
{
	printf("# %s\n%.*s", title, (int)b->size, b->size == 0 ? "" : b->data);
}

static void fail_step(const struct comparison *c, const char *reason)
{
	printf("not ok - step %" PRIu64 ": %s\n", c->step, reason);
	print_text("request", &c->request);
	print_text("the store", &c->have);
	print_text("core/kv", &c->want);
	exit(1);
}

/* Return whether the store carried out a request. Anything but that or a refusal ends the run. */
static bool is_done(const struct comparison *c, enum store_result result)
{
	if (result != STORE_DONE && result != STORE_REFUSED)
		fail_step(c, c->err.text);
	return result == STORE_DONE;
}

static void reconnect(struct comparison *c)
{
	store_free(c->store);
	if (store_open(&c->store, c->url, TIMEOUT_MS, &c->err) < 0)
		fail_step(c, c->err.text);
}

/* Apply an entry to core/kv, and return whether it was carried out. */
static bool apply(struct comparison *c, struct kv_entry entry)
{
	struct wire_writer w;

	buf_reset(&c->entry);
	w = wire_buf(&c->entry);
	kv_entry_encode(&entry, &w);
	if (wire_end(&w) < 0)
		fail_step(c, "the entry is too large");
	kv_apply(c->kv, ++c->index, buf_span(&c->entry), &c->kv_reply);
	c->generator.revision = c->kv_reply.revision;
	return c->kv_reply.error == KV_OK;
}

static void compare_outcomes(struct comparison *c, enum store_result result, struct kv_entry entry)
{
	buf_addf(&c->have, "#   %s\n", is_done(c, result) ? "done" : "refused");
	buf_addf(&c->want, "#   %s\n", apply(c, entry) ? "done" : "refused");
}

static void step_program(struct comparison *c)
{
	enum kv_error error;

	generate_program(&c->generator, &c->program);
	describe_program(&c->request, &c->program);
	error = kv_program_check(&c->program);
	if (!is_done(c, store_run(c->store, &c->program, &c->store_reply, &c->err)) &&
	    c->store_reply.error == KV_OK)
		fail_step(c, c->err.text);
	if (error == KV_OK)
		(void)apply(c, (struct kv_entry){ .type = KV_ENTRY_WRITE, .program = c->program });
	else
		c->kv_reply.error = error;
	describe_reply(&c->have, &c->store_reply);
	describe_reply(&c->want, &c->kv_reply);
}

/* Revoke a lease, which may not exist. It is usually replaced. */
static void step_lease(struct comparison *c)
{
	uint64_t *lease = &c->generator.leases[generate_below(&c->generator, LEASES)];
	struct kv_entry entry = { .type = KV_ENTRY_LEASE_REVOKE, .lease = *lease };

	buf_addf(&c->request, "#   revoke %" PRIu64 "\n", *lease);
	compare_outcomes(c, store_lease_revoke(c->store, *lease, &c->err), entry);
	if (generate_below(&c->generator, 5) == 0)
		return;
	entry = (struct kv_entry){ .type = KV_ENTRY_LEASE_GRANT, .ttl_s = TTL_S };
	if (!is_done(c, store_lease_grant(c->store, STORE_NOBODY, &entry.ttl_s, lease, &c->err)))
		fail_step(c, c->err.text);
	entry.lease = *lease;
	if (!apply(c, entry))
		fail_step(c, "the store reused a lease ID");
}

static void step_compact(struct comparison *c)
{
	struct kv_entry entry = { .type = KV_ENTRY_COMPACT };

	entry.revision = generate_revision(&c->generator);
	buf_addf(&c->request, "#   compact %" PRIu64 "\n", entry.revision);
	compare_outcomes(c, store_compact(c->store, entry.revision, &c->err), entry);
	if (c->kv_reply.error == KV_OK)
		c->oldest = entry.revision + 1;
}

/* Append the events that core/kv has for a watch to c->want, and return their number. */
static size_t expect_events(struct comparison *c, const struct store_watch_options *options)
{
	struct kv_watch watch = { .keys = options->keys,
				  .next_revision = options->from_revision,
				  .wants_prev = options->wants_prev };
	struct kv_events events;
	size_t count = 0;

	kv_events_init(&events);
	while (kv_watch_read(c->kv, &watch, &events) == KV_OK && events.count > 0) {
		describe_events(&c->want, events.events, events.count);
		count += events.count;
	}
	kv_events_release(&events);
	return count;
}

static void step_watch(struct comparison *c)
{
	struct store_watch_options options = { .keys = generate_keys(&c->generator) };
	struct store_events events = { 0 };
	struct store_watch *watch;
	size_t expected;

	options.from_revision = generate_revision(&c->generator);
	options.wants_prev = generate_below(&c->generator, 2) == 0;
	if (options.from_revision < c->oldest)
		options.from_revision = c->oldest;
	expected = expect_events(c, &options);
	if (expected == 0)
		return;
	buf_addf(&c->request, "#   watch from %" PRIu64 "\n", options.from_revision);
	if (!is_done(c, store_watch_open(c->store, &options, &watch, &c->err)))
		fail_step(c, c->err.text);
	for (size_t count = 0; count < expected; count += events.count) {
		if (!is_done(c, store_watch_next(watch, TIMEOUT_MS, &events, &c->err)))
			fail_step(c, c->err.text);
		if (events.count == 0)
			break;
		describe_events(&c->have, events.items, events.count);
	}
	store_watch_free(watch);
}

static void step(struct comparison *c)
{
	uint64_t choice = generate_below(&c->generator, 200);

	buf_reset(&c->request);
	buf_reset(&c->have);
	buf_reset(&c->want);
	if (choice == 0)
		step_compact(c);
	else if (choice < 3)
		reconnect(c);
	else if (choice < 13)
		step_lease(c);
	else if (choice < 23)
		step_watch(c);
	else
		step_program(c);
	if (!span_equal(buf_span(&c->have), buf_span(&c->want)))
		fail_step(c, "the answers differ");
}

/* Empty the store, discard its history, and bring core/kv to the same revision. */
static void synchronize(struct comparison *c)
{
	struct kv_op put = { .type = KV_OP_PUT, .put.key = SPAN_LITERAL("start") };
	struct kv_op clear = { .type = KV_OP_DELETE,
			       .del.keys = { SPAN_LITERAL("\0"), SPAN_LITERAL("\0") } };
	struct generator *g = &c->generator;
	struct kv_status status;

	if (!is_done(c, store_run_op(c->store, put, &c->store_reply, &c->err)) ||
	    !is_done(c, store_run_op(c->store, clear, &c->store_reply, &c->err)))
		fail_step(c, c->err.text);
	g->first_revision = g->revision = c->store_reply.revision;
	if (!is_done(c, store_compact(c->store, g->revision, &c->err)))
		fail_step(c, c->err.text);
	kv_bump_revision(c->kv, g->revision - 1, 0);
	kv_status(c->kv, &status);
	c->index = status.applied_index;
	c->oldest = g->revision + 1;
	for (size_t i = 0; i < LEASES; i++)
		g->leases[i] = 100 + i;
}

int main(int argc, char **argv)
{
	struct comparison c = { .entry = BUF_INIT(LIMIT_KV_ENTRY_BYTES),
				.request = BUF_INIT(TEXT_BYTES),
				.have = BUF_INIT(TEXT_BYTES),
				.want = BUF_INIT(TEXT_BYTES) };
	uint64_t steps;

	if (argc != 4 || num_parse(span_str(argv[2]), 0, UINT64_MAX, &c.generator.random) < 0 ||
	    num_parse(span_str(argv[3]), 1, UINT64_MAX, &steps) < 0) {
		printf("Bail out! usage: model URL SEED STEPS\n");
		return 64;
	}
	c.url = argv[1];
	c.kv = kv_new();
	kv_reply_init(&c.store_reply);
	kv_reply_init(&c.kv_reply);
	reconnect(&c);
	synchronize(&c);
	for (c.step = 1; c.step <= steps; c.step++)
		step(&c);
	printf("ok - %" PRIu64 " steps, %" PRIu64 " revisions\n", steps,
	       c.generator.revision - c.generator.first_revision);
	store_free(c.store);
	kv_free(c.kv);
	kv_program_release(&c.program);
	kv_reply_release(&c.store_reply);
	kv_reply_release(&c.kv_reply);
	buf_release(&c.entry);
	buf_release(&c.request);
	buf_release(&c.have);
	buf_release(&c.want);
	return 0;
}
