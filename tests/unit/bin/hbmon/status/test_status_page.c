/*
 * Tests of the status page and its JSON view, with hostile names and more subjects than fit.
 */
#include <stdio.h>

#include "bin/hbmon/status/status_json.h"
#include "bin/hbmon/status/status_page.h"
#include "net/limit.h"
#include "unit/sections.h"
#include "unit/unit.h"

static const struct opt label_options[] = { SUBJECT_LABEL_OPTIONS, { .name = NULL } };

static const struct config_section_type sender_type = { .name = "sender",
							.options = label_options,
							.size = sizeof(struct subject_labels) };

struct world {
	struct loop *loop;
	struct event_queue *events;
	struct config_sections *sections;
	struct subject_table *subjects;
	struct timeline *timeline;
	struct buf page, json;
};

static void on_event(void *arg, struct event *e)
{
	struct world *w = arg;

	timeline_add(w->timeline, e);
}

static void begin(struct world *w, const char *config)
{
	static const struct config_section_type *const types[] = { &sender_type, NULL };
	struct err err;

	*w = (struct world){ .loop = loop_new(),
			     .page = BUF_INIT(LIMIT_HTTP_REPLY_BYTES),
			     .json = BUF_INIT(LIMIT_HTTP_REPLY_BYTES) };
	w->events = event_queue_new(w->loop);
	w->subjects = subject_table_new(
		&(struct subject_table_config){ .loop = w->loop, .events = w->events });
	assert_int_equal(sections_parse(&w->sections, types, span_str(config), &err), 0);
	subject_table_set_sections(w->subjects, w->sections);
	w->timeline = timeline_new();
	event_queue_subscribe(w->events, on_event, w);
}

static void end(struct world *w)
{
	event_queue_free(w->events);
	subject_table_free(w->subjects);
	config_sections_free(w->sections);
	timeline_free(w->timeline);
	loop_free(w->loop);
	buf_release(&w->page);
	buf_release(&w->json);
}

static void change(struct world *w, const char *name, enum peer_state state)
{
	subject_table_update(w->subjects,
			     &(struct event){ .name = name,
					      .state = state,
					      .cause = { .kind = CAUSE_HEARD },
					      .blame = "\"&",
					      .output = SPAN_LITERAL("</pre>\n\xff\tx"),
					      .address = "-" });
}

static size_t count(const struct buf *in, const char *text)
{
	size_t n = 0, size = strlen(text);

	for (size_t i = 0; i + size <= in->size; i++)
		n += in->data[i] == text[0] && memcmp(in->data + i, text, size) == 0;
	return n;
}

static void render(struct world *w, const char *query)
{
	struct status_view view = { .name = "<b>",
				    .source = { .subjects = w->subjects },
				    .timeline = w->timeline,
				    .now_ms = clock_wall_ms() };

	assert_true(status_query_parse(span_str(query), &view.query));
	event_queue_flush(w->events);
	buf_reset(&w->page);
	buf_reset(&w->json);
	status_view_fill(&view);
	status_page_write(&view, &w->page);
	status_json_write(&view, &w->json);
	status_view_release(&view);
	assert_int_equal(buf_error(&w->page), 0);
	assert_int_equal(buf_error(&w->json), 0);
}

static void test_status_page__texts_are_escaped_and_failures_come_first(void **state)
{
	struct world w;
	const char *bad, *good;

	(void)state;
	begin(&w, "[sender <s*]\ngroup = z'><img>\n");
	render(&w, "");
	assert_int_equal(count(&w.page, "Nothing is monitored yet</h1>"), 1);
	assert_int_equal(count(&w.json, "\"level\":\"unknown\""), 1);
	change(&w, "a", PEER_UP);
	change(&w, "<script>'", PEER_DOWN);
	render(&w, "");
	assert_int_equal(count(&w.page, "<script"), 1); /* the page's own */
	assert_int_equal(count(&w.page, "</template><script>/*"), 1);
	assert_int_equal(count(&w.page, "<img"), 0);
	assert_int_equal(count(&w.page, "at fault: &quot;&amp;"), 1);
	assert_int_equal(count(&w.page, "<pre>&lt;/pre&gt;\n?\tx\n</pre>"), 1);
	assert_int_equal(count(&w.page, "&amp;group=z%27%3E%3Cimg%3E'>"), 1);
	assert_int_equal(count(&w.page, "Sender &lt;script&gt;&#39; is down</h1>"), 1);
	bad = strstr(w.page.data, "name>&lt;script&gt;&#39;<");
	good = strstr(w.page.data, "name>a<");
	assert_non_null(bad);
	assert_true(bad < good);
	render(&w, "range=1h&group=z%27%3E%3Cimg%3E");
	assert_int_equal(count(&w.page, "name>&lt;script"), 1);
	assert_int_equal(count(&w.page, "name>a<"), 0);
	end(&w);
}

