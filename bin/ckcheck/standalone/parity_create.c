/*
 * Creates the RAID 5 or RAID 6 parity files for `ckcheck parity`.
 *
 * Reads all input files in a single interleaved pass. It commits the parity files
 * only if no input changed during that pass, because parity over a mixture of two versions could
 * restore neither.
 */
#include "bin/ckcheck/standalone/parity_create.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/path.h"
#include "cli/progress.h"
#include "codec/manifest/parity.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/ckcheck/par2/protect_write.h"
#include "bin/ckcheck/raid/raid_set.h"
#include "bin/ckcheck/repair/directory_access.h"
#include "bin/ckcheck/repair/encode.h"
#include "bin/ckcheck/repair/restore_access.h"
#include "bin/ckcheck/repair/slices.h"
#include "bin/ckcheck/scan/chdir.h"
#include "bin/ckcheck/scan/file_access.h"
#include "bin/ckcheck/scan/hash_source.h"
#include "bin/ckcheck/set/set_kind.h"
#include "bin/ckcheck/standalone/parity_guard.h"

#include "base/banned.h"

struct parity_context {
	const struct parity_config *config;
	struct parity_set *set;
	struct stat stats[PARITY_DATA_MAX]; /* of the inputs, taken before reading */
	struct file_replace outputs[PARITY_SUMS_MAX];
	uint64_t offset; /* where the parity data starts in a parity file */
	struct parity_guard guard;
	struct subtree tree; /* the base directory */
	struct slice_reader reader;
	struct progress progress;
};

/* --- Input and output files. */

static bool is_named(const struct parity_set *set, struct span name)
{
	for (size_t f = 0; f < set->data_count + set->parity_count; f++)
		if (span_equal(span_str(set->files[f].name), name))
			return true;
	return false;
}

static enum exit_code reject_outside(const char *path)
{
	log_error_hint(LOG_TEXT("cannot use %s: not a relative path inside the base directory, "
				"without symbolic links",
				path),
		       "set the base directory with -C DIR");
	return EXIT_USAGE;
}

static enum exit_code check_name(const struct parity_context *parity, const char *path)
{
	struct stat st;

	if (!path_is_inside(path_strip_dot(path)) ||
	    subtree_stat(&parity->tree, path, &st) == SUBTREE_LINK)
		return reject_outside(path);
	if (is_named(parity->set, path_strip_dot(path))) {
		log_error("cannot use %s: specified twice", path);
		return EXIT_USAGE;
	}
	return EXIT_YES;
}

/* Reject a second name for the same file: one damaged block would count as two lost blocks. */
static enum exit_code reject_second_name(const char *path, const char *other)
{
	log_error("cannot use %s: same file as %s", path, other);
	return EXIT_USAGE;
}

/*
 * Check the input files, and add them to the set as its data files. They are all examined first,
 * because the block size depends on the largest.
 */
static enum exit_code add_operands(struct parity_context *parity, struct opt_operands operands)
{
	const bool is_parity = false;
	uint64_t largest = 0;

	if (operands.count > PARITY_DATA_MAX) {
		log_error("cannot create parity for more than %d files", PARITY_DATA_MAX);
		return EXIT_USAGE;
	}
	for (size_t i = 0; i < operands.count; i++) {
		const char *path = operands.items[i];
		int r = subtree_stat_regular(&parity->tree, path, &parity->stats[i]);

		if (r == SUBTREE_OUTSIDE || r == SUBTREE_LINK)
			return reject_outside(path);
		if (r < 0) {
			subtree_log_error(path, r);
			return exit_from_errno(r == SUBTREE_NOT_REGULAR ? -EINVAL : r);
		}
		/* The modes of the inputs limit those of the parity files. */
		file_access_make_plain(&parity->tree, path, &parity->stats[i]);
		/* Refuse a file that an earlier operand names too, perhaps through a hard link. */
		for (size_t j = 0; j < i; j++)
			if (parity->stats[j].st_dev == parity->stats[i].st_dev &&
			    parity->stats[j].st_ino == parity->stats[i].st_ino)
				return reject_second_name(path, operands.items[j]);
		if ((uint64_t)parity->stats[i].st_size > largest)
			largest = (uint64_t)parity->stats[i].st_size;
	}
	parity->set->block_size = parity_block_size(largest);
	for (size_t i = 0; i < operands.count; i++) {
		enum exit_code code = check_name(parity, operands.items[i]);

		if (code != EXIT_YES)
			return code;
		parity_add(parity->set, path_strip_dot(operands.items[i]),
			   (uint64_t)parity->stats[i].st_size, is_parity);
		parity->progress.bytes_total += (uint64_t)parity->stats[i].st_size;
	}
	return EXIT_YES;
}

