/*
 * Passes the --store of a tool that runs a command to the holdfast tools inside that command,
 * through the environment. It also tells such an inner tool whether its own store URL names the
 * same store.
 *
 * The comparison of URLs is strict: two host names for one server count as different stores. That
 * mistake only gives the user an error message, whereas treating two different stores as one would
 * go unnoticed.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#define BANNED_HOME_OF_EXIT
#include "client/open/outer_store.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/exit.h"
#include "base/mem.h"
#include "base/url.h"
#include "client/open/store_url.h"
#include "os/log.h"

#include "base/banned.h"

#define PREFIX "HOLDFAST_OUTER_"
#define LOCAL "local:"

static void add_absolute(struct buf *out, const char *path)
{
	char directory[PATH_MAX];

	if (path[0] != '/' && getcwd(directory, sizeof(directory)) != NULL)
		buf_addf(out, "%s/", directory);
	buf_add_str(out, path);
}

/* Return a copy of a local store's URL with an absolute path. */
static char *absolute_url(const char *url)
{
	struct buf out = BUF_INIT(SIZE_MAX / 2);

	buf_add_str(&out, LOCAL);
	add_absolute(&out, url + strlen(LOCAL));
	return buf_detach(&out, NULL);
}

/* Return a copy of url for another process. The caller frees it. */
static char *portable_url(const char *url, bool keeps_passwords)
{
	char *copy = store_url_is_local(url) ? absolute_url(url) : url_normalize(url);

	if (!keeps_passwords && !store_url_is_local(url))
		url_remove_passwords(copy);
	return copy;
}

/* Remove the variable first, so that it moves to the end; see own_argv_erase. */
static void set_variable(const char *name, const char *value)
{
	(void)unsetenv(name); /* fails only for an invalid name */
	if (value != NULL && setenv(name, value, 1) < 0) {
		/*
		 * Exit as base/mem does: without the variable, a command would use another store.
		 */
		log_error("cannot set %s: out of memory", name);
		_exit(EXIT_IO);
	}
}

static void set_path(const char *name, const char *path)
{
	struct buf absolute = BUF_INIT(SIZE_MAX / 2);

	if (path != NULL)
		add_absolute(&absolute, path);
	set_variable(name, path != NULL ? absolute.data : NULL);
	buf_release(&absolute);
}

void outer_store_export(const char *url, struct tls_options tls, bool keeps_passwords)
{
	char *portable = portable_url(url, keeps_passwords);

	set_variable(PREFIX "STORE", portable);
	set_path(PREFIX "TLS_CA", tls.ca);
	set_path(PREFIX "TLS_CERT", tls.cert);
	set_path(PREFIX "TLS_KEY", tls.key);
	set_path(PREFIX "TLS_CRL", tls.crl);
	mem_free(portable);
}

const char *outer_store_url(void)
{
	const char *url = getenv(PREFIX "STORE");

	return url == NULL || url[0] == '\0' ? NULL : url;
}

struct tls_options outer_store_tls(void)
{
	return (struct tls_options){ .ca = getenv(PREFIX "TLS_CA"),
				     .cert = getenv(PREFIX "TLS_CERT"),
				     .key = getenv(PREFIX "TLS_KEY"),
				     .crl = getenv(PREFIX "TLS_CRL") };
}

/* Return whether url names a local store that exists, and get the status of its file. */
static bool stat_store(const char *url, struct stat *out)
{
	char *location = mem_copy(url, strcspn(url, "?"));
	bool exists = store_url_is_local(url) && stat(location + strlen(LOCAL), out) == 0;

	mem_free(location);
	return exists;
}

static bool is_same_local_store(const char *a, const char *b)
{
	struct stat first, second;

	return stat_store(a, &first) && stat_store(b, &second) && first.st_dev == second.st_dev &&
	       first.st_ino == second.st_ino && strcmp(strchrnul(a, '?'), strchrnul(b, '?')) == 0;
}

bool outer_store_matches(const char *url)
{
	const bool keeps_passwords = false;
	const char *outer_url = outer_store_url();
	char *outer, *inner;
	bool is_same;

	if (outer_url == NULL)
		return false;
	outer = portable_url(outer_url, keeps_passwords);
	inner = portable_url(url, keeps_passwords);
	(void)url_remove_parameter(outer, "must_exist="); /* it need not be present */
	(void)url_remove_parameter(inner, "must_exist=");
	is_same = strcmp(outer, inner) == 0 || is_same_local_store(outer, inner);
	mem_free(outer);
	mem_free(inner);
	return is_same;
}
