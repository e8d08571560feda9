/*
 * Derives the URLs that a paxosd member advertises to clients from --advertise or from the
 * addresses at which the member listens.
 */
#include "bin/paxosd/member/advertise.h"

#include <string.h>

#include "base/banned.h"

/* Return the port of an address with its colon, such as ":2379". */
static struct span port_of(struct span address)
{
	size_t at = address.len;

	while (at > 0 && address.data[at - 1] != ':')
		at--;
	return span_from(address, at == 0 ? address.len : at - 1);
}

bool advertise_is_local(struct span address)
{
	struct address number;

	return address.len == 0 || span_starts(address, SPAN_LITERAL("localhost:")) ||
	       (address_parse(address, &number) && address_is_loopback(&number));
}

/* Append a URL, or omit it if it does not fit: clients need only one address. */
static void append_url(char urls[static CORE_ADDRESS_BYTES_MAX + 1], const char *scheme,
		       struct span host, struct span port)
{
	size_t used = strlen(urls), room = CORE_ADDRESS_BYTES_MAX + 1 - used;
	int size = snprintf(urls + used, room, "%s%s://%.*s%.*s", used == 0 ? "" : ",", scheme,
			    (int)host.len, host.data, (int)port.len, port.data);

	if ((size_t)size >= room)
		urls[used] = '\0';
}

/* Return the client address that follows the slash in --cluster, or an empty span. */
static struct span listed_client_address(const struct settings *settings,
					 const struct cluster_member *self)
{
	const struct cluster_member *found = cluster_members_find(&settings->members, self->id);
	const struct cluster_member *listed = settings_find_listed(settings, self->name);

	if (listed != NULL && !cluster_member_has_url(self, span_str(listed->peer_urls)))
		return span_of(NULL, 0); /* the entry is outdated */
	if (listed != NULL)
		found = listed;
	/* An entry without a peer address is not from --cluster, and has only a default. */
	if (found == NULL || found->peer_urls[0] == '\0')
		return span_of(NULL, 0);
	return cluster_member_address(found->client_urls);
}

const char *advertise_scheme(const struct paxosd_config *config)
{
	return credentials_has_certificate(config) ? "https" : "http";
}

void advertise_urls(const struct settings *settings, const struct paxosd_config *config,
		    const struct cluster_member *self, char urls[static CORE_ADDRESS_BYTES_MAX + 1])
{
	struct span peer = cluster_member_address(self->peer_urls),
		    client_in_cluster = listed_client_address(settings, self);
	struct span no_port = span_of(NULL, 0), peer_host = peer;
	const char *scheme = advertise_scheme(config);
	bool is_peer_local = advertise_is_local(peer);
	char text[ADDRESS_TEXT_BYTES];

	urls[0] = '\0';
	/* Reduce the peer address to its host. */
	peer_host.len -= port_of(peer).len;
	if (peer_host.len == 0)
		peer_host = SPAN_LITERAL("127.0.0.1");
	for (size_t i = 0; i < config->advertise.count; i++)
		append_url(urls, scheme, span_str(config->advertise.items[i]), no_port);
	/* Without --advertise, derive a URL from each listening address. */
	for (uint32_t i = 0; i < settings->clients.count && config->advertise.count == 0; i++) {
		const struct address *address = &settings->clients.all[i];
		struct span listening = span_str(address_text(address, text)),
			    port = port_of(listening);

		/*
		 * Replace a wildcard by this member's client address in --cluster if that has the
		 * same port, or else by the peer address's host.
		 */
		if (address_is_any(address) && client_in_cluster.len > 0 &&
		    span_ends(client_in_cluster, port))
			append_url(urls, scheme, client_in_cluster, no_port);
		else if (address_is_any(address))
			append_url(urls, scheme, peer_host, port);
		else if (!is_peer_local && address_is_loopback(address))
			continue; /* it would mislead remote clients */
		else if (span_find(listening, '%') == listening.len) /* no zone: fe80::1%eth0 */
			append_url(urls, scheme, listening, no_port);
	}
	if (urls[0] == '\0' && client_in_cluster.len > 0)
		append_url(urls, scheme, client_in_cluster, no_port);
}

void advertise_guess_url(const struct settings *settings, const struct cluster_member *other,
			 char url[static CORE_ADDRESS_BYTES_MAX + 1])
{
	struct span host = cluster_member_address(other->client_urls), port = span_of(NULL, 0);
	char text[ADDRESS_TEXT_BYTES];

	if (host.len == 0) {
		host = cluster_member_address(other->peer_urls);
		host.len -= port_of(host).len;
		port = port_of(span_str(address_text(&settings->clients.all[0], text)));
	}
	url[0] = '\0';
	append_url(url, advertise_scheme(settings->config), host, port);
}

static bool matches_url(const struct tls_credentials *tls, struct span url)
{
	char text[CORE_ADDRESS_BYTES_MAX + 1];
	struct span host;

	(void)snprintf(text, sizeof(text), "%.*s", (int)url.len, url.data);
	host = cluster_member_address(text);
	host.len -= port_of(host).len;
	if (span_starts(host, SPAN_LITERAL("[")))
		host = span_of(host.data + 1, span_find(host, ']') - 1);
	host.len -= span_ends(host, SPAN_LITERAL(".")) ? 1 : 0; /* a fully qualified name */
	memmove(text, host.data, host.len);
	text[host.len] = '\0';
	return tls_credentials_match_host(tls, text);
}

void advertise_check_certificate(const struct settings *settings, const char *urls,
				 const struct daemon_log *log)
{
	struct span rest = span_str(urls), url;

	if (settings->credentials.clients == NULL || rest.len == 0)
		return;
	while (rest.len > 0 && span_cut(&rest, ',', &url))
		if (matches_url(settings->credentials.clients, url))
			return;
	DAEMON_LOG(log, WARNING, "config", "the certificate matches no advertised address", "urls",
		   urls, "hint",
		   "install this member's certificate, or set --advertise to a name in it");
}
