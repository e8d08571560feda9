/*
 * Tests for what events mean for incidents, given flap suppression and maintenance.
 */
#include "bin/hbmon/alert/subject_health.h"

#include "bin/hbmon/alert/incident_details.h"
#include "unit/unit.h"

struct fixture {
	struct loop *loop;
	struct event_queue *events;
	struct subject_table *subjects;
	struct subject *subject;
};

static struct fixture start(uint64_t half_life_ms)
{
	struct fixture f = { .loop = loop_new() };

	f.events = event_queue_new(f.loop);
	f.subjects = subject_table_new(&(struct subject_table_config){
		.loop = f.loop, .events = f.events, .half_life_ms = half_life_ms });
	return f;
}

static void finish(struct fixture *f)
{
	event_queue_free(f->events);
	subject_table_free(f->subjects);
	loop_free(f->loop);
}

static void change(struct fixture *f, enum peer_state state)
{
	struct event e = { .name = "web1",
			   .state = state,
			   .cause.kind = state == PEER_UP ? CAUSE_HEARD : CAUSE_SILENT };

	subject_table_update(f->subjects, &e);
	f->subject = subject_table_find(f->subjects, SPAN_LITERAL("web1"), SUBJECT_SENDER);
}

/* Compare the health for down, degraded and suspect: Healthy, Undecided, Failing or Recovering. */
static void assert_health(const struct fixture *f, const char *expected)
{
	struct event e = subject_last_event(f->subject);
	struct subject_health_room room;
	char text[] = "???";

	for (enum alert_kind kind = ALERT_DOWN; kind <= ALERT_SUSPECT; kind++) {
		struct alert_observation o = subject_health_observe(f->subject, &e, kind, &room);

		text[kind] = (o.is_recovering ? "?R?" : "HUF")[o.health];
	}
	assert_string_equal(text, expected);
}

static void test_subject_health__only_a_recovery_resolves(void **state)
{
	struct fixture f = start(0);

	(void)state;
	change(&f, PEER_UP);
	assert_true(subject_set_degraded(f.subject, true));
	assert_health(&f, "HFH");
	change(&f, PEER_SUSPECT);
	assert_health(&f, "UUF");
	change(&f, PEER_DOWN);
	assert_health(&f, "FUU");
	change(&f, PEER_LEFT);
	assert_health(&f, "HHH");
	finish(&f);
}

static void test_subject_health__flapping_hides_a_brief_recovery(void **state)
{
	struct fixture f = start(SUPPRESSION_HALF_LIFE_MS);

	(void)state;
	for (int i = 0; i < 2; i++) {
		change(&f, PEER_UP);
		assert_health(&f, "HHH");
		change(&f, PEER_DOWN);
		assert_health(&f, "FUU");
	}
	change(&f, PEER_UP);
	assert_health(&f, "RHH");
	change(&f, PEER_DOWN);
	assert_health(&f, "UUU");
	finish(&f);
}

static void test_subject_health__maintenance_hides_a_failure_but_not_a_recovery(void **state)
{
	struct fixture f = start(0);

	(void)state;
	change(&f, PEER_DOWN);
	subject_set_maintenance(f.subject, 3600000);
	change(&f, PEER_UP);
	assert_health(&f, "HHH");
	assert_true(subject_set_degraded(f.subject, true));
	assert_health(&f, "HUH");
	change(&f, PEER_SUSPECT);
	assert_health(&f, "UUU");
	change(&f, PEER_DOWN);
	assert_health(&f, "UUU");
	finish(&f);
}

static void test_subject_health__a_degraded_subject_is_a_warning_with_its_reason(void **state)
{
	struct fixture f = start(0);
	struct alert_summary shared = { .id = 0xabc };
	struct subject_health_room room;
	struct incident i;
	struct event e;

	(void)state;
	change(&f, PEER_UP);
	assert_true(subject_degrade(f.subject, (struct event_cause){ .kind = CAUSE_MISCONFIGURED },
				    0, SPAN_LITERAL("why")));
	e = subject_last_event(f.subject);
	shared.details =
		subject_health_observe(f.subject, &e, ALERT_DEGRADED, &room).failure.details;
	i = incident_details_decode(&shared);
	assert_string_equal(i.id, "0000000000000abc");
	assert_string_equal(i.state, "degraded");
	assert_string_equal(i.cause, "misconfigured");
	assert_int_equal(i.severity, SEVERITY_WARNING);
	assert_true(unit_same(i.output, SPAN_LITERAL("why")));
	finish(&f);
}

static void test_subject_health__a_subject_that_returns_degraded_has_not_recovered(void **state)
{
	struct fixture f = start(0);
	struct subject_health_room room;
	struct event up = { .name = "web1", .state = PEER_UP, .previous = PEER_DOWN };

	(void)state;
	change(&f, PEER_DOWN);
	change(&f, PEER_UP);
	assert_true(subject_set_degraded(f.subject, true)); /* before `up` is dispatched */
	assert_int_equal(subject_health_observe(f.subject, &up, ALERT_DEGRADED, &room).health,
			 ALERT_UNDECIDED);
	finish(&f);
}

static uint16_t causes_of_warning(const struct fixture *f, enum event_cause_kind cause)
{
	struct subject_health_room room;
	struct event e;

	assert_true(subject_degrade(f->subject, (struct event_cause){ .kind = cause }, 0,
				    SPAN_LITERAL("why")));
	e = subject_last_event(f->subject);
	return subject_health_observe(f->subject, &e, ALERT_DEGRADED, &room).failure.causes;
}

static void test_subject_health__a_failing_canary_is_a_new_cause_after_a_failed_hook(void **state)
{
	struct fixture f = start(0);
	uint16_t known;

	(void)state;
	change(&f, PEER_UP);
	known = causes_of_warning(&f, CAUSE_START_FAILED);
	assert_int_not_equal(causes_of_warning(&f, CAUSE_NO_RESPONSE) & ~known, 0);
	finish(&f);
}
