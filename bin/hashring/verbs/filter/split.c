/*
 * `hashring split` distributes the input records to one output file per node, according to their
 * keys. No existing file is replaced until all output files have been written completely.
 */
#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "codec/manifest/manifest.h"
#include "core/ring/ring.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/hashring/keys/input.h"
#include "bin/hashring/keys/keys.h"
#include "bin/hashring/verbs/output.h"
#include "bin/hashring/verbs/ring_load.h"
#include "bin/hashring/verbs/verbs.h"

#include "base/banned.h"

struct split_config {
	struct ring_choice ring;
	struct replica_choice replicas;
	struct key_choice key;
	struct record_choice records;
	const char *output;
};

struct part {
	char *path;
	struct file_replace file;
	struct out out;
	bool has_records;
};

struct split {
	const struct split_config *config;
	const struct ring *ring;
	struct part *parts; /* one per node */
	uint32_t node_count;
	bool has_records;
	struct key_reader *reader;
	uint32_t nodes[INPUT_BATCH * LIMIT_RING_REPLICAS]; /* the replicas of each key */
};

/* Return the reason why an address could lead out of the directory of -o, or NULL. */
static const char *address_validate(const char *address)
{
	if (strchr(address, '/') != NULL)
		return "it contains /";
	if (strcmp(address, ".") == 0 || strcmp(address, "..") == 0)
		return "it names a directory";
	return NULL;
}

/*
 * Open a temporary output file for each node, which will replace the file that -o names. The caller
 * calls release_parts, even after a failure.
 */
static enum exit_code open_parts(struct split *s, const struct ring_spec *spec)
{
	s->parts = mem_zalloc(spec->node_count, sizeof(s->parts[0]));
	s->node_count = spec->node_count;
	/* Initialize all parts first, so that they can be released if one cannot be opened. */
	for (uint32_t i = 0; i < spec->node_count; i++)
		s->parts[i].file = (struct file_replace)FILE_REPLACE_INIT;
	for (uint32_t i = 0; i < spec->node_count; i++) {
		struct part *part = &s->parts[i];
		const char *problem = address_validate(spec->nodes[i].address);
		struct err err;
		int r;

		if (problem != NULL) {
			log_error("cannot use node %s in a file name: %s", spec->nodes[i].address,
				  problem);
			return EXIT_USAGE;
		}
		part->path = output_path(s->config->output, spec->nodes[i].address);
		r = file_replace_open(&part->file, part->path, &err);
		if (r < 0) {
			if (r == -EMFILE)
				err_hint(&err, r,
					 "each node needs an open file, so raise ulimit -n");
			log_error_cause(&err, "%s", part->path);
			return exit_not_written(r);
		}
		out_open(&part->out, part->file.fd);
	}
	return EXIT_YES;
}

static void add_record(const struct split *s, struct part *part, struct span record)
{
	out_add(&part->out, record);
	out_char(&part->out, s->config->records.is_zero ? '\0' : '\n');
	part->has_records = true;
}

static enum exit_code distribute_records(void *arg, struct span *records, size_t count,
					 uint64_t number)
{
	struct split *s = arg;
	struct key_batch batch = key_reader_extract(s->reader, records, count, number);
	size_t replicas = ring_replicas(s->ring);

	s->has_records |= batch.count > 0;
	ring_map(s->ring, batch.keys, batch.count, s->nodes);
	for (size_t i = 0; i < batch.count; i++)
		for (size_t j = 0; j < replicas; j++)
			add_record(s, &s->parts[s->nodes[i * replicas + j]], records[i]);
	return batch.code;
}

/*
 * Mark the empty parts of a manifest, which ckcheck would otherwise reject. Input without records
 * may come from a failed command, so it must not produce such parts.
 */
