/*
 * Finds the manifest entries for the files that the user names in `ckcheck check --manifest
 * MANIFEST FILE...`, in one pass over the manifest.
 *
 * Each file is looked up first by its path relative to the manifest's directory, then by its path
 * as typed, and then by its last path component. The first lookup that finds an entry is final,
 * even if the file does not match that entry's checksum.
 */
#ifndef CKCHECK_CHECK_FILE_LOOKUP_H
#define CKCHECK_CHECK_FILE_LOOKUP_H

#include "cli/opt.h"
#include "codec/manifest/manifest.h"

struct file_lookup;

/* Create a lookup, which borrows both arguments. */
struct file_lookup *file_lookup_new(const char *manifest, struct opt_operands files);
void file_lookup_free(struct file_lookup *l); /* accepts NULL */

/* Keep a copy of an entry if it may belong to one of the files. Links are ignored. */
void file_lookup_add(struct file_lookup *l, const struct manifest_entry *entry, uint64_t line);

/* Receives an entry whose name is the file's path as typed, and the number of its line. */
typedef void file_lookup_fn(void *context, const struct manifest_entry *entry, uint64_t line);

/*
 * Pass all entries of each file to fn. Log each file that is unlisted (EXIT_NO_INPUT) or ambiguous
 * (EXIT_USAGE), and return the worst status.
 */
enum exit_code file_lookup_finish(const struct file_lookup *l, file_lookup_fn *fn, void *context);

#endif
