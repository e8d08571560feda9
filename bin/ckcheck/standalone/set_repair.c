/*
 * Implements `ckcheck repair`, which repairs files from the PAR2 and parity sets that the user
 * names.
 *
 * The operands are sorted into sets, files of those sets, and other files to search for lost
 * blocks. All sets are opened before anything is repaired, so that a mistyped file name changes
 * nothing.
 *
 * The directories in which a repair may work come only from the command line, and never from the
 * contents of a set. add_directory is the only function that adds such a directory.
 *
 * repair->files has the operands that are not sets. Those that select files of a set are "named",
 * and has_named says that there are any. The others are in repair->searched. A set is "passed over"
 * if the operands select none of its files. In an open set, `raid` is NULL for a PAR2 set.
 */
#include "bin/ckcheck/standalone/set_repair.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/path.h"
#include "collections/map.h"
#include "os/log.h"
#include "bin/ckcheck/lines/authority.h"
#include "bin/ckcheck/par2/par2_repair.h"
#include "bin/ckcheck/raid/raid_repair.h"
#include "bin/ckcheck/repair/repair_rules.h"
#include "bin/ckcheck/set/set_kind.h"

#include "base/banned.h"

struct open_set {
	const char *path;
	struct raid_set *raid; /* of a parity set; NULL for a PAR2 set */
	struct volumes volumes;
	bool *is_named; /* for each file: whether an operand selects it */
	bool has_named;
	bool is_passed_over; /* the operands have selected none of its files */
};

struct repair_context {
	const struct repair_config *config;
	struct progress progress;
	struct subtree tree; /* the base directories of the sets, and those of `searched` */
	struct open_set *sets;
	size_t set_count;
	struct map set_files; /* identities of the volumes and parity files of open sets */
	char **files; /* the operands that are not sets */
	size_t file_count;
	struct map named; /* resolved paths of `files` -> 1 if a set has a file at or below it */
	bool has_named;
	char **searched; /* the `files` that belong to no set */
	size_t searched_count;
	struct aliases *aliases; /* among the files of all sets */
	bool *is_used; /* for each of `searched`: whether it supplied a block */
	enum exit_code code;
};

/* Return realpath's result, or NULL. Its buffer is on the heap, since resolve_path recurses. */
static char *real_path(const char *path)
{
	char *buffer = mem_alloc(PATH_MAX);

	if (realpath(path, buffer) != NULL)
		return buffer;
	mem_free(buffer);
	return NULL;
}

/*
 * Return an absolute form of a path that need not exist; the caller frees it. Symbolic links are
 * resolved in directories only, because a link may have replaced a file of a set.
 */
static char *resolve_path(const char *path)
{
	char *trimmed = mem_copy(path, strlen(path)), *dir, *parent, *resolved;
	bool is_directory;
	struct stat st;

	for (size_t size = strlen(trimmed); size > 1 && trimmed[size - 1] == '/'; size--)
		trimmed[size - 1] = '\0';
	is_directory = subtree_stat(&subtree_anywhere, trimmed, &st) == 0 && S_ISDIR(st.st_mode);
	resolved = is_directory ? real_path(trimmed) : NULL;
	if (resolved != NULL) {
		mem_free(trimmed);
		return resolved;
	}
	/* Otherwise resolve the parent, and append the last component unchanged. */
	dir = path_dir(trimmed);
	/* Stop if there is no parent, or if the path is too long to resolve. */
	if (strcmp(dir, trimmed) == 0 || strlen(trimmed) >= PATH_MAX) {
		mem_free(dir);
		return trimmed;
	}
	parent = resolve_path(dir);
	resolved = path_join(span_str(parent), span_str(path_name(trimmed)));
	mem_free(parent);
	mem_free(dir);
	mem_free(trimmed);
	return resolved;
}

/* Resolve `name` relative to `base`, or to the current directory if `base` is NULL. */
static char *resolve_in(const char *base, const char *name)
{
	bool is_relative = base != NULL && name[0] != '/' && name[0] != '\0';
	char *path = path_join(span_str(is_relative ? base : ""), span_str(name));
	char *resolved = resolve_path(path);

	mem_free(path);
	return resolved;
}

