/*
 * Starts a background thread for calls that block, and abandons one that cannot be interrupted.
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

/*
 * Detach a thread that may still be inside a library such as OpenSSL when the process exits. A tool
 * that calls this must pass the result of its main function through thread_end_main.
 */
void thread_abandon(pthread_t thread);

/*
 * Return status, for main to return. If a thread has been abandoned, exit with that status instead,
 * without running the exit handlers of libraries, which would free what the thread is using.
 */
int thread_end_main(int status);

#endif
