/*
 * Tests of a local store that is shared through several handles, as it is by several processes.
 * Writes through one handle must be visible through the others, including the end of a lease.
 */
#include "client/open/store_open.h"
#include "client/store.h"

#include <errno.h>
#include <signal.h>
#include <sqlite3.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "client/local/local_state.h"
#include "core/kv/clock_revision.h"
#include "os/clock.h"

#include "unit/fake_clock.h"
#include "unit/unit.h"

enum {
	TIMEOUT_MS = 60000,
	MANY = 1100,
	LATER = 200
};

struct shared {
	struct unit_dir dir;
	char url[UNIT_PATH_BYTES + 16];
};

static struct shared share(void)
{
	struct shared s = { .dir = unit_dir_make() };

	(void)snprintf(s.url, sizeof(s.url), "local:%s/store.db", s.dir.path);
	return s;
}

static struct store *open_store(const struct shared *shared)
{
	struct store *s;
	struct err err;

	if (store_open(&s, shared->url, TIMEOUT_MS, &err) < 0)
		fail_msg("%s", err.text);
	return s;
}

/* Store a number under key. Return the revision, or 0 if the lease has expired. */
static uint64_t put(struct store *s, const char *key, unsigned number, uint64_t lease)
{
	enum store_result result;
	struct kv_op op = { .type = KV_OP_PUT };
	struct kv_reply reply;
	uint64_t revision;
	char value[16];
	struct err err;

	(void)snprintf(value, sizeof(value), "%u", number);
	op.put = (struct kv_put){ span_str(key), span_str(value), lease, false, false, false };
	kv_reply_init(&reply);
	result = store_run_op(s, op, &reply, &err);
	if (result != STORE_DONE && reply.error != KV_ERR_LEASE_NOT_FOUND)
		fail_msg("%s", err.text);
	revision = result == STORE_DONE ? reply.revision : 0;
	kv_reply_release(&reply);
	return revision;
}

/* Check the value of key. "" means that the key must not exist. */
static void check_value(struct store *s, const char *key, const char *value)
{
	struct kv_op op = { .type = KV_OP_RANGE, .range.keys.key = span_str(key) };
	struct kv_reply reply;
	struct err err;

	kv_reply_init(&reply);
	if (store_run_op(s, op, &reply, &err) != STORE_DONE)
		fail_msg("%s", err.text);
	assert_int_equal(reply.item_count, value[0] != '\0');
	if (reply.item_count > 0)
		assert_span(reply.items[0].value, value);
	kv_reply_release(&reply);
}

static void test_local_store__other_handles_can_read_and_watch_a_write(void **state)
{
	struct store_watch_options options = { .keys.key = SPAN_LITERAL("a") };
	struct shared shared = share();
	struct store *one = open_store(&shared), *two = open_store(&shared), *late;
	struct store_events events;
	struct store_watch *w;
	unsigned seen = 0;
	struct err err;

	(void)state;
	assert_int_equal(store_watch_open(two, &options, &w, &err), STORE_DONE);
	for (unsigned i = 1; i <= MANY; i++) {
		assert_int_equal(put(i % 3 == 0 ? two : one, "a", i, 0), i + 1);
		if (i % 100 != 0)
			continue;
		while (seen < i) {
			assert_int_equal(store_watch_next(w, TIMEOUT_MS, &events, &err),
					 STORE_DONE);
			for (size_t k = 0; k < events.count; k++)
				assert_int_equal(events.items[k].item.mod_revision, ++seen + 1);
		}
	}
	late = open_store(&shared);
	check_value(late, "a", "1100");
	check_value(one, "a", "1100");
	store_watch_free(w);
	store_free(one);
	store_free(two);
	store_free(late);
	unit_dir_remove(&shared.dir);
}

/*
 * Put b and, in the same transaction, check that key had the value 1 at the given revision. Return
 * the transaction's revision.
 */
