/*
 * Opens, examines and removes files by untrusted names, without leaving a set of permitted root
 * directories.
 *
 * The kernel resolves a name beneath its root with openat2(2). Before Linux 5.6, and in sandboxes
 * that forbid that call, the components are opened one at a time with O_NOFOLLOW.
 *
 * Some callers allow symbolic links that stay inside the roots. Even then, the open itself follows
 * no link: realpath(3) first resolves the name, and the result is opened under the same
 * restrictions as any other name. An attacker who swaps the link in between therefore gains
 * nothing.
 */
#include "bin/ckcheck/scan/subtree.h"

#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <linux/openat2.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "cli/trace.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/fs/landlock.h"
#include "os/fs/safe_path.h"
#include "os/log.h"
#include "bin/ckcheck/scan/path_aliases.h"

#include "base/banned.h"

const struct subtree subtree_anywhere = { .links = SUBTREE_ALL_LINKS, .is_unbounded = true };
const struct subtree subtree_named = { .links = SUBTREE_TRUSTED_LINKS, .is_unbounded = true };
const struct subtree subtree_own = { .links = SUBTREE_OWN_LINKS, .is_unbounded = true };

/* --- Resolving a name beneath a descriptor. */

static int open_with_openat2(int dir_fd, const char *name, int flags)
{
	const struct open_how how = { .flags = (unsigned)flags | O_CLOEXEC,
				      .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS };
	long fd = syscall(SYS_openat2, dir_fd, name, &how, sizeof(how));

	return fd < 0 ? -errno : (int)fd;
}

/* O_NOFOLLOW is the protection. The test before it only gives the same error as openat2. */
static int open_component(int dir_fd, struct span component, int flags)
{
	char *name = mem_copy(component.data, component.len);
	struct stat st;
	int fd = SUBTREE_LINK;

	if ((flags & O_NOFOLLOW) != 0 || fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0 ||
	    !S_ISLNK(st.st_mode))
		fd = fd_open_at(dir_fd, name, flags | O_NOFOLLOW, 0);
	mem_free(name);
	return fd;
}

/*
 * Open `name` beneath root_fd one component at a time, following no link. `flags` apply to the last
 * component. Return a descriptor or a negative errno.
 */
static int open_by_components(int root_fd, const char *name, int flags)
{
	int fd = root_fd;

	while (fd >= 0 && *name != '\0') {
		const struct span component = span_of(name, strcspn(name, "/"));
		const int dir_fd = fd;

		name += component.len + strspn(name + component.len, "/");
		fd = open_component(dir_fd, component,
				    *name == '\0' ? flags : O_PATH | O_DIRECTORY);
		if (dir_fd != root_fd)
			fd_release(dir_fd);
	}
	return fd;
}

/* --- Roots. */

static bool has_dot_dot(const char *name)
{
	for (const char *at = strstr(name, ".."); at != NULL; at = strstr(at + 1, ".."))
		if ((at == name || at[-1] == '/') && (at[2] == '/' || at[2] == '\0'))
			return true;
	return false;
}

/* Return the form in which a path is looked up: without "./" or a final slash, and "" for ".". */
static struct span spelling_of(const char *path)
{
	struct span name = path_strip_dot(path);

	while (name.len > 1 && name.data[name.len - 1] == '/')
		name.len--;
	return span_equal(name, SPAN_LITERAL(".")) ? span_from(name, 1) : name;
}

/* Shorten a spelling to that of its parent. Return false for "" and "/", which have none. */
static bool cut_component(struct span *path)
{
	const char *slash = memrchr(path->data, '/', path->len);

	if (path->len == 0 || (path->len == 1 && slash != NULL))
		return false;
	if (slash == NULL)
		path->len = 0;
	else
		path->len = slash == path->data ? 1 : (size_t)(slash - path->data);
	return true;
}

/*
 * Return the descriptor of the deepest open root above `name`, and store the rest of the name. If
 * there is none, return the error of a root that could not be opened, or else SUBTREE_OUTSIDE.
 */
