/*
 * Tests of UDP sockets over loopback.
 */
#include "net/udp.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>

#include "net/socket.h"
#include "unit/unit.h"

static struct address bound_of(int fd)
{
	struct address a = { .size = ADDRESS_BYTES };
	socklen_t size = sizeof(a.bytes);

	assert_int_equal(getsockname(fd, (struct sockaddr *)(void *)a.bytes, &size), 0);
	a.size = (uint16_t)size;
	return a;
}

static int receive(int fd, struct udp_batch *batch)
{
	struct pollfd ready = { .fd = fd, .events = POLLIN };

	assert_int_equal(poll(&ready, 1, 60000), 1);
	return udp_receive(fd, batch);
}

static void test_udp__datagrams_carry_a_source_address_for_replies(void **state)
{
	struct udp_batch *batch = malloc(sizeof(*batch));
	char long_one[UDP_BYTES + 1] = { 0 };
	struct address any, here;
	int listening, sending;

	(void)state;
	assert_true(address_parse(SPAN_LITERAL("127.0.0.1:0"), &any));
	listening = udp_listen(&any, 1 << 20);
	assert_true(listening >= 0);
	here = bound_of(listening);
	sending = udp_open(&here);
	assert_true(sending >= 0);
	assert_int_equal(udp_receive(listening, batch), 0);

	assert_int_equal(udp_send(sending, &here, SPAN_LITERAL("one")), 0);
	assert_int_equal(udp_send(sending, &here, span_of(long_one, sizeof(long_one))), 0);
	assert_int_equal(receive(listening, batch), 2);
	assert_span(batch->datagrams[0], "one");
	assert_int_equal(batch->datagrams[1].len, 0);

	assert_int_equal(udp_send(listening, &batch->from[0], SPAN_LITERAL("two")), 0);
	assert_int_equal(receive(sending, batch), 1);
	assert_span(batch->datagrams[0], "two");
	assert_true(address_equal(&batch->from[0], &here));
	close(sending);
	close(listening);
	free(batch);
}

static void test_udp__a_closed_port_is_reported(void **state)
{
	struct address any, here;
	int listening, sending;

	(void)state;
	assert_true(address_parse(SPAN_LITERAL("127.0.0.1:0"), &any));
	listening = udp_listen(&any, 1 << 16);
	here = bound_of(listening);
	sending = udp_connect(&here);
	assert_true(sending >= 0);
	assert_int_equal(udp_send(sending, &here, SPAN_LITERAL("one")), 0);
	assert_int_equal(socket_error(sending), 0);
	close(listening);
	assert_int_equal(udp_send(sending, &here, SPAN_LITERAL("two")), 0);
	assert_int_equal(socket_error(sending), -ECONNREFUSED);
	close(sending);
}

static void test_udp__datagrams_dropped_by_a_full_buffer_are_counted(void **state)
{
	struct udp_batch *batch = calloc(1, sizeof(*batch));
	struct address any, here;
	int listening, sending;

	(void)state;
	assert_true(address_parse(SPAN_LITERAL("127.0.0.1:0"), &any));
	listening = udp_listen(&any, 1);
	here = bound_of(listening);
	sending = udp_open(&here);
	assert_true(sending >= 0);
	for (int i = 0; i < 100; i++)
		assert_int_equal(udp_send(sending, &here, SPAN_LITERAL("beat")), 0);
	assert_true(receive(listening, batch) < 100);
	assert_true(batch->wall_us[0] > 0);
	assert_int_equal(udp_send(sending, &here, SPAN_LITERAL("the next one tells")), 0);
	while (batch->lost == 0)
		assert_true(receive(listening, batch) > 0);
	assert_in_range(batch->lost, 1, 99);
	close(sending);
	close(listening);
	free(batch);
}
