/*
 * Loads a shared library on first use, and fills the caller's table of function pointers.
 *
 * dlsym returns an object pointer. POSIX guarantees that it can be converted to a function pointer.
 */
#include "os/dynlib.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <nss.h>
#include <stdbool.h>
#include <string.h>

#include "base/array.h"
#include "os/fd.h"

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
	for (size_t i = 0; i < ARRAY_COUNT(databases); i++)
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

/*
 * Try each file, and set the state. If no descriptor is free, which dlopen reports only as text,
 * leave the state unchanged and return -EMFILE or -ENFILE.
 */
static int load_any(struct dynlib *l)
{
	int fd;

	for (size_t i = 0; l->files[i] != NULL; i++) {
		if (load(l, l->files[i])) {
			l->state = 1;
			return 0;
		}
	}
	fd = fd_open("/", O_PATH, 0);
	if (fd == -EMFILE || fd == -ENFILE)
		return fd;
	fd_release(fd);
	l->state = -1;
	return 0;
}

int dynlib_load_once(struct dynlib *l, struct err *err)
{
	int r;

	(void)pthread_mutex_lock(&l->mutex); /* fails only if this thread already holds it */
	r = l->state == 0 ? load_any(l) : 0;
	(void)pthread_mutex_unlock(&l->mutex);
	if (r < 0) {
		(void)err_set_errno(err, r);
		return err_wrap(err, -ELIBACC, "cannot load %s", l->files[0]);
	}
	if (l->state > 0)
		return 0;
	if (l->old_file != NULL)
		return err_set_hinted(
			err, -ELIBACC,
			ERR_TEXT("%s is too old: it lacks %s", l->old_file, l->missing_name),
			"upgrade it (%s)", l->packages);
	return err_set(err, -ELIBACC, "%s is not installed (%s)", l->files[0], l->packages);
}
