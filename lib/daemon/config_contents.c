/*
 * Hashes the files that a daemon's reloadable options refer to, such as certificates, in order to
 * detect which of those files have changed.
 *
 * The hashes only decide what is logged: a reload loads every file whether or not it has changed.
 */
#include "daemon/config_contents.h"

#include <string.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/mem.h"
#include "cli/opt_parse.h"
#include "cli/opt_value.h"
#include "codec/hash/xxh.h"
#include "net/tls/tls_options.h"
#include "os/fs/file.h"

#include "base/banned.h"

enum {
	FILE_BYTES_MAX = 64 << 20 /* revocation lists can be large */
};

/* Return hash extended by the file's content. A pipe is skipped, as it can be read only once. */
static uint64_t add_file(uint64_t hash, const char *path)
{
	struct buf text = BUF_INIT(FILE_BYTES_MAX);
	struct stat info;

	if (path == NULL || stat(path, &info) < 0 || !S_ISREG(info.st_mode))
		return hash;
	if (file_read(path, &text, NULL) == 0 && text.size > 0) {
		hash = xxh64(buf_span(&text), hash);
		explicit_bzero(text.data, text.size);
	}
	buf_release(&text);
	return hash;
}

static uint64_t hash_option(const struct opt *o, const char *values)
{
	const void *value = values + o->offset;
	const struct opt_texts *paths = value;
	uint64_t hash = 0;

	if (o->kind == OPT_KIND_TEXT)
		return add_file(0, *(const char *const *)value);
	for (size_t i = 0; o->kind == OPT_KIND_TEXTS && i < paths->count; i++)
		hash = add_file(hash, paths->items[i]);
	return hash;
}

/* Return a copy of the config struct with the environment's TLS files. The caller frees it. */
static char *complete(const struct opt_verb *verb, const void *values, size_t size)
{
	const struct opt *ca = opt_find(verb, SPAN_LITERAL("tls-ca"));
	char *copy = mem_alloc(size);
	struct tls_options *tls;

	memcpy(copy, values, size);
	if (ca == NULL)
		return copy;
	tls = (void *)(copy + ca->offset - offsetof(struct tls_options, ca));
	*tls = tls_options_with_environment(*tls);
	return copy;
}

void config_contents_read(struct config_contents *out, const struct opt_verb *verb,
			  const void *values, size_t size)
{
	char *all = complete(verb, values, size);

	*out = (struct config_contents){ .hashes = { 0 } };
	for (const struct opt *o = verb->options; o->name != NULL; o++)
		if (o->is_reloadable && o->hint == OPT_HINT_FILE)
			out->hashes[o - verb->options] = hash_option(o, all);
	mem_free(all);
}

void config_contents_compare(const struct config_contents *a, const struct config_contents *b,
			     const struct opt_verb *verb, struct opt_set *changed)
{
	for (size_t i = 0; verb->options[i].name != NULL; i++)
		if (a->hashes[i] != b->hashes[i])
			opt_set_add(changed, verb, &verb->options[i]);
}
