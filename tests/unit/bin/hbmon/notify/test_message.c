/*
 * Tests of rendering notifications, and of expanding them in templates.
 */
#include <errno.h>

#include "codec/json/json_pull.h"
#include "bin/hbmon/event/incident.h"
#include "bin/hbmon/notify/alertmanager.h"
#include "bin/hbmon/notify/template.h"
#include "bin/hbmon/notify/wording.h"
#include "unit/unit.h"

static const struct incident backup = { .id = "00000000000000b1",
					.type = SUBJECT_JOB,
					.name = "backup",
					.state = "down",
					.group = "db",
					.cause = "exit:2",
					.blame = "process",
					.output = { "a\n\"<b>&\" \xff\n", 11 },
					.started_ms = 86400000,
					.ended_ms = 86400000 + 3725000 };

static struct notification about(const struct incident *incidents, size_t count)
{
	return (struct notification){ .monitor = "mon1",
				      .id = "00000000000000b1",
				      .incidents = incidents,
				      .incident_count = count };
}

static void test_message__a_failure_is_described_in_words(void **state)
{
	struct notification n = about(&backup, 1);
	struct message m;

	(void)state;
	message_render(&m, &n);
	assert_string_equal(m.fields[MESSAGE_SUMMARY],
			    "CRITICAL: job backup has failed: it exited with status 2");
	assert_string_equal(m.fields[MESSAGE_TEXT], "The job backup has failed.\n"
						    "Since: 1970-01-02 00:00:00 UTC\n"
						    "Cause: it exited with status 2\n"
						    "At fault: the process\n"
						    "Group: db\n"
						    "Incident: 00000000000000b1\n"
						    "Output:\n  a\n  \"<b>&\" \\xff\n\n"
						    "Reported by the monitor mon1.\n");
	message_release(&m);
	n.is_resolved = true;
	message_render(&m, &n);
	assert_string_equal(m.fields[MESSAGE_SUMMARY],
			    "RESOLVED: job backup was failing for 1h 2m");
	message_release(&m);
}

static void test_message__each_listed_incident_links_to_its_subject(void **state)
{
	struct incident all[4] = { backup, backup, backup, backup };
	struct notification n = about(all, 4);
	struct message m;

	(void)state;
	all[3].name = "a&b";
	n.page_url = "https://mon1/";
	message_render(&m, &n);
	assert_string_equal(m.fields[MESSAGE_URL], "https://mon1/");
	assert_non_null(strstr(m.fields[MESSAGE_TEXT], ")\n  https://mon1/?job=backup\n"));
	assert_non_null(strstr(m.fields[MESSAGE_TEXT], ")\n  https://mon1/?job=a%26b\n"));
	message_release(&m);
}

static void test_message__the_json_object_has_the_documented_members(void **state)
{
	struct notification n = about(&backup, 1);
	struct buf out = BUF_INIT(1 << 20);
	struct message m;

	(void)state;
	message_render(&m, &n);
	message_write_json(&m, &n, &out);
	assert_true(span_starts(buf_span(&out),
				SPAN_LITERAL("{\"id\":\"00000000000000b1\",\"status\":\"firing\","
					     "\"monitor\":\"mon1\",\"summary\":")));
	assert_string_equal(strstr(out.data, "\"incidents\""),
			    "\"incidents\":[{\"id\":\"00000000000000b1\",\"type\":\"job\","
			    "\"name\":\"backup\",\"title\":null,"
			    "\"state\":\"down\",\"group\":\"db\",\"zone\":null,"
			    "\"severity\":\"critical\",\"cause\":\"exit:2\",\"blame\":\"process\","
			    "\"output\":\"a\\u000a\\\"<b>&\\\" \\\\xff\\u000a\","
			    "\"started\":\"1970-01-02T00:00:00.000Z\",\"ended\":null,"
			    "\"url\":null,\"retired\":false}]}\n");
	buf_release(&out);
	message_release(&m);
}

static size_t alertmanager_count(const struct notification *n)
{
	struct buf out = BUF_INIT(1 << 20);
	struct json_pull p;
	struct span raw;
	size_t count = 0;

	alertmanager_write(n, &out);
	assert_true(json_pull_is_valid(buf_span(&out)));
	json_pull_init(&p, buf_span(&out));
	assert_int_equal(json_pull_value(&p, &raw), JSON_PULL_ARRAY);
	for (; json_pull_item(&p); json_pull_skip(&p))
		count++;
	buf_release(&out);
	return count;
}

