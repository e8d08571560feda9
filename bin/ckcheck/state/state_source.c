/*
 * Chooses where to read an archive's state from (the state file, the pending version STATE.new, or
 * the backup copy), and checks the manifest against the checksum that the state records.
 *
 * An update writes STATE.new before it replaces the manifest, and may be killed in between.
 * STATE.new is therefore used only if its header has the checksum of the current manifest, which
 * shows that the manifest was replaced.
 */
#include "bin/ckcheck/state/state_source.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/path.h"
#include "base/shell_quote.h"
#include "codec/hash/xxh.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/ckcheck/scan/sidecars.h"
#include "bin/ckcheck/scan/subtree.h"

#include "base/banned.h"

static bool has_same_contents(const struct manifest_identity *a, const struct manifest_identity *b)
{
	return a->size == b->size && a->checksum == b->checksum;
}

/* Open a file for reading without blocking on a named pipe, and free `path`. */
static int open_and_free(char *path)
{
	int fd = subtree_open(&subtree_own, path, O_RDONLY | O_NONBLOCK | O_NOCTTY);

	mem_free(path);
	return fd;
}

int manifest_identity_of(int fd, struct manifest_identity *out)
{
	struct xxh *hash = xxh_new(XXH_3);
	char *block = mem_alloc(LIMIT_BLOCK_BYTES);
	struct stat st;
	int64_t n = 1; /* positive: read on; 0: end of file; negative: an errno */
	uint64_t size = 0;

	if (fstat(fd, &st) < 0)
		n = -errno;
	else if (!S_ISREG(st.st_mode))
		n = -EINVAL;

	while (n > 0 && (n = fd_read_at(fd, block, LIMIT_BLOCK_BYTES, size)) > 0) {
		xxh_add(hash, span_of(block, (size_t)n));
		size += (uint64_t)n;
	}
	if (n == 0)
		*out = (struct manifest_identity){ .size = size,
						   .mtime_ns = stamp_of(&st).mtime_ns,
						   .checksum = xxh_value(hash) };
	mem_free(block);
	xxh_free(hash);
	return (int)n;
}

int manifest_identity_at(const char *path, struct manifest_identity *out)
{
	const int fd = subtree_open_regular(&subtree_own, path, NULL);
	const int r = fd < 0 ? fd : manifest_identity_of(fd, out);

	fd_release(fd);
	return r;
}

int state_source_has_other_data(const char *path)
{
	char head[sizeof(STATE_FILE_PREFIX)];
	const int fd = subtree_open_regular(&subtree_own, path, NULL);
	const int64_t n = fd < 0 ? fd : fd_read_at(fd, head, sizeof(head), 0);
	const bool is_other =
		n > 0 && !span_starts(span_of(head, (size_t)n), SPAN_LITERAL(STATE_FILE_PREFIX)) &&
		!state_file_has_records(fd);

	fd_release(fd);
	return n < 0 ? (int)n : is_other;
}

/* Switch to STATE.new if it describes the manifest. */
static void try_pending(struct state_source *s, const char *state,
			const struct manifest_identity *manifest)
{
	int fd = open_and_free(sidecars_path(state, SIDECAR_PENDING));
	struct state_header header;

	if (fd < 0 || state_file_read_header(fd, &header) < 0 ||
	    !has_same_contents(&header.manifest, manifest)) {
		fd_release(fd);
		return;
	}
	fd_release(s->fd);
	s->fd = fd;
	s->header = header;
	s->has_header = s->is_pending = true;
}

int state_source_open(struct state_source *s, const struct state_paths *paths,
		      const struct manifest_identity *manifest)
{
	int fd = open_and_free(sidecars_path(paths->state, "")), r = fd;

	*s = (struct state_source){ .fd = fd, .backup_fd = -1 };
	if (fd >= 0)
		r = state_file_read_header(fd, &s->header);
	/*
	 * A missing or damaged (-EBADMSG, -EIO) state is no error: the other files may replace it.
	 */
	if (r < 0 && !file_is_absent(r) && r != -EBADMSG && r != -EIO)
		return r;
	s->has_header = r == 0;
	/* An empty file, as from mktemp, is a state that has not been written yet. */
	s->is_damaged = r == -EIO || (r == -EBADMSG && lseek(fd, 0, SEEK_END) != 0);
	/*
	 * If the state file describes the manifest's contents, it needs no rewrite (is_current)
	 * provided that the mtime matches too. Otherwise a killed update may have left the right
	 * state in STATE.new.
	 */
	if (r == 0 && has_same_contents(&s->header.manifest, manifest))
		s->is_current = s->header.manifest.mtime_ns == manifest->mtime_ns;
	else
		try_pending(s, paths->state, manifest);
	s->backup_fd = open_and_free(
		path_join(span_str(paths->recovery), SPAN_LITERAL(RECOVERY_STATE_COPY)));
	/* Without a header, use that of the backup copy, or else an empty one. */
	if (!s->has_header && s->backup_fd >= 0 &&
	    state_file_read_header(s->backup_fd, &s->header) < 0)
		s->header = (struct state_header){ .record_count = 0 };
	s->exists = s->has_header || s->is_damaged || s->backup_fd >= 0;
	return 0;
}

