/*
 * Chooses the addresses at which a paxosd member connects to its peers and listens for them, by
 * combining the addresses in the replicated log with those in --cluster.
 *
 * An entry of --cluster is matched to a member by name rather than by ID, because a member that has
 * joined an existing cluster has a random ID.
 */
#include "bin/paxosd/member/addresses.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "net/peer/probe.h"
#include "bin/paxosd/member/advertise.h"
#include "bin/paxosd/member/identity.h"

#include "base/banned.h"

/* Return the member's entry in --cluster if its address there is not recorded, or else NULL. */
static const struct cluster_member *find_differing(const struct settings *settings,
						   const struct cluster_member *recorded)
{
	const struct cluster_member *listed = settings_find_listed(settings, recorded->name);

	if (listed == NULL || cluster_member_has_url(recorded, span_str(listed->peer_urls)))
		return NULL;
	return listed;
}

void addresses_put(const struct settings *settings, const struct cluster_member *recorded,
		   struct peer_net *peers)
{
	const struct cluster_member *listed = find_differing(settings, recorded);
	char urls[2 * sizeof(recorded->peer_urls)];

	(void)snprintf(urls, sizeof(urls), "%s%s%s", recorded->peer_urls,
		       listed != NULL && recorded->peer_urls[0] != '\0' ? "," : "",
		       listed != NULL ? listed->peer_urls : "");
	if (urls[0] != '\0')
		peer_net_put(peers, recorded->id, span_str(urls));
}

/* The hint has no command to paste, because only the operator knows which address is right. */
void addresses_report(const struct settings *settings, const struct cluster_member *before,
		      const struct cluster_member *recorded, const struct daemon_log *log)
{
	const struct cluster_member *listed = find_differing(settings, recorded);

	if (before != NULL && strcmp(before->peer_urls, recorded->peer_urls) == 0)
		return; /* it was reported when this address was recorded */
	if (listed != NULL)
		DAEMON_LOG(log, WARNING, "cluster", "peer addresses differ; trying both", "member",
			   recorded->name, "recorded", recorded->peer_urls, "configured",
			   listed->peer_urls, "hint",
			   "correct the record with paxosctl member update, or correct the cluster "
			   "setting and restart");
	else if (before != NULL && find_differing(settings, before) != NULL)
		DAEMON_LOG(log, INFO, "cluster", "peer addresses agree", "member", recorded->name);
}

/* --- Listening. */

/*
 * Return whether the options make this member listen away from its recorded address (in self).
 * --listen-peer is compared only with a numeric address. With a recorded name, that option is the
 * usual way to start without waiting for a name server.
 */
static bool listens_elsewhere(const struct settings *settings, const struct cluster_member *self)
{
	struct address recorded;

	if (find_differing(settings, self) != NULL)
		return true;
	return settings->config->listen_peer != NULL &&
	       address_parse(cluster_member_address(self->peer_urls), &recorded) &&
	       !address_equal(&recorded, &settings->peers.all[0]);
}

int addresses_check_vacated(const struct settings *settings, const struct cluster_member *self,
			    const struct data_directory *directory, struct err *err)
{
	const struct peer_config config = { .cluster = directory->cluster,
					    .self = directory->member,
					    .protocol = directory->protocol,
					    .keys = settings->credentials.peers };
	struct address_list recorded = { .count = 0 };
	char text[ADDRESS_TEXT_BYTES];

	if (!listens_elsewhere(settings, self))
		return 0;
	if (address_resolve_urls(span_str(self->peer_urls), &recorded, NULL) < 0)
		return 0; /* there is no address to probe */
	for (uint32_t i = 0; i < recorded.count; i++)
		if (peer_probe_finds_self(&config, &recorded.all[i]))
			return err_set_hinted(err, -EADDRINUSE,
					      ERR_TEXT("%s is still running at %s", self->name,
						       address_text(&recorded.all[i], text)),
					      "to move it, stop it and then move its current data "
					      "directory; to copy a cluster, restore a snapshot");
	return 0;
}

/*
 * Listen at those addresses of urls that are not yet in *bound, which is empty or the result of an
 * earlier call. On success, *bound holds the newly bound addresses, if there are any.
 */
static int listen_at(const struct settings *settings, const char *urls, struct peer_net *peers,
		     struct address_list *bound, struct err *err)
{
	struct address_list found = { .count = 0 }, merged = *bound, unbound = { .count = 0 };
	int r = address_resolve_urls(span_str(urls), &found, err);

