/*
 * Encodes and decodes the header and the records of an archive's state file.
 *
 * All integers are big-endian.
 *
 *	header	the magic, the 64-bit fields in the order of list_fields, follows_links,
 *		is_renewing, the algorithms, stops, base_mount_level, may_lack_lines and
 *		walks_base (32 bits each), and a checksum
 *	record	key, size, mtime, ctime and inode (64 bits each), the owner and the group (32 bits
 *		each), the mode (16 bits), the verification time and the birth (32 bits each), the
 *		condition, marks, mount level and root depth (8 bits each), and a checksum
 *
 * The mode has acl_rights (scan/file_access.h) in place of the set-ID and sticky bits.
 * In a record without a failure, MARK_CARRIED stands for the stamp's has_former_inode.
 * A checksum is the low 32 bits of the XXH3 of the preceding bytes of the header or record.
 */
#include "bin/ckcheck/state/state_file.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "base/mem.h"
#include "codec/digest/digest.h"
#include "codec/hash/xxh.h"
#include "codec/wire.h"
#include "core/archive/change.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	CHECKSUM_SIZE = 4,
	FIELDS_MAX = 27,
	DENIED_BIT = 0x80, /* this and the next two are in the byte of the condition */
	FAILED_BIT = 0x40,
	OTHER_OWNER_BIT = 0x10,
	REPLACED_BIT = 0x80, /* in the byte of the mount level */
	ACL_RIGHTS_SHIFT = 9, /* within the mode */
	BATCH_BYTES = 1024 * STATE_RECORD_BYTES
};

/* Store the addresses of the header's 64-bit fields, followed by NULL. */
static void list_fields(struct state_header *h, uint64_t *fields[static FIELDS_MAX])
{
	/* This is their order in the file. The last element is left NULL. */
	uint64_t *const all[FIELDS_MAX] = {
		&h->manifest.size,
		&h->manifest.mtime_ns,
		&h->manifest.checksum,
		&h->record_count,
		&h->history.created_s,
		&h->history.updated_s,
		&h->history.scrubbed_s,
		&h->history.repaired_s,
		&h->history.repaired_files,
		&h->history.repaired_sets,
		&h->history.damaged_sets,
		&h->history.missing_files,
		&h->history.update_result,
		&h->history.scrub_result,
		&h->history.redundancy,
		&h->history.has_recovery_option,
		&h->history.sets,
		&h->history.protected_files,
		&h->history.unprotected_files,
		&h->history.recovery_bytes,
		&h->history.redundancy_left,
		&h->history.postponed_key,
		&h->history.postponed_s,
		&h->history.tree.home,
		&h->history.tree.path,
		&h->history.tree.route,
	};

	for (size_t i = 0; i < FIELDS_MAX; i++)
		fields[i] = all[i];
}

static uint32_t checksum_of(const char *bytes, size_t size)
{
	return (uint32_t)xxh3(span_of(bytes, size - CHECKSUM_SIZE), 0);
}

static bool is_intact(const char *bytes, size_t size)
{
	struct wire w = wire_reader(span_of(bytes + size - CHECKSUM_SIZE, CHECKSUM_SIZE));

	return wire_u32(&w) == checksum_of(bytes, size);
}

/* Fill in the checksum at the end of `bytes`, and write them. */
static void write_with_checksum(struct out *out, char *bytes, size_t size)
{
	struct wire_writer w = wire_writer(bytes + size - CHECKSUM_SIZE, CHECKSUM_SIZE);

	wire_put_u32(&w, checksum_of(bytes, size));
	out_add(out, span_of(bytes, size));
}

bool state_file_is_maintained_here(const char *state, const struct archive_history *history)
{
	const struct state_tree here = state_tree_here(state);

	return history->updated_s != 0 && here.home == history->tree.home &&
	       state_tree_is_same(&here, &history->tree);
}

uint64_t state_file_key(struct span line)
{
	return xxh3(line, 0);
}

int state_file_read_header(int fd, struct state_header *out)
{
	const struct span magic = SPAN_LITERAL(STATE_FILE_MAGIC);
	char bytes[STATE_HEADER_BYTES] = { 0 };
	int64_t n = fd_read_at(fd, bytes, sizeof(bytes), 0);
	struct wire w = wire_reader(span_of(bytes, sizeof(bytes)));
	uint64_t *fields[FIELDS_MAX];

	if (n < 0)
		return (int)n;
	if (n < STATE_HEADER_BYTES || !is_intact(bytes, sizeof(bytes)))
		return -EBADMSG;
	if (!span_equal(wire_raw(&w, magic.len), magic))
		return -EPROTO;
	list_fields(out, fields);
	for (size_t i = 0; fields[i] != NULL; i++)
		*fields[i] = wire_u64(&w);
	out->history.follows_links = wire_u32(&w);
	out->history.is_renewing = wire_u32(&w);
	out->algs = wire_u32(&w) & (((uint32_t)1 << DIGEST_COUNT) - 1); /* only known ones */
	out->history.stops = wire_u32(&w);
	out->history.base_mount_level = wire_u32(&w);
	out->history.may_lack_lines = wire_u32(&w);
	out->history.walks_base = wire_u32(&w);
	return 0;
}

