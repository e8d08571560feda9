/*
 * Restricts where this process may write, if the kernel supports Landlock.
 *
 * The interface is declared here, because the build host's kernel headers may be older than
 * Landlock. The numbers of the system calls are the same on x86-64 and arm64.
 */
#include "os/fs/landlock.h"

#include <linux/landlock.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "os/fd.h"

#include "base/banned.h"

enum {
	VERSION_WITH_REFER = 2, /* Linux 5.19 */
	VERSION_WITH_TRUNCATE = 3
};

enum {
	/* The two rights to remove and the seven to create are adjacent bits. */
	ACCESS_REMOVE_AND_MAKE = 2 * LANDLOCK_ACCESS_FS_MAKE_SYM - LANDLOCK_ACCESS_FS_REMOVE_DIR,
	ACCESS_TRUNCATE = 1 << 14 /* Debian 12's headers lack it */
};

void landlock_restrict_writes(const int *dir_fds, size_t count)
{
	const long version =
		syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION);
	const uint64_t access = LANDLOCK_ACCESS_FS_WRITE_FILE | ACCESS_REMOVE_AND_MAKE |
				LANDLOCK_ACCESS_FS_REFER |
				(version >= VERSION_WITH_TRUNCATE ? ACCESS_TRUNCATE : 0);
	const int ruleset = version < VERSION_WITH_REFER ? -1
							 : (int)syscall(SYS_landlock_create_ruleset,
									&access, sizeof(access), 0);
	bool is_complete = ruleset >= 0;

	for (size_t i = 0; i < count && is_complete; i++) {
		const struct landlock_path_beneath_attr rule = { .allowed_access = access,
								 .parent_fd = dir_fds[i] };

		if (dir_fds[i] < 0)
			is_complete = true; /* a skipped descriptor needs no rule */
		else
			is_complete = syscall(SYS_landlock_add_rule, ruleset,
					      LANDLOCK_RULE_PATH_BENEATH, &rule, 0) == 0;
	}
	/* Never enforce an incomplete ruleset, which would forbid legitimate writes. */
	if (is_complete && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0)
		(void)syscall(SYS_landlock_restrict_self, ruleset,
			      0); /* a failure is not an error */
	fd_release(ruleset);
}
