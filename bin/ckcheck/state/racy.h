/*
 * Avoids recording a file's stamp (size, timestamps and inode) in the state file while another
 * write could still leave that stamp unchanged.
 *
 * File timestamps advance in ticks. A stamp is "racy" during the tick in which the file was last
 * written: a second write in that tick changes the contents but not the stamp, so the edit would
 * later look like corruption. A file is therefore read only after that tick has passed. One wait
 * covers all files that were written before the run began.
 */
#ifndef CKCHECK_STATE_RACY_H
#define CKCHECK_STATE_RACY_H

#include <stdint.h>

#include "bin/ckcheck/state/stamp.h"

/*
 * Wait until `stamp` is no longer racy, and add the time to *waited_ms. Return false if it still
 * is, because the file system's clock is ahead or because *waited_ms has reached ten seconds.
 */
bool racy_wait(const struct stamp *stamp, uint64_t *waited_ms);

/* Return the stamp to record. A racy one has no ctime, so the next update reads the file again. */
struct stamp racy_stamp(const struct stamp *stamp, bool is_racy);

#endif
