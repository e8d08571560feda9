/*
 * Determines whether an IP address belongs to this host.
 */
#ifndef NET_INTERFACE_H
#define NET_INTERFACE_H

#include "net/address.h"

/*
 * Return whether the address is a loopback address or belongs to a network interface. The port is
 * ignored. If the interfaces cannot be listed, only loopback addresses count.
 */
bool interface_has_address(const struct address *address);

#endif
