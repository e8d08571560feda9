/*
 * Fuzzes opening a local store. The input is a sequence of database rows, each preceded by its kind
 * (1 byte), number (1 byte) and size (2 bytes). The store may reject them, but if it acknowledges a
 * write, that write must be readable.
 */
#include <stdio.h>
#include <unistd.h>

#include "client/open/store_open.h"
#include "client/store.h"
#include "storage/rows.h"

#include "fuzz/fuzz.h"

enum {
	PATH_BYTES = 64,
	ROW_HEAD_BYTES = 4,
	TIMEOUT_MS = 1000
};

/* Return the row ID of the head, an entry, a deadline or a snapshot (see storage/shared_log.c). */
static int64_t row_id(uint8_t kind, uint8_t number)
{
	const int64_t ids[] = { 0, number + 1, -number - 1, INT64_MIN + number + 1 };

	return ids[kind % 4];
}

static void write_rows(const char *path, const uint8_t *data, size_t size)
{
	struct rows_config config = { .path = path, .timeout_ms = TIMEOUT_MS };
	struct rows *rows;

	fuzz_require(rows_open(&rows, &config, NULL) == 0);
	fuzz_require(rows_begin(rows, ROWS_WRITE_NO_SYNC, NULL) == 0);
	while (size >= ROW_HEAD_BYTES) {
		int64_t id = row_id(data[0], data[1]);
		size_t wanted = (size_t)data[2] << 8 | data[3];

		data += ROW_HEAD_BYTES;
		size -= ROW_HEAD_BYTES;
		wanted = wanted < size ? wanted : size;
		fuzz_require(rows_put(rows, id, span_of(data, wanted), NULL) == 0);
		data += wanted;
		size -= wanted;
	}
	fuzz_require(rows_commit(rows, NULL) == 0);
	rows_end(rows);
	rows_free(rows);
}

static void use(const char *url)
{
	struct kv_op put = { .type = KV_OP_PUT,
			     .put = { .key = SPAN_LITERAL("fuzz"), .value = SPAN_LITERAL("1") } };
	struct kv_op get = { .type = KV_OP_RANGE, .range.keys.key = SPAN_LITERAL("fuzz") };
	struct kv_reply reply;
	struct store *s;
	struct err err;

	if (store_open(&s, url, TIMEOUT_MS, &err) < 0)
		return;
	kv_reply_init(&reply);
	if (store_run_op(s, put, &reply, &err) == STORE_DONE) {
		fuzz_require(store_run_op(s, get, &reply, &err) == STORE_DONE);
		fuzz_require(reply.item_count == 1 &&
			     span_equal(reply.items[0].value, put.put.value));
	}
	kv_reply_release(&reply);
	store_free(s);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char *const endings[] = { "", "-wal", "-shm", "-made" };
	char dir[] = "/dev/shm/holdfast-fuzz-XXXXXX", path[PATH_BYTES], url[PATH_BYTES + 8];

	if (mkdtemp(dir) == NULL)
		return 0;
	(void)snprintf(path, sizeof(path), "%s/db", dir);
	(void)snprintf(url, sizeof(url), "local:%s", path);
	write_rows(path, data, size);
	use(url);
	for (size_t i = 0; i < sizeof(endings) / sizeof(endings[0]); i++) {
		(void)snprintf(path, sizeof(path), "%s/db%s", dir, endings[i]);
		(void)unlink(path);
	}
	fuzz_require(rmdir(dir) == 0);
	return 0;
}
