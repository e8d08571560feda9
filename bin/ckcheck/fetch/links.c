/*
 * Compares the symbolic links in the destination of `ckcheck fetch` with the manifest, and creates
 * those that are absent.
 */
#include "bin/ckcheck/fetch/links.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/path.h"
#include "os/fd.h"
#include "os/fs/file_rename.h"
#include "os/log.h"
#include "os/random.h"
#include "bin/ckcheck/fetch/draft.h"
#include "bin/ckcheck/fetch/rules.h"

#include "base/banned.h"

/* Store the target of the link that exists under a name. Return 0 or a negative errno. */
static int read_target(const struct fetch_place *place, const char *name,
		       char target[static PATH_MAX])
{
	const int dir_fd = place_open_parent(place, name);
	const ssize_t size =
		dir_fd < 0 ? 0 : readlinkat(dir_fd, path_name(name), target, PATH_MAX - 1);
	const int r = size < 0 ? -errno : 0;

	target[size < 0 ? 0 : size] = '\0';
	fd_release(dir_fd);
	return dir_fd < 0 ? dir_fd : r;
}

/* Return 0 if fetch may create a link, and otherwise -EPERM. */
static int check_permitted(const struct plan_link *link, struct err *err)
{
	if (!rules_link_stays_inside(link->name, span_str(link->target)))
		return err_set_hinted(
			err, -EPERM,
			ERR_TEXT("its target %s may be outside the directory", link->target),
			"only if you trust that target, create the link yourself with ln -s");
	if (link->is_refused_hidden)
		return err_set_hinted(err, -EPERM, "it has a hidden name",
				      "if you trust the manifest, name the directory with -C DIR");
	return 0;
}

/* Replace a link atomically. */
static int replace_link(int dir_fd, const struct plan_link *link)
{
	char temporary[DRAFT_NAME_BYTES];
	uint64_t number;
	int r;

	random_fill(&number, sizeof(number));
	(void)snprintf(temporary, sizeof(temporary), ".holdfast-%" PRIx64 ".tmp", number);
	if (symlinkat(link->target, dir_fd, temporary) < 0)
		return -errno;
	r = file_rename_over(dir_fd, temporary, path_name(link->name));
	if (r < 0)
		(void)unlinkat(dir_fd, temporary, 0); /* the first error is reported */
	return r;
}

/* Create a link, or replace an existing one, and return the new state. */
static enum plan_state write_link(const struct fetch_place *place, const struct plan_link *link,
				  bool replaces)
{
	const int dir_fd = place_make_parent(place, link->name, NULL);
	char target[PATH_MAX];
	struct err err;
	int r = dir_fd < 0 ? dir_fd : 0;

	if (r == 0 && replaces)
		r = replace_link(dir_fd, link);
	else if (r == 0 && symlinkat(link->target, dir_fd, path_name(link->name)) < 0)
		r = -errno;
	fd_release(dir_fd);
	if (r == 0)
		return replaces ? PLAN_REPAIRED : PLAN_FETCHED;
	if (r == -EEXIST && read_target(place, link->name, target) == 0 &&
	    strcmp(target, link->target) == 0)
		return PLAN_OK; /* another run has created it */
	(void)subtree_explain(&err, r);
	log_error_cause(&err, "cannot create the link %s", link->name);
	return replaces ? PLAN_FAILED : PLAN_MISSING;
}

/* Bring one link into agreement with the manifest if that is allowed, and return its state. */
static enum plan_state fetch_link(const struct fetch_place *place, struct plan_link *link,
				  struct place_check *check, bool is_repairing)
{
	char target[PATH_MAX] = "";
	struct err err;
	int r = place_check_name(place, link->name, check, &err);
	const bool exists = r == 0, is_link = exists && S_ISLNK(check->st.st_mode);

	if (is_link)
		r = read_target(place, link->name, target);
	if (is_link && r < 0)
		(void)subtree_explain(&err, r);
	if (r < 0 && r != -ENOENT) {
		log_error_cause(&err, "%s", link->name);
		return PLAN_UNREADABLE;
	}
	if (is_link && strcmp(target, link->target) == 0)
		return PLAN_OK;
	if (check_permitted(link, &err) < 0) {
		log_error_cause(&err, "cannot create the link %s", link->name);
		return PLAN_MISSING;
	}
	if (!exists)
		return write_link(place, link, /* replaces */ false);
	if (!is_link) {
		link->is_obstructed = true;
		log_error("cannot create the link %s: a file or directory has its name",
			  link->name);
		return PLAN_FAILED;
	}
	if (!is_repairing)
		return PLAN_FAILED;
	log_warning("%s: replacing the link to %s", link->name, target);
	return write_link(place, link, /* replaces */ true);
}

static struct span directory_of(const char *name)
{
	return span_of(name, (size_t)(path_name(name) - name));
}

/* Sync the directories of the intact links, once for neighbors in the same directory. */
static void sync_links(struct plan *plan, const struct fetch_place *place)
{
	const char *synced = NULL;
	struct err err;

	for (size_t i = 0; i < plan->link_count; i++) {
		struct plan_link *link = &plan->links[i];
		int r;

		if (link->state >= PLAN_MISSING)
			continue;
		if (synced != NULL && span_equal(directory_of(synced), directory_of(link->name)))
			continue;
		r = place_sync_parents(place, link->name);
		if (r == 0 || r == -EINVAL) { /* a file system such as squashfs has no sync */
			synced = link->name;
			continue;
		}
		link->state = PLAN_MISSING;
		(void)subtree_explain(&err, r);
		log_error_cause(&err, "cannot sync %s", link->name);
	}
}

void links_fetch(struct plan *plan, const struct fetch_place *place, bool is_repairing)
{
	struct place_check check;

	place_check_init(&check);
	for (size_t i = 0; i < plan->link_count; i++)
		plan->links[i].state = fetch_link(place, &plan->links[i], &check, is_repairing);
	place_check_release(&check);
	sync_links(plan, place);
}
