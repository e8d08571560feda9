/*
 * Opens an etcd snapshot or database file, and loads a store from it, for `paxosctl restore`.
 *
 * The file is mapped into memory, because its pages are read in the order of its B+ tree rather
 * than sequentially.
 */
#include "bin/paxosctl/offline/etcd_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "base/path.h"
#include "codec/bolt/bolt_read.h"
#include "core/kv/etcd/import.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

#define DEFAULT_QUOTA_BYTES ((uint64_t)2 << 30) /* of paxosd */

static bool is_directory(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

/*
 * Open path or, if it is a data directory of etcd, the database file in it. Return the descriptor,
 * -ESPIPE if the file is not a regular one, which could not be mapped, or another negative errno.
 */
static int open_database(const char *path)
{
	char *below = path_join(span_str(path), SPAN_LITERAL("member/snap/db"));
	const char *name;
	struct stat st;
	int fd;

	name = is_directory(path) ? below : path;
	if (stat(name, &st) < 0)
		fd = -errno;
	else
		fd = S_ISREG(st.st_mode) ? fd_open(name, O_RDONLY, 0) : -ESPIPE;
	mem_free(below);
	return fd;
}

bool etcd_file_is_at(const char *path)
{
	char start[BOLT_SIGNATURE_BYTES];
	int fd = open_database(path);
	int64_t size = fd < 0 ? 0 : fd_read_at(fd, start, sizeof(start), 0);

	fd_release(fd);
	return size > 0 && bolt_has_signature(span_of(start, (size_t)size));
}

/*
 * Warn about a store that exceeds the default quota, about a database without a checksum, and about
 * what the import has not carried over.
 */
static void warn(const struct kv_etcd_import_report *report, const struct kv *kv)
{
	struct kv_status status;

	kv_status(kv, &status);
	if (status.bytes > DEFAULT_QUOTA_BYTES)
		log_warning("restore: the store takes up to %llu MiB; start paxosd with a larger "
			    "--quota, or it may refuse writes",
			    (unsigned long long)(status.bytes >> 20));
	if (!report->has_hash)
		log_warning_hint("restore: this etcd database has no checksum, and lacks any "
				 "changes that were only in etcd's log",
				 "use 'etcdctl snapshot save'");
	if (report->has_no_space_alarm)
		log_warning("restore: etcd's NOSPACE alarm is not carried over");
	if (report->has_corrupt_alarm)
		log_warning("restore: etcd's CORRUPT alarm is not carried over; its members "
			    "disagreed, so this snapshot may have wrong data");
	if (report->extended_leases > 0)
		log_warning("restore: lease checkpoints are not carried over; leases that restart "
			    "with their full time to live: %llu",
			    (unsigned long long)report->extended_leases);
	if (report->invalid_passwords > 0)
		log_warning("restore: users whose password is not a valid bcrypt hash, and who "
			    "cannot log in until it is set again: %llu",
			    (unsigned long long)report->invalid_passwords);
}

/*
 * Map the database file, and import it into a new store. With needs_hash, refuse it if it has no
 * checksum.
 */
static int load(int fd, bool needs_hash, struct kv **out, struct err *err)
{
	struct kv_etcd_import_report report;
	struct stat st;
	void *bytes;
	int r = fd_stat(fd, &st);

	if (r < 0)
		return err_set_errno(err, r);
	/* A running etcd holds an exclusive lock on its database. */
	if (flock(fd, LOCK_SH | LOCK_NB) < 0 && errno == EWOULDBLOCK)
		return err_set_hinted(err, -EBUSY, "etcd is using this database",
				      "use 'etcdctl snapshot save'");
	bytes = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
	if (bytes == MAP_FAILED)
		return err_set_errno(err, -errno);
	r = kv_etcd_import(span_of(bytes, (size_t)st.st_size), out, &report, err);
	(void)munmap(bytes, (size_t)st.st_size); /* fails only for invalid arguments */
	if (r < 0)
		return err_wrap(err, r, "cannot import etcd's data");
	if (needs_hash && !report.has_hash) {
		kv_free(*out);
		*out = NULL;
		return err_set_hinted(err, -EBADMSG,
				      "the etcd snapshot has no checksum, so it may be damaged",
				      "use --skip-hash-check if it is a copy of member/snap/db");
	}
	warn(&report, *out);
	return 0;
}

int etcd_file_load(const char *path, bool may_lack_hash, struct kv **out, struct err *err)
{
	bool needs_hash = !may_lack_hash && !is_directory(path);
	int fd = open_database(path);
	int r = fd < 0 ? err_set_errno(err, fd) : load(fd, needs_hash, out, err);

	fd_release(fd);
	return r;
}
