/*
 * Parses the work of an HTTP saga step, and builds its requests; see tpc-coord-http(7).
 *
 *	header Authorization @/etc/holdfast/pay.token
 *	run    POST /charges customer=:customer amount:=:amount
 *	undo   POST /charges/:charge.id/refund
 *
 * A reference, such as :customer or :charge.id, is always a whole value. It is encoded as a URL
 * component or as JSON, so no value can change the structure of a request. This module does no I/O.
 */
#ifndef CORE_TXN_HTTP_STEP_H
#define CORE_TXN_HTTP_STEP_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/span.h"
#include "core/txn/parameter.h"

enum {
	HTTP_STEP_HEADERS_MAX = 8,
	HTTP_STEP_PATH_BYTES = 2048, /* after references have been replaced */
	HTTP_STEP_BODY_BYTES = 1 << 20
};

struct http_step_header {
	struct span name, value;
	bool is_file; /* value is the absolute path of a file that holds the value */
};

struct http_step_request {
	const char *method; /* static; NULL for `undo none` */
	struct span path, fields; /* as written */
	uint64_t line; /* in the work, starting at 1 */
};

struct http_step {
	struct http_step_header headers[HTTP_STEP_HEADERS_MAX];
	size_t header_count;
	struct http_step_request run, undo;
};

/*
 * Parse work, to which the result refers, and check that each reference is either one of the
 * parameters or has the form STEP.FIELD. Return 0, or -EBADMSG with the line in *line_out, which is
 * 0 if the error concerns the work as a whole.
 */
int http_step_read(struct http_step *step, struct span work, struct txn_parameters parameters,
		   uint64_t *line_out, struct err *err) __attribute__((warn_unused_result));

/* The data that references can name. */
struct http_step_values {
	struct txn_parameters parameters;
	struct txn_parameters outputs; /* the response bodies of steps, by the steps' names */
};

/*
 * Check work like http_step_read, and also that each STEP.FIELD names one of values.outputs. Only
 * their names are used. The last is that of the step itself, which only `undo` can refer to.
 */
int http_step_check(struct span work, struct http_step_values values, uint64_t *line_out,
		    struct err *err) __attribute__((warn_unused_result));

/*
 * Append the request's path to `path`, and its fields as a JSON object to `body`, which stays empty
 * if there are none. Return 0, -ENOENT if a reference needs a step that has no output, or -EBADMSG
 * if a value is missing, unsuitable for its place, or too large.
 */
int http_step_build(const struct http_step_request *request, const struct http_step_values *values,
		    struct buf *path, struct buf *body, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Append the body of an undo request without fields: {"input":INPUT,"output":OUTPUT}. An empty span
 * gives null, and an output that is not JSON becomes a string.
 */
void http_step_write_default_undo(struct span input, struct span output, struct buf *body);

/* Return whether text can be the value of a header: it has no control characters. */
bool http_step_is_header_value(struct span text);

#endif
