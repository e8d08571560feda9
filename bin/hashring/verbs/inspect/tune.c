/*
 * `hashring tune` finds how many points on the hash circle a ring needs to keep every node close to
 * its fair share of the keys.
 *
 * To add points in the layout "ring", it raises vnodes, the number of virtual nodes per unit of
 * weight. In the other layouts whose number of points depends on the weights, it scales up all
 * weights.
 */
#include <stddef.h>

#include "base/mem.h"
#include "cli/row.h"
#include "core/ring/ring.h"
#include "os/log.h"
#include "bin/hashring/placement/shares.h"
#include "bin/hashring/verbs/ring_load.h"
#include "bin/hashring/verbs/verbs.h"

#include "base/banned.h"

enum {
	VNODES_MIN = 16
};

struct tune_config {
	struct ring_choice ring;
	uint64_t percent;
	int is_json;
};

static struct tune_config config = { .ring = { .layout = -1 }, .percent = 10 };

/*
 * Return the highest load and store the total number of points. Both are 0 if the ring would have
 * too many points.
 */
static double busiest_load(const struct ring_spec *spec, const double *wanted, uint64_t *points)
{
	double *shares = mem_zalloc(spec->node_count, sizeof(*shares)), most = 0;
	struct ring *ring;

	*points = 0;
	if (ring_new(&ring, spec, 1, NULL) == 0) {
		(void)shares_measure(ring, spec->node_count, shares);
		for (uint32_t i = 0; i < spec->node_count; i++) {
			*points += ring_point_count(ring, i);
			if (wanted[i] > 0 && shares[i] / wanted[i] > most)
				most = shares[i] / wanted[i];
		}
		ring_free(ring);
	}
	mem_free(shares);
	return most;
}

static void write_row(const struct tune_config *c, const char *name, uint64_t number, double load,
		      uint64_t points, struct out *out)
{
	struct row row;

	row_open(&row, out, c->is_json ? ROW_JSON : ROW_TABLE);
	row_number(&row, name, number);
	row_decimal(&row, "load", load);
	row_number(&row, "points", points);
	row_close(&row);
}

/* Double vnodes or all weights. Return false if that exceeds the layout's limit. */
static bool add_points(struct ring_spec *spec)
{
	struct ring_spec lines = ring_spec_lines(spec);
	uint32_t weight_max =
		spec->layout == RING_LAYOUT_HAPROXY ? LIMIT_HAPROXY_WEIGHT : LIMIT_RING_WEIGHT;

	if (spec->layout == RING_LAYOUT_RING) {
		spec->vnodes *= 2;
		return spec->vnodes <= LIMIT_RING_VNODES;
	}
	/*
	 * If an address is on several lines (entries), the limit applies to each line. Both the
	 * entries and the merged nodes are then doubled.
	 */
	for (uint32_t i = 0; i < lines.node_count; i++)
		if (lines.nodes[i].weight > weight_max / 2)
			return false;
	for (uint32_t i = 0; i < spec->entry_count; i++)
		spec->entries[i].weight *= 2;
	for (uint32_t i = 0; i < spec->node_count; i++)
		spec->nodes[i].weight *= 2;
	return true;
}

/*
 * Double the number of points until the busiest node exceeds its fair share by at most --above
 * percent, and print a row for each attempt. Return EXIT_NO if the ring reaches its limits first.
 */
static enum exit_code tune(const struct tune_config *c, struct ring_spec *spec, struct out *out)
{
	bool has_vnodes = spec->layout == RING_LAYOUT_RING, is_even_enough = false;
	double *wanted = shares_wanted(spec);
	uint64_t factor = 1; /* by which the weights have been multiplied */

	if (has_vnodes)
		spec->vnodes = VNODES_MIN;
	do {
		uint64_t points;
		double load = busiest_load(spec, wanted, &points);

		if (points == 0)
			break; /* the ring would have too many points */
		write_row(c, has_vnodes ? "vnodes" : "factor", has_vnodes ? spec->vnodes : factor,
			  load, points, out);
		is_even_enough = load * 100 <= (double)(100 + c->percent);
		factor *= 2;
	} while (!is_even_enough && add_points(spec));
	mem_free(wanted);
	if (is_even_enough)
		return EXIT_YES;
	log_error_hint("cannot reach the target with any number of points",
		       "raise --above, or use layout balanced");
	return EXIT_NO;
}

/* Log an error and return EXIT_USAGE if the loads are an estimate that cannot satisfy a limit. */
static enum exit_code check_estimate(const struct ring *ring)
{
	const char *problem = ring_estimate_problem(ring);

	if (problem == NULL)
		return EXIT_YES;
	log_error_hint(
		LOG_TEXT("the estimate is unreliable: %s", problem),
		"apply the last setting to a copy of the ring, and run hashring stats --keys "
		"on that copy with your own keys");
	return EXIT_USAGE;
}

/* Run `hashring tune`. A layout whose number of points cannot be raised is a usage error. */
static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct tune_config *c = given;
	const bool reads_keys = false;
	struct loaded_ring loaded;
	enum exit_code code = loaded_ring_open(&loaded, &c->ring, reads_keys);

	(void)operands;
	if (code != EXIT_YES)
		return code;
	if (shares_can_have_more_points(loaded.spec.layout)) {
		code = tune(c, &loaded.spec, out);
		(void)row_flush(out); /* rows precede the message; errors are reported at exit */
		code = exit_worse(code, check_estimate(loaded.ring));
	} else {
		bool is_even =
			!ring_has_points(loaded.ring) || loaded.spec.layout == RING_LAYOUT_BALANCED;

		log_error_hint(LOG_TEXT(is_even ? "layout %s is already even and needs no tuning"
						: "layout %s cannot have more points",
					ring_layout_names[loaded.spec.layout]),
			       "%s", is_even ? "" : "layout balanced is even without them");
		code = EXIT_USAGE;
	}
	loaded_ring_release(&loaded);
	return code;
}

static const struct opt options[] = {
	RING_OPTIONS(tune_config),
	OPT_NUMBER("above", 0, tune_config, percent, "PERCENT", 1, 1000,
		   "how far a node may exceed its fair share (default: 10)"),
	OPT_FLAG("json", 0, tune_config, is_json, "print JSON objects"),
	{ .name = NULL },
};

const struct opt_verb tune_verb = {
	.name = "tune",
	.summary = "Find how many virtual nodes distribute the keys evenly enough.",
	.operands = "",
	.instead = "the ring comes from --ring or -N",
	.options = options,
	.config = &config,
	.run = run,
	.example = "hashring tune --nodes a,b,c\n",
};
