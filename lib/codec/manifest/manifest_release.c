/*
 * Reads the checksum entries of a Debian Release file, and skips its other fields.
 *
 * A Release file has no header, and its fields may be in any order. It is recognized by a first
 * line that is one of the standard fields.
 */
#include "codec/manifest/manifest_release.h"

#include <ctype.h>
#include <string.h>

#include "base/array.h"
#include "base/num.h"
#include "codec/manifest/manifest_digest.h"

#include "base/banned.h"

static const char *const first_fields[] = {
	"Acquire-By-Hash", "Architecture", "Architectures", "Archive", "ButAutomaticUpgrades",
	"Codename",        "Component",    "Components",    "Date",    "Description",
	"Label",           "NotAutomatic", "Origin",        "Suite",   "Valid-Until",
	"Version",         "Signed-By",
};

/* Return the algorithm of a field that lists files, or DIGEST_COUNT for any other field. */
static enum digest_id alg_of_field(struct span field)
{
	if (span_case_equal(field, SPAN_LITERAL("MD5Sum")))
		return DIGEST_MD5;
	if (span_case_equal(field, SPAN_LITERAL("SHA1")))
		return DIGEST_SHA1;
	if (span_case_equal(field, SPAN_LITERAL("SHA256")))
		return DIGEST_SHA256;
	if (span_case_equal(field, SPAN_LITERAL("SHA512")))
		return DIGEST_SHA512;
	return DIGEST_COUNT;
}

/* Return the name of the field that starts on this line, or an empty span. */
static struct span field_of(struct span line)
{
	size_t len = 0;

	while (len < line.len && (isalnum((unsigned char)line.data[len]) || line.data[len] == '-'))
		len++;
	return span_of(line.data, len < line.len && line.data[len] == ':' ? len : 0);
}

/* Return whether a line is a standard field with a value, or the heading of a list of files. */
static bool starts_release(struct span line)
{
	struct span field = field_of(line), value = span_from(line, field.len + 1);

	for (size_t i = 0; i < ARRAY_COUNT(first_fields); i++)
		if (span_case_equal(field, span_str(first_fields[i])))
			return span_starts(value, SPAN_LITERAL(" "));
	return alg_of_field(field) != DIGEST_COUNT && span_trim(value).len == 0;
}

static bool is_continuation(struct span line)
{
	return line.data[0] == ' ' || line.data[0] == '\t';
}

/* Parse a line of a list of files, which has the form " HEX SIZE NAME". */
static bool parse_entry(struct span line, struct manifest_entry *e)
{
	struct span digits, size;

	if (!is_continuation(line) || !span_word(&line, &digits) || !span_word(&line, &size))
		return false;
	if (!manifest_digest_parse(digits, e) || e->encoding != MANIFEST_HEX || e->part_count > 0)
		return false; /* not a plain hexadecimal digest */
	if (num_parse(size, 0, UINT64_MAX, &e->size) < 0)
		return false;
	e->name = span_trim(line);
	e->has_size = true;
	e->style = MANIFEST_RELEASE;
	return e->name.len > 0;
}

/* Return whether a line has its place in a Release file, however another format would read it. */
static bool is_standard(const struct manifest_reader *r, struct span line)
{
	struct manifest_entry entry;

	return starts_release(line) || (r->field[0] != '\0' && parse_entry(line, &entry));
}

bool manifest_release_skip(struct manifest_reader *reader, struct span line, bool is_entry)
{
	struct manifest_entry entry;
	struct span field;
	enum digest_id id;

	if (!reader->has_fields) { /* no field of a Release file has been seen yet */
		if (reader->has_entry || reader->is_hashdeep || reader->is_sfv)
			return false; /* the manifest has another format */
		if (!starts_release(line))
			return false; /* not one of the standard fields */
	}
	if (!reader->is_release && reader->has_entry)
		return false; /* the fields were only a preamble of another format */
	if (is_entry && !is_standard(reader, line))
		return false; /* an entry of another format must be verified */
	reader->has_fields = true;
	field = field_of(line);
	if (field.len > 0) { /* a new field starts */
		memset(reader->field, 0, sizeof(reader->field));
		if (span_trim(span_from(line, field.len + 1)).len > 0)
			return true; /* a field with a value is metadata */
		/* A field such as "SHA256:" with nothing after the colon starts a list of files. */
		memcpy(reader->field, field.data,
		       field.len < sizeof(reader->field) ? field.len : sizeof(reader->field) - 1);
		reader->is_release |= alg_of_field(field) != DIGEST_COUNT;
		return true;
	}
	if (!is_continuation(line))
		return false; /* neither a field nor a part of one */
	/* reader->field holds the name of the current field only if that may list files. */
	if (reader->field[0] == '\0')
		return true; /* the line continues the text of a metadata field */
	id = alg_of_field(span_str(reader->field)); /* DIGEST_COUNT if it is unknown */
	/* "apt-ftparchive release . >Release" lists its own incomplete output. */
	if (reader->is_release && span_ends(line, SPAN_LITERAL(" Release")))
		return true;
	/* An entry of a known algorithm is skipped only if another one has been requested. */
	if (id != DIGEST_COUNT)
		return reader->algs_only != 0 && (reader->algs_only >> id & 1) == 0;
	/*
	 * Any other field is metadata, unless it lists files with an unknown algorithm. Assume that
	 * only if the line parses as an entry, its digest is at least as long as MD5, and the user
	 * has requested no particular algorithm.
	 */
	if (reader->algs_only != 0 || !parse_entry(line, &entry) ||
	    entry.digest_size < digest_alg(DIGEST_MD5)->size)
		return true;
	reader->is_release = true; /* the field lists files with an unknown algorithm */
	return false;
}

const char *manifest_release_read(const struct manifest_reader *r, struct span line,
				  struct buf *names, struct manifest_entry *e)
{
	enum digest_id id = alg_of_field(span_str(r->field));

	if (!parse_entry(line, e))
		return "not a field or a checksum line of a Release file";
	if (r->field[0] == '\0')
		return "a checksum line outside a list of files";
	if (id == DIGEST_COUNT) { /* the current field's name is not a known algorithm */
		e->is_unsupported = true;
		buf_reset(names);
		buf_addf(names, "%s is not supported", r->field);
		return names->size == 0 ? "unsupported algorithm" : names->data;
	}
	e->algs = (uint32_t)1 << id;
	return e->digest_size == digest_alg(id)->size ? NULL : "not a digest of this algorithm";
}
