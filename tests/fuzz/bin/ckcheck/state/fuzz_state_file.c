/*
 * Fuzzes the reader of the state file. Random input rarely has valid checksums, so the input is
 * also used as the contents of a header and of records, which are written and then damaged in one
 * byte. The reader must return exactly what is still intact.
 */
#include <stddef.h>
#include <string.h>
#include <sys/mman.h>

#include "codec/digest/digest.h"
#include "bin/ckcheck/state/state_file.h"
#include "bin/ckcheck/state/witness.h"
#include "os/fd.h"

#include "fuzz/fuzz.h"

enum {
	RECORDS_MAX = 8
};

struct model {
	struct state_header header;
	struct state_record records[RECORDS_MAX];
	uint16_t damaged_byte;
	size_t next, damaged_record;
};

static void check_range(void *context, const struct state_record *record)
{
	(void)context;
	fuzz_require(record->condition < CONDITION_COUNT);
}

static void compare(void *context, const struct state_record *record)
{
	struct model *m = context;
	const struct state_record *written;

	m->next += m->next == m->damaged_record;
	fuzz_require(m->next < RECORDS_MAX);
	written = &m->records[m->next++];
	fuzz_require(record->key == written->key && stamp_equal(&record->stamp, &written->stamp));
	fuzz_require(record->stamp.access.uid == written->stamp.access.uid);
	fuzz_require(record->stamp.access.gid == written->stamp.access.gid);
	fuzz_require(record->stamp.access.mode == written->stamp.access.mode);
	fuzz_require(record->stamp.access.acl_rights == written->stamp.access.acl_rights);
	fuzz_require(record->stamp.has_failed == written->stamp.has_failed);
	fuzz_require(record->stamp.had_other_owner == written->stamp.had_other_owner);
	fuzz_require(record->stamp.has_former_inode || !written->stamp.has_former_inode);
	fuzz_require(record->verified_s == written->verified_s);
	fuzz_require(record->birth == written->birth);
	fuzz_require(record->is_replaced == (written->is_replaced != 0));
	fuzz_require(record->mount_level == written->mount_level);
	fuzz_require(record->condition == written->condition);
	fuzz_require(record->is_denied == (written->is_denied != 0));
}

static int file_with(struct span bytes)
{
	int fd = memfd_create("state", 0);

	fuzz_require(fd >= 0 && fd_write(fd, bytes) == 0);
	return fd;
}

static void read_arbitrary(struct span bytes)
{
	struct state_header header;
	int fd = file_with(bytes);

	if (state_file_read_header(fd, &header) == 0)
		fuzz_require(header.algs >> DIGEST_COUNT == 0);
	fuzz_require(state_file_read_records(fd, check_range, NULL) <=
		     bytes.len / STATE_RECORD_BYTES);
	fuzz_require(fd_close(fd) == 0);
}

static bool is_same_history(const struct archive_history *a, const struct archive_history *b)
{
	return memcmp(a, b, sizeof(*a)) == 0; /* the struct has no padding */
}

static void read_damaged(struct model *m)
{
	char bytes[STATE_HEADER_BYTES + RECORDS_MAX * STATE_RECORD_BYTES];
	size_t at = m->damaged_byte % sizeof(bytes);
	bool is_in_header = at < STATE_HEADER_BYTES;
	struct state_header header;
	struct out out;
	int fd;

	out_open(&out, -1);
	state_file_write_header(&out, &m->header);
	for (size_t i = 0; i < RECORDS_MAX; i++) {
		m->records[i].condition %= CONDITION_COUNT;
		m->records[i].mount_level &= MOUNT_LEVEL_MAX;
		m->records[i].stamp.access.mode &= S_IFMT | 0777;
		m->records[i].stamp.access.acl_rights &= 07;
		/* An arbitrary byte is not a valid bool. */
		m->records[i].stamp.has_failed = (m->records[i].key & 1) != 0;
		m->records[i].stamp.had_other_owner = (m->records[i].key & 4) != 0;
		m->records[i].stamp.has_former_inode = (m->records[i].key & 9) == 8;
		state_file_write_record(&out, &m->records[i]);
	}
	memcpy(bytes, out_drain(&out).data, sizeof(bytes));
	out_release(&out);
	bytes[at] ^= 1;
	fd = file_with(span_of(bytes, sizeof(bytes)));
	fuzz_require((state_file_read_header(fd, &header) < 0) == is_in_header);
	fuzz_require(is_in_header || is_same_history(&header.history, &m->header.history));
	m->next = 0;
	m->damaged_record =
		is_in_header ? RECORDS_MAX : (at - STATE_HEADER_BYTES) / STATE_RECORD_BYTES;
	fuzz_require(state_file_read_records(fd, compare, m) ==
		     (is_in_header ? RECORDS_MAX : RECORDS_MAX - 1));
	fuzz_require(fd_close(fd) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct model m = { .next = 0 };

	read_arbitrary(span_of(data, size));
	if (size > 0)
		memcpy(&m, data, size < sizeof(m) ? size : sizeof(m));
	read_damaged(&m);
	return 0;
}
