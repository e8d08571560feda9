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

#include "base/utf8.h"
#include "codec/hex.h"
#include "codec/manifest/manifest_digest.h"

#include "base/banned.h"

#define CERTUTIL_INFIX " hash of "
#define CERTUTIL_END "CertUtil: -hashfile command completed successfully."

enum {
	FIRST_GROUPS_MIN = 4, /* gpg starts a new line if fewer fit; an SFV line has one */
	DIGEST_CHARS_MIN = 8 /* a shorter word is not taken for a digest */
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

/*
 * Return the number of words if they can be the groups of a digest, and otherwise 0. That requires
 * one hexadecimal word, or several that have the same length of at most eight digits.
 */
static size_t count_groups(struct span text)
{
	uint8_t bytes[LIMIT_DIGEST_BYTES];
	size_t count = 0, width = 0;

	for (struct span word; span_word(&text, &word); count++) {
		if (word.len > 2 * sizeof(bytes) || hex_decode(word, bytes) < 0)
			return 0;
		if (count > 0 && (word.len != width || width > 8))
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

/*
 * If a line, which is not empty, starts a multi-line entry, make it the pending entry and return
 * true. Such a line has a heading that ends with a colon, or groups of hexadecimal digits, or both.
 */
static bool start_entry(struct manifest_join *join, struct span line, uint64_t number)
{
	const char *colon = memrchr(line.data, ':', line.len);
	const size_t heading_end = colon == NULL ? 0 : (size_t)(colon - line.data) + 1;
	const struct span groups = span_trim(span_from(line, heading_end));
	struct span rest = line, first;
	struct manifest_entry entry;

	if (groups.len > 0 && count_groups(groups) < FIRST_GROUPS_MIN)
		return false; /* other text, or fewer groups than gpg puts on a first line */
	/*
	 * A line that starts with a digest, perhaps after the backslash that marks escapes, is an
	 * ordinary entry. The colon and the groups are then part of its file name.
	 */
	if (colon != NULL && groups.len > 0 && span_word(&rest, &first) &&
	    first.len >= DIGEST_CHARS_MIN) {
		size_t digest_at = first.data[0] == '\\' ? 1 : 0;

		if (manifest_digest_parse(span_from(first, digest_at), &entry))
			return false;
	}
	buf_reset(&join->heading);
	buf_reset(&join->digits);
	buf_add(&join->heading, groups.len == 0 ? line : span_of(line.data, heading_end));
	join->group_count = 0;
	join->pending_line = number;
	add_groups(join, groups);
	return true;
}

/* Format the pending entry as a tagged line for CertUtil, and as an untagged line for gpg. */
static void format_entry(const struct manifest_join *join, struct buf *record)
{
	struct span name = buf_span(&join->heading), tag;

	/* Cut the heading off at its last colon. */
	while (name.len > 0 && name.data[--name.len] != ':')
		continue;
	tag = span_of(name.data, span_find(name, ' '));
	/* CertUtil's heading is "TAG hash of NAME". Any other is from gpg: write "HEX  NAME". */
	if (!span_starts(span_from(name, tag.len), SPAN_LITERAL(CERTUTIL_INFIX))) {
		buf_addf(record, "%s%s", join->digits.data, name.len > 0 ? "  " : "");
		buf_add(record, name);
		return;
	}
	/* For CertUtil, write "TAG (NAME) = HEX". */
	name = span_from(name, tag.len + strlen(CERTUTIL_INFIX));
	/* The versions of CertUtil that put spaces between the bytes write "of file NAME". */
	if (join->group_count > 1 && span_starts(name, SPAN_LITERAL("file ")))
		name = span_from(name, strlen("file "));
	buf_add(record, tag);
	buf_add(record, SPAN_LITERAL(" ("));
	buf_add(record, name);
	buf_addf(record, ") = %s", join->digits.data);
}

bool manifest_join_flush(struct manifest_join *j)
{
	struct buf record = BUF_INIT(SIZE_MAX);
	const uint64_t number = j->pending_line;
	bool should_continue;

	if (number == 0)
		return true; /* no entry is pending */
	j->pending_line = 0;
	if (j->group_count == 0) /* the line only happens to end with a colon */
		return j->fn(j->context, buf_span(&j->heading), number);
	format_entry(j, &record);
	should_continue = j->fn(j->context, buf_span(&record), number);
	buf_release(&record);
	return should_continue;
}

bool manifest_join_add(struct manifest_join *join, struct span record, uint64_t number)
{
	struct span line = number == 1 ? utf8_skip_bom(record) : record;

	if (join->is_other_format) /* an earlier line was an ordinary one, so nothing is joined */
		return join->fn(join->context, record, number);
	while (span_ends(line, SPAN_LITERAL("\r")))
		line.len--;
	/* A line of hexadecimal groups continues the pending entry, up to the longest digest. */
	if (join->pending_line != 0 && join->digits.size < 2 * LIMIT_DIGEST_BYTES &&
	    count_groups(line) > 0) {
		add_groups(join, line);
		return true;
	}
	/* Any other line ends the pending entry. */
	if (!manifest_join_flush(join))
		return false;
	if (span_equal(line, SPAN_LITERAL(CERTUTIL_END)))
		return true; /* drop CertUtil's closing line */
	/* Empty lines and comments say nothing about the format. */
	if (line.len > 0 && line.data[0] != '#' && line.data[0] != ';') {
		if (start_entry(join, line, number))
			return true;
		join->is_other_format = true;
	}
	return join->fn(join->context, record, number);
}
