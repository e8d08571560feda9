/*
 * Tests of daemon log lines. A key=value field stays a single field whatever its value contains.
 */
#include "daemon/log.h"

#include <pthread.h>
#include <sys/stat.h>

#include "base/limit.h"
#include "os/log.h"
#include "os/log_queue.h"
#include "unit/unit.h"

static void say_text(void *arg)
{
	struct daemon_log j = { .is_json = false };

	DAEMON_LOG(&j, WARNING, "disk", "slow", "file", arg, "ms", "12");
}

static void say_json(void *arg)
{
	struct daemon_log j = { .is_json = true };

	DAEMON_LOG(&j, INFO, "disk", "slow", "file", arg);
}

/* Run body and compare its log line, after the leading timestamp, with wanted. */
static void expect_line(void (*body)(void *arg), const char *value, size_t time_end,
			const char *wanted)
{
	struct unit_child child;
	char copy[2 * LIMIT_LOG_LINE_BYTES];

	(void)snprintf(copy, sizeof(copy), "%s", value);
	unit_fork(&child, body, copy);
	assert_true(child.size > time_end);
	assert_int_equal(child.said[time_end - 1], 'Z');
	assert_span(span_from(span_of(child.said, child.size), time_end), wanted);
}

static void test_daemon_log__a_line_has_time_level_area_text_and_pairs(void **state)
{
	(void)state;
	expect_line(say_text, "a/b", 24, " warning disk: slow file=a/b ms=12\n");
}

static void test_daemon_log__a_value_cannot_forge_a_pair_or_a_line(void **state)
{
	(void)state;
	expect_line(say_text, "a b=\"1\"\n", 24,
		    " warning disk: slow file=\"a b=\\\"1\\\"\\u000a\" ms=12\n");
	expect_line(say_text, "", 24, " warning disk: slow file=\"\" ms=12\n");
}

static void test_daemon_log__json_output_has_the_same_fields_in_one_object(void **state)
{
	(void)state;
	expect_line(say_json, "a\\b", 33,
		    "\",\"level\":\"info\",\"area\":\"disk\",\"text\":\"slow\","
		    "\"file\":\"a\\\\b\"}\n");
}

static void test_daemon_log__an_oversized_value_is_omitted(void **state)
{
	char text[LIMIT_LOG_LINE_BYTES];

	(void)state;
	memset(text, 'x', sizeof(text) - 1);
	text[sizeof(text) - 1] = '\0';
	expect_line(say_text, text, 24, " warning disk: slow ms=12\n");
}

static void test_daemon_log__json_output_is_valid_utf8(void **state)
{
	(void)state;
	expect_line(say_json, "a\xff", 33,
		    "\",\"level\":\"info\",\"area\":\"disk\",\"text\":\"slow\","
		    "\"file\":\"a\xef\xbf\xbd\"}\n");
}

static void test_daemon_log__a_password_in_a_url_is_hidden(void **state)
{
	(void)state;
	expect_line(say_text, "https://u:secret@h/", 24,
		    " warning disk: slow file=https://***@h/ ms=12\n");
}

/* Open a log with JOURNAL_STREAM naming the file at fd. */
static void open_with_journal(struct daemon_log *log, enum daemon_log_format format, int fd)
{
	char stream[64];
	struct stat st;

	assert_int_equal(fstat(fd, &st), 0);
	(void)snprintf(stream, sizeof(stream), "%ju:%ju", (uintmax_t)st.st_dev,
		       (uintmax_t)st.st_ino);
	assert_int_equal(setenv("JOURNAL_STREAM", stream, 1), 0);
	daemon_log_open(log, format);
}

static void log_to_journal(void *arg)
{
	struct daemon_log log;

	(void)arg;
	log_open("tool");
	open_with_journal(&log, DAEMON_LOG_TEXT, STDERR_FILENO);
	DAEMON_LOG(&log, INFO, "disk", "fine");
	log_warning("two\n<0>lines");
	log_progress("discarded");
	log_error_hint("cannot read x", "run y");
	log_hint("run z");
	daemon_log_open(&log, DAEMON_LOG_JSON);
	log_error("a \"b\"");
}

