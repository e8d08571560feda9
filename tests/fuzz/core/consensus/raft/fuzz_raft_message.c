/*
 * Fuzzes the Raft message decoder. An accepted message must encode to the same bytes, and the
 * description of any input must fit in its buffer.
 */
#include <string.h>

#include "base/assert.h"
#include "core/consensus/raft/raft.h"
#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct raft_message m;
	uint8_t head[CORE_HEAD_BYTES_MAX];
	char text[64];
	size_t len = raft_describe(data, size, text, sizeof(text));

	assert(len < sizeof(text));
	assert(strlen(text) == len);
	if (!raft_decode(data, size, &m))
		return 0;
	assert(m.count <= CORE_BATCH_ENTRIES_MAX);
	for (uint32_t i = 0; i < m.count; i++)
		assert(m.entries[i].blob == NULL);
	assert(raft_encode(&m, head, sizeof(head)) == size);
	assert(memcmp(head, data, size) == 0);
	return 0;
}
