/*
 * Tests of the detection of rotational disks, using a fake sysfs tree.
 */
#include "bin/ckcheck/scan/disks.h"

#include <sys/sysmacros.h>

#include "unit/unit.h"

static const char script[] =
	"disk() { mkdir -p $1/queue $1/device $1/slaves; echo $3 >$1/queue/rotational;"
	" [ -z \"$4\" ] || { echo $4 >$1/device/vendor; echo $5 >$1/device/model; };"
	" ln -s $1 8:$2; };"
	"part() { mkdir $1/$2; echo 1 >$1/$2/partition; ln -s $1/$2 8:$3; };"
	"disk sda 0 1 ATA WDC; part sda sda1 1; part sda sda2 2;"
	"disk dm-0 3 1; ln -s ../../sda/sda2 dm-0/slaves/sda2;"
	"disk sdb 4 1 SEAGATE ST4000;"
	"disk sdc 5 0 ATA Samsung;"
	"disk sdd 6 1 ATA QEMU;"
	"disk sde 7 1 Msft Disk;"
	"disk vda 8 1;"
	"disk md0 9 1; ln -s ../../md0 md0/slaves/md0";

static void run_in(const struct unit_dir *dir, const char *commands)
{
	pid_t pid = fork();
	int status;

	if (pid == 0 && chdir(dir->path) == 0)
		execl("/bin/sh", "sh", "-ec", commands, (char *)NULL);
	if (pid == 0)
		_exit(127);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
}

static pthread_mutex_t *lock_of(struct disks *d, unsigned minor)
{
	return disks_lock_of(d, &(struct stat){ .st_mode = S_IFREG, .st_dev = makedev(8, minor) });
}

static void test_disks__each_spinning_disk_has_one_lock_and_others_none(void **state)
{
	struct unit_dir dir = unit_dir_make();
	struct disks *d = disks_new(dir.path);
	const struct stat device = { .st_mode = S_IFBLK, .st_rdev = makedev(8, 0) };

	(void)state;
	run_in(&dir, script);
	for (unsigned minor = 5; minor <= 300; minor += minor < 12 ? 1 : 100)
		assert_null(lock_of(d, minor));
	assert_non_null(lock_of(d, 1));
	assert_ptr_equal(lock_of(d, 2), lock_of(d, 1));
	assert_ptr_equal(lock_of(d, 3), lock_of(d, 1));
	assert_ptr_equal(disks_lock_of(d, &device), lock_of(d, 1));
	assert_non_null(lock_of(d, 4));
	assert_ptr_not_equal(lock_of(d, 4), lock_of(d, 1));
	assert_null(lock_of(NULL, 1));
	for (unsigned minor = 10; minor < 1000; minor++)
		assert_null(lock_of(d, minor));
	disks_free(d);
	run_in(&dir, "rm -r ./*");
	unit_dir_remove(&dir);
}
