/*
 * Fast CRC-32 and CRC-32C. Start with a sum of 0 and pass each result to the next call:
 * crc32_gzip(crc32_gzip(0, a), b) is the CRC of a followed by b.
 */
#ifndef CODEC_CRC_CRC_H
#define CODEC_CRC_CRC_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

/* Load the library of these functions now, or exit (see os/required_library.h). */
void crc_load(void);

/*
 * Update the CRC-32 of gzip, zip and PNG (reflected, polynomial 0x04c11db7). The check value for
 * "123456789" is cbf43926.
 */
uint32_t crc32_gzip(uint32_t sum, struct span bytes);

/*
 * Update the CRC-32C of iSCSI and ext4 (Castagnoli; reflected, polynomial 0x1edc6f41). The check
 * value for "123456789" is e3069283.
 */
uint32_t crc32c(uint32_t sum, struct span bytes);

/* Set sums[i] to the CRC-32 of texts[i]. This avoids the per-call overhead for short inputs. */
void crc32_batch(const struct span *texts, size_t count, uint32_t *sums);

/*
 * Combine the CRCs of two inputs into that of their concatenation. size is the length of the second
 * input in bytes.
 */
uint32_t crc32_join(uint32_t first, uint32_t second, uint64_t size);
uint32_t crc32c_join(uint32_t first, uint32_t second, uint64_t size);

#endif
