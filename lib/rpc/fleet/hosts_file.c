/*
 * Only the syntax of the file is checked here. The caller decides whether a name can be resolved.
 */
#include "rpc/fleet/hosts_file.h"

#include <errno.h>
#include <inttypes.h>

#include "base/printable.h"
#include "base/utf8.h"

#include "base/banned.h"

static bool is_printable(struct span name)
{
	char copy[HOSTS_FILE_NAME_BYTES_MAX + 4];
	struct span rest = name;
	size_t size = printable_copy(copy, sizeof(copy), &rest, false);

	return span_equal(span_of(copy, size), name);
}

static int parse_line(struct map *names, struct span line, uint64_t number, struct err *err)
{
	struct span name, next;
	const uint64_t *first;

	if (!span_word(&line, &name) || name.data[0] == '#')
		return 0;
	if (span_word(&line, &next) && next.data[0] != '#')
		return err_set(err, -EBADMSG, "more than one word; hint: write one host per line");
	if (name.len > HOSTS_FILE_NAME_BYTES_MAX)
		return err_set(err, -EBADMSG, "the name is longer than %d bytes",
			       HOSTS_FILE_NAME_BYTES_MAX);
	if (!is_printable(name) || utf8_skip_bom(name).len < name.len)
		return err_set(err, -EBADMSG, "the name contains an unprintable character");
	first = map_find(names, name);
	if (first != NULL)
		return err_set(err, -EBADMSG, "%.*s is already listed on line %" PRIu64,
			       (int)name.len, name.data, *first);
	if (names->count == HOSTS_FILE_HOSTS_MAX)
		return err_set(err, -EBADMSG, "more than %d hosts", HOSTS_FILE_HOSTS_MAX);
	(void)map_add(names, name, number); /* the name is not present */
	return 0;
}

/* If line has the form "NAME # unknown", set *name and return true. */
static bool is_marked(struct span line, struct span *name)
{
	struct span hash, state;

	return span_word(&line, name) && name->data[0] != '#' && span_word(&line, &hash) &&
	       span_equal(hash, SPAN_LITERAL("#")) && span_word(&line, &state) &&
	       (span_equal(state, SPAN_LITERAL("unknown:")) ||
		(span_equal(state, SPAN_LITERAL("unknown")) && !span_word(&line, &state)));
}

static int parse_marked_line(struct map *names, struct map *marks, struct span line,
			     uint64_t number, struct err *err)
{
	bool is_comment = span_starts(line, SPAN_LITERAL("# "));
	struct span name, entry = span_from(line, is_comment ? 2 : 0);
	int r;

	if (!is_marked(entry, &name))
		return parse_line(names, line, number, err);
	r = parse_line(names, entry, number, err);
	if (r == 0) /* so the name is new */
		(void)map_add(marks, name,
			      is_comment ? HOSTS_FILE_UNKNOWN_DISABLED : HOSTS_FILE_UNKNOWN);
	return r;
}

int hosts_file_parse(struct map *names, struct map *marks, struct span text, const char *path,
		     struct err *err)
{
	struct span rest = utf8_skip_bom(text), line;

	for (uint64_t number = 1; span_cut(&rest, '\n', &line); number++) {
		int r = parse_marked_line(names, marks, line, number, err);

		if (r < 0)
			return err_wrap(err, r, "%s:%" PRIu64, path, number);
	}
	return names->count > 0 ? 0 : err_set(err, -EBADMSG, "%s: no hosts are listed", path);
}
