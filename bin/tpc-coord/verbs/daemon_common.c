/*
 * Loads and validates the settings of the two daemons, `tpc-coord serve` and
 * `tpc-coord recover --every`.
 *
 * Both daemons read the same file, tpc-coord.conf, so each daemon also accepts the settings that
 * only the other one uses.
 */
#include "bin/tpc-coord/verbs/daemon_common.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "base/path.h"
#include "base/url.h"
#include "client/open/config_search.h"
#include "daemon/metrics_server.h"
#include "daemon/run.h"
#include "bin/tpc-coord/log/log_directory.h"
#include "bin/tpc-coord/participant/allow_list.h"
#include "bin/tpc-coord/verbs/verbs.h"

#include "base/banned.h"

int common_load_settings(struct daemon_settings **out, struct daemon_settings_spec spec,
			 struct err *err)
{
	static const struct opt_verb *const siblings[] = { &serve_verb, &recover_verb, NULL };

	spec.tool = "tpc-coord";
	spec.siblings = siblings;
	return daemon_settings_load(out, &spec, err);
}

static int check_allow_list(struct err *err)
{
	struct allow_list allowed;
	int r;

	allow_list_load(&allowed);
	r = allowed.error < 0 ? err_copy(err, allowed.error, &allowed.err) : 0;
	allow_list_release(&allowed);
	return r;
}

int common_check_store(const char *url, struct tls_options tls, struct tls_expiry *expiry_out,
		       struct err *err)
{
	bool url_needs_tls =
		url != NULL && (url_scheme(url) == URL_HTTPS || url_scheme(url) == URL_REDISS);
	struct tls_credentials_config config = { .is_server = false };
	struct tls_credentials *credentials = NULL;
	int r = decision_store_check(url, tls, err);

	if (r == 0 && url != NULL)
		r = check_allow_list(err);
	/*
	 * Find and load the TLS files if the URL needs them, or if they were specified. Even
	 * without --store, they are used for the stores that the log names.
	 */
	if (r == 0 && (url_needs_tls || tls_options_is_specified(tls)))
		r = config_search_tls(&config.files, tls, err);
	if (r == 0 && tls_options_is_specified(config.files))
		r = tls_credentials_open(&credentials, &config, err);
	if (r == 0)
		*expiry_out = tls_credentials_expiry(credentials);
	tls_credentials_free(credentials);
	tls_options_release(&config.files);
	return r;
}

const char *common_why_expired(const char *url, struct tls_options tls, struct tls_expiry *expiry)
{
	const char *why = url == NULL ? NULL : tls_credentials_why_expired(*expiry);
	struct err err;

	/* A file that has expired may have been replaced, so read the expiry times again. */
	if (why == NULL || common_check_store(url, tls, expiry, &err) < 0)
		return why;
	return tls_credentials_why_expired(*expiry);
}

static int check_directory(const char *path)
{
	struct stat st;

	if (stat(path, &st) < 0)
		return -errno;
	return S_ISDIR(st.st_mode) ? 0 : -ENOTDIR;
}

enum exit_code common_check_rest(const struct daemon_settings *settings, const char *dir,
				 bool may_create, const char *metrics)
{
	struct err err;
	int r = dir == NULL ? 0 : log_directory_check(dir, &err);

	if (r == -ENOENT && may_create) { /* the daemon would create it, but not its parent */
		char *parent = path_dir(dir);

		r = check_directory(parent);
		mem_free(parent);
	}
	if (r < 0)
		(void)err_wrap(&err, r, "--log %s", dir);
	else
		r = metrics_server_check(metrics, &err);
	return r < 0 ? daemon_fail(daemon_settings_locate(settings, r, &err), &err) : EXIT_YES;
}
