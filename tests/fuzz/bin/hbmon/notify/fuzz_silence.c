/*
 * The input is a response of Alertmanager. Its ID must be safe in a path and in JSON.
 */
#include <ctype.h>

#include "fuzz/fuzz.h"
#include "bin/hbmon/notify/silence.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct span id = silence_read_id(span_of(data, size));

	fuzz_require(id.len == 0 || id.len == 36);
	for (size_t i = 0; i < id.len; i++)
		fuzz_require(isxdigit((unsigned char)id.data[i]) || id.data[i] == '-');
	return 0;
}
