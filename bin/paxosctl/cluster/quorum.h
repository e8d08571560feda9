/*
 * Checks whether a server can reach a quorum of its cluster, and whether the cluster would still
 * have a quorum if a given member stopped.
 */
#ifndef PAXOSCTL_CLUSTER_QUORUM_H
#define PAXOSCTL_CLUSTER_QUORUM_H

#include <stdint.h>

#include "base/limit.h"
#include "client/etcd/endpoints.h"
#include "client/etcd/server_urls.h"
#include "client/open/options.h"

/* What the requests to one server have shown. */
struct server_health {
	bool has_quorum; /* it completed or denied a linearizable request */
	bool needs_read; /* the member list did not show whether the server has a quorum */
	bool is_tls_refused;
	bool lacks_leader;
	bool has_loss; /* the store was restored, and awaits accept-loss */
	uint64_t cluster, member; /* 0: unknown */
	uint64_t took_ms;
	struct err failure; /* of the linearizable request */
	char problem[LIMIT_ERR_BYTES]; /* the check that fails according to the server, or "" */
};

/* Probe the server at url, and record the findings in *h, which must be zeroed. */
void quorum_probe(struct store_options options, const char *url, struct server_health *h);

/*
 * Return EXIT_YES if a connected majority of healthy voters remains without the named member, and
 * otherwise log the reason. healthy_ids has the member ID of each of cluster's URLs, or 0 if that
 * server is not healthy.
 */
enum exit_code quorum_check_without(const struct store_options *options, struct endpoints *cluster,
				    const uint64_t healthy_ids[static LIMIT_ENDPOINTS],
				    const char *name);

#endif
