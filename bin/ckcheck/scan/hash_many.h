/*
 * Reads a batch of files for multi-buffer hashing on one thread (codec/digest/digest_many). The
 * work proceeds in rounds. A small file is read whole and finishes in one round; a long file stays
 * open and contributes one piece per round.
 *
 *	while (m.count < HASH_MANY_MAX && hash_many_add(&m, next_job()) == HASH_QUEUED)
 *		;
 *	hash_many_read(&m);
 *	...hash each file's piece...
 *	hash_many_end_round(&m, fn, context);
 */
#ifndef CKCHECK_SCAN_HASH_MANY_H
#define CKCHECK_SCAN_HASH_MANY_H

#include <stdint.h>

#include "codec/digest/digest_many.h"
#include "bin/ckcheck/scan/hash_file.h"

struct hash_many_file {
	struct hash_job *job;
	struct span piece; /* the data for this round */
	bool is_long; /* larger than SMALL_FILE_BYTES */
	bool has_failed; /* unreadable or changed; must be reread with hasher_run */
	int fd; /* -1 once the last piece has been read */
	struct stat before; /* private */
	struct digest_stream streams[DIGEST_COUNT];
};

/* Zero-initialize the struct, and set config, before use. */
struct hash_many {
	const struct hasher_config *config;
	struct hash_many_file files[HASH_MANY_MAX];
	unsigned count;
	char *buffer; /* private; page-aligned, and unused pages cost no memory */
	size_t used; /* private: bytes of buffer used in this round */
};

/*
 * Open the job's file and add it to the batch, which must not be full. The batch is unchanged
 * unless the result is HASH_QUEUED.
 */
enum hash_admission hash_many_add(struct hash_many *m, struct hash_job *job);

/* Read the next piece of each long file. */
void hash_many_read(struct hash_many *m);

/* Called for a file that has finished or failed. */
typedef void hash_many_fn(void *context, struct hash_many_file *file);

/* End the round: call fn for each finished or failed file, and remove it from the batch. */
void hash_many_end_round(struct hash_many *m, hash_many_fn *fn, void *context);

/* Free the buffer. The batch must be empty. */
void hash_many_release(struct hash_many *m);

#endif
