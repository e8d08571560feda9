/*
 * Implements the remote-file:COMMAND participant, with which a transaction changes files on another
 * host.
 *
 * COMMAND is run as a hook, and must reach `tpc-coord file-hook` on that host, for example through
 * ssh. To prepare, it receives a bundle that has the list of changes and the contents of the new
 * files (core/txn/file_bundle.h). Reading those files blocks, so a worker thread builds the bundle.
 */
#include <errno.h>
#include <stdatomic.h>
#include <string.h>

#include "base/mem.h"
#include "collections/list.h"
#include "core/txn/file_bundle.h"
#include "os/clock.h"
#include "bin/tpc-coord/participant/file/file_sources.h"
#include "bin/tpc-coord/participant/hook/hook.h"

#include "base/banned.h"

enum {
	/*
	 * The coordinator enforces the deadline with a rollback. In case none comes, both hosts
	 * stop by themselves this much later.
	 */
	OVERDUE_MS = 1000
};

struct remote_file {
	struct loop *loop;
	void *hook;
	struct upload *uploads;
};

/* A prepare, from the start of reading its sources until its answer. */
struct upload {
	struct remote_file *owner;
	struct upload *next, **prev_next;
	const struct participant_call *call;
	const struct participant_call *pending_rollback; /* it waits for the thread to stop */
	struct participant_call forwarded; /* the call with the bundle as its work */
	bool is_forwarded;
	atomic_bool is_stopped;
	struct buf bundle;
	int error;
	struct err err;
};

static uint64_t time_left_ms(const struct upload *u)
{
	uint64_t now_ms = clock_now_ms(), end_ms = u->call->deadline_ms;

	end_ms = end_ms > UINT64_MAX - OVERDUE_MS ? UINT64_MAX : end_ms + OVERDUE_MS;
	return end_ms > now_ms ? end_ms - now_ms : 0;
}

struct collector {
	struct upload *upload;
	struct buf *all;
};

static int collect_block(void *arg, struct span block)
{
	const struct collector *c = arg;

	if (atomic_load(&c->upload->is_stopped) || time_left_ms(c->upload) == 0)
		return -ECANCELED;
	buf_add(c->all, block);
	return buf_error(c->all);
}

/* Append the source of a put to `all`, and record its size and mode in the change. */
static int read_source(struct upload *u, struct file_change *c, struct buf *all)
{
	struct collector collector = { u, all };
	struct file_source source = { .path = c->source,
				      .on_block = collect_block,
				      .arg = &collector };
	size_t start = all->size;
	int r = file_sources_read(u->call->sources, &source, &u->err);

	c->source_mode = source.st.st_mode;
	c->contents.len = all->size - start;
	return r;
}

/* Read the source of each put, and encode the changes with those contents into u->bundle. */
static int write_bundle(struct upload *u, struct file_bundle *bundle)
{
	struct buf all_contents = BUF_INIT(FILE_BUNDLE_BYTES);
	struct file_change *items = bundle->changes.items;
	size_t offset = 0;
	int r = 0;

	for (size_t i = 0; i < bundle->changes.count && r == 0; i++)
		if (items[i].kind == FILE_PUT)
			r = read_source(u, &items[i], &all_contents);
	/* Point each change at its contents only now, because the buffer moves as it grows. */
	for (size_t i = 0; i < bundle->changes.count && r == 0; i++) {
		items[i].contents.data =
			items[i].contents.len == 0 ? "" : all_contents.data + offset;
		offset += items[i].contents.len;
	}
	bundle->timeout_ms = time_left_ms(u);
	if (r == 0)
		r = file_bundle_write(bundle, &u->bundle);
	buf_release(&all_contents);
	if (r == -EMSGSIZE)
		err_set(&u->err, r, "the files for one host exceed %d MiB",
			FILE_BUNDLE_BYTES >> 20);
	return r;
}

