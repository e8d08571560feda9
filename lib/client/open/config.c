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
#include "os/file.h"
#include "os/trust.h"

#include "base/banned.h"

enum {
	FILE_BYTES_MAX = 65536
};

static const char *const names[CONFIG_NAMES] = {
	[CONFIG_STORE] = "store",     [CONFIG_CLUSTER] = "cluster",
	[CONFIG_USER] = "user",       [CONFIG_KEY_FILE] = "key-file",
	[CONFIG_TLS_CA] = "tls-ca",   [CONFIG_TLS_CERT] = "tls-cert",
	[CONFIG_TLS_KEY] = "tls-key", [CONFIG_TLS_CRL] = "tls-crl",
};

/* Return the reason why value is invalid, or NULL if it is valid. */
static const char *check_value(enum config_name name, struct span value)
{
	const struct span local = SPAN_LITERAL("local:");
	bool is_relative;

	if (value.len == 0 || memchr(value.data, '\0', value.len) != NULL)
		return "requires a value";
	switch (name) {
	case CONFIG_STORE:
		/* "local:" without a path, or with only a namespace, is the default store. */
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
	case CONFIG_NAMES:
		break;
	}
	return NULL;
}

/* Parse "NAME = VALUE", check the value, and store a copy of it in c. */
static int parse_line(struct config_file *c, struct span line, struct err *err)
{
	struct span name = span_of(line.data, span_find(line, '=')), value;
	const char *problem;
	int setting = 0;

	/* The value follows the "=", and is empty if there is none. */
	value = span_trim(span_from(line, name.len < line.len ? name.len + 1 : line.len));
	name = span_trim(name);
	/* In a line such as "user: NAME:PASSWORD", the name has a secret, and must not be shown. */
	if (span_find(name, ':') < name.len)
		return err_set(err, -EINVAL, "expected NAME = VALUE");
	while (setting < CONFIG_NAMES && !span_equal(name, span_str(names[setting])))
		setting++;
	if (setting == CONFIG_NAMES)
		return err_set(
			err, -EINVAL,
			"%.*s: unknown setting (expected store, cluster, user, key-file, "
			"tls-ca, tls-cert, tls-key or tls-crl, as in store = http://HOST:2379)",
			(int)(name.len < 40 ? name.len : 40), name.data);
	problem = c->values[setting] != NULL ? "is set twice"
					     : check_value((enum config_name)setting, value);
	if (problem != NULL)
		return err_set(err, -EINVAL, "%s %s", names[setting], problem);
	c->values[setting] = mem_copy(value.data, value.len);
	return 0;
}

int config_parse(struct config_file *out, struct span text, struct err *err)
{
	struct span line;
	int r = 0;

	*out = (struct config_file){ { NULL } };
	for (unsigned number = 1; r == 0 && span_cut(&text, '\n', &line); number++) {
		line = span_trim(line);
		if (line.len > 0 && line.data[0] != '#')
			r = parse_line(out, line, err);
		if (r < 0)
			(void)err_wrap(err, r, "line %u", number); /* returns r unchanged */
	}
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