static void test_daemon_log__journald_gets_priorities_also_for_library_messages(void **state)
{
	struct unit_child child;

	(void)state;
	unit_fork(&child, log_to_journal, NULL);
	assert_string_equal(
		child.said,
		"<6>info disk: fine\n"
		"<4>warning tool: two\\n<0>lines\n"
		"<3>error tool: cannot read x hint=\"run y\"\n"
		"<3>error tool: advice hint=\"run z\"\n"
		"<3>{\"level\":\"error\",\"area\":\"tool\",\"text\":\"a \\\"b\\\"\"}\n");
}

static void log_redirected(void *arg)
{
	struct daemon_log log;

	open_with_journal(&log, DAEMON_LOG_TEXT, STDOUT_FILENO);
	DAEMON_LOG(&log, INFO, "disk", arg);
}

static void test_daemon_log__an_inherited_journal_stream_is_ignored(void **state)
{
	(void)state;
	expect_line(log_redirected, "fine", 24, " info disk: fine\n");
}

static void log_long_message(void *arg)
{
	char text[LIMIT_LOG_LINE_BYTES] = "";
	struct daemon_log log;

	(void)arg;
	memset(text, '\1', sizeof(text) - 1);
	daemon_log_open(&log, DAEMON_LOG_JSON);
	log_error("%s", text);
}

static void test_daemon_log__a_long_message_is_truncated_to_a_complete_line(void **state)
{
	struct unit_child child;

	(void)state;
	unit_fork(&child, log_long_message, NULL);
	assert_in_range(child.size, 1000, LIMIT_LOG_LINE_BYTES);
	assert_true(span_ends(span_str(child.said), SPAN_LITERAL("\\u0001\"}\n")));
}

enum {
	THREAD_LINES = 200
};

static void *log_from_thread(void *log)
{
	for (int i = 0; i < THREAD_LINES / 2; i++) {
		DAEMON_LOG(log, WARNING, "t", "x");
		log_warning("x");
	}
	return NULL;
}

static void change_format_while_logging(void *arg)
{
	struct daemon_log log;
	pthread_t threads[2];

	(void)arg;
	log_open("t");
	open_with_journal(&log, DAEMON_LOG_TEXT, STDERR_FILENO);
	for (int i = 0; i < 2; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, log_from_thread, &log), 0);
	for (int i = 0; i < THREAD_LINES; i++)
		daemon_log_open(&log, i % 2 == 0 ? DAEMON_LOG_JSON : DAEMON_LOG_TEXT);
	for (int i = 0; i < 2; i++)
		assert_int_equal(pthread_join(threads[i], NULL), 0);
}

static void test_daemon_log__threads_write_whole_lines_while_the_format_changes(void **state)
{
	struct span json = SPAN_LITERAL("<4>{\"level\":\"warning\",\"area\":\"t\",\"text\":\"x\"}");
	struct unit_child child;
	struct span rest, line;
	int count = 0;

	(void)state;
	unit_fork(&child, change_format_while_logging, NULL);
	rest = span_str(child.said);
	while (span_cut(&rest, '\n', &line))
		count +=
			span_equal(line, json) || span_equal(line, SPAN_LITERAL("<4>warning t: x"));
	assert_int_equal(count, 2 * THREAD_LINES);
}

/* Overflow the queue behind an unread pipe, and then copy the notice to the real standard error. */
static void say_too_much(void *arg)
{
	int ends[2], saved = dup(STDERR_FILENO);
	char line[LIMIT_LOG_LINE_BYTES];
	struct daemon_log log;
	FILE *reader;

	alarm(60);
	assert_int_equal(pipe(ends), 0);
	dup2(ends[1], STDERR_FILENO);
	daemon_log_open(&log, DAEMON_LOG_JSON);
	while (log_queue_dropped() < 3)
		DAEMON_LOG(&log, INFO, "disk", "slow", "file", arg);
	reader = fdopen(ends[0], "r");
	while (fgets(line, sizeof(line), reader) != NULL && strstr(line, "slow") != NULL)
		;
	dprintf(saved, "%s", line);
	fclose(reader);
}

static void test_daemon_log__dropped_lines_are_reported_in_the_current_format(void **state)
{
	(void)state;
	expect_line(say_too_much, "a", 33,
		    "\",\"level\":\"warning\",\"area\":\"log\",\"text\":\"lines were dropped\","
		    "\"count\":\"3\"}\n");
}
