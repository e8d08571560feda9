/*
 * rpc map: make one call per input line, in parallel, and print the results in input order.
 */
#include <inttypes.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/row.h"
#include "codec/hash/xxh.h"
#include "codec/line.h"
#include "codec/tsv.h"
#include "os/clock.h"
#include "os/log.h"
#include "rpc/client/retry.h"
#include "stdin_reader.h"
#include "targets.h"
#include "verbs.h"

#include "base/banned.h"

enum {
	LINE_BYTES_MAX = CALL_START_BYTES_MAX,
	OUTPUT_MAX = 64 << 20, /* bytes per stream; a call that writes more fails */
	BATCH = 1024,
	READ_BYTES = 64 << 10,
	AHEAD = 64, /* at most AHEAD * --jobs results may be pending */
	NAMED_MAX = 10, /* failures listed in the summary */
	NAMED_BYTES = 100, /* bytes of each failed line shown there */
	SHOW_MS = 250
};

struct map_config {
	struct target_options target;
	const char *via, *key;
	uint64_t jobs, retries;
	int is_json;
};

static struct map_config config = { .jobs = 8, .retries = 2 };

/* clang-format off */
static const struct opt options[] = {
	{ .name = "via", .kind = OPT_TEXT, .argument = "HOST,...",
	  .offset = offsetof(struct map_config, via),
	  .help = "spread the calls over these servers (default: the line's first field)" },
	{ .name = "jobs", .kind = OPT_NUMBER, .argument = "N", .min = 1, .max = 10000,
	  .offset = offsetof(struct map_config, jobs),
	  .help = "maximum number of concurrent calls (default: 8)" },
	{ .name = "id", .letter = 'i', .kind = OPT_TEXT, .argument = "KEY",
	  .validate = targets_key_validate,
	  .offset = offsetof(struct map_config, key),
	  .help = "idempotency key: run each line once per caller and server, or group" },
	{ .name = "retries", .letter = 'r', .kind = OPT_NUMBER, .argument = "N", .max = 1000,
	  .offset = offsetof(struct map_config, retries),
	  .help = "maximum number of retries, made only when safe (default: 2)" },
	OPT_JSON(map_config),
	TARGET_OPTIONS(struct map_config, target),
	{ .name = NULL },
};
/* clang-format on */

struct map_context {
	const struct map_config *config;
	struct opt_operands words; /* METHOD and arguments common to all calls */
	struct targets targets;
	struct stdin_reader *input; /* NULL after the end of input */
	struct line lines;
	struct span batch[BATCH]; /* lines that were read; `at` is the next to start */
	size_t at, batch_count;
	struct item *first, **last; /* in input order */
	size_t running, pending; /* pending includes running */
	uint64_t done, failed, number;
	struct loop_timer *timer; /* updates the progress line */
	struct buf failures;
	struct out *out;
	enum exit_code code;
};

struct item {
	struct item *next;
	struct map_context *owner;
	struct call_client *target;
	char *line;
	size_t size;
	char key[CALL_KEY_BYTES_MAX];
	struct buf text; /* storage for words */
	const char **words;
	size_t count;
	struct retry *retry; /* NULL once the call has ended */
	struct buf streams[2]; /* standard output and standard error */
	struct retry_result result;
};

/* --- Results, in input order. */

static void write_item(struct map_context *m, const struct item *i)
{
	struct span output = buf_span(&i->streams[0]), errors = buf_span(&i->streams[1]);
	struct row row;

	/* Strip trailing newlines, as command substitution does. */
	while (output.len > 0 && output.data[output.len - 1] == '\n')
		output.len--;
	while (errors.len > 0 && errors.data[errors.len - 1] == '\n')
		errors.len--;
	row_open(&row, m->out, m->config->is_json ? ROW_JSON : ROW_TSV);
	row_text(&row, "call", span_of(i->line, i->size));
	row_number(&row, "code", i->result.code);
	row_text(&row, "output", output);
	row_text(&row, "errors", i->result.why[0] == '\0' ? errors : span_str(i->result.why));
	row_close(&row);
}

static void note_failure(struct map_context *m, const struct item *i)
{
	if (i->result.code == EXIT_YES)
		return;
	if (m->failed++ < NAMED_MAX)
		buf_addf(&m->failures, "%s%.*s (%u)", m->failed > 1 ? ", " : "",
			 (int)(i->size < NAMED_BYTES ? i->size : NAMED_BYTES), i->line,
			 i->result.code);
	else if (m->failed == NAMED_MAX + 1)
		buf_add_str(&m->failures, ", ...");
}

static void free_item(struct item *i)
{
	buf_release(&i->streams[0]);
	buf_release(&i->streams[1]);
	buf_release(&i->text);
	mem_free(i->words);
	mem_free(i->line);
	mem_free(i);
}

static void start_items(struct map_context *m);

