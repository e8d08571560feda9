/*
 * Chooses the client URLs that a paxosd member publishes in the cluster's member list.
 *
 * The URLs are the --advertise addresses, if any are given. Otherwise they are the addresses at
 * which the member listens for clients, with these adjustments:
 *
 * - A wildcard address is replaced by the member's client address in --cluster if the ports match.
 *   Otherwise, it gets the host of the member's peer address.
 * - A loopback address would mislead a remote client, so it is skipped, unless the member's peer
 *   address is also local or the member has none.
 * - An address with an IPv6 zone (fe80::1%eth0) is always skipped.
 *
 * If no URL remains, the member's client address in --cluster is used.
 */
#ifndef PAXOSD_MEMBER_ADVERTISE_H
#define PAXOSD_MEMBER_ADVERTISE_H

#include "daemon/log.h"
#include "bin/paxosd/member/settings.h"

/* Return whether other hosts cannot reach address. Any name but localhost counts as reachable. */
bool advertise_is_local(struct span address);

/* Return "https" if the member has a certificate, even with --allow-plaintext, or else "http". */
const char *advertise_scheme(const struct paxosd_config *config);

/*
 * Write the comma-separated client URLs to urls, or "" if there are none. config is
 * settings->config, or its replacement during a reload. self is this member's entry, with the
 * peer address that it uses. URLs that do not fit are omitted.
 */
void advertise_urls(const struct settings *settings, const struct paxosd_config *config,
		    const struct cluster_member *self,
		    char urls[static CORE_ADDRESS_BYTES_MAX + 1]);

/*
 * Write the client URL of another member of --cluster. Unless the list has a client address, the
 * member is assumed to use this member's scheme and client port, on the host of its peer address.
 */
void advertise_guess_url(const struct settings *settings, const struct cluster_member *other,
			 char url[static CORE_ADDRESS_BYTES_MAX + 1]);

/* Warn if the member has a certificate that matches none of urls, the result of advertise_urls. */
void advertise_check_certificate(const struct settings *settings, const char *urls,
				 const struct daemon_log *log);

#endif
