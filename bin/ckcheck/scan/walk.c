/*
 * Walks a directory tree in byte order, applies the exclusions, and reports its files to a
 * callback.
 *
 * The walk uses an explicit stack. Each directory is read completely and sorted before its entries
 * are visited.
 *
 * fts(3) is not used, because glibc's implementation treats a read error as the end of the
 * directory. That would produce a manifest from which files are silently missing.
 */
#include "bin/ckcheck/scan/walk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "base/assert.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/path.h"
#include "collections/map.h"
#include "collections/text_sort.h"
#include "os/fd.h"
#include "os/fs/directory.h"
#include "os/log.h"
#include "bin/ckcheck/scan/sidecars.h"

#include "base/banned.h"

/* A directory on the stack, with its entries and the next one to visit. */
struct walk_directory {
	char *path;
	struct buf names; /* packed as d_type, name, NUL; there may be millions */
	uint32_t *offsets; /* offsets into names, sorted by name */
	size_t count, cap, next;
	dev_t device; /* with inode: identifies the directory regardless of its path */
	ino_t inode;
};

struct walker {
	struct walk_config *config;
	const char *root; /* canonical starting path, "" for "/"; NULL unless following links */
	struct map entered; /* directories already entered, when following links */
	struct subtree_cursor cursor;
	struct walk_directory *stack;
	size_t depth, stack_cap;
};

static void report_failure(struct walker *w, const char *path, int positive_errno)
{
	struct err err;

	(void)subtree_explain(&err, -positive_errno);
	if (!w->config->is_silent)
		log_error_cause(&err, "%s", path);
	w->config->failures++;
}

static void report_skipped(const struct walker *w, const char *path, const char *why)
{
	if (!w->config->is_silent && !w->config->is_quiet)
		log_warning("%s: skipped: %s", path, why);
}

/* Return whether the result `r` only means that an entry was removed after it had been listed. */
static bool has_vanished(const struct walker *w, int r)
{
	return r == -ENOENT && w->config->ignores_vanished && w->depth > 0;
}

static void add_name(struct walk_directory *directory, const char *name, unsigned char type)
{
	directory->offsets = mem_room(directory->offsets, directory->count, &directory->cap,
				      sizeof(directory->offsets[0]));
	buf_add_char(&directory->names, (char)type);
	directory->offsets[directory->count] = (uint32_t)directory->names.size;
	buf_add(&directory->names, span_of(name, strlen(name) + 1));
	directory->count += buf_error(&directory->names) == 0;
}

/* Return whether the directory is already on the stack, which indicates a symbolic link loop. */
static bool is_ancestor(const struct walker *w, const struct stat *st)
{
	for (size_t i = 0; i < w->depth; i++)
		if (w->stack[i].inode == st->st_ino && w->stack[i].device == st->st_dev)
			return true;
	return false;
}

/*
 * Read a directory and push it, taking ownership of `path`. After a read error, log it and keep the
 * entries that were read.
 */
static void push_directory(struct walker *w, char *path, const struct stat *st)
{
	struct directory listing = subtree_list(w->config->tree, path);
	struct walk_directory directory = { .path = path,
					    .names = BUF_INIT(UINT32_MAX),
					    .device = st->st_dev,
					    .inode = st->st_ino };

	while (directory_next(&listing)) {
		add_name(&directory, listing.name, listing.type);
		if (w->config->name_fn != NULL)
			w->config->name_fn(w->config->context, path, listing.name);
	}
	if (directory_close(&listing) < 0 && !has_vanished(w, listing.error))
		report_failure(w, path, -listing.error);
	if (buf_error(&directory.names) < 0)
		report_failure(w, path, EOVERFLOW);
	text_sort(directory.names.data, directory.offsets, (uint32_t)directory.count);
	w->stack = mem_room(w->stack, w->depth, &w->stack_cap, sizeof(w->stack[0]));
	w->stack[w->depth++] = directory;
}

