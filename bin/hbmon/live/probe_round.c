/*
 * Runs one round of health checks for `hbmon live` or `hbmon wait`. The checks of all names start
 * from a queue, and core/detect/live decides from their results which names are live.
 *
 * A name may resolve to many addresses, so the resources that its check needs are not known in
 * advance. If this host cannot perform a check, for example for lack of file descriptors, the round
 * halves its concurrency and queues the check again. The round fails only if a check cannot be
 * performed even when no other check is running.
 */
#include "bin/hbmon/live/probe_round.h"

#include <errno.h>
#include <string.h>
#include <sys/resource.h>

#include "base/mem.h"
#include "base/num.h"
#include "os/log.h"
#include "bin/hbmon/probe/probe_command_line.h"
#include "bin/hbmon/probe/probe_kind.h"

#include "base/banned.h"

enum {
	CONNECTIONS_MAX = 256, /* network checks at a time */
	FDS_PER_CHECK = 5, /* for a lookup with three name servers, and a reserve */
	LOOKUP_POLL_MS = 50, /* while abandoned lookups occupy all slots */
	TARGET_BYTES = 64 << 10
};

struct target {
	struct probe_round *round;
	struct live_name *name;
	struct probe_spec *spec;
	struct target *next; /* in the queue */
	struct loop_timer *recheck;
	uint64_t started_ms;
	bool started_alone;
	unsigned warnings; /* of its previous check, to recognize new ones */
	bool was_login_refused; /* likewise */
};

struct probe_round {
	struct loop *loop;
	struct probe_runner *runner;
	struct loop_timer *dispatch;
	struct target *targets, *queue_head, **queue_tail;
	size_t count, running, limit, limit_max;
	size_t undecided;
	size_t unrunnable; /* verdicts for which the shell could not run the command */
	bool has_tls_name; /* a name can use the TLS options, so those that cannot ignore them */
	bool accepts_refused_login;
	bool has_failed;
	struct err failure;
};

/* --- The queue. */

/* Return the slots in use. A lookup cannot be interrupted, and may outlive its check. */
static size_t occupied(const struct probe_round *r)
{
	return r->running + probe_runner_abandoned_lookups(r->runner);
}

static void enqueue(void *arg)
{
	struct target *t = arg;
	struct probe_round *r = t->round;

	t->next = NULL;
	if (r->queue_head == NULL)
		r->queue_head = t;
	else
		*r->queue_tail = t;
	r->queue_tail = &t->next;
	loop_timer_set(r->dispatch, loop_now_ms(r->loop));
}

static void on_result(void *arg, const struct probe_result *result);

/* Start queued checks until the limit on concurrent checks is reached. */
static void dispatch(void *arg)
{
	struct probe_round *round = arg;

	for (size_t used = occupied(round); round->queue_head != NULL && used < round->limit;
	     used++) {
		struct target *t = round->queue_head;

		round->queue_head = t->next;
		round->running++;
		t->started_alone = used == 0;
		t->started_ms = loop_now_ms(round->loop);
		(void)probe_start(round->runner, t->spec, on_result, t); /* the runner cancels it */
	}
	/* A slot that an abandoned lookup holds is freed without a callback, so poll for it. */
	if (round->queue_head != NULL)
		loop_timer_set(round->dispatch, loop_now_ms(round->loop) + LOOKUP_POLL_MS);
}

/* --- Results. */

static void fail_round(const struct target *t, const struct probe_result *result)
{
	struct probe_round *r = t->round;

	(void)err_set(&r->failure, 0, "cannot check %s: %s", t->name->shown, result->detail.text);
	(void)err_hint(&r->failure, 0, "%s", result->detail.hint);
	if (result->cause.kind == CAUSE_EXIT && result->cause.status == EXIT_NOT_FOUND)
		(void)err_hint(&r->failure, 0,
			       "exec: runs /bin/sh; to wait for a shell function, use "
			       "export -f FUNCTION, and then: hbmon until -c FUNCTION");
	r->has_failed = true;
	r->queue_head = NULL;
	loop_stop(r->loop);
}

/* Return the cause to show for a name for as long as it does not count as live. */
static const char *cause_of(const struct live_name *name, const struct probe_result *result,
			    bool has_passed)
{
	if (!has_passed)
		return result->detail.text;
	if (live_name_is_live(name))
		return "no response yet"; /* shown only if its next check does not end in time */
	return "fewer than --rise checks have passed";
}

