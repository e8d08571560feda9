/*
 * Expands the SQL templates for two-phase commit on a database server, by filling in values such as
 * the branch ID, under which the server knows its part of the transaction.
 *
 * Branch IDs contain no quotes or backslashes, so they need no escaping.
 */
#include "bin/tpc-coord/participant/sql/dialect.h"

#include <stdio.h>
#include <string.h>

#include "codec/hash/xxh.h"
#include "core/txn/branch_id.h"

#include "base/banned.h"

static void write_quoted(struct span text, struct buf *out)
{
	buf_add_char(out, '\'');
	buf_add(out, text);
	buf_add_char(out, '\'');
}

static void write_name(const struct dialect *d, struct span id, struct buf *out)
{
	struct span first = id;

	if (d->part_bytes > 0 && id.len > d->part_bytes)
		first.len = d->part_bytes;
	write_quoted(first, out);
	if (first.len < id.len) {
		buf_add_char(out, ',');
		write_quoted(span_from(id, first.len), out);
	}
}

void dialect_tag(const char *id, char tag[static DIALECT_TAG_BYTES + 1])
{
	char shortened[BRANCH_ID_BYTES + 1];
	struct branch_id branch;

	if (strlen(id) > DIALECT_TAG_BYTES && branch_id_read(span_str(id), &branch)) {
		branch.coordinator = xxh3(span_str(id), 0);
		branch.epoch = branch.begun_s = branch.expires_s = 0;
		branch_id_write(&branch, shortened);
		id = shortened;
	}
	(void)snprintf(tag, DIALECT_TAG_BYTES + 1, "%.*s", DIALECT_TAG_BYTES, id);
}

static void write_tag(const char *id, struct buf *out)
{
	char tag[DIALECT_TAG_BYTES + 1];

	dialect_tag(id, tag);
	write_quoted(span_str(tag), out);
}

void dialect_write(const struct dialect *d, const char *template,
		   const struct dialect_values *values, struct buf *out)
{
	for (; *template != '\0'; template ++) {
		if (*template == '%')
			write_name(d, span_str(values->id), out);
		else if (*template == '#')
			write_tag(values->id, out);
		else if (*template == '$')
			buf_add_str(out, values->changes);
		else
			buf_add_char(out, *template);
	}
}
