/*
 * paxosctl watch: prints each change as soon as it arrives, or runs a command for it.
 */
#include <errno.h>
#include <stddef.h>
#include <sys/mman.h>

#include "base/err.h"
#include "base/limit.h"
#include "client/pages.h"
#include "collections/tree.h"
#include "core/kv/limit.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/paxosctl/common.h"
#include "bin/paxosctl/verbs.h"
#include "watch_command.h"

#include "base/banned.h"

enum {
	AGAIN_MS = 100
};

struct watch_config {
	struct paxosctl_options common;
	int has_prefix, wants_prev, starts_now;
	uint64_t revision, count, idle_ms;
	const char *command; /* NULL: print a line */
};

static struct watch_config config = { .common = COMMON_DEFAULTS };

/* clang-format off */
static const struct opt options[] = {
	{ .name = "prefix", .letter = 'p', .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct watch_config, has_prefix),
	  .help = "watch all keys that start with KEY; '' selects every key" },
	{ .name = "now", .kind = OPT_FLAG, .value = 1,
	  .conflicts = "from-rev",
	  .offset = offsetof(struct watch_config, starts_now),
	  .help = "report existing keys first, and resync after a compaction or restore" },
	{ .name = "exec", .kind = OPT_TEXT, .argument = "COMMAND",
	  .offset = offsetof(struct watch_config, command),
	  .help = "run this shell command for each change, one at a time" },
	STORE_PASS_CREDENTIALS_OPTION,
	{ .name = "from-rev", .kind = OPT_NUMBER, .argument = "REV", .min = 1,
	  .max = INT64_MAX, .offset = offsetof(struct watch_config, revision),
	  .help = "start at this revision (default: the next change)" },
	{ .name = "prev", .letter = 'P', .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct watch_config, wants_prev),
	  .help = "also print the previous value" },
	{ .name = "count", .kind = OPT_NUMBER, .argument = "N", .min = 1,
	  .max = INT64_MAX, .offset = offsetof(struct watch_config, count),
	  .help = "exit after N changes" },
	{ .name = "idle", .kind = OPT_DURATION, .argument = "TIME", .min = 1,
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct watch_config, idle_ms),
	  .help = "exit with status 124 if nothing changes for this time" },
	COMMON_OPTIONS,
	{ .name = NULL },
};
/* clang-format on */

/* The state of a watch. */
struct watch_context {
	const struct watch_config *config;
	struct store *store;
	struct store_watch_options wanted;
	struct out *out;
	struct tree known; /* with --now: maps each reported key to its revision */
	uint64_t left; /* changes left before exiting */
	unsigned status; /* exit status of the last command */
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
static enum exit_code run_command(struct watch_context *w, const struct kv_event *event)
{
	const struct watch_config *c = w->config;
	int fd = memfd_create("change", MFD_CLOEXEC), r = fd < 0 ? -errno : 0;
	enum exit_code code = EXIT_IO;
	struct out input;
	struct row row;
	struct err err;

	out_open(&input, fd);
	if (c->common.is_json) {
		print(c, event, &input);
	} else if (!event->is_deletion) {
		common_row(&row, &c->common, &input);
		row_value(&row, "value", event->item.value);
		row_close(&row);
	}
	r = r < 0 ? r : out_finish(&input);
	if (r == 0) {
		code = watch_command_run(c->command, event, fd, &w->status);
	} else {
		err_set_errno(&err, r);
		log_error_cause(&err, "--exec: cannot prepare the command's input");
	}
	(void)fd_close(fd); /* only the command used it */
	return code;
}

/* Report one change, unless --count has been reached. */
static enum exit_code print_event(struct watch_context *w, const struct kv_event *event)
{
	struct tree_node *node;

	if (w->left == 0)
		return EXIT_YES;
	w->left--;
	if (w->config->starts_now && event->is_deletion) {
		node = tree_find(&w->known, event->item.key);
		if (node != NULL)
			tree_remove(&w->known, node);
	} else if (w->config->starts_now) {
		node = tree_add(&w->known, event->item.key);
		node->value = (void *)(uintptr_t)event->item.mod_revision;
	}
	if (w->config->command != NULL)
		return run_command(w, event);
	print(w->config, event, w->out);
	return EXIT_YES;
}

/* Report a deletion for each previously reported key that is not in there. */
static enum exit_code print_missing(struct watch_context *w, const struct tree *there,
				    uint64_t revision)
{
	struct tree_node *node = tree_first(&w->known), *next;
	struct kv_event event = { .is_deletion = true, .item.mod_revision = revision };
	struct buf key = BUF_INIT(LIMIT_KV_KEY_BYTES);
	enum exit_code code = EXIT_YES;

	for (; node != NULL && code == EXIT_YES; node = next) {
		next = tree_next(node);
		if (tree_find(there, tree_key(node)) != NULL)
			continue;
		buf_reset(&key);
		buf_add(&key, tree_key(node)); /* print_event frees the node */
		event.item.key = buf_span(&key);
		code = print_event(w, &event);
	}
	buf_release(&key);
	return code;
}

/*
 * Read the current keys and report how they differ from what has been reported: all keys at first,
 * and later the changes that the watch missed. Then position the watch after that revision.
 */
static enum store_result resynchronize(struct watch_context *w, enum exit_code *code,
				       struct err *err)
{
	struct pages pages = pages_of((struct kv_range){ .keys = w->wanted.keys });
	enum store_result result = STORE_DONE;
	struct tree there = TREE_INIT;
	uint64_t revision = 0;
	struct kv_reply reply;

