/*
 * Adds, removes and changes nodes in the text of a ring file. The text before and after a node's
 * line is copied unchanged. The caller validates the result with ring_spec_parse.
 */
#include "core/ring/edit.h"

#include <errno.h>

#include "base/text.h"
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

	line = text_line(line); /* as the parser does */
	return span_word(&line, &word) && span_equal(word, SPAN_LITERAL("node")) &&
	       span_word(&line, &address) && span_equal(address, node);
}

/*
 * Find the first line of text that defines node, and divide text into the part before that line,
 * the line itself and the rest. Return false if there is no such line.
 */
static bool find_node(struct span text, struct span node, struct cut *cut_out)
{
	struct span rest = text, line;

	while (span_cut(&rest, '\n', &line)) {
		size_t start = (size_t)(line.data - text.data);

		/* Like the parser, ignore the comment. */
		line = ring_spec_without_comment(line);
		/* Remove trailing whitespace, including CR, but keep the indentation. */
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

/*
 * Append a node's line to `to`, preserving its spacing, with the attribute key set to value. The
 * attribute is appended if the line lacks it, and removed if value is empty.
 */
static void add_line(struct buf *to, struct span line, struct span key, struct span value)
{
	struct span rest = line, word, name;
	const char *previous_end = line.data;
	bool is_value_written = value.len == 0; /* an empty value is never written */

	while (span_word(&rest, &word)) {
		struct span old_value = word;
		size_t spaces = (size_t)(word.data - previous_end);
		/* After the cut, old_value.data is NULL if the word has no "=". */
		bool is_key = span_cut(&old_value, '=', &name) && old_value.data != NULL &&
			      span_equal(name, key);

		/* Copy other words. Write key= once with its new value, and otherwise omit it. */
		if (!is_key) {
			buf_add(to, span_of(previous_end, spaces + word.len));
		} else if (!is_value_written) {
			buf_add(to, span_of(previous_end, spaces + key.len + 1));
			buf_add(to, value);
			is_value_written = true;
		}
		previous_end = word.data + word.len;
	}
	if (is_value_written)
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

void ring_edit_set_live(struct span text, const struct ring_spec *spec, const bool *is_live,
			struct buf *to)
{
	const bool has_repeats = spec->entries != nullptr;
	const struct ring_node *lines = has_repeats ? spec->entries : spec->nodes;
	const uint32_t count = has_repeats ? spec->entry_count : spec->node_count;
	struct cut cut;

	/* The lines are in file order, so each search continues after the previous line. */
	for (uint32_t i = 0; i < count && find_node(text, span_str(lines[i].address), &cut); i++) {
		const bool is_listed = is_live[has_repeats ? lines[i].node : i];

		buf_add(to, cut.before);
		if (is_listed && lines[i].state == RING_STATE_DOWN)
			add_line(to, cut.line, SPAN_LITERAL("state"), SPAN_LITERAL(""));
		else if (!is_listed && lines[i].state == RING_STATE_UP)
			add_line(to, cut.line, SPAN_LITERAL("state"), SPAN_LITERAL("down"));
		else
			buf_add(to, cut.line);
		text = cut.after;
	}
	buf_add(to, text);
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

	/* The nodes are in file order, so each search continues after the previous node's line. */
	for (uint32_t i = 0;
	     i < spec->node_count && find_node(text, span_str(spec->nodes[i].address), &cut); i++) {
		buf_add(to, cut.before);
		buf_add(to, cut.line);
		if (spec->slots != NULL) {
			buf_add_str(to, " slots=");
			ring_slots_put(spec, i, ',', to);
		} else {
			/* The implicit assignment gives node i exactly one token, tokens[i]. */
			buf_addf(to, " tokens=%lld", (long long)ring_token_at(spec->tokens[i].at));
		}
		text = cut.after;
	}
	buf_add(to, text);
}
