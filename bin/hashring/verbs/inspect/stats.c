/*
 * hashring stats shows how evenly a ring distributes keys and their replicas, optionally after the
 * loss of a node or zone. The load of a node or zone is its share of all replicas divided by its
 * share of the weight, ideally 1.
 */
#include <math.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/num.h"
#include "cli/row.h"
#include "core/ring/ring.h"
#include "os/log.h"
#include "bin/hashring/keys/input.h"
#include "bin/hashring/keys/keys.h"
#include "bin/hashring/movement/losses.h"
#include "bin/hashring/placement/shares.h"
#include "bin/hashring/placement/zones.h"
#include "bin/hashring/verbs/ring_load.h"
#include "bin/hashring/verbs/verbs.h"

#include "base/banned.h"

enum {
	BAR_MAX = 60,
	LIMIT_HELD_BYTES = 1 << 30 /* limit on keys buffered for --loss */
};

struct stats_config {
	struct ring_choice ring;
	struct record_choice records;
	struct replica_choice replicas;
	int reads_keys, has_losses, has_bars, is_by_zone, is_json;
};

/* What a node or a zone holds. */
struct holding {
	double wanted, share; /* fair and actual share of all replicas */
	uint64_t keys, bytes; /* with --keys: number and total size of its replicas */
};

struct stats {
	const struct stats_config *config;
	const struct loaded_ring *loaded;
	struct zones zones;
	struct holding *of_node, *of_zone;
	uint64_t total; /* replicas counted with --keys */
	struct buf held; /* with --keys and --loss: the keys, each preceded by its length */
	struct losses *losses; /* NULL unless --loss can be predicted for all nodes at once */
	double *load_without; /* the result of losses for each node, or NULL */
	bool has_bytes, is_exact;
	struct span names[INPUT_BATCH];
	uint64_t sizes[INPUT_BATCH];
	uint32_t *nodes; /* lookup results for one batch */
};

static double load_of(const struct holding *h)
{
	return shares_load(h->share, h->wanted);
}

static void add_bytes(struct holding *h, uint64_t bytes)
{
	if (!num_add(h->bytes, bytes, &h->bytes))
		h->bytes = UINT64_MAX;
}

/* Keep the first count keys of s->names, so that they can be placed again after each loss. */
static enum exit_code hold_keys(struct stats *s, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		buf_add(&s->held, span_of(&s->names[i].len, sizeof(s->names[i].len)));
		buf_add(&s->held, s->names[i]);
	}
	if (buf_error(&s->held) == 0)
		return EXIT_YES;
	log_error_hint("--loss: cannot buffer more than 1 GiB of keys",
		       "pass a random sample of the keys");
	return EXIT_MALFORMED;
}

/* Add to shares each node's share of the replicas of the held keys in this ring. */
static void measure_held_keys(const struct stats *s, const struct ring *ring, double *shares)
{
	struct span keys[INPUT_BATCH];
	size_t at = 0;

	while (at < s->held.size) {
		size_t count = 0, len;

		while (count < INPUT_BATCH && at < s->held.size) {
			memcpy(&len, s->held.data + at, sizeof(len));
			keys[count++] = span_of(s->held.data + at + sizeof(len), len);
			at += sizeof(len) + len;
		}
		ring_map(ring, keys, count, s->nodes);
		for (size_t i = 0; i < count * ring_replicas(ring); i++)
			shares[s->nodes[i]] += 1 / (double)s->total;
	}
}

/*
 * Add a batch of input lines, each KEY or KEY TAB BYTES, to the counts of the nodes that store
 * them. first_line is the input line of records[0].
 */
