/*
 * Gives every regular file another inode number, as exFAT, SMB and FUSE may do at a new mount.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum {
	SHIFT = 1000000
};

#define WRAP(function, parameters, mode, inode, ...) \
	int function parameters \
	{ \
		typeof(function) *next; \
		int r; \
\
		*(void **)&next = dlsym(RTLD_NEXT, #function); \
		r = next(__VA_ARGS__); \
		if (r == 0 && S_ISREG(st->mode)) \
			st->inode += SHIFT; \
		return r; \
	}

WRAP(stat, (const char *path, struct stat *st), st_mode, st_ino, path, st)
WRAP(lstat, (const char *path, struct stat *st), st_mode, st_ino, path, st)
WRAP(fstat, (int fd, struct stat *st), st_mode, st_ino, fd, st)
WRAP(fstatat, (int fd, const char *path, struct stat *st, int flags), st_mode, st_ino, fd, path, st,
     flags)
WRAP(statx, (int fd, const char *path, int flags, unsigned mask, struct statx *st), stx_mode,
     stx_ino, fd, path, flags, mask, st)

/* fd_stat calls the kernel directly. */
long syscall(long number, ...)
{
	typeof(syscall) *next;
	void *args[6];
	va_list rest;

	va_start(rest, number);
	for (int i = 0; i < 6; i++)
		args[i] = va_arg(rest, void *);
	va_end(rest);
	if (number == SYS_fstat)
		return fstat((int)(long)args[0], args[1]);
	*(void **)&next = dlsym(RTLD_NEXT, "syscall");
	return next(number, args[0], args[1], args[2], args[3], args[4], args[5]);
}
