/*
 * Tests of the status page with hostile names and with more senders than it can show.
 */
#include <stdio.h>

#include "monitor/status/status_page.h"
#include "unit/unit.h"

struct world {
	struct loop *loop;
	struct event_queue *events;
	struct subject_table *subjects;
	struct timeline *timeline;
	struct buf page;
};

static void on_event(void *arg, struct event *e)
{
	struct world *w = arg;

	timeline_add(w->timeline, e);
}

static void begin(struct world *w)
{
	*w = (struct world){ .loop = loop_new(), .page = BUF_INIT(STATUS_PAGE_BYTES_MAX) };
	w->events = event_queue_new(w->loop);
	w->subjects = subject_table_new(
		&(struct subject_table_config){ .loop = w->loop, .events = w->events });
	w->timeline = timeline_new();
	event_queue_subscribe(w->events, on_event, w);
}

static void end(struct world *w)
{
	event_queue_free(w->events);
	subject_table_free(w->subjects);
	timeline_free(w->timeline);
	loop_free(w->loop);
	buf_release(&w->page);
}

static void change(struct world *w, const char *name, enum peer_state state)
{
	subject_table_update(w->subjects, &(struct event){ .name = name,
							   .state = state,
							   .cause = { .kind = CAUSE_HEARD },
							   .blame = "\"&",
							   .address = "-" });
}

static size_t count(const struct world *w, const char *text)
{
	size_t n = 0;

	for (const char *at = w->page.data; (at = strstr(at, text)) != NULL; at++)
		n++;
	return n;
}

static void make_page(struct world *w)
{
	struct status_page page = { .name = "<b>",
				    .subjects = w->subjects,
				    .timeline = w->timeline,
				    .now_ms = 1798096549000 };

	event_queue_flush(w->events);
	buf_reset(&w->page);
	status_page_write(&page, &w->page);
	assert_int_equal(buf_error(&w->page), 0);
}

static void test_status_page__texts_are_escaped_and_failures_come_first(void **state)
{
	struct world w;
	const char *bad, *good;

	(void)state;
	begin(&w);
	make_page(&w);
	assert_int_equal(count(&w, "No senders yet</h1>"), 1);
	change(&w, "a", PEER_UP);
	change(&w, "<script>'", PEER_DOWN);
	make_page(&w);
	assert_int_equal(count(&w, "<script"), 0);
	assert_int_equal(count(&w, "(&quot;&amp;)"), 2);
	assert_int_equal(count(&w, "1 is down</h1>"), 1);
	bad = strstr(w.page.data, "<b>&lt;script&gt;&#39;</b>");
	good = strstr(w.page.data, "<b>a</b>");
	assert_non_null(bad);
	assert_true(bad < good);
	end(&w);
}

static void test_status_page__senders_beyond_the_row_limit_are_counted(void **state)
{
	struct world w;
	char name[16];
	size_t changes;

	(void)state;
	begin(&w);
	for (int i = 0; i < STATUS_PAGE_ROWS_MAX + 7; i++) {
		(void)snprintf(name, sizeof(name), "s%d", i);
		change(&w, name, PEER_UP);
	}
	for (int i = 0; i < 2 * TIMELINE_MAX; i++)
		change(&w, "s0", i % 2 == 0 ? PEER_DOWN : PEER_UP);
	make_page(&w);
	assert_int_equal(count(&w, "<li><svg class='dot up' viewBox='0 0 16 16' aria-hidden=true>"
				   "<circle cx=8 cy=8 r=7 /></svg><div"),
			 STATUS_PAGE_ROWS_MAX);
	assert_int_equal(count(&w, "and 7 more"), 1);
	(void)timeline_changes(w.timeline, SPAN_LITERAL("s0"), false, &changes);
	assert_int_equal(changes, TIMELINE_MAX);
	end(&w);
}
