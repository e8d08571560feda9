/*
 * Parses untrusted JSON into a read-only tree.
 *
 * Nesting deeper than LIMIT_JSON_DEPTH is rejected before the tree is built. The caller must limit
 * the size of the input. Integers must fit in 64 signed bits; numbers with a fraction or an
 * exponent have the kind JSON_READ_OTHER.
 *
 *	struct json_value *root;
 *	if (json_read_open(&root, text, &err) < 0)
 *		...
 *	name = json_read_text(json_read_member(root, "name"));
 *	json_read_free(root);
 *
 * The accessors accept NULL, so lookups can be chained: any member of NULL is NULL, and its kind is
 * JSON_READ_NONE.
 */
#ifndef CODEC_JSON_JSON_READ_H
#define CODEC_JSON_JSON_READ_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/span.h"

struct json_value; /* owned by its tree */

enum json_read_kind {
	JSON_READ_NONE, /* the value does not exist */
	JSON_READ_NULL,
	JSON_READ_BOOL,
	JSON_READ_INTEGER,
	JSON_READ_TEXT,
	JSON_READ_ARRAY,
	JSON_READ_OBJECT,
	JSON_READ_OTHER /* a number with a fraction or an exponent */
};

/*
 * Parse text as one object or array. Return 0, or -EBADMSG with a reason in err. Duplicate keys in
 * an object are an error. The tree does not refer to text; free it with json_read_free.
 */
int json_read_open(struct json_value **root_out, struct span text, struct err *err)
	__attribute__((warn_unused_result));

/* Free a tree. root may be NULL. */
void json_read_free(struct json_value *root);

/* Return the type of a value. */
enum json_read_kind json_read_kind(const struct json_value *value);

/*
 * Return an object's member by name or an array's item by index. Return NULL if it does not exist
 * or value has another type.
 */
const struct json_value *json_read_member(const struct json_value *value, const char *name);
const struct json_value *json_read_item(const struct json_value *value, size_t index);

/* Return the number of items in an array or members in an object, or 0 for any other value. */
size_t json_read_count(const struct json_value *value);

/*
 * Return the name of the member after `name`, or of the first member if `name` is NULL. Return NULL
 * after the last member.
 */
const char *json_read_next_name(const struct json_value *value, const char *name);

/* Append the value to out as compact JSON on one line. NULL appends nothing. */
void json_read_copy(const struct json_value *value, struct buf *out);

/*
 * Return the bytes of a string, or an empty span for any other value. They may include NUL, and are
 * valid until the tree is freed.
 */
struct span json_read_text(const struct json_value *value);

#endif
