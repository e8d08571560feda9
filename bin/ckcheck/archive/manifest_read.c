/*
 * Loads the manifest of an archive and its state file into memory. The function is declared in
 * manifest_edit.h.
 */
#include "bin/ckcheck/lines/manifest_edit.h"

#include "base/path.h"
#include "cli/progress.h"
#include "os/log.h"
#include "bin/ckcheck/archive/manifest_copy.h"
#include "bin/ckcheck/archive/manifest_merge.h"
#include "bin/ckcheck/archive/manifest_state.h"
#include "bin/ckcheck/manifest/mac.h"
#include "bin/ckcheck/manifest/manifest_file.h"
#include "bin/ckcheck/manifest/manifest_load.h"

#include "base/banned.h"

/*
 * Append a record of the manifest as a line. `e` is NULL for a comment. The last entry decides the
 * format of the lines that are added later.
 */
static void on_record(void *context, struct span record, const struct manifest_entry *e)
{
	struct manifest_edit *edit = context;
	struct manifest_edit_line *line = manifest_edit_append_record(edit, record, e);

	if (e == NULL) {
		if (span_starts(record, SPAN_LITERAL(MAC_LINE))) {
			edit->has_mac = true;
			if (edit->key.size > 0)
				line->state = LINE_REMOVED; /* saving appends a new HMAC */
		}
		return;
	}
	edit->is_zero = e->is_zero;
	if (line->name != NULL)
		edit->has_dot_prefix = path_strip_dot(line->name).data != line->name;
	if (line->is_symlink)
		return;
	/*
	 * Update (EDIT_MANIFEST) cannot write hashdeep lines, nor those with a size, a simple
	 * checksum or a multipart digest (has_extra). Log that only once.
	 */
	if (edit->mode == EDIT_MANIFEST && (line->has_extra || e->style == MANIFEST_HASHDEEP)) {
		if (edit->code == EXIT_YES)
			log_error_hint(LOG_TEXT("cannot update %s: unsupported manifest format",
						edit->name),
				       VERIFY_RECREATE_HINT);
		edit->code = EXIT_USAGE;
		return;
	}
	edit->style = (enum manifest_style)line->style;
	edit->encoding = e->encoding;
}

/*
 * Finish the save of an update that was killed, and left its state in STATE.new. The next save
 * would overwrite that file.
 */
static enum exit_code finish_pending_save(struct manifest_edit *edit)
{
	(void)manifest_edit_save_copy(edit); /* it logs an error, and the next update tries again */
	return manifest_edit_save_state(edit);
}

/* Load the lines of the manifest, or those of its copy if the manifest has been cut off. */
static enum exit_code load_lines(struct manifest_edit *edit, const struct verify_config *config,
				 const struct state_source *source)
{
	enum exit_code code;

	edit->is_cut_off = manifest_copy_is_cut_off(edit, source);
	if (edit->is_cut_off) {
		edit->is_changed = edit->mode == EDIT_MANIFEST;
		return manifest_load_copy(config, edit->copy, edit->name, on_record, edit);
	}
	code = manifest_load(config, edit->name, on_record, edit);
	if (code == EXIT_MALFORMED && edit->mode == EDIT_MANIFEST)
		manifest_copy_hint(edit);
	return code;
}

/* Take back the lines that the loaded manifest has lost, or refuse to go on without them. */
static enum exit_code recover_lines(struct manifest_edit *edit, const struct verify_config *config,
				    struct state_source *source)
{
	if (source->is_pending)
		return EXIT_YES; /* an update has written the manifest, and its copy may be older */
	if (edit->history.updated_s == 0) {
		const enum exit_code code = manifest_state_retire_failed(edit);

		/* This may be an archive that has lost its state, so tell the next update. */
		if (edit->mode == EDIT_STATE && !edit->has_state_header)
			edit->history.may_lack_lines = manifest_copy_differs(edit);
		if (code != EXIT_YES || edit->mode != EDIT_MANIFEST)
			return code; /* here, the manifest is the only source of checksums */
	}
	return manifest_merge(edit, config, source);
}

enum exit_code manifest_edit_read(struct manifest_edit *edit, const struct verify_config *config)
{
	enum exit_code code;
	struct err err;
	struct state_source source = { .fd = -1, .backup_fd = -1 };

	edit->is_zero = config->is_zero != 0;
	edit->is_alg_given = config->alg >= 0;
	/* Update (EDIT_MANIFEST) cannot rewrite a compressed or UTF-16 manifest. */
	if (edit->mode == EDIT_MANIFEST && S_ISREG(edit->before.st_mode) &&
	    manifest_file_check_plain(edit->path, &err) < 0) {
		log_error_cause(&err, "cannot update %s", edit->name);
		return EXIT_USAGE;
	}
	code = manifest_state_open(edit, &source);
	if (code == EXIT_YES) {
		code = load_lines(edit, config, &source);
		code = exit_worse(code, edit->code);
		manifest_state_load(edit, &source);
	}
	if ((code == EXIT_YES || code == EXIT_MALFORMED) && edit->count > 0)
		code = exit_worse(code, recover_lines(edit, config, &source));
	state_source_close(&source);
	if (code == EXIT_YES && source.is_pending && edit->is_writing)
		code = finish_pending_save(edit);
	edit->loaded_count = edit->count;
	if (edit->is_merge_incomplete && edit->mode == EDIT_STATE)
		return code; /* a scrub would drop the records of the lost lines */
	if (edit->mode != EDIT_MANIFEST) {
		/*
		 * The other verbs continue with the well-formed entries, if there are any. They
		 * take the failure from read_code, and include it in their exit status.
		 */
		if (code == EXIT_MALFORMED && edit->names.count > 0)
			edit->read_code = code;
		return edit->read_code == EXIT_YES ? code : EXIT_YES;
	}
	/* Without the key, update could not compute the HMAC of the changed manifest. */
	if (code == EXIT_YES && edit->has_mac && edit->key.size == 0) {
		log_error_hint(LOG_TEXT("cannot update %s: a change would invalidate its HMAC",
					edit->name),
			       "use --hmac KEYFILE");
		code = EXIT_NO;
	}
	return code;
}

static void discard_message(const void *context, const struct log_message *message)
{
	(void)context;
	(void)message;
}

bool manifest_edit_peek(struct manifest_edit *edit, const struct manifest_edit_options *options,
			const struct verify_config *config)
{
	struct manifest_edit_options reading = *options;
	struct verify_config quiet = *config;
	bool is_loaded;

	reading.mode = EDIT_NOTHING;
	quiet.progress = PROGRESS_OFF;
	log_redirect(discard_message, NULL);
	is_loaded = manifest_edit_open(edit, &reading) == EXIT_YES &&
		    manifest_edit_read(edit, &quiet) == EXIT_YES;
	log_redirect(NULL, NULL);
	if (!is_loaded)
		manifest_edit_release(edit);
	return is_loaded;
}
