/*
 * Builds the methods of `rpc serve`, the commands that clients may call, from the [method NAME]
 * sections of rpc.conf(5) and from --method options.
 */
#ifndef RPC_METHOD_METHOD_SECTION_H
#define RPC_METHOD_METHOD_SECTION_H

#include "base/err.h"
#include "daemon/config_sections.h"
#include "bin/rpc/method/methods.h"

extern const struct config_section_type method_section;

/*
 * Add the methods of all sections to m, after those of the options. The strings are copied.
 * Return 0, -ENOENT if a program or directory is missing, -EACCES if an untrusted user
 * can modify it, or -EINVAL. The message starts with "FILE:LINE: ".
 */
[[nodiscard]] int method_section_load(struct methods *m, const struct config_sections *sections,
				      struct err *err);

/*
 * Add the method of a --method option, "NAME=COMMAND", whose command is read like that of a
 * section. Return 0, -EINVAL if the option is malformed, or -ENOENT if the program is missing.
 */
[[nodiscard]] int method_section_add_option(struct methods *all, const char *text, struct err *err);

#endif
