/*
 * Implements `paxosctl watch`: reports the changes to a range of keys.
 *
 * If the store is compacted or restored, the watch can miss changes. With --now, the watch
 * therefore remembers a fingerprint of each key that it has reported. After such a gap, it reads
 * the keys again and reports those that differ.
 *
 * If the command of --exec fails for a key, it is retried later. The watch alternates between one
 * retry and a wait for new changes, so that failing keys do not block the other keys.
 */
#include "bin/paxosctl/keys/key_watch.h"

#include <inttypes.h>

#include "base/num.h"
#include "client/open/options.h"
#include "client/pages.h"
#include "codec/hash/xxh.h"
#include "collections/tree.h"
#include "core/kv/request/limit.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/paxosctl/keys/key_retries.h"

#include "base/banned.h"

enum {
	RESYNCHRONIZE_PAUSE_MS = 100,
	/* The minimum wait between retries. The watch connects and reads only while it waits. */
	WAIT_MIN_MS = 100
};

struct watch_context {
	const struct key_watch *config;
	struct store *store;
	struct store_watch_options wanted;
	struct tree reported; /* with --now: maps each reported key to its fingerprint */
	uint64_t changes_left; /* until --count is reached */
	struct key_retries retries;
};

/* Pass an event to the callback, and schedule a retry if its command fails. */
static enum exit_code deliver(struct watch_context *w, const struct kv_event *event)
{
	unsigned command_status = 0;
	enum exit_code code = w->config->on_change(w->config->arg, event, &command_status);
	char delay[NUM_TEXT_BYTES];
	uint64_t delay_ms;

	if (command_status == 0) {
		key_retries_remove(&w->retries, event->item.key);
		return code;
	}
	delay_ms = key_retries_add(&w->retries, event, command_status, clock_now_ms());
	if (delay_ms == 0) { /* there is no room for the event */
		log_error("--exec: cannot retry the command: the failed changes exceed %d MiB",
			  KEY_RETRIES_BYTES_MAX >> 20);
		return EXIT_RETRY;
	}
	/* After the last change that --count allows, the watch ends, and there is no retry. */
	log_error("--exec: revision %" PRIu64 " of %.*s: the command exited with status %u%s%s",
		  event->item.mod_revision, (int)event->item.key.len, event->item.key.data,
		  command_status, w->changes_left > 0 ? "; retrying after " : "",
		  w->changes_left > 0 ? num_duration_text(delay_ms, delay) : "");
	return code;
}

/* Retry one event, if any is due and --count has not been reached. */
static enum exit_code retry_one(struct watch_context *w)
{
	const struct kv_event *event = key_retries_due(&w->retries, clock_now_ms());

	return event == NULL || w->changes_left == 0 ? EXIT_YES : deliver(w, event);
}

/* Return how long to wait for changes before the next retry, or UINT64_MAX if there is none. */
static uint64_t retry_wait_ms(const struct watch_context *w)
{
	const uint64_t due_ms = key_retries_next_ms(&w->retries), now_ms = clock_now_ms();

	return due_ms == UINT64_MAX ? UINT64_MAX : num_max(due_ms, now_ms + WAIT_MIN_MS) - now_ms;
}

/* Hash a key's revision and value. A restored or new store can reuse the revision. */
static uintptr_t fingerprint_of(const struct kv_item *item)
{
	return (uintptr_t)xxh3(item->value, item->mod_revision);
}

/*
 * Report one change, unless --count has been reached. With --now, also remember the key's
 * fingerprint, or forget a deleted key, so that a resynchronization can tell what has changed.
 */
static enum exit_code report_event(struct watch_context *w, const struct kv_event *event)
{
	struct tree_node *node;

	if (w->changes_left == 0)
		return EXIT_YES;
	w->changes_left--;
	if (w->config->starts_now && event->is_deletion) {
		node = tree_find(&w->reported, event->item.key);
		if (node != NULL)
			tree_remove(&w->reported, node);
	} else if (w->config->starts_now) {
		node = tree_add(&w->reported, event->item.key);
		node->value = (void *)fingerprint_of(&event->item);
	}
	key_retries_remove(&w->retries, event->item.key); /* this change supersedes a failed one */
	return deliver(w, event);
}

/* Report a deletion at this revision for each previously reported key that is not in `existing`. */
static enum exit_code report_missing(struct watch_context *w, const struct tree *existing,
				     uint64_t revision)
{
	struct tree_node *node = tree_first(&w->reported), *next;
	struct kv_event event = { .is_deletion = true, .item.mod_revision = revision };
	struct buf key = BUF_INIT(LIMIT_KV_KEY_BYTES);
	enum exit_code code = EXIT_YES;

	for (; node != NULL && code == EXIT_YES; node = next) {
		next = tree_next(node);
		if (tree_find(existing, tree_key(node)) != NULL)
			continue;
		buf_reset(&key);
		buf_add(&key, tree_key(node)); /* report_event frees the node */
		event.item.key = buf_span(&key);
		code = report_event(w, &event);
	}
	buf_release(&key);
	return code;
}

/* Return whether this version of a key has been reported. node is the key's entry, or NULL. */
static bool is_reported_at(const struct tree_node *node, const struct kv_item *item)
{
	return node != NULL && (uintptr_t)node->value == fingerprint_of(item);
}

/*
 * Read the current keys and report how they differ from what has been reported: all keys at first,
 * and later the changes that the watch missed. Then position the watch after that revision. Return
 * the store's result. A failure to report a change is stored in *code.
 */
