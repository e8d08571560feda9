/*
 * `hashring map` prints each input record, followed by the node or nodes that store its key.
 *
 * For speed, records are hashed and looked up in batches. Each record is hashed where it lies in
 * the input buffer, and is copied only once, to the output buffer.
 */
#include <stddef.h>
#include <string.h>

#include "base/assert.h"
#include "base/limit.h"
#include "base/mem.h"
#include "codec/line.h"
#include "core/ring/ring.h"
#include "os/log.h"
#include "bin/hashring/keys/input.h"
#include "bin/hashring/keys/keys.h"
#include "bin/hashring/placement/bounded.h"
#include "bin/hashring/verbs/ring_load.h"
#include "bin/hashring/verbs/verbs.h"

#include "base/banned.h"

struct map_config {
	struct ring_choice ring;
	int is_node_only;
	struct key_choice key;
	struct record_choice records;
	struct replica_choice replicas;
	uint64_t cap; /* --cap, in thousandths; 0 if not specified */
};

enum {
	STRIDE = 32
};

static_assert((int)LINE_SLACK >= (int)STRIDE, "records are copied in strides");

/*
 * The precomputed text that follows a record in the output, for one node. It consists of a tab
 * (except with --node-only), the node's address and, if there is only one replica, the record
 * terminator.
 */
struct suffix {
	const char *text; /* padded, so that STRIDE bytes are readable at any offset */
	size_t len;
};

struct map_context {
	const struct map_config *config;
	struct loaded_ring *ring;
	struct key_reader *reader;
	struct bounded *bounded; /* NULL without --cap */
	struct suffix *suffixes; /* one per node */
	char *texts; /* storage for all suffixes */
	size_t suffix_max;
	struct out *out;
	char separator;
	const struct span *records;
	size_t replicas;
	uint32_t *nodes; /* lookup results, `replicas` per record */
};

/*
 * Precompute, for each node, the text that follows a record in the output: a tab (except with
 * --node-only), the node's address and, if there is only one replica, the record terminator. All
 * texts are stored in the one block m->texts.
 */
static void build_suffixes(struct map_context *m, const struct ring_spec *spec)
{
	bool has_one_replica = m->replicas == 1;
	size_t size = STRIDE; /* padding, because copy_padded reads past the end of a text */
	char *at;

	for (uint32_t i = 0; i < spec->node_count; i++)
		size += strlen(spec->nodes[i].address) + 2; /* for the tab and the terminator */
	at = mem_zalloc(size, 1);
	m->texts = at;
	m->suffixes = mem_resize(NULL, spec->node_count, sizeof(m->suffixes[0]));
	for (uint32_t i = 0; i < spec->node_count; i++) {
		struct span address = span_str(spec->nodes[i].address);
		const char *text = at;
		size_t len;

		if (!m->config->is_node_only)
			*at++ = '\t';
		memcpy(at, address.data, address.len);
		at += address.len;
		if (has_one_replica)
			*at++ = m->separator;
		len = (size_t)(at - text);
		m->suffixes[i] = (struct suffix){ .text = text, .len = len };
		m->suffix_max = len > m->suffix_max ? len : m->suffix_max;
	}
}

/*
 * Copy len bytes and return the end of the copy. At least STRIDE bytes are read and written even if
 * len is smaller, because a short fixed-size copy is faster than an exact one. Both buffers must
 * therefore be padded.
 */
static char *copy_padded(char *to, const char *from, size_t len)
{
	memcpy(to, from, STRIDE);
	if (len > STRIDE)
		memcpy(to + STRIDE, from + STRIDE, len - STRIDE);
	return to + len;
}

/*
 * Write count records that have one node each, each followed by its node's precomputed suffix. This
 * is the common case and the tool's hot loop.
 */
static void write_singles(struct map_context *m, size_t count)
{
	/* Use local variables, or the compiler must reload these from m after every copy. */
	const struct span *records = m->records, *last = &records[count - 1];
	const struct suffix *suffixes = m->suffixes;
	/* A record's length is multiplied by this, so that --node-only omits the record. */
	size_t len_factor = m->config->is_node_only ? 0 : 1;
	/* The records of a batch are consecutive in one buffer, so this bounds their total size. */
	size_t record_bytes = (size_t)(last->data + last->len - records[0].data);
	/* Add padding, because copy_padded may write up to STRIDE bytes more than it copies. */
	size_t size = record_bytes + count * m->suffix_max + 2 * STRIDE;
	char *start, *at;

	/* If the batch is too large to reserve at once, append it piece by piece. */
	if (size > LIMIT_BLOCK_BYTES) {
		for (size_t i = 0; i < count; i++) {
			const struct suffix *s = &suffixes[m->nodes[i]];

			out_add(m->out, span_of(records[i].data, records[i].len * len_factor));
			out_add(m->out, span_of(s->text, s->len));
		}
		return;
	}
	start = out_room(m->out, size);
	at = start;
	for (size_t i = 0; i < count; i++) {
		const struct suffix *s = &suffixes[m->nodes[i]];

		at = copy_padded(at, records[i].data, records[i].len * len_factor);
		at = copy_padded(at, s->text, s->len);
	}
	out_commit(m->out, (size_t)(at - start));
}

