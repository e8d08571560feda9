/*
 * Loads the inventory of an archive's recovery directory: the PAR2 sets in it, and the manifest
 * entries that each set protects.
 *
 * A set consists of an index file, NAME.par2, and one volume. Both start with a packet that lists
 * the set's files, called its members, by names relative to a base directory (member_packet.h). A
 * member is "live" if the manifest still lists that path with the same digest, and "dead"
 * otherwise. The inventory is derived from the sets and the manifest on every run, so there is no
 * separate record that could become inconsistent with them.
 *
 * Manifest lines with the same digest and the same recorded inode are hard links to one file. Only
 * one of their names is a member, and its sets protect all of the names.
 *
 *	code = recovery_open(&r, "/srv/SUMS.recovery", &lines);
 *	set = recovery_set_of(&r, line, 0);
 *	code = recovery_renew(&r, &options);        // recovery_renew.h
 *	recovery_release(&r);
 */
#ifndef CKCHECK_RECOVERY_RECOVERY_H
#define CKCHECK_RECOVERY_RECOVERY_H

#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/exit.h"
#include "base/span.h"
#include "bin/ckcheck/lines/manifest_edit.h"

enum {
	RECOVERY_NAME_LENGTH = 16 /* hexadecimal digits in the name of a set */
};

#define RECOVERY_NO_LINE UINT32_MAX

struct recovery_member {
	const char *name; /* relative to the base; satisfies path_is_inside */
	const char *digest; /* the manifest's digest when the set was written */
	uint64_t size; /* in bytes; never 0 */
	uint32_t line; /* index of the file's first line if it is live, or RECOVERY_NO_LINE */
	uint8_t digest_size;
};

struct recovery_set {
	const char *name; /* NAME, without a directory or suffix */
	const char *path; /* of the index file, which may be missing */
	const char *volume_path; /* NULL if the volume is missing */
	/* What precedes a member's name in the manifest: empty, or a path ending in a slash. */
	const char *base;
	/* Sorted by name, which is not the order of the PAR2 files. */
	struct recovery_member *members;
	size_t member_count; /* 0 if neither file has an intact member packet */
	uint64_t block_size; /* in bytes */
	uint64_t file_bytes; /* total size of the index file and the volume */
	uint64_t mtime_ns; /* of the volume when the set was loaded, or 0 */
	uint32_t block_count; /* data blocks */
	uint32_t recovery_wanted; /* recovery blocks that were written */
	uint32_t recovery_present; /* estimated from the size of the volume, which is not read */
	uint32_t redundancy; /* the percentage that was requested */
	/* A file is missing or has the wrong size. Callers set this if they find other damage. */
	bool is_damaged;
	bool is_removed; /* recovery_renew has deleted the set */
};

struct recovery {
	char *directory;
	struct manifest_edit *lines; /* borrowed */
	bool exists; /* the directory exists */
	struct recovery_set *sets; /* sorted by name, followed by those that recovery_renew wrote */
	size_t set_count;
	size_t absent_count; /* sets that index.tsv lists, but of which neither file exists */
	size_t set_cap; /* private, like all fields below */
	struct arena arena;
	uint32_t *leaders; /* per line: the first line among the hard links to its file */
	uint32_t *first_links; /* per leader: 1 + an index into links, or 0 */
	struct aliases *aliases; /* among the lines; NULL until the first repair */
	size_t line_count;
	struct recovery_link *links;
	size_t link_count, link_cap;
};

/*
 * Take the inventory of `directory`, which should be an absolute path. No data file is read, and
 * nothing is written. A directory that does not exist has no sets, but a dangling symbolic link is
 * an error. Entries must not be added, removed or given new digests until recovery_release.
 *
 * Return EXIT_YES, or log the error and return its exit status. Release `r` in either case.
 */
enum exit_code recovery_open(struct recovery *r, const char *directory,
			     struct manifest_edit *lines);

/* Like recovery_open, but log nothing, and return 0 or a negative errno. */
[[nodiscard]] int recovery_load(struct recovery *r, const char *directory,
				struct manifest_edit *lines, struct err *err);

/* Free the inventory. A zeroed struct may be released. */
void recovery_release(struct recovery *r);

/*
 * Return one of the sets that hold the contents of the line's file, or NULL if `index`, which
 * counts from 0, is past the last. These are the sets in which the line or a hard link to it is
 * live: usually one, and more while old sets are kept for other files. Sets that have another
 * member with the line's digest count too, because the file may have been moved or unlinked from
 * its other names. The pointer is valid until recovery_renew adds a set.
 */
const struct recovery_set *recovery_set_of(const struct recovery *r,
					   const struct manifest_edit_line *line, size_t index);

/*
 * Return the member of `set` that is live for this line or a hard link to it, or else another
 * member with the line's contents, or else NULL.
 */
const struct recovery_member *recovery_member_of(const struct recovery *r,
						 const struct recovery_set *set,
						 const struct manifest_edit_line *line);

/* Return the line for which a member is live, or NULL if the member is dead. */
struct manifest_edit_line *recovery_line_of(const struct recovery *r,
					    const struct recovery_member *member);

/* Return whether a line is not NULL, and its file is believed to exist and to match it. */
bool recovery_is_intact(const struct manifest_edit_line *line);

/* Return the size of a line's file according to its stamp, or else to stat(2), or else 0. */
uint64_t recovery_size_of(const struct manifest_edit *edit, const struct manifest_edit_line *line);

/* Return the digest of a member. */
static inline struct span recovery_digest_of(const struct recovery_member *member)
{
	return span_of(member->digest, member->digest_size);
}

struct recovery_summary {
	uint64_t sets, damaged_sets;
	uint64_t stale_sets; /* sets with a dead member */
	uint64_t protected_files; /* files whose contents are live in a set */
	uint64_t unprotected_files; /* all others, except empty files */
	uint64_t recovery_bytes; /* total size of the sets */
	/*
	 * The least redundancy that any protected file has left, as a percentage of the data blocks
	 * of its best set. The blocks of dead, edited, missing and corrupt members are subtracted
	 * from the recovery blocks. It is 0 if none are left, or if no file is protected.
	 */
	double redundancy_left;
	const struct recovery_set *weakest; /* the set with that redundancy, or NULL */
};

/*
 * Return the number of recovery blocks that remain after the blocks of dead, edited, missing and
 * corrupt members are subtracted. It is negative if those members have more blocks.
 */
int64_t recovery_blocks_left(const struct recovery *r, const struct recovery_set *set);

/* Summarize the protection of the manifest's files, from their stamps and conditions. */
void recovery_summarize(const struct recovery *r, struct recovery_summary *summary_out);

#endif
