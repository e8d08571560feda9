/*
 * Splits the text of a configuration file into section headers and assignments.
 *
 * The syntax is strict, because a misread line could change a command. Long lines, control
 * characters, text after a section header and "key: value" are all errors.
 */
#include "codec/ini_syntax.h"

#include <errno.h>
#include <string.h>

#include "base/invisible.h"
#include "base/mem.h"
#include "base/text.h"

#include "base/banned.h"

struct parser {
	size_t line;
	char section[INI_SYNTAX_SECTION_BYTES + 1];
	size_t disabled_header_line; /* of a commented-out header within this section, or 0 */
	bool has_disabled_body; /* another comment has followed that header */
	ini_entry_fn *on_entry;
	void *arg;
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

/* Check a line that starts with "[", and pass its section name to on_entry. */
static int report_header(struct parser *p, struct span line)
{
	size_t end = line.len - 1;
	/* An earlier "]" is allowed only in a pattern with its own "[", as in [job db[12]]. */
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

/* Return whether a comment has the form #[TYPE] or #[TYPE NAME]. */
static bool is_disabled_header(struct span line)
{
	struct span word;
	size_t count = 0;

	while (line.len > 0 && strchr("#; \t", line.data[0]) != NULL)
		line = span_from(line, 1);
	if (line.len < 3 || line.data[0] != '[' || line.data[1] < 'a' || line.data[1] > 'z')
		return false;
	/* The first or second word must end with "]", and only a comment may follow it. */
	while (span_word(&line, &word) && count++ < 2)
		if (span_ends(word, SPAN_LITERAL("]")))
			return span_trim(line).len == 0 || span_trim(line).data[0] == '#';
	return false;
}

/*
 * Refuse a key that follows a commented-out (disabled) header, such as "#[job a]", because the key
 * would silently join the previous section. This is called for every line, and tracks:
 *
 * - p->disabled_header_line: the line of the disabled header that is in effect, or 0;
 * - p->has_disabled_body: whether other comments, such as its keys, have followed that header.
 */
static int check_disabled_header(struct parser *p, struct span line)
{
	if (line.len == 0) {
		/* An empty line ends a section that was commented out together with its keys. */
		if (p->has_disabled_body)
			p->disabled_header_line = 0;
	} else if (line.data[0] == '[') {
		p->disabled_header_line = 0; /* a real header starts a new section */
	} else if (line.data[0] == '#' || line.data[0] == ';') {
		/*
		 * A comment. If it is a disabled header, remember its line, unless no section has
		 * begun yet (p->section is empty).
		 */
		p->has_disabled_body = !is_disabled_header(line);
		if (!p->has_disabled_body && p->section[0] != '\0')
			p->disabled_header_line = p->line;
	} else if (p->disabled_header_line != 0) {
		/* Any other line is a key. */
		return err_set_hinted(
			p->err, -EINVAL,
			ERR_TEXT("the header on line %zu is commented out, so this key "
				 "would apply to [%s]",
				 p->disabled_header_line, p->section),
			"comment out the keys too, or delete that header");
	}
	return 0;
}

static int report_assignment(const struct parser *p, struct span key, struct span value)
{
	char *key_text = mem_copy(key.data, key.len);
	char *value_text = mem_copy(value.data, value.len);
	struct ini_entry entry = {
		.line = p->line, .section = p->section, .key = key_text, .value = value_text
	};
	int r = p->on_entry(p->arg, &entry, p->err);

	mem_free(key_text);
	mem_free(value_text);
	return r;
}

/* Refuse an invisible character in a header or before a value, where it is never intended. */
static int check_visible(struct span line, struct err *err)
{
	const size_t size = line.data[0] == '[' ? line.len : span_find(line, '=');
	const char *name = invisible_find(span_of(line.data, size));

	if (name == NULL)
		name = invisible_name(span_trim(span_from(line, size + 1)));
	if (name == NULL)
		return 0;
	return err_set_hinted(err, -EINVAL, ERR_TEXT("the line contains %s", name),
			      "type the line again instead of pasting it");
}

/* Parse a line without surrounding white space. */
static int parse_line(struct parser *p, struct span line)
{
	size_t equals = span_find(line, '=');
	int r = check_characters(line, p->err);

	if (r == 0)
		r = check_disabled_header(p, line);
	if (r < 0)
		return r;
	if (line.len == 0 || line.data[0] == '#' || line.data[0] == ';')
		return r; /* an empty line or a comment */
	if (check_visible(line, p->err) < 0)
		return -EINVAL;
	if (line.data[0] == '[')
		return report_header(p, line);
	/* Refuse a line without a key, one without "=", and the form "key: value". */
	if (equals == 0 || equals == line.len || span_find(line, ':') < equals)
		return err_set(p->err, -EINVAL, "expected KEY = VALUE, [SECTION] or a comment");
	if (span_ends(line, SPAN_LITERAL(" \\")))
		return err_set(p->err, -EINVAL, "a value cannot continue on the next line");
	return report_assignment(p, span_trim(span_of(line.data, equals)),
				 span_trim(span_from(line, equals + 1)));
}

static int parse_lines(struct parser *p, struct span text)
{
	struct text_lines lines = text_lines_of(text);
	struct span line;
	int r = 0;

	while (r >= 0 && text_lines_next(&lines, &line)) {
		p->line = (size_t)lines.number;
		if (line.len > INI_SYNTAX_LINE_BYTES)
			r = err_set(p->err, -EINVAL, "the line is longer than %d bytes",
				    INI_SYNTAX_LINE_BYTES);
		else
			r = parse_line(p, span_trim(line));
	}
	return r;
}

int ini_syntax_parse(const struct ini_source *source, ini_entry_fn *on_entry, void *arg,
		     struct err *err)
{
	struct parser p = { .line = 1, .on_entry = on_entry, .arg = arg, .err = err };
	struct buf text = BUF_INIT(2 * source->text.len); /* UTF-16 grows by at most half */
	bool is_text;
	int r;

	buf_add(&text, source->text);
	is_text = text_decode(&text, err) == 0;
	r = is_text ? parse_lines(&p, buf_span(&text)) : -EINVAL;
	buf_release(&text);
	if (r >= 0)
		return 0;
	if (!is_text)
		return source->path == NULL ? r : err_wrap(err, r, "%s", source->path);
	if (source->path == NULL)
		return err_wrap(err, r, "line %zu", p.line);
	return err_wrap(err, r, "%s:%zu", source->path, p.line);
}

bool ini_syntax_is_quoted(struct span text)
{
	return text.len >= 2 && (text.data[0] == '"' || text.data[0] == '\'') &&
	       text.data[text.len - 1] == text.data[0];
}

/*
 * Return the first of the comment characters in `marks` that begins an unquoted word of value, or
 * NUL. Quotes and backslashes are interpreted as in the shell.
 */
static char find_comment(const char *value, const char *marks)
{
	bool is_word_start = true;

	for (const char *at = value; *at != '\0'; at++) {
		const char *end = at + 1;
		char c = *at;

		if (is_word_start && strchr(marks, c) != NULL)
			return c;
		is_word_start = c == ' ' || c == '\t';
		if (c == '\\' && *end != '\0')
			at++; /* skip the escaped character */
		if (c != '"' && c != '\'')
			continue;
		/* c opens a quotation. Skip to its end, if it has one. */
		while (*end != '\0' && *end != c) {
			bool is_escape = c == '"' && end[0] == '\\' && end[1] != '\0';

			end += is_escape ? 2 : 1;
		}
		if (*end == c)
			at = end;
	}
	return '\0';
}

static int refuse_comment(const struct ini_entry *entry, char mark, struct err *err)
{
	return err_set_hinted(err, -EINVAL,
			      ERR_TEXT("%s: a word begins with \"%c\", but trailing comments are "
				       "not supported",
				       entry->key, mark),
			      "put the comment on a line of its own");
}

int ini_syntax_check_path(const struct ini_entry *entry, struct err *err)
{
	const char *slash = strrchr(entry->value, '/');
	const char *last = slash == NULL ? entry->value : slash + 1;
	const char *invisible = invisible_find(span_str(last));

	/* A comment may contain a slash, and a directory may be named "disk #1". */
	if (strstr(entry->value, " # ") != NULL || strstr(entry->value, "\t#") != NULL ||
	    strstr(last, " #") != NULL)
		return refuse_comment(entry, '#', err);
	if (strstr(entry->value, " ; ") != NULL)
		return refuse_comment(entry, ';', err);
	if (invisible != NULL)
		return err_set_hinted(err, -EINVAL,
				      ERR_TEXT("%s: the path contains %s", entry->key, invisible),
				      "type the line again instead of pasting it");
	return 0;
}

int ini_syntax_check_value(const struct ini_entry *entry, struct err *err)
{
	bool is_command = strcmp(entry->key, "command") == 0;
	/* A command is shell text, in which ";" and quotes are legitimate. */
	char mark = find_comment(entry->value, is_command ? "#" : "#;");
	/* In "env = NAME=VALUE", the quotes to look for are those around VALUE. */
	const char *equals = strcmp(entry->key, "env") == 0 ? strchr(entry->value, '=') : NULL;

	if (mark != '\0')
		return refuse_comment(entry, mark, err);
	if (!is_command &&
	    ini_syntax_is_quoted(span_str(equals == NULL ? entry->value : equals + 1)))
		return err_set_hinted(
			err, -EINVAL,
			ERR_TEXT("%s: the quotes would be part of the value", entry->key),
			"remove them");
	return 0;
}
