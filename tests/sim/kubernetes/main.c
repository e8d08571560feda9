/*
 * A seeded simulation of the store `kubernetes:`.
 *
 *	sim FIRST_SEED COUNT	with a count of 1, print every event
 *
 * Most seeds give a few clients eight minutes of faults, followed by calm. Every sixteenth has no
 * faults, but fifty clients of one lock on a slow server. A few have one client that loops on a
 * large store, or services that hold their locks for minutes. These rules are checked:
 *
 *	OVERLAP		no two clients rely on a lock in modes that exclude each other
 *	TOKEN		the later of two such clients has the higher token
 *	WRITE		a write takes effect at most once, and as its result says
 *	LOST		without faults, a holder keeps its lock; with a TTL of 60 s, even if
 *			each reply takes 4.5 s
 *	RELEASE		a release succeeds despite such replies, or if all holders stop together
 *	PROGRESS	no waiter gives up, and all are served once the faults end
 *	LOAD		requests, annotations and the bytes that etcd stores are bounded
 *
 * The faults stay within the store's assumptions: monotonic clocks have equal rates, and either the
 * clients or the servers agree on the time within a minute. Tokens survive the loss of the Lease
 * only if the servers agree.
 */
#include <inttypes.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/num.h"
#include "sim/kubernetes/client.h"
#include "sim/kubernetes/server.h"
#include "sim/kubernetes/task.h"
#include "os/log.h"

enum {
	FAULTS_MS = 480000,
	FAULT_MAX_MS = 150000, /* long enough for a lease to expire by the wall clocks */
	PROGRESS_MS = 600000,
	SMALL_SKEW_MS = 25000,
	LARGE_SKEW_MS = 3600000,
	CROWD = 50,
	CROWD_WRITE_MS = 150,
	CHURN_MS = 30000,
	CHURN_BYTES = 25 << 20,
	SERVICES_MAX = 24,
	SERVICES_WRITE_MS = 60,
	STARTED_MS = 120000, /* by then, services have their locks, and are idle */
	STOP_MS = 420000,
	SLOW_REPLY_MS = 4500,
	OUTAGE_REQUESTS_PER_MINUTE = 75, /* of one waiter */
	IDLE_REQUESTS_PER_MINUTE = 65, /* of a holder and its standby */
	HANDOVER_MS = 2700,
	REQUESTS_PER_S = 4 /* of one client, on average */
};

static struct task *tasks[TASKS_MAX];
static size_t task_count;
static uint64_t client_skew_ms;
static bool has_losses;
static struct lock_options service = { .name = "a", .ttl_s = 60 };

static int64_t random_skew_ms(uint64_t max_ms)
{
	return (int64_t)sim_below(2 * max_ms) - (int64_t)max_ms;
}

/* A client that survives would reveal the loss by its revision, so often none does. */
static void lose_lease(void)
{
	enum server_loss loss = sim_below(SERVER_ROLLED_BACK + 1);

	server_lose(loss);
	if (loss != SERVER_ROLLED_BACK && sim_percent(50))
		return;
	sim_trace("kills all tasks");
	for (size_t i = 0; i < task_count; i++)
		task_restart(tasks[i]);
}

static void delay_replies(uint64_t max_ms, uint64_t until_ms)
{
	sim_trace("delays replies by up to %" PRIu64 " until %" PRIu64, max_ms, until_ms);
	server.reply_min_ms = sim_percent(50) ? max_ms : sim_below(max_ms);
	server.reply_max_ms = max_ms;
	server.slow_until_ms = until_ms;
}

static void inject_fault(void)
{
	struct task *t = tasks[sim_below(task_count)];
	uint64_t length_ms = sim_below(sim_percent(20) ? FAULT_MAX_MS : 20000);
	uint64_t until_ms = num_min(sim_now_ms() + length_ms, FAULTS_MS), kind = sim_below(100);

	if (kind < 20) {
		sim_trace("freezes task %zu until %" PRIu64, t->index, until_ms);
		t->frozen_until_ms = until_ms;
	} else if (kind < 45) {
		sim_trace("cuts task %zu off until %" PRIu64, t->index, until_ms);
		t->cut_off_until_ms = until_ms;
	} else if (kind < 60) {
		sim_trace("kills task %zu", t->index);
		task_restart(t);
	} else if (kind < 64) {
		delay_replies(1 + sim_below(2 * SLOW_REPLY_MS), until_ms);
	} else if (kind < 80) {
		t->skew_ms = random_skew_ms(client_skew_ms);
		sim_trace("skews task %zu by %" PRId64, t->index, t->skew_ms);
	} else if (kind < 84) {
		sim_trace("stops the servers until %" PRIu64, until_ms);
		server.down_until_ms = num_max(server.down_until_ms, until_ms);
	} else if (kind < 92) {
		server_back_up();
	} else if (has_losses) {
		lose_lease();
	}
}