/* Return whether a check's exit status is the shell's for a command that it cannot run. */
static bool is_unrunnable(const struct probe_result *result)
{
	return result->cause.kind == CAUSE_EXIT && (result->cause.status == EXIT_NOT_RUNNABLE ||
						    result->cause.status == EXIT_NOT_FOUND);
}

/*
 * Count the result of a name's check. Check the name again if it has no verdict yet, and end the
 * round once all names have one.
 */
static void add_check(struct target *target, const struct probe_result *result)
{
	struct probe_round *round = target->round;
	struct live_name *name = target->name;
	const bool is_excused = result->is_login_refused && round->accepts_refused_login;
	const bool has_passed =
		result->outcome == PROBE_PASSED || result->outcome == PROBE_DEGRADED || is_excused;

	if (is_excused && !target->was_login_refused)
		log_warning("%s is up, but refuses the login: %s", name->shown,
			    result->detail.text);
	target->was_login_refused = is_excused;
	/* Log the detail, with all its warnings, if one of them is new since the last check. */
	if ((result->warnings & ~target->warnings) != 0)
		log_warning("%s: %s", name->shown, result->detail.text);
	target->warnings = result->warnings;
	/* A name is dropped after `fall` failures, and returns after `rise` passes. */
	name->has_verdict =
		live_health_add(&name->health, has_passed, target->spec->rise, target->spec->fall);
	live_name_set_cause(name, cause_of(name, result, has_passed));
	name->http_status = result->cause.kind == CAUSE_HTTP_STATUS ? result->cause.status : 0;
	if (!name->has_verdict) {
		loop_timer_set(target->recheck, target->started_ms + target->spec->interval_ms);
		return;
	}
	/*
	 * If the command cannot be run for any name, the fault is on this host. For only some
	 * names, the same statuses can come from the other side of ssh.
	 */
	round->unrunnable += is_unrunnable(result) ? 1 : 0;
	if (round->unrunnable == round->count)
		fail_round(target, result);
	else if (--round->undecided == 0) /* this was the last name without a verdict */
		loop_stop(round->loop);
}

/*
 * Receive the result of a check, and adapt the limit on concurrent checks to this host's resources.
 */
static void on_result(void *arg, const struct probe_result *result)
{
	struct target *t = arg;
	struct probe_round *round = t->round;

	round->running--;
	if (result->outcome != PROBE_UNCHECKED || result->cause.kind == CAUSE_UNREACHABLE) {
		/*
		 * The check was made, or this host has no route to the name, which makes the name
		 * as useless here as a dead one. Count the result, and allow one more concurrent
		 * check.
		 */
		round->limit = num_min(round->limit + 1, round->limit_max);
		add_check(t, result);
	} else if (t->started_alone && round->limit == 1 && round->running == 0) {
		/* This host cannot make the check even when no other is running. */
		fail_round(t, result);
	} else {
		/* This host may lack resources, so try again with fewer concurrent checks. */
		round->limit = num_max(occupied(round) / 2, 1);
		live_name_set_cause(t->name, result->detail.text);
		enqueue(t);
	}
	if (round->queue_head != NULL)
		loop_timer_set(round->dispatch, loop_now_ms(round->loop));
}

/* --- Targets. */

static int check_template(const char *template, size_t count, struct err *err)
{
	/* Otherwise a name could choose the kind of check, and so run a command. */
	if (!probe_spec_is_command(template) && url_scheme(template) == URL_NO_SCHEME &&
	    !probe_url_is_supported(span_str(template)))
		return err_set_hinted(err, -EINVAL,
				      "--probe must begin with SCHEME://, unix: or exec:",
				      "for example, use 'http://{}/health' or 'tcp://{}:22'");
	if (count > 1 && strstr(template, "{}") == NULL)
		return err_set(err, -EINVAL, "--probe must contain {} if there are several names");
	return 0;
}

static bool may_use_tls(const char *url)
{
	return probe_kind_may_use_tls(probe_kind_of(url_scheme(url)));
}

/*
 * Create the spec of a name's check: replace each {} in the target template by the name. Without a
 * template, the name itself is the target.
 */
