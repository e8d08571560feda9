/*
 * Requests follow RFC 9112.
 */
#include "monitor/probe/probe_http.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>
#include <strings.h>

#include "base/assert.h"
#include "base/num.h"
#include "base/version.h"
#include "codec/base64.h"
#include "codec/hex.h"

#include "base/banned.h"

enum {
	STATUS_MIN = 200,
	STATUS_MAX = 999
};

/* --- The request. */

bool probe_http_is_token(struct span text)
{
	for (size_t i = 0; i < text.len; i++)
		if (!isgraph((unsigned char)text.data[i]) ||
		    strchr("\"(),/:;<=>?@[\\]{}", text.data[i]) != NULL)
			return false;
	return text.len > 0;
}

/* Return whether a line of headers starts with name, which includes the colon. */
static bool has_header(struct span headers, const char *name)
{
	struct span line;

	while (span_cut(&headers, '\n', &line))
		if (line.len >= strlen(name) && strncasecmp(line.data, name, strlen(name)) == 0)
			return true;
	return false;
}

const char *probe_http_add_header(struct buf *headers, struct span line)
{
	size_t colon = span_find(line, ':');

	if (colon == line.len || !probe_http_is_token(span_of(line.data, colon)))
		return "expected NAME: VALUE";
	for (size_t i = 0; i < line.len; i++)
		if (iscntrl((unsigned char)line.data[i]) && line.data[i] != '\t')
			return "the value contains a control character";
	if (has_header(line, "Content-Length:") || has_header(line, "Transfer-Encoding:"))
		return "Content-Length and Transfer-Encoding cannot be specified";
	buf_add(headers, line);
	buf_add_str(headers, "\r\n");
	return buf_error(headers) < 0 ? "the headers are too long" : NULL;
}

/* Append part of a URL, with spaces and non-ASCII bytes percent-encoded. */
static void write_encoded(struct span text, struct buf *out)
{
	for (size_t i = 0; i < text.len; i++) {
		unsigned char c = (unsigned char)text.data[i];

		if (c > ' ' && c < 0x7f)
			buf_add_char(out, (char)c);
		else
			buf_addf(out, "%%%02X", c);
	}
}

static void write_authorization(struct span userinfo, struct buf *out)
{
	char plain[PROBE_URL_BYTES], *room;
	size_t size = 0;

	assert(userinfo.len < sizeof(plain));
	for (size_t i = 0; i < userinfo.len; i++) {
		char c = userinfo.data[i], decoded;

		if (c == '%' && i + 2 < userinfo.len &&
		    hex_decode(span_of(userinfo.data + i + 1, 2), &decoded) == 0) {
			c = decoded;
			i += 2;
		}
		plain[size++] = c;
	}
	if (span_find(userinfo, ':') == userinfo.len)
		plain[size++] = ':';
	buf_add_str(out, "Authorization: Basic ");
	room = buf_room(out, base64_size(size));
	if (room == NULL)
		return;
	base64_encode(span_of(plain, size), room);
	buf_commit(out, base64_size(size));
	buf_add_str(out, "\r\n");
}

void probe_http_write(const struct probe_http_request *request, struct buf *out)
{
	const struct probe_url *url = request->url;
	bool is_read = strcmp(request->method, "GET") == 0 || strcmp(request->method, "HEAD") == 0;

	buf_add_str(out, request->method);
	buf_add_str(out, url->path.len == 0 ? " /" : " ");
	write_encoded(url->path, out);
	write_encoded(url->query, out);
	buf_add_str(out, " HTTP/1.1\r\n");
	if (!has_header(request->headers, "Host:"))
		buf_addf(out, "Host: %.*s\r\n", (int)url->authority.len, url->authority.data);
	if (!has_header(request->headers, "User-Agent:"))
		buf_add_str(out, "User-Agent: hbmon/" HOLDFAST_VERSION "\r\n");
	if (!has_header(request->headers, "Accept:"))
		buf_add_str(out, "Accept: */*\r\n");
	if (!has_header(request->headers, "Connection:"))
		buf_add_str(out, "Connection: close\r\n");
	if (request->userinfo.len > 0 && !has_header(request->headers, "Authorization:"))
		write_authorization(request->userinfo, out);
	if (request->body.len > 0 || !is_read)
		buf_addf(out, "Content-Length: %zu\r\n", request->body.len);
	buf_add(out, request->headers);
	buf_add_str(out, "\r\n");
	buf_add(out, request->body);
}

/* --- The response. */

int probe_http_status_is_listed(const char *list, unsigned status)
{
	struct span rest = span_str(list), item;
	int is_listed = 0;

	while (span_cut(&rest, ',', &item)) {
		size_t dash = span_find(item, '-');
		struct span first = span_trim(span_of(item.data, dash));
		struct span last = dash < item.len ? span_trim(span_from(item, dash + 1)) : first;
		uint64_t low, high;

		if (num_parse(first, STATUS_MIN, STATUS_MAX, &low) < 0 ||
		    num_parse(last, low, STATUS_MAX, &high) < 0)
			return -EINVAL;
		is_listed |= low <= status && status <= high;
	}
	return is_listed;
}
