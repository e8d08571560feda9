/*
 * Reads the servers and hash settings of the pools in a twemproxy configuration.
 *
 * The parser accepts the subset of YAML that pools are written in: block mappings, a block sequence
 * of servers, and scalars that fit on one line.
 *
 * keywords_have("a b", word) is true if word is a or b. PLACEMENT_KEYS lists the settings that
 * affect the placement of keys, and OTHER_KEYS the other known ones.
 */
#include "core/ring/import/twemproxy_conf.h"

#include "base/num.h"
#include "collections/map.h"
#include "core/ring/import/keywords.h"
#include "core/ring/spec.h"

#include "base/banned.h"

#define PLACEMENT_KEYS "distribution hash hash_tag servers"
#define OTHER_KEYS \
	"auto_eject_hosts backlog client_connections listen preconnect redis redis_auth " \
	"redis_db server_connections server_failure_limit server_retry_timeout tcpkeepalive " \
	"timeout"

struct yaml_line {
	struct span text; /* not empty; without indentation and comment */
	size_t indent;
};

/* Consume the next line that has content. Return false at the end of the text. */
static bool cut_line(struct span *text, struct yaml_line *out)
{
	struct span line;

	while (span_cut(text, '\n', &line)) {
		struct span content = span_trim(ring_spec_without_comment(line));

		if (content.len == 0 || keywords_have("--- ...", content))
			continue;
		*out = (struct yaml_line){ content, (size_t)(content.data - line.data) };
		return true;
	}
	return false;
}

/* Trim a scalar and strip its quotes. */
static struct span unquote(struct span value)
{
	value = span_trim(value);
	if (value.len >= 2 && (value.data[0] == '"' || value.data[0] == '\'') &&
	    value.data[value.len - 1] == value.data[0])
		return span_of(value.data + 1, value.len - 2);
	return value;
}

/* Move a final ":NUMBER" from *rest to *number_out. Return false if there is none. */
static bool cut_last_number(struct span *rest, struct span *number_out)
{
	size_t colon = rest->len;
	uint64_t number;

	while (colon > 0 && rest->data[colon - 1] != ':')
		colon--;
	if (colon <= 1 || num_parse(span_from(*rest, colon), 0, UINT64_MAX, &number) < 0)
		return false;
	*number_out = span_from(*rest, colon);
	rest->len = colon - 1;
	return true;
}

static bool has_port(struct span address)
{
	struct span port;

	return cut_last_number(&address, &port);
}

/* Parse "- HOST:PORT:WEIGHT [NAME]" or "- /PATH:WEIGHT [NAME]". */
static void add_server(struct sections *sections, struct span line)
{
	struct span rest = unquote(span_from(line, 1)), address, weight, name;

	/* Cut the weight off the address. What remains must be a socket's path, or have a port. */
	if (!span_word(&rest, &address) || !cut_last_number(&address, &weight) ||
	    (address.data[0] != '/' && !has_port(address))) {
		sections_report_invalid(sections, line, "expected HOST:PORT:WEIGHT");
		return;
	}
	if (sections_is_zero(weight))
		sections_report_invalid(sections, line, "the weight must be at least 1");
	sections_begin_node(sections, address);
	sections_add_attribute(sections, "weight", weight);
	if (span_word(&rest, &name))
		sections_add_attribute(sections, "name", name);
	if (span_word(&rest, &name))
		sections_report_invalid(sections, line,
					"expected at most one name after HOST:PORT:WEIGHT");
	buf_add_char(&sections->nodes, '\n');
}

static void set_distribution(struct sections *sections, struct span value)
{
	if (keywords_have("ketama", value))
		sections->layout = SPAN_LITERAL("twemproxy");
	else if (keywords_have("modula", value))
		sections->layout = SPAN_LITERAL("twemproxy-modula");
	else if (keywords_resemble("ketama modula", value))
		sections_report_invalid(sections, value,
					"expected distribution ketama, modula or random");
	else
		sections->layout = span_of(NULL, 0);
}

/* Apply one KEY: VALUE setting of a pool, if it affects the placement of keys. */
static void apply_setting(struct sections *sections, struct span key, struct span value)
{
	if (keywords_have("servers", key)) {
		/*
		 * The servers must follow on separate lines. A YAML anchor may be here, but a list
		 * in brackets or an alias is not supported.
		 */
		if (value.len > 0 && value.data[0] != '&')
			sections_refuse_unsupported(sections, key);
	} else if (keywords_have(PLACEMENT_KEYS, key) && value.len == 0) {
		sections_report_invalid(sections, key, "missing value");
	} else if (keywords_have("hash", key)) {
		sections->hash = value;
	} else if (keywords_have("hash_tag", key)) {
		sections->tag = value;
	} else if (keywords_have("distribution", key)) {
		set_distribution(sections, value);
	} else if (!keywords_have(OTHER_KEYS, key)) {
		sections_add_unknown(sections, key, PLACEMENT_KEYS);
	}
}

/*
 * Parse "KEY: VALUE" and return the key. A value on the next line is consumed from *text. keys
 * holds the earlier keys of the pool.
 */
static struct span read_setting(struct sections *sections, struct yaml_line line, struct span *text,
				struct map *keys)
{
	size_t colon = span_find(line.text, ':');
	struct span key = unquote(span_of(line.text.data, colon));
	struct span value = span_from(line.text, colon + 1), rest = *text;
	struct yaml_line next;

	/* YAML requires a colon, followed by whitespace or the end of the line. */
	if (colon == line.text.len || (value.len > 0 && (unsigned char)value.data[0] > ' '))
		sections_report_invalid(sections, line.text, "expected KEY: VALUE or - SERVER");
	if (!map_add(keys, key, 0))
		sections_report_invalid(sections, line.text, "duplicate key");
	/* A value may be on the next line, indented further. A list of servers is left unread. */
	if (value.len == 0 && !keywords_have("servers", key) && cut_line(&rest, &next) &&
	    next.indent > line.indent) {
		value = next.text;
		*text = rest;
	}
	apply_setting(sections, key, unquote(value));
	return key;
}

void twemproxy_read(struct sections *sections, struct span text)
{
	struct span last_key = SPAN_LITERAL(""); /* of the current pool; empty if it has none yet */
	struct yaml_line line;
	struct map pool_keys;

	map_init(&pool_keys, 0);
	while (cut_line(&text, &line)) {
		if (line.text.data[0] == '-') {
			/* A list item belongs under "servers". Under an unknown key, ignore it. */
			if (keywords_have("servers", last_key))
				add_server(sections, line.text);
			else if (last_key.len == 0 ||
				 keywords_have(PLACEMENT_KEYS " " OTHER_KEYS, last_key))
				sections_report_invalid(sections, line.text,
							"expected servers: before this line");
		} else if (line.indent > 0) {
			last_key = read_setting(sections, line, &text, &pool_keys);
		} else {
			/* A line that is not indented starts a pool. */
			sections_end(sections);
			sections_begin(sections,
				       span_of(line.text.data, span_find(line.text, ':')));
			sections->layout = SPAN_LITERAL("twemproxy"); /* ketama is the default */
			last_key.len = 0;
			map_release(&pool_keys); /* this leaves the map empty and usable */
		}
	}
	sections_end(sections);
	map_release(&pool_keys);
}
