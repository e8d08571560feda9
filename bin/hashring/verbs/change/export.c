/*
 * hashring export prints a configuration that makes another program place keys as the ring does. It
 * is the inverse of import.
 */
#include <errno.h>
#include <stddef.h>
#include <string.h>

#include "base/buf.h"
#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "core/ring/import/haproxy_conf.h"
#include "core/ring/import/nginx_upstream.h"
#include "core/ring/layout.h"
#include "core/ring/points.h"
#include "core/ring/slots.h"
#include "core/ring/tokens.h"
#include "os/log.h"
#include "bin/hashring/verbs/ring_load.h"
#include "bin/hashring/verbs/verbs.h"

#include "base/banned.h"

enum {
	REDIS_BUS_OFFSET = 10000 /* cluster bus port minus client port */
};

struct export_config {
	const char *name;
	const char *key; /* NULL if not specified */
	int layout; /* layout of a server list; -1 if not specified */
};

/*
 * Return true if text has no control characters, double quotes, backslashes or characters from
 * special, and so needs no escaping.
 */
static bool is_plain(const char *text, const char *special)
{
	for (; *text != '\0'; text++)
		if ((unsigned char)*text < ' ' || strchr("\"\\", *text) != NULL ||
		    strchr(special, *text) != NULL)
			return false;
	return true;
}

static const char *name_validate(const char *name)
{
	static const char allowed[] =
		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-";

	return name[0] == '\0' || name[0] == '-' || name[strspn(name, allowed)] != '\0'
		       ? "must consist of letters, digits, _, . and -, and not start with -"
		       : NULL;
}

static const char *key_validate(const char *key)
{
	return key[0] == '\0' || !is_plain(key, "") ? "must be text without \" and \\" : NULL;
}

static struct export_config config = { .name = "cache", .layout = -1 };

static const struct opt options[] = {
	OPT_CHOICE("layout", 'l', export_config, layout, "LAYOUT", ring_layout_names,
		   "layout for a server list (default: ring)"),
	OPT_TEXT("section", 0, export_config, name, "NAME",
		 "name of the upstream, backend, pool or datacenter (default: cache)",
		 .validate = name_validate),
	OPT_TEXT("hash-key", 0, export_config, key, "EXPRESSION",
		 "nginx hash key (default: $request_uri) or haproxy balance method (uri)",
		 .validate = key_validate),
	{ .name = NULL },
};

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

/* Append any number of strings to out. */
#define ADD(out, ...) add_all((out), (const char *const[]){ __VA_ARGS__, NULL })

