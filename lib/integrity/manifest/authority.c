/*
 * A sticky directory such as /tmp may be above the archive's files, but must not hold them: another
 * user could create one that does not exist yet, such as STATE.new.
 */
#include "integrity/manifest/authority.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/path.h"
#include "integrity/manifest/entry_name.h"
#include "integrity/manifest/manifest_edit.h"
#include "integrity/scan/hint_path.h"
#include "os/log.h"
#include "os/state_directory.h"

#include "base/banned.h"

#define SUGGESTED_DIRECTORY "/var/lib/ckcheck"

/* Check a file, which need not exist, and its directory. `path` may be NULL. */
static int check_file(const char *path, struct err *err)
{
	struct stat st;
	char *directory;
	int r;

	if (path == NULL)
		return 0;
	directory = path_dir(path);
	r = state_directory_check_path(lstat(path, &st) == 0 ? path : directory, err);
	if (r == 0 && stat(directory, &st) == 0 && (st.st_mode & (S_IWGRP | S_IWOTH)) != 0)
		r = err_set(err, -EACCES, "other users can write to %s", directory);
	mem_free(directory);
	return r;
}

int authority_check(const struct manifest_edit *l, const struct manifest_edit_options *options,
		    struct err *err)
{
	const char *const paths[] = { l->path,           l->state,       l->recovery,
				      options->manifest, options->state, options->recovery };
	char *hint;
	int r = 0;

	if (geteuid() != 0)
		return 0;
	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]) && r == 0; i++)
		r = check_file(paths[i], err);
	if (r == 0 && access(l->recovery, F_OK) == 0)
		r = state_directory_check(l->recovery, STATE_DIRECTORY_ALLOW_LINKS, err);
	hint = r < 0 ? strstr(err->text, "; hint: ") : NULL;
	if (hint != NULL)
		*hint = '\0'; /* that hint is meant for daemons */
	return r;
}

bool authority_trusts_manifest(const struct manifest_edit *l)
{
	return geteuid() != 0 || (check_file(l->path, NULL) == 0 && check_file(l->name, NULL) == 0);
}

enum exit_code authority_refuse_protect(const struct manifest_edit *l)
{
	log_error("cannot protect %s as root: %s", l->name, l->distrust.text);
	authority_log_hint(l);
	return EXIT_DENIED;
}

/* The command copies, because a user who has a file open could still write to it after a move. */
void authority_log_hint(const struct manifest_edit *l)
{
	const char *const paths[] = { l->path, l->state, l->recovery };
	struct buf files = BUF_INIT(SIZE_MAX);

	if (!l->exists) {
		log_error(
			"hint: run ckcheck as the owner of the files, or keep the manifest and its "
			"recovery data in a directory that only root can write, such as %s",
			SUGGESTED_DIRECTORY);
		return;
	}
	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
		char *quoted = hint_path(paths[i]);

		if (i == 0 || access(paths[i], F_OK) == 0)
			buf_addf(&files, "%s ", quoted);
		mem_free(quoted);
	}
	log_error("hint: keep the manifest in a directory that only root can write, and that has "
		  "room for the recovery data; if no user has tampered with these files, run: "
		  "mkdir -m 755 " SUGGESTED_DIRECTORY
		  " && cp -RL --preserve=timestamps %s" SUGGESTED_DIRECTORY
		  " && chmod -R go-w " SUGGESTED_DIRECTORY,
		  files.data);
	log_error("hint: then name the copies in the update, scrub and status commands, run these "
		  "in the same directory as before, and remove the originals");
	buf_release(&files);
}

/* Return whether `name` starts with `directory`, and has no ".." after that. */
static bool is_below(const char *name, const char *directory)
{
	struct span start = path_strip_dot(directory), rest = path_strip_dot(name), part;

	if (span_equal(start, SPAN_LITERAL(".")))
		start.len = 0;
	if ((name[0] == '/') != (directory[0] == '/') || !entry_name_is_within(name, directory))
		return false;
	while (span_ends(start, SPAN_LITERAL("/")))
		start.len--;
	rest = span_from(rest, start.len);
	while (span_cut(&rest, '/', &part))
		if (span_equal(part, SPAN_LITERAL("..")))
			return false;
	return true;
}

/* Comparing text is enough, because no link that another user controls is followed. */
bool authority_allows_names(const struct manifest_edit *l, struct opt_operands directories)
{
	char here[PATH_MAX];
	const bool has_here = getcwd(here, sizeof(here)) != NULL;

	for (size_t i = 0; i < l->count && l->is_confined; i++) {
		const char *name = l->items[i].name;
		bool is_allowed =
			name == NULL || is_below(name, ".") || (has_here && is_below(name, here));

		for (size_t d = 0; d < directories.count && !is_allowed; d++)
			is_allowed = is_below(name, directories.items[d]);
		if (is_allowed)
			continue;
		log_error("cannot use %s as root: it lists %s, which is outside the working "
			  "directory%s, and %s; hint: remove that entry, name the top of the tree "
			  "with -C, or run ckcheck as the owner of the files",
			  l->name, name, directories.count > 0 ? " and the operands" : "",
			  l->distrust.text);
		return false;
	}
	return true;
}
