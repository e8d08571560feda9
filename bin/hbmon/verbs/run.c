/*
 * `hbmon run` runs a periodic job, and reports its start and end to the monitors, or to a ping
 * URL.
 *
 * The job's command never waits for a monitor. If no monitor acknowledges the end report, the
 * report is saved in a spool file. A detached process then keeps resending the report for a limited
 * time, and the next run of the job also sends it.
 */
#include <errno.h>
#include <limits.h>
#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "cli/opt_value.h"
#include "client/open/config_search.h"
#include "os/cancel.h"
#include "os/clock.h"
#include "os/log.h"
#include "process/child_run.h"
#include "process/relay/held_output.h"
#include "process/shell.h"
#include "bin/hbmon/keys/key_files.h"
#include "bin/hbmon/sender/job_outbox.h"
#include "bin/hbmon/sender/job_output.h"
#include "bin/hbmon/sender/job_retry.h"
#include "bin/hbmon/sender/ping_client.h"
#include "bin/hbmon/sender/signal_forward.h"
#include "bin/hbmon/verbs/verbs.h"

#include "base/banned.h"

struct run_config {
	const char *name, *to, *to_file, *key_file, *spool;
	uint64_t retry_ms;
	int is_insecure, sends_output;
};

static struct run_config config = { .retry_ms = 3600000 };

/*
 * The job must run even if its reports cannot be sent or kept, so an empty value is not a usage
 * error.
 */
static const char *accept_empty(const char *text)
{
	(void)text;
	return NULL;
}

static const struct opt options[] = {
	OPT_TEXT("name", 'n', run_config, name, "NAME",
		 "name of the job, instead of the operand (default: the name in the key file)"),
	OPT_TEXT("to", 0, run_config, to, "HOST[:PORT],...|URL",
		 "monitors (default: monitor in holdfast.conf), or a Healthchecks ping URL",
		 .conflicts = "to-file"),
	OPT_TEXT("to-file", 0, run_config, to_file, "FILE", "read the secret ping URL from FILE",
		 .hint = OPT_HINT_FILE, .validate = accept_empty, .conflicts = "to"),
	OPT_FLAG("send-output", 0, run_config, sends_output,
		 "send the end of the output to a ping URL too"),
	KEY_FILES_OPTION(run_config,
			 "this job's key, from hbmon key (default: /etc/holdfast/NAME.key)"),
	OPT_FLAG("insecure", 0, run_config, is_insecure,
		 "allow a non-loopback monitor without a key", .conflicts = "key-file"),
	OPT_TEXT("spool", 0, run_config, spool, "DIR",
		 "keep undelivered reports here (default: in the user's state directory)",
		 .hint = OPT_HINT_DIR, .validate = accept_empty),
	OPT_DURATION("retry-for", 0, run_config, retry_ms, "TIME", 0, (uint64_t)INT32_MAX * 1000,
		     "keep sending an undelivered report in the background (default: 1h)"),
	{ .name = NULL },
};

struct run_context {
	const struct run_config *config;
	struct local_sender sender;
	struct signal_forward signals;
	struct child_loop *commands;
	struct job_spool spool;
	struct job_outbox *outbox; /* NULL with a ping URL */
	struct ping_client *pings; /* NULL with monitors */
	uint64_t start_ms, start_us; /* on the monotonic clock, and as Unix time */
	uint64_t end_ms, end_us; /* likewise; 0 until the command has exited */
	struct job_output *output;
	enum exit_code code;
	bool has_end_report;
};

/* The output field of a start report is the name of the host. */
static void add_report(struct run_context *r, enum heartbeat_type type, struct span output)
{
	bool is_start = type == HEARTBEAT_JOB_BEGIN;
	struct heartbeat h = { .type = type,
			       .incarnation = r->sender.incarnation,
			       .sent_us = is_start ? r->start_us : r->end_us,
			       .status = (uint8_t)r->code,
			       .number = is_start ? 0 : r->end_ms - r->start_ms,
			       .output = output,
			       .name = r->sender.name };

	job_outbox_add(r->outbox, &h);
}

/*
 * Close the connections, save the undelivered reports in the spool file, and warn about them.
 * Return whether reports have been left in that file.
 */