/*
 * Return why a directory must be skipped when following links, or NULL to enter it. Each directory
 * is entered once, under its own name if it has one in this tree. Otherwise, links between
 * directories could multiply the number of paths exponentially.
 */
static const char *skip_reason(struct walker *w, const char *path, const struct stat *st)
{
	const struct {
		uint64_t device, inode;
	} key = { st->st_dev, st->st_ino };
	/* w->root is the canonical path at which the walk has started, if that is known. */
	size_t root_len = w->root == NULL ? 0 : strlen(w->root);
	char real[PATH_MAX];
	struct stat link;

	if (is_ancestor(w, st))
		return "symbolic link to an ancestor directory";
	if (w->root != NULL && subtree_lstat(w->config->tree, path, &link) == 0 &&
	    S_ISLNK(link.st_mode)) {
		const bool leads_below_start = realpath(path, real) != NULL &&
					       strncmp(real, w->root, root_len) == 0 &&
					       real[root_len] == '/';

		if (leads_below_start)
			return "symbolic link to a directory that is read under its own name";
	}
	if (!map_add(&w->entered, span_of(&key, sizeof(key)), 0))
		return "directory already read under another name";
	return NULL;
}

static void pop_directory(struct walker *w)
{
	struct walk_directory *directory = &w->stack[--w->depth];

	buf_release(&directory->names);
	mem_free(directory->offsets);
	mem_free(directory->path);
}

/*
 * Return whether an --exclude pattern matches `path`. A trailing slash restricts the pattern to
 * directories. A pattern with any other slash, as in "./name", is matched against the whole path;
 * one without is matched against the last component only.
 */
static bool matches_pattern(const char *pattern, const char *path, bool is_directory)
{
	const char *slash = strchr(pattern, '/');
	const bool is_anchored = slash != NULL && slash[1] != '\0';
	struct span text = path_strip_dot(pattern);
	bool is_for_directories = span_ends(text, SPAN_LITERAL("/")), is_match;
	char *plain;

	if (is_for_directories && !is_directory)
		return false;
	text.len -= is_for_directories ? 1 : 0; /* drop the trailing slash */
	plain = mem_copy(text.data, text.len);
	is_match = is_anchored ? fnmatch(plain, path_strip_dot(path).data, FNM_PATHNAME) == 0
			       : fnmatch(plain, path_name(path), 0) == 0;
	mem_free(plain);
	return is_match;
}

/* Return whether any --exclude pattern matches `path`. */
static bool matches_any(const struct walker *w, const char *path, bool is_directory)
{
	const struct walk_limits *limits = w->config->limits;

	if (limits != NULL && limits->is_relative) { /* omit the directory where the walk began */
		path += strlen(w->stack[0].path);
		path += strspn(path, "/");
	}
	for (size_t i = 0; limits != NULL && i < limits->excluded.count; i++)
		if (matches_pattern(limits->excluded.items[i], path, is_directory))
			return true;
	return false;
}

/*
 * Return whether -x excludes a path that could not be examined. A FUSE mount that refuses the
 * caller, or has lost its server, still reports its device if no attribute is requested.
 */
static bool is_excluded_mount(const struct walker *w, const char *path)
{
	struct statx stx;
	bool is_known;
	int fd;

	if (w->config->limits == NULL || !w->config->limits->stays_on_device)
		return false;
	fd = subtree_open(w->config->tree, path, O_PATH);
	is_known = fd >= 0 && statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, 0, &stx) == 0;
	fd_release(fd);
	return is_known && makedev(stx.stx_dev_major, stx.stx_dev_minor) != w->stack[0].device;
}

/* Return whether the directory is a sidecar, or is excluded by the walk limits. */
static bool is_excluded(const struct walker *w, const char *path, const struct stat *st)
{
	const struct walk_limits *limits = w->config->limits;

	if (w->config->sidecars != NULL && sidecars_has(w->config->sidecars, st))
		return true;
	return matches_any(w, path, true) ||
	       (limits != NULL && limits->stays_on_device && st->st_dev != w->stack[0].device);
}