static uint64_t put_and_look_back(struct store *s, const char *key, uint64_t revision)
{
	struct kv_program p = { 0 };
	struct kv_reply reply;
	uint64_t done;
	struct err err;

	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN, .txn = { 0, 2, 0 } });
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_PUT,
					      .put = { .key = SPAN_LITERAL("b"),
						       .value = SPAN_LITERAL("1") } });
	kv_program_add_op(
		&p, (struct kv_op){ .type = KV_OP_RANGE,
				    .range = { .keys.key = span_str(key), .revision = revision } });
	kv_reply_init(&reply);
	if (store_run(s, &p, &reply, &err) != STORE_DONE)
		fail_msg("%s", err.text);
	assert_span(reply.items[0].value, "1");
	done = reply.revision;
	kv_reply_release(&reply);
	kv_program_release(&p);
	return done;
}

static void test_local_store__a_handle_opened_later_can_read_history(void **state)
{
	struct store_watch_options options = { .keys.key = SPAN_LITERAL("a"), .from_revision = 2 };
	struct shared shared = share();
	struct store *s = open_store(&shared), *present, *past;
	struct store_events events;
	struct store_watch *w;
	struct err err;

	(void)state;
	for (unsigned i = 1; i <= LATER; i++)
		assert_int_equal(put(s, "a", i, 0), i + 1);
	store_free(s);
	present = open_store(&shared);
	check_value(present, "a", "200");
	past = open_store(&shared);
	assert_int_equal(put_and_look_back(past, "a", 2), LATER + 2);
	check_value(present, "b", "1");
	assert_int_equal(put(present, "b", 2, 0), LATER + 3);
	check_value(past, "b", "2");
	store_free(present);
	s = open_store(&shared);
	assert_int_equal(store_watch_open(s, &options, &w, &err), STORE_DONE);
	assert_int_equal(store_watch_next(w, 0, &events, &err), STORE_DONE);
	assert_int_equal(events.count, LATER);
	store_watch_free(w);
	store_free(s);
	store_free(past);
	unit_dir_remove(&shared.dir);
}

static void test_local_store__a_watch_from_a_compacted_revision_fails(void **state)
{
	struct store_watch_options options = { .keys.key = SPAN_LITERAL("a"), .from_revision = 2 };
	struct shared shared = share();
	struct store *s = open_store(&shared);
	struct store_events events;
	struct store_watch *w;
	struct err err;

	(void)state;
	for (unsigned i = 1; i <= 2; i++)
		(void)put(s, "a", i, 0); /* other tests check the revisions */
	assert_int_equal(store_compact(s, 3, &err), STORE_DONE);
	assert_int_equal(store_watch_open(s, &options, &w, &err), STORE_DONE);
	assert_int_equal(store_watch_next(w, 0, &events, &err), STORE_REFUSED);
	store_watch_free(w);
	store_free(s);
	unit_dir_remove(&shared.dir);
}

static void test_local_store__any_handle_can_expire_a_lease(void **state)
{
	struct store_watch_options options = { .keys.key = SPAN_LITERAL("a") };
	struct shared shared = share();
	struct store *one, *two;
	uint64_t short_s = 1, long_s = 600, ending = 0, lasting;
	struct store_events events;
	struct store_watch *w;
	struct err err;

	(void)state;
	fake_clock_start();
	one = open_store(&shared);
	two = open_store(&shared);
	assert_int_equal(store_lease_grant(one, STORE_NOBODY, &long_s, &lasting, &err), STORE_DONE);
	assert_true(put(one, "b", 2, lasting) > 0);
	assert_int_equal(store_lease_grant(one, STORE_NOBODY, &short_s, &ending, &err), STORE_DONE);
	options.from_revision = put(one, "a", 1, ending) + 1;
	assert_int_equal(store_watch_open(two, &options, &w, &err), STORE_DONE);
	check_value(one, "a", "1");
	fake_clock_set_step_us(100000);
	assert_int_equal(store_watch_next(w, TIMEOUT_MS, &events, &err), STORE_DONE);
	assert_int_equal(events.count, 1);
	assert_true(events.items[0].is_deletion);
	check_value(one, "a", "");
	check_value(two, "b", "2");
	assert_int_equal(store_lease_renew(two, ending, &short_s, &err), STORE_DONE);
	assert_int_equal(short_s, 0);
	assert_int_equal(store_lease_revoke(two, ending, &err), STORE_REFUSED);
	store_watch_free(w);
	store_free(one);
	store_free(two);
	unit_dir_remove(&shared.dir);
	fake_clock_end();
}