static int find_root(const struct subtree *subtree, const char *name, const char **rest_out)
{
	struct span prefix = spelling_of(name);
	int fd = SUBTREE_OUTSIDE;

	/* Try each prefix of the name as the path of a root, the longest first. */
	do {
		const uint64_t *index = map_find(&subtree->spellings, prefix);
		const char *rest = prefix.data + prefix.len;

		if (index == NULL)
			continue; /* no root has this path */
		if (has_dot_dot(rest))
			continue; /* the rest could lead out of this root */
		fd = subtree->roots[*index];
		rest += strspn(rest, "/");
		*rest_out = *rest == '\0' ? "." : rest;
	} while (fd < 0 && cut_component(&prefix));
	return fd;
}

void subtree_init(struct subtree *subtree, enum subtree_links links)
{
	int fd = open_with_openat2(AT_FDCWD, "", O_PATH);

	*subtree = (struct subtree){ .links = links, .has_openat2 = fd == -ENOENT };
	map_init(&subtree->spellings, 0);
}

void subtree_release(struct subtree *subtree)
{
	for (size_t i = 0; i < subtree->count; i++)
		fd_release(subtree->roots[i]);
	mem_free(subtree->roots);
	map_release(&subtree->spellings);
	*subtree = (struct subtree){ .roots = NULL };
}

/* An alias comes from a second lookup, which a link may have led to another user's directory. */
static bool leads_to(const struct subtree *via, const char *alias, int fd)
{
	struct stat named, opened;

	return fd >= 0 && fd_stat(fd, &opened) == 0 &&
	       subtree_stat(via, alias[0] == '\0' ? "." : alias, &named) == 0 &&
	       named.st_dev == opened.st_dev && named.st_ino == opened.st_ino;
}

int subtree_add(struct subtree *subtree, const char *directory, const struct subtree *via)
{
	const uint64_t *known = map_find(&subtree->spellings, spelling_of(directory));
	struct path_aliases aliases;
	int fd;

	if (directory[0] == '\0')
		return -ENOENT;
	if (known != NULL) /* it was added before, so repeat the result */
		return subtree->roots[*known] < 0 ? subtree->roots[*known] : 0;
	if (subtree->count == 1)
		fd_raise_limit(); /* there may be thousands of operands */
	fd = subtree_open(via, directory, O_PATH | O_DIRECTORY);
	subtree->roots =
		mem_room(subtree->roots, subtree->count, &subtree->cap, sizeof(*subtree->roots));
	/* An error is stored too, so that the names below this root can report it. */
	subtree->roots[subtree->count] = fd;
	path_aliases_find(&aliases, directory);
	/* The first alias is the path as typed. Add the others if they lead to the same place. */
	for (size_t i = 0; i < aliases.count; i++)
		if (i == 0 || leads_to(via, aliases.directories[i], fd))
			(void)map_add(&subtree->spellings, spelling_of(aliases.directories[i]),
				      subtree->count); /* an earlier root keeps its spellings */
	subtree->count++;
	return fd < 0 ? fd : 0;
}

bool subtree_is_root(const struct subtree *subtree, const char *name)
{
	return subtree->count > 0 && map_find(&subtree->spellings, spelling_of(name)) != NULL;
}

int subtree_root_depth(const struct subtree *subtree, const char *name)
{
	struct span prefix = spelling_of(name);
	int depth = 0;

	while (map_find(&subtree->spellings, prefix) == NULL)
		if (!cut_component(&prefix))
			return SUBTREE_OUTSIDE;
	if (has_dot_dot(prefix.data + prefix.len))
		return SUBTREE_OUTSIDE;
	for (size_t i = 0; i < prefix.len; i++)
		depth += prefix.data[i] == '/';
	return depth + (prefix.len > 0 && prefix.data[prefix.len - 1] != '/');
}

