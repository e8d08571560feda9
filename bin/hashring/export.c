/*
 * hashring export: the configuration by which a peer places keys as the ring does; what `import`
 * reads.
 */
#include <stddef.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "base/num.h"
#include "core/ring/layout.h"
#include "ring_load.h"
#include "verbs.h"

#include "base/banned.h"

struct export_config {
	const char *name, *key;
	int layout; /* of a bare list; -1: as it says */
};

static struct export_config config = { .name = "cache", .key = "$request_uri", .layout = -1 };

/* clang-format off */
static const struct opt options[] = {
	{ .name = "layout", .letter = 'l', .kind = OPT_CHOICE, .argument = "LAYOUT",
	  .choices = ring_layout_names, .offset = offsetof(struct export_config, layout),
	  .help = "layout of a bare list (default: ring)" },
	{ .name = "name", .kind = OPT_TEXT, .argument = "NAME",
	  .offset = offsetof(struct export_config, name),
	  .help = "of the upstream, backend or pool (default: cache)" },
	{ .name = "hash-key", .kind = OPT_TEXT, .argument = "EXPRESSION",
	  .offset = offsetof(struct export_config, key),
	  .help = "what nginx hashes (default: $request_uri)" },
	{ .name = NULL },
};
/* clang-format on */

static void add_number(struct out *out, const char *before, uint64_t number)
{
	char digits[NUM_TEXT_BYTES];

	out_add(out, span_str(before));
	out_add(out, span_of(digits, num_put(number, digits)));
}

static void add_all(struct out *out, const char *const *texts)
{
	for (; *texts != NULL; texts++)
		out_add(out, span_str(*texts));
}

/* A macro, so that a line of the configuration reads as one. */
#define ADD(out, ...) add_all((out), (const char *const[]){ __VA_ARGS__, NULL })

static void write_nginx(const struct export_config *c, const struct ring_spec *s, struct out *out)
{
	ADD(out, "upstream ", c->name, " {\n\thash ", c->key,
	    s->layout == RING_LAYOUT_NGINX_CONSISTENT ? " consistent;\n" : ";\n");
	for (uint32_t i = 0; i < s->node_count; i++) {
		const struct ring_node *n = &s->nodes[i];

		ADD(out, "\tserver ", n->address);
		if (n->weight != 1)
			add_number(out, " weight=", n->weight);
		ADD(out, n->state == RING_STATE_UP ? ";\n" : " down;\n");
	}
	ADD(out, "}\n");
}

/* Each server has its id, so that it keeps its place when another one is taken out. */
static void write_haproxy(const struct export_config *c, const struct ring_spec *s, struct out *out)
{
	const char *hash = layout_hash_name(s);
	struct span function = span_of(hash, span_find(span_str(hash), '+'));

	ADD(out, "backend ", c->name, "\n\tbalance uri\n\thash-type consistent ");
	out_add(out, function);
	ADD(out, s->is_avalanched ? " avalanche\n" : "\n");
	for (uint32_t i = 0; i < s->node_count; i++) {
		const struct ring_node *n = &s->nodes[i];

		add_number(out, "\tserver s", n->id);
		ADD(out, " ", n->address);
		add_number(out, " id ", n->id);
		if (n->weight != 1)
			add_number(out, " weight ", n->weight);
		if (n->state != RING_STATE_UP)
			ADD(out, n->state == RING_STATE_BACKUP ? " backup" : " disabled");
		ADD(out, "\n");
	}
}

static void write_twemproxy(const struct export_config *c, const struct ring_spec *s,
			    struct out *out)
{
	const char tag[] = { s->tag_open, s->tag_close, '\0' };

	ADD(out, c->name, ":\n  listen: 127.0.0.1:22121\n  hash: ", layout_hash_name(s),
	    "\n  distribution: ketama\n");
	if (tag[0] != '\0')
		ADD(out, "  hash_tag: \"", tag, "\"\n");
	ADD(out, "  servers:\n");
	for (uint32_t i = 0; i < s->node_count; i++) {
		const struct ring_node *n = &s->nodes[i];

		if (n->state != RING_STATE_UP)
			continue; /* as if it was ejected */
		ADD(out, "   - ", n->address);
		add_number(out, ":", n->weight);
		if (n->has_name)
			ADD(out, " ", n->label);
		ADD(out, "\n");
	}
}

/* What libketama and pylibmc read. */
static void write_list(const struct export_config *c, const struct ring_spec *s, struct out *out)
{
	(void)c; /* a list has no name */
	for (uint32_t i = 0; i < s->node_count; i++) {
		ADD(out, s->nodes[i].address);
		add_number(out, "\t", s->nodes[i].weight);
		ADD(out, "\n");
	}
}

typedef void write_fn(const struct export_config *c, const struct ring_spec *s, struct out *out);

static write_fn *const writers[RING_LAYOUT_MODULO + 1] = {
	[RING_LAYOUT_KETAMA] = write_list,     [RING_LAYOUT_LIBMEMCACHED] = write_list,
	[RING_LAYOUT_NGINX] = write_nginx,     [RING_LAYOUT_NGINX_CONSISTENT] = write_nginx,
	[RING_LAYOUT_HAPROXY] = write_haproxy, [RING_LAYOUT_TWEMPROXY] = write_twemproxy,
};

/* False, and said, where the ring has what the peer cannot express: keys would be elsewhere. */
static bool can_export(const struct ring_spec *s, const char *path)
{
	const char *layout = ring_layout_names[s->layout];

	if (writers[s->layout] == NULL) {
		log_error("%s: layout %s belongs to no configuration: nginx, haproxy, twemproxy "
			  "and memcached clients place keys another way%s",
			  path, layout, s->is_bare ? "; name theirs with -l" : "");
		return false;
	}
	if (s->tag_open != '\0' && s->layout != RING_LAYOUT_TWEMPROXY) {
		log_error("%s: layout %s has no tag outside of hashring: only twemproxy has one",
			  path, layout);
		return false;
	}
	for (uint32_t i = 0; writers[s->layout] == write_list && i < s->node_count; i++)
		if (s->nodes[i].state != RING_STATE_UP) {
			log_error("%s: a list of memcached servers has no state=: node %s", path,
				  s->nodes[i].address);
			return false;
		}
	return true;
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct export_config *c = given;
	struct ring_spec spec;
	enum exit_code code = ring_load(operands.items[0], NULL, c->layout, &spec);

	if (code != EXIT_YES)
		return code;
	if (can_export(&spec, operands.items[0]))
		writers[spec.layout](c, &spec, out);
	else
		code = EXIT_USAGE;
	ring_spec_release(&spec);
	return code;
}

const struct opt_verb export_verb = {
	.name = "export",
	.summary = "Prints the configuration of the peer that places keys as the ring does.",
	.operands = "RING",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = 1,
	.options = options,
	.config = &config,
	.run = run,
};
