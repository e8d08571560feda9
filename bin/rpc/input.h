/*
 * Standard input on the loop. It may belong to other processes too, so it stays as it is: blocking
 * where it was, and nothing is read before there is something.
 */
#ifndef RPC_INPUT_H
#define RPC_INPUT_H

#include "base/span.h"
#include "net/loop.h"

struct input;

/*
 * Receive a piece of input. An empty piece is the last one: the end of the input or, if has_failed,
 * a read error, which has already been logged.
 */
typedef void input_fn(void *arg, struct span piece, bool has_failed);

struct input *input_new(struct loop *loop, input_fn *on_piece, void *arg);

/* Reads at most so many bytes, and calls once; 0: nothing for now. */
void input_want(struct input *i, size_t bytes);
void input_free(struct input *i);

#endif
