/*
 * Snapshots between members. The sender offers a file by its index and size; the receiver says from
 * where on it wants it, again after each chunk, so that what arrived before a link broke is not
 * sent again. A received file is checked as a whole, by loading it, before the core hears of it.
 *
 *	offer: u64 index, u64 size          want: u64 index, u64 offset (UINT64_MAX: it is loaded)
 *	chunk: u64 index, u64 offset, bytes
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "codec/wire.h"
#include "os/fd.h"
#include "replica/snapshot_load.h"
#include "replica/state.h"
#include "storage/snapshot_file.h"

#include "base/banned.h"

enum {
	CHUNK_BYTES = 512 << 10
};

/* One that goes to a peer. */
struct replica_sending {
	struct replica_sending *next;
	uint64_t peer, session, index, size;
	int fd;
};

struct offer {
	uint64_t peer, session, index, size;
};

/* The one that comes. */
struct replica_receiving {
	struct replica *r;
	struct offer offer;
	struct offer next; /* came while the disk was busy, and takes its place; peer 0: none */
	uint64_t offset;
	int fd;
	char *chunk; /* on its way to the disk */
	size_t chunk_size;
	enum {
		RECEIVING,
		WRITING,
		LOADING,
		LOADED, /* the core may ask for it */
		INSTALLING
	} stage;
	struct cluster_state state;
	uint64_t epoch; /* of the state, which moves on */
	struct core_membership membership;
	int error;
};

/* --- sending */

/* Takes it off the list and tells the core what became of it. */
static void end_sending(struct replica *r, struct replica_sending *s, bool is_ok)
{
	struct core_event event = { .type = CORE_SNAPSHOT,
				    .snapshot = CORE_SNAPSHOT_SENT,
				    .peer = s->peer,
				    .index = s->index,
				    .is_ok = is_ok };

	for (struct replica_sending **at = &r->sending; *at != NULL; at = &(*at)->next)
		if (*at == s) {
			*at = s->next;
			break;
		}
	(void)fd_close(s->fd); /* read only */
	mem_free(s);
	r->sent_ms = loop_now_ms(r->config.loop);
	replica_step(r, event);
}

void replica_send_snapshot(struct replica *r, const struct core_effect *e)
{
	struct replica_sending *s = mem_zalloc(1, sizeof(*s));
	char *path = snapshot_path(r->config.dir, r->snapshot_index);
	struct stat st;

	*s = (struct replica_sending){ .next = r->sending,
				       .peer = e->peer,
				       .session = e->session,
				       .index = r->snapshot_index,
				       .fd = fd_open(path, O_RDONLY, 0) };
	mem_free(path);
	r->sending = s;
	if (s->fd < 0 || fstat(s->fd, &st) < 0 || replica_session(r, s->peer) != s->session) {
		end_sending(r, s, false);
		return;
	}
	s->size = (uint64_t)st.st_size;
	replica_send(r, s->peer, s->session, REPLICA_FRAME_OFFER, (uint64_t[]){ s->index, s->size },
		     2, span_of(NULL, 0));
}

void replica_on_want(struct replica *r, uint64_t peer, struct span payload)
{
	struct wire w = wire_reader(payload);
	uint64_t index = wire_u64(&w), offset = wire_u64(&w);
	struct replica_sending *s = r->sending;
	char *bytes;
	int64_t n;

	while (s != NULL && (s->peer != peer || s->index != index))
		s = s->next;
	if (wire_done(&w) < 0 || s == NULL)
		return;
	if (offset >= s->size) {
		end_sending(r, s, offset == UINT64_MAX);
		return;
	}
	bytes = mem_alloc(CHUNK_BYTES);
	n = fd_read_at(s->fd, bytes, CHUNK_BYTES, offset);
	if (n > 0)
		replica_send(r, peer, s->session, REPLICA_FRAME_CHUNK,
			     (uint64_t[]){ index, offset }, 2, span_of(bytes, (size_t)n));
	else
		end_sending(r, s, false);
	mem_free(bytes);
}

/* --- receiving */

static void end_receiving(struct replica *r)
{
	struct replica_receiving *in = r->receiving;

	r->receiving = NULL;
	cluster_state_release(&in->state);
	(void)fd_close(in->fd); /* what counts was synced */
	mem_free(in->chunk);
	mem_free(in);
}

