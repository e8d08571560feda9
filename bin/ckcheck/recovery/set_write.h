/*
 * Writes one PAR2 set into an archive's recovery directory. The files are verified against the
 * manifest first, so that corrupt data is never encoded.
 */
#ifndef CKCHECK_RECOVERY_SET_WRITE_H
#define CKCHECK_RECOVERY_SET_WRITE_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "bin/ckcheck/recovery/recovery_renew.h"

struct set_writer;

/*
 * Create a writer that adds sets to `r`, and adds to the counts in `result`. All three arguments
 * must outlive it. `bytes` is the total size of the files, for the progress meter.
 */
struct set_writer *set_writer_new(struct recovery *r, const struct recovery_renew_options *options,
				  struct recovery_renew_result *result, uint64_t bytes);
void set_writer_free(struct set_writer *w);

/*
 * Verify the files of one group (grouping.h), given as indexes of lines in the order of their
 * names, and write a durable set of those that match. The others get their conditions as described
 * for recovery_renew. Return 1 if a set was appended to the inventory, 0 if no file was left for
 * it, or a negative errno.
 */
[[nodiscard]] int set_write(struct set_writer *w, const uint32_t *lines, size_t count,
			    uint32_t redundancy, struct err *err);

#endif