void subtree_restrict_writes(const struct subtree *subtree, const char *const *own_files,
			     size_t count)
{
	/* The writable directories: first the roots, and then two for each own file. */
	int *fds = mem_zalloc(subtree->count + 2 * count + 1, sizeof(*fds));
	int *own = fds + subtree->count;

	for (size_t i = 0; i < subtree->count; i++)
		fds[i] = subtree->roots[i];
	for (size_t i = 0; i < count; i++) {
		struct safe_path target = { .dir_fd = -1 };

		/*
		 * Fill the two slots of this file. A directory needs only itself. Any other file
		 * may be a link, and needs:
		 *
		 * - the directory of its name, where ckcheck keeps more files;
		 * - the directory of its target, which is replaced there.
		 */
		own[2 * i] = subtree_open(&subtree_own, own_files[i], O_PATH | O_DIRECTORY);
		if (own[2 * i] < 0 && safe_path_resolve(&target, own_files[i], NULL) == 0)
			own[2 * i] = subtree_open_parent(&subtree_own, own_files[i]);
		own[2 * i + 1] = target.dir_fd;
	}
	trace_keep_open(); /* the trace file may lie outside these directories */
	landlock_restrict_writes(fds, subtree->count + 2 * count);
	for (size_t i = 0; i < 2 * count; i++)
		fd_release(own[i]);
	mem_free(fds);
}

/* --- Opening. */

static int open_without_links(const struct subtree *subtree, const char *name, int flags)
{
	const char *rest = NULL;
	const int root_fd = name[0] == '\0' ? -ENOENT : find_root(subtree, name, &rest);
	int fd;

	if (root_fd < 0)
		return root_fd;
	if (!subtree->has_openat2)
		return open_by_components(root_fd, rest, flags);
	fd = open_with_openat2(root_fd, rest, flags);
	/* fd_open_at waits for a lease, and retries after a signal. */
	return fd == -EAGAIN || fd == -EINTR ? open_by_components(root_fd, rest, flags) : fd;
}

/*
 * Open a name whose links or ".." may lead to a file of the tree: resolve it with realpath, and
 * open the result without following links. With O_NOFOLLOW, resolve only the directory of the name.
 */
static int open_through_inner_links(const struct subtree *subtree, const char *name, int flags)
{
	const bool keeps_last = (flags & O_NOFOLLOW) != 0; /* do not resolve the last component */
	char real[PATH_MAX];
	char *path = keeps_last ? path_dir(name) : NULL;
	int fd = realpath(path != NULL ? path : name, real) == NULL ? -errno : 0;

	mem_free(path);
	if (fd == 0) { /* realpath has succeeded */
		path = path_join(span_str(real), span_str(keeps_last ? path_name(name) : "."));
		fd = open_without_links(subtree, keeps_last ? path : real, flags);
		mem_free(path);
		return fd;
	}
	/*
	 * The name cannot be resolved, and fd is the error. If the nearest existing directory above
	 * it is outside the tree, return SUBTREE_OUTSIDE instead.
	 */
	for (struct span above = span_str(name); above.len < PATH_MAX && cut_component(&above);) {
		bool exists;

		path = mem_copy(above.data, above.len);
		exists = realpath(above.len == 0 ? "." : path, real) != NULL;
		mem_free(path);
		if (exists)
			return subtree_root_depth(subtree, real) < 0 ? SUBTREE_OUTSIDE : fd;
	}
	return fd;
}

static int open_through_trusted_links(const char *name, int flags)
{
	struct safe_path at;
	int fd = safe_path_resolve_strict(&at, name, (flags & O_NOFOLLOW) == 0);

	if (fd == 0)
		fd = open_component(at.dir_fd, span_str(at.name), flags);
	fd_release(at.dir_fd);
	return fd;
}

