/*
 * paxosctl watch: prints each change as soon as it arrives, or runs a command for it.
 */
#include <errno.h>
#include <stddef.h>
#include <sys/mman.h>

#include "base/assert.h"
#include "base/err.h"
#include "base/limit.h"
#include "os/fd.h"
#include "os/log.h"
#include "process/shell.h"
#include "bin/paxosctl/keys/key_watch.h"
#include "bin/paxosctl/verbs/common.h"
#include "bin/paxosctl/verbs/keys/watch_command.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

struct watch_config {
	struct paxosctl_options common;
	int has_prefix, wants_prev, starts_now;
	uint64_t revision, count, idle_ms;
	const char *command; /* NULL: print a line */
};

static_assert(offsetof(struct watch_config, common) == 0, "shared options use its offsets");

static struct watch_config config = { .common = COMMON_DEFAULTS };

static const struct opt options[] = {
	OPT_FLAG("prefix", 'p', watch_config, has_prefix,
		 "watch all keys that start with KEY; '' selects every key"),
	OPT_FLAG("now", 0, watch_config, starts_now,
		 "report existing keys first, and resync after a compaction or restore",
		 .conflicts = "from-rev"),
	OPT_TEXT("exec", 0, watch_config, command, "COMMAND",
		 "run this shell command for each change, and retry it if it fails"),
	STORE_PASS_CREDENTIALS_OPTION,
	OPT_NUMBER("from-rev", 0, watch_config, revision, "REV", 1, INT64_MAX,
		   "start at this revision (default: the next change)"),
	OPT_FLAG("prev", 'P', watch_config, wants_prev, "also print the previous value"),
	OPT_NUMBER("count", 0, watch_config, count, "N", 1, INT64_MAX, "exit after N changes"),
	OPT_DURATION("idle", 0, watch_config, idle_ms, "TIME", 1, (uint64_t)1 << 40,
		     "exit with status 124 if nothing changes for this time"),
	COMMON_OPTIONS,
	{ .name = NULL },
};

/* The state of a watch. */
struct watch_context {
	const struct watch_config *config;
	struct out *out;
};

static void print(const struct watch_config *c, const struct kv_event *event, struct out *out)
{
	struct row row;

	common_row(&row, &c->common, out);
	row_number(&row, "revision", event->item.mod_revision);
	row_text(&row, "type", span_str(event->is_deletion ? "del" : "put"));
	row_bytes(&row, "key", event->item.key);
	row_bytes(&row, "value", event->item.value);
	if (c->wants_prev)
		row_bytes(&row, "previous", event->prev.value);
	row_close(&row);
}

/*
 * Run the command with the value, or with --json the event, as its input. The input is a memory
 * file rather than a pipe, so that a command that does not read it cannot block the watch.
 */
static enum exit_code run_command(const struct watch_config *c, const struct kv_event *event,
				  unsigned *status_out)
{
	int fd = memfd_create("change", MFD_CLOEXEC);
	int r = fd < 0 ? -errno : 0;
	enum exit_code code = EXIT_IO;
	struct out input;
	struct row row;
	struct err err;

	/* If fd is invalid, r keeps that error, which is reported below. */
	out_open(&input, fd);
	if (c->common.is_json) {
		print(c, event, &input);
	} else if (!event->is_deletion) {
		common_row(&row, &c->common, &input);
		row_value(&row, "value", event->item.value);
		row_close(&row);
	}
	if (r >= 0)
		r = out_finish(&input);
	if (r == 0) {
		code = watch_command_run(c->command, event, fd, status_out);
	} else {
		err_set_errno(&err, r);
		log_error_cause(&err, "--exec: cannot prepare the command's input");
	}
	fd_release(fd); /* only the command used it */
	return code;
}

static enum exit_code on_change(void *arg, const struct kv_event *event, unsigned *status_out)
{
	struct watch_context *w = arg;

	if (w->config->command != NULL)
		return run_command(w->config, event, status_out);
	print(w->config, event, w->out);
	return EXIT_YES;
}

/* Open the store, and pass each change to the key or prefix to on_change until the watch ends. */
static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct watch_config *c = given;
	struct buf key_bytes = BUF_INIT(LIMIT_RECORD_BYTES),
		   range_end = BUF_INIT(LIMIT_RECORD_BYTES);
	struct watch_context context = { .config = c, .out = out };
	struct key_watch watch = { .wanted = { .from_revision = c->revision,
					       .wants_prev = c->wants_prev != 0 },
				   .starts_now = c->starts_now,
				   .count = c->count,
				   .idle_ms = c->idle_ms,
				   .on_change = on_change,
				   .arg = &context,
				   .out = out,
				   .needs_reader = c->command == NULL };
	struct store *s = NULL;
	enum exit_code code = EXIT_USAGE;
	struct err err;

	if (shell_check(SHELL_POSIX, c->command, &err) < 0) {
		log_error_cause(&err, "--exec");
		return EXIT_USAGE;
	}
	if (common_read_key(&c->common, operands.items[0], c->has_prefix != 0, &key_bytes,
			    &watch.wanted.keys.key))
		code = common_open(&c->common, &s);
	if (code == EXIT_YES) {
		/*
		 * The command of --exec inherits the store's address, but by default not its
		 * password.
		 */
		store_options_export(&c->common.store);
		store_options_hide_credentials(&c->common.store);
		if (c->has_prefix)
			watch.wanted.keys = store_prefix(watch.wanted.keys.key, &range_end);
		code = key_watch_run(&watch, s);
	}
	store_free(s);
	buf_release(&key_bytes);
	buf_release(&range_end);
	return code;
}

const struct opt_verb watch_verb = {
	.name = "watch",
	.summary = "Print each change to a key, or run a command for it.",
	.operands = "KEY",
	.operands_min = 1,
	.operands_max = 1,
	.options = options,
	.config = &config,
	.run = run,
	.example = "paxosctl watch --now --count 1 --prefix web/\n",
};
