/*
 * Tests of the backend of database stores against a scripted driver: what it sends, what it
 * accepts, what it retries, and when it closes its connection. Fields are written with spaces
 * between them, and "_" is an empty field.
 */
#include "client/database/database_store.h"

#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"
#include "client/database/database_client.h"

#include "unit/fake_clock.h"
#include "unit/unit.h"

enum {
	STEPS_MAX = 16,
	FIELDS_MAX = 64,
	TIMEOUT_MS = 600000
};

struct step {
	enum database_outcome outcome;
	const char *reply;
};

static struct {
	struct database_driver driver;
	struct step steps[STEPS_MAX];
	struct buf requests[STEPS_MAX];
	uint64_t lock_waits_ms[STEPS_MAX];
	size_t step_count, calls, connections, inherited;
	struct span fields[FIELDS_MAX];
	int sockets[2]; /* the client's end and the server's; -1 if not connected */
} fake;

static struct store *store;
static struct kv_reply reply;
static struct err err;

static const struct kv_op get = { .type = KV_OP_RANGE, .range.keys.key = { "k", 1 } };
static const struct kv_op put = { .type = KV_OP_PUT, .put = { { "k", 1 }, { "v", 1 } } };

/* Override the C library's function, so that the client's pauses pass on the fake clock. */
int poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
	int ready = (int)syscall(SYS_ppoll, fds, count, &(struct timespec){ 0 }, NULL, 0);

	if (ready == 0)
		fake_clock_advance_ms((uint64_t)timeout_ms);
	return ready;
}

static enum database_outcome fake_call(struct database_driver *d, const struct database_call *call,
				       struct database_fields *reply_out, struct err *why)
{
	struct step step;
	struct span rest, word;

	(void)d;
	assert_true(fake.calls < fake.step_count);
	for (size_t i = 0; i < call->request.count; i++) {
		struct span field = call->request.items[i];

		buf_add_str(&fake.requests[fake.calls], i == 0 ? "" : " ");
		buf_add(&fake.requests[fake.calls], field.len == 0 ? SPAN_LITERAL("_") : field);
	}
	if (fake.sockets[0] < 0) {
		assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fake.sockets), 0);
		fake.connections++;
	}
	fake.lock_waits_ms[fake.calls] = call->lock_wait_ms;
	step = fake.steps[fake.calls++];
	*reply_out = (struct database_fields){ .items = fake.fields };
	for (rest = span_str(step.reply); span_word(&rest, &word);)
		fake.fields[reply_out->count++] = word.data[0] == '_' ? SPAN_LITERAL("") : word;
	err_set(why, 0, "scripted failure");
	return step.outcome;
}

static int fake_socket(const struct database_driver *d)
{
	(void)d;
	return fake.sockets[0];
}

static void fake_disconnect(struct database_driver *d, bool is_inherited)
{
	(void)d;
	fake.inherited += is_inherited;
	for (int i = 0; i < 2; i++) {
		if (fake.sockets[i] >= 0)
			close(fake.sockets[i]);
		fake.sockets[i] = -1;
	}
}

static void fake_end(struct database_driver *d)
{
	(void)d;
	for (size_t i = 0; i < STEPS_MAX; i++)
		buf_release(&fake.requests[i]);
}

static const struct database_driver_ops ops = { .call = fake_call,
						.socket = fake_socket,
						.disconnect = fake_disconnect,
						.end = fake_end,
						.product = "Fake",
						.has_scarce_connections = true };

static int teardown_all(void **state)
{
	(void)state;
	store_free(store);
	kv_reply_release(&reply);
	return 0;
}

static void open_store(void)
{
	teardown_all(NULL);
	fake_clock_start();
	memset(&fake, 0, sizeof(fake));
	fake.driver = (struct database_driver){ .ops = &ops, .name = "fake://" };
	fake.sockets[0] = fake.sockets[1] = -1;
	for (size_t i = 0; i < STEPS_MAX; i++)
		buf_init(&fake.requests[i], 4096);
	store = database_store_new(&fake.driver, "redis://fake", TIMEOUT_MS);
}

static void will_fail(enum database_outcome outcome)
{
	fake.steps[fake.step_count++] = (struct step){ outcome, "" };
}

static void will_reply(const char *text)
{
	fake.steps[fake.step_count++] = (struct step){ DATABASE_ANSWERED, text };
}