static bool end_delivery(struct run_context *job)
{
	const bool has_undelivered = job_outbox_has_undelivered(job->outbox);
	/* A user without a home directory is not warned at every run. */
	const bool is_spool_needed = has_undelivered || job_outbox_last_spooled(job->outbox) != 0 ||
				     job->config->spool != NULL;
	char number[NUM_TEXT_BYTES];
	int error;

	job_outbox_close(job->outbox);
	error = job_outbox_save(job->outbox);
	job_outbox_warn(job->outbox, /* is_lost */ has_undelivered && error < 0);
	if (error < 0 && is_spool_needed)
		job_spool_warn(&job->spool, error);
	else if (has_undelivered && job->config->retry_ms == 0)
		log_warning("the report is kept in %s and will be sent by the next run",
			    job->spool.path);
	else if (has_undelivered)
		log_warning("the report is kept in %s and will be retried in the background for %s",
			    job->spool.path, num_duration_text(job->config->retry_ms, number));
	return has_undelivered && error == 0;
}

/*
 * Send the end report of the job, with the tail of its output, unless that has been done already.
 */
static void report_end(void *arg)
{
	struct run_context *r = arg;
	int error;

	if (r->end_us == 0)
		return; /* the command is still running */
	if (r->has_end_report)
		return;
	r->has_end_report = true;
	error = job_output_close(r->output); /* later output is forwarded, but not reported */
	/* A job whose output was lost has failed, and is reported as such. */
	if (error < 0) {
		struct err err;

		(void)err_set_errno(&err, error);
		log_error_cause(&err, "cannot write output");
		if (r->code == EXIT_YES)
			r->code = EXIT_IO;
	}
	if (r->pings != NULL) {
		ping_client_finish(r->pings, (uint8_t)r->code,
				   r->config->sends_output ? job_output_tail(r->output)
							   : span_str(""));
		if (signal_forward_last_received() != 0)
			ping_client_hurry(r->pings);
		return;
	}
	add_report(r, HEARTBEAT_JOB_END, job_output_tail(r->output));
	job_outbox_finish(r->outbox, /* is_persistent */ false);
}

static void on_command_end(void *arg, const struct child_result *result)
{
	struct run_context *r = arg;

	cancel_mark_handled(); /* the status accounts for the signals so far */
	r->signals.command = NULL;
	r->code = child_cut_short_code(result->code, signal_forward_last_received());
	r->end_ms = clock_now_ms();
	r->end_us = clock_wall_us();
	job_output_note_exit(r->output);
}

/* Start the command. Return EXIT_YES, or the exit status for a command that did not start. */
static enum exit_code start_command(struct run_context *r, char *const *argv)
{
	char log_pipe[OUTPUT_PIPE_VARIABLE_BYTES];
	struct child_variable variables[2] = {};
	struct child_config command = { .argv = argv, .variables = variables, .has_witness = true };
	struct child_callbacks calls = { .on_end = on_command_end, .arg = r };
	struct err err;
	int error;

	if (cancel_signal() != 0)
		return (enum exit_code)(128 + cancel_signal());
	error = job_output_open(r->output, command.streams);
	/* once would otherwise take the pipe for a reader of data. */
	if (error == 0 && output_is_log() &&
	    output_describe_pipe(command.streams[STDOUT_FILENO], /* is_step */ true, log_pipe)) {
		char *value = log_pipe;

		variables[0].name = strsep(&value, "=");
		variables[0].value = value;
	}
	if (error == 0)
		error = child_loop_start(r->commands, &command, &calls, &r->signals.command);
	if (error == 0)
		return EXIT_YES;
	(void)child_explain(argv[0], error, &err);
	log_error_cause(&err, "%s", shell_redact_program(argv[0]).text);
	/* Add the reason to the job's output, so that the end report carries it. */
	(void)err_wrap(&err, error, "cannot run %s", shell_redact_program(argv[0]).text);
	job_output_append(r->output, span_str(err.text));
	return exit_not_run(error);
}

/* Prepare the loop for the job, and start its command, with the result of start_command. */
static enum exit_code start_job(struct run_context *job, struct loop *loop, char *const *argv)
{
	job->signals.loop = loop;
	signal_forward_install(&job->signals);
	job->commands = child_loop_new(loop);
	job->output = job_output_new(loop, report_end, job);
	job->start_ms = clock_now_ms();
	job->start_us = clock_wall_us();
	return start_command(job, argv);
}

/* Run the loop until the job and its reports have ended. start_code is the result of start_job. */
static void await_job(struct run_context *job, enum exit_code start_code)
{
	if (start_code != EXIT_YES)
		on_command_end(job, &(struct child_result){ .code = start_code });
	(void)loop_run(job->signals.loop);
	report_end(job); /* a signal may have ended the wait for late output */
	job_output_free(job->output);
}

