/*
 * `hashring dump` prints the points that a ring places on the hash circle, so that they can be
 * compared with those of another implementation.
 */
#include <stddef.h>

#include "base/mem.h"
#include "base/num.h"
#include "cli/row.h"
#include "core/ring/ring.h"
#include "core/ring/shifted.h"
#include "os/log.h"
#include "bin/hashring/verbs/ring_load.h"
#include "bin/hashring/verbs/verbs.h"

#include "base/banned.h"

struct dump_config {
	struct ring_choice ring;
	int is_json;
};

static enum exit_code dump_run(const void *config, struct opt_operands operands, struct out *out)
{
	const struct dump_config *c = config;
	const bool reads_keys = false;
	struct loaded_ring loaded;
	enum exit_code code = loaded_ring_open(&loaded, &c->ring, reads_keys);
	struct point *shifted;
	size_t count;

	(void)operands;
	if (code != EXIT_YES)
		return code;
	/*
	 * Usually each arc ends at a point. A few layouts shift their points for lookups;
	 * shifted_points then returns the original ones, and otherwise NULL.
	 */
	count = ring_arc_count(loaded.ring);
	shifted = shifted_points(&loaded.spec, &count);
	if (count == 0) {
		log_error("cannot dump layout %s: it has no points",
			  ring_layout_names[loaded.spec.layout]);
		code = EXIT_USAGE;
	}
	for (size_t i = 0; i < count; i++) {
		char digits[NUM_TEXT_BYTES];
		struct point p;
		struct row row;

		if (shifted != NULL)
			p = shifted[i];
		else
			p.at = ring_arc_end(loaded.ring, i, &p.node);
		row_open(&row, out, c->is_json ? ROW_JSON : ROW_TABLE);
		row_text(&row, "point", span_of(digits, ring_put_hash(loaded.ring, p.at, digits)));
		row_text(&row, "node", span_str(loaded.spec.nodes[p.node].address));
		row_close(&row);
	}
	mem_free(shifted);
	loaded_ring_release(&loaded);
	return code;
}

static struct dump_config dump_config = { .ring = { .layout = -1 } };

static const struct opt dump_options[] = {
	RING_OPTIONS(dump_config),
	OPT_FLAG("json", 0, dump_config, is_json, "print JSON objects"),
	{ .name = NULL },
};

const struct opt_verb dump_verb = {
	.name = "dump",
	.summary = "Print the points of the ring with their nodes.",
	.operands = "",
	.instead = "the ring comes from --ring or -N",
	.options = dump_options,
	.config = &dump_config,
	.run = dump_run,
	.example = "hashring dump --nodes a,b,c --vnodes 2\n",
};
