/*
 * tpc-coord recover: finishes what dead processes have left. Each log that is free is opened, all
 * of them on one loop, so that a participant that hangs holds up its own transactions alone.
 */
#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "coordinator/log/log_directory.h"
#include "coordinator/recovery/inspect.h"
#include "coordinator/recovery/orphan_sweep.h"
#include "coordinator/recovery/host_takeover.h"
#include "coordinator/transaction/session.h"
#include "os/clock.h"
#include "os/log.h"
#include "report.h"
#include "store_query.h"
#include "verbs.h"

#include "base/banned.h"

enum {
	INSPECT_TIMEOUT_MS =
		5000 /* the longest that a silent participant delays the start of a pass */
};

struct recover_config {
	uint64_t timeout_ms, every_ms;
	const char *log, *store;
	int is_json;
};

static struct recover_config config = { .timeout_ms = 30000 };

/* clang-format off */
static const struct opt options[] = {
	{ .name = "every", .kind = OPT_SECONDS, .argument = "TIME", .min = 1,
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct recover_config, every_ms),
	  .help = "go on for ever, with such pauses" },
	{ .name = "timeout", .letter = 't', .kind = OPT_SECONDS, .argument = "TIME", .min = 1,
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct recover_config, timeout_ms),
	  .help = "how long a participant may take to answer (default: 30s)" },
	LOG_OPTION(recover_config),
	STORE_OPTION(recover_config),
	OPT_JSON(recover_config),
	{ .name = NULL },
};
/* clang-format on */

struct pass {
	const struct recover_config *config;
	struct out *out;
	struct participant_host host;
	struct tree sql_pools;
	struct loop_timer *look;
	struct log_directory directory;
	struct session *sessions[LOG_DIRECTORY_LOGS_MAX];
	struct orphan_sweep *sweeps[LOG_DIRECTORY_LOGS_MAX];
	struct host_takeover *takeover; /* transactions of other hosts, or NULL */
	size_t count, sweeping;
	bool is_swept; /* an earlier pass has heard from all participants of all logs */
	bool is_interrupted;
	enum exit_code code;
};

/* Each participant was asked once: those that did not answer are for the next pass. */
static void look(void *arg)
{
	struct pass *p = arg;
	size_t waiting;

	for (size_t i = 0; i < p->count; i++)
		if (session_is_busy(p->sessions[i]))
			return;
	if (p->sweeping == 0 && host_takeover_unfinished_count(p->takeover, &waiting) == waiting)
		loop_stop(p->host.loop);
}

/* Once for all that changes in a turn. */
static void look_soon(struct pass *p)
{
	loop_timer_set(p->look, loop_now_ms(p->host.loop));
}

static void on_change(void *arg, struct transaction *t)
{
	(void)t;
	look_soon(arg);
}

static void on_swept(void *arg)
{
	struct pass *p = arg;

	p->sweeping--;
	look_soon(p);
}

static void on_signal(void *arg)
{
	struct pass *p = arg;

	p->is_interrupted = true;
	loop_stop(p->host.loop);
}

static uint64_t inspect_timeout_ms(const struct pass *p)
{
	return p->config->timeout_ms < INSPECT_TIMEOUT_MS ? p->config->timeout_ms
							  : INSPECT_TIMEOUT_MS;
}

static bool has_work(const struct inspection *s, const struct inspected_log *log)
{
	const struct txn_entry *t = txn_table_first(decision_log_table(log->log));
	char prefix[BRANCH_PREFIX_BYTES + 1];
	const struct tree_node *branch;

	for (; t != NULL; t = txn_table_next(t))
		if (!t->is_ended)
			return true;
	branch_id_prefix(log->coordinator, prefix);
	branch = tree_first_from(&s->branches, span_str(prefix));
	return branch != NULL && span_starts(tree_key(branch), span_str(prefix));
}

/*
 * Mark the logs that have neither an unfinished transaction nor a prepared branch. They are not
 * opened, because a process that finds all logs locked creates another one.
 */
static void find_idle_logs(const struct pass *p, bool is_idle[static LOG_DIRECTORY_LOGS_MAX])
{
	struct inspection s;

	if (inspect_logs(&s, p->config->log, NULL, inspect_timeout_ms(p), NULL) < 0)
		return;
	for (size_t i = 0; i < s.count; i++)
		is_idle[s.logs[i].number] = !has_work(&s, &s.logs[i]);
	inspection_warn_unreachable(&s);
	inspection_release(&s);
}

static void open_logs(struct pass *p, const bool is_idle[static LOG_DIRECTORY_LOGS_MAX])
{
	const struct session_options session = { .timeout_ms = p->config->timeout_ms,
						 .on_change = on_change,
						 .arg = p };

	for (unsigned i = 0; i < LOG_DIRECTORY_LOGS_MAX; i++) {
		enum exit_code code;

		if (is_idle[i] || !log_directory_has_log(&p->directory, i))
			continue;
		code = session_open_log(&p->sessions[p->count], &session, &p->host, &p->directory,
					i);
		if (code == EXIT_YES)
			p->count++;
		else if (code != EXIT_RETRY) /* a process that lives works on that one */
			p->code = exit_worse(p->code, code);
	}
}

