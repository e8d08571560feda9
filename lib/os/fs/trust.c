/*
 * Checks the owners and modes of configuration files, secrets, state directories and programs.
 *
 * Each step along a path is made in a directory that has already passed the check, so no untrusted
 * user can change the result afterwards. The group bits of a mode also cover an ACL, because they
 * hold its mask.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "os/fs/trust.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/array.h"
#include "base/mem.h"
#include "base/path.h"
#include "base/shell_quote.h"
#include "os/fd.h"
#include "os/fs/directory.h"
#include "os/fs/piped_secret.h"
#include "os/fs/safe_path.h"

#include "base/banned.h"

enum {
	DEPTH_MAX = 4 /* deeper than any file that the tools create in a state directory */
};

/* --- Single files. */

bool trust_has_owner(const struct stat *st)
{
	return st->st_uid == 0 || st->st_uid == geteuid();
}

bool trust_may_stand_for(const struct stat *copy, const struct stat *original)
{
	return (trust_has_owner(copy) || copy->st_uid == original->st_uid) &&
	       (copy->st_mode & ~original->st_mode & S_IWOTH) == 0;
}

static int refuse_owner(const char *path, const struct stat *st, struct err *err)
{
	return err_set_hinted(
		err, -EACCES,
		ERR_TEXT("%s belongs to another user (uid %u)", path, (unsigned)st->st_uid),
		"run as that user, with runuser or with User= in the unit; only if you trust its "
		"contents, and that user can do without it, chown it");
}

static int check_mode(const char *path, const struct stat *st, struct err *err)
{
	if ((st->st_mode & (S_IWGRP | S_IWOTH)) == 0)
		return 0;
	(void)err_set(err, -EACCES, "other users can write to %s", path);
	if (!S_ISDIR(st->st_mode))
		return err_hint(err, -EACCES, "chmod go-w %s", HINT_PATH(path));
	/* A sticky directory, such as /tmp, is shared on purpose. */
	if ((st->st_mode & S_ISVTX) != 0)
		return err_hint(err, -EACCES, "use a directory of your own");
	return err_hint(err, -EACCES,
			"use a directory of your own; only if no other user needs to write to this "
			"one, run: chmod go-w %s",
			HINT_PATH(path));
}

int trust_check_fd(int fd, const char *name, struct err *err)
{
	struct stat st;
	int r = fd_stat(fd, &st);

	if (r < 0)
		return err_set_errno(err, r);
	return trust_has_owner(&st) ? check_mode(name, &st, err) : refuse_owner(name, &st, err);
}

int trust_check_secret(mode_t mode, const char *name, struct err *err)
{
	if (!S_ISREG(mode) || (mode & (S_IROTH | S_IWGRP | S_IWOTH)) == 0)
		return 0;
	return err_set_hinted(
		err, -EPERM,
		ERR_TEXT("holds a secret but is %s (mode %04o)",
			 mode & S_IROTH ? "world-readable" : "writable by other users",
			 (unsigned)mode & 07777),
		"chmod g-w,o-rw %s", strcmp(name, "-") == 0 ? "FILE" : HINT_PATH(name));
}

/* --- Opening. */

/*
 * Return whether path names a descriptor of this process. In a user namespace, the links in such a
 * path belong to an unmapped user, so safe_path would not trust them.
 */
static bool is_own_descriptor(const char *path)
{
	static const char *const directories[] = { "/dev/fd/", "/proc/self/fd/" };

	for (size_t i = 0; i < ARRAY_COUNT(directories); i++) {
		size_t size = strlen(directories[i]);

		if (strncmp(path, directories[i], size) == 0)
			return path[size + strspn(path + size, "0123456789")] == '\0';
	}
	return strcmp(path, "/dev/stdin") == 0;
}

static bool is_standard_input(const char *path, enum trust_use use)
{
	return (use == TRUST_INPUT || use == TRUST_SECRET) && strcmp(path, "-") == 0;
}

