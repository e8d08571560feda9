/*
 * Tests of locks on the store `kubernetes:`, with an object in memory and a clock that the test
 * controls. They cover limits, costs and messages; the simulation covers interleavings.
 */
#include "client/kubernetes/kube_driver.h"

#include <string.h>

#include "client/database/database_store.h"
#include "client/recipes/lock_attempt.h"
#include "os/clock.h"
#include "os/fs/file.h"

#include "unit/fake_clock.h"
#include "unit/unit.h"

enum {
	FIELDS_MAX = 64,
	TIMEOUT_MS = 1000
};

static struct server {
	struct kube_field fields[FIELDS_MAX];
	size_t count;
	const char *uid;
	struct arena arena;
	uint64_t reads, writes, bits;
	uint64_t down_ms; /* when an outage begins; 0: never */
	uint64_t lost_requests; /* how many requests fail after the first write */
	uint64_t client_lag_ms; /* of its wall clock */
	uint64_t next_delay_ms; /* of the response to the next write */
	enum kube_result next_result; /* what the next write reports after it has taken effect */
} server;
static struct store *store;
static struct err why;

static size_t index_of(struct span name)
{
	size_t i = 0;

	while (i < server.count && !span_equal(server.fields[i].name, name))
		i++;
	assert_true(i < FIELDS_MAX);
	return i;
}

static struct span keep(struct span text)
{
	return span_str(arena_copy(&server.arena, text));
}

static enum kube_result apply(const struct kube_write *w)
{
	enum kube_result result = server.next_result;

	server.writes++;
	if (!span_equal(w->base->uid, span_str(server.uid)))
		return KUBE_CONFLICT;
	for (const struct kube_change *c = w->changes; c < w->changes + w->count; c++)
		if (c->expected.data != NULL &&
		    (index_of(c->name) == server.count ||
		     !span_equal(c->expected, server.fields[index_of(c->name)].value)))
			return KUBE_CONFLICT;
	for (const struct kube_change *c = w->changes; c < w->changes + w->count; c++) {
		size_t i = index_of(c->name);

		server.count += i == server.count;
		if (c->value.data == NULL)
			server.fields[i] = server.fields[--server.count];
		else
			server.fields[i] = (struct kube_field){ keep(c->name), keep(c->value) };
	}
	server.uid = server.uid[0] == '\0' ? "first" : server.uid;
	fake_clock_advance_ms(server.next_delay_ms);
	server.next_delay_ms = 0;
	server.next_result = KUBE_DONE;
	return result;
}

static uint64_t now_ms(struct kube_transport *t)
{
	(void)t;
	return clock_now_ms();
}

static uint64_t wall_ms(struct kube_transport *t)
{
	return UINT64_C(1767225600000) + now_ms(t) - server.client_lag_ms;
}

static enum kube_result request(struct kube_transport *t, const struct database_call *call,
				const struct kube_write *change, struct kube_object *out,
				struct err *err)
{
	uint64_t date_s = (wall_ms(t) + server.client_lag_ms) / 1000;
	enum kube_result result;

	(void)call, (void)err;
	if (server.writes > 0 && server.lost_requests > 0) {
		server.lost_requests--;
		fake_clock_advance_ms(TIMEOUT_MS);
		return KUBE_UNAVAILABLE;
	}
	result = change == NULL ? KUBE_DONE : apply(change);
	server.reads += change == NULL;
	if (server.down_ms != 0 && now_ms(t) >= server.down_ms) {
		fake_clock_advance_ms(TIMEOUT_MS);
		return KUBE_UNAVAILABLE;
	}
	if (result != KUBE_DONE)
		return result;
	arena_reset(&out->arena);
	out->fields = arena_alloc(&out->arena, 1, sizeof(server.fields));
	memcpy(out->fields, server.fields, sizeof(server.fields));
	out->count = server.count;
	out->uid = span_str(server.uid);
	out->date_s = date_s;
	return KUBE_DONE;
}

static uint64_t random_bits(struct kube_transport *t)
{
	(void)t;
	return ++server.bits;
}

static bool pause_until(struct kube_transport *t, const struct database_call *call,
			uint64_t until_ms)
{
	(void)call;
	if (until_ms > now_ms(t))
		fake_clock_advance_ms(until_ms - now_ms(t));
	return true;
}

static void disconnect(struct kube_transport *t, bool is_inherited)
{
	(void)t, (void)is_inherited;
}

static void end(struct kube_transport *t)
{
	(void)t;
}

