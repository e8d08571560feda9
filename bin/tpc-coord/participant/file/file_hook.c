/*
 * Prepares, commits and rolls back the file changes that a remote-file: participant on another host
 * sends to `tpc-coord file-hook`.
 *
 * The calls for one transaction take turns through a lock file. A rollback creates a marker file
 * before it waits for that lock. A running prepare polls for the marker and then stops, so a slow
 * validation command does not delay the rollback.
 */
#include "bin/tpc-coord/participant/file/file_hook.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/num.h"
#include "core/txn/branch_id.h"
#include "core/txn/file_bundle.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/fs/file_lock.h"
#include "os/log.h"
#include "bin/tpc-coord/participant/file/file_root.h"
#include "bin/tpc-coord/participant/file/file_stage.h"
#include "bin/tpc-coord/participant/file/file_tree.h"
#include "bin/tpc-coord/participant/identity.h"

#include "base/banned.h"

#define CALLS ".calls"
#define PRUNED ".pruned" /* its modification time is that of the last pruning */
#define IDENTITY "+identity"
#define ABORTED "+aborted"
#define COMMITTED "+committed"
#define MIXED "+mixed"

enum {
	DAY_S = 24 * 60 * 60,
	KEEP_S = 30 * DAY_S
};

/* The records of one branch, open for the duration of a call. */
struct call_records {
	const char *id;
	char dir[PATH_MAX];
	int dir_fd, lists_fd, calls_fd, lock_fd;
	uint64_t deadline_ms; /* of a prepare */
};

static int report_calls_error(const struct call_records *records, int error, struct err *err)
{
	return err_wrap(err, err_set_errno(err, error), "%s/.tpc/" CALLS, records->dir);
}

static int report_no_record(const struct call_records *records, struct err *err)
{
	return err_set(err, -ENOENT, "%s has no record of the branch (is its file system mounted?)",
		       records->dir);
}

/*
 * Open DIR, DIR/.tpc (lists_fd) and DIR/.tpc/.calls (calls_fd), which is created if necessary.
 * DIR/.tpc is created only with may_create. Call close_records after a failure too.
 */
static int open_records(struct call_records *records, const struct file_hook *hook, bool may_create,
			struct err *err)
{
	int r;

	*records = (struct call_records){
		.id = hook->id, .dir_fd = -1, .lists_fd = -1, .calls_fd = -1, .lock_fd = -1
	};
	r = file_stage_init(hook->dir, records->dir, err);
	if (r < 0)
		return err_wrap(err, r, "%s", hook->dir);
	records->lists_fd = file_stage_open_lists(records->dir, may_create, err);
	if (records->lists_fd == -ENOENT && !may_create)
		return report_no_record(records, err);
	if (records->lists_fd < 0)
		return records->lists_fd;
	records->dir_fd = fd_open_at(records->lists_fd, "..", O_PATH | O_DIRECTORY, 0);
	if (records->dir_fd < 0)
		return report_calls_error(records, records->dir_fd, err);
	if (mkdirat(records->lists_fd, CALLS, 0700) < 0 && errno != EEXIST)
		return report_calls_error(records, -errno, err);
	records->calls_fd = file_tree_open(records->lists_fd, CALLS);
	if (records->calls_fd < 0)
		return report_calls_error(records, records->calls_fd, err);
	/*
	 * Make the path to the records durable, unless PRUNED shows that an earlier call did so:
	 * the first prepare creates that file after this sync.
	 */
	if (faccessat(records->calls_fd, PRUNED, F_OK, 0) == 0)
		return 0;
	r = file_sync_ancestors(records->calls_fd);
	return r < 0 ? report_calls_error(records, r, err) : 0;
}

static void close_records(struct call_records *records)
{
	fd_release(records->lock_fd);
	fd_release(records->calls_fd);
	fd_release(records->lists_fd);
	fd_release(records->dir_fd);
}

static int open_record(const struct call_records *records, const char *suffix, int flags)
{
	char name[NAME_MAX + 1];

	(void)snprintf(name, sizeof(name), "%s%s", records->id, suffix);
	return fd_open_at(records->calls_fd, name, flags | O_NOFOLLOW, 0600);
}

/* Return 1 if the marker exists, 0 if not, or a negative errno. */
static int find_marker(const struct call_records *records, const char *suffix)
{
	int fd = open_record(records, suffix, O_PATH);

	fd_release(fd);
	if (fd >= 0)
		return 1;
	return fd == -ENOENT ? 0 : fd;
}

static int add_marker(const struct call_records *records, const char *suffix, struct err *err)
{
	int fd = open_record(records, suffix, O_WRONLY | O_CREAT);
	int r = fd < 0 ? fd : fd_sync(records->calls_fd);

	fd_release(fd);
	return r < 0 ? report_calls_error(records, r, err) : 0;
}