static void write_done(struct map_context *m)
{
	while (m->first != NULL && m->first->retry == NULL) {
		struct item *i = m->first;

		m->first = i->next;
		if (m->first == NULL)
			m->last = &m->first;
		m->pending--;
		m->done++;
		write_item(m, i);
		note_failure(m, i);
		free_item(i);
	}
	if (out_flush(m->out) == 0)
		return;
	m->code = EXIT_IO;
	loop_stop(m->targets.loop);
}

/* Fail a call whose output was truncated, so that it is not mistaken for the complete output. */
static void check_size(struct item *i)
{
	if (buf_error(&i->streams[0]) == 0 && buf_error(&i->streams[1]) == 0)
		return;
	if (i->result.code == EXIT_YES)
		i->result.code = EXIT_IO;
	if (i->result.why[0] == '\0')
		(void)snprintf(i->result.why, sizeof(i->result.why),
			       "output truncated at 64 MiB; rpc call has no such limit");
}

static void on_end(void *arg, const struct retry_result *result)
{
	struct item *i = arg;
	struct map_context *m = i->owner;

	i->result = *result;
	check_size(i);
	i->retry = NULL;
	m->running--;
	write_done(m);
	start_items(m);
}

static void on_output(void *arg, int stream, struct span piece)
{
	struct item *i = arg;

	buf_add(&i->streams[stream - STDOUT_FILENO], piece);
}

static void on_room(void *arg)
{
	(void)arg; /* there is no input */
}

/* --- Calls. */

/* Build the call's words: the operands on the command line, followed by the fields of the line. */
static void read_words(struct item *i, struct span rest, bool has_fields)
{
	const struct opt_operands *common = &i->owner->words;
	size_t count = common->count, begin = 0;
	struct span field;

	buf_init(&i->text, 2 * LINE_BYTES_MAX);
	while (has_fields && span_cut(&rest, '\t', &field)) {
		if (tsv_parse(&i->text, field) < 0)
			buf_add(&i->text, field); /* invalid escape: use the field literally */
		buf_add_char(&i->text, '\0');
		count++;
	}
	i->words = mem_zalloc(count + 1, sizeof(i->words[0]));
	i->count = count;
	for (size_t at = 0; at < count; at++) {
		i->words[at] = at < common->count ? common->items[at] : i->text.data + begin;
		begin += at < common->count ? 0 : strlen(i->words[at]) + 1;
	}
}

static void refuse(struct item *i, enum exit_code code, const char *why)
{
	i->result = (struct retry_result){ .code = code };
	(void)snprintf(i->result.why, sizeof(i->result.why), "%s", why);
}

/*
 * Derive the idempotency key from --id and the line, so that a repeated line replays its result.
 * With --id auto, each call gets a random key.
 */
static struct span make_key(struct item *i)
{
	const char *option = i->owner->config->key;
	const char *key = targets_choose_key(option, i->key);

	if (key != option)
		return span_str(key);
	(void)snprintf(i->key, sizeof(i->key), "%.100s/%016" PRIx64, key,
		       xxh3(span_of(i->line, i->size), xxh3(span_str(key), 0)));
	return span_str(i->key);
}

static void start_item(struct item *i)
{
	struct map_context *m = i->owner;
	struct span rest = span_of(i->line, i->size), address = rest;
	struct retry_config retry = { .loop = m->targets.loop,
				      .targets = m->targets.all,
				      .count = m->targets.count,
				      .retries = m->config->retries,
				      .key = make_key(i) };
	const struct retry_events events = {
		.on_output = on_output, .on_room = on_room, .on_end = on_end, .arg = i
	};
	enum exit_code code = EXIT_YES;
	struct err err;

	if (m->config->via == NULL) {
		address.len = span_find(rest, '\t');
		code = targets_find(&m->targets, address, &i->target, &err);
		retry.targets = &i->target;
		retry.count = 1;
		retry.due_ms = targets_due_ms(&m->targets, address);
		read_words(i, span_from(rest, address.len + 1), address.len < rest.len);
	} else {
		retry.first = m->number % retry.count;
		retry.due_ms = targets_due_ms(&m->targets, SPAN_LITERAL(""));
		read_words(i, rest, true);
	}
	if (memchr(i->line, '\0', i->size) != NULL) {
		refuse(i, EXIT_MALFORMED, "an argument cannot contain a NUL byte");
	} else if (code != EXIT_YES && !targets_is_address(address)) {
		refuse(i, EXIT_MALFORMED, "the first field must be HOST, HOST:PORT or unix:PATH");
	} else if (code != EXIT_YES) {
		refuse(i, code, err.text);
	} else if (i->count == 0) {
		refuse(i, EXIT_MALFORMED, "no METHOD");
	} else {
		retry.method = span_str(i->words[0]);
		retry.arguments = i->words + 1;
		retry.argument_count = (uint32_t)i->count - 1;
		i->retry = retry_start(&retry, &events);
		retry_end_input(i->retry);
		m->running++;
	}
}

