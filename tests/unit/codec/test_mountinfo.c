/*
 * Tests of the parser of mountinfo.
 */
#include "codec/mountinfo.h"

#include <errno.h>

#include "unit/unit.h"

static struct mountinfo parsed(const char *line)
{
	struct mountinfo m;

	assert_int_equal(mountinfo_parse(span_str(line), &m), 0);
	return m;
}

static void test_mountinfo__tags_subtypes_and_escapes_are_removed(void **state)
{
	struct mountinfo m =
		parsed("36 35 8:41 / /a\\040\\134 rw shared:1 master:2 - fuse.sshfs h: rw");
	struct buf path = BUF_INIT(100);

	(void)state;
	mountinfo_add_path(&m, &path);
	assert_string_equal(path.data, "/a \\");
	assert_true(span_equal(m.type, SPAN_LITERAL("fuse")));
	assert_true(span_equal(m.subtype, SPAN_LITERAL("sshfs")));
	assert_int_equal(m.id, 36);
	assert_int_equal(m.major, 8);
	assert_int_equal(m.minor, 41);
	buf_release(&path);
}

static void test_mountinfo__only_the_superblock_makes_a_file_system_read_only(void **state)
{
	(void)state;
	assert_false(parsed("1 2 8:1 / /a ro - ext4 ro rw,errors=remount-ro").is_read_only);
	assert_true(parsed("1 2 8:1 / /a rw - ext4  ro,discard").is_read_only);
	assert_true(parsed("1 2 8:1 / /a ro,relatime - ext4 a rw").is_mount_read_only);
	assert_false(parsed("1 2 8:1 / /a rw - ext4 a ro").is_mount_read_only);
}

static void test_mountinfo__ext4_shows_its_shutdown_as_an_option(void **state)
{
	(void)state;
	assert_true(parsed("1 2 8:1 / /a rw - ext4 a rw,emergency_ro").is_shut_down);
	assert_true(parsed("1 2 8:1 / /a rw - ext4 a rw,shutdown,discard").is_shut_down);
	assert_false(parsed("1 2 8:1 / /a rw - ext4 shutdown rw,errors=remount-ro").is_shut_down);
}

static void test_mountinfo__an_incomplete_line_is_refused(void **state)
{
	static const char *const lines[] = { "", "1 2 8:1 / /a rw", "1 2 8 / /a rw - ext4 a rw" };
	struct mountinfo m;

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(lines); i++)
		assert_int_equal(mountinfo_parse(span_str(lines[i]), &m), -EINVAL);
}
