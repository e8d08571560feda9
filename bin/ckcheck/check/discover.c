/*
 * Searches directory trees for the manifests, PAR2 sets and parity sets that `ckcheck check -r`
 * verifies.
 *
 * Each manifest or set is listed only once, even if a set consists of many files or the operands
 * overlap. Duplicates are detected with lookup keys that do not depend on how a path is spelled,
 * such as the directory plus the PAR2 set ID.
 */
#include "bin/ckcheck/check/discover.h"

#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/array.h"
#include "base/limit.h"
#include "base/mem.h"
#include "base/path.h"
#include "collections/map.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/ckcheck/manifest/entry_name.h"
#include "bin/ckcheck/manifest/manifest_file.h"
#include "bin/ckcheck/manifest/verify_count.h"
#include "bin/ckcheck/par2/volumes.h"
#include "bin/ckcheck/raid/raid_set.h"
#include "bin/ckcheck/scan/sidecars.h"
#include "bin/ckcheck/scan/walk.h"
#include "bin/ckcheck/set/set_kind.h"
#include "bin/ckcheck/state/state_file.h"

#include "base/banned.h"

#define ALGORITHM \
	"@(md5|sha+([0-9])?([-_]+([0-9]))|b2|b3|blake2?([bs])|blake3|xxh*([0-9])|crc32?(c))"
/* Each alternative of ALGORITHM must start with one of these. */
static const char *const algorithm_starts[] = { "md5", "sha", "b2", "b3", "blake", "xxh", "crc" };

enum {
	SAMPLE_RECORDS = 200 /* read to decide whether a file is a manifest */
};

struct sample {
	struct err *why; /* receives the first problem; may be NULL */
	struct manifest_reader reader;
	struct buf names;
	unsigned entries, malformed;
};

struct search {
	const struct verify_config *config;
	struct discovered *found;
	struct map seen;
	struct map state_directories; /* those that have a name with the suffix of a state file */
	size_t root_size; /* length of the operand that is being searched */
	size_t matches; /* below that operand, including those that were seen before */
	char root[PATH_MAX]; /* canonical path of that operand */
	struct subtree operand; /* has that operand as its root */
	const struct subtree *tree; /* for the search: `operand`, unless -L allows any link */
	bool has_refused;
	uint64_t links_skipped;
	char *directory; /* of the previous file, or NULL */
	bool is_recovery; /* `directory` is in a recovery directory */
};