static enum store_result run(struct kv_op op)
{
	return store_run_op(store, op, &reply, &err);
}

static enum store_result grant(enum store_owner owner, uint64_t ttl_s)
{
	uint64_t lease;

	return store_lease_grant(store, owner, &ttl_s, &lease, &err);
}

/* --- Encoding and decoding. */

static void test_database__a_nested_transaction_becomes_jumps(void **state)
{
	struct kv_program p = { 0 };

	(void)state;
	open_store();
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN, .txn = { 1, 1, 1 } });
	kv_program_add_compare(&p, (struct kv_compare){ .keys = get.range.keys, .number = -7 });
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN, .txn = { 0, 0, 1 } });
	kv_program_add_op(&p, put);
	kv_program_add_op(&p, get);
	will_reply("ok 9 0 9 1 0 1 k v 3 4 2 5");
	assert_int_equal(store_run(store, &p, &reply, &err), STORE_DONE);
	assert_string_equal(fake.requests[0].data,
			    "0 run if 1 21 k _ 0 0 -7 if 0 14 goto 19 "
			    "put k v 0 _ goto 33 range k _ 0 0 0 0 _ 0 0 0 0");
	assert_int_equal(reply.result_count, 2);
	assert_false(reply.results[0].succeeded);
	assert_int_equal(reply.results[1].item_count, 1);
	assert_int_equal(reply.items[0].mod_revision, 4);
	assert_int_equal(reply.items[0].lease, 5);
	kv_program_release(&p);
}

static void test_database__requests_carry_the_highest_revision_seen(void **state)
{
	(void)state;
	open_store();
	will_reply("ok 9");
	will_reply("ok 4");
	will_reply("ok 4");
	for (int i = 0; i < 3; i++)
		assert_int_equal(store_raise_revision(store, UINT64_MAX, &err), STORE_DONE);
	assert_string_equal(fake.requests[2].data, "9 raise 9223372036854775807");
}

static void test_database__a_malformed_reply_is_never_a_success(void **state)
{
	static const char *const replies[] = {
		"",          "ok",        "fine 9 9 0",  "ok 09 9 0",
		"ok 9 9",    "ok 9 10 0", "ok 9 9 0 0",  "ok 9 9 1 k v 1 1 1 0",
		"error 9 0", "error 9",   "error 9 999", "recovering 9 x",
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(replies); i++) {
		open_store();
		will_reply(replies[i]);
		will_reply(replies[i]);
		assert_int_equal(run(put), STORE_UNKNOWN);
		assert_int_equal(run(get), STORE_UNAVAILABLE);
		assert_string_equal(err.text, "store fake://: malformed reply");
	}
}

static void test_database__inspection_needs_a_verdict_on_durability(void **state)
{
	struct store_info info;

	(void)state;
	open_store();
	will_reply("ok 9 version 1.2 novelty x can_lose 1 warning a\033b failover_wait_s 60");
	will_reply("ok 9 version 1.2");
	assert_int_equal(store_inspect(store, &info, &err), STORE_DONE);
	assert_string_equal(info.product, "Fake 1.2");
	assert_true(info.can_lose_writes);
	assert_int_equal(info.failover_wait_s, 60);
	assert_null(strchr(info.warnings[0], '\033'));
	assert_int_equal(store_inspect(store, &info, &err), STORE_UNAVAILABLE);
}

/* --- Retries. */

static void test_database__a_write_is_retried_only_if_it_did_not_run(void **state)
{
	(void)state;
	open_store();
	will_fail(DATABASE_UNREACHABLE);
	will_fail(DATABASE_BUSY);
	will_fail(DATABASE_INTERRUPTED);
	assert_int_equal(run(put), STORE_UNKNOWN);
	assert_int_equal(fake.calls, 3);
	assert_true(store_has_responded(store));
}

static void test_database__a_grant_is_retried_with_the_same_id(void **state)
{
	(void)state;
	open_store();
	will_fail(DATABASE_INTERRUPTED);
	will_reply("ok 9");
	assert_int_equal(grant(STORE_PROCESS, 5), STORE_DONE);
	assert_string_equal(fake.requests[0].data, fake.requests[1].data);
	assert_non_null(strstr(fake.requests[0].data, " 5 lock"));
	assert_int_equal(fake.connections, 2);
}

