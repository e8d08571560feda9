/*
 * Protocol helpers for health checks: formats the URL of an HTTP request, matches a status against
 * a list of expected statuses, and provides the STARTTLS dialogs of FTP and LDAP.
 *
 * HTTP requests follow RFC 9112.
 */
#include "bin/hbmon/probe/probe_http.h"

#include <ctype.h>
#include <errno.h>

#include "base/num.h"

#include "base/banned.h"

enum {
	STATUS_MIN = 200,
	STATUS_MAX = 999
};

/* --- The request. */

/* Append part of a URL, with the reserved character, spaces and non-ASCII bytes percent-encoded. */
static void write_encoded(struct span text, char reserved, struct buf *out)
{
	for (size_t i = 0; i < text.len; i++) {
		unsigned char c = (unsigned char)text.data[i];

		if (c > ' ' && c < 0x7f && text.data[i] != reserved)
			buf_add_char(out, (char)c);
		else
			buf_addf(out, "%%%02X", c);
	}
}

void probe_http_write_url(const struct url *url, const struct url *login, struct buf *out)
{
	buf_add_str(out, url_scheme_prefix(url->scheme));
	if (login != NULL && login->user.data != NULL) {
		write_encoded(login->user, '@', out);
		buf_add_char(out, ':');
		write_encoded(login->password, '@', out);
		buf_add_char(out, '@');
	}
	buf_add(out, url->authority);
	write_encoded(url->path, '?', out);
	if (url->query.data != NULL)
		buf_add_char(out, '?');
	write_encoded(url->query, '#', out);
}

/* --- The response. */

int probe_http_status_is_listed(const char *list, unsigned status)
{
	struct span rest = span_str(list), item;
	int is_listed = 0;

	/* Each item is a status or a range. Go on after a match, to validate the whole list. */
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

/*
 * The dialog of LDAP is in RFC 4511, section 4.14, and that of FTP in RFC 4217. The input is not
 * parsed strictly, because a wrong guess can only make the handshake fail.
 */
int probe_http_starttls(enum probe_dialog dialog, struct span input, struct span *request)
{
	struct span line = { 0 }, next;

	if (dialog == PROBE_DIALOG_LDAP) {
		/* A result is a code, as a BER ENUMERATED (0x0a 0x01 CODE), and two strings. */
		const size_t result_bytes_min = 7;

		/* The client speaks first, with an ExtendedRequest for the OID of StartTLS. */
		*request = SPAN_LITERAL("0\35\2\1\1w\30\200\0261.3.6.1.4.1.1466.20037");
		while (input.len >= result_bytes_min && !span_starts(input, SPAN_LITERAL("\12\1")))
			input = span_from(input, 1);
		if (input.len < result_bytes_min)
			return 0; /* the result has not arrived yet */
		return input.data[2] == 0 ? 1 : -EPROTO; /* the code 0 means success */
	}
	/* FTP: find the last complete line. input.data is NULL after a part without a newline. */
	while (span_cut(&input, '\n', &next) && input.data != NULL)
		line = next;
	/* The final line of a reply starts with a code of three digits and a space. */
	if (line.len < 4 || !isdigit((unsigned char)line.data[0]) || line.data[3] != ' ')
		return 0;
	*request = SPAN_LITERAL("AUTH TLS\r\n");
	if (span_starts(line, SPAN_LITERAL("234")))
		return 1; /* the server has accepted AUTH TLS */
	return line.data[0] >= '4' ? -EPROTO : 0; /* 4xx and 5xx are errors */
}