static bool matches(const char *name, const char *pattern)
{
	return fnmatch(pattern, name, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

/* Like matches, for a pattern that needs an ALGORITHM. Most names avoid that slow pattern. */
static bool matches_algorithm(const char *name, const char *pattern)
{
	for (size_t i = 0; i < ARRAY_COUNT(algorithm_starts); i++)
		if (strcasestr(name, algorithm_starts[i]) != NULL)
			return matches(name, pattern);
	return false;
}

static bool has_extension(const char *name, const char *extension)
{
	return span_case_ends(span_str(name), span_str(extension));
}

/* Return whether the path formed by `start` and `end` exists. */
static bool exists(const struct subtree *subtree, struct span start, const char *end)
{
	struct buf path = BUF_INIT(LIMIT_RECORD_BYTES);
	bool is_there;

	buf_add(&path, start);
	buf_add_str(&path, end);
	is_there = buf_error(&path) == 0 && subtree_has(subtree, path.data);
	buf_release(&path);
	return is_there;
}

/* Return 1 if a file starts with `text`, 0 if it does not, or a negative errno. */
static int file_starts_with(const struct subtree *subtree, const char *path, const char *text)
{
	char start[64];
	const int fd = subtree_open_regular(subtree, path, NULL);
	const int64_t n = fd < 0 ? fd : fd_read_at(fd, start, sizeof(start), 0);

	fd_release(fd);
	return n < 0 ? (int)n : span_starts(span_of(start, (size_t)n), span_str(text));
}

/* Return whether a name is conventional for a manifest. "md5sum" is not: it is a program. */
static bool has_manifest_name(const char *name)
{
	const char *dot = strrchr(name, '.');

	/* Recognize an extension, as in x.sha256, x.md5sum, x.sfv or x.DIGESTS. */
	if (dot != NULL && dot != name &&
	    (matches_algorithm(dot + 1, ALGORITHM "?(sum?(s))") || has_extension(dot, ".sfv") ||
	     strcmp(dot + 1, "DIGESTS") == 0))
		return true;
	if (strcasestr(name, "sum") == NULL)
		return false; /* the patterns below are slow */
	/*
	 * In order: SHA256SUMS or checksums.txt, SHASUMS256.txt, CHECKSUM.SHA256-NAME unless it is
	 * a signature, and names such as MD5SUM, which count only in upper case.
	 */
	return matches(name, "?(*[-_.])@(" ALGORITHM "|check)sum@(s|.txt|s.txt)?(.gz)") ||
	       matches(name, "?(*[-_.])shasums*([0-9])?(.txt)") ||
	       matches(name, "checksum." ALGORITHM "-!(*.@(asc|gpg|sig|sign))") ||
	       fnmatch("?(*[-_.])@(SUMS|CHECKSUM|MD5SUM|SHA+([0-9])SUM)", name, FNM_EXTMATCH) == 0;
}

/* Return whether a name is used both for manifests and for other files. */
static bool has_ambiguous_name(const char *name)
{
	if (strchr(name, '.') == NULL)
		return matches_algorithm(name, ALGORITHM) || matches(name, "digests") ||
		       strcmp(name, "Release") == 0;
	if (has_extension(name, ".txt"))
		return matches_algorithm(name, "?(*[-_.])" ALGORITHM ".txt");
	return has_extension(name + 1, ".sha");
}

static bool sample_record(void *context, struct span record, uint64_t number)
{
	struct sample *s = context;
	struct manifest_entry entry;
	const char *why;
	enum manifest_kind kind = manifest_read(&s->reader, record, &s->names, &entry, &why);

	if (kind == MANIFEST_ENTRY || (kind == MANIFEST_MALFORMED && entry.is_unsupported))
		s->entries++;
	else if (kind == MANIFEST_MALFORMED && s->malformed++ == 0)
		(void)err_set(s->why, -EBADMSG, "line %llu: %s", (unsigned long long)number, why);
	return number < SAMPLE_RECORDS;
}

/*
 * Count the checksum lines and the malformed lines among a file's first records. is_found means
 * that a search has found the file, rather than that the user has named it. Return 0 or a negative
 * errno.
 */
static int read_sample(struct sample *s, const struct subtree *subtree, const char *path,
		       bool is_found)
{
	const struct manifest_file_handler reading = { .context = s,
						       .record = sample_record,
						       .is_zero = &s->reader.is_zero,
						       .joins_lines = true,
						       .is_found = is_found,
						       .refuses_signed = !is_found };
	const int fd = subtree_open_regular(subtree, path, NULL);
	int r;

	s->names = (struct buf)BUF_INIT(LIMIT_RECORD_BYTES);
	r = fd < 0 ? fd : manifest_file_read(fd, &reading, s->why);
	fd_release(fd);
	buf_release(&s->names);
	return r;
}

/*
 * Return whether at least a quarter of a file's first lines are checksums. A file that cannot be
 * read counts as a manifest, so that its check reports the error.
 */
static bool has_checksum_lines(const struct subtree *subtree, const char *path)
{
	const struct verify_config any = { .alg = -1 };
	struct sample s = { .reader = verify_manifest_reader(&any, path) };
	const int r = read_sample(&s, subtree, path, /* is_found */ true);
	const bool is_other_data = r == -EBADMSG || r == -EMSGSIZE || r == -EINVAL;

	return (subtree_is_unknown(r) && !is_other_data) ||
	       (s.entries > 0 && 3 * s.entries >= s.malformed);
}

/* As above, a file that cannot be read counts as signed. */
static bool is_clear_signed(const struct subtree *subtree, const char *path)
{
	const int r = file_starts_with(subtree, path, "-----BEGIN PGP SIGNED MESSAGE-----");

	return r > 0 || subtree_is_unknown(r);
}

bool discover_is_data_file(const char *path)
{
	const struct subtree *subtree = &subtree_anywhere;
	struct stat st;

	return subtree_stat(subtree, path, &st) == 0 && S_ISREG(st.st_mode) && st.st_size > 0 &&
	       !has_manifest_name(path_name(path)) && !is_clear_signed(subtree, path) &&
	       !has_checksum_lines(subtree, path);
}

bool discover_is_unparsable(const struct verify_config *config, const char *path, struct err *why)
{
	struct sample s = { .reader = verify_manifest_reader(config, path), .why = why };
	int r;

	if (strcmp(path, "-") == 0 || !discover_is_data_file(path))
		return false;
	r = read_sample(&s, &subtree_anywhere, path, /* is_found */ false);
	return s.entries == 0 && (s.malformed > 0 || r == -EMSGSIZE);
}

/* Return whether the directory of `path` has a file with this name that lists checksums. */
static bool has_sibling_manifest(const struct subtree *subtree, const char *path, const char *name)
{
	char *directory = path_dir(path), *sibling = path_join(span_str(directory), span_str(name));
	const bool has_it = has_checksum_lines(subtree, sibling);

	mem_free(sibling);
	mem_free(directory);
	return has_it;
}

/* Return whether NAME.asc is a clear-signed manifest that has no unsigned version NAME. */
static bool is_signed_only(const struct subtree *subtree, const char *path)
{
	const char *name = path_name(path);
	char *stem = mem_copy(name, strlen(name) - strlen(".asc"));
	bool is_it = (has_manifest_name(stem) || has_ambiguous_name(stem)) &&
		     is_clear_signed(subtree, path) && !has_sibling_manifest(subtree, path, stem);

	mem_free(stem);
	return is_it;
}

/* Return whether a file may be a manifest. A signed one counts, so that its refusal is reported. */
static bool is_manifest(const struct subtree *subtree, const char *path)
{
	const char *name = path_name(path);

	if (has_extension(name, ".asc"))
		return is_signed_only(subtree, path);
	if (strcmp(name, "InRelease") == 0) /* the signed form of a Debian Release file */
		return !has_sibling_manifest(subtree, path, "Release");
	if (has_manifest_name(name))
		return true;
	if (has_ambiguous_name(name) &&
	    (has_checksum_lines(subtree, path) || is_clear_signed(subtree, path)))
		return true;
	return strstr(name, "manifest-") != NULL && entry_name_probe_bagit(path) != 0;
}

static bool is_recovery_directory(const struct subtree *subtree, struct span path)
{
	const struct span end = SPAN_LITERAL(SIDECAR_RECOVERY);

	if (span_ends(path, end) && exists(subtree, span_of(path.data, path.len - end.len), ""))
		return true;
	return exists(subtree, path, "/" RECOVERY_OWNER_FILE) &&
	       exists(subtree, path, "/" RECOVERY_MANIFEST_COPY) &&
	       exists(subtree, path, "/" RECOVERY_STATE_COPY);
}

/*
 * Return whether the operand, or any directory between it and `path`, is a recovery directory. The
 * answer is cached for the directory of the previous file.
 */
static bool is_in_recovery_directory(struct search *s, const char *path)
{
	struct span directory = path_prefix(path);

	if (s->directory != NULL && span_equal(directory, span_str(s->directory)))
		return s->is_recovery;
	mem_free(s->directory);
	s->directory = mem_copy(directory.data, directory.len);
	s->is_recovery = false;
	for (const char *slash = strchr(path + s->root_size - 1, '/');
	     slash != NULL && !s->is_recovery; slash = strchr(slash + 1, '/'))
		s->is_recovery =
			is_recovery_directory(s->tree, span_of(path, (size_t)(slash - path)));
	return s->is_recovery;
}

/*
 * Record that the directory of `path` has a manifest or set with this key, and return whether the
 * key is new. `kind` separates the keys of names, stems and set IDs. The directory is identified by
 * its device and inode, and if that fails, the key counts as new.
 */
static bool add_key(struct search *s, const char *path, char kind, struct span key)
{
	struct buf whole = BUF_INIT(LIMIT_RECORD_BYTES);
	char *directory = path_dir(path);
	struct stat st = { .st_ino = 0 };
	bool is_new = subtree_stat(s->tree, directory, &st) < 0;

	buf_addf(&whole, "%llu %llu %c", (unsigned long long)st.st_dev,
		 (unsigned long long)st.st_ino, kind);
	buf_add(&whole, key);
	is_new |= map_add(&s->seen, buf_span(&whole), 0);
	buf_release(&whole);
	mem_free(directory);
	return is_new;
}

static bool add_name_key(struct search *s, const char *path)
{
	return add_key(s, path, 'n', span_str(path_name(path)));
}

/*
 * Record a PAR2 file, and return whether its set is new. Volumes belong to one set if they share a
 * stem or, when they are numbered otherwise, a set ID.
 */
static bool add_par2_keys(struct search *s, const char *path)
{
	char *stem = volumes_stem(path_name(path));
	bool is_new = add_key(s, path, 's', span_str(stem));
	char bytes[PAR2_HEADER_BYTES];
	struct par2_header header;

	if (subtree_read_head(s->tree, path, bytes, sizeof(bytes)).len == sizeof(bytes) &&
	    par2_header_read(bytes, &header))
		is_new &= add_key(s, path, 'i', span_of(&header.set, sizeof(header.set)));
	mem_free(stem);
	return is_new;
}

/*
 * Record a parity file, and return whether its set is new. Its table names the other parity file of
 * the set, which is recorded too.
 */
static bool add_parity_keys(struct search *s, const char *path)
{
	bool is_new = add_name_key(s, path);
	struct raid_set set;

	/* If the table is corrupt, the check of this file reports that. */
	if (raid_set_load(&set, s->tree, path, NULL, NULL) == 0 && is_new) {
		raid_set_locate(&set, path);
		for (size_t f = set.set->data_count; f < set.count; f++)
			(void)add_name_key(s, set.set->files[f].name); /* one of them is `path` */
	}
	raid_set_release(&set);
	return is_new;
}

static bool add_operand_keys(struct search *s, const char *path)
{
	const enum set_kind kind = set_kind_of(s->tree, path);

	if (kind == SET_PAR2)
		return add_par2_keys(s, path);
	return kind == SET_PARITY ? add_parity_keys(s, path) : add_name_key(s, path);
}

static void add_path(struct discovered *found, struct span path, const char *root)
{
	found->roots =
		mem_room(found->roots, found->count, &found->roots_cap, sizeof(*found->roots));
	found->roots[found->count] = root == NULL ? NULL : mem_copy(root, strlen(root));
	found->paths = mem_room(found->paths, found->count + 1, &found->cap, sizeof(*found->paths));
	found->paths[found->count++] = mem_copy(path.data, path.len);
	found->paths[found->count] = NULL;
}

/*
 * Add a recognized manifest or set to the results, together with the directory that confines its
 * files. add_keys records the file, and returns false if it is a duplicate. Refuse a file that is
 * not regular or leads outside the operand.
 */
static void add_recognized(struct search *s, const char *path,
			   bool (*add_keys)(struct search *, const char *))
{
	char *directory = path_dir(path);
	const char *root = s->root;
	char real_directory[PATH_MAX];
	struct stat st;
	struct err err;
	int r = subtree_stat_regular(s->tree, path, &st);

	s->matches++;
	/*
	 * The listed files must lie below `root`. That is the operand, unless -L has led outside
	 * it; then it is the directory of the manifest or set itself.
	 */
	if (s->config->follows_links && realpath(directory, real_directory) != NULL &&
	    subtree_root_depth(&s->operand, real_directory) < 0)
		root = real_directory;
	if (r == SUBTREE_OUTSIDE || r == SUBTREE_NOT_REGULAR) {
		(void)subtree_explain(&err, r);
		log_error_hint(LOG_TEXT("%s: %s", path, err.text),
			       "if you trust this file, check it by name");
		s->has_refused = true;
	} else if (add_keys(s, path)) {
		/* Remove a leading "./", except from "./-": a plain "-" means standard input. */
		add_path(s->found, strcmp(path, "./-") == 0 ? span_str(path) : path_strip_dot(path),
			 root);
	}
	mem_free(directory);
}

/*
 * Return whether a file has a state file, which identifies a manifest of any name. If that is
 * unreadable or damaged, the contents of the file itself decide.
 */
static bool has_state_file(const struct subtree *subtree, struct span manifest)
{
	char *path = mem_copy(manifest.data, manifest.len);
	struct buf state = BUF_INIT(LIMIT_RECORD_BYTES);
	struct stat st;
	bool is_manifest_file;
	int r;

	buf_addf(&state, "%s" SIDECAR_STATE, path);
	r = buf_error(&state) < 0 ? -ENAMETOOLONG : subtree_stat_regular(subtree, state.data, &st);
	if (r == 0 && st.st_size > 0 &&
	    file_starts_with(subtree, state.data, STATE_FILE_PREFIX) > 0)
		is_manifest_file = true;
	else if (r == 0 || subtree_is_unknown(r)) /* it may be a damaged or unreadable state */
		is_manifest_file = has_checksum_lines(subtree, path);
	else
		is_manifest_file = false;
	buf_release(&state);
	mem_free(path);
	return is_manifest_file;
}

/* Return whether a file is one that update keeps next to a manifest. */
static bool is_sidecar(const struct subtree *subtree, const char *path)
{
	static const char *const ends[] = { SIDECAR_STATE,
					    SIDECAR_STATE SIDECAR_LOCK,
					    SIDECAR_STATE SIDECAR_LOG,
					    SIDECAR_STATE SIDECAR_COPY,
					    SIDECAR_STATE SIDECAR_FAILED,
					    SIDECAR_PREVIOUS };

	for (size_t i = 0; i < ARRAY_COUNT(ends); i++)
		if (span_ends(span_str(path), span_str(ends[i])))
			return has_state_file(subtree,
					      span_of(path, strlen(path) - strlen(ends[i])));
	return false;
}

/* Any file may be a parity file, so a failed read fails the search, unless the file is private. */
static bool is_parity_file(struct search *s, const char *path, const struct stat *st)
{
	const int r = raid_set_probe(s->tree, path, S_ISREG(st->st_mode) ? st : NULL);

	if (subtree_is_unknown(r) && r != -EACCES && r != -EPERM && r != -ELOOP) {
		subtree_log_error(path, r);
		s->has_refused = true;
	}
	return r > 0;
}

/* Add a file if it is a manifest or belongs to a set, and return whether it does. */
static bool recognize(struct search *s, const char *path, const struct stat *st)
{
	const char *name = path_name(path);
	const bool may_have_state = map_find(&s->state_directories, path_prefix(path)) != NULL;

	/* Skip the metadata files of macOS, and the originals that repair keeps. */
	if (strncmp(name, "._", 2) == 0 ||
	    (strstr(name, ".damaged") != NULL && matches(name, "*.damaged?(-+([0-9]))")))
		return false;
	if (is_manifest(s->tree, path) ||
	    (may_have_state && has_state_file(s->tree, span_str(path))))
		add_recognized(s, path, add_name_key);
	else if (s->config->hmac != NULL)
		return false; /* a set cannot be authenticated */
	else if (has_extension(name, ".par2") || is_parity_file(s, path, st))
		add_recognized(s, path, add_operand_keys);
	else
		return false;
	return true;
}

/* Note where state files can be, which saves a lookup for each file in the other directories. */
static void on_name(void *context, const char *directory, const char *name)
{
	struct search *s = context;
	char *path;

	if (!has_extension(name, SIDECAR_STATE))
		return;
	path = path_join(span_str(directory), span_str(name));
	(void)map_add(&s->state_directories, path_prefix(path), 0); /* it may be known already */
	mem_free(path);
}

static bool on_file(void *context, const char *path, const struct stat *st)
{
	struct search *s = context;

	if (!is_in_recovery_directory(s, path) && !is_sidecar(s->tree, path) &&
	    !recognize(s, path, st))
		coverage_add_file(&s->found->coverage, st);
	return true;
}

/* Handle a symbolic link like a file if it leads to a manifest or set, or count it as skipped. */
static bool on_link(void *context, const char *path, const struct stat *st)
{
	struct search *s = context;
	struct stat target;

	if (is_in_recovery_directory(s, path) ||
	    (subtree_stat(&subtree_anywhere, path, &target) == 0 && S_ISDIR(target.st_mode)) ||
	    !recognize(s, path, st))
		s->links_skipped++;
	return true;
}

/*
 * Add the manifests and sets below the directory `path` to s->found, or add `path` itself if it is
 * not a directory. Return an exit status as described for discover.
 */
static enum exit_code search_operand(struct search *s, const char *path)
{
	struct walk_config config = { .fn = on_file,
				      .link_fn = on_link,
				      .name_fn = on_name,
				      .context = s,
				      .limits = &s->config->limits,
				      .follows_links = s->config->follows_links != 0 };
	struct stat st;
	struct err err;

	s->tree = &subtree_anywhere;
	if (subtree_stat(s->tree, path, &st) < 0 ||
	    (S_ISDIR(st.st_mode) && realpath(path, s->root) == NULL)) {
		int r = err_set_errno(&err, -errno);

		log_error_cause(&err, "%s", path);
		return exit_from_errno(r);
	}
	if (!S_ISDIR(st.st_mode)) {
		if (add_operand_keys(s, path))
			add_path(s->found, span_str(path), NULL);
		return EXIT_YES;
	}
	if (subtree_is_in_container(path, &err)) {
		log_error_cause(&err, "%s", path);
		return EXIT_DENIED;
	}
	/* Start the search of a directory. root_size is its length without trailing slashes. */
	s->root_size = strlen(path);
	while (s->root_size > 1 && path[s->root_size - 1] == '/')
		s->root_size--;
	s->matches = s->links_skipped = 0;
	s->has_refused = false;
	/* Without -L, the search follows only links that stay inside the operand. */
	subtree_init(&s->operand, SUBTREE_INNER_LINKS);
	(void)subtree_add(&s->operand, path, &subtree_anywhere); /* the walk reports an error */
	config.tree = s->tree = config.follows_links ? &subtree_anywhere : &s->operand;
	walk(path, &config);
	subtree_release(&s->operand);
	mem_free(s->directory); /* the cache of is_in_recovery_directory */
	s->directory = NULL;
	config.links_skipped = s->links_skipped;
	if (!s->config->is_quiet && !s->config->is_status)
		walk_log_links(&config);
	if (config.failures > 0 || s->has_refused)
		return EXIT_IO;
	if (s->matches > 0)
		return EXIT_YES;
	log_error_hint(
		LOG_TEXT("%s: no %s found", path,
			 s->config->hmac != NULL ? "manifests" : "manifests or recovery sets"),
		"manifests are recognized by names such as SHA256SUMS and NAME.sha256; pass others "
		"as operands");
	return EXIT_NO_INPUT;
}

enum exit_code discover(struct discovered *found, const struct verify_config *config,
			struct opt_operands directories)
{
	struct search s = { .config = config, .found = found };
	enum exit_code code = EXIT_YES;

	*found = (struct discovered){ .count = 0 };
	map_init(&s.seen, 0);
	map_init(&s.state_directories, 0);
	if (directories.count == 0)
		code = search_operand(&s, ".");
	for (size_t i = 0; i < directories.count; i++)
		code = exit_worse(code, search_operand(&s, directories.items[i]));
	map_release(&s.seen);
	map_release(&s.state_directories);
	return code;
}

void discover_release(struct discovered *found)
{
	for (size_t i = 0; i < found->count; i++) {
		mem_free(found->paths[i]);
		mem_free(found->roots[i]);
	}
	mem_free(found->roots);
	coverage_release(&found->coverage);
	mem_free(found->paths);
	*found = (struct discovered){ .count = 0 };
}
