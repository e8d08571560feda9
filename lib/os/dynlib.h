/*
 * Loads shared libraries on first use, because loading a library takes longer than most invocations
 * of a tool, and not every host has all the libraries installed. A library stays loaded until the
 * process exits.
 *
 * The caller provides a list of function names, and a struct of function pointers to fill in. In a
 * statically linked executable (HOLDFAST_STATIC), that list holds the addresses of the functions
 * instead of their names, and loading cannot fail.
 *
 *	#define Z_FUNCTIONS(X) X(deflate) X(inflate)            // keeps both lists in sync
 *	static struct { Z_FUNCTIONS(DYNLIB_MEMBER) } z;
 *	static const char *const z_names[] = { Z_FUNCTIONS(DYNLIB_NAME) NULL };
 *	static struct dynlib library = DYNLIB_INIT(z_names, &z, "zlib1g", "zlib", "libz.so.1");
 *
 *	if (dynlib_load(&library, &err) == 0)
 *		z.inflate(...);
 */
#ifndef OS_DYNLIB_H
#define OS_DYNLIB_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/err.h"

enum {
	DYNLIB_UNAVAILABLE = -1,
	DYNLIB_NOT_TRIED = 0,
	DYNLIB_LOADED = 1
};

struct dynlib {
	const char *const *names; /* NULL-terminated list of function names */
	void *functions; /* a struct of function pointers in the same order */
	const char *packages; /* for error messages */
	const char *const *files; /* NULL-terminated list of sonames, tried in order */
	const char *old_file, *missing_name; /* private: a file that lacks a function, or NULL */
	pthread_mutex_t mutex; /* private */
	atomic_int state; /* private: one of the constants above */
};

#define DYNLIB_MEMBER(name) typeof(&(name)) name;
#ifdef HOLDFAST_STATIC
#define DYNLIB_NAME(name) __extension__(const char *) & (name),
#else
#define DYNLIB_NAME(name) #name,
#endif
#define DYNLIB_INIT(function_names, table, debian, fedora, ...) \
	{ .names = (function_names), \
	  .functions = (table), \
	  .packages = "Debian: " debian ", Fedora: " fedora, \
	  .files = (const char *const[]){ __VA_ARGS__, NULL }, \
	  .mutex = PTHREAD_MUTEX_INITIALIZER }

int dynlib_load_once(struct dynlib *lib, struct err *err); /* private */

static inline bool dynlib_is_loaded(const struct dynlib *lib)
{
	return atomic_load_explicit(&lib->state, memory_order_acquire) == DYNLIB_LOADED;
}

/*
 * Load the library and fill in its function pointers, unless that has been done. Return 0, or
 * -ELIBACC if it is not installed, it lacks a function, or no descriptor is free. Only in the last
 * case does a later call try again. This function is thread-safe.
 */
static inline int dynlib_load(struct dynlib *lib, struct err *err)
{
	return dynlib_is_loaded(lib) ? 0 : dynlib_load_once(lib, err);
}

#endif
