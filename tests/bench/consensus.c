/*
 * Measures the commit throughput of three consensus cores on one CPU, without I/O. Every message is
 * encoded, and its payloads are copied in and out. Records are durable immediately, and each member
 * reads the entries that it applies.
 *
 *	consensus PROTOCOL COMMITS [--show]
 *
 * --show prints the number of commits per second of CPU time.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/assert.h"
#include "core/consensus/core.h"

enum {
	MEMBERS = 3,
	PAYLOAD_BYTES = 256,
	IN_FLIGHT = 256,
	WINDOW = 4096,
	STORE = 4 * WINDOW, /* payloads retained per member */
	PACKET_BYTES_MAX = CORE_HEAD_BYTES_MAX + CORE_BATCH_ENTRIES_MAX * PAYLOAD_BYTES,
	INBOX_BYTES = 1 << 24, /* capacity for a member's pending packets */
	TURNS_MAX = 1000000 /* extra turns allowed before assuming a hang */
};

struct packet {
	uint64_t from;
	uint32_t head_size, count;
	uint32_t sizes[CORE_BATCH_ENTRIES_MAX];
	uint64_t bytes_size; /* a multiple of 8 */
	uint8_t bytes[];
};

struct member {
	uint64_t id;
	void *core;
	struct core_out out;
	uint64_t *inbox;
	size_t inbox_bytes;
	struct core_blob *blobs;
	uint8_t *payloads;
	uint64_t stored; /* number of blobs stored so far */
	const struct core_blob *log[STORE];
	enum core_kind kinds[STORE];
	uint64_t commit, applied, seq, seen;
	bool is_leader;
};

struct cluster {
	const struct core_ops *ops;
	struct member members[MEMBERS];
	uint64_t now_ms, proposed;
};

static const struct core_blob *store(struct member *m, const uint8_t *bytes, uint32_t size)
{
	struct core_blob *blob = &m->blobs[m->stored % STORE];
	uint8_t *to = m->payloads + m->stored % STORE * PAYLOAD_BYTES;

	assert(size <= PAYLOAD_BYTES);
	memcpy(to, bytes, size);
	*blob = (struct core_blob){ .data = to, .size = size };
	m->stored++;
	return blob;
}

static void send_packet(struct cluster *c, const struct member *from, const struct core_effect *e)
{
	struct member *to = &c->members[e->peer - 1];
	struct packet *p = (struct packet *)(void *)(to->inbox + to->inbox_bytes / 8);
	uint8_t *at = p->bytes + e->head_size;

	assert(to->inbox_bytes + sizeof(*p) + PACKET_BYTES_MAX < INBOX_BYTES);
	p->from = from->id;
	p->head_size = e->head_size;
	p->count = e->entry_count;
	memcpy(p->bytes, e->head, e->head_size);
	for (uint32_t i = 0; i < e->entry_count; i++) {
		const struct core_blob *blob = e->entries[i].blob;

		p->sizes[i] = blob->size;
		memcpy(at, blob->data, blob->size);
		at += blob->size;
	}
	p->bytes_size = (uint64_t)(at - p->bytes + 7) / 8 * 8;
	to->inbox_bytes += sizeof(*p) + p->bytes_size;
}

static void act(struct cluster *c, struct member *m, const struct core_effect *e)
{
	switch ((int)e->type) {
	case CORE_PERSIST:
		m->seq = e->seq;
		for (uint32_t i = 0; i < e->entry_count; i++) {
			m->log[e->entries[i].index % STORE] = e->entries[i].blob;
			m->kinds[e->entries[i].index % STORE] = e->entries[i].kind;
		}
		return;
	case CORE_SEND:
		send_packet(c, m, e);
		return;
	case CORE_COMMIT:
		m->commit = e->index;
		return;
	case CORE_ROLE:
		m->is_leader = e->is_leader;
		return;
	case CORE_OUTCOME:
		assert(e->outcome == CORE_ACCEPTED);
		return;
	default:
		return;
	}
}

static void step(struct cluster *c, struct member *m, struct core_event event)
{
	do {
		event.now_ms = c->now_ms;
		c->ops->step(m->core, &event, &m->out);
		for (uint32_t i = 0; i < m->out.count; i++)
			act(c, m, &m->out.effects[i]);
		event = (struct core_event){ .type = CORE_TIMEOUT };
	} while (m->out.more);
}

static void receive(struct cluster *c, struct member *m)
{
	const struct core_blob *blobs[CORE_BATCH_ENTRIES_MAX];

	for (size_t done = 0; done < m->inbox_bytes;) {
		const struct packet *p = (const struct packet *)(void *)(m->inbox + done / 8);
		const uint8_t *at = p->bytes + p->head_size;

		done += sizeof(*p) + p->bytes_size;
		for (uint32_t i = 0; i < p->count; i++) {
			blobs[i] = store(m, at, p->sizes[i]);
			at += p->sizes[i];
		}
		step(c, m,
		     (struct core_event){ .type = CORE_RECV,
					  .peer = p->from,
					  .session = 1,
					  .head = p->bytes,
					  .head_size = p->head_size,
					  .blobs = blobs,
					  .blob_count = p->count,
					  .is_more = done < m->inbox_bytes });
	}
	m->inbox_bytes = 0;
}

