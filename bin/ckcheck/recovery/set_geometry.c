/*
 * Chooses the block size and the number of recovery blocks for a new PAR2 set of an archive.
 *
 * More blocks tolerate scattered damage better, but take longer to encode. The compromise is about
 * 2,000 data blocks (BLOCKS). Padding each of 500 files to whole blocks then adds at most a quarter
 * to the data.
 *
 * Blocks are aligned with disk sectors, so that a lost sector damages as few blocks as possible. A
 * block is smaller than a sector only if that saves space, as it does for tiny files.
 */
#include "bin/ckcheck/recovery/set_geometry.h"

#include "codec/manifest/par2.h"

#include "base/banned.h"

enum {
	BLOCKS = 2000,
	SECTOR_BYTES = 4096,
	BLOCK_BYTES_MIN = 64,
	CHECKSUM_BYTES = 2 * 20 /* for each block, in the index file and in the volume */
};

/*
 * Return the geometry for one block size. There are enough recovery blocks for `redundancy` percent
 * of the data blocks, and for the worst loss that one bad sector can cause.
 */
static struct set_geometry geometry_for(const struct set_geometry_file *files, size_t count,
					uint32_t redundancy, uint64_t block_size)
{
	uint64_t blocks = 0, worst_loss = 0, recovery;

	for (size_t i = 0; i < count; i++) {
		uint64_t sector = files[i].size < SECTOR_BYTES ? files[i].size : SECTOR_BYTES;
		/* A bad sector damages the file under each of its names in the set. */
		uint64_t loss = par2_slices_of(sector, block_size) * files[i].links;

		blocks += par2_slices_of(files[i].size, block_size);
		worst_loss = loss > worst_loss ? loss : worst_loss;
	}
	recovery = (blocks * redundancy + 99) / 100; /* rounded up */
	return (struct set_geometry){
		.block_size = block_size,
		.block_count = (uint32_t)blocks,
		.recovery_count = (uint32_t)(recovery > worst_loss ? recovery : worst_loss)
	};
}

/* Return the bytes that depend on the geometry. */
static uint64_t space_of(struct set_geometry g)
{
	return (uint64_t)g.block_count * CHECKSUM_BYTES +
	       g.recovery_count * (PAR2_RECOVERY_HEAD_BYTES + g.block_size);
}

struct set_geometry set_geometry_choose(const struct set_geometry_file *files, size_t count,
					uint32_t redundancy)
{
	uint64_t bytes = 0, size;
	struct set_geometry best;

	for (size_t i = 0; i < count; i++)
		bytes += files[i].size;
	/* Aim at BLOCKS blocks, each a whole number of sectors. */
	size = (bytes / BLOCKS / SECTOR_BYTES + 1) * SECTOR_BYTES;
	/* If that exceeds the largest block size, use more blocks, provided that PAR2 allows it. */
	if (size > LIMIT_PAR2_SLICE_BYTES &&
	    par2_slices_of(bytes, LIMIT_PAR2_SLICE_BYTES) + count <= PAR2_SLICES_MAX)
		size = LIMIT_PAR2_SLICE_BYTES;
	best = geometry_for(files, count, redundancy, size);
	/* For a small set, try halving the blocks, and keep the size that takes the least space. */
	while (size <= SECTOR_BYTES && size > BLOCK_BYTES_MIN) {
		struct set_geometry smaller = geometry_for(files, count, redundancy, size / 2);

		size /= 2;
		if (smaller.block_count <= 2 * BLOCKS && space_of(smaller) < space_of(best))
			best = smaller;
	}
	return best;
}