/* Open path without waiting for the writer of a named pipe. Return a descriptor or an error. */
static int open_path(const char *path, enum trust_use use, struct err *err)
{
	const int flags = O_RDONLY | O_NONBLOCK | O_NOCTTY |
			  (use == TRUST_CONFIG_DIRECTORY ? O_DIRECTORY : 0);
	int fd;

	if (is_standard_input(path, use)) {
		fd = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0);
		return fd < 0 ? err_set_errno(err, -errno) : fd;
	}
	if (!is_own_descriptor(path))
		return safe_path_open(path, flags, 0, err);
	fd = fd_open(path, flags, 0);
	return fd < 0 ? err_set_errno(err, fd) : fd;
}

struct open_file {
	const char *path;
	int fd;
	struct stat st;
};

/* Refuse a named pipe, and let reads wait for the writer of an anonymous one. */
static int prepare_input(const struct open_file *f, struct err *err)
{
	struct statfs fs;

	if (S_ISFIFO(f->st.st_mode) && fstatfs(f->fd, &fs) == 0 && fs.f_type != PIPEFS_MAGIC)
		return err_set(err, -ESPIPE, "named pipes are read only as standard input");
	return fcntl(f->fd, F_SETFL, 0) < 0 ? err_set_errno(err, -errno) : 0;
}

static bool is_null_device(const struct stat *st)
{
	return S_ISCHR(st->st_mode) && st->st_rdev == makedev(1, 3);
}

static int check_config(const struct open_file *f, bool must_be_trusted, struct err *err)
{
	if (is_null_device(&f->st))
		return 0;
	if (!S_ISREG(f->st.st_mode))
		return err_set(err, -EINVAL, "not a regular file");
	return must_be_trusted ? trust_check_fd(f->fd, f->path, err) : 0;
}

/* Check that an open file meets the requirements of `use`. Return 0 or a negative errno. */
static int check_use(const struct open_file *file, enum trust_use use, struct err *err)
{
	int r = 0;

	switch (use) {
	case TRUST_CONFIG:
		return check_config(file, /* must_be_trusted */ true, err);
	case TRUST_CLIENT_CONFIG:
		/*
		 * The file must be trusted only if the caller is root. Its writer could redirect
		 * root to a store in which every lock is free.
		 */
		return check_config(file, geteuid() == 0, err);
	case TRUST_CONFIG_DIRECTORY:
		return trust_check_fd(file->fd, file->path, err);
	case TRUST_INPUT:
	case TRUST_SECRET:
		if (!is_standard_input(file->path, use))
			r = prepare_input(file, err);
		break;
	}
	if (r < 0 || use == TRUST_INPUT)
		return r;
	return trust_check_secret(file->st.st_mode, file->path, err);
}

int trust_open(const char *path, enum trust_use use, mode_t *mode_out, struct err *err)
{
	struct open_file f = { .path = path, .fd = open_path(path, use, err) };
	int r;

	if (f.fd < 0)
		return f.fd;
	r = fd_stat(f.fd, &f.st);
	/* No other user can open a file without a name, such as a memfd, whatever its mode. */
	if (f.st.st_nlink == 0)
		f.st.st_mode &= S_IFMT | S_IRWXU;
	r = r < 0 ? err_set_errno(err, r) : check_use(&f, use, err);
	if (r < 0) {
		fd_release(f.fd);
		return r;
	}
	if (mode_out != NULL)
		*mode_out = f.st.st_mode;
	return f.fd;
}

int trust_read(const char *path, enum trust_use use, struct buf *out, mode_t *mode_out,
	       struct err *err)
{
	int fd = trust_open(path, use, mode_out, err);
	int r = fd < 0 ? fd : piped_secret_read(fd, path, out, err);

	fd_release(fd);
	return r;
}

/* --- Paths. */

struct path_check {
	uid_t user; /* is trusted too */
	bool is_in_sticky; /* other users can add entries to the last directory so far */
};

