/*
 * Manages a heartbeat sender's communication with one monitor, called a target. Each target has a
 * UDP socket and a TCP connection. Datagrams are sent whether or not the monitor is listening, and
 * the connection is re-established whenever it ends.
 */
#ifndef HBMON_SENDER_TARGET_H
#define HBMON_SENDER_TARGET_H

#include "base/err.h"
#include "codec/protocol/heartbeat.h"
#include "net/loop.h"
#include "net/udp.h"

enum {
	TARGETS_MAX = 16,
	TARGET_TEXT_BYTES = 272 /* a host name and a port */
};

struct target;

/* The state that all targets of a process share. */
struct local_sender {
	struct loop *loop;
	struct span name;
	struct hmac *hmac; /* keyed with the sender's key; NULL if there is none */
	struct err missing_key; /* has a text if a default key file was sought in vain */
	bool is_insecure; /* allow non-loopback monitors without a key */
	uint64_t incarnation; /* identifies this process; a later one has a higher number */
	uint64_t token; /* fencing token of the lock that the sender runs under, or 0 */
	uint64_t number; /* sequence number of the last heartbeat */
	uint32_t interval_us; /* time between heartbeats */
	bool is_hung; /* the command is hung */
	uint8_t start_status; /* exit status of a command that failed before it was ready, or 0 */
	struct span monitors[TARGETS_MAX]; /* their addresses, as HOST:PORT */
	char monitor_texts[TARGETS_MAX][TARGET_TEXT_BYTES]; /* private: what they point to */
	size_t monitor_count;
	struct udp_batch batch; /* receive buffer shared by all targets */
	struct target *targets[TARGETS_MAX];
	size_t target_count;
};

/* Return whether s may send to this address: it is loopback, or s has a key or is insecure. */
bool target_is_allowed(const struct local_sender *s, const struct address *to);

/*
 * Add the usable addresses of a comma-separated list of HOST[:PORT] to s->monitors. Return 0, or
 * -EINVAL if any was left out. The key must have been read.
 */
[[nodiscard]] int target_parse_monitors(struct local_sender *s, const char *list, struct err *err);

/*
 * Create a target for text, which is HOST:PORT and must outlive it. The caller stores the result in
 * sender->targets and keeps no other pointer: the entry is replaced when the address changes.
 */
struct target *target_new(struct local_sender *sender, struct span text);

/*
 * Close the connection gracefully, so that sent frames arrive, and free t. Call this after the loop
 * has stopped.
 */
void target_free(struct target *t);

/*
 * Return false while the monitor does not know this sender yet and a lookup or handshake is in
 * progress; the monitor would ignore a final message then. An unreachable monitor counts as settled
 * between connection attempts.
 */
bool target_is_settled(const struct target *t);

/* Log a warning if the target is not settled. Call this when giving up on it. */
void target_warn_unsettled(const struct target *t);

/*
 * Sign and send a frame, ignoring errors. A heartbeat is one datagram; any other frame is sent as
 * several datagrams, and over TCP if the target is connected.
 */
void target_send(struct target *t, const struct heartbeat *h);

#endif
