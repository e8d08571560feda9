/*
 * Selects the unauthenticated link to close when a new connection exceeds a limit.
 *
 * A linear scan is sufficient, because there are few links.
 */
#include "net/peer/pending_auth.h"

#include "base/banned.h"

static bool shares_quota(const struct link *l, const struct link *new_link)
{
	if (l->is_dialer || l->is_broken || l->state >= LINK_UP ||
	    l->is_expected != new_link->is_expected)
		return false;
	return !l->is_expected || address_is_same_host(&l->address, &new_link->address);
}

struct link *pending_auth_select_victim(struct link *links, const struct link *new_link)
{
	size_t most = new_link->is_expected ? PENDING_AUTH_OF_HOST_MAX : PENDING_AUTH_MAX,
	       count = 0;
	struct link *oldest = NULL;

	for (struct link *l = links; l != NULL; l = l->next)
		if (shares_quota(l, new_link)) {
			count++;
			oldest = l;
		}
	return count > most ? oldest : NULL;
}
