/*
 * Tests for checking histories by revision: one valid history, and one violation of each rule.
 */
#include "core/history/revisions.h"

#include "unit/unit.h"

/* A compact form of an event on the key x. */
struct short_event {
	const char *process, *type, *op, *value, *second;
	uint64_t revision, changed;
};

static struct history_event_word word(const char *text)
{
	return (struct history_event_word){ .is_nil = text == NULL,
					    .text = span_str(text == NULL ? "" : text) };
}

static enum history_revisions_result check_revisions(const struct short_event *events, size_t count,
						     const char **what)
{
	struct history *h = history_new(HISTORY_KV, count);
	struct history_violation fault = { 0 };
	enum history_revisions_result result;
	uint64_t line;
	struct err err;

	for (size_t i = 0; i < count; i++) {
		const struct short_event *e = &events[i];
		struct history_event event = { .process = span_str(e->process),
					       .op = span_str(e->op),
					       .key = word("x"),
					       .value = word(e->value),
					       .second = word(e->second),
					       .is_pair = strcmp(e->op, "cas") == 0,
					       .revision = e->revision,
					       .changed = e->changed };

		assert_true(history_event_type_of(span_str(e->type), &event.type));
		if (history_add(h, &event, i + 1, &err) < 0)
			fail_msg("event %zu: %s", i, err.text);
	}
	assert_int_equal(history_end(h, &line, &err), 0);
	result = history_check_revisions(h, &fault);
	*what = fault.what;
	history_free(h);
	return result;
}

#define JUDGE(events, what) check_revisions(events, ARRAY_COUNT(events), what)

static void test_history_revisions__a_read_places_a_write_of_unknown_outcome(void **state)
{
	static const struct short_event events[] = {
		{ "0", "invoke", "get", NULL, NULL, 0, 0 },
		{ "0", "ok", "get", NULL, NULL, 1, 0 },
		{ "1", "invoke", "put", "a", NULL, 0, 0 },
		{ "1", "info", "put", NULL, NULL, 0, 0 },
		{ "0", "invoke", "put", "b", NULL, 0, 0 },
		{ "0", "ok", "put", NULL, NULL, 2, 2 },
		{ "0", "invoke", "get", NULL, NULL, 0, 0 },
		{ "0", "ok", "get", "a", NULL, 5, 3 },
		{ "0", "invoke", "cas", "a", "c", 0, 0 },
		{ "0", "ok", "cas", "a", "c", 6, 6 },
		{ "0", "invoke", "delete", NULL, NULL, 0, 0 },
		{ "0", "ok", "delete", NULL, NULL, 7, 7 },
		{ "0", "invoke", "delete", NULL, NULL, 0, 0 },
		{ "0", "ok", "delete", NULL, NULL, 7, 0 },
		{ "0", "invoke", "get", NULL, NULL, 0, 0 },
		{ "0", "ok", "get", NULL, NULL, 7, 0 },
	};
	const char *what;

	(void)state;
	assert_int_equal(JUDGE(events, &what), HISTORY_HOLDS);
}

