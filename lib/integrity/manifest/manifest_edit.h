/*
 * A manifest in memory, line by line, with the stamps of its files; read whole, changed, and put
 * back in one step. Comments and lines that do not change stay as they are, byte by byte.
 *
 *	code = lines_open(&l, "SUMS", NULL, NULL);
 *	code = lines_read(&l, config, operands, out);
 *	...lines_add(&l, text)->stamp = ...; l.is_changed = true;
 *	code = lines_save(&l);
 *	lines_release(&l);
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

enum line_state {
	LINE_KEPT, /* as it is */
	LINE_PENDING, /* its file must be read */
	LINE_MISSING, /* its file is not there */
	LINE_REMOVED /* not written, nor are later lines of the same file */
};

struct line_of_file {
	struct span text; /* without its end */
	const char *name; /* NULL: a comment */
	struct span digest;
	size_t first; /* index of the first line with this name */
	size_t next; /* index of another line with this name; 0 ends the list */
	struct stamp stamp;
	uint32_t algs, algs_else; /* as in a manifest_entry */
	enum manifest_style style;
	uint8_t state; /* enum line_state */
	bool is_told_changed, is_told_failed; /* in the first line: of any of them */
};

struct lines {
	struct line_of_file *items;
	size_t count;
	uint32_t proven; /* bits of the digests that files were OK by */
	enum manifest_style style; /* of the last line that names a file */
	bool has_dots; /* names start with "./" */
	bool is_zero; /* lines end with NUL */
	bool is_there; /* the manifest existed, or was saved */
	bool is_changed, is_restamped; /* what lines_save has to write */
	struct stamp_counts counts; /* read from the state file, and saved to it */
	struct stat before; /* the manifest as it was read */
	const char *name; /* of the manifest, as the user wrote it */
	char *path, *state; /* the same and the file of the stamps, good in every folder */
	struct arena arena; /* private, as the rest */
	size_t cap, firsts_cap;
	struct key_table names; /* without "./" */
	size_t *firsts; /* the index of their first line */
	struct stamps stamps;
	enum exit_code code;
	bool is_signed, has_mac, is_of_bagit, is_alg_given;
	struct buf key; /* of the HMAC at the end; empty: there is none */
};

/*
 * hmac is the file with the key of a manifest that has an HMAC, or NULL. EXIT_YES, or another code
 * and a message. state is where the stamps are; NULL: beside the manifest.
 */
enum exit_code lines_open(struct lines *l, const char *manifest, const char *state,
			  const char *hmac);
void lines_release(struct lines *l);

/* Reads a manifest that is there. What could not be updated gets a message and a code. */
enum exit_code lines_read(struct lines *l, const struct check_config *config,
			  struct opt_operands manifest, struct out *out);

/* Whether the manifest that was read names this file; without "./". */
bool lines_has_name(const struct lines *l, struct span name);

/* A new line, whose text is copied. Earlier pointers to lines are void. */
struct line_of_file *lines_add(struct lines *l, struct span text);

/* Whether the line will be written. */
bool lines_has(const struct lines *l, const struct line_of_file *line);

/* Whether any line of a file will. */
bool lines_has_file(const struct lines *l);

/* Whether lines name files below this folder, and all of them are LINE_MISSING. */
bool lines_are_missing_below(const struct lines *l, const char *folder);

/* Whether a digest of this length may be of several kinds, and no file was OK by one of them. */
bool lines_is_ambiguous(const struct lines *l, const struct line_of_file *line);

/* The algorithm that the name tells, where that is not supported and no file was OK; or NULL. */
const char *lines_unsupported(const struct lines *l);

/* The bit of its digest: what others of its length were found to be, or the likeliest. */
uint32_t lines_alg_of(const struct lines *l, const struct line_of_file *line);

/* The same for a line that is written anew. A guess is told, and holds for the others too. */
uint32_t lines_settle_alg(struct lines *l, const struct line_of_file *line);

/*
 * Replaces the manifest if it is changed, and the stamps behind it. A manifest that somebody else
 * has changed since it was read stays: EXIT_RETRY.
 */
enum exit_code lines_save(struct lines *l);

#endif
