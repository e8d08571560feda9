/*
 * Lets other verbs of paxosctl create a role that can read and write the keys under a prefix.
 */
#ifndef PAXOSCTL_VERBS_AUTH_ROLE_H
#define PAXOSCTL_VERBS_AUTH_ROLE_H

#include "bin/paxosctl/verbs/auth/account.h"

/*
 * Create a role that can read and write the keys that start with prefix. Return EXIT_YES, or print
 * an error and return its exit status. An existing role is an error, and is not changed.
 */
enum exit_code role_add_for_prefix(struct account *a, char *role, struct span prefix);

#endif
