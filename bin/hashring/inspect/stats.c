/*
 * hashring stats shows how evenly a ring distributes keys, optionally after the loss of a node or
 * zone. A node's load is its share of the keys divided by its share of the weight, ideally 1.
 */
#include <math.h>
#include <string.h>

#include "base/mem.h"
#include "base/num.h"
#include "cli/row.h"
#include "core/ring/ring.h"
#include "os/log.h"
#include "bin/hashring/input.h"
#include "bin/hashring/keys.h"
#include "bin/hashring/ring_load.h"
#include "bin/hashring/shares.h"
#include "bin/hashring/verbs.h"

#include "base/banned.h"

enum {
	BAR_MAX = 60
};

struct stats_config {
	struct ring_choice ring;
	struct record_choice records;
	int reads_keys, has_losses, has_bars, is_json;
};

struct stats {
	const struct stats_config *config;
	struct loaded_ring *loaded;
	double *wanted, *shares; /* fair and actual share of each node */
	uint64_t *keys, *bytes; /* totals per node */
	uint64_t total;
	bool has_bytes, is_exact;
	struct span names[INPUT_BATCH];
	uint32_t nodes[INPUT_BATCH];
	uint64_t sizes[INPUT_BATCH];
};

static enum exit_code count_records(void *arg, struct span *records, size_t count, uint64_t number)
{
	struct stats *s = arg;

	for (size_t i = 0; i < count; i++)
		if (!keys_cut_bytes(records[i], number + i, &s->names[i], &s->sizes[i],
				    &s->has_bytes))
			return EXIT_MALFORMED;
	if (keys_check(s->loaded->ring, s->names, count, number) < count)
		return EXIT_MALFORMED;
	ring_map(s->loaded->ring, s->names, count, s->nodes);
	s->total += count;
	for (size_t i = 0; i < count; i++) {
		uint64_t *bytes = &s->bytes[s->nodes[i]];

		s->keys[s->nodes[i]]++;
		if (!num_add(*bytes, s->sizes[i], bytes))
			*bytes = UINT64_MAX;
	}
	return EXIT_YES;
}

/*
 * Return the highest load after a node or a zone fails, relative to the fair shares before the
 * failure, or 0 if no node remains. address is compared by pointer.
 */
static double load_without(const struct stats *s, const char *address, const char *zone)
{
	struct ring_spec *spec = &s->loaded->spec;
	enum ring_state *states = mem_resize(NULL, spec->node_count, sizeof(*states));
	double *shares = mem_zalloc(spec->node_count, sizeof(*shares)), most = 0;
	struct ring *ring;

	for (uint32_t i = 0; i < spec->node_count; i++) {
		struct ring_node *n = &spec->nodes[i];

		states[i] = n->state;
		if (n->address == address ||
		    (zone != NULL && n->zone != NULL && strcmp(n->zone, zone) == 0))
			n->state = RING_STATE_DOWN;
	}
	if (ring_new(&ring, spec, 1, NULL) == 0) {
		(void)shares_measure(ring, spec->node_count, shares);
		for (uint32_t i = 0; i < spec->node_count; i++)
			if (s->wanted[i] > 0 && shares[i] / s->wanted[i] > most)
				most = shares[i] / s->wanted[i];
		ring_free(ring);
	}
	for (uint32_t i = 0; i < spec->node_count; i++)
		spec->nodes[i].state = states[i];
	mem_free(states);
	mem_free(shares);
	return most;
}

static void print_bar(struct row *row, double load)
{
	char bar[BAR_MAX];
	size_t size = load * 10 + 0.5 < BAR_MAX ? (size_t)(load * 10 + 0.5) : BAR_MAX;

	memset(bar, '#', size);
	row_text(row, "bar", span_of(bar, size));
}

static void print_loss(struct row *row, double load)
{
	if (load > 0)
		row_decimal(row, "load_without", load);
	else
		row_nothing(row, "load_without");
}

static void print_node(const struct stats *s, uint32_t node, struct out *out)
{
	const struct stats_config *c = s->config;
	const char *address = s->loaded->spec.nodes[node].address;
	double load = s->wanted[node] > 0 ? s->shares[node] / s->wanted[node] : 0;
	struct row row;

	row_open(&row, out, c->is_json ? ROW_JSON : ROW_TABLE);
	row_text(&row, "node", span_str(address));
	row_decimal(&row, "percent", s->shares[node] * 100);
	row_decimal(&row, "load", load);
	if (c->reads_keys)
		row_number(&row, "keys", s->keys[node]);
	if (s->has_bytes)
		row_number(&row, "bytes", s->bytes[node]);
	if (c->has_losses)
		print_loss(&row, load_without(s, address, NULL));
	if (c->has_bars)
		print_bar(&row, load);
	row_close(&row);
}

