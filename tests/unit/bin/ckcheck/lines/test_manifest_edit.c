/*
 * Tests of editing a manifest in memory: what is saved, and that concurrent changes are not lost.
 */
#include <unistd.h>

#include "base/buf.h"
#include "base/mem.h"
#include "core/archive/change.h"
#include "bin/ckcheck/lines/manifest_edit.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "unit/unit.h"

#define LINE_A "900150983cd24fb0d6963f7d28e17f72  a\n"
#define LINE_B "d41d8cd98f00b204e9800998ecf8427e  ./b\n"
#define LINE_NEW "01000000000000000000000000000000  a\n"

static const struct verify_config config = { .alg = -1, .jobs = 1 };

static void write_file(const char *path, const char *text)
{
	struct file_replace file;

	assert_int_equal(file_replace_open(&file, path, NULL), 0);
	assert_int_equal(fd_write(file.fd, span_str(text)), 0);
	assert_int_equal(file_replace_commit(&file, NULL), 0);
	file_replace_release(&file);
}

static void expect_file(const char *path, const char *text)
{
	struct buf is = BUF_INIT(1 << 16);

	assert_int_equal(file_read(path, &is, NULL), 0);
	assert_string_equal(is.data, text);
	buf_release(&is);
}

static void open_lines(struct manifest_edit *l, char *path)
{
	const struct manifest_edit_options options = { .manifest = path };

	assert_int_equal(manifest_edit_open(l, &options), EXIT_YES);
	assert_true(l->exists);
	assert_int_equal(manifest_edit_read(l, &config), EXIT_YES);
}

static void test_lines__unchanged_lines_are_written_verbatim(void **state)
{
	struct unit_dir dir = unit_dir_make();
	char *path = unit_path(&dir, "SUMS");
	struct manifest_edit l;

	(void)state;
	write_file(path, "# comment\n" LINE_A "\n" LINE_B);
	open_lines(&l, path);
	assert_int_equal(l.count, 4);
	assert_string_equal(l.items[3].name, "./b");
	assert_true(l.has_dot_prefix);
	l.items[1].state = LINE_REMOVED;
	assert_null(manifest_edit_find(&l, SPAN_LITERAL("a")));
	(void)manifest_edit_add(&l, "a", MANIFEST_UNTAGGED, 1u << DIGEST_MD5, (uint8_t[16]){ 1 });
	assert_ptr_equal(manifest_edit_find(&l, SPAN_LITERAL("./a")), &l.items[4]);
	assert_int_equal(manifest_edit_save(&l), EXIT_YES);
	expect_file(path, "# comment\n\n" LINE_B LINE_NEW);
	l.items[3].state = LINE_REMOVED;
	l.is_changed = true;
	assert_int_equal(manifest_edit_save(&l), EXIT_YES); /* its own save is no conflict */
	expect_file(path, "# comment\n\n" LINE_NEW);
	manifest_edit_release(&l);
	mem_free(path);
	unit_dir_remove(&dir);
}

static void test_lines__a_concurrent_change_is_not_overwritten(void **state)
{
	struct unit_dir dir = unit_dir_make();
	char *path = unit_path(&dir, "SUMS");
	struct manifest_edit l;

	(void)state;
	write_file(path, LINE_A);
	open_lines(&l, path);
	write_file(path, LINE_B);
	l.is_changed = true;
	assert_int_equal(manifest_edit_save(&l), EXIT_RETRY);
	expect_file(path, LINE_B);
	manifest_edit_release(&l);
	mem_free(path);
	unit_dir_remove(&dir);
}

static void test_lines__cached_stamps_apply_only_to_unchanged_lines(void **state)
{
	struct unit_dir dir = unit_dir_make();
	char *path = unit_path(&dir, "SUMS");
	const struct stamp stamp = { .size = 1, .mtime_ns = 2, .ctime_ns = 3, .inode = 4 };
	struct manifest_edit l;

	(void)state;
	write_file(path, LINE_A LINE_B);
	open_lines(&l, path);
	assert_true(stamp_is_none(&l.items[0].stamp));
	l.items[0].stamp = l.items[1].stamp = stamp;
	l.verified_algs = 1u << DIGEST_MD5;
	l.is_cache_changed = true;
	assert_int_equal(manifest_edit_save(&l), EXIT_YES);
	assert_int_equal(unlink(l.copy), 0); /* or the changed line would be taken back from it */
	manifest_edit_release(&l);
	write_file(path, "900150983cd24fb0d6963f7d28e17f73  a\n" LINE_B);
	open_lines(&l, path);
	assert_true(stamp_is_none(&l.items[0].stamp));
	assert_true(stamp_equal(&l.items[1].stamp, &stamp));
	assert_int_equal(l.verified_algs, 1u << DIGEST_MD5);
	manifest_edit_release(&l);
	mem_free(path);
	unit_dir_remove(&dir);
}

static void test_stamps__a_mismatch_is_judged_by_its_metadata(void **state)
{
	const uint64_t t = 1600000000123456789, later = t + 5000000000;
	const struct stamp then = { .size = 10, .mtime_ns = t, .ctime_ns = t, .inode = 4 };
	const struct copy_evidence copy = { .is_whole_tree = true };
	const struct change_facts in_copy = { .path = "/proc", .copies = &copy };
	const struct {
		uint64_t size, mtime_ns, ctime_ns, inode;
		enum change_kind kind, kind_in_copy;
	} cases[] = {
		{ 10, t, t, 4, CHANGE_NOT_NEWER, CHANGE_NOT_NEWER }, /* /proc is not dependable */
		{ 10, t, later, 4, CHANGE_NOT_NEWER, CHANGE_NOT_NEWER },
		{ 9, t - 789, later, 5, CHANGE_NOT_NEWER, CHANGE_NOT_NEWER },
		{ 10, t - 1, later, 4, CHANGE_NOT_NEWER, CHANGE_NOT_NEWER },
		{ 10, later, later, 5, CHANGE_EDIT, CHANGE_IN_COPY },
	};
	const struct subtree *tree = &subtree_anywhere;

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		const struct stamp now = { .size = cases[i].size,
					   .mtime_ns = cases[i].mtime_ns,
					   .ctime_ns = cases[i].ctime_ns,
					   .inode = cases[i].inode };
		const struct stamp failed = stamp_of_failed(&now, &then);

		assert_int_equal(stamp_judge(tree, "/proc", &now, &then), cases[i].kind);
		assert_int_equal(change_judge(&in_copy, &now, &then), cases[i].kind_in_copy);
		assert_int_equal(stamp_judge(tree, "/proc", &now, &failed), CHANGE_AFTER_FAILURE);
	}
}
