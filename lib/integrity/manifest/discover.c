/*
 * Each manifest or set has keys that identify it however its path is spelled. A file is added only
 * if none of its keys has been seen, so sets with many files and overlapping operands count once.
 */
#include "integrity/manifest/discover.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <string.h>
#include <sys/stat.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/path.h"
#include "collections/map.h"
#include "integrity/manifest/entry_name.h"
#include "integrity/manifest/state_file.h"
#include "integrity/par2/volumes.h"
#include "integrity/raid/raid_set.h"
#include "integrity/scan/sidecars.h"
#include "integrity/scan/walk.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

#define ALGORITHM \
	"@(md5|sha+([0-9])?([-_]+([0-9]))|b2|b3|blake2?([bs])|blake3|xxh*([0-9])|crc32?(c))"

struct search {
	const struct verify_config *config;
	struct discovered *found;
	struct map seen;
	size_t root_size; /* length of the operand that is being searched */
	size_t matches; /* below that operand, including those that were seen before */
};

static bool matches(const char *name, const char *pattern)
{
	return fnmatch(pattern, name, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

static bool ends_with(const char *path, const char *end)
{
	return span_ends(span_str(path), span_str(end));
}

/* Return whether the path formed by `start` and `end` exists. */
static bool exists(struct span start, const char *end)
{
	struct buf path = BUF_INIT(LIMIT_RECORD_BYTES);
	struct stat st;
	bool is_there;

	buf_add(&path, start);
	buf_add_str(&path, end);
	is_there = buf_error(&path) == 0 && lstat(path.data, &st) == 0;
	buf_release(&path);
	return is_there;
}

/* Return whether a name is conventional for a manifest. "md5sum" is not: it is a program. */
static bool has_manifest_name(const char *name)
{
	const char *dot = strrchr(name, '.');

	if (dot != NULL && dot != name &&
	    (matches(dot + 1, ALGORITHM "?(sum?(s))") || matches(dot + 1, "sfv")))
		return true;
	if (strcasestr(name, "sum") == NULL)
		return false; /* the common case, since the patterns below are slow */
	return matches(name, "?(*[-_.])@(" ALGORITHM "|check)sum@(s|.txt|s.txt)?(.gz)") ||
	       fnmatch("?(*[-_.])@(SUMS|CHECKSUM|MD5SUM|SHA+([0-9])SUM)", name, FNM_EXTMATCH) == 0;
}

static bool is_manifest(const char *path)
{
	const char *name = path_name(path);

	return has_manifest_name(name) || strcmp(name, "InRelease") == 0 ||
	       (strstr(name, "manifest-") != NULL && entry_name_is_bagit_manifest(path));
}

static bool is_recovery_directory(struct span path)
{
	const struct span end = SPAN_LITERAL(SIDECAR_RECOVERY);

	if (span_ends(path, end) && exists(span_of(path.data, path.len - end.len), ""))
		return true;
	return exists(path, "/" RECOVERY_OWNER_FILE) && exists(path, "/" RECOVERY_MANIFEST_COPY) &&
	       exists(path, "/" RECOVERY_STATE_COPY);
}

static bool is_in_recovery_directory(const struct search *s, const char *path)
{
	for (const char *slash = strchr(path + s->root_size - 1, '/'); slash != NULL;
	     slash = strchr(slash + 1, '/'))
		if (is_recovery_directory(span_of(path, (size_t)(slash - path))))
			return true;
	return false;
}

/* Record a key that holds within the directory of `path`. Return whether it is new. */
static bool add_key(struct search *s, const char *path, char kind, struct span key)
{
	struct buf whole = BUF_INIT(LIMIT_RECORD_BYTES);
	char *directory = path_dir(path);
	struct stat st = { .st_ino = 0 };
	bool is_new = stat(directory, &st) < 0;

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

/* Volumes belong together if they share a stem or, when they are numbered otherwise, a set ID. */
static bool add_par2_keys(struct search *s, const char *path)
{
	int fd = fd_open(path, O_RDONLY | O_NOCTTY | O_NONBLOCK, 0);
	char *stem = volumes_stem(path_name(path));
	bool is_new = add_key(s, path, 's', span_str(stem));
	char bytes[PAR2_HEADER_BYTES];
	struct par2_header header;

	if (fd >= 0 && fd_read_at(fd, bytes, sizeof(bytes), 0) == sizeof(bytes) &&
	    par2_header_read(bytes, &header))
		is_new &= add_key(s, path, 'i', span_of(&header.set, sizeof(header.set)));
	(void)fd_close(fd); /* read-only descriptor */
	mem_free(stem);
	return is_new;
}

/* The table in a parity file names the other parity file. */
static bool add_parity_keys(struct search *s, const char *path)
{
	bool is_new = add_name_key(s, path);
	struct raid_set set;

	/* If the table is corrupt, the check of this file reports that. */
	if (raid_set_load(&set, path, NULL, NULL) == 0 && is_new) {
		raid_set_locate(&set, path);
		for (size_t f = set.set->data_count; f < set.count; f++)
			(void)add_name_key(s, set.set->files[f].name); /* one of them is `path` */
	}
	raid_set_release(&set);
	return is_new;
}

static bool add_operand_keys(struct search *s, const char *path)
{
	if (is_par2_file(path))
		return add_par2_keys(s, path);
	return is_raid_file(path) ? add_parity_keys(s, path) : add_name_key(s, path);
}

static void add_path(struct discovered *found, struct span path)
{
	found->paths = mem_room(found->paths, found->count + 1, &found->cap, sizeof(*found->paths));
	found->paths[found->count++] = mem_copy(path.data, path.len);
	found->paths[found->count] = NULL;
}

static void consider(struct search *s, const char *path,
		     bool (*add_keys)(struct search *, const char *))
{
	if (is_in_recovery_directory(s, path))
		return;
	s->matches++;
	if (add_keys(s, path))
		add_path(s->found,
			 strcmp(path, "./-") == 0 ? span_str(path) : path_strip_dot(path));
}

static bool is_state_file(const char *path)
{
	char start[sizeof(STATE_FILE_MAGIC) - 1];
	int fd = fd_open(path, O_RDONLY | O_NOCTTY | O_NONBLOCK, 0);
	bool is_it = fd >= 0 && fd_read_at(fd, start, sizeof(start), 0) == sizeof(start) &&
		     memcmp(start, STATE_FILE_MAGIC, sizeof(start)) == 0;

	(void)fd_close(fd); /* read-only descriptor */
	return is_it;
}

/* A state file identifies its manifest, whatever the name of the manifest is. */
static void consider_state(struct search *s, const char *path)
{
	char *manifest = mem_copy(path, strlen(path) - strlen(SIDECAR_STATE));
	struct stat st;

	if (stat(manifest, &st) == 0 && S_ISREG(st.st_mode) && is_state_file(path))
		consider(s, manifest, add_name_key);
	mem_free(manifest);
}

static bool on_file(void *context, const char *path, const struct stat *st)
{
	struct search *s = context;
	const char *name = path_name(path);

	(void)st;
	/* Skip the metadata files of macOS, and the originals that repair keeps. */
	if (strncmp(name, "._", 2) == 0 ||
	    (strstr(name, ".damaged") != NULL && matches(name, "*.damaged?(-+([0-9]))")))
		return true;
	if (ends_with(name, SIDECAR_STATE))
		consider_state(s, path);
	else if (is_manifest(path))
		consider(s, path, add_name_key);
	else if (s->config->hmac != NULL)
		; /* a set cannot be authenticated */
	else if (ends_with(name, ".par2") || ends_with(name, ".PAR2"))
		consider(s, path, add_par2_keys);
	else if (is_raid_file(path))
		consider(s, path, add_parity_keys);
	return true;
}

static enum exit_code search_operand(struct search *s, const char *path)
{
	struct walk_config config = { .fn = on_file,
				      .context = s,
				      .limits = &s->config->limits,
				      .follows_links = s->config->follows_links != 0,
				      .needs_names_only = true };
	struct stat st;
	struct err err;

	if (stat(path, &st) < 0) {
		int r = err_set_errno(&err, -errno);

		log_error("%s: %s", path, err.text);
		return exit_from_errno(r);
	}
	if (!S_ISDIR(st.st_mode)) {
		if (add_operand_keys(s, path))
			add_path(s->found, span_str(path));
		return EXIT_YES;
	}
	for (s->root_size = strlen(path); s->root_size > 1 && path[s->root_size - 1] == '/';)
		s->root_size--;
	s->matches = 0;
	walk(path, &config);
	if (!s->config->is_quiet && !s->config->is_status)
		walk_log_links(&config);
	if (config.failures > 0)
		return EXIT_IO;
	if (s->matches > 0)
		return EXIT_YES;
	log_error("%s: no %s found; hint: manifests are recognized by names such as SHA256SUMS and "
		  "NAME.sha256; pass others as operands",
		  path, s->config->hmac != NULL ? "manifests" : "manifests or recovery sets");
	return EXIT_NO_INPUT;
}

enum exit_code discover(struct discovered *found, const struct verify_config *config,
			struct opt_operands directories)
{
	struct search s = { .config = config, .found = found };
	enum exit_code code = EXIT_YES;

	*found = (struct discovered){ .count = 0 };
	map_init(&s.seen, 0);
	if (directories.count == 0)
		code = search_operand(&s, ".");
	for (size_t i = 0; i < directories.count; i++)
		code = exit_worse(code, search_operand(&s, directories.items[i]));
	map_release(&s.seen);
	return code;
}

void discover_release(struct discovered *found)
{
	for (size_t i = 0; i < found->count; i++)
		mem_free(found->paths[i]);
	mem_free(found->paths);
	*found = (struct discovered){ .count = 0 };
}
