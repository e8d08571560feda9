/*
 * Keeps the state of every heartbeat sender that a monitor knows, and runs a failure detector
 * (core/detect/peer) for each sender.
 *
 * The senders' messages, called frames, arrive as UDP datagrams (udp_listener.h) and over TCP
 * connections (tcp_listener.h). The monitor pings a sender that is new or silent, and the sender
 * replies with a pong. State changes are passed to the subject table (event/subject_table.h), which
 * posts them as events.
 */
#ifndef HBMON_HEARTBEAT_MONITOR_H
#define HBMON_HEARTBEAT_MONITOR_H

#include <stddef.h>

#include "base/assert.h"
#include "codec/protocol/heartbeat.h"
#include "collections/timer_heap.h"
#include "core/detect/locate.h"
#include "daemon/audit.h"
#include "net/address.h"
#include "net/loop.h"
#include "bin/hbmon/event/subject_table.h"
#include "bin/hbmon/heartbeat/inventory.h"
#include "bin/hbmon/keys/keyring.h"
#include "bin/hbmon/stream/heartbeat_stream.h"

enum {
	LIMIT_HEARTBEAT_SENDERS = 100000 /* maximum number of senders per monitor */
};

struct duplicate;
struct monitor;
struct suspicion;

/*
 * Why the monitor believes that a sender's process exists. Until the process has answered a ping
 * (SENDER_CONFIRMED), its frames could be replays of old ones.
 */
enum sender_standing {
	SENDER_NEW, /* only the sender's name is known */
	SENDER_RESTORED, /* the process was read from the journal at start-up */
	SENDER_ADOPTED, /* another monitor has reported the process */
	SENDER_REVOKED, /* the sender's secret key is no longer accepted */
	SENDER_CONFIRMED /* the process has answered a ping */
};

/* The state of one sender. Keep it small: a monitor holds up to LIMIT_HEARTBEAT_SENDERS. */
struct sender {
	struct deadline due; /* private: when to check for timeouts next, in ms */
	struct peer peer;
	struct address address; /* source address of its datagrams */
	uint64_t heard_us; /* last heartbeat or pong; 0 if only other monitors have heard it */
	uint64_t learned_us; /* time of the last input to the failure detector */
	uint64_t incarnation; /* identifies the sender's process; higher for a later process */
	uint64_t token; /* fencing token of the lock that this process runs under, or 0 */
	uint64_t absent_since_ms; /* for expiry.c: Unix time since which it is absent, or 0 */
	uint64_t excused_until_us; /* for diagnosis.c: end of extra time after an outage, or 0 */
	struct suspicion *suspicion; /* the other monitors' answers while it is suspect, or NULL */
	/* The following members are for monitor.c. sender_sync.c also reads the window. */
	struct monitor *monitor;
	struct port_probe *port_probe; /* tests whether its UDP port is closed; may be NULL */
	struct heartbeat_window window;
	struct keyring_key key;
	int fd; /* the socket that receives its datagrams, or -1; set by udp_listener.c */
	/* The following members are for monitor.c too; tcp_listener.c sets the first two. */
	struct heartbeat_stream link; /* its TCP connection; fd is -1 if there is none */
	uint32_t round_trip_us;
	uint32_t answers; /* number of pings that its tracked processes have answered */
	uint8_t ping_generation; /* low byte of peer.changes at the last TCP ping */
	bool is_ping_acked : 1; /* its host has acknowledged a TCP ping of ping_generation */
	bool is_pinned : 1; /* see monitor_pin */
	/* The following members are public. */
	bool was_reset : 1; /* its last connection was reset, and it has not reconnected */
	unsigned standing : 3; /* an enum sender_standing */
	bool is_reported : 1; /* a warning about this sender has been logged */
	uint8_t status; /* the command's exit status, if the cause is PEER_EXIT */
	enum locate_blame blame; /* the component at fault in the last state change */
	char name[];
};

static_assert(offsetof(struct sender, due) == 0, "the heap returns its address");

/* What a monitor tells the other monitors about a sender's latest process; see sender_sync.h. */
struct sender_evidence {
	uint64_t incarnation, sequence; /* of the last heartbeat */
	uint32_t interval_us;
	enum peer_cause cause;
	uint8_t status;
};

typedef void monitor_fn(void *arg, const struct sender *s);

/*
 * Callbacks through which the monitor consults the other monitors (observers) before it declares a
 * suspect sender down. See diagnosis.h.
 */
