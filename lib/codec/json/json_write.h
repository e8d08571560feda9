/*
 * Writes flat JSON objects, one per line (JSON Lines). Keys are escaped, but must be valid UTF-8.
 * Write errors are recorded in the struct out.
 *
 *	struct json_write j;
 *	json_open(&j, out);
 *	json_text(&j, "path", path);
 *	json_number(&j, "size", size);
 *	json_close(&j);
 */
#ifndef CODEC_JSON_JSON_WRITE_H
#define CODEC_JSON_JSON_WRITE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"
#include "os/out.h"

struct json_write {
	struct out *out; /* private */
	bool needs_comma; /* private */
};

/* Start an object on out. */
void json_open(struct json_write *j, struct out *out);

/* End the object and its line. */
void json_close(struct json_write *j);

/*
 * Add a string member. JSON cannot represent invalid UTF-8, so such a value is written in
 * hexadecimal, and "_hex" is appended to its key.
 */
void json_text(struct json_write *j, const char *key, struct span text);

/* Add a member whose value is an unsigned integer, or null. */
void json_number(struct json_write *j, const char *key, uint64_t number);
void json_null(struct json_write *j, const char *key);

/* Add a member whose value is already encoded as JSON. The value is not checked. */
void json_raw(struct json_write *j, const char *key, struct span value);

#endif
