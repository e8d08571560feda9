/*
 * The HTTP/2 stream that carries one gRPC call, with its message queues, flow control and
 * deadlines. Private to net/grpc.
 *
 * A stream is freed once both of these have happened, in either order: HTTP/2 has closed the
 * stream, and the call has ended for the application's handler.
 */
#ifndef NET_GRPC_GRPC_STREAM_H
#define NET_GRPC_GRPC_STREAM_H

#include <stddef.h>

#include "base/assert.h"
#include "net/grpc/grpc_connection.h"

enum grpc_input_state {
	GRPC_INPUT_OPEN,
	GRPC_INPUT_ENDED, /* the client has sent END_STREAM */
	GRPC_INPUT_REPORTED /* on_input_end has run */
};

enum grpc_output_state {
	GRPC_OUTPUT_OPEN,
	GRPC_OUTPUT_FINISHED, /* the status follows the queue; input is discarded */
	GRPC_OUTPUT_RESET /* input and output are discarded */
};

struct grpc_stream {
	struct grpc_stream *next, **prev_next; /* in the connection */
	struct fifo_link notify_link; /* in the connection's `notified` */
	struct grpc_connection *connection;
	struct grpc_call call;
	int32_t id;
	enum grpc_encoding encoding;
	enum grpc_input_state input;
	enum grpc_output_state output;
	bool is_handled; /* the handler has the call */
	bool is_closed; /* in HTTP/2 */
	bool is_authenticated, is_paused;
	bool has_message; /* one has been delivered */
	bool is_frame_refundable; /* the arriving DATA frame earns its cost back */
	bool has_headers; /* those of the response have been submitted */
	bool has_sent_data;
	bool may_finish_input; /* the call was refused, but the client is not asked to stop */
	bool needs_on_drained; /* on_drained is due */
	unsigned status;
	char *text; /* of the status, while it waits behind the queue; may be NULL */
	struct buf in; /* incomplete and undelivered messages */
	struct buf out;
	size_t out_sent;
	uint32_t message_left; /* after grpc_send_begin */
	uint32_t large_bytes; /* the size of the arriving message, if it exceeds the window */
	bool is_reserved; /* large_bytes is part of the connection's reserved_bytes */
	uint64_t kept_bytes, held_bytes; /* see grpc_keep and grpc_hold_input */
	uint64_t input_bytes, output_bytes; /* as last added to the connection */
	uint64_t started_ms, input_due_ms, output_due_ms;
	char metadata[]; /* the path and the token */
};

static_assert(offsetof(struct grpc_stream, next) == 0, "prev_next is cast to the previous stream");

/* Create a stream from the connection's headers. The handler does not have it yet. */
struct grpc_stream *grpc_stream_new(struct grpc_connection *c, int32_t id);

/* End the call, with on_gone if the handler has it, and free the stream. */
void grpc_stream_free(struct grpc_stream *s);

/* Take the payload of a DATA frame, or a part of it, and deliver the complete messages. */
void grpc_stream_receive(struct grpc_stream *s, struct span bytes);

/* Take note of the end of a frame: extend the client's window, or report the end of input. */
void grpc_stream_end_frame(struct grpc_stream *s, bool is_last);

/* Undo a pause. The buffered messages are delivered in a turn of the connection. */
void grpc_stream_resume(struct grpc_stream *s);

/* Let the oldest large messages of a connection proceed, as far as its reserve allows. */
void grpc_stream_reserve(struct grpc_connection *c);

/* Return the space for `size` more bytes of output. size must not be 0. */
char *grpc_stream_room(struct grpc_stream *s, size_t size);

/* Return the number of queued bytes of output. */
size_t grpc_stream_queued(const struct grpc_stream *s);

/* Move `size` queued bytes to the server's output. */
void grpc_stream_emit(struct grpc_stream *s, size_t size);

/* Send a status after the queue, or reset the stream. If is_handled is true, on_gone follows. */
void grpc_stream_finish(struct grpc_stream *s, unsigned status, const char *text);
void grpc_stream_reset(struct grpc_stream *s);

/* Refuse a request that is not gRPC with an HTTP status, such as "415". */
void grpc_stream_refuse(struct grpc_stream *s, const char *http_status);

/* Take note that HTTP/2 has closed the stream. This may free it. */
void grpc_stream_close(struct grpc_stream *s);

/* Update the connection's totals after a change to the stream's memory. */
void grpc_stream_account(struct grpc_stream *s);

/* Reset the stream if it has missed a deadline. Return its deadline for the budgets. */
uint64_t grpc_stream_sweep(struct grpc_stream *s);

#endif
