/*
 * A record is a version byte and the members of the struct, in the encoding of codec/wire.
 */
#include "client/recipes/step_record.h"

#include <signal.h>
#include <stdio.h>

#include "codec/wire_buf.h"

#include "base/banned.h"

enum {
	VERSION = 1
};

const char *const step_state_names[] = {
	[STEP_NONE] = "none",       [STEP_RUNNING] = "running", [STEP_CRASHED] = "crashed",
	[STEP_FAILED] = "failed",   [STEP_DONE] = "done",       [STEP_WAITING] = "waiting",
	[STEP_PENDING] = "pending", [STEP_UNDOING] = "undoing", [STEP_UNDONE] = "undone",
};

bool step_record_is_unfinished(const struct step_record *r)
{
	return r->state != STEP_NONE && !r->is_void && !step_record_is_finished(r);
}

bool step_record_was_cut_short(const struct step_record *r)
{
	const struct step_event *e = r->history;

	return r->state == STEP_CRASHED || e->state == STEP_CRASHED || e->state == STEP_RUNNING ||
	       (e->state == STEP_FAILED && (e->code == EXIT_DEADLINE || e->code == 128 + SIGINT));
}

void step_record_encode(const struct step_record *r, struct buf *out)
{
	struct wire_writer w = wire_buf(out);

	wire_put_u8(&w, VERSION);
	wire_put_u8(&w, (uint8_t)r->state);
	wire_put_u8(&w, r->code);
	wire_put_bool(&w, r->is_void);
	wire_put_bool(&w, r->is_due);
	wire_put_bool(&w, r->is_repeated);
	wire_put_bool(&w, r->wants_value);
	wire_put_bool(&w, r->has_value);
	wire_put_u64(&w, r->print);
	wire_put_u64(&w, r->attempts);
	wire_put_u64(&w, r->call);
	wire_put_u64(&w, r->position);
	wire_put_u64(&w, r->sequence);
	wire_put_bytes(&w, span_str(r->id));
	wire_put_bytes(&w, span_str(r->program));
	wire_put_u8(&w, r->history_count);
	for (const struct step_event *e = r->history; e < r->history + r->history_count; e++) {
		wire_put_u8(&w, (uint8_t)e->kind);
		wire_put_u8(&w, (uint8_t)e->state);
		wire_put_u8(&w, e->code);
		wire_put_u64(&w, e->start_ms);
		wire_put_u64(&w, e->duration_ms);
		wire_put_bytes(&w, span_str(e->where));
		wire_put_bytes(&w, span_str(e->remark));
	}
	(void)!wire_end(&w); /* the buffer has the error too */
}

static uint8_t read_between(struct wire *w, uint8_t min, uint8_t max)
{
	uint8_t value = wire_u8(w);

	if (value >= min && value <= max)
		return value;
	wire_fail(w);
	return min;
}

static void read_text(struct wire *w, char *text, size_t size)
{
	struct span bytes = wire_bytes(w, size - 1);

	if (span_find(bytes, '\0') < bytes.len)
		wire_fail(w);
	(void)snprintf(text, size, "%.*s", (int)bytes.len, bytes.len == 0 ? "" : bytes.data);
}

int step_record_decode(struct span bytes, struct step_record *r)
{
	struct wire w = wire_reader(bytes);

	(void)read_between(&w, VERSION, VERSION);
	r->state = read_between(&w, STEP_RUNNING, STEP_UNDONE);
	r->code = wire_u8(&w);
	r->is_void = wire_bool(&w);
	r->is_due = wire_bool(&w);
	r->is_repeated = wire_bool(&w);
	r->wants_value = wire_bool(&w);
	r->has_value = wire_bool(&w);
	r->print = wire_u64(&w);
	r->attempts = wire_u64(&w);
	r->call = wire_u64(&w);
	r->position = wire_u64(&w);
	r->sequence = wire_u64(&w);
	read_text(&w, r->id, sizeof(r->id));
	read_text(&w, r->program, sizeof(r->program));
	r->history_count = read_between(&w, 1, STEP_HISTORY_MAX);
	for (struct step_event *e = r->history; e < r->history + r->history_count; e++) {
		e->kind = read_between(&w, STEP_EVENT_ATTEMPT, STEP_EVENT_UNDO);
		e->state = read_between(&w, STEP_RUNNING, STEP_WAITING);
		e->code = wire_u8(&w);
		e->start_ms = wire_u64(&w);
		e->duration_ms = wire_u64(&w);
		read_text(&w, e->where, sizeof(e->where));
		read_text(&w, e->remark, sizeof(e->remark));
	}
	if (!request_id_is_valid(span_str(r->id)))
		wire_fail(&w);
	return wire_done(&w);
}
