/*
 * Finds the volumes of a PAR2 set, and loads the set from their packets.
 *
 * The first intact packet determines the set ID. Packets of other sets are ignored.
 */
#include "bin/ckcheck/par2/volumes.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "base/path.h"
#include "collections/compare.h"
#include "os/fd.h"
#include "os/fs/directory.h"
#include "os/fs/permissions.h"
#include "os/log.h"
#include "bin/ckcheck/par2/packets.h"
#include "bin/ckcheck/repair/repair_rules.h"
#include "bin/ckcheck/scan/unicode_names.h"

#include "base/banned.h"

enum {
	MAGIC_BYTES = 8
};

/* The volume being read. */
struct volume {
	struct volumes *all;
	size_t number;
	struct packet_reader *packets;
	struct stat st;
	struct err *err;
	bool has_foreign_packets; /* it contains packets of another set */
};

bool is_par2_file(const struct subtree *tree, const char *path)
{
	char bytes[PAR2_HEADER_BYTES] = { 0 };
	struct span name = span_str(path);
	struct stat st;

	if (span_case_ends(name, SPAN_LITERAL(".par2")))
		return true;
	return subtree_stat_regular(tree, path, &st) == 0 &&
	       subtree_read_head(tree, path, bytes, sizeof(bytes)).len >= MAGIC_BYTES &&
	       par2_find(span_of(bytes, sizeof(bytes))) == 0;
}

char *volumes_path(const struct volumes *v, const char *name)
{
	if (strcmp(v->directory, ".") == 0)
		return mem_copy(name, strlen(name));
	return path_join(span_str(v->directory), span_str(name));
}

/* Return whether `text` starts like the volume suffix of a file name, such as ".vol00". */
static bool is_numbered(const char *text)
{
	return strncasecmp(text, ".vol", 4) == 0 &&
	       isdigit((unsigned char)text[text[4] == '-' ? 5 : 4]);
}

/*
 * Return the suffix of a name such as "x.vol03-06.par2" or "x.vol_1.par2", or NULL. Some programs
 * name their volumes in this way, but it may also be part of the name of a set.
 */
static const char *find_ambiguous_suffix(const char *path)
{
	const char *const digits = "0123456789", *extension = strrchr(path, '.'), *suffix, *rest;

	if (extension == NULL || strcasecmp(extension, ".par2") != 0)
		return NULL;
	suffix = memrchr(path, '.', (size_t)(extension - path));
	if (suffix == NULL || strncasecmp(suffix, ".vol", 4) != 0)
		return NULL;
	rest = suffix + 4 + strspn(suffix + 4, digits);
	if (*rest != '-' && *rest != '_')
		return NULL;
	rest++;
	return rest < extension && rest + strspn(rest, digits) == extension ? suffix : NULL;
}

char *volumes_stem(const char *path)
{
	struct span stem = span_str(path);
	const char *volume;

	if (stem.len > 5 && span_case_ends(stem, SPAN_LITERAL(".par2")))
		stem.len -= 5;
	volume = memrchr(stem.data, '.', stem.len);
	/* Also remove a suffix of the form ".volFIRST+COUNT". */
	if (volume != NULL && is_numbered(volume) &&
	    memchr(volume, '+', stem.len - (size_t)(volume - stem.data)) != NULL)
		stem.len = (size_t)(volume - stem.data);
	return mem_copy(stem.data, stem.len);
}

char **volumes_list(const struct subtree *tree, const char *stem, size_t *count, int *error)
{
	const size_t extension_size = sizeof(".par2") - 1;
	char *directory = path_dir(stem);
	const char *stem_name = path_name(stem);
	size_t stem_size = strlen(stem_name);
	char **paths = NULL;
	struct directory dir = subtree_list(tree, directory);

	*count = 0;
	while (directory_next(&dir)) {
		size_t size = strlen(dir.name);
		/* Accept STEM.par2 and STEM.volN....par2. */
		bool has_stem_and_extension =
			size >= stem_size + extension_size &&
			memcmp(dir.name, stem_name, stem_size) == 0 && dir.name[stem_size] == '.' &&
			strcasecmp(dir.name + size - extension_size, ".par2") == 0;

		if (!has_stem_and_extension)
			continue;
		if (size > stem_size + extension_size && !is_numbered(dir.name + stem_size) &&
		    find_ambiguous_suffix(dir.name) != dir.name + stem_size)
			continue; /* such as STEM.old.par2, which has another stem */
		paths = mem_resize(paths, *count + 1, sizeof(*paths));
		/* If the stem has no directory part, do not add "./" to the name. */
		paths[(*count)++] = strcmp(directory, ".") == 0 && stem == stem_name
					    ? mem_copy(dir.name, size)
					    : path_join(span_str(directory), span_str(dir.name));
	}
	*error = directory_close(&dir);
	mem_free(directory);
	if (*count > 0)
		qsort(paths, *count, sizeof(*paths), compare_strings);
	return paths;
}