static struct store *open_store(bool must_exist)
{
	static const struct kube_transport_ops ops = { request,     now_ms,      wall_ms,
						       random_bits, pause_until, disconnect,
						       end };
	static struct kube_transport transport = { &ops, "kubernetes:" };

	return database_store_new(kube_driver_new(&transport, must_exist),
				  "kubernetes:", TIMEOUT_MS);
}

static enum store_result enter(struct lock *l, const char *name)
{
	struct lock_options options = { .name = name, .ttl_s = 15, .command = "migrate" };

	return lock_enter(l, store, &options, &why);
}

/* Join a queue, and leave the entry there. */
static enum store_result join(const char *name)
{
	struct lock l;
	enum store_result result = enter(&l, name);

	lock_free_resources(&l);
	return result;
}

static enum store_result put(size_t size)
{
	static const char zeros[200 << 10];
	struct kv_op op = { .type = KV_OP_PUT,
			    .put = { .key = SPAN_LITERAL("key"), .value = span_of(zeros, size) } };
	struct kv_reply reply;
	enum store_result result;

	kv_reply_init(&reply);
	result = store_run_op(store, op, &reply, &why);
	kv_reply_release(&reply);
	return result;
}

static void outlast_recovery(void)
{
	struct store_info info;

	assert_int_equal(join("a"), STORE_UNAVAILABLE);
	assert_non_null(strstr(why.text, "the Lease is new or was replaced"));
	assert_non_null(strstr(why.text, "60 s"));
	fake_clock_advance_ms(60000);
	assert_int_equal(join("a"), STORE_UNAVAILABLE);
	fake_clock_advance_ms(100);
	assert_int_equal(store_inspect(store, &info, &why), STORE_DONE);
	assert_int_equal(info.recovery_ms, 0);
	server.reads = server.writes = 0;
}

static int teardown_all(void **state)
{
	(void)state;
	if (store != NULL)
		store_free(store);
	arena_release(&server.arena);
	return 0;
}

/* Replace the store of the previous test with a new one that grants locks. */
static void start(void **state)
{
	teardown_all(state);
	fake_clock_start();
	server = (struct server){ .uid = "" };
	store = open_store(false);
	outlast_recovery();
}

static void test_kube_driver__a_lock_takes_three_requests_and_leaves_little(void **state)
{
	struct lock l;

	start(state);
	for (int i = 0; i < 100; i++) {
		assert_int_equal(enter(&l, "a"), STORE_DONE);
		assert_int_equal(l.state, LOCK_HELD);
		assert_int_equal(lock_leave(&l, &why), STORE_DONE);
	}
	assert_int_equal(server.reads, 100);
	assert_int_equal(server.writes, 200);
	assert_int_equal(server.count, 2);
	assert_true(server.fields[index_of(SPAN_LITERAL("state"))].value.len < 8 << 10);
}

static void test_kube_driver__a_write_that_seems_to_fail_is_not_repeated(void **state)
{
	start(state);
	server.next_result = KUBE_UNKNOWN;
	assert_int_equal(put(1), STORE_DONE);
	server.next_result = KUBE_CONFLICT;
	assert_int_equal(put(1), STORE_DONE);
	fake_clock_set_step_us(5000); /* a retry by the backend would otherwise hang */
	server.next_result = KUBE_THROTTLED;
	assert_int_equal(put(1), STORE_DONE);
	server.next_result = KUBE_DENIED;
	assert_int_equal(put(1), STORE_DONE);
	assert_int_equal(server.writes, 4);
}

static void test_kube_driver__a_frozen_client_does_not_renew_with_an_old_date(void **state)
{
	struct lock holder, waiter;

	start(state);
	server.client_lag_ms = 3600000;
	server.next_delay_ms = 90000;
	assert_int_equal(enter(&holder, "a"), STORE_DONE);
	assert_int_equal(lease_left_ms(&holder.lease), 15000);
	server.client_lag_ms = 0;
	assert_int_equal(enter(&waiter, "a"), STORE_DONE);
	assert_int_equal(waiter.state, LOCK_WAITING);
	lock_free_resources(&holder);
	lock_free_resources(&waiter);
}

static void test_kube_driver__a_late_first_write_leaves_a_full_ttl(void **state)
{
	struct lock l;

	start(state);
	server.next_delay_ms = 16000;
	assert_int_equal(enter(&l, "a"), STORE_DONE);
	assert_int_equal(lease_left_ms(&l.lease), 15000);
	lock_free_resources(&l);
}