int subtree_open(const struct subtree *subtree, const char *name, int flags)
{
	/*
	 * First try to open the name beneath a root, without links. An unbounded tree has no roots,
	 * so it continues as if that attempt had met a link.
	 */
	const int fd =
		subtree->is_unbounded ? SUBTREE_LINK : open_without_links(subtree, name, flags);

	switch (subtree->links) {
	case SUBTREE_NO_LINKS:
		break;
	case SUBTREE_INNER_LINKS:
		if (fd == SUBTREE_LINK || fd == SUBTREE_OUTSIDE)
			return open_through_inner_links(subtree, name, flags);
		break;
	case SUBTREE_TRUSTED_LINKS:
		return fd == SUBTREE_LINK ? open_through_trusted_links(name, flags) : fd;
	case SUBTREE_OWN_LINKS:
		return safe_path_open(name, flags, 0, NULL);
	case SUBTREE_ALL_LINKS:
		return fd_open(name, flags, 0);
	}
	return fd;
}

/* Files in /proc and /sys claim to be regular, but may block or have no end. */
static bool is_endless(int fd, const struct stat *st)
{
	struct statfs fs;

	return st->st_blocks == 0 && fstatfs(fd, &fs) == 0 &&
	       (fs.f_type == PROC_SUPER_MAGIC || fs.f_type == SYSFS_MAGIC ||
		fs.f_type == TRACEFS_MAGIC || fs.f_type == DEBUGFS_MAGIC);
}

int subtree_open_regular(const struct subtree *subtree, const char *name, struct stat *st)
{
	int fd = subtree_open(subtree, name, O_RDONLY | O_NOCTTY | O_NONBLOCK), r;
	struct stat own = { .st_mode = 0 };

	if (fd < 0)
		return fd;
	st = st == NULL ? &own : st;
	r = fd_stat(fd, st);
	if (r == 0 && S_ISREG(st->st_mode) && !is_endless(fd, st))
		return fd;
	fd_release(fd);
	return r < 0 ? r : SUBTREE_NOT_REGULAR;
}

struct span subtree_read_head(const struct subtree *subtree, const char *name, char *buffer,
			      size_t size)
{
	const int fd = subtree_open_regular(subtree, name, NULL);
	const int64_t n = fd < 0 ? 0 : fd_read_at(fd, buffer, size, 0);

	fd_release(fd);
	return span_of(buffer, n < 0 ? 0 : (size_t)n);
}

int subtree_open_parent(const struct subtree *subtree, const char *name)
{
	char *directory = path_dir(name);
	int fd;

	if (has_dot_dot(path_name(name)))
		fd = SUBTREE_OUTSIDE;
	else if (subtree->is_unbounded)
		fd = subtree_open(subtree, directory, O_PATH | O_DIRECTORY);
	else
		fd = open_without_links(subtree, directory, O_PATH | O_DIRECTORY);
	mem_free(directory);
	return fd;
}

struct directory subtree_list(const struct subtree *subtree, const char *directory)
{
	return directory_of_fd(
		subtree_open(subtree, directory, O_RDONLY | O_DIRECTORY | O_NONBLOCK));
}

/* --- Examining and changing entries. */

static int stat_and_close(int fd, struct stat *st)
{
	int r = fd < 0 ? fd : fd_stat(fd, st);

	fd_release(fd);
	return r;
}

int subtree_stat(const struct subtree *subtree, const char *name, struct stat *st)
{
	if (subtree->links == SUBTREE_ALL_LINKS)
		return stat(name, st) < 0 ? -errno : 0;
	return stat_and_close(subtree_open(subtree, name, O_PATH), st);
}

int subtree_lstat(const struct subtree *subtree, const char *name, struct stat *st)
{
	if (subtree->is_unbounded)
		return lstat(name, st) < 0 ? -errno : 0;
	return stat_and_close(subtree_open(subtree, name, O_PATH | O_NOFOLLOW), st);
}

/* Complete the result `r` of an lstat: follow a link if the tree does, and require a file. */
static int require_regular(const struct subtree *subtree, const char *name, struct stat *st, int r)
{
	if (r == 0 && S_ISLNK(st->st_mode) && subtree->links != SUBTREE_NO_LINKS)
		r = subtree_stat(subtree, name, st);
	return r == 0 && !S_ISREG(st->st_mode) ? SUBTREE_NOT_REGULAR : r;
}

int subtree_stat_regular(const struct subtree *subtree, const char *name, struct stat *st)
{
	return require_regular(subtree, name, st, subtree_lstat(subtree, name, st));
}

