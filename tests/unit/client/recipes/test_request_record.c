/*
 * Tests of request records when a write has an unknown outcome, because either the request or the
 * response is lost.
 */
#include "client/recipes/request_record.h"

#include <limits.h>

#include "client/open/store_open.h"
#include "unit/client/recipes/lossy_store.h"
#include "unit/unit.h"

enum {
	TIMEOUT_MS = 60000,
	LEASE_S = 3600
};

struct world {
	struct unit_dir dir;
	struct lossy lossy;
	struct request_record record;
	struct lease lease;
};

static void open_world(struct world *w, bool is_late)
{
	char url[UNIT_PATH_BYTES + 16];
	struct err err;

	*w = (struct world){ .dir = unit_dir_make(),
			     .lossy = { .store.backend = &lossy_backend, .is_late = is_late } };
	(void)snprintf(url, sizeof(url), "local:%s/store.db", w->dir.path);
	if (store_open(&w->lossy.file, url, TIMEOUT_MS, &err) < 0)
		fail_msg("%s", err.text);
	request_record_init(&w->record, &w->lossy.store, "test", "key");
	assert_int_equal(lease_grant(&w->lease, &w->lossy.store, STORE_NOBODY, LEASE_S, &err),
			 STORE_DONE);
}

static void close_world(struct world *w)
{
	request_record_release(&w->record);
	store_free(w->lossy.file);
	unit_dir_remove(&w->dir);
}

/* Return the record's state as another client would see it. */
static enum request_state state_of(struct world *w)
{
	struct request_record seen;
	enum request_state state;

	request_record_init(&seen, &w->lossy.store, "test", "key");
	assert_int_equal(request_record_read(&seen, false), STORE_DONE);
	state = seen.state;
	request_record_release(&seen);
	return state;
}

static void start(struct world *w)
{
	bool is_ours = false;

	assert_int_equal(request_record_start(&w->record, 1, &w->lease, &is_ours), STORE_DONE);
	assert_true(is_ours);
	assert_int_equal(state_of(w), REQUEST_RUNNING);
}

static void run_through(bool is_late, enum request_state end, uint64_t kept_s)
{
	bool is_ours = false;
	struct world w;

	open_world(&w, is_late);
	w.lossy.losses = 2;
	start(&w);
	w.lossy.losses = 2;
	assert_int_equal(request_record_finish(&w.record, end, kept_s, &is_ours), STORE_DONE);
	assert_true(is_ours);
	assert_int_equal(state_of(&w), end);
	is_ours = false;
	w.lossy.losses = 2;
	assert_int_equal(request_record_forget(&w.record, &is_ours), STORE_DONE);
	assert_true(is_ours);
	assert_int_equal(state_of(&w), REQUEST_NONE);
	close_world(&w);
}

static void test_request_record__a_run_survives_lost_responses(void **state)
{
	(void)state;
	for (int is_late = 0; is_late < 2; is_late++) {
		run_through(is_late, REQUEST_DONE, LEASE_S);
		run_through(is_late, REQUEST_DONE, 0);
		run_through(is_late, REQUEST_FAILED, LEASE_S);
	}
}

static void test_request_record__a_run_by_another_client_is_not_claimed(void **state)
{
	struct request_record other;
	struct lease lease;
	struct world w;
	struct err err;
	bool is_ours;

	(void)state;
	open_world(&w, false);
	assert_int_equal(lease_grant(&lease, &w.lossy.store, STORE_NOBODY, LEASE_S, &err),
			 STORE_DONE);
	request_record_init(&other, &w.lossy.store, "test", "key");
	assert_int_equal(request_record_start(&other, 1, &lease, &is_ours), STORE_DONE);
	assert_true(is_ours);
	w.lossy.losses = 1;
	assert_int_equal(request_record_start(&w.record, 1, &w.lease, &is_ours), STORE_DONE);
	assert_false(is_ours);
	assert_int_equal(request_record_forget(&w.record, &is_ours), STORE_DONE);
	assert_false(is_ours);
	request_record_release(&other);
	close_world(&w);
}

