/*
 * Finds stray characters in the name of a store, and tells how to rename a store that has them.
 */
#include "client/open/store_name.h"

#include <errno.h>
#include <string.h>

#include "base/buf.h"
#include "base/invisible.h"
#include "base/mem.h"
#include "base/path.h"
#include "base/shell_quote.h"
#include "base/url.h"
#include "client/open/store_url.h"
#include "os/fs/user_path.h"
#include "storage/shared_file.h"

#include "base/banned.h"

char *store_name_private_path(void)
{
	return user_path_state("store.db");
}

struct span store_name_trim(const char *url)
{
	struct span name = span_str(url);

	while (name.len > 0 && strchr(" \t\r\n", name.data[name.len - 1]) != NULL)
		name.len--;
	return name;
}

/* Return the path of a local store, or else all that follows the credentials, without a query. */
static struct span path_of(const char *url, struct span text)
{
	const char *start = url_split(text).authority.data;

	if (store_url_is_local(url))
		start = url + strlen("local:");
	else if (url_scheme(url) == URL_NO_SCHEME || strchr(start, '@') != NULL)
		start = url + text.len; /* the rest may be part of a password */
	text = span_from(text, (size_t)(start - url));
	return span_of(text.data, span_find(text, '?'));
}

/*
 * Return whether a name may end in a comment that would select another store. Unlike a database on
 * a server, a local store is created under any name, so the rule for a new one is stricter.
 */
static bool may_have_comment(const char *url, struct span path)
{
	char *file = mem_copy(path.data, path.len);
	const char *name = file + (path.len - path_last(path).len);
	bool is_suspect = store_url_is_local(url)
				  ? strpbrk(name, " \t#;") != NULL && shared_file_is_new(file)
				  : strstr(name, " #") != NULL;

	mem_free(file);
	return is_suspect;
}

/* Return the path that the user has probably meant. The caller frees it. */
static char *intended_path(struct span path)
{
	struct span name = path_last(path);
	struct buf out = BUF_INIT(SIZE_MAX / 2);
	bool is_skipping = false;

	buf_add(&out, span_of(path.data, path.len - name.len));
	name = span_trim_end(span_of(name.data, span_find(name, '\n')));
	for (; name.len > 0; name = span_from(name, 1)) {
		if ((name.data[0] & 0xc0) != 0x80) /* a character of UTF-8 starts here */
			is_skipping = invisible_name(name) != NULL;
		if (!is_skipping)
			buf_add_char(&out, name.data[0]);
	}
	if (out.size > 0)
		return buf_detach(&out, NULL);
	buf_release(&out);
	return store_name_private_path();
}

/* If a local store exists at path, add the command that renames it as a hint, and return true. */
static bool suggest_renaming(struct span path, struct err *err)
{
	char *old = mem_copy(path.data, path.len), *intended = intended_path(path);
	const bool exists = path.len > 0 && !shared_file_is_new(old);
	const bool is_taken = !shared_file_is_new(intended);

	if (exists)
		err_hint(err, 0,
			 "%sstop its users, correct its name in your settings, and run: old=%s "
			 "new=%s%s; for f in \"$old\" \"$old\"-*; do mv -n -- \"$f\" "
			 "\"$new${f#\"$old\"}\"; done",
			 is_taken
				 ? "a store with the plain name exists too; to set this one aside, "
				 : "",
			 HINT_WORD(old), HINT_WORD(intended), is_taken ? ".stray" : "");
	mem_free(intended);
	mem_free(old);
	return exists;
}

int store_name_check(const char *url, struct err *err)
{
	const struct span literal = path_of(url, span_str(url));
	const struct span path = path_of(url, store_name_trim(url));
	const struct span name = path_last(path);
	const char *stray = span_find(name, '\n') < name.len ? "a newline" : invisible_find(name);
	struct err found;

	if (stray != NULL) {
		err_set_hinted(err, 0, ERR_TEXT("the name of the store contains %s", stray),
			       "type the name again, with nothing after it");
		if (store_url_is_local(url))
			(void)suggest_renaming(literal, err);
		return -EINVAL;
	}
	if (may_have_comment(url, path))
		return err_set_hinted(err, -EINVAL,
				      "the name of a new store cannot contain a blank, # or ;",
				      "put a comment on a line of its own, or choose another name");
	if (literal.len == path.len || !store_url_is_local(url))
		return 0;
	err_set(&found, 0, "there is a store whose name ends in a blank or a line end");
	return suggest_renaming(literal, &found) ? err_copy(err, -EINVAL, &found) : 0;
}
