/*
 * How far long work is, as one line on stderr: bytes read, rate, time left, and a file that is
 * being read. A thread of its own draws it four times a second; whoever reads only counts.
 *
 *	struct progress p = { .count = walk_total, .context = &what };
 *	progress_start(&p, mode);
 *	...progress_add(&p, path, size)...     // by any thread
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
	PROGRESS_AUTO, /* where stderr is a terminal, after a second */
	PROGRESS_ON,
	PROGRESS_OFF
};

/*
 * How many bytes there are to read, or 0 where nobody can say. Called by a thread of its own once
 * the work takes long; folder is what was the current folder at the start. It gives up as soon as
 * is_ending is true.
 */
typedef uint64_t progress_count(const void *context, int folder, const atomic_bool *is_ending);

struct progress {
	_Atomic uint64_t bytes_total; /* 0: not known */
	_Atomic uint64_t files; /* that are done, where they are counted */
	progress_count *count; /* or NULL */
	const void *context; /* of count */
	_Atomic uint64_t bytes; /* private, as the rest */
	atomic_int name_state;
	char name[PROGRESS_NAME_BYTES];
	struct progress_drawer *drawer;
};

void progress_start(struct progress *p, enum progress_mode mode);

/* So many bytes of this file were read. p may be NULL. */
void progress_add(struct progress *p, const char *path, uint64_t bytes);

/* More work is known of. p may be NULL. */
void progress_expect(struct progress *p, uint64_t bytes);

/* Erases the line. Does nothing when nothing was started. */
void progress_end(struct progress *p);

#endif