static void want(struct replica *r, uint64_t offset)
{
	const struct offer *o = &r->receiving->offer;

	if (replica_session(r, o->peer) == o->session)
		replica_send(r, o->peer, o->session, REPLICA_FRAME_WANT,
			     (uint64_t[]){ o->index, offset }, 2, span_of(NULL, 0));
}

static void accept_offer(struct replica *r, const struct offer *offer)
{
	struct replica_receiving *in = mem_zalloc(1, sizeof(*in));
	char *path = snapshot_part_path(r->config.dir, offer->index);
	struct stat st;

	*in = (struct replica_receiving){ .r = r,
					  .offer = *offer,
					  .fd = fd_open(path, O_RDWR | O_CREAT, 0600) };
	mem_free(path);
	r->receiving = in;
	if (in->fd < 0 || fstat(in->fd, &st) < 0) {
		want(r, offer->size); /* no: the sender gives up */
		end_receiving(r);
		return;
	}
	/* What a broken link left is still good; a whole one is checked again by its last chunk. */
	if (offer->size > 0 && (uint64_t)st.st_size < offer->size)
		in->offset = (uint64_t)st.st_size;
	want(r, in->offset);
}

void replica_on_offer(struct replica *r, uint64_t peer, uint64_t session, struct span payload)
{
	struct wire w = wire_reader(payload);
	struct offer offer = {
		.peer = peer, .session = session, .index = wire_u64(&w), .size = wire_u64(&w)
	};

	if (wire_done(&w) < 0)
		return;
	if (r->receiving != NULL && r->receiving->stage == WRITING)
		r->receiving->next = offer;
	if (r->receiving != NULL && r->receiving->stage != RECEIVING)
		return;
	if (r->receiving != NULL)
		end_receiving(r);
	accept_offer(r, &offer);
}

static void load(void *arg)
{
	struct replica_receiving *in = arg;
	char *path = snapshot_part_path(in->r->config.dir, in->offer.index);

	in->error = fd_sync(in->fd);
	if (in->error == 0)
		in->error = snapshot_load(path, &in->state);
	if (in->error == 0 && in->state.applied != in->offer.index)
		in->error = -EBADMSG;
	if (in->error < 0)
		(void)unlink(path); /* from the start the next time */
	mem_free(path);
}

static void loaded(void *arg)
{
	struct replica_receiving *in = arg;
	struct replica *r = in->r;

	if (in->error < 0 || r->has_failed) {
		want(r, in->offer.size);
		end_receiving(r);
		return;
	}
	in->stage = LOADED;
	in->epoch = in->state.epoch;
	in->membership = in->state.membership;
	replica_step(r, (struct core_event){ .type = CORE_SNAPSHOT,
					     .snapshot = CORE_SNAPSHOT_RECEIVED,
					     .peer = in->offer.peer,
					     .index = in->offer.index,
					     .epoch = in->epoch,
					     .membership = &in->membership });
	want(r, UINT64_MAX);
	if (!r->awaits_install)
		end_receiving(r);
}

/*
 * On another thread, for a disk that has much to do lets its writers wait; and down to the disk at
 * once, so that the sync of the whole does not stand in the way of others.
 */
static void write_chunk(void *arg)
{
	struct replica_receiving *in = arg;

	in->error = fd_write_at(in->fd, span_of(in->chunk, in->chunk_size), in->offset);
	if (in->error == 0)
		in->error = fd_write_out(in->fd, in->offset, in->chunk_size);
}

static void chunk_written(void *arg)
{
	struct replica_receiving *in = arg;
	struct replica *r = in->r;
	struct offer next = in->next;

	/* Else it would be sent again for ever, and a full disk has no room for the log either. */
	if (in->error < 0)
		replica_fail(r, "cannot keep a snapshot", in->error);
	in->offset += in->chunk_size;
	mem_free(in->chunk);
	in->chunk = NULL;
	in->stage = RECEIVING;
	if (r->has_failed || next.peer != 0 ||
	    replica_session(r, in->offer.peer) != in->offer.session) {
		end_receiving(r);
		if (!r->has_failed && next.peer != 0 &&
		    replica_session(r, next.peer) == next.session)
			accept_offer(r, &next);
	} else if (in->offset < in->offer.size) {
		want(r, in->offset);
	} else {
		in->stage = LOADING;
		loop_work(r->config.loop, load, loaded, in);
	}
}

