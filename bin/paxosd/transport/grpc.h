/*
 * The gRPC transport of paxosd's API, which carries protobuf messages over the calls of
 * net/grpc/grpc_server.h.
 *
 * The transport enforces the client's deadline, whatever the handler is waiting for. When the
 * deadline passes, the transport notifies the handler through the request's on_gone callback, and
 * ends the call with the status DeadlineExceeded.
 */
#ifndef PAXOSD_TRANSPORT_GRPC_H
#define PAXOSD_TRANSPORT_GRPC_H

#include "bin/paxosd/transport/transport.h"

struct grpc_call;
struct loop;

typedef void api_grpc_start_fn(void *arg, const void *method, struct api_request *request);

/* How to serve a call. */
struct api_grpc_method {
	bool has_input_stream; /* otherwise the request is exactly one message */
	bool has_output_stream;
	bool needs_admission; /* before a message is decompressed */
	api_grpc_start_fn *start; /* must set on_gone, unless it ends the request */
	void *arg;
	const void *method; /* passed to start */
};

/*
 * Wrap a new call, and pass it to method->start: at once if its input is a stream, or is compressed
 * and needs admission, and otherwise when its message has arrived. method is copied.
 */
void api_grpc_accept(struct loop *loop, struct grpc_call *call,
		     const struct api_grpc_method *method);

#endif
