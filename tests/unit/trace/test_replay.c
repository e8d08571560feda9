/*
 * Tests for recording and replaying traces of a consensus core. A replay reproduces the run and
 * detects both divergence and corruption.
 */
#include "trace/replay.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "base/abort_hook.h"
#include "base/assert.h"
#include "base/exit.h"
#include "core/cluster/blob.h"
#include "core/consensus/paxos/paxos.h"
#include "core/consensus/raft/raft.h"
#include "core/consensus/zab/zab.h"
#include "net/loop.h"
#include "os/fd.h"
#include "os/file.h"
#include "trace/trace.h"

#include "unit/unit.h"

enum {
	WINDOW = 256,
	PROPOSALS = 20,
	DEADLY = 17, /* the proposal that aborts the process */
	ROOM = 1 << 20
};

/* Fault injection for the Raft core: report a wrong commit index, or fail an assertion. */
static bool is_broken, is_deadly;

static void step_broken(void *self, const struct core_event *event, struct core_out *out)
{
	assert(!is_deadly || event->type != CORE_PROPOSE || event->cookie != DEADLY);
	raft_ops.step(self, event, out);
	for (uint32_t i = 0; is_broken && i < out->count; i++)
		out->effects[i].index += out->effects[i].type == CORE_COMMIT;
}

static struct core_ops breakable;

/* This overrides the library's table. */
const struct core_ops *const core_protocols[] = { &paxos_ops, &breakable, &zab_ops, NULL };

struct host {
	const struct core_ops *ops;
	void *core;
	struct core_out out;
	struct trace *trace;
	uint64_t now_ms, seq, commit;
};

/* Process one event. Writes become durable and committed entries are applied immediately. */
static void step(struct host *h, struct core_event event)
{
	uint64_t seq = h->seq, commit = h->commit;

	do {
		event.now_ms = h->now_ms;
		trace_event(h->trace, &event);
		h->ops->step(h->core, &event, &h->out);
		trace_effects(h->trace, &h->out, h->ops->deadline(h->core));
		for (uint32_t i = 0; i < h->out.count; i++) {
			if (h->out.effects[i].type == CORE_PERSIST)
				h->seq = h->out.effects[i].seq;
			if (h->out.effects[i].type == CORE_COMMIT)
				h->commit = h->out.effects[i].index;
		}
		event = (struct core_event){ .type = CORE_TIMEOUT };
	} while (h->out.more);
	if (h->commit > commit)
		step(h, (struct core_event){ .type = CORE_APPLIED, .index = h->commit });
	if (h->seq > seq)
		step(h, (struct core_event){ .type = CORE_PERSISTED, .seq = h->seq });
}

static void propose_all(struct host *h)
{
	const struct core_blob *blobs[PROPOSALS];

	step(h, (struct core_event){ .type = CORE_START });
	while (h->commit == 0) {
		h->now_ms = h->ops->deadline(h->core);
		step(h, (struct core_event){ .type = CORE_TIMEOUT });
	}
	for (uint64_t i = 0; i < PROPOSALS; i++) {
		blobs[i] = blob_new(span_of("payload", 7), span_of(&i, sizeof(i)));
		h->now_ms++;
		step(h, (struct core_event){ .type = CORE_PROPOSE,
					     .cookie = i + 1,
					     .kind = CORE_DATA,
					     .blob = blobs[i] });
	}
	for (uint64_t i = 0; i < PROPOSALS; i++)
		blob_unref(blobs[i]);
}

/* Record a trace of a single member. Return its path, which the caller frees with free(). */
static char *record(const struct unit_dir *dir, const struct core_ops *ops, uint64_t bytes_max)
{
	struct trace_boot boot = {
		.members = { .count = 1, .all = { { .id = 1, .role = CORE_VOTER, .name = "a" } } },
		.config = { .cluster = 7,
			    .self = 1,
			    .election_ms = 100,
			    .heartbeat_ms = 20,
			    .window = WINDOW,
			    .pending_max = 16,
			    .inflight_max = 8,
			    .batch_bytes = 4096 }
	};
	char *path = unit_path(dir, "trace"), *written;
	struct loop *loop = loop_new();
	struct host h = { .ops = ops, .now_ms = 1 };

	boot.config.members = cluster_members_core(&boot.members);
	(void)snprintf(boot.protocol, sizeof(boot.protocol), "%s", ops->name);
	h.core = calloc(1, ops->size(&boot.config));
	assert_non_null(h.core);
	assert_int_equal(trace_open(&h.trace, loop, path, bytes_max, NULL), 0);
	written = strdup(trace_path(h.trace));
	abort_hook_set(trace_save, h.trace);
	trace_boot(h.trace, &boot);
	ops->init(h.core, &boot.config);
	propose_all(&h);
	abort_hook_set(NULL, NULL);
	trace_close(h.trace);
	loop_free(loop);
	free(h.core);
	free(path);
	return written;
}

