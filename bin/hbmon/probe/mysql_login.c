/*
 * Makes one login to MySQL or MariaDB, and judges its outcome.
 *
 * The login selects no database, because the application may create it after the wait. This file
 * goes through the host's addresses itself, because the library does not report why one has failed.
 */
#include "bin/hbmon/probe/mysql_login.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <string.h>

#include "base/assert.h"
#include "base/num.h"
#include "base/printable.h"
#include "net/dial.h"
#include "net/socket.h"
#include "net/sql/mariadb_faults.h"
#include "os/clock.h"
#include "bin/hbmon/probe/probe_attempt.h"

#include "base/banned.h"

/* The others, such as mysql_clear_password and dialog, would send the password itself. */
#define PLUGINS "mysql_native_password,caching_sha2_password,sha256_password,client_ed25519,parsec"

static constexpr unsigned TOO_MANY_CONNECTIONS = 1040;

static struct probe_result failure(enum event_cause_kind cause, struct span text)
{
	struct probe_result result = { .outcome = PROBE_FAILED,
				       .cause.kind = cause,
				       .blame = PROBE_BLAME_PROCESS };

	(void)err_set(&result.detail, 0, "%.*s", (int)printable_prefix_size(text), text.data);
	return result;
}

/* Return whether a server that is up has refused the login itself, or asks for another plugin. */
static bool is_refusal(MYSQL *db)
{
	const unsigned number = my->mysql_errno(db);

	if (number == CR_PLUGIN_NOT_ALLOWED || number == CR_AUTH_PLUGIN_CANNOT_LOAD)
		return true;
	if (IS_MYSQL_ERROR(number) || IS_MARIADB_ERROR(number))
		return false; /* an error of the library */
	if (db->server_capabilities == 0)
		return false; /* the error has replaced the greeting, so no user was named */
	/* Unlike MariaDB, a full MySQL may hold its last connection to delay such a login. */
	if (number == TOO_MANY_CONNECTIONS && (db->server_capabilities & CLIENT_MYSQL) != 0)
		return true;
	/* The class 08 is for a server that is full or shutting down, and for network errors. */
	return strncmp(my->mysql_sqlstate(db), "08", 2) != 0;
}

/* Describe the error of a failed login, without the name of the user. */
static struct probe_result explain(MYSQL *db, const char *user)
{
	const unsigned number = my->mysql_errno(db);
	const char *message = my->mysql_error(db), *name = strstr(message, ERR_TEXT("'%s'", user));
	struct probe_result result;
	struct err text;

	if (number == CR_SERVER_LOST)
		return failure(CAUSE_PROTOCOL,
			       span_str("the connection was closed without a reply"));
	if (number == CR_PLUGIN_NOT_ALLOWED) /* the library's message names the wrong plugin */
		(void)err_set(&text, 0,
			      "the server asks for the password in clear, or in a weak form");
	else if (name == NULL)
		(void)err_set(&text, 0, "error %u: %s", number, message);
	else
		(void)err_set(&text, 0, "error %u: %.*s'***%s", number, (int)(name - message),
			      message, name + 1 + strlen(user));
	result = failure(number == CR_SSL_CONNECTION_ERROR ? CAUSE_TLS : CAUSE_REFUSED,
			 span_str(text.text));
	result.is_login_refused = is_refusal(db);
	return result;
}

static MYSQL *new_handle(bool is_socket)
{
	const unsigned protocol = is_socket ? MYSQL_PROTOCOL_SOCKET : MYSQL_PROTOCOL_TCP;
	MYSQL *db = my->mysql_init(NULL);

	assert(db != NULL); /* fails only if out of memory */
	/* These calls cannot fail. */
	(void)my->mysql_options(db, MYSQL_OPT_NONBLOCK, NULL);
	(void)my->mysql_options(db, MYSQL_OPT_PROTOCOL, &protocol);
	(void)my->mysql_options(db, MARIADB_OPT_RESTRICTED_AUTH, PLUGINS);
	(void)my->mysql_options(db, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &(my_bool){ 0 });
	(void)my->mysql_options(db, MYSQL_OPT_SSL_ENFORCE, &(my_bool){ 1 });
	return db;
}

/* Continue a login that waits for these events of the library, until it ends or is cancelled. */
static void complete(MYSQL *db, int events, MYSQL **connected, const struct sql_wait *wait)
{
	for (int stop = 0; events != 0;) {
		const int wanted = events & MYSQL_WAIT_WRITE ? POLLOUT : POLLIN;

		(void)sql_wait_for(wait, my->mysql_get_socket(db), wanted, &stop);
		if (stop != 0)
			return;
		events = my->mysql_real_connect_cont(
			connected, db, wanted == POLLOUT ? MYSQL_WAIT_WRITE : MYSQL_WAIT_READ);
	}
}

