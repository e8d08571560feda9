/*
 * Lists the secret keys that `rpc serve` shares with its clients for authentication, from its
 * [key NAME] sections and --key-file.
 *
 * Only the server knows the name of a key. In the TLS handshake, a client sends an identity that is
 * derived from the secret, and net/tls finds the name that belongs to that identity.
 */
#include "bin/rpc/server/shared_keys.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "net/tls/tls_credentials.h"
#include "os/fs/key_file.h"

#include "base/banned.h"

static_assert((int)CONFIG_SECTIONS_NAME_BYTES <= (int)TLS_KEY_NAME_BYTES_MAX,
	      "a key's name is never truncated");

struct key_values {
	struct opt_texts files;
};

static const struct opt key_keys[] = {
	OPT_TEXTS("file", 0, key_values, files, "FILE",
		  "accept the shared key in FILE under this name; repeatable",
		  .hint = OPT_HINT_FILE, .is_reloadable = true),
	{ .name = NULL },
};

const struct config_section_type key_section = { .name = "key",
						 .options = key_keys,
						 .size = sizeof(struct key_values) };

static void add_files(struct shared_keys *keys, const char *name, const struct opt_texts *files)
{
	for (size_t i = 0; i < files->count; i++) {
		keys->files = mem_resize(keys->files, keys->count + 1, sizeof(keys->files[0]));
		keys->names = mem_resize(keys->names, keys->count + 1, sizeof(keys->names[0]));
		keys->files[keys->count] = files->items[i];
		keys->names[keys->count++] = name;
	}
}

static bool is_valid_name(const char *name)
{
	return name[strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				 "0123456789._-@")] == '\0';
}

static int add_section(struct shared_keys *keys, const struct config_section *s, struct err *err)
{
	const struct key_values *values = s->values;

	if (!is_valid_name(s->name))
		return config_section_error(s, NULL, err,
					    "a key's name may contain only letters, digits and "
					    "the characters ._-@");
	if (values->files.count == 0)
		return err_hint(err, config_section_error(s, NULL, err, "file is missing"),
				"create a key with " KEY_FILE_COMMAND("FILE"));
	if (keys->count + values->files.count > SHARED_KEYS_FILES_MAX)
		return config_section_error(s, NULL, err, "there are more than %d key files",
					    SHARED_KEYS_FILES_MAX);
	add_files(keys, s->name, &values->files);
	return 0;
}

int shared_keys_list(struct shared_keys *out, const struct opt_texts *default_files,
		     const struct config_sections *sections, struct err *err)
{
	const struct config_section *s = NULL;
	int r = 0;

	*out = (struct shared_keys){ .count = 0 };
	add_files(out, SHARED_KEYS_DEFAULT, default_files);
	while (r == 0 && (s = config_sections_next(sections, &key_section, s)) != NULL)
		r = add_section(out, s, err);
	return r;
}

bool shared_keys_have(const struct shared_keys *keys, const char *name)
{
	for (size_t i = 0; i < keys->count; i++)
		if (strcmp(keys->names[i], name) == 0)
			return true;
	return false;
}

void shared_keys_release(struct shared_keys *keys)
{
	mem_free(keys->files);
	mem_free(keys->names);
	*keys = (struct shared_keys){ .count = 0 };
}
