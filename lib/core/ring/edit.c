/*
 * Adds, removes and changes nodes in the text of a ring file. The text before and after a node's
 * line is copied unchanged. The caller validates the result with ring_spec_parse.
 */
#include "core/ring/edit.h"

#include <errno.h>

#include "core/ring/slots.h"
#include "core/ring/tokens.h"

#include "base/banned.h"

struct cut {
	/* Line excludes the comment and newline, which are in after. */
	struct span before, line, after;
};

static bool is_node_line(struct span line, struct span node)
{
	struct span word, address;

	return span_word(&line, &word) && span_equal(word, SPAN_LITERAL("node")) &&
	       span_word(&line, &address) && span_equal(address, node);
}

static bool find_node(struct span text, struct span node, struct cut *cut_out)
{
	struct span rest = text, line;

	while (span_cut(&rest, '\n', &line)) {
		size_t start = (size_t)(line.data - text.data);

		/* Like the parser, ignore the comment and trailing whitespace, including CR. */
		line = ring_spec_without_comment(line);
		while (line.len > 0 && span_trim(line).len < line.len &&
		       span_trim(span_from(line, line.len - 1)).len == 0)
			line.len--;
		if (!is_node_line(line, node))
			continue;
		*cut_out = (struct cut){ .before = span_of(text.data, start),
					 .line = line,
					 .after = span_from(text, start + line.len) };
		return true;
	}
	return false;
}

/* Copy a line, preserving its spacing, and replace, remove or append the attribute key. */
static void add_line(struct buf *to, struct span line, struct span key, struct span value)
{
	struct span rest = line, word, name;
	const char *done = line.data;
	bool is_set = value.len == 0;

	while (span_word(&rest, &word)) {
		struct span other = word;
		size_t spaces = (size_t)(word.data - done);
		bool is_key =
			span_cut(&other, '=', &name) && other.data != NULL && span_equal(name, key);

		if (!is_key) {
			buf_add(to, span_of(done, spaces + word.len));
		} else if (!is_set) {
			buf_add(to, span_of(done, spaces + key.len + 1));
			buf_add(to, value);
			is_set = true;
		}
		done = word.data + word.len;
	}
	if (is_set)
		return;
	buf_add_char(to, ' ');
	buf_add(to, key);
	buf_add_char(to, '=');
	buf_add(to, value);
}

int ring_edit_set(struct span text, struct span node, struct span key, struct span value,
		  struct buf *to)
{
	struct cut cut;
	int r = -ENOENT;

	for (; find_node(text, node, &cut); text = cut.after, r = 0) {
		buf_add(to, cut.before);
		add_line(to, cut.line, key, value);
	}
	if (r == 0)
		buf_add(to, text);
	return r;
}

int ring_edit_remove(struct span text, struct span node, struct buf *to)
{
	struct cut cut;
	int r = -ENOENT;

	for (; find_node(text, node, &cut); r = 0) {
		buf_add(to, cut.before);
		text = span_from(cut.after, span_find(cut.after, '\n') + 1);
	}
	if (r == 0)
		buf_add(to, text);
	return r;
}

uint32_t ring_edit_count(struct span text, struct span node)
{
	uint32_t count = 0;

	for (struct cut cut; find_node(text, node, &cut); text = cut.after)
		count++;
	return count;
}

void ring_edit_add(struct span text, struct span node, struct span facts, struct buf *to)
{
	buf_add(to, text);
	if (text.len > 0 && text.data[text.len - 1] != '\n')
		buf_add_char(to, '\n');
	buf_add_str(to, "node ");
	buf_add(to, node);
	if (facts.len > 0)
		buf_add_char(to, ' ');
	buf_add(to, facts);
	buf_add_char(to, '\n');
}

void ring_edit_write_shares(struct span text, const struct ring_spec *spec, struct buf *to)
{
	struct cut cut;

	for (uint32_t i = 0;
	     i < spec->node_count && find_node(text, span_str(spec->nodes[i].address), &cut); i++) {
		buf_add(to, cut.before);
		buf_add(to, cut.line);
		if (spec->slots != NULL) {
			buf_add_str(to, " slots=");
			ring_slots_put(spec, i, ',', to);
		} else {
			buf_addf(to, " tokens=%lld", (long long)ring_token_at(spec->tokens[i].at));
		}
		text = cut.after;
	}
	buf_add(to, text);
}
