/*
 * Changes a store that is being restored, by applying an ordinary log entry to it.
 */
#include "bin/paxosctl/offline/direct_put.h"

#include "base/assert.h"
#include "codec/wire_buf.h"
#include "core/kv/entry.h"
#include "core/kv/request/limit.h"

#include "base/banned.h"

void direct_put(struct kv *kv, struct kv_put put)
{
	/* Write as root, which always exists while authentication is enabled. */
	struct kv_entry entry = { .type = KV_ENTRY_WRITE, .caller.user = SPAN_LITERAL("root") };
	struct buf bytes = BUF_INIT(LIMIT_KV_ENTRY_BYTES);
	struct kv_status status;
	struct kv_reply reply;
	struct wire_writer w;
	int r;

	kv_program_add_op(&entry.program, (struct kv_op){ .type = KV_OP_PUT, .put = put });
	w = wire_buf(&bytes);
	kv_entry_encode(&entry, &w);
	r = wire_end(&w);
	assert(r == 0);
	kv_status(kv, &status);
	kv_reply_init(&reply);
	kv_apply(kv, status.applied_index + 1, buf_span(&bytes), &reply);
	assert(reply.error == KV_OK);
	kv_reply_release(&reply);
	kv_program_release(&entry.program);
	buf_release(&bytes);
}
