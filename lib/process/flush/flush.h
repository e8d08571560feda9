/*
 * Flushes the file systems to disk before a tool stores the result of a command. Otherwise, a power
 * failure could keep the stored result, but lose the files that the command wrote.
 *
 * No signal interrupts a flush, and a slow disk can delay it without limit. The flush therefore
 * runs in a child process, while the caller remains free to renew a lease, or to give up. The child
 * closes the caller's descriptors, and is exempt from supervision (process/supervisor/shelter.h),
 * so no supervisor, lock or pipe waits for it.
 *
 * A flush is not confirmed if a local file system that was writable when the command started fails
 * it, has failed another flush since, or has been made read-only by the kernel:
 *
 *	flush_prepare(&baseline);
 *	... run the command ...
 *	flush_start(&f, &baseline, "--no-sync");
 */
#ifndef PROCESS_FLUSH_FLUSH_H
#define PROCESS_FLUSH_FLUSH_H

#include <stdint.h>
#include <sys/types.h>

#include "process/flush/flush_baseline.h"

enum flush_state {
	FLUSH_RUNNING,
	FLUSH_DONE,
	FLUSH_UNCONFIRMED /* the child was killed, or a file system has lost a write */
};

/* A child that serves one flush after another, which saves a fork for each. All is private. */
struct flusher {
	pid_t child; /* 0: there is none, as in a zeroed flusher */
	int socket;
	bool is_busy;
};

struct flush {
	int fd; /* becomes readable when the flush ends; -1 after that */
	/* Private. */
	enum flush_state state;
	pid_t child;
	struct flusher *flusher; /* instead of a child of its own; or NULL */
	uint64_t warn_ms;
	const char *opt_out;
};

/*
 * Replace *baseline before a command starts. A disk that is recorded as dead may have been
 * repaired, so it is flushed first, which blocks for up to two seconds.
 */
void flush_prepare(struct flush_baseline *baseline);

/*
 * Start a flush. If no child can be created, call sync(2) before returning. The baseline must not
 * be newer than any command whose work is flushed, and is not used after the call.
 * opt_out is the setting that disables the flush, for a hint; it must outlive f.
 */
void flush_start(struct flush *f, const struct flush_baseline *baseline, const char *opt_out);

/* Like flush_start, in the flusher's child. Its previous flush must have ended or been released. */
void flusher_start(struct flusher *flusher, struct flush *f, const struct flush_baseline *baseline,
		   const char *opt_out);

/* Let the flusher's child exit, and reap it unless it is still at work. */
void flusher_close(struct flusher *flusher);

/*
 * Return the state without blocking. Log one warning if the flush has run for ten seconds, and one
 * if it is done but has skipped a file system, such as a dead network mount.
 */
enum flush_state flush_check(struct flush *f);

/* Return the time after which flush_check is due even if fd is not readable, or UINT64_MAX. */
uint64_t flush_due_ms(const struct flush *f);

/* Stop waiting. A child that is still running exits by itself, and is not reaped. */
void flush_release(struct flush *f);

/*
 * Flush work that no command did, and wait without limit. Return whether the flush was confirmed.
 */
[[nodiscard]] bool flush_run(const char *opt_out);

#endif