/* The directory is opened first, because `name` itself may be the path of a root. */
int subtree_read_symlink(const struct subtree *subtree, const char *name,
			 struct subtree_symlink *out)
{
	char *directory = path_dir(name);
	const int dir_fd = subtree_open(subtree, directory, O_PATH | O_DIRECTORY);
	const int fd =
		dir_fd < 0 ? dir_fd : fd_open_at(dir_fd, path_name(name), O_PATH | O_NOFOLLOW, 0);
	int r = fd < 0 ? fd : fd_stat(fd, &out->st);

	if (r == 0 && !S_ISLNK(out->st.st_mode))
		r = -ENOENT;
	if (r == 0) {
		const ssize_t len = readlinkat(fd, "", out->target, sizeof(out->target) - 1);

		r = len < 0 ? -errno : 0;
		out->target[len < 0 ? 0 : len] = '\0';
	}
	fd_release(fd);
	fd_release(dir_fd);
	mem_free(directory);
	return r;
}

bool subtree_is_unknown(int result)
{
	return result < 0 && !file_is_absent(result) && result != -ENAMETOOLONG &&
	       result != SUBTREE_NOT_REGULAR && result != SUBTREE_LINK &&
	       result != SUBTREE_UNTRUSTED_LINK && result != SUBTREE_OUTSIDE;
}

bool subtree_has(const struct subtree *subtree, const char *name)
{
	struct stat st;

	return subtree_lstat(subtree, name, &st) == 0;
}

int subtree_remove(const struct subtree *subtree, const char *name)
{
	const int dir_fd = subtree_open_parent(subtree, name);
	int r = dir_fd;

	if (dir_fd >= 0)
		r = unlinkat(dir_fd, path_name(name), 0) < 0 ? -errno : 0;
	fd_release(dir_fd);
	return r;
}

int subtree_make_directory(const struct subtree *subtree, const char *name, mode_t mode)
{
	const int dir_fd = subtree_open_parent(subtree, name);
	int r = dir_fd;

	if (dir_fd >= 0)
		r = mkdirat(dir_fd, path_name(name), mode) < 0 ? -errno : 0;
	fd_release(dir_fd);
	return r;
}

bool subtree_is_missing(const struct subtree *subtree, int error)
{
	if (error == SUBTREE_NOT_REGULAR || error == SUBTREE_LINK ||
	    error == SUBTREE_UNTRUSTED_LINK)
		return !subtree->is_unbounded && subtree->links != SUBTREE_INNER_LINKS;
	return file_is_absent(error);
}

int subtree_explain(struct err *err, int error)
{
	switch (error) {
	case SUBTREE_NOT_REGULAR:
		return err_set(err, error, "not a regular file");
	case SUBTREE_LINK:
		return err_set(err, error, "its path has a symbolic link that cannot be followed");
	case SUBTREE_UNTRUSTED_LINK:
		return err_set_hinted(
			err, error,
			"the path has a symbolic link that another user owns or "
			"can rename",
			"use the path of its target, or let no other user own or write the "
			"link and the directories that lead to it");
	case SUBTREE_OUTSIDE:
		return err_set(err, error, "it leads outside the directories that were named");
	case SUBTREE_LEASED:
		return err_set_hinted(err, error, "another process holds a lease on it",
				      "find that process with lslocks, or try again later");
	default:
		return err_set_errno(err, error);
	}
}

void subtree_log_error(const char *name, int error)
{
	struct err err;

	(void)subtree_explain(&err, error);
	log_error_cause(&err, "%s", name);
}

/* --- Cursors. */

void subtree_cursor_init(struct subtree_cursor *c, const struct subtree *subtree)
{
	*c = (struct subtree_cursor){ .tree = subtree,
				      .directory = BUF_INIT(SIZE_MAX),
				      .fd = INT_MIN };
}

void subtree_cursor_release(struct subtree_cursor *c)
{
	fd_release(c->fd);
	buf_release(&c->directory);
}

