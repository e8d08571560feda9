/*
 * Resolves and opens paths without being redirected by another user's symbolic link.
 *
 * Walks a path one component at a time with O_NOFOLLOW. The owner and the target of a link are read
 * from the same descriptor, so the link cannot be exchanged between the check and its use.
 */
#include "os/fs/safe_path.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "os/fd.h"
#include "os/fs/mount_point.h"
#include "os/fs/permissions.h"

#include "base/banned.h"

enum {
	BUFFER_BYTES = 2 * PATH_MAX,
	LINKS_MAX = 40 /* the kernel's limit */
};

/* The result of a step along a path, unless it is a negative errno. */
enum {
	WALK_DONE = 0,
	WALK_CONTINUE = 1
};

struct walk {
	struct safe_path *at;
	bool is_strict, follows_last;
	char *buffer; /* of BUFFER_BYTES */
	char *rest; /* the components that remain, at the end of buffer */
	unsigned links;
	uid_t untrusted_owner; /* of the untrusted links so far; 0 if there were none */
	bool has_several_owners;
	bool is_owner_from_directory; /* the last such link is root's, in that owner's directory */
	bool is_exposed; /* strict: another user can rename a directory that was entered */
	char link_name[NAME_MAX + 1]; /* of the last untrusted link */
	safe_path_visitor *visit; /* or NULL */
	void *visit_arg;
	struct err *err;
	bool is_refused; /* err has been set */
};

/*
 * Pass an entry of the directory that the walk has reached to the callback of safe_path_visit, and
 * return its result. The name "" stands for the directory itself.
 */
static int visit_entry(struct walk *w, const char *name)
{
	char path[PATH_MAX + NAME_MAX];
	struct safe_path_component c = { .path = path };
	int size = snprintf(path, sizeof(path), "%s%s", w->at->dir, name), r;

	if (size == 0)
		c.path = "."; /* the start of a relative path */
	else if (size > 1 && path[size - 1] == '/')
		path[size - 1] = '\0'; /* show "dir/" as "dir", but keep "/" */
	if (fstatat(w->at->dir_fd, name, &c.st, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH) < 0)
		return -errno;
	/* The walk ends at a named entry that only slashes follow, unless it is a link. */
	c.is_last =
		name[0] != '\0' && w->rest[strspn(w->rest, "/")] == '\0' && !S_ISLNK(c.st.st_mode);
	r = w->visit(w->visit_arg, &c, w->err);
	w->is_refused = r < 0; /* the visitor has set the error message */
	return r;
}

/*
 * Descend into the directory `name`: replace at->dir_fd, and append "name/" to the path at->dir.
 * The name "/" restarts at the root, so the path becomes "/".
 */
static int enter(struct safe_path *at, const char *name)
{
	bool is_root = name[0] == '/';
	size_t used = is_root ? 0 : strlen(at->dir);
	size_t size = is_root ? 0 : strlen(name);
	int fd = fd_open_at(at->dir_fd, name, O_PATH | O_DIRECTORY | O_NOFOLLOW, 0);

	if (fd < 0)
		return fd;
	fd_release(at->dir_fd);
	at->dir_fd = fd;
	if (size + sizeof("/") > sizeof(at->dir) - used)
		return -ENAMETOOLONG;
	memcpy(at->dir + used, name, size);
	memcpy(at->dir + used + size, "/", sizeof("/"));
	return 0;
}

bool safe_path_trusts_user(uid_t user)
{
	struct stat top;

	return user == 0 || user == geteuid() || (stat("/", &top) == 0 && user == top.st_uid);
}

/* Return whether another user can rename the entries of a directory. */
static bool is_shared(int dir_fd, bool trusts_sticky)
{
	const uid_t self = geteuid();
	struct stat dir;

	if (fd_stat(dir_fd, &dir) < 0 || !safe_path_trusts_user(dir.st_uid))
		return true;
	if (trusts_sticky && (dir.st_mode & S_ISVTX) != 0)
		return false;
	/* Many systems give each user a private group with the same number, and umask 002. */
	if (self != 0 && dir.st_gid == self && getegid() == self)
		return (dir.st_mode & S_IWOTH) != 0;
	return (dir.st_mode & (S_IWGRP | S_IWOTH)) != 0;
}

