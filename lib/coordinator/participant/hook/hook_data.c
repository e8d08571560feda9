/*
 * The output files are copies of data in the log, so they need no sync.
 */
#include "coordinator/participant/hook/hook_data.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "os/directory.h"
#include "os/fd.h"

#include "base/banned.h"

#define PREFIX "TPC_VAR_"

int hook_data_check_parameters(struct txn_parameters parameters, struct err *err)
{
	static const char hint[] = "hint: pass such data as work, with < FILE";
	size_t total = 0;

	for (size_t i = 0; i < parameters.count; i++) {
		struct span name = parameters.items[i].name, value = parameters.items[i].value;

		if (span_find(value, '\0') < value.len)
			return err_set(err, -EINVAL,
				       "cannot set " PREFIX
				       "%.*s: the value contains a NUL byte; %s",
				       (int)name.len, name.data, hint);
		if (value.len > HOOK_VARIABLE_BYTES)
			return err_set(err, -EINVAL,
				       "cannot set " PREFIX "%.*s: the value exceeds %d bytes; %s",
				       (int)name.len, name.data, HOOK_VARIABLE_BYTES, hint);
		total += value.len;
	}
	if (total > HOOK_VARIABLES_BYTES)
		return err_set(err, -EINVAL, "the parameters of a hook exceed %d bytes; %s",
			       HOOK_VARIABLES_BYTES, hint);
	return 0;
}

struct child_variable *hook_data_variables(const struct child_variable *given, size_t count,
					   struct txn_parameters parameters, struct arena *arena)
{
	struct child_variable *all;
	size_t inherited = 0;

	while (environ != NULL && environ[inherited] != NULL)
		inherited++;
	all = arena_zalloc(arena, count + inherited + parameters.count + 1, sizeof(all[0]));
	memcpy(all, given, count * sizeof(all[0]));
	for (size_t i = 0; i < inherited; i++)
		if (span_starts(span_str(environ[i]), SPAN_LITERAL(PREFIX)))
			all[count++].name =
				arena_copy(arena, span_of(environ[i], strcspn(environ[i], "=")));
	for (size_t i = 0; i < parameters.count; i++) {
		const struct txn_parameter *p = &parameters.items[i];
		char *name = arena_zalloc(arena, sizeof(PREFIX) + p->name.len, 1);

		memcpy(name, PREFIX, sizeof(PREFIX) - 1);
		memcpy(name + sizeof(PREFIX) - 1, p->name.data, p->name.len);
		all[count].name = name;
		all[count++].value = arena_copy(arena, p->value);
	}
	return all;
}

static int write_output(const char *directory, struct span name, struct span output)
{
	char *path;
	int fd, r, closed;

	if (!path_is_inside(name))
		return 0; /* "." and ".." are valid names of participants, but not of files */
	path = path_join(span_str(directory), name);
	fd = fd_open(path, O_WRONLY | O_CREAT | O_EXCL, 0600);
	mem_free(path);
	if (fd < 0)
		return fd;
	r = fd_write(fd, output);
	closed = fd_close(fd);
	return r < 0 ? r : closed;
}

int hook_data_write_outputs(const char *path, const struct participant_call *call, struct err *err)
{
	const struct txn_parameters earlier = call->earlier_outputs;
	int r = 0;

	hook_data_remove_outputs(path);
	if (mkdir(path, 0700) < 0 && errno != EEXIST)
		r = -errno;
	for (size_t i = 0; i < earlier.count && r == 0; i++)
		r = write_output(path, earlier.items[i].name, earlier.items[i].value);
	if (r == 0 && call->output != NULL)
		r = write_output(path, span_str(call->name), *call->output);
	if (r == 0)
		return 0;
	err_set_errno(err, r);
	return err_wrap(err, r, "cannot write the outputs of saga steps to %s", path);
}

void hook_data_remove_outputs(const char *path)
{
	struct directory d = directory_open(AT_FDCWD, path);

	while (directory_next(&d))
		(void)unlinkat(d.fd, d.name, 0); /* fails for a subdirectory */
	if (directory_close(&d) == 0)
		(void)rmdir(path); /* the hook may have created a subdirectory */
}

int hook_data_open_input(struct span input)
{
	int fd = memfd_create("hook-input", MFD_CLOEXEC), r;

	if (fd < 0)
		return -errno;
	r = input.len == 0 ? 0 : fd_write_at(fd, input, 0);
	if (r == 0)
		return fd;
	(void)fd_close(fd); /* the first error is the one to report */
	return r;
}
