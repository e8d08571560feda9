/*
 * Compares two rings in one of three ways:
 *
 * - by the keys on standard input, if requested;
 * - arc by arc, which is exact;
 * - by random keys if the arcs cannot be compared. The summary then notes that it is an estimate.
 */
#include "comparison.h"

#include <stdio.h>
#include <stddef.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/num.h"
#include "cli/row.h"
#include "core/ring/ring.h"
#include "os/log.h"
#include "bin/hashring/input.h"
#include "bin/hashring/keys.h"
#include "bin/hashring/pairs.h"
#include "bin/hashring/shares.h"
#include "modulo.h"
#include "moves.h"

#include "base/banned.h"

#define ROUNDING 1e-9 /* tolerance for sums of shares, in percent */

enum {
	LIMIT_HELD_BYTES = 1 << 30 /* limit on moves buffered for --max-move */
};

struct side {
	const struct ring_spec *spec;
	const struct ring *ring;
	double *weights; /* fair share of each node; 0 if it receives no keys */
	uint32_t *others; /* each node's index in the other ring, or PAIRS_NONE */
	uint64_t *places; /* result of pairs_placement_sums */
};

/* A key that moves. In the buffer `held`, the len bytes of the key follow this header. */
struct moved_key {
	uint64_t bytes;
	uint32_t from, to;
	size_t len;
};

struct comparison_context {
	const struct comparison *config;
	struct out *out;
	struct side old, new;
	struct moves moves;
	struct buf held; /* moves buffered until max_move has been checked */
	bool has_bytes;
	uint64_t keys; /* number of keys counted; 0 if arcs were compared */
	struct span names[INPUT_BATCH];
	uint64_t bytes[INPUT_BATCH];
	uint32_t from[INPUT_BATCH], to[INPUT_BATCH];
};

static void side_open(struct side *s, const struct loaded_ring *loaded)
{
	s->spec = &loaded->spec;
	s->ring = loaded->ring;
	s->weights = shares_wanted(s->spec);
	s->places = pairs_placement_sums(s->spec);
	s->others = mem_resize(NULL, s->spec->node_count, sizeof(s->others[0]));
}

static void side_release(struct side *s)
{
	mem_free(s->weights);
	mem_free(s->places);
	mem_free(s->others);
}

static void match_nodes(struct comparison_context *p)
{
	uint32_t count;
	struct node_pair *pairs = pairs_of(p->old.spec, p->new.spec, &count);

	for (uint32_t i = 0; i < count; i++) {
		if (pairs[i].old != PAIRS_NONE)
			p->old.others[pairs[i].old] = pairs[i].new;
		if (pairs[i].new != PAIRS_NONE)
			p->new.others[pairs[i].new] = pairs[i].old;
	}
	mem_free(pairs);
}

static void add_arc(void *arg, uint32_t from, uint32_t to, double share)
{
	struct comparison_context *p = arg;

	if (p->new.others[to] != from)
		moves_of(&p->moves, from, to)->share += share;
}

static void list_key(struct comparison_context *p, const struct moved_key *k, const char *name)
{
	struct span from = span_str(p->old.spec->nodes[k->from].address);
	struct span to = span_str(p->new.spec->nodes[k->to].address);
	char digits[NUM_TEXT_BYTES];
	struct row row;

	if (p->config->is_json) {
		row_open(&row, p->out, ROW_JSON);
		row_bytes(&row, "key", span_of(name, k->len));
		row_text(&row, "from", from);
		row_text(&row, "to", to);
		if (p->has_bytes)
			row_number(&row, "bytes", k->bytes);
		row_close(&row);
		return;
	}
	/* Print the key unescaped, so that other tools can use it. */
	out_add(p->out, span_of(name, k->len));
	out_char(p->out, '\t');
	out_add(p->out, from);
	out_char(p->out, '\t');
	out_add(p->out, to);
	if (p->has_bytes) {
		out_char(p->out, '\t');
		/* cppcheck-suppress uninitvar */
		out_add(p->out, span_of(digits, num_put(k->bytes, digits)));
	}
	out_char(p->out, p->config->records.is_zero ? '\0' : '\n');
}

