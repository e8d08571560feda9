/*
 * Repairs the damaged, missing and renamed files of one PAR2 set.
 *
 * The lost blocks are first reconstructed into an unnamed temporary file. Each damaged file is then
 * rebuilt next to the original, and replaces it. The original is kept under another name, so that
 * its intact blocks remain available for rebuilding other files.
 *
 * With --purge, which does not keep the originals, a file is repaired in place if all surviving
 * blocks are at their original positions: only the lost blocks are written. This needs no space for
 * a second copy. An interruption cannot damage any other block, so a later repair can finish the
 * job. That repair needs --overwrite-newer, because the interrupted one has changed the file's
 * mtime.
 */
#include "bin/ckcheck/par2/par2_repair.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/path.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/ckcheck/par2/blocks.h"
#include "bin/ckcheck/par2/rebuild.h"
#include "bin/ckcheck/repair/restore.h"
#include "bin/ckcheck/scan/file_access.h"
#include "bin/ckcheck/scan/writers.h"

#include "base/banned.h"

struct repair {
	const struct repair_config *config;
	const struct volumes *volumes;
	struct blocks blocks;
	enum repair_plan *plans; /* for each file */
	const struct aliases *aliases;
	struct rebuild rebuild;
	int reconstruct_error; /* 0, -ENODATA if too many blocks are lost, or another error */
	bool is_in_place; /* all located slices are at their original positions */
	char **copies; /* paths of the damaged originals */
	size_t copy_count;
};

/* --- Rebuilding a file. */

/*
 * Return whether a file outside the set is identical to file f, as after a rename. If so, store its
 * status in `st`.
 */
static bool find_renamed(const struct repair *r, size_t f, struct stat *st)
{
	const struct par2_file *file = &r->volumes->set->files[f];
	const struct block_location *first;

	if (file->slice_count == 0)
		return false;
	first = &r->blocks.locations[file->slice_first];
	if (!first->is_known)
		return false;
	if (first->source < r->volumes->set->file_count)
		return false; /* the first slice is in one of the set's own files */
	if (subtree_stat(r->volumes->tree, r->blocks.sources[first->source], st) < 0 ||
	    (uint64_t)st->st_size != file->size)
		return false;
	/* Every slice must be in that same file, at its original offset. */
	for (size_t i = 0; i < file->slice_count; i++)
		if (!first[i].is_known || first[i].source != first->source ||
		    first[i].offset != i * r->volumes->set->slice_size)
			return false;
	file_access_make_plain(r->volumes->tree, r->blocks.sources[first->source], st);
	return true;
}

/* Rebuild file f into a new file, which then replaces the damaged or missing one. */
static int replace_file(struct repair *repair, size_t f, struct err *err)
{
	struct stat renamed;
	/*
	 * The mtime of the oldest volume counts as the time of the set. The new file's permissions
	 * are derived from `evidence`: a renamed copy of the file, if there is one, and that
	 * volume.
	 */
	const struct restore_target target = {
		.tree = repair->volumes->tree,
		.path = repair->blocks.sources[f],
		.seen = &repair->blocks.stats[f],
		.set_time = repair->volumes->oldest.st_mtim,
		.evidence = { .renamed = find_renamed(repair, f, &renamed) ? &renamed : NULL,
			      .set = &repair->volumes->oldest }
	};
	struct restore file;
	int error = restore_open(&file, &target, err);

	if (error == 0)
		error = rebuild_write(&repair->rebuild, f, file.file.fd, err);
	if (error == 0)
		error = restore_commit(&file, err);
	/*
	 * file.copy is the name under which the damaged original has been kept. Read its intact
	 * blocks from there from now on.
	 */
	if (file.copy != NULL) {
		mem_free(repair->blocks.sources[f]);
		repair->blocks.sources[f] = mem_copy(file.copy, strlen(file.copy));
		/* List the original for the final cleanup, unless --purge must spare it (NULL). */
		repair->copies[repair->copy_count] = restore_detach_copy(&file, repair->config);
		repair->copy_count += repair->copies[repair->copy_count] != NULL ? 1 : 0;
	}
	restore_release(&file);
	return error;
}