static void add_recovery(struct volume *v, uint64_t offset)
{
	struct volumes *all = v->all;
	char bytes[4];

	if (packets_read_at(v->packets, bytes, sizeof(bytes), offset + PAR2_HEADER_BYTES) !=
	    sizeof(bytes))
		return;
	all->recovery = mem_room(all->recovery, all->recovery_count, &all->recovery_cap,
				 sizeof(*all->recovery));
	all->recovery[all->recovery_count++] =
		(struct recovery_block){ .exponent = par2_exponent(bytes),
					 .volume = v->number,
					 .offset = offset + PAR2_RECOVERY_HEAD_BYTES };
}

static bool is_own_creator(const struct volume *v, uint64_t offset)
{
	char start[sizeof(VOLUMES_CREATOR) - 1];

	return packets_read_at(v->packets, start, sizeof(start), offset + PAR2_HEADER_BYTES) ==
		       sizeof(start) &&
	       memcmp(start, VOLUMES_CREATOR, sizeof(start)) == 0;
}

static void set_oldest(const struct volume *v)
{
	v->all->oldest = v->st;
	v->all->oldest.st_mode = permissions_plain_mode(v->packets->fd, v->st.st_mode);
}

/* Add one intact packet of the volume to the set that is being loaded. */
static int add_packet(void *context, uint64_t offset, const struct par2_header *header)
{
	struct volume *volume = context;
	struct volumes *all = volume->all;
	uint64_t body_size = header->size - PAR2_HEADER_BYTES;
	char *body;
	int r = 0;

	/* The first packet determines which set is loaded. */
	if (!all->has_id) {
		all->set->id = header->set;
		set_oldest(volume);
	}
	all->has_id = true;
	if (memcmp(&all->set->id, &header->set, sizeof(header->set)) != 0) {
		all->has_foreign_packets = true;
		volume->has_foreign_packets = true;
		return 0;
	}
	/* Keep all->oldest at the volume with the earliest mtime. */
	if (repair_is_later(all->oldest.st_mtim, volume->st.st_mtim))
		set_oldest(volume);
	/* All recovery packets must have the size of the first one; ignore any others. */
	if (header->type == PAR2_RECOVERY &&
	    (all->packet_size == 0 || all->packet_size == header->size)) {
		all->packet_size = header->size;
		add_recovery(volume, offset);
	}
	if (header->type == PAR2_CREATOR) /* it tells whether ckcheck has written the set */
		all->is_own = is_own_creator(volume, offset);
	/* Only the types before PAR2_RECOVERY (main, file and checksums) describe the set. */
	if (header->type >= PAR2_RECOVERY)
		return 0;
	if (body_size > LIMIT_PAR2_PACKET_BYTES)
		return 0;
	body = mem_alloc((size_t)body_size);
	if (packets_read_at(volume->packets, body, (size_t)body_size, offset + PAR2_HEADER_BYTES) ==
	    (int64_t)body_size)
		r = par2_add(all->set, header->type, span_of(body, (size_t)body_size), volume->err);
	mem_free(body);
	return r;
}

/* Warn about a damaged volume, which provides less protection than the user expects. */
static void log_damage(const struct volumes *v, const struct packet_reader *p)
{
	struct err why = { .text = "damaged" };

	if (p->error < 0)
		(void)err_set_errno(&why, p->error);
	if (p->intact_bytes < p->size || p->size == 0)
		log_warning("%s: %s: only %llu of %llu bytes are usable%s", p->path, why.text,
			    (unsigned long long)p->intact_bytes, (unsigned long long)p->size,
			    v->is_in_archive ? "" : "; recreate the set once its files are OK");
}

