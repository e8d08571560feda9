/*
 * Standard input on the loop. It may belong to other processes too, so it stays as it is: blocking
 * where it was, and nothing is read before there is something.
 */
#ifndef RPC_STDIN_READER_H
#define RPC_STDIN_READER_H

#include "base/span.h"
#include "net/loop.h"

struct stdin_reader;

/*
 * Receive a piece of input. An empty piece is the last one: the end of the input or, if has_failed,
 * a read error, which has already been logged.
 */
typedef void stdin_reader_fn(void *arg, struct span piece, bool has_failed);

struct stdin_reader *stdin_reader_new(struct loop *loop, stdin_reader_fn *on_piece, void *arg);

/* Reads at most so many bytes, and calls once; 0: nothing for now. */
void stdin_reader_request(struct stdin_reader *i, size_t bytes);
void stdin_reader_free(struct stdin_reader *i);

#endif