/*
 * Run the command, and report its start and end to the monitors. Reports that cannot be delivered
 * are spooled and retried in the background. The exit status is stored in job->code.
 */
static void run_job(struct run_context *job, const char *spool, char *const *argv)
{
	struct loop *loop = loop_new();
	enum exit_code start_code;
	char host[HOST_NAME_MAX + 1] = "";
	bool is_spooled, has_blocked_lookup;

	job_spool_init(&job->spool, spool, job->sender.name);
	job->sender.loop = loop;
	start_code = start_job(job, loop, argv);
	/* While the job runs, its output must be forwarded, so the spool's lock is not awaited. */
	job->outbox = job_outbox_new(&job->sender, &job->spool,
				     /* may_wait */ job->signals.command == NULL);
	(void)gethostname(host, sizeof(host) - 1); /* the name is optional */
	add_report(job, HEARTBEAT_JOB_BEGIN, span_str(host));
	await_job(job, start_code);
	is_spooled = end_delivery(job);
	/* A name lookup that is still running in a thread uses the loop and the reporters. */
	has_blocked_lookup = loop_has_background(loop);
	if (!has_blocked_lookup) {
		job_outbox_free(job->outbox);
		child_loop_free(job->commands);
		loop_free(loop);
	}
	if (is_spooled)
		job_retry_start(&job->sender, &job->spool, job->config->retry_ms);
	if (has_blocked_lookup) /* do not wait for it */
		_exit((int)cancel_exit(exit_as_command(job->code)));
	job_spool_release(&job->spool);
}

/* Run the command although no monitor can be told. The monitors will find the job missed. */
static enum exit_code run_unmonitored(char *const *argv)
{
	struct child_run command = { .command = { .argv = argv, .has_witness = true },
				     .is_wrapped = true };
	struct child_result result;
	struct err err;
	int error = child_run(&command, &result);

	if (error == 0)
		return child_cut_short_code(result.code, result.end_signal);
	(void)child_explain(argv[0], error, &err);
	log_error_cause(&err, "%s", shell_redact_program(argv[0]).text);
	return exit_not_run(error);
}

/* Return whether the command line is meant for a ping URL. An empty variable may stand for one. */
static bool wants_ping_url(const struct run_config *c, struct opt_operands operands)
{
	const bool has_name = operands.dashes_at == 1 || c->name != NULL || c->key_file != NULL;

	if (c->to == NULL)
		return c->to_file != NULL;
	return ping_client_is_url(c->to) || (c->to[0] == '\0' && !has_name);
}

/* Run the command, report it to the ping URL if that is usable, and return its exit status. */
static enum exit_code run_with_url(const struct run_config *c, char *const *argv)
{
	struct run_context job = { .config = c };
	char *stored_url = NULL;
	struct err err;
	int r = c->to_file == NULL ? 0 : ping_client_read_url(c->to_file, &stored_url, &err);
	const char *url = c->to_file == NULL ? c->to : stored_url;

	if (r == 0)
		r = ping_client_check_url(url, &err);
	if (r < 0) {
		log_warning_cause(&err, "the job is not monitored: %s",
				  c->to_file == NULL ? "--to" : "--to-file");
		job.code = run_unmonitored(argv);
	} else {
		struct loop *loop = loop_new();
		const enum exit_code start_code = start_job(&job, loop, argv);

		job.pings = ping_client_start(loop, url);
		await_job(&job, start_code);
		while (!ping_client_is_done(job.pings)) { /* a signal has stopped the loop */
			ping_client_hurry(job.pings);
			(void)loop_run(loop);
		}
		ping_client_free(job.pings);
		child_loop_free(job.commands);
		loop_free(loop);
	}
	mem_free(stored_url);
	return job.code;
}

static bool has_scheme(const char *text)
{
	return text != NULL && strstr(text, "://") != NULL;
}

/* Find the job's name and key. operand is the NAME before "--", or NULL. */
static int find_identity(struct run_context *r, const char *operand, struct buf *key,
			 struct err *err)
{
	const struct run_config *c = r->config;
	struct local_sender *s = &r->sender;
	bool needs_default_key = operand != NULL && c->key_file == NULL && !c->is_insecure;
	const char *name = operand != NULL ? operand : c->name;
	char *default_key;
	int error;