/* Return whether the name belongs to a sidecar or a temporary file that the walk must skip. */
static bool is_own_name(const struct walker *w, const char *path, bool is_directory)
{
	const struct walk_config *c = w->config;

	return c->sidecars != NULL &&
	       (sidecars_has_name(c->sidecars, path) ||
		(!c->is_exhaustive && !is_directory && sidecars_is_temporary(path_name(path))));
}

static int examine(struct walker *w, const char *path, struct stat *st)
{
	int r = subtree_cursor_lstat(&w->cursor, path, st);

	if (r == 0 && S_ISLNK(st->st_mode) && w->config->follows_links)
		r = subtree_stat(w->config->tree, path, st);
	return r;
}

/* Return the d_type of a directory entry, which add_name has stored in front of its name. */
static int type_of(const char *name)
{
	return name[-1];
}

/* Return whether a directory has the name under which fetch --repair saves old versions. */
static bool holds_old_versions(const char *name)
{
	return strcmp(name, SIDECAR_REPLACED) == 0 ||
	       span_starts(span_str(name), SPAN_LITERAL(SIDECAR_REPLACED "-"));
}

/* Report that examine() has failed with `r`, unless the walk may ignore this entry. */
static void report_unexamined(struct walker *w, const char *path, const struct stat *st, int r)
{
	/* A dangling link also gives -ENOENT, but it has not vanished. */
	if (!S_ISLNK(st->st_mode) && has_vanished(w, r))
		return;
	if (!is_excluded_mount(w, path))
		report_failure(w, path, -r);
}

/* Visit one entry of the directory on top of the stack. Return false to stop the walk. */
static bool visit(struct walker *w, const char *name)
{
	const struct walk_directory *top = &w->stack[w->depth - 1];
	char *path = path_join(span_str(top->path), span_str(name));
	bool continues = true, follows_links = w->config->follows_links;
	const char *why;
	struct stat st = { .st_mode = 0 };
	int r;

	if (is_own_name(w, path, type_of(name) == DT_DIR) ||
	    matches_any(w, path, type_of(name) == DT_DIR)) {
		/*
		 * Skip ckcheck's own files and the matches of --exclude. Do so before the stat
		 * call, which may fail or block on a mount point.
		 */
	} else if (w->config->needs_names_only && type_of(name) == DT_REG) {
		/* The listing shows a regular file, and the caller needs no stat call. */
		continues = w->config->fn(w->config->context, path, NULL);
	} else if ((r = examine(w, path, &st)) < 0) {
		report_unexamined(w, path, &st, r); /* the stat call has failed */
	} else if (S_ISDIR(st.st_mode) && is_excluded(w, path, &st)) {
		/* Skip an excluded directory silently. */
	} else if (S_ISDIR(st.st_mode) && !w->config->is_exhaustive && holds_old_versions(name)) {
		report_skipped(w, path, "old versions from fetch --repair");
	} else if (S_ISDIR(st.st_mode) && follows_links &&
		   (why = skip_reason(w, path, &st)) != NULL) {
		report_skipped(w, path, why); /* a link has led to a duplicate or a cycle */
	} else if (S_ISDIR(st.st_mode)) {
		push_directory(w, path, &st); /* takes ownership of path */
		return true;
	} else if (S_ISREG(st.st_mode)) {
		continues = w->config->fn(w->config->context, path, &st);
	} else if (S_ISLNK(st.st_mode) && subtree_is_root(w->config->tree, path)) {
		/* The user has named this link, so it is followed and stands for its directory. */
	} else if (S_ISLNK(st.st_mode)) {
		if (w->config->link_fn != NULL)
			continues = w->config->link_fn(w->config->context, path, &st);
		else
			w->config->links_skipped++;
	} else {
		report_skipped(w, path, "not a regular file");
	}
	mem_free(path);
	return continues;
}

/* Return a copy of `path` without trailing slashes, so that "dir/" yields "dir/file". */
static char *trim_slashes(const char *path)
{
	size_t len = strlen(path);

	while (len > 1 && path[len - 1] == '/')
		len--;
	return mem_copy(path, len);
}

