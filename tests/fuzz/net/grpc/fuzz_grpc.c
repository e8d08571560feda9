/*
 * Fuzzes the gRPC server. The first byte selects the size of the client's writes, and the rest is
 * what it sends after the HTTP/2 preface. The first byte of each message selects what the handler
 * does. Every call must end exactly once, and get no callback afterwards.
 */
#include <sys/socket.h>
#include <unistd.h>

#include "base/mem.h"
#include "collections/list.h"
#include "net/grpc/grpc_server.h"
#include "net/http/http_server.h"

#include "fuzz/fuzz.h"

enum {
	MESSAGE_BYTES_MAX = 100000
};

struct open_call {
	struct open_call *next, **prev_next;
	struct grpc_call *call;
	bool is_paused, has_input_ended;
};

static void forget(struct grpc_call *call)
{
	struct open_call *open = call->user;

	fuzz_require(open != NULL);
	LIST_UNLINK(open);
	mem_free(open);
	call->user = NULL;
}

static void on_message(struct grpc_call *call, struct span message)
{
	struct open_call *open = call->user;
	int action = message.len == 0 ? 0 : message.data[0];

	fuzz_require(open != NULL && !open->is_paused && !open->has_input_ended);
	fuzz_require(message.len <= MESSAGE_BYTES_MAX);
	if (action & 1)
		(void)grpc_send(call, message);
	if (action & 2) {
		open->is_paused = true;
		grpc_pause_input(call);
	}
	grpc_set_anonymous(call, action & 16);
	if (action & 8) {
		forget(call);
		grpc_reset(call);
	} else if (action & 4) {
		char *text = mem_copy(message.data, message.len);

		forget(call);
		grpc_finish(call, GRPC_INTERNAL, text);
		mem_free(text);
	}
}

static void on_input_end(struct grpc_call *call)
{
	struct open_call *open = call->user;

	fuzz_require(open != NULL && !open->is_paused && !open->has_input_ended);
	open->has_input_ended = true;
}

static void on_drained(struct grpc_call *call)
{
	fuzz_require(call->user != NULL);
}

static void on_call(void *arg, struct grpc_call *call)
{
	struct open_call **calls = arg, *open = mem_zalloc(1, sizeof(*open));

	open->call = call;
	LIST_PUSH(calls, open);
	call->user = open;
	call->on_message = on_message;
	call->on_input_end = on_input_end;
	call->on_drained = on_drained;
	call->on_gone = forget;
}

static void stop(void *loop)
{
	loop_stop(loop);
}

/* Send the input in pieces, with one iteration of the server after each, and a few at the end. */
static void drive(struct loop *loop, int fd, struct span input, size_t step,
		  struct open_call **calls)
{
	struct loop_timer *timer = loop_timer_new(loop, stop, loop);
	char output[1 << 16];

	for (int spare = 4; spare > 0; spare -= input.len == 0) {
		(void)send(fd, input.data, input.len < step ? input.len : step, MSG_NOSIGNAL);
		input = span_from(input, step);
		loop_timer_set(timer, loop_now_ms(loop));
		loop_run(loop);
		(void)!read(fd, output, sizeof(output));
		for (struct open_call *open = *calls; open != NULL; open = open->next) {
			open->is_paused = false;
			grpc_resume_input(open->call);
		}
	}
	loop_timer_free(timer);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
	struct open_call *calls = NULL;
	struct http_server *http;
	struct grpc_server *grpc;
	struct loop *loop;
	int fds[2];

	if (size < 1 || size > 1 << 17)
		return 0;
	loop = loop_new();
	http = http_server_new(&(struct http_server_config){ .loop = loop });
	grpc = grpc_server_new(
		&(struct grpc_server_config){ .loop = loop,
					      .http = http,
					      .handler = on_call,
					      .arg = &calls,
					      .message_bytes_max = MESSAGE_BYTES_MAX });
	fuzz_require(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) == 0);
	http_server_adopt(http, stream_new(loop, fds[0], NULL, NULL), NULL, NULL);
	fuzz_require(write(fds[1], preface, sizeof(preface) - 1) > 0);
	drive(loop, fds[1], span_of(data + 1, size - 1), 1 + size / 64 + (size_t)data[0] * data[0],
	      &calls);
	grpc_server_free(grpc);
	fuzz_require(calls == NULL);
	http_server_free(http);
	loop_free(loop);
	close(fds[1]);
	return 0;
}
