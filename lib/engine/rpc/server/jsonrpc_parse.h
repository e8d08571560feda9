/*
 * Parses JSON-RPC 2.0 requests, and converts their parameters to the arguments of a command.
 * Numbers are never converted, so 1.10 and integers of any size keep their text.
 *
 *	r = jsonrpc_body_open(&body, text);
 *	while (jsonrpc_body_next(&body, &message))
 *		if (message.is_valid)
 *			r = jsonrpc_add_arguments(message.params, method->arguments, &out, &err);
 *
 * All spans are views of the request's text.
 */
#ifndef ENGINE_RPC_SERVER_JSONRPC_PARSE_H
#define ENGINE_RPC_SERVER_JSONRPC_PARSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/span.h"
#include "codec/json/json_pull.h"
#include "engine/rpc/method/condition.h"

struct jsonrpc_body {
	bool is_batch;
	size_t count; /* of messages */
	size_t taken; /* private */
	struct json_pull parser; /* private */
};

struct jsonrpc_message {
	bool has_version; /* it is an object with a member "jsonrpc" */
	bool is_valid; /* it is a request or a notification, so the members below are set */
	struct span method; /* the contents of a JSON string; see json_pull_text */
	struct span id; /* JSON text; empty for a notification */
	struct span params; /* JSON text; empty if absent */
};

struct jsonrpc_arguments {
	struct buf text; /* NUL-terminated strings; the caller initializes and releases it */
	uint32_t count;
};

/* Start reading a request or a batch. Return 0, or -EBADMSG unless json_pull_is_valid. */
int jsonrpc_body_open(struct jsonrpc_body *body, struct span text)
	__attribute__((warn_unused_result));

/* Read the next message. Return false after the last one. */
bool jsonrpc_body_next(struct jsonrpc_body *body, struct jsonrpc_message *out);

/*
 * Append the params of a valid message as arguments: a string without its quotes and escapes, and
 * any other value as it was written.
 *
 * Named parameters are put in the order of the declared arguments. A null counts as
 * absent, and an array supplies the values of NAME....
 *
 * Return 0, or -EINVAL with a message that contains no text from the request.
 */
int jsonrpc_add_arguments(struct span params, struct conditions declared,
			  struct jsonrpc_arguments *out, struct err *err)
	__attribute__((warn_unused_result));

#endif
