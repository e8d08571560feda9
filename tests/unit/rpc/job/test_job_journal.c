/*
 * The journal of jobs under crashes, corruption and a full disk, and the index over it.
 */
#include "rpc/job/job_journal.h"

#include <errno.h>
#include <fcntl.h>

#include "os/fd.h"
#include "rpc/job/job_index.h"
#include "unit/unit.h"

struct fixture {
	struct unit_dir dir;
	int dir_fd;
	struct job_journal journal;
	struct buf replayed;
};

static int collect(void *arg, struct span body, struct job_place place)
{
	struct fixture *f = arg;

	assert_int_equal(place.size, JOB_JOURNAL_HEAD_BYTES + body.len);
	buf_add(&f->replayed, body);
	return 0;
}

static int reopen(struct fixture *f)
{
	(void)fd_close(f->journal.fd);
	buf_reset(&f->replayed);
	return job_journal_open(&f->journal, f->dir_fd, collect, f, NULL);
}

static void begin(struct fixture *f)
{
	*f = (struct fixture){ .dir = unit_dir_make_fast(), .journal = { .fd = -1 } };
	buf_init(&f->replayed, 1 << 20);
	f->dir_fd = fd_open(f->dir.path, O_RDONLY | O_DIRECTORY, 0);
	assert_int_equal(reopen(f), 0);
}

static void finish(struct fixture *f)
{
	(void)fd_close(f->journal.fd);
	(void)fd_close(f->dir_fd);
	buf_release(&f->replayed);
	unit_dir_remove(&f->dir);
}

static struct job_place append(struct fixture *f, const char *text)
{
	struct job_place place;

	assert_int_equal(job_journal_append(&f->journal, span_str(text), false, &place), 0);
	return place;
}

static void damage(const struct fixture *f, uint32_t offset)
{
	char byte;

	assert_int_equal(fd_read_at(f->journal.fd, &byte, 1, offset), 1);
	byte ^= 1;
	assert_int_equal(fd_write_at(f->journal.fd, span_of(&byte, 1), offset), 0);
}

static void test_job_journal__damage_is_a_torn_tail_unless_it_was_synced(void **state)
{
	(void)state;
	for (uint32_t i = 0; i < 2 * (JOB_JOURNAL_HEAD_BYTES + 3); i++) {
		bool is_synced = i % 2 == 1;
		struct job_place second;
		struct fixture f;

		begin(&f);
		(void)append(&f, "one");
		f.journal.synced = f.journal.size;
		second = append(&f, "two");
		if (is_synced)
			f.journal.synced = f.journal.size;
		(void)append(&f, "old");
		damage(&f, second.offset + i / 2);
		assert_int_equal(reopen(&f), is_synced ? -EBADMSG : 0);
		if (!is_synced) {
			(void)append(&f, "new"); /* must not revive the record behind it */
			assert_int_equal(reopen(&f), 0);
			assert_span(buf_span(&f.replayed), "onenew");
		}
		finish(&f);
	}
}

static void test_job_journal__a_full_disk_still_takes_urgent_records(void **state)
{
	struct job_place place;
	struct fixture f;
	size_t count = 1;

	(void)state;
	begin(&f);
	(void)append(&f, "a");
	for (; f.journal.allocated - f.journal.size >= (32 << 10) + 13; count++)
		(void)append(&f, "a");
	fd_test_fail_after(1);
	assert_int_equal(job_journal_append(&f.journal, SPAN_LITERAL("b"), false, &place), -ENOSPC);
	fd_test_fail_after(2);
	assert_int_equal(job_journal_append(&f.journal, SPAN_LITERAL("c"), true, &place), 0);
	fd_test_fail_after(0);
	(void)append(&f, "d");
	assert_int_equal(reopen(&f), 0);
	assert_span(span_from(buf_span(&f.replayed), count), "cd");
	finish(&f);
}

static void test_job_journal__a_rewrite_is_atomic(void **state)
{
	struct buf room = BUF_INIT(0);
	struct job_place places[2];
	struct job_journal fresh;
	struct fixture f;
	struct span body;
	int r = -1;

	(void)state;
	for (uint64_t failure = 1; r < 0; failure++) {
		begin(&f);
		(void)append(&f, "obsolete");
		places[1] = append(&f, "second");
		places[0] = append(&f, "first");
		fd_test_fail_after(failure);
		r = job_journal_rewrite(&f.journal, places, 2, &fresh);
		fd_test_fail_after(0);
		assert_true(r < 0 || failure > 2);
		if (r == 0) {
			assert_int_equal(job_journal_read(&fresh, places[1], &room, &body), 0);
			assert_span(body, "second");
			(void)fd_close(fresh.fd);
		}
		assert_int_equal(reopen(&f), 0);
		assert_span(buf_span(&f.replayed), r == 0 ? "firstsecond" : "obsoletesecondfirst");
		finish(&f);
	}
	buf_release(&room);
}

static void test_job_index__finds_entries_after_growth_and_removal(void **state)
{
	struct job_index x = { .count = 0 };
	const struct job_index_entry *e = NULL;
	char id[JOB_ID_BYTES + 1];
	uint32_t expected = 997;

	(void)state;
	assert_int_equal(sizeof(*e), 36);
	for (uint32_t i = 0; i < 1000; i++) {
		(void)snprintf(id, sizeof(id), "%012x", i * 2654435761U);
		job_index_add(&x, id, i % 10)->ended_s = i;
		job_index_find(&x, span_str(id))->is_removed = i % 3 == 0;
	}
	job_index_squeeze(&x);
	for (uint32_t i = 0; i < 1000; i++) {
		(void)snprintf(id, sizeof(id), "%012x", i * 2654435761U);
		assert_int_equal(job_index_find(&x, span_str(id)) == NULL, i % 3 == 0);
	}
	while ((e = job_index_find_key(&x, 7, e)) != NULL) { /* newest first */
		assert_int_equal(e->ended_s, expected);
		expected -= expected % 3 == 1 ? 20 : 10;
	}
	assert_true(expected > 1000);
	assert_null(job_index_find(&x, SPAN_LITERAL("../journal")));
	job_index_release(&x);
}