void state_source_close(struct state_source *s)
{
	fd_release(s->fd);
	fd_release(s->backup_fd);
	s->fd = s->backup_fd = -1;
}

void state_source_read(struct state_source *s, state_record_fn *fn, void *context)
{
	uint64_t count = s->fd < 0 ? 0 : state_file_read_records(s->fd, fn, context);

	if (s->has_header && count == s->header.record_count)
		return;
	s->is_damaged |= s->has_header;
	s->is_current = false;
	state_source_read_backup(s, fn, context);
}

static void note_failure(void *context, const struct state_record *record)
{
	bool *has_failure = context;

	*has_failure |= record->stamp.has_failed;
}

bool state_source_has_failure(struct state_source *s)
{
	bool has_failure = false;

	state_source_read(s, note_failure, &has_failure);
	return has_failure;
}

void state_source_read_backup(struct state_source *s, state_record_fn *fn, void *context)
{
	if (s->backup_fd >= 0)
		(void)state_file_read_records(s->backup_fd, fn, context); /* use what is intact */
}

void state_source_read_unrecorded(struct state_source *s, state_record_fn *fn, void *context)
{
	struct state_header copy;

	if (s->backup_fd < 0 || state_file_read_header(s->backup_fd, &copy) < 0)
		return; /* there is no usable backup copy */
	if ((copy.history.stops & STOP_UNRECORDED) == 0)
		return; /* it has no damage that the state lacks */
	if (copy.history.tree.home != s->header.history.tree.home)
		return; /* it is the backup of another state file */
	if (copy.history.updated_s == s->header.history.updated_s) /* no update has ended it */
		s->header.history.stops |= copy.history.stops & STOP_ACCIDENT;
	(void)state_file_read_records(s->backup_fd, fn, context); /* use what is intact */
}

static bool has_contents(const char *path, const struct manifest_identity *identity)
{
	struct manifest_identity found;

	return manifest_identity_at(path, &found) == 0 && has_same_contents(&found, identity);
}

bool state_source_check_manifest(const struct state_source *s, const struct state_paths *paths,
				 const struct manifest_identity *manifest, const char *name)
{
	const struct manifest_identity *recorded = &s->header.manifest;
	char *backup, *current;
	const char *intact;

	if (recorded->size == 0)
		return true; /* the state records no manifest */
	if (recorded->mtime_ns != manifest->mtime_ns || has_same_contents(recorded, manifest))
		return true;
	backup = path_join(span_str(paths->recovery), SPAN_LITERAL(RECOVERY_MANIFEST_COPY));
	log_error("%s: the manifest is corrupt: its contents changed without a newer modification "
		  "time",
		  name);
	current = sidecars_path(paths->state, SIDECAR_COPY);
	intact = has_contents(backup, recorded) ? backup : NULL;
	if (intact == NULL && has_contents(current, recorded))
		intact = current;
	if (intact != NULL)
		log_hint("restore its backup copy with: cp --preserve=timestamps %s %s",
			 HINT_PATH(intact), HINT_PATH(name));
	else if (subtree_has(&subtree_own, backup))
		log_hint("compare it with the backup copy %s, which is another version; after "
			 "correcting it, run: touch %s",
			 HINT_PATH(backup), HINT_PATH(name));
	else
		log_hint("restore it from a backup, or compare it with %s" SIDECAR_PREVIOUS
			 "; if you changed it deliberately, run: touch %s",
			 HINT_PATH(name), HINT_PATH(name));
	mem_free(backup);
	mem_free(current);
	return false;
}
