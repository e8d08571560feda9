/*
 * Loads a manifest through an entry reader, for the verbs that keep its entries in memory.
 */
#include "bin/ckcheck/manifest/manifest_load.h"

#include "cli/progress.h"
#include "os/log.h"
#include "bin/ckcheck/manifest/entry_reader.h"
#include "bin/ckcheck/manifest/tally.h"
#include "bin/ckcheck/scan/chdir.h"

#include "base/banned.h"

struct loader {
	struct entry_reader reader;
	manifest_load_fn *fn;
	void *context;
	uint64_t entry_count; /* that fn has received */
};

static void on_entry(void *context, struct entry_record *record)
{
	struct loader *loader = context;

	if (!entry_reader_resolve(&loader->reader, record, /* tree */ NULL))
		return;
	loader->fn(loader->context, record->text, &record->entry);
	loader->entry_count++;
}

static void on_comment(void *context, struct span text)
{
	struct loader *loader = context;

	loader->fn(loader->context, text, /* entry */ NULL);
}

/* Return the exit status of a manifest that has been read to its end, and log any summary. */
static enum exit_code summarize(const struct loader *loader)
{
	const struct entry_reader *reader = &loader->reader;
	const struct verify_tally tally = { .malformed = reader->malformed_count };

	if (loader->entry_count == 0)
		return entry_reader_refuse_empty(reader);
	if (tally.malformed == 0)
		return EXIT_YES;
	/* With --only, the summary is omitted. The lines have been reported in any case. */
	if (reader->config->only.count == 0 && !reader->config->is_status)
		tally_log(&tally, reader->name, /* has_names */ false);
	return EXIT_MALFORMED;
}

/* Read the open manifest in the directory of -C, against which its names are checked. */
static enum exit_code read_in_directory(struct loader *loader)
{
	/*
	 * A signature is not refused, because a file name that resembles one must not stop the jobs
	 * of an archive. The lines of a real signature are reported as malformed.
	 */
	const struct entry_handler handler = {
		.context = loader, .entry = on_entry, .comment = on_comment, .refuses_signed = false
	};
	struct entry_reader *reader = &loader->reader;
	struct chdir_scope visit;
	struct err err;
	int r;

	if (!chdir_enter(&visit, reader->config->directory, &subtree_anywhere))
		return EXIT_NO_INPUT;
	r = entry_reader_read(reader, &handler, &err);
	chdir_leave(&visit);
	entry_reader_log_warnings(reader);
	if (r < 0) {
		log_error_cause(&err, "%s", reader->name);
		return exit_from_errno(r);
	}
	return reader->has_outside_name ? EXIT_DENIED : summarize(loader);
}

static enum exit_code open_and_read(struct loader *loader, const char *path)
{
	enum exit_code code;

	if (entry_reader_is_set(&loader->reader, &subtree_own, path))
		return entry_reader_refuse_set(&loader->reader, path);
	code = entry_reader_open(&loader->reader, &subtree_own, path);
	if (code != EXIT_YES)
		return code;
	code = read_in_directory(loader);
	entry_reader_close(&loader->reader);
	return code;
}

enum exit_code manifest_load(const struct verify_config *config, const char *path,
			     manifest_load_fn *fn, void *context)
{
	return manifest_load_copy(config, path, /* original */ NULL, fn, context);
}

enum exit_code manifest_load_copy(const struct verify_config *config, const char *path,
				  const char *original, manifest_load_fn *fn, void *context)
{
	struct loader loader = { .fn = fn, .context = context };
	enum exit_code code = entry_reader_init(&loader.reader, config);

	loader.reader.original = original;
	if (code == EXIT_YES)
		code = entry_reader_prepare(&loader.reader, path);
	if (code == EXIT_YES) {
		struct progress progress = { .bytes_total = 0 }; /* no file is read */

		progress_start(&progress, (enum progress_mode)config->progress);
		code = open_and_read(&loader, path);
		progress_end(&progress);
	}
	entry_reader_release(&loader.reader);
	return code;
}