/* Open the directory of `name`. Return the name relative to c->fd, or NULL if there is none. */
static const char *move_cursor(struct subtree_cursor *c, const char *name)
{
	const char *last = path_name(name);
	const struct span directory = span_of(name, (size_t)(last - name));

	if (c->fd == INT_MIN || !span_equal(directory, buf_span(&c->directory))) {
		fd_release(c->fd);
		buf_reset(&c->directory);
		buf_add(&c->directory, directory);
		c->fd = subtree_open(c->tree, last == name ? "." : c->directory.data,
				     O_PATH | O_DIRECTORY);
	}
	return c->fd < 0 || has_dot_dot(last) ? NULL : last;
}

int subtree_cursor_lstat(struct subtree_cursor *c, const char *name, struct stat *st)
{
	const char *last = move_cursor(c, name);

	if (last == NULL)
		return subtree_lstat(c->tree, name, st);
	return fstatat(c->fd, last, st, AT_SYMLINK_NOFOLLOW) < 0 ? -errno : 0;
}

int subtree_cursor_stat_regular(struct subtree_cursor *c, const char *name, struct stat *st)
{
	return require_regular(c->tree, name, st, subtree_cursor_lstat(c, name, st));
}

/*
 * Get the status and birth time of `name` in the directory fd, or of fd itself if `name` is empty,
 * without following a link. Return 0 or a negative errno.
 */
static int examine_at(int fd, const char *name, struct subtree_file *out)
{
	const int flags = AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT;
	struct statx x;

	out->birth_ns = 0;
	if (statx(fd, name, flags, STATX_BASIC_STATS | STATX_BTIME, &x) < 0) {
		if (errno == ENOENT)
			return -errno;
		/* A sandbox may forbid statx, so do without the birth time. */
		return fstatat(fd, name, &out->st, flags) < 0 ? -errno : 0;
	}
	out->st = (struct stat){
		.st_dev = makedev(x.stx_dev_major, x.stx_dev_minor),
		.st_ino = x.stx_ino,
		.st_mode = x.stx_mode,
		.st_nlink = x.stx_nlink,
		.st_size = (off_t)x.stx_size,
		.st_mtim = { .tv_sec = x.stx_mtime.tv_sec, .tv_nsec = x.stx_mtime.tv_nsec },
		.st_ctim = { .tv_sec = x.stx_ctime.tv_sec, .tv_nsec = x.stx_ctime.tv_nsec },
	};
	if ((x.stx_mask & STATX_BTIME) != 0)
		out->birth_ns = (uint64_t)x.stx_btime.tv_sec * 1000000000 + x.stx_btime.tv_nsec;
	return 0;
}

static int examine_and_close(int fd, struct subtree_file *out)
{
	const int r = fd < 0 ? fd : examine_at(fd, "", out);

	fd_release(fd);
	return r;
}

int subtree_cursor_examine(struct subtree_cursor *c, const char *name, struct subtree_file *out)
{
	const char *last = move_cursor(c, name);
	int r;

	if (c->fd == -ENOENT)
		return -ENOENT; /* the whole directory is gone */
	r = last != NULL ? examine_at(c->fd, last, out)
			 : examine_and_close(subtree_open(c->tree, name, O_PATH | O_NOFOLLOW), out);
	if (r == 0 && S_ISLNK(out->st.st_mode) && c->tree->links != SUBTREE_NO_LINKS)
		r = examine_and_close(subtree_open(c->tree, name, O_PATH), out);
	return r == 0 && !S_ISREG(out->st.st_mode) ? SUBTREE_NOT_REGULAR : r;
}

static int accept_component(void *arg, const struct safe_path_component *c, struct err *err)
{
	(void)arg, (void)c, (void)err;
	return 0;
}

bool subtree_is_in_container(const char *path, struct err *err)
{
	if (safe_path_visit(path, accept_component, NULL, err) == -EACCES)
		return true;
	return path[0] != '/' &&
	       safe_path_visit("/proc/self/cwd", accept_component, NULL, err) == -EACCES;
}
