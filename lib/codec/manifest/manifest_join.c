/*
 * Converts the multi-line checksum entries of `gpg --print-md` and of Windows' CertUtil into single
 * lines that the manifest parser can read.
 *
 * gpg wraps a long digest over several lines and does not name the algorithm, so the first half of
 * a SHA-512 looks like a complete SHA-256. An entry therefore ends only at the next line that does
 * not consist of hexadecimal digits. The manifest parser then checks that the collected digits form
 * a valid digest.
 */
#include "codec/manifest/manifest_join.h"

#include <string.h>

#include "base/limit.h"
#include "base/utf8.h"
#include "codec/hex.h"
#include "codec/manifest/manifest_digest.h"

#include "base/banned.h"

#define CERTUTIL_INFIX " hash of "
#define CERTUTIL_END "CertUtil: -hashfile command completed successfully."

enum {
	FIRST_GROUPS_MIN = 4 /* gpg starts a new line if fewer fit; an SFV line has one */
};

void manifest_join_init(struct manifest_join *j, manifest_join_fn *fn, void *context)
{
	*j = (struct manifest_join){ .fn = fn, .context = context };
	buf_init(&j->heading, SIZE_MAX); /* both are bounded by the length of a line */
	buf_init(&j->digits, SIZE_MAX);
}

void manifest_join_release(struct manifest_join *j)
{
	buf_release(&j->heading);
	buf_release(&j->digits);
}

/* Return the number of words if all are hexadecimal and equally long, and otherwise 0. */
static size_t count_groups(struct span text)
{
	uint8_t bytes[LIMIT_DIGEST_BYTES];
	size_t count = 0, width = 0;

	for (struct span word; span_word(&text, &word); count++) {
		if (word.len > 2 * sizeof(bytes) || hex_decode(word, bytes) < 0 ||
		    (count > 0 && (word.len != width || width > 8)))
			return 0;
		width = word.len;
	}
	return count;
}

static void add_groups(struct manifest_join *j, struct span text)
{
	for (struct span word; span_word(&text, &word); j->group_count++)
		buf_add(&j->digits, word);
}

/* Make a line, which is not empty, the pending entry if it starts one. Return whether it does. */
static bool start_entry(struct manifest_join *j, struct span line, uint64_t number)
{
	const char *colon = memrchr(line.data, ':', line.len);
	const size_t end = colon == NULL ? 0 : (size_t)(colon - line.data) + 1;
	const struct span groups = span_trim(span_from(line, end));
	struct span rest = line, first;
	struct manifest_entry entry;

	if (groups.len > 0 && count_groups(groups) < FIRST_GROUPS_MIN)
		return false;
	if (colon != NULL && groups.len > 0 && span_word(&rest, &first) && first.len >= 8 &&
	    manifest_digest_parse(span_from(first, first.data[0] == '\\'), &entry))
		return false; /* the groups are part of a file name */
	buf_reset(&j->heading);
	buf_reset(&j->digits);
	buf_add(&j->heading, groups.len == 0 ? line : span_of(line.data, end));
	j->group_count = 0;
	j->number = number;
	add_groups(j, groups);
	return true;
}

/* Format the pending entry as a tagged line for CertUtil, and as an untagged line for gpg. */
static void format_entry(const struct manifest_join *j, struct buf *record)
{
	struct span name = buf_span(&j->heading), tag;

	while (name.len > 0 && name.data[--name.len] != ':')
		continue;
	tag = span_of(name.data, span_find(name, ' '));
	if (!span_starts(span_from(name, tag.len), SPAN_LITERAL(CERTUTIL_INFIX))) {
		buf_addf(record, "%s%s", j->digits.data, name.len > 0 ? "  " : "");
		buf_add(record, name);
		return;
	}
	name = span_from(name, tag.len + strlen(CERTUTIL_INFIX));
	/* The versions that separate the bytes write "hash of file NAME". */
	if (j->group_count > 1 && span_starts(name, SPAN_LITERAL("file ")))
		name = span_from(name, strlen("file "));
	buf_add(record, tag);
	buf_add(record, SPAN_LITERAL(" ("));
	buf_add(record, name);
	buf_addf(record, ") = %s", j->digits.data);
}

bool manifest_join_flush(struct manifest_join *j)
{
	struct buf record = BUF_INIT(SIZE_MAX);
	const uint64_t number = j->number;
	bool continues;

	if (number == 0)
		return true;
	j->number = 0;
	if (j->group_count == 0) /* the line only happens to end with a colon */
		return j->fn(j->context, buf_span(&j->heading), number);
	format_entry(j, &record);
	continues = j->fn(j->context, buf_span(&record), number);
	buf_release(&record);
	return continues;
}

bool manifest_join_add(struct manifest_join *j, struct span record, uint64_t number)
{
	struct span line = number == 1 ? utf8_skip_bom(record) : record;

	if (j->is_other_format)
		return j->fn(j->context, record, number);
	while (span_ends(line, SPAN_LITERAL("\r")))
		line.len--;
	if (j->number != 0 && j->digits.size < 2 * LIMIT_DIGEST_BYTES && count_groups(line) > 0) {
		add_groups(j, line);
		return true;
	}
	if (!manifest_join_flush(j))
		return false;
	if (span_equal(line, SPAN_LITERAL(CERTUTIL_END)))
		return true;
	if (line.len > 0 && line.data[0] != '#' && line.data[0] != ';') {
		if (start_entry(j, line, number))
			return true;
		j->is_other_format = true;
	}
	return j->fn(j->context, record, number);
}
