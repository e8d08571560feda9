/*
 * Tests the invariant of window.h: a limit of 1 per hour, on a store whose responses are late.
 */
#include "bin/dcount/counter/rule.h"

#include "base/array.h"
#include "os/clock.h"
#include "bin/dcount/counter/counter.h"

#include "unit/client/recipes/late_store.h"
#include "unit/fake_clock.h"
#include "unit/open_store.h"
#include "unit/unit.h"

constexpr uint64_t HOUR_MS = 3600 * 1000;
constexpr uint64_t TOLERANCE_MS = 200;
constexpr unsigned STEPS_MAX = 9; /* enough to reach the second extension of a window */

static const struct counter_rule anonymous = { .is_sum = true,
					       .amount = 1,
					       .has_most = true,
					       .most = 1,
					       .ttl_s = HOUR_MS / 1000,
					       .is_temporary = true };

struct scenario {
	const char *call; /* the idempotency key, or NULL */
	unsigned first_step, step_count; /* the requests whose responses are late */
	uint64_t delay_ms;
	const struct counter_rule *rival; /* what another client tries at the end of each delay */
	enum late_fault fault;
	unsigned fault_step;
};

static struct scenario scenario;
static char url[UNIT_PATH_BYTES + 16];
static struct late_store late;
static uint64_t rival_ms; /* when the other client last succeeded; 0: never */

/* Delay the response to the request that the store has just served. */
static enum store_result respond(enum store_result result)
{
	struct counter_change change;

	if (late.step < scenario.first_step ||
	    late.step - scenario.first_step >= scenario.step_count)
		return result;
	fake_clock_advance_ms(scenario.delay_ms);
	if (scenario.rival != nullptr) {
		struct store *s = open_store(url);

		if (rule_apply(s, "mail", scenario.rival, &change) == EXIT_YES)
			rival_ms = clock_now_ms();
		store_free(s);
	}
	return result;
}

static enum store_result slow_run(struct store *s, const struct kv_program *program,
				  struct kv_reply *reply, struct err *err)
{
	return respond(late_run(s, program, reply, err));
}

static enum store_result slow_grant(struct store *s, enum store_owner owner, uint64_t *ttl_s,
				    uint64_t *lease_out, struct err *err)
{
	return respond(late_grant(s, owner, ttl_s, lease_out, err));
}

static enum store_result slow_revoke(struct store *s, uint64_t lease, struct err *err)
{
	return respond(late_revoke(s, lease, err));
}

static enum store_result slow_renew(struct store *, uint64_t lease, uint64_t *ttl_s_out,
				    struct err *err)
{
	late.step++;
	return respond(store_lease_renew(late.real, lease, ttl_s_out, err));
}

static enum store_result slow_remaining(struct store *, uint64_t lease, uint64_t *ttl_s_out,
					uint64_t *left_s_out, struct err *err)
{
	late.step++;
	return respond(store_lease_remaining(late.real, lease, ttl_s_out, left_s_out, err));
}

static int64_t count(void)
{
	uint64_t revision;
	int64_t value;

	assert_int_equal(counter_read(late.real, "mail", 0, 0, &value, &revision), EXIT_YES);
	return value;
}

/* Assert that no other action is allowed within an hour of a call that has just succeeded. */
static void assert_window_is_whole(const struct counter_rule *rule)
{
	struct counter_change change;

	assert_true(rival_ms == 0 || clock_now_ms() - rival_ms >= HOUR_MS - TOLERANCE_MS);
	late_deliver(&late);
	if (rule->call != nullptr) /* no late request has removed the idempotency key */
		assert_int_equal(rule_apply(late.real, "mail", rule, &change), EXIT_YES);
	assert_int_equal(count(), 1);
	fake_clock_advance_ms(HOUR_MS - TOLERANCE_MS - 1);
	assert_int_equal(count(), 1);
}

/* Assert that the idempotency key of a call that has failed does not admit a repetition. */
static void assert_repetition_counts(const struct counter_rule *rule)
{
	struct counter_change change;

	fake_clock_advance_ms(2 * HOUR_MS);
	assert_int_equal(rule_apply(late.real, "mail", rule, &change), EXIT_YES);
	assert_int_equal(count(), 1);
}

