/*
 * Splits each line into words, and validates the words as a change.
 */
#include "core/txn/file_changes.h"

#include <errno.h>
#include <string.h>

#include "base/banned.h"

enum {
	WORDS_MAX = 4,
	SHOWN_BYTES = 60 /* how much of an invalid line is quoted in the error */
};

static bool is_blank(char c)
{
	return c == ' ' || c == '\t';
}

/* Consume the next word and return it unescaped, or return NULL at the end of the line. */
static const char *next_word(struct span *line, struct arena *arena)
{
	char *word, *end;
	size_t i = 0;

	while (i < line->len && is_blank(line->data[i]))
		i++;
	if (i == line->len)
		return NULL;
	word = end = arena_alloc(arena, line->len - i + 1, 1);
	for (; i < line->len && !is_blank(line->data[i]); i++) {
		char c = line->data[i];

		if (c == '\\' && i + 1 < line->len) {
			c = line->data[++i];
			c = c == 'n' ? '\n' : c == 't' ? '\t' : c;
		}
		*end++ = c;
	}
	*end = '\0';
	*line = span_from(*line, i);
	return word;
}

/* Return whether name is a relative path to an entry inside the directory. */
static bool is_inside(const char *name)
{
	struct span rest = span_str(name), part = { 0 };

	if (rest.len == 0 || name[0] == '/' || name[rest.len - 1] == '/')
		return false;
	while (span_cut(&rest, '/', &part))
		if (span_equal(part, SPAN_LITERAL("..")))
			return false;
	return !span_equal(part, SPAN_LITERAL("."));
}

/* Names that begin with ".tpc" are reserved for lists, locks and staged files. */
static bool is_reserved(const char *name)
{
	struct span rest = span_str(name), part;

	while (span_cut(&rest, '/', &part))
		if (span_starts(part, SPAN_LITERAL(".tpc")))
			return true;
	return false;
}

/* Parse one change. Return NULL on success, or an error message. */
static const char *read_line(struct span line, struct arena *arena, struct file_change *out)
{
	static const struct {
		const char *verb;
		enum file_change_kind kind;
		size_t words;
	} verbs[] = { { "put", FILE_PUT, 3 },
		      { "delete", FILE_DELETE, 2 },
		      { "link", FILE_LINK, 3 } };
	const char *words[WORDS_MAX] = { NULL };
	size_t count = 0;

	while (count < WORDS_MAX && (words[count] = next_word(&line, arena)) != NULL)
		count++;
	for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++) {
		if (strcmp(words[0], verbs[i].verb) != 0)
			continue;
		if (count != verbs[i].words)
			return "expected put NAME SOURCE, delete NAME or link NAME TARGET; "
			       "write a space in a name as \"\\ \"";
		if (!is_inside(words[1]))
			return "the name must be a relative path inside the directory";
		if (is_reserved(words[1]))
			return "names that begin with .tpc are reserved";
		*out = (struct file_change){ .kind = verbs[i].kind,
					     .name = words[1],
					     .source = words[2] };
		return NULL;
	}
	return "expected put, delete or link";
}

int file_changes_read(struct file_changes *out, struct span text, struct arena *arena,
		      struct err *err)
{
	struct span rest = text, line;
	size_t lines = 0, count = 0;

	for (size_t i = 0; i < text.len; i++)
		lines += text.data[i] == '\n';
	out->items = arena_alloc(arena, lines < FILE_CHANGES_MAX ? lines + 1 : FILE_CHANGES_MAX,
				 sizeof(out->items[0]));
	while (rest.len > 0 && span_cut(&rest, '\n', &line)) {
		const char *fault;

		if (span_trim(line).len == 0 || span_trim(line).data[0] == '#')
			continue;
		if (count == FILE_CHANGES_MAX)
			return err_set(err, -EBADMSG, "too many changes (at most %d)",
				       FILE_CHANGES_MAX);
		fault = read_line(line, arena, &out->items[count]);
		if (fault != NULL)
			return err_set(err, -EBADMSG, "%.*s: %s",
				       (int)(line.len < SHOWN_BYTES ? line.len : SHOWN_BYTES),
				       line.data, fault);
		count++;
	}
	out->count = count;
	return 0;
}

/*
 * Return the line from its SOURCE onward if it is a put with a relative source, or else an empty
 * span.
 */
static struct span relative_source(struct span line, struct arena *arena)
{
	struct file_change change;

	if (span_trim(line).len == 0 || read_line(line, arena, &change) != NULL ||
	    change.kind != FILE_PUT || change.source[0] == '/')
		return span_from(line, line.len);
	(void)next_word(&line, arena); /* put */
	(void)next_word(&line, arena); /* NAME */
	while (is_blank(line.data[0]))
		line = span_from(line, 1);
	return line;
}

static void add_escaped(struct buf *out, struct span word)
{
	for (size_t i = 0; i < word.len; i++) {
		char c = word.data[i];

		if (is_blank(c) || c == '\\' || c == '\n')
			buf_add_char(out, '\\');
		buf_add_char(out, c == '\n' ? 'n' : c);
	}
}

int file_changes_make_absolute(struct span text, struct span directory, struct buf *out)
{
	struct arena arena = ARENA_INIT;
	bool has_relative = false;
	struct span line;

	while (text.len > 0 && span_cut(&text, '\n', &line)) {
		struct span source = relative_source(line, &arena);

		buf_add(out, span_of(line.data, line.len - source.len));
		if (source.len > 0) {
			has_relative = true;
			add_escaped(out, directory);
			buf_add_char(out, '/');
			buf_add(out, source);
		}
		buf_add_char(out, '\n');
	}
	arena_release(&arena);
	return has_relative && directory.len == 0 ? -EINVAL : buf_error(out);
}
