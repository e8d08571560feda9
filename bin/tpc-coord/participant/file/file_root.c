/*
 * Opens the directory of a file:DIR participant, its subdirectories, and DIR/.tpc, which holds the
 * lists of prepared changes.
 *
 * A subdirectory is opened one component at a time, so that no symbolic link is followed.
 */
#include "bin/tpc-coord/participant/file/file_root.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/shell_quote.h"
#include "os/fd.h"
#include "os/fs/permissions.h"
#include "os/fs/safe_path.h"
#include "os/fs/trust.h"
#include "bin/tpc-coord/participant/file/file_check.h"
#include "bin/tpc-coord/participant/identity.h"

#include "base/banned.h"

static void open_lists(struct file_root *root)
{
	root->lists_fd =
		fd_open_at(root->fd, FILE_ROOT_LISTS, O_RDONLY | O_DIRECTORY | O_NOFOLLOW, 0);
}

int file_root_open(struct file_root *root, const char *path, struct err *err)
{
	*root = (struct file_root){
		.path = path, .lists_fd = -1, .parent_fd = -1, .arena = ARENA_INIT
	};
	root->fd = path[0] == '\0' ? err_set(err, -EINVAL, "the path must not be empty")
				   : safe_path_open(arena_join(&root->arena, path, "/", ""),
						    O_PATH | O_DIRECTORY, 0, err);
	if (root->fd < 0)
		return root->fd;
	open_lists(root);
	return 0;
}

void file_root_close(struct file_root *root)
{
	fd_release(root->fd);
	fd_release(root->lists_fd);
	fd_release(root->parent_fd);
	arena_release(&root->arena);
}

int file_root_check_lists(const struct file_root *root, struct err *err)
{
	struct stat st;
	int r = root->lists_fd < 0 ? root->lists_fd : fd_stat(root->lists_fd, &st);

	if (r < 0)
		return err_wrap(err, err_set_errno(err, r), "%s/" FILE_ROOT_LISTS, root->path);
	if (st.st_uid == geteuid() && trust_check_fd(root->lists_fd, FILE_ROOT_LISTS, NULL) == 0)
		return 0;
	err_set(err, 0,
		"%s/" FILE_ROOT_LISTS " must belong to uid %u and not be writable by others",
		root->path, (unsigned)geteuid());
	if (st.st_uid != geteuid())
		err_hint(err, 0,
			 "if uid %u has no unfinished transaction there, run: sudo rm -r %s/%s",
			 (unsigned)st.st_uid, HINT_PATH(root->path), FILE_ROOT_LISTS);
	return -EACCES;
}

/* Create and open DIR/.tpc. Return 0, or -ENOENT with the reason why it is still missing. */
static int create_lists(struct file_root *root, struct err *err)
{
	if (mkdirat(root->fd, FILE_ROOT_LISTS, 0700) < 0 && errno != EEXIST) {
		int r = -errno;

		/* Prefer a specific reason, such as an immutable directory, to the errno. */
		if (file_check_directory(root->fd, err) == 0)
			err_set_errno(err, r);
		return err_wrap(err, -ENOENT, "cannot create %s/" FILE_ROOT_LISTS, root->path);
	}
	open_lists(root);
	return 0;
}

int file_root_open_trusted(struct file_root *root, const char *path, bool may_create,
			   struct err *err)
{
	int r = file_root_open(root, path, err);

	if (r == 0 && may_create && root->lists_fd == -ENOENT)
		r = create_lists(root, err);
	return r < 0 ? r : file_root_check_lists(root, err);
}

/*
 * Replace *fd with its subdirectory `name`, or with a negative errno. A symbolic link is never
 * followed. With refuses_planted, also refuse a subdirectory that another user owns in a sticky
 * directory.
 */
static void descend(int *fd, const char *name, bool refuses_planted, struct err *err)
{
	int next = fd_open_at(*fd, name, O_PATH | O_DIRECTORY | O_NOFOLLOW, 0);
	struct stat st;

	if (next < 0 && fstatat(*fd, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISLNK(st.st_mode))
		err_set(err, next, "%s is a symbolic link; name the directory itself", name);
	else if (next < 0)
		err_set_errno(err, next);
	if (next >= 0 && refuses_planted &&
	    (fd_stat(next, &st) < 0 || permissions_is_planted(*fd, &st))) {
		fd_release(next);
		next = err_set_hinted(
			err, -EACCES,
			ERR_TEXT("%s belongs to another user in a sticky directory", name),
			"to accept it, add a mkdir line with its owner=");
	}
	fd_release(*fd);
	*fd = next;
}

int file_root_open_parent(struct file_root *root, struct span parent, struct err *err)
{
	struct span rest = parent, part;

	if (parent.len == 0)
		return root->fd;
	if (root->parent_fd >= 0 && span_equal(span_str(root->parent), parent))
		return root->parent_fd; /* still open from the previous call */
	fd_release(root->parent_fd);
	root->parent = arena_copy(&root->arena, parent);
	root->parent_fd = fd_open_at(root->fd, ".", O_PATH | O_DIRECTORY, 0);
	if (root->parent_fd < 0)
		return err_set_errno(err, root->parent_fd);
	while (root->parent_fd >= 0 && span_cut(&rest, '/', &part)) {
		struct span path = span_of(parent.data, parent.len - rest.len);

		/*
		 * root->accepted, if set, turns on the refusal of directories that another user
		 * owns in a sticky directory. It has the paths that are exempt from that.
		 */
		if (part.len > 0)
			descend(&root->parent_fd, arena_copy(&root->arena, part),
				root->accepted != NULL && tree_find(root->accepted, path) == NULL,
				err);
	}
	return root->parent_fd;
}

int file_root_check_original(int dir_fd, struct span identity, struct err *err)
{
	if (identity_matches(dir_fd, identity))
		return 0;
	return err_set_hinted(err, -ESTALE, "a different directory is now at this path",
			      "put the original directory back and run 'tpc-coord recover'; "
			      "if it is lost, use 'tpc-coord resolve --at file:DIR' on its host, "
			      "and then 'tpc-coord forget --unfinished'; see tpc-coord-recover(1)");
}
