/*
 * Writes the index file and the recovery volume of a new PAR2 set.
 *
 * The packets that describe the set grow with the number of files, and can outweigh the recovery
 * blocks. The volume therefore has them only at its start, and optionally at its end.
 */
#include "bin/ckcheck/par2/protect_write.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/limit.h"
#include "base/mem.h"
#include "base/version.h"
#include "cli/row.h"
#include "codec/crc/crc.h"
#include "codec/digest/digest.h"
#include "os/fd.h"
#include "os/fs/cleanup.h"
#include "os/fs/file.h"
#include "bin/ckcheck/par2/blocks.h"
#include "bin/ckcheck/par2/volumes.h"
#include "bin/ckcheck/repair/directory_access.h"
#include "bin/ckcheck/repair/encode.h"
#include "bin/ckcheck/repair/restore_access.h"
#include "bin/ckcheck/repair/slices.h"

#include "base/banned.h"

#define CREATOR VOLUMES_CREATOR HOLDFAST_VERSION

struct write_context {
	const struct protect_write *config;
	struct buf packets; /* describe the set; only the size is valid until build_packets */
	struct par2_slice *slices; /* checksums of all slices, in set order */
	struct file_replace volume;
	char *volume_path;
	struct digest **hashes; /* one per recovery packet */
	struct slice_reader reader;
	const char *unreadable; /* the path of a file that could not be read, or NULL */
};

static unsigned digits(size_t number)
{
	unsigned count = 1;

	for (; number > 9; number /= 10)
		count++;
	return count;
}

/* Return the offset in the volume of the recovery packet with index `number`. */
static uint64_t packet_offset(const struct write_context *w, size_t number)
{
	return w->packets.size + number * (PAR2_RECOVERY_HEAD_BYTES + w->config->set->slice_size);
}

char *protect_write_volume_path(const char *stem, size_t recovery_count)
{
	struct buf name = BUF_INIT(LIMIT_RECORD_BYTES);

	buf_addf(&name, "%s.vol%0*d+%zu.par2", stem, (int)digits(recovery_count), 0,
		 recovery_count);
	return buf_detach(&name, NULL);
}

static void set_permissions(const struct protect_write *protect, const struct file_replace *file,
			    const char *path)
{
	struct directory_access access;

	if (protect->is_private)
		restore_access_hand_over(file->fd, file->dir_fd, protect->stats,
					 protect->set->file_count);
	restore_access_restrict(file->fd, path, protect->stats, protect->set->file_count);
	if (protect->is_private)
		return;
	directory_access_begin(&access, file->fd, path);
	for (size_t f = 0; f < protect->set->file_count; f++)
		directory_access_add(&access, protect->paths[f]);
	directory_access_end(&access, file->fd);
}

static int open_output(const struct protect_write *protect, struct file_replace *file,
		       const char *path, struct err *err)
{
	return protect->is_private ? file_replace_open_private(file, path, err)
				   : file_replace_open_secret(file, path, err);
}

static int open_volume(struct write_context *w, struct err *err)
{
	const int r = open_output(w->config, &w->volume, w->volume_path, err);

	if (r < 0)
		return err_wrap(err, r, "%s", w->volume_path);
	set_permissions(w->config, &w->volume, w->volume_path);
	return 0;
}

/* The `load` callback of struct encode_job: read part of a slice. Return 1 or a negative errno. */
static int load_slice(void *context, size_t slice, uint64_t at, char *to, size_t size)
{
	struct write_context *w = context;
	const struct par2_file *file = blocks_file_of(w->config->set, slice);
	uint64_t offset = (slice - file->slice_first) * w->config->set->slice_size + at;
	const char *path = w->config->paths[file - w->config->set->files];
	int r = slice_read(&w->reader, path, offset, file->size, to, size);

	w->unreadable = r < 0 ? path : NULL;
	return r < 0 ? r : 1;
}

/* The `loaded` callback of struct encode_job: add a column of `count` slices to their checksums. */
static void hash_slices(void *context, size_t first, const char *const *rows, size_t count,
			uint64_t at, size_t size)
{
	struct write_context *w = context;

	for (size_t i = 0; i < count; i += SLICES_BATCH)
		slices_hash(w->slices + first + i, rows + i,
			    count - i < SLICES_BATCH ? count - i : SLICES_BATCH, at, size,
			    w->config->set->slice_size);
	for (size_t i = 0; i < count; i++) {
		struct par2_slice *slice = &w->slices[first + i];

		slice->crc = crc32_gzip(at == 0 ? 0 : slice->crc, span_of(rows[i], size));
	}
}