/* Acquire a lock, write a byte to ready, and hold the lock until killed. */
static void hold(const struct shared *shared, int ready)
{
	struct store *s = open_store(shared);
	uint64_t ttl_s = 600, lease;
	struct err err;

	assert_int_equal(store_lease_grant(s, STORE_PROCESS, &ttl_s, &lease, &err), STORE_DONE);
	assert_true(put(s, "lock", 1, lease) > 0);
	assert_int_equal(write(ready, "", 1), 1);
	for (;;)
		pause();
}

static void test_local_store__a_process_lease_is_revoked_when_its_owner_is_killed(void **state)
{
	struct store_watch_options options = { .keys.key = SPAN_LITERAL("lock") };
	struct shared shared = share();
	struct store_events events;
	struct store_watch *w;
	int ready[2];
	struct store *s;
	struct err err;
	pid_t pid;
	char c;

	(void)state;
	assert_int_equal(pipe(ready), 0);
	fflush(NULL);
	pid = fork();
	if (pid == 0)
		hold(&shared, ready[1]);
	close(ready[1]);
	assert_int_equal(read(ready[0], &c, 1), 1);
	close(ready[0]);
	s = open_store(&shared);
	check_value(s, "lock", "1");
	assert_int_equal(store_watch_open(s, &options, &w, &err), STORE_DONE);
	assert_int_equal(store_watch_next(w, 1, &events, &err), STORE_DONE);
	assert_int_equal(events.count, 0);
	kill(pid, SIGKILL); /* leave it a zombie, as under a parent that does not reap */
	assert_int_equal(store_watch_next(w, TIMEOUT_MS, &events, &err), STORE_DONE);
	assert_int_equal(events.count, 1);
	assert_true(events.items[0].is_deletion);
	waitpid(pid, NULL, 0);
	store_watch_free(w);
	store_free(s);
	unit_dir_remove(&shared.dir);
}

/* Simulate a reboot by changing the boot ID recorded in the store. */
static void restart_host(const struct shared *shared)
{
	struct rows_config config = { .path = shared->url + strlen("local:"),
				      .timeout_ms = TIMEOUT_MS };
	struct local_state l = { .path = NULL };

	assert_int_equal(local_state_open(&l, &config, NULL), 0);
	assert_int_equal(local_state_begin(&l, ROWS_WRITE, NULL), 0);
	l.head.clock.boot_id[0] ^= 1;
	l.has_written = true;
	assert_int_equal(local_state_commit(&l, NULL), 0);
	local_state_release(&l);
}

static void test_local_store__revisions_are_not_reused_after_a_reboot(void **state)
{
	struct shared shared = share();
	struct store *s = open_store(&shared);
	uint64_t long_s = 600, lasting, owned, revision;
	struct err err;

	(void)state;
	assert_int_equal(store_lease_grant(s, STORE_NOBODY, &long_s, &lasting, &err), STORE_DONE);
	assert_int_equal(store_lease_grant(s, STORE_PROCESS, &long_s, &owned, &err), STORE_DONE);
	(void)put(s, "kept", 1, 0);
	(void)put(s, "leased", 2, lasting);
	revision = put(s, "lock", 3, owned);
	store_free(s);
	restart_host(&shared);
	s = open_store(&shared);
	check_value(s, "kept", "1");
	check_value(s, "leased", "2");
	check_value(s, "lock", "");
	/* A power failure may lose the last commits, so all reserved revisions are skipped. */
	assert_true(put(s, "kept", 4, 0) > revision + 90000);
	check_value(s, "kept", "4");
	store_free(s);
	unit_dir_remove(&shared.dir);
}

