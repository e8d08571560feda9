/*
 * `hashring grep` filters its input: it prints the records whose keys map to a given node or, if
 * the match is inverted, all other records.
 */
#include <string.h>

#include "base/mem.h"
#include "codec/manifest/manifest.h"
#include "core/ring/ring.h"
#include "os/log.h"
#include "bin/hashring/keys/input.h"
#include "bin/hashring/keys/keys.h"
#include "bin/hashring/verbs/ring_load.h"
#include "bin/hashring/verbs/verbs.h"

#include "base/banned.h"

struct grep_config {
	struct ring_choice ring;
	struct replica_choice replicas;
	struct key_choice key;
	struct record_choice records;
	int is_inverted, allows_empty;
};

struct grep {
	const struct grep_config *config;
	const struct ring *ring;
	struct out *out;
	uint32_t node;
	bool has_records, has_found;
	struct key_reader *reader;
	uint32_t nodes[INPUT_BATCH * LIMIT_RING_REPLICAS]; /* the replicas of each key */
};

static void print_record(const struct grep *g, struct span record)
{
	out_add(g->out, record);
	out_char(g->out, g->config->records.is_zero ? '\0' : '\n');
}

/*
 * Print those records of a batch that have a replica on g->node or, with --invert-match, those that
 * have none. first_line is the input line of records[0].
 */
static enum exit_code print_matches(void *arg, struct span *records, size_t count,
				    uint64_t first_line)
{
	struct grep *g = arg;
	struct key_batch batch = key_reader_extract(g->reader, records, count, first_line);
	size_t replicas = ring_replicas(g->ring);

	g->has_records |= batch.count > 0;
	ring_map(g->ring, batch.keys, batch.count, g->nodes);
	for (size_t i = 0; i < batch.count; i++) {
		bool has_replica = false, is_inverted;

		for (size_t j = 0; j < replicas; j++)
			has_replica |= g->nodes[i * replicas + j] == g->node;
		is_inverted = g->config->is_inverted != 0;
		if (has_replica == is_inverted)
			continue; /* not selected */
		g->has_found = true;
		print_record(g, records[i]);
	}
	return batch.code;
}

/*
 * Return the exit status for an input in which no record was selected. With --allow-empty that is a
 * success, and a manifest gets a line that marks it as empty on purpose.
 */
static enum exit_code report_no_match(const struct grep *g)
{
	const struct grep_config *c = g->config;

	/* A failed command may have left the input empty. That must not pass as an empty share. */
	if (!g->has_records && (c->allows_empty || c->key.is_manifest)) {
		log_error_hint("the input has no records", "check the command that produced it");
		return EXIT_MALFORMED;
	}
	if (!c->allows_empty)
		return EXIT_NO;
	if (c->key.is_manifest)
		print_record(g, SPAN_LITERAL(MANIFEST_EMPTY_SHARE));
	return EXIT_YES;
}

/* Run `hashring grep NODE [FILE]`. */
static enum exit_code grep_run(const void *config, struct opt_operands operands, struct out *out)
{
	const struct grep_config *c = config;
	const char *path = operands.items[1];
	struct record_choice records = keys_record_choice(&c->key, c->records);
	struct loaded_ring loaded;
	enum exit_code code = loaded_ring_open_replicated(&loaded, &c->ring,
							  input_is_standard(path), &c->replicas);
	struct grep *g;
	uint32_t node = 0;

	if (code != EXIT_YES)
		return code;
	/* Find the index of the node whose address is the first operand. */
	while (node < loaded.spec.node_count &&
	       strcmp(loaded.spec.nodes[node].address, operands.items[0]) != 0)
		node++;
	if (node == loaded.spec.node_count) {
		log_error("%s: no such node in the ring", operands.items[0]);
		loaded_ring_release(&loaded);
		return EXIT_USAGE;
	}
	g = mem_zalloc(1, sizeof(*g));
	g->config = c;
	g->ring = loaded.ring;
	g->reader = key_reader_new(&c->key, c->records.is_zero, loaded.ring);
	g->out = out;
	g->node = node;
	code = input_read(&records, path, out, print_matches, g);
	if (code == EXIT_YES && !g->has_found)
		code = report_no_match(g);
	key_reader_free(g->reader);
	mem_free(g);
	loaded_ring_release(&loaded);
	return code;
}

static struct grep_config grep_config = { .ring = { .layout = -1 },
					  .replicas = REPLICA_DEFAULTS,
					  .key = { .separator = '\t' } };

static const struct opt grep_options[] = {
	RING_OPTIONS(grep_config),
	OPT_FLAG("invert-match", 'v', grep_config, is_inverted,
		 "print the records that do not belong to NODE"),
	OPT_FLAG("allow-empty", 0, grep_config, allows_empty,
		 "exit 0 if there are records, but none matches"),
	KEY_OPTIONS(grep_config),
	REPLICA_OPTIONS(grep_config),
	RECORD_OPTIONS(grep_config),
	{ .name = NULL },
};

const struct opt_verb grep_verb = {
	.name = "grep",
	.summary = "Print the input records that belong to one node.",
	.operands = "NODE [FILE]",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = 2,
	.options = grep_options,
	.config = &grep_config,
	.run = grep_run,
	.example = "seq 20 | hashring grep --nodes a,b,c b\n",
};
