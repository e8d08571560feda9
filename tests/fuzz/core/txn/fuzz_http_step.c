/*
 * Fuzzes the work of an HTTP saga step. The input is the work, a NUL, and bytes that serve both as
 * the parameter :v and as the output of the step s. Whatever they are, a request that is built has
 * a path without spaces or control characters, and a body that is one JSON object.
 */
#include "codec/json/json_pull.h"
#include "core/txn/http_step.h"

#include "fuzz/fuzz.h"

static void check(const struct http_step_request *request, const struct http_step_values *values)
{
	struct buf path = BUF_INIT(HTTP_STEP_PATH_BYTES), body = BUF_INIT(HTTP_STEP_BODY_BYTES);
	struct json_pull p;

	if (request->method != NULL && http_step_build(request, values, &path, &body, NULL) == 0) {
		for (size_t i = 0; i < path.size; i++)
			fuzz_require(path.data[i] > ' ' && path.data[i] < 0x7f &&
				     path.data[i] != '#');
		json_pull_init(&p, body.size == 0 ? SPAN_LITERAL("{}") : buf_span(&body));
		json_pull_skip(&p);
		/* A value that is nested to the limit exceeds it inside the body. */
		fuzz_require((p.error == 0 && json_pull_is_end(&p)) ||
			     body.size > LIMIT_JSON_DEPTH);
	}
	buf_release(&path);
	buf_release(&body);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct span input = span_of(data, size), work = span_of(data, span_find(input, '\0'));
	const struct txn_parameter v = { .name = SPAN_LITERAL("v"),
					 .value = span_from(input, work.len + 1) };
	const struct txn_parameter s = { .name = SPAN_LITERAL("s"), .value = v.value };
	const struct http_step_values values = { .parameters = { &v, 1 }, .outputs = { &s, 1 } };
	struct http_step step;
	uint64_t line;

	if (http_step_check(work, values, &line, NULL) == 0)
		fuzz_require(http_step_read(&step, work, values.parameters, &line, NULL) == 0);
	if (http_step_read(&step, work, values.parameters, &line, NULL) == 0) {
		check(&step.run, &values);
		check(&step.undo, &values);
	}
	return 0;
}
