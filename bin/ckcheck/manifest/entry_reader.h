/*
 * Reads the entries of checksum manifests, one manifest after another, for the verifier (verify.h)
 * and for the verbs that load a manifest into memory (manifest_load.h).
 *
 * The reader opens and authenticates a manifest, parses its records, reports the malformed ones,
 * and converts the listed names to paths. It never reads a listed file.
 *
 *	code = entry_reader_init(&reader, config);
 *	code = entry_reader_prepare(&reader, path);
 *	code = entry_reader_open(&reader, tree, path);
 *	...enter the directory to which the names are relative...
 *	r = entry_reader_read(&reader, &handler, &err);
 *	entry_reader_log_warnings(&reader);
 *	entry_reader_close(&reader);
 *	entry_reader_release(&reader);
 */
#ifndef CKCHECK_MANIFEST_ENTRY_READER_H
#define CKCHECK_MANIFEST_ENTRY_READER_H

#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "codec/manifest/manifest.h"
#include "net/http/download.h"
#include "bin/ckcheck/manifest/verify_config.h"
#include "bin/ckcheck/scan/path_aliases.h"

/* Callers may read the fields that are not private, but may change only `original`. */
struct entry_reader {
	const struct verify_config *config;
	struct download_tls tls; /* for the manifests, and for the files below config->base */
	const char *original; /* if the caller sets this, the manifests are copies of that one */
	/* These describe the latest manifest, and stay valid after entry_reader_close. */
	char *name; /* as the user typed it, without the query of a URL */
	struct manifest_reader parser;
	uint64_t malformed_count; /* of lines */
	bool has_outside_name; /* a name has left the directory of -C, which ended the reading */
	bool has_mac, is_bagit; /* private, like the fields below */
	int fd;
	struct buf key; /* HMAC key; empty without --hmac */
	struct buf names, path; /* scratch space for the parser, and for a converted name */
	struct path_aliases_cache beneath; /* for -C, which is the same for all manifests */
};

/* A record that names a file or a symbolic link. It is valid only during a callback. */
struct entry_record {
	struct span text; /* without the terminator */
	uint64_t number; /* of its line, starting at 1 */
	struct manifest_entry entry;
};

struct entry_handler {
	void *context;
	/* Receives each entry with its name as listed. Use entry_reader_resolve to get a path. */
	void (*entry)(void *context, struct entry_record *record);
	/* Receives each record that names no file, such as a comment. May be NULL. */
	void (*comment)(void *context, struct span text);
	/* Receives each entry whose algorithm is not supported. If NULL, these are malformed. */
	void (*unsupported)(void *context, const struct entry_record *record, const char *why);
	void (*pause)(void *context); /* called before a read that would block; may be NULL */
	const struct out *out; /* the reading ends when this output has an error; may be NULL */
	bool is_found, joins_lines, refuses_signed; /* as in struct manifest_file_handler */
};

/*
 * Initialize a reader, which borrows `config`, and load its HMAC key. Return EXIT_YES, or log the
 * error and return its exit status. Call entry_reader_release in either case.
 */
enum exit_code entry_reader_init(struct entry_reader *reader, const struct verify_config *config);
void entry_reader_release(struct entry_reader *reader);

/*
 * Load the TLS credentials that `path` needs if it is a URL; `path` may be NULL. Call this for each
 * manifest and for config->base, before opening any manifest. Errors are handled as above.
 */
enum exit_code entry_reader_prepare(struct entry_reader *reader, const char *path);

/*
 * Return whether `path` belongs to a PAR2 or parity set, and so must not be opened as a manifest.
 * With an HMAC key this is always false, because an attacker could substitute a set for the
 * manifest.
 */
bool entry_reader_is_set(const struct entry_reader *reader, const struct subtree *tree,
			 const char *path);

/* Return the name of a given option that does not apply to a recovery set, or NULL. */
const char *entry_reader_manifest_option(const struct entry_reader *reader);

/* Log that a manifest is required instead of the recovery set `path`, and return EXIT_USAGE. */
enum exit_code entry_reader_refuse_set(const struct entry_reader *reader, const char *path);

/*
 * Open and authenticate a manifest: a file of `tree`, a URL, or "-" for standard input. Return
 * EXIT_YES, after which the caller must call entry_reader_close. Otherwise log the error and return
 * its exit status, which is EXIT_NO if the HMAC is rejected.
 */
enum exit_code entry_reader_open(struct entry_reader *reader, const struct subtree *tree,
				 const char *path);
void entry_reader_close(struct entry_reader *reader);

/*
 * Pass the records of the open manifest to the handler, in order. Log and count the malformed ones.
 * The working directory must be the one to which the names are relative. Return 0 or an error of
 * manifest_file_read. The caller then checks has_outside_name and malformed_count.
 */
[[nodiscard]] int entry_reader_read(struct entry_reader *reader,
				    const struct entry_handler *handler, struct err *err);

/*
 * Replace the name in `record` with the path of its file. If `tree` is NULL, the name is taken
 * literally, apart from the escapes of a BagIt manifest. Otherwise it gets the spelling under which
 * the file exists in that tree (entry_name_on_disk).
 *
 * Return false, after logging, if the path must not be used. The record then counts as malformed,
 * or has_outside_name is set.
 */
bool entry_reader_resolve(struct entry_reader *reader, struct entry_record *record,
			  const struct subtree *tree);

/*
 * Return whether a name must be rejected because it would let a remote manifest read a file outside
 * the base directory or URL.
 */
bool entry_reader_escapes_base(const struct entry_reader *reader, struct span name);

/* Warn of an HMAC that was not verified, and of what a Debian Release file does not cover. */
void entry_reader_log_warnings(const struct entry_reader *reader);

/* Log that the manifest has no usable entries, and return EXIT_MALFORMED. */
enum exit_code entry_reader_refuse_empty(const struct entry_reader *reader);

#endif