/* Apply the committed entries, and check that their numbers are consecutive. */
static void apply(struct cluster *c, struct member *m)
{
	if (m->applied == m->commit)
		return;
	while (m->applied < m->commit) {
		uint64_t number;

		m->applied++;
		if (m->kinds[m->applied % STORE] != CORE_DATA)
			continue;
		memcpy(&number, m->log[m->applied % STORE]->data, sizeof(number));
		assert(number == m->seen + 1);
		m->seen = number;
	}
	step(c, m, (struct core_event){ .type = CORE_APPLIED, .index = m->applied });
}

static void propose(struct cluster *c, struct member *m, uint64_t last)
{
	uint8_t payload[PAYLOAD_BYTES] = { 0 };

	while (c->proposed < last && c->proposed - m->seen < IN_FLIGHT) {
		c->proposed++;
		memcpy(payload, &c->proposed, sizeof(c->proposed));
		step(c, m,
		     (struct core_event){ .type = CORE_PROPOSE,
					  .kind = CORE_DATA,
					  .blob = store(m, payload, sizeof(payload)),
					  .is_more = c->proposed < last &&
						     c->proposed - m->seen < IN_FLIGHT });
	}
}

static void start(struct cluster *c, const struct core_ops *ops)
{
	struct core_config config = { .cluster = 1,
				      .members.count = MEMBERS,
				      .election_ms = 100,
				      .heartbeat_ms = 20,
				      .window = WINDOW,
				      .pending_max = 2 * IN_FLIGHT,
				      .inflight_max = 64,
				      .batch_bytes = CORE_BATCH_ENTRIES_MAX * PAYLOAD_BYTES };

	c->ops = ops;
	for (uint32_t i = 0; i < MEMBERS; i++)
		config.members.all[i] = (struct core_member){ .id = i + 1, .role = CORE_VOTER };
	for (uint32_t i = 0; i < MEMBERS; i++) {
		struct member *m = &c->members[i];

		m->id = config.self = config.seed = i + 1;
		m->core = malloc(ops->size(&config));
		m->inbox = malloc(INBOX_BYTES);
		m->blobs = malloc(STORE * sizeof(m->blobs[0]));
		m->payloads = malloc((size_t)STORE * PAYLOAD_BYTES);
		ops->init(m->core, &config);
		step(c, m, (struct core_event){ .type = CORE_START });
	}
	for (uint32_t i = 0; i < MEMBERS; i++)
		for (uint32_t j = 0; j < MEMBERS; j++)
			if (i != j)
				step(c, &c->members[i],
				     (struct core_event){ .type = CORE_LINK,
							  .peer = j + 1,
							  .session = 1,
							  .is_up = true });
}

static void turn(struct cluster *c, uint64_t last)
{
	for (uint32_t i = 0; i < MEMBERS; i++) {
		struct member *m = &c->members[i];

		receive(c, m);
		apply(c, m);
		if (m->is_leader)
			propose(c, m, last);
		if (c->ops->deadline(m->core) <= c->now_ms)
			step(c, m, (struct core_event){ .type = CORE_TIMEOUT });
		step(c, m, (struct core_event){ .type = CORE_PERSISTED, .seq = m->seq });
	}
}

static double seconds(void)
{
	struct timespec now;

	clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void run(const struct core_ops *ops, uint64_t last)
{
	static struct cluster c;

	start(&c, ops);
	for (uint64_t turns = 0;
	     c.members[0].seen < last || c.members[1].seen < last || c.members[2].seen < last;
	     turns++) {
		/*
		 * Each turn is 0.1 ms of simulated time, so idle turns lead up to the first
		 * election.
		 */
		c.now_ms = turns / 10;
		turn(&c, last);
		assert(turns < last + TURNS_MAX);
	}
}

int main(int argc, char **argv)
{
	const struct core_ops *ops = NULL;
	uint64_t last = argc > 2 ? strtoull(argv[2], NULL, 10) : 0;
	double begin = seconds();

	for (size_t i = 0; argc > 2 && core_protocols[i] != NULL; i++)
		if (strcmp(core_protocols[i]->name, argv[1]) == 0)
			ops = core_protocols[i];
	if (ops == NULL || last == 0) {
		fprintf(stderr, "usage: consensus PROTOCOL COMMITS [--show]\n");
		return 64;
	}
	run(ops, last);
	if (argc > 3)
		printf("%.0f commits a second\n", (double)last / (seconds() - begin));
	return 0;
}
