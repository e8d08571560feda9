/*
 * Chooses the block size and the number of recovery blocks for a new PAR2 set of an archive. This
 * module performs no I/O.
 */
#ifndef CKCHECK_RECOVERY_SET_GEOMETRY_H
#define CKCHECK_RECOVERY_SET_GEOMETRY_H

#include <stddef.h>
#include <stdint.h>

struct set_geometry {
	uint64_t block_size; /* in bytes */
	uint32_t block_count, recovery_count;
};

struct set_geometry_file {
	uint64_t size; /* in bytes; not 0 */
	uint32_t links; /* number of names that the file has in this set; at least 1 */
};

/*
 * Return the geometry for 1 to LIMIT_SET_MEMBERS files. The recovery blocks amount to at least
 * `redundancy` percent of the data blocks, and always suffice for the loss of one 4 KiB sector.
 * The block size exceeds LIMIT_PAR2_SLICE_BYTES if the files are too large for PAR2.
 */
struct set_geometry set_geometry_choose(const struct set_geometry_file *files, size_t count,
					uint32_t redundancy);

#endif
