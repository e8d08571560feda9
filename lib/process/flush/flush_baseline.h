/*
 * Describes the local file systems before a command starts, so that the flush after the command can
 * tell a disk that has failed meanwhile from one that was already dead or read-only.
 *
 * A baseline holds no descriptor, and its entries no pointer, so it keeps no file system busy, and
 * can be sent to another process.
 */
#ifndef PROCESS_FLUSH_FLUSH_BASELINE_H
#define PROCESS_FLUSH_FLUSH_BASELINE_H

#include <stddef.h>
#include <stdint.h>

enum flush_disk_state : uint8_t {
	FLUSH_DISK_WRITABLE,
	FLUSH_DISK_READ_ONLY,
	FLUSH_DISK_DEAD, /* the kernel has shut it down */
	FLUSH_DISK_RECORDED_DEAD /* see flush_errors_is_dead */
};

struct flush_baseline_mount {
	uint64_t id, device; /* see flush_table_device */
	uint64_t error_count; /* of the device; see flush_errors_count */
	enum flush_disk_state state; /* of the device */
	bool is_mount_read_only;
};

/* A zeroed baseline is empty. */
struct flush_baseline {
	struct flush_baseline_mount *mounts; /* sorted by device */
	size_t count;
};

/* Replace *b with the present state, which is empty without /proc. See also flush_prepare. */
void flush_baseline_refresh(struct flush_baseline *b);

/* Free the entries, and leave *b empty. */
void flush_baseline_release(struct flush_baseline *b);

/* Return whether a flush gives the same result for both baselines. */
bool flush_baseline_equal(const struct flush_baseline *a, const struct flush_baseline *b);

/* Return the first mount of a device, or NULL if the device was not mounted. */
const struct flush_baseline_mount *flush_baseline_find(const struct flush_baseline *b,
						       uint64_t device);

/* Return whether the mount with this ID existed, and had the option "ro" of its own. */
bool flush_baseline_has_read_only_mount(const struct flush_baseline *b, uint64_t device,
					uint64_t id);

#endif
