/*
 * Where clients find this member, as the other members tell them: what was asked for, or else the
 * addresses at which it listens. That of the loopback leads a client on another host astray, so it
 * is told only where all members are on one.
 */
#ifndef PAXOSD_ADVERTISE_H
#define PAXOSD_ADVERTISE_H

#include "settings.h"

/* URLs with commas in between, or "". `self` is the member as its cluster began with it. */
void advertise_urls(const struct settings *settings, const struct cluster_member *self,
		    char urls[static CORE_ADDRESS_BYTES_MAX + 1]);

#endif