static enum exit_code mark_empty_shares(struct split *s)
{
	if (!s->has_records) {
		log_error_hint("the input has no records", "check the command that produced it");
		return EXIT_MALFORMED;
	}
	for (uint32_t i = 0; i < s->node_count; i++)
		if (!s->parts[i].has_records)
			add_record(s, &s->parts[i], SPAN_LITERAL(MANIFEST_EMPTY_SHARE));
	return EXIT_YES;
}

static enum exit_code report(const struct part *part, const struct err *err)
{
	log_error_cause(err, "%s", part->path);
	return EXIT_IO;
}

/*
 * Write and sync all files, and only then rename them into place. On NFS, a full disk may be
 * reported only by the sync.
 */
static enum exit_code commit_parts(struct split *s)
{
	struct err err;

	for (uint32_t i = 0; i < s->node_count; i++) {
		int r = out_flush(&s->parts[i].out);

		if (r == 0)
			r = fd_sync(s->parts[i].file.fd);
		if (r < 0) {
			err_set_errno(&err, r);
			return report(&s->parts[i], &err);
		}
	}
	for (uint32_t i = 0; i < s->node_count; i++) {
		int r = file_replace_commit(&s->parts[i].file, &err);

		if (r < 0)
			return report(&s->parts[i], &err);
	}
	return EXIT_YES;
}

static void release_parts(struct split *s)
{
	for (uint32_t i = 0; i < s->node_count; i++) {
		/* Any error was reported by commit_parts, or the file is being discarded. */
		int ignored = out_finish(&s->parts[i].out);

		(void)ignored;
		file_replace_release(&s->parts[i].file);
		mem_free(s->parts[i].path);
	}
	mem_free(s->parts);
}

static enum exit_code split_run(const void *config, struct opt_operands operands, struct out *out)
{
	const struct split_config *c = config;
	const char *path = operands.items[0];
	struct record_choice records = keys_record_choice(&c->key, c->records);
	struct loaded_ring loaded;
	enum exit_code code;
	struct split *s;

	if (c->output == NULL) {
		log_error("no output files specified: use -o PATTERN, such as -o 'keys-%%n.txt'");
		return EXIT_USAGE;
	}
	code = loaded_ring_open_replicated(&loaded, &c->ring, input_is_standard(path),
					   &c->replicas);
	if (code != EXIT_YES)
		return code;
	s = mem_zalloc(1, sizeof(*s));
	s->config = c;
	s->ring = loaded.ring;
	s->reader = key_reader_new(&c->key, c->records.is_zero, loaded.ring);
	code = open_parts(s, &loaded.spec);
	if (code == EXIT_YES)
		code = input_read(&records, path, out, distribute_records, s);
	if (code == EXIT_YES && c->key.is_manifest)
		code = mark_empty_shares(s);
	if (code == EXIT_YES)
		code = commit_parts(s);
	release_parts(s);
	key_reader_free(s->reader);
	mem_free(s);
	loaded_ring_release(&loaded);
	return code;
}

static struct split_config split_config = { .ring = { .layout = -1 },
					    .replicas = REPLICA_DEFAULTS,
					    .key = { .separator = '\t' } };

static const struct opt split_options[] = {
	RING_OPTIONS(split_config),
	OPT_TEXT("output", 'o', split_config, output, "PATTERN",
		 "output file names; %n is replaced by the node", .hint = OPT_HINT_FILE,
		 .validate = output_pattern_validate),
	KEY_OPTIONS(split_config),
	REPLICA_OPTIONS(split_config),
	RECORD_OPTIONS(split_config),
	{ .name = NULL },
};

const struct opt_verb split_verb = {
	.name = "split",
	.summary = "Write the input records to one file per node.",
	.operands = "[FILE]",
	.hint = OPT_HINT_FILE,
	.operands_max = 1,
	.instead = "keys come from standard input or one file, the ring from --ring or -N",
	.options = split_options,
	.config = &split_config,
	.run = split_run,
	.example = "seq 20 | hashring split --nodes a,b,c -o shard.%n\n",
};