/* Add the packets of one volume. A volume that cannot be opened is skipped with a warning. */
static int read_volume(struct volumes *all, size_t number, struct err *err)
{
	struct volume volume = { .all = all, .number = number, .err = err };
	struct packet_reader packets = { .path = all->paths[number],
					 .progress = all->progress,
					 .fn = add_packet,
					 .context = &volume };
	struct stat st;
	int r = 0;

	volume.packets = &packets;
	packets.fd = subtree_open_regular(all->volume_tree, packets.path, &st);
	if (packets.fd < 0) {
		struct err why;

		(void)subtree_explain(&why, packets.fd);
		log_warning_cause(&why, "%s: skipped", packets.path);
	} else {
		packets.size = (uint64_t)st.st_size;
		volume.st = st;
		r = packets_read(&packets);
		/*
		 * A lone, readable file without any valid packet gets no warning, because the
		 * caller reports it as an error.
		 */
		if (r == 0 && (all->has_id || all->count > 1 || packets.error < 0))
			log_damage(all, &packets);
	}
	if (volume.has_foreign_packets)
		log_warning("%s: ignoring packets that belong to another set", packets.path);
	fd_release(packets.fd);
	return r;
}

static int compare_exponents(const void *a, const void *b)
{
	const struct recovery_block *x = a, *y = b;

	return x->exponent < y->exponent ? -1 : x->exponent > y->exponent;
}

/*
 * Sort the recovery blocks and remove duplicates. Discard all if their size does not match the set.
 */
static void sort_recovery(struct volumes *v)
{
	size_t kept = 0;

	if (v->packet_size != PAR2_RECOVERY_HEAD_BYTES + v->set->slice_size)
		v->recovery_count = 0;
	if (v->recovery_count > 0)
		qsort(v->recovery, v->recovery_count, sizeof(*v->recovery), compare_exponents);
	for (size_t i = 0; i < v->recovery_count; i++)
		if (v->recovery[i].exponent < UINT16_MAX &&
		    (kept == 0 || v->recovery[kept - 1].exponent != v->recovery[i].exponent))
			v->recovery[kept++] = v->recovery[i];
	v->recovery_count = kept;
}

static bool exists(const struct volumes *v, const char *name)
{
	char *path = volumes_path(v, name);
	bool exists = subtree_has(v->tree, path);

	mem_free(path);
	return exists;
}

/* Replace the backslashes in a name with slashes, unless the name must be taken literally. */
static void convert_name(const struct volumes *v, char *name)
{
	size_t size = strlen(name);
	char *converted = mem_copy(name, size);

	for (size_t i = 0; i < size; i++)
		if (converted[i] == '\\')
			converted[i] = '/';
	if (path_is_inside(span_of(converted, size)) && !exists(v, name))
		memcpy(name, converted, size);
	mem_free(converted);
}

/* Some Windows programs separate directories with backslashes, and then never with slashes. */
static void convert_windows_names(struct volumes *v)
{
	for (size_t f = 0; f < v->set->file_count; f++)
		if (strchr(v->set->files[f].name, '/') != NULL)
			return;
	for (size_t f = 0; f < v->set->file_count; f++)
		if (strchr(v->set->files[f].name, '\\') != NULL)
			convert_name(v, v->set->files[f].name);
}

/* Read the set ID from the start of a volume. Return false if that is damaged. */
static bool read_set_id(const struct volumes *v, const char *path, struct par2_header *header)
{
	char bytes[PAR2_HEADER_BYTES];

	return subtree_read_head(v->volume_tree, path, bytes, sizeof(bytes)).len == sizeof(bytes) &&
	       par2_header_read(bytes, header);
}

/* Return whether the name of `other` only happens to look like that of a volume of `path`. */
static bool is_other_set(const struct volumes *v, const char *path, const char *other)
{
	char *stem = volumes_stem(path_name(path)), *other_stem = volumes_stem(path_name(other));
	const bool has_same_stem = strcmp(stem, other_stem) == 0;
	struct par2_header ours, theirs;

	mem_free(stem);
	mem_free(other_stem);
	if (has_same_stem)
		return false;
	return read_set_id(v, path, &ours) && read_set_id(v, other, &theirs) &&
	       memcmp(&ours.set, &theirs.set, sizeof(ours.set)) != 0;
}