static void write_replicas(struct map_context *m, struct span record, const uint32_t *nodes)
{
	bool is_node_only = m->config->is_node_only;

	if (!is_node_only)
		out_add(m->out, record);
	for (uint64_t i = 0; i < m->replicas; i++) {
		const struct suffix *s = &m->suffixes[nodes[i]];

		if (is_node_only && i > 0)
			out_char(m->out, '\t');
		out_add(m->out, span_of(s->text, s->len));
	}
	out_char(m->out, m->separator);
}

/*
 * Look up the keys of a batch of records, and print each record with its nodes. first_line is the
 * input line of records[0].
 */
static enum exit_code map_records(void *arg, struct span *records, size_t count,
				  uint64_t first_line)
{
	struct map_context *m = arg;
	struct key_batch batch = key_reader_extract(m->reader, records, count, first_line);

	m->records = records;
	/* m->bounded is set with --cap. */
	if (m->bounded != NULL)
		bounded_map(m->bounded, batch.keys, batch.count, m->nodes);
	else
		ring_map_some(m->ring->ring, &m->ring->spec, batch.keys, batch.count, m->nodes);
	if (m->replicas == 1 && batch.count > 0)
		write_singles(m, batch.count);
	for (size_t i = 0; m->replicas > 1 && i < batch.count; i++)
		write_replicas(m, m->records[i], &m->nodes[i * m->replicas]);
	return batch.code;
}

static enum exit_code apply_cap(struct map_context *m, struct loaded_ring *loaded)
{
	if (loaded_ring_wants_zones(loaded)) {
		log_error("--cap cannot be combined with %s: a redirected key may land in any zone",
			  m->config->replicas.spread >= 0 ? "--spread" : "the ring's spread line");
		return EXIT_USAGE;
	}
	return bounded_new(&m->bounded, loaded, (uint32_t)m->replicas, m->config->cap);
}

/* Load the ring. --cap needs the ring's tables; otherwise, they are built only on demand. */
static enum exit_code open_ring(const struct map_config *c, const char *path,
				struct loaded_ring *loaded)
{
	struct replica_choice replicas = c->replicas;

	if (c->cap == 0)
		return loaded_ring_begin(loaded, &c->ring, input_is_standard(path), &replicas);
	replicas.may_lack_spread = true; /* --cap always ignores zones */
	return loaded_ring_open_replicated(loaded, &c->ring, input_is_standard(path), &replicas);
}

static enum exit_code map_run(const void *config, struct opt_operands operands, struct out *out)
{
	const struct map_config *c = config;
	const char *path = operands.items[0];
	struct record_choice records = keys_record_choice(&c->key, c->records);
	struct loaded_ring loaded;
	enum exit_code code = open_ring(c, path, &loaded);
	struct map_context *m;

	if (code != EXIT_YES)
		return code;
	m = mem_zalloc(1, sizeof(*m));
	m->config = c;
	m->out = out;
	m->replicas = ring_replicas(loaded.ring);
	m->separator = c->records.is_zero ? '\0' : '\n';
	m->nodes = mem_resize(NULL, INPUT_BATCH * m->replicas, sizeof(m->nodes[0]));
	build_suffixes(m, &loaded.spec);
	if (c->cap > 0)
		code = apply_cap(m, &loaded);
	m->ring = &loaded;
	m->reader = key_reader_new(&c->key, c->records.is_zero, loaded.ring);
	if (code == EXIT_YES) {
		loaded_ring_check_order(&loaded);
		code = input_read(&records, path, out, map_records, m);
	}
	if (m->bounded != NULL) {
		(void)out_flush(out); /* print before the report; write errors are logged at exit */
		bounded_report(m->bounded);
	}
	key_reader_free(m->reader);
	bounded_free(m->bounded);
	mem_free(m->suffixes);
	mem_free(m->texts);
	loaded_ring_release(&loaded);
	mem_free(m->nodes);
	mem_free(m);
	return code;
}

static struct map_config map_config = { .ring = { .layout = -1 },
					.key = { .separator = '\t' },
					.replicas = REPLICA_DEFAULTS };

static const struct opt map_options[] = {
	RING_OPTIONS(map_config),
	OPT_FLAG("node-only", 'n', map_config, is_node_only, "print the nodes without the record"),
	KEY_OPTIONS(map_config),
	REPLICA_OPTIONS(map_config),
	OPT_DECIMAL("cap", 0, map_config, cap, "FACTOR", 1010, 1000000,
		    "limit each node to FACTOR times its fair share of keys, such as 1.25"),
	RECORD_OPTIONS(map_config),
	{ .name = NULL },
};

const struct opt_verb map_verb = {
	.name = "map",
	.summary = "Print each input record with the node that owns its key.",
	.operands = "[FILE]",
	.hint = OPT_HINT_FILE,
	.operands_max = 1,
	.instead = "keys come from standard input or one file, the ring from --ring or -N",
	.options = map_options,
	.config = &map_config,
	.run = map_run,
	.example = "seq 5 | hashring map --nodes a,b,c\n",
};
