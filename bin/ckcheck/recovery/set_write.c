/*
 * Verifies a group of files against the manifest, and encodes them as one PAR2 recovery set.
 *
 * The files are read twice, normally once from the disk and once from the page cache. The first
 * pass computes the manifest's digest, the MD5 that PAR2 needs, and a CRC-32. The second pass
 * encodes the blocks. The combined CRCs of the encoded blocks must equal the CRC from the first
 * pass, so a file that changes or is misread between the passes never enters a set.
 *
 * An input is one of the files to protect, and the draft is the set that is being built from them.
 */
#include "bin/ckcheck/recovery/set_write.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/path.h"
#include "codec/crc/crc.h"
#include "codec/hex.h"
#include "collections/map.h"
#include "core/archive/change.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "os/random.h"
#include "bin/ckcheck/lines/line_verdict.h"
#include "bin/ckcheck/par2/protect_write.h"
#include "bin/ckcheck/recovery/grouping.h"
#include "bin/ckcheck/recovery/member_packet.h"
#include "bin/ckcheck/recovery/set_files.h"
#include "bin/ckcheck/recovery/set_geometry.h"
#include "bin/ckcheck/recovery/set_links.h"
#include "bin/ckcheck/repair/slices.h"
#include "bin/ckcheck/scan/hash_pool.h"

#include "base/banned.h"

enum {
	ATTEMPTS = 3
};

struct input {
	struct manifest_edit_line *line;
	const char *path; /* without "./" */
	struct stat st;
	struct md5 md5;
	uint64_t size;
	uint32_t crc;
	bool is_verified;
};

struct input_job {
	struct hash_job hash;
	struct input *input;
};

static_assert(offsetof(struct input_job, hash) == 0, "hash_pool requires it");

struct set_writer {
	struct recovery *r;
	const struct recovery_renew_options *options;
	struct recovery_renew_result *result;
	struct hash_pool *pool;
	struct out out; /* for the pool to flush; stays empty */
	struct input inputs[LIMIT_SET_MEMBERS];
	size_t count;
	struct manifest_edit_line *damaged[LIMIT_SET_MEMBERS];
	size_t damaged_count;
};

/* The set that is being written. */
struct draft {
	const struct set_writer *w;
	struct member_packet_head head;
	struct par2_set *set;
	struct map places; /* name -> index into w->inputs */
	char name[RECOVERY_NAME_LENGTH];
};

/* --- Verifying. */

/* Return the algorithms to which the line's digest may belong. */
static uint32_t algs_of(const struct manifest_edit *lines, const struct manifest_edit_line *line)
{
	uint32_t algs = line->algs | line->algs_fallback;

	return (algs & lines->verified_algs) != 0 ? algs & lines->verified_algs : algs;
}

/* Return whether one of the algorithms that the line may use has produced the line's digest. */
static bool matches(const struct set_writer *w, const struct input_job *job)
{
	struct span expected = job->input->line->digest;

	for (uint32_t algs = algs_of(w->r->lines, job->input->line); algs != 0; algs &= algs - 1)
		if (memcmp(job->hash.digests[__builtin_ctz(algs)], expected.data, expected.len) ==
		    0)
			return true;
	return false;
}

/* Set the condition of a file that could not be read or does not match the manifest. */
static void record_failure(struct manifest_edit *lines, const struct input_job *job)
{
	struct manifest_edit_line *line = job->input->line;
	struct stamp now = stamp_of(&job->input->st);
	enum change_kind kind = CHANGE_EDIT;

	now.access = job->hash.access;
	/*
	 * If the file was read but differs, its timestamps tell an edit from corruption. A file
	 * that changed while it was read (HASH_UNSTABLE) counts as edited.
	 */
	if (job->hash.verdict == HASH_DONE)
		kind = stamp_judge(&lines->tree, job->input->path, &now, &line->stamp);
	if (job->hash.verdict == HASH_MISSING) {
		line_verdict_set_missing(lines, line);
	} else if (job->hash.verdict != HASH_DONE && job->hash.verdict != HASH_UNSTABLE) {
		log_error_cause(&job->hash.err, "%s", line->name);
		line_verdict_set_unreadable(lines, line, &job->hash);
	} else if (kind != CHANGE_EDIT) {
		line_verdict_set_failed(lines, line, &now, kind); /* corrupt or doubtful */
	} else {
		line->condition = CONDITION_EDITED;
		lines->is_cache_changed = true; /* the state file must be saved */
	}
}

/*
 * Process the hashes of one input. If it matches the manifest, keep its MD5, CRC and size for the
 * encoding. Otherwise record its condition, and list it in w->damaged unless it was edited or is
 * missing.
 */
