/*
 * The watch commands of a test case:
 *
 *	watch NAME [prev|prefix|from] [end=KEY] [rev=+N] KEY
 *	next NAME N	wait for N events, and print each with its revision
 *	quiet NAME	check that no event is pending
 *	close NAME
 */
#include <string.h>

#include "base/num.h"
#include "os/clock.h"
#include "stores/world.h"

enum {
	NEXT_MS = 60000,
	QUIET_MS = 50
};

static void open_watch(struct world *w, struct store_watch **out, struct span rest)
{
	struct store_watch_options options = { 0 };
	struct span word = { .data = "", .len = 0 };
	struct buf end = BUF_INIT(1 << 16);
	bool is_prefix = false;

	while (span_word(&rest, &word))
		if (span_equal(word, SPAN_LITERAL("prev")))
			options.wants_prev = true;
		else if (span_equal(word, SPAN_LITERAL("prefix")))
			is_prefix = true;
		else if (span_equal(word, SPAN_LITERAL("from")))
			options.keys.end = SPAN_LITERAL("\0");
		else if (span_starts(word, SPAN_LITERAL("end=")))
			options.keys.end = field_bytes(w, span_from(word, 4));
		else if (span_starts(word, SPAN_LITERAL("rev=")))
			options.from_revision = field_revision(w, span_from(word, 4));
		else
			break;
	options.keys.key = field_bytes(w, word);
	if (is_prefix)
		options.keys = store_prefix(options.keys.key, &end);
	say_result(w, store_watch_open(w->s, &options, out, &w->err));
	buf_release(&end);
}

static void say_event(struct world *w, const struct kv_event *event)
{
	buf_addf(&w->answer, "%s+%llu %s ", w->answer.size == 0 ? "" : "; ",
		 (unsigned long long)(event->item.mod_revision - w->base),
		 event->is_deletion ? "del" : "put");
	if (event->is_deletion)
		say_bytes(&w->answer, event->item.key);
	else
		say_item(w, &event->item, false);
	if (event->has_prev) {
		buf_add_str(&w->answer, " was ");
		say_bytes(&w->answer, event->prev.value);
	}
}

static void follow(struct world *w, struct store_watch *watch, uint64_t wanted, uint64_t timeout_ms)
{
	uint64_t end_ms = clock_now_ms() + timeout_ms, now_ms = end_ms - timeout_ms, count = 0;
	enum store_result result = STORE_DONE;
	struct store_events events;

	for (; result == STORE_DONE && count < wanted && now_ms < end_ms; now_ms = clock_now_ms()) {
		result = store_watch_next(watch, end_ms - now_ms, &events, &w->err);
		for (size_t i = 0; result == STORE_DONE && i < events.count; i++, count++)
			say_event(w, &events.items[i]);
	}
	w->err.text[0] = '\0'; /* the text contains an absolute revision */
	if (result != STORE_DONE)
		say_result(w, result);
	else if (count == 0)
		buf_add_str(&w->answer, "nothing");
}

void watch_command(struct world *w, struct span verb, struct span rest)
{
	struct span name = { .data = "", .len = 0 };
	struct store_watch **watch;
	uint64_t wanted = 1;

	kv_reply_reset(&w->reply);
	if (!span_word(&rest, &name) || name.data[0] < 'A' || name.data[0] >= 'A' + NAMES)
		fail("not a name from A to H: %.*s", (int)name.len, name.data);
	watch = &w->watches[name.data[0] - 'A'];
	if (span_equal(verb, SPAN_LITERAL("watch"))) {
		open_watch(w, watch, rest);
	} else if (*watch == NULL) {
		fail("there is no watch %.*s", (int)name.len, name.data);
	} else if (span_equal(verb, SPAN_LITERAL("close"))) {
		store_watch_free(*watch);
		*watch = NULL;
		buf_add_str(&w->answer, "done");
	} else if (span_equal(verb, SPAN_LITERAL("quiet"))) {
		follow(w, *watch, 1, QUIET_MS);
	} else {
		if (num_parse(span_trim(rest), 1, UINT32_MAX, &wanted) < 0)
			fail("not a number: %.*s", (int)rest.len, rest.data);
		follow(w, *watch, wanted, NEXT_MS);
	}
}