/* End the run when every client has been served in the calm. */
static void await_progress(void)
{
	for (size_t i = 0; i < task_count; i++) {
		while (clients.served_ms[i] <= clients.calm_ms) {
			if (sim_now_ms() > clients.calm_ms + PROGRESS_MS)
				sim_fail("PROGRESS: task %zu was not served", i);
			task_sleep(1000);
		}
	}
	sim_trace("ends the run after %" PRIu64 " requests", server.requests);
	if (server.requests > REQUESTS_PER_S * task_count * sim_now_ms() / 1000)
		sim_fail("LOAD: %zu clients sent %" PRIu64 " requests", task_count,
			 server.requests);
	_exit(0);
}

static void direct_faults(void)
{
	uint64_t interval_ms = 8000 + sim_below(30000);

	server_back_up();
	while (sim_now_ms() < FAULTS_MS) {
		inject_fault();
		task_sleep(num_min(sim_below(interval_ms), FAULTS_MS - sim_now_ms()));
	}
	server.fault_percent = 0;
	await_progress();
}

static void plan_faults(void)
{
	static const uint64_t fault_percents[] = { 0, 2, 10, 30 };
	bool servers_agree = sim_percent(75), has_stalls = sim_percent(30);
	int64_t common_ms = sim_percent(25) ? random_skew_ms(LARGE_SKEW_MS) : 0;

	for (size_t i = 0; i < SERVERS; i++)
		server.skew_ms[i] =
			common_ms + random_skew_ms(servers_agree ? SMALL_SKEW_MS : LARGE_SKEW_MS);
	server.fault_percent = fault_percents[sim_below(4)];
	client_skew_ms = servers_agree && sim_percent(50) ? LARGE_SKEW_MS : SMALL_SKEW_MS;
	has_losses = servers_agree && sim_percent(70);
	clients.calm_ms = FAULTS_MS + 65000; /* the last restore and late requests are over */
	task_count = 3 + sim_below(4);
	for (size_t i = 0; i < task_count; i++) {
		tasks[i] = task_new(i == 0 && sim_percent(60) ? client_write : client_lock);
		tasks[i]->skew_ms = random_skew_ms(client_skew_ms);
		tasks[i]->stalls_until_ms = has_stalls ? FAULTS_MS : 0;
	}
	(void)task_new(direct_faults);
}

static void plan_crowd(void)
{
	server.write_ms = CROWD_WRITE_MS;
	while (task_count < CROWD)
		tasks[task_count++] = task_new(client_join_crowd);
	(void)task_new(await_progress);
}

static void measure_churn(void)
{
	while (clients.served_ms[0] == 0)
		task_sleep(100);
	server.stored_bytes = 0;
	task_sleep(CHURN_MS);
	if (server.stored_bytes > CHURN_BYTES)
		sim_fail("LOAD: etcd has stored %" PRIu64 " bytes", server.stored_bytes);
	if (clients.served_ms[0] < sim_now_ms() - CHURN_MS / 2)
		sim_fail("PROGRESS: the limit on writes has stopped all locks");
	_exit(0);
}

static void plan_churn(void)
{
	(void)task_new(client_churn);
	(void)task_new(measure_churn);
}

static void serve_one_lock(void)
{
	client_serve(service);
}

static void serve_own_lock(void)
{
	char name[] = { 'a' + task_current()->index, '\0' };

	client_serve((struct lock_options){ .name = name, .ttl_s = service.ttl_s });
}