/* Write an nginx upstream block. Its key is quoted if it contains nginx syntax. */
static void write_nginx(const struct export_config *c, const struct ring_spec *s, struct out *out)
{
	const char *key = c->key != NULL ? c->key : "$request_uri";
	const char *quote = is_plain(key, " ;{}#'") ? "" : "\"";

	ADD(out, "upstream ", c->name, " {\n");
	if (s->layout == RING_LAYOUT_NGINX_IP_HASH)
		ADD(out, "\tip_hash;\n");
	else
		ADD(out, "\thash ", quote, key, quote,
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

static void warn_about_automatic_ids(const struct ring_spec *s)
{
	for (uint32_t i = 0; i < s->node_count; i++) {
		if (s->nodes[i].has_own_id)
			continue;
		log_warning_hint("servers without id= are numbered by position, so removing one "
				 "moves the keys of others",
				 "give each node an id= in a ring file; see hashring-change(1)");
		return;
	}
}

/*
 * Write a haproxy backend. With consistent hashing, every server gets an explicit ID, so that
 * removing one does not move the keys of the others.
 */
static void write_haproxy(const struct export_config *c, const struct ring_spec *s, struct out *out)
{
	bool is_consistent = s->layout == RING_LAYOUT_HAPROXY;
	const char *hash = layout_hash_name(s);
	struct span function = span_of(hash, span_find(span_str(hash), '+')); /* no "+avalanche" */
	struct buf ring_balance = BUF_INIT(LIMIT_NAME_BYTES);
	const char *balance = c->key != NULL ? c->key : "uri whole";

	if (is_consistent)
		warn_about_automatic_ids(s);
	/* A balance line in the ring file takes the place of --hash-key (c->key). */
	if (s->balance.method != BALANCE_KEY) {
		balance_format(&s->balance, &ring_balance);
		balance = ring_balance.data;
	}
	ADD(out, "backend ", c->name, "\n");
	if (haproxy_needs_http(span_str(balance)))
		ADD(out, "\tmode http\n");
	ADD(out, "\tbalance ", balance, "\n\thash-type ",
	    is_consistent ? "consistent " : "map-based ");
	out_add(out, function);
	ADD(out, s->is_avalanched ? " avalanche\n" : "\n");
	for (uint32_t i = 0; i < s->node_count; i++) {
		const struct ring_node *n = &s->nodes[i];

		add_number(out, "\tserver s", is_consistent ? n->id : i + 1);
		ADD(out, " ", n->address);
		if (is_consistent)
			add_number(out, " id ", n->id);
		if (n->weight != 1)
			add_number(out, " weight ", n->weight);
		if (n->state != RING_STATE_UP)
			ADD(out, n->state == RING_STATE_BACKUP ? " backup" : " disabled");
		ADD(out, "\n");
	}
	buf_release(&ring_balance);
}

/* Write a pool for twemproxy's configuration, which is in YAML. */
static void write_twemproxy(const struct export_config *c, const struct ring_spec *s,
			    struct out *out)
{
	const char tag[] = { s->tag_open, s->tag_close, '\0' };

	ADD(out, c->name, ":\n  listen: 127.0.0.1:22121\n  hash: ", layout_hash_name(s),
	    "\n  distribution: ", s->layout == RING_LAYOUT_TWEMPROXY ? "ketama\n" : "modula\n");
	if (tag[0] != '\0')
		ADD(out, "  hash_tag: \"", tag, "\"\n");
	ADD(out, "  servers:\n");
	for (uint32_t i = 0; i < s->node_count; i++) {
		const struct ring_node *n = &s->nodes[i];
		/* These first characters, and a final colon, have a special meaning in YAML. */
		bool needs_quotes = strchr("[*&!|>%`", n->address[0]) != NULL ||
				    span_ends(span_str(n->label), SPAN_LITERAL(":"));
		const char *quote = needs_quotes ? "\"" : "";

		if (n->state != RING_STATE_UP)
			log_warning("node %s is written as a comment: twemproxy has no state=%s",
				    n->address, ring_state_names[n->state]);
		ADD(out, n->state == RING_STATE_UP ? "   - " : "#  - ", quote, n->address);
		add_number(out, ":", n->weight);
		if (n->has_name)
			ADD(out, " ", n->label);
		ADD(out, quote, "\n");
	}
}

/* Write a server list for libketama and pylibmc. */
static void write_list(const struct export_config *c, const struct ring_spec *s, struct out *out)
{
	(void)c; /* the format has no section name */
	for (uint32_t i = 0; i < s->node_count; i++) {
		ADD(out, s->nodes[i].address);
		add_number(out, "\t", s->nodes[i].weight);
		ADD(out, "\n");
	}
}

/* Return the port of HOST:PORT, or 0 if there is none. */
static uint64_t port_of(const char *address)
{
	const char *colon = strrchr(address, ':');
	uint64_t port;

	if (colon == NULL || num_parse(span_str(colon + 1), 1, UINT16_MAX, &port) < 0)
		return 0;
	return port;
}

/* Write HOST:PORT:WEIGHT,..., the format that Dalli reads from MEMCACHE_SERVERS. */
static void write_dalli(const struct export_config *c, const struct ring_spec *s, struct out *out)
{
	(void)c; /* the format has no section name */
	for (uint32_t i = 0; i < s->node_count; i++) {
		ADD(out, i > 0 ? "," : "", s->nodes[i].address);
		add_number(out, ":", s->nodes[i].weight);
	}
	ADD(out, "\n");
}

/* Write the format of CLUSTER NODES. A ring has no node IDs, so the masters are numbered. */
static void write_redis(const struct export_config *c, const struct ring_spec *s, struct out *out)
{
	struct buf line = BUF_INIT(LIMIT_CONFIG_BYTES);

	(void)c; /* the format has no section name */
	for (uint32_t i = 0; i < s->node_count; i++) {
		const char *address = s->nodes[i].address;
		uint64_t bus_port = port_of(address) + REDIS_BUS_OFFSET;

		buf_reset(&line);
		/* ID ADDRESS@BUS_PORT FLAGS MASTER PING PONG EPOCH LINK, followed by the slots. */
		buf_addf(&line, "%040x %s@%u master - 0 0 %u connected ", i + 1, address,
			 bus_port <= UINT16_MAX ? (unsigned)bus_port : 0, i + 1);
		ring_slots_put(s, i, ' ', &line);
		out_add(out, span_trim(buf_span(&line)));
		ADD(out, "\n");
	}
	buf_release(&line);
}

/* Write one datacenter in the format of nodetool ring: the highest token, then a line per token. */
static void write_cassandra(const struct export_config *c, const struct ring_spec *s,
			    struct out *out)
{
	struct point *tokens = points_sorted(s, NULL, s->token_count);
	struct buf line = BUF_INIT(LIMIT_CONFIG_BYTES);

	ADD(out, "Datacenter: ", c->name, "\n==========\n",
	    "Address          Rack         Status State   Load  Owns  Token\n");
	/* The highest token stands alone in the column Token, which starts at offset 57. */
	buf_addf(&line, "%57s%lld\n", "", (long long)ring_token_at(tokens[s->token_count - 1].at));
	out_add(out, buf_span(&line));
	for (size_t i = 0; i < s->token_count; i++) {
		const struct ring_node *n = &s->nodes[tokens[i].node];

		buf_reset(&line);
		buf_addf(&line, "%-16s %-12s Up     Normal  ?     ?     %lld\n", n->address,
			 n->zone != NULL ? n->zone : "rack1",
			 (long long)ring_token_at(tokens[i].at));
		out_add(out, buf_span(&line));
	}
	buf_release(&line);
	mem_free(tokens);
}

typedef void write_fn(const struct export_config *c, const struct ring_spec *s, struct out *out);

static write_fn *const writers[RING_LAYOUT_MODULO + 1] = {
	[RING_LAYOUT_KETAMA] = write_list,
	[RING_LAYOUT_LIBMEMCACHED] = write_list,
	[RING_LAYOUT_NGINX] = write_nginx,
	[RING_LAYOUT_NGINX_CONSISTENT] = write_nginx,
	[RING_LAYOUT_NGINX_IP_HASH] = write_nginx,
	[RING_LAYOUT_HAPROXY] = write_haproxy,
	[RING_LAYOUT_HAPROXY_MAP] = write_haproxy,
	[RING_LAYOUT_TWEMPROXY_MODULA] = write_twemproxy,
	[RING_LAYOUT_TWEMPROXY] = write_twemproxy,
	[RING_LAYOUT_LIBMEMCACHED_EQUAL] = write_list,
	[RING_LAYOUT_LIBMEMCACHED_SPY] = write_list,
	[RING_LAYOUT_HASH_RING] = write_list,
	[RING_LAYOUT_DALLI] = write_dalli,
	[RING_LAYOUT_REDIS] = write_redis,
	[RING_LAYOUT_CASSANDRA] = write_cassandra,
};

/*
 * Check that the target format can express the node. Return 0, or -EINVAL with the reason in err.
 * The layout's writer function identifies the format.
 */
static int check_node(enum ring_layout layout, const struct ring_node *n, struct err *err)
{
	write_fn *writer = writers[layout];
	bool has_states =
		writer == write_nginx || writer == write_haproxy || writer == write_twemproxy;
	/* For twemproxy, an address that starts with / is a Unix socket. */
	bool needs_port = writer == write_redis || writer == write_dalli ||
			  (writer == write_twemproxy && n->address[0] != '/');

	if (!is_plain(n->address, ";{}#'$,@") || !is_plain(n->label, "#"))
		return err_set(err, -EINVAL, "the target format does not allow this name");
	if (n->weight == 0 && writer != write_haproxy)
		return err_set_hinted(err, -EINVAL, "the target format does not support weight=0",
				      "remove the node");
	if (n->state != RING_STATE_UP && !has_states)
		return err_set(err, -EINVAL, "the target format does not support state=");
	if (needs_port && port_of(n->address) == 0)
		return err_set(err, -EINVAL, "the target format requires HOST:PORT");
	return 0;
}

/* Check that --hash-key is compatible with the ring. If not, log an error and return false. */
static bool can_hash_key(const struct export_config *c, const struct ring_spec *s)
{
	struct balance given = { .method = BALANCE_KEY };
	const char *problem;

	if (c->key == NULL)
		return true; /* the option was not specified */
	if (s->layout == RING_LAYOUT_NGINX || s->layout == RING_LAYOUT_NGINX_CONSISTENT) {
		problem = nginx_key_validate(span_str(c->key));
		if (problem != NULL)
			log_error_hint(LOG_TEXT("--hash-key %s: %s", c->key, problem),
				       "use $remote_addr");
		return problem == NULL;
	}
	/*
	 * For haproxy, the key is a balance method, which must agree with the ring's. `given` stays
	 * BALANCE_KEY, the default of a ring, unless the method is source or uri.
	 */
	(void)balance_parse(span_str(c->key), &given);
	problem = haproxy_balance_validate(span_str(c->key));
	if (!ring_is_haproxy(s->layout))
		log_error("--hash-key: not supported by layout %s", ring_layout_names[s->layout]);
	else if (!haproxy_is_hashing(span_str(c->key)))
		log_error("--hash-key %s: haproxy needs a hashing balance method, such as "
			  "'url_param id'",
			  c->key);
	else if (problem != NULL)
		log_error("--hash-key %s: %s", c->key, problem);
	else if (!balance_equal(&given, &s->balance))
		log_error_hint(LOG_TEXT("--hash-key %s: haproxy would place keys differently from "
					"this ring",
					c->key),
			       "set source or uri with a balance line in the ring file");
	else
		return true;
	return false;
}

/* Check that the target format can express the ring. If not, log an error and return false. */
static bool can_export(const struct export_config *c, const struct ring_spec *s, const char *path)
{
	const char *layout = ring_layout_names[s->layout];
	const char tag[] = { s->tag_open, s->tag_close, '\0' };
	bool format_has_tags = ring_is_twemproxy(s->layout) || s->layout == RING_LAYOUT_REDIS;

	if (writers[s->layout] == NULL) {
		/* A server list (is_bare) has no layout of its own, so -l may be missing. */
		log_error_hint(
			LOG_TEXT("cannot export %s: layout %s has no export format", path, layout),
			"%s",
			s->is_bare && c->layout < 0 ? "select the target's layout with -l" : "");
		return false;
	}
	/* A tag needs a format that has tags, and must not need escaping. */
	if (tag[0] != '\0' && (!format_has_tags || !is_plain(tag, ""))) {
		log_error("cannot export %s: the format for layout %s does not support the tag "
			  "%s",
			  path, layout, tag);
		return false;
	}
	for (uint32_t i = 0; i < s->node_count; i++) {
		struct err err;

		if (check_node(s->layout, &s->nodes[i], &err) < 0) {
			log_error_cause(&err, "cannot export %s: node %s", path,
					s->nodes[i].address);
			return false;
		}
	}
	return can_hash_key(c, s);
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct export_config *c = given;
	struct ring_spec spec, lines;
	enum exit_code code = ring_load(operands.items[0], NULL, c->layout, &spec);

	if (code != EXIT_YES)
		return code;
	/* An address that is on several lines is exported once for each line. */
	lines = ring_spec_lines(&spec);
	if (can_export(c, &lines, operands.items[0]))
		writers[spec.layout](c, &lines, out);
	else
		code = EXIT_USAGE;
	ring_spec_release(&spec);
	return code;
}

const struct opt_verb export_verb = {
	.name = "export",
	.summary = "Convert a ring file to the configuration of a proxy or client.",
	.page = "hashring-change",
	.operands = "RING",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = 1,
	.options = options,
	.config = &config,
	.run = run,
	.example = "hashring export ring.conf\n",
};
