/*
 * Collects the sections of a configuration that `hashring import` reads, such as nginx upstreams or
 * haproxy backends. The first section that places keys by hash and has the requested name, if any,
 * is written as a ring file. The other sections are only counted.
 */
#include "core/ring/import/sections.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "core/ring/import/keywords.h"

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
	m->warnings.count = 0;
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

void sections_reject(struct sections *m, struct span from, const char *why)
{
	bool is_other =
		m->section.data != NULL && m->wanted.len > 0 && !span_equal(m->wanted, m->section);

	if (m->mistake.at == NULL && !is_other)
		m->mistake = (struct sections_error){ .at = from.data, .why = why };
}

void sections_warn(struct sections *m, struct span from, const char *why)
{
	sections_warn_hint(m, from, why, "");
}

void sections_warn_hint(struct sections *m, struct span from, const char *why, const char *hint)
{
	struct sections_warnings *all = m->section.data != NULL ? &m->warnings : &m->taken_warnings;
	struct sections_warning *w;
	size_t i = 0;

	while (i < all->count && strcmp(all->items[i].why, why) != 0)
		i++;
	assert(i < LIMIT_IMPORT_WARNINGS); /* no format has that many kinds */
	w = &all->items[i];
	if (i == all->count) {
		*w = (struct sections_warning){ .why = why, .hint = hint };
		all->count++;
	}
	for (size_t k = 0; k < w->count; k++)
		if (w->at[k] == from.data)
			return;
	if (w->count < LIMIT_WARNING_LINES)
		w->at[w->count++] = from.data;
	else
		w->has_more = true;
}

void sections_warn_persistence(struct sections *m, struct span from)
{
	sections_warn(m, from, "the ring does not predict requests that follow this persistence");
}

bool sections_reject_misspelling(struct sections *m, struct span word, const char *placing)
{
	if (!keywords_resemble(placing, word))
		return false;
	sections_reject(m, word, "misspelled keyword");
	return true;
}

void sections_warn_unknown(struct sections *m, struct span word)
{
	sections_warn(m, word, "ignoring an unknown keyword, which may affect placement");
}

void sections_add_unknown(struct sections *m, struct span word, const char *placing)
{
	if (!sections_reject_misspelling(m, word, placing) && m->section.data != NULL)
		sections_warn_unknown(m, word);
}

bool sections_is_zero(struct span weight)
{
	uint64_t number;

	return weight.len > 0 && num_parse(weight, 0, 0, &number) == 0;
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
	if (m->tag.len == 2 && m->tag.data[0] == '#') {
		begin_setting(m, "tag", span_of(m->tag.data, 0));
		buf_addf(m->to, "\"#%c\"", m->tag.data[1]);
	} else if (m->tag.len > 0) {
		begin_setting(m, "tag", m->tag);
	}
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
	m->taken_warnings = m->warnings;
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