/* Refuse a component of a path that an untrusted user owns or can write to. */
static int check_component(void *arg, const struct safe_path_component *c, struct err *err)
{
	struct path_check *check = arg;

	if (c->st.st_uid != check->user && !safe_path_trusts_user(c->st.st_uid))
		return refuse_owner(c->path, &c->st, err);
	if (S_ISLNK(c->st.st_mode))
		return 0;
	/* In a sticky directory such as /tmp, other users cannot replace a trusted entry. */
	check->is_in_sticky = !c->is_last && (c->st.st_mode & S_ISVTX) != 0 &&
			      check_mode(c->path, &c->st, NULL) < 0;
	return check->is_in_sticky ? 0 : check_mode(c->path, &c->st, err);
}

int trust_check_path(const char *path, struct err *err)
{
	return safe_path_visit(path, check_component, &(struct path_check){ .user = 0 }, err);
}

/* --- State directories. */

struct tree_walk {
	enum trust_links links;
	unsigned depth;
	bool is_reachable; /* other users can search all directories above the entry */
};

static int check_entry(const char *path, const struct stat *st, struct tree_walk walk,
		       struct err *err);

/* Check each entry of the directory `dir` with check_entry. Stop at the first refusal. */
static int check_children(const char *dir, struct tree_walk walk, struct err *err)
{
	struct directory d = directory_open(AT_FDCWD, dir);
	int r = 0;

	while (r == 0 && directory_next(&d)) {
		char *path = path_join(span_str(dir), span_str(d.name));
		struct stat st;

		if (lstat(path, &st) == 0)
			r = check_entry(path, &st, walk, err);
		else if (errno != ENOENT)
			r = err_set_errno(err, -errno);
		mem_free(path);
	}
	/* A directory may have been removed just now, or be root's, such as lost+found. */
	if (directory_close(&d) < 0 && d.error != -ENOENT && d.error != -EACCES)
		return err_set_errno(err, d.error);
	return r;
}

/*
 * Check the owner and the mode of one entry of a state directory. If the entry is a directory,
 * check its contents too, down to DEPTH_MAX.
 */
static int check_entry(const char *path, const struct stat *st, struct tree_walk walk,
		       struct err *err)
{
	int r = safe_path_trusts_user(st->st_uid) ? 0 : refuse_owner(path, st, err);

	if (r == 0 && S_ISLNK(st->st_mode) && walk.links == TRUST_REFUSE_LINKS)
		return err_set_hinted(err, -EACCES, ERR_TEXT("%s is a symbolic link", path),
				      "if you created the link, move its target into its place; "
				      "otherwise remove it");
	/* The mode matters only if other users can search all directories above the entry. */
	if (r == 0 && walk.is_reachable && (S_ISREG(st->st_mode) || S_ISDIR(st->st_mode)))
		r = check_mode(path, st, err);
	if (r < 0 || !S_ISDIR(st->st_mode) || walk.depth == DEPTH_MAX)
		return r;
	walk.depth++;
	walk.is_reachable = walk.is_reachable && (st->st_mode & (S_IXGRP | S_IXOTH)) != 0;
	return check_children(path, walk, err);
}

int trust_check_state(const char *path, enum trust_links links, struct err *err)
{
	int r = geteuid() == 0 ? trust_check_path(path, err) : 0;
	struct stat st;

	if (r < 0)
		return r;
	if (stat(path, &st) < 0)
		return err_set_errno(err, -errno);
	if (!S_ISDIR(st.st_mode))
		return err_set_errno(err, -ENOTDIR);
	return check_entry(path, &st, (struct tree_walk){ .links = links, .is_reachable = true },
			   err);
}

/* --- Programs. */

char *trust_find_program(const char *name)
{
	const char *path = strchr(name, '/') != NULL ? "" : getenv("PATH");
	struct span rest = span_str(path == NULL ? "/bin:/usr/bin" : path), dir;
	struct stat st;

	while (span_cut(&rest, ':', &dir)) {
		char *file = path_join(dir, span_str(name));

		if (stat(file, &st) == 0 && S_ISREG(st.st_mode) && access(file, X_OK) == 0)
			return file;
		mem_free(file);
	}
	return NULL;
}

