/*
 * Tests of connecting to each address of a list in turn, using real sockets.
 */
#include "net/dial.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "net/socket.h"
#include "unit/unit.h"

enum {
	NOTICE_MS = 60000
};

/* Two ports, of which only the second is listening. */
struct ports {
	struct address_list list;
	int holder, listener;
};

static struct ports open_ports(void)
{
	struct ports p = { .list = { .count = 2 } };
	struct address any;

	assert_true(address_parse(SPAN_LITERAL("127.0.0.1:0"), &any));
	p.holder = socket_reserve(&any, &p.list.all[0]);
	p.listener = socket_listen(&any, &p.list.all[1]);
	assert_true(p.holder >= 0 && p.listener >= 0);
	return p;
}

/* Return the index of the address that accepted a connection, or UINT32_MAX if none did. */
static uint32_t dial_to_the_end(struct dial *d, const struct address_list *list)
{
	int fd;

	dial_begin(d, list);
	while ((fd = dial_next(d)) >= 0) {
		struct pollfd waits = { .fd = fd, .events = POLLOUT };
		int error;

		assert_int_equal(poll(&waits, 1, NOTICE_MS), 1);
		error = socket_error(fd);
		close(fd);
		if (error == 0)
			return d->at;
		dial_failed(d, error);
	}
	assert_int_equal(fd, -ENOENT);
	return UINT32_MAX;
}

static void test_dial__all_addresses_are_tried_and_the_good_one_is_remembered(void **state)
{
	struct ports p = open_ports();
	struct dial d = { .at = 0 };
	char text[ADDRESS_TEXT_BYTES], wanted[2 * sizeof(struct err)];

	(void)state;
	assert_int_equal(dial_to_the_end(&d, &p.list), 1);
	(void)snprintf(wanted, sizeof(wanted), "%s: connection refused",
		       address_text(&p.list.all[0], text));
	assert_string_equal(d.why.text, wanted);
	assert_int_equal(dial_to_the_end(&d, &p.list), 1);
	assert_string_equal(d.why.text, "");
	close(p.listener);
	assert_int_equal(dial_to_the_end(&d, &p.list), UINT32_MAX);
	assert_non_null(strstr(d.why.text, "refused, 127.0.0.1:"));
	close(p.holder);
}

static void test_dial__a_saved_index_beyond_the_end_of_the_list_is_safe(void **state)
{
	struct ports p = open_ports();
	struct dial d = { .at = 7 };

	(void)state;
	assert_int_equal(dial_to_the_end(&d, &p.list), 1);
	dial_begin(&d, &(struct address_list){ .count = 0 });
	assert_int_equal(dial_next(&d), -ENOENT);
	close(p.listener);
	close(p.holder);
}
