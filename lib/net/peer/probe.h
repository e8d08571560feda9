/*
 * Detects another process that runs with this member's identity.
 *
 * The probe ends the handshake after the hellos, so it changes no session and no evidence. The
 * other process logs it as a refused connection.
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
