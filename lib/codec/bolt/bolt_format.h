/*
 * The file format of bbolt, the B+tree database in which etcd keeps its data. Private to
 * codec/bolt.
 *
 * A file is an array of pages, and holds named key-value maps called buckets. Integers are
 * little-endian.
 *
 * - Page header: ID u64, type u16, element count u16, number of overflow pages u32.
 * - Meta page (pages 0 and 1): magic u32, version u32, page size u32, flags u32, root page u64,
 *   sequence u64, free list page u64, page count u64, transaction u64, and the FNV-1a hash of those
 *   fields. If both meta pages are valid, the one with the higher transaction number is used.
 * - Leaf element: flags u32, position u32, key size u32, value size u32.
 * - Branch element: position u32, key size u32, child page u64.
 * - The value of an element that is a bucket: root page u64, sequence u64. If the root is 0, the
 *   bucket's only leaf page follows inline.
 *
 * An element's position is the distance in bytes from the element to its key. The value follows the
 * key.
 */
#ifndef CODEC_BOLT_BOLT_FORMAT_H
#define CODEC_BOLT_BOLT_FORMAT_H

#include <stddef.h>
#include <stdint.h>

#define BOLT_MAGIC 0xED0CDAEDu

enum {
	BOLT_VERSION = 2,
	BOLT_PAGE_BRANCH = 1,
	BOLT_PAGE_LEAF = 2,
	BOLT_PAGE_META = 4,
	BOLT_ELEMENT_BUCKET = 1,
	BOLT_META_PAGES = 2,
	BOLT_HEADER_BYTES = 16,
	BOLT_ELEMENT_BYTES = 16,
	BOLT_BUCKET_BYTES = 16,
	BOLT_META_BYTES = 56 /* without the hash */
};

/* Return the hash of the BOLT_META_BYTES at `fields`. */
static inline uint64_t bolt_meta_hash(const char *fields)
{
	uint64_t hash = 0xcbf29ce484222325;

	for (size_t i = 0; i < BOLT_META_BYTES; i++)
		hash = (hash ^ (uint8_t)fields[i]) * 0x100000001b3;
	return hash;
}

#endif
