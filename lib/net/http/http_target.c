/*
 * Any URL that is not understood here is left to libcurl, which handles it or reports the error.
 */
#include "net/http/http_target.h"

#include "base/num.h"
#include "base/url.h"

#include "base/banned.h"

bool http_target_of(const char *url, struct http_target *out)
{
	struct span text = span_str(url);
	char with_port[ADDRESS_TEXT_BYTES];
	struct url parts;

	if (url_parse(text, &parts) != NULL || !url_scheme_is_http(parts.scheme) ||
	    parts.user.data != NULL || parts.fragment.data != NULL ||
	    (parts.path.len == 0 && parts.query.data != NULL) || span_find(text, ' ') < text.len)
		return false;
	out->is_tls = parts.scheme == URL_HTTPS;
	out->host = parts.authority;
	out->path = span_str(parts.path.data); /* including the query */
	if (parts.host.port != 0)
		return address_parse(out->host, &out->address);
	if (out->host.len > sizeof(with_port) - sizeof(":443"))
		return false;
	(void)snprintf(with_port, sizeof(with_port), "%.*s:%hu", (int)out->host.len, out->host.data,
		       url_port(&parts));
	return address_parse(span_str(with_port), &out->address);
}

void http_target_write(const struct http_target *to, const struct http_call *call, struct buf *head)
{
	char digits[NUM_TEXT_BYTES];

	buf_reset(head);
	buf_add_str(head, call->body.data == NULL ? "GET " : "POST ");
	buf_add(head, to->path.len == 0 ? SPAN_LITERAL("/") : to->path);
	buf_add_str(head, " HTTP/1.1\r\nHost: ");
	buf_add(head, to->host);
	if (call->authorization != NULL) {
		buf_add_str(head, "\r\nAuthorization: ");
		buf_add_str(head, call->authorization);
	}
	if (call->body.data != NULL) {
		buf_add_str(head, "\r\nContent-Type: application/json");
		buf_add_str(head, "\r\nContent-Length: ");
		/* cppcheck-suppress uninitvar */
		buf_add(head, span_of(digits, num_put(call->body.len, digits)));
	}
	buf_add_str(head, "\r\n\r\n");
}