/* Judge a login that has ended, and log out. */
static struct probe_result conclude(MYSQL *db, bool is_connected, const char *user)
{
	const struct probe_result result =
		is_connected ? (struct probe_result){ .detail.text = "accepting logins" }
			     : explain(db, user);

	my->mysql_close(db);
	return result;
}

static struct probe_result log_in_locally(const struct mysql_login *login,
					  const struct sql_wait *wait)
{
	MYSQL *db, *connected = NULL;
	struct err err;
	int r = mariadb_faults_predict_unix(login->server);

	if (r < 0) {
		(void)err_set_errno(&err, r);
		return failure(CAUSE_REFUSED, span_str(err.text));
	}
	db = new_handle(/* is_socket */ true);
	r = my->mysql_real_connect_start(&connected, db, NULL, login->user, login->password, NULL,
					 0, login->server, 0);
	(void)fcntl(my->mysql_get_socket(db), F_SETFD, FD_CLOEXEC); /* it may be closed already */
	complete(db, r, &connected, wait);
	return conclude(db, connected != NULL, login->user);
}

/* Wait until the library's socket is connected, and the greeting has decided about TLS. */
static int await_greeting(MYSQL *db, const struct sql_wait *wait, uint64_t connect_deadline_ms)
{
	const int fd = my->mysql_get_socket(db);
	struct sql_wait connecting = *wait;
	int stop = 0, r;

	(void)fcntl(fd, F_SETFD, FD_CLOEXEC); /* cannot fail for an open socket */
	connecting.deadline_ms = connect_deadline_ms;
	r = sql_wait_for(&connecting, fd, POLLOUT, &stop);
	if (r >= 0)
		r = socket_error(fd);
	stop = 0; /* a connection must be used, even if it is late */
	while (r >= 0 && !mariadb_faults_match_tls(db))
		r = sql_wait_for(wait, fd, POLLIN, &stop);
	return r;
}

/* Try one address, and store the result. Return whether the address has accepted the connection. */
static bool log_in_at(const struct mysql_login *login, const struct address *address,
		      const struct sql_wait *wait, uint64_t connect_deadline_ms,
		      struct probe_result *result)
{
	char host[NI_MAXHOST] = "";
	MYSQL *db, *connected = NULL;
	int events, r = mariadb_faults_predict_tcp(address);

	if (r < 0) {
		*result = probe_attempt_explain(address, r, /* is_from_network */ false);
		return false;
	}
	(void)getnameinfo(address_sockaddr(address), address->size, host, sizeof(host), NULL, 0,
			  NI_NUMERICHOST); /* cannot fail */
	db = new_handle(/* is_socket */ false);
	events = my->mysql_real_connect_start(&connected, db, host, login->user, login->password,
					      NULL, login->port, NULL, 0);
	r = events == 0 ? 0 : await_greeting(db, wait, connect_deadline_ms);
	if (r < 0) {
		my->mysql_close(db);
		*result = probe_attempt_explain(address, r, /* is_from_network */ true);
		return r == -EINTR; /* the login is cancelled, so try no other address */
	}
	complete(db, events, &connected, wait);
	*result = conclude(db, connected != NULL, login->user);
	return true;
}

struct probe_result mysql_login_run(const struct mysql_login *login, const struct sql_wait *wait)
{
	const bool is_ipv6 = strchr(login->server, ':') != NULL;
	struct probe_result best = { .outcome = PROBE_UNRESOLVED, .cause.kind = CAUSE_DNS }, result;
	struct address_list list = { .count = 0 };
	uint64_t deadline_ms;

	if (login->port == 0)
		return log_in_locally(login, wait);
	if (address_resolve(
		    span_str(ERR_TEXT(is_ipv6 ? "[%s]:%u" : "%s:%u", login->server, login->port)),
		    &list, &best.detail) < 0) {
		(void)err_set(&best.detail, 0, "cannot resolve %s",
			      ERR_TEXT("%s", best.detail.text));
		return best;
	}
	deadline_ms = clock_now_ms() + login->connect_ms;
	for (uint32_t i = 0; i < list.count; i++) {
		const uint64_t until_ms =
			num_min(dial_deadline_ms(deadline_ms, list.count - i), deadline_ms);

		if (log_in_at(login, &list.all[i], wait, until_ms, &result))
			return result;
		if (best.outcome != PROBE_FAILED) /* an address without a route says the least */
			best = result;
	}
	return best;
}
