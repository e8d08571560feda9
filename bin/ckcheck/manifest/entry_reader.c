/*
 * Turns the records of a manifest into entries whose names are safe to use as paths.
 *
 * manifest_file.c splits the input into records, and codec/manifest parses each of them. This
 * module adds the rules that depend on the options and on where the manifest comes from.
 */
#include "bin/ckcheck/manifest/entry_reader.h"

#include <errno.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/path.h"
#include "cli/standard_input.h"
#include "os/log.h"
#include "bin/ckcheck/manifest/entry_name.h"
#include "bin/ckcheck/manifest/mac.h"
#include "bin/ckcheck/manifest/manifest_file.h"
#include "bin/ckcheck/manifest/verify_count.h"
#include "bin/ckcheck/scan/download_setup.h"
#include "bin/ckcheck/set/set_kind.h"

#include "base/banned.h"

enum {
	LIMIT_MANIFEST_COMPLAINTS = 20 /* malformed lines that are reported individually */
};

/* One call of entry_reader_read. */
struct reading {
	struct entry_reader *reader;
	const struct entry_handler *handler;
	uint64_t junk_count; /* as in struct manifest_file_handler */
};

enum exit_code entry_reader_init(struct entry_reader *reader, const struct verify_config *config)
{
	*reader = (struct entry_reader){ .config = config,
					 .fd = -1,
					 .key = BUF_INIT(LIMIT_KEY_FILE_BYTES),
					 .names = BUF_INIT(LIMIT_RECORD_BYTES),
					 .path = BUF_INIT(LIMIT_RECORD_BYTES) };
	return config->accepts_long_key ? mac_read_old_key(config->hmac, &reader->key)
					: mac_read_key(config->hmac, &reader->key);
}

void entry_reader_release(struct entry_reader *reader)
{
	download_tls_release(&reader->tls);
	buf_release(&reader->key);
	buf_release(&reader->names);
	buf_release(&reader->path);
	mem_free(reader->name);
}

enum exit_code entry_reader_prepare(struct entry_reader *reader, const char *path)
{
	return download_setup(&reader->tls, reader->config->tls, path);
}

/* --- Recovery sets. */

bool entry_reader_is_set(const struct entry_reader *reader, const struct subtree *tree,
			 const char *path)
{
	return reader->key.size == 0 && set_kind_of(tree, path) != SET_NONE;
}

const char *entry_reader_manifest_option(const struct entry_reader *reader)
{
	const struct verify_config *config = reader->config;

	if (config->base != NULL)
		return "--base";
	if (config->only.count > 0)
		return "--only";
	if (config->files.count > 0)
		return "--manifest";
	return config->reading == HASH_FROM_DISK ? "--from-disk" : NULL;
}

enum exit_code entry_reader_refuse_set(const struct entry_reader *reader, const char *path)
{
	const char *option = entry_reader_manifest_option(reader);

	if (option != NULL)
		log_error("cannot check %s: %s requires a manifest, not a recovery set", path,
			  option);
	else
		log_error("cannot use %s: it is a recovery set, not a manifest", path);
	return EXIT_USAGE;
}

/* --- Records. */

enum exit_code entry_reader_open(struct entry_reader *reader, const struct subtree *tree,
				 const char *path)
{
	struct err err;
	const int fd = manifest_file_open(tree, path, buf_span(&reader->key), &reader->tls, &err);
	const char *original;

	mem_free(reader->name);
	reader->name = download_label(path);
	if (fd < 0) {
		log_error_cause(&err, "%s", reader->name);
		return fd == -EKEYREJECTED ? EXIT_NO : exit_from_errno(fd);
	}
	reader->fd = fd;
	/* The name of a manifest indicates its algorithm and its format. */
	original = reader->original != NULL ? reader->original : reader->name;
	reader->parser = verify_manifest_reader(reader->config, original);
	reader->malformed_count = 0;
	reader->has_outside_name = false;
	reader->has_mac = false;
	reader->is_bagit = entry_name_is_bagit_manifest(original);
	return EXIT_YES;
}

void entry_reader_close(struct entry_reader *reader)
{
	manifest_file_close(reader->fd);
	reader->fd = -1;
}

static void report_malformed(struct entry_reader *reader, uint64_t number, const char *why,
			     const char *hint)
{
	reader->malformed_count++;
	if (reader->malformed_count <= LIMIT_MANIFEST_COMPLAINTS)
		log_error_hint(LOG_TEXT("%s: line %llu: %s", reader->name,
					(unsigned long long)number, why),
			       "%s", hint);
	else if (reader->malformed_count == LIMIT_MANIFEST_COMPLAINTS + 1)
		log_error("%s: further malformed lines are counted but not shown", reader->name);
}