	if (has_scheme(c->key_file)) /* the messages below would print it */
		return err_set_hinted(err, -EINVAL, "a URL is not a key file",
				      "to report to a ping URL, write --to URL");
	default_key = needs_default_key ? key_files_locate_job(operand, &s->missing_key) : NULL;
	error = key_files_find_sender(needs_default_key ? default_key : c->key_file, name, key,
				      &s->hmac, &s->name, err);
	mem_free(default_key);
	if (error < 0)
		return error;
	if (span_find(s->name, '/') < s->name.len || s->name.data[0] == '.')
		return err_set(err, -EINVAL,
			       "a job name cannot contain a slash or start with a dot");
	s->is_insecure = c->is_insecure != 0;
	s->incarnation = clock_wall_ms() * 1000 + clock_now_us() % 1000;
	return 0;
}

/* Find the job's monitors. After an error, some of them may be usable. */
static int find_monitors(struct run_context *r, struct err *err)
{
	char *configured;
	int error;

	if (r->config->to != NULL)
		return target_parse_monitors(&r->sender, r->config->to, err);
	error = config_search_value(CONFIG_MONITOR, &configured, err);
	if (error < 0)
		return error;
	if (configured == NULL)
		return err_set_hinted(err, -ENOENT, "no monitor is configured",
				      "add a line such as 'monitor = mon1' to " STORE_HOST_CONFIG
				      ", or use --to");
	if (ping_client_is_url(configured)) /* all jobs would report to one check */
		error = err_set_hinted(err, -EINVAL, "a ping URL belongs to one job",
				       "give each job its own, with --to or --to-file");
	else
		error = target_parse_monitors(&r->sender, configured, err);
	mem_free(configured);
	return error < 0 ? err_wrap(err, error, "monitor in holdfast.conf") : 0;
}

static bool is_usage_valid(const struct run_config *c, struct opt_operands operands)
{
	bool has_name_operand = operands.dashes_at == 1;
	const char *name = has_name_operand ? operands.items[0] : c->name;

	if (operands.dashes_at > 1)
		log_error("missing -- before the command");
	else if (operands.dashes_at == operands.count)
		log_error("missing command after --");
	else if (has_name_operand && c->name != NULL)
		log_error("the job is named twice, by --name and before --");
	else if (name != NULL && strchr(name, '/') != NULL && !wants_ping_url(c, operands))
		log_error_hint("a job name cannot contain a slash",
			       "to report to a ping URL, write hbmon run --to URL -- COMMAND");
	else if (!has_name_operand && c->name == NULL && c->key_file == NULL &&
		 !wants_ping_url(c, operands))
		log_error_hint("the job needs a name", "write hbmon run NAME -- COMMAND");
	else
		return true;
	return false;
}

/*
 * Run the job. A problem with the key or the monitors is only a warning: the job runs regardless.
 */
static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	struct buf key = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	struct run_context *r;
	enum exit_code code;
	struct err err;
	const char *spool;
	char *const *argv;

	(void)out; /* job_output forwards the command's output */
	if (!is_usage_valid(given, operands))
		return EXIT_USAGE;
	argv = operands.items + operands.dashes_at;
	if (wants_ping_url(given, operands))
		return exit_as_command(run_with_url(given, argv));
	r = mem_zalloc(1, sizeof(*r));
	r->config = given;
	spool = r->config->spool;
	if (spool != NULL && opt_validate_not_empty(spool) != NULL) {
		log_warning("--spool is empty; using the default directory");
		spool = NULL;
	}
	if (find_identity(r, operands.dashes_at == 1 ? operands.items[0] : NULL, &key, &err) < 0 ||
	    find_monitors(r, &err) < 0)
		log_warning_hint(
			LOG_TEXT("%s%s",
				 r->sender.monitor_count == 0 ? "the job is not monitored: " : "",
				 err.text),
			"%s", err.hint);
	if (r->sender.monitor_count == 0)
		r->code = run_unmonitored(argv);
	else
		run_job(r, spool, argv);
	code = r->code;
	hmac_free(r->sender.hmac);
	buf_release(&key);
	mem_free(r);
	return exit_as_command(code);
}

const struct opt_verb run_verb = {
	.name = "run",
	.summary = "Run a periodic job and report it to monitors or to Healthchecks.",
	.operands = "[NAME] -- COMMAND [ARG...]",
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.command_at = 2,
	.needs_dashes = true,
	.options = options,
	.config = &config,
	.run = run,
	.example = "# For Healthchecks, write --to https://hc-ping.com/UUID, without a name.\n"
		   "hbmon run --to 127.0.0.1:7788 backup -- ./backup\n",
};
