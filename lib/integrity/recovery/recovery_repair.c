/*
 * A repair never relies on an earlier verdict. It reads and classifies each target again, and
 * restore.h then refuses to replace a file that has changed since that read.
 *
 * The steps for one file are ordered so that a kill loses nothing: write the new contents to an
 * unnamed file, check them, save the old version, and only then rename.
 */
#include "integrity/recovery/recovery_repair.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "integrity/manifest/authority.h"
#include "integrity/manifest/line_verdict.h"
#include "integrity/par2/rebuild.h"
#include "integrity/recovery/damaged_copy.h"
#include "integrity/recovery/relink.h"
#include "integrity/recovery/set_sources.h"
#include "integrity/repair/restore.h"
#include "integrity/scan/failure_sample.h"
#include "integrity/scan/hint_path.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	PIECE_BYTES = 256 << 10,
	SECTOR_BYTES = 4096
};

/* A target that has been examined. */
struct candidate {
	struct repair_target *target;
	const struct recovery_member *member;
	struct stat seen; /* zeros if the file is missing */
	bool is_certain; /* its stamp is the same as when it was verified */
};

struct set_repair {
	struct recovery *recovery;
	struct manifest_edit *lines;
	const struct recovery_repair_options *options;
	struct repair_target *targets;
	size_t target_count;
	bool has_distrusted; /* a repair was refused because authority_check has failed */
	const struct recovery_set *set; /* the fields from here on describe the current set */
	struct candidate *candidates;
	size_t count;
	struct set_sources sources;
	struct rebuild rebuild;
	int solve_result; /* of rebuild_solve, or 1 if it has yet to run */
	struct err solve_err;
};

static bool is_done(const struct repair_target *t)
{
	return t->outcome == OUTCOME_INTACT || t->outcome == OUTCOME_REPAIRED;
}

/* --- Deciding whether a file may be replaced. */

/* Read the line's file. Return an enum file_condition, or a negative errno. */
static int read_line(struct set_repair *s, struct manifest_edit_line *line,
		     const struct stamp *before, struct err *err)
{
	atomic_int idle = 0;
	const struct hasher_config config = { .progress = s->options->progress, .idle = &idle };
	struct hasher *hasher = hasher_new(&config);
	struct hash_job *job = mem_zalloc(1, sizeof(*job));
	int r = 0;

	job->path = mem_copy(line->name, strlen(line->name));
	manifest_edit_prepare_job(s->lines, line, job);
	hasher_run(hasher, job);
	if (job->verdict == HASH_UNKNOWN)
		r = err_set(err, -ELIBACC, "%s", job->err.text);
	else
		r = (int)line_verdict_record(s->lines, line, job, before);
	hasher_free(hasher);
	mem_free(job->path);
	mem_free(job);
	return r;
}

/* Return whether the file has, or has had since it last matched, another owner than it had then. */
static bool has_changed_owner(const struct candidate *p)
{
	const struct stamp *then = &p->target->line->stamp;

	return stamp_had_other_owner(then) ||
	       (p->seen.st_nlink > 0 && p->seen.st_uid != then->access.uid);
}

static void log_new_owner(const struct set_repair *s, const struct candidate *p)
{
	const struct manifest_edit_line *line = p->target->line;
	const unsigned former = line->stamp.access.uid, uid = p->seen.st_uid;
	char *path = hint_path(line->name);

	log_error("cannot repair %s: its owner has changed from uid %u to uid %u; hint: 'ckcheck "
		  "scrub --restore PATH %s' restores the contents, but gives the file back to uid "
		  "%u; if the new owner is right, as after chown -R, then run: chown -h %u:%u %s",
		  line->name, former, uid, s->lines->name, former, uid, (unsigned)p->seen.st_gid,
		  path);
	mem_free(path);
}

/*
 * Return whether the contents may be written, or log why not. A user who can write the directory
 * can put a file in the place of another, and must not receive the contents of that one.
 */
