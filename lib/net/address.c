/*
 * Converts between text and socket addresses.
 */
#include "net/address.h"

#include <arpa/inet.h>
#include <errno.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "base/assert.h"
#include "base/num.h"
#include "base/redact.h"
#include "base/splitmix.h"
#include "base/url.h"
#include "cli/trace.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	HOST_BYTES = 256 /* the longest DNS name, and a NUL */
};

static_assert(ADDRESS_BYTES >= sizeof(struct sockaddr_in6),
	      "the buffer holds any IPv4 or IPv6 address");

/*
 * Split "host:port", removing the brackets around an IPv6 address. Return false if text is
 * malformed.
 */
static bool cut_port(struct span text, char host[static HOST_BYTES], uint64_t *port_out)
{
	size_t port_start = text.len;

	while (port_start > 0 && text.data[port_start - 1] != ':')
		port_start--;
	if (port_start == 0 || num_parse(span_from(text, port_start), 0, UINT16_MAX, port_out) < 0)
		return false;
	text.len = port_start - 1;
	if (text.len >= 2 && text.data[0] == '[' && text.data[text.len - 1] == ']') {
		text = span_from(text, 1);
		text.len--;
	} else if (span_find(text, ':') < text.len) {
		return false; /* an IPv6 address without brackets */
	}
	if (text.len == 0 || text.len >= HOST_BYTES)
		return false;
	memcpy(host, text.data, text.len);
	host[text.len] = '\0';
	return strpbrk(host, "[]") == NULL; /* any other bracket is misplaced */
}

bool address_is_valid(struct span text)
{
	char host[HOST_BYTES];
	uint64_t port;

	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] <= ' ' || strchr("\"\\/,?#@\x7f", text.data[i]) != NULL)
			return false;
	return cut_port(text, host, &port);
}

bool address_parse(struct span text, struct address *out)
{
	struct sockaddr_in v4 = { .sin_family = AF_INET };
	struct sockaddr_in6 v6 = { .sin6_family = AF_INET6 };
	char host[HOST_BYTES];
	uint64_t port;

	if (!cut_port(text, host, &port))
		return false;
	*out = (struct address){ .size = 0 };
	v4.sin_port = v6.sin6_port = htons((uint16_t)port);
	if (inet_pton(AF_INET, host, &v4.sin_addr) == 1) {
		out->size = sizeof(v4);
		memcpy(out->bytes, &v4, sizeof(v4));
	} else if (inet_pton(AF_INET6, host, &v6.sin6_addr) == 1) {
		out->size = sizeof(v6);
		memcpy(out->bytes, &v6, sizeof(v6));
	}
	return out->size > 0;
}

void address_list_add(struct address_list *list, const struct address *address)
{
	for (uint32_t i = 0; i < list->count; i++)
		if (address_equal(&list->all[i], address))
			return;
	if (list->count < ADDRESS_LIST_MAX)
		list->all[list->count++] = *address;
}

/* Ask the kernel, because getaddrinfo accepts "::" even on a host without IPv6. */
static bool has_ipv6(void)
{
	const int fd = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return errno != EAFNOSUPPORT;
	fd_release(fd);
	return true;
}

int address_resolve(struct span text, struct address_list *list, struct err *err)
{
	/* Request one socket type, or each address would be returned once per type. */
	struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV };
	struct addrinfo *found = NULL;
	char host[HOST_BYTES], digits[NUM_TEXT_BYTES];
	struct address numeric;
	uint64_t port;
	int r;

	if (address_parse(text, &numeric)) {
		address_list_add(list, &numeric); /* faster than the resolver */
		return 0;
	}
	if (!cut_port(text, host, &port))
		return err_set(err, -EINVAL, "%s: not an address such as 127.0.0.1:2379",
			       redact_address(text).text);
	digits[num_put(port, digits)] = '\0';
	if (strcmp(host, "*") == 0)
		r = getaddrinfo(has_ipv6() ? "::" : "0.0.0.0", digits, &hints, &found);
	else
		r = getaddrinfo(host, digits, &hints, &found);
	if (r != 0) {
		TRACE("lookup-failure reason=%s", gai_strerror(r));
		return err_set(err, -EHOSTUNREACH, "%s: %s", host, gai_strerror(r));
	}
	for (const struct addrinfo *at = found; at != NULL; at = at->ai_next) {
		struct address address = { .size = (uint16_t)at->ai_addrlen };

		assert(at->ai_addrlen <= sizeof(address.bytes));
		memcpy(address.bytes, at->ai_addr, at->ai_addrlen);
		address_list_add(list, &address);
	}
	freeaddrinfo(found);
	return 0;
}

