/*
 * hbmon run: runs a periodic job and reports its start and end to a monitor, which detects missed
 * runs.
 *
 * The job never waits for the monitor. Unacknowledged reports are saved in a spool file and sent by
 * the next run.
 */
#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "client/open/options.h"
#include "monitor/key_files.h"
#include "monitor/sender/job_report.h"
#include "monitor/sender/signal_forward.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "os/safe_path.h"
#include "os/terminal.h"
#include "storage/shared_file.h"
#include "verbs.h"

#include "base/banned.h"

enum {
	NOTICE_MS = 5000, /* time allowed for delivery after the job has ended */
	SPOOL_BYTES = 1 << 20 /* maximum size of the spool file */
};

struct run_config {
	const char *name, *to, *key_file, *spool;
	uint64_t every_ms, grace_ms;
	int is_insecure;
};

static struct run_config config = { .grace_ms = 3600000 };

/* clang-format off */
static const struct opt options[] = {
	{ .name = "name", .letter = 'n', .kind = OPT_TEXT, .argument = "NAME",
	  .offset = offsetof(struct run_config, name),
	  .help = "name of the job (default: the name in the key file)" },
	{ .name = "to", .kind = OPT_TEXT, .argument = "HOST:PORT",
	  .offset = offsetof(struct run_config, to), .help = "address of the monitor" },
	{ .name = "every", .kind = OPT_DURATION, .argument = "TIME", .min = 1000,
	  .max = (uint64_t)INT32_MAX * 1000, .offset = offsetof(struct run_config, every_ms),
	  .help = "expected time between the starts of two runs" },
	{ .name = "max-late", .kind = OPT_DURATION, .argument = "TIME",
	  .max = (uint64_t)INT32_MAX * 1000, .offset = offsetof(struct run_config, grace_ms),
	  .help = "grace period before a late run counts as missed (default: 1h)" },
	KEY_FILES_OPTION(struct run_config, "this job's key, from hbmon key"),
	{ .name = "insecure", .kind = OPT_FLAG, .value = 1, .conflicts = "key-file",
	  .offset = offsetof(struct run_config, is_insecure),
	  .help = "allow a non-loopback monitor without a key" },
	{ .name = "spool", .kind = OPT_TEXT, .argument = "DIR", .hint = OPT_HINT_DIR,
	  .offset = offsetof(struct run_config, spool),
	  .help = "keep undelivered reports here (default: in the user's state directory)" },
	{ .name = NULL },
};
/* clang-format on */

struct run_context {
	const struct run_config *config;
	struct local_sender sender;
	struct signal_forward signals;
	struct child_loop *commands;
	struct job_reporter *job_reporter;
	struct loop_timer *timer;
	uint64_t start_ms;
	char output[HEARTBEAT_OUTPUT_BYTES]; /* the tail of the job's output */
	size_t output_size;
	enum exit_code code;
	int output_error; /* first error in forwarding the output, or 0 */
	bool has_ended, is_last; /* the command has exited; its end report has been queued */
	char *path; /* path of the spool file, or NULL */
	int spool; /* the locked spool file, or -1 */
};

/* Return the tail of the output, without a leading partial UTF-8 character. */
static struct span last_output(const struct run_context *r)
{
	struct span output = span_of(r->output, r->output_size);

	while (r->output_size == sizeof(r->output) && output.len > 0 &&
	       ((uint8_t)output.data[0] & 0xc0) == 0x80)
		output = span_from(output, 1);
	return output;
}

static void add_report(struct run_context *r, enum heartbeat_type type)
{
	struct heartbeat h = { .type = type,
			       .incarnation = r->sender.incarnation,
			       .sent_us = clock_wall_ms() * 1000,
			       .status = (uint8_t)r->code,
			       .every_s = (uint32_t)(r->config->every_ms / 1000),
			       .grace_s = (uint32_t)(r->config->grace_ms / 1000),
			       .ran_s = (uint32_t)((clock_now_ms() - r->start_ms) / 1000),
			       .output = last_output(r),
			       .name = r->sender.name };
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	size_t size = heartbeat_sign(&h, NULL, frame);

	buf_add(job_reporter_reports(r->job_reporter), span_of(frame, size));
}

/* --- The spool file. */

static void warn_spool(const struct run_context *r, int error)
{
	struct err err;

	(void)err_set_errno(&err, error);
	log_warning("--spool: %s: %s", r->path, err.text);
}