static void start_sweeps(struct pass *p)
{
	const struct orphan_sweep_options sweep = { .timeout_ms = p->config->timeout_ms,
						    .excluded = host_takeover_ids(p->takeover),
						    .on_end = on_swept,
						    .arg = p };

	p->sweeping = p->count;
	for (size_t i = 0; i < p->count; i++)
		p->sweeps[i] = orphan_sweep_start(session_coordinator(p->sessions[i]), &sweep);
}

static void start_takeover(struct pass *p)
{
	struct decision_log *own[LOG_DIRECTORY_LOGS_MAX];
	const struct host_takeover_options takeover = { .host = p->host,
							.store = p->config->store,
							.own = own,
							.own_count = p->count,
							.timeout_ms = p->config->timeout_ms,
							.on_change = on_change,
							.arg = p };

	for (size_t i = 0; i < p->count; i++)
		own[i] = session_coordinator(p->sessions[i])->log;
	if (p->config->store != NULL)
		p->takeover = host_takeover_start(&takeover);
}

static void report(void *arg, const struct transaction *t)
{
	struct pass *p = arg;
	enum exit_code code = report_transaction(t, p->config->is_json, p->out);

	if (code == EXIT_MIXED || code == EXIT_UNKNOWN)
		p->code = exit_worse(p->code, code);
}

static void close_logs(struct pass *p)
{
	const struct transaction *t;
	size_t waiting;
	bool is_done = host_takeover_unfinished_count(p->takeover, &waiting) == 0;

	host_takeover_each(p->takeover, report, p);
	p->is_swept = true;
	for (size_t i = 0; i < p->count; i++) {
		orphan_sweep_report(p->sweeps[i]);
		p->is_swept = p->is_swept && orphan_sweep_failure_count(p->sweeps[i]) == 0;
		if (orphan_sweep_undecided_count(p->sweeps[i]) > 0 ||
		    participant_pool_log_is_stale(
			    session_coordinator(p->sessions[i])->participants))
			p->code = exit_worse(p->code, EXIT_MALFORMED);
		is_done = is_done && orphan_sweep_failure_count(p->sweeps[i]) == 0 &&
			  session_unfinished_count(p->sessions[i]) == 0;
		for (size_t j = 0; (t = session_restored_at(p->sessions[i], j)) != NULL; j++)
			report(p, t);
	}
	child_loop_free(p->host.children);
	host_takeover_free(p->takeover);
	for (size_t i = 0; i < p->count; i++) {
		session_stop(p->sessions[i]);
		orphan_sweep_free(p->sweeps[i]);
		session_close(p->sessions[i]);
	}
	if (!is_done && p->code != EXIT_MALFORMED) /* to call again does not help then */
		p->code = exit_worse(p->code, EXIT_RETRY);
}

/* EXIT_RETRY: something is left for the next one. */
static enum exit_code run_pass(struct pass *p)
{
	bool is_idle[LOG_DIRECTORY_LOGS_MAX] = { false };

	if (p->config->store != NULL)
		p->code = store_query_sweep(p->config->store, inspect_timeout_ms(p));
	else if (p->is_swept)
		find_idle_logs(p, is_idle);
	p->host.loop = loop_new();
	p->host.children = child_loop_new(p->host.loop);
	p->host.sql_pools = &p->sql_pools;
	loop_signal(p->host.loop, SIGTERM, on_signal, p);
	loop_signal(p->host.loop, SIGINT, on_signal, p);
	p->look = loop_timer_new(p->host.loop, look, p);
	open_logs(p, is_idle);
	start_takeover(p);
	start_sweeps(p);
	look_soon(p);
	loop_run(p->host.loop);
	close_logs(p);
	tree_release(&p->sql_pools);
	loop_timer_free(p->look);
	loop_free(p->host.loop);
	return p->code;
}

static enum exit_code recover(const void *given, struct opt_operands operands, struct out *out)
{
	const struct recover_config *c = given;
	struct log_directory directory;
	enum exit_code code;
	struct err err;
	int r;

	(void)operands; /* there are none */
	/* A host without a log of its own can still finish what a store knows. */
	if (c->log != NULL && c->store == NULL && access(c->log, F_OK) < 0)
		r = log_directory_init_existing(&directory, c->log, &err); /* it says why not */
	else
		r = log_directory_init(&directory, c->log, &err);
	if (r < 0) {
		log_error("%s", err.text);
		log_directory_release(&directory);
		return log_directory_exit_code(r);
	}
	for (bool is_swept = false;;) {
		struct pass p = {
			.config = c, .out = out, .directory = directory, .is_swept = is_swept
		};

		code = run_pass(&p);
		is_swept = p.is_swept;
		if (c->every_ms == 0 || p.is_interrupted || out_flush(out) < 0)
			break;
		log_directory_set_next_recovery(&directory, clock_wall_ms() + c->every_ms);
		clock_pause(c->every_ms);
	}
	log_directory_release(&directory);
	return code;
}

const struct opt_verb recover_verb = {
	.name = "recover",
	.summary = "Finishes transactions that a crash has interrupted.",
	.operands = "",
	.options = options,
	.config = &config,
	.run = recover,
};
