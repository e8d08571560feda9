/*
 * Objects {...} out of lines of JSON or EDN: one a line, several in one, or one over many lines, in
 * an array or not.
 *
 *	struct json_split o = JSON_SPLIT_INIT;
 *	while ((outcome = json_split_next(&o, &line, &object)) == JSON_SPLIT_OBJECT)
 *		use(object);                    // a view of the line, or until the next call
 *	json_split_release(&o);
 */
#ifndef CODEC_JSON_JSON_SPLIT_H
#define CODEC_JSON_JSON_SPLIT_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/limit.h"
#include "base/span.h"

struct json_split { /* private */
	struct buf text; /* of an object that began in an earlier line */
	unsigned depth; /* braces that are open */
	unsigned lists; /* arrays around the objects that are open */
	bool is_quoted, is_escaped;
};

/* A macro, so that a declaration can initialise. */
#define JSON_SPLIT_INIT \
	{ \
		.text = BUF_INIT(LIMIT_RECORD_BYTES) \
	}

enum json_split_result {
	JSON_SPLIT_NONE, /* the line is used up */
	JSON_SPLIT_OBJECT,
	JSON_SPLIT_MALFORMED /* something else than objects, or one past LIMIT_RECORD_BYTES */
};

/* Takes the next object off the front of the line, which comes without its newline. */
enum json_split_result json_split_next(struct json_split *o, struct span *line,
				       struct span *object);

/* Whether all that was begun has ended. */
bool json_split_is_complete(const struct json_split *o);

void json_split_release(struct json_split *o);

#endif