/*
 * Write one computed piece of every recovery block into the volume, and add it to the MD5 of that
 * block's packet. sums[i] holds `size` bytes of block i, starting at its offset `at`.
 */
static int write_sums(void *context, uint64_t at, char *const *sums, size_t size,
		      struct thread_pool *pool)
{
	struct write_context *w = context;
	int r = 0;

	(void)pool;
	for (size_t n = 0; n < w->config->recovery_count && r == 0; n++) {
		const struct span bytes = span_of(sums[n], size);

		digest_add(w->hashes[n], bytes);
		r = fd_write_at(w->volume.fd, bytes,
				packet_offset(w, n) + PAR2_RECOVERY_HEAD_BYTES + at);
	}
	return r;
}

/* Start the MD5 of each recovery packet with its header. */
static int begin_hashes(struct write_context *w, struct err *err)
{
	char head[PAR2_RECOVERY_HEAD_BYTES];
	int r = 0;

	w->hashes = mem_zalloc(w->config->recovery_count, sizeof(struct digest *));
	for (size_t i = 0; i < w->config->recovery_count && r == 0; i++) {
		r = digest_open(&w->hashes[i], DIGEST_MD5, err);
		par2_recovery_head(w->config->set, (uint32_t)i, head);
		if (r == 0)
			digest_add(w->hashes[i], span_of(head + PAR2_HASHED_FROM,
							 sizeof(head) - PAR2_HASHED_FROM));
	}
	return r;
}

/*
 * Write the rest of the volume: the header of each recovery packet, and the copies of w->packets,
 * the packets that describe the set. packet_offset(w, n) is where recovery packet n starts.
 */
static int end_volume(struct write_context *w)
{
	const size_t count = w->config->recovery_count;
	char head[PAR2_RECOVERY_HEAD_BYTES];
	uint8_t hash[LIMIT_DIGEST_BYTES];
	struct md5 md5;
	int r = 0;

	/* Each header contains the MD5 of its packet, which is complete only now. */
	for (size_t n = 0; n < count && r == 0; n++) {
		par2_recovery_head(w->config->set, (uint32_t)n, head);
		r = digest_end(w->hashes[n], hash);
		memcpy(&md5, hash, sizeof(md5));
		par2_put_hash(head, &md5);
		if (r == 0)
			r = fd_write_at(w->volume.fd, span_of(head, sizeof(head)),
					packet_offset(w, n));
	}
	if (r == 0)
		r = fd_write_at(w->volume.fd, buf_span(&w->packets), 0);
	if (r == 0 && w->config->has_last_copy)
		r = fd_write_at(w->volume.fd, buf_span(&w->packets), packet_offset(w, count));
	return r;
}

static void write_packets(struct write_context *w)
{
	buf_reset(&w->packets);
	if (w->config->first_packet.len > 0)
		buf_add(&w->packets, w->config->first_packet);
	par2_write(w->config->set, CREATOR, &w->packets);
}

/* Rebuild the descriptive packets with the final checksums, which does not change their size. */
static int build_packets(struct write_context *w, struct err *err)
{
	const struct par2_set *set = w->config->set;
	int r;

	for (size_t f = 0; f < set->file_count; f++)
		memcpy(set->files[f].slices, w->slices + set->files[f].slice_first,
		       set->files[f].slice_count * sizeof(*w->slices));
	r = w->config->confirm(w->config->context, err);
	write_packets(w);
	return r;
}

/* Read all input files, and write the recovery blocks and checksums to the open volume. */
static int make_volume(struct write_context *w, struct err *err)
{
	const struct par2_set *set = w->config->set;
	uint16_t *exponents = mem_zalloc(w->config->recovery_count, sizeof(*exponents));
	struct encode_job job = { .jobs = w->config->jobs,
				  .slice_count = set->slice_count,
				  .slice_size = set->slice_size,
				  .exponents = exponents,
				  .sum_count = w->config->recovery_count,
				  .context = w,
				  .load = load_slice,
				  .loaded = hash_slices,
				  .done = write_sums };
	int r;

	for (size_t i = 0; i < w->config->recovery_count; i++)
		exponents[i] = (uint16_t)i;
	r = encode_run(&job);
	mem_free(exponents);
	if (r < 0) { /* if an input could not be read, name it in the message */
		r = err_set_errno(err, r);
		return w->unreadable != NULL ? err_wrap(err, r, "%s", w->unreadable) : r;
	}
	r = build_packets(w, err);
	if (r < 0)
		return r;
	r = end_volume(w);
	return r < 0 ? err_set_errno(err, r) : 0;
}

