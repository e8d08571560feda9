/*
 * Numbers of a line are checked by kind, so that what was read can be applied as it is.
 */
#include "core/detect/input.h"

#include <inttypes.h>

#include "base/num.h"
#include "codec/protocol/heartbeat.h"

#include "base/banned.h"

enum {
	NUMBERS = 3,
	KINDS = INPUT_KNOWN + 1
};

static const uint64_t time_max_us = (uint64_t)1 << 60;

static const struct {
	const char *name;
	uint64_t max[NUMBERS];
} kinds[KINDS] = {
	[INPUT_BEAT] = { "beat", { UINT64_MAX, UINT64_MAX, UINT32_MAX } },
	[INPUT_START] = { "start", { UINT32_MAX } },
	[INPUT_ANSWER] = { .name = "answer" },
	[INPUT_LINK_END] = { "link-end", { UINT32_MAX } },
	[INPUT_REFUSED] = { .name = "refused" },
	[INPUT_LEAVE] = { "leave", { UINT8_MAX } },
	[INPUT_EXIT] = { "exit", { UINT8_MAX, 1 } },
	[INPUT_MISSED] = { .name = "missed" },
	[INPUT_HUNG] = { "hung", { 0, 1 } },
	[INPUT_LOOK] = { .name = "look" },
	[INPUT_STALL] = { "stall", { (uint64_t)1 << 60 } },
	[INPUT_VERDICT] = { "verdict", { PEER_ISOLATED, (uint64_t)1 << 60, LOCATE_OBSERVER } },
	[INPUT_KNOWN] = { "known", { PEER_LEFT, UINT32_MAX } },
};

enum peer_step input_apply(struct peer *p, const struct peer_rules *rules, const struct input *in)
{
	struct detector_beat beat = { .number = in->a,
				      .sent_us = in->b,
				      .interval_us = (uint32_t)in->c };

	switch (in->kind) {
	case INPUT_BEAT:
		return peer_beat(p, &beat, in->at_us);
	case INPUT_START:
		return peer_start(p, (uint32_t)in->a, in->at_us);
	case INPUT_ANSWER:
		return peer_answer(p, in->at_us);
	case INPUT_LINK_END:
		return peer_link_end(p, in->at_us, in->a);
	case INPUT_REFUSED:
		return peer_refused(p);
	case INPUT_LEAVE:
		return peer_end(p, PEER_LEAVE, (uint8_t)in->a);
	case INPUT_EXIT:
		return in->b != 0 ? peer_start_failed(p, PEER_EXIT)
				  : peer_end(p, PEER_EXIT, (uint8_t)in->a);
	case INPUT_MISSED:
		return peer_miss(p);
	case INPUT_HUNG:
		return in->b != 0 ? peer_start_failed(p, PEER_HUNG) : peer_end(p, PEER_HUNG, 0);
	case INPUT_LOOK:
		return peer_look(p, rules, in->at_us);
	case INPUT_VERDICT:
		return peer_judge(p, (enum peer_cause)in->a, in->b);
	case INPUT_STALL:
		peer_forgive(p, in->at_us, in->a);
		return PEER_QUIET;
	case INPUT_KNOWN:
		break;
	}
	if (p->state == PEER_UNKNOWN) /* a file may say anything */
		peer_restore(p, (enum peer_state)in->a, (uint32_t)in->b, in->at_us);
	return PEER_QUIET;
}

enum locate_blame input_blame(const struct input *in, const struct peer *p)
{
	return in->kind == INPUT_VERDICT ? (enum locate_blame)in->c
					 : locate_by_cause(p->state, p->cause);
}

void input_write(const struct input *in, struct span name, struct buf *out)
{
	buf_addf(out, "%" PRIu64 "\t%.*s\t%s\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64, in->at_us,
		 (int)name.len, name.data, kinds[in->kind].name, in->a, in->b, in->c);
}

static bool find_kind(struct span text, enum input_kind *out)
{
	for (int i = 0; i < KINDS; i++)
		if (span_equal(text, span_str(kinds[i].name))) {
			*out = (enum input_kind)i;
			return true;
		}
	return false;
}

bool input_read(struct input *in, struct span *name, struct span line)
{
	struct span at, who, kind, field;
	uint64_t at_us, numbers[NUMBERS];
	enum input_kind found;

	if (!span_cut(&line, '\t', &at) || !span_cut(&line, '\t', &who) ||
	    !span_cut(&line, '\t', &kind) || !find_kind(kind, &found) ||
	    num_parse(at, 0, time_max_us, &at_us) < 0)
		return false;
	for (int i = 0; i < NUMBERS; i++)
		if (!span_cut(&line, '\t', &field) ||
		    num_parse(field, 0, kinds[found].max[i], &numbers[i]) < 0)
			return false;
	if (line.data != NULL || !heartbeat_name_is_good(who) ||
	    (found == INPUT_BEAT && numbers[0] == 0))
		return false;
	*name = who;
	*in = (struct input){
		.kind = found, .at_us = at_us, .a = numbers[0], .b = numbers[1], .c = numbers[2]
	};
	return true;
}
