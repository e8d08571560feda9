/*
 * The manifests are read once more beside the check, which changes its current folder meanwhile:
 * all paths start at descriptors here.
 */
#include "integrity/manifest/verify_count.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/path.h"
#include "integrity/manifest/entry_name.h"
#include "integrity/manifest/manifest_file.h"
#include "os/fd.h"

#include "base/banned.h"

struct counting {
	const struct check_config *config;
	const atomic_bool *is_ending;
	struct manifest_reader reader;
	struct buf names;
	int folder; /* where names start */
	uint64_t bytes;
};

struct manifest_reader check_reader(const struct check_config *config, const char *manifest)
{
	return (struct manifest_reader){
		.is_zero = config->is_zero != 0,
		.algs_only = config->alg < 0 ? 0 : (uint32_t)1 << config->alg,
		.subject = entry_name_of_subject(manifest),
		.algs_hint = manifest_algs_of_name(span_str(path_name(manifest))),
	};
}

static bool add_entry(void *context, struct span record, uint64_t number)
{
	struct counting *c = context;
	struct manifest_entry entry;
	const char *why;
	struct stat st;
	char *name;

	(void)number;
	if (manifest_read(&c->reader, record, &c->names, &entry, &why) == MANIFEST_ENTRY) {
		if (c->config->is_basename)
			entry.name = entry_name_last_part(entry.name);
		name = mem_copy(entry.name.data, entry.name.len);
		if (fstatat(c->folder, name, &st, 0) == 0 && S_ISREG(st.st_mode))
			c->bytes += (uint64_t)st.st_size;
		mem_free(name);
	}
	return !*c->is_ending;
}

/* fd_open of a path that starts at a folder. */
static int open_below(int folder, const char *path, int flags)
{
	struct buf place = BUF_INIT(LIMIT_RECORD_BYTES);
	int fd;

	if (path[0] != '/')
		buf_addf(&place, "/proc/self/fd/%d/", folder);
	buf_add_str(&place, path);
	fd = buf_error(&place) < 0 ? -ENAMETOOLONG : fd_open(place.data, flags, 0);
	buf_release(&place);
	return fd;
}

/* False where it cannot be read twice. */
static bool add_manifest(struct counting *c, int folder, const char *path)
{
	const struct manifest_reading reading = { .context = c,
						  .record = add_entry,
						  .is_zero = &c->reader.is_zero };
	int fd = open_below(folder, path, O_RDONLY | O_NONBLOCK);
	struct stat st;
	bool is_read;

	c->reader = check_reader(c->config, path);
	is_read = fd >= 0 && fstat(fd, &st) == 0 && S_ISREG(st.st_mode) &&
		  manifest_file_read(fd, &reading, NULL) == 0;
	(void)fd_close(fd); /* it was only read */
	return is_read;
}

uint64_t check_count(const void *context, int folder, const atomic_bool *is_ending)
{
	const struct check_sizes *sizes = context;
	const struct check_listener *listener = sizes->listener;
	const char *dir = sizes->config->directory;
	struct counting c = { .config = sizes->config,
			      .is_ending = is_ending,
			      .names = BUF_INIT(LIMIT_RECORD_BYTES) };
	bool is_known = sizes->config->base == NULL && sizes->manifests.count > 0;

	c.folder = open_below(folder, dir == NULL ? "." : dir, O_PATH | O_DIRECTORY);
	for (size_t i = 0; i < sizes->manifests.count && is_known && !*is_ending; i++)
		is_known = add_manifest(&c, folder, sizes->manifests.items[i]);
	(void)fd_close(c.folder); /* it holds no data */
	buf_release(&c.names);
	if (!is_known || *is_ending)
		return 0;
	return listener == NULL || listener->share == NULL
		       ? c.bytes
		       : listener->share(listener->context, c.bytes);
}