/* Decode a record into *record. Return whether it is valid and has the right checksum. */
static bool parse_record(const char *bytes, struct state_record *record)
{
	struct wire w = wire_reader(span_of(bytes, STATE_RECORD_BYTES));

	record->key = wire_u64(&w);
	record->stamp.size = wire_u64(&w);
	record->stamp.mtime_ns = wire_u64(&w);
	record->stamp.ctime_ns = wire_u64(&w);
	record->stamp.inode = wire_u64(&w);
	record->stamp.access.uid = wire_u32(&w);
	record->stamp.access.gid = wire_u32(&w);
	/* The rights of the ACL are stored in place of the set-ID and sticky bits of the mode. */
	record->stamp.access.mode = wire_u16(&w);
	record->stamp.access.acl_rights = record->stamp.access.mode >> ACL_RIGHTS_SHIFT & 07;
	record->stamp.access.mode &= S_IFMT | 0777;
	record->verified_s = wire_u32(&w);
	record->birth = wire_u32(&w);
	/*
	 * The condition shares its byte with three flags, of which OTHER_OWNER_BIT is the lowest.
	 */
	record->condition = wire_u8(&w);
	record->is_denied = (record->condition & DENIED_BIT) != 0;
	record->stamp.has_failed = (record->condition & FAILED_BIT) != 0;
	record->stamp.had_other_owner = (record->condition & OTHER_OWNER_BIT) != 0;
	record->condition &= OTHER_OWNER_BIT - 1;
	record->marks = wire_u8(&w);
	if (!record->stamp.has_failed && (record->marks & MARK_CARRIED) != 0) {
		record->stamp.has_former_inode = true;
		record->marks &= (uint8_t)~MARK_CARRIED;
	}
	/* The mount level shares its byte with one flag. */
	record->mount_level = wire_u8(&w);
	record->is_replaced = (record->mount_level & REPLACED_BIT) != 0;
	record->mount_level &= REPLACED_BIT - 1;
	record->root_depth = wire_u8(&w);
	return record->condition < CONDITION_COUNT && is_intact(bytes, STATE_RECORD_BYTES);
}

uint64_t state_file_read_records(int fd, state_record_fn *fn, void *context)
{
	char *batch = mem_alloc(BATCH_BYTES);
	struct stat st;
	uint64_t size = fstat(fd, &st) == 0 ? (uint64_t)st.st_size : 0, count = 0;

	for (uint64_t offset = STATE_HEADER_BYTES; offset < size; offset += BATCH_BYTES) {
		int64_t n = fd_read_at(fd, batch, BATCH_BYTES, offset);

		for (int64_t at = 0; at + STATE_RECORD_BYTES <= n; at += STATE_RECORD_BYTES) {
			struct state_record record = { .offset = offset + (uint64_t)at };

			if (!parse_record(batch + at, &record))
				continue;
			fn(context, &record);
			count++;
		}
	}
	mem_free(batch);
	return count;
}

bool state_file_has_records(int fd)
{
	char *batch = mem_alloc(BATCH_BYTES);
	const int64_t n = fd_read_at(fd, batch, BATCH_BYTES, STATE_HEADER_BYTES);
	struct state_record record;
	bool is_found = false;

	for (int64_t at = 0; at + STATE_RECORD_BYTES <= n && !is_found; at += STATE_RECORD_BYTES)
		is_found = parse_record(batch + at, &record);
	mem_free(batch);
	return is_found;
}

void state_file_write_header(struct out *out, const struct state_header *header)
{
	char bytes[STATE_HEADER_BYTES] = { 0 };
	struct wire_writer w = wire_writer(bytes, sizeof(bytes));
	struct state_header copy = *header;
	uint64_t *fields[FIELDS_MAX];

	list_fields(&copy, fields);
	wire_put_raw(&w, SPAN_LITERAL(STATE_FILE_MAGIC));
	for (size_t i = 0; fields[i] != NULL; i++)
		wire_put_u64(&w, *fields[i]);
	wire_put_u32(&w, header->history.follows_links);
	wire_put_u32(&w, header->history.is_renewing);
	wire_put_u32(&w, header->algs);
	wire_put_u32(&w, header->history.stops);
	wire_put_u32(&w, header->history.base_mount_level);
	wire_put_u32(&w, header->history.may_lack_lines);
	wire_put_u32(&w, header->history.walks_base);
	write_with_checksum(out, bytes, sizeof(bytes));
}

void state_file_write_record(struct out *out, const struct state_record *record)
{
	char bytes[STATE_RECORD_BYTES] = { 0 };
	struct wire_writer w = wire_writer(bytes, sizeof(bytes));

	wire_put_u64(&w, record->key);
	wire_put_u64(&w, record->stamp.size);
	wire_put_u64(&w, record->stamp.mtime_ns);
	wire_put_u64(&w, record->stamp.ctime_ns);
	wire_put_u64(&w, record->stamp.inode);
	wire_put_u32(&w, record->stamp.access.uid);
	wire_put_u32(&w, record->stamp.access.gid);
	/* The rights of the ACL take the place of the set-ID and sticky bits of the mode. */
	wire_put_u16(&w, (uint16_t)(record->stamp.access.mode | record->stamp.access.acl_rights
									<< ACL_RIGHTS_SHIFT));
	wire_put_u32(&w, record->verified_s);
	wire_put_u32(&w, record->birth);
	/* The condition and the mount level share their bytes with flags. */
	wire_put_u8(&w, (uint8_t)(record->condition | (record->is_denied != 0 ? DENIED_BIT : 0) |
				  (record->stamp.has_failed ? FAILED_BIT : 0) |
				  (record->stamp.had_other_owner ? OTHER_OWNER_BIT : 0)));
	if (record->stamp.has_former_inode && !record->stamp.has_failed)
		wire_put_u8(&w, (uint8_t)(record->marks | MARK_CARRIED));
	else
		wire_put_u8(&w, record->marks);
	wire_put_u8(&w,
		    (uint8_t)(record->mount_level | (record->is_replaced != 0 ? REPLACED_BIT : 0)));
	wire_put_u8(&w, record->root_depth);
	assert(w.used == STATE_RECORD_BYTES - CHECKSUM_SIZE);
	write_with_checksum(out, bytes, sizeof(bytes));
}