	if (r == 0)
		r = settings_validate_peers(settings, &found, err);
	/*
	 * Compute unbound as found minus *bound. address_list_add skips duplicates, so whatever it
	 * appends to the copy of *bound is new.
	 */
	for (uint32_t i = 0; i < found.count; i++)
		address_list_add(&merged, &found.all[i]);
	for (uint32_t i = bound->count; i < merged.count; i++)
		address_list_add(&unbound, &merged.all[i]);
	if (r < 0 || unbound.count == 0)
		return r;
	/* found is reused: it now receives the addresses that have been bound. */
	r = peer_net_listen(peers, &unbound, &found, err);
	if (r == 0)
		*bound = found;
	return r;
}

/* Return whether --cluster gives a recorded address of self to any member. */
static bool is_reassigned(const struct settings *settings, const struct cluster_member *self)
{
	for (uint32_t i = 0; i < settings->listed.count; i++)
		if (cluster_member_has_url(self, span_str(settings->listed.all[i].peer_urls)))
			return true;
	return false;
}

/* Warn if address is a host name, but the member has bound only loopback addresses for it. */
static void warn_of_loopback(struct span address, const struct address_list *bound,
			     const struct daemon_log *log)
{
	char name[CORE_ADDRESS_BYTES_MAX + 1], text[ADDRESS_TEXT_BYTES];

	if (bound->count == 0 || advertise_is_local(address))
		return; /* nothing is bound, or loopback was intended */
	for (uint32_t i = 0; i < bound->count; i++)
		if (!address_is_loopback(&bound->all[i]))
			return;
	(void)snprintf(name, sizeof(name), "%.*s", (int)address.len, address.data);
	DAEMON_LOG(log, WARNING, "cluster",
		   "the peer address resolves to loopback, so other hosts cannot connect",
		   "address", name, "listening", address_text(&bound->all[0], text), "hint",
		   "put this host's network address in /etc/hosts for that name, or in the "
		   "listen-peer setting, and restart");
}

/*
 * The recorded address is the one in the log (self), and the configured address is the one in
 * --cluster. Each listen call fills `bound` on success.
 */
int addresses_listen(const struct settings *settings, struct cluster_member *self,
		     struct peer_net *peers, const struct daemon_log *log, struct err *err)
{
	/* This member's entry in --cluster, but only if it differs from the recorded address. */
	const struct cluster_member *configured = find_differing(settings, self);
	const char *listen_peer = settings->config->listen_peer;
	bool has_explicit_address = listen_peer != NULL || settings->config->dev_members != 0;
	struct address_list bound = { .count = 0 };
	int r = 0;

	if (has_explicit_address) {
		r = peer_net_listen(peers, &settings->peers, &bound, err);
	} else if (configured != NULL) {
		/*
		 * Prefer the configured address. Add the recorded one, unless --cluster gives it to
		 * another member. That address is usually gone, so ignore a failure.
		 */
		r = listen_at(settings, configured->peer_urls, peers, &bound, err);
		if (r < 0)
			DAEMON_LOG(log, WARNING, "cluster",
				   "cannot use the configured peer address", "why", err->text,
				   "hint", err->hint);
		else if (!is_reassigned(settings, self))
			(void)listen_at(settings, self->peer_urls, peers, &bound, NULL);
	}
	/* Use the configured address as this member's own, if it listens there. */
	if (bound.count > 0 && configured != NULL && identity_is_local(configured, listen_peer))
		memcpy(self->peer_urls, configured->peer_urls, sizeof(self->peer_urls));
	/* Otherwise, if nothing is bound yet, listen at the recorded address. */
	if (bound.count == 0 && !has_explicit_address && self->peer_urls[0] != '\0') {
		r = listen_at(settings, self->peer_urls, peers, &bound, err);
		/* -EINVAL is a usage error, such as a missing key, which has its own hint. */
		if (r < 0 && r != -EINVAL)
			DAEMON_LOG(log, INFO, "cluster",
				   "if the address has changed, put the new one in the cluster "
				   "setting, start the member, and run paxosctl member update",
				   "member", self->name, "recorded", self->peer_urls);
	}
	warn_of_loopback(listen_peer != NULL ? span_str(listen_peer)
					     : cluster_member_address(self->peer_urls),
			 &bound, log);
	return r;
}
