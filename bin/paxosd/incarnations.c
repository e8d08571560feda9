/*
 * DIR/incarnations is a mirrored file (storage/mirrored_file). It contains a u32 count, followed by
 * a u64 ID and a u64 incarnation for each member.
 */
#include "incarnations.h"

#include <errno.h>

#include "base/assert.h"
#include "codec/wire.h"
#include "storage/mirrored_file.h"

#include "base/banned.h"

enum {
	INCARNATIONS_BYTES_MAX = 4 + INCARNATIONS_MAX * 16
};

uint64_t incarnations_find(const struct incarnations *known, uint64_t id)
{
	for (uint32_t i = 0; i < known->count; i++)
		if (known->all[i].id == id)
			return known->all[i].incarnation;
	return 0;
}

bool incarnations_put(struct incarnations *known, const struct cluster_members *members,
		      uint64_t id, uint64_t incarnation)
{
	uint32_t kept = 0;

	if (incarnations_find(known, id) != 0)
		return false;
	for (uint32_t i = 0; known->count == INCARNATIONS_MAX && i < INCARNATIONS_MAX; i++)
		if (cluster_members_find(members, known->all[i].id) != NULL)
			known->all[kept++] = known->all[i];
	if (known->count == INCARNATIONS_MAX)
		known->count = kept;
	assert(known->count < INCARNATIONS_MAX); /* members are fewer than slots */
	known->all[known->count].id = id;
	known->all[known->count++].incarnation = incarnation;
	return true;
}

static int decode(struct incarnations *out, struct span bytes)
{
	struct wire w = wire_reader(bytes);

	out->count = wire_u32(&w);
	if (out->count > INCARNATIONS_MAX)
		return -EBADMSG;
	for (uint32_t i = 0; i < out->count; i++) {
		out->all[i].id = wire_u64(&w);
		out->all[i].incarnation = wire_u64(&w);
	}
	return wire_done(&w);
}

int incarnations_load(struct incarnations *out, const char *dir, struct err *err)
{
	struct buf b = BUF_INIT(INCARNATIONS_BYTES_MAX);
	int r = mirrored_file_load(dir, INCARNATIONS_FILE, &b, err);

	if (r == -ENOENT)
		r = mirrored_file_load(dir, "met", &b, err); /* the file's former name */
	*out = (struct incarnations){ .count = 0 };
	if (r >= 0 && decode(out, buf_span(&b)) < 0)
		r = err_set(err, -EBADMSG, "%s/" INCARNATIONS_FILE " has an unsupported format",
			    dir);
	buf_release(&b);
	if (r == 1)
		r = incarnations_save(out, dir, err); /* rewrite the damaged copy */
	return r == -ENOENT ? 0 : r;
}

int incarnations_save(const struct incarnations *known, const char *dir, struct err *err)
{
	uint8_t bytes[INCARNATIONS_BYTES_MAX];
	struct wire_writer w = wire_writer(bytes, sizeof(bytes));
	int r;

	wire_put_u32(&w, known->count);
	for (uint32_t i = 0; i < known->count; i++) {
		wire_put_u64(&w, known->all[i].id);
		wire_put_u64(&w, known->all[i].incarnation);
	}
	r = wire_end(&w);
	assert(r == 0);
	r = mirrored_file_save(dir, INCARNATIONS_FILE, span_of(bytes, w.used), err);
	return r;
}
