/*
 * Collects the files that `ckcheck protect` names, divides them into slices, and creates their PAR2
 * set.
 *
 * File names are stored relative to a base directory, normally the one that
 * contains the set, so that the set and its files can be moved together. The set is committed only
 * once it is complete, and never overwrites an existing set.
 */
#include "bin/ckcheck/standalone/par2_create.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/path.h"
#include "cli/progress.h"
#include "collections/map.h"
#include "os/log.h"
#include "bin/ckcheck/par2/protect_hash.h"
#include "bin/ckcheck/par2/protect_write.h"
#include "bin/ckcheck/par2/volumes.h"
#include "bin/ckcheck/scan/chdir.h"
#include "bin/ckcheck/scan/file_access.h"
#include "bin/ckcheck/scan/hash_source.h"
#include "bin/ckcheck/scan/sidecars.h"
#include "bin/ckcheck/scan/walk.h"

#include "base/banned.h"

enum {
	BLOCK_BYTES_MIN = 4096,
	BLOCKS = 2000 /* approximate default number of blocks */
};

struct protect {
	const struct protect_config *config;
	struct out *out;
	struct par2_set *set;
	char directory[PATH_MAX]; /* absolute path of the base directory */
	struct subtree tree; /* the base directory */
	/* The directory of the current operand, or the operand itself if it is a directory. */
	char real_prefix[PATH_MAX]; /* its absolute path, without links */
	size_t prefix_size; /* the length of its spelling in the paths of its files */
	struct map names; /* name -> index into stats */
	struct stat *stats; /* taken before reading */
	char **paths; /* in the order of set->files */
	struct protect_hash *hash; /* background MD5 computation; NULL once finished */
	uint64_t bytes, empty_files;
	enum exit_code code;
};

static void reject_file(struct protect *p, const char *path, const char *why, const char *hint,
			enum exit_code code)
{
	log_error_hint(LOG_TEXT("%s: %s", path, why), "%s", hint);
	p->code = exit_worse(p->code, code);
}

/*
 * Resolve the first `size` bytes of `path`, the directory with which the paths of an operand's
 * files begin, into p->real_prefix. This is done only once, because the directories below it may be
 * renamed during the walk. Return false after logging an error.
 */
static bool resolve_prefix(struct protect *p, const char *path, size_t size)
{
	char *prefix = size == 0 ? mem_copy(".", 1) : mem_copy(path, size);
	int error = realpath(prefix, p->real_prefix) == NULL ? -errno : 0;
	struct err err;

	mem_free(prefix);
	while (size > 1 && path[size - 1] == '/')
		size--;
	p->prefix_size = size;
	if (error < 0) {
		(void)err_set_errno(&err, error);
		reject_file(p, path, err.text, err.hint, EXIT_IO);
	}
	return error == 0;
}

/* Return path relative to the base directory, or NULL if it is outside. The caller frees it. */
static char *name_of(const struct protect *p, const char *path)
{
	const char *rest = path + p->prefix_size;
	char *full = path_join(span_str(p->real_prefix), span_str(rest + strspn(rest, "/")));
	char *name = NULL;
	size_t size = strcmp(p->directory, "/") == 0 ? 0 : strlen(p->directory);

	if (strncmp(full, p->directory, size) == 0 && full[size] == '/')
		name = mem_copy(full + size + 1, strlen(full + size + 1));
	mem_free(full);
	return name;
}

/*
 * Add a regular file to the set. Skip it if it is empty or has been added already, and reject it if
 * it is outside the base directory or the set is full.
 */
static void add_file(struct protect *p, const char *path, const struct stat *st)
{
	char *name = name_of(p, path);
	size_t index = p->set->file_count;

	if (name == NULL) {
		reject_file(p, path, "outside the base directory of the set",
			    "set the base directory with -C DIR", EXIT_USAGE);
	} else if (st->st_size == 0) {
		p->empty_files++;
	} else if (index == PAR2_SLICES_MAX) {
		reject_file(p, path, "a set is limited to 32768 files",
			    "create one set per subdirectory", EXIT_USAGE);
	} else if (map_add(&p->names, span_str(name), index)) { /* the name is new */
		struct par2_file *file = par2_add_file(p->set);

		file->name = name;
		file->size = (uint64_t)st->st_size;
		p->stats = mem_resize(p->stats, index + 1, sizeof(*p->stats));
		memcpy(&p->stats[index], st, sizeof(*st));
		file_access_make_plain(&p->tree, path, &p->stats[index]);
		p->bytes += file->size;
		return; /* the set now owns `name` */
	}
	mem_free(name);
}