static void test_database__a_revocation_stays_in_doubt_if_its_retry_fails(void **state)
{
	(void)state;
	open_store();
	will_fail(DATABASE_INTERRUPTED);
	will_fail(DATABASE_DENIED);
	assert_int_equal(store_lease_revoke(store, 1, &err), STORE_UNKNOWN);
}

static void test_database__a_server_that_never_responded_is_given_up_early(void **state)
{
	(void)state;
	open_store();
	for (int i = 0; i < 4; i++)
		will_fail(DATABASE_UNREACHABLE);
	assert_int_equal(run(put), STORE_UNAVAILABLE);
	assert_false(store_has_responded(store));
}

static void test_database__the_first_request_waits_for_a_failover(void **state)
{
	(void)state;
	open_store();
	fake.driver.can_fail_over = true;
	for (int i = 0; i < 4; i++)
		will_fail(DATABASE_UNREACHABLE);
	will_fail(DATABASE_DENIED);
	assert_int_equal(run(put), STORE_DENIED);
}

static void test_database__nothing_is_sent_while_the_wake_descriptor_is_readable(void **state)
{
	int wake[2];

	(void)state;
	open_store();
	assert_int_equal(pipe(wake), 0);
	close(wake[1]);
	store_wake_on(store, wake[0]);
	assert_int_equal(run(put), STORE_UNAVAILABLE);
	close(wake[0]);
}

/* --- Failover. */

static void test_database__recovery_is_reported_and_stops_only_some_grants(void **state)
{
	(void)state;
	open_store();
	will_reply("recovering 9 90000000");
	will_reply("ok 9");
	assert_int_equal(grant(STORE_HOST, 5), STORE_UNAVAILABLE);
	assert_non_null(strstr(err.text, "recovering from a failover"));
	assert_true(store_has_responded(store));
	assert_int_equal(fake.sockets[0], -1);
	((struct database_client *)store)->next_grant_ms = UINT64_MAX;
	assert_int_equal(grant(STORE_NOBODY, 5), STORE_UNAVAILABLE);
	assert_int_equal(grant(STORE_KEYS, 5), STORE_DONE);
	assert_true(store_recovery_ms(store) > 80000000);
}

static void test_database__a_refused_ttl_is_reported_with_the_limit(void **state)
{
	(void)state;
	open_store();
	will_reply("ttl 9 60");
	assert_int_equal(grant(STORE_PROCESS, 90), STORE_REFUSED);
	assert_non_null(strstr(err.text, "a TTL cannot exceed 60 s"));
}

/* --- Connections. */

static void test_database__a_connection_that_the_server_closed_is_not_used(void **state)
{
	(void)state;
	open_store();
	will_reply("ok 9 9 0");
	will_reply("ok 9 9 0");
	assert_int_equal(run(put), STORE_DONE);
	shutdown(fake.sockets[1], SHUT_WR);
	assert_int_equal(run(put), STORE_DONE);
	assert_int_equal(fake.connections, 2);
}

static void test_database__an_idle_connection_is_tested_before_a_write(void **state)
{
	(void)state;
	open_store();
	will_reply("ok 9 9 0");
	will_fail(DATABASE_INTERRUPTED);
	will_reply("ok 9 9 0");
	assert_int_equal(run(put), STORE_DONE);
	fake_clock_advance_ms(60000);
	assert_int_equal(run(put), STORE_DONE);
	assert_string_equal(fake.requests[1].data, "9 remaining 1");
	assert_int_equal(fake.connections, 2);
}

static void test_database__a_forked_process_opens_its_own_connection(void **state)
{
	int status;
	pid_t pid;

	(void)state;
	open_store();
	will_reply("ok 9 9 0");
	will_reply("ok 9 9 0");
	assert_int_equal(run(put), STORE_DONE);
	pid = fork();
	if (pid == 0)
		_exit(run(put) == STORE_DONE && fake.inherited == 1 && fake.connections == 2 ? 0
											     : 1);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
}

/* --- Watches. */

static struct store_watch *open_watch(uint64_t queue_revision)
{
	struct store_watch_options options = { .keys = get.range.keys,
					       .from_revision = 5,
					       .queue = { SPAN_LITERAL("a"), SPAN_LITERAL("z") },
					       .queue_revision = queue_revision };
	struct store_watch *w;