static enum exit_code count_records(void *arg, struct span *records, size_t count,
				    uint64_t first_line)
{
	struct stats *s = arg;
	size_t replicas = ring_replicas(s->loaded->ring);

	for (size_t i = 0; i < count; i++)
		if (!keys_cut_bytes(records[i], first_line + i, &s->names[i], &s->sizes[i],
				    &s->has_bytes))
			return EXIT_MALFORMED;
	/* keys_check logs the first key that the ring does not accept, and returns its index. */
	if (keys_check(s->loaded->ring, s->names, count, first_line) < count)
		return EXIT_MALFORMED;
	ring_map(s->loaded->ring, s->names, count, s->nodes);
	s->total += count * replicas;
	for (size_t i = 0; i < count; i++)
		for (size_t k = 0; k < replicas; k++) {
			struct holding *h = &s->of_node[s->nodes[i * replicas + k]];

			h->keys++;
			add_bytes(h, s->sizes[i]);
		}
	if (s->losses != NULL)
		losses_add_keys(s->losses, s->names, count);
	/* With zones, some losses are not predicted, but measured in a ring of their own. */
	if (s->config->has_losses && (s->losses == NULL || s->zones.count > 0))
		return hold_keys(s, count);
	return EXIT_YES;
}

/*
 * Return the highest load after a node or a zone fails and its replicas have been placed elsewhere,
 * relative to the fair shares before the failure. Return 0 if the remaining nodes cannot hold the
 * replicas. If a node fails, failed_zone is ZONES_NONE. If a zone fails, failed_node is UINT32_MAX.
 */
