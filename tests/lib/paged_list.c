/*
 * paged_list: lists a prefix over gRPC as Kubernetes does, in pages at the first page's revision.
 *
 *	paged_list fill URL COUNT VALUE-BYTES    write the keys, which start with /registry/pods/
 *	paged_list read URL LIMIT                read them; a LIMIT of 0 reads one page
 *	paged_list stall URL LIMIT               read them, but pause after the first data
 *
 * A paused client prints "stalled" and continues when its standard input ends. The result is a line
 * with the numbers of keys, value bytes and pages. The exit status is 1 if a response is missing,
 * or if its order or count is wrong.
 *
 * The client has one call at a time and speaks just enough HTTP/2 for that (RFC 9113), so that it
 * needs little CPU time. It does not decode response headers.
 */
#include <inttypes.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/mem.h"
#include "base/num.h"
#include "client/open/store_open.h"
#include "codec/protocol/protobuf.h"
#include "codec/wire.h"
#include "net/address.h"

#define PREFIX "/registry/pods/"
#define PREFIX_END "/registry/pods0"

enum {
	BATCH_MAX = 100,
	BATCH_BYTES = 1 << 20,
	KEY_BYTES = 64,
	TIMEOUT_MS = 60000,
	FRAME_HEAD_BYTES = 9,
	FRAME_BYTES = 16384,
	MESSAGE_HEAD_BYTES = 5
};

enum frame_type {
	DATA = 0,
	HEADERS = 1,
	RST_STREAM = 3,
	SETTINGS = 4,
	PING = 6,
	WINDOW_UPDATE = 8
};

enum {
	END_STREAM = 1,
	ACK = 1,
	END_HEADERS = 4
};

struct client {
	FILE *in, *out;
	uint32_t stream;
	bool stalls;
	struct buf request, response;
};

struct totals {
	uint64_t keys, value_bytes, pages;
};

static void require(bool condition, const char *problem)
{
	if (condition)
		return;
	fprintf(stderr, "paged_list: %s\n", problem);
	exit(1);
}

static uint64_t number_of(const char *text, uint64_t max)
{
	uint64_t number = 0;

	require(num_parse(span_str(text), 0, max, &number) == 0, "invalid number");
	return number;
}

/* --- Writing the keys */

static void put_batch(struct store *s, uint64_t first, uint32_t count, struct span value)
{
	char keys[BATCH_MAX][KEY_BYTES];
	struct kv_program p = { 0 };
	struct kv_reply reply;
	struct err err;

	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN, .txn.success_count = count });
	for (uint32_t i = 0; i < count; i++) {
		struct kv_op op = { .type = KV_OP_PUT, .put.value = value };

		(void)snprintf(keys[i], KEY_BYTES, PREFIX "default/pod-%09" PRIu64, first + i);
		op.put.key = span_str(keys[i]);
		kv_program_add_op(&p, op);
	}
	kv_reply_init(&reply);
	require(store_run(s, &p, &reply, &err) == STORE_DONE, err.text);
	kv_reply_release(&reply);
	kv_program_release(&p);
}

static void fill(const char *url, uint64_t count, size_t value_bytes)
{
	char *value = memset(mem_alloc(value_bytes + 1), 'v', value_bytes);
	uint64_t batch = value_bytes >= BATCH_BYTES ? 1 : BATCH_BYTES / (value_bytes + 1);
	struct store *s;
	struct err err;

	if (batch > BATCH_MAX)
		batch = BATCH_MAX;
	require(store_open(&s, url, TIMEOUT_MS, &err) == 0, err.text);
	for (uint64_t done = 0; done < count; done += batch)
		put_batch(s, done, (uint32_t)(count - done < batch ? count - done : batch),
			  span_of(value, value_bytes));
	store_free(s);
	mem_free(value);
}

/* --- HTTP/2 */

static void put_frame(struct client *c, enum frame_type type, uint8_t flags, struct span payload)
{
	char head[FRAME_HEAD_BYTES];
	struct wire_writer w = wire_writer(head, sizeof(head));

	wire_put_u32(&w, (uint32_t)payload.len << 8 | type);
	wire_put_u8(&w, flags);
	wire_put_u32(&w, type == DATA || type == HEADERS ? c->stream : 0);
	(void)fwrite(head, 1, sizeof(head), c->out); /* fflush reports errors */
	(void)fwrite(payload.data, 1, payload.len, c->out);
}

static void widen_window(struct client *c, size_t bytes)
{
	char increment[4];
	struct wire_writer w = wire_writer(increment, sizeof(increment));

	wire_put_u32(&w, (uint32_t)bytes);
	put_frame(c, WINDOW_UPDATE, 0, span_of(increment, sizeof(increment)));
}

static void connect_to(struct client *c, const char *url)
{
	static char input[256 << 10];
	struct address_list list = { 0 };
	const struct sockaddr *to = address_sockaddr(&list.all[0]);
	struct err err;
	int fd, on = 1;

	require(address_resolve_urls(span_str(url), &list, &err) == 0, err.text);
	fd = socket(to->sa_family, SOCK_STREAM, 0);
	require(connect(fd, to, list.all[0].size) == 0, "cannot connect");
	(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)); /* only affects speed */
	c->in = fdopen(fd, "r");
	c->out = fdopen(fd, "w");
	require(c->in != NULL && c->out != NULL, "cannot open the socket as a stream");
	(void)setvbuf(c->in, input, _IOFBF, sizeof(input)); /* likewise */
	(void)fputs("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", c->out);
	put_frame(c, SETTINGS, 0, SPAN_LITERAL("\0\4\177\377\377\377")); /* the largest window */
	widen_window(c, INT32_MAX - UINT16_MAX);
}

