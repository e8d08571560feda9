/*
 * Asks the other monitors of the same senders, called observers, whether they still hear a sender
 * that this monitor suspects, and answers their questions in turn. Each monitor signs its messages
 * with its own key, which is derived from the common monitor key.
 *
 *	o = observers_new(&config, "mon2:7788,mon3:7788");
 *	observers_ask(o, s);                       // repeatedly while s is suspect
 *	observers_facts(o, s, now_us, &facts);     // collect the answers
 *
 * Every function accepts NULL for o, meaning that there are no observers.
 */
#ifndef HBMON_HEARTBEAT_OBSERVERS_H
#define HBMON_HEARTBEAT_OBSERVERS_H

#include "bin/hbmon/cluster/shared_state.h"
#include "bin/hbmon/heartbeat/monitor.h"
#include "bin/hbmon/keys/keyring.h"

struct observers;

struct observers_config {
	struct loop *loop;
	struct monitor *monitor;
	struct keyring *keys;
	struct shared_state *shared; /* its messages are carried too; may be NULL */
	const char *name; /* this monitor's name */
	uint64_t detect_us; /* the monitor's detection time; an answer is valid for half of it */
};

/* Validate a list for observers_new. Return the number of addresses, or -EINVAL. */
[[nodiscard]] int observers_check_list(const char *list, struct err *err);

/*
 * Start contacting the comma-separated addresses in list. list and config->name must outlive the
 * result. The list must have passed observers_check_list.
 */
struct observers *observers_new(const struct observers_config *config, const char *list);

/* Adopt a new detection time, and any change to the contents of config->keys. */
void observers_reload(struct observers *o, uint64_t detect_us);

/* Close the sockets and stop the timers. Call this before freeing the monitor. */
void observers_stop(struct observers *o);

/* Stop and free o. Call this after the loop has stopped, because a name lookup may be pending. */
void observers_free(struct observers *o);

/* Ask all observers about a sender. Questions are batched until the end of the loop iteration. */
void observers_ask(struct observers *o, struct sender *s);

/*
 * Append each other observer's view of s to facts->others, or LOCATE_NO_ANSWER if it has not
 * answered recently. Update other_count, which must start at 0, and is_outbound_path_open.
 */
void observers_facts(const struct observers *o, const struct sender *s, uint64_t now_us,
		     struct locate_facts *facts);

/* Process a datagram that arrived on fd. Return false if it is not from an observer. */
bool observers_receive(struct observers *o, struct span datagram, const struct address *from,
		       int fd);

/* Forward a pong that answers none of this monitor's pings to the other observers. */
void observers_relay(struct observers *o, struct span pong);

#endif
