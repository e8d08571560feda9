/*
 * Drives libcurl's multi interface from the client's epoll descriptor.
 *
 * libcurl's pre-request callback marks the moment from which a request may have reached the server.
 * The same callback prevents libcurl from automatically resending a request that is not repeatable
 * when a reused connection dies.
 *
 * libcurl before 7.80 has no such callback. Each request then gets a new connection, on which
 * libcurl never resends it, and counts as sent as soon as that connection is established.
 */
#include "net/http/http_curl.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <strings.h>
#include <sys/epoll.h>

#include "base/assert.h"
#include "base/limit.h"
#include "base/mem.h"
#include "collections/list.h"
#include "net/http/curl_library.h"
#include "net/http/curl_tls.h"
#include "net/limit.h"
#include "os/clock.h"
#include "os/fd.h"

#include "base/banned.h"

struct request {
	struct http_exchange x; /* must be first: the two are cast to each other */
	struct http_curl *owner;
	struct curl_transfer t;
	struct curl_slist *headers;
	struct curl_tls tls;
	bool is_https;
	bool reports_sends; /* libcurl calls on_send */
	unsigned send_count;
	unsigned sent_on; /* tls.connection_count when the request was last sent */
	char reason[CURL_ERROR_SIZE];
};

struct http_curl {
	const struct curl_library *curl;
	CURLM *multi;
	struct http_exchange *active;
	struct tls_client *tls;
	int epoll_fd;
	uint64_t timer_ms; /* when libcurl must be called next; UINT64_MAX: no timeout */
};

/* --- Callbacks from libcurl. */

static int on_socket(CURL *easy, curl_socket_t fd, int what, void *arg, void *known)
{
	struct http_curl *c = arg;
	struct epoll_event event = { .data = { .u64 = 2 * (uint64_t)fd + 1 } };
	int r;

	(void)easy;
	if (what == CURL_POLL_REMOVE) {
		/* If the descriptor is already closed, epoll has removed it. */
		(void)epoll_ctl(c->epoll_fd, EPOLL_CTL_DEL, fd, NULL);
		return 0;
	}
	event.events =
		(what & CURL_POLL_IN ? EPOLLIN : 0U) | (what & CURL_POLL_OUT ? EPOLLOUT : 0U);
	r = epoll_ctl(c->epoll_fd, known != NULL ? EPOLL_CTL_MOD : EPOLL_CTL_ADD, fd, &event);
	if (known == NULL)
		c->curl->curl_multi_assign(c->multi, fd, c);
	return r;
}

static int on_timer(CURLM *multi, long after_ms, void *arg)
{
	struct http_curl *c = arg;

	(void)multi;
	c->timer_ms = after_ms < 0 ? UINT64_MAX : clock_now_ms() + (uint64_t)after_ms;
	return 0;
}

static size_t on_piece(char *data, size_t size, size_t count, void *arg)
{
	struct request *r = arg;

	return http_exchange_add(&r->x, span_of(data, size * count)) ? size * count : 0;
}

static int on_send(void *arg, char *to, char *from, int to_port, int from_port)
{
	struct request *r = arg;

	(void)to, (void)from, (void)to_port, (void)from_port; /* the addresses are not needed */
	if (r->send_count > 0 && !r->x.call.is_repeatable)
		return CURL_PREREQFUNC_ABORT;
	r->send_count++;
	r->sent_on = r->tls.connection_count;
	return CURL_PREREQFUNC_OK;
}

/* Keep connections from leaking to child processes. */
static int on_connect(void *arg, curl_socket_t fd, curlsocktype purpose)
{
	(void)arg;
	(void)purpose;
	return fcntl(fd, F_SETFD, FD_CLOEXEC) < 0 ? CURL_SOCKOPT_ERROR : CURL_SOCKOPT_OK;
}

/* --- Requests. */

static void add_header(struct request *r, struct buf *line)
{
	assert(buf_error(line) == 0); /* callers keep headers within the limit */
	r->headers = r->t.curl->curl_slist_append(r->headers, line->data);
	buf_reset(line);
}