static void add_item(struct map_context *m, struct span line)
{
	struct item *i = mem_zalloc(1, sizeof(*i));

	i->owner = m;
	i->line = mem_copy(line.data, line.len);
	i->size = line.len;
	buf_init(&i->streams[0], OUTPUT_MAX);
	buf_init(&i->streams[1], OUTPUT_MAX);
	*m->last = i;
	m->last = &i->next;
	m->pending++;
	start_item(i);
	m->number++;
}

/* Start as many calls as the limits allow, and request more input when no lines are left. */
static void start_items(struct map_context *m)
{
	while (m->running < m->config->jobs && m->pending < AHEAD * m->config->jobs) {
		if (m->at == m->batch_count) {
			m->at = 0;
			m->batch_count = line_batch(&m->lines, m->batch, BATCH);
			if (m->batch_count == 0)
				break;
		}
		add_item(m, m->batch[m->at++]);
	}
	write_done(m);
	if (m->at < m->batch_count)
		return;
	if (m->input != NULL)
		stdin_reader_request(m->input, READ_BYTES);
	else if (m->pending == 0)
		loop_stop(m->targets.loop);
}

/* Input is requested only after all earlier lines have been started. */
static void on_input(void *arg, struct span piece, bool has_failed)
{
	struct map_context *m = arg;

	if (piece.len == 0) {
		stdin_reader_free(m->input);
		m->input = NULL;
		if (has_failed) /* running calls finish; an incomplete last line is not called */
			m->code = EXIT_IO;
		else
			line_fed(&m->lines, 0);
	}
	while (piece.len > 0) {
		size_t size;
		char *room = line_room(&m->lines, &size);

		if (room == NULL) {
			log_error("line %llu: longer than %d bytes",
				  (unsigned long long)m->number + 1, LINE_BYTES_MAX);
			m->code = EXIT_MALFORMED;
			loop_stop(m->targets.loop);
			return;
		}
		size = size < piece.len ? size : piece.len;
		memcpy(room, piece.data, size);
		line_fed(&m->lines, size);
		piece = span_from(piece, size);
	}
	start_items(m);
}

/* --- Progress, summary and setup. */

static void show_progress(void *arg)
{
	struct map_context *m = arg;

	log_progress("%llu done, %llu failed, %zu running", (unsigned long long)m->done,
		     (unsigned long long)m->failed, m->running);
	loop_timer_set(m->timer, loop_now_ms(m->targets.loop) + SHOW_MS);
}

static enum exit_code summarize(const struct map_context *m)
{
	if (m->failed > 0)
		log_error("%llu of %llu calls failed: %s", (unsigned long long)m->failed,
			  (unsigned long long)m->done, m->failures.data);
	if (m->code != EXIT_YES || m->failed == 0)
		return m->code;
	return m->failed == m->done ? EXIT_NO : EXIT_MIXED;
}

static enum exit_code map_all(struct map_context *m)
{
	struct loop *loop = m->targets.loop;
	enum exit_code code;

	m->last = &m->first;
	buf_init(&m->failures, LIMIT_LOG_LINE_BYTES / 2);
	line_open(&m->lines, '\n', LINE_BYTES_MAX);
	m->timer = loop_timer_new(loop, show_progress, m);
	if (isatty(STDERR_FILENO) && !isatty(STDOUT_FILENO))
		loop_timer_set(m->timer, loop_now_ms(loop) + SHOW_MS);
	log_if_stdin_is_terminal();
	m->input = stdin_reader_new(loop, on_input, m);
	stdin_reader_request(m->input, READ_BYTES);
	(void)loop_run(loop);
	log_progress_end();
	code = summarize(m);
	while (m->first != NULL) {
		struct item *i = m->first;

		m->first = i->next;
		retry_free(i->retry);
		free_item(i);
	}
	stdin_reader_free(m->input);
	line_release(&m->lines);
	buf_release(&m->failures);
	loop_timer_free(m->timer);
	return code;
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	struct map_context *m = mem_zalloc(1, sizeof(*m));
	enum exit_code code;

	m->config = given;
	m->words = operands;
	m->out = out;
	code = targets_open(&m->targets, &m->config->target);
	if (code == EXIT_YES && m->config->via != NULL)
		code = targets_add(&m->targets, m->config->via);
	if (code == EXIT_YES)
		code = map_all(m);
	targets_close(&m->targets, code, out);
	mem_free(m);
	return code;
}

const struct opt_verb map_verb = {
	.name = "map",
	.summary = "Make one call per input line, in parallel.",
	.operands = "[METHOD [ARG...]]",
	.operands_max = SIZE_MAX,
	.command_at = 1,
	.warns_of_late_options = true,
	.options = options,
	.config = &config,
	.run = run,
};
