/*
 * Parses the list of hosts for rpc fleet.
 *
 * Only the syntax of the file is checked here. The caller decides whether a name can be resolved.
 */
#include "bin/rpc/fleet/hosts_file.h"

#include <errno.h>
#include <inttypes.h>

#include "base/invisible.h"
#include "base/printable.h"
#include "codec/host_list.h"
#include "bin/rpc/client/hosts_config.h"

#include "base/banned.h"

static bool is_printable(struct span name)
{
	char copy[HOSTS_FILE_NAME_BYTES_MAX + 4];
	struct span rest = name;
	size_t size = printable_copy(copy, sizeof(copy), &rest, false);

	return span_equal(span_of(copy, size), name);
}

struct hosts_line {
	struct map *names, *marks;
	uint64_t number, mark; /* mark is an enum hosts_file_mark, or 0 */
};

static int add_name(void *arg, struct span name, struct err *err)
{
	const struct hosts_line *l = arg;
	const uint64_t *first = map_find(l->names, name);

	if (first != NULL)
		return err_set(err, -EBADMSG, "%.*s is already listed on line %" PRIu64,
			       (int)name.len, name.data, *first);
	if (l->names->count == HOSTS_FILE_HOSTS_MAX)
		return err_set(err, -EBADMSG, "more than %d hosts", HOSTS_FILE_HOSTS_MAX);
	(void)map_add(l->names, name, l->number); /* the name is not present */
	if (l->mark != 0)
		(void)map_add(l->marks, name, l->mark);
	return 0;
}

/* Add the host or the range of hosts on one line, unless the line is empty or a comment. */
static int parse_line(struct hosts_line *l, struct span line, struct err *err)
{
	struct span name, next;

	if (!host_list_is_entry(line) || !span_word(&line, &name))
		return 0;
	if (span_word(&line, &next) && next.data[0] != '#')
		return err_set_hinted(err, -EBADMSG, "more than one word",
				      "write one host per line");
	if (name.len > HOSTS_FILE_NAME_BYTES_MAX)
		return err_set(err, -EBADMSG, "the name is longer than %d bytes",
			       HOSTS_FILE_NAME_BYTES_MAX);
	if (invisible_find(name) != NULL)
		return err_set(err, -EBADMSG, "the name contains %s", invisible_find(name));
	if (!is_printable(name))
		return err_set(err, -EBADMSG, "the name contains an unprintable character");
	return hosts_config_expand(name, add_name, l, err);
}

/* Return whether line has the form "NAME # unknown". */
static bool is_marked_unknown(struct span line)
{
	struct span name, hash, state;

	return host_list_is_entry(line) && span_word(&line, &name) && span_word(&line, &hash) &&
	       span_equal(hash, SPAN_LITERAL("#")) && span_word(&line, &state) &&
	       (span_equal(state, SPAN_LITERAL("unknown:")) ||
		(span_equal(state, SPAN_LITERAL("unknown")) && !span_word(&line, &state)));
}

int hosts_file_parse(struct map *names, struct map *marks, struct span text, const char *path,
		     struct err *err)
{
	struct host_list list = host_list_of(text);
	struct span line;

	while (host_list_next_line(&list, &line)) {
		struct hosts_line l = { .names = names, .marks = marks, .number = list.line };
		bool is_comment = span_starts(line, SPAN_LITERAL("# "));
		struct span entry = span_from(line, is_comment ? sizeof("# ") - 1 : 0);
		int r;

		/* A line that marks a host as unknown counts even if it is commented out. */
		if (is_marked_unknown(entry))
			l.mark = is_comment ? HOSTS_FILE_UNKNOWN_DISABLED : HOSTS_FILE_UNKNOWN;
		r = parse_line(&l, l.mark != 0 ? entry : line, err);
		if (r < 0)
			return err_wrap(err, r, "%s:%" PRIu64, path, list.line);
	}
	return names->count > 0 ? 0 : err_set(err, -EBADMSG, "%s: no hosts are listed", path);
}