/* Return whether an existing file may be replaced by parity. If not, log the reason. */
static bool may_replace(const struct parity_context *parity, const char *path,
			const struct stat *st)
{
	bool is_protected = false;

	for (size_t f = 0; f < parity->set->data_count; f++)
		is_protected |= parity->stats[f].st_dev == st->st_dev &&
				parity->stats[f].st_ino == st->st_ino;
	if (is_protected)
		log_error("cannot replace %s: it is one of the input files", path);
	else if (!is_raid_file(&parity->tree, path))
		log_error("cannot replace %s: not a parity file", path);
	else if (!parity->config->is_replacing)
		log_error_hint(LOG_TEXT("cannot create %s: file exists", path),
			       "verify the files with 'ckcheck check', then use --replace");
	else
		return true;
	return false;
}

/* Check the paths of -o, and add them to the set as its parity files. */
static enum exit_code add_outputs(struct parity_context *parity)
{
	const struct opt_texts *outputs = &parity->config->outputs;
	const bool is_parity = true;

	if (outputs->count == 0 || outputs->count > PARITY_SUMS_MAX) {
		log_error_hint("-o FILE is required, once or twice",
			       "a second parity file, on another disk, allows two lost files to be "
			       "restored");
		return EXIT_USAGE;
	}
	for (size_t i = 0; i < outputs->count; i++) {
		enum exit_code code = check_name(parity, outputs->items[i]);
		struct stat st;
		int r;

		if (code == EXIT_YES)
			code = raid_file_check_version(&parity->tree, outputs->items[i]);
		if (code != EXIT_YES)
			return code;
		if (set_kind_of(&parity->tree, outputs->items[i]) == SET_PAR2) {
			log_error("cannot use %s: it would be read as a PAR2 file",
				  outputs->items[i]);
			return EXIT_USAGE;
		}
		r = subtree_stat(&parity->tree, outputs->items[i], &st);
		if (subtree_is_unknown(r)) { /* the lookup does not show whether it exists */
			subtree_log_error(outputs->items[i], r);
			return exit_from_errno(r);
		}
		if (r == 0 && !may_replace(parity, outputs->items[i], &st))
			return EXIT_NO;
		parity_add(parity->set, path_strip_dot(outputs->items[i]),
			   parity_length(parity->set), is_parity);
	}
	return EXIT_YES;
}

/* --- Computing the parity. */

/*
 * The `load` callback of struct encode_job: read `size` bytes at offset `at` of an input file, and
 * add them to its CRCs. Return 1, 0 if the file ends before `at`, or a negative errno.
 */
static int load_input(void *context, size_t index, uint64_t at, char *to, size_t size)
{
	struct parity_context *parity = context;
	struct parity_file *file = &parity->set->files[index];
	uint64_t left = at < file->size ? file->size - at : 0;
	int r;

	if (left == 0)
		return 0;
	r = slice_read(&parity->reader, file->name, at, file->size, to, size);
	if (r < 0)
		return r;
	left = left < size ? left : size; /* the CRCs exclude the zero padding */
	parity_add_crc(file, parity->set->block_size, at, span_of(to, (size_t)left));
	parity_guard_add(&parity->guard, index, at, span_of(to, (size_t)left));
	return 1;
}

/*
 * The `done` callback of struct encode_job: write the computed piece at offset `at` to each parity
 * file, and add it to that file's CRCs.
 */
static int write_parity(void *context, uint64_t at, char *const *sums, size_t size,
			struct thread_pool *pool)
{
	struct parity_context *parity = context;
	int r = 0;

	(void)pool;
	for (size_t i = 0; i < parity->set->parity_count && r == 0; i++) {
		const struct span bytes = span_of(sums[i], size);

		parity_add_crc(&parity->set->files[parity->set->data_count + i],
			       parity->set->block_size, at, bytes);
		r = fd_write_at(parity->outputs[i].fd, bytes, parity->offset + at);
	}
	return r;
}

/* Return 0 if no input has changed since it was first examined, or else -EAGAIN. */
static int check_unchanged(const struct parity_context *parity, struct err *err)
{
	for (size_t f = 0; f < parity->set->data_count; f++) {
		const struct stat *old = &parity->stats[f];
		struct stat now;

		if (subtree_stat(&parity->tree, parity->set->files[f].name, &now) < 0 ||
		    hash_source_has_changed(old, &now, parity->set->files[f].size))
			return err_set(err, -EAGAIN, "%s changed while it was being read",
				       parity->set->files[f].name);
	}
	return 0;
}

static void restrict_to_inputs(const struct parity_context *parity, int fd, const char *path)
{
	struct directory_access access;

	restore_access_restrict(fd, path, parity->stats, parity->set->data_count);
	directory_access_begin(&access, fd, path);
	for (size_t f = 0; f < parity->set->data_count; f++)
		directory_access_add(&access, parity->set->files[f].name);
	directory_access_end(&access, fd);
}

