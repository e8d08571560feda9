/*
 * Chooses and checks the state directory of `hbmon watch`.
 *
 * The default directory is named after what identifies a monitor across restarts: its listening
 * address and the path of its configuration file. Symbolic links in that path are not resolved,
 * because a deployment switches them.
 */
#include "bin/hbmon/verbs/watch_state.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "codec/hash/xxh.h"
#include "os/fs/trust.h"
#include "os/fs/user_path.h"
#include "storage/shared_file.h"
#include "bin/hbmon/control/control.h"

#include "base/banned.h"

bool watch_state_is_needed(const struct daemon_settings *settings, const struct watch_config *c)
{
	if (c->hooks.hook != NULL || daemon_settings_file(settings) != NULL)
		return true;
	/* Sections can also come from the fragments of a file that does not exist. */
	for (size_t i = 0; watch_section_types[i] != NULL; i++)
		if (config_sections_next(c->sections, watch_section_types[i], NULL) != NULL)
			return true;
	return false;
}

/* Continue a hash with the components of a path, so that "./a//b" counts as "a/b". */
static uint64_t hash_components(const char *path, uint64_t hash)
{
	struct span rest = span_str(path), name;

	while (span_cut(&rest, '/', &name))
		if (name.len > 0 && !span_equal(name, SPAN_LITERAL(".")))
			hash = xxh3(name, hash);
	return hash;
}

static uint64_t hash_absolute_path(const char *path, uint64_t hash)
{
	/* Unlike getcwd, this keeps the links through which a shell has entered the directory. */
	char *directory = path[0] == '/' ? NULL : get_current_dir_name();

	if (directory != NULL)
		hash = hash_components(directory, hash);
	mem_free(directory);
	return hash_components(path, hash);
}

char *watch_state_default(const struct daemon_settings *settings, const struct watch_config *c)
{
	const char *file = c->daemon.config != NULL ? c->daemon.config : "/etc/holdfast/hbmon.conf";
	const struct span address = span_str(c->input.listen);
	char name[sizeof("hbmon-state/65535-0123456789abcdef")];
	uint16_t port;

	if (!watch_state_is_needed(settings, c) || !control_port(address, &port))
		return NULL;
	(void)snprintf(name, sizeof(name), "hbmon-state/%" PRIu16 "-%016" PRIx64, port,
		       hash_absolute_path(file, xxh3(address, 0)));
	return user_path_state(name);
}

int watch_state_create(const char *directory, struct err *err)
{
	char *inside = path_join(span_str(directory), SPAN_LITERAL("events"));
	int r = shared_file_make_parents(inside, err);

	mem_free(inside);
	return r < 0 ? err_wrap(err, r, "cannot create %s", directory) : 0;
}

int watch_state_check(const char *directory, struct err *err)
{
	int r = trust_check_state(directory, TRUST_REFUSE_LINKS, err);

	return r < 0 ? err_wrap(err, r, "--state %s", directory) : 0;
}
