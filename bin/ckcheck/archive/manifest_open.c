/*
 * Locates and locks the files of an archive, and checks who can change them. The functions are
 * declared in manifest_edit.h.
 */
#include "bin/ckcheck/lines/manifest_edit.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "net/http/download.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/ckcheck/archive/manifest_state.h"
#include "bin/ckcheck/lines/authority.h"
#include "bin/ckcheck/manifest/entry_name.h"
#include "bin/ckcheck/manifest/mac.h"
#include "bin/ckcheck/scan/sidecars.h"
#include "bin/ckcheck/scan/subtree.h"

#include "base/banned.h"

enum {
	LEASE_WAITS_MS = 120000 /* how long the owners of leased files can delay a run */
};

/*
 * Acquire the lock next to the manifest, and then the lock next to the state file, unless that is
 * the same file. Both are needed: two processes may use different state files, and a process that
 * cannot write next to the manifest must still exclude others that use the same state.
 */
static enum exit_code acquire_locks(struct manifest_edit *edit)
{
	char *manifest_lock = sidecars_path(edit->path, SIDECAR_STATE SIDECAR_LOCK);
	char *state_lock_path = sidecars_path(edit->state, SIDECAR_LOCK);
	enum exit_code code = state_lock_acquire(&edit->locks[0], manifest_lock);
	/*
	 * Compare the two lock files: 1 if they are the same, 0 if not or if no lock is held, or a
	 * negative errno.
	 */
	const int same_file =
		edit->locks[0].path == NULL ? 0 : fd_is_at(edit->locks[0].fd, state_lock_path);
	struct err err;

	if (subtree_is_unknown(same_file)) { /* an error that leaves the answer open */
		code = exit_from_errno(err_set_errno(&err, same_file));
		log_error_cause(&err, "cannot lock %s", state_lock_path);
	}
	/* The state has a lock file of its own. state_lock_acquire takes ownership of the path. */
	if (code == EXIT_YES && same_file <= 0)
		return state_lock_acquire(&edit->locks[1], state_lock_path);
	mem_free(state_lock_path);
	return code;
}

/* Refuse to keep the state in a file that holds something else. */
static enum exit_code check_state(const char *path)
{
	const int r = sidecars_check_state(path, STATE_FILE_PREFIX);

	if (r == 0)
		return EXIT_YES;
	return r == -EEXIST ? EXIT_USAGE : exit_from_errno(r);
}

/* Without a manifest, a file with the name of the state cannot be taken for a damaged state. */
static enum exit_code check_new_archive(const struct manifest_edit *edit)
{
	enum exit_code code = manifest_state_check_missing(edit);

	if (code != EXIT_YES || edit->mode != EDIT_MANIFEST)
		return code;
	code = check_state(edit->state);
	return code == EXIT_YES ? manifest_state_check_no_failure(edit) : code;
}

/*
 * Return true, after logging, if `path` is relative to a container's directory. Its absolute form
 * would name a file of the host. `path` may be NULL.
 */
static bool refuses_container(const char *path)
{
	struct err err;

	if (path == NULL || path[0] == '/' || !subtree_is_in_container(".", &err))
		return false;
	log_error_cause(&err, "%s", path);
	return true;
}