static void set_headers(struct request *r, const struct http_call *call)
{
	struct buf line = BUF_INIT(LIMIT_HTTP_HEAD_BYTES);
	struct span rest = span_str(call->headers == NULL ? "" : call->headers), header;

	buf_addf(&line, "Content-Type: %s", http_exchange_content_type(call));
	add_header(r, &line);
	/* Otherwise libcurl would wait for "100 Continue" before sending a large body. */
	r->headers = r->t.curl->curl_slist_append(r->headers, "Expect:");
	if (call->authorization != NULL) {
		buf_addf(&line, "Authorization: %s", call->authorization);
		add_header(r, &line);
	}
	while (rest.len > 0 && span_cut(&rest, '\r', &header)) {
		buf_add(&line, header);
		add_header(r, &line);
		rest = span_from(rest, 1); /* the newline */
	}
	buf_release(&line);
	CURL_REQUIRE(&r->t, CURLOPT_HTTPHEADER, r->headers);
}

static void set_call(struct request *r, const struct http_call *call)
{
	struct curl_transfer *t = &r->t;
	bool is_single_use = call->is_isolated || !r->reports_sends;

	CURL_REQUIRE(t, CURLOPT_URL, call->url);
	CURL_REQUIRE(t, CURLOPT_TIMEOUT_MS, (long)call->timeout_ms);
	CURL_REQUIRE(t, CURLOPT_CONNECTTIMEOUT_MS, (long)call->connect_timeout_ms);
	/* A stream occupies its connection to the end, so leave the idle ones to other requests. */
	CURL_REQUIRE(t, CURLOPT_FRESH_CONNECT, (long)(call->on_body != NULL || is_single_use));
	CURL_REQUIRE(t, CURLOPT_FORBID_REUSE, (long)is_single_use);
	if (call->is_isolated)
		CURL_REQUIRE(t, CURLOPT_DNS_CACHE_TIMEOUT, 0L);
	set_headers(r, call);
	if (call->body.data == NULL)
		return;
	CURL_REQUIRE(t, CURLOPT_POST, 1L);
	CURL_REQUIRE(t, CURLOPT_CUSTOMREQUEST, call->method);
	CURL_REQUIRE(t, CURLOPT_POSTFIELDS, call->body.data);
	CURL_REQUIRE(t, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)call->body.len);
}

