/*
 * Fuzzes the parser of JSON-RPC requests. An id must be JSON, because responses repeat it, and the
 * number of arguments must equal the number of NUL bytes.
 */
#include "engine/rpc/server/jsonrpc_parse.h"

#include "fuzz/fuzz.h"

static void check_arguments(struct span params, struct conditions declared)
{
	struct jsonrpc_arguments arguments = { .text = BUF_INIT(256) };
	struct err err;
	uint32_t count = 0;

	if (jsonrpc_add_arguments(params, declared, &arguments, &err) == 0) {
		for (size_t i = 0; i < arguments.text.size; i++)
			count += arguments.text.data[i] == '\0';
		fuzz_require(count == arguments.count);
	}
	buf_release(&arguments.text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct condition declared[] = { { .name = "a" },
						     { .name = "b", .is_optional = true },
						     { .name = "c", .is_rest = true } };
	struct jsonrpc_body body;
	struct jsonrpc_message message;
	size_t count = 0;

	if (jsonrpc_body_open(&body, span_of(data, size)) < 0)
		return 0;
	for (; jsonrpc_body_next(&body, &message); count++) {
		if (!message.is_valid)
			continue;
		fuzz_require(message.id.len == 0 || json_pull_is_valid(message.id));
		check_arguments(message.params, (struct conditions){ .count = 0 });
		check_arguments(message.params,
				(struct conditions){ .items = declared, .count = 3 });
	}
	fuzz_require(count == body.count);
	return 0;
}
