/*
 * A file of all that a monitor learns (core/detect/input), for hbmon replay and hbmon simulate. It
 * is written behind what is there, each start of a monitor with a head of its own:
 *
 *	hbmon-record  1  detect_us  wall_us
 *
 * wall_us is the time since 1970 at which the clock of the inputs was 0.
 */
#ifndef HBMON_RECORDING_H
#define HBMON_RECORDING_H

#include "base/err.h"
#include "core/detect/input.h"
#include "net/loop.h"

#define RECORDING_HEAD "hbmon-record\t1\t"

struct recording;

/* 0 or a negative errno. */
int recording_open(struct recording **out, const char *path, uint64_t detect_us, struct loop *loop,
		   struct err *err) __attribute__((warn_unused_result));

/* Reaches the file within a second. Nothing more is kept after an error, which is told. */
void recording_add(struct recording *r, const char *name, const struct input *in);

/* Whether nothing is being written. */
bool recording_is_idle(const struct recording *r);

/* Start writing the buffered lines now. */
void recording_flush(struct recording *r);

/* Return whether every input so far has been written. */
bool recording_is_complete(const struct recording *r);

/* Discard unflushed lines and free r, which may be NULL. The loop must have no background work. */
void recording_free(struct recording *r);

#endif