static void add_path(struct map *paths, const char *base, const char *name)
{
	char *resolved = resolve_in(base, name);

	(void)map_add(paths, span_str(resolved), 0); /* a path may be given twice */
	mem_free(resolved);
}

static const uint64_t *find_path(const struct map *paths, const char *base, const char *name)
{
	char *resolved = resolve_in(base, name);
	const uint64_t *value = map_find(paths, span_str(resolved));

	mem_free(resolved);
	return value;
}

/* --- Sets. */

/*
 * Return a text that identifies a file of a set, which need not exist; the caller frees it. The
 * resolved path is not enough: if the current directory is in a container, a relative path can
 * resolve to the same text as the path of another file on the host.
 */
static char *identify(const char *path)
{
	char *resolved = resolve_path(path), *dir = path_dir(path);
	struct buf identity = BUF_INIT(SIZE_MAX / 2);
	struct stat st;

	if (subtree_stat(&subtree_anywhere, dir, &st) == 0)
		buf_addf(&identity, "%llu:%llu:", (unsigned long long)st.st_dev,
			 (unsigned long long)st.st_ino);
	buf_add_str(&identity, resolved);
	mem_free(dir);
	mem_free(resolved);
	return buf_detach(&identity, NULL);
}

static void add_set_file(struct repair_context *repair, const char *path)
{
	char *identity = identify(path);

	(void)map_add(&repair->set_files, span_str(identity), 0); /* sets may share a path */
	mem_free(identity);
}

static bool is_set_file(const struct repair_context *repair, const char *path)
{
	char *identity = identify(path);
	const bool is_found = map_find(&repair->set_files, span_str(identity)) != NULL;

	mem_free(identity);
	return is_found;
}

/* Return whether the sets that were read from two paths have the same base directory. */
static bool have_same_base(const struct repair_context *repair, const char *a, const char *b)
{
	char *base_of_a = repair_base_directory(repair->config->directory, a);
	char *base_of_b = repair_base_directory(repair->config->directory, b);
	struct stat of_a, of_b;
	const bool is_same = subtree_stat(&subtree_anywhere, base_of_a, &of_a) == 0 &&
			     subtree_stat(&subtree_anywhere, base_of_b, &of_b) == 0 &&
			     of_a.st_dev == of_b.st_dev && of_a.st_ino == of_b.st_ino;

	mem_free(base_of_a);
	mem_free(base_of_b);
	return is_same;
}

/*
 * Return whether the parity set `s` is open already, from its other parity file. A copy of a set
 * has the same table, but counts as another set, because its base directory differs.
 */
static bool is_already_open(const struct repair_context *repair, const struct open_set *s)
{
	for (size_t i = 0; i < repair->set_count; i++) {
		const struct open_set *other = &repair->sets[i];

		if (other->raid != NULL &&
		    span_equal(buf_span(&other->raid->table), buf_span(&s->raid->table)) &&
		    have_same_base(repair, other->path, s->path))
			return true;
	}
	return false;
}

static void release_set(struct open_set *s)
{
	if (s->raid == NULL)
		volumes_release(&s->volumes);
	else
		raid_set_release(s->raid);
	mem_free(s->raid);
	mem_free(s->is_named);
}

/* Add `directory` to the tree, or the directory of `path` if that is NULL. Log any error. */
static enum exit_code add_directory(struct repair_context *repair, const char *directory,
				    const char *path)
{
	char *root = repair_base_directory(directory, path);
	int r = subtree_add(&repair->tree, root, &subtree_named);

	if (r < 0)
		subtree_log_error(root, r);
	mem_free(root);
	return r < 0 ? exit_from_errno(r) : EXIT_YES;
}

/*
 * Check `file`, from which the set at `path` was read. A user who can change it would choose the
 * names and contents of the files that root writes. Log a refusal.
 */
static enum exit_code check_authority(const struct repair_context *repair, const char *path,
				      const char *file)
{
	struct err err;

	if (repair->config->is_dry_run || authority_check_file(file, &err) == 0)
		return EXIT_YES;
	log_error_hint(
		LOG_TEXT("cannot repair from %s as root: %s", path, err.text),
		"run ckcheck as the owner of the files, or if you trust the set, copy it with 'cp "
		"--preserve=timestamps' to a directory that only root can write, and use -C");
	return EXIT_DENIED;
}

