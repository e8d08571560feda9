/*
 * Reads the intact packets of one PAR2 volume, and skips the corrupt ones.
 *
 * Packets are normally contiguous, so the reader follows their headers from one packet to the next,
 * and then checks the MD5s of that run of packets together with multi-buffer MD5. If one of them is
 * corrupt and another packet turns up inside it, that packet is hashed separately.
 *
 * Every volume repeats two small packets for each file of the set, so small reads go through a
 * window of the volume.
 */
#include "bin/ckcheck/par2/packets.h"

#include <string.h>

#include "base/mem.h"
#include "codec/digest/digest_many.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	MAGIC_BYTES = 8,
	SECTOR_BYTES = 4096,
	CHAIN_MAX = 128,
	AT_ONCE = DIGEST_MANY_BATCH,
	PIECE_BYTES = 16 << 10,
	ROW_BYTES = PIECE_BYTES + 64, /* padded so that rows map to different cache sets */
	ROOM_BYTES = AT_ONCE * ROW_BYTES
};

struct packet {
	uint64_t offset;
	struct par2_header header;
	struct digest_stream stream;
	struct md5 hash;
	bool is_ended, is_unreadable;
};

struct scan {
	struct packet_reader *packets;
	struct packet chain[CHAIN_MAX];
	size_t count, next; /* length of chain, and the next index to examine */
	uint64_t chain_end;
	char buffer[ROOM_BYTES];
};

static bool is_in_window(const struct packet_reader *p, size_t size, uint64_t offset)
{
	return offset >= p->window.offset && offset + size <= p->window.offset + p->window.size;
}

static void move_window(struct packet_reader *p, uint64_t offset)
{
	const int64_t n = fd_read_at(p->fd, p->window.bytes, sizeof(p->window.bytes), offset);

	p->window.offset = offset;
	p->window.size = n < 0 ? 0 : (size_t)n;
	p->window.has_failed = n < 0;
}

/* After an error, read only what is asked for, to save the packets next to a bad sector. */
int64_t packets_read_at(struct packet_reader *p, char *to, size_t size, uint64_t offset)
{
	if (size < SECTOR_BYTES && !p->window.has_failed && !is_in_window(p, size, offset))
		move_window(p, offset);
	if (!is_in_window(p, size, offset))
		return fd_read_at(p->fd, to, size, offset);
	memcpy(to, p->window.bytes + (offset - p->window.offset), size);
	return (int64_t)size;
}

static int64_t read_at(struct packet_reader *p, char *to, size_t size, uint64_t offset)
{
	int64_t n = packets_read_at(p, to, size, offset);

	if (n < 0)
		p->error = (int)n;
	return n;
}

/*
 * Read the header at `offset`. Return false unless it is valid and the packet fits in the volume.
 */
static bool begin_packet(struct packet_reader *p, uint64_t offset, struct packet *packet)
{
	char bytes[PAR2_HEADER_BYTES];

	*packet = (struct packet){ .offset = offset };
	return p->size - offset >= sizeof(bytes) &&
	       read_at(p, bytes, sizeof(bytes), offset) == sizeof(bytes) &&
	       par2_header_read(bytes, &packet->header) && packet->header.size <= p->size - offset;
}

/* Read the next piece of a packet into `to`, and describe it in `out`. Return false on failure. */
static bool read_piece(struct packet_reader *p, struct packet *packet, char *to,
		       struct digest_piece *out)
{
	uint64_t at = PAR2_HASHED_FROM + packet->stream.size, left = packet->header.size - at;
	size_t size = left < PIECE_BYTES ? (size_t)left : PIECE_BYTES;

	packet->is_unreadable = read_at(p, to, size, packet->offset + at) != (int64_t)size;
	packet->is_ended = size == left || packet->is_unreadable;
	*out = (struct digest_piece){ .bytes = span_of(to, size),
				      .stream = &packet->stream,
				      .result = size == left ? (uint8_t *)&packet->hash : NULL };
	progress_add(p->progress, p->path, size);
	return !packet->is_unreadable;
}