/*
 * Print a move, or buffer it if max_move may still reject the plan. A consumer of the list may act
 * on each line immediately.
 */
static void list_or_hold(struct comparison_context *p, size_t i)
{
	struct moved_key k = {
		.bytes = p->bytes[i], .from = p->from[i], .to = p->to[i], .len = p->names[i].len
	};

	if (p->config->max_move == COMPARISON_ALL) {
		list_key(p, &k, p->names[i].data);
		return;
	}
	buf_add(&p->held, span_of(&k, sizeof(k)));
	buf_add(&p->held, p->names[i]);
}

static void list_held(struct comparison_context *p)
{
	struct moved_key k;

	for (size_t at = 0; at < p->held.size; at += sizeof(k) + k.len) {
		memcpy(&k, p->held.data + at, sizeof(k));
		list_key(p, &k, p->held.data + at + sizeof(k));
	}
}

/* Count the moves of the batch of keys in p->names, whose sizes are in p->bytes. */
static void count_keys(struct comparison_context *p, size_t count)
{
	ring_map(p->old.ring, p->names, count, p->from);
	ring_map(p->new.ring, p->names, count, p->to);
	p->keys += count;
	for (size_t i = 0; i < count; i++) {
		struct move *move;

		if (p->new.others[p->to[i]] == p->from[i])
			continue;
		move = moves_of(&p->moves, p->from[i], p->to[i]);
		move->keys++;
		if (!num_add(move->bytes, p->bytes[i], &move->bytes))
			move->bytes = UINT64_MAX;
		if (p->config->lists_keys)
			list_or_hold(p, i);
	}
}

static enum exit_code count_records(void *arg, struct span *records, size_t count, uint64_t number)
{
	struct comparison_context *p = arg;

	for (size_t i = 0; i < count; i++)
		if (!keys_cut_bytes(records[i], number + i, &p->names[i], &p->bytes[i],
				    &p->has_bytes))
			return EXIT_MALFORMED;
	if (keys_check(p->old.ring, p->names, count, number) < count ||
	    keys_check(p->new.ring, p->names, count, number) < count)
		return EXIT_MALFORMED;
	count_keys(p, count);
	if (buf_error(&p->held) == 0)
		return EXIT_YES;
	log_error("--max-move: cannot buffer more than 1 GiB of moves; hint: check the limit "
		  "with --keys, then run --moves without --max-move");
	return EXIT_MALFORMED;
}

static void count_random(void *arg, const struct span *keys, size_t count)
{
	struct comparison_context *p = arg;

	memcpy(p->names, keys, count * sizeof(*keys));
	count_keys(p, count);
}

/* Print one row for each pair of nodes between which keys move. */
static void print_moves(const struct comparison_context *p)
{
	for (size_t i = 0; i < p->moves.count; i++) {
		const struct move *m = &p->moves.items[i];
		struct row row;

		row_open(&row, p->out, p->config->is_json ? ROW_JSON : ROW_TABLE);
		row_text(&row, "from", span_str(p->old.spec->nodes[m->from].address));
		row_text(&row, "to", span_str(p->new.spec->nodes[m->to].address));
		row_decimal(&row, "percent", m->share * 100);
		if (p->config->reads_keys)
			row_number(&row, "keys", m->keys);
		if (p->has_bytes)
			row_number(&row, "bytes", m->bytes);
		row_close(&row);
	}
}

/* Return the minimum share that must move to give every node its fair share. */
static double ideal(const struct comparison_context *p)
{
	double sum = 0;

	for (uint32_t i = 0; i < p->new.spec->node_count; i++) {
		uint32_t old = p->new.others[i];
		double gain = p->new.weights[i] - (old == PAIRS_NONE ? 0 : p->old.weights[old]);

		sum += gain > 0 ? gain : 0;
	}
	return sum;
}

/* Return true if a node has the same weight and placement in both rings. */
static bool is_unchanged(const struct comparison_context *p, uint32_t old)
{
	uint32_t new = p->old.others[old];

	if (new == PAIRS_NONE)
		return false;
	return shares_weight(p->old.spec, old) == shares_weight(p->new.spec, new) &&
	       (p->old.spec->layout != p->new.spec->layout ||
		p->old.places[old] == p->new.places[new]);
}

