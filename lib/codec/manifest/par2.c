/*
 * Parses and writes the packets of PAR2 files, which describe a "recovery set": a group of files
 * that are protected by the same recovery data.
 *
 * Implements the Parity Volume Set Specification 2.0. The files of a set are sorted by their IDs,
 * which are compared as 128-bit little-endian integers. The slices (blocks) of the files are
 * numbered in that order.
 */
#include "codec/manifest/par2.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/path.h"
#include "codec/little_endian.h"
#include "collections/map.h"

#include "base/banned.h"

enum {
	ID_BYTES = 16,
	TYPE_BYTES = 16,
	MAIN_HEAD_BYTES = 12,
	FILE_HEAD_BYTES = 56,
	CHECKSUM_BYTES = 20
};

static const char magic[8] = { 'P', 'A', 'R', '2', '\0', 'P', 'K', 'T' };

static const char types[PAR2_OTHER][TYPE_BYTES + 1] = {
	[PAR2_MAIN] = "PAR 2.0\0Main\0\0\0\0",      [PAR2_FILE] = "PAR 2.0\0FileDesc",
	[PAR2_CHECKSUMS] = "PAR 2.0\0IFSC\0\0\0\0", [PAR2_RECOVERY] = "PAR 2.0\0RecvSlic",
	[PAR2_CREATOR] = "PAR 2.0\0Creator\0",      [PAR2_MEMBERS] = "holdfast\0Members",
};

/* The metadata collected from packets, in arrival order. */
struct par2_packets {
	struct map by_id; /* maps a file ID to its index in `files` */
	struct par2_file *files;
	size_t file_cap, slices_read;
	char *ids; /* the file IDs in the main packet, or NULL until it is read */
	size_t id_count;
};

static_assert(sizeof(struct md5) == ID_BYTES, "a hash is stored as it is");

static void put_number(char *bytes, size_t size, uint64_t value)
{
	for (size_t i = 0; i < size; i++)
		bytes[i] = (char)(uint8_t)(value >> (8 * i));
}

static void add_number(struct buf *b, size_t size, uint64_t value)
{
	char bytes[8];

	put_number(bytes, size, value);
	buf_add(b, span_of(bytes, size));
}

bool par2_header_read(const char bytes[static PAR2_HEADER_BYTES], struct par2_header *header)
{
	struct par2_header h = { .size = little_endian_read(bytes + 8, 8) };

	if (memcmp(bytes, magic, sizeof(magic)) != 0 || h.size < PAR2_HEADER_BYTES ||
	    h.size % 4 != 0)
		return false;
	memcpy(&h.hash, bytes + 16, ID_BYTES);
	memcpy(&h.set, bytes + 32, ID_BYTES);
	while (h.type < PAR2_OTHER && memcmp(bytes + 48, types[h.type], TYPE_BYTES) != 0)
		h.type++;
	*header = h;
	return true;
}

size_t par2_find(struct span bytes)
{
	const char *found = memmem(bytes.data, bytes.len, magic, sizeof(magic));

	return found == NULL ? bytes.len : (size_t)(found - bytes.data);
}

uint32_t par2_exponent(const char bytes[static 4])
{
	return (uint32_t)little_endian_read(bytes, 4);
}

struct par2_set *par2_new(void)
{
	struct par2_set *set = mem_zalloc(1, sizeof(*set));

	set->packets = mem_zalloc(1, sizeof(*set->packets));
	map_init(&set->packets->by_id, 0);
	return set;
}

static void free_files(struct par2_file *files, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		mem_free(files[i].name);
		mem_free(files[i].slices);
	}
	mem_free(files);
}

void par2_free(struct par2_set *set)
{
	if (set == NULL)
		return;
	free_files(set->packets->files, set->packets->by_id.count);
	free_files(set->files, set->file_count);
	map_release(&set->packets->by_id);
	mem_free(set->packets->ids);
	mem_free(set->packets);
	mem_free(set);
}

