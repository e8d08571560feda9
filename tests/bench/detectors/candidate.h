/*
 * Failure detectors to compare with each other: the one of a monitor, and those of other systems as
 * they are published. Each has one setting that trades mistakes for time:
 *
 *	nfde       3s    time from the sending of a beat to the suspicion (core/detect/detector)
 *	fixed      3s    time since the last arrival
 *	phi        8     Hayashibara et al., SRDS 2004: silence as improbable as 10^-8, were the
 *	                 times between arrivals normally distributed
 *	akka       3s    the same as Akka has it: the pause beyond the mean that is acceptable
 *	cassandra  8     the same with an exponential distribution, as Cassandra has it
 *	bertier    4     Bertier, Marin and Sens, DSN 2002: how many mean errors to wait beyond the
 *	                 expected arrival
 *
 * Pure: times are the caller's, in microseconds, and never go back.
 */
#ifndef BENCH_DETECTORS_CANDIDATE_H
#define BENCH_DETECTORS_CANDIDATE_H

#include "base/span.h"
#include "core/detect/detector.h"

enum candidate_kind {
	CANDIDATE_NFDE,
	CANDIDATE_FIXED,
	CANDIDATE_PHI,
	CANDIDATE_AKKA,
	CANDIDATE_CASSANDRA,
	CANDIDATE_BERTIER,
	CANDIDATE_KINDS
};

enum {
	CANDIDATE_GAPS = 1000 /* times between arrivals that phi and its variants remember */
};

struct candidate_rule {
	enum candidate_kind kind;
	double setting; /* times in seconds */
};

/* As in the list above: "phi", "phi:8", "nfde:1500ms". False for all else: see CANDIDATE_HELP. */
#define CANDIDATE_HELP "not nfde:TIME, fixed:TIME, phi:N, akka:TIME, cassandra:N or bertier:N"
bool candidate_parse(struct span text, struct candidate_rule *out);

const char *candidate_name(enum candidate_kind kind);
bool candidate_has_time(enum candidate_kind kind); /* its setting is one */

struct candidate;

struct candidate *candidate_new(const struct candidate_rule *rule);

/* NULL is fine. */
void candidate_free(struct candidate *c);

/* Forgets a sender's past. */
void candidate_reset(struct candidate *c);

void candidate_beat(struct candidate *c, const struct detector_beat *beat, uint64_t now_us);

/* When it suspects the sender, if nothing comes; UINT64_MAX as long as nothing came. */
uint64_t candidate_deadline(const struct candidate *c);

#endif