static void set_options(struct request *r)
{
	struct curl_transfer *t = &r->t;

	CURL_REQUIRE(t, CURLOPT_PRIVATE, r);
	CURL_REQUIRE(t, CURLOPT_ERRORBUFFER, r->reason);
	CURL_REQUIRE(t, CURLOPT_WRITEFUNCTION, on_piece);
	CURL_REQUIRE(t, CURLOPT_WRITEDATA, r);
	r->reports_sends =
		CURL_TRY(t, CURLOPT_PREREQDATA, r) && CURL_TRY(t, CURLOPT_PREREQFUNCTION, on_send);
	CURL_REQUIRE(t, CURLOPT_SOCKOPTFUNCTION, on_connect);
	CURL_REQUIRE(t, CURLOPT_NOSIGNAL, 1L);
	/* Do not wait for a pending name lookup during cleanup. Versions before 7.87 do wait. */
	(void)CURL_TRY(t, CURLOPT_QUICK_EXIT, 1L);
	CURL_REQUIRE(t, CURLOPT_PROXY, "");
	CURL_REQUIRE(t, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	CURL_REQUIRE(t, CURLOPT_PROTOCOLS, (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS));
}

struct http_exchange *http_curl_start(struct http_curl *c, const struct http_call *call,
				      const char **refusal_out)
{
	struct request *r = mem_zalloc(1, sizeof(*r));
	CURLMcode code;

	assert(call->on_done != NULL);
	r->owner = c;
	r->t.curl = c->curl;
	r->x.call = *call;
	r->x.call.url = r->x.call.authorization = r->x.call.headers = NULL;
	buf_init(&r->x.body, LIMIT_REPLY_BYTES);
	r->t.easy = c->curl->curl_easy_init();
	assert(r->t.easy != NULL); /* fails only if out of memory */
	set_options(r);
	set_call(r, call);
	LIST_PUSH(&c->active, &r->x);
	r->tls.client = c->tls;
	r->is_https = strncasecmp(call->url, "https:", 6) == 0;
	if (r->is_https)
		curl_tls_apply(&r->tls, &r->t, tls_client_options(c->tls));
	if (r->t.refusal != NULL) {
		*refusal_out = r->t.refusal;
		http_curl_cancel(&r->x);
		return NULL;
	}
	code = c->curl->curl_multi_add_handle(c->multi, r->t.easy);
	assert(code == CURLM_OK);
	return &r->x;
}

void http_curl_cancel(struct http_exchange *x)
{
	struct request *r = (struct request *)x;

	LIST_UNLINK(x);
	r->t.curl->curl_multi_remove_handle(r->owner->multi, r->t.easy);
	r->t.curl->curl_easy_cleanup(r->t.easy);
	r->t.curl->curl_slist_free_all(r->headers);
	curl_tls_release(&r->tls);
	buf_release(&x->body);
	mem_free(r);
}

/* --- Events and completion. */

static bool has_received(const struct request *r)
{
	long head_bytes = 0;

	r->t.curl->curl_easy_getinfo(r->t.easy, CURLINFO_HEADER_SIZE, &head_bytes);
	return head_bytes > 0;
}

/* Return whether the server closed a new connection without sending anything. */
static bool is_closed_at_once(const struct request *r, CURLcode result)
{
	long connections = 0;

	r->t.curl->curl_easy_getinfo(r->t.easy, CURLINFO_NUM_CONNECTS, &connections);
	return (result == CURLE_GOT_NOTHING || result == CURLE_RECV_ERROR) && connections > 0 &&
	       !has_received(r);
}

/* Return whether the connection, including any TLS handshake, may have been established. */
static bool may_have_connected(const struct request *r)
{
	CURLINFO stage = r->is_https ? CURLINFO_APPCONNECT_TIME_T : CURLINFO_CONNECT_TIME_T;
	curl_off_t after_us = 0;

	return r->t.curl->curl_easy_getinfo(r->t.easy, stage, &after_us) != CURLE_OK ||
	       after_us > 0;
}

static const char *reason_of(const struct request *r, CURLcode result)
{
	if (buf_error(&r->x.body) < 0)
		return "the response is too large";
	if (!r->is_https && is_closed_at_once(r, result))
		return HTTP_CLOSED_PLAIN_REASON;
	if (result == CURLE_ABORTED_BY_CALLBACK)
		return HTTP_CLOSED_REASON;
	if (result == CURLE_UNSUPPORTED_PROTOCOL)
		return "the response is not valid HTTP";
	return r->reason[0] != '\0' ? r->reason : r->t.curl->curl_easy_strerror(result);
}

static void finish(struct request *r, CURLcode result)
{
	struct http_answer answer = { .outcome = HTTP_ANSWERED, .body = buf_span(&r->x.body) };
	curl_off_t retry_after_s = 0;
	long status = 0;
	struct err err;
	int error;

	r->t.curl->curl_easy_getinfo(r->t.easy, CURLINFO_RESPONSE_CODE, &status);
	answer.status = (unsigned)status;
	r->t.curl->curl_easy_getinfo(r->t.easy, CURLINFO_RETRY_AFTER, &retry_after_s);
	answer.retry_after_s = retry_after_s > 0 ? (uint64_t)retry_after_s : 0;
	answer.is_late = result == CURLE_OPERATION_TIMEDOUT;
	if (result != CURLE_OK) {
		if (!r->reports_sends && may_have_connected(r))
			(void)on_send(r, NULL, NULL, 0, 0); /* the first call cannot refuse */
		answer.reason = reason_of(r, result);
		error = curl_tls_failure(&r->tls, result, answer.reason, &err);
		answer.reason = error < 0 ? err.text : answer.reason;
		answer.is_denied = error == -EKEYREJECTED && !has_received(r);
		/* In TLS 1.3 a refusal arrives after the request, which the server never read. */
		if (answer.is_denied && r->send_count > 0 && r->sent_on == r->tls.connection_count)
			r->send_count--;
		answer.outcome = r->send_count == 0 ? HTTP_NOT_SENT : HTTP_UNKNOWN;
	}
	r->x.call.on_done(r->x.call.arg, &answer);
	http_curl_cancel(&r->x);
}

void http_curl_event(struct http_curl *c, int fd, uint32_t events)
{
	int mask = (events & EPOLLIN ? CURL_CSELECT_IN : 0) |
		   (events & EPOLLOUT ? CURL_CSELECT_OUT : 0) |
		   (events & (EPOLLERR | EPOLLHUP) ? CURL_CSELECT_ERR : 0);
	int running;

	c->curl->curl_multi_socket_action(c->multi, fd, mask, &running);
}

void http_curl_report(struct http_curl *c)
{
	const CURLMsg *message;
	int left;

	if (c->timer_ms <= clock_now_ms()) {
		c->timer_ms = UINT64_MAX;
		c->curl->curl_multi_socket_action(c->multi, CURL_SOCKET_TIMEOUT, 0, &left);
	}
	while ((message = c->curl->curl_multi_info_read(c->multi, &left)) != NULL) {
		struct request *r;

		if (message->msg != CURLMSG_DONE)
			continue;
		c->curl->curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &r);
		finish(r, message->data.result);
	}
}