/* Return the file with this ID, creating it if necessary. Return NULL if there are too many. */
static struct par2_file *file_of(struct par2_packets *p, struct span id)
{
	const uint64_t *found = map_find(&p->by_id, id);
	size_t index = p->by_id.count;

	if (found != NULL)
		return &p->files[*found];
	if (index == LIMIT_PAR2_FILES)
		return NULL;
	p->files = mem_room(p->files, index, &p->file_cap, sizeof(*p->files));
	(void)map_add(&p->by_id, id, index); /* the ID is known to be new */
	p->files[index] = (struct par2_file){ .size = 0 };
	memcpy(&p->files[index].id, id.data, ID_BYTES);
	return &p->files[index];
}

/*
 * Store the main packet, whose body is the slice size (8 bytes), the number of files (4 bytes) and
 * their IDs. Return 0 or -EBADMSG.
 */
static int add_main(struct par2_set *set, struct span body, struct err *err)
{
	struct par2_packets *p = set->packets;
	uint64_t slice_size, count;

	if (p->ids != NULL)
		return 0; /* a duplicate */
	if (body.len < MAIN_HEAD_BYTES)
		return err_set(err, -EBADMSG, "the main packet is truncated");
	slice_size = little_endian_read(body.data, 8);
	count = little_endian_read(body.data + 8, 4);
	if (slice_size == 0 || slice_size % 4 != 0 || slice_size > LIMIT_PAR2_SLICE_BYTES)
		return err_set(err, -EBADMSG, "the block size %llu is not supported",
			       (unsigned long long)slice_size);
	if (count == 0 || count > LIMIT_PAR2_FILES || count * ID_BYTES > body.len - MAIN_HEAD_BYTES)
		return err_set(err, -EBADMSG, "the main packet has no list of files");
	set->slice_size = slice_size;
	p->id_count = count;
	p->ids = mem_copy(body.data + MAIN_HEAD_BYTES, count * ID_BYTES);
	return 0;
}

/*
 * Store a file description packet. Its body is the file ID, the MD5 of the file, the MD5 of its
 * first 16 KiB (16 bytes each), the size (8 bytes) and the name. Return 0 or -EBADMSG.
 */
static int add_description(struct par2_packets *p, struct span body, struct err *err)
{
	struct par2_file *file;

	if (body.len <= FILE_HEAD_BYTES)
		return err_set(err, -EBADMSG, "a file has no name");
	file = file_of(p, span_of(body.data, ID_BYTES));
	if (file == NULL)
		return err_set(err, -EBADMSG, "more than %d files", LIMIT_PAR2_FILES);
	if (file->name != NULL)
		return 0; /* a duplicate */
	memcpy(&file->md5, body.data + 16, ID_BYTES);
	memcpy(&file->md5_first, body.data + 32, ID_BYTES);
	file->size = little_endian_read(body.data + 48, 8);
	file->name = mem_copy(body.data + FILE_HEAD_BYTES, body.len - FILE_HEAD_BYTES);
	return 0;
}

/*
 * Store a checksum packet, whose body is a file ID followed by an MD5 and a CRC-32 for each slice
 * of that file. Return 0 or -EBADMSG.
 */
static int add_checksums(struct par2_packets *p, struct span body, struct err *err)
{
	size_t count = body.len < ID_BYTES ? 0 : (body.len - ID_BYTES) / CHECKSUM_BYTES;
	struct par2_file *file;

	if (count == 0)
		return 0;
	file = file_of(p, span_of(body.data, ID_BYTES));
	if (file == NULL)
		return err_set(err, -EBADMSG, "more than %d files", LIMIT_PAR2_FILES);
	if (file->slices != NULL) /* each volume repeats this packet */
		return 0;
	if (count > PAR2_SLICES_MAX - p->slices_read)
		return err_set(err, -EBADMSG, "more than %d blocks", PAR2_SLICES_MAX);
	p->slices_read += count;
	file->slice_count = count;
	file->slices = mem_zalloc(count, sizeof(*file->slices));
	for (size_t i = 0; i < count; i++) {
		const char *from = body.data + ID_BYTES + i * CHECKSUM_BYTES;

		memcpy(&file->slices[i].md5, from, ID_BYTES);
		file->slices[i].crc = (uint32_t)little_endian_read(from + ID_BYTES, 4);
	}
	return 0;
}

