/*
 * Locates a user's configuration and state, by the XDG Base Directory Specification.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "os/fs/user_path.h"

#include <pwd.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/limit.h"

#include "base/banned.h"

/*
 * Return the directory in an environment variable. Ignore a relative path, which would select a
 * different file in each working directory.
 */
static const char *directory(const char *name)
{
	const char *path = getenv(name);

	return path == NULL || path[0] != '/' ? NULL : path;
}

/*
 * Fall back to the password database, so that a service without HOME uses the same files as its
 * user's shell.
 */
static const char *home_directory(void)
{
	const char *home = directory("HOME");
	const struct passwd *user;

	if (home != NULL)
		return home;
	if (geteuid() == 0)
		return "/root";
	user = getpwuid(geteuid());
	return user != NULL ? user->pw_dir : "";
}

char *user_path(const char *variable, const char *fallback, const char *name)
{
	struct buf path = BUF_INIT(LIMIT_LOG_LINE_BYTES);

	if (directory(variable) != NULL)
		buf_addf(&path, "%s/%s", directory(variable), name);
	else
		buf_addf(&path, "%s/%s/%s", home_directory(), fallback, name);
	return buf_detach(&path, NULL);
}

char *user_path_state(const char *name)
{
	struct buf path = BUF_INIT(LIMIT_LOG_LINE_BYTES);
	char *own;

	buf_addf(&path, "%sholdfast/%s", geteuid() == 0 ? "/var/lib/" : "", name);
	if (geteuid() == 0)
		return buf_detach(&path, NULL);
	own = user_path("XDG_STATE_HOME", ".local/state", path.data);
	buf_release(&path);
	return own;
}
