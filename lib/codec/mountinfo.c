/*
 * Parses the lines of /proc/PID/mountinfo.
 *
 *	ID PARENT MAJOR:MINOR ROOT POINT OPTIONS [TAG...] - TYPE SOURCE SUPERBLOCK-OPTIONS
 *
 * The source may be empty. A space, tab, newline or backslash in a field is written in octal.
 */
#include "codec/mountinfo.h"

#include <errno.h>

#include "base/num.h"

#include "base/banned.h"

/* Remove the next field from *rest. It is empty at the end of the text. */
static struct span next_field(struct span *rest, char separator)
{
	struct span field;

	return span_cut(rest, separator, &field) ? field : SPAN_LITERAL("");
}

int mountinfo_parse(struct span line, struct mountinfo *out)
{
	struct span id = next_field(&line, ' '), device, field;
	struct mountinfo m;

	(void)next_field(&line, ' '); /* the parent */
	device = next_field(&line, ' ');
	(void)next_field(&line, ' '); /* the root */
	m.point = next_field(&line, ' ');
	field = next_field(&line, ' '); /* its first option is "ro" or "rw" */
	m.is_mount_read_only = span_equal(next_field(&field, ','), SPAN_LITERAL("ro"));
	while (span_cut(&line, ' ', &field) && !span_equal(field, SPAN_LITERAL("-")))
		continue; /* skip the tags */
	field = next_field(&line, ' ');
	m.type = next_field(&field, '.'); /* a subtype may follow, as in "fuse.sshfs" */
	m.subtype = field;
	(void)next_field(&line, ' '); /* the source */
	/* The first option of the superblock is "ro" or "rw". */
	m.is_read_only = span_equal(next_field(&line, ','), SPAN_LITERAL("ro"));
	m.is_shut_down = false;
	while (line.len > 0 && span_equal(m.type, SPAN_LITERAL("ext4")))
		m.is_shut_down |= span_list_has("emergency_ro shutdown", next_field(&line, ','));
	if (m.point.len == 0 || m.type.len == 0)
		return -EINVAL; /* the line is incomplete */
	if (num_parse(id, 0, UINT64_MAX, &m.id) < 0 ||
	    num_parse(next_field(&device, ':'), 0, UINT32_MAX, &m.major) < 0 ||
	    num_parse(device, 0, UINT32_MAX, &m.minor) < 0)
		return -EINVAL;
	*out = m;
	return 0;
}

void mountinfo_add_path(const struct mountinfo *m, struct buf *path)
{
	for (size_t i = 0; i < m->point.len; i++) {
		const char *at = m->point.data + i;

		/* Decode an escape, which is a backslash and three octal digits. */
		if (at[0] == '\\' && m->point.len - i > 3) {
			buf_add_char(path,
				     (char)((at[1] & 3) << 6 | (at[2] & 7) << 3 | (at[3] & 7)));
			i += 3;
		} else {
			buf_add_char(path, at[0]);
		}
	}
}