int par2_add(struct par2_set *set, enum par2_type type, struct span body, struct err *err)
{
	switch (type) {
	case PAR2_MAIN:
		return add_main(set, body, err);
	case PAR2_FILE:
		return add_description(set->packets, body, err);
	case PAR2_CHECKSUMS:
		return add_checksums(set->packets, body, err);
	case PAR2_RECOVERY:
	case PAR2_CREATOR:
	case PAR2_MEMBERS:
	case PAR2_OTHER:
		return 0;
	}
	return 0;
}

uint64_t par2_slices_of(uint64_t size, uint64_t slice_size)
{
	return size / slice_size + (size % slice_size != 0);
}

/* Check that a file listed in the main packet has a description, a safe name and checksums. */
static int check_file(const struct par2_set *set, const struct par2_file *file, struct err *err)
{
	if (file == NULL || file->name == NULL)
		return err_set(err, -EBADMSG, "the description of a file is missing");
	if (!path_is_inside(span_str(file->name)))
		return err_set(err, -EBADMSG, "the name %s does not stay inside the directory",
			       file->name);
	if (par2_slices_of(file->size, set->slice_size) != file->slice_count)
		return err_set(err, -EBADMSG, "the checksums of %s are missing", file->name);
	return 0;
}

int par2_finish(struct par2_set *set, struct err *err)
{
	struct par2_packets *p = set->packets;

	if (p->ids == NULL)
		return err_set(err, -EBADMSG, "the main packet is missing");
	set->files = mem_zalloc(p->id_count, sizeof(*set->files));
	/* Move the files from the order of arrival into that of the main packet's list of IDs. */
	for (size_t i = 0; i < p->id_count; i++) {
		const uint64_t *index =
			map_find(&p->by_id, span_of(p->ids + i * ID_BYTES, ID_BYTES));
		struct par2_file *file = index == NULL ? NULL : &p->files[*index];
		int r = check_file(set, file, err); /* fails for NULL */

		if (r < 0)
			return r;
		file->slice_first = set->slice_count;
		set->slice_count += file->slice_count;
		set->files[set->file_count++] = *file;
		/* Ownership has moved, so a duplicate ID is reported as missing. */
		file->name = NULL;
		file->slices = NULL;
	}
	return 0;
}

struct par2_file *par2_add_file(struct par2_set *set)
{
	set->files = mem_resize(set->files, set->file_count + 1, sizeof(*set->files));
	set->files[set->file_count] = (struct par2_file){ .size = 0 };
	return &set->files[set->file_count++];
}

void par2_split(struct par2_set *set, uint64_t slice_size)
{
	set->slice_size = slice_size;
	for (size_t f = 0; f < set->file_count; f++) {
		struct par2_file *file = &set->files[f];

		file->slice_count = (size_t)par2_slices_of(file->size, slice_size);
		file->slices = mem_zalloc(file->slice_count, sizeof(*file->slices));
	}
}

static int compare_ids(const void *left, const void *right)
{
	const struct par2_file *a = left, *b = right;

	for (unsigned i = 4; i > 0; i--)
		if (a->id.words[i - 1] != b->id.words[i - 1])
			return a->id.words[i - 1] < b->id.words[i - 1] ? -1 : 1;
	return 0;
}

static struct md5 id_of(const struct par2_file *file)
{
	struct buf b = BUF_INIT(LIMIT_PAR2_PACKET_BYTES);
	struct md5 id;

	buf_add(&b, span_of(&file->md5_first, ID_BYTES));
	add_number(&b, 8, file->size);
	buf_add_str(&b, file->name);
	id = md5(buf_span(&b));
	buf_release(&b);
	return id;
}

