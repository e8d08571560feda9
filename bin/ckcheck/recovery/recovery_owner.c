/*
 * Records which manifest a recovery directory belongs to, and refuses to use the directory for
 * another manifest.
 *
 * The recorded path of the manifest is not enough, because archives are moved, copied and mounted
 * elsewhere. A manifest with a different path may therefore take over the directory in two cases:
 *
 * - The directory is MANIFEST.recovery next to that manifest, and is not a symbolic link.
 * - The recorded manifest no longer exists, and the new one lists most of the files that the
 *   directory's PAR2 sets protect.
 */
#include "bin/ckcheck/recovery/recovery_owner.h"

#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "os/log.h"
#include "bin/ckcheck/recovery/set_files.h"
#include "bin/ckcheck/scan/sidecars.h"
#include "bin/ckcheck/scan/subtree.h"

#include "base/banned.h"

static bool is_next_to_manifest(const struct recovery *r)
{
	char *usual = sidecars_path(r->lines->path, SIDECAR_RECOVERY);
	struct stat st;
	bool is_usual = subtree_lstat(&subtree_own, usual, &st) == 0 && S_ISDIR(st.st_mode) &&
			sidecars_are_same(usual, r->directory);

	mem_free(usual);
	return is_usual;
}

static bool are_most_members_live(const struct recovery *r)
{
	uint64_t count = 0, live = 0;

	for (size_t s = 0; s < r->set_count; s++) {
		count += r->sets[s].member_count;
		for (size_t i = 0; i < r->sets[s].member_count; i++)
			live += r->sets[s].members[i].line != RECOVERY_NO_LINE;
	}
	return count == 0 || 2 * live > count;
}

/* Return whether this manifest may take the directory from `owner`, which may be empty. */
static bool may_take_over(const struct recovery *r, const char *owner)
{
	struct stat st;
	int error;

	if (is_next_to_manifest(r))
		return true;
	error = subtree_stat(&subtree_own, owner, &st);
	if (error == 0) /* the owner exists, so it must be this manifest under another path */
		return sidecars_are_same(owner, r->lines->path);
	/* The owner must be known to be gone, and this manifest must list most of its files. */
	return !subtree_is_unknown(error) && are_most_members_live(r);
}

enum exit_code recovery_owner_claim(const struct recovery *r, bool is_dry_run)
{
	char *owner_file = path_join(span_str(r->directory), SPAN_LITERAL(RECOVERY_OWNER_FILE));
	struct buf text = BUF_INIT(LIMIT_RECORD_BYTES);
	enum exit_code code = EXIT_YES;
	const int read_error = set_files_read(owner_file, &text);
	char *owner;

	if (read_error < 0)
		buf_reset(&text);
	/* The owner is the path in the file, without its newline, or "" if none is recorded. */
	owner = text.size == 0 ? mem_copy("", 0) : mem_copy(text.data, text.size - 1);
	/* Reuse the buffer for the new contents. */
	buf_reset(&text);
	buf_addf(&text, "%s\n", r->lines->path);
	if (subtree_is_unknown(read_error) && !is_next_to_manifest(r)) {
		/* The owner file is unreadable, and the location does not settle the matter. */
		subtree_log_error(owner_file, read_error);
		code = exit_from_errno(read_error);
	} else if (strcmp(owner, r->lines->path) != 0 && !may_take_over(r, owner)) {
		log_error_hint(LOG_TEXT("cannot write to %s: it holds the recovery data of %s",
					r->directory,
					owner[0] == '\0' ? "another manifest" : owner),
			       "give each manifest its own directory with --recovery-dir DIR");
		code = EXIT_USAGE;
	} else if (!is_dry_run) {
		/*
		 * The manifest already listed files, but its separate recovery directory is unused.
		 * That directory may be the mount point of an absent disk.
		 */
		if (owner[0] == '\0' && r->set_count == 0 && r->lines->loaded_count > 0 &&
		    !is_next_to_manifest(r))
			log_warning_hint(LOG_TEXT("%s has no recovery data yet", r->directory),
					 "if it should have, check that its disk is mounted");
		code = set_files_refresh(r->directory, RECOVERY_OWNER_FILE, buf_span(&text));
	}
	mem_free(owner);
	buf_release(&text);
	mem_free(owner_file);
	return code;
}
