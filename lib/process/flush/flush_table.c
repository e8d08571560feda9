/*
 * Reads the mounts that may hold unwritten data from /proc/self/mountinfo, and classifies them.
 */
#include "process/flush/flush_table.h"

#include <stdlib.h>

#include "base/mem.h"
#include "os/fs/file.h"

#include "base/banned.h"

static constexpr size_t TABLE_BYTES_MAX = 1 << 30;

/* These hold nothing that outlasts a power failure. */
static const char virtual_types[] =
	"binfmt_misc bpf cgroup cgroup2 configfs debugfs devpts devtmpfs efivarfs fusectl "
	"hugetlbfs mqueue nfsd nsfs proc pstore ramfs rpc_pipefs securityfs selinuxfs sysfs tmpfs "
	"tracefs";
/* These are on local disks, although they show no block device. */
static const char pooled_types[] = "bcachefs btrfs zfs";

static int compare_mounts(const void *left, const void *right)
{
	const struct mountinfo *a = left, *b = right;

	if (flush_table_device(a) != flush_table_device(b))
		return flush_table_device(a) < flush_table_device(b) ? -1 : 1;
	return (a->point.len > b->point.len) - (a->point.len < b->point.len);
}

int flush_table_read(struct flush_table *t)
{
	struct span rest, line;
	struct mountinfo m;
	size_t cap = 0;
	int r;

	*t = (struct flush_table){ .text = BUF_INIT(TABLE_BYTES_MAX) };
	r = file_read("/proc/self/mountinfo", &t->text, NULL);
	rest = buf_span(&t->text);
	while (r == 0 && rest.len > 0 && span_cut(&rest, '\n', &line)) {
		r = mountinfo_parse(line, &m);
		if (r < 0 || span_list_has(virtual_types, m.type))
			continue;
		t->mounts = mem_room(t->mounts, t->count, &cap, sizeof(m));
		t->mounts[t->count++] = m;
	}
	if (t->count > 0)
		qsort(t->mounts, t->count, sizeof(m), compare_mounts);
	return r;
}

void flush_table_release(struct flush_table *t)
{
	mem_free(t->mounts);
	buf_release(&t->text);
}

uint64_t flush_table_device(const struct mountinfo *m)
{
	return m->major << 32 | m->minor;
}

bool flush_table_is_local(const struct mountinfo *m)
{
	return m->major != 0 || span_list_has(pooled_types, m->type) || m->point.len == 1;
}

bool flush_table_has_local_path(const struct flush_table *t, const struct mountinfo *m)
{
	for (size_t i = 0; i < t->count; i++) {
		const struct mountinfo *other = &t->mounts[i];
		size_t len = other->point.len;

		if (span_starts(m->point, other->point) &&
		    (m->point.len == len || m->point.data[len] == '/') &&
		    !flush_table_is_local(other) &&
		    !span_equal(other->type, SPAN_LITERAL("autofs")))
			return false;
	}
	return true;
}