static void print_sums(const struct comparison_context *p, double moved, double needless)
{
	uint64_t bytes = 0;
	char size[NUM_TEXT_BYTES], time[NUM_TEXT_BYTES];
	const char *how =
		p->keys > 0 && !p->config->reads_keys ? " (estimated from random keys)" : "";

	if (p->config->step > 0) {
		log_error("step %llu: %.2f %% of the keys move%s, %.2f %% would be ideal",
			  (unsigned long long)p->config->step, moved * 100, how, ideal(p) * 100);
		return;
	}
	log_error("%.2f %% of the keys move%s, %.2f %% would be ideal; %.2f %% move between "
		  "unchanged nodes",
		  moved * 100, how, ideal(p) * 100, needless * 100);
	if (p->new.spec->layout != RING_LAYOUT_MODULO && !ring_is_kafka(p->new.spec->layout))
		log_error("modulo would move %.2f %%",
			  modulo_moved(p->old.spec, p->new.spec) * 100);
	for (size_t i = 0; i < p->moves.count; i++)
		if (!num_add(bytes, p->moves.items[i].bytes, &bytes))
			bytes = UINT64_MAX;
	if (p->has_bytes && p->config->rate > 0)
		log_error(
			"%s move, which takes %s", num_format_size(bytes, size),
			num_format_time((uint64_t)((double)bytes * 1000 / (double)p->config->rate),
					time));
	else if (p->has_bytes)
		log_error("%s move", num_format_size(bytes, size));
	else if (p->config->rate > 0)
		log_warning("--bandwidth: the input has no sizes; hint: use lines of the form "
			    "KEY TAB BYTES");
}

static enum exit_code report_verdict(struct comparison_context *p)
{
	double moved = 0, needless = 0, allowed = (double)p->config->max_move / 1000;
	bool is_allowed;

	moves_sort(&p->moves);
	for (size_t i = 0; i < p->moves.count; i++) {
		struct move *m = &p->moves.items[i];
		uint32_t back = p->new.others[m->to];

		if (p->keys > 0)
			m->share = (double)m->keys / (double)p->keys;
		moved += m->share;
		if (back != PAIRS_NONE && is_unchanged(p, m->from) && is_unchanged(p, back))
			needless += m->share;
	}
	is_allowed = p->config->max_move == COMPARISON_ALL || moved * 100 <= allowed + ROUNDING;
	if (is_allowed)
		list_held(p);
	if (!p->config->lists_keys && p->config->step == 0)
		print_moves(p);
	(void)row_flush(p->out); /* rows precede the summary; write errors are reported at exit */
	print_sums(p, moved, needless);
	if (is_allowed)
		return EXIT_YES;
	log_error("the change exceeds --max-move %g", allowed);
	return EXIT_NO;
}

static enum exit_code compare(struct comparison_context *p)
{
	const struct comparison *c = p->config;
	enum exit_code code = EXIT_YES;

	match_nodes(p);
	if (c->reads_keys)
		code = input_read(&c->records, p->out, count_records, p);
	else if (ring_compare(p->old.ring, p->new.ring, add_arc, p) < 0)
		keys_draw(count_random, p);
	if (code == EXIT_YES && c->reads_keys && p->keys == 0) {
		log_error("standard input has no keys");
		return EXIT_MALFORMED;
	}
	return code == EXIT_YES ? report_verdict(p) : code;
}

enum exit_code comparison_print(const struct comparison *config, const struct loaded_ring *old,
				const struct loaded_ring *new, struct out *out)
{
	struct comparison_context *p = mem_zalloc(1, sizeof(*p));
	enum exit_code code;

	p->config = config;
	p->out = out;
	moves_init(&p->moves);
	buf_init(&p->held, LIMIT_HELD_BYTES);
	side_open(&p->old, old);
	side_open(&p->new, new);
	code = compare(p);
	moves_release(&p->moves);
	buf_release(&p->held);
	side_release(&p->old);
	side_release(&p->new);
	mem_free(p);
	return code;
}
