/*
 * Delivers alerts over HTTP to the URLs of a [receiver] section, with the headers and TLS settings
 * of that section.
 *
 * Each receiver has its own HTTP client, and each request has its own connection. The path of a URL
 * and the value of a header may be secret, so error messages never contain them, even if the server
 * repeats them in its response.
 */
#ifndef HBMON_NOTIFY_HTTP_DELIVERY_H
#define HBMON_NOTIFY_HTTP_DELIVERY_H

#include "bin/hbmon/notify/message.h"
#include "bin/hbmon/notify/receiver.h"

struct http_delivery;

/* Strings are copied, and body is borrowed until on_done. */
struct http_delivery_request {
	size_t url_index;
	const char *path; /* appended to the URL, in place of any ALERTMANAGER_PATH; or NULL */
	const char *method, *content_type; /* NULL for POST and for JSON */
	const struct message *message; /* for the placeholders in the section's headers; or NULL */
	const char *headers; /* further headers, each ending in "\r\n"; at most 1024 bytes */
	struct span body;
	size_t response_bytes; /* how much of the response to read; at least 16 KiB are read */
	receiver_done_fn *on_done; /* any status other than 2xx is an error */
	/* If set, this is called instead, with the start of the body. It may start a request. */
	void (*on_response)(void *arg, const struct err *error, struct span body);
	void *arg;
};

/*
 * Read the URLs, headers and TLS files of the section. If loop is NULL, the result cannot send.
 * Return 0, or -EINVAL with the file and line in err.
 */
[[nodiscard]] int http_delivery_open(struct http_delivery **out,
				     const struct config_section *section, struct loop *loop,
				     struct err *err);

/* Cancel all requests, and free d, which may be NULL. Do not call it from on_done. */
void http_delivery_free(struct http_delivery *d);

/* Return the number of URLs, which is at least 1. */
size_t http_delivery_url_count(const struct http_delivery *d);

/* Return the pause that the last response has asked for, up to a minute, or 0. */
uint64_t http_delivery_retry_after_ms(const struct http_delivery *d);

/* Return whether the last request got no response, or a status that asks for a retry. */
bool http_delivery_is_transient(const struct http_delivery *d);

/* Return whether the section has a header with this name. */
bool http_delivery_has_header(const struct http_delivery *d, const char *name);

/* Start a request. on_done is called later, within the section's timeout. */
void http_delivery_start(struct http_delivery *d, const struct http_delivery_request *config);

/* Cancel all requests without calling their callbacks. Do not call it from on_done. */
void http_delivery_cancel(struct http_delivery *d);

#endif