static double load_without(const struct stats *s, uint32_t failed_node, uint32_t failed_zone)
{
	struct loaded_ring survivors = { .spec = s->loaded->spec, .spread = s->loaded->spread };
	uint32_t count = survivors.spec.node_count;
	double *shares = mem_zalloc(count, sizeof(*shares)), highest_load = 0;
	bool is_usable;

	survivors.spec.nodes = mem_resize(NULL, count, sizeof(survivors.spec.nodes[0]));
	for (uint32_t i = 0; i < count; i++) {
		survivors.spec.nodes[i] = s->loaded->spec.nodes[i];
		if (i == failed_node ||
		    (failed_zone != ZONES_NONE && s->zones.of[i] == failed_zone))
			survivors.spec.nodes[i].state = RING_STATE_DOWN;
	}
	/* If the ring cannot be built, or spread as --spread requires, all shares remain 0. */
	is_usable = ring_new(&survivors.ring, &survivors.spec, ring_replicas(s->loaded->ring),
			     NULL) == 0;
	if (is_usable && loaded_ring_wants_zones(&survivors))
		is_usable = zones_try_spread(&survivors, NULL) >= 0;
	if (is_usable) {
		if (s->config->reads_keys)
			measure_held_keys(s, survivors.ring, shares);
		else
			(void)shares_measure(survivors.ring, count, shares);
	}
	for (uint32_t i = 0; i < count; i++)
		highest_load = fmax(highest_load, shares_load(shares[i], s->of_node[i].wanted));
	ring_free(survivors.ring);
	mem_free(survivors.spec.nodes);
	mem_free(shares);
	return highest_load;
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

/* Print the row of a node or, with --zones, of a zone. */
static void print_row(const struct stats *s, uint32_t index, struct out *out)
{
	const struct stats_config *c = s->config;
	const struct holding *h = c->is_by_zone ? &s->of_zone[index] : &s->of_node[index];
	struct row row;

	row_open(&row, out, c->is_json ? ROW_JSON : ROW_TABLE);
	if (c->is_by_zone)
		row_text(&row, "zone", span_str(zones_name(&s->zones, index)));
	else
		row_text(&row, "node", span_str(s->loaded->spec.nodes[index].address));
	row_decimal(&row, "percent", h->share * 100);
	row_decimal(&row, "load", load_of(h));
	if (c->reads_keys)
		row_number(&row, "keys", h->keys);
	if (s->has_bytes)
		row_number(&row, "bytes", h->bytes);
	if (s->load_without != NULL && !isnan(s->load_without[index]))
		print_loss(&row, s->load_without[index]);
	else if (c->has_losses)
		print_loss(&row, c->is_by_zone ? load_without(s, UINT32_MAX, index)
					       : load_without(s, index, ZONES_NONE));
	if (c->has_bars)
		print_bar(&row, load_of(h));
	row_close(&row);
}

static void print_zone_loss(const struct stats *s, uint32_t zone)
{
	const char *name = zones_name(&s->zones, zone);
	double load = load_without(s, UINT32_MAX, zone);

	if (load > 0)
		log_error("without zone %s the busiest node has %.2f times its fair share", name,
			  load);
	else if (ring_replicas(s->loaded->ring) > 1)
		log_error("without zone %s the other nodes cannot hold %u replicas", name,
			  ring_replicas(s->loaded->ring));
	else
		log_error("without zone %s no node can receive keys", name);
}

static uint32_t find_busiest(const struct holding *items, uint32_t count)
{
	uint32_t busiest = 0;

	for (uint32_t i = 1; i < count; i++)
		if (load_of(&items[i]) > load_of(&items[busiest]))
			busiest = i;
	return busiest;
}

/*
 * Print the summary to standard error: the busiest node, the standard deviation of the loads, the
 * busiest zone and, with --loss, the effect of losing each zone.
 */
static void print_sums(const struct stats *s)
{
	const struct stats_config *c = s->config;
	const struct ring_spec *spec = &s->loaded->spec;
	uint32_t busiest_node = find_busiest(s->of_node, spec->node_count), active_count = 0;
	uint32_t busiest_zone = find_busiest(s->of_zone, s->zones.count);
	double sum_of_squares = 0;

	for (uint32_t i = 0; i < spec->node_count; i++) {
		double excess = load_of(&s->of_node[i]) - 1;

		if (s->of_node[i].wanted <= 0)
			continue; /* the node has no fair share, because it receives no keys */
		active_count++;
		sum_of_squares += excess * excess;
	}
	log_error("the busiest node, %s, has %.2f times its fair share%s; standard deviation "
		  "%.1f %%",
		  spec->nodes[busiest_node].address, load_of(&s->of_node[busiest_node]),
		  s->is_exact || c->reads_keys ? "" : " (estimated from random keys)",
		  100 * sqrt(sum_of_squares / active_count));
	if (s->zones.count > 1 && ring_replicas(s->loaded->ring) > 1)
		log_error("the busiest zone, %s, has %.2f times its fair share",
			  zones_name(&s->zones, busiest_zone), load_of(&s->of_zone[busiest_zone]));
	/* With --zones, the rows already show the loss of each zone. */
	for (uint32_t i = 0; c->has_losses && !c->is_by_zone && i < s->zones.count; i++)
		print_zone_loss(s, i);
}

static void sum_zones(struct stats *s)
{
	for (uint32_t i = 0; i < s->zones.node_count; i++) {
		const struct holding *node = &s->of_node[i];
		struct holding *zone;

		if (s->zones.of[i] == ZONES_NONE)
			continue;
		zone = &s->of_zone[s->zones.of[i]];
		zone->wanted += node->wanted;
		zone->share += node->share;
		zone->keys += node->keys;
		add_bytes(zone, node->bytes);
	}
}

/*
 * Compute the fair and the actual share of each node and zone. The actual shares come from the keys
 * on standard input with --keys, and otherwise from the ring itself.
 */
static enum exit_code measure(struct stats *s, struct out *out)
{
	uint32_t count = s->loaded->spec.node_count;
	double *wanted = shares_wanted(&s->loaded->spec);
	double *shares = mem_zalloc(count, sizeof(*shares));
	enum exit_code code = EXIT_YES;

	if (s->config->reads_keys)
		code = input_read(&s->config->records, NULL, out, count_records, s);
	else
		s->is_exact = shares_measure(s->loaded->ring, count, shares);
	if (code == EXIT_YES && s->config->reads_keys && s->total == 0) {
		log_error("standard input has no keys");
		code = EXIT_MALFORMED;
	}
	for (uint32_t i = 0; i < count; i++) {
		struct holding *h = &s->of_node[i];

		h->wanted = wanted[i];
		/*
		 * s->total counts the replicas of the keys that were read, and is 0 without --keys.
		 */
		h->share = s->total > 0 ? (double)h->keys / (double)s->total : shares[i];
	}
	if (code == EXIT_YES && s->losses != NULL) {
		if (!s->config->reads_keys)
			losses_add_all(s->losses);
		s->load_without = losses_highest_loads(s->losses, wanted);
	}
	sum_zones(s);
	mem_free(wanted);
	mem_free(shares);
	return code;
}

/* Log an error and return false if an option does not apply to the ring. */
static bool check_options(const struct stats_config *c, const struct loaded_ring *l)
{
	if (c->has_losses && ring_has_fixed_owners(l->spec.layout)) {
		log_error("--loss: not supported by layout %s, where keys do not fail over",
			  ring_layout_names[l->spec.layout]);
		return false;
	}
	for (uint32_t i = 0; c->is_by_zone && i < l->spec.node_count; i++)
		if (l->spec.nodes[i].zone == NULL && loaded_ring_is_active(l, i)) {
			log_error_hint(
				LOG_TEXT("--zones: node %s has no zone", l->spec.nodes[i].address),
				"add zone=NAME to its line in the ring file");
			return false;
		}
	return true;
}

/* Measure the ring, and print a row for each node or zone, followed by the summary. */
static enum exit_code report(const struct stats_config *c, const struct loaded_ring *loaded,
			     struct out *out)
{
	struct stats *s = mem_zalloc(1, sizeof(*s));
	uint32_t count = loaded->spec.node_count;
	enum exit_code code;

	s->config = c;
	s->loaded = loaded;
	buf_init(&s->held, LIMIT_HELD_BYTES);
	zones_init(&s->zones, &loaded->spec);
	s->of_node = mem_zalloc(count, sizeof(s->of_node[0]));
	s->of_zone = mem_zalloc(count, sizeof(s->of_zone[0]));
	s->nodes = mem_resize(NULL, (size_t)INPUT_BATCH * ring_replicas(loaded->ring),
			      sizeof(s->nodes[0]));
	if (c->has_losses && !c->is_by_zone)
		s->losses = losses_new(loaded, &s->zones);
	code = measure(s, out);
	if (code == EXIT_YES) {
		for (uint32_t i = 0; i < (c->is_by_zone ? s->zones.count : count); i++)
			print_row(s, i, out);
		(void)row_flush(out); /* rows precede the summary; errors are reported at exit */
		print_sums(s);
		if (!c->reads_keys)
			shares_warn_if_unreliable(loaded->ring);
	}
	losses_free(s->losses);
	mem_free(s->load_without);
	buf_release(&s->held);
	zones_release(&s->zones);
	mem_free(s->of_node);
	mem_free(s->of_zone);
	mem_free(s->nodes);
	mem_free(s);
	return code;
}

static enum exit_code stats_run(const void *config, struct opt_operands operands, struct out *out)
{
	const struct stats_config *c = config;
	struct loaded_ring loaded;
	enum exit_code code =
		loaded_ring_open_replicated(&loaded, &c->ring, c->reads_keys, &c->replicas);

	(void)operands;
	if (code != EXIT_YES)
		return code;
	code = check_options(c, &loaded) ? report(c, &loaded, out) : EXIT_USAGE;
	loaded_ring_release(&loaded);
	return code;
}

static struct stats_config stats_config = { .ring = { .layout = -1 },
					    .replicas = REPLICA_DEFAULTS };

static const struct opt stats_options[] = {
	RING_OPTIONS(stats_config),
	REPLICA_OPTIONS(stats_config),
	OPT_FLAG("zones", 0, stats_config, is_by_zone,
		 "print a line for each zone instead of each node"),
	OPT_FLAG("keys", 0, stats_config, reads_keys,
		 "count the keys on standard input: KEY or KEY TAB BYTES per "
		 "line"),
	OPT_FLAG("loss", 0, stats_config, has_losses,
		 "add the highest load on any other node if this node fails"),
	OPT_FLAG("bars", 0, stats_config, has_bars,
		 "add a bar chart; a fair share is 10 characters long"),
	OPT_FLAG("json", 0, stats_config, is_json, "print a JSON object for each line"),
	RECORD_OPTIONS(stats_config),
	{ .name = NULL },
};

const struct opt_verb stats_verb = {
	.name = "stats",
	.summary = "Show each node's share of the keys.",
	.operands = "",
	.instead = "the ring comes from --ring or -N",
	.options = stats_options,
	.config = &stats_config,
	.run = stats_run,
	.example = "hashring stats --nodes a,b,c\n",
};