/* Durably record the identity of DIR, if it has one. Any copy of the branch then has the record. */
static int record_identity(const struct call_records *records, struct err *err)
{
	char name[NAME_MAX + 1], identity[IDENTITY_BYTES];
	int r;

	(void)snprintf(name, sizeof(name), "%s" IDENTITY, records->id);
	/* A failed prepare may have left its record. */
	if (unlinkat(records->calls_fd, name, 0) < 0 && errno != ENOENT)
		return report_calls_error(records, -errno, err);
	identity_format(records->dir_fd, identity);
	if (identity[0] == '\0')
		return 0;
	if (symlinkat(identity, records->calls_fd, name) < 0)
		return report_calls_error(records, -errno, err);
	r = fd_sync(records->calls_fd);
	return r < 0 ? report_calls_error(records, r, err) : 0;
}

/* Check that DIR is not a copy of the directory in which the branch was prepared. */
static int check_identity(const struct call_records *records, struct err *err)
{
	char name[NAME_MAX + 1], identity[IDENTITY_BYTES];
	ssize_t size;

	(void)snprintf(name, sizeof(name), "%s" IDENTITY, records->id);
	size = readlinkat(records->calls_fd, name, identity, sizeof(identity));
	if (size < 0 && errno == ENOENT)
		return 0; /* no identity was recorded */
	if (size < 0)
		return report_calls_error(records, -errno, err);
	return file_root_check_original(records->dir_fd, span_of(identity, (size_t)size), err);
}

struct branch_state {
	bool is_prepared; /* the list of changes exists, as it also does during the commit */
	bool is_aborted; /* a rollback has arrived, but may not have finished */
	bool has_commit_begun; /* and has also finished, unless is_prepared */
	bool is_mixed; /* possibly only some of the changes were applied */
};

/* Wait until no other call for the branch is running, and read the state of the branch. */
static int lock_branch(struct call_records *records, struct branch_state *state, struct err *err)
{
	int found[4]; /* for each flag of the state: 1 if set, 0 if not, or a negative errno */
	int r;

	records->lock_fd = file_lock_at(records->calls_fd, records->id, O_RDWR | O_CREAT);
	r = records->lock_fd < 0 ? records->lock_fd : 0;
	found[0] = file_stage_is_prepared(records->lists_fd, records->id);
	found[1] = find_marker(records, ABORTED);
	found[2] = find_marker(records, COMMITTED);
	found[3] = find_marker(records, MIXED);
	/* Report the first error, but fill in the state in any case. */
	for (size_t i = 0; i < 4 && r == 0; i++)
		r = found[i] < 0 ? found[i] : 0;
	*state = (struct branch_state){ .is_prepared = found[0] > 0,
					.is_aborted = found[1] > 0,
					.has_commit_begun = found[2] > 0,
					.is_mixed = found[3] > 0 };
	return r < 0 ? report_calls_error(records, r, err) : 0;
}

/* --- Pruning. */

static bool is_older(int dir_fd, const char *name, uint64_t age_s)
{
	struct stat st;

	return fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
	       st.st_mtime < (time_t)(clock_wall_ms() / 1000) - (time_t)age_s;
}

/* Delete the record `name` if it is old, and its branch has ended and expired. Always return 0. */
static int prune_record(void *arg, int dir_fd, const char *name)
{
	const struct call_records *records = arg;
	char id_text[BRANCH_ID_BYTES + 1];
	struct branch_id id;

	(void)snprintf(id_text, sizeof(id_text), "%.*s", (int)strcspn(name, "+"), name);
	if (!branch_id_read(span_str(id_text), &id))
		return 0; /* the entry is no record of a branch */
	if (id.expires_s >= clock_wall_ms() / 1000 || !is_older(dir_fd, name, KEEP_S))
		return 0; /* a late call may still need it */
	if (strcmp(id_text, records->id) == 0)
		return 0; /* this call is using it */
	if (file_stage_is_prepared(records->lists_fd, id_text) == 0)
		(void)unlinkat(dir_fd, name, 0); /* the next pruning tries again */
	return 0;
}

/* Delete old records at most once a day, so that a call does not usually read all of them. */
static void prune(struct call_records *records)
{
	int fd;

	if (faccessat(records->calls_fd, PRUNED, F_OK, 0) == 0 &&
	    !is_older(records->calls_fd, PRUNED, DAY_S))
		return;
	fd = fd_open_at(records->calls_fd, PRUNED, O_WRONLY | O_CREAT | O_NOFOLLOW, 0600);
	if (fd >= 0 && futimens(fd, NULL) == 0)
		(void)file_tree_each(records->calls_fd, prune_record, records); /* best effort */
	fd_release(fd);
}

/* --- Prepare. */

