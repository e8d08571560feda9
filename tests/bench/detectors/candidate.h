/*
 * Failure detectors for comparison: the monitor's own, and those of other systems as published.
 * Each has one setting that trades false suspicions against detection time. The table shows the
 * defaults.
 *
 *	nfde       3s  time from a heartbeat's sending to suspicion (core/detect/detector)
 *	fixed      3s  timeout since the last arrival
 *	phi        8   phi accrual (Hayashibara et al., SRDS 2004): suspect when the silence
 *	               has probability 10^-8, assuming normal inter-arrival times
 *	akka       3s  Akka's variant of phi: the acceptable pause beyond the mean
 *	cassandra  8   Cassandra's variant of phi, which assumes exponential times
 *	bertier    4   Bertier, Marin and Sens, DSN 2002: the margin after the expected
 *	               arrival, in multiples of the mean error
 *
 * The module does no I/O. The caller supplies all times, in microseconds, and they must not
 * decrease.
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
	CANDIDATE_GAPS = 1000 /* inter-arrival times kept by phi and its variants */
};

struct candidate_rule {
	enum candidate_kind kind;
	double setting; /* in seconds if it is a time */
};

/*
 * Parse a detector name with an optional setting, such as "phi", "phi:8" or "nfde:1500ms". Return
 * false if text is invalid; CANDIDATE_HELP is the error message for that case.
 */
#define CANDIDATE_HELP "not nfde:TIME, fixed:TIME, phi:N, akka:TIME, cassandra:N or bertier:N"
bool candidate_parse(struct span text, struct candidate_rule *out);

const char *candidate_name(enum candidate_kind kind);
bool candidate_has_time(enum candidate_kind kind); /* whether its setting is a time */

struct candidate;

/* Create a detector. Free it with candidate_free(). */
struct candidate *candidate_new(const struct candidate_rule *rule);

/* Free a detector. c may be NULL. */
void candidate_free(struct candidate *c);

/* Discard the heartbeat history. */
void candidate_reset(struct candidate *c);

/* Record a heartbeat that arrived at now_us, and update the deadline. */
void candidate_beat(struct candidate *c, const struct detector_beat *beat, uint64_t now_us);

/* Return when the sender becomes suspected if nothing arrives; UINT64_MAX before any heartbeat. */
uint64_t candidate_deadline(const struct candidate *c);

#endif