static bool is_authorized(struct set_repair *s, const struct candidate *p)
{
	const struct manifest_edit_line *line = p->target->line;
	const struct file_access *access = &line->stamp.access;

	s->has_distrusted = !s->lines->is_trusted;
	if (s->has_distrusted)
		log_error("cannot repair %s: root does not repair files from this archive, because "
			  "%s",
			  line->name, s->lines->distrust.text);
	else if (s->options->is_forced || (access->mode != 0 && !has_changed_owner(p)))
		return true;
	else if (access->mode == 0)
		log_error("cannot repair %s: its owner is not recorded; hint: use 'ckcheck scrub "
			  "--restore PATH %s'",
			  line->name, s->lines->name);
	else if (access->uid == p->seen.st_uid)
		log_error("cannot repair %s: it has had another owner since it last matched; hint: "
			  "use 'ckcheck scrub --restore PATH %s'",
			  line->name, s->lines->name);
	else
		log_new_owner(s, p);
	return false;
}

/* Return whether the rules allow a repair without --restore. `found` is the file's condition. */
static bool is_repairable(const struct candidate *p, enum file_condition found)
{
	struct manifest_edit_line *line = p->target->line;
	const struct stamp now = stamp_of(&p->seen);
	enum change_kind kind = change_classify(&now, &line->stamp);

	if (found == CONDITION_UNREADABLE && kind != CHANGE_CORRUPTION &&
	    kind != CHANGE_LIKELY_CORRUPTION)
		return false;
	/* A lack of permission is no sign of damage. */
	if (found == CONDITION_UNREADABLE && line->is_denied)
		return false;
	if (found != CONDITION_UNREADABLE && found != CONDITION_CORRUPT)
		return false;
	if (p->is_certain || now.size <= p->member->size)
		return true;
	line->condition = CONDITION_DOUBTFUL;
	return false;
}

/* Read and classify a target. Return true if it is to be repaired, or else set its outcome. */
static bool examine(struct set_repair *s, struct candidate *p)
{
	struct repair_target *t = p->target;
	const struct stamp then = stamp_is_none(&t->recorded) ? t->line->stamp : t->recorded;
	struct stamp now;
	struct err err;
	int found;

	if (subtree_stat_regular(&s->lines->tree, t->line->name, &p->seen) < 0)
		memset(&p->seen, 0, sizeof(p->seen));
	now = stamp_of(&p->seen);
	p->is_certain = change_classify(&now, &then) == CHANGE_CORRUPTION;
	found = read_line(s, t->line, &now, &err);
	if (found == CONDITION_GOOD) {
		t->outcome = OUTCOME_INTACT;
	} else if (found > 0 && !s->options->is_forced &&
		   !is_repairable(p, (enum file_condition)found)) {
		t->outcome = OUTCOME_REFUSED;
	} else if (found > 0 && !is_authorized(s, p)) {
		t->outcome = OUTCOME_FAILED;
	} else if (found < 0 || restore_check(&s->lines->tree, t->line->name, &err) < 0) {
		log_error("cannot repair %s: %s", t->line->name, err.text);
		t->outcome = OUTCOME_FAILED;
	} else {
		return true;
	}
	return false;
}

/* --- Checking the new contents. */

/* Return 1 if the open file has the line's digest by this algorithm, 0 if not, or an errno. */
static int has_digest(int fd, const struct manifest_edit_line *line, enum digest_id id)
{
	uint8_t result[LIMIT_DIGEST_BYTES] = { 0 };
	char *piece = mem_alloc(PIECE_BYTES);
	struct digest *digest = NULL;
	int64_t n = PIECE_BYTES;
	int r = digest_open(&digest, id, NULL);

	for (uint64_t at = 0; r == 0 && n == PIECE_BYTES; at += PIECE_BYTES) {
		n = fd_read_at(fd, piece, PIECE_BYTES, at);
		if (n < 0)
			r = (int)n;
		else
			digest_add(digest, span_of(piece, (size_t)n));
	}
	if (r == 0)
		r = digest_end(digest, result);
	digest_free(digest);
	mem_free(piece);
	return r < 0 ? r : memcmp(result, line->digest.data, line->digest.len) == 0;
}

