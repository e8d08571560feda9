/*
 * Encodes and decodes the PAR2 packet that lists the files ("members") of a recovery set.
 *
 * To keep the packet small, each name omits the prefix that it shares with the previous name. The
 * size matters because each set stores the packet twice, and every `ckcheck update` reads the
 * packets of all sets.
 */
#include "bin/ckcheck/recovery/member_packet.h"

#include <string.h>

#include "base/path.h"
#include "codec/digest/digest.h"
#include "codec/manifest/par2.h"
#include "codec/wire_buf.h"

#include "base/banned.h"

int member_packet_write(const struct member_packet_head *head,
			const struct member_packet_entry *entries, struct buf *body)
{
	struct wire_writer w = wire_buf(body);
	struct span previous = SPAN_LITERAL("");

	wire_put_u64(&w, head->block_size);
	wire_put_u16(&w, (uint16_t)head->recovery_count);
	wire_put_u8(&w, (uint8_t)head->redundancy);
	wire_put_u16(&w, (uint16_t)head->member_count);
	wire_put_bytes(&w, head->base);
	for (size_t i = 0; i < head->member_count; i++) {
		const struct member_packet_entry *e = &entries[i];
		size_t shared = 0;

		while (shared < previous.len && shared < e->name.len &&
		       previous.data[shared] == e->name.data[shared])
			shared++;
		wire_put_u16(&w, (uint16_t)shared);
		wire_put_u16(&w, (uint16_t)(e->name.len - shared));
		wire_put_raw(&w, span_from(e->name, shared));
		wire_put_u64(&w, e->size);
		wire_put_u8(&w, (uint8_t)e->digest.len);
		wire_put_raw(&w, e->digest);
		previous = e->name;
	}
	return wire_end(&w);
}

bool member_packet_open(struct member_packet_reader *p, struct span body)
{
	struct member_packet_head *h = &p->head;

	p->wire = wire_reader(body);
	p->read_count = p->name_size = 0;
	p->block_count = 0;
	h->block_size = wire_u64(&p->wire);
	h->recovery_count = wire_u16(&p->wire);
	h->redundancy = wire_u8(&p->wire);
	h->member_count = wire_u16(&p->wire);
	h->base = wire_bytes(&p->wire, LIMIT_SET_NAME_BYTES);
	/* PAR2 requires a block size that is a multiple of 4. The redundancy is in percent. */
	return wire_error(&p->wire) == 0 && h->block_size > 0 && h->block_size % 4 == 0 &&
	       h->block_size <= LIMIT_PAR2_SLICE_BYTES && h->recovery_count > 0 &&
	       h->redundancy > 0 && h->redundancy <= 100 && h->member_count > 0 &&
	       h->member_count <= LIMIT_SET_MEMBERS && member_packet_is_base(h->base);
}

/* Replace p->name with the next name. Return false unless it is safe and follows the previous. */
static bool read_name(struct member_packet_reader *p)
{
	size_t shared = wire_u16(&p->wire);
	struct span rest = wire_raw(&p->wire, wire_u16(&p->wire));

	if (rest.len == 0 || shared > p->name_size || rest.len > sizeof(p->name) - shared)
		return false;
	/* The names must ascend, so the first byte that differs must be greater. */
	if (shared < p->name_size && (uint8_t)rest.data[0] <= (uint8_t)p->name[shared])
		return false;
	memcpy(p->name + shared, rest.data, rest.len);
	p->name_size = shared + rest.len;
	return path_is_inside(span_of(p->name, p->name_size));
}

bool member_packet_next(struct member_packet_reader *p, struct member_packet_entry *entry_out)
{
	struct member_packet_entry e;
	uint64_t blocks;

	if (p->read_count == p->head.member_count || !read_name(p))
		return false;
	e.name = span_of(p->name, p->name_size);
	e.size = wire_u64(&p->wire);
	e.digest = wire_raw(&p->wire, wire_u8(&p->wire));
	blocks = par2_slices_of(e.size, p->head.block_size);
	if (e.digest.len == 0 || e.digest.len > LIMIT_DIGEST_BYTES)
		return false;
	if (blocks == 0)
		return false; /* a set has no empty files */
	if (blocks > PAR2_SLICES_MAX - p->block_count)
		return false;
	p->block_count += (uint32_t)blocks;
	p->read_count++;
	*entry_out = e;
	return true;
}

bool member_packet_is_base(struct span base)
{
	return base.len == 0 ||
	       (base.len <= LIMIT_SET_NAME_BYTES && base.data[base.len - 1] == '/' &&
		span_find(base, '\0') == base.len);
}
