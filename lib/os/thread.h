/*
 * Starts a background thread for calls that block.
 */
#ifndef OS_THREAD_H
#define OS_THREAD_H

#include <pthread.h>
#include <signal.h>

/*
 * Like pthread_create, but the thread blocks all signals, so that they go to the main thread, and
 * so that writing to a closed pipe cannot kill the process. Return 0 or a negative errno.
 */
static inline int thread_start(pthread_t *out, const pthread_attr_t *attributes,
			       void *(*run)(void *arg), void *arg)
{
	sigset_t all, before;
	int r;

	sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &before); /* cannot fail with a valid set */
	r = pthread_create(out, attributes, run, arg);
	(void)pthread_sigmask(SIG_SETMASK, &before, NULL);
	return -r;
}

#endif