static void on_hashed(void *context, void *arg)
{
	struct set_writer *w = context;
	struct input_job *job = arg;
	struct input *input = job->input;
	struct wire crc_bytes =
		wire_reader(span_of(job->hash.digests[DIGEST_CRC32], sizeof(input->crc)));
	const int r = subtree_stat_regular(job->hash.tree, input->path, &input->st);

	if (r < 0 && job->hash.verdict == HASH_DONE)
		line_verdict_fail_job(&job->hash, r); /* it was read, but cannot be looked up now */
	if (job->hash.verdict == HASH_DONE && matches(w, job)) {
		memcpy(&input->md5, job->hash.digests[DIGEST_MD5], sizeof(input->md5));
		input->crc = wire_u32(&crc_bytes);
		input->size = job->hash.size;
		input->is_verified = true;
		return;
	}
	record_failure(w->r->lines, job);
	if (line_verdict_is_failure(input->line->condition))
		w->damaged[w->damaged_count++] = input->line;
}

/* Hash the inputs that are believed to be intact and have not been verified yet. */
static void hash_inputs(struct set_writer *w)
{
	w->damaged_count = 0;
	for (size_t i = 0; i < w->count; i++) {
		struct input *in = &w->inputs[i];
		struct input_job *job;

		if (in->is_verified || !recovery_is_intact(in->line))
			continue;
		job = hash_pool_job(w->pool, span_str(in->line->name));
		job->input = in;
		job->hash.source = HASH_CONFINED;
		job->hash.tree = &w->r->lines->tree;
		job->hash.algs =
			algs_of(w->r->lines, in->line) | 1u << DIGEST_MD5 | 1u << DIGEST_CRC32;
		hash_pool_submit(w->pool);
	}
	hash_pool_drain(w->pool);
}

/* Verify all inputs, and drop those that do not match even after a repair. */
static void verify_inputs(struct set_writer *w)
{
	size_t kept = 0;

	for (size_t i = 0; i < w->count; i++)
		w->inputs[i].is_verified = false;
	/*
	 * hash_inputs lists the damaged files in w->damaged. on_damage may repair them, so hash
	 * again while there are any, up to ATTEMPTS times in all.
	 */
	for (unsigned round = 0; round == 0 || (round < ATTEMPTS && w->damaged_count > 0);
	     round++) {
		hash_inputs(w);
		if (w->damaged_count > 0 && w->options->on_damage != NULL)
			w->options->on_damage(w->options->context, w->r, w->damaged,
					      w->damaged_count);
	}
	/* PAR2 cannot hold empty files. Edited and missing files do not count as damage. */
	for (size_t i = 0; i < w->count; i++) {
		const struct input *in = &w->inputs[i];

		if (in->is_verified && in->size > 0)
			w->inputs[kept++] = *in;
		else if (!in->is_verified && in->line->condition != CONDITION_EDITED &&
			 in->line->condition != CONDITION_MISSING)
			w->result->damaged_files++;
	}
	w->count = kept;
}

/* --- Encoding. */

static bool is_same_inode(const struct stat *a, const struct stat *b)
{
	return a->st_ino == b->st_ino && a->st_dev == b->st_dev;
}

/* Choose the block size and the number of recovery blocks for the verified inputs. */
static struct set_geometry choose_geometry(const struct set_writer *w, uint32_t redundancy)
{
	struct set_geometry_file *files = mem_zalloc(w->count, sizeof(*files));
	struct set_geometry geometry;

	for (size_t i = 0; i < w->count; i++) {
		const struct stat *st = &w->inputs[i].st;

		files[i] = (struct set_geometry_file){ .size = w->inputs[i].size, .links = 1 };
		/* Count the earlier inputs that are hard links to this file. */
		for (size_t n = 0; n < i; n++)
			files[i].links += is_same_inode(&w->inputs[n].st, st) ? 1 : 0;
	}
	geometry = set_geometry_choose(files, w->count, redundancy);
	mem_free(files);
	return geometry;
}

/* Add the input with this index to the PAR2 set, with the MD5 of its first 16 KiB (md5_first). */
static int add_file(struct draft *draft, size_t index, struct err *err)
{
	const struct input *input = &draft->w->inputs[index];
	struct span name = span_str(input->path + draft->head.base.len);
	struct slice_reader reader = SLICE_READER_INIT(&draft->w->r->lines->tree, NULL);
	struct par2_file *file = par2_add_file(draft->set);
	char prefix[PAR2_FIRST_BYTES];
	int r;

	file->name = mem_copy(name.data, name.len);
	file->size = input->size;
	file->md5 = file->md5_first = input->md5;
	(void)map_add(&draft->places, name, index); /* the names are distinct */
	if (input->size <= sizeof(prefix))
		return 0; /* the prefix is the whole file */
	r = slice_read(&reader, input->path, 0, input->size, prefix, sizeof(prefix));
	slice_reader_release(&reader);
	if (r < 0)
		return err_wrap(err, err_set_errno(err, r), "%s", input->path);
	file->md5_first = md5(span_of(prefix, sizeof(prefix)));
	return 0;
}