/* Make one call on a new store, check what its status promises, and return that status. */
static enum exit_code play(struct scenario wanted)
{
	static const struct store_backend backend = { .run = slow_run,
						      .lease_grant = slow_grant,
						      .lease_revoke = slow_revoke,
						      .lease_renew = slow_renew,
						      .lease_remaining = slow_remaining,
						      .watch_open = late_watch_open };
	const bool is_reset = wanted.rival != nullptr && !wanted.rival->is_sum;
	struct unit_dir dir = unit_dir_make_fast();
	struct counter_rule rule = anonymous;
	struct counter_change change;
	enum exit_code code;

	(void)snprintf(url, sizeof(url), "local:%s/store.db", dir.path);
	fake_clock_start();
	scenario = wanted;
	rival_ms = 0;
	late = late_store_of(open_store(url));
	late.store.backend = &backend;
	late.fault = wanted.fault;
	late.fault_step = wanted.fault_step;
	rule.call = wanted.call;
	code = rule_apply(&late.store, "mail", &rule, &change);
	if (is_reset)
		assert_int_equal(count(), 0);
	else if (code == EXIT_YES)
		assert_window_is_whole(&rule);
	else if (code != EXIT_UNKNOWN)
		assert_repetition_counts(&rule);
	late_deliver(&late);
	store_free(late.real);
	fake_clock_end();
	unit_dir_remove(&dir);
	return code;
}

/* Delay each response in turn, alone and together with the next ones. */
static void delay_each_response(const char *call, uint64_t delay_ms)
{
	struct scenario s = { .call = call, .delay_ms = delay_ms };

	for (s.first_step = 1; s.first_step <= STEPS_MAX; s.first_step++) {
		for (s.step_count = 1; s.step_count <= 3; s.step_count++) {
			s.rival = nullptr;
			assert_int_equal(play(s), EXIT_YES);
			s.rival = &anonymous;
			assert_in_range(play(s), EXIT_YES, EXIT_NO);
		}
	}
}

static void test_window__counts_from_the_return_after_late_responses(void **)
{
	delay_each_response(nullptr, HOUR_MS / 4);
	delay_each_response("id", HOUR_MS / 4);
}

static void test_window__is_applied_for_again_if_it_ends_before_a_response(void **)
{
	delay_each_response(nullptr, 2 * HOUR_MS);
}

static void test_window__an_id_does_not_admit_a_call_whose_window_has_ended(void **)
{
	delay_each_response("id", 2 * HOUR_MS);
}

static void test_window__a_store_that_is_always_slow_admits_a_call(void **)
{
	const uint64_t delays_ms[] = { 150, 1000, 60000 };
	struct scenario s = { .first_step = 1, .step_count = UINT32_MAX };

	for (size_t i = 0; i < ARRAY_COUNT(delays_ms); i++) {
		s.delay_ms = delays_ms[i];
		assert_int_equal(play(s), EXIT_YES);
	}
}

static void test_window__a_store_that_is_always_too_slow_leaves_no_id(void **)
{
	struct scenario s = { .call = "id", .first_step = 1, .step_count = UINT32_MAX };

	for (s.delay_ms = HOUR_MS / 2; s.delay_ms <= 2 * HOUR_MS; s.delay_ms *= 2)
		assert_int_equal(play(s), EXIT_UNAVAILABLE);
}

static void test_window__survives_a_request_that_is_lost_or_arrives_late(void **)
{
	struct scenario s = { .call = "id", .first_step = 4, .step_count = 1 }; /* the change */

	for (s.delay_ms = HOUR_MS / 4; s.delay_ms <= 2 * HOUR_MS; s.delay_ms *= 8)
		for (s.fault = LATE_REFUSED; s.fault <= LATE_DELAYED; s.fault++)
			for (s.fault_step = 4; s.fault_step <= 4 + STEPS_MAX; s.fault_step++)
				(void)play(s); /* any status is right if it keeps its promise */
}

static void test_window__a_change_that_was_reset_does_not_count_again(void **)
{
	static const struct counter_rule reset = {};
	const struct scenario s = {
		.first_step = 3, .step_count = 1, .delay_ms = 1000, .rival = &reset
	};

	assert_int_equal(play(s), EXIT_YES);
}
