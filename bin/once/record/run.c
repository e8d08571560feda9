/*
 * Holds the state of one run of `once` and of its steps in memory, and derives their hashes and
 * IDs.
 *
 * Each run has a random ID, which salts all hashes. The ID of each step (ONCE_ID) is derived from
 * the run's ID, so a step keeps its ID even if a failover of the store loses the step's record.
 */
#include "bin/once/record/run.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/num.h"
#include "codec/hash/sha256.h"
#include "codec/hex.h"
#include "codec/wire.h"
#include "os/clock.h"

#include "base/banned.h"

static void make_room(struct once_run *run, size_t step, struct span path)
{
	run->rules.steps =
		mem_room(run->rules.steps, step, &run->rules_cap, sizeof(run->rules.steps[0]));
	run->steps = mem_room(run->steps, step, &run->steps_cap, sizeof(run->steps[0]));
	run->steps[step] = arena_zalloc(&run->arena, 1, sizeof(struct once_step));
	run->steps[step]->path = arena_copy(&run->arena, path);
}

void once_run_init(struct once_run *run, const struct store_options *options, struct store *s,
		   const char *key)
{
	*run = (struct once_run){ .key = key, .store = s, .options = options };
	request_record_init(&run->record, s, ONCE_RUN_KIND, key);
	if (once_run_allows_steps(run))
		buf_addf(&run->record.steps_prefix, ONCE_STEP_PREFIX "%s\t", key);
	map_init(&run->numbers, 0);
	kv_reply_init(&run->reply);
	once_run_clear(run);
}

void once_run_release(struct once_run *run)
{
	request_record_release(&run->record);
	map_release(&run->numbers);
	arena_release(&run->arena);
	arena_release(&run->texts);
	kv_reply_release(&run->reply);
	mem_free(run->steps);
	mem_free(run->rules.steps);
}

bool once_run_allows_steps(const struct once_run *run)
{
	return strchr(run->key, '\t') == NULL;
}

/* --- Steps. */

void once_run_clear(struct once_run *run)
{
	map_release(&run->numbers);
	arena_reset(&run->arena);
	run->header = (struct run_header){ 0 };
	make_room(run, RUNBOOK_SCRIPT, SPAN_LITERAL(""));
	runbook_init(&run->rules, run->record.state == REQUEST_DONE ? RUNBOOK_DONE : RUNBOOK_OPEN,
		     run->rules.steps);
}

uint32_t once_run_find(const struct once_run *run, struct span path)
{
	const uint64_t *number = map_find(&run->numbers, path);

	return number == NULL ? RUNBOOK_SCRIPT : (uint32_t)*number;
}

/* Only the patterns that end in `suffix` count. */
static bool is_exempt(const struct once_run *run, const char *name, struct span suffix)
{
	for (size_t i = 0; run->exemptions != NULL && i < run->exemptions->count; i++) {
		const char *pattern = run->exemptions->items[i];

		if (span_ends(span_str(pattern), suffix) && fnmatch(pattern, name, 0) == 0)
			return true;
	}
	return false;
}

bool once_run_exempts_key(const struct once_run *run)
{
	return is_exempt(run, run->key, SPAN_LITERAL(""));
}

uint32_t once_run_add(struct once_run *run, struct span path)
{
	const char *slash = memrchr(path.data, '/', path.len);
	uint32_t step = run->rules.count, outer = RUNBOOK_SCRIPT;

	if (!map_add(&run->numbers, path, step))
		return once_run_find(run, path);
	if (slash != NULL)
		outer = once_run_find(run, span_of(path.data, (size_t)(slash - path.data)));
	make_room(run, step, path);
	return runbook_add(&run->rules, outer,
			   is_exempt(run, run->steps[step]->path, SPAN_LITERAL("")));
}