/* Check the new contents against every line of the file. */
static int check_digests(const struct manifest_edit *l, const struct manifest_edit_line *line,
			 int fd, struct err *err)
{
	size_t index = line->first;
	int r;

	do {
		line = &l->items[index];
		r = 0;
		for (uint32_t algs = line->algs; algs != 0 && r <= 0; algs &= algs - 1)
			r = has_digest(fd, line, (enum digest_id)__builtin_ctz(algs));
		for (uint32_t algs = line->algs_fallback; algs != 0 && r <= 0; algs &= algs - 1)
			r = has_digest(fd, line, (enum digest_id)__builtin_ctz(algs));
		index = line->next;
	} while (r > 0 && index != 0);
	if (r == 0)
		return err_set(err, -ENODATA, "the recovered contents do not match the manifest");
	return r < 0 ? err_set_errno(err, r) : 0;
}

/* Return whether the first `size` bytes of the file at `path` equal those of fd. */
static bool is_truncation(const struct subtree *tree, const char *path, uint64_t size, int fd)
{
	char *old = mem_alloc(2 * PIECE_BYTES), *new = old + PIECE_BYTES;
	int old_fd = subtree_open_regular(tree, path, NULL);
	bool is_equal = old_fd >= 0;

	for (uint64_t at = 0; at < size && is_equal; at += PIECE_BYTES) {
		size_t part = size - at < PIECE_BYTES ? (size_t)(size - at) : PIECE_BYTES;

		is_equal = fd_read_at(old_fd, old, part, at) == (int64_t)part &&
			   fd_read_at(fd, new, part, at) == (int64_t)part &&
			   memcmp(old, new, part) == 0;
	}
	(void)fd_close(old_fd); /* read-only descriptor */
	mem_free(old);
	return is_equal;
}

/*
 * Return whether the file at `path`, of `size` bytes, is evidently a damaged version of fd: it has
 * a whole sector of it other than zeros, or is not empty and has at most one wrong byte.
 */
static bool is_related(const struct subtree *tree, const char *path, uint64_t size, int fd)
{
	static const char zeros[SECTOR_BYTES];
	char old[SECTOR_BYTES], new[SECTOR_BYTES];
	int old_fd = subtree_open_regular(tree, path, NULL);
	bool has_sector = false;
	uint64_t wrong = 0;

	if (old_fd < 0)
		return false;
	for (uint64_t at = 0; at < size && !has_sector; at += SECTOR_BYTES) {
		size_t part = size - at < SECTOR_BYTES ? (size_t)(size - at) : SECTOR_BYTES;

		if (fd_read_at(old_fd, old, part, at) != (int64_t)part ||
		    fd_read_at(fd, new, part, at) != (int64_t)part) {
			wrong += SECTOR_BYTES;
			continue;
		}
		has_sector = part == SECTOR_BYTES && memcmp(old, new, part) == 0 &&
			     memcmp(old, zeros, part) != 0;
		for (size_t i = 0; i < part && wrong <= 1; i++)
			wrong += old[i] != new[i];
	}
	(void)fd_close(old_fd); /* read-only descriptor */
	return has_sector || (size > 0 && wrong <= 1);
}

/* Return whether a comparison with the recovered contents in fd casts doubt on the repair. */
static bool is_doubtful(const struct set_repair *s, const struct candidate *p, int fd)
{
	const struct manifest_edit_line *line = p->target->line;
	const uint64_t size = (uint64_t)p->seen.st_size;
	char *former;

	if (!stamp_is_guessed_move(&line->stamp) ||
	    is_related(&s->lines->tree, line->name, size, fd))
		return !p->is_certain && size < p->member->size &&
		       !is_truncation(&s->lines->tree, line->name, size, fd);
	former = path_join(span_str(s->set->base), span_str(p->member->name));
	log_error("%s: not repaired, because it resembles the former %s only in its metadata; "
		  "hint: to keep it, add --accept PATH to the usual update command once; to give "
		  "it the contents of that file, use 'ckcheck scrub --restore PATH %s'",
		  line->name, former, s->lines->name);
	mem_free(former);
	return true;
}

/* --- Replacing a file. */

/* Record that the file of `line` now is the verified open file. */
static void record_repaired(struct set_repair *s, const struct manifest_edit_line *line,
			    struct stamp stamp)
{
	size_t index = line->first;

