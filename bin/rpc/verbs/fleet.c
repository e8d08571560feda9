/*
 * rpc fleet: run one command on every host of a list.
 */
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stddef.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "base/text.h"
#include "cli/standard_input.h"
#include "cli/stdin_wait.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/rpc/fleet/fleet_summary.h"
#include "bin/rpc/fleet/hosts_file.h"
#include "bin/rpc/verbs/targets.h"
#include "bin/rpc/verbs/verbs.h"

#include "base/banned.h"

#define IGNORED_INPUT_HINT "use --input - to send it to every host, or --no-input to ignore it"

enum {
	JOBS_DEFAULT = 32,
	FILE_BYTES_DEFAULT = 64 << 20,
	INPUT_BYTES_MAX = 1 << 30,
	INPUT_WAIT_MS = 1000, /* for the first bytes from the writer of a pipe */
	RESERVED_FDS = 48 /* for the event loop, name lookups and the retry file */
};

struct fleet_config {
	struct target_options target;
	const char *input, *directory, *retry_file, *key;
	uint64_t jobs, batch, failures_max, host_timeout_ms, retries, file_bytes_max;
	int is_grouped, is_json, has_no_input;
};

static struct fleet_config config = { .retries = 2 };

static const struct opt options[] = {
	OPT_NUMBER("jobs", 0, fleet_config, jobs, "N", 1, HOSTS_FILE_HOSTS_MAX,
		   "maximum number of concurrent hosts (default: 32, or the whole batch)"),
	OPT_NUMBER("batch", 0, fleet_config, batch, "N", 1, HOSTS_FILE_HOSTS_MAX,
		   "wait for each batch of N hosts to finish before starting the next"),
	OPT_NUMBER("max-failures", 0, fleet_config, failures_max, "N", 1, HOSTS_FILE_HOSTS_MAX,
		   "start no more hosts once N have ended without success; a hung host does "
		   "not count yet, so add --batch for a strict limit (default: 1 with --batch, "
		   "otherwise no limit)"),
	OPT_SECONDS("host-timeout", 0, fleet_config, host_timeout_ms, "TIME", 1, (uint64_t)1 << 40,
		    "deadline for each host, counted from its start"),
	OPT_TEXT("input", 0, fleet_config, input, "FILE",
		 "give every command FILE, or - for standard input (default: no input)",
		 .hint = OPT_HINT_FILE),
	OPT_FLAG("no-input", 0, fleet_config, has_no_input,
		 "ignore standard input, even if it has data", .conflicts = "input"),
	OPT_FLAG("group-output", 'b', fleet_config, is_grouped,
		 "print each distinct result once, with the hosts that had it",
		 .conflicts = "json"),
	OPT_TEXT("output-dir", 0, fleet_config, directory, "DIR",
		 "write the output and status of each host to files in DIR", .hint = OPT_HINT_DIR,
		 .conflicts = "json"),
	OPT_SIZE("max-file-size", 0, fleet_config, file_bytes_max, "SIZE", 1, (uint64_t)1 << 50,
		 "maximum size of each output file in --output-dir (default: 64M)"),
	OPT_JSON(fleet_config),
	OPT_TEXT("retry-file", 0, fleet_config, retry_file, "FILE",
		 "write the hosts that have not succeeded to FILE, as a hosts file",
		 .hint = OPT_HINT_FILE),
	OPT_TEXT("id", 'i', fleet_config, key, "KEY",
		 "idempotency key: run once per host, so that a run can be resumed",
		 .validate = targets_key_validate),
	OPT_NUMBER("retries", 'r', fleet_config, retries, "N", 0, 1000,
		   "maximum number of retries, made only when safe (default: 2)"),
	TARGET_OPTIONS(fleet_config, target),
	{ .name = NULL },
};

struct fleet_context {
	const struct fleet_config *config;
	const char *hosts_path;
	struct targets targets;
	struct map names; /* host name -> its line in the hosts file */
	struct map marks; /* host name -> enum hosts_file_mark */
	struct buf input;
	struct fleet_run_config run;
};

