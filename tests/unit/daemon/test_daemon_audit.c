/*
 * Tests of the audit log. The loop's clock and timer are replaced, so no test waits for a period.
 */
#include "daemon/audit.h"

#include "unit/unit.h"

static struct loop_timer {
	loop_fn *on_time;
	void *arg;
	uint64_t at_ms;
} timer;

static const struct daemon_log text_log;

uint64_t loop_now_ms(const struct loop *loop)
{
	(void)loop;
	return 5;
}

struct loop_timer *loop_timer_new(struct loop *loop, loop_fn *on_time, void *arg)
{
	(void)loop;
	timer = (struct loop_timer){ .on_time = on_time, .arg = arg };
	return &timer;
}

void loop_timer_set(struct loop_timer *t, uint64_t at_ms)
{
	t->at_ms = at_ms;
}

void loop_timer_free(struct loop_timer *t)
{
	(void)t;
}

/* End the period, if the timer is set for its end. */
static void pass_period(void)
{
	if (timer.at_ms != 5 + AUDIT_PERIOD_MS)
		return;
	timer.at_ms = 0;
	timer.on_time(timer.arg);
}

static size_t occurrences(const struct unit_child *child, const char *text)
{
	size_t count = 0;

	for (const char *at = strstr(child->said, text); at != NULL; at = strstr(at + 1, text))
		count++;
	return count;
}

static void log_each_kind(void *arg)
{
	struct audit *a = audit_new(&text_log, NULL);
	struct address address;

	(void)arg;
	assert_true(address_parse(SPAN_LITERAL("192.0.2.1:7"), &address));
	audit_auth_failure(
		a, &(struct audit_event){ "bad", &address, SPAN_LITERAL("root\0x"), "a\nb" });
	audit_refusal(a, &(struct audit_event){ .what = "full" });
	audit_admin(a, &(struct audit_event){ .what = "add", .identity = SPAN_LITERAL("root") });
	audit_free(a);
}

static void test_daemon_audit__events_name_the_peer_and_cannot_forge_one(void **state)
{
	struct unit_child child;

	(void)state;
	unit_fork(&child, log_each_kind, NULL);
	assert_non_null(strstr(child.said,
			       " warning audit: bad address=192.0.2.1:7 identity=root?x "
			       "detail=\"a\\u000ab\" kind=auth_failure\n"));
	assert_non_null(
		strstr(child.said, " warning audit: full address=- identity=- kind=refusal\n"));
	assert_non_null(
		strstr(child.said, " info audit: add address=- identity=root kind=admin\n"));
	assert_int_equal(occurrences(&child, "\n"), 3);
}

static void flood(void *arg)
{
	struct audit *a = audit_new(&text_log, NULL);
	struct buf metrics = BUF_INIT(1000);

	(void)arg;
	for (int period = 1; period <= 3; period++) {
		pass_period();
		for (int i = 0; i < AUDIT_LINES_MAX + period; i++) {
			audit_auth_failure(a, &(struct audit_event){ .what = "bad" });
			audit_admin(a, &(struct audit_event){ .what = "add" });
		}
		audit_auth_failure(a, &(struct audit_event){ .what = "rare" });
	}
	audit_write_metrics(a, &(struct metrics_writer){ .out = &metrics, .tool = "t" });
	fputs(metrics.data, stderr);
	buf_release(&metrics);
	audit_free(a);
}

static void test_daemon_audit__a_flood_is_counted_and_hides_no_other_event(void **state)
{
	struct unit_child child;

	(void)state;
	unit_fork(&child, flood, NULL);
	assert_int_equal(occurrences(&child, "bad address="), 3 * AUDIT_LINES_MAX);
	assert_int_equal(occurrences(&child, "bad suppressed=1 kind=auth_failure\n"), 1);
	assert_int_equal(occurrences(&child, "bad suppressed=2 "), 1);
	assert_int_equal(occurrences(&child, "bad suppressed=3 "), 1);
	assert_int_equal(occurrences(&child, "rare address="), 3);
	assert_int_equal(occurrences(&child, "add address="), 3 * AUDIT_LINES_MAX + 6);
	assert_int_equal(occurrences(&child, "\nt_auth_failures_total 39\n"), 1);
	assert_int_equal(occurrences(&child, "\nt_refusals_total 0\n"), 1);
}

static void flood_with_distinct_texts(void *arg)
{
	struct audit *a = audit_new(&text_log, NULL);
	char what[16];

	(void)arg;
	for (int i = 0; i < AUDIT_TEXTS_MAX + AUDIT_LINES_MAX + 7; i++) {
		(void)snprintf(what, sizeof(what), "text %d", i);
		audit_refusal(a, &(struct audit_event){ .what = what });
	}
	audit_free(a);
}

static void test_daemon_audit__texts_beyond_the_limit_share_a_budget(void **state)
{
	struct unit_child child;

	(void)state;
	unit_fork(&child, flood_with_distinct_texts, NULL);
	assert_int_equal(occurrences(&child, " address="), AUDIT_TEXTS_MAX + AUDIT_LINES_MAX);
	assert_int_equal(occurrences(&child, "other events suppressed=7 "), 1);
}

static void log_oversized_event(void *arg)
{
	struct audit *a = audit_new(&text_log, NULL);
	char text[5000] = "";

	(void)arg;
	memset(text, '\1', sizeof(text) - 1);
	audit_refusal(a, &(struct audit_event){ "long", NULL, span_str(text), text });
	audit_free(a);
}

static void test_daemon_audit__long_input_displaces_no_field(void **state)
{
	struct unit_child child;

	(void)state;
	unit_fork(&child, log_oversized_event, NULL);
	assert_non_null(strstr(child.said, "\\u0001\" detail=\"\\u0001"));
	assert_non_null(strstr(child.said, "\\u0001\" kind=refusal\n"));
}

static void log_many_tls_reasons(void *arg)
{
	struct audit *a = audit_new(&text_log, NULL);
	char reason[64];

	(void)arg;
	for (int i = 0; i < 2 * AUDIT_TEXTS_MAX + AUDIT_LINES_MAX; i++) {
		(void)snprintf(reason, sizeof(reason), "the client sent alert %d", i);
		audit_tls_failure(a, NULL, "", reason, false);
	}
	audit_tls_failure(a, NULL, "eve", "the client's certificate is revoked", true);
	audit_auth_failure(a, &(struct audit_event){ .what = "login failed" });
	audit_free(a);
}

static void test_daemon_audit__tls_reasons_cannot_use_up_the_other_budgets(void **state)
{
	struct unit_child child;

	(void)state;
	unit_fork(&child, log_many_tls_reasons, NULL);
	assert_int_equal(occurrences(&child, "TLS connection failed address"), AUDIT_LINES_MAX);
	assert_int_equal(occurrences(&child, "certificate refused address=- identity=eve"), 1);
	assert_int_equal(occurrences(&child, "login failed"), 1);
}