/* The default directory is not in /var/tmp, where another user could take its name first. */
static int open_spool(struct run_context *r)
{
	char *own = r->config->spool == NULL ? store_options_own_path("hbmon-spool") : NULL;
	int error = 0;

	r->path = path_join(span_str(own == NULL ? r->config->spool : own), r->sender.name);
	if (own != NULL)
		error = shared_file_make_parents(r->path, NULL);
	mem_free(own);
	return error < 0 ? error : safe_path_open_locked(r->path, O_RDWR | O_CREAT, 0600);
}

/* Lock the spool file and queue its reports, so that they are sent before new ones. */
static void load_spool(struct run_context *r)
{
	struct buf kept = BUF_INIT(SPOOL_BYTES);
	char *room = buf_room(&kept, SPOOL_BYTES);
	size_t lost;
	int64_t n;

	r->spool = open_spool(r);
	n = r->spool < 0 ? r->spool : fd_read_full(r->spool, room, SPOOL_BYTES);
	/* A user without a home directory is warned only when a report is lost: see save_spool. */
	if (n < 0 && r->has_ended && (r->spool >= 0 || r->config->spool != NULL))
		warn_spool(r, (int)n);
	if (n < 0) { /* saving would overwrite the reports that could not be read */
		(void)fd_close(r->spool);
		r->spool = -1;
	}
	buf_commit(&kept, n < 0 ? 0 : (size_t)n);
	lost = job_reporter_load(r->job_reporter, buf_span(&kept));
	if (n == SPOOL_BYTES)
		lost += (size_t)(lseek(r->spool, 0, SEEK_END) - SPOOL_BYTES);
	if (lost > 0)
		log_warning("--spool: %s: ignoring %zu bytes of malformed, foreign or excess "
			    "reports",
			    r->path, lost);
	buf_release(&kept);
}

/* Close the spool file, which releases its lock for overlapping runs. */
static void close_spool(struct run_context *r)
{
	(void)fd_close(r->spool); /* all writes have been synced */
	r->spool = -1;
	mem_free(r->path);
	r->path = NULL;
}

static void save_spool(struct run_context *r)
{
	struct span left = buf_span(job_reporter_reports(r->job_reporter));
	int error = 0;

	if (left.len > 0)
		log_warning("%s: %s%s", r->config->to,
			    job_reporter_reason(r->job_reporter)[0] == '\0'
				    ? "no response"
				    : job_reporter_reason(r->job_reporter),
			    r->spool < 0 ? "; the report is lost" : "");
	if (r->spool < 0 && left.len > 0 && r->config->spool == NULL)
		warn_spool(r, r->spool);
	if (r->spool < 0)
		return;
	if (left.len > 0)
		error = fd_write_at(r->spool, left, 0);
	if (error == 0 && ftruncate(r->spool, (off_t)left.len) < 0)
		error = -errno;
	if (error == 0 && left.len > 0)
		error = fd_sync(r->spool);
	if (error < 0)
		warn_spool(r, error);
	else if (left.len > 0)
		log_warning("the report is kept in %s and will be sent by the next run", r->path);
}

/* --- The job. */

static void on_idle(void *arg)
{
	struct run_context *r = arg;

	if (r->is_last) {
		loop_stop(r->sender.loop);
		return;
	}
	if (!r->has_ended)
		return;
	r->is_last = true;
	buf_reset(job_reporter_reports(r->job_reporter)); /* the end report implies the start */
	load_spool(r);
	add_report(r, HEARTBEAT_JOB_END);
	job_reporter_begin(r->job_reporter);
}

static void on_timeout(void *arg)
{
	struct run_context *r = arg;

	if (!r->is_last) {
		r->is_last = true;
		buf_reset(job_reporter_reports(r->job_reporter));
		load_spool(r);
		add_report(r, HEARTBEAT_JOB_END);
	}
	loop_stop(r->sender.loop);
}

static bool on_output(void *arg, int stream, struct span piece)
{
	struct run_context *r = arg;
	size_t size = piece.len < sizeof(r->output) ? piece.len : sizeof(r->output);
	size_t kept = sizeof(r->output) - size;

	int error = terminal_forward(stream, piece);

	if (r->output_error == 0)
		r->output_error = error;
	kept = r->output_size < kept ? r->output_size : kept;
	memmove(r->output, r->output + r->output_size - kept, kept);
	memcpy(r->output + kept, span_from(piece, piece.len - size).data, size);
	r->output_size = kept + size;
	return true;
}