	open_store();
	will_reply("ok 9");
	assert_int_equal(grant(STORE_PROCESS, 5), STORE_DONE);
	assert_int_equal(store_watch_open(store, &options, &w, &err), STORE_DONE);
	return w;
}

static void test_database__a_watch_continues_after_partial_replies_and_outages(void **state)
{
	struct store_watch *w = open_watch(0);
	struct store_events events;

	(void)state;
	will_reply("ok 9 7 0 0");
	will_fail(DATABASE_INTERRUPTED);
	will_reply("ok 9 10 0 1 1 0 k _ 0 8 0 0");
	will_reply("error 20 7");
	assert_int_equal(store_watch_next(w, UINT64_MAX, &events, &err), STORE_DONE);
	assert_string_equal(fake.requests[3].data, "9 watch k _ 7 _ a z 0");
	assert_int_equal(events.count, 1);
	assert_true(events.items[0].is_deletion);
	assert_int_equal(store_watch_next(w, UINT64_MAX, &events, &err), STORE_REFUSED);
	assert_non_null(strstr(err.text, "changes from revision 10 on are no longer available"));
	store_watch_free(w);
}

static void test_database__a_watch_rejects_an_event_that_it_has_passed(void **state)
{
	struct store_watch *w = open_watch(0);
	struct store_events events;

	(void)state;
	will_reply("ok 9 10 0 1 1 0 k _ 0 4 0 0");
	assert_int_equal(store_watch_next(w, 0, &events, &err), STORE_UNAVAILABLE);
	assert_int_equal(events.count, 0);
	store_watch_free(w);
}

static void test_database__a_waiter_polls_with_renewals_and_disconnects_if_far_back(void **state)
{
	struct store_watch *w = open_watch(4);
	struct store_events events;
	uint64_t ttl_s;

	(void)state;
	will_reply("ok 9 10 200 0");
	assert_int_equal(store_watch_next(w, 0, &events, &err), STORE_DONE);
	assert_int_equal(fake.sockets[0], -1);

	will_reply("ok 9 5");
	will_reply("ok 9 10 1 0");
	assert_int_equal(store_lease_renew(store, 1, &ttl_s, &err), STORE_DONE);
	assert_int_equal(store_watch_next(w, 0, &events, &err), STORE_DONE);
	assert_int_equal(fake.calls, 4);
	assert_int_equal(fake.connections, 2);
	assert_true(fake.sockets[0] >= 0);
	store_watch_free(w);
}

/* Renew a lease on a server that is busy at first. */
static void renew_after_refusal(void)
{
	uint64_t ttl_s;

	will_fail(DATABASE_BUSY);
	will_reply("ok 9 5");
	assert_int_equal(store_lease_renew(store, 1, &ttl_s, &err), STORE_DONE);
}

static void test_database__a_blocked_holder_keeps_its_connection_and_its_long_wait(void **state)
{
	struct store_watch *w = open_watch(0);

	(void)state;
	renew_after_refusal();
	assert_int_equal(fake.connections, 1);
	assert_int_equal(fake.lock_waits_ms[2], fake.lock_waits_ms[1]);
	store_watch_free(w);
}

static void test_database__a_blocked_waiter_disconnects_and_waits_less_for_a_while(void **state)
{
	struct store_watch *w = open_watch(4);
	struct store_events events;

	(void)state;
	renew_after_refusal();
	assert_int_equal(fake.connections, 2);
	renew_after_refusal();
	assert_true(fake.lock_waits_ms[3] < fake.lock_waits_ms[1]);

	fake_clock_advance_ms(60000);
	will_reply("ok 9 10 1 0");
	assert_int_equal(store_watch_next(w, 0, &events, &err), STORE_DONE);
	renew_after_refusal();
	assert_int_equal(fake.lock_waits_ms[6], fake.lock_waits_ms[1]);
	store_watch_free(w);
}

static void test_database__a_busy_server_is_tried_until_shortly_before_the_deadline(void **state)
{
	struct database_client *c;

	(void)state;
	open_store();
	c = (struct database_client *)store;
	c->timeout_ms = 5000;
	for (int i = 0; i < STEPS_MAX; i++)
		will_fail(DATABASE_BUSY);
	assert_int_equal(run(put), STORE_UNAVAILABLE);
	assert_in_range(c->answered_ms, c->deadline_ms - 500, c->deadline_ms - 250);
}
