/*
 * The data folder of a member. It is locked, so that one process uses it at a time.
 *
 *	DIR/meta        two copies of what struct data_directory says, each with a sum
 *	DIR/lock        locked while a process uses the folder
 *	DIR/log/        storage/wal
 *	DIR/snapshot.*  storage/snapshot_file
 *
 * A folder belongs to one cluster, member and protocol. Opening it for another one fails, and the
 * error names both.
 */
#ifndef STORAGE_DATA_DIRECTORY_H
#define STORAGE_DATA_DIRECTORY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

enum {
	DATA_DIRECTORY_PROTOCOL_BYTES = 16
};

struct data_directory {
	uint64_t cluster, member;
	char protocol[DATA_DIRECTORY_PROTOCOL_BYTES];
	uint64_t secret; /* random, drawn when the folder was made */
	uint64_t incarnation; /* names the folder: another one when it was made anew */
	uint64_t boots; /* how often it was opened, this time included */
	uint64_t boot; /* names this opening: never the same again, in a folder made anew neither */
	bool is_new;
	bool has_log; /* one was begun: if it is gone, it was lost */
	bool has_bad_copy; /* the meta file: one is damaged, the other whole */
	int lock_fd; /* private */
};

struct data_directory_identity {
	uint64_t cluster, member; /* 0: whatever is there; a new folder needs them */
	const char *protocol; /* NULL: the same */
	bool has_own_count; /* the owner counts its starts: then only a new folder is written */
};

/*
 * Makes the folder if it is missing, locks it and counts the start. -EBUSY: in use; -EINVAL: of
 * another cluster, member, protocol or format; -EBADMSG: damaged.
 */
int data_directory_open(struct data_directory *f, const char *dir,
			const struct data_directory_identity *identity, struct err *err)
	__attribute__((warn_unused_result));

/* Notes that there is a log, before anything is promised. */
int data_directory_mark_log_created(struct data_directory *f, const char *dir, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Opens a folder for looking: locks it, so that no member runs, and changes nothing but to make a
 * lock file that is missing. -ENOENT where there is no folder.
 */
int data_directory_inspect(struct data_directory *f, const char *dir, struct err *err)
	__attribute__((warn_unused_result));

/* The same without the lock, also while another process uses the folder. */
int data_directory_peek(struct data_directory *f, const char *dir, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Whether the folder is still there and the same. Otherwise it was removed or replaced, and another
 * process may begin in its place.
 */
bool data_directory_is_unchanged(const struct data_directory *f, const char *dir);

/* Gives the folder free. One that was never opened is fine if lock_fd is -1. */
void data_directory_release(struct data_directory *f);

#endif
