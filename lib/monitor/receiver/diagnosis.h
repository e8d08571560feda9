/*
 * Collects what a monitor and others know of a silent sender, for core/detect/locate to decide.
 */
#ifndef MONITOR_RECEIVER_DIAGNOSIS_H
#define MONITOR_RECEIVER_DIAGNOSIS_H

#include "monitor/receiver/inventory.h"
#include "monitor/receiver/observers.h"

struct judge;

struct judge_config {
	struct loop *loop;
	struct monitor *monitor;
	struct observers *observers; /* NULL: none */
	const struct places *places;
	const char *canary; /* see check.h; NULL: none */
	uint32_t quorum; /* 0: more than half of all observers, with this one */
	uint64_t detect_us;
};

/* -EINVAL for a canary that is none. */
int judge_open(struct judge **out, const struct judge_config *config, struct err *err)
	__attribute__((warn_unused_result));

/* After the loop, since the canary may still be looked at. NULL is fine. */
void judge_free(struct judge *j);

/* To be called again and again while the sender is suspect. */
void judge_doubt(struct judge *j, struct member *m);

/* Its time is over. */
struct locate_verdict judge_decide(struct judge *j, const struct member *m, uint64_t now_us);

#endif