/* Open a new parity file, which is no more accessible than any input or the file it replaces. */
static int open_output(struct parity_context *parity, size_t index, struct err *err)
{
	const char *path = parity->config->outputs.items[index];
	const int dir_fd = subtree_open_parent(&parity->tree, path);
	struct file_replace *file = &parity->outputs[index];
	int r = dir_fd < 0 ? subtree_explain(err, dir_fd)
			   : file_replace_open_at(file, dir_fd, path, err);
	struct stat old;

	fd_release(dir_fd);
	if (r == 0)
		r = file_set_default_mode(file, err);
	if (r == 0)
		restrict_to_inputs(parity, file->fd, path);
	if (r == 0 && subtree_stat(&parity->tree, path, &old) == 0) {
		file_access_make_plain(&parity->tree, path, &old);
		restore_access_restrict(file->fd, path, &old, 1);
	}
	return r;
}

/* Compute the parity files, and write and sync them with their checksum tables. */
static int write_outputs(struct parity_context *parity, struct err *err)
{
	/* Exponent 0 gives the plain XOR of RAID 5, and exponent 1 the second sum of RAID 6. */
	const uint16_t exponents[PARITY_SUMS_MAX] = { 0, 1 };
	const struct encode_job job = { .jobs = parity->config->jobs,
					.slice_count = parity->set->data_count,
					.slice_size = parity_length(parity->set),
					.exponents = exponents,
					.sum_count = parity->set->parity_count,
					.context = parity,
					.load = load_input,
					.done = write_parity };
	struct buf table = BUF_INIT(LIMIT_PARITY_TABLE_BYTES);
	int r = parity_write(parity->set, &table); /* only to determine the table's size */

	if (r < 0)
		r = err_set(err, r, "the table of file names and checksums is too large");
	parity->offset = parity_offset(table.size);
	for (size_t i = 0; i < parity->set->parity_count && r == 0; i++)
		r = open_output(parity, i, err);
	if (r == 0) { /* compute and write the parity, and check that no input has changed */
		r = encode_run(&job);
		r = r < 0 ? err_set_errno(err, r) : check_unchanged(parity, err);
	}
	/* Build the table again, now that the CRCs are known. */
	buf_reset(&table);
	if (r == 0)
		r = parity_write(parity->set, &table);
	for (size_t i = 0; i < parity->set->parity_count && r == 0; i++) {
		r = raid_set_write_table(parity->outputs[i].fd, buf_span(&table), job.slice_size);
		if (r == 0) /* sync first, so that the two commits are close together */
			r = fd_sync(parity->outputs[i].fd);
		r = r < 0 ? err_set_errno(err, r) : 0;
	}
	buf_release(&table);
	return r;
}

static enum exit_code make_parity(struct parity_context *parity, struct opt_operands operands)
{
	enum exit_code code = add_operands(parity, operands);
	struct err err;
	int r;

	if (code == EXIT_YES)
		code = add_outputs(parity);
	if (code != EXIT_YES)
		return code;
	parity_guard_open(&parity->guard, &parity->tree, parity->set);
	progress_start(&parity->progress, (enum progress_mode)parity->config->progress);
	r = write_outputs(parity, &err);
	progress_end(&parity->progress);
	if (r == 0 && !parity_guard_allows(&parity->guard, parity->stats))
		return EXIT_NO;
	for (size_t i = 0; i < parity->set->parity_count && r == 0; i++)
		r = file_replace_commit(&parity->outputs[i], &err);
	if (r < 0)
		log_error_cause(&err, "cannot write %s", parity->config->outputs.items[0]);
	return r < 0 ? exit_not_written(r) : EXIT_YES;
}

static void write_rows(const struct parity_context *parity, struct out *out)
{
	for (size_t i = 0; i < parity->set->parity_count; i++)
		protect_write_row(out, parity->config->outputs.items[i],
				  parity->set->files[parity->set->data_count + i].block_count,
				  parity->set->block_size);
}

enum exit_code parity_create(const struct parity_config *config, struct opt_operands operands,
			     struct out *out)
{
	struct parity_context parity = {
		.config = config, .reader = SLICE_READER_INIT(&parity.tree, &parity.progress)
	};
	struct chdir_scope working_directory;
	enum exit_code code = EXIT_NO_INPUT;

	parity.set = parity_new();
	for (size_t i = 0; i < PARITY_SUMS_MAX; i++)
		parity.outputs[i] = (struct file_replace)FILE_REPLACE_INIT;
	if (chdir_enter(&working_directory, parity.config->directory, &subtree_named)) {
		subtree_init(&parity.tree, SUBTREE_NO_LINKS);
		/* If this fails, opening a file reports the error. */
		(void)subtree_add(&parity.tree, ".", &subtree_named);
		code = make_parity(&parity, operands);
		if (code == EXIT_YES && parity.config->is_json)
			write_rows(&parity, out);
		chdir_leave(&working_directory);
	}
	parity_guard_release(&parity.guard);
	slice_reader_release(&parity.reader);
	subtree_release(&parity.tree);
	for (size_t i = 0; i < PARITY_SUMS_MAX; i++)
		file_replace_release(&parity.outputs[i]);
	parity_free(parity.set);
	return code;
}