/* --- Hard links. */

static bool is_same_file(const struct stat *a, const struct stat *b)
{
	return a->st_nlink > 0 && a->st_dev == b->st_dev && a->st_ino == b->st_ino;
}

/* Return whether another file of the set has the same inode but should differ. */
static bool has_conflicting_link(const struct repair *r, size_t f)
{
	const struct par2_file *files = r->volumes->set->files;

	for (size_t g = 0; g < r->volumes->set->file_count; g++)
		if (is_same_file(&r->blocks.stats[f], &r->blocks.stats[g]) &&
		    memcmp(&files[f].md5, &files[g].md5, sizeof(struct md5)) != 0)
			return true;
	return false;
}

/* After repairing file f in place, mark its other names in the set as intact. */
static void mark_links_repaired(struct repair *r, size_t f)
{
	for (size_t g = 0; g < r->volumes->set->file_count; g++)
		if (g != f && is_same_file(&r->blocks.stats[f], &r->blocks.stats[g]))
			r->blocks.states[g] = FILE_INTACT;
}

/* --- Repairing a file in place. */

/*
 * Write the lost blocks of file f into the damaged file fd, and sync it. Return -EAGAIN if the file
 * has changed since its verification. Its size is corrected first, so that a concurrent append is
 * not truncated later.
 */
static int write_lost(struct repair *r, size_t f, int fd, struct err *err)
{
	const struct par2_file *file = &r->volumes->set->files[f];
	struct stat now;
	int error = fd_stat(fd, &now);

	if (error == 0 && restore_has_changed(&r->blocks.stats[f], &now))
		return err_set_hinted(err, -EAGAIN, "it changed during the repair",
				      "run the repair again");
	if (error == 0 && (uint64_t)now.st_size != file->size &&
	    ftruncate(fd, (off_t)file->size) < 0)
		error = -errno;
	if (error == 0)
		error = rebuild_patch(&r->rebuild, f, fd);
	if (error == 0)
		error = fd_sync(fd);
	return error < 0 ? err_set_errno(err, error) : 0;
}

/*
 * Write the lost blocks of file f through fd, close fd, and restore the file's times. Fail with
 * -EBUSY if another process may have written to the file meanwhile. The mtime cannot reveal that,
 * because a file server may update it at any time.
 */
static int repair_in_place(struct repair *repair, size_t f, int fd, struct err *err)
{
	const char *path = repair->blocks.sources[f];
	int watch = writers_watch(fd), error;
	const int dir_fd = subtree_open_parent(repair->volumes->tree, path);
	const struct stat *old = &repair->blocks.stats[f];
	const struct timespec times[2] = { old->st_atim,
					   restore_mtime(old, repair->volumes->oldest.st_mtim) };
	struct stat now;
	bool has_other_writer;

	/*
	 * `watch` notices each process that closes the file after opening it for writing.
	 * writers_have_closed tells whether one has done so since the previous call.
	 */
	error = write_lost(repair, f, fd, err);
	has_other_writer = writers_have_closed(watch);
	if (fd_close(fd) < 0 && error == 0)
		error = err_set_errno(err, -EIO);
	(void)writers_have_closed(watch); /* discard the event from our own close */
	/* Only now that fd is closed can we see a writer that still has the file open. */
	if (!has_other_writer)
		has_other_writer = writers_check_none(repair->volumes->tree, path, NULL) < 0 ||
				   writers_have_closed(watch);
	/* A file that was removed, replaced or resized also shows another writer. */
	if (!has_other_writer)
		has_other_writer = subtree_stat(repair->volumes->tree, path, &now) < 0 ||
				   !is_same_file(old, &now) ||
				   (uint64_t)now.st_size != repair->volumes->set->files[f].size;
	fd_release(watch);
	if (error == 0 && has_other_writer)
		error = err_set(err, -EBUSY,
				"another process opened it for writing during the repair, so it "
				"may contain data from both");
	if (error == 0 && utimensat(dir_fd, path_name(path), times, AT_SYMLINK_NOFOLLOW) < 0)
		log_warning("cannot restore the modification time of %s", path);
	fd_release(dir_fd);
	if (error == 0)
		mark_links_repaired(repair, f);
	return error;
}

