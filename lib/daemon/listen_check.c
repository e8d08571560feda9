/*
 * Detects invalid and conflicting listening addresses without binding them, for a daemon's
 * --check-config.
 *
 * Two addresses conflict if bind(2) on Linux would refuse the second. By default, [::] there also
 * covers the IPv4 addresses.
 */
#include "daemon/listen_check.h"

#include <errno.h>
#include <netinet/in.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "base/path.h"
#include "net/unix_socket.h"
#include "os/log.h"

#include "base/banned.h"

static bool is_ipv6(const struct address *a)
{
	return address_sockaddr(a)->sa_family == AF_INET6;
}

/* The result is in network byte order. */
static in_port_t port_of(const struct address *a)
{
	const struct sockaddr_in *v4 = (const void *)a->bytes;
	const struct sockaddr_in6 *v6 = (const void *)a->bytes;

	return is_ipv6(a) ? v6->sin6_port : v4->sin_port;
}

static bool covers(const struct address *a, const struct address *b)
{
	return address_is_same_host(a, b) || (address_is_any(a) && (is_ipv6(a) || !is_ipv6(b)));
}

static bool conflict(const struct address *a, const struct address *b)
{
	return port_of(a) != 0 && port_of(a) == port_of(b) && (covers(a, b) || covers(b, a));
}

int listen_check_add_list(struct listen_check *c, const char *option,
			  const struct address_list *list, struct err *err)
{
	char text[ADDRESS_TEXT_BYTES], other[ADDRESS_TEXT_BYTES];

	for (uint32_t i = 0; i < list->count; i++)
		for (size_t k = 0; k < c->count; k++)
			if (conflict(&list->all[i], &c->addresses[k]))
				return err_set_hinted(
					err, -EINVAL,
					ERR_TEXT("%s %s: conflicts with %s %s", option,
						 address_text(&list->all[i], text), c->options[k],
						 address_text(&c->addresses[k], other)),
					"use another port");
	for (uint32_t i = 0; i < list->count && c->count < LISTEN_CHECK_MAX; i++) {
		c->addresses[c->count] = list->all[i];
		c->options[c->count++] = option;
	}
	return 0;
}

int listen_check_add(struct listen_check *c, const char *option, const char *address,
		     struct err *err)
{
	struct address_list list = { .count = 0 };
	int r = address == NULL ? 0 : address_resolve(span_str(address), &list, err);

	if (r < 0)
		return err_wrap(err, r, "%s %s", option, address);
	return listen_check_add_list(c, option, &list, err);
}

int listen_check_socket(const char *option, const char *value, const char *path, struct err *err)
{
	int r = unix_socket_check_path(path, err);
	struct stat st;
	char *dir;

	if (r < 0)
		return err_wrap(err, r, "%s %s", option, value);
	dir = path_dir(path);
	if (stat(dir, &st) < 0)
		r = -errno;
	else
		r = S_ISDIR(st.st_mode) ? 0 : -ENOTDIR;
	if (r < 0)
		(void)err_wrap(err, err_set_errno(err, r), "%s %s: cannot use the directory %s",
			       option, value, dir);
	/* Only a path that cannot become a directory is an error. The rest are warnings. */
	if (r < 0 && r != -ENOTDIR)
		log_warning_hint(err->text, "create it before the daemon starts, for example with "
					    "RuntimeDirectory= in a systemd unit");
	mem_free(dir);
	return r == -ENOTDIR ? r : 0;
}