	do {
		manifest_edit_set_verified(s->lines, &s->lines->items[index], stamp);
		index = s->lines->items[index].next;
	} while (index != 0);
	s->lines->history.repaired_files++;
	s->lines->history.repaired_s = clock_wall_ms() / 1000;
}

/* A hard link that is not a target gets no verdict, so log its repair. */
static void report_link(struct set_repair *s, const struct manifest_edit_line *link,
			const struct manifest_edit_line *repaired)
{
	for (size_t i = 0; i < s->target_count; i++) {
		if (s->targets[i].line->first != link->first)
			continue;
		s->targets[i].outcome = OUTCOME_REPAIRED;
		return;
	}
	log_warning("%s: repaired as a hard link to %s", link->name, repaired->name);
}

/* Move the other listed names of a corrupt file to the repaired one. Return their number. */
static uint64_t relink_others(struct set_repair *s, const struct candidate *p, int fd,
			      struct stamp stamp)
{
	const struct manifest_edit_line *own = p->target->line;
	uint64_t count = 0;

	for (size_t i = 0; i < s->lines->count && count + 1 < p->seen.st_nlink; i++) {
		const struct manifest_edit_line *line = &s->lines->items[i];

		if (line->name == NULL || line->first == own->first ||
		    !span_equal(line->digest, own->digest) ||
		    !relink(&s->lines->tree, line->name, &p->seen, fd))
			continue;
		record_repaired(s, line, stamp);
		report_link(s, line, own);
		count++;
	}
	return count;
}

/* Record a committed repair. `fd` is the new file, and `written` its stamp before the rename. */
static void finish_file(struct set_repair *s, const struct candidate *p, int fd,
			struct stamp written)
{
	const struct manifest_edit_line *line = p->target->line;
	uint64_t left = s->options->is_forced ? 0 : p->seen.st_nlink - 1;
	struct stat st;

	written.ctime_ns = 0; /* each new name changes the ctime */
	if (left > 0)
		left -= relink_others(s, p, fd, written);
	if (left > 0)
		log_warning("%s: %llu other hard %s the corrupt contents", line->name,
			    (unsigned long long)left,
			    left == 1 ? "link still has" : "links still have");
	if (fd_stat(fd, &st) == 0 && stamp_of(&st).mtime_ns == written.mtime_ns)
		written.ctime_ns = stamp_of(&st).ctime_ns;
	record_repaired(s, line, stamp_to_record(&written));
	p->target->outcome = OUTCOME_REPAIRED;
}

/* Return whether the ctime shows that a process changed the file after it last matched. */
static bool may_be_edited(const struct candidate *p)
{
	return !p->is_certain && p->seen.st_ctim.tv_sec >= (time_t)p->target->line->verified_s;
}

/*
 * Save the old version in the recovery directory, or else let restore_commit keep it next to the
 * file. Even a file with an unchanged stamp may have been edited, through a shared mapping.
 */
static int save_old_version(struct set_repair *s, const struct candidate *p, struct restore *file,
			    struct damaged_copy *copy, struct err *err)
{
	const char *name = p->target->line->name;
	int r = damaged_copy_save(copy, s->recovery->directory, &s->lines->tree, name, &p->seen,
				  err);

	file->discards_original = r == 0;
	if (r == 0 || r == -EAGAIN)
		return r;
	log_warning("%s: %s", name, err->text);
	return 0;
}

/* Warn if the caller was not allowed to give the replacement to the file's owner. */
static void warn_if_taken(const struct candidate *p, const struct stat *written)
{
	const struct manifest_edit_line *line = p->target->line;
	const struct file_access *former = &line->stamp.access;
	const bool was_owned = p->seen.st_nlink > 0 && p->seen.st_uid == former->uid;
	char *path;

	if (former->mode == 0 || written->st_uid == former->uid)
		return;
	path = hint_path(line->name);
	log_warning("%s: the repaired file belongs to uid %u instead of uid %u; hint: to give it "
		    "back, run as root: chown -h %u:%u %s",
		    line->name, (unsigned)written->st_uid, (unsigned)former->uid,
		    (unsigned)former->uid, (unsigned)(was_owned ? p->seen.st_gid : former->gid),
		    path);
	mem_free(path);
}

