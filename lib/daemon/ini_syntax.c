/*
 * libinih silently splits long lines, truncates section names, ends a line at a NUL byte, ignores
 * text after a section header, and accepts "key: value". It reads its input through next_line,
 * which rejects all of these first. next_line also reports section headers, because libinih does
 * not report a section without keys, and hides them from libinih, which limits their length.
 */
#include "daemon/ini_syntax.h"

#include <errno.h>
#include <ini.h>
#include <string.h>

#include "base/assert.h"

#include "base/banned.h"

struct parser {
	struct span rest;
	size_t line;
	char section[INI_SYNTAX_SECTION_BYTES + 1];
	ini_entry_fn *on_entry;
	void *arg;
	int error;
	struct err *err;
};

static int check_characters(struct span line, struct err *err)
{
	for (size_t i = 0; i < line.len; i++) {
		unsigned char c = (unsigned char)line.data[i];

		if ((c < 0x20 && c != '\t') || c == 0x7f)
			return err_set(err, -EINVAL,
				       "the line contains the control character 0x%02x", c);
	}
	return 0;
}

static int report_header(struct parser *p, struct span line)
{
	size_t end = line.len - 1;
	bool has_inner_bracket = span_find(span_from(line, 1), '[') + 1 < span_find(line, ']');

	if (line.data[end] != ']' || end == 1 || (span_find(line, ']') < end && !has_inner_bracket))
		return err_set(p->err, -EINVAL, "expected [SECTION] on a line of its own");
	if (end - 1 > INI_SYNTAX_SECTION_BYTES)
		return err_set(p->err, -EINVAL, "the section name is longer than %d bytes",
			       INI_SYNTAX_SECTION_BYTES);
	memcpy(p->section, line.data + 1, end - 1);
	p->section[end - 1] = '\0';
	return p->on_entry(p->arg, &(struct ini_entry){ .line = p->line, .section = p->section },
			   p->err);
}

/* Check a line without surrounding white space. */
static int check_line(struct parser *p, struct span line)
{
	size_t equals = span_find(line, '=');
	int r = check_characters(line, p->err);

	if (r < 0 || line.len == 0 || line.data[0] == '#' || line.data[0] == ';')
		return r;
	if (line.data[0] == '[')
		return report_header(p, line);
	if (equals == 0 || equals == line.len || span_find(line, ':') < equals)
		return err_set(p->err, -EINVAL, "expected KEY = VALUE, [SECTION] or a comment");
	if (span_ends(line, SPAN_LITERAL(" \\")))
		return err_set(p->err, -EINVAL, "a value cannot continue on the next line");
	return 0;
}

/* Supply the next line to libinih, like fgets. Return NULL at the end and after an error. */
static char *next_line(char *to, int size, void *arg)
{
	struct parser *p = arg;
	struct span line;

	if (p->error < 0 || !span_cut(&p->rest, '\n', &line))
		return NULL;
	p->line++;
	if (line.len > INI_SYNTAX_LINE_BYTES) {
		p->error = err_set(p->err, -EINVAL, "the line is longer than %d bytes",
				   INI_SYNTAX_LINE_BYTES);
		return NULL;
	}
	line = span_trim(line);
	p->error = check_line(p, line);
	if (p->error < 0)
		return NULL;
	if (span_starts(line, SPAN_LITERAL("[")))
		line.len = 0;
	assert(line.len + 2 <= (size_t)size);
	memcpy(to, line.data, line.len);
	memcpy(to + line.len, "\n", 2);
	return to;
}

static int on_assignment(void *arg, const char *section, const char *key, const char *value)
{
	struct parser *p = arg;
	struct ini_entry entry = {
		.line = p->line, .section = p->section, .key = key, .value = value
	};

	(void)section; /* always empty */
	p->error = p->on_entry(p->arg, &entry, p->err);
	return p->error == 0;
}

/* Debian's libinih has variables for what are compile-time options upstream. */
static void configure_library(void)
{
	ini_allow_multiline = false;
	ini_allow_inline_comments = false;
	ini_allow_bom = false;
	ini_use_stack = false;
	ini_allow_realloc = false;
	ini_max_line = ini_initial_alloc = INI_SYNTAX_LINE_BYTES + 3;
}

int ini_syntax_parse(const struct ini_source *source, ini_entry_fn *on_entry, void *arg,
		     struct err *err)
{
	const struct span byte_order_mark = SPAN_LITERAL("\xef\xbb\xbf");
	struct parser p = { .rest = source->text, .on_entry = on_entry, .arg = arg, .err = err };
	int result;

	if (span_starts(p.rest, byte_order_mark))
		p.rest = span_from(p.rest, byte_order_mark.len);
	configure_library();
	result = ini_parse_stream(next_line, &p, on_assignment, &p);
	if (p.error < 0)
		return err_wrap(err, p.error, "%s:%zu", source->path, p.line);
	if (result < 0)
		return err_wrap(err, err_set_errno(err, -ENOMEM), "%s", source->path);
	assert(result == 0); /* check_line is stricter than libinih */
	return 0;
}
