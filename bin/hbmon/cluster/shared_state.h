/*
 * A replicated key-value table through which redundant monitors share state, such as job reports,
 * incidents and operator requests.
 *
 * Each monitor is the only writer of its own table, and holds a replica of every other monitor's
 * table. A key can thus have one entry per monitor, and the caller merges these entries itself. If
 * two monitors cannot reach each other, the others relay their entries. Entries remain available
 * after their writer has died. With --state, all tables are durable. A monitor that has lost its
 * disk gets its old entries back from the others.
 *
 * core/shared has the protocol, the limits and struct shared_view.
 *
 * A monitor without --observers has only its own table, but uses the same functions, so callers
 * need no special case:
 *
 *	position = shared_state_put(s, SHARED_JOB, key, value, expires_ms);
 *	count = shared_state_get(s, SHARED_JOB, key, entries);
 */
#ifndef HBMON_CLUSTER_SHARED_STATE_H
#define HBMON_CLUSTER_SHARED_STATE_H

#include <stdint.h>

#include "base/err.h"
#include "base/span.h"
#include "core/shared/shared_sync.h"
#include "net/loop.h"

struct shared_state;

/* Each topic has its own keys and its own subscribers. The numbers are stored and sent. */
enum shared_topic {
	SHARED_OPERATOR,
	SHARED_JOB,
	SHARED_PROBE,
	SHARED_INCIDENT,
	SHARED_DELIVERY,
	SHARED_MONITOR, /* the name of the monitor at each address */
	SHARED_SENDER, /* the newest evidence about senders that have failed or ended */
	SHARED_TOPICS
};

/* The names of the topics, for the log and the metrics. */
extern const char *const shared_topic_names[SHARED_TOPICS];

enum {
	SHARED_SUBSCRIBERS_MAX = 16 /* of all topics together */
};

struct shared_entry {
	const char *monitor; /* the writer's name */
	bool is_own;
	/* The writer is this monitor, or is heard (directly or relayed) and up to date. */
	bool is_live;
	/* No monitor in the list is known to have the writer's name; see shared_sync_is_member. */
	bool is_former;
	/* Higher than the stamps of all entries for the key that the writer had received. */
	uint64_t stamp;
	struct span key, value; /* valid until control returns to the loop, or the next put */
};

typedef void shared_entry_fn(void *arg, const struct shared_entry *e);

/* Every callback is optional, may call shared_state_put, and is never called from within it. */
struct shared_subscriber {
	/*
	 * An entry of the topic has arrived from another monitor. It is this monitor's own entry if
	 * the monitor had lost it in a restart. An entry that has been deleted has an empty value.
	 */
	shared_entry_fn *on_entry;
	loop_fn *on_view; /* shared_state_view, or the set of live monitors, has changed */
	/*
	 * The wall clock has been set forward, so derive deadlines from the entries again. A step
	 * backward is not announced, because a deadline that has passed must not return.
	 */
	loop_fn *on_clock_step;
	loop_fn *on_durable; /* more puts are durable, or the disk has stalled or failed */
	void *arg;
};

struct shared_state_config {
	struct loop *loop;
	const char *name; /* of this monitor; copied */
	const char *directory; /* --state, or NULL; the string must outlive the state */
	const char *observers; /* --observers, or NULL */
	uint64_t detect_ms, quorum; /* see shared_state_configure */
};

/* Create the state, and restore the tables from the directory. Return 0 or a negative errno. */
[[nodiscard]] int shared_state_open(struct shared_state **out,
				    const struct shared_state_config *config, struct err *err);

/* Free the state, which may be NULL. The loop must have no background work. */
void shared_state_free(struct shared_state *s);

/*
 * Replace this monitor's entry for the key, and send it to the others at once. The entry is dropped
 * everywhere at expires_ms (Unix time), so a time in the past deletes it. key and value must not
 * exceed SHARED_KEY_BYTES and SHARED_VALUE_BYTES. Return a position for shared_state_is_durable.
 */
uint64_t shared_state_put(struct shared_state *s, enum shared_topic topic, struct span key,
			  struct span value, uint64_t expires_ms);

/*
 * Remove all monitors' entries for the key, at this monitor only. They return if another monitor
 * sends them again, or in a restart before the next checkpoint.
 */
void shared_state_forget(struct shared_state *s, enum shared_topic topic, struct span key);

/*
 * Remove one entry of a former monitor, at this monitor only. It returns if another monitor sends
 * it again. The removal becomes durable after all earlier puts. The spans of e become invalid.
 */
void shared_state_evict(struct shared_state *s, enum shared_topic topic,
			const struct shared_entry *e);

/* Return whether the put at this position would survive a crash. Always true without --state. */
bool shared_state_is_durable(const struct shared_state *s, uint64_t position);

/* Return whether the disk has failed or is slow. Callers that can should proceed without it. */
bool shared_state_is_stalled(const struct shared_state *s);

/* Return whether a write has failed, so that a restart would lose entries. */
bool shared_state_has_failed(const struct shared_state *s);

/* Return whether new entries are stored in reserved space, because the disk is full. */
bool shared_state_is_disk_full(const struct shared_state *s);

/* Return whether no write is pending. */
bool shared_state_is_idle(const struct shared_state *s);

/*
 * Store each monitor's entry for the key in out, and return their number. Those of former monitors
 * come last. Only a job can have more entries than fit, until job_store_inherit has evicted them.
 */
size_t shared_state_get(const struct shared_state *s, enum shared_topic topic, struct span key,
			struct shared_entry out[static SHARED_MONITORS_MAX]);

/*
 * Call each for every entry of the topic, ordered by key. The callback may call shared_state_put,
 * and may then see the new entry too. It may evict an entry unless that is the last one of its key.
 */
void shared_state_each(const struct shared_state *s, enum shared_topic topic, shared_entry_fn *each,
		       void *arg);

/* Like shared_state_each, for the keys that start with prefix. */
void shared_state_each_prefix(const struct shared_state *s, enum shared_topic topic,
			      struct span prefix, shared_entry_fn *each, void *arg);

/*
 * Add a subscriber. The struct is copied, and its arg must stay valid while the loop runs. Entries
 * restored from disk are not announced: read them with shared_state_each.
 */
void shared_state_subscribe(struct shared_state *s, enum shared_topic topic,
			    const struct shared_subscriber *subscriber);

/* Return what this monitor currently knows about the others. */
struct shared_view shared_state_view(const struct shared_state *s);

/* Return the name of this monitor. */
const char *shared_state_name(const struct shared_state *s);

/* Return the state of the protocol. Its links are in the order of --observers. */
const struct shared_sync *shared_state_sync(const struct shared_state *s);

/* Adopt the monitor's detection time, and its --quorum or 0. */
void shared_state_configure(struct shared_state *s, uint64_t detect_ms, uint64_t quorum);

/* --- The transport, which authenticates the messages. */

/* Send a message to the address with this index in --observers, or to SHARED_SYNC_REPLY. */
typedef void shared_send_fn(void *arg, uint32_t link, struct span message);

/* Start replicating. */
void shared_state_connect(struct shared_state *s, shared_send_fn *send, void *arg);

/* Tell the other monitors that this one is shutting down, and stop replicating. */
void shared_state_disconnect(struct shared_state *s);

/* Process a message that the monitor with this name has signed. */
void shared_state_receive(struct shared_state *s, struct span name, struct span message);

/* Write the table anew if its file has been moved or removed; see event_log_verify. */
void shared_state_verify(struct shared_state *s);

#endif