/* The sticky bit does not keep a user from moving a link into the directory. */
static bool is_strictly_trusted(const struct walk *w, const struct stat *link)
{
	return (link->st_uid == 0 || link->st_uid == geteuid()) && !w->is_exposed &&
	       !is_shared(w->at->dir_fd, /* trusts_sticky */ false);
}

/*
 * Record the owner of the link at the current name, if that link is untrusted. At the end of the
 * walk, check_destination requires the destination's directory to belong to the same user.
 */
static void note_owner(struct walk *walk, uid_t owner)
{
	uid_t self = geteuid();
	struct stat dir;
	bool is_root_link = self == 0 && owner == 0 && fd_stat(walk->at->dir_fd, &dir) == 0;

	if (is_root_link)
		owner = dir.st_uid; /* the owner of the directory can rename root's link */
	if (owner == 0 || owner == self)
		return; /* root and the caller are trusted */
	/* A caller other than root distrusts links only in world-writable directories. */
	if (self != 0 && fd_stat(walk->at->dir_fd, &dir) == 0 && (dir.st_mode & S_IWOTH) == 0)
		return;
	/* untrusted_owner is 0 until the walk meets its first untrusted link. */
	if (walk->untrusted_owner != 0 && walk->untrusted_owner != owner)
		walk->has_several_owners = true;
	walk->untrusted_owner = owner;
	walk->is_owner_from_directory = is_root_link;
	memcpy(walk->link_name, walk->at->name, sizeof(walk->link_name));
}

/* Return whether two descriptors are open on the same file, and reach it through the same mount. */
static bool is_same_place(int a, int b)
{
	uint64_t mount_a = 0, mount_b = 0;
	struct stat file_a, file_b;

	(void)mount_point_id(a, &mount_a); /* some sandboxes show no ID */
	(void)mount_point_id(b, &mount_b);
	return fd_stat(a, &file_a) == 0 && fd_stat(b, &file_b) == 0 && mount_a == mount_b &&
	       file_a.st_dev == file_b.st_dev && file_a.st_ino == file_b.st_ino;
}

/*
 * Return whether a link to a directory leads somewhere else than its text says. The kernel ignores
 * the text of a link in /proc: that of /proc/PID/root is "/" for a process in a container too.
 */
static bool has_misleading_text(const struct walk *w, int link_fd, const char *text)
{
	struct statfs fs;
	int real_fd, named_fd;
	bool is_misleading;

	if (text[0] != '/' || fstatfs(link_fd, &fs) < 0 || fs.f_type != PROC_SUPER_MAGIC)
		return false;
	real_fd = fd_open_at(w->at->dir_fd, w->at->name, O_PATH | O_DIRECTORY, 0);
	named_fd = fd_open(text, O_PATH, 0);
	is_misleading = real_fd != -ENOTDIR && !is_same_place(real_fd, named_fd);
	fd_release(real_fd);
	fd_release(named_fd);
	return is_misleading;
}

/*
 * Put the target of the link in front of the remaining components, and restart at the root if the
 * target is absolute. Return 0 or a negative errno.
 */
static int expand_link(struct walk *w, int link_fd)
{
	char target[PATH_MAX];
	ssize_t size = readlinkat(link_fd, "", target, sizeof(target));

	if (size <= 0)
		return size < 0 ? -errno : -ENOENT;
	if (++w->links > LINKS_MAX)
		return -ELOOP;
	if ((size_t)size == sizeof(target))
		return -ENAMETOOLONG; /* the target was truncated */
	/* w->rest lies at the end of w->buffer, and the target must fit in front of it. */
	if (size > w->rest - w->buffer)
		return -ENAMETOOLONG;
	target[size] = '\0';
	/* A link such as /proc/PID/root may lead somewhere else than its text says. */
	if (has_misleading_text(w, link_fd, target)) {
		w->is_refused = true;
		return err_set_hinted(w->err, -EACCES,
				      ERR_TEXT("%s%s leads to a directory that has no path here",
					       w->at->dir, w->at->name),
				      "if it is in a container, run the command there");
	}
	w->rest -= size;
	memcpy(w->rest, target, (size_t)size);
	return target[0] == '/' ? enter(w->at, "/") : 0;
}

