/*
 * Input: the kind of a container in one byte, then its bytes. As a pipe they go through ISA-L, as a
 * file through zlib: where both can be used, they say the same.
 */
#include <errno.h>

#include "fuzz/containers.h"
#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	enum container_kind kind;
	struct span bytes;
	int64_t r;

	if (size == 0)
		return 0;
	kind = (enum container_kind)(data[0] % (CONTAINER_PNG + 1));
	bytes = span_of(data + 1, size - 1);
	r = read_container(kind, bytes, false);
	fuzz_require(r == -EBADMSG || r == -ENOTSUP || (r >= 0 && r <= (int64_t)bytes.len));
	if (kind != CONTAINER_ZIP)
		fuzz_require(read_container(kind, bytes, true) == r);
	return 0;
}