enum exit_code manifest_edit_open(struct manifest_edit *edit,
				  const struct manifest_edit_options *options)
{
	const char *manifest = options->manifest, *state = options->state;
	enum exit_code code;
	int stat_result;

	*edit = (struct manifest_edit){ .name = manifest,
					.mode = options->mode,
					.rows = options->rows,
					.has_recovery_option = options->recovery != NULL,
					.is_bagit = entry_name_is_bagit_manifest(manifest),
					.path = sidecars_path(manifest, ""),
					.key = BUF_INIT(LIMIT_KEY_FILE_BYTES) };
	out_open(&edit->text, -1);
	edit->state =
		state == NULL ? sidecars_path(manifest, SIDECAR_STATE) : sidecars_path(state, "");
	edit->copy = sidecars_path(edit->state, SIDECAR_COPY);
	edit->recovery = options->recovery == NULL ? sidecars_path(manifest, SIDECAR_RECOVERY)
						   : sidecars_path(options->recovery, "");
	edit->style = edit->is_bagit ? MANIFEST_BAGIT : MANIFEST_UNTAGGED;
	stat_result = subtree_stat(&subtree_own, edit->path, &edit->before);
	edit->exists = stat_result == 0;
	if (strcmp(manifest, "-") == 0 || (!edit->exists && download_is_url(manifest))) {
		/* Omit the query of a URL, which may hold a secret. */
		log_error("cannot %s %.*s: the manifest must be a local file",
			  edit->mode == EDIT_MANIFEST ? "update" : "use",
			  (int)strcspn(manifest, "?"), manifest);
		return EXIT_USAGE;
	}
	/* A relative path inside a container would be resolved to a file of the host. */
	if (refuses_container(manifest) || refuses_container(state) ||
	    refuses_container(options->recovery))
		return EXIT_DENIED;
	if (state != NULL && sidecars_are_same(state, manifest)) {
		log_error("--state: %s is the manifest itself", state);
		return EXIT_USAGE;
	}
	/*
	 * Root must neither protect files that another user controls, nor follow that user's links.
	 */
	if (options->needs_trust && authority_check(edit, options, &edit->distrust) == -EACCES)
		return authority_refuse_protect(edit);
	if (authority_refuses_path(manifest) || (state != NULL && authority_refuses_path(state)))
		return EXIT_DENIED;
	code = state == NULL ? EXIT_YES : check_state(state);
	if (code != EXIT_YES)
		return code;
	code = mac_read_key(options->hmac, &edit->key);
	edit->is_writing = edit->mode != EDIT_NOTHING && !options->is_dry_run;
	if (code == EXIT_YES && edit->is_writing) {
		fd_limit_lease_waits(LEASE_WAITS_MS);
		code = acquire_locks(edit);
		edit->is_locked = code == EXIT_YES;
		/* The manifest may have been replaced during the wait for the locks. */
		stat_result = subtree_stat(&subtree_own, edit->path, &edit->before);
		edit->exists = stat_result == 0;
	}
	if (code == EXIT_YES && subtree_is_unknown(stat_result)) {
		subtree_log_error(manifest, stat_result);
		code = exit_from_errno(stat_result);
	}
	/*
	 * Record what other users can control (authority.h). is_trusted allows writing recovery
	 * data and repairs. is_private says that no other user can have chosen the listed names.
	 */
	if (edit->mode != EDIT_NOTHING) {
		const int r = authority_check(edit, options, &edit->distrust);

		edit->is_trusted = r == 0;
		edit->has_other_writer = r == -EACCES;
	}
	edit->is_private = authority_trusts_manifest(edit);
	return code == EXIT_YES && !edit->exists ? check_new_archive(edit) : code;
}

bool manifest_edit_is_busy(const struct manifest_edit *edit)
{
	char *path = sidecars_path(edit->state, SIDECAR_LOCK);
	bool is_held = state_lock_is_held(path);

	mem_free(path);
	return is_held;
}

void manifest_edit_release(struct manifest_edit *edit)
{
	state_lock_release(&edit->locks[1]);
	state_lock_release(&edit->locks[0]);
	subtree_release(&edit->tree);
	key_table_release(&edit->names);
	map_release(&edit->stray_sizes);
	buf_release(&edit->key);
	arena_release(&edit->arena);
	mem_free(edit->items);
	if (edit->received != nullptr) {
		key_table_release(&edit->received->names);
		mem_free(edit->received->items);
		mem_free(edit->received);
	}
	mem_free(edit->path);
	mem_free(edit->state);
	mem_free(edit->copy);
	mem_free(edit->recovery);
	out_release(&edit->text);
}
