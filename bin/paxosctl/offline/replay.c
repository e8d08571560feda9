/*
 * paxosctl replay: feeds a member's trace to the consensus core and compares the results.
 */
#include <errno.h>
#include <stddef.h>

#include "base/limit.h"
#include "os/log.h"
#include "trace/replay.h"
#include "bin/paxosctl/common.h"
#include "bin/paxosctl/verbs.h"
#include "replay_text.h"

#include "base/banned.h"

struct replay_config {
	struct paxosctl_options common;
	int is_shown;
};

static struct replay_config config = { .common = COMMON_DEFAULTS };

/* clang-format off */
static const struct opt options[] = {
	{ .name = "show", .letter = 'S', .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct replay_config, is_shown),
	  .help = "print each event and its effects" },
	COMMON_OPTIONS,
	{ .name = NULL },
};
/* clang-format on */

/* The state of one replay. */
struct replay_context {
	const struct replay_config *config;
	const char *path;
	struct out *out;
	struct replay *replay;
	struct replay_words words;
	const struct core_event *event;
	uint64_t number, start_ms; /* current event, from 1; time of the first event */
	struct buf text;
};

/* Print the event number, the elapsed milliseconds, the direction and p->text. */
static void show_line(struct replay_context *p, const char *way)
{
	struct row row;

	common_row(&row, &p->config->common, p->out);
	row_number(&row, "event", p->number);
	row_number(&row, "elapsed_ms", p->event == NULL ? 0 : p->event->now_ms - p->start_ms);
	row_text(&row, "way", span_str(way));
	row_text(&row, "text", buf_span(&p->text));
	row_close(&row);
	buf_reset(&p->text);
}

static void show_boot(struct replay_context *p)
{
	replay_put_boot(&p->text, replay_boot(p->replay));
	show_line(p, "boot");
}

static void show_event(struct replay_context *p)
{
	replay_put_event(&p->text, &p->words, p->event);
	show_line(p, "in");
}

static void show_effects(struct replay_context *p)
{
	const struct core_out *out = replay_out(p->replay);

	for (uint32_t i = 0; i < out->count; i++) {
		replay_put_effect(&p->text, &p->words, &out->effects[i]);
		show_line(p, "out");
	}
}

static void print_verdict(struct replay_context *p, const char *verdict)
{
	struct row row;

	common_row(&row, &p->config->common, p->out);
	row_text(&row, "path", span_str(p->path));
	row_text(&row, "verdict", span_str(verdict));
	row_number(&row, "events", p->number);
	row_close(&row);
}

/* Replay one event. Flush first, because an event that crashed the member also crashes this. */
static enum replay_verdict step(struct replay_context *p)
{
	bool is_shown = p->config->is_shown != 0;
	enum replay_verdict verdict;

	if (is_shown) {
		show_event(p);
		if (out_flush(p->out) < 0)
			return REPLAY_SAME; /* main reports the error */
	}
	verdict = replay_step(p->replay);
	if (verdict == REPLAY_DIFFERS) {
		print_verdict(p, "differs");
		if (!is_shown)
			show_event(p);
	}
	if (is_shown || verdict == REPLAY_DIFFERS)
		show_effects(p);
	return verdict;
}

static enum exit_code play(struct replay_context *p)
{
	struct err err;
	int found;

	if (p->config->is_shown)
		show_boot(p);
	while ((found = replay_next(p->replay, &p->event, &err)) > 0) {
		if (p->number++ == 0)
			p->start_ms = p->event->now_ms;
		if (step(p) == REPLAY_DIFFERS)
			return EXIT_NO;
	}
	if (found < 0) {
		log_error("%s: after event %llu: %s", p->path, (unsigned long long)p->number,
			  err.text);
		return exit_from_errno(found);
	}
	print_verdict(p, "same");
	return EXIT_YES;
}

static enum exit_code play_file(const struct replay_config *c, const char *path, struct out *out)
{
	struct replay_context p = {
		.config = c, .path = path, .out = out, .text = BUF_INIT(LIMIT_RECORD_BYTES)
	};
	enum exit_code code;
	struct err err;
	int r = replay_open(&p.replay, path, &err);

	if (r < 0) {
		log_error("%s", err.text);
		return r == -ENOTSUP ? EXIT_MALFORMED : exit_from_errno(r);
	}
	p.words = (struct replay_words){ .ops = replay_ops(p.replay),
					 .members = &replay_boot(p.replay)->members };
	code = play(&p);
	replay_close(p.replay);
	buf_release(&p.text);
	return code;
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	enum exit_code code = EXIT_YES;

	for (size_t i = 0; i < operands.count; i++)
		code = exit_worse(code, play_file(given, operands.items[i], out));
	return code;
}

const struct opt_verb replay_verb = {
	.name = "replay",
	.summary = "Replay a member's trace and compare the results.",
	.page = "paxosctl-debug",
	.operands = "FILE...",
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.options = options,
	.config = &config,
	.run = run,
};
