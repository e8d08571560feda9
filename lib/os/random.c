/*
 * Wraps getrandom(2), which may be interrupted and may return fewer bytes than requested.
 */
#include "os/random.h"

#include <errno.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/err.h"
#include "base/exit.h"
#include "os/log.h"
#include "os/log_queue.h"

#include "base/banned.h"

void random_fill(void *bytes, size_t size)
{
	for (size_t done = 0; done < size;) {
		ssize_t n = getrandom((char *)bytes + done, size - done, 0);
		struct err err;

		if (n < 0 && errno != EINTR) {
			err_set_errno(&err, -errno);
			log_error_cause(&err, "cannot read random bytes");
			log_queue_flush();
			_exit(EXIT_IO);
		}
		done += n < 0 ? 0 : (size_t)n;
	}
}