/*
 * Open the parity set at `path`, and add it to repair->sets unless it is there already. An error is
 * logged and recorded in repair->code.
 */
static void open_parity_set(struct repair_context *repair, const char *path)
{
	struct open_set s = { .path = path, .raid = mem_alloc(sizeof(struct raid_set)) };
	enum exit_code code = raid_set_open(s.raid, &subtree_own, path, &repair->progress);

	/* Root must not repair from a file that another user can change. */
	if (code == EXIT_YES)
		code = check_authority(repair, path, path);
	if (code == EXIT_YES)
		code = raid_set_place(s.raid, path, repair->config->directory);
	repair->code = exit_worse(repair->code, code);
	if (code != EXIT_YES || is_already_open(repair, &s)) {
		release_set(&s);
		return;
	}
	/* Remember its parity files, which follow the data files, as parts of an open set. */
	for (size_t f = s.raid->set->data_count; f < s.raid->count; f++)
		add_set_file(repair, s.raid->set->files[f].name);
	repair->sets[repair->set_count++] = s;
}

/*
 * Open the PAR2 set that has the volume `path`, and add it to repair->sets. An error is logged and
 * recorded in repair->code.
 */
static void open_par2_set(struct repair_context *repair, const char *path)
{
	const struct volumes_config config = { .tree = &repair->tree,
					       .volume_tree = &subtree_own,
					       .directory = repair->config->directory,
					       .progress = &repair->progress };
	struct open_set s = { .path = path };
	enum exit_code code;

	if (is_set_file(repair, path))
		return; /* `repair *.par2` names every volume, but the set is read only once */
	code = volumes_open(&s.volumes, path, &config);
	/* Root must not repair from a volume that another user can change. */
	for (size_t i = 0; i < s.volumes.count && code == EXIT_YES; i++)
		code = check_authority(repair, path, s.volumes.paths[i]);
	repair->code = exit_worse(repair->code, code);
	if (code != EXIT_YES) {
		release_set(&s);
		return;
	}
	volumes_match_names(&s.volumes);
	/*
	 * Mark the volumes as read, unless one holds packets of another set with the same stem. A
	 * later operand may name that volume, and must then open the other set.
	 */
	for (size_t i = 0; i < s.volumes.count && !s.volumes.has_foreign_packets; i++)
		add_set_file(repair, s.volumes.paths[i]);
	repair->sets[repair->set_count++] = s;
}

static void open_set(struct repair_context *repair, const char *path, enum set_kind kind)
{
	const enum exit_code code = add_directory(repair, repair->config->directory, path);

	if (code != EXIT_YES)
		repair->code = exit_worse(repair->code, code);
	else if (kind == SET_PARITY)
		open_parity_set(repair, path);
	else
		open_par2_set(repair, path);
}

/*
 * Open the operands that are sets, and collect the others in repair->files. The first operand is
 * always taken for a set.
 */
static void open_sets(struct repair_context *repair, struct opt_operands operands)
{
	size_t other_count = 0;

	for (size_t i = 0; i < operands.count; i++) {
		const enum set_kind kind = set_kind_of(&subtree_own, operands.items[i]);

		if (i == 0 || kind != SET_NONE)
			open_set(repair, operands.items[i], kind);
		else
			repair->files[other_count++] = operands.items[i];
	}
	/*
	 * Drop the operands that turn out to be part of an open set, such as a lost or
	 * unrecognizable parity file. They name the whole set, and must not limit the repair.
	 */
	for (size_t i = 0; i < other_count; i++)
		if (!is_set_file(repair, repair->files[i]))
			repair->files[repair->file_count++] = repair->files[i];
}

/* --- Named files. */

/*
 * Return whether an operand names this file or a directory above it. Mark each such operand as
 * matched, by setting its value in repair->named to 1.
 */