static enum store_result resynchronize(struct watch_context *w, enum exit_code *code,
				       struct err *err)
{
	struct pages pages = pages_of((struct kv_range){ .keys = w->wanted.keys });
	enum store_result result = STORE_DONE;
	struct tree existing = TREE_INIT;
	uint64_t revision = 0;
	struct kv_reply reply;

	kv_reply_init(&reply);
	while (result == STORE_DONE && *code == EXIT_YES && !pages.is_over && w->changes_left > 0) {
		result = pages_next(&pages, w->store, &reply, err);
		if (revision == 0) /* all pages are read at the revision of the first */
			revision = reply.revision;
		for (size_t i = 0; result == STORE_DONE && i < reply.item_count; i++) {
			struct kv_event event = { .item = reply.items[i] };
			const struct tree_node *node = tree_find(&w->reported, event.item.key);

			(void)tree_add(&existing, event.item.key);
			if (*code == EXIT_YES && !is_reported_at(node, &event.item))
				*code = report_event(w, &event);
		}
	}
	if (result == STORE_DONE && *code == EXIT_YES)
		*code = report_missing(w, &existing, revision);
	w->wanted.from_revision = revision + 1;
	tree_release(&existing);
	kv_reply_release(&reply);
	pages_release(&pages);
	return result;
}

/*
 * Report changes, and retry failed commands in between, until --count is reached or something
 * fails. Return the store's result. Other reasons to end, such as the --idle timeout, are stored in
 * *code.
 */
static enum store_result follow_changes(struct watch_context *w, enum exit_code *code,
					struct err *err)
{
	const uint64_t idle_ms = w->config->idle_ms;
	uint64_t waited_ms = 0; /* since the last change */
	struct store_watch *watch = NULL;
	struct store_events events;
	enum store_result result = store_watch_open(w->store, &w->wanted, &watch, err);

	while (result == STORE_DONE && *code == EXIT_YES && w->changes_left > 0) {
		const uint64_t idle_left_ms = idle_ms == 0 ? UINT64_MAX : idle_ms - waited_ms;
		const uint64_t wait_ms = num_min(idle_left_ms, retry_wait_ms(w));

		if (out_flush(w->config->out) < 0)
			*code = EXIT_IO; /* main reports the write error */
		else
			result = store_watch_next(watch, wait_ms, &events, err);
		if (*code != EXIT_YES || result != STORE_DONE)
			break;
		/*
		 * If no change has arrived, and no retry had shortened the wait, then either --idle
		 * has expired or the reader of the output has gone, which interrupts the wait.
		 */
		if (events.count == 0 && wait_ms == idle_left_ms)
			*code = out_has_no_reader(w->config->out) ? EXIT_IO : EXIT_DEADLINE;
		waited_ms = events.count == 0 ? waited_ms + wait_ms : 0;
		for (size_t i = 0; *code == EXIT_YES && i < events.count; i++)
			*code = report_event(w, &events.items[i]);
		if (*code == EXIT_YES)
			*code = retry_one(w);
	}
	store_watch_free(watch);
	return result;
}

/*
 * Run the watch until it ends, and return its exit status. STORE_REFUSED means that a compaction or
 * restore has removed the next revision. With --now, the watch then resynchronizes, and keeps
 * trying if the store is unavailable.
 */
static enum exit_code watch(struct watch_context *w)
{
	bool starts_now = w->config->starts_now; /* --now */
	bool has_read_keys = false;
	enum exit_code code = EXIT_YES;
	enum store_result result;
	struct err err;

	for (;;) {
		/*
		 * store_wake_on sets the descriptor that interrupts the store's requests. A closed
		 * output pipe should interrupt the wait for changes, but not the reading of keys,
		 * so set none (-1) until those have been read.
		 */
		store_wake_on(w->store, -1);
		result = starts_now ? resynchronize(w, &code, &err) : STORE_DONE;
		/* A partial read counts, because slow commands can outlast its revision. */
		has_read_keys = has_read_keys || result == STORE_DONE || w->reported.count > 0;
		if (w->config->needs_reader)
			store_wake_on(w->store, out_pipe(w->config->out));
		if (result == STORE_DONE && code == EXIT_YES && w->changes_left > 0)
			result = follow_changes(w, &code, &err);
		if (result == STORE_DONE)
			break; /* the watch has ended, for the reason in code */
		if (!starts_now || !has_read_keys)
			break; /* only --now resumes, and only if a read has succeeded */
		if (result != STORE_REFUSED && result != STORE_UNAVAILABLE)
			break; /* resynchronizing would not help */
		if (code == EXIT_YES)
			code = retry_one(w);
		clock_pause(RESYNCHRONIZE_PAUSE_MS);
	}
	if (result == STORE_REFUSED)
		log_error_hint(err.text, "use --now to resynchronize automatically");
	else if (result != STORE_DONE)
		code = store_report_answer(result, &err);
	return result == STORE_REFUSED ? EXIT_NO : code;
}

enum exit_code key_watch_run(const struct key_watch *config, struct store *s)
{
	struct watch_context w = { .config = config,
				   .store = s,
				   .wanted = config->wanted,
				   .reported = TREE_INIT,
				   .changes_left =
					   config->count == 0 ? UINT64_MAX : config->count };
	enum exit_code code = watch(&w);

	/* If a command still awaits its retry, exit with its status. */
	if (code == EXIT_YES)
		code = (enum exit_code)key_retries_status(&w.retries);
	key_retries_release(&w.retries);
	tree_release(&w.reported);
	return code;
}