/* The owner of a link in the last component would choose the file, and could then read it. */
static bool is_planted(const struct walk *w, const struct stat *link)
{
	return w->rest[0] == '\0' && link->st_uid != 0 &&
	       permissions_is_planted(w->at->dir_fd, link);
}

/* Like expand_link, but return WALK_CONTINUE on success. */
static int expand_and_continue(struct walk *w, int link_fd)
{
	int r = expand_link(w, link_fd);

	return r < 0 ? r : WALK_CONTINUE;
}

/*
 * Expand the current name if it is a symbolic link that may be followed. Return WALK_CONTINUE if it
 * was expanded, WALK_DONE if there is no link to expand, or a negative errno.
 *
 * The kind of walk decides who judges the link: the callback of safe_path_visit, the rule of a
 * strict walk, or else the rules in safe_path.h. A strict walk accepts only links that no other
 * user can have placed, and returns -EXDEV for any other.
 */
static int follow(struct walk *walk)
{
	int fd = fd_open_at(walk->at->dir_fd, walk->at->name, O_PATH | O_NOFOLLOW, 0), r;
	struct statfs fs;
	struct stat st;

	if (fd < 0)
		return fd == -ENOENT ? WALK_DONE : fd;
	r = fd_stat(fd, &st);
	if (r != 0 || !S_ISLNK(st.st_mode)) {
		fd_release(fd);
		return r; /* an error, or 0 (WALK_DONE) because this is not a link */
	}
	if (walk->visit != NULL) {
		r = expand_and_continue(walk, fd); /* the visitor has already accepted the link */
	} else if (walk->is_strict) {
		r = is_strictly_trusted(walk, &st) ? expand_and_continue(walk, fd) : -EXDEV;
	} else if (is_planted(walk, &st)) {
		walk->is_refused = true;
		r = err_set(walk->err, -EACCES,
			    "%s is a symbolic link of another user (uid %u) in a sticky directory",
			    walk->at->name, (unsigned)st.st_uid);
	} else {
		note_owner(walk, st.st_uid); /* an untrusted link is judged after the walk */
		/*
		 * Leave a final link in /proc to the kernel, unless an untrusted link has led here.
		 * Its target may be a pipe or a deleted file, which has no path.
		 */
		walk->at->is_proc_link = walk->rest[0] == '\0' && walk->untrusted_owner == 0 &&
					 fstatfs(fd, &fs) == 0 && fs.f_type == PROC_SUPER_MAGIC;
		if (!walk->at->is_proc_link)
			r = expand_and_continue(walk, fd);
	}
	fd_release(fd);
	return r;
}

/* Consume one component of walk->rest. Return WALK_CONTINUE, WALK_DONE or a negative errno. */
static int step(struct walk *walk)
{
	char *name = walk->at->name;
	char *start = walk->rest + strspn(walk->rest, "/");
	size_t size = strcspn(start, "/");
	int r;

	if (size > NAME_MAX)
		return -ENAMETOOLONG;
	if (size == 0) { /* the path ends in a slash, so it names the directory just entered */
		memcpy(name, ".", 2);
		return walk->visit == NULL ? WALK_DONE : visit_entry(walk, name);
	}
	memcpy(name, start, size);
	name[size] = '\0';
	walk->rest = start + size;
	if (walk->visit != NULL) {
		r = visit_entry(walk, ""); /* the directory that is about to be searched */
		if (r < 0)
			return r;
		r = visit_entry(walk, name);
		if (r < 0)
			return r;
	}
	/* The last component stays a name in its directory. Only ".." is entered instead. */
	if (walk->rest[0] == '\0' && strcmp(name, "..") != 0)
		return walk->follows_last ? follow(walk) : WALK_DONE;
	/*
	 * If other users can rename the entries of this directory, the rest of the path is
	 * "exposed", and a strict walk follows no further link.
	 */
	walk->is_exposed =
		walk->is_exposed ||
		(walk->is_strict && is_shared(walk->at->dir_fd, /* trusts_sticky */ true));
	r = enter(walk->at, name);
	if (r != -ENOTDIR)
		return r < 0 ? r : WALK_CONTINUE;
	/* The component is not a directory, so it must be a link. */
	r = follow(walk);
	return r == WALK_DONE ? -ENOTDIR : r;
}