static void write_main(const struct par2_set *set, struct buf *body)
{
	add_number(body, 8, set->slice_size);
	add_number(body, 4, set->file_count);
	for (size_t i = 0; i < set->file_count; i++)
		buf_add(body, span_of(&set->files[i].id, ID_BYTES));
}

void par2_seal(struct par2_set *set)
{
	struct buf body = BUF_INIT(LIMIT_PAR2_PACKET_BYTES);

	for (size_t i = 0; i < set->file_count; i++)
		set->files[i].id = id_of(&set->files[i]);
	qsort(set->files, set->file_count, sizeof(*set->files), compare_ids);
	for (size_t i = 0; i < set->file_count; i++) {
		set->files[i].slice_first = set->slice_count;
		set->slice_count += set->files[i].slice_count;
	}
	write_main(set, &body);
	set->id = md5(buf_span(&body));
	buf_release(&body);
}

static void put_header(const struct par2_set *set, enum par2_type type, uint64_t size,
		       char header[static PAR2_HEADER_BYTES])
{
	memset(header, 0, PAR2_HEADER_BYTES);
	memcpy(header, magic, sizeof(magic));
	put_number(header + 8, 8, size);
	memcpy(header + 32, &set->id, ID_BYTES);
	memcpy(header + 48, types[type], TYPE_BYTES);
}

void par2_put_hash(char *packet, const struct md5 *hash)
{
	memcpy(packet + 16, hash, ID_BYTES);
}

void par2_write_packet(const struct par2_set *set, enum par2_type type, struct buf *body,
		       struct buf *to)
{
	char header[PAR2_HEADER_BYTES];
	size_t start = to->size;
	struct md5 hash;

	while (body->size % 4 != 0)
		buf_add_char(body, '\0');
	put_header(set, type, PAR2_HEADER_BYTES + body->size, header);
	buf_add(to, span_of(header, sizeof(header)));
	buf_add(to, buf_span(body));
	buf_reset(body);
	if (buf_error(to) < 0)
		return;
	/* The packet's hash covers everything after the hash field. Fill it in afterwards. */
	hash = md5(span_from(buf_span(to), start + PAR2_HASHED_FROM));
	par2_put_hash(to->data + start, &hash);
}

/* Append the two packets about a file: its description, and the checksums of its slices. */
static void write_file(const struct par2_set *set, const struct par2_file *file, struct buf *to)
{
	struct buf body = BUF_INIT(LIMIT_PAR2_PACKET_BYTES);

	buf_add(&body, span_of(&file->id, ID_BYTES));
	buf_add(&body, span_of(&file->md5, ID_BYTES));
	buf_add(&body, span_of(&file->md5_first, ID_BYTES));
	add_number(&body, 8, file->size);
	buf_add_str(&body, file->name);
	par2_write_packet(set, PAR2_FILE, &body, to); /* this empties body */
	buf_add(&body, span_of(&file->id, ID_BYTES));
	for (size_t i = 0; i < file->slice_count; i++) {
		buf_add(&body, span_of(&file->slices[i].md5, ID_BYTES));
		add_number(&body, 4, file->slices[i].crc);
	}
	par2_write_packet(set, PAR2_CHECKSUMS, &body, to);
	buf_release(&body);
}

void par2_write(const struct par2_set *set, const char *creator, struct buf *to)
{
	struct buf body = BUF_INIT(LIMIT_PAR2_PACKET_BYTES);

	write_main(set, &body);
	par2_write_packet(set, PAR2_MAIN, &body, to);
	for (size_t i = 0; i < set->file_count; i++)
		write_file(set, &set->files[i], to);
	buf_add_str(&body, creator);
	par2_write_packet(set, PAR2_CREATOR, &body, to);
	buf_release(&body);
}

void par2_recovery_head(const struct par2_set *set, uint32_t exponent,
			char head[static PAR2_RECOVERY_HEAD_BYTES])
{
	put_header(set, PAR2_RECOVERY, PAR2_RECOVERY_HEAD_BYTES + set->slice_size, head);
	put_number(head + PAR2_HEADER_BYTES, 4, exponent);
}
