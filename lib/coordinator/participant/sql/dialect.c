/*
 * Expands templates into SQL. Branch IDs contain no quotes or backslashes, so they need no
 * escaping.
 */
#include "coordinator/participant/sql/dialect.h"

#include <errno.h>
#include <string.h>

#include "codec/hash/xxh.h"
#include "codec/hex.h"

#include "base/banned.h"

enum {
	HASH_DIGITS = 16
};

/*
 * This guard precedes work that would end the transaction only if standard_conforming_strings is
 * off. The server parses a message as a whole, so a SET within the same work has no effect on that.
 */
static const char refuse_escapes[] =
	"DO $$BEGIN IF current_setting('standard_conforming_strings') = 'off' THEN RAISE "
	"'the work would end the transaction, since standard_conforming_strings is off'; "
	"END IF; END$$";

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

/* Write the session tag. If the ID is too long, its end is replaced with a hash. */
static void write_tag(struct span id, struct buf *out)
{
	char tag[DIALECT_TAG_BYTES];
	uint64_t hash;

	if (id.len > sizeof(tag)) {
		hash = xxh3(id, 0);
		memcpy(tag, id.data, sizeof(tag) - HASH_DIGITS);
		hex_encode(span_of(&hash, sizeof(hash)), tag + sizeof(tag) - HASH_DIGITS);
		id = span_of(tag, sizeof(tag));
	}
	write_quoted(id, out);
}

void dialect_write(const struct dialect *d, const char *template,
		   const struct dialect_values *values, struct buf *out)
{
	for (; *template != '\0'; template ++) {
		if (*template == '%')
			write_name(d, span_str(values->id), out);
		else if (*template == '#')
			write_tag(span_str(values->id), out);
		else if (*template == '$')
			buf_add_str(out, values->changes);
		else
			buf_add_char(out, *template);
	}
}

static void write_statements(struct span text, struct buf *out)
{
	buf_add_str(out, out->size > 0 ? ";" : "");
	buf_add(out, text);
}

/*
 * Omit empty statements, which MariaDB rejects. The end of a string that contains a backslash
 * depends on sql_mode, so the text is copied unchanged from that statement on.
 */
static void write_mariadb(struct span work, struct buf *out)
{
	const char *end = work.data + work.len;
	struct span statement;

	while (sql_text_next_statement(&work, SQL_TEXT_MARIADB, &statement)) {
		if (span_find(statement, '\\') < statement.len) {
			write_statements(span_of(statement.data, (size_t)(end - statement.data)),
					 out);
			return;
		}
		write_statements(statement, out);
	}
}

/* Return the first statement that would end the transaction, or an empty span. */
static struct span find_ending(struct span work, enum sql_text_kind kind)
{
	struct span statement;

	while (sql_text_next_statement(&work, kind, &statement))
		if (sql_text_ends_transaction(statement))
			return span_trim(statement);
	return SPAN_LITERAL("");
}

static int write_postgres(struct span work, struct buf *out, struct err *err)
{
	struct span ending = find_ending(work, SQL_TEXT_POSTGRES);

	if (ending.len > 0)
		return err_set(err, -EINVAL, "transaction control statements are not allowed: %.*s",
			       (int)ending.len, ending.data);
	if (span_find(work, '\\') < work.len &&
	    find_ending(work, SQL_TEXT_POSTGRES_ESCAPES).len > 0)
		write_statements(span_str(refuse_escapes), out);
	write_statements(work, out);
	return 0;
}

int dialect_write_work(const struct dialect *d, struct span work, struct buf *out, struct err *err)
{
	if (d->kind == SQL_TEXT_MARIADB)
		write_mariadb(work, out);
	else if (write_postgres(work, out, err) < 0)
		return -EINVAL;
	if (out->size == 0 && d->kind == SQL_TEXT_MARIADB)
		buf_add_str(out, "DO 0"); /* MariaDB rejects an empty query */
	buf_add_char(out, '\n'); /* terminates a trailing comment */
	return buf_error(out) < 0 ? err_set(err, -EMSGSIZE, "the work is too long") : 0;
}
