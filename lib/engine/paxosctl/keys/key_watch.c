/*
 * Implements `paxosctl watch`: reports the changes to a range of keys.
 *
 * If the store is compacted or restored, the watch can miss changes. With --now, the watch
 * therefore remembers the revision of each key that it has reported. After such a gap, it reads the
 * keys again and reports those that differ.
 *
 * If the command of --exec fails for a key, it is retried later. The watch alternates between one
 * retry and a wait for new changes, so that failing keys do not block the other keys.
 */
#include "engine/paxosctl/keys/key_watch.h"

#include <inttypes.h>

#include "base/num.h"
#include "client/open/options.h"
#include "client/pages.h"
#include "collections/tree.h"
#include "core/kv/limit.h"
#include "engine/paxosctl/keys/key_retries.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	AGAIN_MS = 100,
	/* The minimum wait between retries. The watch connects and reads only while it waits. */
	WAIT_MIN_MS = 100
};

struct watch_context {
	const struct key_watch *config;
	struct store *store;
	struct store_watch_options wanted;
	struct tree known; /* with --now: maps each reported key to its revision */
	uint64_t left; /* changes left before exiting */
	struct key_retries retries;
};

/* Pass an event to the callback, and schedule a retry if its command fails. */
static enum exit_code deliver(struct watch_context *w, const struct kv_event *event)
{
	unsigned status = 0;
	enum exit_code code = w->config->on_change(w->config->arg, event, &status);
	char delay[NUM_TEXT_BYTES];
	uint64_t delay_ms;

	if (status == 0) {
		key_retries_remove(&w->retries, event->item.key);
		return code;
	}
	delay_ms = key_retries_add(&w->retries, event, status, clock_now_ms());
	if (delay_ms == 0) {
		log_error("--exec: cannot retry the command: the failed changes exceed %d MiB",
			  KEY_RETRIES_BYTES_MAX >> 20);
		return EXIT_RETRY;
	}
	log_error("--exec: revision %" PRIu64 " of %.*s: the command exited with status %u%s%s",
		  event->item.mod_revision, (int)event->item.key.len, event->item.key.data, status,
		  w->left > 0 ? "; retrying after " : "",
		  w->left > 0 ? num_duration_text(delay_ms, delay) : "");
	return code;
}

/* Retry one event, if any is due and --count has not been reached. */
static enum exit_code retry_one(struct watch_context *w)
{
	const struct kv_event *event = key_retries_due(&w->retries, clock_now_ms());

	return event == NULL || w->left == 0 ? EXIT_YES : deliver(w, event);
}

/* Return how long to wait for changes before the next retry, or UINT64_MAX if there is none. */
static uint64_t retry_wait_ms(const struct watch_context *w)
{
	const uint64_t due_ms = key_retries_next_ms(&w->retries), now_ms = clock_now_ms();

	return due_ms == UINT64_MAX ? UINT64_MAX : num_max(due_ms, now_ms + WAIT_MIN_MS) - now_ms;
}

/* Report one change, unless --count has been reached. */
static enum exit_code report_event(struct watch_context *w, const struct kv_event *event)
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
	key_retries_remove(&w->retries, event->item.key);
	return deliver(w, event);
}

/* Report a deletion for each previously reported key that is not in there. */
static enum exit_code report_missing(struct watch_context *w, const struct tree *there,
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
		buf_add(&key, tree_key(node)); /* report_event frees the node */
		event.item.key = buf_span(&key);
		code = report_event(w, &event);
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
				*code = report_event(w, &event);
		}
	}
	if (result == STORE_DONE && *code == EXIT_YES)
		*code = report_missing(w, &there, revision);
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
	const uint64_t idle_ms = w->config->idle_ms;
	uint64_t waited_ms = 0; /* since the last change */
	struct store_watch *watch = NULL;
	struct store_events events;
	enum store_result result = store_watch_open(w->store, &w->wanted, &watch, err);

	while (result == STORE_DONE && *code == EXIT_YES && w->left > 0) {
		const uint64_t idle_left_ms = idle_ms == 0 ? UINT64_MAX : idle_ms - waited_ms;
		const uint64_t wait_ms = num_min(idle_left_ms, retry_wait_ms(w));

		if (out_flush(w->config->out) < 0)
			*code = EXIT_IO; /* main reports the write error */
		else
			result = store_watch_next(watch, wait_ms, &events, err);
		if (*code != EXIT_YES || result != STORE_DONE)
			break;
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
 * Run the watch. With --now, resynchronize when a compaction or restore has removed the next
 * revision, and keep retrying if the store is unavailable by then.
 */
static enum exit_code watch(struct watch_context *w)
{
	bool starts_now = w->config->starts_now, has_begun = false;
	enum exit_code code = EXIT_YES;
	enum store_result result;
	struct err err;

	for (;;) {
		store_wake_on(w->store, -1);
		result = starts_now ? resynchronize(w, &code, &err) : STORE_DONE;
		has_begun = has_begun || result == STORE_DONE;
		if (w->config->needs_reader)
			store_wake_on(w->store, out_pipe(w->config->out));
		if (result == STORE_DONE && code == EXIT_YES && w->left > 0)
			result = follow_changes(w, &code, &err);
		if (result == STORE_DONE || !starts_now || !has_begun ||
		    (result != STORE_REFUSED && result != STORE_UNAVAILABLE))
			break;
		if (code == EXIT_YES)
			code = retry_one(w);
		clock_pause(AGAIN_MS);
	}
	if (result == STORE_REFUSED)
		log_error_hint(err.text, "use --now to resynchronize automatically");
	else if (result != STORE_DONE)
		code = store_report_answer(result, &err);
	return result == STORE_REFUSED ? EXIT_NO : code;
}

enum exit_code key_watch_run(const struct key_watch *key, struct store *s)
{
	struct watch_context w = { .config = key,
				   .store = s,
				   .wanted = key->wanted,
				   .known = TREE_INIT,
				   .left = key->count == 0 ? UINT64_MAX : key->count };
	enum exit_code code = watch(&w);

	if (code == EXIT_YES)
		code = (enum exit_code)key_retries_status(&w.retries);
	key_retries_release(&w.retries);
	tree_release(&w.known);
	return code;
}
