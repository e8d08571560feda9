/*
 * Loads and builds the ring that the command line specifies, either as a file or as a list of nodes
 * (option -N). An error message names its source: the path as the user typed it, or "-N".
 */
#include "bin/hashring/verbs/ring_load.h"

#include <errno.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/limit.h"
#include "base/text.h"
#include "cli/standard_input.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/hashring/placement/zones.h"

#include "base/banned.h"

int ring_read_text(const char *path, struct buf *text, struct err *err)
{
	int r = file_read(path, text, err);

	return r < 0 ? r : text_decode(text, err);
}

static enum exit_code load_file(const char *path, int layout, struct ring_spec *spec)
{
	struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
	struct err err;
	int r = ring_read_text(path, &text, &err);

	if (r == 0)
		r = ring_spec_parse(spec, buf_span(&text), layout, &err);
	buf_release(&text);
	if (r == -ENOENT && strchr(path, ',') != NULL)
		(void)err_hint(&err, r, "to list the nodes instead of a file, use --nodes");
	if (r < 0)
		log_error_cause(&err, "%s", path);
	return r < 0 ? exit_from_errno(r) : EXIT_YES;
}

static bool is_number(const char *text)
{
	return text[0] != '\0' && text[strspn(text, "0123456789")] == '\0';
}

/*
 * Return true if text specifies a number of Kafka partitions. With these layouts, an operand that
 * consists of digits is not a file name.
 */
static bool is_partition_count(const char *text, int layout)
{
	return layout >= 0 && ring_is_kafka((enum ring_layout)layout) && is_number(text);
}

enum exit_code ring_load(const char *path, const char *nodes, int layout, struct ring_spec *spec)
{
	const char *given = path != NULL ? path : nodes;
	struct err err;
	bool has_path = path != NULL, has_nodes = nodes != NULL;

	if (has_path == has_nodes) {
		log_error("%s (see hashring map --help)",
			  !has_path ? "no ring specified: use --ring RING or -N NODES"
				    : "two rings specified: use --ring RING or -N NODES, "
				      "not both");
		return EXIT_USAGE;
	}
	if (is_partition_count(given, layout)) {
		int r = ring_spec_partitions(spec, span_str(given), (enum ring_layout)layout, &err);

		if (r == 0)
			return EXIT_YES;
		log_error_cause(&err, "%s", given);
		return EXIT_USAGE;
	}
	if (has_path)
		return load_file(path, layout, spec);
	if (is_number(nodes)) {
		log_error_hint(LOG_TEXT("-N %s: expected a list of nodes, not a count", nodes),
			       "name each node, as in -N a,b,c, or number them with "
			       "-N \"$(seq -s, %s)\"",
			       nodes);
		return EXIT_USAGE;
	}
	if (ring_spec_list(spec, span_str(nodes), layout, &err) < 0) {
		if (layout >= 0 && ring_is_kafka((enum ring_layout)layout))
			err_hint(&err, 0, "give the number of partitions, as in -N 12");
		log_error_cause(&err, "-N");
		return EXIT_USAGE;
	}
	return EXIT_YES;
}

/* ring_new or ring_begin */
typedef int ring_maker(struct ring **out, const struct ring_spec *spec, uint32_t replicas,
		       struct err *err);

/*
 * Build a ring that yields `replicas` nodes per key, and warn about nodes whose weight is too small
 * to get a point. name identifies the ring in messages. The caller frees *out with ring_free. make
 * is ring_new or ring_begin.
 */
static enum exit_code build_ring(const struct ring_spec *spec, const char *name, uint32_t replicas,
				 ring_maker *make, struct ring **out)
{
	struct err err;

	if (make(out, spec, replicas, &err) < 0) {
		log_error_cause(&err, "%s", name);
		/* An invalid list on the command line is a usage error; an invalid file is not. */
		return strcmp(name, "-N") == 0 ? EXIT_USAGE : EXIT_MALFORMED;
	}
	/* In layout redis, a node's points are its slots, which do not depend on its weight. */
	for (uint32_t i = 0; i < spec->node_count; i++)
		if (spec->nodes[i].weight > 0 && spec->nodes[i].state == RING_STATE_UP &&
		    spec->layout != RING_LAYOUT_REDIS && ring_point_count(*out, i) == 0)
			log_warning("%s: the weight of node %s is too small to get a point in "
				    "layout %s",
				    name, spec->nodes[i].address, ring_layout_names[spec->layout]);
	for (uint32_t i = 0; i < spec->node_count; i++)
		if (spec->nodes[i].has_raised_weight)
			log_warning("%s: node %s receives keys: libmemcached treats weight 0 "
				    "as 1",
				    name, spec->nodes[i].address);
	return EXIT_YES;
}

