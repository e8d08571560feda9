/*
 * Determines whether an IP address belongs to this host, by searching the network interfaces.
 *
 * Trying to bind the address would not be a reliable test, because hosts with floating addresses
 * often allow binding any address (net.ipv4.ip_nonlocal_bind).
 */
#include "net/interface.h"

#include <ifaddrs.h>
#include <netinet/in.h>
#include <string.h>

#include "base/banned.h"

bool interface_has_address(const struct address *address)
{
	bool is_found = address_is_loopback(address);
	struct ifaddrs *all;

	if (is_found || getifaddrs(&all) < 0)
		return is_found;
	for (const struct ifaddrs *i = all; i != NULL && !is_found; i = i->ifa_next) {
		int family = i->ifa_addr == NULL ? AF_UNSPEC : i->ifa_addr->sa_family;
		struct address own = { .size = family == AF_INET ? sizeof(struct sockaddr_in)
								 : sizeof(struct sockaddr_in6) };

		if (family != AF_INET && family != AF_INET6)
			continue;
		memcpy(own.bytes, i->ifa_addr, own.size);
		is_found = address_is_same_host(&own, address);
	}
	freeifaddrs(all);
	return is_found;
}
