/*
 * Loads and parses one holdfast.conf(5) file.
 *
 * A lock in the wrong store provides no mutual exclusion. The parser therefore rejects anything
 * that could select an unintended store: unknown names, repeated names and relative paths.
 */
#include "client/open/config.h"

#include <errno.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/redact.h"
#include "codec/hex.h"
#include "codec/ini_syntax.h"
#include "os/fs/file.h"
#include "os/fs/trust.h"

#include "base/banned.h"

enum {
	FILE_BYTES_MAX = 65536
};

static const char *const names[CONFIG_NAMES] = {
	[CONFIG_STORE] = "store",     [CONFIG_CLUSTER] = "cluster",
	[CONFIG_USER] = "user",       [CONFIG_KEY_FILE] = "key-file",
	[CONFIG_TLS_CA] = "tls-ca",   [CONFIG_TLS_CERT] = "tls-cert",
	[CONFIG_TLS_KEY] = "tls-key", [CONFIG_TLS_CRL] = "tls-crl",
	[CONFIG_MONITOR] = "monitor",
};

/* Return the reason why value is invalid, or NULL if it is valid. */
static const char *check_value(enum config_name name, struct span value)
{
	const struct span local = SPAN_LITERAL("local:");
	bool is_relative;

	if (value.len == 0 && name != CONFIG_MONITOR) /* a bad monitor must not stop a job */
		return "requires a value";
	switch (name) {
	case CONFIG_STORE:
		/* "local:" without a path, or with only a namespace, is the private store. */
		is_relative = span_starts(value, local) && value.len > local.len &&
			      value.data[local.len] != '/' &&
			      !span_starts(value, SPAN_LITERAL("local:?namespace="));
		if (is_relative)
			return "must be an absolute path, or each working directory would "
			       "have its own store";
		return NULL;
	case CONFIG_CLUSTER:
		return hex_number(value, &(uint64_t){ 0 }) == 0
			       ? NULL
			       : "must be a cluster ID of 16 hexadecimal digits";
	case CONFIG_USER:
		return span_find(value, ':') < value.len ? NULL : "must be NAME:PASSWORD";
	case CONFIG_KEY_FILE:
	case CONFIG_TLS_CA:
	case CONFIG_TLS_CERT:
	case CONFIG_TLS_KEY:
	case CONFIG_TLS_CRL:
		return value.data[0] == '/' ? NULL : "must be an absolute path";
	case CONFIG_MONITOR:
	case CONFIG_NAMES:
		break;
	}
	return NULL;
}

/* Check a setting, and store a copy of its value in the struct config_file at arg. */
static int add_setting(void *arg, const struct ini_entry *entry, struct err *err)
{
	struct config_file *c = arg;
	const char *problem;
	int setting = 0;

	if (entry->key == NULL)
		return err_set(err, -EINVAL, "this file has no sections");
	while (setting < CONFIG_NAMES && strcmp(entry->key, names[setting]) != 0)
		setting++;
	if (setting == CONFIG_NAMES)
		return err_set(err, -EINVAL,
			       "%.40s: unknown setting (expected store, cluster, user, key-file, "
			       "tls-ca, tls-cert, tls-key, tls-crl or monitor, as in "
			       "store = http://HOST:2379)",
			       entry->key);
	problem = c->values[setting] != NULL
			  ? "is set twice"
			  : check_value((enum config_name)setting, span_str(entry->value));
	if (problem != NULL)
		return err_set(err, -EINVAL, "%s %s", names[setting], problem);
	if (setting != CONFIG_STORE && setting != CONFIG_USER && setting != CONFIG_MONITOR &&
	    ini_syntax_check_path(entry, err) < 0)
		return -EINVAL;
	c->values[setting] = mem_copy(entry->value, strlen(entry->value));
	return 0;
}

int config_parse(struct config_file *out, struct span text, struct err *err)
{
	int r;

	*out = (struct config_file){ { NULL } };
	r = ini_syntax_parse(&(struct ini_source){ .text = text }, add_setting, out, err);
	if (r == 0 && out->values[CONFIG_CLUSTER] != NULL && out->values[CONFIG_STORE] == NULL)
		r = err_set(err, -EINVAL, "cluster requires a store setting in the same file");
	if (r == 0 && out->values[CONFIG_TLS_KEY] != NULL && out->values[CONFIG_TLS_CERT] == NULL)
		r = err_set(err, -EINVAL, "tls-key requires a tls-cert setting in the same file");
	if (r < 0)
		config_release(out);
	return r;
}

static bool has_password(const struct config_file *c)
{
	const char *store = c->values[CONFIG_STORE];

	return c->values[CONFIG_USER] != NULL || (store != NULL && redact_has_password(store));
}

int config_load(struct config_file *out, const char *path, struct err *err)
{
	struct buf text = BUF_INIT(FILE_BYTES_MAX);
	mode_t mode = 0;
	int r = trust_read(path, TRUST_CLIENT_CONFIG, &text, &mode, err);

	*out = (struct config_file){ { NULL } };
	if (r == 0)
		r = config_parse(out, buf_span(&text), err);
	else if (file_is_absent(r))
		r = 0; /* a missing file has no settings */
	else if (r == -EMSGSIZE)
		r = err_set(err, -EINVAL, "file is too large");
	if (r == 0 && has_password(out))
		r = trust_check_secret(mode, path, err);
	if (r < 0)
		config_release(out);
	buf_release(&text);
	return r < 0 ? err_wrap(err, r, "%s", path) : 0;
}

void config_release(struct config_file *c)
{
	for (int i = 0; i < CONFIG_NAMES; i++)
		mem_free(c->values[i]);
	*c = (struct config_file){ { NULL } };
}
