/*
 * LD_PRELOAD library that simulates an unresponsive DNS server. Resolving a name that contains
 * ".test" creates the file "asked" and then blocks indefinitely.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <netdb.h>
#include <string.h>
#include <unistd.h>

typedef int resolve_fn(const char *, const char *, const struct addrinfo *, struct addrinfo **);

int getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
		struct addrinfo **out)
{
	resolve_fn *resolve;

	if (strstr(host, ".test") != NULL) {
		close(creat("asked", 0600));
		for (;;)
			pause();
	}
	*(void **)&resolve = dlsym(RTLD_NEXT, "getaddrinfo");
	return resolve(host, port, hints, out);
}