/* Return whether file f has grown, or has been written since the set was. */
static bool may_hold_edit(const struct repair *r, size_t f)
{
	return (uint64_t)r->blocks.stats[f].st_size > r->volumes->set->files[f].size ||
	       repair_may_be_edited(&r->blocks.stats[f], r->volumes->oldest.st_mtim);
}

/*
 * Return whether file f may be repaired in place. That is ruled out for:
 *
 * - a file with read errors, because a failing disk may not store data in the same sectors;
 * - a file without any of its own blocks, which may be an unrelated file that was linked here;
 * - a set with unrecoverable blocks, because its damaged originals are kept.
 */
static bool can_repair_in_place(const struct repair *r, size_t f)
{
	if (!r->config->overwrites_newer && may_hold_edit(r, f))
		return false; /* its contents must be kept */
	return r->config->is_purging && r->is_in_place && r->reconstruct_error == 0 &&
	       r->blocks.states[f] == FILE_DAMAGED && blocks_file_has_own(&r->blocks, f) &&
	       !has_conflicting_link(r, f);
}

/* Repair file f in place if possible, and otherwise replace it. In a dry run, only check it. */
static int repair_file(struct repair *r, size_t f, struct err *err)
{
	int fd = -1, error = restore_check(r->volumes->tree, r->blocks.sources[f], err);

	if (error == 0 && r->blocks.states[f] != FILE_MISSING)
		error = aliases_check(r->aliases, r->blocks.sources[f], err);
	if (error < 0 || r->config->is_dry_run)
		return error;
	if (can_repair_in_place(r, f))
		fd = subtree_open(r->volumes->tree, r->blocks.sources[f],
				  O_WRONLY | O_NOCTTY | O_NONBLOCK);
	return fd < 0 ? replace_file(r, f, err) : repair_in_place(r, f, fd, err);
}

/* --- Choosing the files. */

static bool needs_repair(const struct repair *r, size_t f)
{
	return r->plans[f] == REPAIR_RESTORE && r->blocks.states[f] != FILE_INTACT &&
	       r->blocks.states[f] != FILE_UNREADABLE;
}

/*
 * Return whether blocks of file f were found in request->searched, the extra files that the user
 * supplied. Mark each of those that holds one in request->is_used.
 */
static bool uses_searched(const struct repair *r, const struct par2_repair_request *request,
			  size_t f)
{
	const struct par2_set *set = r->volumes->set;
	const struct block_location *locations = r->blocks.locations + set->files[f].slice_first;
	bool is_found = false;

	for (size_t i = 0; i < set->files[f].slice_count; i++) {
		size_t searched_index;

		if (!locations[i].is_known)
			continue;
		/* The sources are the set's files, then the searched files, then any others. */
		if (locations[i].source < set->file_count)
			continue;
		searched_index = locations[i].source - set->file_count;
		if (searched_index >= request->searched.count)
			continue;
		request->is_used[searched_index] = true;
		is_found = true;
	}
	return is_found;
}

/*
 * Decide for each file whether to restore, ignore or keep it, in r->plans. Return the number of
 * files that are kept because they are newer than the set.
 *
 * A file is selected if it has blocks in one of the extra files that the user supplied
 * (request->searched). If the user named files of the set (is_named is not NULL), those are
 * selected too. Otherwise, selects_all decides for the whole set.
 */
