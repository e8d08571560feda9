/*
 * Loads libpq on first use, and checks connection strings with it.
 *
 * The library is shared by the participants of tpc-coord and by postgres:// stores.
 */
#include "net/sql/pq_library.h"

#include <errno.h>
#include <string.h>

#include "base/assert.h"
#include "base/url.h"
#include "cli/trace.h"
#include "net/sql/client_files.h"

#include "base/banned.h"

static struct pq_library functions;
static const char *const names[] = { PQ_FUNCTIONS(DYNLIB_NAME) NULL };
static struct dynlib library = DYNLIB_INIT(names, &functions, "libpq5", "libpq", "libpq.so.5");

const struct pq_library *const pq = &functions;

/*
 * Return whether a URI seems to have a password with an unescaped '@' or '/'. libpq ends the
 * password at that character, and takes the rest for a host, port or database, which its error
 * messages then quote.
 */
static bool has_ambiguous_password(const char *address)
{
	const char *rest;

	if (url_scheme(address) != URL_POSTGRES)
		return false;
	rest = url_after_scheme(span_str(address)).data;
	rest += strcspn(rest, "@/");
	/* Without a path, an '@' in a password parameter also ends the user information. */
	if (*rest == '@' && memmem(address, (size_t)(rest - address), "password=", 9) != NULL)
		return true;
	/* Otherwise, look for a later '@' that comes before the parameters. */
	return *rest != '\0' && rest[1 + strcspn(rest + 1, "@?")] == '@';
}

static const char *find_value(const PQconninfoOption *options, const char *keyword)
{
	for (; options->keyword != NULL; options++)
		if (strcmp(options->keyword, keyword) == 0)
			return options->val;
	return NULL;
}

int pq_library_check_address(const char *address, struct err *err)
{
	PQconninfoOption *options;
	char *why = NULL;
	int r;

	if (dynlib_load(&library, err) < 0)
		return -ELIBACC;
	if (has_ambiguous_password(address))
		return err_set(
			err, -EINVAL,
			"malformed connection URI: write '@' as %%40 and '/' as %%2F in a name "
			"or password");
	options = pq->PQconninfoParse(address, &why);
	if (options != NULL) {
		r = client_files_check_service(find_value(options, "service"),
					       find_value(options, "servicefile"), err);
		pq->PQconninfoFree(options);
		return r;
	}
	/* libpq's message quotes parts of the address, so hide it if there may be a password. */
	if (why == NULL || strchr(address, '@') != NULL || strcasestr(address, "password") != NULL)
		r = err_set(
			err, -EINVAL,
			"malformed connection string (not shown, as it may contain a password)");
	else
		r = err_set(err, -EINVAL, "%.*s", (int)strcspn(why, "\n"), why);
	pq->PQfreemem(why);
	return r;
}

bool pq_library_has_password(const char *address)
{
	static const char *const keywords[] = { "password", "sslpassword", "oauth_client_secret",
						NULL };
	PQconninfoOption *options;
	bool has_password = false;

	if (dynlib_load(&library, NULL) < 0)
		return false;
	options = pq->PQconninfoParse(address, NULL);
	for (const char *const *k = keywords; options != NULL && *k != NULL; k++) {
		const char *value = find_value(options, *k);

		has_password = has_password || (value != NULL && value[0] != '\0');
	}
	pq->PQconninfoFree(options);
	return has_password;
}

/* If a URI lacks "@HOST", its password is taken for the port. */
static void trace_server(const PGconn *db)
{
	const char *host = pq->PQhost(db), *port = pq->PQport(db);

	if (host != NULL && port != NULL && port[strspn(port, "0123456789")] == '\0')
		TRACE("connect library=libpq host=%s address=%s port=%s", trace_host(host),
		      pq->PQhostaddr(db), port);
}

PGconn *pq_library_connect(const char *const *keywords, const char *const *values)
{
	PGconn *db = pq->PQconnectStartParams(keywords, values, 1);

	assert(db != NULL); /* fails only if out of memory */
	trace_server(db);
	if (pq->PQstatus(db) == CONNECTION_BAD)
		TRACE("connect-failure library=libpq");
	return db;
}

PostgresPollingStatusType pq_library_poll(PGconn *db)
{
	PostgresPollingStatusType status = pq->PQconnectPoll(db);

	if (status == PGRES_POLLING_FAILED)
		TRACE("connect-failure library=libpq");
	else if (pq->PQstatus(db) == CONNECTION_STARTED) /* the next address or host */
		trace_server(db);
	return status;
}

bool pq_library_refuses(struct span parameter)
{
	struct buf uri = BUF_INIT(SIZE_MAX / 2);
	PQconninfoOption *options;

	if (dynlib_load(&library, NULL) < 0)
		return false;
	buf_add_str(&uri, "postgres:///?");
	buf_add(&uri, parameter);
	options = pq->PQconninfoParse(uri.data, NULL);
	buf_release(&uri);
	if (options == NULL)
		return true;
	pq->PQconninfoFree(options);
	return false;
}
