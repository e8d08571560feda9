/*
 * Tests that a watch ends if it has no room to keep a failed event for a retry.
 */
#include "bin/paxosctl/keys/key_watch.h"

#include "base/mem.h"
#include "client/backend.h"
#include "bin/paxosctl/keys/key_retries.h"

#include "unit/unit.h"

/* A store whose watch delivers the same event again and again. */
static struct store_watch fake_watch;
static struct kv_event fake_event;

static enum store_result fake_open(struct store *s, const struct store_watch_options *options,
				   struct store_watch **out, struct err *err)
{
	(void)options;
	(void)err;
	fake_watch.store = s;
	*out = &fake_watch;
	return STORE_DONE;
}

static enum store_result fake_next(struct store_watch *w, uint64_t timeout_ms,
				   struct store_events *out, struct err *err)
{
	(void)w;
	(void)timeout_ms;
	(void)err;
	*out = (struct store_events){ .items = &fake_event, .count = 1 };
	return STORE_DONE;
}

static void fake_free(struct store_watch *w)
{
	(void)w;
}

static enum exit_code fail_command(void *arg, const struct kv_event *event, unsigned *status_out)
{
	(void)arg;
	(void)event;
	*status_out = 3;
	return EXIT_YES;
}

static void test_key_watch__a_failed_event_is_not_dropped_silently(void **state)
{
	static const struct store_backend backend = { .watch_open = fake_open,
						      .watch_next = fake_next,
						      .watch_free = fake_free };
	struct store s = { .backend = &backend, .wake_fd = -1 };
	struct out out;
	const struct key_watch watch = { .count = 1, .on_change = fail_command, .out = &out };
	char *zeros = mem_zalloc(KEY_RETRIES_BYTES_MAX, 1);

	(void)state;
	out_open(&out, -1); /* nothing is written */
	fake_event.item.key = span_str("a");
	fake_event.item.value = span_of(zeros, KEY_RETRIES_BYTES_MAX);
	assert_int_equal(key_watch_run(&watch, &s), EXIT_RETRY);
	assert_int_equal(out_finish(&out), 0);
	mem_free(zeros);
}
