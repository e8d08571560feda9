/*
 * Tests insertion into and removal from the intrusive list.
 */
#include "collections/list.h"

#include "unit/unit.h"

struct item {
	struct item *next, **prev_next;
	int digit;
};

/* Check the back pointers and return the digits of the items, in order, as a decimal number. */
static int digits_of(struct item **list)
{
	int number = 0;

	for (struct item **link = list; *link != NULL; link = &(*link)->next) {
		assert_ptr_equal((*link)->prev_next, link);
		number = number * 10 + (*link)->digit;
	}
	return number;
}

/* Build the list 3, 2, 1. */
static void fill(struct item **list, struct item items[static 3])
{
	*list = NULL;
	for (int i = 0; i < 3; i++) {
		items[i].digit = i + 1;
		LIST_PUSH(list, &items[i]);
	}
}

static void test_list__push_inserts_at_the_front(void **state)
{
	struct item items[3], *list;

	(void)state;
	fill(&list, items);
	assert_int_equal(digits_of(&list), 321);
}

static void test_list__items_can_be_unlinked_in_any_order(void **state)
{
	static const int remaining[] = { 32, 31, 21 };
	struct item items[3], *list;

	(void)state;
	for (int first = 0; first < 3; first++) {
		for (int step = 1; step <= 2; step++) {
			struct item *last = &items[(first + 2 * step) % 3];

			fill(&list, items);
			LIST_UNLINK(&items[first]);
			assert_int_equal(digits_of(&list), remaining[first]);
			LIST_UNLINK(&items[(first + step) % 3]);
			assert_int_equal(digits_of(&list), last->digit);
			LIST_UNLINK(last);
			assert_null(list);
		}
	}
}

static void test_list__an_item_can_move_to_another_list(void **state)
{
	struct item items[3], *list, *other = NULL;

	(void)state;
	fill(&list, items);
	LIST_UNLINK(&items[1]);
	assert_ptr_equal(items[1].next, &items[0]);
	LIST_PUSH(&other, &items[1]);
	assert_int_equal(digits_of(&list), 31);
	assert_int_equal(digits_of(&other), 2);
}
