/*
 * Maintains the table that counts a server's clients by certificate issuer.
 *
 * A server has few CAs, so a linear search costs nothing beside a handshake.
 */
#include "net/tls/tls_issuers.h"

#include <stdio.h>
#include <string.h>

#include "base/banned.h"

struct tls_issuer *tls_issuers_enter(struct tls_issuers *issuers, const char *name)
{
	const char *wanted = name == NULL ? "(unnamed)" : name;
	size_t i = 0;

	/*
	 * Find the issuer's entry, or the first free one. If the table is full, stop at the extra
	 * entry at TLS_ISSUERS_MAX, which all further issuers share.
	 */
	while (i < issuers->count && i < TLS_ISSUERS_MAX &&
	       strcmp(issuers->all[i].name, wanted) != 0)
		i++;
	if (i == issuers->count) {
		(void)snprintf(issuers->all[i].name, TLS_ISSUER_NAME_BYTES, "%s",
			       i < TLS_ISSUERS_MAX ? wanted : "(other)");
		issuers->count++;
	}
	issuers->all[i].handshakes++;
	issuers->all[i].sessions++;
	return &issuers->all[i];
}