static bool add_walked(void *context, const char *path, const struct stat *st)
{
	struct protect *p = context;

	add_file(p, path, st);
	return p->code == EXIT_YES;
}

/* Add the file that an operand names, or with -r the files below a directory. */
static void add_operand(struct protect *p, const char *path)
{
	struct walk_config walk_config = {
		.tree = &p->tree, .fn = add_walked, .context = p, .limits = &p->config->limits
	};
	struct stat st;
	struct err err;
	int error = subtree_stat(&subtree_named, path, &st);

	if (error < 0) {
		(void)subtree_explain(&err, error);
		reject_file(p, path, err.text, err.hint, exit_from_errno(error));
	} else if (S_ISREG(st.st_mode) && subtree_lstat(&subtree_named, path, &st) == 0 &&
		   S_ISLNK(st.st_mode)) {
		/* stat has found a regular file, but lstat shows that a link leads to it. */
		reject_file(p, path, "is a symbolic link, and a repair follows none",
			    "protect its target", EXIT_USAGE);
	} else if (S_ISREG(st.st_mode)) {
		if (resolve_prefix(p, path, path_prefix(path).len))
			add_file(p, path, &st);
	} else if (!S_ISDIR(st.st_mode)) {
		reject_file(p, path, "not a regular file", "", EXIT_IO);
	} else if (!p->config->is_recursive) {
		reject_file(p, path, "is a directory", "use -r to include its files", EXIT_IO);
	} else if (resolve_prefix(p, path, strlen(path))) { /* a directory, with -r */
		(void)subtree_add(&p->tree, path, &subtree_named); /* the walk reports any error */
		walk(path, &walk_config);
		if (walk_config.links_skipped > 0)
			log_warning("symbolic links skipped: %llu",
				    (unsigned long long)walk_config.links_skipped);
		if (walk_config.failures > 0)
			p->code = exit_worse(p->code, EXIT_IO);
	}
}

static uint64_t count_slices(const struct par2_set *set, uint64_t slice_size)
{
	uint64_t count = 0;

	for (size_t f = 0; f < set->file_count; f++)
		count += par2_slices_of(set->files[f].size, slice_size);
	return count;
}

/*
 * Choose a slice size that gives about BLOCKS slices. Reduce it while padding would add more than
 * an eighth to the data, as with many small files, and increase it to stay within PAR2_SLICES_MAX.
 * The result never exceeds what a reader accepts.
 */
static uint64_t choose_slice_size(const struct protect *p)
{
	const uint64_t unit = BLOCK_BYTES_MIN;
	/* All sizes are rounded up to a multiple of `unit`. */
	uint64_t size = (p->bytes / BLOCKS + unit) / unit * unit;

	/* Halve the size while the padded slices exceed the data by more than an eighth. */
	while (size > unit && count_slices(p->set, size) * size > p->bytes + p->bytes / 8) {
		uint64_t half = (size / 2 + unit - 1) / unit * unit;

		if (half == size || count_slices(p->set, half) > PAR2_SLICES_MAX)
			break;
		size = half;
	}
	while (count_slices(p->set, size) > PAR2_SLICES_MAX)
		size *= 2;
	return size < LIMIT_PAR2_SLICE_BYTES ? size : LIMIT_PAR2_SLICE_BYTES;
}

/* Set the slice size and allocate the slices. Return false, after logging, if it is invalid. */
static bool split_into_slices(struct protect *p)
{
	uint64_t size = p->config->block_size;

	if (size % 4 != 0) {
		log_error("--block-size: not a multiple of 4");
		return false;
	}
	if (count_slices(p->set, LIMIT_PAR2_SLICE_BYTES) > PAR2_SLICES_MAX) {
		log_error_hint("the files are too large for one set",
			       "divide them among several sets");
		return false;
	}
	if (size == 0)
		size = choose_slice_size(p);
	if (count_slices(p->set, size) > PAR2_SLICES_MAX) {
		log_error_hint(LOG_TEXT("--block-size: would produce more than %d blocks",
					PAR2_SLICES_MAX),
			       "use a larger size");
		return false;
	}
	par2_split(p->set, size);
	return true;
}

