/*
 * When a named transaction runs inside a step of once(1), tells the `once` run which log directory
 * or store remembers the name. The run can then refuse to let a resumed script use the same name
 * elsewhere, where the transaction would run a second time.
 */
#include "bin/tpc-coord/verbs/gid_binding.h"

#include "client/open/store_open.h"
#include "client/step/store_binding.h"
#include "os/log.h"
#include "bin/tpc-coord/log/decision_store.h"
#include "bin/tpc-coord/log/log_directory.h"
#include "bin/tpc-coord/verbs/log_identity.h"
#include "bin/tpc-coord/verbs/verbs.h"

#include "base/banned.h"

static enum exit_code bind_log(struct key_binding *b, const char *dir, uint64_t retain_ms)
{
	struct log_identity identity;
	struct err err;
	int r = log_identity_load(&identity, dir, &err);

	if (r < 0)
		return log_directory_fail(r, &err);
	return key_binding_bind(
		b, (struct key_place){ .identity = span_of(identity.id, sizeof(identity.id)),
				       .description = identity.description,
				       .is_local = true,
				       .kept_ms = retain_ms });
}

static enum exit_code bind_store(struct key_binding *b, const struct session_options *options)
{
	struct store *store;
	enum exit_code code;
	struct err err;
	int r = decision_store_connect(&store, options->store, options->tls, &err);

	if (r < 0) {
		log_failure(&err);
		return store_open_exit(r);
	}
	code = key_binding_bind_store(b, store, "holdfast/tpc/identity", options->retain_ms);
	store_free(store);
	return code;
}

enum exit_code gid_binding_bind(struct key_binding *b, const struct session_options *options)
{
	struct log_directory directory;
	enum exit_code code;
	struct err err;
	int r;

	if (!key_binding_init(b, options->gid, "tpc-coord"))
		return EXIT_YES;
	if (options->store != NULL)
		return bind_store(b, options);
	r = log_directory_init_existing(&directory, options->log, &err);
	code = r < 0 ? log_directory_fail(r, &err) : bind_log(b, directory.dir, options->retain_ms);
	log_directory_release(&directory);
	return code;
}

enum exit_code gid_binding_bind_served(struct key_binding *b, const char *gid, const char *log)
{
	struct log_directory directory;
	enum exit_code code = EXIT_YES;
	struct err err;

	if (!key_binding_init(b, gid, "tpc-coord"))
		return EXIT_YES;
	if (log_directory_init_existing(&directory, log, &err) == 0)
		code = bind_log(b, directory.dir, TXN_RETAIN_MS);
	log_directory_release(&directory);
	return code;
}
