/*
 * Tests of reserving, listening on and connecting to TCP ports.
 */
#include "net/socket.h"

#include <errno.h>
#include <poll.h>

#include "unit/unit.h"

enum {
	NOTICE_MS = 60000
};

/* Return whether a connection to address is refused. */
static bool is_refused(const struct address *address)
{
	int fd = socket_connect(address);
	struct pollfd waits = { .fd = fd, .events = POLLOUT };
	int error;

	if (fd == -ECONNREFUSED)
		return true;
	assert_true(fd >= 0);
	assert_int_equal(poll(&waits, 1, NOTICE_MS), 1);
	error = socket_error(fd);
	close(fd);
	return error == -ECONNREFUSED;
}

static void test_socket__a_reserved_port_refuses_connections_until_it_is_listened_on(void **state)
{
	struct address any, reserved, bound;
	int holder, listener;

	(void)state;
	assert_true(address_parse(SPAN_LITERAL("127.0.0.1:0"), &any));
	holder = socket_reserve(&any, &reserved);
	assert_true(holder >= 0);
	assert_true(is_refused(&reserved));
	for (int i = 0; i < 2; i++) {
		listener = socket_listen(&reserved, &bound);
		assert_true(listener >= 0);
		assert_false(is_refused(&reserved));
		assert_memory_equal(bound.bytes, reserved.bytes, reserved.size);
		close(listener);
	}
	close(holder);
}

static void test_socket__listening_on_a_port_in_use_fails(void **state)
{
	struct address any, bound, again;
	int listener;

	(void)state;
	assert_true(address_parse(SPAN_LITERAL("127.0.0.1:0"), &any));
	listener = socket_listen(&any, &bound);
	assert_true(listener >= 0);
	assert_int_equal(socket_listen(&bound, &again), -EADDRINUSE);
	close(listener);
}
