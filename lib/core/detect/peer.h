/*
 * The state machine with which an hbmon monitor decides whether one sender of heartbeats is up or
 * down:
 *
 *	unknown, down, left --reply to a ping--> up
 *	up --silence, or closed connection--> suspect --heartbeat or reply--> up
 *	suspect --no reply before the deadline--> down
 *	suspect --diagnosis with other monitors (locate.h)--> down, left, or still suspect
 *	up, suspect --the sender's final message--> left, or down if its command failed
 *
 * Silence does not prove a failure, because heartbeats can be lost or delayed. A short timeout
 * causes false alarms, and a long one delays true alarms. The monitor therefore suspects a silent
 * sender early, and pings it repeatedly for the rest of the detection time. For example, with a
 * heartbeat every second, a constant network delay and a detection time of 10 seconds:
 *
 *	 0 s	The last heartbeat arrives.
 *	 4 s	peer_tick makes the sender suspect (PEER_SILENT), and the caller pings it.
 *	 4.5 s	peer_tick returns PEER_PING, and does so again every half second.
 *	10 s	Twelve pings are unanswered, and peer_tick declares the sender down.
 *
 * One reply or new heartbeat before 10 s would have restored PEER_UP. If the delay varies, the
 * times count from when the last heartbeat was expected to arrive (detector.h).
 *
 * "Left" means that the sender has shut down in an orderly way. It can return only as a new process
 * (peer_start). A zeroed struct peer is in the state PEER_UNKNOWN.
 *
 * An attacker can replay a heartbeat but not the reply to a fresh ping, so only a reply revives a
 * sender that is down. The caller sends the pings, and must pass in only the replies to current
 * pings. It supplies monotonic times, in microseconds.
 */
#ifndef CORE_DETECT_PEER_H
#define CORE_DETECT_PEER_H

#include "core/detect/detector.h"

enum peer_state {
	PEER_UNKNOWN,
	PEER_UP,
	PEER_SUSPECT,
	PEER_DOWN,
	PEER_LEFT
} __attribute__((packed)); /* one byte, because there are many peers */

enum peer_cause {
	PEER_NO_CAUSE,
	PEER_HEARD, /* first contact, or recovery */
	PEER_RESTARTED, /* a new process took over the name before the old one was down */
	PEER_SILENT, /* heartbeats stopped */
	PEER_GONE, /* the connection closed without a final message */
	PEER_EXIT, /* its command exited */
	PEER_LEAVE, /* the sender was asked to stop */
	PEER_MISSED, /* a job did not run in time, or a sender never appeared */
	PEER_HUNG, /* its host responds, but the process does not */
	PEER_UNREACHABLE, /* only other monitors receive its heartbeats */
	PEER_ISOLATED /* this monitor appears to be cut off from the network */
} __attribute__((packed));

/* The names of the states and causes in output. */
extern const char *const peer_state_names[], *const peer_cause_names[];

/* What the caller must do after a transition. */
enum peer_step {
	PEER_QUIET,
	PEER_PING, /* ping the sender */
	PEER_CHANGED /* report the change, and ping the sender if it is now suspect */
};

struct peer_rules {
	/* The detection time: the maximum time from a failure to `down`. See peer_detect_us. */
	uint64_t detect_us;
};

struct peer {
	enum peer_state state, previous;
	enum peer_cause cause;
	/* The sender's side has closed the connection, so the sender must answer a ping. */
	bool is_link_closed : 1;
	bool is_postponed : 1; /* private: peer_apply_verdict has extended that wait */
	uint32_t changes; /* number of changes of state or cause */
	struct detector detector;
	/* private */
	uint64_t alive_us; /* time of the last reply */
	uint64_t next_ping_us;
	uint64_t wait_until_us; /* timeouts do not declare the sender down before this time */
	/* If is_link_closed is set: when the connection closed, plus the monitor's stalls since. */
	uint64_t link_end_us;
};

/* Return the effective detection time, which is at least three heartbeat intervals. */
uint64_t peer_detect_us(const struct peer *p, const struct peer_rules *rules);

/* Return how long the sender may be silent before it becomes suspect. */
uint64_t peer_suspect_us(const struct peer *p, const struct peer_rules *rules);