/* Save the old version, and move the checked replacement into place. */
static int commit_file(struct set_repair *s, const struct candidate *p, struct restore *file,
		       struct err *err)
{
	const char *name = p->target->line->name, *saved;
	struct damaged_copy copy = DAMAGED_COPY_INIT;
	int fd = fcntl(file->file.fd, F_DUPFD_CLOEXEC, 0);
	int r = fd < 0 ? err_set_errno(err, -errno) : 0;
	struct stat now;

	if (r == 0 && p->seen.st_nlink > 0)
		r = save_old_version(s, p, file, &copy, err);
	if (r == 0)
		r = restore_commit(file, err);
	/* An error may also occur after the rename. */
	if (r < 0 && subtree_stat(&s->lines->tree, name, &now) == 0 && now.st_ino == p->seen.st_ino)
		damaged_copy_remove(&copy);
	saved = copy.path.size > 0 ? copy.path.data : file->copy;
	if (saved != NULL) {
		log_warning("%s: the replaced version is saved as %s%s", name, saved,
			    may_be_edited(p) ? ", in case it was an edit" : "");
		/* Other files of the set may still need blocks of the old version. */
		(void)subtree_add(&s->lines->tree, s->recovery->directory,
				  &subtree_own); /* or they fail */
		set_sources_redirect(&s->sources, name, saved);
	}
	if (r == 0) {
		struct stamp written = { .size = p->member->size,
					 .mtime_ns = stamp_of(&file->written).mtime_ns,
					 .inode = file->written.st_ino,
					 .access = file_access_of(&file->written) };

		warn_if_taken(p, &file->written);
		finish_file(s, p, fd, written);
	}
	(void)fd_close(fd); /* the file has been synced, or is discarded */
	damaged_copy_release(&copy);
	return r;
}

/* A corrupt file keeps its mtime. A file that is restored on request gets the recorded one. */
static struct timespec choose_mtime(const struct set_repair *s, const struct candidate *p)
{
	const int64_t ns = 1000000000, recorded_ns = (int64_t)p->target->line->stamp.mtime_ns;
	const int64_t fraction_ns = (recorded_ns % ns + ns) % ns;

	if (!s->options->is_forced)
		return p->seen.st_mtim;
	return (struct timespec){ .tv_sec = (recorded_ns - fraction_ns) / ns,
				  .tv_nsec = fraction_ns };
}

/* Return the deepest directory above `path` that exists. The caller frees it. */
static char *existing_parent(const struct subtree *tree, const char *path)
{
	char *directory = path_dir(path);

	while (!subtree_has(tree, directory) && strcmp(directory, ".") != 0 &&
	       strcmp(directory, "/") != 0) {
		char *parent = path_dir(directory);

		mem_free(directory);
		directory = parent;
	}
	return directory;
}

/*
 * Compute the lost blocks of the set, once, if file f needs any. They are stored next to the file,
 * so that a repair needs no space on the recovery disk.
 */
static int solve_for(struct set_repair *s, const struct candidate *p, size_t f, struct err *err)
{
	int r;

	if (blocks_count_lost(&s->sources.blocks, &s->sources.volumes.set->files[f]) == 0)
		return 0;
	if (s->solve_result > 0) {
		char *directory = existing_parent(&s->lines->tree, p->target->line->name);

		s->solve_result =
			rebuild_solve(&s->rebuild, directory, s->options->jobs, &s->solve_err);
		mem_free(directory);
	}
	r = s->solve_result;
	if (r < 0 && r != -ENODATA) { /* the directory of the next file may be usable */
		rebuild_release(&s->rebuild);
		rebuild_init(&s->rebuild, &s->sources.blocks);
		s->solve_result = 1;
	}
	return r < 0 ? err_set(err, r, "%s", s->solve_err.text) : 0;
}

/*
 * Return the recorded access of a file, or else one for the caller alone. A user who has replaced
 * the file may also have replaced a directory that hid it, so only its owner then gets access.
 */
