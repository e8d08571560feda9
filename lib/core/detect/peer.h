/*
 * What a monitor thinks of one sender:
 *
 *	unknown, down, left --an answer to a ping--> up
 *	up --silence, or the end of its connection--> suspect --a beat or an answer--> up
 *	suspect --no answer to any ping until the time is over--> down
 *	suspect --what other observers know (core/detect/locate)--> down, left, or still suspect
 *	up, suspect --its own word--> left, or down where its command has failed
 *
 * A copy of an old datagram can be sent by anybody, an answer to a new question cannot: so only
 * answers bring a sender back. Pure: times are the caller's, in microseconds, and never go back.
 * The caller sends the pings and takes only answers to the last question.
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
} __attribute__((packed)); /* one byte: there are many peers */

enum peer_cause {
	PEER_NO_CAUSE,
	PEER_HEARD, /* first contact, or back again */
	PEER_RESTARTED, /* another process of the same name, without a silence in between */
	PEER_SILENT, /* beats stay away */
	PEER_GONE, /* its connection ended without a word: the process has died */
	PEER_EXIT, /* its command has ended */
	PEER_LEAVE, /* it was asked to end */
	PEER_MISSED, /* a job that did not run in time, or a sender that never came */
	PEER_HUNG, /* its host answers, the process does not */
	PEER_UNREACHABLE, /* other observers hear it, this monitor does not */
	PEER_ISOLATED /* this monitor hears nobody */
} __attribute__((packed));

/* As output has them. */
extern const char *const peer_state_names[], *const peer_cause_names[];

/* What the caller has to do. */
enum peer_step {
	PEER_QUIET,
	PEER_PING, /* ask it */
	PEER_CHANGED /* tell others; and ask it, where it is suspect now */
};

struct peer_rules {
	uint64_t detect_us; /* from a failure to `down`, at most; see peer_detect_us */
};

struct peer {
	enum peer_state state, previous;
	enum peer_cause cause;
	bool is_link_closed : 1; /* the sender's side closed the connection, and it must answer */
	bool is_postponed : 1; /* private: a verdict has extended the wait for that answer */
	uint32_t changes; /* how often state or cause changed */
	struct detector detector;
	/* private */
	uint64_t alive_us; /* it answered then */
	uint64_t next_ping_us;
	uint64_t wait_until_us; /* for an answer; not down before that */
};

/* How long a failure may take until it is seen: longer than wanted where beats are rare. */
uint64_t peer_detect_us(const struct peer *p, const struct peer_rules *rules);

/*
 * What was known of it before the caller was restarted. If it lived, and sent beats at this
 * interval, it has the usual time to show it.
 */
void peer_restore(struct peer *p, enum peer_state state, uint32_t interval_us, uint64_t now_us);

/* A beat of the process that was heard last. */
enum peer_step peer_beat(struct peer *p, const struct detector_beat *beat, uint64_t now_us);

/* Another process than before has answered a ping; it beats at this interval. */
enum peer_step peer_start(struct peer *p, uint32_t interval_us, uint64_t now_us);

/* The process that was heard last has answered a ping. */
enum peer_step peer_answer(struct peer *p, uint64_t now_us);

/* The connection was closed, not reset. A live sender answers a ping within wait_us. */
enum peer_step peer_link_end(struct peer *p, uint64_t now_us, uint64_t wait_us);

/* Its host says that nobody listens where its datagrams came from. Alone that proves nothing. */
enum peer_step peer_refused(struct peer *p);

/* It was never heard, but should have been. */
enum peer_step peer_miss(struct peer *p);

/*
 * It has said that it ends: PEER_LEAVE, or PEER_EXIT with the status of its command; or PEER_HUNG,
 * that its command does not answer.
 */
enum peer_step peer_end(struct peer *p, enum peer_cause cause, uint8_t status);

/*
 * Record a new process that had already failed when it was first heard; cause is PEER_EXIT or
 * PEER_HUNG. The sender is down without having been up. An exit is not reported for a sender that
 * is down already, so a restart loop is a single failure.
 */
enum peer_step peer_start_failed(struct peer *p, enum peer_cause cause);

/*
 * Return whether the next peer_tick would declare the sender down. A caller that has other
 * observers consults them first and calls peer_apply_verdict: with until_us 0 the sender is down or
 * left at once, with the given cause; otherwise it stays suspect at least until until_us.
 */
bool peer_has_timed_out(const struct peer *p, const struct peer_rules *rules, uint64_t now_us);
enum peer_step peer_apply_verdict(struct peer *p, enum peer_cause cause, uint64_t until_us);

/* To be called at peer_due_us, once all that has arrived was told. */
enum peer_step peer_tick(struct peer *p, const struct peer_rules *rules, uint64_t now_us);
uint64_t peer_due_us(const struct peer *p, const struct peer_rules *rules);

/* The monitor itself stood still: silence in that time says nothing. */
void peer_discount_stall(struct peer *p, uint64_t now_us, uint64_t stall_us);

#endif
