/*
 * Decides whether a Host header names this host, as a defense against DNS rebinding.
 *
 * Every name in /etc/hosts is trusted, whatever its address, because the file takes precedence over
 * DNS. Debian lists the host's fully qualified name there with a loopback address.
 */
#include "net/http/http_host.h"

#include <arpa/inet.h>
#include <limits.h>
#include <unistd.h>

#include "base/limit.h"
#include "base/url.h"
#include "os/fs/file.h"

#include "base/banned.h"

void http_host_load_names(struct buf *names)
{
	char own[HOST_NAME_MAX + 1] = "";

	(void)gethostname(own, sizeof(own)); /* the buffer holds any name */
	buf_init(names, LIMIT_CONFIG_BYTES);
	buf_addf(names, "localhost %s\n", own);
	(void)file_read("/etc/hosts", names, NULL); /* without it, fewer names are trusted */
}

static bool is_ipv4(struct span host)
{
	char text[INET_ADDRSTRLEN + 1]; /* a truncated name is too long for an address */
	struct in_addr address;

	(void)snprintf(text, sizeof(text), "%.*s", (int)host.len, host.data);
	return inet_pton(AF_INET, text, &address) == 1;
}

static bool is_listed(struct span names, struct span host)
{
	struct span line, word;

	while (names.len > 0 && span_cut(&names, '\n', &line)) {
		line.len = span_find(line, '#');
		while (span_word(&line, &word))
			if (span_case_equal(word, host))
				return true;
	}
	return false;
}

/* Remove the port and a final dot. */
static struct span name_of(struct span authority)
{
	struct span host = span_of(authority.data, span_find(authority, ':'));

	host.len -= span_ends(host, SPAN_LITERAL("."));
	return host;
}

bool http_host_is_in_url(const char *url, struct span header)
{
	return url != NULL && url[0] != '\0' &&
	       span_case_equal(name_of(url_split(span_str(url)).authority), name_of(header));
}

bool http_host_is_trusted(struct span names, struct span header)
{
	struct span host = name_of(header);

	/* A browser always sends the header, and puts only an IPv6 address in brackets. */
	if (header.len == 0 || header.data[0] == '[')
		return true;
	return is_ipv4(host) || is_listed(names, host);
}
