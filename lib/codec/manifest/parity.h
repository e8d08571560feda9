/*
 * The table of a parity set: its files, a CRC-32C for each of their blocks, and which of the files
 * hold parity. Each parity file begins with this table and ends with a copy of it:
 *
 *	head, table, zeros to a multiple of 4096, parity, table, head
 *
 * Parity is the code of PAR2 over whole files, with the exponents 0 and 1. That of exponent 0 is
 * their XOR. Numbers are big-endian.
 */
#ifndef CODEC_MANIFEST_PARITY_H
#define CODEC_MANIFEST_PARITY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"

enum {
	PARITY_DATA_MAX = 255, /* files that one set protects */
	PARITY_SUMS_MAX = 2, /* parity files of a set */
	PARITY_HEAD_BYTES = 28,
	PARITY_BLOCK_BYTES = 64 << 10, /* the smallest */
	PARITY_BLOCKS_MAX = 1 << 18, /* of a file; there are larger blocks instead of more */
	LIMIT_PARITY_TABLE_BYTES = 320 << 20
};

struct parity_file {
	char *name; /* relative, and inside of the folder where names start */
	uint64_t size; /* of a parity file: of the parity in it */
	uint32_t *crcs; /* one a block; the last block may be shorter */
	size_t block_count;
};

struct parity_set {
	uint64_t block_size;
	size_t data_count, parity_count;
	/* The data files, and behind them those with parity, each as large as the largest. */
	struct parity_file files[PARITY_DATA_MAX + PARITY_SUMS_MAX];
};

struct parity_set *parity_new(void);
void parity_free(struct parity_set *set); /* NULL is fine */

/* Adds a file, with room for its checksums: the data files first. block_size is set. */
void parity_add(struct parity_set *set, struct span name, uint64_t size, bool is_parity);

/* The size of the blocks of files that are no larger than `size`. */
uint64_t parity_block_size(uint64_t size);

/* Where the parity of a file with this table begins. */
uint64_t parity_offset(size_t table_size);

/* Appends the table. 0, or -EMSGSIZE past the cap of the buffer. */
int parity_write(const struct parity_set *set, struct buf *table)
	__attribute__((warn_unused_result));

/* The head that belongs to a table. */
void parity_write_head(struct span table, char head[static PARITY_HEAD_BYTES]);

/* The size of the table that this head is of, 0 where it is none. */
size_t parity_read_head(const char head[static PARITY_HEAD_BYTES]);

/* Whether the table is the one that the head is of. */
bool parity_fits(const char head[static PARITY_HEAD_BYTES], struct span table);

/* Adds what a table says to an empty set. 0, or -EBADMSG with a reason. */
int parity_read(struct parity_set *set, struct span table, struct err *err)
	__attribute__((warn_unused_result));

/* The size of the parity over the data files: that of the largest, made even. */
uint64_t parity_length(const struct parity_set *set);

/* Adds bytes of a file to the checksums of its blocks. They come in their order, from `at` on. */
void parity_add_crc(struct parity_file *file, uint64_t block_size, uint64_t at, struct span bytes);

#endif
