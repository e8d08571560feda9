/*
 * Tests the backoff and the memory limit for the failed events of a watch.
 */
#include "bin/paxosctl/keys/key_retries.h"

#include "base/mem.h"

#include "unit/unit.h"

static void test_key_retries__each_key_backs_off_up_to_a_minute(void **state)
{
	static const uint64_t delays_s[] = { 2, 4, 8, 16, 32, 60, 60 };
	const struct kv_event a = { .item.key = span_str("a") }, b = { .item.key = span_str("b") };
	struct key_retries r = { 0 };
	uint64_t now_ms = 0;

	(void)state;
	assert_int_equal(key_retries_add(&r, &a, 1, now_ms), 1000);
	for (size_t i = 0; i < ARRAY_COUNT(delays_s); i++) {
		now_ms = key_retries_next_ms(&r);
		assert_null(key_retries_due(&r, now_ms - 1));
		assert_int_equal(key_retries_add(&r, key_retries_due(&r, now_ms), 1, now_ms),
				 delays_s[i] * 1000);
	}
	assert_int_equal(key_retries_add(&r, &b, 1, now_ms), 1000);
	assert_true(span_equal(key_retries_due(&r, now_ms + 1000)->item.key, b.item.key));
	key_retries_remove(&r, a.item.key);
	assert_int_equal(key_retries_add(&r, &a, 1, now_ms), 1000);
	key_retries_release(&r);
}

static void test_key_retries__memory_is_limited(void **state)
{
	const size_t size = KEY_RETRIES_BYTES_MAX - 4096;
	char *zeros = mem_zalloc(size, 1);
	const struct kv_event a = { .item = { span_str("a"), span_of(zeros, 4096) } };
	const struct kv_event b = { .item = { span_str("b"), span_of(zeros, size) } };
	struct key_retries r = { 0 };

	(void)state;
	assert_int_equal(key_retries_add(&r, &a, 3, 0), 1000);
	assert_int_equal(key_retries_add(&r, &b, 4, 0), 0);
	assert_int_equal(key_retries_status(&r), 3);
	key_retries_remove(&r, a.item.key);
	assert_int_equal(key_retries_status(&r), 0);
	assert_int_equal(r.bytes, 0);
	key_retries_release(&r);
	mem_free(zeros);
}