static void test_status_page__a_link_selects_one_subject_whatever_its_name(void **state)
{
	static const char *const names[][2] = { { "..", ".%2E" },
						{ "a&job=b#c", "a%26job%3Db%23c" },
						{ "%41+/'", "%2541%2B%2F%27" },
						{ "-", "-" } };
	struct world w;
	char text[64];

	(void)state;
	begin(&w, "");
	for (size_t i = 0; i < 4; i++)
		change(&w, names[i][0], PEER_DOWN);
	for (size_t i = 0; i < 4; i++) {
		(void)snprintf(text, sizeof(text), "sender=%s' class=name>", names[i][1]);
		render(&w, "");
		assert_int_equal(count(&w.page, text), 1);
		(void)snprintf(text, sizeof(text), "sender=%s", names[i][1]);
		render(&w, text);
		assert_int_equal(count(&w.page, " is down</h1>"), 1);
		assert_int_equal(count(&w.page, "<li class='row down critical'"), 1);
		assert_int_equal(count(&w.json, "\"type\":\"sender\""), 1);
	}
	render(&w, "job=..");
	assert_int_equal(count(&w.page, "<h1>Job .. is not monitored</h1>"), 1);
	end(&w);
}

static void test_status_page__a_declared_sender_without_events_is_not_healthy(void **state)
{
	struct world w;

	(void)state;
	begin(&w, "[sender a]\n[sender b]\n[sender c*]\n");
	change(&w, "a", PEER_UP);
	render(&w, "");
	assert_int_equal(count(&w.page, "Sender b is in an unknown state</h1>"), 1);
	change(&w, "b", PEER_UP);
	render(&w, "");
	assert_int_equal(count(&w.page, "Everything is up</h1>"), 1);
	end(&w);
}

static void test_status_page__omitted_subjects_are_counted(void **state)
{
	struct world w;
	char name[16];

	(void)state;
	begin(&w, "");
	for (int i = 0; i < 10000; i++) {
		(void)snprintf(name, sizeof(name), "s%d", i);
		change(&w, name, i < 9970 ? PEER_UP : PEER_DOWN);
	}
	render(&w, "");
	assert_int_equal(count(&w.page, "<li class='row down critical'"),
			 STATUS_PAGE_GROUP_ROWS_MAX);
	assert_int_equal(count(&w.page, "9980 not shown, 10 with a problem."), 1);
	assert_true(w.page.size < 100000);
	render(&w, "group=");
	assert_int_equal(count(&w.page, "<li class='row down critical'"), 30);
	assert_int_equal(count(&w.page, "<li class='row up'"),
			 STATUS_PAGE_ROWS_MAX - 30 + 1); /* and the monitor */
	assert_int_equal(count(&w.page, "9500 not shown, none with a problem."), 1);
	assert_int_equal(count(&w.json, "\"type\":\"sender\""), 10000);
	end(&w);
}

