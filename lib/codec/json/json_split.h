/*
 * Objects {...} out of lines of JSON or EDN: one a line, several in one, or one over many lines, in
 * an array or not.
 *
 *	struct objects o = OBJECTS_INIT;
 *	while ((outcome = objects_cut(&o, &line, &object)) == OBJECTS_CUT)
 *		use(object);                    // a view of the line, or until the next call
 *	objects_release(&o);
 */
#ifndef CODEC_JSON_JSON_SPLIT_H
#define CODEC_JSON_JSON_SPLIT_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/limit.h"
#include "base/span.h"

struct objects { /* private */
	struct buf text; /* of an object that began in an earlier line */
	unsigned depth; /* braces that are open */
	unsigned lists; /* arrays around the objects that are open */
	bool is_quoted, is_escaped;
};

/* A macro, so that a declaration can initialise. */
#define OBJECTS_INIT \
	{ \
		.text = BUF_INIT(LIMIT_RECORD_BYTES) \
	}

enum objects_outcome {
	OBJECTS_NONE, /* the line is used up */
	OBJECTS_CUT,
	OBJECTS_MALFORMED /* something else than objects, or one past LIMIT_RECORD_BYTES */
};

/* Takes the next object off the front of the line, which comes without its newline. */
enum objects_outcome objects_cut(struct objects *o, struct span *line, struct span *object);

/* Whether all that was begun has ended. */
bool objects_are_whole(const struct objects *o);

void objects_release(struct objects *o);

#endif