static void test_history_revisions__each_kind_of_violation_is_detected(void **state)
{
	/*
	 * Each case is a call and its response, after a put of a at revision 2 and of b at revision
	 * 4.
	 */
	static const struct {
		struct short_event call, answer;
		const char *what;
	} cases[] = {
		{ { "1", "invoke", "get", NULL, NULL, 0, 0 },
		  { "1", "ok", "get", "b", NULL, 4, 4 },
		  NULL },
		{ { "1", "invoke", "get", NULL, NULL, 0, 0 },
		  { "1", "ok", "get", "a", NULL, 3, 2 },
		  "is older than a response that preceded its call" },
		{ { "1", "invoke", "get", NULL, NULL, 0, 0 },
		  { "1", "ok", "get", "a", NULL, 4, 2 },
		  "misses a change" },
		{ { "1", "invoke", "get", NULL, NULL, 0, 0 },
		  { "1", "ok", "get", "a", NULL, 4, 4 },
		  "reads a value other than the latest" },
		{ { "1", "invoke", "get", NULL, NULL, 0, 0 },
		  { "1", "ok", "get", NULL, NULL, 4, 0 },
		  "reads a value other than the latest" },
		{ { "1", "invoke", "get", NULL, NULL, 0, 0 },
		  { "1", "ok", "get", "c", NULL, 5, 5 },
		  "reads a value that was never written" },
		{ { "1", "invoke", "put", "c", NULL, 0, 0 },
		  { "1", "ok", "put", NULL, NULL, 4, 4 },
		  "changes the key at the revision of another change" },
		{ { "1", "invoke", "cas", "a", "c", 0, 0 },
		  { "1", "ok", "cas", "a", "c", 5, 5 },
		  "swaps a value other than the current one" },
		{ { "1", "invoke", "get", NULL, NULL, 0, 0 },
		  { "1", "ok", "get", "b", NULL, 0, 4 },
		  "has no revision" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		struct short_event events[] = {
			{ "0", "invoke", "put", "a", NULL, 0, 0 },
			{ "0", "ok", "put", NULL, NULL, 2, 2 },
			{ "0", "invoke", "put", "b", NULL, 0, 0 },
			{ "0", "ok", "put", NULL, NULL, 4, 4 },
			cases[i].call,
			cases[i].answer,
		};
		const char *what;

		assert_int_equal(JUDGE(events, &what), cases[i].what == NULL ? HISTORY_HOLDS
						       : cases[i].answer.revision == 0
							       ? HISTORY_NO_REVISIONS
							       : HISTORY_FAILS);
		if (cases[i].what != NULL)
			assert_string_equal(what, cases[i].what);
	}
}

static void test_history_revisions__an_observed_swap_of_unknown_outcome_is_checked(void **state)
{
	/* The value is b when the swap takes effect, so only a swap that expects b is valid. */
	static const struct {
		const char *expected;
		enum history_revisions_result result;
	} cases[] = { { "b", HISTORY_HOLDS }, { "a", HISTORY_FAILS }, { NULL, HISTORY_FAILS } };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		struct short_event events[] = {
			{ "0", "invoke", "put", "a", NULL, 0, 0 },
			{ "0", "ok", "put", NULL, NULL, 2, 2 },
			{ "0", "invoke", "put", "b", NULL, 0, 0 },
			{ "0", "ok", "put", NULL, NULL, 3, 3 },
			{ "1", "invoke", "cas", cases[i].expected, "c", 0, 0 },
			{ "1", "info", "cas", NULL, NULL, 0, 0 },
			{ "2", "invoke", "cas", "a", "never read", 0, 0 },
			{ "0", "invoke", "get", NULL, NULL, 0, 0 },
			{ "0", "ok", "get", "c", NULL, 4, 4 },
		};
		const char *what;

		assert_int_equal(JUDGE(events, &what), cases[i].result);
		if (cases[i].result == HISTORY_FAILS)
			assert_string_equal(what, "swaps a value other than the current one");
	}
}

static void test_history_revisions__a_write_that_only_a_swap_saw_takes_effect_once(void **state)
{
	/* No read sees the put of a or the swap from a to b, whose outcomes are unknown. */
	static const struct {
		const char *first, *second; /* the values that two successful swaps expect */
		uint64_t revision; /* of the first swap */
		enum history_revisions_result result;
	} cases[] = {
		{ "a", "c", 3, HISTORY_HOLDS },
		{ "b", "c", 4, HISTORY_HOLDS },
		{ NULL, "b", 2, HISTORY_HOLDS },
		{ "a", "a", 3, HISTORY_FAILS }, /* a lost update */
		{ "a", "b", 3, HISTORY_FAILS }, /* the unknown swap needs a too */
		{ "b", "a", 4, HISTORY_FAILS },
		{ "a", "c", 2, HISTORY_FAILS }, /* the key was still absent at revision 1 */
		{ "b", "c", 1, HISTORY_FAILS },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		uint64_t revision = cases[i].revision;
		struct short_event events[] = {
			{ "1", "invoke", "put", "a", NULL, 0, 0 },
			{ "2", "invoke", "cas", "a", "b", 0, 0 },
			{ "0", "invoke", "get", NULL, NULL, 0, 0 },
			{ "0", "ok", "get", NULL, NULL, 1, 0 },
			{ "0", "invoke", "cas", cases[i].first, "c", 0, 0 },
			{ "0", "ok", "cas", cases[i].first, "c", revision, revision },
			{ "0", "invoke", "cas", cases[i].second, "d", 0, 0 },
			{ "0", "ok", "cas", cases[i].second, "d", 9, 9 },
		};
		const char *what;

		assert_int_equal(JUDGE(events, &what), cases[i].result);
	}
}