static int check_allowed(const struct file_hook *hook, const char *name, const char *option,
			 struct err *err)
{
	for (size_t i = 0; i < hook->allowed_count; i++)
		if (strcmp(hook->allowed[i], option) == 0)
			return 0;
	return err_set_hinted(err, -EPERM, ERR_TEXT("%.100s: %s is not allowed", name, option),
			      "run file-hook with --allow %s", option);
}

/*
 * Refuse changes that the remote caller may not make: a link that leaves the directory, and an
 * owner or a world-writable mode that --allow does not list. The caller is trusted with the
 * directory, but not with the rights of this process. A link could make a service or a validator
 * read any file, and an owner or a world-writable mode could give files to any user.
 */
static int authorize(const struct file_hook *hook, struct file_changes *changes, struct err *err)
{
	char option[sizeof("owner=") + FILE_OWNER_BYTES];
	int r = 0;

	for (size_t i = 0; i < changes->count && r == 0; i++) {
		struct file_change *c = &changes->items[i];

		if (c->kind == FILE_LINK && !file_change_link_stays_inside(c))
			return err_set(
				err, -EPERM,
				"%.100s: the target of a link must be a relative path inside "
				"the directory",
				c->name);
		if (c->owner != NULL) {
			(void)snprintf(option, sizeof(option), "owner=%s", c->owner);
			r = check_allowed(hook, c->name, option, err);
		}
		if (r == 0 && c->has_mode && (c->mode & S_IWOTH) != 0) {
			(void)snprintf(option, sizeof(option), "mode=%03o", c->mode);
			r = check_allowed(hook, c->name, option, err);
		}
		c->source_mode &= ~(uint32_t)S_IWOTH; /* the caller chooses this mode too */
	}
	return r;
}

static bool is_canceled(void *arg)
{
	const struct call_records *records = arg;

	return clock_now_ms() >= records->deadline_ms || find_marker(records, ABORTED) != 0;
}

/* Stage the changes, waiting for other transactions that have locked the same files. */
static enum txn_answer stage(struct call_records *records, const struct file_changes *changes,
			     struct err *err)
{
	const struct file_stage s = { .dir = records->dir,
				      .id = records->id,
				      .cancel = { is_canceled, records } };

	for (unsigned attempt = 1;; attempt++) {
		enum txn_answer answer = file_stage_prepare(&s, changes, err);
		bool is_file_locked = answer == TXN_UNKNOWN;

		if (!is_file_locked)
			return answer;
		if (attempt == FILE_STAGE_WARNING_ATTEMPT)
			log_warning_hint(LOG_TEXT("%s: waiting for %s", records->dir, err->text),
					 "%s", err->hint);
		clock_pause(FILE_STAGE_RETRY_MS);
		if (is_canceled(records))
			return TXN_REFUSED;
	}
}

/*
 * Lock the branch and prepare it, unless an earlier call has prepared or finished it. A failure is
 * TXN_REFUSED if nothing is staged, and TXN_UNKNOWN while prepared changes exist.
 */
static enum txn_answer prepare_locked(struct call_records *records,
				      const struct file_changes *changes, struct err *err)
{
	struct branch_state state;

	if (lock_branch(records, &state, err) < 0)
		return state.is_prepared ? TXN_UNKNOWN : TXN_REFUSED;
	if (state.is_aborted || state.has_commit_begun) {
		err_set(err, 0, "the branch has already been %s",
			state.has_commit_begun ? "committed" : "rolled back");
		return state.is_prepared ? TXN_UNKNOWN : TXN_REFUSED;
	}
	if (state.is_prepared) {
		/* The call was delivered twice. The first may have died before its last sync. */
		int r = fd_sync(records->lists_fd);

		if (r < 0)
			err_set_errno(err, r);
		return r < 0 ? TXN_UNKNOWN : TXN_DONE;
	}
	prune(records);
	if (record_identity(records, err) < 0)
		return TXN_REFUSED;
	return stage(records, changes, err);
}

enum txn_answer file_hook_prepare(const struct file_hook *hook, struct span bytes, struct err *err)
{
	enum txn_answer answer = TXN_REFUSED;
	struct arena arena = ARENA_INIT;
	struct file_bundle bundle;
	struct call_records records;
	int r = open_records(&records, hook, /* may_create */ true, err);

