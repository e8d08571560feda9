/*
 * Classifies the errors of a Redis server as values of enum database_outcome
 * (client/database/driver.h), which determine whether a request is retried. It also builds error
 * messages that suggest a remedy.
 */
#ifndef CLIENT_REDIS_REDIS_ERROR_H
#define CLIENT_REDIS_REDIS_ERROR_H

#include "base/err.h"
#include "client/database/driver.h"

/*
 * Describe an error reply and return its outcome. An error that is not known to prevent a command
 * from running has the outcome `otherwise`.
 */
enum database_outcome redis_error_explain(const char *text, enum database_outcome otherwise,
					  struct err *err);

/* Likewise for the reply to AUTH, which is never quoted, because it may repeat the password. */
enum database_outcome redis_error_explain_login(const char *text, struct err *err);

/* Return the outcome for a negative errno of a connection on which the request has not run. */
enum database_outcome redis_error_outcome(int error);

/* The same conditions are also found in the output of INFO. */
#define REDIS_REPLICA_MESSAGE "the server is a read-only replica"
#define REDIS_REPLICA_HINT "use the primary, or list the sentinels and add ?sentinel=NAME"
#define REDIS_CLUSTER_MESSAGE "Redis Cluster is not supported"
#define REDIS_CLUSTER_HINT "use a single server, or Sentinel for failover"

#endif
