/*
 * Edits a manifest in memory. The manifest is loaded together with the stamps of its files
 * (stat_cache.h), modified line by line, and replaced atomically. Comments and unchanged lines are
 * preserved byte for byte, except that an HMAC line is recomputed and every line gets the same
 * terminator.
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
	LINE_KEPT, /* needs no further work */
	LINE_PENDING, /* its file must be read */
	LINE_MISSING, /* its file does not exist */
	LINE_REMOVED /* not written, nor are later lines of the same file */
};

struct manifest_edit_line {
	struct span text; /* without the terminator */
	const char *name; /* NULL for comments and for lines from manifest_edit_add */
	struct span digest;
	size_t first; /* index of the first line with this name */
	size_t next; /* index of another line with this name; 0 ends the list */
	struct stamp stamp;
	uint32_t algs, algs_fallback; /* as in struct manifest_entry */
	enum manifest_style style;
	uint8_t state; /* enum manifest_edit_state */
	bool is_change_reported, is_failure_reported; /* set only in a file's first line */
};

struct manifest_edit {
	struct manifest_edit_line *items;
	size_t count;
	uint32_t verified_algs; /* bit set of the algorithms by which files have matched */
	enum manifest_style style; /* style of the last entry */
	bool has_dot_prefix; /* names start with "./" */
	bool is_zero; /* lines end with NUL */
	bool exists; /* the manifest existed, or was saved */
	bool is_changed, is_cache_changed; /* which files manifest_edit_save must write */
	struct stamp_counts counts; /* read from the state file, and saved to it */
	struct stat before; /* metadata of the manifest when it was opened or last saved */
	const char *name; /* the manifest's name, as the user typed it */
	char *path, *state; /* absolute paths of the manifest and the stat cache */
	struct arena arena; /* private, like all fields below */
	size_t cap, firsts_cap;
	struct key_table names; /* the listed names, without "./" */
	size_t *firsts; /* for each of `names`, the index of its first line */
	struct stat_cache stamps;
	enum exit_code code;
	bool is_signed, has_mac, is_bagit, is_alg_given;
	struct buf key; /* HMAC key; empty without --hmac */
};

/*
 * Prepare to edit `manifest`, which need not exist. `state` is the path of the stat cache, or NULL
 * for the default next to the manifest. `hmac` is the path of the key file, or NULL. On failure,
 * log the error and return its exit status. Call manifest_edit_release in either case.
 */
enum exit_code manifest_edit_open(struct manifest_edit *l, const char *manifest, const char *state,
				  const char *hmac);
void manifest_edit_release(struct manifest_edit *l);

/*
 * Load an existing manifest and its stat cache, without reading the listed files. `manifest` must
 * hold the one path that was passed to manifest_edit_open. Return EXIT_YES on success. If the
 * manifest cannot be read or cannot be updated (for example, it is compressed or signed), log the
 * reason and return an exit status.
 */
enum exit_code manifest_edit_read(struct manifest_edit *l, const struct verify_config *config,
				  struct opt_operands manifest, struct out *out);

/*
 * Return whether the loaded manifest lists `name`, which must not start with "./". Lines that were
 * added or removed since loading do not affect the result.
 */
bool manifest_edit_has_name(const struct manifest_edit *l, struct span name);

/* Append a line with a copy of `text`, and return it. Invalidates earlier pointers to lines. */
struct manifest_edit_line *manifest_edit_add(struct manifest_edit *l, struct span text);

/* Return whether the line will be written when the manifest is saved. */
bool manifest_edit_is_retained(const struct manifest_edit *l,
			       const struct manifest_edit_line *line);

/*
 * Return whether at least one entry, as opposed to a comment, will be written. A line from
 * manifest_edit_add counts only once it has a stamp.
 */
bool manifest_edit_has_entries(const struct manifest_edit *l);

/* Return whether the manifest lists files below `directory` and all of them are LINE_MISSING. */
bool manifest_edit_all_missing_below(const struct manifest_edit *l, const char *directory);

/*
 * Return whether the line's digest could belong to several algorithms, and no file has matched by
 * any of them yet.
 */
bool manifest_edit_is_ambiguous(const struct manifest_edit *l,
				const struct manifest_edit_line *line);

/*
 * Return the name of the unsupported algorithm that the manifest's file name indicates. Return NULL
 * if there is none, or if any file has matched.
 */
const char *manifest_edit_unsupported(const struct manifest_edit *l);

/*
 * Return the line's algorithm as a bit (1 << id). Prefer a candidate by which other files have
 * matched; otherwise return the most likely one.
 */
uint32_t manifest_edit_alg_of(const struct manifest_edit *l, const struct manifest_edit_line *line);

/*
 * Like manifest_edit_alg_of, for a line that is about to be rewritten. Warn if the result is a
 * guess, and apply the same choice to later lines.
 */
uint32_t manifest_edit_resolve_alg(struct manifest_edit *l, const struct manifest_edit_line *line);

/*
 * Replace the manifest and then the stat cache, each atomically. The manifest is written if
 * is_changed is set, and the cache if is_changed or is_cache_changed is. Return EXIT_YES, or log
 * the error and return its exit status; the manifest may then have been replaced without the cache.
 * If another process has modified the manifest since it was read, leave it alone and return
 * EXIT_RETRY.
 */
enum exit_code manifest_edit_save(struct manifest_edit *l);

#endif
