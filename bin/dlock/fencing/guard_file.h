/*
 * Checks fencing tokens for `dlock guard`, which runs at the protected resource and refuses the
 * command of a stale lock holder.
 *
 * A file records the highest token accepted so far, and stays locked while the command runs. The
 * command of a former holder can therefore neither start after that of a newer holder, nor run
 * concurrently with it.
 */
#ifndef DLOCK_FENCING_GUARD_FILE_H
#define DLOCK_FENCING_GUARD_FILE_H

#include <stdint.h>

#include "base/exit.h"

/*
 * Lock the file, creating it if necessary, and record token durably. Return EXIT_LOST if the file
 * has a higher token. Failures are logged.
 *
 * After EXIT_YES, *lock_fd holds the lock, and is closed on exec. After any other result, the
 * caller must exit, because the file may still be locked.
 */
enum exit_code guard_file_admit(const char *path, uint64_t token, int *lock_fd);

#endif