int address_resolve_urls(struct span urls, struct address_list *list, struct err *err)
{
	struct span url;
	int r = -EINVAL;

	while (span_cut(&urls, ',', &url)) {
		if (url_split(url).scheme == URL_HTTP)
			url = url_after_scheme(url);
		r = address_resolve(url, list, err);
	}
	return list->count > 0 ? 0 : r;
}

bool address_is_loopback(const struct address *address)
{
	const struct sockaddr_in *v4 = (const void *)address->bytes;
	const struct sockaddr_in6 *v6 = (const void *)address->bytes;

	if (address_sockaddr(address)->sa_family == AF_INET)
		return ntohl(v4->sin_addr.s_addr) >> 24 == 127;
	/* A dual-stack socket reports an IPv4 loopback client as ::ffff:127.0.0.1. */
	if (IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr))
		return v6->sin6_addr.s6_addr[12] == 127;
	return IN6_IS_ADDR_LOOPBACK(&v6->sin6_addr);
}

uint64_t address_network(const struct address *address)
{
	const struct sockaddr_in *v4 = (const void *)address->bytes;
	const struct sockaddr_in6 *v6 = (const void *)address->bytes;
	uint64_t network = 0;

	if (address_sockaddr(address)->sa_family == AF_INET)
		memcpy(&network, &v4->sin_addr, sizeof(v4->sin_addr));
	else if (IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr))
		memcpy(&network, &v6->sin6_addr.s6_addr[12], sizeof(v4->sin_addr));
	else
		memcpy(&network, &v6->sin6_addr, sizeof(network));
	return network;
}

bool address_is_any(const struct address *address)
{
	const struct sockaddr_in *v4 = (const void *)address->bytes;
	const struct sockaddr_in6 *v6 = (const void *)address->bytes;

	if (address_sockaddr(address)->sa_family == AF_INET)
		return v4->sin_addr.s_addr == htonl(INADDR_ANY);
	return IN6_IS_ADDR_UNSPECIFIED(&v6->sin6_addr);
}

bool address_equal(const struct address *a, const struct address *b)
{
	return a->size == b->size && memcmp(a->bytes, b->bytes, a->size) == 0;
}

static struct in6_addr host_of(const struct address *address)
{
	const struct sockaddr_in *v4 = (const void *)address->bytes;
	const struct sockaddr_in6 *v6 = (const void *)address->bytes;
	struct in6_addr host = { .s6_addr = { [10] = 0xff, [11] = 0xff } };

	if (address_sockaddr(address)->sa_family != AF_INET)
		return v6->sin6_addr;
	memcpy(host.s6_addr + 12, &v4->sin_addr, 4);
	return host;
}

uint64_t address_host_hash(const struct address *address)
{
	struct in6_addr host = host_of(address);
	uint64_t halves[2];

	memcpy(halves, &host, sizeof(halves));
	return splitmix_of(splitmix_of(halves[0]) ^ halves[1]);
}

bool address_is_same_host(const struct address *a, const struct address *b)
{
	struct in6_addr one = host_of(a), other = host_of(b);

	return memcmp(&one, &other, sizeof(one)) == 0;
}

const char *address_text(const struct address *address, char text[static ADDRESS_TEXT_BYTES])
{
	/* A link-local address is followed by "%" and the name of its interface. */
	char host[sizeof("ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff%") + IF_NAMESIZE - 1];
	char port[sizeof("65535")];
	struct span mapped_prefix = SPAN_LITERAL("::ffff:");
	bool is_mapped, needs_brackets;
	int r = getnameinfo(address_sockaddr(address), address->size, host, sizeof(host), port,
			    sizeof(port), NI_NUMERICHOST | NI_NUMERICSERV);

	static_assert(sizeof("[]:") + sizeof(host) - 1 + sizeof(port) - 1 <= ADDRESS_TEXT_BYTES,
		      "the longest address fits");
	assert(r == 0); /* the conversion is numeric, and the buffers fit any address */
	/* Show an IPv4-mapped address, ::ffff:1.2.3.4, as plain IPv4. */
	is_mapped = span_starts(span_str(host), mapped_prefix) && strchr(host, '.') != NULL;
	needs_brackets = !is_mapped && strchr(host, ':') != NULL; /* a true IPv6 address */
	(void)snprintf(text, ADDRESS_TEXT_BYTES, needs_brackets ? "[%s]:%s" : "%s:%s",
		       host + (is_mapped ? mapped_prefix.len : 0), port);
	return text;
}

const char *address_list_text(const struct address_list *list,
			      char text[static ADDRESS_LIST_MAX * ADDRESS_TEXT_BYTES])
{
	size_t used = 0;

	text[0] = '\0';
	for (uint32_t i = 0; i < list->count; i++) {
		if (i > 0)
			text[used++] = ',';
		used += strlen(address_text(&list->all[i], text + used));
	}
	return text;
}