static void make_paths(struct protect *p)
{
	for (size_t f = 0; f < p->set->file_count; f++) {
		if (p->paths[f] != NULL)
			mem_free(p->paths[f]);
		p->paths[f] = path_join(span_str(p->directory), span_str(p->set->files[f].name));
	}
}

/* Wait for the file hashes, and check that no file has changed since it was added to the set. */
static int confirm(void *context, struct err *err)
{
	struct protect *p = context;
	bool is_hashed = protect_hash_end(p->hash, true);

	p->hash = NULL;
	if (!is_hashed)
		return err_set(err, -EIO, "some input files could not be read");
	for (size_t f = 0; f < p->set->file_count; f++) {
		const char *name = p->set->files[f].name;
		const struct stat *old = &p->stats[*map_find(&p->names, span_str(name))];
		struct stat now;

		if (subtree_stat(&p->tree, p->paths[f], &now) < 0 ||
		    hash_source_has_changed(old, &now, p->set->files[f].size))
			return err_set(err, -EAGAIN, "%s changed while it was being read", name);
	}
	return 0;
}

static size_t recovery_count(const struct protect *p)
{
	uint64_t count = (p->set->slice_count * p->config->redundancy + 50) / 100;

	return count == 0 ? 1 : (size_t)count;
}

/* Hash the collected files, and write the set's index file and volume. Log any error. */
static enum exit_code write_set(struct protect *protect, const char *stem)
{
	/* Each file is read twice: once for its MD5, and once slice by slice. */
	struct progress progress = { .bytes_total = 2 * protect->bytes };
	struct protect_write write_config = { .set = protect->set,
					      .tree = &protect->tree,
					      .stats = protect->stats,
					      .stem = stem,
					      .has_last_copy = true,
					      .is_undone_by_signal = true,
					      .jobs = protect->config->jobs,
					      .progress = &progress,
					      .json = protect->config->is_json ? protect->out
									       : NULL,
					      .confirm = confirm,
					      .context = protect };
	enum exit_code code = EXIT_IO;
	struct err err;
	int r;

	protect->paths = mem_zalloc(protect->set->file_count, sizeof(*protect->paths));
	make_paths(protect);
	progress_start(&progress, (enum progress_mode)protect->config->progress);
	/* The set's IDs depend on the hashes of the files' first 16 KiB, so those come first. */
	if (protect_hash_first(protect->set, &protect->tree, protect->paths, protect->config->jobs,
			       &progress)) {
		par2_seal(protect->set);
		make_paths(protect); /* sealing has reordered the files */
		protect->hash = protect_hash_begin(protect->set, &protect->tree, protect->paths,
						   protect->config->jobs, &progress);
		write_config.paths = protect->paths;
		write_config.recovery_count = recovery_count(protect);
		r = protect_write(&write_config, &err);
		/* If the write failed before `confirm` waited for the hashes, cancel them. */
		if (protect->hash != NULL)
			(void)protect_hash_end(protect->hash, false);
		if (r < 0)
			log_error_cause(&err, "cannot write %s.par2", stem);
		code = r < 0 ? exit_not_written(r) : EXIT_YES;
	}
	progress_end(&progress);
	return code;
}

/* Return EXIT_YES if no volume with this stem exists yet. Otherwise, log an error. */
static enum exit_code check_names_unused(const char *stem)
{
	size_t count;
	int list_error;
	struct err err;
	char **existing = volumes_list(&subtree_own, stem, &count, &list_error);

	if (count > 0)
		log_error_hint(
			LOG_TEXT("cannot create the set: %s exists", existing[0]),
			"choose another name with -o; or run 'ckcheck check' on the old set, and "
			"only if all files are intact, remove it with all its volumes, because a "
			"new set cannot repair earlier damage");
	for (size_t i = 0; i < count; i++)
		mem_free(existing[i]);
	mem_free(existing);
	/*
	 * Ignore a failure of the listing if a volume was found anyway, or if the directory is
	 * known to be absent. Also ignore EACCES, because creating the set then fails with a more
	 * precise reason.
	 */
	if (count > 0 || !subtree_is_unknown(list_error) || list_error == -EACCES)
		return count > 0 ? EXIT_NO : EXIT_YES;
	(void)subtree_explain(&err, list_error);
	log_error_cause(&err, "cannot list the directory of %s", stem);
	return exit_from_errno(list_error);
}

