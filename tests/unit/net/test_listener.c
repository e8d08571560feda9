/*
 * Tests of the listener when the process runs out of descriptors or an address is unavailable.
 */
#include "net/listener.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "net/socket.h"
#include "unit/unit.h"

enum {
	SHORT_MS = 700,
	NOTICE_MS = 60000
};

struct host {
	struct loop *loop;
	struct rlimit files;
	int taken, refused; /* accepted connections and reported EMFILE errors */
	int turns, turns_before; /* loop iterations: in total, and while out of descriptors */
};

static void on_connection(void *arg, int fd, const struct address *from)
{
	struct host *h = arg;

	if (fd < 0) {
		assert_int_equal(fd, -EMFILE);
		h->refused++;
		return;
	}
	assert_true(address_is_loopback(from));
	h->taken++;
	close(fd);
	loop_stop(h->loop);
}

static void count_turn(void *arg)
{
	((struct host *)arg)->turns++;
}

static void allow_files(void *arg)
{
	struct host *h = arg;

	h->turns_before = h->turns;
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &h->files), 0);
}

static void give_up(void *arg)
{
	(void)arg;
	fail_msg("it took too long");
}

static void test_listener__accept_backs_off_on_emfile_and_then_resumes(void **state)
{
	struct host h = { .loop = loop_new() };
	struct listener *listener = listener_new(h.loop, on_connection, &h);
	struct loop_timer *allow = loop_timer_new(h.loop, allow_files, &h),
			  *patience = loop_timer_new(h.loop, give_up, &h);
	struct address_list any = { .count = 0 };
	struct address_list bound;
	int fd;

	(void)state;
	assert_int_equal(address_resolve(SPAN_LITERAL("127.0.0.1:0"), &any, NULL), 0);
	assert_int_equal(listener_add(listener, &any, &bound, NULL), 0);
	fd = socket_connect(&bound.all[0]);
	assert_true(fd >= 0);
	loop_before_sleep(h.loop, count_turn, &h);
	assert_int_equal(getrlimit(RLIMIT_NOFILE, &h.files), 0);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 3, h.files.rlim_max }), 0);
	loop_timer_set(allow, loop_now_ms(h.loop) + SHORT_MS);
	loop_timer_set(patience, loop_now_ms(h.loop) + NOTICE_MS);
	loop_run(h.loop);
	assert_int_equal(h.refused, 1);
	assert_int_equal(h.taken, 1);
	assert_in_range(h.turns_before, 1, 20);
	close(fd);
	listener_free(listener);
	loop_timer_free(allow);
	loop_timer_free(patience);
	loop_free(h.loop);
}

static void test_listener__a_bind_failure_is_reported_with_its_reason(void **state)
{
	struct loop *loop = loop_new();
	struct listener *listener = listener_new(loop, on_connection, NULL);
	struct address_list any = { .count = 0 };
	struct address_list bound;
	struct err err;

	(void)state;
	assert_int_equal(address_resolve(SPAN_LITERAL("127.0.0.1:0"), &any, NULL), 0);
	assert_int_equal(listener_add(listener, &any, &bound, &err), 0);
	any = bound;
	assert_int_equal(listener_add(listener, &any, &bound, &err), -EADDRINUSE);
	assert_non_null(strstr(err.text, "in use"));
	/* An address that this host lacks is skipped if another one can be bound. */
	any.count = 0;
	assert_int_equal(address_resolve(SPAN_LITERAL("192.0.2.1:0"), &any, NULL), 0);
	assert_int_equal(listener_add(listener, &any, &bound, &err), -EADDRNOTAVAIL);
	assert_int_equal(address_resolve(SPAN_LITERAL("127.0.0.1:0"), &any, NULL), 0);
	assert_int_equal(listener_add(listener, &any, &bound, &err), 0);
	assert_true(address_is_loopback(&bound.all[0]));
	listener_free(listener);
	loop_free(loop);
}
