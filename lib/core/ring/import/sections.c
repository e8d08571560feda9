/*
 * Writes the first matching section as a ring file, and counts the others.
 */
#include "core/ring/import/sections.h"

#include "base/banned.h"

void sections_begin(struct sections *m, struct span name)
{
	m->section = name;
	m->layout = m->hash = m->tag = m->key = span_of(NULL, 0);
	m->balance = (struct balance){ .method = BALANCE_KEY };
	m->is_avalanched = false;
	m->fault.at = NULL;
	buf_reset(&m->nodes);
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
	buf_add_str(m->to, "hashring 1\nlayout ");
	buf_add(m->to, m->layout);
	if (m->hash.len > 0) {
		buf_add_str(m->to, "\nhash ");
		buf_add(m->to, m->hash);
		buf_add_str(m->to, m->is_avalanched ? "+avalanche" : "");
	}
	if (m->balance.method != BALANCE_KEY) {
		buf_add_str(m->to, "\nbalance ");
		balance_format(&m->balance, m->to);
	}
	if (m->tag.len > 0) {
		buf_add_str(m->to, "\ntag ");
		buf_add(m->to, m->tag);
	}
	buf_add_char(m->to, '\n');
	buf_add(m->to, buf_span(&m->nodes));
	m->error = buf_error(&m->nodes);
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
	buf_add_str(&m->nodes, "node ");
	buf_add(&m->nodes, address);
}
