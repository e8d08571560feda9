/*
 * Detects whether another process is already running as this cluster member, by connecting to an
 * address and checking the member ID with which that address answers.
 *
 * The probe disconnects as soon as the two sides have exchanged their IDs. It therefore affects
 * neither the sessions of the other process nor what that process remembers about the members' data
 * directories. The other process logs the probe as a refused connection.
 */
#ifndef NET_PEER_PROBE_H
#define NET_PEER_PROBE_H

#include "net/peer/peer.h"

/*
 * Return whether member config->self of config->cluster answers at address. Only these fields,
 * protocol and keys are used. This blocks for up to two seconds.
 */
bool peer_probe_finds_self(const struct peer_config *config, const struct address *address);

#endif