static bool is_first_of_zone(const struct ring_spec *spec, uint32_t node)
{
	if (spec->nodes[node].zone == NULL)
		return false;
	for (uint32_t i = 0; i < node; i++)
		if (spec->nodes[i].zone != NULL &&
		    strcmp(spec->nodes[i].zone, spec->nodes[node].zone) == 0)
			return false;
	return true;
}

static void print_zone_loss(const struct stats *s, const char *zone)
{
	double load = load_without(s, NULL, zone);

	if (load > 0)
		log_error("without zone %s the busiest node has %.2f times its fair share", zone,
			  load);
	else
		log_error("without zone %s no node can receive keys", zone);
}

static void print_sums(const struct stats *s)
{
	const struct ring_spec *spec = &s->loaded->spec;
	double most = 0, squares = 0;
	uint32_t busiest = 0, takers = 0;

	for (uint32_t i = 0; i < spec->node_count; i++) {
		double load = s->wanted[i] > 0 ? s->shares[i] / s->wanted[i] : 0;

		if (s->wanted[i] <= 0)
			continue;
		takers++;
		squares += (load - 1) * (load - 1);
		if (load > most) {
			most = load;
			busiest = i;
		}
	}
	log_error("the busiest node, %s, has %.2f times its fair share%s; standard deviation "
		  "%.1f %%",
		  spec->nodes[busiest].address, most,
		  s->is_exact || s->config->reads_keys ? "" : " (estimated from random keys)",
		  100 * sqrt(squares / takers));
	for (uint32_t i = 0; s->config->has_losses && i < spec->node_count; i++)
		if (is_first_of_zone(spec, i))
			print_zone_loss(s, spec->nodes[i].zone);
}

static enum exit_code measure(struct stats *s, struct out *out)
{
	uint32_t count = s->loaded->spec.node_count;
	enum exit_code code;

	if (!s->config->reads_keys) {
		s->is_exact = shares_measure(s->loaded->ring, count, s->shares);
		return EXIT_YES;
	}
	code = input_read(&s->config->records, out, count_records, s);
	if (code == EXIT_YES && s->total == 0) {
		log_error("standard input has no keys");
		code = EXIT_MALFORMED;
	}
	for (uint32_t i = 0; code == EXIT_YES && i < count; i++)
		s->shares[i] = (double)s->keys[i] / (double)s->total;
	return code;
}

static enum exit_code stats_run(const void *config, struct opt_operands operands, struct out *out)
{
	const struct stats_config *c = config;
	struct loaded_ring loaded;
	enum exit_code code = loaded_ring_open(&loaded, &c->ring, c->reads_keys, 1);
	struct stats *s;

	(void)operands;
	if (code != EXIT_YES)
		return code;
	if (c->has_losses && loaded.spec.layout == RING_LAYOUT_REDIS) {
		log_error("--loss: not supported by layout redis, where no other master takes "
			  "over the slots");
		loaded_ring_release(&loaded);
		return EXIT_USAGE;
	}
	s = mem_zalloc(1, sizeof(*s));
	s->config = c;
	s->loaded = &loaded;
	s->wanted = shares_wanted(&loaded.spec);
	s->shares = mem_zalloc(loaded.spec.node_count, sizeof(*s->shares));
	s->keys = mem_zalloc(loaded.spec.node_count, sizeof(*s->keys));
	s->bytes = mem_zalloc(loaded.spec.node_count, sizeof(*s->bytes));
	code = measure(s, out);
	if (code == EXIT_YES) {
		for (uint32_t i = 0; i < loaded.spec.node_count; i++)
			print_node(s, i, out);
		(void)row_flush(out); /* rows precede the summary; errors are reported at exit */
		print_sums(s);
	}
	mem_free(s->wanted);
	mem_free(s->shares);
	mem_free(s->keys);
	mem_free(s->bytes);
	mem_free(s);
	loaded_ring_release(&loaded);
	return code;
}

static struct stats_config stats_config = { .ring = { .layout = -1 } };

#define FLAG(long_name, member, text) \
	{ .name = (long_name), \
	  .kind = OPT_FLAG, \
	  .value = 1, \
	  .offset = offsetof(struct stats_config, member), \
	  .help = (text) }

/* clang-format off */
static const struct opt stats_options[] = {
	RING_OPTIONS(stats_config),
	FLAG("keys", reads_keys, "count the keys on standard input: KEY or KEY TAB BYTES per "
	                         "line"),
	FLAG("loss", has_losses, "add the highest load on any other node if this node fails"),
	FLAG("bars", has_bars, "add a bar chart; a fair share is 10 characters long"),
	FLAG("json", is_json, "print a JSON object for each node"),
	RECORD_OPTIONS(stats_config),
	{ .name = NULL },
};
/* clang-format on */

const struct opt_verb stats_verb = {
	.name = "stats",
	.summary = "Show each node's share of the keys.",
	.operands = "",
	.instead = "the ring comes from --ring or -N",
	.options = stats_options,
	.config = &stats_config,
	.run = stats_run,
};
