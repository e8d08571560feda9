/*
 * Each request goes through http_direct or http_curl. Both share one epoll descriptor, so the cost
 * of an iteration depends on the ready sockets, not on the open ones.
 */
#include "net/http/http_client.h"

#include <errno.h>
#include <sys/epoll.h>

#include "base/assert.h"
#include "base/mem.h"
#include "net/http/http_curl.h"
#include "net/http/http_direct.h"
#include "net/tls/tls_client.h"
#include "os/clock.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	READY_MAX = 64 /* events handled per iteration */
};

struct http_client {
	struct http_direct *direct;
	struct http_curl *curl; /* NULL until it is needed */
	struct tls_client *tls;
	int epoll_fd;
	int wake_fd; /* borrowed; in epoll_fd with event data 0; -1: none */
};

int http_client_set_tls(struct http_client *client, const struct tls_options *options,
			struct err *err)
{
	return tls_client_set(client->tls, options, err);
}

struct http_exchange *http_client_start(struct http_client *client, const struct http_call *call)
{
	struct http_exchange *x =
		call->service == NULL ? http_direct_start(client->direct, call) : NULL;
	const char *refusal = "libcurl is not installed";

	if (x != NULL)
		return x;
	if (client->curl == NULL)
		client->curl = http_curl_new(client->epoll_fd, client->tls);
	if (client->curl != NULL)
		x = http_curl_start(client->curl, call, &refusal);
	return x != NULL ? x : http_direct_refuse(client->direct, call, refusal);
}

void http_client_cancel(struct http_client *client, struct http_exchange *exchange)
{
	if (exchange->is_direct)
		http_direct_cancel(client->direct, exchange);
	else
		http_curl_cancel(exchange);
}

uint64_t http_client_due_ms(const struct http_client *client)
{
	uint64_t due_ms = http_direct_due_ms(client->direct);

	if (client->curl != NULL && http_curl_due_ms(client->curl) < due_ms)
		due_ms = http_curl_due_ms(client->curl);
	return due_ms;
}

int http_client_fd(const struct http_client *client)
{
	return client->epoll_fd;
}

static int wait_ms(const struct http_client *client, uint64_t timeout_ms)
{
	uint64_t due_ms = http_client_due_ms(client), now_ms;

	if (due_ms != UINT64_MAX) {
		now_ms = clock_now_ms();
		due_ms = due_ms > now_ms ? due_ms - now_ms : 0;
		timeout_ms = due_ms < timeout_ms ? due_ms : timeout_ms;
	}
	if (timeout_ms == UINT64_MAX)
		return -1;
	return timeout_ms > INT32_MAX ? INT32_MAX : (int)timeout_ms;
}

int http_client_run(struct http_client *client, uint64_t timeout_ms)
{
	struct epoll_event ready[READY_MAX];
	int count = epoll_wait(client->epoll_fd, ready, READY_MAX, wait_ms(client, timeout_ms));
	int r = 0;

	if (count < 0 && errno != EINTR)
		return -errno;
	for (int i = 0; i < count; i++) {
		uint64_t who = ready[i].data.u64;

		if (who == 0)
			r = HTTP_CLIENT_WOKEN;
		else if (who % 2 == 1)
			http_curl_event(client->curl, (int)(who >> 1), ready[i].events);
		else
			http_direct_event(client->direct, ready[i].data.ptr, ready[i].events);
	}
	http_direct_report(client->direct);
	if (client->curl != NULL)
		http_curl_report(client->curl);
	return r;
}

void http_client_wake_on(struct http_client *client, int fd)
{
	struct epoll_event event = { .events = EPOLLIN, .data = { .u64 = 0 } };
	int r = 0;

	if (client->wake_fd >= 0)
		(void)epoll_ctl(client->epoll_fd, EPOLL_CTL_DEL, client->wake_fd, NULL);
	if (fd >= 0)
		r = epoll_ctl(client->epoll_fd, EPOLL_CTL_ADD, fd, &event);
	assert(r == 0); /* fd must be pollable */
	client->wake_fd = fd;
}

int http_client_open(struct http_client **out, struct err *err)
{
	struct http_client *client;
	int fd = epoll_create1(EPOLL_CLOEXEC);

	if (fd < 0)
		return err_set_errno(err, -errno);
	client = mem_zalloc(1, sizeof(*client));
	client->epoll_fd = fd;
	client->wake_fd = -1;
	client->tls = tls_client_new(NULL, "http/1.1");
	client->direct = http_direct_new(fd, client->tls);
	*out = client;
	return 0;
}

void http_client_free(struct http_client *client)
{
	if (client == NULL)
		return;
	http_curl_free(client->curl);
	http_direct_free(client->direct);
	tls_client_free(client->tls);
	(void)fd_close(client->epoll_fd); /* it holds no data */
	mem_free(client);
}
