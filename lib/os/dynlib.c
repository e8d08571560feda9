/*
 * Loads a shared library once, and fills a table with its functions.
 *
 * dlsym returns an object pointer. POSIX guarantees that it can be converted to a function pointer.
 */
#include "os/dynlib.h"

#include <dlfcn.h>
#include <errno.h>
#include <nss.h>
#include <stdbool.h>
#include <string.h>

#include "base/banned.h"

#ifdef HOLDFAST_STATIC
/*
 * A shared object of the host would bring a second C library into the process, and crash it. So
 * the linker redirects dlopen here, with which OpenSSL and libmariadb load their modules.
 */
void *__wrap_dlopen(const char *file, int flags);
void *__wrap_dlopen(const char *file, int flags)
{
	(void)file, (void)flags;
	return NULL;
}

/* For the same reason, ignore nsswitch.conf and use only the services that glibc has built in. */
__attribute__((constructor)) static void use_builtin_name_services(void)
{
	static const char *const databases[] = { "passwd", "group", "initgroups", "services" };

	/* These calls fail only if out of memory. */
	for (size_t i = 0; i < sizeof(databases) / sizeof(databases[0]); i++)
		(void)__nss_configure_lookup(databases[i], "files");
	(void)__nss_configure_lookup("hosts", "files dns");
}

static bool load(struct dynlib *l, const char *file)
{
	size_t count = 0;

	(void)file;
	while (l->names[count] != NULL)
		count++;
	memcpy(l->functions, l->names, count * sizeof(l->names[0]));
	return true;
}
#else
/* Return whether the file exists and has all functions. */
static bool load(struct dynlib *l, const char *file)
{
	char *place = l->functions;
	void *handle = dlopen(file, RTLD_LAZY | RTLD_LOCAL);

	for (size_t i = 0; handle != NULL && l->names[i] != NULL; i++) {
		void *function = dlsym(handle, l->names[i]);

		if (function == NULL) {
			l->old_file = file;
			l->missing_name = l->names[i];
			return false;
		}
		memcpy(place + i * sizeof(function), &function, sizeof(function));
	}
	return handle != NULL;
}
#endif

int dynlib_load_once(struct dynlib *l, struct err *err)
{
	(void)pthread_mutex_lock(&l->mutex); /* fails only if this thread already holds it */
	for (size_t i = 0; l->state == 0; i++)
		l->state = l->files[i] == NULL ? -1 : load(l, l->files[i]);
	(void)pthread_mutex_unlock(&l->mutex);
	if (l->state > 0)
		return 0;
	if (l->old_file != NULL)
		return err_hint(err,
				err_set(err, -ELIBACC, "%s is too old: it lacks %s", l->old_file,
					l->missing_name),
				"upgrade it (%s)", l->packages);
	return err_set(err, -ELIBACC, "%s is not installed (%s)", l->files[0], l->packages);
}
