/*
 * Files that one thread hashes side by side (codec/digest/digest_many), in rounds. A small file is
 * read whole and has one round; a longer one stays open, and has a piece in each round.
 *
 *	while (m.count < HASH_MANY_MAX && hash_many_add(&m, next job, ...))
 *		;
 *	hash_many_read(&m);  hash the piece of each;  hash_many_end_round(&m, fn, context);
 */
#ifndef INTEGRITY_SCAN_HASH_MANY_H
#define INTEGRITY_SCAN_HASH_MANY_H

#include <stdbool.h>
#include <stdint.h>

#include "codec/digest/digest_many.h"
#include "integrity/scan/hash_file.h"

struct hash_many_file {
	struct hash_job *job;
	struct span piece; /* of this round */
	bool is_long;
	bool has_failed; /* could not be read, or has changed: it has to be read again, alone */
	int fd; /* -1: the piece is its last one */
	struct stat before; /* private */
	struct digest_stream streams[DIGEST_COUNT];
};

struct hash_many {
	const struct hasher_config *config;
	struct hash_many_file files[HASH_MANY_MAX];
	unsigned count;
	char *buffer; /* private; its own pages, of which only those in use cost memory */
	size_t used; /* private: of room, in this round */
};

/*
 * Opens the file and keeps the job. False where it is better read alone, or is in any way odd:
 * nothing has happened then. There must be room for one more.
 */
bool hash_many_add(struct hash_many *m, struct hash_job *job);

/* Reads the next piece of each long file. */
void hash_many_read(struct hash_many *m);

/* Ends the round: calls fn for the files that have ended or failed, and forgets them. */
typedef void hash_many_fn(void *context, struct hash_many_file *file);
void hash_many_end_round(struct hash_many *m, hash_many_fn *fn, void *context);

/* None is kept any more. */
void hash_many_release(struct hash_many *m);

#endif
