/*
 * Maps devices to rotational disks, and provides the mutex that serializes the reads of each disk.
 *
 * Each device is looked up in sysfs once, and the result is cached.
 */
#include "bin/ckcheck/scan/disks.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/path.h"
#include "os/fs/directory.h"
#include "os/fs/file.h"

#include "base/banned.h"

enum {
	DEVICES_MAX = 256, /* further devices are treated as non-rotational */
	LAYERS_MAX = 8, /* maximum depth of stacked volumes */
	VALUE_BYTES = 256
};

struct device {
	dev_t number;
	char *disk; /* sysfs directory of the underlying rotational disk, or NULL */
	pthread_mutex_t *lock; /* `own` of the first device on that disk, or NULL */
	pthread_mutex_t own;
};

struct disks {
	const char *directory;
	pthread_mutex_t lock;
	struct device devices[DEVICES_MAX];
	size_t count;
};

struct disks *disks_new(const char *directory)
{
	struct disks *d = mem_zalloc(1, sizeof(*d));

	d->directory = directory;
	pthread_mutex_init(&d->lock, NULL);
	return d;
}

void disks_free(struct disks *d)
{
	if (d == NULL)
		return;
	for (size_t i = 0; i < d->count; i++) {
		mem_free(d->devices[i].disk);
		pthread_mutex_destroy(&d->devices[i].own);
	}
	pthread_mutex_destroy(&d->lock);
	mem_free(d);
}

/* Return whether directory/name starts with one of `words`, a NULL-terminated list. */
static bool file_starts_with(const char *directory, const char *name, const char *const *words)
{
	char *path = path_join(span_str(directory), span_str(name));
	struct buf value = BUF_INIT(VALUE_BYTES);
	bool is_read = file_read(path, &value, NULL) == 0, is_found = false;

	for (; is_read && !is_found && *words != NULL; words++)
		is_found = span_starts(buf_span(&value), span_str(*words));
	buf_release(&value);
	mem_free(path);
	return is_found;
}

static bool has_file(const char *directory, const char *name)
{
	return file_starts_with(directory, name, (const char *const[]){ "", NULL });
}

/* Return whether a disk is rotational and physical. Virtio, Xen and loop devices have no model. */
static bool is_spinning(const char *directory)
{
	static const char *const virtual[] = { "QEMU",   "VMware",  "VBOX",    "Msft",
					       "Google", "NUTANIX", "Virtual", NULL };

	return file_starts_with(directory, "queue/rotational",
				(const char *const[]){ "1", NULL }) &&
	       has_file(directory, "device/model") &&
	       !file_starts_with(directory, "device/model", virtual) &&
	       !file_starts_with(directory, "device/vendor", virtual);
}

/*
 * Return the sysfs directory of the device under a partition or volume, or NULL for a whole disk.
 */
static char *find_parent_device(const char *directory)
{
	char *members, *first = NULL;
	struct directory d;

	if (has_file(directory, "partition"))
		return path_dir(directory);
	members = path_join(span_str(directory), SPAN_LITERAL("slaves"));
	d = directory_open(AT_FDCWD, members);
	if (directory_next(&d))
		first = path_join(span_str(members), span_str(d.name));
	(void)directory_close(&d); /* without members, it is a whole disk */
	mem_free(members);
	return first;
}

/* Return the canonical sysfs directory of the rotational disk under a device, or NULL. */
static char *find_disk(const char *directory, dev_t number)
{
	struct buf start = BUF_INIT(PATH_MAX);
	char real[PATH_MAX], *path;

	buf_addf(&start, "%s/%u:%u", directory, major(number), minor(number));
	path = buf_detach(&start, NULL);
	/* Descend through partitions and volumes until a whole disk is reached. */
	for (unsigned layer = 0; layer < LAYERS_MAX && realpath(path, real) != NULL; layer++) {
		mem_free(path);
		path = find_parent_device(real);
		if (path == NULL)
			return is_spinning(real) ? mem_copy(real, strlen(real)) : NULL;
	}
	mem_free(path);
	return NULL;
}

/* Append a device, which shares the mutex of the first device on the same rotational disk. */
static void add_device(struct disks *d, dev_t number)
{
	struct device *new = &d->devices[d->count++], *same = d->devices;

	new->number = number;
	new->disk = find_disk(d->directory, number);
	pthread_mutex_init(&new->own, NULL);
	if (new->disk == NULL)
		return;
	while (same->disk == NULL || strcmp(same->disk, new->disk) != 0)
		same++;
	new->lock = &same->own;
}

pthread_mutex_t *disks_lock_of(struct disks *d, const struct stat *st)
{
	dev_t number = S_ISBLK(st->st_mode) ? st->st_rdev : st->st_dev;
	pthread_mutex_t *lock;
	size_t i = 0;

	if (d == NULL || (!S_ISREG(st->st_mode) && !S_ISBLK(st->st_mode)))
		return NULL;
	pthread_mutex_lock(&d->lock);
	while (i < d->count && d->devices[i].number != number)
		i++;
	/* Add an unknown device. If the table is full, the device gets no mutex. */
	if (i == d->count && i < DEVICES_MAX)
		add_device(d, number);
	lock = i < d->count ? d->devices[i].lock : NULL;
	pthread_mutex_unlock(&d->lock);
	return lock;
}