void protect_write_row(struct out *out, const char *path, uint64_t blocks, uint64_t block_size)
{
	struct stat st;
	struct row row;

	row_open(&row, out, ROW_JSON);
	row_text(&row, "path", span_str(path));
	if (subtree_stat(&subtree_own, path, &st) == 0)
		row_number(&row, "size", (uint64_t)st.st_size);
	else
		row_nothing(&row, "size");
	row_number(&row, "blocks", blocks);
	row_number(&row, "block_size", block_size);
	row_close(&row);
}

static void write_rows(const struct write_context *w, const char *index)
{
	const struct protect_write *protect = w->config;

	protect_write_row(protect->json, w->volume_path, protect->recovery_count,
			  protect->set->slice_size);
	protect_write_row(protect->json, index, 0, protect->set->slice_size);
}

/* Return whether a commit, even one that failed, has given the file its name. */
static bool is_named(const struct file_replace *f)
{
	struct stat own, named;

	if (f->fd < 0)
		return true; /* it is closed only after the rename */
	return fd_stat(f->fd, &own) == 0 &&
	       fstatat(f->dir_fd, f->name, &named, AT_SYMLINK_NOFOLLOW) == 0 &&
	       own.st_dev == named.st_dev && own.st_ino == named.st_ino;
}

/*
 * Give the volume and then the index file their final names. If that fails for one, remove
 * both, because a partial set would block the next attempt, or look damaged.
 */
static int name_files(struct write_context *w, struct file_replace *index, struct err *err)
{
	struct file_replace *files[] = { &w->volume, index };
	size_t count = 0;
	int r = 0;

	for (; count < ARRAY_COUNT(files) && r == 0; count++)
		r = file_replace_commit(files[count], err);
	/* `count` includes the file whose commit has failed, which may have its name already. */
	while (r < 0 && count-- > 0)
		if (is_named(files[count]))
			(void)unlinkat(files[count]->dir_fd, files[count]->name, 0);
	return r;
}

/*
 * Commit the volume and then the index file. Sync the volume first, because that is the slow
 * step, and an interruption during it then leaves no files.
 */
static int commit(struct write_context *w, struct err *err)
{
	struct buf index_path = BUF_INIT(LIMIT_RECORD_BYTES);
	struct file_replace index = FILE_REPLACE_INIT;
	int r = 0;

	buf_addf(&index_path, "%s.par2", w->config->stem);
	r = open_output(w->config, &index, index_path.data, err);
	if (r == 0) {
		set_permissions(w->config, &index, index_path.data);
		r = fd_write(index.fd, buf_span(&w->packets));
		r = r < 0 ? err_set_errno(err, r) : 0;
	}
	if (r == 0) {
		r = fd_sync(w->volume.fd);
		r = r < 0 ? err_set_errno(err, r) : 0;
	}
	if (r == 0 && w->config->is_undone_by_signal) {
		cleanup_set(w->volume_path);
		cleanup_set(index_path.data);
	}
	if (r == 0)
		r = name_files(w, &index, err);
	if (r == 0 && w->config->json != NULL)
		write_rows(w, index_path.data);
	file_replace_release(&index);
	buf_release(&index_path);
	return r;
}

int protect_write(const struct protect_write *config, struct err *err)
{
	struct write_context w = { .config = config,
				   .packets = BUF_INIT(LIMIT_PAR2_INDEX_BYTES),
				   .volume = FILE_REPLACE_INIT,
				   .reader = SLICE_READER_INIT(config->tree, config->progress) };
	int r;

	/* The checksums are still unknown. This determines the packets' size, for the layout. */
	write_packets(&w);
	r = buf_error(&w.packets);
	if (r < 0) {
		buf_release(&w.packets);
		return err_set(err, r, "the list of file names and checksums is too large");
	}
	w.volume_path = protect_write_volume_path(config->stem, config->recovery_count);
	w.slices = mem_zalloc(config->set->slice_count, sizeof(*w.slices));
	r = begin_hashes(&w, err);
	if (r == 0)
		r = open_volume(&w, err);
	if (r == 0)
		r = make_volume(&w, err);
	if (r == 0)
		r = commit(&w, err);
	file_replace_release(&w.volume);
	mem_free(w.volume_path);
	for (size_t i = 0; i < config->recovery_count; i++)
		digest_free(w.hashes[i]);
	mem_free(w.hashes);
	mem_free(w.slices);
	slice_reader_release(&w.reader);
	buf_release(&w.packets);
	return r;
}
