/*
 * Fuzzes the reader of the archive. The input is used twice: as a whole file, and as the only
 * bucket of a file with valid checksums. Every commit that is read must survive being archived
 * again, with its evidence.
 */
#include "bin/tpc-coord/log/archive.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "codec/hash/xxh.h"
#include "codec/wire_buf.h"
#include "bin/tpc-coord/log/timelines.h"
#include "os/fd.h"

#include "fuzz/fuzz.h"

enum {
	HEADER_BYTES = 32,
	SLOT_BYTES = 16,
	PATH_BYTES = 128
};

static void archive_again(void *arg, const struct txn_entry *t)
{
	const struct branch_id id = txn_description_branch(&t->description, 0, 0);
	struct txn_table table;
	struct archive copy;

	fuzz_require(t->is_ended && !t->is_damaged && t->last == TXN_RECORD_COMMIT);
	archive_init(&copy, arg);
	txn_table_init(&table);
	archive_add(&copy, t);
	fuzz_require(archive_load_branch(&copy, &id, &table) == 0);
	for (uint32_t i = 0; i < t->description.count; i++)
		fuzz_require(timelines_of_commit(txn_table_first(&table), i) ==
			     timelines_of_commit(t, i));
	txn_table_release(&table);
	archive_release(&copy);
}

/* Return whether the reader considers the file intact. */
static bool read_file(char *dir, struct span bytes)
{
	char path[PATH_BYTES];
	struct txn_table table;
	struct archive a;
	bool is_intact;
	int fd;

	(void)snprintf(path, sizeof(path), "%s/archive.0", dir);
	fd = fd_open(path, O_WRONLY | O_CREAT, 0600);
	fuzz_require(fd >= 0 && fd_write(fd, bytes) == 0 && fd_close(fd) == 0);
	archive_init(&a, dir);
	a.next = 1;
	is_intact = archive_scan_commits(&a, 0, archive_again, dir);
	fuzz_require(archive_scan(&a, NULL, NULL) == (is_intact ? 0 : 1));
	txn_table_init(&table);
	if (archive_load_name(&a, SPAN_LITERAL("move"), &table) == 0)
		fuzz_require(txn_table_find_gid(&table, SPAN_LITERAL("move")) != NULL);
	txn_table_release(&table);
	archive_expire(&a, 1);
	archive_release(&a);
	fuzz_require(unlink(path) == 0);
	return is_intact;
}

static void write_file(struct span bucket, struct buf *out)
{
	uint8_t header[HEADER_BYTES - sizeof(uint64_t)];
	struct wire_writer w = wire_writer(header, sizeof(header));

	wire_put_u64(&w, 0);
	wire_put_u64(&w, UINT64_MAX);
	wire_put_u64(&w, 1);
	w = wire_buf(out);
	wire_put_raw(&w, span_of(header, sizeof(header)));
	wire_put_u64(&w, xxh3(span_of(header, sizeof(header)), 0));
	wire_put_u32(&w, HEADER_BYTES + SLOT_BYTES);
	wire_put_u32(&w, (uint32_t)bucket.len);
	wire_put_u64(&w, xxh3(bucket, 0));
	wire_put_raw(&w, bucket);
	fuzz_require(wire_end(&w) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf file = BUF_INIT(HEADER_BYTES + SLOT_BYTES + size);
	char dir[] = "/tmp/fuzz_archive.XXXXXX";

	fuzz_require(mkdtemp(dir) != NULL);
	(void)read_file(dir, span_of(data, size));
	write_file(span_of(data, size), &file);
	fuzz_require(read_file(dir, buf_span(&file)));
	buf_release(&file);
	fuzz_require(rmdir(dir) == 0);
	return 0;
}