/* Collect the files that the operands name, and write their set unless one was rejected. */
static enum exit_code protect_operands(struct protect *p, struct opt_operands operands,
				       const char *stem)
{
	for (size_t i = 0; i < operands.count; i++)
		add_operand(p, operands.items[i]);
	if (p->code != EXIT_YES)
		return p->code;
	if (p->empty_files > 0)
		log_warning("empty files skipped: %llu (PAR2 cannot protect them)",
			    (unsigned long long)p->empty_files);
	if (p->set->file_count == 0) {
		log_error("cannot write %s.par2: no files to protect", stem);
		return EXIT_NO_INPUT;
	}
	return split_into_slices(p) ? write_set(p, stem) : EXIT_USAGE;
}

/*
 * Return the output path without ".par2", made absolute if -C is used. The caller frees it. Return
 * NULL, after logging, if -o is required but missing, or the path has no absolute form.
 */
static char *choose_stem(const struct protect_config *config, struct opt_operands operands)
{
	const char *output = config->output != NULL ? config->output : operands.items[0];
	struct span name = span_str(output);
	char *trimmed, *stem, *absolute;

	if (config->output == NULL && operands.count > 1) {
		log_error("-o FILE is required with more than one operand");
		return NULL;
	}
	while (name.len > 1 && name.data[name.len - 1] == '/')
		name.len--;
	trimmed = mem_copy(name.data, name.len);
	/* Strip ".par2" and a volume number from -o, but use an operand's name as it is. */
	stem = config->output != NULL ? volumes_stem(trimmed) : mem_copy(trimmed, name.len);
	mem_free(trimmed);
	if (config->directory == NULL)
		return stem;
	absolute = sidecars_path(stem, ""); /* with no suffix, this makes it absolute */
	mem_free(stem);
	if (absolute[0] == '/')
		return absolute;
	log_error_hint(LOG_TEXT("cannot find the absolute path of %s, which -C requires", output),
		       "run the command in the directory of the files, without -C");
	mem_free(absolute);
	return NULL;
}

/* Return false, after logging, if the base directory cannot be opened. */
static bool open_base(struct protect *p, const char *directory)
{
	int r;

	subtree_init(&p->tree, SUBTREE_NO_LINKS);
	r = subtree_add(&p->tree, directory, &subtree_named);
	if (r == 0 && realpath(directory, p->directory) == NULL)
		r = -errno;
	if (r == -ENOENT)
		log_error("%s: no such directory", directory);
	else if (r < 0)
		subtree_log_error(directory, r);
	return r == 0;
}

enum exit_code par2_create(const struct protect_config *config, struct opt_operands operands,
			   struct out *out)
{
	struct protect protect = { .config = config, .out = out, .code = EXIT_YES };
	char *stem = choose_stem(protect.config, operands);
	char *output_directory = stem == NULL ? NULL : path_dir(stem);
	struct chdir_scope working_directory = { .left = -1 };
	enum exit_code code = EXIT_USAGE;

	protect.set = par2_new();
	map_init(&protect.names, 0);
	if (stem != NULL)
		code = check_names_unused(stem);
	if (code == EXIT_YES) {
		code = EXIT_NO_INPUT;
		/* The base directory is that of -C, which is entered here, or else the output's. */
		if (chdir_enter(&working_directory, protect.config->directory, &subtree_named) &&
		    open_base(&protect, protect.config->directory != NULL ? "." : output_directory))
			code = protect_operands(&protect, operands, stem);
		chdir_leave(&working_directory);
	}
	for (size_t f = 0; protect.paths != NULL && f < protect.set->file_count; f++)
		mem_free(protect.paths[f]);
	mem_free(protect.paths);
	mem_free(protect.stats);
	subtree_release(&protect.tree);
	map_release(&protect.names);
	par2_free(protect.set);
	mem_free(output_directory);
	mem_free(stem);
	return code;
}
