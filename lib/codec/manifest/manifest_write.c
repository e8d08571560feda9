/*
 * Writes the lines of checksum manifests. In each format, a line is byte-for-byte identical to what
 * the program that defines the format, such as sha256sum, would write.
 */

#include "base/assert.h"
#include "base/num.h"
#include "codec/json/json_write.h"
#include "codec/manifest/manifest.h"
#include "codec/manifest/manifest_digest.h"
#include "codec/tsv.h"

#include "base/banned.h"

static bool has_line_end(struct span name)
{
	return span_find(name, '\n') < name.len || span_find(name, '\r') < name.len;
}

static bool needs_escape(struct span name, enum manifest_style style)
{
	/* Other SFV readers do not support escapes, so escape only names that need it. */
	if (style == MANIFEST_NAME_FIRST)
		return span_starts(name, SPAN_LITERAL("\\")) || has_line_end(name);
	for (size_t i = 0; i < name.len; i++)
		if (name.data[i] == '\\' || name.data[i] == '\n' || name.data[i] == '\r')
			return true;
	return false;
}

/* Return the character that follows the backslash in the escape of a newline, CR or backslash. */
static char escape_letter(char c)
{
	if (c == '\n')
		return 'n';
	return c == '\r' ? 'r' : '\\';
}

/* Write a file name. If is_escaped, write backslash, newline and CR as \\, \n and \r. */
static void add_name(struct out *out, struct span name, bool is_escaped)
{
	size_t unwritten_from = 0;

	for (size_t i = 0; is_escaped && i < name.len; i++) {
		char c = name.data[i];

		if (c != '\\' && c != '\n' && c != '\r')
			continue;
		out_add(out, span_of(name.data + unwritten_from, i - unwritten_from));
		out_char(out, '\\');
		out_char(out, escape_letter(c));
		unwritten_from = i + 1;
	}
	out_add(out, span_from(name, unwritten_from));
}

/* Write a percent-encoded BagIt path (RFC 8493, section 2.1.3). */
static void add_bagit_name(struct out *out, struct span name)
{
	for (size_t i = 0; i < name.len; i++)
		if (name.data[i] == '\n')
			out_add(out, SPAN_LITERAL("%0A"));
		else if (name.data[i] == '\r')
			out_add(out, SPAN_LITERAL("%0D"));
		else if (name.data[i] == '%')
			out_add(out, SPAN_LITERAL("%25"));
		else
			out_char(out, name.data[i]);
}

static void add_digits(struct out *out, const struct manifest_line *l)
{
	char text[MANIFEST_DIGEST_TEXT_BYTES];

	out_add(out, manifest_digest_format(l, text));
}

static void add_number(struct out *out, uint64_t number)
{
	char digits[NUM_TEXT_BYTES];

	out_add(out, span_of(digits, num_put(number, digits)));
}

static uint64_t number_of(struct span digest)
{
	uint64_t number = 0;

	for (size_t i = 0; i < digest.len; i++)
		number = number << 8 | (uint8_t)digest.data[i];
	return number;
}

static void add_tagged(struct out *out, const struct manifest_line *l, bool is_escaped,
		       bool is_openssl)
{
	out_add(out, span_str(l->tag));
	out_add(out, is_openssl ? SPAN_LITERAL("(") : SPAN_LITERAL(" ("));
	add_name(out, l->name, is_escaped);
	out_add(out, is_openssl ? SPAN_LITERAL(")= ") : SPAN_LITERAL(") = "));
	add_digits(out, l);
}

static void add_name_first(struct out *out, const struct manifest_line *l, bool is_escaped,
			   struct span prefix)
{
	out_add(out, prefix);
	add_name(out, l->name, is_escaped);
	out_char(out, ' ');
	add_digits(out, l);
}

/* "NAME HEX" can be mistaken for other formats, so write a record and read it back. */
static bool name_first_reads_back(struct span prefix, struct span name, bool is_zero)
{
	const struct manifest_line line = { .name = name, .digest = SPAN_LITERAL("\0\0\0\0") };
	const bool is_escaped = !is_zero && needs_escape(name, MANIFEST_NAME_FIRST);
	struct manifest_reader reader = { .is_zero = is_zero };
	struct buf names = BUF_INIT(LIMIT_RECORD_BYTES);
	struct manifest_entry entry;
	const char *why;
	struct out out;
	bool is_same;

	out_open(&out, -1); /* in memory */
	if (is_escaped)
		out_char(&out, '\\');
	add_name_first(&out, &line, is_escaped, prefix);
	is_same = manifest_read(&reader, out_drain(&out), &names, &entry, &why) == MANIFEST_ENTRY &&
		  span_starts(entry.name, prefix) &&
		  span_equal(span_from(entry.name, prefix.len), name);
	buf_release(&names);
	out_release(&out);
	return is_same;
}

/* Return "./" for a name that would pass for a comment or a checksum, as "20240101 a.jpg" does. */
static struct span name_first_prefix(struct span name, bool is_zero)
{
	const struct span none = SPAN_LITERAL("");

	if (span_starts(name, SPAN_LITERAL("/")) || name_first_reads_back(none, name, is_zero))
		return none;
	return SPAN_LITERAL("./");
}