static int open_or_recreate(struct store **out, const char *url, struct err *err)
{
	struct store_settings settings = { .url = url,
					   .timeout_ms = TIMEOUT_MS,
					   .may_recreate = true };

	return store_open_with(out, settings, err);
}

/* A cleanup script may delete the WAL. Acknowledged writes must not be lost silently. */
static void test_local_store__a_store_without_its_wal_fails_until_recreated(void **state)
{
	struct shared shared = share();
	uint64_t revision = 0;
	char path[UNIT_PATH_BYTES + 16];

	(void)state;
	(void)snprintf(path, sizeof(path), "%s/store.db-wal", shared.dir.path);
	for (unsigned i = 0; i < 3; i++) {
		struct store *s = open_store(&shared);
		struct err err;
		uint64_t next = put(s, "a", i, 0);

		assert_true(next > revision);
		revision = put(s, "a", i, 0);
		store_free(s);
		assert_int_equal(unlink(path), 0);
		assert_int_equal(store_open(&s, shared.url, TIMEOUT_MS, &err), -EBADMSG);
		assert_non_null(strstr(err.hint, "--new-store"));
		assert_int_equal(open_or_recreate(&s, shared.url, &err), 0);
		store_free(s);
	}
	unit_dir_remove(&shared.dir);
}

/* Without a reboot, losing the WAL must not release a lock that was already checkpointed. */
static void test_local_store__a_running_holder_keeps_its_lock_if_the_wal_is_lost(void **state)
{
	struct shared shared = share();
	struct store *holder = open_store(&shared), *other;
	uint64_t ttl_s = 600, lease;
	char path[UNIT_PATH_BYTES + 16];
	sqlite3 *db;
	struct err err;

	(void)state;
	assert_int_equal(store_lease_grant(holder, STORE_PROCESS, &ttl_s, &lease, &err),
			 STORE_DONE);
	(void)put(holder, "lock", 1, lease);
	assert_int_equal(sqlite3_open(shared.url + strlen("local:"), &db), SQLITE_OK);
	assert_int_equal(sqlite3_exec(db, "PRAGMA wal_checkpoint(FULL)", NULL, NULL, NULL),
			 SQLITE_OK);
	sqlite3_close_v2(db);
	(void)snprintf(path, sizeof(path), "%s/store.db-wal", shared.dir.path);
	assert_int_equal(unlink(path), 0);
	other = open_store(&shared);
	check_value(other, "lock", "1");
	store_free(holder);
	store_free(other);
	other = open_store(&shared);
	check_value(other, "lock", "");
	store_free(other);
	unit_dir_remove(&shared.dir);
}

static void test_local_store__a_lost_file_fails_or_is_recreated_at_higher_revisions(void **state)
{
	struct shared shared = share();
	struct store *s = open_store(&shared);
	uint64_t least = kv_clock_revision(clock_wall_ms());
	struct err err;

	(void)state;
	(void)put(s, "a", 1, 0);
	store_free(s);
	assert_int_equal(unlink(shared.url + strlen("local:")), 0);
	assert_int_equal(store_open(&s, shared.url, TIMEOUT_MS, &err), -ENOENT);
	assert_non_null(strstr(err.hint, "--new-store"));
	assert_int_equal(open_or_recreate(&s, shared.url, &err), 0);
	check_value(s, "a", "");
	assert_in_range(put(s, "a", 2, 0), least + 1, UINT64_C(99999999999999));
	store_free(s);
	assert_int_equal(open_or_recreate(&s, shared.url, &err), 0);
	check_value(s, "a", "2"); /* an existing store is not replaced */
	store_free(s);
	unit_dir_remove(&shared.dir);
}

static void test_local_store__a_missing_directory_is_reported_and_not_created(void **state)
{
	struct shared shared = share();
	char url[sizeof(shared.url) + 16];
	struct store *s;
	struct err err;

	(void)state;
	(void)snprintf(url, sizeof(url), "local:%s/mispelt/store.db", shared.dir.path);
	assert_int_equal(store_open(&s, url, TIMEOUT_MS, &err), -ENOENT);
	assert_non_null(strstr(err.text, "/mispelt does not exist"));
	assert_int_equal(open_or_recreate(&s, url, &err), -ENOENT);
	unit_dir_remove(&shared.dir);
}

