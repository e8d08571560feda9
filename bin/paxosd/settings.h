/*
 * Turns the options into a member's settings: resolves addresses, derives IDs, reads the key, and
 * validates everything that does not depend on the data directory.
 *
 * With --cluster, a member's ID is a hash of its name and the cluster's ID is a hash of the member
 * list, so the members of a new cluster agree on them without communicating. An existing data
 * directory or --join overrides these IDs (data_setup.h).
 */
#ifndef PAXOSD_SETTINGS_H
#define PAXOSD_SETTINGS_H

#include "base/err.h"
#include "core/cluster/members.h"
#include "net/address.h"
#include "net/tls/tls_credentials.h"
#include "run.h"

struct settings {
	const struct run_config *config;
	uint64_t cluster, self; /* IDs; cluster is 0 without --cluster */
	struct cluster_members members; /* from --cluster, or else only this member */
	struct address_list clients, peers; /* listening addresses; peers may be empty */
	int reserved_fds[ADDRESS_LIST_MAX + 1]; /* sockets that hold ports chosen for ":0" */
	size_t reserved_count;
	char *data; /* path of the data directory */
	struct tls_credentials *keys; /* the shared keys of the members; NULL: none */
};

/*
 * Fill p from config, which must outlive p. Return 0, -EINVAL for a usage error, or another
 * negative errno, for example from reading the key file. Call settings_release in either case.
 */
int settings_resolve(struct settings *p, const struct run_config *config, struct err *err)
	__attribute__((warn_unused_result));

/* Read the shared keys from these files, when p has none yet. See tls_credentials_open. */
int settings_read_keys(struct settings *p, const char *const *paths, size_t count, struct err *err)
	__attribute__((warn_unused_result));

/* Free the settings and release the reserved ports. */
void settings_release(struct settings *p);

/* Return 0 if name is a known protocol or NULL (the default), and -EINVAL otherwise. */
int settings_validate_protocol(const char *name, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Return whether the member listens for clients on a non-loopback address without --insecure, so
 * that remote clients must authenticate.
 */
bool settings_needs_passwords(const struct settings *p);

/* Return -EINVAL if other hosts can reach an address in list and there is no key; otherwise 0. */
int settings_validate_peers(const struct settings *p, const struct address_list *list,
			    struct err *err) __attribute__((warn_unused_result));

#endif