static void send_request(struct client *c, const Api__RangeRequest *range)
{
	/* Literal values for names of HPACK's static table (RFC 7541), and then "te: trailers". */
	static const char headers[] = "\203\206\4\26/etcdserverpb.KV/Range\1\11localhost"
				      "\17\20\20application/grpc\0\2te\10trailers";
	struct wire_writer w;

	buf_reset(&c->request);
	buf_add(&c->request, SPAN_LITERAL("\0size"));
	protobuf_write(&c->request, &range->base);
	w = wire_writer(c->request.data + 1, sizeof(uint32_t));
	wire_put_u32(&w, (uint32_t)(c->request.size - MESSAGE_HEAD_BYTES));
	c->stream += c->stream == 0 ? 1 : 2;
	put_frame(c, HEADERS, END_HEADERS, span_of(headers, sizeof(headers) - 1));
	put_frame(c, DATA, END_STREAM, buf_span(&c->request));
}

static void stall(struct client *c)
{
	c->stalls = false;
	puts("stalled");
	(void)fflush(stdout);
	while (getchar() != EOF)
		;
}

/* Process one frame, and return true if it ends the response. */
static bool read_frame(struct client *c)
{
	char head[FRAME_HEAD_BYTES], *payload = buf_room(&c->response, FRAME_BYTES);
	struct wire w = wire_reader(span_of(head, sizeof(head)));
	uint32_t size, type;
	uint8_t flags;

	require(fflush(c->out) == 0, "cannot send");
	require(fread(head, sizeof(head), 1, c->in) == 1, "the connection was closed");
	size = wire_u32(&w);
	type = size & 255;
	size >>= 8;
	flags = wire_u8(&w);
	require(payload != NULL && size <= FRAME_BYTES, "the response is too large");
	require(fread(payload, 1, size, c->in) == size, "the connection was closed");
	require(type != RST_STREAM || wire_u32(&w) != c->stream, "the call was reset");
	if ((type == SETTINGS || type == PING) && (flags & ACK) == 0)
		put_frame(c, (enum frame_type)type, ACK, span_of(payload, type == PING ? size : 0));
	if (type == DATA)
		buf_commit(&c->response, size);
	if (type == DATA && c->stalls)
		stall(c);
	return type == HEADERS && (flags & END_STREAM) != 0;
}

/* Return the response, which the caller frees with protobuf-c. */
static Api__RangeResponse *call(struct client *c, const Api__RangeRequest *range)
{
	Api__RangeResponse *page;
	struct wire w;

	send_request(c, range);
	buf_reset(&c->response);
	while (!read_frame(c))
		;
	w = wire_reader(buf_span(&c->response));
	require(w.left >= MESSAGE_HEAD_BYTES && wire_u8(&w) == 0, "the call failed");
	require(wire_u32(&w) == c->response.size - MESSAGE_HEAD_BYTES, "wrong message size");
	widen_window(c, c->response.size);
	page = api__range_response__unpack(NULL, w.left, (const uint8_t *)wire_raw(&w, 0).data);
	require(page != NULL && page->header != NULL, "malformed response");
	return page;
}

/* --- Listing */

/* Add a page to the totals, and set next to the key at which the following page starts. */
static void add_page(struct totals *t, const Api__RangeResponse *page, struct buf *next)
{
	for (size_t i = 0; i < page->n_kvs; i++) {
		struct span key = message_span(page->kvs[i]->key);

		require(span_compare(key, buf_span(next)) >= 0, "the keys are out of order");
		buf_reset(next);
		buf_add(next, key);
		buf_add_char(next, '\0');
		t->value_bytes += page->kvs[i]->value.len;
	}
	t->keys += page->n_kvs;
	t->pages++;
}

static void list(const char *url, uint64_t limit, bool stalls)
{
	struct client c = { .stalls = stalls,
			    .request = BUF_INIT(FRAME_BYTES),
			    .response = BUF_INIT(UINT32_MAX) };
	Api__RangeRequest range = API__RANGE_REQUEST__INIT;
	struct buf next = BUF_INIT(FRAME_BYTES);
	struct totals t = { 0 };
	uint64_t count = 0;

	connect_to(&c, url);
	buf_add_str(&next, PREFIX);
	range.range_end = message_bytes(SPAN_LITERAL(PREFIX_END));
	range.limit = (int64_t)limit;
	for (bool has_more = true; has_more;) {
		Api__RangeResponse *page;

		range.key = message_bytes(buf_span(&next));
		page = call(&c, &range);
		if (t.pages == 0) {
			range.revision = page->header->revision;
			count = (uint64_t)page->count;
		}
		require((uint64_t)page->count == count - t.keys, "a page has the wrong count");
		add_page(&t, page, &next);
		has_more = page->more;
		api__range_response__free_unpacked(page, NULL);
	}
	require(t.keys == count, "keys are missing");
	printf("%" PRIu64 " %" PRIu64 " %" PRIu64 "\n", t.keys, t.value_bytes, t.pages);
	buf_release(&next);
	buf_release(&c.request);
	buf_release(&c.response);
}

int main(int argc, char **argv)
{
	if (argc == 5 && strcmp(argv[1], "fill") == 0) {
		fill(argv[2], number_of(argv[3], UINT32_MAX), number_of(argv[4], 2 * BATCH_BYTES));
	} else if (argc == 4 && (strcmp(argv[1], "read") == 0 || strcmp(argv[1], "stall") == 0)) {
		list(argv[2], number_of(argv[3], UINT32_MAX), strcmp(argv[1], "stall") == 0);
	} else {
		fprintf(stderr, "usage: paged_list fill URL COUNT VALUE-BYTES\n"
				"       paged_list read|stall URL LIMIT\n");
		return EXIT_USAGE;
	}
	return 0;
}