void replica_on_chunk(struct replica *r, uint64_t peer, struct span payload)
{
	struct replica_receiving *in = r->receiving;
	struct wire w = wire_reader(payload);
	uint64_t index = wire_u64(&w), offset = wire_u64(&w);
	struct span bytes = wire_raw(&w, w.left);

	if (wire_done(&w) < 0 || in == NULL || in->stage != RECEIVING || in->offer.peer != peer ||
	    in->offer.index != index || in->offset != offset || bytes.len > in->offer.size - offset)
		return;
	in->chunk = mem_copy(bytes.data, bytes.len);
	in->chunk_size = bytes.len;
	in->stage = WRITING;
	loop_work(r->config.loop, write_chunk, chunk_written, in);
}

/* --- putting it in place */

static void install(void *arg)
{
	struct replica_receiving *in = arg;

	in->error = snapshot_accept(in->r->config.dir, in->offer.index);
	if (in->error == 0)
		snapshot_clean(in->r->config.dir, in->offer.index);
}

static void release_old(void *arg)
{
	cluster_state_release(arg);
}

static void free_old(void *arg)
{
	mem_free(arg);
}

/* The state of another member is ours now. The old one may have millions of keys to let go. */
static void replace_state(struct replica *r, struct cluster_state *state)
{
	struct cluster_state *old = mem_alloc(sizeof(*old));

	replica_abandon_snapshot(r); /* of the old one */
	*old = r->state;
	r->state = *state;
	*state = (struct cluster_state){ 0 };
	replica_read_members(r);
	replica_note_hash(r);
	replica_leases_replaced(r);
	replica_drop_applied(r);
	if (r->commit < r->state.applied)
		r->commit = r->state.applied;
	if (r->forget_next <= r->state.applied)
		r->forget_next = r->state.applied + 1;
	for (size_t i = 0; i < REPLICA_HOOKS_MAX; i++)
		if (r->on_replaced[i].call != NULL)
			r->on_replaced[i].call(r->on_replaced[i].arg);
	loop_work(r->config.loop, release_old, free_old, old);
}

static void installed(void *arg)
{
	struct replica_receiving *in = arg;
	struct replica *r = in->r;
	struct core_event event = { .type = CORE_SNAPSHOT, .snapshot = CORE_SNAPSHOT_INSTALLED };

	if (in->error < 0) {
		replica_fail(r, "cannot keep a snapshot", in->error);
		end_receiving(r);
		return;
	}
	if (in->offer.index > r->state.applied)
		replace_state(r, &in->state);
	/* Our own log has a gap before it: no older one is of any use. */
	r->snapshot_index = r->older_index = in->offer.index;
	replica_note_base(r, in->offer.index);
	event.index = in->offer.index;
	event.epoch = in->epoch;
	event.membership = &in->membership;
	r->awaits_install = false;
	replica_step(r, event);
	end_receiving(r);
}

void replica_install(struct replica *r, const struct core_effect *e)
{
	struct replica_receiving *in = r->receiving;

	if (in == NULL || in->stage != LOADED || in->offer.index != e->index) {
		replica_fail(r, "the core wants a snapshot that is not there", -ENOENT);
		return;
	}
	in->stage = INSTALLING;
	loop_work(r->config.loop, install, installed, in);
}

void replica_link_lost(struct replica *r, uint64_t peer, uint64_t session)
{
	struct replica_sending *s = r->sending, *next;

	for (; s != NULL; s = next) {
		next = s->next;
		if (s->peer == peer && s->session == session)
			end_sending(r, s, false);
	}
	if (r->receiving != NULL && r->receiving->stage == RECEIVING &&
	    r->receiving->offer.session == session)
		end_receiving(r);
}

void replica_release_transfer(struct replica *r)
{
	while (r->sending != NULL) {
		struct replica_sending *s = r->sending;

		r->sending = s->next;
		(void)fd_close(s->fd); /* read only */
		mem_free(s);
	}
	if (r->receiving != NULL)
		end_receiving(r);
}
