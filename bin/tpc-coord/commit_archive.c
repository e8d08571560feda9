/*
 * A file is a header followed by entries. Numbers are big-endian, and checksums are XXH3.
 *
 *	header	earliest expiry, latest expiry, checksum of the entries, checksum of the header
 *	entry	hash of epoch, expiry and gid; the participants' names, each followed by a comma
 *
 * The header's checksum is seeded with the file's number. A lookup reads the entries only of the
 * files whose header covers the expiry of the branch, which is part of the branch's name.
 */
#include "commit_archive.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/file.h"
#include "base/mem.h"
#include "codec/wire_buf.h"
#include "codec/xxh.h"

#include "base/banned.h"

enum {
	HEADER_BYTES = 32,
	NAMES_BYTES = TXN_BRANCHES_MAX * (BRANCH_GID_BYTES + 1),
	FILE_BYTES = 1 << 30 /* a compaction normally adds about 100 KB */
};

struct header {
	uint64_t earliest_s, latest_s, checksum;
};

void commit_archive_init(struct commit_archive *a, const char *dir)
{
	*a = (struct commit_archive){ .dir = mem_copy(dir, strlen(dir)),
				      .pending = BUF_INIT(FILE_BYTES - HEADER_BYTES) };
}

void commit_archive_release(struct commit_archive *a)
{
	mem_free(a->dir);
	buf_release(&a->pending);
}

static char *path_of(const struct commit_archive *a, uint64_t number)
{
	struct buf path = BUF_INIT(2 * PATH_MAX);

	buf_addf(&path, "%s/commits.%" PRIu64, a->dir, number);
	return buf_detach(&path, NULL);
}

static uint64_t key_of(const struct branch_id *id)
{
	uint8_t room[2 * sizeof(uint64_t) + BRANCH_GID_BYTES];
	struct wire_writer w = wire_writer(room, sizeof(room));

	wire_put_u64(&w, id->epoch);
	wire_put_u64(&w, id->expires_s);
	wire_put_raw(&w, id->gid);
	return xxh3(span_of(room, w.used), 0);
}

void commit_archive_add(struct commit_archive *a, const struct txn_description *d)
{
	const struct branch_id id = txn_description_branch(d, 0, 0);
	uint8_t room[NAMES_BYTES];
	struct wire_writer names = wire_writer(room, sizeof(room)), w;

	if (a->pending.size == 0 || id.expires_s < a->earliest_s)
		a->earliest_s = id.expires_s;
	if (a->pending.size == 0 || id.expires_s > a->latest_s)
		a->latest_s = id.expires_s;
	for (uint32_t i = 0; i < d->count; i++) {
		wire_put_raw(&names, d->parts[i].name);
		wire_put_u8(&names, ',');
	}
	w = wire_buf(&a->pending);
	wire_put_u64(&w, key_of(&id));
	wire_put_bytes(&w, span_of(room, names.used));
	if (wire_end(&w) < 0)
		commit_archive_raise_horizon(a, id.expires_s);
}

int commit_archive_flush(struct commit_archive *a)
{
	struct file_replace file = FILE_REPLACE_INIT;
	uint8_t header[HEADER_BYTES];
	struct wire_writer w = wire_writer(header, sizeof(header));
	char *path;
	int r;

	if (a->pending.size == 0)
		return 0;
	wire_put_u64(&w, a->earliest_s);
	wire_put_u64(&w, a->latest_s);
	wire_put_u64(&w, xxh3(buf_span(&a->pending), 0));
	wire_put_u64(&w, xxh3(span_of(header, w.used), a->next));
	path = path_of(a, a->next);
	r = file_replace_open(&file, path, NULL);
	if (r == 0)
		r = fd_write(file.fd, span_of(header, sizeof(header)));
	if (r == 0)
		r = fd_write(file.fd, buf_span(&a->pending));
	if (r == 0)
		r = file_replace_commit(&file, NULL);
	file_replace_release(&file);
	mem_free(path);
	if (r < 0)
		return r;
	a->next++;
	buf_reset(&a->pending);
	return 0;
}

