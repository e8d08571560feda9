/*
 * A walk over the links, which are few.
 */
#include "net/peer/pending_auth.h"

#include "base/banned.h"

static bool shares_places(const struct link *l, const struct link *newcomer)
{
	if (l->is_dialer || l->is_broken || l->state >= LINK_UP ||
	    l->is_expected != newcomer->is_expected)
		return false;
	return !l->is_expected || address_is_same_host(&l->from, &newcomer->from);
}

struct link *pending_auth_above_limit(struct link *links, const struct link *newcomer)
{
	size_t most = newcomer->is_expected ? PENDING_AUTH_OF_HOST_MAX : PENDING_AUTH_MAX,
	       count = 0;
	struct link *oldest = NULL;

	for (struct link *l = links; l != NULL; l = l->next)
		if (shares_places(l, newcomer)) {
			count++;
			oldest = l;
		}
	return count > most ? oldest : NULL;
}