/* Return the volumes that may belong to the same set as `path`, as volumes_list does. */
static char **list_candidates(const struct volumes *v, const char *path, size_t *count)
{
	const char *suffix = find_ambiguous_suffix(path);
	char *stem = volumes_stem(path);
	int error; /* unlisted volumes count as missing */
	char **paths = volumes_list(v->volume_tree, stem, count, &error);
	bool has_own_volumes = false;

	for (size_t i = 0; i < *count; i++)
		has_own_volumes |= strcmp(path_name(paths[i]), path_name(path)) != 0;
	/* The suffix numbers this volume, unless other volumes have it as part of their stem. */
	if (suffix != NULL && !has_own_volumes) {
		for (size_t i = 0; i < *count; i++)
			mem_free(paths[i]);
		mem_free(paths);
		stem[suffix - path] = '\0';
		paths = volumes_list(v->volume_tree, stem, count, &error);
	}
	mem_free(stem);
	return paths;
}

/*
 * Fill v->paths with the volume at `path` and the other volumes next to it, and load the set from
 * their packets. The file names in the set are relative to `directory`, if that is not NULL.
 */
static int load_set(struct volumes *v, const char *path, const char *directory, struct err *err)
{
	struct progress *progress = v->progress;
	char **others;
	size_t other_count;
	struct stat named_st = { .st_ino = 0 }, other_st;
	int r = subtree_stat(v->volume_tree, path, &named_st);

	v->set = par2_new();
	v->directory = repair_base_directory(directory, path);
	others = list_candidates(v, path, &other_count);
	v->paths = mem_zalloc(other_count + 1, sizeof(*v->paths));
	/* The named volume comes first. It may be missing if there are others. */
	if (r == 0 && other_count > 0 && !is_par2_file(v->volume_tree, path)) {
		named_st = (struct stat){ .st_ino = 0 }; /* "data" only stands for "data.par2" */
	} else if (r == 0) {
		v->paths[v->count++] = mem_copy(path, strlen(path));
	} else if (r == -ENOENT && other_count > 0) {
		log_warning("%s: no such file; using the other volumes of the set", path);
		r = 0;
	} else {
		(void)subtree_explain(err, r);
	}
	progress_expect(progress, (uint64_t)named_st.st_size);
	for (size_t i = 0; i < other_count; i++) {
		bool exists = r == 0 && subtree_stat(v->volume_tree, others[i], &other_st) == 0;

		/* The listing includes the named volume, which is in v->paths already. */
		if (exists &&
		    (other_st.st_ino == named_st.st_ino || is_other_set(v, path, others[i]))) {
			mem_free(others[i]);
			continue;
		}
		v->paths[v->count++] = others[i];
		progress_expect(progress, exists ? (uint64_t)other_st.st_size : 0);
	}
	mem_free(others);
	/* Read the packets. The first valid one sets v->has_id. */
	for (size_t i = 0; i < v->count && r == 0; i++)
		r = read_volume(v, i, err);
	if (r == 0 && !v->has_id)
		r = err_set(err, -EBADMSG, "no valid PAR2 packets found");
	if (r == 0)
		r = par2_finish(v->set, err);
	if (r == 0)
		sort_recovery(v);
	/* Only a set that another program wrote can come from Windows. */
	if (r == 0 && !v->is_own && !v->is_in_archive)
		convert_windows_names(v);
	return r;
}

void volumes_release(struct volumes *v)
{
	for (size_t i = 0; i < v->count; i++)
		mem_free(v->paths[i]);
	mem_free(v->paths);
	mem_free(v->directory);
	mem_free(v->recovery);
	par2_free(v->set);
	*v = (struct volumes){ .set = NULL };
}

enum exit_code volumes_open(struct volumes *v, const char *path,
			    const struct volumes_config *config)
{
	struct err err;
	int r;

	*v = (struct volumes){ .tree = config->tree,
			       .volume_tree = config->volume_tree,
			       .progress = config->progress,
			       .is_in_archive = config->is_in_archive };
	r = load_set(v, path, config->directory, &err);
	if (r == 0)
		return EXIT_YES;
	log_error_cause(&err, "%s", path);
	volumes_release(v);
	return exit_from_errno(r);
}

void volumes_match_names(struct volumes *v)
{
	struct unicode_names names;

	unicode_names_init(&names, v->tree, v->directory);
	for (size_t f = 0; f < v->set->file_count; f++)
		unicode_names_add(&names, span_str(v->set->files[f].name));
	for (size_t f = 0; f < v->set->file_count; f++)
		unicode_names_replace(&names, &v->set->files[f].name);
	unicode_names_release(&names);
}

void volumes_log_no_recovery(const char *path)
{
	log_error("%s: no recovery blocks are left, so future damage cannot be repaired", path);
	log_hint("remove the set and write a new one with 'ckcheck protect'");
}
