/*
 * Writes the index file and the recovery volumes of a new PAR2 set.
 *
 * Each volume repeats the packets that describe the set, after 0, 1, 2, 4, 8, ... recovery blocks,
 * so that a truncated volume remains usable.
 */
#include "bin/ckcheck/par2/protect_write.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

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

enum {
	VOLUMES_MAX = 20 /* enough, because the block count doubles with each volume */
};

struct volume {
	struct file_replace file;
	size_t first, count;
	char *name;
};

struct write_context {
	const struct protect_write *config;
	struct buf packets; /* describe the set; only the size is valid until build_packets */
	struct par2_slice *slices; /* checksums of all slices, in set order */
	struct volume volumes[VOLUMES_MAX];
	size_t volume_count;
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

/* Return how many copies of the descriptive packets precede block `number` of a volume. */
static uint64_t copies_before(size_t number)
{
	uint64_t copies = 1;

	for (; number > 0; number /= 2)
		copies++;
	return copies;
}

/* Return the offset in a volume of its recovery packet with index `number`. */
static uint64_t packet_offset(const struct write_context *w, size_t number)
{
	uint64_t packet = PAR2_RECOVERY_HEAD_BYTES + w->config->set->slice_size;
	uint64_t copies = w->config->has_one_volume ? 1 : copies_before(number);

	return number * packet + copies * w->packets.size;
}

static char *volume_path(const char *stem, const struct volume *v, size_t total, size_t largest)
{
	struct buf name = BUF_INIT(LIMIT_RECORD_BYTES);

	buf_addf(&name, "%s.vol%0*zu+%0*zu.par2", stem, (int)digits(total), v->first,
		 (int)digits(largest), v->count);
	return buf_detach(&name, NULL);
}

char *protect_write_volume_path(const char *stem, size_t recovery_count)
{
	const struct volume only = { .count = recovery_count };

	return volume_path(stem, &only, recovery_count, recovery_count);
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

/*
 * Divide the recovery blocks among volumes of 1, 2, 4, ... blocks, or put them all into one, and
 * open a file for each volume.
 */
static int open_volumes(struct write_context *w, struct err *err)
{
	size_t total = w->config->recovery_count, largest_count = 0;
	size_t capacity = w->config->has_one_volume ? total : 1;
	int r = 0;

	for (size_t first = 0; first < total; first += capacity, capacity *= 2) {
		struct volume *v = &w->volumes[w->volume_count++];

		v->first = first;
		v->count = total - first < capacity ? total - first : capacity;
		largest_count = v->count > largest_count ? v->count : largest_count;
		v->file = (struct file_replace)FILE_REPLACE_INIT;
	}
	for (size_t i = 0; i < w->volume_count && r == 0; i++) {
		struct volume *v = &w->volumes[i];

		/* The two counts determine the widths of the numbers in the name. */
		v->name = volume_path(w->config->stem, v, total, largest_count);
		r = open_output(w->config, &v->file, v->name, err);
		if (r < 0)
			r = err_wrap(err, r, "%s", v->name);
		else
			set_permissions(w->config, &v->file, v->name);
	}
	return r;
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
 * Write one computed piece of every recovery block into its volume, and add it to the MD5 of that
 * block's packet. sums[i] holds `size` bytes of block i, starting at its offset `at`.
 */
static int write_sums(void *context, uint64_t at, char *const *sums, size_t size,
		      struct thread_pool *pool)
{
	struct write_context *w = context;
	int r = 0;

	(void)pool;
	for (size_t i = 0; i < w->volume_count; i++) {
		const struct volume *v = &w->volumes[i];

		for (size_t n = 0; n < v->count && r == 0; n++) {
			struct span bytes = span_of(sums[v->first + n], size);

			digest_add(w->hashes[v->first + n], bytes);
			r = fd_write_at(v->file.fd, bytes,
					packet_offset(w, n) + PAR2_RECOVERY_HEAD_BYTES + at);
		}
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
 * Write the rest of a volume: the header of each recovery packet, and the copies of w->packets, the
 * packets that describe the set. packet_offset(w, n) is where recovery packet n starts.
 */
static int end_volume(struct write_context *w, const struct volume *v)
{
	size_t last_copy_position = w->config->has_one_volume ? 0 : v->count;
	char head[PAR2_RECOVERY_HEAD_BYTES];
	uint8_t hash[LIMIT_DIGEST_BYTES];
	struct md5 md5;
	int r = 0;

	/* Each header contains the MD5 of its packet, which is complete only now. */
	for (size_t n = 0; n < v->count && r == 0; n++) {
		par2_recovery_head(w->config->set, (uint32_t)(v->first + n), head);
		r = digest_end(w->hashes[v->first + n], hash);
		memcpy(&md5, hash, sizeof(md5));
		par2_put_hash(head, &md5);
		if (r == 0)
			r = fd_write_at(v->file.fd, span_of(head, sizeof(head)),
					packet_offset(w, n));
	}
	/*
	 * Write a copy directly before the recovery packets 0, 1, 2, 4, 8 and so on, where the
	 * number v->count stands for the end. A set with a single volume has only the first copy.
	 */
	for (size_t n = 0; n <= last_copy_position && r == 0; n = n == 0 ? 1 : 2 * n)
		r = fd_write_at(v->file.fd, buf_span(&w->packets),
				packet_offset(w, n) - w->packets.size);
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

/* Read all input files, and write the recovery blocks and checksums to the open volumes. */
static int make_volumes(struct write_context *w, struct err *err)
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
	for (size_t i = 0; i < w->volume_count && r == 0; i++)
		r = end_volume(w, &w->volumes[i]);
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

	for (size_t i = 0; i < w->volume_count; i++)
		protect_write_row(protect->json, w->volumes[i].name, w->volumes[i].count,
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
 * Give the volumes and then the index file their final names. If that fails for one, remove them
 * all, because a partial set would block the next attempt, or look damaged.
 */
static int name_files(struct write_context *w, struct file_replace *index, struct err *err)
{
	struct file_replace *files[VOLUMES_MAX + 1];
	size_t count = 0;
	int r = 0;

	for (; count <= w->volume_count && r == 0; count++) {
		files[count] = count < w->volume_count ? &w->volumes[count].file : index;
		r = file_replace_commit(files[count], err);
	}
	/* `count` includes the file whose commit has failed, which may have its name already. */
	while (r < 0 && count-- > 0)
		if (is_named(files[count]))
			(void)unlinkat(files[count]->dir_fd, files[count]->name, 0);
	return r;
}

/*
 * Commit the volumes and then the index file. Sync all volumes first, because that is the slow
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
	for (size_t i = 0; i < w->volume_count && r == 0; i++) {
		r = fd_sync(w->volumes[i].file.fd);
		r = r < 0 ? err_set_errno(err, r) : 0;
	}
	if (r == 0 && w->config->is_undone_by_signal) {
		for (size_t i = 0; i < w->volume_count; i++)
			cleanup_set(w->volumes[i].name);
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
				   .reader = SLICE_READER_INIT(config->tree, config->progress) };
	int r;

	/* The checksums are still unknown. This determines the packets' size, for the layout. */
	write_packets(&w);
	r = buf_error(&w.packets);
	if (r < 0) {
		buf_release(&w.packets);
		return err_set(err, r, "the list of file names and checksums is too large");
	}
	w.slices = mem_zalloc(config->set->slice_count, sizeof(*w.slices));
	r = begin_hashes(&w, err);
	if (r == 0)
		r = open_volumes(&w, err);
	if (r == 0)
		r = make_volumes(&w, err);
	if (r == 0)
		r = commit(&w, err);
	for (size_t i = 0; i < w.volume_count; i++) {
		file_replace_release(&w.volumes[i].file);
		mem_free(w.volumes[i].name);
	}
	for (size_t i = 0; i < config->recovery_count; i++)
		digest_free(w.hashes[i]);
	mem_free(w.hashes);
	mem_free(w.slices);
	slice_reader_release(&w.reader);
	buf_release(&w.packets);
	return r;
}
