/*
 * Creates a libmemcached client for the programs that hashring is compared with.
 */
#ifndef PEERS_MEMCACHED_H
#define PEERS_MEMCACHED_H

#include <libmemcached/memcached.h>
#include <stdio.h>
#include <stdlib.h>

/* Return a weighted ketama client for list ("HOST:PORT WEIGHT,..."). Exit if list is invalid. */
static memcached_st *open_client(const char *list)
{
	memcached_st *memc = memcached_create(NULL);
	memcached_server_st *servers = memcached_servers_parse(list);

	memcached_behavior_set(memc, MEMCACHED_BEHAVIOR_KETAMA_WEIGHTED, 1);
	if (servers == NULL || memcached_server_push(memc, servers) != MEMCACHED_SUCCESS) {
		fprintf(stderr, "bad server list: %s\n", list);
		exit(64);
	}
	memcached_server_list_free(servers);
	return memc;
}

#endif