static void test_message__a_long_list_is_cut_with_a_count(void **state)
{
	struct incident incidents[50];
	struct notification n = about(incidents, 50);
	struct message m;

	(void)state;
	for (size_t i = 0; i < 50; i++)
		incidents[i] = backup;
	incidents[1].name = "other";
	assert_int_equal(alertmanager_count(&n), 50);
	message_render(&m, &n);
	assert_non_null(strstr(m.fields[MESSAGE_SUMMARY], "; and 47 more"));
	assert_non_null(strstr(m.fields[MESSAGE_TEXT], "\n- and 30 more"));
	assert_string_equal(m.fields[MESSAGE_NAME], "");
	assert_string_equal(m.fields[MESSAGE_GROUP], "db");
	message_release(&m);
}

static void test_message__a_summary_leads_with_the_most_important_incident(void **state)
{
	struct incident incidents[] = {
		{ .type = SUBJECT_SENDER,
		  .name = "web",
		  .state = "suspect",
		  .severity = SEVERITY_WARNING },
		{ .type = SUBJECT_MONITOR, .name = "mon2", .state = "down" },
		{ .type = SUBJECT_MONITOR, .name = "mon1", .state = "down" },
		{ .type = SUBJECT_QUORUM,
		  .name = "mon3",
		  .state = "down",
		  .output = { "1 of 3", 6 } },
	};
	struct notification n = about(incidents, 4);
	char reason[400];
	struct message m;

	(void)state;
	message_render(&m, &n);
	assert_string_equal(m.fields[MESSAGE_SUMMARY],
			    "CRITICAL: monitor mon3 is without a quorum: 1 of 3; "
			    "monitor mon1 is down; monitor mon2 is down; and 1 more");
	assert_true(span_starts(span_str(m.fields[MESSAGE_TEXT]),
				SPAN_LITERAL("This message is about 4 incidents.\n")));
	message_release(&m);
	memset(reason, 'x', sizeof(reason));
	incidents[3].output = span_of(reason, sizeof(reason));
	message_render(&m, &n);
	assert_true(span_ends(span_str(m.fields[MESSAGE_SUMMARY]),
			      SPAN_LITERAL("x...; monitor mon1 is down; and 2 more")));
	message_release(&m);
}

static void test_message__the_key_ignores_the_monitor_but_not_a_reminder(void **state)
{
	struct notification n = about(&backup, 1);
	uint64_t key = message_key(&n, "ops");

	(void)state;
	n.monitor = "mon2";
	assert_int_equal(message_key(&n, "ops"), key);
	assert_int_not_equal(message_key(&n, "boss"), key);
	n.reminder = 1;
	assert_int_not_equal(message_key(&n, "ops"), key);
}

static void check_expansion(const char *text, enum template_syntax syntax, const char *expected)
{
	struct notification n = about(&backup, 1);
	struct buf out = BUF_INIT(1 << 20);
	struct message m;

	assert_int_equal(template_check(span_str(text), syntax, NULL, NULL), 0);
	message_render(&m, &n);
	template_expand(&out, span_str(text), syntax, &m);
	assert_string_equal(out.data, expected);
	message_release(&m);
	buf_release(&out);
}

static void test_message__a_placeholder_is_escaped_for_its_syntax(void **state)
{
	(void)state;
	check_expansion("{{ name }}:{{output}}", TEMPLATE_PLAIN, "backup:a\n\"<b>&\" \\xff\n");
	check_expansion("A: {{output}}", TEMPLATE_HEADER, "A: a \"<b>&\" \\xff ");
	check_expansion("a={{output}}", TEMPLATE_FORM, "a=a%0A%22%3Cb%3E%26%22%20%5Cxff%0A");
	check_expansion("{{output}}", TEMPLATE_XML, "a\n&quot;&lt;b&gt;&amp;&quot; \\xff\n");
	check_expansion("{\"a\":{\"b\":\"{{output|slack}}\"}}", TEMPLATE_JSON,
			"{\"a\":{\"b\":\"a\\u000a\\\"&lt;b&gt;&amp;\\\" \\\\xff\\u000a\"}}");
}

static void test_message__a_template_that_could_break_is_refused(void **state)
{
	static const char *const templates[] = { "[\"{{nme}}\"]",    "[\"{{name|x}}\"]",
						 "[\"{{name\"]",     "[{{count}}]",
						 "[\"\\{{name}}\"]", "[\"\\u00{{count}}\"]",
						 "{\"{{name}}\":1}", "{{text}}" };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(templates); i++)
		if (template_check(span_str(templates[i]), TEMPLATE_JSON, NULL, NULL) != -EINVAL)
			fail_msg("accepted: %s", templates[i]);
}