/*
 * Replay a trace. Return the number of events, -EBADMSG if it is corrupt or -EILSEQ on divergence.
 */
static int play(const char *path)
{
	const struct core_event *event;
	struct replay *r = NULL;
	int found = replay_open(&r, path, NULL), count = 0;

	if (found < 0)
		return found;
	while ((found = replay_next(r, &event, NULL)) > 0) {
		if (replay_step(r) == REPLAY_DIFFERS) {
			found = -EILSEQ;
			break;
		}
		count++;
	}
	replay_close(r);
	return found < 0 ? found : count;
}

static void open_table(void)
{
	breakable = raft_ops;
	breakable.step = step_broken;
	is_broken = is_deadly = false;
}

static void test_replay__a_recorded_run_replays_identically(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();

	(void)state;
	open_table();
	for (size_t i = 0; core_protocols[i] != NULL; i++) {
		char *path = record(&dir, core_protocols[i], ROOM);

		assert_true(play(path) > PROPOSALS);
		free(path);
	}
	assert_int_equal(unit_dir_entries(&dir, false), 3); /* one file per protocol */
	unit_dir_remove(&dir);
}

static void test_replay__a_changed_core_diverges(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	char *path;

	(void)state;
	open_table();
	path = record(&dir, &breakable, ROOM);
	is_broken = true;
	assert_int_equal(play(path), -EILSEQ);
	free(path);
	unit_dir_remove(&dir);
}

static void record_in(void *dir)
{
	free(record(dir, &breakable, ROOM));
}

static void play_in(void *path)
{
	(void)play(path); /* does not return */
}

static void test_replay__a_crash_is_reproduced(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	char *path = unit_path(&dir, "trace");
	struct unit_child child;

	(void)state;
	open_table();
	is_deadly = true;
	unit_fork(&child, record_in, &dir);
	assert_int_equal(unit_exit_code(&child), EXIT_INTERNAL);
	unit_fork(&child, play_in, path);
	assert_int_equal(unit_exit_code(&child), EXIT_INTERNAL);
	assert_non_null(strstr(child.said, "is_deadly"));
	/* With the fault fixed, the replay reaches the fatal event without failing. */
	is_deadly = false;
	assert_true(play(path) > DEADLY);
	free(path);
	unit_dir_remove(&dir);
}

static void test_replay__corrupt_bytes_are_detected(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	struct buf b = BUF_INIT(ROOM);
	char *path;

	(void)state;
	open_table();
	path = record(&dir, &breakable, ROOM);
	assert_int_equal(file_read(path, &b, NULL), 0);
	for (size_t i = 0; i < b.size; i += i < 64 ? 1 : 61) {
		int fd = fd_open(path, O_WRONLY, 0);
		char byte = (char)(b.data[i] ^ 4);

		assert_int_equal(fd_write_at(fd, span_of(&byte, 1), i), 0);
		assert_int_equal(play(path), -EBADMSG);
		assert_int_equal(fd_write_at(fd, span_of(b.data + i, 1), i), 0);
		assert_int_equal(fd_close(fd), 0);
	}
	assert_true(play(path) > 0);
	/* A killed member can leave its last write incomplete. */
	assert_int_equal(truncate(path, (off_t)b.size - 1), 0);
	assert_true(play(path) < 1);
	buf_release(&b);
	free(path);
	unit_dir_remove(&dir);
}

static void test_replay__traces_of_all_boots_share_one_size_limit(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	struct loop *loop = loop_new();
	char *path, *first;
	struct trace *t;
	struct stat st;

	(void)state;
	open_table();
	first = record(&dir, &breakable, 1000);
	assert_int_equal(stat(first, &st), 0);
	assert_in_range(st.st_size, 500, 1000);
	assert_true(play(first) > 0);
	path = unit_path(&dir, "trace");
	assert_int_equal(trace_open(&t, loop, path, (uint64_t)st.st_size, NULL), -ENOSPC);
	assert_int_equal(unit_dir_entries(&dir, true), 1);
	loop_free(loop);
	free(first);
	free(path);
	unit_dir_remove(&dir);
}
