/*
 * Limits the number of API calls that occupy a connection for a long time, such as watches, waits
 * for a lock, and logins. Each such call must acquire a slot. Private to bin/paxosd.
 *
 * The HTTP server never evicts a connection with an open request, so these calls could otherwise
 * use up all connections. Each kind of call may use the following fractions of
 * api_config.connections_max:
 *
 *	kind		in total	per user	per address
 *	streams		3/4		1/2		1/4
 *	logins		1/8		-		1/16
 *
 * The remaining eighth is always available for short requests. Anonymous clients have no per-user
 * limit, loopback addresses have no per-address limit, and an IPv6 /64 network counts as one
 * address.
 *
 * The same fractions limit memory. A call counts as one connection, and as one more for each
 * connection's share of 128 MiB that its held_bytes fill. With 16384 connections, for example, a
 * share is 8 KiB. All streams together thus hold about 96 MiB at most.
 */
#ifndef PAXOSD_API_SLOTS_H
#define PAXOSD_API_SLOTS_H

#include "bin/paxosd/api/call.h"

/*
 * Reserve a slot until the call ends, in place of any that it has. If a limit is reached, log the
 * refusal, fail the call with "too many requests" and return false.
 *
 * If the request has the header hasleader, a streamed response is ended with "no leader" when this
 * member is cut off from the cluster. A call that waits for a lock is not ended. A streamed
 * response is also ended when its token is revoked.
 */
[[nodiscard]] bool api_slot_acquire(struct api_call *call, enum api_slot_kind kind);

/*
 * Change the call's slot to API_SLOT_IDLE, which counts against no limit. The header hasleader
 * still applies, but the revocation of its token does not end the stream.
 */
void api_slot_set_idle(struct api_call *call);

/* Release the slot of a call that has one. Called by api_end. */
void api_slot_release(struct api_call *call);

/* Called by api_new and api_free. */
void api_slots_open(struct api *api);
void api_slots_close(struct api *api);

#endif