static void plan_services(size_t count, void (*serve)(void), void (*direct)(void))
{
	clients.stop_ms = STOP_MS;
	while (task_count < count)
		tasks[task_count++] = task_new(serve);
	(void)task_new(direct);
}

static void direct_slow_replies(void)
{
	task_sleep(STARTED_MS);
	delay_replies(SLOW_REPLY_MS - (sim_percent(50) ? 0 : sim_below(2000)), UINT64_MAX);
	await_progress();
}

static void plan_slow_replies(void)
{
	static const char *const also[] = { "b" };

	if (sim_percent(25)) {
		service.mode = LOCK_SLOTS;
		service.slots = 1;
	} else if (sim_percent(25)) {
		service.also = also;
		service.also_count = 1;
	}
	plan_services(2, serve_one_lock, direct_slow_replies);
}

static void direct_joint_stop(void)
{
	clients.stop_ms = STARTED_MS;
	while (clients.serving < task_count && sim_now_ms() < STARTED_MS)
		task_sleep(1000);
	server.write_ms = SERVICES_WRITE_MS;
	await_progress();
}

/* Fail if the clients together send more than so many requests a minute until end_ms. */
static void limit_requests(uint64_t per_minute, uint64_t end_ms)
{
	uint64_t before = server.requests, length_ms = end_ms - sim_now_ms(), rate;

	task_sleep(length_ms);
	rate = (server.requests - before) * 60000 / length_ms;
	sim_trace("counts %" PRIu64 " requests a minute", rate);
	if (rate > per_minute)
		sim_fail("LOAD: %zu clients sent %" PRIu64 " requests a minute", task_count, rate);
}

static void direct_outage(void)
{
	limit_requests(OUTAGE_REQUESTS_PER_MINUTE * task_count, server.down_until_ms);
	await_progress();
}

static void plan_outage(void)
{
	server.down_until_ms = FAULT_MAX_MS;
	plan_services(2, serve_one_lock, direct_outage);
}

static void direct_standby(void)
{
	task_sleep(STARTED_MS);
	limit_requests(IDLE_REQUESTS_PER_MINUTE, STOP_MS);
	task_sleep(HANDOVER_MS);
	if (clients.serving < task_count)
		sim_fail("PROGRESS: the standby has not taken over");
	await_progress();
}

static void plan_standby(void)
{
	if (sim_percent(50))
		service.ttl_s = LOCK_DEFAULT_TTL_S;
	plan_services(2, serve_one_lock, direct_standby);
}

static void trace_message(const void *arg, const struct log_message *message)
{
	(void)arg;
	sim_trace("%s", message->text);
}

/* Each seed runs in its own process, because killed tasks leave their memory behind. */
static bool passes(uint64_t seed, bool is_traced)
{
	pid_t pid = fork();
	int status;

	if (pid != 0)
		return pid > 0 && waitpid(pid, &status, 0) == pid && status == 0;
	sim_init(seed, is_traced);
	log_redirect(trace_message, NULL);
	if (seed % 16 == 0)
		plan_crowd();
	else if (seed % 128 == 8)
		plan_churn();
	else if (seed % 16 == 6)
		plan_slow_replies();
	else if (seed % 128 == 24)
		plan_services(SERVICES_MAX, serve_own_lock, direct_joint_stop);
	else if (seed % 128 == 40)
		plan_outage();
	else if (seed % 64 == 56)
		plan_standby();
	else
		plan_faults();
	sim_run();
}

int main(int argc, char **argv)
{
	uint64_t first, count;

	if (argc != 3 || num_parse(span_str(argv[1]), 0, INT64_MAX, &first) < 0 ||
	    num_parse(span_str(argv[2]), 1, INT64_MAX, &count) < 0) {
		fprintf(stderr, "usage: %s FIRST_SEED COUNT\n", argv[0]);
		return 64;
	}
	setvbuf(stdout, NULL, _IOLBF, 0);
	for (uint64_t seed = first; seed < first + count; seed++) {
		if (!passes(seed, count == 1)) {
			printf("not ok - kubernetes; for a trace: make kubernetes-sim SEED=%" PRIu64
			       " SEEDS=1\n",
			       seed);
			return 1;
		}
	}
	printf("ok - kubernetes: %" PRIu64 " seeds from %" PRIu64 "\n", count, first);
	return 0;
}
