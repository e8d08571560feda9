/*
 * Examines one segment (file) of the write-ahead log while the log is being opened. It loads the
 * segment into memory, repairs data that is stored twice from whichever copy is intact, and
 * determines up to which record the log was durable.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "os/fd.h"
#include "storage/wal.h"
#include "storage/wal_state.h"

#include "base/banned.h"

void wal_repair_copy(struct wal_replay *p, uint32_t from, uint32_t to, uint32_t size)
{
	if (memcmp(p->bytes + from, p->bytes + to, size) == 0)
		return;
	p->report->repaired_copies += p->number <= p->w->durable;
	memcpy(p->bytes + to, p->bytes + from, size);
	if (p->config->is_read_only)
		return;
	p->repairs = mem_room(p->repairs, p->repair_count, &p->repair_cap, sizeof(p->repairs[0]));
	p->repairs[p->repair_count++] =
		(struct wal_repair){ .segment = p->segment.number,
				     .offset = to,
				     .size = size,
				     .bytes = mem_copy(p->bytes + to, size) };
}

void wal_write_repairs(const struct wal_replay *p)
{
	for (size_t i = 0; i < p->repair_count; i++) {
		const struct wal_repair *repair = &p->repairs[i];

		for (size_t k = 0; k < p->w->segment_count; k++) {
			struct wal_segment *s = &p->w->segments[k];

			if (s->number != repair->segment)
				continue;
			/* If the repair fails, the intact copy still exists. */
			(void)!fd_write_at(s->fd, span_of(repair->bytes, repair->size),
					   repair->offset);
			s->needs_sync = true;
		}
	}
}

void wal_free_repairs(struct wal_replay *p)
{
	for (size_t i = 0; i < p->repair_count; i++)
		mem_free(p->repairs[i].bytes);
	mem_free(p->repairs);
}

int wal_load_segment(struct wal_replay *p, uint64_t number, bool *is_valid)
{
	char *path = wal_segment_path(p->w, number);
	int fd = fd_open(path, p->config->is_read_only ? O_RDONLY : O_RDWR, 0);
	uint32_t back;
	struct stat st;
	int64_t n;

	mem_free(path);
	if (fd < 0)
		return fd;
	p->segment = (struct wal_segment){ .number = number, .fd = fd };
	*is_valid = false;
	if (fstat(fd, &st) < 0)
		return -errno;
	if (st.st_size < 4 * WAL_HEADER_BYTES || st.st_size > LIMIT_WAL_SEGMENT_BYTES)
		return 0;
	p->segment.size = (uint32_t)st.st_size;
	if (p->segment.size > p->bytes_cap) {
		p->bytes = mem_resize(p->bytes, p->segment.size, 1);
		p->bytes_cap = p->segment.size;
	}
	n = fd_read_at(fd, p->bytes, p->segment.size, 0);
	if (n < 0)
		return (int)n;
	back = p->segment.size - WAL_HEADER_BYTES;
	*is_valid = wal_head_decode(p->bytes, p->w->seed, &p->head);
	p->number = p->head.first;
	if (*is_valid) {
		wal_repair_copy(p, 0, back, WAL_HEADER_BYTES);
	} else {
		*is_valid = wal_head_decode(p->bytes + back, p->w->seed, &p->head);
		p->number = p->head.first;
		if (*is_valid)
			wal_repair_copy(p, back, 0, WAL_HEADER_BYTES);
	}
	*is_valid = *is_valid && p->head.segment == number && p->head.size == p->segment.size;
	p->segment.first = p->head.first;
	return 0;
}

uint64_t wal_find_durable(const struct wal_replay *p)
{
	uint64_t durable = p->head.durable;
	uint32_t size = p->segment.size, at = WAL_HEADER_BYTES, silence = 0;
	struct wal_header h;

	for (uint32_t n = 0; silence < WAL_SILENCE_MAX && (n + 3) * WAL_HEADER_BYTES <= size; n++) {
		if (!wal_header_decode(p->bytes + wal_copy_at(size, n), p->w->seed, &h)) {
			silence++;
			continue;
		}
		silence = 0;
		if (h.durable > durable)
			durable = h.durable;
	}
	while (at <= size - WAL_HEADER_BYTES && wal_header_decode(p->bytes + at, p->w->seed, &h) &&
	       h.size <= size) {
		uint64_t next = at + WAL_HEADER_BYTES + wal_stored_size(h.type, h.size);

		if (h.durable > durable)
			durable = h.durable;
		if (next > size)
			break;
		at = (uint32_t)next;
	}
	return durable;
}
