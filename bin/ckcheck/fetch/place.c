/*
 * Opens files, and creates their parent directories, inside the destination directory or a source
 * directory of `ckcheck fetch`. Names are resolved through scan/subtree.h, so they cannot lead out
 * of that directory.
 */
#include "bin/ckcheck/fetch/place.h"

#include <fcntl.h>
#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "os/fd.h"
#include "os/fs/permissions.h"

#include "base/banned.h"

int place_open(struct fetch_place *p, const char *path)
{
	p->path = path;
	p->umask = umask(0);
	umask(p->umask);
	p->directories = directory_batch_new();
	subtree_init(&p->tree, SUBTREE_NO_LINKS);
	return path[0] == '\0' ? -ENOENT : subtree_add(&p->tree, path, &subtree_named);
}

void place_release(struct fetch_place *p)
{
	subtree_release(&p->tree);
	directory_batch_free(p->directories);
	p->directories = NULL;
}

char *place_path(const struct fetch_place *p, const char *name)
{
	return path_join(span_str(p->path), span_str(name));
}

int place_lstat(const struct fetch_place *p, const char *name, struct stat *st)
{
	char *path = place_path(p, name);
	const int r = subtree_lstat(&p->tree, path, st);

	mem_free(path);
	return r;
}

int place_open_regular(const struct fetch_place *p, const char *name, struct stat *st)
{
	char *path = place_path(p, name);
	const int fd = subtree_open_regular(&p->tree, path, st);

	mem_free(path);
	return fd;
}

static int open_parent(const struct fetch_place *p, const char *name, int flags)
{
	char *path = place_path(p, name), *directory = path_dir(path);
	const int fd = subtree_open(&p->tree, directory, flags | O_DIRECTORY);

	mem_free(directory);
	mem_free(path);
	return fd;
}

int place_open_parent(const struct fetch_place *p, const char *name)
{
	return open_parent(p, name, O_RDONLY);
}

/* Return the plain permissions of a directory, or none if they cannot be read. */
static mode_t directory_mode(const struct fetch_place *p, const char *name)
{
	char *path = place_path(p, name);
	const int fd = subtree_open(&p->tree, path, O_RDONLY | O_DIRECTORY);
	struct stat st;
	mode_t mode = 0;

	if (fd >= 0 && fd_stat(fd, &st) == 0)
		mode = permissions_plain_mode(fd, st.st_mode) & 0777;
	fd_release(fd);
	mem_free(path);
	return mode;
}

/* Create one directory unless it exists, with the permissions that place_make_parent describes. */
static int make_directory(const struct fetch_place *p, const char *name,
			  const struct fetch_place *model)
{
	char *path = place_path(p, name);
	int r = 0;

	if (!subtree_has(&p->tree, path)) {
		const mode_t mode = model != NULL ? directory_mode(model, name) : 0777;

		r = subtree_make_directory(&p->tree, path, mode | S_IRWXU);
	}
	mem_free(path);
	return r == -EEXIST ? 0 : r;
}

int place_make_parent(const struct fetch_place *p, const char *name,
		      const struct fetch_place *model)
{
	const int fd = place_open_parent(p, name);
	char *prefix;
	int r = 0;

	if (fd != -ENOENT)
		return fd;
	prefix = mem_copy(name, strlen(name));
	for (char *end = strchr(prefix, '/'); end != NULL && r == 0; end = strchr(end + 1, '/')) {
		*end = '\0';
		r = make_directory(p, prefix, model);
		*end = '/';
	}
	mem_free(prefix);
	return r < 0 ? r : place_open_parent(p, name);
}

static int check_entry(int dir_fd, const struct stat *st, const char *label, struct err *err)
{
	if (!permissions_is_planted(dir_fd, st))
		return 0;
	return err_set_hinted(err, -EPERM,
			      ERR_TEXT("%s belongs to another user in a sticky directory", label),
			      "use a directory of your own, for example from mktemp -d");
}

int place_check_ancestors(const struct fetch_place *p, struct err *err)
{
	int fd = subtree_open(&p->tree, p->path, O_PATH | O_DIRECTORY), r = 0;
	const char *label = "it";
	struct stat st, previous = { .st_ino = 0 };

	/*
	 * Ascend through "..", and check each directory as an entry of its parent. Stop at the
	 * root, which is its own parent and so equals `previous`, or at a directory that cannot be
	 * searched.
	 */
	while (r == 0 && fd >= 0 && fd_stat(fd, &st) == 0 &&
	       (st.st_dev != previous.st_dev || st.st_ino != previous.st_ino)) {
		const int parent_fd = fd_open_at(fd, "..", O_PATH | O_DIRECTORY, 0);

		if (parent_fd >= 0)
			r = check_entry(parent_fd, &st, label, err);
		fd_release(fd);
		fd = parent_fd;
		previous = st;
		label = "a directory above it";
	}
	fd_release(fd);
	return r;
}