static void test_request_record__requests_with_the_same_guard_exclude_each_other(void **state)
{
	struct request_record other;
	struct lease lease;
	struct world w;
	bool is_ours;

	(void)state;
	open_world(&w, false);
	assert_int_equal(lease_grant(&lease, &w.lossy.store, STORE_NOBODY, LEASE_S, NULL),
			 STORE_DONE);
	request_record_init(&other, &w.lossy.store, "test", "other");
	buf_add_str(&other.guard_key, "guard");
	buf_add_str(&w.record.guard_key, "guard");
	assert_int_equal(request_record_read(&other, false), STORE_DONE);
	assert_false(other.is_barred);
	start(&w);
	assert_int_equal(request_record_start(&other, 1, &lease, &is_ours), STORE_DONE);
	assert_false(is_ours);
	request_record_release(&other);
	close_world(&w);
}

static void test_request_record__an_unresponsive_store_gives_an_unknown_outcome(void **state)
{
	struct world w;
	bool is_ours;

	(void)state;
	open_world(&w, true);
	w.lossy.losses = UINT32_MAX;
	assert_int_equal(request_record_start(&w.record, 1, &w.lease, &is_ours), STORE_UNKNOWN);
	close_world(&w);
}

struct seen {
	size_t count;
	enum request_state state;
	char key[16];
};

static void see(void *arg, const char *key, const struct request_record *r)
{
	struct seen *seen = arg;

	seen->count++;
	seen->state = r->state;
	(void)snprintf(seen->key, sizeof(seen->key), "%s", key);
}

static void test_request_record__listing_detects_a_crashed_runner(void **state)
{
	struct seen seen = { 0 };
	struct world w;
	struct err err;

	(void)state;
	open_world(&w, false);
	start(&w);
	assert_int_equal(request_record_list(&w.lossy.store, "test", "k", see, &seen, &err),
			 STORE_DONE);
	assert_int_equal(seen.state, REQUEST_RUNNING);
	assert_string_equal(seen.key, "key");
	assert_int_equal(store_lease_revoke(w.lossy.file, w.lease.id, &err), STORE_DONE);
	assert_int_equal(request_record_list(&w.lossy.store, "test", "", see, &seen, &err),
			 STORE_DONE);
	assert_int_equal(seen.state, REQUEST_CRASHED);
	assert_int_equal(request_record_list(&w.lossy.store, "test", "x", see, &seen, &err),
			 STORE_DONE);
	assert_int_equal(seen.count, 2);
	close_world(&w);
}

static void test_request_record__an_unacknowledged_restore_can_be_repeated(void **state)
{
	struct lease second, third;
	uint64_t revision;
	bool is_ours = false;
	struct world w;

	(void)state;
	open_world(&w, true);
	buf_add_str(&w.record.guard_key, "guard");
	start(&w);
	revision = w.record.revision;
	assert_int_equal(store_lease_revoke(w.lossy.file, w.lease.id, NULL), STORE_DONE);
	assert_int_equal(lease_grant(&second, &w.lossy.store, STORE_NOBODY, LEASE_S, NULL),
			 STORE_DONE);
	assert_int_equal(lease_grant(&third, &w.lossy.store, STORE_NOBODY, LEASE_S, NULL),
			 STORE_DONE);
	w.lossy.losses = UINT_MAX;
	assert_int_equal(request_record_restore(&w.record, &second, &is_ours), STORE_UNKNOWN);
	assert_int_equal(w.record.revision, revision);
	w.lossy.losses = 0;
	assert_int_equal(request_record_restore(&w.record, &third, &is_ours), STORE_DONE);
	assert_true(is_ours);
	close_world(&w);
}

static void test_request_record__a_result_replaces_an_unacknowledged_restore(void **state)
{
	bool is_ours = false;
	struct world w;

	(void)state;
	open_world(&w, true);
	start(&w);
	w.lossy.losses = UINT_MAX;
	assert_int_equal(request_record_restore(&w.record, &w.lease, &is_ours), STORE_UNKNOWN);
	w.lossy.losses = 0;
	assert_int_equal(request_record_finish(&w.record, REQUEST_DONE, 0, &is_ours), STORE_DONE);
	assert_true(is_ours);
	assert_int_equal(state_of(&w), REQUEST_DONE);
	close_world(&w);
}
