/*
 * Files that one thread hashes side by side (codec/digest/digest_many), in rounds. A small file is
 * read whole and has one round; a longer one stays open, and has a piece in each round.
 *
 *	while (m.count < MANY_FILES_MAX && many_files_add(&m, next job, ...))
 *		;
 *	many_files_read(&m);  hash the piece of each;  many_files_leave(&m, fn, context);
 */
#ifndef INTEGRITY_SCAN_HASH_MANY_H
#define INTEGRITY_SCAN_HASH_MANY_H

#include <stdbool.h>
#include <stdint.h>

#include "codec/digest/digest_many.h"
#include "integrity/scan/hash_file.h"

struct many_file {
	struct hash_job *job;
	struct span piece; /* of this round */
	bool is_long;
	bool has_failed; /* could not be read, or has changed: it has to be read again, alone */
	int fd; /* -1: the piece is its last one */
	struct stat before; /* private */
	struct digest_stream streams[DIGEST_COUNT];
};

struct many_files {
	const struct hasher_config *config;
	struct many_file files[MANY_FILES_MAX];
	unsigned count;
	char *room; /* private; its own pages, of which only those in use cost memory */
	size_t used; /* private: of room, in this round */
};

/*
 * Opens the file and keeps the job. False where it is better read alone, or is in any way odd:
 * nothing has happened then. There must be room for one more.
 */
bool many_files_add(struct many_files *m, struct hash_job *job);

/* Reads the next piece of each long file. */
void many_files_read(struct many_files *m);

/* Ends the round: calls fn for the files that have ended or failed, and forgets them. */
typedef void many_files_fn(void *context, struct many_file *file);
void many_files_leave(struct many_files *m, many_files_fn *fn, void *context);

/* None is kept any more. */
void many_files_release(struct many_files *m);

#endif
