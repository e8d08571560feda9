/*
 * Encodes and decodes the records that `once` stores for a script with steps: the header of the
 * run, the steps, and the bindings of idempotency keys (client/step/binding.h).
 *
 * Each record is a version byte followed by the members of its structs, in the encoding of
 * codec/wire.
 */
#include "bin/once/record/format.h"

#include <stdio.h>

#include "codec/wire_buf.h"

#include "base/banned.h"

enum {
	VERSION = 3
};

const char *const step_state_names[] = {
	[STEP_NEW] = "new",         [STEP_RUNNING] = "running", [STEP_CRASHED] = "crashed",
	[STEP_FAILED] = "failed",   [STEP_DONE] = "done",       [STEP_WAITING] = "waiting",
	[STEP_PENDING] = "pending",
};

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

/* --- Runs. */

void run_header_encode(const struct run_header *h, struct buf *out)
{
	struct wire_writer w = wire_buf(out);

	wire_put_u8(&w, VERSION);
	wire_put_u64(&w, h->print);
	wire_put_u64(&w, h->base_print);
	(void)wire_end(&w); /* the buffer has the error too */
}

int run_header_decode(struct span bytes, struct run_header *h)
{
	struct wire w = wire_reader(bytes);

	(void)read_between(&w, VERSION, VERSION);
	h->print = wire_u64(&w);
	h->base_print = wire_u64(&w);
	return wire_done(&w);
}

/* --- Steps. */

static void put_definition(struct wire_writer *w, const struct step_definition *d)
{
	wire_put_u64(w, d->command);
	wire_put_u64(w, d->directory);
	wire_put_u64(w, d->group);
	wire_put_u32(w, d->variable_count);
	for (uint32_t i = 0; i < d->variable_count; i++) {
		wire_put_u64(w, d->variables[i].name);
		wire_put_u64(w, d->variables[i].value);
	}
}

/* Decode a step's definition, and allocate its variables in the arena. Errors are left in w. */
static void read_definition(struct wire *w, struct arena *arena, struct step_definition *d)
{
	struct step_variable *variables;

	d->command = wire_u64(w);
	d->directory = wire_u64(w);
	d->group = wire_u64(w);
	d->variable_count = wire_u32(w);
	d->variables = NULL;
	if (d->variable_count > STEP_VARIABLES_MAX)
		wire_fail(w);
	if (d->variable_count > STEP_VARIABLES_MAX || d->variable_count == 0)
		return;
	d->variables = variables = arena_zalloc(arena, d->variable_count, sizeof(variables[0]));
	for (uint32_t i = 0; i < d->variable_count; i++) {
		variables[i].name = wire_u64(w);
		variables[i].value = wire_u64(w);
	}
}

void step_encode(const struct step_record *r, const struct step_details *d, struct buf *out)
{
	struct wire_writer w = wire_buf(out);

	wire_put_u8(&w, VERSION);
	wire_put_u8(&w, (uint8_t)r->state);
	wire_put_u8(&w, r->code);
	wire_put_u64(&w, r->position);
	wire_put_u64(&w, r->generation);
	wire_put_u64(&w, r->releases);
	put_definition(&w, &r->definition);
	wire_put_bool(&w, d->wants_value);
	wire_put_bool(&w, d->has_value);
	wire_put_u64(&w, d->attempts);
	wire_put_u64(&w, d->call);
	wire_put_bytes(&w, span_str(d->program));
	wire_put_u8(&w, d->history_count);
	for (const struct step_event *e = d->history; e < d->history + d->history_count; e++) {
		wire_put_u8(&w, (uint8_t)e->kind);
		wire_put_u8(&w, (uint8_t)e->state);
		wire_put_u8(&w, e->code);
		wire_put_u64(&w, e->start_ms);
		wire_put_u64(&w, e->duration_ms);
		wire_put_bytes(&w, span_str(e->where));
		wire_put_bytes(&w, span_str(e->remark));
	}
	(void)wire_end(&w); /* the buffer has the error too */
}

int step_decode(struct span bytes, struct arena *arena, struct step_record *r,
		struct step_details *d)
{
	struct wire w = wire_reader(bytes);

	(void)read_between(&w, VERSION, VERSION); /* any other version fails */
	r->state = read_between(&w, STEP_RUNNING, STEP_PENDING); /* any state but STEP_NEW */
	r->code = wire_u8(&w);
	r->position = wire_u64(&w);
	r->generation = wire_u64(&w);
	r->releases = wire_u64(&w);
	read_definition(&w, arena, &r->definition);
	d->wants_value = wire_bool(&w);
	d->has_value = wire_bool(&w);
	d->attempts = wire_u64(&w);
	d->call = wire_u64(&w);
	read_text(&w, d->program, sizeof(d->program));
	d->history_count = read_between(&w, 1, STEP_HISTORY_MAX);
	for (struct step_event *e = d->history; e < d->history + d->history_count; e++) {
		e->kind = read_between(&w, STEP_EVENT_ATTEMPT, STEP_EVENT_MARK);
		e->state = read_between(&w, STEP_RUNNING, STEP_WAITING);
		e->code = wire_u8(&w);
		e->start_ms = wire_u64(&w);
		e->duration_ms = wire_u64(&w);
		read_text(&w, e->where, sizeof(e->where));
		read_text(&w, e->remark, sizeof(e->remark));
	}
	return wire_done(&w);
}

/* --- Bindings. */

void stored_binding_encode(const struct stored_binding *b, struct buf *out)
{
	struct wire_writer w = wire_buf(out);

	wire_put_u8(&w, VERSION);
	wire_put_u64(&w, b->binding.place);
	wire_put_u64(&w, b->binding.releases);
	wire_put_u64(&w, b->uses);
	wire_put_u64(&w, b->since_ms);
	wire_put_u64(&w, b->kept_ms);
	wire_put_bytes(&w, span_str(b->description));
	(void)wire_end(&w); /* the buffer has the error too */
}

int stored_binding_decode(struct span bytes, struct stored_binding *b)
{
	struct wire w = wire_reader(bytes);

	(void)read_between(&w, VERSION, VERSION);
	b->binding = (struct step_binding){ .place = wire_u64(&w) };
	b->binding.releases = wire_u64(&w);
	b->uses = wire_u64(&w);
	b->since_ms = wire_u64(&w);
	b->kept_ms = wire_u64(&w);
	read_text(&w, b->description, sizeof(b->description));
	return wire_done(&w);
}