static void test_status_page__a_critical_failure_precedes_any_number_of_warnings(void **state)
{
	struct world w;
	char name[16];

	(void)state;
	begin(&w, "[sender a*]\ngroup = a\nseverity = warning\n[sender z]\ngroup = z\n");
	for (int i = 1; i <= 13; i++) {
		(void)snprintf(name, sizeof(name), "a%d", i);
		change(&w, name, PEER_DOWN);
	}
	change(&w, "z", PEER_DOWN);
	render(&w, "");
	assert_int_equal(count(&w.page, "Sender z is down</h1>"), 1);
	assert_int_equal(count(&w.page, "<b>13</b> down (warning)"), 1);
	assert_int_equal(count(&w.page, "<li class='row down critical'"), 1);
	assert_int_equal(count(&w.page, "<li class='row down warning'"), 13);
	assert_ptr_equal(strstr(w.page.data, "class=name>"), strstr(w.page.data, "class=name>z<"));
	assert_true(strstr(w.page.data, "name>a2<") < strstr(w.page.data, "name>a10<"));
	assert_true(strstr(w.page.data, "group=z'") < strstr(w.page.data, "group=a'"));
	end(&w);
}

/* Add a change of the sender "a" to the history alone. */
static void add_past_state(struct world *w, uint64_t time_ms, enum peer_state state,
			   enum suppression_condition condition)
{
	timeline_add(w->timeline, &(struct event){ .time_ms = time_ms,
						   .name = "a",
						   .state = state,
						   .condition = condition });
}

static void assert_clause(struct world *w, uint64_t started_ms, uint64_t ended_ms, const char *text)
{
	const struct status_view view = { .timeline = w->timeline, .now_ms = 140000 };
	const struct incident incident = {
		.name = "a", .state = "down", .started_ms = started_ms, .ended_ms = ended_ms
	};

	buf_reset(&w->page);
	status_view_add_clause(&view, &incident, &w->page);
	assert_string_equal(w->page.data, text);
}

static void test_status_page__an_incident_counts_only_the_outages_of_flapping(void **state)
{
	struct world w;

	(void)state;
	begin(&w, "");
	add_past_state(&w, 100000, PEER_DOWN, SUPPRESSION_CONDITION_NONE);
	add_past_state(&w, 102000, PEER_UP, SUPPRESSION_CONDITION_NONE);
	add_past_state(&w, 110000, PEER_DOWN, SUPPRESSION_CONDITION_FLAPPING);
	add_past_state(&w, 112000, PEER_UP, SUPPRESSION_CONDITION_FLAPPING);
	add_past_state(&w, 120000, PEER_DOWN, SUPPRESSION_CONDITION_FLAPPING);
	add_past_state(&w, 123000, PEER_UP, SUPPRESSION_CONDITION_FLAPPING);
	/* Another monitor may have seen the first failure for longer. */
	assert_clause(&w, 100000, 105000, "Sender a was down for 5s");
	assert_clause(&w, 110000, 138000, "Sender a was down for 5s in total, while flapping");
	assert_clause(&w, 110000, 0, "Sender a is flapping, and was down for 5s in total");
	end(&w);
}

static void test_status_page__omitted_groups_are_counted(void **state)
{
	struct buf config = BUF_INIT(1 << 16);
	struct world w;

	(void)state;
	for (int i = 0; i < STATUS_PAGE_GROUPS_MAX + 3; i++)
		buf_addf(&config, "[sender s%d]\ngroup = g%d\n", i, i);
	begin(&w, config.data);
	change(&w, "s99", PEER_DOWN);
	render(&w, "");
	assert_int_equal(count(&w.page, "<h3>"), STATUS_PAGE_GROUPS_MAX);
	assert_int_equal(count(&w.page, "3 more groups"), 1);
	assert_int_equal(count(&w.page, "<li class='row down critical'"), 1);
	buf_release(&config);
	end(&w);
}

static void test_status_page__invalid_queries_are_refused(void **state)
{
	static const char *const invalid[] = {
		"range=2h",
		"range",
		"group=%",
		"job=",
		"probe=a%20b",
		"sender=%zz",
		"group=%4",
		"group=%zz",
		"group=a%00",
		"group=%0a",
		"group=12345678901234567890123456789012345678901234567890123456789012345",
	};
	struct status_query query;

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(invalid); i++)
		assert_false(status_query_parse(span_str(invalid[i]), &query));
	assert_true(status_query_parse(SPAN_LITERAL("x&&y=1&range=30d"), &query));
	assert_string_equal(query.range->name, "30d");
	assert_false(query.has_group);
}
