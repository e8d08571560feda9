/*
 * Copies the new contents of a file to the staging file that a commit will rename into place, and
 * sets the owner and permissions of that copy.
 *
 * The copy has mode 0600 until it is complete. Before each block, the code checks whether the
 * operation has been canceled.
 */
#include "bin/tpc-coord/participant/file/file_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/fs/permissions.h"
#include "os/fs/trust.h"
#include "os/log.h"
#include "bin/tpc-coord/participant/file/file_owner.h"

#include "base/banned.h"

enum {
	COPY_BYTES = 1 << 20
};

struct output {
	int fd;
	const struct file_cancel *cancel;
};

static int write_block(void *arg, struct span block)
{
	const struct output *to = arg;

	return to->cancel->is_requested(to->cancel->arg) ? -ECANCELED : fd_write(to->fd, block);
}

int file_copy_bytes(int from, int to, const struct file_cancel *cancel)
{
	struct output output = { to, cancel };
	char *block = mem_alloc(COPY_BYTES);
	int64_t n;
	int r = 0;

	while (r == 0 && (n = fd_read(from, block, COPY_BYTES)) != 0)
		r = n < 0 ? (int)n : write_block(&output, span_of(block, (size_t)n));
	mem_free(block);
	return r;
}

/* Open a regular file for reading. Return a descriptor or a negative errno. */
static int open_regular(int dir_fd, const char *name, struct stat *st)
{
	int fd;

	if (fstatat(dir_fd, name, st, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISREG(st->st_mode))
		return -ENOENT;
	/* Use the status of the opened file, because another user may have replaced the entry. */
	fd = fd_open_at(dir_fd, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY, 0);
	if (fd < 0 || (fd_stat(fd, st) == 0 && S_ISREG(st->st_mode)))
		return fd;
	fd_release(fd);
	return -ENOENT;
}

/* Compare two files block by block. A read error or a cancellation counts as a difference. */
static bool has_same_bytes(int a, int b, const struct file_cancel *cancel)
{
	char *block = mem_alloc(COPY_BYTES), *other = mem_alloc(COPY_BYTES);
	bool is_same = true;

	for (int64_t n = COPY_BYTES; is_same && n == COPY_BYTES;) {
		n = fd_read_full(a, block, COPY_BYTES);
		is_same = n >= 0 && fd_read_full(b, other, COPY_BYTES) == n &&
			  memcmp(block, other, (size_t)n) == 0 &&
			  !cancel->is_requested(cancel->arg);
	}
	mem_free(block);
	mem_free(other);
	return is_same;
}

bool file_copy_is_identical(int dir_fd, const char *staged, const char *target,
			    const struct file_cancel *cancel)
{
	struct stat staged_st, target_st;
	int staged_fd = open_regular(dir_fd, staged, &staged_st);
	int target_fd = open_regular(dir_fd, target, &target_st);
	bool is_same = staged_fd >= 0 && target_fd >= 0 && staged_st.st_mode == target_st.st_mode &&
		       staged_st.st_uid == target_st.st_uid &&
		       staged_st.st_gid == target_st.st_gid &&
		       staged_st.st_size == target_st.st_size &&
		       has_same_bytes(staged_fd, target_fd, cancel);

	fd_release(staged_fd);
	fd_release(target_fd);
	return is_same;
}

/* Return whether the permissions of `target` admit a reader that those of `source` do not. */
static bool adds_readers(const struct stat *source, const struct stat *target)
{
	bool group_can_read_source =
		(source->st_mode & S_IRGRP) != 0 && source->st_gid == target->st_gid;

	if ((source->st_mode & S_IROTH) != 0)
		return false; /* every user can already read the source */
	if ((target->st_mode & S_IROTH) != 0)
		return true;
	if ((target->st_mode & S_IRGRP) != 0 && !group_can_read_source)
		return true;
	/* The target's owner is a reader too, but only root can give the copy to that user. */
	return geteuid() == 0 && target->st_uid != 0 && target->st_uid != source->st_uid;
}

/*
 * Return whether the target is a link to a file that has fewer readers than `copy`. Another user
 * may have planted the link, so its file can cause a refusal, but never supplies permissions.
 */
static bool exposes_linked_file(const struct file_copy *c, const struct stat *copy)
{
	struct stat linked;

	if (c->target == NULL)
		return false;
	if (fstatat(c->dir_fd, c->target, &linked, 0) < 0) {
		if (file_is_absent(-errno) || errno == ELOOP)
			return false;
		linked = (struct stat){ .st_mode = S_IFREG }; /* assume that it is private */
	}
	linked.st_uid = copy->st_uid; /* mode= would not change the owner */
	return S_ISREG(linked.st_mode) && adds_readers(&linked, copy);
}

/*
 * Give the copy `to` the mode of its source, when there is no regular file to inherit from. The
 * source's group bits are valid only for the same group, and only without an ACL.
 */
static int set_new_mode(const struct file_copy *c, int to, const struct stat *source,
			struct err *err)
{
	struct stat copy; /* the status that the copy is going to have */
	int r = fd_stat(to, &copy);

	if (r < 0)
		return err_set_errno(err, r);
	copy.st_mode = source->st_mode & 0777;
	if (copy.st_gid != source->st_gid || permissions_has_acl(to))
		copy.st_mode = permissions_limit_group(copy.st_mode);
	if (exposes_linked_file(c, &copy))
		return err_set_hinted(err, -EACCES,
				      "is a symbolic link to a file with fewer readers "
				      "than its replacement",
				      "add mode= to replace the link, or name the file itself");
	return fchmod(to, copy.st_mode) < 0 ? err_set_errno(err, -errno) : 0;
}

/* Replace the parts of a file's status that the options of the change specify. */
static void apply_options(const struct file_change *change, struct stat *st)
{
	if (change->has_mode)
		st->st_mode = change->mode;
	if (change->has_uid)
		st->st_uid = change->uid;
	if (change->has_gid)
		st->st_gid = change->gid;
}

/* A target that cannot be opened may have an ACL. */
static bool may_have_acl(const struct file_copy *c)
{
	int fd = fd_open_at(c->dir_fd, c->target, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY, 0);
	bool has_acl = fd < 0 || permissions_has_acl(fd);

	fd_release(fd);
	return has_acl;
}

/*
 * Set the permissions of a replacement that has options; `wanted` is the target's status with the
 * options applied. The file never has the target's own permissions, even briefly, because a user
 * who opened it in that moment would keep access.
 */
static int set_replacement_with_options(const struct file_copy *c, int to,
					const struct stat *wanted, struct err *err)
{
	mode_t mode = wanted->st_mode & 0777;
	bool has_wanted_group;
	int r;

	if (!c->change->has_mode && may_have_acl(c))
		return err_set_hinted(err, -EACCES, "the existing file has an ACL or is unreadable",
				      "if the new file needs no ACL, add mode=, "
				      "which alone then decides its permissions");
	/* Keeping the target's owner is optional, but an explicit owner= must succeed. */
	has_wanted_group = permissions_try_owner(to, wanted->st_uid, wanted->st_gid);
	r = file_owner_set(to, c->change, err);
	if (r < 0)
		return r;
	if (!has_wanted_group)
		mode = permissions_limit_group(mode); /* the bits were meant for another group */
	return file_owner_set_mode(to, mode, err);
}

/* Set the owner and mode of a copy that replaces no regular file. */
static int set_new_permissions(const struct file_copy *c, int to, const struct stat *source,
			       struct err *err)
{
	int r = file_owner_set(to, c->change, err);

	if (r < 0)
		return r;
	return c->change->has_mode ? file_owner_set_mode(to, c->change->mode, err)
				   : set_new_mode(c, to, source, err);
}

/*
 * Set the owner and mode of the staged copy `to`. A copy that replaces a regular file inherits them
 * from that file, and any other copy gets the mode of its source. The options mode= and owner=
 * override both.
 */
static int set_permissions(const struct file_copy *c, int to, struct stat *source, struct err *err)
{
	bool is_dir_shared = trust_check_fd(c->dir_fd, ".", NULL) < 0; /* others can write to it */
	bool may_inherit_acl, has_options;
	struct stat old = { .st_mode = 0 }; /* the target; its mode stays 0 if there is none */
	struct stat wanted;
	struct err lost_attributes;
	int r;

	apply_options(c->change, source); /* the readers that the options name are intended */
	if (c->target != NULL && fstatat(c->dir_fd, c->target, &old, AT_SYMLINK_NOFOLLOW) < 0 &&
	    !file_is_absent(-errno))
		return err_set_errno(err, -errno);
	if (!S_ISREG(old.st_mode)) {
		r = set_new_permissions(c, to, source, err);
		if (r == 0 && S_ISLNK(old.st_mode))
			log_warning("%s: replacing a symbolic link with a regular file",
				    c->change->name);
		return r;
	}
	if (permissions_copy_attributes(to, c->dir_fd, c->target, &old, &lost_attributes) < 0)
		log_warning_cause(&lost_attributes, "%s", c->change->name);
	wanted = old;
	apply_options(c->change, &wanted);
	/* Any user who can write to the directory could have put this target there. */
	if (is_dir_shared && adds_readers(source, &wanted))
		return err_set(
			err, -EACCES,
			"the existing file is readable by more users than %s, and other users "
			"can write to its directory; give both the same owner and mode",
			c->change->source == NULL ? "its source" : c->change->source);
	/*
	 * With an ACL, the group bits also admit every user and group that the ACL names. In a
	 * shared directory, inherit an ACL only if that adds no readers: the source is readable by
	 * all, or the existing file's group bits do not permit reading.
	 */
	may_inherit_acl =
		!is_dir_shared || (source->st_mode & S_IROTH) != 0 || (old.st_mode & S_IRGRP) == 0;
	has_options = c->change->has_mode || c->change->owner != NULL;
	/*
	 * In a sticky directory, a target that another user owns may have been planted there to
	 * gain access to the new file. permissions_inherit refuses it, even if there are options.
	 */
	if (has_options && !permissions_is_planted(c->dir_fd, &old))
		r = set_replacement_with_options(c, to, &wanted, err);
	else
		r = permissions_inherit(to, c->dir_fd, c->target, &old, may_inherit_acl, err);
	return r < 0 ? r : permissions_check_access(to, c->dir_fd, c->target, &wanted, err);
}

/*
 * Write the contents of a put to the staged file `to`, and set its permissions. The contents come
 * from a local source file, or have been sent by another host.
 */
static int write_staged_file(const struct file_copy *c, int to, struct err *err)
{
	struct output output = { to, c->cancel };
	struct file_source source = { .path = c->change->source,
				      .on_block = write_block,
				      .arg = &output };
	int r;

	if (c->cancel->is_requested(c->cancel->arg)) /* an empty source has no blocks */
		return err_set_errno(err, -ECANCELED);
	if (source.path != NULL) {
		r = file_sources_read(c->sources, &source, err);
		return r < 0 ? r : set_permissions(c, to, &source.st, err);
	}
	/* The user and the group of a source on another host mean nothing here. */
	source.st = (struct stat){ .st_mode = c->change->source_mode,
				   .st_uid = geteuid(),
				   .st_gid = (gid_t)-1 };
	r = fd_write(to, c->change->contents);
	return r < 0 ? err_set_errno(err, r) : set_permissions(c, to, &source.st, err);
}

int file_syncs_end(struct file_syncs *s, int r, struct err *err)
{
	for (size_t i = 0; i < s->count; i++) {
		/* After an earlier error in r, only close the file, and keep that error. */
		int file_error = r < 0 ? 0 : fd_sync(s->fds[i]);

		if (fd_close(s->fds[i]) < 0 && file_error == 0)
			file_error = -EIO;
		if (file_error < 0 && r >= 0)
			r = err_wrap(err, err_set_errno(err, file_error),
				     "cannot sync a staged file");
	}
	s->count = 0;
	return r;
}

/*
 * Return whether the process uses more than a quarter of its descriptors. `fd` was just opened, and
 * a new descriptor has the lowest free number, so it shows how many are in use.
 */
static bool are_descriptors_scarce(int fd)
{
	struct rlimit limit;

	return getrlimit(RLIMIT_NOFILE, &limit) < 0 || (rlim_t)fd > limit.rlim_cur / 4;
}

int file_copy(const struct file_copy *c, struct err *err)
{
	int to = fd_open_at(c->dir_fd, c->staged, O_WRONLY | O_CREAT | O_EXCL, 0600);
	int r = to < 0 ? err_set_errno(err, to) : write_staged_file(c, to, err);

	if (r < 0) {
		fd_release(to); /* the caller removes it */
		return r;
	}
	(void)sync_file_range(to, 0, 0, SYNC_FILE_RANGE_WRITE); /* the sync reports any error */
	/* Defer the sync, so that files are synced together, unless too many are open. */
	c->syncs->fds[c->syncs->count++] = to;
	if (c->syncs->count < FILE_SYNCS_MAX && !are_descriptors_scarce(to))
		return 0;
	return file_syncs_end(c->syncs, 0, err);
}
