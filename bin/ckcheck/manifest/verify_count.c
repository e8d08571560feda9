/*
 * Adds up the sizes of the files that manifests list, for the progress meter of a verification.
 *
 * The count rereads the manifests on a separate thread, while the verifying thread may change the
 * working directory. All paths are therefore resolved relative to directory descriptors.
 */
#include "bin/ckcheck/manifest/verify_count.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/path.h"
#include "os/fd.h"
#include "bin/ckcheck/manifest/entry_name.h"
#include "bin/ckcheck/manifest/manifest_file.h"

#include "base/banned.h"

struct size_counter {
	const struct verify_config *config;
	const atomic_bool *is_canceled;
	struct manifest_reader reader;
	struct buf names;
	struct entry_selection only;
	int directory; /* descriptor of the base directory */
	uint64_t bytes;
};

struct manifest_reader verify_manifest_reader(const struct verify_config *config,
					      const char *manifest)
{
	return (struct manifest_reader){
		.is_zero = config->is_zero != 0,
		.algs_only = config->alg < 0 ? 0 : (uint32_t)1 << config->alg,
		.subject = entry_name_from_manifest(manifest),
		.algs_hint = manifest_algs_of_name(span_str(path_name(manifest))),
	};
}

/*
 * Add the size of the file that a record lists, if it is selected and regular. Return false to stop
 * reading if the count has been canceled.
 */
static bool add_entry(void *context, struct span record, uint64_t number)
{
	struct size_counter *c = context;
	struct manifest_entry entry;
	const char *why;
	struct stat st;
	char *name;

	(void)number;
	if (manifest_read(&c->reader, record, &c->names, &entry, &why) == MANIFEST_ENTRY) {
		if (c->config->is_basename)
			entry.name = entry_name_basename(entry.name);
		name = mem_copy(entry.name.data, entry.name.len);
		if (entry_name_select(&c->only, entry.name) &&
		    fstatat(c->directory, name, &st, 0) == 0 && S_ISREG(st.st_mode))
			c->bytes += (uint64_t)st.st_size;
		mem_free(name);
	}
	return !*c->is_canceled;
}

/* Add the sizes of a manifest's files. Return false if it cannot be reread, as with a pipe. */
static bool add_manifest(struct size_counter *c, int directory, const char *path)
{
	const struct manifest_file_handler reading = { .context = c,
						       .record = add_entry,
						       .joins_lines = true,
						       .is_zero = &c->reader.is_zero };
	int fd = fd_open_at(directory, path, O_RDONLY | O_NONBLOCK, 0);
	struct stat st;
	bool is_read;

	c->reader = verify_manifest_reader(c->config, path);
	is_read = fd >= 0 && fstat(fd, &st) == 0 && S_ISREG(st.st_mode) &&
		  manifest_file_read(fd, &reading, NULL) == 0;
	fd_release(fd);
	return is_read;
}

uint64_t verify_count_bytes(const void *context, int directory, const atomic_bool *is_canceled)
{
	const struct verify_sizes *sizes = context;
	const char *dir = sizes->config->directory;
	struct size_counter c = { .config = sizes->config,
				  .is_canceled = is_canceled,
				  .only.paths = &sizes->config->only,
				  .names = BUF_INIT(LIMIT_RECORD_BYTES) };
	/* The total is unknown for downloads (--base), and for a manifest on standard input. */
	bool is_known = sizes->config->base == NULL && sizes->manifests.count > 0;

	c.directory = fd_open_at(directory, dir == NULL ? "." : dir, O_PATH | O_DIRECTORY, 0);
	for (size_t i = 0; i < sizes->manifests.count && is_known && !*is_canceled; i++)
		is_known = add_manifest(&c, directory, sizes->manifests.items[i]);
	fd_release(c.directory);
	buf_release(&c.names);
	return is_known && !*is_canceled ? c.bytes : 0;
}

uint32_t verify_guess_algs(const struct verify_config *config, const struct manifest_reader *reader,
			   const struct manifest_entry *entry)
{
	if (config->alg >= 0 || (entry->algs & reader->algs_hint) != 0 ||
	    entry->encoding == MANIFEST_INTEGRITY || entry->part_count > 0)
		return 0;
	return manifest_guess_algs(entry->style, entry->digest_size);
}
