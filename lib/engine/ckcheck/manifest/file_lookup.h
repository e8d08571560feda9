/*
 * Finds the manifest entries for files that the user has named, in one pass over the manifest.
 *
 * A file is looked up relative to the manifest's directory, then as typed, and then by its last
 * component. The first rule that finds an entry decides, whatever the file contains.
 */
#ifndef ENGINE_CKCHECK_MANIFEST_FILE_LOOKUP_H
#define ENGINE_CKCHECK_MANIFEST_FILE_LOOKUP_H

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