/*
 * Restore the state from before a restart of the monitor; p must be PEER_UNKNOWN. A sender that was
 * alive gets the full detection time, starting at now_us, to prove that it still is.
 */
void peer_restore(struct peer *p, enum peer_state state, uint32_t interval_us, uint64_t now_us);

/* Apply a heartbeat from the sender's current process. */
enum peer_step peer_beat(struct peer *p, const struct detector_beat *beat, uint64_t now_us);

/* Apply a ping reply from a new process of the sender, which sends heartbeats every interval_us. */
enum peer_step peer_start(struct peer *p, uint32_t interval_us, uint64_t now_us);

/* Apply a ping reply from the sender's current process. */
enum peer_step peer_answer(struct peer *p, uint64_t now_us);

/*
 * Record that the sender's connection was closed normally, rather than reset. A sender that is up
 * or suspect becomes suspect, and must reply to a ping within wait_us.
 */
enum peer_step peer_link_end(struct peer *p, uint64_t now_us, uint64_t wait_us);

/*
 * Record that the sender's UDP port is closed. If its connection has closed too, the sender is
 * declared down. Otherwise this is ignored, because a firewall may be the cause.
 */
enum peer_step peer_refused(struct peer *p);

/* Declare the sender down, whatever its state, because another monitor or an operator says so. */
enum peer_step peer_declare_down(struct peer *p, enum peer_cause cause);

/*
 * Start to track another process of the sender, in the given state. If that process is alive, it
 * gets the full detection time.
 */
enum peer_step peer_adopt(struct peer *p, enum peer_state state, enum peer_cause cause,
			  uint32_t interval_us, uint64_t now_us);

/* Declare an expected sender down if it has never appeared. */
enum peer_step peer_miss(struct peer *p);

/*
 * Apply the sender's final message. cause is one of:
 *
 * - PEER_LEAVE, if the sender was asked to stop;
 * - PEER_EXIT, with the exit status of the command that the sender runs;
 * - PEER_HUNG, if the watchdog of that command has expired.
 *
 * The new state is PEER_LEFT if status is 0 and the cause is not PEER_HUNG, and PEER_DOWN
 * otherwise. The message is ignored unless the sender is up or suspect.
 */
enum peer_step peer_end(struct peer *p, enum peer_cause cause, uint8_t status);

/*
 * Record a new process that had already failed when it first contacted the monitor; cause is
 * PEER_EXIT or PEER_HUNG. The sender becomes down without having been up. If the sender is down
 * already, an exit is not reported again, so a restart loop counts as a single failure.
 */
enum peer_step peer_start_failed(struct peer *p, enum peer_cause cause);

/*
 * Return whether the next peer_tick would declare the sender down. If there are other monitors, the
 * caller first consults them (locate.h), and passes the result to peer_apply_verdict.
 */
bool peer_has_timed_out(const struct peer *p, const struct peer_rules *rules, uint64_t now_us);

/*
 * Apply the result of a diagnosis (locate.h) to a suspect sender. If until_us is 0, the sender
 * becomes PEER_DOWN, or PEER_LEFT if the cause is PEER_LEAVE. Otherwise it stays suspect, with this
 * cause, at least until until_us.
 */
enum peer_step peer_apply_verdict(struct peer *p, enum peer_cause cause, uint64_t until_us);

/* Process timeouts. Call this at peer_due_us, after applying all inputs that have arrived. */
enum peer_step peer_tick(struct peer *p, const struct peer_rules *rules, uint64_t now_us);

/* Return when peer_tick must next be called, or UINT64_MAX. */
uint64_t peer_due_us(const struct peer *p, const struct peer_rules *rules);

/*
 * Record that the monitor itself did not run for stall_us. That time does not count as silence of
 * the sender.
 */
void peer_discount_stall(struct peer *p, uint64_t now_us, uint64_t stall_us);

/*
 * If a suspect sender is waiting for its next diagnosis, extend that wait by a stall of the
 * monitor. Otherwise the diagnosis would run right after each stall, when the views that this
 * monitor has from the other monitors are stale.
 */
void peer_postpone_recheck(struct peer *p, uint64_t stall_us);

#endif
