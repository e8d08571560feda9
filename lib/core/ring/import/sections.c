/*
 * Writes the first matching section as a ring file, and counts the others.
 */
#include "core/ring/import/sections.h"

#include "base/mem.h"

#include "base/banned.h"

static void add_source(struct sections_lines *lines, uint32_t number)
{
	lines->numbers =
		mem_room(lines->numbers, lines->count, &lines->cap, sizeof(lines->numbers[0]));
	lines->numbers[lines->count++] = number;
}

void sections_release(struct sections *m)
{
	buf_release(&m->nodes);
	mem_free(m->node_lines.numbers);
	mem_free(m->ring_lines.numbers);
}

/* Counting resumes at the previous position, because nodes are written in input order. */
uint32_t sections_line_of(struct sections *m, const char *at)
{
	size_t offset = (uintptr_t)at - (uintptr_t)m->text.data;

	if (at == NULL || offset > m->text.len)
		return 0;
	if (offset < m->counted_bytes) {
		m->counted_bytes = 0;
		m->counted_lines = 0;
	}
	for (; m->counted_bytes < offset; m->counted_bytes++)
		m->counted_lines += m->text.data[m->counted_bytes] == '\n';
	return m->counted_lines + 1;
}

void sections_begin(struct sections *m, struct span name)
{
	m->section = name;
	m->layout = m->hash = m->tag = m->key = span_of(NULL, 0);
	m->balance = (struct balance){ .method = BALANCE_KEY };
	m->is_avalanched = false;
	m->fault.at = NULL;
	buf_reset(&m->nodes);
	m->node_lines.count = 0;
}

void sections_refuse(struct sections *m, struct span from, const char *why)
{
	if (m->fault.at == NULL)
		m->fault = (struct sections_error){ .at = from.data, .why = why };
}

void sections_add_unread(struct sections *m, struct span from)
{
	sections_refuse(m, from, "unsupported line that may define nodes");
}

/* Start a line of the ring file with name and value. value may be a view of the input. */
static void begin_setting(struct sections *m, const char *name, struct span value)
{
	add_source(&m->ring_lines, sections_line_of(m, value.data));
	buf_addf(m->to, "\n%s ", name);
	buf_add(m->to, value);
}

static void write_ring(struct sections *m)
{
	add_source(&m->ring_lines, 0);
	buf_add_str(m->to, "hashring 1");
	begin_setting(m, "layout", m->layout);
	if (m->hash.len > 0) {
		begin_setting(m, "hash", m->hash);
		buf_add_str(m->to, m->is_avalanched ? "+avalanche" : "");
	}
	if (m->balance.method != BALANCE_KEY) {
		begin_setting(m, "balance", SPAN_LITERAL(""));
		balance_format(&m->balance, m->to);
	}
	if (m->tag.len > 0)
		begin_setting(m, "tag", m->tag);
	buf_add_char(m->to, '\n');
	buf_add(m->to, buf_span(&m->nodes));
	for (size_t i = 0; i < m->node_lines.count; i++)
		add_source(&m->ring_lines, m->node_lines.numbers[i]);
	m->error = buf_error(&m->nodes);
}

void sections_end(struct sections *m)
{
	bool is_wanted = m->section.data != NULL && m->layout.len > 0 &&
			 (m->wanted.len == 0 || span_equal(m->wanted, m->section));
	struct span name = m->section;

	m->count += name.data != NULL;
	m->section = span_of(NULL, 0);
	if (!is_wanted || m->found++ > 0)
		return;
	m->taken = name;
	m->taken_key = m->key;
	m->taken_balance = m->balance;
	m->refused = m->fault;
	write_ring(m);
}

void sections_add_fact(struct sections *m, const char *key, struct span value)
{
	buf_add_char(&m->nodes, ' ');
	buf_add_str(&m->nodes, key);
	buf_add_char(&m->nodes, '=');
	buf_add(&m->nodes, value);
}

void sections_begin_node(struct sections *m, struct span address)
{
	add_source(&m->node_lines, sections_line_of(m, address.data));
	buf_add_str(&m->nodes, "node ");
	buf_add(&m->nodes, address);
}