void walk(const char *path, struct walk_config *config)
{
	struct walker w = { .config = config };
	bool continues = true;
	char real[PATH_MAX];
	struct stat st;
	int r = subtree_stat(config->tree, path, &st);

	if (r < 0) {
		report_failure(&w, path, -r);
		return;
	}
	subtree_cursor_init(&w.cursor, config->tree);
	map_init(&w.entered, 0);
	if (config->follows_links && realpath(path, real) != NULL)
		w.root = strcmp(real, "/") == 0 ? "" : real;
	push_directory(&w, trim_slashes(path), &st);
	while (continues && w.depth > 0) {
		struct walk_directory *top = &w.stack[w.depth - 1];

		if (top->next == top->count)
			pop_directory(&w);
		else
			continues = visit(&w, top->names.data + top->offsets[top->next++]);
	}
	while (w.depth > 0)
		pop_directory(&w);
	subtree_cursor_release(&w.cursor);
	map_release(&w.entered);
	mem_free(w.stack);
}

void walk_add_operands(struct subtree *subtree, struct opt_operands operands)
{
	struct stat st;

	for (size_t i = 0; i < operands.count; i++)
		if (subtree_stat(&subtree_anywhere, operands.items[i], &st) == 0 &&
		    S_ISDIR(st.st_mode))
			(void)subtree_add(subtree, operands.items[i],
					  &subtree_anywhere); /* walk reports it */
}

bool walk_excludes(const struct walk_limits *limits, const char *directory, const char *path)
{
	char *root = trim_slashes(directory);
	const size_t root_len = strcmp(root, ".") == 0 ? 0 : path_strip_dot(root).len;
	const struct span name = path_strip_dot(path);
	char *part = mem_copy(name.data, name.len);
	bool is_match = false;

	/* Test the file, and then each directory above it that lies below `directory`. */
	for (size_t end = name.len; end > root_len && !is_match; end--) {
		const bool is_directory = end < name.len;

		if (is_directory && part[end] != '/')
			continue; /* not the end of a component */
		part[end] = '\0';
		for (size_t i = 0; i < limits->excluded.count; i++)
			is_match |= matches_pattern(limits->excluded.items[i], part, is_directory);
	}
	mem_free(part);
	mem_free(root);
	return is_match;
}

void walk_log_links(const struct walk_config *config)
{
	if (config->links_skipped > 0)
		log_warning("symbolic links skipped: %llu (use -L to follow them)",
			    (unsigned long long)config->links_skipped);
}

struct sum {
	uint64_t bytes;
	const atomic_bool *is_canceled;
};

static bool add_size(void *context, const char *path, const struct stat *st)
{
	struct sum *s = context;

	(void)path;
	assert(st != NULL); /* needs_names_only is not set */
	s->bytes += (uint64_t)st->st_size;
	return !*s->is_canceled;
}

uint64_t walk_count(const void *context, int directory, const atomic_bool *is_canceled)
{
	const struct walk_sizes *sizes = context;
	struct sum sum = { .is_canceled = is_canceled };
	struct walk_config config = { .tree = sizes->tree,
				      .fn = add_size,
				      .context = &sum,
				      .limits = sizes->limits,
				      .follows_links = sizes->follows_links,
				      .is_silent = true };
	struct stat st;

	(void)directory; /* it is still the working directory */
	for (size_t i = 0; i < sizes->paths.count && !*is_canceled; i++) {
		const char *path = sizes->paths.items[i];

		if (subtree_stat(&subtree_anywhere, path, &st) < 0 ||
		    (!S_ISDIR(st.st_mode) && !S_ISREG(st.st_mode)))
			return 0; /* unknown size, as for a pipe or URL */
		if (S_ISDIR(st.st_mode))
			walk(path, &config);
		else
			sum.bytes += (uint64_t)st.st_size;
	}
	return *is_canceled ? 0 : sum.bytes;
}
