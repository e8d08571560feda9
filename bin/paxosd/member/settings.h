/*
 * Turns the options of paxosd into a member's settings: resolves addresses, derives IDs, reads the
 * credentials, and validates everything that does not depend on the data directory.
 *
 * With --cluster, a member's ID is a hash of its name, and the cluster's ID is a hash of the member
 * list. The members of a new cluster thus agree on the IDs without communicating. If the member has
 * a data directory already, or joins a running cluster, it uses the IDs from there instead
 * (data_setup.h).
 *
 * The --cluster list usually stays in the configuration file while members are added and removed,
 * so it may be outdated. It therefore creates a cluster only at a first start that is marked as
 * new, as with --new. At other starts, the list merely tells a member with an empty data directory
 * where to find the cluster (join.h), and supplies addresses that have changed (addresses.h).
 */
#ifndef PAXOSD_MEMBER_SETTINGS_H
#define PAXOSD_MEMBER_SETTINGS_H

#include "base/err.h"
#include "core/cluster/members.h"
#include "net/address.h"
#include "bin/paxosd/member/config.h"
#include "bin/paxosd/member/credentials.h"

#define SETTINGS_NEW_FILE "new" /* in the data directory */

struct settings {
	const struct paxosd_config *config; /* the settings in effect; a reload replaces them */
	const struct paxosd_config *given; /* the command line alone */
	char name[CORE_ADDRESS_BYTES_MAX + 1]; /* of this member */
	uint64_t cluster, self; /* IDs; cluster is 0 unless --cluster describes this member */
	bool is_new; /* --new, or the file SETTINGS_NEW_FILE, allows creating a cluster */
	struct cluster_members members; /* from --cluster, or else only this member */
	struct cluster_members listed; /* --cluster, even if it does not describe this member */
	struct address_list clients, peers; /* listening addresses; peers may be empty */
	int reserved_fds[ADDRESS_LIST_MAX + 1]; /* sockets that hold ports chosen for ":0" */
	size_t reserved_count;
	char *data; /* path of the data directory */
	struct credentials credentials;
};

/* Validate the value of an option. Return NULL, or the reason why the value is invalid. */
const char *settings_check_name(const char *text);
const char *settings_check_address(const char *text);
const char *settings_check_origin(const char *text);
const char *settings_check_protocol(const char *text);

/*
 * Fill settings from config, which is the command line (given) merged with the configuration file.
 * Both must outlive settings. The data directory may be read, but is neither locked nor changed.
 *
 * Return 0, -EINVAL for a usage error, or another negative errno, for example from reading a key
 * file. Call settings_release in either case.
 */
[[nodiscard]] int settings_resolve(struct settings *settings, const struct paxosd_config *config,
				   const struct paxosd_config *given, struct err *err);

/* Return the entry of --cluster with this name, or NULL. */
const struct cluster_member *settings_find_listed(const struct settings *settings,
						  const char *name);

/* Free the settings and release the reserved ports. */
void settings_release(struct settings *settings);

/* Return -EINVAL unless the heartbeat interval is shorter than the election timeout. */
[[nodiscard]] int settings_validate_timeouts(const struct paxosd_config *config, struct err *err);

/*
 * Return whether the member listens for clients on a non-loopback address without --insecure, so
 * that remote clients must authenticate.
 */
bool settings_needs_passwords(const struct settings *settings);

/* Return -EINVAL if other hosts can reach an address in list and there is no key; otherwise 0. */
[[nodiscard]] int settings_validate_peers(const struct settings *settings,
					  const struct address_list *list, struct err *err);

#endif
