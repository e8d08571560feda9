/*
 * A manifest in memory, line by line, with the stamps of its files; read whole, changed, and put
 * back in one step. Comments and lines that do not change stay as they are, byte by byte.
 *
 *	code = manifest_edit_open(&l, "SUMS", NULL, NULL);
 *	code = manifest_edit_read(&l, config, operands, out);
 *	...manifest_edit_add(&l, text)->stamp = ...; l.is_changed = true;
 *	code = manifest_edit_save(&l);
 *	manifest_edit_release(&l);
 */
#ifndef INTEGRITY_MANIFEST_MANIFEST_EDIT_H
#define INTEGRITY_MANIFEST_MANIFEST_EDIT_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

#include "base/arena.h"
#include "base/buf.h"
#include "codec/manifest/manifest.h"
#include "collections/key_table.h"
#include "integrity/manifest/stat_cache.h"
#include "integrity/manifest/verify.h"

enum manifest_edit_state {
	LINE_KEPT, /* as it is */
	LINE_PENDING, /* its file must be read */
	LINE_MISSING, /* its file is not there */
	LINE_REMOVED /* not written, nor are later lines of the same file */
};

struct manifest_edit_line {
	struct span text; /* without its end */
	const char *name; /* NULL: a comment */
	struct span digest;
	size_t first; /* index of the first line with this name */
	size_t next; /* index of another line with this name; 0 ends the list */
	struct stamp stamp;
	uint32_t algs, algs_fallback; /* as in a manifest_entry */
	enum manifest_style style;
	uint8_t state; /* enum manifest_edit_state */
	bool is_change_reported, is_failure_reported; /* in the first line: of any of them */
};

struct manifest_edit {
	struct manifest_edit_line *items;
	size_t count;
	uint32_t verified_algs; /* bits of the digests that files were OK by */
	enum manifest_style style; /* of the last line that names a file */
	bool has_dot_prefix; /* names start with "./" */
	bool is_zero; /* lines end with NUL */
	bool exists; /* the manifest existed, or was saved */
	bool is_changed, is_cache_changed; /* what manifest_edit_save has to write */
	struct stamp_counts counts; /* read from the state file, and saved to it */
	struct stat before; /* the manifest as it was read */
	const char *name; /* of the manifest, as the user wrote it */
	char *path, *state; /* the same and the file of the stamps, good in every folder */
	struct arena arena; /* private, as the rest */
	size_t cap, firsts_cap;
	struct key_table names; /* without "./" */
	size_t *firsts; /* the index of their first line */
	struct stat_cache stamps;
	enum exit_code code;
	bool is_signed, has_mac, is_bagit, is_alg_given;
	struct buf key; /* of the HMAC at the end; empty: there is none */
};

/*
 * hmac is the file with the key of a manifest that has an HMAC, or NULL. EXIT_YES, or another code
 * and a message. state is where the stamps are; NULL: beside the manifest.
 */
enum exit_code manifest_edit_open(struct manifest_edit *l, const char *manifest, const char *state,
				  const char *hmac);
void manifest_edit_release(struct manifest_edit *l);

/* Reads a manifest that is there. What could not be updated gets a message and a code. */
enum exit_code manifest_edit_read(struct manifest_edit *l, const struct verify_config *config,
				  struct opt_operands manifest, struct out *out);

/* Whether the manifest that was read names this file; without "./". */
bool manifest_edit_has_name(const struct manifest_edit *l, struct span name);

/* A new line, whose text is copied. Earlier pointers to lines are void. */
struct manifest_edit_line *manifest_edit_add(struct manifest_edit *l, struct span text);

/* Whether the line will be written. */
bool manifest_edit_is_retained(const struct manifest_edit *l,
			       const struct manifest_edit_line *line);

/* Whether any line of a file will. */
bool manifest_edit_has_entries(const struct manifest_edit *l);

/* Whether lines name files below this folder, and all of them are LINE_MISSING. */
bool manifest_edit_all_missing_below(const struct manifest_edit *l, const char *directory);

/* Whether a digest of this length may be of several kinds, and no file was OK by one of them. */
bool manifest_edit_is_ambiguous(const struct manifest_edit *l,
				const struct manifest_edit_line *line);

/* The algorithm that the name tells, where that is not supported and no file was OK; or NULL. */
const char *manifest_edit_unsupported(const struct manifest_edit *l);

/* The bit of its digest: what others of its length were found to be, or the likeliest. */
uint32_t manifest_edit_alg_of(const struct manifest_edit *l, const struct manifest_edit_line *line);

/* The same for a line that is written anew. A guess is told, and holds for the others too. */
uint32_t manifest_edit_resolve_alg(struct manifest_edit *l, const struct manifest_edit_line *line);

/*
 * Replaces the manifest if it is changed, and the stamps behind it. A manifest that somebody else
 * has changed since it was read stays: EXIT_RETRY.
 */
enum exit_code manifest_edit_save(struct manifest_edit *l);

#endif