static void test_kube_driver__a_copy_loses_its_leases_and_recovers(void **state)
{
	uint64_t ttl_s = 1;
	struct lock l;

	start(state);
	assert_int_equal(enter(&l, "a"), STORE_DONE);
	server.uid = "second";
	assert_int_equal(store_lease_renew(store, l.lease.id, &ttl_s, &why), STORE_DONE);
	assert_int_equal(ttl_s, 0);
	lock_free_resources(&l);
	outlast_recovery();
}

static void test_kube_driver__must_exist_refuses_an_emptied_store(void **state)
{
	start(state);
	server.count = 0;
	store_free(store);
	store = open_store(true);
	assert_int_equal(join("a"), STORE_UNAVAILABLE);
	assert_non_null(strstr(why.text, "must_exist=yes"));
	assert_int_equal(server.writes, 0);
}

static void test_kube_driver__a_long_ttl_is_refused_without_naming_paxosctl(void **state)
{
	struct lock_attempt a = { .options = { .name = "a", .ttl_s = 60, .delay_s = 1 } };
	struct lock l;

	start(state);
	a.store = store;
	assert_int_equal(lock_attempt_step(&a, &l, &why), LOCK_ATTEMPT_TTL_TOO_LONG);
	assert_non_null(strstr(why.text, "at most 60s"));
	assert_null(strstr(why.hint, "paxosctl"));
}

static void test_kube_driver__a_full_queue_keeps_newcomers_from_writing(void **state)
{
	start(state);
	for (int i = 0; i < 8; i++)
		assert_int_equal(join("a"), STORE_DONE);
	assert_int_equal(join("a"), STORE_UNAVAILABLE);
	assert_non_null(strstr(why.text, "limit of 8 holders"));
	assert_int_equal(server.writes, 8);
	assert_int_equal(join("b"), STORE_DONE);
}

/* Make an attempt whose time is over after one step, and leave any entry in its queue. */
static enum lock_attempt_outcome attempt(struct lock_options options)
{
	struct lock_attempt a = { .store = store, .options = options };
	enum lock_attempt_outcome outcome;
	struct lock l;

	a.options.ttl_s = 60;
	a.options.command = "migrate";
	a.options.is_quiet = true;
	outcome = lock_attempt_step(&a, &l, &why);
	lock_free_resources(&l);
	return outcome;
}

static void test_kube_driver__a_full_queue_is_busy_only_if_it_blocks_the_caller(void **state)
{
	static const char *const also[] = { "a" };
	struct lock_options exclusive = { .name = "a" };
	struct lock_options shared = { .name = "a", .mode = LOCK_SHARED };
	struct lock_options both = { .name = "b", .also = also, .also_count = 1 };
	struct lock_options slots = { .name = "s", .mode = LOCK_SLOTS, .slots = 8 };

	start(state);
	for (int i = 0; i < 8; i++) {
		assert_int_equal(attempt(shared), LOCK_ATTEMPT_HELD);
		assert_int_equal(attempt(slots), LOCK_ATTEMPT_HELD);
	}
	assert_int_equal(attempt(exclusive), LOCK_ATTEMPT_BUSY);
	assert_int_equal(attempt(both), LOCK_ATTEMPT_BUSY);
	assert_int_equal(attempt(slots), LOCK_ATTEMPT_BUSY);
	slots.slots = 9;
	assert_int_equal(attempt(slots), LOCK_ATTEMPT_FAILED);
	assert_int_equal(attempt(shared), LOCK_ATTEMPT_FAILED);
	assert_non_null(strstr(why.text, "limit of 8 holders"));
	server.down_ms = clock_now_ms() + 1; /* after the grant */
	assert_int_equal(attempt(exclusive), LOCK_ATTEMPT_FAILED);
	server.reads = 0;
	assert_int_equal(attempt(exclusive), LOCK_ATTEMPT_FAILED);
	assert_int_equal(server.reads, 1);
}

static void test_kube_driver__an_outage_does_not_make_a_free_lock_busy(void **state)
{
	struct lock_options options = { .name = "a", .is_try = true };

	for (uint64_t count = 1; count <= 6; count++) {
		start(state);
		server.next_result = KUBE_UNKNOWN;
		server.lost_requests = count;
		assert_int_not_equal(attempt(options), LOCK_ATTEMPT_BUSY);
	}
}