static struct file_access choose_access(const struct candidate *p)
{
	const struct manifest_edit_line *line = p->target->line;
	struct file_access access = line->stamp.access;

	if ((access.mode & 077) != 0 && has_changed_owner(p)) {
		log_warning("%s: its owner had changed, so it is restored for uid %u alone; hint: "
			    "check who can enter its directory before you restore the mode %03o",
			    line->name, (unsigned)access.uid, access.mode & 0777u);
		access.mode = (uint16_t)(access.mode & ~077u);
	}
	if (access.mode != 0)
		return access;
	log_warning("%s: its owner and mode are not recorded, so it is restored for you alone",
		    line->name);
	return (struct file_access){ .uid = geteuid(), .gid = getegid(), .mode = S_IFREG | 0600 };
}

/* Return 0, 1 if the file turns out to be doubtful, or a negative errno. */
static int replace_file(struct set_repair *s, const struct candidate *p, size_t f, struct err *err)
{
	struct manifest_edit_line *line = p->target->line;
	const struct file_access allowed = choose_access(p);
	const struct restore_target place = { .tree = &s->lines->tree,
					      .path = line->name,
					      .seen = &p->seen,
					      .set_time = choose_mtime(s, p),
					      .evidence.recorded = &allowed };
	struct restore file;
	int r = restore_open(&file, &place, err);

	if (r == 0)
		r = solve_for(s, p, f, err);
	if (r == 0)
		r = rebuild_write(&s->rebuild, f, file.file.fd, err);
	if (r == 0)
		r = check_digests(s->lines, line, file.file.fd, err);
	if (r == 0 && !s->options->is_forced && is_doubtful(s, p, file.file.fd)) {
		line->condition = CONDITION_DOUBTFUL;
		r = 1;
	}
	if (r == 0)
		r = commit_file(s, p, &file, err);
	restore_release(&file);
	return r;
}

/* Log a failed repair. Writes are fatal only in the file's directory, so name that as the place. */
static void log_failure(const struct subtree *tree, const char *name, int error,
			const struct err *err)
{
	const char *hint = error == -EACCES                       ? "make its directory writable"
			   : error == -EROFS                      ? "remount its disk read-write"
			   : error == -ENOSPC || error == -EDQUOT ? "free some space there"
								  : NULL;
	char *directory = existing_parent(tree, name);

	if (hint == NULL || strstr(err->text, "hint:") != NULL)
		log_error("cannot repair %s: %s", name, err->text);
	else
		log_error("cannot repair %s: %s in the directory %s; hint: %s", name, err->text,
			  directory, hint);
	mem_free(directory);
}

static void repair_candidate(struct set_repair *s, const struct candidate *p)
{
	size_t f = s->sources.files[p->member - s->set->members];
	struct err err;
	int r = 0;

	if (f == SIZE_MAX)
		r = err_set(&err, -ENODATA, "%s does not describe it", s->set->path);

	if (r == 0 && p->seen.st_nlink == 0) /* create no directories for a file that is lost */
		r = solve_for(s, p, f, &err);
	if (r == 0)
		r = replace_file(s, p, f, &err);
	if (r < 0)
		log_failure(&s->lines->tree, p->target->line->name, r, &err);
	if (r != 0)
		p->target->outcome = r > 0           ? OUTCOME_REFUSED
				     : r == -ENODATA ? OUTCOME_LOST
						     : OUTCOME_FAILED;
}

/* Return whether member m is no candidate, and its file f has been moved, deleted or edited. */
static bool is_changed_neighbor(const struct set_repair *s, size_t m, size_t f)
{
	const struct recovery_member *member = &s->set->members[m];
	const struct manifest_edit_line *line = recovery_line_of(s->recovery, member);
	const struct stat *st = &s->sources.blocks.stats[f];

	for (size_t i = 0; i < s->count; i++)
		if (s->candidates[i].member == member)
			return false;
	return line == NULL || st->st_nlink == 0 || line->condition == CONDITION_EDITED ||
	       (line->condition == CONDITION_GOOD && stamp_of(st).mtime_ns != line->stamp.mtime_ns);
}

