/*
 * Verifies a downloaded snapshot before it replaces an earlier backup.
 *
 * A snapshot of paxosd is loaded as `paxosctl restore` loads it. Of etcd's snapshot, only the final
 * SHA-256 is checked, because it is a good backup for etcd even if paxosd could not hold its data.
 */
#include "bin/paxosctl/cluster/backup_check.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/num.h"
#include "codec/bolt/bolt_read.h"
#include "codec/hash/sha256.h"
#include "core/kv/snapshot/snapshot.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	READ_BYTES = 1 << 20
};

typedef int piece_fn(void *arg, struct span piece, struct err *err);

static int read_exactly(int fd, void *bytes, size_t size, uint64_t offset, struct err *err)
{
	int64_t count = fd_read_at(fd, bytes, size, offset);

	if (count < 0)
		return err_set_errno(err, (int)count);
	return (size_t)count == size ? 0 : err_set(err, -EBADMSG, "the file is truncated");
}

/* Pass the first `size` bytes of fd to fn, in pieces. */
static int read_pieces(int fd, uint64_t size, piece_fn *fn, void *arg, struct err *err)
{
	char *bytes = mem_alloc(READ_BYTES);
	int r = 0;

	for (uint64_t offset = 0; r == 0 && offset < size; offset += READ_BYTES) {
		size_t len = (size_t)num_min(size - offset, READ_BYTES);

		r = read_exactly(fd, bytes, len, offset, err);
		if (r == 0)
			r = fn(arg, span_of(bytes, len), err);
	}
	mem_free(bytes);
	return r;
}

static int hash_piece(void *hash, struct span piece, struct err *err)
{
	(void)err;
	sha256_add(hash, piece);
	return 0;
}

static int check_etcd(int fd, uint64_t size, struct err *err)
{
	struct sha256 hash = sha256_start();
	uint8_t stored[SHA256_BYTES], computed[SHA256_BYTES];
	int r = read_pieces(fd, size - SHA256_BYTES, hash_piece, &hash, err);

	if (r == 0)
		r = read_exactly(fd, stored, sizeof(stored), size - SHA256_BYTES, err);
	if (r < 0)
		return r;
	sha256_end(&hash, computed);
	if (memcmp(stored, computed, sizeof(stored)) != 0)
		return err_set(err, -EBADMSG, "its SHA-256 is missing or does not match");
	return 0;
}

static int restore_piece(void *restore, struct span piece, struct err *err)
{
	return kv_restore_add(restore, piece, err);
}

static int check_paxosd(int fd, uint64_t size, struct err *err)
{
	struct kv_restore *restore = kv_restore_open(&(struct kv_restore_config){ 0 });
	struct kv *kv = NULL;
	int r = read_pieces(fd, size, restore_piece, restore, err);

	if (r == 0)
		r = kv_restore_end(restore, &kv, err);
	if (r == 0)
		kv_free(kv);
	kv_restore_free(restore);
	return r;
}

int backup_check(int fd, uint64_t size, struct err *err)
{
	char start[BOLT_SIGNATURE_BYTES + SHA256_BYTES];
	int r;

	if (size < sizeof(start))
		return check_paxosd(fd, size, err);
	r = read_exactly(fd, start, sizeof(start), 0, err);
	if (r < 0)
		return r;
	if (bolt_has_signature(span_of(start, sizeof(start))))
		return check_etcd(fd, size, err);
	return check_paxosd(fd, size, err);
}
