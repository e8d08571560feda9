/*
 * The list is emptied first, so an update that stops never leaves the names of an earlier run.
 */
#include "integrity/update/good_list.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/path.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

static enum exit_code report_error(const struct update *u, int error)
{
	struct err err;

	(void)err_set_errno(&err, error); /* returns its argument */
	log_error("cannot write %s: %s", u->config->good_list, err.text);
	return exit_not_written(error);
}

/* If the option is mistaken for a flag, it names the manifest, which may also end in a NUL. */
static bool may_overwrite(const struct update *u, const char *manifest)
{
	struct stat st;
	char last = '\0';

	if (fd_stat(u->good_fd, &st) < 0 || fd_is_at(u->good_fd, manifest))
		return false;
	return st.st_size == 0 ||
	       (fd_read_at(u->good_fd, &last, 1, (uint64_t)st.st_size - 1) == 1 && last == '\0');
}

enum exit_code good_list_open(struct update *u, const char *manifest)
{
	const int flags = O_RDWR | O_CREAT | O_NOFOLLOW | O_NOCTTY;
	int dir_fd;

	if (u->config->good_list == NULL)
		return EXIT_YES;
	dir_fd = subtree_open_parent(&subtree_own, u->config->good_list);
	if (dir_fd < 0)
		return report_error(u, dir_fd);
	u->good_fd = fd_open_at(dir_fd, path_name(u->config->good_list), flags, 0600);
	(void)fd_close(dir_fd); /* nothing was written */
	if (u->good_fd < 0)
		return report_error(u, u->good_fd);
	if (!may_overwrite(u, manifest)) {
		log_error("--list-good %s: the file exists, and is not a list",
			  u->config->good_list);
		return EXIT_USAGE;
	}
	return ftruncate(u->good_fd, 0) < 0 && errno != EINVAL ? report_error(u, -errno) : EXIT_YES;
}

/* Return whether all lines of the file whose first line is `index` are in good condition. */
static bool is_good(const struct manifest_edit *lines, size_t index)
{
	do {
		const struct manifest_edit_line *l = &lines->items[index];

		if (l->state != LINE_KEPT || l->condition != CONDITION_GOOD || l->stamp.has_failed)
			return false;
		index = l->next;
	} while (index != 0);
	return true;
}

/* Return whether a file has been written since it last matched, as an unstable one has. */
static bool has_changed(const struct manifest_edit *lines, const struct manifest_edit_line *l)
{
	struct stamp now;
	struct stat st;

	if (l->is_symlink)
		return false;
	if (subtree_stat_regular(&lines->tree, l->name, &st) < 0)
		return true;
	now = stamp_of(&st);
	return now.size != l->stamp.size || now.mtime_ns != l->stamp.mtime_ns;
}

void good_list_write(struct update *u)
{
	struct buf names;
	int r;

	if (u->good_fd < 0)
		return;
	buf_init(&names, SIZE_MAX);
	for (size_t i = 0; i < u->lines.count; i++) {
		const struct manifest_edit_line *l = &u->lines.items[i];

		if (l->name != NULL && l->first == i && is_good(&u->lines, i) &&
		    !has_changed(&u->lines, l))
			buf_add(&names, span_of(l->name, strlen(l->name) + 1));
	}
	r = fd_write(u->good_fd, buf_span(&names));
	if (r < 0)
		u->code = exit_worse(u->code, report_error(u, r));
	buf_release(&names);
}
