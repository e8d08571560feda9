/*
 * Loads and saves the table by which paxosd members detect that a data directory was lost or rolled
 * back (core/cluster/incarnations).
 *
 * The table is stored in the file `incarnations` in the data directory, in two copies
 * (storage/mirrored_file). It consists of a u32 count, followed by the four u64 fields of each
 * record.
 */
#include "bin/paxosd/member/incarnation_file.h"

#include <errno.h>

#include "base/assert.h"
#include "codec/wire.h"
#include "storage/mirrored_file.h"

#include "base/banned.h"

#define FILE_NAME "incarnations"

enum {
	FILE_BYTES_MAX = 4 + INCARNATIONS_MAX * 32
};

static int decode(struct incarnations *out, struct span bytes)
{
	struct wire w = wire_reader(bytes);

	out->count = wire_u32(&w);
	if (out->count > INCARNATIONS_MAX)
		return -EBADMSG;
	for (uint32_t i = 0; i < out->count; i++) {
		out->all[i].peer = wire_u64(&w);
		out->all[i].incarnation = wire_u64(&w);
		out->all[i].generation = wire_u64(&w);
		out->all[i].own_generation = wire_u64(&w);
	}
	return wire_done(&w);
}

static int write_table(const struct incarnations *known, const char *dir, struct err *err)
{
	uint8_t bytes[FILE_BYTES_MAX];
	struct wire_writer w = wire_writer(bytes, sizeof(bytes));
	int r;

	wire_put_u32(&w, known->count);
	for (uint32_t i = 0; i < known->count; i++) {
		wire_put_u64(&w, known->all[i].peer);
		wire_put_u64(&w, known->all[i].incarnation);
		wire_put_u64(&w, known->all[i].generation);
		wire_put_u64(&w, known->all[i].own_generation);
	}
	r = wire_end(&w);
	assert(r == 0);
	return mirrored_file_save(dir, FILE_NAME, span_of(bytes, w.used), err);
}

int incarnation_file_load(struct incarnation_file *f, const char *dir, struct err *err)
{
	struct buf b = BUF_INIT(FILE_BYTES_MAX);
	int r = mirrored_file_load(dir, FILE_NAME, &b, err);

	*f = (struct incarnation_file){ .dir = dir, .mutex = PTHREAD_MUTEX_INITIALIZER };
	if (r >= 0 && decode(&f->known, buf_span(&b)) < 0)
		r = err_set(err, -EBADMSG, "%s/" FILE_NAME " has an unsupported format", dir);
	buf_release(&b);
	if (r == 1)
		r = incarnation_file_save(f, err); /* rewrite the damaged copy */
	return r == -ENOENT ? 0 : r;
}

int incarnation_file_save(struct incarnation_file *f, struct err *err)
{
	int r;

	(void)pthread_mutex_lock(&f->mutex);
	f->saved = f->known; /* so that a queued background save cannot write an older table */
	r = write_table(&f->saved, f->dir, err);
	(void)pthread_mutex_unlock(&f->mutex);
	return r;
}

static void save_in_thread(void *arg)
{
	struct incarnation_file *f = arg;

	(void)pthread_mutex_lock(&f->mutex);
	f->result = write_table(&f->saved, f->dir, &f->err);
	(void)pthread_mutex_unlock(&f->mutex);
}

static void finish_save(void *arg)
{
	struct incarnation_file *f = arg;

	f->is_saving = false;
	f->is_dirty = f->is_dirty || f->result < 0;
	f->on_saved(f->arg, &f->saved, f->result < 0 ? &f->err : NULL);
	if (f->is_requested)
		incarnation_file_flush(f);
}

void incarnation_file_flush(struct incarnation_file *f)
{
	f->is_requested = f->is_saving; /* repeat the flush after a running save */
	if (f->is_saving || !f->is_dirty)
		return;
	f->is_dirty = false;
	f->is_saving = true;
	f->saved = f->known;
	loop_work(f->loop, save_in_thread, finish_save, f);
}
