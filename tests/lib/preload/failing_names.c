/*
 * LD_PRELOAD library that simulates a DNS outage. Resolving a name that contains ".test" appends a
 * line to the file "asked" and fails with EAI_AGAIN.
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
		int fd = open("asked", O_WRONLY | O_CREAT | O_APPEND, 0600);

		(void)!write(fd, "\n", 1);
		close(fd);
		return EAI_AGAIN;
	}
	*(void **)&resolve = dlsym(RTLD_NEXT, "getaddrinfo");
	return resolve(host, port, hints, out);
}
