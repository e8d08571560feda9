/*
 * Small files are read whole and wait, until there are enough of them to be hashed together
 * (codec/digest_many). Each thread has its own.
 */
#ifndef CKCHECK_HASH_SMALL_H
#define CKCHECK_HASH_SMALL_H

#include <stdbool.h>
#include <stdint.h>

#include "hash_file.h"

enum {
	SMALL_FILES_MAX = 16,
	SMALL_FILE_BYTES = 64 << 10 /* what a small file has at most */
};

struct small_files {
	char *room; /* private; its own pages, of which only those in use cost memory */
	struct hash_job *jobs[SMALL_FILES_MAX]; /* those that wait */
	struct span texts[SMALL_FILES_MAX];
	unsigned count;
};

/*
 * Reads the file and keeps the job. False where it is no small regular file that could be read in
 * one piece: nothing has happened then. There must be room for one more.
 */
bool small_files_add(struct small_files *s, struct hash_job *job);

void small_files_release(struct small_files *s);

#endif
