/*
 * The loop polls the client's epoll descriptor. The timer is updated before each sleep, because any
 * callback may have started a request.
 */
#include "net/http/http_loop.h"

#include <errno.h>

#include "base/mem.h"

#include "base/banned.h"

struct http_loop {
	struct loop *loop;
	struct http_client *client;
	struct loop_poll *poll;
	struct loop_timer *timer;
};

static void run(void *arg)
{
	const struct http_loop *l = arg;

	(void)http_client_run(l->client, 0); /* cannot fail without a wait */
}

static void on_event(void *arg, unsigned events)
{
	(void)events;
	run(arg);
}

static void set_timer(void *arg)
{
	const struct http_loop *l = arg;

	loop_timer_set(l->timer, http_client_due_ms(l->client));
}

int http_loop_open(struct http_loop **out, struct loop *loop, struct err *err)
{
	struct http_loop *l = mem_zalloc(1, sizeof(*l));
	int r = http_client_open(&l->client, err);

	if (r == 0) {
		l->poll = loop_poll_new(loop, http_client_fd(l->client), on_event, l);
		r = l->poll == NULL ? err_set_errno(err, -ENOSPC) : 0;
	}
	if (r < 0) {
		http_client_free(l->client);
		mem_free(l);
		return r;
	}
	l->loop = loop;
	l->timer = loop_timer_new(loop, run, l);
	loop_poll_set(l->poll, LOOP_READABLE);
	loop_before_sleep(loop, set_timer, l);
	*out = l;
	return 0;
}

void http_loop_free(struct http_loop *l)
{
	if (l == NULL)
		return;
	loop_remove_hook(l->loop, set_timer, l);
	loop_timer_free(l->timer);
	loop_poll_free(l->poll);
	http_client_free(l->client);
	mem_free(l);
}

struct http_client *http_loop_client(const struct http_loop *l)
{
	return l->client;
}