/* Accept untrusted links only if they all belong to the owner of the destination's directory. */
static int check_destination(const struct walk *w, struct err *err)
{
	struct stat dir;

	if (w->untrusted_owner == 0)
		return 0; /* there were none */
	if (!w->has_several_owners && fd_stat(w->at->dir_fd, &dir) == 0 &&
	    dir.st_uid == w->untrusted_owner)
		return 0;
	return err_set(err, -EACCES,
		       "%s is a symbolic link %s another user (uid %u) that leads outside that "
		       "user's directories",
		       w->link_name, w->is_owner_from_directory ? "in a directory of" : "of",
		       (unsigned)w->untrusted_owner);
}

/*
 * Walk along path by the rules that w selects, and leave the result in w.at. Return 0 or a negative
 * errno; after a failure, w.at->dir_fd is -1.
 */
static int resolve(struct walk w, const char *path, struct err *err)
{
	struct safe_path *out = w.at;
	char buffer[BUFFER_BYTES];
	size_t size = strlen(path);
	int start_fd, r;

	*out = (struct safe_path){ .dir_fd = -1 };
	if (size == 0)
		return err_set_errno(err, -ENOENT);
	if (size >= PATH_MAX)
		return err_set_errno(err, -ENAMETOOLONG);
	/* Put the path at the end of the buffer, so that the targets of links fit in front. */
	w.buffer = buffer;
	w.rest = buffer + sizeof(buffer) - (size + 1);
	memcpy(w.rest, path, size + 1);
	start_fd = fd_open(path[0] == '/' ? "/" : ".", O_PATH | O_DIRECTORY, 0);
	if (start_fd < 0)
		return err_set_errno(err, start_fd);
	out->dir_fd = start_fd;
	out->dir[0] = path[0] == '/' ? '/' : '\0';
	do {
		r = step(&w);
	} while (r > 0); /* WALK_CONTINUE */
	if (!w.is_refused) /* a refusal has already set its own message */
		r = r < 0 ? err_set_errno(err, r) : check_destination(&w, err);
	if (r < 0) {
		fd_release(out->dir_fd);
		out->dir_fd = -1;
	}
	return r;
}

int safe_path_resolve(struct safe_path *out, const char *path, struct err *err)
{
	return resolve((struct walk){ .at = out, .follows_last = true, .err = err }, path, err);
}

int safe_path_resolve_strict(struct safe_path *out, const char *path, bool follows_last)
{
	const struct walk w = { .at = out, .is_strict = true, .follows_last = follows_last };

	return resolve(w, path, NULL);
}

int safe_path_visit(const char *path, safe_path_visitor *visit, void *arg, struct err *err)
{
	struct safe_path at = { .dir_fd = -1 };
	const struct walk w = {
		.at = &at, .follows_last = true, .visit = visit, .visit_arg = arg, .err = err
	};
	int r = resolve(w, path, err);

	fd_release(at.dir_fd);
	return r;
}

int safe_path_open(const char *path, int flags, unsigned mode, struct err *err)
{
	struct safe_path at;
	int fd = safe_path_resolve(&at, path, err);

	if (fd < 0)
		return fd;
	fd = fd_open_at(at.dir_fd, at.name, at.is_proc_link ? flags : flags | O_NOFOLLOW, mode);
	fd_release(at.dir_fd);
	return fd < 0 ? err_set_errno(err, fd) : fd;
}