static int open_target(struct target *t, struct probe_settings settings,
		       struct probe_tls_pool *pool, struct err *err)
{
	struct buf text = BUF_INIT(TARGET_BYTES);
	const char *rest = settings.target == NULL ? "{}" : settings.target;
	int error;

	for (const char *at = strstr(rest, "{}"); at != NULL; at = strstr(rest, "{}")) {
		buf_add(&text, span_of(rest, (size_t)(at - rest)));
		buf_add_str(&text, t->name->text);
		rest = at + strlen("{}");
	}
	buf_add_str(&text, rest);
	settings.target = text.data;
	/* If the TLS options apply to another name, they are no error for this one. */
	if (t->round->has_tls_name && !may_use_tls(t->name->text))
		settings.tls = (struct tls_options){ .ca = NULL };
	if (buf_error(&text) < 0)
		error = err_set(err, -EINVAL, "the target is too long");
	else
		error = probe_command_line_open(&t->spec, &settings, pool, err);
	/* The shell must not read the brackets of an IPv6 address as a pattern. */
	if (error == 0 && t->spec->command != NULL && strchr(t->name->text, '[') != NULL)
		probe_spec_disable_globbing(t->spec);
	buf_release(&text);
	return error < 0 ? err_wrap(err, error, "cannot check %.100s", t->name->shown) : 0;
}

static size_t concurrency(const struct probe_spec *spec)
{
	size_t most = spec->command != NULL ? PROBE_ROUND_COMMANDS_MAX : CONNECTIONS_MAX;
	struct rlimit files = { .rlim_cur = RLIM_INFINITY };

	(void)getrlimit(RLIMIT_NOFILE, &files); /* cannot fail */
	return num_min(most, files.rlim_cur / FDS_PER_CHECK + 1);
}

/* --- Public functions. */

int probe_round_open(struct probe_round **out, const struct probe_round_config *config,
		     struct err *err)
{
	struct probe_round *round = mem_zalloc(1, sizeof(*round));
	const struct live_names *names = config->names;
	const char *template = config->settings->target;
	struct probe_tls_pool pool = { .first = NULL };
	int error = template == NULL ? 0 : check_template(template, names->count, err);

	round->loop = config->loop;
	round->accepts_refused_login = config->settings->accepts_refused_login;
	round->runner = probe_runner_new(round->loop);
	probe_runner_contain_commands(round->runner, config->watchdog);
	round->dispatch = loop_timer_new(round->loop, dispatch, round);
	round->targets = mem_zalloc(names->count, sizeof(round->targets[0]));
	/* Without a template, the names are URLs. Find out whether any can use the TLS options. */
	for (size_t i = 0; i < names->count && template == NULL; i++)
		round->has_tls_name |= may_use_tls(names->items[i]->text);
	/* round->count includes a target that fails to open, so that it is freed too. */
	for (; error == 0 && round->count < names->count; round->count++) {
		struct target *t = &round->targets[round->count];

		t->round = round;
		t->name = names->items[round->count];
		t->recheck = loop_timer_new(round->loop, enqueue, t);
		error = open_target(t, *config->settings, &pool, err);
	}
	probe_tls_pool_release(&pool);
	if (error < 0) {
		probe_round_free(round);
		return error;
	}
	for (size_t i = 0; i < round->count; i++)
		if (probe_spec_warn(round->targets[i].spec))
			break; /* one warning is enough */
	/* The targets are either all commands or all network checks, so any one will do. */
	round->limit = round->limit_max = concurrency(round->targets[0].spec);
	*out = round;
	return 0;
}

void probe_round_start(struct probe_round *r)
{
	r->undecided = r->count;
	r->unrunnable = 0;
	for (size_t i = 0; i < r->count; i++) {
		r->targets[i].name->has_verdict = false;
		enqueue(&r->targets[i]);
	}
}

int probe_round_result(const struct probe_round *r, struct err *err)
{
	if (r->has_failed)
		return err_copy(err, -ENOEXEC, &r->failure);
	return r->undecided == 0 ? 0 : -EINPROGRESS;
}

void probe_round_free(struct probe_round *r)
{
	if (r == NULL)
		return;
	probe_runner_free(r->runner);
	for (size_t i = 0; i < r->count; i++) {
		loop_timer_free(r->targets[i].recheck);
		probe_spec_release(r->targets[i].spec);
	}
	loop_timer_free(r->dispatch);
	mem_free(r->targets);
	mem_free(r);
}
