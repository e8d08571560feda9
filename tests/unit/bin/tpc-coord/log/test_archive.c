/*
 * Tests the lookup of a name that a retryable abort has released.
 */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "bin/tpc-coord/log/archive.h"
#include "unit/unit.h"

/* Add a finished transaction with the name "t" to the archive, in a file of its own. */
static void add(struct archive *a, uint64_t epoch, bool is_committed)
{
	const struct txn_entry t = {
		.number = epoch << 32 | 1,
		.description = { .gid = SPAN_LITERAL("t"),
				 .is_named = true,
				 .is_retryable = !is_committed,
				 .epoch = epoch,
				 .count = 1,
				 .parts = { { .name = SPAN_LITERAL("a"),
					      .capabilities = TXN_CAN_PREPARE } } },
		.last = is_committed ? TXN_RECORD_COMMIT : TXN_RECORD_ABORT,
		.is_ended = true,
		.is_released = !is_committed
	};

	archive_add(a, &t);
	assert_int_equal(archive_flush(a), 0);
}

/* Return 1 if the name is free, 0 if it is in use, or a negative errno. */
static int look_up(const struct archive *a)
{
	struct txn_table found;
	int r;

	txn_table_init(&found);
	r = archive_load_name(a, SPAN_LITERAL("t"), &found);
	if (r == 0)
		r = txn_table_find_gid(&found, SPAN_LITERAL("t"))->is_released;
	txn_table_release(&found);
	return r;
}

static void test_archive__a_lost_commit_does_not_free_its_name_again(void **state)
{
	char dir[] = "/tmp/holdfast-archive.XXXXXX", path[sizeof(dir) + 16];
	struct archive a;

	(void)state;
	assert_non_null(mkdtemp(dir));
	archive_init(&a, dir);
	add(&a, 1, false);
	assert_int_equal(look_up(&a), 1);
	add(&a, 2, true);
	assert_int_equal(look_up(&a), 0);
	(void)snprintf(path, sizeof(path), "%s/archive.1", dir);
	assert_int_equal(unlink(path), 0);
	assert_int_equal(look_up(&a), -EBADMSG);
	archive_delete_before(&a, 1);
	archive_release(&a);
	assert_int_equal(rmdir(dir), 0);
}
