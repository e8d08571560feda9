/*
 * What requests have alike: lists that any of them may leave, and a cap on the answer.
 */
#include "net/http/http_exchange.h"

#include "unit/unit.h"

static void test_http_exchange__an_answer_has_a_largest_size(void **state)
{
	struct http_exchange x = { .body = BUF_INIT(4) };

	(void)state;
	assert_true(http_exchange_add(&x, SPAN_LITERAL("abcd")));
	assert_false(http_exchange_add(&x, SPAN_LITERAL("e")));
	buf_release(&x.body);
}

static void test_http_exchange__each_can_leave_its_list(void **state)
{
	struct http_exchange x[3] = { 0 }, *list = NULL;

	(void)state;
	for (size_t i = 0; i < 3; i++)
		http_exchange_link(&x[i], &list);
	http_exchange_unlink(&x[1]);
	assert_ptr_equal(list, &x[2]);
	assert_ptr_equal(x[2].next, &x[0]);
	http_exchange_unlink(&x[2]);
	assert_ptr_equal(list, &x[0]);
	http_exchange_unlink(&x[0]);
	assert_null(list);
}