static const struct input *input_of(const struct draft *d, const struct par2_file *file)
{
	return &d->w->inputs[*map_find(&d->places, span_str(file->name))];
}

/* Return the CRC after `count` more zero bytes. The CRC register holds its complement. */
static uint32_t crc_with_zeros(uint32_t crc, uint64_t count)
{
	return ~crc32_join(~crc, 0, count);
}

/* Check that the blocks that were encoded are the contents that were verified. */
static int confirm(void *context, struct err *err)
{
	const struct draft *d = context;
	uint64_t block_size = d->set->slice_size;

	for (size_t f = 0; f < d->set->file_count; f++) {
		const struct par2_file *file = &d->set->files[f];
		const struct input *in = input_of(d, file);
		uint32_t crc = file->slices[0].crc;

		/* Combine the CRCs of the blocks into that of the whole file. */
		for (size_t i = 1; i < file->slice_count; i++)
			crc = crc32_join(crc, file->slices[i].crc, block_size);
		/* The last block is padded with zeros, so pad the verified CRC too. */
		if (crc != crc_with_zeros(in->crc, file->slice_count * block_size - file->size))
			return err_set(err, -EAGAIN, "%s changed while it was being read",
				       in->path);
	}
	return 0;
}

/* Append the packet that lists the names, digests and sizes of the set's files to `packet`. */
static int build_member_packet(const struct draft *d, struct buf *packet)
{
	struct member_packet_entry *entries = mem_zalloc(d->w->count, sizeof(*entries));
	struct buf body = BUF_INIT(LIMIT_MEMBER_PACKET_BYTES);
	int r;

	for (size_t i = 0; i < d->w->count; i++) {
		const struct input *in = &d->w->inputs[i];

		entries[i].name = span_str(in->path + d->head.base.len);
		entries[i].digest = in->line->digest;
		entries[i].size = in->size;
	}
	r = member_packet_write(&d->head, entries, &body);
	if (r == 0)
		par2_write_packet(d->set, PAR2_MEMBERS, &body, packet);
	buf_release(&body);
	mem_free(entries);
	return r < 0 ? r : buf_error(packet);
}

/*
 * Encode the draft, and write its index file and its single volume, each led by the member packet.
 */
static int write_files(struct draft *draft, const char *stem, struct err *err)
{
	const struct set_writer *w = draft->w;
	char **paths = mem_zalloc(w->count, sizeof(*paths));
	struct stat *stats = mem_zalloc(w->count, sizeof(*stats));
	struct buf packet = BUF_INIT(LIMIT_MEMBER_PACKET_BYTES);
	int r = build_member_packet(draft, &packet);
	const struct protect_write config = { .set = draft->set,
					      .paths = paths,
					      .tree = &w->r->lines->tree,
					      .stats = stats,
					      .stem = stem,
					      .recovery_count = draft->head.recovery_count,
					      .is_private = true,
					      .first_packet = buf_span(&packet),
					      .jobs = w->options->jobs,
					      .progress = hash_pool_progress(w->pool),
					      .confirm = confirm,
					      .context = draft };

	/* protect_write needs these in the order of the PAR2 files, not that of the inputs. */
	for (size_t f = 0; f < w->count; f++) {
		const struct input *in = input_of(draft, &draft->set->files[f]);

		paths[f] = mem_copy(in->path, strlen(in->path));
		memcpy(&stats[f], &in->st, sizeof(stats[f]));
	}
	if (r < 0) /* the member packet could not be built */
		r = err_set_errno(err, r);
	else
		r = protect_write(&config, err);
	for (size_t f = 0; f < w->count; f++)
		mem_free(paths[f]);
	buf_release(&packet);
	mem_free(stats);
	mem_free(paths);
	return r;
}

static uint64_t size_at(const char *path)
{
	struct stat st;

	return subtree_stat(&subtree_own, path, &st) == 0 ? (uint64_t)st.st_size : 0;
}

