/*
 * Prepares the TLS credentials for the downloads of one command.
 */
#ifndef CKCHECK_SCAN_DOWNLOAD_SETUP_H
#define CKCHECK_SCAN_DOWNLOAD_SETUP_H

#include "base/exit.h"
#include "net/http/download.h"

/*
 * Prepare *tls, which starts zeroed, for an operand that may be a URL; path may be NULL. Call it
 * for each operand, before changing the working directory and before the first download. given
 * holds the command-line options. The environment supplies their defaults; holdfast.conf is
 * ignored. Return EXIT_YES, or log an error and return its exit status. Call download_tls_release
 * in either case.
 */
enum exit_code download_setup(struct download_tls *tls, struct tls_options given, const char *path);

#endif