static size_t make_plans(struct repair *repair, const struct par2_repair_request *request)
{
	size_t count = repair->volumes->set->file_count, newer_count = 0;
	/* True if there are no extra files, or if one of them holds a block of this set. */
	bool selects_all = request->searched.count == 0;

	repair->plans = mem_zalloc(count, sizeof(*repair->plans));
	/* A file with blocks in a searched file is always selected. */
	for (size_t f = 0; f < count; f++) {
		repair->plans[f] =
			uses_searched(repair, request, f) ? REPAIR_RESTORE : REPAIR_IGNORE;
		selects_all |= repair->plans[f] == REPAIR_RESTORE;
	}
	/* Tell the caller if the whole set is skipped. */
	*request->is_passed_over = request->is_named == NULL && !selects_all;
	for (size_t f = 0; f < count; f++) {
		bool is_selected = request->is_named == NULL ? selects_all : request->is_named[f];

		if (is_selected)
			repair->plans[f] = REPAIR_RESTORE;
		/* A file that was written after the set may hold an edit. */
		if (needs_repair(repair, f) && !repair->config->overwrites_newer &&
		    blocks_file_is_newer(&repair->blocks, f)) {
			repair->plans[f] = REPAIR_KEEP_NEWER;
			newer_count++;
		}
	}
	return newer_count;
}

/* Return whether a block was found in a file of the set that is being repaired. */
static bool is_in_repaired_file(const struct repair *r, const struct par2_set *set,
				const struct block_location *location)
{
	return location->is_known && location->source < set->file_count &&
	       needs_repair(r, location->source);
}

/*
 * Return whether the damaged originals must be kept, because one of them holds a block of a file
 * that is not being repaired now.
 */
static bool are_copies_needed(const struct repair *r)
{
	const struct par2_set *set = r->volumes->set;

	for (size_t f = 0; f < set->file_count; f++) {
		const struct block_location *locations =
			r->blocks.locations + set->files[f].slice_first;

		for (size_t i = 0; i < set->files[f].slice_count; i++)
			if (r->plans[f] != REPAIR_RESTORE &&
			    is_in_repaired_file(r, set, &locations[i]))
				return true;
	}
	return false;
}

/* --- Repairing the set. */

/* Compute the lost blocks if a selected file needs them. Return 0, or an error after a message. */
static int reconstruct_lost(struct repair *r, const char *path)
{
	const struct par2_set *set = r->volumes->set;
	size_t needed = 0;
	struct err err;
	int error;

	for (size_t f = 0; f < set->file_count; f++)
		needed += needs_repair(r, f) ? blocks_count_lost(&r->blocks, &set->files[f]) : 0;
	if (needed == 0)
		return 0;
	/* Without a directory, this only checks that the recovery blocks suffice. */
	error = rebuild_solve(&r->rebuild, r->config->is_dry_run ? NULL : r->volumes->directory,
			      r->config->jobs, &err);
	if (error < 0)
		log_error_cause(&err, "cannot repair from %s", path);
	return error;
}

static void write_verdict(const struct repair *r, struct out *out, const char *verdict, size_t f)
{
	char *path = volumes_path(r->volumes, r->volumes->set->files[f].name);

	repair_write_verdict(r->config, out, verdict, path);
	mem_free(path);
}

/*
 * Carry out the plan for file f, write its verdict, and return its exit status. A file that is kept
 * because it is newer does not count as a failure here.
 */
static enum exit_code restore_file(struct repair *r, size_t f, struct out *out)
{
	enum file_state state = r->blocks.states[f];
	const struct par2_file *file = &r->volumes->set->files[f];
	struct err err;