/* --- Syncs. */

static unsigned sync_count;

/* These two override the functions of the C library. */
int fsync(int fd)
{
	sync_count++;
	return (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd)
{
	return fsync(fd);
}

/* Run a transaction of two operations, and return whether it has synced anything. */
static bool syncs(struct store *s, struct kv_op first, struct kv_op second)
{
	struct kv_op ops[] = { { .type = KV_OP_TXN, .txn.success_count = 2 }, first, second };
	struct kv_program program = { .ops = ops, .op_count = ARRAY_COUNT(ops) };
	struct kv_reply reply;

	kv_reply_init(&reply);
	sync_count = 0;
	assert_int_equal(store_run(s, &program, &reply, NULL), STORE_DONE);
	kv_reply_release(&reply);
	return sync_count > 0;
}

static struct kv_op put_op(const char *key, uint64_t lease)
{
	return (struct kv_op){ .type = KV_OP_PUT, .put = { .key = span_str(key), .lease = lease } };
}

static void test_local_store__only_what_ends_with_its_process_is_not_synced(void **state)
{
	const struct kv_op deletion = { .type = KV_OP_DELETE, .del.keys.key = SPAN_LITERAL("b") };
	struct shared shared = share();
	struct store *s = open_store(&shared);
	uint64_t ttl_s = 600, lasting, owned;

	(void)state;
	assert_int_equal(store_lease_grant(s, STORE_NOBODY, &ttl_s, &lasting, NULL), STORE_DONE);
	assert_int_equal(store_lease_grant(s, STORE_PROCESS, &ttl_s, &owned, NULL), STORE_DONE);
	assert_true(syncs(s, put_op("a", owned), put_op("b", 0)));
	assert_false(syncs(s, put_op("a", owned), put_op("c", owned)));
	assert_true(syncs(s, put_op("b", lasting), put_op("a", owned)));
	assert_true(syncs(s, put_op("a", owned), deletion));
	sync_count = 0;
	assert_int_equal(store_lease_renew(s, owned, &ttl_s, NULL), STORE_DONE);
	assert_int_equal(sync_count, 0);
	assert_int_equal(store_lease_revoke(s, lasting, NULL), STORE_DONE);
	assert_int_not_equal(sync_count, 0);
	store_free(s);
	unit_dir_remove(&shared.dir);
}

/* Advance to the last reserved revision, as many locks would, and return it. */
static uint64_t use_up_revisions(const struct shared *shared)
{
	struct rows_config config = { .path = shared->url + strlen("local:"),
				      .timeout_ms = TIMEOUT_MS };
	struct local_state l = { .path = NULL };
	uint64_t revision;

	assert_int_equal(local_state_open(&l, &config, NULL), 0);
	assert_int_equal(local_state_begin(&l, ROWS_WRITE_NO_SYNC, NULL), 0);
	revision = l.head.revision = l.head.reserved;
	l.has_written = true;
	assert_int_equal(local_state_commit(&l, NULL), 0);
	assert_int_equal(l.head.reserved, revision);
	local_state_release(&l);
	return revision;
}

static void test_local_store__a_lock_beyond_the_reserved_revisions_is_synced(void **state)
{
	struct shared shared = share();
	struct store *s = open_store(&shared);
	uint64_t ttl_s = 600, owned, reserved;

	(void)state;
	assert_int_equal(store_lease_grant(s, STORE_PROCESS, &ttl_s, &owned, NULL), STORE_DONE);
	(void)put(s, "kept", 1, 0);
	reserved = use_up_revisions(&shared);
	assert_true(syncs(s, put_op("a", owned), put_op("b", owned)));
	assert_false(syncs(s, put_op("a", owned), put_op("b", owned)));
	assert_true(use_up_revisions(&shared) > reserved + 2);
	store_free(s);
	unit_dir_remove(&shared.dir);
}