/* Parse the work of a prepare and build its bundle, in a worker thread. The result is u->error. */
static void build_bundle(void *arg)
{
	struct upload *u = arg;
	struct arena arena = ARENA_INIT;
	struct file_bundle bundle = { .timeout_ms = 0 };

	u->error = file_changes_read(&bundle.changes, u->call->work, &arena, &u->err);
	if (u->error == 0 && bundle.changes.validator_count > 0)
		u->error = err_set_hinted(&u->err, -EPERM,
					  "validators are not allowed with remote-file:",
					  "run file-hook with --validate COMMAND");
	if (u->error == 0 && bundle.changes.unchecked_count > 0)
		u->error = err_set_hinted(&u->err, -EPERM,
					  "unchecked is not allowed with remote-file:",
					  "run file-hook with --unchecked GLOB");
	if (u->error == 0)
		u->error = write_bundle(u, &bundle);
	arena_release(&arena);
}

static void free_upload(struct upload *u)
{
	buf_release(&u->bundle);
	mem_free(u);
}

static void on_answer(void *arg, enum txn_answer answer, const char *why)
{
	struct upload *u = arg;

	LIST_UNLINK(u);
	u->call->on_answer(u->call->arg, answer, why);
	free_upload(u);
}

static void on_report(void *arg, const struct participant_report *report)
{
	const struct upload *u = arg;

	participant_send_report(u->call, report);
}

static void on_hint(void *arg, const char *hint)
{
	const struct upload *u = arg;

	participant_send_hint(u->call, hint);
}

/*
 * Send the finished bundle to the hook as the work of the prepare. Refuse the prepare instead if
 * the bundle could not be built, or if a rollback has arrived meanwhile.
 */
static void on_built(void *arg)
{
	struct upload *u = arg;
	const struct participant_call *pending_rollback = u->pending_rollback;

	if (u->error < 0 || pending_rollback != NULL) {
		participant_send_hint(u->call, u->err.hint);
		on_answer(u, TXN_REFUSED, u->err.text);
		if (pending_rollback != NULL) /* nothing has reached the other host */
			pending_rollback->on_answer(pending_rollback->arg, TXN_DONE, "");
		return;
	}
	u->is_forwarded = true;
	u->forwarded = *u->call;
	u->forwarded.work = buf_span(&u->bundle);
	u->forwarded.on_answer = on_answer;
	u->forwarded.on_report = on_report;
	u->forwarded.on_hint = on_hint;
	u->forwarded.arg = u;
	hook_call(u->owner->hook, &u->forwarded);
}

/* Pass a call to the hook. For a prepare, first build the bundle in a worker thread. */
static void handle_call(void *participant, const struct participant_call *call)
{
	struct remote_file *f = participant;
	struct upload *u;

	/* If the branch's bundle is still being built, stop that; on_built answers the rollback. */
	for (u = f->uploads; u != NULL && call->verb == TXN_ROLLBACK; u = u->next)
		if (!u->is_forwarded && strcmp(u->call->id, call->id) == 0) {
			u->pending_rollback = call;
			atomic_store(&u->is_stopped, true);
			return;
		}
	if (call->verb != TXN_PREPARE) {
		hook_call(f->hook, call);
		return;
	}
	u = mem_zalloc(1, sizeof(*u));
	u->owner = f;
	u->call = call;
	buf_init(&u->bundle, FILE_BUNDLE_BYTES);
	LIST_PUSH(&f->uploads, u);
	loop_work(f->loop, build_bundle, on_built, u);
}

static void *create(const struct participant_host *host, const char *address, struct err *err)
{
	const struct hook_config config = { .command = address, .prints_reasons = true };
	void *hook = hook_create(host, &config, err);
	struct remote_file *f;

	if (hook == NULL)
		return NULL;
	f = mem_zalloc(1, sizeof(*f));
	f->loop = host->loop;
	f->hook = hook;
	return f;
}

static void handle_list(void *participant, const struct participant_list *list)
{
	const struct remote_file *f = participant;

	hook_list(f->hook, list);
}

/* The loop has already waited for its threads. */
static void release(void *participant)
{
	struct remote_file *f = participant;

	hook_release(f->hook);
	while (f->uploads != NULL) {
		struct upload *next = f->uploads->next;

		free_upload(f->uploads);
		f->uploads = next;
	}
	mem_free(f);
}

const struct participant_type participant_remote_file = {
	.scheme = "remote-file",
	.has_command = true,
	.capabilities = TXN_CAN_PREPARE | TXN_CAN_LIST,
	.create = create,
	.call = handle_call,
	.list = handle_list,
	.release = release,
};
