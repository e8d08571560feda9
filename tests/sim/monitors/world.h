/*
 * The simulated world of the model of hbmon's monitors: its clock, hosts, jobs and senders. main.c
 * describes the model.
 */
#ifndef SIM_MONITORS_WORLD_H
#define SIM_MONITORS_WORLD_H

#include "bin/hbmon/heartbeat/crash_hold.h"
#include "bin/hbmon/heartbeat/sender_sync.h"
#include "bin/hbmon/job/job_tracker.h"
#include "bin/hbmon/journal/journal.h"
#include "bin/hbmon/notify/notification.h"
#include "bin/hbmon/probe/probe_table.h"
#include "bin/hbmon/status/operator_request.h"

#define SECOND_MS UINT64_C(1000)
#define MINUTE_MS (60 * SECOND_MS)
#define HOUR_MS (60 * MINUTE_MS)
#define DAY_MS (24 * HOUR_MS)
#define EPOCH_MS (20000 * DAY_MS) /* the Unix time at which world.now_ms is 0 */

enum {
	HOSTS = 3,
	JOBS = 4,
	SENDERS = 3,
	SERVICES = SENDERS + 2, /* the last two share a name; see hidden.c */
	PROBE_FALL = 3,
	SUBJECTS = JOBS + SENDERS, /* the jobs come first */
	DETECT_MS = 4000,
	TIMERS_MAX = 128,
	TEXT_BYTES = 128
};

struct loop_timer {
	loop_fn *call; /* NULL if the timer is free */
	void *arg;
	uint64_t at_ms;
};

struct task {
	loop_fn *call;
	void *arg;
};

struct loop {
	struct loop_timer timers[TIMERS_MAX];
	size_t timer_count; /* the timers beyond this have never been used */
	struct task hooks[LOOP_HOOKS_MAX];
	struct task *tasks; /* arrived messages and finished work, oldest first */
	size_t task_count, task_cap;
};

/* The parts of a running `hbmon watch`. */
struct process {
	struct loop loop;
	char observers[TEXT_BYTES];
	unsigned peers[HOSTS]; /* the address of each link */
	unsigned reply_to; /* the origin of the message that is being processed */
	struct config_sections *sections;
	struct keyring keys;
	struct shared_state *shared;
	struct event_queue *events;
	struct subject_table *subjects;
	struct probe_runner *runner;
	struct job_tracker *jobs;
	struct journal *journal;
	struct alerter *alerter;
	struct monitor *monitor;
	struct sender_sync *sync;
	struct crash_holds *holds;
	struct probe_table *probes;
	struct cluster_health *health;
	struct operator_requests *requests;
	struct loop_timer *expiry_timer;
};

struct host {
	char name[TEXT_BYTES];
	char directory[TEXT_BYTES]; /* --state */
	uint64_t state_ms, backup_ms; /* when a monitor last used that directory, and its backup */
	unsigned address;
	unsigned failed_checks; /* of the probe, in a row, since the host last lost any state */
	struct process *process; /* NULL while the monitor is off */
};

/* What hbmon.conf says about a subject. */
struct declaration {
	bool is_removed; /* only for a job */
	unsigned labels; /* selects the group and the severity */
};

/* The process of a sender. Its incarnation is 0 if there is none. */
struct service {
	uint64_t incarnation, sequence;
	bool is_silent;
};

struct world {
	uint64_t now_ms;
	uint64_t random; /* the state of the generator that random_fill uses */
	struct host hosts[HOSTS];
	unsigned host_count; /* the first hosts form the cluster */
	struct declaration declarations[SUBJECTS];
	struct service services[SERVICES];
};

extern struct world world;
extern const char *const subject_names[SUBJECTS];
extern const char *const state_names[]; /* of each enum peer_state */

/* --- main.c */

/* Print a line with the simulated time, if a single seed is being run. */
void trace(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Report that the seed has failed, and exit. */
[[noreturn]] void fail(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Like fail, but continue, so that this fault does not hide another. Only the first is printed. */
void fail_later(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* --- loop.c */

/* Call `call` in the loop's next turn. */
void loop_defer(struct loop *loop, loop_fn *call, void *arg);

/* Run the deferred calls and the hooks until no call is left, without advancing the clock. */
void loop_drain(struct loop *loop);

/* Run all monitors and senders until world.now_ms is end_ms. */
void world_run_until(uint64_t end_ms);

/* --- host.c */

/* Start the host's monitor with the current configuration and list of hosts. */
void host_start(struct host *h);

/* Stop the monitor. Unless is_orderly is true, the other monitors are not told. */
void host_stop(struct host *h, bool is_orderly);

/* Make a running monitor adopt world.declarations. */
void host_reload(struct host *h);

/* Deliver a heartbeat or a HEARTBEAT_LEAVE of a sender to all running monitors. */
void service_send(unsigned sender, enum heartbeat_type type);

/* --- hidden.c */

/* Maybe begin or end a failure. Reports and requests go to the running monitor of h. */
void hidden_change(uint64_t *generator, const struct host *h);

/* End all these failures. The probe needs another interval to notice. */
void hidden_heal(const struct host *h);

/* Fail unless the monitors and the receiver know of exactly the current failures. */
void hidden_check(void);

/* --- judge.c */

/* What a monitor says about a subject. */
struct verdict {
	enum peer_state state; /* PEER_UNKNOWN also for a sender that has left */
	int last_status;
	uint64_t due_ms, last_success_ms, maintenance_ms;
};

/* Return a running monitor's verdict on the subject with this index. */
struct verdict judge_read(const struct host *h, unsigned subject);

/* Record a message that has reached the receiver. Fail if it reuses an ID. */
void judge_receive(const struct notification *n);

/* Fail unless all running monitors, and the receiver's open alerts, agree with the verdicts. */
void judge_compare(const struct verdict expected[static SUBJECTS]);

/* Return whether the receiver has an open alert that this subject is down. */
bool judge_has_open_failure(const char *name);

/* Fail if any alert is still open. Then forget all alerts, and return their number. */
size_t judge_finish(void);

#endif