/*
 * Return whether standard input has or will have data that the user may expect the commands to get.
 * A pipe from ssh or a CI runner stays open and empty, so wait at most wait_ms for it.
 */
static bool has_ignored_input(const struct fleet_config *c, const char *hosts_path, int wait_ms)
{
	int waiting = 0;

	if (c->input != NULL || c->has_no_input)
		return false; /* the user has chosen what to do about input */
	if (standard_input_is_at(hosts_path) || isatty(STDIN_FILENO))
		return false;
	if (poll(&(struct pollfd){ .fd = STDIN_FILENO, .events = POLLIN }, 1, wait_ms) == 0)
		return standard_input_has_producer();
	return ioctl(STDIN_FILENO, FIONREAD, &waiting) == 0 && waiting != 0;
}

static enum exit_code check_usage(const struct fleet_config *c, const char *hosts_path)
{
	if (c->input != NULL && standard_input_is_at(c->input) &&
	    standard_input_is_at(hosts_path)) {
		log_error("the hosts and --input cannot both come from standard input");
		return EXIT_USAGE;
	}
	if (has_ignored_input(c, hosts_path, INPUT_WAIT_MS)) {
		log_error_hint("standard input has data or a writer, but the commands would get "
			       "empty input",
			       IGNORED_INPUT_HINT);
		return EXIT_USAGE;
	}
	return EXIT_YES;
}

static enum exit_code read_file(const char *path, struct buf *text)
{
	struct err err;
	int r = strcmp(path, "-") == 0 ? stdin_wait_read(text, &err) : file_read(path, text, &err);

	if (r == 0)
		return EXIT_YES;
	log_error_cause(&err, "cannot read %s", path);
	return exit_from_errno(r);
}

static enum exit_code read_hosts(struct fleet_context *f)
{
	struct buf text = BUF_INIT(HOSTS_FILE_BYTES_MAX);
	enum exit_code code = read_file(f->hosts_path, &text);
	struct err err;

	if (code == EXIT_YES && text_decode(&text, &err) < 0) {
		log_error_cause(&err, "%s", f->hosts_path);
		code = EXIT_MALFORMED;
	}
	if (code == EXIT_YES &&
	    hosts_file_parse(&f->names, &f->marks, buf_span(&text), f->hosts_path, &err) < 0) {
		log_failure(&err);
		code = EXIT_MALFORMED;
	}
	buf_release(&text);
	return code;
}

/* Find the settings of every host first, so that a bad line cannot end the run halfway. */
static enum exit_code find_hosts(struct fleet_context *f)
{
	f->run.count = f->names.count;
	f->run.hosts = mem_zalloc(f->run.count, sizeof(f->run.hosts[0]));
	for (size_t i = 0; i < f->run.count; i++) {
		const struct map_entry *line = &f->names.entries[i];
		struct fleet_host *h = &f->run.hosts[i];
		const uint64_t *mark = map_find(&f->marks, line->key);
		enum exit_code code;
		struct err err;

		h->name = line->key.data;
		h->state = FLEET_UNKNOWN; /* for the retry file, in case this process is killed */
		/*
		 * The list may be the retry file of an earlier run, which marks the hosts where the
		 * outcome is unknown. Do not call such a host if its line is commented out, or if
		 * the user has given no key that prevents a second run.
		 */
		h->is_held = mark != NULL &&
			     (*mark == HOSTS_FILE_UNKNOWN_DISABLED || !f->run.is_resumable);
		if (h->is_held) {
			(void)err_set(
				&h->reason, 0,
				"not called, because an earlier run may have run the command");
			continue;
		}
		code = targets_find(&f->targets, line->key, &h->client, &err);
		if (code != EXIT_YES) {
			log_error_cause(&err, "%s:%" PRIu64, f->hosts_path, line->value);
			/* An invalid name is an error in the file, and not on the command line. */
			return code == EXIT_USAGE ? EXIT_MALFORMED : code;
		}
		h->timeout_ms = f->config->host_timeout_ms;
		if (h->timeout_ms == 0)
			h->timeout_ms = targets_timeout_ms(&f->targets, line->key);
	}
	return EXIT_YES;
}

