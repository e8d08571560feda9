/*
 * Lines of checksum manifests. Read: the untagged form of sha256sum ("HEX  NAME", "HEX *NAME"), the
 * tagged form of BSD ("SHA256 (NAME) = HEX"), OpenSSL's ("SHA2-256(NAME)= HEX") and the reversed
 * one ("HEX NAME"), with a leading backslash where the name is escaped, and NUL-terminated records;
 * the digest behind the name, as in SFV files, and a digest alone; those of hashdeep and cksum.
 * Comments, and the signature that gpg or signify put around a manifest, are passed over.
 * Lines outside of what gpg has signed are malformed: it calls the signature good all the same.
 * All of these forms are written, too.
 */
#ifndef CODEC_MANIFEST_MANIFEST_H
#define CODEC_MANIFEST_MANIFEST_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/span.h"
#include "codec/crc/checksum.h"
#include "codec/digest/digest.h"
#include "os/out.h"

/* What the header of a hashdeep manifest says. */
struct manifest_columns {
	bool is_known; /* a header was read */
	unsigned count; /* before the name */
	bool has_size; /* in the first of them */
	int best, id; /* the column that is checked, or -1, and its digest */
};

/* How the records of one manifest are read: set at the start, learned on the way. */
struct manifest_reader {
	bool is_zero; /* records end with NUL and are never escaped */
	uint32_t algs_only; /* bits (1 << id) of what a line may be; 0: anything known */
	uint32_t algs_hint; /* tried first where a length leaves a choice; 0: none */
	struct span subject; /* the file of a digest without a name; empty: there is none */
	bool is_signed; /* set when a signature was passed over; nobody has checked it */
	bool has_unsigned; /* set with a malformed line where the signature does not cover all */
	bool has_begun; /* private: the first record was read */
	bool has_entry, has_message; /* private; the latter: the start of a signed one */
	bool is_hashdeep, is_sfv; /* private */
	struct manifest_columns columns; /* private */
	bool is_in_signature, is_before_signature, is_after_signature; /* private */
	bool has_standard; /* private: a line of the two-blank form was seen */
	bool has_reversed; /* private: a line of the one-blank form was seen */
};

/* How a line is written. */
enum manifest_style {
	MANIFEST_UNTAGGED, /* "HEX  NAME" */
	MANIFEST_TAGGED, /* "SHA256 (NAME) = HEX" */
	MANIFEST_OPENSSL, /* "SHA256(NAME)= HEX" */
	MANIFEST_REVERSED, /* "HEX NAME" */
	MANIFEST_NAME_FIRST, /* "NAME HEX", as SFV files have it; the last with escaped names */
	MANIFEST_ALONE, /* "HEX" */
	MANIFEST_BAGIT, /* "HEX  NAME" with %0A for a newline */
	MANIFEST_HASHDEEP, /* "SIZE,HEX,NAME" below a header */
	MANIFEST_CKSUM /* "NUMBER SIZE NAME" */
};

struct manifest_entry {
	enum manifest_style style;
	bool is_zero; /* the record ends with NUL */
	struct span name; /* a view of the record, or of the buffer where it was escaped */
	uint32_t algs; /* bit set: one, or those that have this length */
	uint32_t algs_fallback; /* what it may be where it is none of algs */
	struct checksum checksum; /* where algs is 0: what the tag names instead */
	bool has_size;
	uint64_t size; /* of the file */
	size_t digest_size;
	uint8_t digest[LIMIT_DIGEST_BYTES];
};

enum manifest_kind {
	MANIFEST_ENTRY,
	MANIFEST_NOTHING,
	MANIFEST_MALFORMED
};

/*
 * One record, without its end. Comments (; and, but in SFV files, #) and empty lines are
 * MANIFEST_NOTHING; for a malformed one `why` is set to a few words. names holds an unescaped name,
 * or these words, until the next call.
 */
enum manifest_kind manifest_read(struct manifest_reader *reader, struct span record,
				 struct buf *names, struct manifest_entry *out, const char **why);

/*
 * What a manifest's own name tells of its untagged lines: B2SUMS, x.sha512, CRC32C.txt. 0 where it
 * tells nothing.
 */
uint32_t manifest_algs_of_name(struct span file_name);

/*
 * The algorithm that a manifest's name tells for digests of this size, where it is one that is not
 * supported: "SHA-3" for SHA3SUMS. NULL where there is none.
 */
const char *manifest_unsupported(struct span file_name, size_t digest_size);

struct manifest_line {
	struct span name, digest;
	const char *tag; /* of the algorithm, where the style has it */
	uint64_t size; /* of the file, where the style has it */
};

/* Writes one record. is_zero: end it with NUL and escape nothing. */
void manifest_write_line(struct out *out, enum manifest_style style, bool is_zero,
			 const struct manifest_line *line);

/*
 * Whether such a line gives the name back when it is read. Not all styles can escape what would be
 * taken for the end of a name or of a line.
 */
bool manifest_can_name(enum manifest_style style, bool is_zero, struct span name);

/* Writes one record as a JSON object: "path", "alg", "digest" and "size". */
void manifest_write_json(struct out *out, const char *alg, const struct manifest_line *line);

/*
 * The same of a digest that has an id, in a style without sizes. XXH3 is always tagged, as xxhsum
 * has it.
 */
void manifest_write(struct out *out, enum manifest_style style, bool is_zero, enum digest_id id,
		    struct span name, const uint8_t *digest);

#endif