/* If the set has too few recovery blocks only because other files have changed, name those. */
static void log_changed_neighbors(const struct set_repair *s)
{
	const struct blocks *b = &s->sources.blocks;
	struct failure_sample names = { .count = 0 };
	size_t count = 0, lost = 0;

	for (size_t m = 0; m < s->set->member_count; m++) {
		const size_t f = s->sources.files[m];
		const size_t n =
			f == SIZE_MAX ? 0 : blocks_count_lost(b, &b->volumes->set->files[f]);

		if (n == 0 || !is_changed_neighbor(s, m, f))
			continue;
		failure_sample_add(&names, b->sources[f]);
		count++;
		lost += n;
	}
	if (count > 0 && b->lost <= lost + b->volumes->recovery_count) {
		log_error("%zu of the lost blocks belong to %zu other file%s of the set that "
			  "%s missing or edited%s",
			  lost, count, count == 1 ? "" : "s", count == 1 ? "is" : "are",
			  failure_sample_text(&names));
		log_error(
			"hint: the repair is still possible: if those files were moved within the "
			"archive, run the usual update command; otherwise put them back as they "
			"were; then repeat the repair");
	}
	failure_sample_release(&names);
}

/* Repair s->candidates, whose targets are set, from s->set. */
static void repair_from_set(struct set_repair *s)
{
	size_t kept = 0;

	for (size_t i = 0; i < s->count; i++) {
		struct candidate p = { .target = s->candidates[i].target };

		p.member = recovery_member_of(s->recovery, s->set, p.target->line);
		if (p.member != NULL && !is_done(p.target) && examine(s, &p))
			s->candidates[kept++] = p;
	}
	s->count = kept;
	if (kept == 0)
		return;
	if (set_sources_open(&s->sources, s->recovery, s->set, s->options->jobs,
			     s->options->progress)) {
		rebuild_init(&s->rebuild, &s->sources.blocks);
		s->solve_result = 1;
		for (size_t i = 0; i < s->count; i++)
			if (!is_done(s->candidates[i].target))
				repair_candidate(s, &s->candidates[i]);
		if (s->solve_result == -ENODATA)
			log_changed_neighbors(s);
		rebuild_release(&s->rebuild);
	}
	set_sources_release(&s->sources);
}

/* --- Grouping the targets by set. */

struct attempt {
	const struct recovery_set *set;
	struct repair_target *target;
};

static int compare_attempts(const void *a, const void *b)
{
	const struct attempt *x = a, *y = b;

	if (x->set != y->set)
		return x->set < y->set ? -1 : 1;
	return x->target < y->target ? -1 : x->target > y->target;
}

void recovery_repair(struct recovery *r, struct repair_target *targets, size_t count,
		     const struct recovery_repair_options *options)
{
	struct set_repair s = { .recovery = r,
				.lines = r->lines,
				.options = options,
				.targets = targets,
				.target_count = count };
	struct attempt *attempts = NULL;
	size_t total = 0, cap = 0;

	for (size_t i = 0; i < count; i++) {
		struct recovery_set *sets[RECOVERY_SETS_OF_MAX];
		size_t set_count = recovery_sets_of(r, targets[i].line, sets);

		targets[i].outcome = set_count == 0 ? OUTCOME_UNPROTECTED : OUTCOME_LOST;
		for (size_t k = 0; k < set_count; k++) {
			attempts = mem_room(attempts, total, &cap, sizeof(*attempts));
			attempts[total++] =
				(struct attempt){ .set = sets[k], .target = &targets[i] };
		}
	}
	if (total > 0)
		qsort(attempts, total, sizeof(*attempts), compare_attempts);
	s.candidates = mem_zalloc(total, sizeof(*s.candidates));
	for (size_t i = 0; i < total;) {
		s.set = attempts[i].set;
		for (s.count = 0; i < total && attempts[i].set == s.set; i++)
			s.candidates[s.count++].target = attempts[i].target;
		repair_from_set(&s);
	}
	if (s.has_distrusted)
		authority_log_hint(s.lines);
	mem_free(s.candidates);
	mem_free(attempts);
}
