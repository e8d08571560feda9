/*
 * Shows a progress line on stderr with the bytes read, the rate, the time remaining and a current
 * file. A background thread redraws it four times per second; worker threads only update counters.
 *
 *	struct progress p = { .count = walk_total, .context = &what };
 *	progress_start(&p, mode);
 *	...progress_add(&p, path, size)...     // from any thread
 *	progress_end(&p);
 */
#ifndef CLI_PROGRESS_H
#define CLI_PROGRESS_H

#include <stdatomic.h>
#include <stdint.h>

enum {
	PROGRESS_NAME_BYTES = 256
};

enum progress_mode {
	PROGRESS_AUTO, /* after one second, if stderr is a terminal */
	PROGRESS_ON,
	PROGRESS_OFF
};

/*
 * Return the total number of bytes to read, or 0 if it is unknown. This is called on a separate
 * thread once progress is displayed, and must return promptly when *is_ending becomes true. The
 * result is added to bytes_total. directory_fd refers to the working directory at the time of
 * progress_start, and must not be closed.
 */
typedef uint64_t progress_count(const void *context, int directory_fd,
				const atomic_bool *is_ending);

struct progress {
	_Atomic uint64_t bytes_total; /* 0: unknown */
	_Atomic uint64_t files; /* completed files, if the caller counts them */
	uint64_t files_total; /* if set, bytes_total covers only the files that were begun */
	progress_count *count; /* may be NULL */
	const void *context; /* passed to count */
	_Atomic uint64_t bytes; /* this and the following members are private */
	atomic_int name_state;
	char name[PROGRESS_NAME_BYTES];
	struct progress_drawer *drawer;
};

/*
 * Start the display, subject to mode. The private members of p must be zero, and p must stay valid
 * until progress_end. If no thread can be created, show nothing.
 */
void progress_start(struct progress *p, enum progress_mode mode);

/*
 * Limit the rate at which the threads of this process read, in bytes per second; 0 means no limit.
 * The limit applies to all reads that are passed to progress_add. Set it before starting threads.
 */
void progress_limit_rate(uint64_t bytes_per_s);

/*
 * Record that bytes were read from path, and sleep as long as the rate limit requires. Thread-safe;
 * p may be NULL, and path is then ignored.
 */
void progress_add(struct progress *p, const char *path, uint64_t bytes);

/* Add bytes to the expected total. Thread-safe; p may be NULL. */
void progress_expect(struct progress *p, uint64_t bytes);

/* Subtract bytes that need not be read after all from the expected total. Thread-safe. */
void progress_skip(struct progress *p, uint64_t bytes);

/* Stop the display and erase the line. Do nothing if the display was not started. */
void progress_end(struct progress *p);

#endif
