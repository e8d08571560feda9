/*
 * All senders that a monitor has heard of. Frames come in as datagrams (udp_listener.h) and over
 * connections (tcp_listener.h); state changes are posted through the subject table.
 */
#ifndef MONITOR_RECEIVER_MONITOR_H
#define MONITOR_RECEIVER_MONITOR_H

#include "codec/protocol/heartbeat.h"
#include "collections/timer_heap.h"
#include "core/detect/peer_input.h"
#include "core/detect/locate.h"
#include "core/detect/rate.h"
#include "monitor/event/subject_table.h"
#include "monitor/keyring.h"
#include "monitor/receiver/inventory.h"
#include "monitor/heartbeat_stream.h"
#include "net/address.h"
#include "net/loop.h"

enum {
	LIMIT_HEARTBEAT_SENDERS = 100000 /* that a monitor watches */
};

struct monitor;
struct suspicion;

/* There are many, so none of its fields is wider than it must be. */
struct sender {
	struct deadline due; /* private: when to look at it again, in ms; on_time needs it first */
	struct peer peer;
	struct address address; /* where its datagrams come from */
	uint64_t heard_us; /* the last time that anything came from it */
	uint64_t learned_us; /* the last time that anything was learned of it */
	uint64_t incarnation;
	uint64_t token; /* fencing token of the lock that this incarnation runs under, or 0 */
	struct suspicion
		*suspicion; /* of observers.h, while it is suspect; NULL: nobody was asked */
	/* private */
	struct monitor *monitor;
	struct port_probe
		*port_probe; /* that it sends from; NULL: nobody asks whether it is closed */
	struct heartbeat_window window;
	struct keyring_key key;
	int fd; /* where its datagrams arrive; -1: none came */
	/* of tcp_listener.c */
	struct heartbeat_stream link; /* its connection; fd -1: none */
	uint32_t round_trip_us;
	uint8_t ping_generation; /* over it, in which state: the end of its count of changes */
	bool is_ping_acked : 1; /* the host took a question of that state */
	/* not private */
	bool was_reset : 1; /* its last connection was reset, and it has not reconnected */
	bool is_unconfirmed : 1; /* no process has answered a ping: its beats may be copies */
	bool is_reported : 1; /* that its beats are rare, or that there are two of it */
	uint8_t status; /* of its command, where the cause is PEER_EXIT */
	enum locate_blame blame; /* of its last change */
	char name[];
};

typedef void monitor_fn(void *arg, const struct sender *s);

/* Consults other observers about a suspect sender; see diagnosis.h. */
struct monitor_diagnosis {
	/* Called repeatedly while the sender is suspect. */
	void (*investigate)(void *arg, struct sender *s);
	/* Called when the sender has timed out. */
	struct locate_verdict (*decide)(void *arg, const struct sender *s, uint64_t now_us);
	void *arg;
};

struct monitor_config {
	struct loop *loop;
	const char *name; /* as other observers know it */
	uint64_t detect_ms; /* from a failure to its detection */
	uint64_t mistake_every_ms; /* mean time between mistakes, at least; 0: senders decide */
	struct keyring *keys;
	const struct inventory *inventory; /* NULL: none */
	bool has_observers; /* the diagnosis must confirm that a closed connection is a crash */
	struct subject_table *subjects; /* receives every state change */
};

/* Create a monitor. The caller keeps ownership of the loop, the keys and the inventory. */
struct monitor *monitor_new(const struct monitor_config *config);

/* After its links. NULL is fine. */
void monitor_free(struct monitor *m);

const char *monitor_name(const struct monitor *m);

/* Where a sender is, or the monitor itself; NULL: not in the file, or there is no monitor. */
const struct inventory_entry *monitor_inventory_entry(const struct monitor *m, const char *name);

/* Without a diagnosis, a sender is down as soon as it times out. */
void monitor_set_diagnosis(struct monitor *m, const struct monitor_diagnosis *diagnosis);

/* Resume watching the senders that the journal has restored into the subject table. */
void monitor_restore(struct monitor *m);

/* A sender that there should be is down where it has never been heard. */
void monitor_mark_missing(struct monitor *m, struct span name);

/* NULL: not heard of. */
struct sender *monitor_find(const struct monitor *m, struct span name);

size_t monitor_count(const struct monitor *m);

/* All senders, in the order of their first contact. */
void monitor_each(const struct monitor *m, monitor_fn *each, void *arg);

/* --- For udp_listener.c and tcp_listener.c. */

/* Who has signed this frame, which is read into *out; NULL: nobody who could. */
struct sender *monitor_read(struct monitor *m, struct span frame, struct heartbeat *out);

/* The host of a suspect sender takes what is sent to it, while its process says nothing. */
bool monitor_host_answers(const struct sender *s);

/* Writes an answer to the frame that was read last, and returns its size. */
size_t monitor_sign(struct sender *s, const struct heartbeat *h,
		    uint8_t frame[static HEARTBEAT_BYTES_MAX]);

/*
 * Writes a ping for the process with this incarnation. Only its answer has the nonce, which is of
 * `context`. Returns the size.
 */
size_t monitor_ping(struct sender *s, uint64_t incarnation, uint64_t context,
		    uint8_t frame[static HEARTBEAT_BYTES_MAX]);

/* Whether a pong answers such a ping. */
bool monitor_is_answer(struct sender *s, const struct heartbeat *pong, uint64_t context);

/* The process has answered a ping. Return false if another live process keeps the name. */
bool monitor_confirm(struct sender *s, const struct heartbeat *pong);

/* A heartbeat that came as a datagram, at at_us. */
void monitor_beat(struct sender *s, const struct heartbeat *h, const struct address *from,
		  uint64_t at_us);

/* Datagrams were lost here: a silence that began lately says nothing. */
void monitor_report_drops(struct monitor *m);

/* False where the pong answers no ping of this monitor. from is NULL on a connection. */
bool monitor_answer(struct sender *s, const struct heartbeat *pong, const struct address *from);

/* Report that the sender's side closed the connection without announcing its exit. */
void monitor_link_end(struct sender *s);

/* It has said its last word. */
void monitor_sender_exit(struct sender *s, const struct heartbeat *h);

/* Check the sender's deadlines now. The monitor's own timer calls this when one is due. */
void monitor_tick(struct sender *s);

static inline bool sender_is_connected(const struct sender *s)
{
	return s->link.fd >= 0;
}

/* Close the sender's TCP connection, if it has one. Its state does not change. */
void sender_disconnect(struct sender *s);

#endif