/* Return the number of concurrent hosts, reduced to what the limit on descriptors allows. */
static uint64_t choose_jobs(const struct fleet_config *c, size_t host_count)
{
	uint64_t jobs = c->batch > 0 ? c->batch : JOBS_DEFAULT;
	uint64_t fds_per_host = c->directory == NULL ? 1 : 3; /* a socket, and two output files */
	uint64_t possible = 1;
	struct rlimit files;

	if (c->jobs > 0)
		jobs = c->jobs;
	fd_raise_limit();
	if (getrlimit(RLIMIT_NOFILE, &files) < 0)
		return jobs;
	if (files.rlim_cur >= RESERVED_FDS + fds_per_host)
		possible = (files.rlim_cur - RESERVED_FDS) / fds_per_host;
	if (jobs <= possible || host_count <= possible)
		return jobs;
	log_warning("the limit on open files allows only %" PRIu64 " host%s at a time", possible,
		    num_plural(possible));
	return possible;
}

static enum fleet_output_form choose_form(const struct fleet_config *c)
{
	if (c->directory != NULL && !c->is_grouped)
		return FLEET_OUTPUT_NONE;
	if (c->is_json)
		return FLEET_OUTPUT_JSON;
	return c->is_grouped ? FLEET_OUTPUT_GROUPS : FLEET_OUTPUT_LINES;
}

static enum exit_code write_retry_file(const struct fleet_context *f)
{
	struct err err;
	int r;

	if (f->config->retry_file == NULL)
		return EXIT_YES;
	r = fleet_summary_write_retry_file(&f->run, f->config->retry_file, &err);
	if (r == 0)
		return EXIT_YES;
	log_failure(&err);
	return exit_not_written(r);
}

/* Return the exit status for the hosts' results. Missing or mixed output is not a success. */
static enum exit_code status_of_hosts(const struct fleet_context *f)
{
	enum exit_code code = fleet_summary_status(&f->run);

	if (code != EXIT_YES)
		return code;
	for (size_t i = 0; i < f->run.count; i++)
		if (f->run.hosts[i].is_truncated)
			return EXIT_IO;
	return EXIT_YES;
}

/* Run the command on all hosts, report the results, and return the exit status. */
static enum exit_code run_hosts(struct fleet_context *f, struct out *out)
{
	const uint64_t file_bytes = f->config->file_bytes_max;
	const struct fleet_output_config output = { .form = choose_form(f->config),
						    .directory = f->config->directory,
						    .file_bytes_max = file_bytes > 0
									      ? file_bytes
									      : FILE_BYTES_DEFAULT,
						    .may_truncate_files = file_bytes > 0,
						    .hosts = f->run.hosts,
						    .count = f->run.count,
						    .out = out };
	struct fleet_run_result result;
	bool is_retry_file_ok, is_output_complete;
	enum exit_code code;
	struct err err;
	int r = fleet_output_open(&f->run.output, &output, &err);

