/*
 * JSON read in one pass, value by value, without a tree and without memory: for who knows what to
 * expect (codec/json/json_read is for the rest). Errors stick: after the first one every question
 * is answered with "no more", and the error is asked for once, at the end.
 *
 *	json_pull_init(&p, text);
 *	if (json_pull_value(&p, &raw) == JSON_PULL_OBJECT)
 *		while (json_pull_member(&p, &name))
 *			if (span_equal(name, SPAN_LITERAL("size")))
 *				kind = json_pull_value(&p, &raw);       // each value once
 *			else
 *				json_pull_skip(&p);
 *	if (p.error != 0)
 *		...
 *
 * Nesting stops at LIMIT_JSON_DEPTH. Reasons are in the words of Go's encoding/json, which clients
 * of the store's API know.
 */
#ifndef CODEC_JSON_JSON_PULL_H
#define CODEC_JSON_JSON_PULL_H

#include <stdbool.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/span.h"

enum json_pull_kind {
	JSON_PULL_NONE, /* an error */
	JSON_PULL_NULL,
	JSON_PULL_BOOL,
	JSON_PULL_NUMBER,
	JSON_PULL_STRING,
	JSON_PULL_ARRAY,
	JSON_PULL_OBJECT
};

struct json_pull {
	struct span rest; /* what was not read yet: other values may stand there */
	int error; /* 0, or -EBADMSG */
	struct err reason;
	unsigned depth; /* private */
	bool wants_comma; /* private */
};

void json_pull_init(struct json_pull *p, struct span text);

/*
 * The next value. raw has the characters of a number, a literal or, without its quotes, a string.
 * An object's members and an array's items have to be pulled next, all of them.
 */
enum json_pull_kind json_pull_value(struct json_pull *p, struct span *raw);

/* In an object: the next name, whose value follows; false behind the last. */
bool json_pull_member(struct json_pull *p, struct span *name);

/* In an array: whether an item follows. */
bool json_pull_item(struct json_pull *p);

/* Reads the next value with all that is in it. */
void json_pull_skip(struct json_pull *p);

/* The text of a raw string: a view where nothing is escaped, else in the arena. */
struct span json_pull_text(struct span raw, struct arena *arena);

/* Skips blanks; whether nothing else is left. */
bool json_pull_is_end(struct json_pull *p);

#endif
