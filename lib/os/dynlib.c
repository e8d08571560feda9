/*
 * dlsym returns an object pointer. POSIX guarantees that it can be converted to a function pointer.
 */
#include "os/dynlib.h"

#include <dlfcn.h>
#include <errno.h>
#include <stdbool.h>
#include <string.h>

#include "base/banned.h"

static bool load(struct dynlib *l)
{
	char *place = l->functions;
	void *handle = NULL;

	for (size_t i = 0; handle == NULL && l->files[i] != NULL; i++)
		handle = dlopen(l->files[i], RTLD_LAZY | RTLD_LOCAL);
	for (size_t i = 0; handle != NULL && l->names[i] != NULL; i++) {
		void *function = dlsym(handle, l->names[i]);

		if (function == NULL)
			return false;
		memcpy(place + i * sizeof(function), &function, sizeof(function));
	}
	return handle != NULL;
}

int dynlib_load_once(struct dynlib *l, struct err *err)
{
	(void)pthread_mutex_lock(&l->mutex); /* fails only if this thread already holds it */
	if (l->state == 0)
		l->state = load(l) ? 1 : -1;
	(void)pthread_mutex_unlock(&l->mutex);
	if (l->state > 0)
		return 0;
	return err_set(err, -ELIBACC, "%s is not installed (Debian: %s)", l->files[0], l->package);
}
