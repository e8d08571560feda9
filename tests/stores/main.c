/*
 * Runs a file of test cases and prints the results as TAP. Each case is one line: a command, " =>
 * ", and the answer that every store must give. A line that begins with == starts a new group on an
 * empty store.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/open/store_open.h"
#include "os/fs/file.h"
#include "stores/world.h"

enum {
	TIMEOUT_MS = 60000,
	COMMAND_BYTES = 16 << 20 /* for the keys and values of one command */
};

void fail(const char *format, ...)
{
	va_list list;

	printf("Bail out! ");
	va_start(list, format);
	vprintf(format, list);
	va_end(list);
	printf("\n");
	exit(70);
}

static void start_group(struct world *w)
{
	struct kv_op all = { .type = KV_OP_DELETE,
			     .del.keys = { SPAN_LITERAL("\0"), SPAN_LITERAL("\0") } };

	for (size_t i = 0; i < NAMES; i++) {
		store_watch_free(w->watches[i]);
		w->watches[i] = NULL;
		w->leases[i] = i + 1; /* an ID that has not been granted */
	}
	if (store_run_op(w->clients[0], all, &w->reply, &w->err) != STORE_DONE)
		fail("%s", w->err.text);
	w->base = w->reply.revision;
}

static bool run_case(struct world *w, unsigned line_number, struct span text)
{
	struct span arrow = SPAN_LITERAL(" => "), want;
	size_t at = 0;

	while (at + arrow.len <= text.len && !span_starts(span_from(text, at), arrow))
		at++;
	if (at + arrow.len > text.len)
		fail("line %u: no answer", line_number);
	want = span_trim(span_from(text, at + arrow.len));
	text = span_trim(span_of(text.data, at));
	buf_reset(&w->answer);
	buf_reset(&w->bytes);
	command_run(w, text);
	if (span_equal(buf_span(&w->answer), want)) {
		printf("ok - %u: %.*s\n", line_number, (int)text.len, text.data);
		return true;
	}
	printf("not ok - %u: %.*s\n#   have %.*s\n#   want %.*s\n", line_number, (int)text.len,
	       text.data, (int)w->answer.size, w->answer.size == 0 ? "" : w->answer.data,
	       (int)want.len, want.data);
	return false;
}

int main(int argc, char **argv)
{
	struct world w = { .bytes = BUF_INIT(COMMAND_BYTES), .answer = BUF_INIT(COMMAND_BYTES) };
	struct store_settings stale = { .timeout_ms = TIMEOUT_MS, .may_be_stale = true };
	struct buf file = BUF_INIT(COMMAND_BYTES);
	struct span rest, line;
	unsigned line_number = 0, wrong = 0;

	if (argc != 3)
		fail("usage: stores URL CASES");
	setvbuf(stdout, NULL, _IOLBF, 0);
	kv_reply_init(&w.reply);
	(void)buf_room(&w.bytes, COMMAND_BYTES); /* preallocate, so spans into it stay valid */
	for (size_t i = 0; i < CLIENTS; i++)
		if (store_open(&w.clients[i], argv[1], TIMEOUT_MS, &w.err) < 0)
			fail("%s", w.err.text);
	stale.url = argv[1];
	if (store_open_with(&w.stale_client, stale, &w.err) < 0)
		fail("%s", w.err.text);
	if (file_read(argv[2], &file, &w.err) < 0)
		fail("%s", w.err.text);
	for (rest = buf_span(&file); span_cut(&rest, '\n', &line);) {
		line_number++;
		if (span_starts(line, SPAN_LITERAL("==")))
			start_group(&w);
		else if (line.len > 0 && line.data[0] != '#')
			wrong += !run_case(&w, line_number, line);
	}
	start_group(&w);
	for (size_t i = 0; i < CLIENTS; i++)
		store_free(w.clients[i]);
	store_free(w.stale_client);
	kv_reply_release(&w.reply);
	buf_release(&w.bytes);
	buf_release(&w.answer);
	buf_release(&file);
	return wrong > 0;
}