static void test_kube_driver__the_processes_of_a_store_are_limited(void **state)
{
	start(state);
	for (char name[] = "a"; name[0] < 'a' + 24; name[0]++)
		assert_int_equal(join(name), STORE_DONE);
	assert_int_equal(join("z"), STORE_UNAVAILABLE);
	assert_non_null(strstr(why.text, "limit of 24 holders"));
	fake_clock_advance_ms(16000);
	assert_int_equal(join("z"), STORE_DONE);
}

static void test_kube_driver__heavy_writing_delays_newcomers(void **state)
{
	start(state);
	for (int i = 0; i < 130; i++)
		assert_int_equal(put(60 << 10), STORE_DONE);
	assert_int_equal(join("a"), STORE_UNAVAILABLE);
	assert_non_null(strstr(why.text, "512 KiB per second"));
	fake_clock_advance_ms(10000);
	assert_int_equal(join("a"), STORE_DONE);
}

static void test_kube_driver__a_full_store_still_renews_and_releases(void **state)
{
	struct lock l;

	start(state);
	assert_int_equal(enter(&l, "a"), STORE_DONE);
	assert_int_equal(put(185 << 10), STORE_FULL);
	assert_int_equal(put(100 << 10), STORE_DONE);
	assert_int_equal(join("b"), STORE_FULL);
	fake_clock_advance_ms(6000);
	assert_int_equal(lease_renew_if_due(&l.lease, &why), STORE_DONE);
	assert_int_equal(lock_leave(&l, &why), STORE_DONE);
}

static void test_kube_driver__a_waiter_polls_less_and_less_until_the_expiry(void **state)
{
	uint64_t start_ms;
	struct lock l;

	start(state);
	start_ms = clock_now_ms();
	assert_int_equal(join("a"), STORE_DONE);
	assert_int_equal(enter(&l, "a"), STORE_DONE);
	server.reads = 0;
	while (l.state == LOCK_WAITING && clock_now_ms() - start_ms < 18100) {
		fake_clock_advance_ms(20);
		lock_wait(&l, 0, &why);
	}
	assert_int_equal(l.state, LOCK_HELD);
	assert_true(clock_now_ms() - start_ms > 15000);
	assert_true(server.reads <= 22);
	lock_free_resources(&l);
}

/* The fixture has a detached lock "deploy", and a holder and a waiter of "migrate". */
static void test_kube_driver__the_format_of_version_1_0_is_read(void **state)
{
	struct buf text = BUF_INIT(1 << 16);
	struct span rest, line, name;
	struct lock l;

	start(state);
	assert_int_equal(file_read("tests/fixtures/rc.5/kubernetes.txt", &text, &why), 0);
	server.count = 0;
	for (rest = buf_span(&text); span_cut(&rest, '\n', &line) && line.len > 0;)
		if (span_cut(&line, ' ', &name))
			server.fields[server.count++] =
				(struct kube_field){ keep(name), keep(line) };
	buf_release(&text);
	assert_int_equal(enter(&l, "migrate"), STORE_DONE);
	assert_int_equal(l.state, LOCK_WAITING);
	assert_int_equal(l.token, UINT64_C(1767225661000005));
	assert_int_equal(lock_leave(&l, &why), STORE_DONE);
	fake_clock_advance_ms(16000);
	assert_int_equal(enter(&l, "deploy"), STORE_DONE);
	assert_int_equal(l.state, LOCK_WAITING);
	assert_int_equal(server.count, 4);
	lock_free_resources(&l);
}

static void test_kube_driver__a_newer_or_corrupt_state_is_left_alone(void **state)
{
	static char oversized[257 << 10];

	start(state);
	assert_int_equal(join("a"), STORE_DONE);
	server.fields[server.count++] =
		(struct kube_field){ SPAN_LITERAL("later"), SPAN_LITERAL("x") };
	for (size_t i = 0; i < server.count; i++) {
		struct span value = server.fields[i].value;

		server.fields[i].value = i == 3 ? span_of(oversized, sizeof(oversized))
						: span_of(value.data, value.len - 2);
		assert_int_equal(join("b"), STORE_UNAVAILABLE);
		assert_non_null(strstr(why.text, "corrupt"));
		server.fields[i].value = value;
	}
	assert_int_equal(join("b"), STORE_DONE);
	assert_int_equal(index_of(SPAN_LITERAL("later")), 3);
	server.fields[index_of(SPAN_LITERAL("state"))].value = SPAN_LITERAL("Ag==");
	assert_int_equal(join("c"), STORE_UNAVAILABLE);
	assert_non_null(strstr(why.text, "has format 2"));
	assert_int_equal(server.writes, 2);
}