static bool match_file(struct repair_context *repair, const char *base, const char *name)
{
	char *resolved = resolve_in(base, name);
	size_t size = strlen(resolved);
	bool is_named = false;

	for (size_t end = 1; end <= size; end++) {
		uint64_t *is_matched = NULL;

		/* Look up "/", each directory in the path, and the whole path. */
		if (end == 1 || end == size || resolved[end] == '/')
			is_matched = map_find(&repair->named, span_of(resolved, end));
		if (is_matched != NULL) {
			*is_matched = 1;
			is_named = true;
		}
	}
	mem_free(resolved);
	return is_named;
}

/* Mark the files of a set that the operands name, directly or through a directory above them. */
static void match_set(struct repair_context *repair, struct open_set *s)
{
	bool is_parity = s->raid != NULL;
	size_t count = is_parity ? s->raid->count : s->volumes.set->file_count;

	s->is_named = mem_zalloc(count, sizeof(*s->is_named));
	for (size_t f = 0; f < count; f++) {
		s->is_named[f] = is_parity ? match_file(repair, NULL, s->raid->set->files[f].name)
					   : match_file(repair, s->volumes.directory,
							s->volumes.set->files[f].name);
		s->has_named |= s->is_named[f];
	}
	repair->has_named |= s->has_named;
}

/*
 * Classify the operands that are not sets: each either selects files of a set, or is another file
 * to search for lost blocks. Return false, after logging, if one is neither.
 */
static bool classify_files(struct repair_context *repair)
{
	bool is_valid = true;

	/* With -C, a name may be given as the shell completes it or as the set has it. */
	for (size_t i = 0; i < repair->file_count; i++) {
		add_path(&repair->named, NULL, repair->files[i]);
		add_path(&repair->named, repair->config->directory, repair->files[i]);
	}
	/* This sets the value in repair->named to 1 for each path that selects a file. */
	for (size_t i = 0; i < repair->set_count && repair->file_count > 0; i++)
		match_set(repair, &repair->sets[i]);
	for (size_t i = 0; i < repair->file_count; i++) {
		const uint64_t *as_typed = find_path(&repair->named, NULL, repair->files[i]);
		const uint64_t *below_base =
			find_path(&repair->named, repair->config->directory, repair->files[i]);
		struct stat st;

		if ((as_typed != NULL && *as_typed != 0) ||
		    (below_base != NULL && *below_base != 0))
			continue; /* it selects files of a set */
		/* Any other regular file is searched, which needs its directory in the tree. */
		if (subtree_stat_regular(&subtree_named, repair->files[i], &st) == 0 &&
		    add_directory(repair, NULL, repair->files[i]) == EXIT_YES) {
			repair->searched[repair->searched_count++] = repair->files[i];
			continue;
		}
		log_error("cannot repair %s: not in any of the given sets", repair->files[i]);
		is_valid = false;
	}
	return is_valid;
}

/* --- Running the repair. */

/* Repair one PAR2 or parity set, unless the operands select none of its files. */
static enum exit_code repair_set(struct repair_context *repair, struct open_set *s, struct out *out)
{
	const struct par2_repair_request request = {
		.config = repair->config,
		.aliases = repair->aliases,
		.is_named = repair->has_named ? s->is_named : NULL,
		.searched = { .items = repair->searched, .count = repair->searched_count },
		.is_used = repair->is_used,
		.is_passed_over = &s->is_passed_over,
	};
	/* Only a PAR2 set (raid == NULL) can take blocks from other files. */
	const bool can_use_searched = s->raid == NULL && repair->searched_count > 0;

	/* The user has named files, but none is in this set or can supply blocks to it. */
	s->is_passed_over = repair->file_count > 0 && !s->has_named && !can_use_searched;
	if (s->is_passed_over)
		return EXIT_YES;
	if (s->raid == NULL)
		return par2_repair(&s->volumes, s->path, &request, out);
	if (raid_set_check(s->raid, &repair->tree, repair->config->jobs) != EXIT_YES)
		return EXIT_MALFORMED;
	return raid_repair(s->raid, s->path, repair->config, request.is_named, repair->aliases,
			   out);
}