/* Set l->spread and *count_out from the options or, where they are absent, from l->spec. */
static enum exit_code choose_replicas(struct loaded_ring *l, const char *name,
				      const struct replica_choice *replicas, uint32_t *count_out)
{
	uint32_t count = replicas->count > 0 ? (uint32_t)replicas->count : l->spec.replicas;

	l->spread = replicas->spread;
	*count_out = count > 0 ? count : 1;
	if (count < 2)
		return EXIT_YES;
	if (l->spread < 0 && l->spec.has_spread)
		l->spread = (int)l->spec.spread;
	if (l->spread == RING_SPREAD_NONE && l->spec.layout == RING_LAYOUT_TREE) {
		log_error("%s: spread none: layout tree always spreads replicas across zones",
			  name);
		return EXIT_USAGE;
	}
	if (l->spread < 0 && !replicas->may_lack_spread && zones_need_rule(&l->spec)) {
		log_error_hint(
			LOG_TEXT("%s: the nodes have zones, but nothing says whether replicas may "
				 "share one",
				 name),
			"for new data, add the line 'spread zone' before the nodes, or use "
			"--spread zone; "
			"to find data that was placed without --spread, use none instead of zone");
		return EXIT_USAGE;
	}
	return EXIT_YES;
}

/* Build l->ring from l->spec. A ring whose replicas are spread is never built lazily. */
static enum exit_code build_replicated(struct loaded_ring *l, const char *name,
				       const struct replica_choice *replicas, ring_maker *make)
{
	uint32_t count;
	enum exit_code code = choose_replicas(l, name, replicas, &count);

	if (code != EXIT_YES)
		return code;
	if (!loaded_ring_wants_zones(l))
		return build_ring(&l->spec, name, count, make, &l->ring);
	code = build_ring(&l->spec, name, count, ring_new, &l->ring);
	if (code != EXIT_YES)
		return code;
	code = zones_spread(l, strcmp(name, "-N") == 0 ? NULL : name);
	if (code != EXIT_YES)
		ring_free(l->ring);
	return code;
}

/*
 * Load the ring that choice selects, apply --vnodes, and build the ring with make. reads_keys is
 * true if the verb reads its keys from standard input.
 */
static enum exit_code open_ring(struct loaded_ring *l, const struct ring_choice *choice,
				bool reads_keys, const struct replica_choice *replicas,
				ring_maker *make)
{
	const char *name = choice->path != NULL ? choice->path : "-N";
	enum exit_code code;

	if (reads_keys && choice->path != NULL && standard_input_is_consumed_by(choice->path)) {
		log_error("cannot read the ring from standard input: it is used for the keys");
		return EXIT_USAGE;
	}
	code = ring_load(choice->path, choice->nodes, choice->layout, &l->spec);
	if (code != EXIT_YES)
		return code;
	if (choice->vnodes > 0 && l->spec.layout != RING_LAYOUT_RING) {
		log_error("--vnodes: not supported by layout %s",
			  ring_layout_names[l->spec.layout]);
		ring_spec_release(&l->spec);
		return EXIT_USAGE;
	}
	if (choice->vnodes > 0)
		l->spec.vnodes = (uint32_t)choice->vnodes;
	code = build_replicated(l, name, replicas, make);
	if (code != EXIT_YES)
		ring_spec_release(&l->spec);
	return code;
}

enum exit_code loaded_ring_open(struct loaded_ring *l, const struct ring_choice *choice,
				bool reads_keys)
{
	const struct replica_choice owners = { .count = 1, .spread = -1 };

	return open_ring(l, choice, reads_keys, &owners, ring_new);
}

enum exit_code loaded_ring_open_replicated(struct loaded_ring *l, const struct ring_choice *choice,
					   bool reads_keys, const struct replica_choice *replicas)
{
	return open_ring(l, choice, reads_keys, replicas, ring_new);
}

enum exit_code loaded_ring_build(struct loaded_ring *l, const char *name,
				 const struct replica_choice *replicas)
{
	return build_replicated(l, name, replicas, ring_new);
}

enum exit_code loaded_ring_begin(struct loaded_ring *l, const struct ring_choice *choice,
				 bool reads_keys, const struct replica_choice *replicas)
{
	return open_ring(l, choice, reads_keys, replicas, ring_begin);
}

enum exit_code loaded_ring_open_next(struct loaded_ring *l, const struct loaded_ring *old,
				     const struct ring_choice *choice, bool reads_keys,
				     const struct replica_choice *replicas)
{
	enum exit_code code = open_ring(l, choice, reads_keys, replicas, ring_new);

	if (code != EXIT_YES || ring_replicas(l->ring) == ring_replicas(old->ring))
		return code;
	log_error_hint(
		LOG_TEXT("cannot compare rings with %u and %u replicas", ring_replicas(old->ring),
			 ring_replicas(l->ring)),
		"use --replicas for both rings; to change the number, let hashring grep list the "
		"keys of each node in the new ring");
	loaded_ring_release(l);
	return EXIT_USAGE;
}

void loaded_ring_check_order(const struct loaded_ring *l)
{
	enum ring_layout layout = l->spec.layout;

	/* These lists are meant for placing copies, and carbon-c-relay never fails over. */
	if (ring_is_spread(l->ring) || layout == RING_LAYOUT_CARBON ||
	    layout == RING_LAYOUT_CARBON_FNV1A)
		return;
	if (!ring_has_failover_order(l->ring))
		log_warning_hint(LOG_TEXT("--replicas: in layout %s, a key may fail over to "
					  "another node than its next replica",
					  ring_layout_names[layout]),
				 "see 'next' in hashring explain, or set state=down");
}