/* Add the set that has just been written to w->r, and count it in w->result. */
static void add_to_inventory(struct set_writer *w, const struct draft *d, const char *stem)
{
	struct recovery *r = w->r;
	struct recovery_set *set = set_files_add(r, span_of(d->name, sizeof(d->name)));
	char *volume = protect_write_volume_path(stem, d->head.recovery_count);

	set->volume_path = arena_copy(&r->arena, span_str(volume));
	mem_free(volume);
	set->base = arena_copy(&r->arena, d->head.base);
	set->block_size = d->head.block_size;
	set->file_bytes = size_at(set->path) + size_at(set->volume_path);
	set->block_count = (uint32_t)d->set->slice_count;
	set->recovery_wanted = set->recovery_present = d->head.recovery_count;
	set->redundancy = d->head.redundancy;
	set->member_count = w->count;
	set->members = mem_zalloc(w->count, sizeof(*set->members));
	for (size_t i = 0; i < w->count; i++) {
		const struct input *in = &w->inputs[i];

		set->members[i] =
			(struct recovery_member){ .name = in->path + d->head.base.len,
						  .digest = in->line->digest.data,
						  .digest_size = (uint8_t)in->line->digest.len,
						  .size = in->size,
						  .line = (uint32_t)(in->line - r->lines->items) };
		w->result->bytes += in->size;
	}
	w->result->files += w->count;
	w->result->sets_written++;
	set_links_add_live(r, set);
}

/* Write the verified inputs as one PAR2 set with a random name, and add it to the inventory. */
static int encode_inputs(struct set_writer *w, uint32_t redundancy, struct err *err)
{
	struct set_geometry geometry = choose_geometry(w, redundancy);
	struct draft draft = { .w = w, .set = par2_new() };
	char random_id[RECOVERY_NAME_LENGTH / 2], *stem;
	int r = 0;

	draft.head =
		(struct member_packet_head){ .block_size = geometry.block_size,
					     .recovery_count = geometry.recovery_count,
					     .redundancy = redundancy,
					     .member_count = w->count,
					     .base = grouping_base(w->inputs[0].path,
								   w->inputs[w->count - 1].path) };
	map_init(&draft.places, 0);
	random_fill(random_id, sizeof(random_id));
	hex_encode(span_of(random_id, sizeof(random_id)), draft.name);
	stem = path_join(span_str(w->r->directory), span_of(draft.name, sizeof(draft.name)));
	if (geometry.block_size > LIMIT_PAR2_SLICE_BYTES)
		r = err_set(err, -EFBIG, "too large for a PAR2 set");
	for (size_t i = 0; i < w->count && r == 0; i++)
		r = add_file(&draft, i, err);
	if (r == 0) {
		par2_split(draft.set, geometry.block_size);
		par2_seal(draft.set);
		r = write_files(&draft, stem, err);
	}
	if (r == 0)
		add_to_inventory(w, &draft, stem);
	mem_free(stem);
	map_release(&draft.places);
	par2_free(draft.set);
	return r;
}

struct set_writer *set_writer_new(struct recovery *r, const struct recovery_renew_options *options,
				  struct recovery_renew_result *result, uint64_t bytes)
{
	struct set_writer *w = mem_zalloc(1, sizeof(*w));
	const struct hash_pool_config config = { .jobs = options->jobs,
						 .job_size = sizeof(struct input_job),
						 .done = on_hashed,
						 .out = &w->out,
						 .context = w,
						 .progress = options->progress,
						 /* Each file is read twice. */
						 .bytes_total = 2 * bytes };

	w->r = r;
	w->options = options;
	w->result = result;
	out_open(&w->out, -1); /* the pool needs an output, but nothing is written */
	w->pool = hash_pool_open(&config);
	return w;
}

void set_writer_free(struct set_writer *w)
{
	hash_pool_close(w->pool);
	out_release(&w->out);
	mem_free(w);
}

/* Return whether an error of the encoding suggests that a file has changed, vanished or failed. */
static bool may_be_input_error(int r)
{
	return r == -EAGAIN || file_is_absent(r) || r == -EIO || r == -EISDIR;
}

int set_write(struct set_writer *w, const uint32_t *lines, size_t count, uint32_t redundancy,
	      struct err *err)
{
	int r = -EAGAIN; /* so that the first attempt is made */

	assert(count <= LIMIT_SET_MEMBERS);
	w->count = count;
	for (size_t i = 0; i < count; i++) {
		struct manifest_edit_line *line = &w->r->lines->items[lines[i]];

		w->inputs[i] =
			(struct input){ .line = line, .path = path_strip_dot(line->name).data };
	}
	/* If an input spoils the encoding, verifying again finds it and leaves it out. */
	for (unsigned attempt = 0; attempt < ATTEMPTS && may_be_input_error(r); attempt++) {
		verify_inputs(w);
		if (w->count == 0)
			return 0;
		r = encode_inputs(w, redundancy, err);
	}
	return r < 0 ? r : 1;
}
