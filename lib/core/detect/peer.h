/*
 * The state machine that a monitor runs for one sender:
 *
 *	unknown, down, left --reply to a ping--> up
 *	up --silence, or closed connection--> suspect --heartbeat or reply--> up
 *	suspect --no reply before the deadline--> down
 *	suspect --verdict of the observers (core/detect/locate)--> down, left, or still suspect
 *	up, suspect --final message--> left, or down if its command failed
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
 * A sender that has left returns only as a new process (peer_start). A zeroed struct peer is in the
 * state PEER_UNKNOWN.
 *
 * An attacker can replay a heartbeat but not the reply to a fresh ping, so only a reply revives a
 * sender that is down. The caller sends the pings, and passes in only replies to current ones. It
 * supplies monotonic times, in microseconds.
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
	PEER_LEAVE, /* it was asked to stop */
	PEER_MISSED, /* a job did not run in time, or a sender never appeared */
	PEER_HUNG, /* its host responds, but the process does not */
	PEER_UNREACHABLE, /* only other observers receive its heartbeats */
	PEER_ISOLATED /* this monitor appears to be cut off */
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
	uint64_t detect_us; /* maximum time from a failure to `down`; see peer_detect_us */
};

struct peer {
	enum peer_state state, previous;
	enum peer_cause cause;
	bool is_link_closed : 1; /* the sender's side closed the connection, and it must answer */
	bool is_postponed : 1; /* private: a verdict has extended the wait for that answer */
	uint32_t changes; /* number of changes of state or cause */
	struct detector detector;
	/* private */
	uint64_t alive_us; /* time of the last reply */
	uint64_t next_ping_us;
	uint64_t wait_until_us; /* timeouts do not declare the sender down before this time */
	uint64_t link_end_us; /* if is_link_closed: when it closed, plus discounted time */
};

/* Return the effective detection time, which is at least three heartbeat intervals. */
uint64_t peer_detect_us(const struct peer *p, const struct peer_rules *rules);

/* Return the silence after which the sender becomes suspect. */
uint64_t peer_suspect_us(const struct peer *p, const struct peer_rules *rules);

/*
 * Restore the state from before a restart of the monitor; p must be PEER_UNKNOWN. A live sender
 * gets the full detection time, starting at now_us, to prove that it is still alive.
 */
void peer_restore(struct peer *p, enum peer_state state, uint32_t interval_us, uint64_t now_us);

/* Apply a heartbeat from the current process. */
enum peer_step peer_beat(struct peer *p, const struct detector_beat *beat, uint64_t now_us);

/* Apply a ping reply from a new process, which sends heartbeats every interval_us. */
enum peer_step peer_start(struct peer *p, uint32_t interval_us, uint64_t now_us);

/* Apply a ping reply from the current process. */
enum peer_step peer_answer(struct peer *p, uint64_t now_us);

/*
 * Record that the connection was closed, not reset. A sender that is up or suspect becomes suspect,
 * and must reply within wait_us.
 */
enum peer_step peer_link_end(struct peer *p, uint64_t now_us, uint64_t wait_us);

/* Record that the sender's UDP port is closed. This counts only after its connection has closed. */
enum peer_step peer_refused(struct peer *p);

/* Declare the sender down in any state, on the word of another monitor or of an operator. */
enum peer_step peer_declare_down(struct peer *p, enum peer_cause cause);

/* Track another process, in this state. If it is alive, it gets the full detection time. */
enum peer_step peer_adopt(struct peer *p, enum peer_state state, enum peer_cause cause,
			  uint32_t interval_us, uint64_t now_us);

/* Declare an expected sender down if it has never appeared. */
enum peer_step peer_miss(struct peer *p);

/*
 * Apply the sender's own report: PEER_LEAVE, PEER_EXIT with the exit status of its command, or
 * PEER_HUNG if the command's watchdog has expired. The sender has left if status is 0 and the cause
 * is not PEER_HUNG, and is down otherwise. The report is ignored unless the sender is up or
 * suspect.
 */
enum peer_step peer_end(struct peer *p, enum peer_cause cause, uint8_t status);

/*
 * Record a new process that had already failed at first contact; cause is PEER_EXIT or PEER_HUNG.
 * The sender is down without having been up. An exit is not reported for a sender that is down
 * already, so a restart loop is a single failure.
 */
enum peer_step peer_start_failed(struct peer *p, enum peer_cause cause);

/*
 * Return whether the next peer_tick would declare the sender down. A caller that has other
 * observers consults them first and calls peer_apply_verdict.
 */
bool peer_has_timed_out(const struct peer *p, const struct peer_rules *rules, uint64_t now_us);

/*
 * Apply a verdict to a suspect sender. If until_us is 0, the sender becomes down (left for
 * PEER_LEAVE). Otherwise it stays suspect, with this cause, at least until until_us.
 */
enum peer_step peer_apply_verdict(struct peer *p, enum peer_cause cause, uint64_t until_us);

/* Process timeouts. Call this at peer_due_us, after applying all inputs that have arrived. */
enum peer_step peer_tick(struct peer *p, const struct peer_rules *rules, uint64_t now_us);

/* Return when peer_tick must next be called, or UINT64_MAX. */
uint64_t peer_due_us(const struct peer *p, const struct peer_rules *rules);

/* Exclude stall_us, during which the monitor was not running, from the sender's silence. */
void peer_discount_stall(struct peer *p, uint64_t now_us, uint64_t stall_us);

/* Keep a stall out of the wait for the next verdict, or it would always meet stale views. */
void peer_postpone_recheck(struct peer *p, uint64_t stall_us);

#endif
