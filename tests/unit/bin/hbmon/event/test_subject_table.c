/*
 * Tests of the monitor's per-sender records: the time of the last state change, announcements,
 * incidents, acknowledgements and maintenance.
 */
#include "bin/hbmon/event/subject_table.h"
#include "unit/unit.h"

struct world {
	struct loop *loop;
	struct event_queue *events;
	struct subject_table *subjects;
	uint64_t announced;
};

static void on_event(void *arg, struct event *e)
{
	struct world *w = arg;

	w->announced += e->is_announced;
}

static void begin(struct world *w)
{
	*w = (struct world){ .loop = loop_new() };
	w->events = event_queue_new(w->loop);
	w->subjects = subject_table_new(
		&(struct subject_table_config){ .loop = w->loop, .events = w->events });
	event_queue_subscribe(w->events, on_event, w);
}

static void end(struct world *w)
{
	event_queue_free(w->events);
	subject_table_free(w->subjects);
	loop_free(w->loop);
}

static struct subject *change(struct world *w, enum peer_state state, enum peer_cause cause)
{
	subject_table_update(w->subjects,
			     &(struct event){ .name = "a",
					      .state = state,
					      .cause = event_cause_from_peer(cause, 0) });
	event_queue_flush(w->events);
	return subject_table_find(w->subjects, SPAN_LITERAL("a"), SUBJECT_SENDER);
}

static void test_subject_table__a_false_suspicion_has_no_lasting_effect(void **state)
{
	struct world w;
	struct subject *s;
	struct event e;

	(void)state;
	begin(&w);
	s = change(&w, PEER_UP, PEER_HEARD);
	e = subject_last_event(s);
	e.since_ms = 5;
	subject_table_restore(w.subjects, &e);
	s = change(&w, PEER_SUSPECT, PEER_SILENT);
	s = change(&w, PEER_UP, PEER_HEARD);
	assert_int_equal(subject_last_event(s).since_ms, 5);
	assert_int_equal(w.announced, 1);
	s = change(&w, PEER_UP, PEER_RESTARTED);
	assert_true(subject_last_event(s).since_ms > 5);
	assert_int_equal(w.announced, 2);
	end(&w);
}

static void test_subject_table__a_restored_suspicion_is_not_announced(void **state)
{
	struct world w;

	(void)state;
	begin(&w);
	subject_table_restore(
		w.subjects,
		&(struct event){ .name = "a", .state = PEER_SUSPECT, .announced = PEER_UP });
	(void)change(&w, PEER_UP, PEER_HEARD);
	assert_int_equal(w.announced, 0);
	end(&w);
}

static void test_subject_table__a_restored_suspicion_delays_a_withheld_recovery(void **state)
{
	struct event e = { .name = "a", .state = PEER_UP, .announced = PEER_DOWN };
	struct world w;
	struct subject *s;

	(void)state;
	begin(&w);
	subject_table_restore(w.subjects, &e);
	e.state = PEER_SUSPECT;
	subject_table_restore(w.subjects, &e);
	s = subject_table_find(w.subjects, SPAN_LITERAL("a"), SUBJECT_SENDER);
	assert_int_equal(suppression_due_ms(&s->suppression), UINT64_MAX);
	s = change(&w, PEER_UP, PEER_HEARD);
	assert_int_equal(suppression_due_ms(&s->suppression), 0);
	end(&w);
}

static void test_subject_table__an_incident_keeps_its_number_until_recovery(void **state)
{
	struct world w;
	struct subject *s;
	uint64_t incident;

	(void)state;
	begin(&w);
	(void)change(&w, PEER_UP, PEER_HEARD);
	s = change(&w, PEER_DOWN, PEER_GONE);
	incident = subject_last_event(s).incident;
	assert_int_equal(incident, subject_last_event(s).number);
	assert_true(subject_acknowledge(s));
	subject_set_maintenance(s, 1000);
	assert_int_equal(subject_last_event(s).incident, incident);
	assert_int_equal(subject_last_event(s).condition, SUPPRESSION_CONDITION_MAINTENANCE);
	assert_int_equal(subject_last_event(s).reason.kind, CAUSE_GONE);
	assert_int_equal(subject_last_event(s).is_acknowledged, 1);
	s = change(&w, PEER_UP, PEER_HEARD);
	assert_int_equal(subject_last_event(s).incident, 0);
	assert_int_equal(subject_last_event(s).is_acknowledged, 0);
	assert_false(subject_acknowledge(s));
	assert_false(subject_forget(s));
	end(&w);
}

static void test_subject_table__the_memory_of_a_removed_subject_is_reused(void **state)
{
	struct loop *loop = loop_new();
	struct event_queue *events = event_queue_new(loop);
	struct subject_table *table =
		subject_table_new(&(struct subject_table_config){ .loop = loop, .events = events });
	char name[HEARTBEAT_NAME_BYTES + 1] = "";

	(void)state;
	for (size_t size = 1; size <= HEARTBEAT_NAME_BYTES; size++) {
		const struct event change = { .name = name, .state = PEER_LEFT };
		struct subject *first;

		memset(name, 'a', size);
		subject_table_update(table, &change);
		first = subject_table_find(table, span_str(name), SUBJECT_SENDER);
		subject_retire(first);
		subject_table_remove_forgotten(table, SUBJECT_SENDER);
		assert_null(subject_table_find(table, span_str(name), SUBJECT_SENDER));
		memset(name, 'b', size);
		subject_table_update(table, &change);
		assert_ptr_equal(subject_table_find(table, span_str(name), SUBJECT_SENDER), first);
	}
	event_queue_free(events);
	subject_table_free(table);
	loop_free(loop);
}
