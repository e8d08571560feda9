/*
 * Determines whether a silent sender is down, and whether its process, its host or the network is
 * at fault. This module collects what this monitor and the other monitors (observers) see, and
 * whether the canary responds. The canary is a known-good target that tests this monitor's own
 * network. core/detect/locate makes the decision, called the verdict, from these facts.
 *
 * The table lists how long a monitor waits before it reports a fault of a sender, a job or another
 * monitor. It uses these times:
 *
 * - D: the detection time, --detect
 * - D*: the greater of D and three heartbeat intervals of the sender
 * - D+: the greater of D and 500 ms
 *
 * A wait marked "once" does not start again if its trigger recurs, so that recurring trouble cannot
 * hide a failure.
 *
 * | trigger                           | the monitor waits                        | module         |
 * |-----------------------------------|------------------------------------------|----------------|
 * | a sender falls silent             | D*; it is suspect after 0.4 D* or 1.5    | detect/peer    |
 * |                                   | intervals, if that is longer             |                |
 * | its connection closes             | 30 ms and two round trips; with          | monitor        |
 * |                                   | observers, up to D for a quorum          |                |
 * | an observer hears it, or too few  | for as long as that lasts                | detect/locate  |
 * | respond                           |                                          |                |
 * | another monitor declares it down  | 1 s before adopting that verdict         | sender_sync    |
 * | an observer has just started      | up to D before its answers count         | observers      |
 * | the monitor stalls                | as long as the stall lasted              | monitor        |
 * | its host drops datagrams          | up to 4 D* in all, once; not for a       | monitor        |
 * |                                   | restored sender                          |                |
 * | most hosts fall silent            | until a canary or an observer responds;  | diagnosis      |
 * |                                   | without them, 9 D in all                 |                |
 * | the canary and all hosts fall     | until one of them responds               | diagnosis      |
 * | silent                            |                                          |                |
 * | the end of such an isolation      | D more, once; not for a sender that was  | diagnosis      |
 * |                                   | restored as suspect                      |                |
 * | the monitor starts                | D* for each restored sender              | monitor        |
 * | a sender was up when the monitor  | 10 s + 10 D after the start, once, or    | diagnosis      |
 * | last ran                          | until another monitor declares it down   |                |
 * | a reload shortens D               | the difference, for a silent sender      | monitor        |
 * | a declared sender has never come  | 10 s + 10 D after the start or reload    | input          |
 * | a sender leaves                   | its `absence`, if it has one             | expiry         |
 * | the monitor starts, or regains    | 2 D before it judges any absence         | input          |
 * | its quorum                        |                                          |                |
 * | an absence had not run out when   | 10 s + 10 D after the start, once        | input          |
 * | the monitor last ran              |                                          |                |
 * | two processes use one name        | 5 D for a handover                       | duplicates     |
 * | a start or a stall, with          | up to 3 D+ for their tables              | core/shared    |
 * | observers                         |                                          |                |
 * | a start, a stall, a clock step or | 2 s for delayed reports                  | job_tracker,   |
 * | a full spool, with jobs           |                                          | job_publisher  |
 * | a job's connection closes or      | D, but at least 1 s                      | job_tracker,   |
 * | falls silent                      |                                          | tcp_listener   |
 * | the canary fails, or the quorum   | for as long as that lasts; after a       | job_publisher  |
 * | is lost, with jobs                | canary, D more (at least 1 s), once      |                |
 * | another monitor is silent         | 2 D+, also after a stall or a lost       | cluster_health |
 * |                                   | quorum; 10 D+ after a start or its       |                |
 * |                                   | orderly stop                             |                |
 *
 * A stall is a period in which the monitor itself did not run. If stalls keep recurring, they no
 * longer restart the waits for observers and jobs; see core/detect/excuse.h.
 */
#ifndef HBMON_HEARTBEAT_DIAGNOSIS_H
#define HBMON_HEARTBEAT_DIAGNOSIS_H

#include "bin/hbmon/heartbeat/observers.h"
#include "bin/hbmon/probe/probe.h"

struct diagnosis;

struct diagnosis_config {
	struct loop *loop;
	struct monitor *monitor;
	struct probe_runner *runner; /* checks the canary */
	struct observers *observers; /* may be NULL */
	/*
	 * The number of observers, including this one, that must agree that a sender is down; 0 for
	 * a majority.
	 */
	uint32_t quorum;
	uint64_t detect_us; /* the monitor's detection time */
	uint64_t first_due_us; /* when the senders that start along with this monitor are due */
};

/* Create the diagnosis and attach it to the monitor. The parts in config must outlive it. */
struct diagnosis *diagnosis_new(const struct diagnosis_config *config);

/* Adopt a new quorum and detection time. */
void diagnosis_reload(struct diagnosis *d, uint32_t quorum, uint64_t detect_us);

/* Free diagnosis, which may be NULL. */
void diagnosis_free(struct diagnosis *diagnosis);

#endif