void place_check_init(struct place_check *check)
{
	*check = (struct place_check){ .dir_fd = -1 };
}

void place_check_release(struct place_check *check)
{
	fd_release(check->dir_fd);
}

/* `dir_fd` is the directory that holds `name`, or the error from opening it. */
static int check_component(int dir_fd, const char *name, struct stat *st, struct err *err)
{
	if (dir_fd < 0)
		return subtree_explain(err, dir_fd);
	if (fstatat(dir_fd, path_name(name), st, AT_SYMLINK_NOFOLLOW) < 0)
		return subtree_explain(err, -errno);
	return check_entry(dir_fd, st, name, err);
}

/*
 * Return -EPERM if a regular file in a sticky directory is more accessible than a new file would
 * be. Another user can link or move a file of the caller into such a directory, and so choose the
 * mode that a download inherits or that a verified file has.
 */
static int check_mode(const struct fetch_place *p, const char *name,
		      const struct place_check *check, struct err *err)
{
	/*
	 * `excess` is the file's permission bits that the umask forbids. Only write access for the
	 * group and others counts (022). For an empty file, whose mode a download may inherit,
	 * their read access counts too (066).
	 */
	mode_t excess = check->st.st_mode & p->umask & (check->st.st_size == 0 ? 066 : 022);
	struct stat dir;
	int fd;

	if (excess == 0 || !S_ISREG(check->st.st_mode))
		return 0;
	if (fd_stat(check->dir_fd, &dir) == 0 && (dir.st_mode & S_ISVTX) == 0)
		return 0; /* the directory is not sticky */
	/* The directory's default ACL may allow more than the umask does. */
	fd = place_open_parent(p, name);
	excess &= permissions_creation_mask(fd, p->umask);
	fd_release(fd);
	if (excess == 0)
		return 0;
	return err_set_hinted(
		err, -EPERM,
		ERR_TEXT("its mode %03o exceeds what the umask allows in a sticky directory",
			 check->st.st_mode & 0777),
		"use a directory of your own, for example from mktemp -d");
}

static bool are_siblings(const char *a, const char *b)
{
	return span_equal(span_of(a, (size_t)(path_name(a) - a)),
			  span_of(b, (size_t)(path_name(b) - b)));
}

/*
 * Check from the top down: once an entry of a sticky directory has passed, an untrusted user cannot
 * replace it.
 */
int place_check_name(const struct fetch_place *p, const char *name, struct place_check *check,
		     struct err *err)
{
	char *prefix = mem_copy(name, strlen(name));
	int r = 0;

	/* Check each directory in the name, by cutting `prefix` at each slash in turn. */
	for (char *end = strchr(prefix, '/'); end != NULL && r == 0; end = strchr(end + 1, '/')) {
		int dir_fd;

		/* Skip a directory that also leads to the previous name, and was checked then. */
		if (check->passed != NULL &&
		    strncmp(check->passed, name, (size_t)(end - prefix) + 1) == 0)
			continue;
		*end = '\0';
		dir_fd = open_parent(p, prefix, O_PATH);
		r = check_component(dir_fd, prefix, &check->st, err);
		fd_release(dir_fd);
		*end = '/';
	}
	mem_free(prefix);
	if (r < 0)
		return r;
	/* Check the last component. Its directory is still open if the previous name was in it. */
	if (check->dir_fd < 0 || !are_siblings(check->passed, name)) {
		fd_release(check->dir_fd);
		check->dir_fd = open_parent(p, name, O_PATH);
	}
	check->passed = name;
	r = check_component(check->dir_fd, name, &check->st, err);
	return r < 0 ? r : check_mode(p, name, check, err);
}

int place_sync_parents(const struct fetch_place *p, const char *name)
{
	char *prefix = mem_copy(name, strlen(name)), *end;
	int r;

	do {
		const int fd = place_open_parent(p, prefix);

		r = fd < 0 ? fd : fd_sync(fd);
		fd_release(fd);
		end = strrchr(prefix, '/');
		if (end != NULL)
			*end = '\0';
	} while (r == 0 && end != NULL);
	mem_free(prefix);
	return r;
}
