/*
 * Puts an item into the arguments of a batch's command, with the placeholders of GNU parallel. For
 * the item "in/a.tar.gz", they give:
 *
 *	{}	in/a.tar.gz
 *	{.}	in/a.tar
 *	{/}	a.tar.gz
 *	{//}	in
 *	{/.}	a.tar
 *
 * The other syntax of that program is refused, because as literal text it would give every item the
 * same file name. {{.}} is text, and so is a count such as [0-9]{1} in a command that has $1 or a
 * placeholder.
 */
#ifndef ONCE_BATCH_PLACEHOLDERS_H
#define ONCE_BATCH_PLACEHOLDERS_H

#include "base/arena.h"
#include "base/err.h"

struct item_list;

/* Return whether a word contains a placeholder. */
bool placeholders_occur(const char *word);

/* Return a copy of a word in which the item has replaced each placeholder. */
char *placeholders_replace(const char *word, const char *item, struct arena *arena);

/*
 * Return -EINVAL if the arguments, or the text of -c, which may be NULL, have syntax of GNU
 * parallel that would not be replaced. The hint gives the equivalent for bash.
 */
[[nodiscard]] int placeholders_check_command(const char *text, char *const *args, struct err *err);

/* Likewise for the `ask:` command of --on-crash, in which any {} is refused. */
[[nodiscard]] int placeholders_check_probe(const char *text, struct err *err);

/*
 * Return -EBADMSG if two items give the same {.}, {/} or {/.} that the arguments use, because one
 * would overwrite the other's file. In a path that starts with {//}, the directory counts too.
 * Likewise if one of them gives an empty name, because out/{/} would then be a whole directory.
 */
[[nodiscard]] int placeholders_check_list(char *const *args, const struct item_list *list,
					  struct err *err);

#endif
