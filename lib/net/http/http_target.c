/*
 * Any URL that is not understood here is left to libcurl, which handles it or reports the error.
 */
#include "net/http/http_target.h"

#include "base/num.h"
#include "net/http/http_exchange.h"

#include "base/banned.h"

bool http_target_of(const char *url, struct http_target *out)
{
	struct span scheme, rest = span_str(url);
	char with_port[ADDRESS_TEXT_BYTES];

	for (size_t i = 0; i < rest.len; i++)
		if ((unsigned char)rest.data[i] <= ' ' || rest.data[i] == 0x7f ||
		    rest.data[i] == '#')
			return false;
	out->is_tls = span_starts(rest, SPAN_LITERAL("https://"));
	scheme = span_str(out->is_tls ? "https://" : "http://");
	if (!span_starts(rest, scheme))
		return false;
	rest = span_from(rest, scheme.len);
	out->host = span_of(rest.data, span_find(rest, '/'));
	out->path = span_from(rest, out->host.len);
	if (address_parse(out->host, &out->address))
		return true;
	if (out->host.len > sizeof(with_port) - sizeof(":443"))
		return false;
	(void)snprintf(with_port, sizeof(with_port), "%.*s:%s", (int)out->host.len, out->host.data,
		       out->is_tls ? "443" : "80");
	return address_parse(span_str(with_port), &out->address);
}

void http_target_write(const struct http_target *to, const struct http_call *call, struct buf *head)
{
	char digits[NUM_TEXT_BYTES];

	buf_reset(head);
	if (call->body.data == NULL)
		buf_add_str(head, "GET");
	else
		buf_add_str(head, call->method != NULL ? call->method : "POST");
	buf_add_char(head, ' ');
	buf_add(head, to->path.len == 0 ? SPAN_LITERAL("/") : to->path);
	buf_add_str(head, " HTTP/1.1\r\nHost: ");
	buf_add(head, to->host);
	if (call->authorization != NULL) {
		buf_add_str(head, "\r\nAuthorization: ");
		buf_add_str(head, call->authorization);
	}
	if (call->body.data != NULL) {
		buf_add_str(head, "\r\nContent-Type: ");
		buf_add_str(head, http_exchange_content_type(call));
		buf_add_str(head, "\r\nContent-Length: ");
		/* cppcheck-suppress uninitvar */
		buf_add(head, span_of(digits, num_put(call->body.len, digits)));
	}
	buf_add_str(head, "\r\n");
	if (call->headers != NULL)
		buf_add_str(head, call->headers);
	buf_add_str(head, "\r\n");
}