struct monitor_diagnosis {
	/*
	 * Ask the other monitors about the sender. Called repeatedly while the sender is suspect,
	 * or while it is up only because another monitor hears it.
	 */
	void (*investigate)(void *arg, struct sender *s);
	/*
	 * Decide whether the sender is down. Called when the sender has timed out. If the sender
	 * stays suspect, this is called again, no later than any pending s->excused_until_us.
	 */
	struct locate_verdict (*decide)(void *arg, struct sender *s, uint64_t now_us);
	void *arg;
};

/* Why monitor_read has rejected a frame. */
enum monitor_rejection {
	MONITOR_MALFORMED,
	MONITOR_UNAUTHENTICATED,
	MONITOR_FULL, /* LIMIT_HEARTBEAT_SENDERS is reached */
	MONITOR_REJECTIONS
};

/* The numbers of accepted and rejected frames. The counters must start at zero. */
struct monitor_stats {
	uint64_t accepted, rejected[MONITOR_REJECTIONS];
};

struct monitor_config {
	struct loop *loop;
	const char *name; /* this monitor's name among the observers */
	/*
	 * The detection time: the intended time from a failure to its detection. Detection takes
	 * longer if the sender's heartbeats are too infrequent, if this monitor stalls, or if the
	 * diagnosis cannot decide yet.
	 */
	uint64_t detect_ms;
	struct keyring *keys;
	bool has_observers; /* other monitors must confirm that a closed connection is a crash */
	struct subject_table *subjects; /* receives every state change */
	struct audit *audit; /* records rejected frames; may be NULL */
};

/* Create a monitor. The caller keeps ownership of the loop and the keys. */
struct monitor *monitor_new(const struct monitor_config *config);

/* Close all connections and free m, which may be NULL. Free the listeners first. */
void monitor_free(struct monitor *m);

/*
 * Apply a new detection time, and any change to the keys in config->keys. Every sender keeps its
 * state. A sender whose key is no longer valid is disconnected, and then times out unless it
 * returns with a valid key.
 */
void monitor_reload(struct monitor *m, uint64_t detect_ms);

const struct monitor_stats *monitor_stats(const struct monitor *m);

const char *monitor_name(const struct monitor *m);

/*
 * Set the diagnosis callbacks; the struct is copied. Without them, a sender is down as soon as it
 * times out.
 */
void monitor_set_diagnosis(struct monitor *m, const struct monitor_diagnosis *diagnosis);

/* Resume watching the senders that the journal has restored into the subject table. */
void monitor_restore(struct monitor *m);

/*
 * Return whether the sender's state was restored from the journal and has not been confirmed since.
 * A restored state of down or left counts as confirmed once the sender has been silent for one
 * detection time.
 */
bool monitor_is_stale(const struct sender *s);

/* Declare an expected sender down, with the cause PEER_MISSED, if it has never appeared. */
void monitor_mark_missing(struct monitor *m, struct span name);

/*
 * Declare a sender down, with the cause PEER_LEAVE, because it has not returned in time after an
 * orderly stop. Do nothing unless its state is PEER_LEFT.
 */
void monitor_mark_absent(struct monitor *m, struct span name);

/*
 * Take over (adopt) what another monitor has reported about a sender: its process, described by
 * evidence, and its state, which must not be PEER_UP.
 */
void monitor_adopt(struct monitor *m, struct span name, enum peer_state state,
		   const struct sender_evidence *evidence);

/*
 * Record that another monitor hears s. If s was adopted (see monitor_adopt), such calls keep its
 * state at PEER_UP until this monitor hears s itself.
 */
void monitor_vouch(struct sender *s);

/* Return the detection time. */
uint64_t monitor_detect_ms(const struct monitor *m);

/* Forget a sender, whatever its state. The sender reappears if it later answers a ping. */
void monitor_forget(struct sender *s);

/*
 * Return the sender with this name, or NULL if it is unknown. The pointer is valid until the next
 * call of monitor_remove_forgotten.
 */
struct sender *monitor_find(const struct monitor *m, struct span name);

size_t monitor_count(const struct monitor *m);

/* Call the callback `each` for every sender, in the order of first contact. */
void monitor_each(const struct monitor *m, monitor_fn *each, void *arg);

/* Prevent the next call of monitor_remove_forgotten from freeing s. */
void monitor_pin(struct sender *s);

/*
 * Free the disconnected senders that have been forgotten, or that have never had an entry in the
 * subject table. Pinned senders are kept.
 */
void monitor_remove_forgotten(struct monitor *m);

/*
 * Return the answer that this monitor gives when another monitor asks about the current process of
 * s.
 */
enum locate_view monitor_view(const struct sender *s);

