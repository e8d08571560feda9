/*
 * The journal of the job table: the file "journal" in the state directory, to which records are
 * appended. Each record has this header:
 *
 *	checksum u32	CRC-32C of the rest of the record
 *	size u32	of the body
 *	unsynced u32	the number of bytes before the record that might not have been durable yet
 *
 * A crash can only damage records that were not durable. Damage therefore marks the end of the
 * journal, unless a later record shows that the damaged one had been synced.
 *
 * Unlike storage/wal, this journal stays usable after a failed append, so a full disk is a
 * temporary condition. It also takes little space when it has few records.
 *
 * Functions that return int return 0 or a negative errno.
 */
#ifndef RPC_JOB_JOB_JOURNAL_H
#define RPC_JOB_JOB_JOURNAL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"

enum {
	JOB_JOURNAL_HEAD_BYTES = 12
};

/* The location of a record, including its header. */
struct job_place {
	uint32_t offset, size;
};

struct job_journal {
	int dir_fd; /* borrowed */
	int fd;
	uint32_t size;
	uint32_t synced; /* the owner sets it after a sync; 0 after opening */
	uint32_t discarded; /* bytes of a damaged tail that job_journal_open has dropped */
	uint32_t allocated; /* private: the size of the file, whose end is filled with zeros */
};

/* Receive a record. A negative errno stops the replay. */
typedef int job_replay_fn(void *arg, struct span body, struct job_place place);

/*
 * Open or create the journal, replay it, and discard a torn tail. Nothing is synced. Return
 * -EBADMSG if a durable record is corrupt. Close j->fd in any case.
 */
int job_journal_open(struct job_journal *j, int dir_fd, job_replay_fn *replay, void *arg,
		     struct err *err) __attribute__((warn_unused_result));

/* Replay the journal of a directory without changing anything. */
int job_journal_inspect(int dir_fd, job_replay_fn *replay, void *arg)
	__attribute__((warn_unused_result));

/*
 * Write a record, without a sync. An append that is not is_urgent fails unless there is also space
 * for some urgent ones, so that accepted jobs can be completed on a full disk.
 */
int job_journal_append(struct job_journal *j, struct span body, bool is_urgent,
		       struct job_place *out) __attribute__((warn_unused_result));

/* Read a record into `room`, and point *body into it. */
int job_journal_read(const struct job_journal *j, struct job_place place, struct buf *room,
		     struct span *body) __attribute__((warn_unused_result));

/*
 * Replace the journal file with one that has only these records, describe it in *out, and update
 * the places. This blocks, and may run on another thread while j is only read. After a success, the
 * caller must sync the directory before it relies on a further append.
 */
int job_journal_rewrite(const struct job_journal *j, struct job_place *places, size_t count,
			struct job_journal *out) __attribute__((warn_unused_result));

#endif