/* Add each file of a parity or PAR2 set to `aliases`, with a checksum of its contents. */
static void add_aliases(struct aliases *aliases, const struct open_set *s)
{
	for (size_t f = 0; s->raid != NULL && f < s->raid->count; f++) {
		const struct parity_file *file = &s->raid->set->files[f];

		aliases_add(aliases, file->name,
			    span_of(file->crcs, file->block_count * sizeof(file->crcs[0])));
	}
	for (size_t f = 0; s->raid == NULL && f < s->volumes.set->file_count; f++) {
		const struct par2_file *file = &s->volumes.set->files[f];
		char *path = volumes_path(&s->volumes, file->name);

		aliases_add(aliases, path, span_of(&file->md5, sizeof(file->md5)));
		mem_free(path);
	}
}

/* Return whether each searched file has supplied a block, and report those that have not. */
static bool check_searched(const struct repair_context *repair)
{
	bool are_all_used = true;

	for (size_t i = 0; i < repair->searched_count; i++) {
		if (repair->is_used[i])
			continue;
		log_error("cannot repair %s: not in any of the given sets, and not needed as a "
			  "source of blocks",
			  repair->searched[i]);
		are_all_used = false;
	}
	return are_all_used;
}

/*
 * Repair the sets that had no use for the searched files. Call this once these files have proved to
 * be sources of blocks for other sets, rather than mistyped names that should limit the repair.
 */
static void repair_other_sets(struct repair_context *repair, struct out *out)
{
	repair->file_count = 0;
	repair->searched_count = 0;
	for (size_t i = 0; i < repair->set_count; i++)
		if (repair->sets[i].is_passed_over)
			repair->code =
				exit_worse(repair->code, repair_set(repair, &repair->sets[i], out));
}

/* Repair from all open sets, as far as the file operands select them. */
static void repair_sets(struct repair_context *repair, struct out *out)
{
	/* Confine writes to the base directories now. Those added later are only for reading. */
	subtree_restrict_writes(&repair->tree, NULL, 0);
	if (!classify_files(repair)) {
		repair->code = exit_worse(repair->code, EXIT_NO_INPUT);
		return;
	}
	/* Before any change, find names that the file system may treat as the same file. */
	repair->aliases = aliases_new();
	for (size_t i = 0; i < repair->set_count; i++)
		add_aliases(repair->aliases, &repair->sets[i]);
	aliases_search(repair->aliases, &repair->tree, "");
	for (size_t i = 0; i < repair->set_count; i++)
		repair->code = exit_worse(repair->code, repair_set(repair, &repair->sets[i], out));
	/*
	 * A searched file that has supplied no block is an error. If all have supplied some and no
	 * file is named, no operand was meant to limit the repair, so also repair the sets that
	 * were passed over.
	 */
	if (!check_searched(repair))
		repair->code = exit_worse(repair->code, EXIT_NO);
	else if (!repair->has_named)
		repair_other_sets(repair, out);
	aliases_free(repair->aliases);
}

enum exit_code set_repair(const struct repair_config *config, struct opt_operands operands,
			  struct out *out)
{
	struct repair_context repair = { .config = config,
					 .sets = mem_zalloc(operands.count,
							    sizeof(struct open_set)),
					 .files = mem_zalloc(operands.count, sizeof(char *)),
					 .searched = mem_zalloc(operands.count, sizeof(char *)),
					 .is_used = mem_zalloc(operands.count, sizeof(bool)) };

	subtree_init(&repair.tree, SUBTREE_NO_LINKS);
	map_init(&repair.set_files, 0);
	map_init(&repair.named, 0);
	progress_start(&repair.progress, (enum progress_mode)repair.config->progress);
	open_sets(&repair, operands);
	if (repair.set_count > 0)
		repair_sets(&repair, out);
	progress_end(&repair.progress);
	for (size_t i = 0; i < repair.set_count; i++)
		release_set(&repair.sets[i]);
	subtree_release(&repair.tree);
	map_release(&repair.set_files);
	map_release(&repair.named);
	mem_free(repair.sets);
	mem_free(repair.files);
	mem_free(repair.searched);
	mem_free(repair.is_used);
	return repair.code;
}
