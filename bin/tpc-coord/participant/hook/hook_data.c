/*
 * Builds the standard input of a hook program, and the TPC_VAR_ environment variables that carry
 * the parameters of the transaction.
 *
 * Inherited TPC_VAR_ variables are removed, so that a hook cannot mistake them for parameters.
 */
#include "bin/tpc-coord/participant/hook/hook_data.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "os/fd.h"

#include "base/banned.h"

#define PREFIX "TPC_VAR_"

int hook_data_check_parameters(struct txn_parameters parameters, struct err *err)
{
	static const char hint[] = "pass such data as work, with < FILE";
	size_t total = 0;

	for (size_t i = 0; i < parameters.count; i++) {
		struct span name = parameters.items[i].name, value = parameters.items[i].value;

		if (span_find(value, '\0') < value.len)
			return err_set_hinted(err, -EINVAL,
					      ERR_TEXT("cannot set " PREFIX
						       "%.*s: the value contains a NUL byte",
						       (int)name.len, name.data),
					      "%s", hint);
		if (value.len > HOOK_VARIABLE_BYTES)
			return err_set_hinted(
				err, -EINVAL,
				ERR_TEXT("cannot set " PREFIX "%.*s: the value exceeds %d bytes",
					 (int)name.len, name.data, HOOK_VARIABLE_BYTES),
				"%s", hint);
		total += value.len;
	}
	if (total > HOOK_VARIABLES_BYTES)
		return err_set_hinted(
			err, -EINVAL,
			ERR_TEXT("the parameters of a hook exceed %d bytes", HOOK_VARIABLES_BYTES),
			"%s", hint);
	return 0;
}

struct child_variable *hook_data_variables(const struct child_variable *given, size_t count,
					   struct txn_parameters parameters, struct arena *arena)
{
	struct child_variable *all;
	size_t inherited_count = 0;

	while (environ != NULL && environ[inherited_count] != NULL)
		inherited_count++;
	all = arena_zalloc(arena, count + inherited_count + parameters.count + 1, sizeof(all[0]));
	memcpy(all, given, count * sizeof(all[0]));
	/* An entry with a name but no value removes that variable from the environment. */
	for (size_t i = 0; i < inherited_count; i++)
		if (span_starts(span_str(environ[i]), SPAN_LITERAL(PREFIX)))
			all[count++].name =
				arena_copy(arena, span_of(environ[i], strcspn(environ[i], "=")));
	for (size_t i = 0; i < parameters.count; i++) {
		const struct txn_parameter *p = &parameters.items[i];
		/* The name is PREFIX plus the parameter's name; sizeof counts the final NUL. */
		char *name = arena_zalloc(arena, sizeof(PREFIX) + p->name.len, 1);

		memcpy(name, PREFIX, sizeof(PREFIX) - 1);
		memcpy(name + sizeof(PREFIX) - 1, p->name.data, p->name.len);
		all[count].name = name;
		all[count++].value = arena_copy(arena, p->value);
	}
	return all;
}

int hook_data_open_input(struct span input)
{
	int fd = memfd_create("hook-input", MFD_CLOEXEC), r;

	if (fd < 0)
		return -errno;
	r = input.len == 0 ? 0 : fd_write_at(fd, input, 0);
	if (r == 0)
		return fd;
	fd_release(fd);
	return r;
}