/* Get the status of the running program. Its name may refer to another file by now. */
static int stat_own_program(struct stat *out)
{
	int fd = fd_open("/proc/self/exe", O_RDONLY, 0); /* valgrind redirects open, but not stat */
	int r = fd < 0 ? fd : fd_stat(fd, out);

	fd_release(fd);
	return r;
}

/*
 * Return whether a program has the directory, owner, group and mode of the running one, as the
 * tools in a build directory do. A user who can change it already controls this process.
 */
static bool is_like_own_program(const char *path)
{
	const size_t directory_size = path_prefix(path).len;
	char own_path[PATH_MAX] = "";
	struct stat own, st;

	if (readlink("/proc/self/exe", own_path, sizeof(own_path) - 1) < 0 ||
	    stat_own_program(&own) < 0 || lstat(path, &st) < 0)
		return false;
	return path_prefix(own_path).len == directory_size &&
	       memcmp(own_path, path, directory_size) == 0 && st.st_uid == own.st_uid &&
	       st.st_gid == own.st_gid && st.st_mode == own.st_mode;
}

int trust_check_program_path(const char *path, uid_t user, struct err *err)
{
	struct path_check check = { .user = user };
	char here[PATH_MAX] = "", *absolute;
	int r;

	if (geteuid() != 0)
		return 0;
	if (path[0] != '/' && getcwd(here, sizeof(here)) == NULL)
		return err_set(err, -EACCES, "cannot determine the directory of %s", path);
	absolute = path_join(span_str(here), span_str(path));
	r = safe_path_visit(absolute, check_component, &check, err);
	/* A missing program is unsafe in a sticky directory such as /tmp. */
	if (r == -ENOENT && check.is_in_sticky)
		r = err_set(err, -EACCES, "%s does not exist, and other users can create it", path);
	else if (r == -EACCES && is_like_own_program(absolute))
		r = 0; /* a user who can change it can change this running program too */
	mem_free(absolute);
	return r;
}

int trust_check_program(const char *name, struct err *err)
{
	char *found = geteuid() == 0 ? trust_find_program(name) : NULL;
	const char *path = strchr(name, '/') != NULL ? name : found;
	int r = path == NULL ? 0 : trust_check_program_path(path, 0, err);

	mem_free(found);
	return r == 0 || r == -ENOENT ? 0 : err_wrap(err, -EACCES, "cannot trust the command");
}

struct span trust_first_word(const char *command)
{
	const char *start = command + strspn(command, " \t\n");
	const bool is_quoted = *start == '\'' || *start == '"';
	/* Skip the opening quote, and end the word at the first special character. */
	const char *word = start + is_quoted;
	const size_t size = strcspn(word, is_quoted ? "'\"$`\\" : "'\"$`\\ \t\n;|&<>(){*?[=");
	/* Skip the closing quote. */
	const char *end = word + size + (is_quoted && word[size] == *start);
	/* The word is literal only if a separator follows, and not a character such as $ or *. */
	const bool is_whole = *end == '\0' || strchr(" \t\n;|&<>", *end) != NULL;
	const bool is_function = end[strspn(end, " \t")] == '('; /* as in "name() {" */
	/* A number before a redirection, as in "2>file", is a descriptor. */
	const bool is_descriptor =
		(*end == '<' || *end == '>') && strspn(start, "0123456789") == size;
	const bool is_special = strchr("~#!", *start) != NULL; /* only at the start of a word */
	const bool is_program = is_whole && !is_function && !is_descriptor && !is_special;

	return span_of(word, is_program ? size : 0);
}

int trust_check_command(const char *command, const char *directory, struct err *err)
{
	const struct span word = trust_first_word(command);
	const bool is_relative = memchr(word.data, '/', word.len) != NULL && word.data[0] != '/';
	char *name = path_join(span_str(is_relative && directory != NULL ? directory : ""), word);
	int r = trust_check_program(name, err);

	mem_free(name);
	return r;
}