static void on_command_end(void *arg, const struct child_result *result)
{
	struct run_context *r = arg;

	r->signals.command = NULL;
	r->code = (enum exit_code)result->code;
	/* A job whose output was lost has failed, and is reported as such. */
	if (r->output_error != 0) {
		struct err err;

		(void)err_set_errno(&err, r->output_error);
		log_error("cannot write output: %s", err.text);
		if (r->code == EXIT_YES)
			r->code = EXIT_IO;
	}
	r->has_ended = true;
	loop_timer_set(r->timer, loop_now_ms(r->sender.loop) + NOTICE_MS);
	if (job_reporter_is_idle(r->job_reporter))
		on_idle(r);
}

/* Start the command. Its output is captured, and forwarded by on_output. */
static void start_command(struct run_context *r, char *const *argv)
{
	struct child_config command = { .argv = argv,
					.streams = { CHILD_INHERIT, CHILD_PIPE, CHILD_PIPE } };
	struct child_callbacks calls = { .on_output = on_output,
					 .on_end = on_command_end,
					 .arg = r };
	struct child_result none = { .code = 0 };
	struct err err;
	int error = child_loop_start(r->commands, &command, &calls, &r->signals.command);

	if (error == 0)
		return;
	(void)err_set_errno(&err, error);
	log_error("%s: %s", argv[0], err.text);
	none.code = exit_not_run(error);
	on_command_end(r, &none);
}

static void run_job(struct run_context *r, char *const *argv)
{
	struct loop *loop = r->sender.loop;

	r->signals.loop = loop;
	signal_forward_install(&r->signals);
	r->commands = child_loop_new(loop);
	r->timer = loop_timer_new(loop, on_timeout, r);
	r->job_reporter = job_reporter_new(&r->sender, span_str(r->config->to), on_idle, r);
	r->start_ms = clock_now_ms();
	start_command(r, argv);
	if (!r->has_ended) {
		load_spool(r); /* the end of the previous run must arrive first */
		close_spool(r);
		add_report(r, HEARTBEAT_JOB_BEGIN);
		job_reporter_begin(r->job_reporter);
	}
	(void)loop_run(loop);
	save_spool(r);
	if (loop_has_background(loop))
		_exit((int)r->code); /* do not wait for a blocked name lookup */
	job_reporter_free(r->job_reporter);
	loop_timer_free(r->timer);
	child_loop_free(r->commands);
	close_spool(r);
}

static enum exit_code check(const struct run_config *c, struct run_context *r, struct buf *text)
{
	enum exit_code code;

	if (c->to == NULL || !address_is_valid(span_str(c->to)) || c->every_ms == 0) {
		log_error("%s",
			  c->every_ms == 0
				  ? "--every is required; hint: specify how often the job runs, as "
				    "in --every 24h"
				  : "--to HOST:PORT is required; "
				    "hint: specify the monitor, "
				    "as in --to monitor:7788");
		return EXIT_USAGE;
	}
	code = key_files_find_sender(c->key_file, c->name, text, &r->sender.hmac, &r->sender.name);
	if (code != EXIT_YES)
		return code;
	if (c->name == NULL && c->key_file == NULL) {
		log_error("--name or --key-file is required to identify the job");
		return EXIT_USAGE;
	}
	if (span_find(r->sender.name, '/') == r->sender.name.len && r->sender.name.data[0] != '.')
		return EXIT_YES;
	log_error("--name: a job name cannot contain a slash or start with a dot");
	return EXIT_USAGE;
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	struct run_context *r = mem_zalloc(1, sizeof(*r));
	struct buf text = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	char **argv = mem_zalloc(operands.count + 1, sizeof(argv[0]));
	enum exit_code code = check(given, r, &text);

	(void)out; /* on_output forwards the command's output */
	memcpy(argv, operands.items, operands.count * sizeof(argv[0]));
	r->config = given;
	r->spool = -1;
	r->sender.is_insecure = r->config->is_insecure != 0;
	r->sender.incarnation = clock_wall_ms() * 1000 + clock_now_us() % 1000;
	if (code == EXIT_YES) {
		r->sender.loop = loop_new();
		run_job(r, argv);
		loop_free(r->sender.loop);
		code = r->code;
	}
	hmac_free(r->sender.hmac);
	buf_release(&text);
	mem_free(argv);
	mem_free(r);
	return exit_as_command(code);
}

const struct opt_verb run_verb = {
	.name = "run",
	.summary = "Run a periodic job and report it to a monitor, which detects missed runs.",
	.operands = "-- COMMAND [ARG...]",
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.command_at = 1,
	.options = options,
	.config = &config,
	.run = run,
};
