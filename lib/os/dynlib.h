/*
 * Shared libraries that are loaded when their first function is wanted: to load one costs more than
 * most calls do otherwise, and not every host has all of them. They stay until the process ends.
 *
 *	#define Z_FUNCTIONS(X) X(deflate) X(inflate)            // so that none can be forgotten
 *	static struct { Z_FUNCTIONS(DYNLIB_MEMBER) } z;
 *	static const char *const z_names[] = { Z_FUNCTIONS(DYNLIB_NAME) NULL };
 *	static struct dynlib library = DYNLIB_INIT(z_names, &z, "zlib1g", "libz.so.1");
 *
 *	if (dynlib_load(&library, &err) == 0)
 *		z.inflate(...);
 */
#ifndef OS_DYNLIB_H
#define OS_DYNLIB_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/err.h"

struct dynlib {
	const char *const *names; /* of its functions, NULL at the end */
	void *functions; /* a struct of pointers to them in that order */
	const char *package; /* of Debian, which brings it */
	const char *const
		*files; /* sonames, of which the first that is there is taken; NULL ends */
	pthread_mutex_t mutex; /* private, as what follows */
	atomic_int state; /* 0: nobody has asked for it; 1: it is there; -1: it is not */
};

#define DYNLIB_MEMBER(name) __typeof__(&(name)) name;
#define DYNLIB_NAME(name) #name,
#define DYNLIB_INIT(function_names, table, debian, ...) \
	{ \
		.names = (function_names), .functions = (table), .package = (debian), \
		.files = (const char *const[]){ __VA_ARGS__, NULL }, \
		.mutex = PTHREAD_MUTEX_INITIALIZER \
	}

int dynlib_load_once(struct dynlib *l, struct err *err); /* private */

/* On any thread. -ELIBACC, with a reason, where it is not installed or lacks a function. */
static inline int dynlib_load(struct dynlib *l, struct err *err)
{
	return atomic_load_explicit(&l->state, memory_order_acquire) > 0 ? 0
									 : dynlib_load_once(l, err);
}

#endif