/* Compute the MD5s of the packets, advancing up to AT_ONCE of them by one piece in each round. */
static void hash_packets(struct scan *s, struct packet *packets, size_t count)
{
	struct digest_piece pieces[AT_ONCE] = { 0 };
	size_t piece_count;

	do {
		piece_count = 0;
		for (size_t i = 0; i < count && piece_count < AT_ONCE; i++)
			if (!packets[i].is_ended &&
			    read_piece(s->packets, &packets[i], s->buffer + piece_count * ROW_BYTES,
				       &pieces[piece_count]))
				piece_count++;
		digest_many(DIGEST_MD5, pieces, piece_count);
	} while (piece_count > 0);
}

/* Collect the run of contiguous packets that starts at `offset`, and hash them. */
static void read_chain(struct scan *s, uint64_t offset)
{
	s->next = s->count = 0;
	s->chain_end = offset;
	while (s->count < CHAIN_MAX && begin_packet(s->packets, s->chain_end, &s->chain[s->count]))
		s->chain_end += s->chain[s->count++].header.size;
	hash_packets(s, s->chain, s->count);
}

/*
 * Get the packet at `offset` with its computed hash, or return false if there is none. Offsets must
 * increase from call to call.
 */
static bool get_packet(struct scan *s, uint64_t offset, struct packet *packet)
{
	/* s->chain holds a run of contiguous packets that have been hashed in advance. */
	if (offset >= s->chain_end)
		read_chain(s, offset);
	while (s->next < s->count && s->chain[s->next].offset < offset)
		s->next++;
	if (s->next < s->count && s->chain[s->next].offset == offset) {
		*packet = s->chain[s->next];
		return true;
	}
	/* The chain has no packet here, as when `offset` is inside a corrupt one. */
	if (!begin_packet(s->packets, offset, packet))
		return false;
	hash_packets(s, packet, 1);
	return true;
}

/*
 * Return the first offset at or after `offset` where a packet may start, or the volume's size. Skip
 * unreadable regions in exponentially growing steps.
 */
static uint64_t find_packet(struct scan *s, uint64_t offset)
{
	struct packet_reader *p = s->packets;
	uint64_t skip_size = SECTOR_BYTES;
	size_t read_size = MAGIC_BYTES; /* usually a packet starts right at `offset` */

	while (offset + MAGIC_BYTES <= p->size) {
		int64_t n = read_at(p, s->buffer, read_size, offset);
		size_t found;

		if (n < 0) { /* skip from the start of the unreadable sector */
			offset = offset / SECTOR_BYTES * SECTOR_BYTES + skip_size;
			skip_size *= 2;
			continue;
		}
		if (n < MAGIC_BYTES)
			break; /* the file has ended early */
		/* Look for the magic bytes with which every packet starts. */
		found = par2_find(span_of(s->buffer, (size_t)n));
		if (found < (size_t)n)
			return offset + found;
		/* Overlap the reads, in case the magic bytes span two of them. */
		offset += (uint64_t)n - MAGIC_BYTES + 1;
		read_size = SECTOR_BYTES;
		skip_size = SECTOR_BYTES; /* the read succeeded, so reset the backoff */
	}
	return p->size;
}

int packets_read(struct packet_reader *p)
{
	struct scan *s = mem_zalloc(1, sizeof(*s));
	uint64_t offset = 0, corrupt_bytes = 0;
	struct packet packet;
	int r = 0;

	s->packets = p;
	while (r == 0 && corrupt_bytes <= 2 * p->size) {
		offset = find_packet(s, offset);
		if (offset >= p->size)
			break;
		if (!get_packet(s, offset, &packet)) {
			offset++; /* no valid header starts here */
		} else if (packet.is_unreadable ||
			   memcmp(&packet.hash, &packet.header.hash, sizeof(packet.hash)) != 0) {
			/* Its size cannot be trusted, so search on from the next byte. */
			corrupt_bytes += packet.header.size;
			offset++;
		} else {
			r = p->fn(p->context, offset, &packet.header);
			p->intact_bytes += packet.header.size;
			offset += packet.header.size;
		}
	}
	mem_free(s);
	return r;
}
