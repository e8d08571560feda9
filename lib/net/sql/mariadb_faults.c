/*
 * Looks at a connection before libmariadb does, in order to keep the library out of the cases that
 * it handles wrongly.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "net/sql/mariadb_faults.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "base/array.h"
#include "os/fd.h"

#include "base/banned.h"

static int try_to_connect(int type, const struct sockaddr *address, socklen_t size)
{
	const int fd = socket(address->sa_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	const int r = fd >= 0 && connect(fd, address, size) == 0 ? 0 : -errno;

	fd_release(fd);
	return r;
}

/*
 * A datagram socket finds the same errors, and sends nothing that the server would count as a
 * broken login. A stream confirms the error, because a host may forbid only datagrams.
 */
static int predict(const struct sockaddr *address, socklen_t size)
{
	int r = try_to_connect(SOCK_DGRAM, address, size);

	if (r == 0 || r == -EPROTOTYPE) /* the latter means that a Unix stream socket is there */
		return 0;
	r = try_to_connect(SOCK_STREAM, address, size);
	return r == -EINPROGRESS || r == -EAGAIN ? 0 : r;
}

int mariadb_faults_predict_tcp(const struct address *address)
{
	return predict(address_sockaddr(address), address->size);
}

int mariadb_faults_predict_unix(const char *path)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };

	(void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
	return predict((const struct sockaddr *)&address, sizeof(address));
}

bool mariadb_faults_would_fail(const struct st_mysql_options *o)
{
	const char *host = o->host != NULL ? o->host : "localhost";
	const char *path = o->unix_socket != NULL ? o->unix_socket : getenv("MYSQL_UNIX_PORT");
	const char *text = ERR_TEXT(strchr(host, ':') != NULL ? "[%s]:%u" : "%s:%u", host,
				    o->port != 0 ? o->port : MARIADB_PORT);
	struct address address;

	if (o->protocol == MYSQL_PROTOCOL_TCP || strcmp(host, "localhost") != 0)
		return address_parse(span_str(text), &address) &&
		       mariadb_faults_predict_tcp(&address) < 0;
	path = path != NULL ? path : MARIADB_UNIX_ADDR;
	return path[0] != '@' && mariadb_faults_predict_unix(path) < 0;
}

static bool offers_tls(const char *greeting, size_t size)
{
	constexpr size_t version_at = 5; /* after the header, and the number of the protocol */
	constexpr size_t flags_distance = 14; /* from the NUL that ends the server's version */
	size_t at = version_at;

	if (size <= version_at)
		return false;
	at += strnlen(greeting + at, size - at) + flags_distance;
	return at + 1 < size && ((uint8_t)greeting[at + 1] << 8 & CLIENT_SSL) != 0;
}

/* Return whether more of the packet that starts with these bytes can still arrive. */
static bool awaits_rest(int fd, const uint8_t *packet, size_t size)
{
	constexpr size_t header_size = 4; /* the length in three bytes, and a sequence number */
	const bool is_whole =
		size >= header_size &&
		size - header_size >= (size_t)(packet[0] | packet[1] << 8 | packet[2] << 16);

	return !is_whole && poll(&(struct pollfd){ .fd = fd, .events = POLLRDHUP }, 1, 0) <= 0;
}

/* Let a TCP socket count as readable only if it has this many bytes. A failure only costs time. */
static void set_readable_size(int fd, int size)
{
	(void)setsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &size, sizeof(size));
}

bool mariadb_faults_match_tls(MYSQL *db)
{
	/* Each of these would turn TLS on again. */
	static const enum mysql_option settings[] = { MYSQL_OPT_SSL_CERT, MYSQL_OPT_SSL_KEY,
						      MYSQL_OPT_SSL_CIPHER, MYSQL_OPT_SSL_CRL,
						      MYSQL_OPT_SSL_CRLPATH };
	const int fd = my->mysql_get_socket(db);
	char greeting[256];
	const ssize_t size = recv(fd, greeting, sizeof(greeting), MSG_PEEK | MSG_DONTWAIT);

	if (size < 0 && errno == EAGAIN)
		return false;
	if (size > 0 && (size_t)size < sizeof(greeting) &&
	    awaits_rest(fd, (const uint8_t *)greeting, (size_t)size)) {
		set_readable_size(fd, (int)size + 1);
		return false;
	}
	set_readable_size(fd, 1);
	if (size > 0 && offers_tls(greeting, (size_t)size))
		return true;
	/* These calls cannot fail. */
	(void)my->mysql_options(db, MYSQL_OPT_SSL_ENFORCE, &(my_bool){ 0 });
	for (size_t i = 0; i < ARRAY_COUNT(settings); i++)
		(void)my->mysql_options(db, settings[i], NULL);
	return true;
}