static bool read_header(const struct commit_archive *a, uint64_t number, struct header *out)
{
	uint8_t bytes[HEADER_BYTES];
	char *path = path_of(a, number);
	int fd = fd_open(path, O_RDONLY, 0);
	int64_t size = fd < 0 ? fd : fd_read_full(fd, bytes, sizeof(bytes));
	struct wire w;

	mem_free(path);
	if (fd >= 0)
		(void)fd_close(fd); /* it was only read */
	if (size != HEADER_BYTES)
		return false;
	w = wire_reader(span_of(bytes, sizeof(bytes)));
	out->earliest_s = wire_u64(&w);
	out->latest_s = wire_u64(&w);
	out->checksum = wire_u64(&w);
	return wire_u64(&w) == xxh3(span_of(bytes, HEADER_BYTES - sizeof(uint64_t)), number);
}

/* Read the whole file into `file`, and verify the checksum of its entries. */
static bool read_entries(const struct commit_archive *a, uint64_t number, const struct header *h,
			 struct buf *file)
{
	char *path = path_of(a, number);
	int r;

	buf_reset(file);
	r = file_read(path, file, NULL);
	mem_free(path);
	return r == 0 && file->size >= HEADER_BYTES &&
	       xxh3(span_from(buf_span(file), HEADER_BYTES), 0) == h->checksum;
}

void commit_archive_raise_horizon(struct commit_archive *a, uint64_t expires_s)
{
	if (expires_s > a->horizon_s)
		a->horizon_s = expires_s;
}

/* A damaged file, whose times are unknown, expires with the next intact one. */
void commit_archive_expire(struct commit_archive *a, uint64_t now_s)
{
	for (uint64_t number = a->first; number < a->next; number++) {
		struct header h;

		if (!read_header(a, number, &h))
			continue;
		if (h.latest_s >= now_s)
			return;
		/* A damaged file may have had a longer retention period than this one. */
		commit_archive_raise_horizon(a, number == a->first ? h.latest_s
								   : now_s + TXN_RETAIN_MS / 1000);
		a->first = number + 1;
	}
}

void commit_archive_delete_expired(const struct commit_archive *a)
{
	int r = 0;

	for (uint64_t number = a->first; number > 0 && r == 0; number--) {
		char *path = path_of(a, number - 1);

		r = unlink(path);
		mem_free(path);
	}
}

static bool find_entry(struct span entries, const struct branch_id *id,
		       char name_out[static BRANCH_GID_BYTES + 1])
{
	struct wire w = wire_reader(entries);
	uint64_t wanted = key_of(id);

	while (wire_error(&w) == 0) {
		uint64_t key = wire_u64(&w);
		struct span names = wire_bytes(&w, NAMES_BYTES), name;

		for (uint32_t i = 0; key == wanted && span_cut(&names, ',', &name); i++) {
			if (i != id->number || !branch_gid_is_valid(name))
				continue;
			memcpy(name_out, name.data, name.len);
			name_out[name.len] = '\0';
			return true;
		}
	}
	return false;
}

int commit_archive_find(const struct commit_archive *a, const struct branch_id *id,
			char name_out[static BRANCH_GID_BYTES + 1])
{
	struct buf file = BUF_INIT(FILE_BYTES);
	int r = find_entry(buf_span(&a->pending), id, name_out) ? 0 : -ENOENT;

	for (uint64_t number = a->next; r < 0 && number-- > a->first;) {
		struct header h;
		bool has_header = read_header(a, number, &h);

		if (has_header && (id->expires_s < h.earliest_s || id->expires_s > h.latest_s))
			continue;
		if (!has_header || !read_entries(a, number, &h, &file))
			r = -EBADMSG;
		else if (find_entry(span_from(buf_span(&file), HEADER_BYTES), id, name_out))
			r = 0;
	}
	buf_release(&file);
	return r;
}

uint64_t commit_archive_count_damaged(const struct commit_archive *a)
{
	struct buf file = BUF_INIT(FILE_BYTES);
	uint64_t count = 0;

	for (uint64_t number = a->first; number < a->next; number++) {
		struct header h;

		count += !read_header(a, number, &h) || !read_entries(a, number, &h, &file);
	}
	buf_release(&file);
	return count;
}
