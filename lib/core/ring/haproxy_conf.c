/*
 * A line is a keyword and its values.
 */
#include "core/ring/haproxy_conf.h"

#include "base/banned.h"

/* The value behind a word of a line, or nothing. */
static struct span value_behind(struct span rest, struct span name)
{
	struct span word, value;

	while (span_word(&rest, &word))
		if (span_equal(word, name) && span_word(&rest, &value))
			return value;
	return span_of(NULL, 0);
}

static bool has_word(struct span rest, struct span name)
{
	struct span word;

	while (span_word(&rest, &word))
		if (span_equal(word, name))
			return true;
	return false;
}

/* server NAME ADDRESS [id N] [weight N] [disabled] [backup]; a backup still has its number. */
static void add_haproxy_server(struct sections *m, struct span rest)
{
	struct span name, address, weight, id;

	if (!span_word(&rest, &name) || !span_word(&rest, &address))
		return;
	weight = value_behind(rest, SPAN_LITERAL("weight"));
	id = value_behind(rest, SPAN_LITERAL("id"));
	sections_begin_node(m, address);
	if (weight.len > 0 || m->weight.len > 0)
		sections_add_fact(m, "weight", weight.len > 0 ? weight : m->weight);
	if (id.len > 0)
		sections_add_fact(m, "id", id);
	if (has_word(rest, SPAN_LITERAL("disabled")) || has_word(rest, SPAN_LITERAL("backup")))
		sections_add_fact(m, "state", SPAN_LITERAL("down"));
	buf_add_char(&m->nodes, '\n');
}

static bool is_haproxy_section(struct span word)
{
	static const char *const names[] = { "global",     "defaults", "frontend", "backend",
					     "listen",     "userlist", "peers",    "resolvers",
					     "mailers",    "cache",    "program",  "ring",
					     "http-errors" };

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (span_equal(word, span_str(names[i])))
			return true;
	return false;
}

void haproxy_read(struct sections *m, struct span text)
{
	struct span line, word, name, weight, default_weight = span_of(NULL, 0);

	while (span_cut(&text, '\n', &line)) {
		line = span_trim(span_of(line.data, span_find(line, '#')));
		if (!span_word(&line, &word))
			continue;
		if (is_haproxy_section(word)) {
			sections_end(m);
			if (span_equal(word, SPAN_LITERAL("defaults")))
				default_weight = span_of(NULL, 0);
			if ((span_equal(word, SPAN_LITERAL("backend")) ||
			     span_equal(word, SPAN_LITERAL("listen"))) &&
			    span_word(&line, &name)) {
				sections_begin(m, name);
				m->weight = default_weight;
			}
		} else if (span_equal(word, SPAN_LITERAL("server"))) {
			add_haproxy_server(m, line);
		} else if (span_equal(word, SPAN_LITERAL("server-template")) ||
			   span_equal(word, SPAN_LITERAL(".if"))) {
			sections_add_unread(m, word);
		} else if (span_equal(word, SPAN_LITERAL("default-server"))) {
			weight = value_behind(line, SPAN_LITERAL("weight"));
			if (weight.len > 0)
				*(m->section.data != NULL ? &m->weight : &default_weight) = weight;
		} else if (span_equal(word, SPAN_LITERAL("hash-type")) && span_word(&line, &word) &&
			   span_equal(word, SPAN_LITERAL("consistent"))) {
			m->layout = SPAN_LITERAL("haproxy");
			m->hash = span_of(NULL, 0);
			if (span_word(&line, &word))
				m->hash = word;
			m->is_avalanched = span_word(&line, &word);
		}
	}
	sections_end(m);
}
