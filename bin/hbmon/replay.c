/*
 * hbmon replay: the events of a recording again, or those that another detector would have given.
 */
#include <stddef.h>
#include <string.h>

#include "base/mem.h"
#include "core/detect/candidate.h"
#include "monitor/receiver/describe.h"
#include "os/log.h"
#include "playback.h"
#include "verbs.h"

#include "base/banned.h"

struct replay_config {
	const char *detector;
	int is_json;
};

static struct replay_config config;

static const char *detector_fault(const char *text)
{
	struct candidate_rule rule;

	return candidate_parse(span_str(text), &rule) ? NULL : CANDIDATE_HELP;
}

/* clang-format off */
static const struct opt options[] = {
	{ .name = "detector", .kind = OPT_TEXT, .argument = "DETECTOR",
	  .offset = offsetof(struct replay_config, detector), .validate = detector_fault,
	  .help = "judge by nfde, fixed, phi, akka, cassandra or bertier (default: as the monitor "
		  "did)" },
	OPT_JSON(replay_config),
	{ .name = NULL },
};
/* clang-format on */

struct replayed {
	struct member *member; /* its peer, name and times alone */
	struct candidate *candidate; /* NULL: the monitor's own judgement */
};

struct replay {
	const struct replay_config *config;
	struct candidate_rule rule;
	struct peer_rules rules;
	uint64_t wall_us, now_us;
	uint64_t due_us; /* no candidate has an earlier deadline */
	struct replayed *all;
	size_t count, cap;
	uint64_t event_count;
	struct out *out;
};

static void write_change(struct replay *r, struct member *m, uint64_t at_us)
{
	struct description d;
	struct event event = *describe_member(&d, m, at_us);

	event.time_ms = (r->wall_us + at_us) / 1000;
	event.number = ++r->event_count;
	event_write(&event, r->out, r->config->is_json ? ROW_JSON : ROW_TSV);
}

static void forget(struct replayed *s)
{
	memset(s->member, 0, offsetof(struct member, name));
	if (s->candidate != NULL)
		candidate_reset(s->candidate);
}

static void on_start(void *arg, uint64_t detect_us, uint64_t wall_us)
{
	struct replay *r = arg;

	r->rules.detect_us = detect_us;
	r->wall_us = wall_us;
	r->due_us = UINT64_MAX;
	for (size_t i = 0; i < r->count; i++)
		forget(&r->all[i]);
}

static struct replayed *find(struct replay *r, size_t sender, struct span name)
{
	struct replayed *s;

	if (sender < r->count)
		return &r->all[sender];
	r->all = mem_room(r->all, r->count, &r->cap, sizeof(r->all[0]));
	s = &r->all[r->count++];
	memset(s, 0, sizeof(*s));
	s->member = mem_zalloc(1, sizeof(*s->member) + name.len + 1);
	memcpy(s->member->name, name.data, name.len);
	if (r->config->detector != NULL)
		s->candidate = candidate_new(&r->rule);
	return s;
}

/* --- Another detector: it knows heartbeats alone. */

static void change(struct replay *r, struct replayed *s, enum peer_state state,
		   enum peer_cause cause, uint64_t at_us)
{
	struct peer *p = &s->member->peer;

	if (p->state == state && cause != PEER_RESTARTED)
		return;
	p->previous = p->state;
	p->state = state;
	p->cause = cause;
	p->changes++;
	write_change(r, s->member, at_us);
}

/* Suspects, one after the other, all whose deadline has passed. */
static void suspect(struct replay *r)
{
	while (r->now_us >= r->due_us) {
		struct replayed *first = NULL;

		r->due_us = UINT64_MAX;
		for (size_t i = 0; i < r->count; i++) {
			struct replayed *s = &r->all[i];
			uint64_t deadline_us = candidate_deadline(s->candidate);

			if (s->member->peer.state == PEER_UP && deadline_us < r->due_us) {
				r->due_us = deadline_us;
				first = s;
			}
		}
		if (r->now_us >= r->due_us)
			change(r, first, PEER_SUSPECT, PEER_SILENT, r->due_us);
	}
}

static void judge(struct replay *r, struct replayed *s, const struct input *in)
{
	struct detector_beat beat = { .number = in->a,
				      .sent_us = in->b,
				      .interval_us = (uint32_t)in->c };
	uint64_t deadline_us;

	switch (in->kind) {
	case INPUT_START:
		candidate_reset(s->candidate);
		change(r, s, PEER_UP,
		       s->member->peer.state == PEER_UP ? PEER_RESTARTED : PEER_HEARD, in->at_us);
		break;
	case INPUT_BEAT:
		if (s->member->peer.state != PEER_UP && s->member->peer.state != PEER_SUSPECT)
			break; /* overtaken by its last word */
		candidate_beat(s->candidate, &beat, in->at_us);
		deadline_us = candidate_deadline(s->candidate);
		if (deadline_us > in->at_us)
			change(r, s, PEER_UP, PEER_HEARD, in->at_us);
		r->due_us = deadline_us < r->due_us ? deadline_us : r->due_us;
		break;
	case INPUT_LEAVE:
	case INPUT_EXIT:
		s->member->status = (uint8_t)in->a;
		change(r, s, in->a == 0 ? PEER_LEFT : PEER_DOWN,
		       in->kind == INPUT_EXIT ? PEER_EXIT : PEER_LEAVE, in->at_us);
		break;
	case INPUT_MISSED:
		change(r, s, PEER_DOWN, PEER_MISSED, in->at_us);
		break;
	case INPUT_HUNG:
		change(r, s, PEER_DOWN, PEER_HUNG, in->at_us);
		break;
	case INPUT_ANSWER:
	case INPUT_LINK_END:
	case INPUT_REFUSED:
	case INPUT_LOOK:
	case INPUT_STALL:
	case INPUT_VERDICT:
	case INPUT_KNOWN:
		break;
	}
}

/* --- The judgement of the monitor. */

static void repeat(struct replay *r, struct replayed *s, const struct input *in)
{
	if (in->kind == INPUT_EXIT || in->kind == INPUT_LEAVE)
		s->member->status = (uint8_t)in->a;
	if (input_apply(&s->member->peer, &r->rules, in) != PEER_CHANGED)
		return;
	s->member->blame = input_blame(in, &s->member->peer);
	write_change(r, s->member, in->at_us);
}

static void on_input(void *arg, size_t sender, struct span name, const struct input *in)
{
	struct replay *r = arg;
	struct replayed *s = find(r, sender, name);

	r->now_us = in->at_us;
	if (s->candidate != NULL)
		suspect(r);
	if (in->kind == INPUT_BEAT || in->kind == INPUT_START || in->kind == INPUT_ANSWER)
		s->member->heard_us = in->at_us;
	if (s->candidate != NULL)
		judge(r, s, in);
	else
		repeat(r, s, in);
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	struct replay r = { .config = given, .due_us = UINT64_MAX, .out = out };
	struct playback calls = { .on_start = on_start, .on_input = on_input, .arg = &r };
	enum exit_code code;

	if (r.config->detector != NULL)
		(void)candidate_parse(span_str(r.config->detector), &r.rule); /* it was checked */
	code = playback_read(operands.items[0], &calls);
	for (size_t i = 0; i < r.count; i++) {
		candidate_free(r.all[i].candidate);
		mem_free(r.all[i].member);
	}
	mem_free(r.all);
	return code;
}

const struct opt_verb replay_verb = {
	.name = "replay",
	.summary = "Writes the events of a recording again, or those of another detector.",
	.operands = "FILE",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = 1,
	.options = options,
	.config = &config,
	.run = run,
};
