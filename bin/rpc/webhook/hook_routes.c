/*
 * Builds the table of methods that accept webhooks, and reads the secrets that authenticate their
 * requests.
 *
 * A method's `webhook` setting names the file that holds a secret, but a user may have written the
 * secret itself there by mistake. Error messages therefore repeat the value only if it names an
 * existing file.
 */
#include "bin/rpc/webhook/hook_routes.h"

#include <errno.h>

#include "os/fs/key_file.h"
#include "bin/rpc/method/method_section.h"
#include "bin/rpc/webhook/payload.h"

#include "base/banned.h"

static int read_secret(struct signature_secret *out, enum signature_scheme scheme, const char *path,
		       struct err *err)
{
	struct buf text = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	int r = key_file_check_exists(path, err);

	if (r == 0)
		r = key_file_read(path, KEY_FILE_BYTES_MIN, &text, err);
	if (r == 0 && signature_secret_init(out, scheme, buf_span(&text), err) < 0)
		r = err_wrap(err, -EBADMSG, "%s", path);
	buf_release(&text);
	return r;
}

/* Parse "SCHEME FILE", and read the file. */
static int add_secret(struct hook_route *route, const char *text, struct arena *a, struct err *err)
{
	struct signature_secret *secret = &route->secrets[route->secret_count];
	struct span rest = span_str(text), name;
	enum signature_scheme scheme;
	int r;

	if (!span_word(&rest, &name) || span_trim(rest).len == 0 ||
	    signature_scheme_parse(name, &scheme, NULL) < 0)
		return err_set(err, -EINVAL,
			       "expected github, gitlab, standard or bearer, followed by the file "
			       "that contains the secret");
	r = read_secret(secret, scheme, arena_copy(a, span_trim(rest)), err);
	if (r < 0)
		return r;
	route->secret_count++;
	route->has_token = route->has_token || signature_is_token(secret);
	return 0;
}

static int check_fields(struct conditions list, struct err *err)
{
	for (size_t i = 0; i < list.count; i++)
		if (list.items[i].is_rest || !payload_is_path(span_str(list.items[i].name)))
			return err_set(err, -EINVAL,
				       "with a webhook, %s%s must be the path of one JSON field, "
				       "such as repository.name",
				       list.items[i].name, list.items[i].is_rest ? "..." : "");
	return 0;
}

/* Add the route of a method, after checking that its conditions name fields of a JSON body. */
static int add_route(struct hook_routes *all, const struct method *m,
		     const struct config_section *section, struct err *err)
{
	struct hook_route *route = arena_zalloc(&all->memory, 1, sizeof(*route));

	if (check_fields(m->matches, err) < 0)
		return config_section_wrap(section, "match", NULL, err);
	if (check_fields(m->arguments, err) < 0)
		return config_section_wrap(section, "argument", NULL, err);
	route->method = arena_copy(&all->memory, span_str(m->name));
	route->secrets = arena_zalloc(&all->memory, m->webhook_count, sizeof(route->secrets[0]));
	for (size_t i = 0; i < m->webhook_count; i++) {
		int r = add_secret(route, m->webhooks[i], &all->memory, err);

		if (r < 0) {
			(void)config_section_wrap(section, "webhook", "webhook", err);
			return r;
		}
	}
	route->next = all->first;
	all->first = route;
	return 0;
}

int hook_routes_load(struct hook_routes *out, const struct methods *methods,
		     const struct config_sections *sections, struct err *err)
{
	int r = 0;

	*out = (struct hook_routes){ .first = NULL };
	for (const struct method *m = methods->first; r == 0 && m != NULL; m = m->next)
		if (m->webhook_count > 0)
			r = add_route(
				out, m,
				config_sections_find(sections, &method_section, span_str(m->name)),
				err);
	if (r < 0)
		hook_routes_release(out);
	return r;
}

void hook_routes_release(struct hook_routes *routes)
{
	arena_release(&routes->memory);
	routes->first = NULL;
}

const struct hook_route *hook_routes_find(const struct hook_routes *routes, struct span method)
{
	const struct hook_route *route = routes->first;

	while (route != NULL && !span_equal(span_str(route->method), method))
		route = route->next;
	return route;
}
