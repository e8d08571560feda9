/*
 * Builds the specification of a health check (probe_spec.h) from command-line options, for
 * `hbmon probe`, `hbmon live` and `hbmon wait`.
 */
#ifndef HBMON_PROBE_PROBE_COMMAND_LINE_H
#define HBMON_PROBE_PROBE_COMMAND_LINE_H

#include "bin/hbmon/probe/probe_spec.h"

/*
 * Like probe_spec_open, but err names the option at fault, and a target with TLS also takes its TLS
 * files from the environment. An http target takes only the CA and the CRL, for redirects. The
 * files of holdfast.conf belong to the store, and are ignored.
 */
[[nodiscard]] int probe_command_line_open(struct probe_spec **out,
					  const struct probe_settings *given,
					  struct probe_tls_pool *pool, struct err *err);

#endif