/* Parse one record, and pass it to the handler or report it as malformed. Return false to stop. */
static bool on_record(void *context, struct span text, uint64_t number)
{
	struct reading *reading = context;
	const struct entry_handler *handler = reading->handler;
	struct entry_reader *reader = reading->reader;
	struct entry_record record;
	const char *why = NULL;

	record.text = text;
	record.number = number;
	switch (manifest_read(&reader->parser, text, &reader->names, &record.entry, &why)) {
	case MANIFEST_NOTHING:
		reader->has_mac |= span_starts(text, SPAN_LITERAL(MAC_LINE));
		if (handler->comment != NULL)
			handler->comment(handler->context, text);
		break;
	case MANIFEST_MALFORMED:
		reading->junk_count = record.entry.is_unsupported ? 0 : reading->junk_count + 1;
		if (record.entry.is_unsupported && handler->unsupported != NULL)
			handler->unsupported(handler->context, &record, why);
		else
			report_malformed(reader, number, why, manifest_signed_hint(text));
		break;
	case MANIFEST_SYMLINK:
	case MANIFEST_ENTRY:
		reading->junk_count = 0;
		handler->entry(handler->context, &record);
		break;
	}
	if (reader->has_outside_name)
		return false;
	return handler->out == NULL || handler->out->error == 0;
}

static void on_pause(void *context)
{
	const struct reading *reading = context;

	reading->handler->pause(reading->handler->context);
}

int entry_reader_read(struct entry_reader *reader, const struct entry_handler *handler,
		      struct err *err)
{
	struct reading reading = { .reader = reader, .handler = handler };
	const struct manifest_file_handler records = {
		.context = &reading,
		.record = on_record,
		.pause = handler->pause != NULL ? on_pause : NULL,
		.is_zero = &reader->parser.is_zero,
		.junk_count = &reading.junk_count,
		.is_found = handler->is_found,
		.joins_lines = handler->joins_lines,
		.refuses_signed = handler->refuses_signed,
	};

	return manifest_file_read(reader->fd, &records, err);
}

/* --- Names. */

/* Resolve a name in a local Release file, which is relative to the directory of that file. */
static struct span locate_in_release(struct entry_reader *reader, struct span name)
{
	const struct verify_config *config = reader->config;

	if (config->directory != NULL || config->is_recursive || config->base != NULL)
		return name; /* -C, -r or --base has already chosen the base of the names */
	if (download_is_url(reader->name))
		return name;
	buf_reset(&reader->names);
	buf_add(&reader->names,
		path_prefix(reader->original != NULL ? reader->original : reader->name));
	buf_add(&reader->names, name);
	return buf_error(&reader->names) == 0 ? buf_span(&reader->names) : name;
}

/* Return the path of an entry's file. `tree` is as for entry_reader_resolve. */
static struct span path_of(struct entry_reader *reader, const struct manifest_entry *entry,
			   const struct subtree *tree)
{
	struct span name = entry->name;

	if (reader->config->is_basename)
		name = entry_name_basename(name);
	else if (entry->style == MANIFEST_RELEASE)
		name = locate_in_release(reader, name);
	if (reader->config->is_recursive && span_equal(name, SPAN_LITERAL("-")))
		name = SPAN_LITERAL("./-"); /* never wait for standard input */
	if (tree != NULL)
		return entry_name_on_disk(tree, name, reader->is_bagit, &reader->path);
	return reader->is_bagit ? entry_name_decode_bagit(name, &reader->path) : name;
}

bool entry_reader_escapes_base(const struct entry_reader *reader, struct span name)
{
	const char *base_url = reader->config->base;
	const struct span below = entry_name_relative_to(base_url, name);
	const bool is_url_below_base = below.len < name.len;

	if (base_url == NULL && !download_is_url(reader->name))
		return false; /* both the manifest and its files are local */
	if (is_url_below_base && entry_name_hides_path(below))
		return true;
	if (!path_is_inside(entry_name_strip_dot(below)))
		return true;
	return base_url == NULL && span_equal(name, SPAN_LITERAL("-")); /* standard input */
}

bool entry_reader_resolve(struct entry_reader *reader, struct entry_record *record,
			  const struct subtree *tree)
{
	const char *directory = reader->config->directory;
	const struct span path = path_of(reader, &record->entry, tree);

	record->entry.name = path;
	if (span_equal(path, SPAN_LITERAL("-")) && standard_input_is_consumed_by(reader->name)) {
		report_malformed(reader, record->number, "standard input is the manifest itself",
				 /* hint */ "");
		return false;
	}
	if (entry_reader_escapes_base(reader, path)) {
		report_malformed(reader, record->number,
				 "the name points outside the base directory", /* hint */ "");
		return false;
	}
	if (directory != NULL && !path_aliases_require_beneath(&reader->beneath, path, directory)) {
		reader->has_outside_name = true;
		return false;
	}
	return true;
}

/* --- Messages about a whole manifest. */

void entry_reader_log_warnings(const struct entry_reader *reader)
{
	const struct verify_config *config = reader->config;

	if (config->is_status)
		return;
	if (reader->has_mac && config->hmac == NULL)
		mac_log_unchecked(reader->name);
	/* With config->files, only the files that the user has named are of interest. */
	if (reader->parser.is_release && config->files.count == 0)
		log_warning(
			"%s: only the indexes are verified, not the packages or the by-hash copies",
			reader->name);
}

enum exit_code entry_reader_refuse_empty(const struct entry_reader *reader)
{
	log_error("%s: no checksum lines found", reader->name);
	return EXIT_MALFORMED;
}