/* Write the line in the given style. A leading backslash announces an escaped name. */
void manifest_write_line(struct out *out, enum manifest_style style, bool is_zero,
			 const struct manifest_line *l)
{
	/* The first five styles below, up to "NAME HEX", use backslash escapes in names. */
	const bool style_has_escapes = style <= MANIFEST_NAME_FIRST;
	/* is_zero selects NUL-terminated records, whose names need no escapes. */
	bool is_escaped = !is_zero && style_has_escapes && needs_escape(l->name, style);

	assert(style != MANIFEST_RELEASE); /* Release files are only read */
	if (is_escaped)
		out_char(out, '\\');
	switch (style) {
	case MANIFEST_UNTAGGED: /* "HEX  NAME" */
	case MANIFEST_REVERSED: /* "HEX NAME" */
		add_digits(out, l);
		out_add(out, style == MANIFEST_REVERSED ? SPAN_LITERAL(" ") : SPAN_LITERAL("  "));
		/* Without "./", the name " a" would be read back as "a". */
		if (style == MANIFEST_REVERSED && (span_starts(l->name, SPAN_LITERAL(" ")) ||
						   span_starts(l->name, SPAN_LITERAL("*"))))
			out_add(out, SPAN_LITERAL("./"));
		add_name(out, l->name, is_escaped);
		break;
	case MANIFEST_TAGGED: /* "TAG (NAME) = HEX" */
	case MANIFEST_OPENSSL: /* "TAG(NAME)= HEX" */
		add_tagged(out, l, is_escaped, style == MANIFEST_OPENSSL);
		break;
	case MANIFEST_NAME_FIRST:
		add_name_first(out, l, is_escaped, name_first_prefix(l->name, is_zero));
		break;
	case MANIFEST_ALONE:
		add_digits(out, l);
		break;
	case MANIFEST_BAGIT:
		add_digits(out, l);
		out_add(out, SPAN_LITERAL("  "));
		add_bagit_name(out, l->name);
		break;
	case MANIFEST_HASHDEEP:
		add_number(out, l->size);
		out_char(out, ',');
		add_digits(out, l);
		out_char(out, ',');
		out_add(out, l->name);
		break;
	case MANIFEST_CKSUM:
		add_number(out, number_of(l->digest));
		out_char(out, ' ');
		add_number(out, l->size);
		out_char(out, ' ');
		out_add(out, l->name);
		break;
	case MANIFEST_RELEASE:
		break;
	}
	out_char(out, is_zero ? '\0' : '\n');
}

bool manifest_can_name(enum manifest_style style, bool is_zero, struct span name)
{
	/* These styles have no escapes, so only a NUL-terminated record can hold a line end. */
	if (style == MANIFEST_HASHDEEP || style == MANIFEST_CKSUM)
		return is_zero || !has_line_end(name);
	if (style == MANIFEST_ALONE)
		return false; /* it has no name at all */
	if (style != MANIFEST_NAME_FIRST)
		return true;
	return name_first_reads_back(name_first_prefix(name, is_zero), name, is_zero);
}

bool manifest_allows_symlinks(enum manifest_style style)
{
	return style <= MANIFEST_REVERSED;
}

void manifest_write_symlink(struct out *out, bool is_zero, struct span name, struct span target)
{
	out_add(out, SPAN_LITERAL(MANIFEST_SYMLINK_PREFIX));
	tsv_field(out, name);
	out_char(out, '\t');
	tsv_field(out, target);
	out_char(out, is_zero ? '\0' : '\n');
}

void manifest_write_json(struct out *out, const char *alg, const struct manifest_line *l)
{
	char text[MANIFEST_DIGEST_TEXT_BYTES];
	struct json_write j;

	json_open(&j, out);
	json_text(&j, "path", l->name);
	json_text(&j, "alg", span_str(alg));
	json_text(&j, "digest", manifest_digest_format(l, text));
	json_number(&j, "size", l->size);
	json_close(&j);
}

bool manifest_needs_tag(enum digest_id id, enum manifest_encoding encoding)
{
	return digest_alg(id)->needs_tag && !(id == DIGEST_CRC64NVME && encoding != MANIFEST_HEX);
}

void manifest_write(struct out *out, enum manifest_style style, enum manifest_encoding encoding,
		    bool is_zero, enum digest_id id, struct span name, const uint8_t *digest)
{
	struct manifest_line line = { .name = name,
				      .tag = digest_alg(id)->tag,
				      .encoding = encoding,
				      .digest = span_of(digest, digest_alg(id)->size) };

	/* "sha512-BASE64" is never used in a tagged line, and exists only for some algorithms. */
	if (encoding == MANIFEST_INTEGRITY) {
		bool is_tagged = style == MANIFEST_TAGGED || style == MANIFEST_OPENSSL;

		if (is_tagged || (MANIFEST_INTEGRITY_ALGS >> id & 1) == 0)
			line.encoding = MANIFEST_BASE64;
	}
	/* Add a tag if the digest would otherwise be mistaken for that of another algorithm. */
	if (manifest_needs_tag(id, encoding) && style != MANIFEST_OPENSSL)
		style = MANIFEST_TAGGED;
	manifest_write_line(out, style, is_zero, &line);
}