/*
 * Return the record of a further process that uses the name of s and has this incarnation, or NULL
 * unless that process is a confirmed duplicate (see duplicates.h).
 */
const struct duplicate *monitor_find_duplicate(const struct sender *s, uint64_t incarnation);

/*
 * Return whether the sender's current process has been suspect for so long that any other process
 * with the same name may replace it.
 */
bool monitor_has_given_up(const struct sender *s);

/* --- For udp_listener.c and tcp_listener.c. */

/*
 * Parse a frame into *out, verify its signature, and return its sender, which is created if it is
 * new. Return NULL if the frame is malformed, is not authentic or is a message between monitors, or
 * if the table of senders is full.
 */
struct sender *monitor_read(struct monitor *m, struct span frame, struct heartbeat *out);

/* Count and log the frame for which monitor_read has just returned NULL. from may be NULL. */
void monitor_reject(struct monitor *m, struct span frame, const struct address *from);

/* Return whether the sender is suspect although its host acknowledges pings at the TCP level. */
bool monitor_host_answers(const struct sender *s);

/*
 * Sign h with the key of the last frame that monitor_read has verified. Write the result to frame,
 * and return its size.
 */
size_t monitor_sign(struct sender *s, const struct heartbeat *h,
		    uint8_t frame[static HEARTBEAT_BYTES_MAX]);

/*
 * Write to frame a signed ping for the sender's process with this incarnation, and return its size.
 * The ping's nonce is derived from context; pass the same context to monitor_is_answer.
 */
size_t monitor_ping(struct sender *s, uint64_t incarnation, uint64_t context,
		    uint8_t frame[static HEARTBEAT_BYTES_MAX]);

/* Return the context of the current pings for the sender's process with this incarnation. */
uint64_t monitor_ping_context(const struct sender *s, uint64_t incarnation);

/* Return whether the pong echoes the nonce of a ping with this context. */
bool monitor_is_answer(struct sender *s, const struct heartbeat *pong, uint64_t context);

/*
 * Record that a process has answered a ping; from is NULL if the pong arrived over TCP. Return
 * false if the monitor keeps following another live process with the same name, or if the answering
 * process has reported its exit since it sent the pong.
 */
bool monitor_confirm(struct sender *s, const struct heartbeat *pong, const struct address *from);

/*
 * Process a heartbeat datagram that arrived at the time at_us (see clock_now_us). If its process
 * has not answered a ping yet, the heartbeat does not count, and only triggers a ping.
 */
void monitor_beat(struct sender *s, const struct heartbeat *h, const struct address *from,
		  uint64_t at_us);

/*
 * Tell the monitor that this host has dropped incoming datagrams. These may have been heartbeats,
 * so the senders that were heard recently get more time.
 */
void monitor_report_drops(struct monitor *m);

/*
 * Process a pong; from is NULL if it arrived over TCP. Return false if it does not answer a current
 * ping of this monitor.
 */
bool monitor_answer(struct sender *s, const struct heartbeat *pong, const struct address *from);

/*
 * Tell the monitor that the sender's TCP connection was closed from the other end, although the
 * sender had not announced its exit.
 */
void monitor_link_end(struct sender *s);

/*
 * Process a LEAVE, EXIT or HUNG frame. Repeated frames, and frames from unknown processes, are
 * ignored.
 */
void monitor_sender_exit(struct sender *s, const struct heartbeat *h);

/* Check the sender's deadlines now. The monitor's own timer calls this when one is due. */
void monitor_tick(struct sender *s);

static inline bool sender_is_confirmed(const struct sender *s)
{
	return s->standing == SENDER_CONFIRMED;
}

static inline bool sender_is_connected(const struct sender *s)
{
	return s->link.fd >= 0;
}

/* Close the sender's TCP connection, if it has one. The sender's state does not change. */
void sender_disconnect(struct sender *s);

/* The callbacks that keep a sender down after a duplicate has crashed; see crash_hold.h. */
struct monitor_holds {
	/*
	 * Note that s has just failed, while processes up to this incarnation had its name. Return
	 * whether the sender is now kept down.
	 */
	bool (*on_crash)(void *arg, const struct sender *s, uint64_t newest);
	/* Return whether the process must not make the sender up. */
	bool (*is_survivor)(void *arg, struct span name, uint64_t incarnation);
	void *arg;
};

/* Install the callbacks, which are copied. */
void monitor_set_holds(struct monitor *m, const struct monitor_holds *holds);

/* Declare a sender down, because another monitor has seen one of its duplicates crash. */
void monitor_adopt_crash(struct monitor *m, struct span name, const struct sender_evidence *crash);

#endif