	if (r < 0) {
		log_failure(&err);
		return exit_not_written(r);
	}
	/*
	 * Write a first retry file in case this process is killed. This is the last preparation,
	 * because it may replace the hosts file.
	 */
	code = write_retry_file(f);
	if (code != EXIT_YES) {
		(void)fleet_output_close(f->run.output); /* it has no output yet */
		return code;
	}
	/* A reader that exits must not terminate the commands that are running. */
	(void)sigaction(SIGPIPE, &(struct sigaction){ .sa_handler = SIG_IGN }, NULL);
	result = fleet_run(&f->run);
	is_retry_file_ok = write_retry_file(f) == EXIT_YES; /* also if none was asked for */
	is_output_complete = fleet_output_close(f->run.output);
	fleet_summary_print(&f->run, result.stop,
			    is_retry_file_ok && f->config->retry_file != NULL);
	for (const struct fleet_host *h = f->run.hosts; h < f->run.hosts + f->run.count; h++)
		if (h->unknown_job[0] != '\0')
			targets_report_unknown(&f->targets, h->name, h->unknown_job);
	code = status_of_hosts(f);
	if (has_ignored_input(f->config, f->hosts_path, 0)) {
		log_error_hint("standard input arrived late, and the commands got empty input",
			       IGNORED_INPUT_HINT);
		code = code == EXIT_YES ? EXIT_IO : code;
	}
	/* An unknown outcome or a partial success takes precedence over the signal's status. */
	if (result.signal_number != 0 && (code == EXIT_UNKNOWN || code == EXIT_MIXED))
		return code;
	if (result.signal_number != 0)
		return (enum exit_code)(128 + result.signal_number);
	if (result.binding_code != EXIT_YES)
		return result.binding_code;
	return is_retry_file_ok && is_output_complete ? code : exit_worse(code, EXIT_IO);
}

/* Fill in f->run from the options, and from the operands HOSTS_FILE METHOD [ARG...]. */
static void configure_run(struct fleet_context *f, struct opt_operands operands, const char *key)
{
	const struct fleet_config *c = f->config;

	/*
	 * A later run can resume this one only if the user chose the key. With --id auto, `key` was
	 * generated, and so differs from c->key.
	 */
	f->run = (struct fleet_run_config){
		.loop = f->targets.loop,
		.method = operands.items[1],
		.arguments = (const char *const *)operands.items + 2,
		.argument_count = (uint32_t)operands.count - 2,
		.input = buf_span(&f->input),
		.key = key,
		.is_resumable = c->key != NULL && strcmp(c->key, key) == 0,
		.jobs = choose_jobs(c, f->names.count),
		.batch = c->batch,
		.failures_max = c->failures_max == 0 && c->batch > 0 ? 1 : c->failures_max,
		.retries = c->retries,
		.due_ms = f->targets.due_ms,
		.shows_progress = isatty(STDERR_FILENO) != 0
	};
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	struct fleet_context f = { .config = given,
				   .hosts_path = operands.items[0],
				   .input = BUF_INIT(INPUT_BYTES_MAX) };
	enum exit_code code = check_usage(f.config, f.hosts_path);
	char key[TARGETS_KEY_BYTES];

	map_init(&f.names, 0); /* no seed: the names are trusted */
	map_init(&f.marks, 0);
	if (code == EXIT_YES)
		code = read_hosts(&f);
	if (code == EXIT_YES && f.config->input != NULL)
		code = read_file(f.config->input, &f.input);
	if (code == EXIT_YES) {
		code = targets_open(&f.targets, &f.config->target);
		configure_run(&f, operands, targets_choose_key(f.config->key, key));
		if (code == EXIT_YES)
			code = find_hosts(&f);
		if (code == EXIT_YES)
			code = run_hosts(&f, out);
		targets_close(&f.targets, code, out);
	}
	mem_free(f.run.hosts);
	buf_release(&f.input);
	map_release(&f.marks);
	map_release(&f.names);
	return code;
}

static const struct opt_group option_groups[] = {
	{ .title = "Rollout", .first = "jobs" },
	{ .title = "Input and output", .first = "input" },
	{ .title = "Retries", .first = "retry-file" },
	{ .title = "Connection", .first = "timeout" },
	{ .title = NULL },
};

const struct opt_verb fleet_verb = {
	.name = "fleet",
	.summary = "Run one command on every host of a list.",
	.page = "rpc-fleet",
	.operands = "HOSTS_FILE METHOD [ARG...]",
	.hint = OPT_HINT_FILE,
	.operands_min = 2,
	.operands_max = SIZE_MAX,
	.command_at = 2,
	.warns_of_late_options = true,
	.options = options,
	.groups = option_groups,
	.config = &config,
	.run = run,
	.example = "rpc fleet --no-input --batch 10 hosts.txt count\n",
};