/* Order steps as in the script, with each outer step directly before its inner steps. */
static int by_position(const void *a, const void *b, void *arg)
{
	const struct once_run *run = arg;
	const uint32_t i = *(const uint32_t *)a, j = *(const uint32_t *)b;
	uint64_t p = i, q = j; /* an outer step has a lower number than its inner steps */

	if (!runbook_is_within(&run->rules, i, j) && !runbook_is_within(&run->rules, j, i)) {
		p = once_run_record(run, runbook_branch(&run->rules, i, j))->position;
		q = once_run_record(run, runbook_branch(&run->rules, j, i))->position;
	}
	return (p > q) - (p < q);
}

const uint32_t *once_run_in_order(struct once_run *run)
{
	uint32_t *order = arena_zalloc(&run->arena, run->rules.count, sizeof(order[0]));
	size_t count = 0;

	for (uint32_t i = 1; i < run->rules.count; i++)
		if (once_run_record(run, i)->state != STEP_NEW)
			order[count++] = i;
	qsort_r(order, count, sizeof(order[0]), by_position, run);
	return order;
}

const struct step_variable *once_run_find_variable(const struct once_run *run, uint32_t step,
						   struct span name)
{
	const struct step_definition *d = &once_run_record(run, step)->definition;
	uint64_t hash = once_run_hash(run, name);

	for (uint32_t i = 0; i < d->variable_count; i++)
		if (d->variables[i].name == hash)
			return &d->variables[i];
	return NULL;
}

bool once_run_exempts_variable(const struct once_run *run, struct span name)
{
	char text[LIMIT_NAME_BYTES + 2];

	(void)snprintf(text, sizeof(text), "%.*s=", (int)name.len, name.data);
	return is_exempt(run, text, SPAN_LITERAL("="));
}

/* --- Hashes and IDs. */

static void digest(const struct once_run *run, struct span text, uint8_t sum[static SHA256_BYTES])
{
	struct sha256 s = sha256_start();

	sha256_add(&s, span_str(run->record.id));
	sha256_add(&s, text);
	sha256_end(&s, sum);
}

uint64_t once_run_hash(const struct once_run *run, struct span text)
{
	uint8_t sum[SHA256_BYTES];
	struct wire w;

	digest(run, text, sum);
	w = wire_reader(span_of(sum, sizeof(sum)));
	return num_max(wire_u64(&w), STEP_ANY_GROUP + 1);
}

void once_run_step_id(const struct once_run *run, uint32_t step, char id[static REQUEST_ID_BYTES])
{
	const struct step_record *r = once_run_record(run, step);
	char text[ONCE_NAME_BYTES];
	uint8_t sum[SHA256_BYTES];

	(void)snprintf(text, sizeof(text), "%" PRIu64 " %s", r->generation, run->steps[step]->path);
	digest(run, span_str(text), sum);
	hex_encode(span_of(sum, REQUEST_ID_BYTES / 2), id);
	id[REQUEST_ID_BYTES - 1] = '\0';
}

/* --- Histories. */

void once_run_begin_event(struct once_run *run, uint32_t step, enum step_event_kind kind, pid_t pid)
{
	struct step_details *d = &run->steps[step]->details;
	struct step_event *e = d->history;

	/* The latest event comes first, and the oldest drops out of a full history. */
	memmove(e + 1, e, (STEP_HISTORY_MAX - 1) * sizeof(*e));
	d->history_count = (uint8_t)num_min(d->history_count + 1U, STEP_HISTORY_MAX);
	*e = (struct step_event){ .kind = kind,
				  .state = kind == STEP_EVENT_WAIT ? STEP_WAITING : STEP_RUNNING,
				  .start_ms = clock_wall_ms() };
	request_format_where(e->where, pid);
	d->call = run->record.attempt;
	d->attempts += kind == STEP_EVENT_ATTEMPT;
}

struct step_event *once_run_end_event(struct once_run *run, uint32_t step, enum step_state state,
				      unsigned code)
{
	struct step_event *e = run->steps[step]->details.history;

	e->state = state;
	e->code = (uint8_t)code;
	e->duration_ms = num_max(clock_wall_ms(), e->start_ms) - e->start_ms;
	return e;
}
