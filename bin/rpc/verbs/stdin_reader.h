/*
 * Reads standard input from the event loop.
 *
 * Other processes may share the open file, so its blocking mode is left unchanged. The reader
 * avoids blocking by reading only when data is available.
 */
#ifndef RPC_VERBS_STDIN_READER_H
#define RPC_VERBS_STDIN_READER_H

#include "base/span.h"
#include "net/loop.h"

struct stdin_reader;

/*
 * Receive a piece of input. An empty piece is the last one: the end of the input or, if has_failed,
 * a read error, which has already been logged.
 */
typedef void stdin_reader_fn(void *arg, struct span piece, bool has_failed);

/* Create a reader. It reads nothing until stdin_reader_request is called. */
struct stdin_reader *stdin_reader_new(struct loop *loop, stdin_reader_fn *on_piece, void *arg);

/* Request one callback with at most `bytes` of input. 0 withdraws the request. */
void stdin_reader_request(struct stdin_reader *reader, size_t bytes);

/* Free the reader, possibly from its own callback. Accepts NULL. */
void stdin_reader_free(struct stdin_reader *reader);

#endif