	assert(hook->validator_count <= FILE_VALIDATORS_MAX);
	assert(hook->unchecked_count <= FILE_UNCHECKED_MAX);
	if (r == 0)
		r = file_bundle_read(&bundle, bytes, &arena, err);
	if (r == 0)
		r = authorize(hook, &bundle.changes, err);
	if (r == 0) {
		/* Add this host's validators, unless there is no change to validate. */
		for (size_t i = 0; i < hook->validator_count && bundle.changes.count > 0; i++)
			bundle.changes.validators[bundle.changes.validator_count++] =
				hook->validators[i];
		for (size_t i = 0; i < hook->unchecked_count; i++)
			bundle.changes.unchecked[bundle.changes.unchecked_count++] =
				hook->unchecked[i];
		if (!num_add(clock_now_ms(), bundle.timeout_ms, &records.deadline_ms))
			records.deadline_ms = UINT64_MAX; /* the sum has overflowed */
		answer = prepare_locked(&records, &bundle.changes, err);
	}
	close_records(&records);
	arena_release(&arena);
	return answer;
}

/* --- The second phase. */

/* Record that the commit has begun, and then apply the staged changes or resume applying them. */
static enum txn_answer commit_prepared(const struct call_records *records,
				       const struct branch_state *state, struct err *err)
{
	struct file_commit commit = { .id = records->id,
				      .directory = "", /* check_identity has checked it */
				      .is_first = !state->has_commit_begun,
				      .may_have_rebooted = true };

	if (add_marker(records, COMMITTED, err) < 0)
		return TXN_UNKNOWN;
	file_stage_commit(records->dir, &commit, 1);
	if (commit.answer == TXN_HEURISTIC_MIXED)
		(void)add_marker(records, MIXED, NULL); /* for a later rollback */
	if (commit.answer != TXN_DONE)
		err_copy(err, 0, &commit.err);
	return commit.answer;
}

/* Commit a branch whose lock is held, or report how it has already ended. */
static enum txn_answer commit_locked(const struct call_records *records,
				     const struct branch_state *state, struct err *err)
{
	if (state->is_prepared)
		return commit_prepared(records, state, err);
	/*
	 * An earlier commit has finished. It may have missed changes and died before it added the
	 * MIXED marker, so let file_stage_commit report its result again.
	 */
	if (state->has_commit_begun && !state->is_mixed)
		return commit_prepared(records, state, err);
	if (state->is_mixed) {
		err_set(err, 0, "only some of the changes were applied");
		return TXN_HEURISTIC_MIXED;
	}
	if (state->is_aborted) {
		err_set(err, 0, "the branch has been rolled back");
		return TXN_HEURISTIC_ROLLBACK;
	}
	report_no_record(records, err);
	return TXN_UNKNOWN;
}

enum txn_answer file_hook_commit(const struct file_hook *hook, struct err *err)
{
	enum txn_answer answer = TXN_UNKNOWN;
	struct branch_state state;
	struct call_records records;

	if (open_records(&records, hook, /* may_create */ false, err) == 0 &&
	    lock_branch(&records, &state, err) == 0 && check_identity(&records, err) == 0)
		answer = commit_locked(&records, &state, err);
	close_records(&records);
	return answer;
}

/*
 * Roll back a branch whose lock is held. If its commit has begun, report a heuristic outcome
 * instead of success.
 */
static enum txn_answer roll_back_locked(const struct call_records *records,
					const struct branch_state *state, struct err *err)
{
	const struct file_stage s = { .dir = records->dir, .id = records->id };

	if (!state->has_commit_begun)
		return file_stage_rollback(&s, err);
	if (!state->is_prepared) {
		/* The list of prepared changes is gone, so the commit has also finished. */
		err_set(err, 0, "the branch has been committed");
		return state->is_mixed ? TXN_HEURISTIC_MIXED : TXN_HEURISTIC_COMMIT;
	}
	/* An operator is abandoning a commit that could not be finished. */
	if (add_marker(records, MIXED, err) < 0 || file_stage_rollback(&s, err) != TXN_DONE)
		return TXN_UNKNOWN;
	err_set(err, 0, "some of the changes may have been applied");
	return TXN_HEURISTIC_MIXED;
}

enum txn_answer file_hook_rollback(const struct file_hook *hook, struct err *err)
{
	enum txn_answer answer = TXN_UNKNOWN;
	struct branch_state state;
	struct call_records records;
	int r = open_records(&records, hook, /* may_create */ true, err);
	bool cannot_record;

	/* The marker stops a prepare that is running or that arrives late. */
	if (r == 0)
		r = add_marker(&records, ABORTED, err);
	if (r == 0 && lock_branch(&records, &state, err) == 0)
		answer = roll_back_locked(&records, &state, err);
	/*
	 * A directory that is missing or cannot be written refuses a late prepare by itself. The
	 * rollback then succeeds without a marker, provided that the branch is not prepared there.
	 */
	cannot_record = r == -ENOENT || r == -EROFS || r == -EPERM;
	if (cannot_record &&
	    (records.lists_fd < 0 || file_stage_is_prepared(records.lists_fd, hook->id) == 0))
		answer = TXN_DONE;
	close_records(&records);
	return answer;
}