	if (r->plans[f] == REPAIR_IGNORE)
		return EXIT_YES;
	if (state == FILE_INTACT || r->plans[f] == REPAIR_KEEP_NEWER) {
		write_verdict(r, out, state == FILE_INTACT ? "OK" : "NEWER", f);
		return EXIT_YES;
	}
	if (state == FILE_UNREADABLE) {
		write_verdict(r, out, "UNREADABLE", f);
		return EXIT_IO;
	}
	if (r->reconstruct_error < 0 && blocks_count_lost(&r->blocks, file) > 0) {
		/* -ENODATA means that there are too few recovery blocks. */
		bool is_lost = r->reconstruct_error == -ENODATA;

		write_verdict(r, out, is_lost ? "LOST" : "FAILED", f);
		return is_lost ? EXIT_NO : EXIT_IO;
	}
	if (repair_file(r, f, &err) < 0) {
		log_error_cause(&err, "cannot repair %s", file->name);
		write_verdict(r, out, "FAILED", f);
		return EXIT_IO;
	}

	write_verdict(r, out, r->config->is_dry_run ? "REPAIRABLE" : "REPAIRED", f);
	return EXIT_YES;
}

/* Restore missing files first, so that a NAME.damaged copy cannot take one of their names. */
static enum exit_code restore_files(struct repair *r, struct out *out)
{
	enum exit_code code = EXIT_YES;

	for (size_t f = 0; f < r->volumes->set->file_count; f++)
		if (r->blocks.states[f] == FILE_MISSING)
			code = exit_worse(code, restore_file(r, f, out));
	for (size_t f = 0; f < r->volumes->set->file_count; f++)
		if (r->blocks.states[f] != FILE_MISSING)
			code = exit_worse(code, restore_file(r, f, out));
	return code;
}

/* Return whether to remove the damaged originals, after a repair with the exit status `code`. */
static bool should_purge(const struct repair *r, enum exit_code code)
{
	return r->config->is_purging != 0 && code == EXIT_YES && !are_copies_needed(r);
}

/*
 * Reconstruct the lost blocks, repair the selected files, and purge the damaged originals if that
 * was requested and is safe.
 */
static enum exit_code repair_set(struct repair *repair, const char *path, struct out *out)
{
	const struct par2_set *set = repair->volumes->set;
	enum exit_code code;

	rebuild_init(&repair->rebuild, &repair->blocks);
	repair->copies = mem_zalloc(set->file_count, sizeof(*repair->copies));
	repair->is_in_place = blocks_are_in_place(&repair->blocks);
	/* Tell the progress meter how much will be written: the lost blocks, or whole files. */
	for (size_t f = 0; f < set->file_count && !repair->config->is_dry_run; f++) {
		uint64_t lost_bytes =
			blocks_count_lost(&repair->blocks, &set->files[f]) * set->slice_size;

		if (needs_repair(repair, f))
			progress_expect(repair->volumes->progress, can_repair_in_place(repair, f)
									   ? lost_bytes
									   : set->files[f].size);
	}
	repair->reconstruct_error = reconstruct_lost(repair, path);
	code = restore_files(repair, out);
	restore_finish_copies(repair->volumes->tree, repair->copies, repair->copy_count,
			      should_purge(repair, code), path);
	rebuild_release(&repair->rebuild);
	return code;
}

enum exit_code par2_repair(const struct volumes *volumes, const char *path,
			   const struct par2_repair_request *request, struct out *out)
{
	struct repair repair = { .config = request->config,
				 .volumes = volumes,
				 .aliases = request->aliases };
	enum exit_code code;
	size_t newer_count;

	blocks_find(&repair.blocks, volumes, NULL, request->searched, repair.config->jobs);
	newer_count = make_plans(&repair, request);
	code = exit_worse(repair_set(&repair, path, out), newer_count > 0 ? EXIT_NO : EXIT_YES);
	/* The rows come before the summary. Write errors are reported at exit. */
	(void)out_flush(out);
	repair_log_newer(path, newer_count);
	if (code == EXIT_YES && request->is_named == NULL && volumes->recovery_count == 0) {
		volumes_log_no_recovery(path);
		code = EXIT_NO;
	}
	mem_free(repair.plans);
	blocks_release(&repair.blocks);
	return code;
}