uint64_t http_curl_due_ms(const struct http_curl *c)
{
	return c->timer_ms;
}

/*
 * libcurl creates a wakeup socket pair without close-on-exec. It gets the two lowest free
 * descriptors, so find those first and set the flag afterwards.
 */
static CURLM *open_multi(const struct curl_library *curl, int any_fd)
{
	int pair[] = { fcntl(any_fd, F_DUPFD_CLOEXEC, 0), fcntl(any_fd, F_DUPFD_CLOEXEC, 0) };
	CURLM *multi;

	(void)fd_close(pair[0]); /* they were never used */
	(void)fd_close(pair[1]);
	multi = curl->curl_multi_init();
	for (size_t i = 0; i < 2; i++)
		(void)fcntl(pair[i], F_SETFD, FD_CLOEXEC); /* fails if libcurl created no pair */
	return multi;
}

struct http_curl *http_curl_new(int epoll_fd, struct tls_client *tls)
{
	const struct curl_library *curl = curl_library_load(NULL);
	struct http_curl *c;

	if (curl == NULL)
		return NULL;
	c = mem_zalloc(1, sizeof(*c));
	c->curl = curl;
	c->epoll_fd = epoll_fd;
	c->tls = tls;
	c->timer_ms = UINT64_MAX;
	c->multi = open_multi(curl, epoll_fd);
	assert(c->multi != NULL); /* fails only if out of memory */
	if (curl->curl_multi_setopt(c->multi, CURLMOPT_SOCKETFUNCTION, on_socket) != CURLM_OK ||
	    curl->curl_multi_setopt(c->multi, CURLMOPT_SOCKETDATA, c) != CURLM_OK ||
	    curl->curl_multi_setopt(c->multi, CURLMOPT_TIMERFUNCTION, on_timer) != CURLM_OK ||
	    curl->curl_multi_setopt(c->multi, CURLMOPT_TIMERDATA, c) != CURLM_OK) {
		http_curl_free(c);
		return NULL;
	}
	return c;
}

void http_curl_free(struct http_curl *c)
{
	if (c == NULL)
		return;
	while (c->active != NULL)
		http_curl_cancel(c->active);
	c->curl->curl_multi_cleanup(c->multi);
	mem_free(c);
}