	kv_reply_init(&reply);
	while (result == STORE_DONE && *code == EXIT_YES && !pages.is_over) {
		result = pages_next(&pages, w->store, &reply, err);
		revision = revision == 0 ? reply.revision : revision;
		for (size_t i = 0; result == STORE_DONE && i < reply.item_count; i++) {
			struct kv_event event = { .item = reply.items[i] };
			const struct tree_node *known = tree_find(&w->known, event.item.key);

			(void)tree_add(&there, event.item.key);
			if (*code == EXIT_YES &&
			    (known == NULL || (uintptr_t)known->value != event.item.mod_revision))
				*code = print_event(w, &event);
		}
	}
	if (result == STORE_DONE && *code == EXIT_YES)
		*code = print_missing(w, &there, revision);
	w->wanted.from_revision = revision + 1;
	tree_release(&there);
	kv_reply_release(&reply);
	pages_release(&pages);
	return result;
}

/* Report changes until --count is reached or the watch fails. */
static enum store_result follow_changes(struct watch_context *w, enum exit_code *code,
					struct err *err)
{
	uint64_t idle_ms = w->config->idle_ms == 0 ? UINT64_MAX : w->config->idle_ms;
	struct store_watch *watch = NULL;
	struct store_events events;
	enum store_result result = store_watch_open(w->store, &w->wanted, &watch, err);

	while (result == STORE_DONE && *code == EXIT_YES && w->left > 0) {
		if (out_flush(w->out) < 0)
			*code = EXIT_IO; /* main reports the write error */
		else
			result = store_watch_next(watch, idle_ms, &events, err);
		if (*code == EXIT_YES && result == STORE_DONE && events.count == 0)
			*code = out_has_no_reader(w->out) ? EXIT_IO : EXIT_DEADLINE;
		for (size_t i = 0; *code == EXIT_YES && result == STORE_DONE && i < events.count;
		     i++)
			*code = print_event(w, &events.items[i]);
	}
	store_watch_free(watch);
	return result;
}

/*
 * Run the watch. With --now, resynchronize when a compaction or restore has removed the next
 * revision, and keep retrying if the store is unavailable by then.
 */
static enum exit_code watch(struct watch_context *w)
{
	bool starts_now = w->config->starts_now != 0, has_begun = false;
	enum exit_code code = EXIT_YES;
	enum store_result result;
	struct err err;

	for (;;) {
		store_wake_on(w->store, -1);
		result = starts_now ? resynchronize(w, &code, &err) : STORE_DONE;
		has_begun = has_begun || result == STORE_DONE;
		if (w->config->command == NULL)
			store_wake_on(w->store, out_pipe(w->out));
		if (result == STORE_DONE && code == EXIT_YES && w->left > 0)
			result = follow_changes(w, &code, &err);
		if (result == STORE_DONE || !starts_now || !has_begun ||
		    (result != STORE_REFUSED && result != STORE_UNAVAILABLE))
			break;
		clock_pause(AGAIN_MS);
	}
	if (result == STORE_REFUSED)
		log_error_hint(err.text, "use --now to resynchronize automatically");
	else if (result != STORE_DONE)
		code = store_report_answer(result, &err);
	else if (code == EXIT_YES)
		code = (enum exit_code)w->status;
	return result == STORE_REFUSED ? EXIT_NO : code;
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct watch_config *c = given;
	struct buf bytes = BUF_INIT(LIMIT_RECORD_BYTES), end = BUF_INIT(LIMIT_RECORD_BYTES);
	struct watch_context w = { .config = c,
				   .wanted = { .from_revision = c->revision,
					       .wants_prev = c->wants_prev != 0 },
				   .out = out,
				   .known = TREE_INIT,
				   .left = c->count == 0 ? UINT64_MAX : c->count };
	enum exit_code code = EXIT_USAGE;

	if (common_read_key(&c->common, operands.items[0], c->has_prefix != 0, &bytes,
			    &w.wanted.keys.key))
		code = common_open(&c->common, &w.store);
	if (code == EXIT_YES) {
		store_options_export(&c->common.store);
		store_options_hide_credentials(&c->common.store);
		if (c->has_prefix)
			w.wanted.keys = store_prefix(w.wanted.keys.key, &end);
		code = watch(&w);
	}
	store_free(w.store);
	tree_release(&w.known);
	buf_release(&bytes);
	buf_release(&end);
	return code;
}

const struct opt_verb watch_verb = {
	.name = "watch",
	.summary = "Print each change to a key, or run a command for it.",
	.page = "paxosctl-keys",
	.operands = "KEY",
	.operands_min = 1,
	.operands_max = 1,
	.options = options,
	.config = &config,
	.run = run,
};
