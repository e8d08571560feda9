/*
 * Keeps the list of an executable's required libraries, and ends the process if one is unusable.
 *
 * Each library joins the list in a constructor. The linker includes only the modules that a tool
 * refers to, so the list has no library of another tool.
 */
#include "os/required_library.h"

#include <unistd.h>

#include "base/exit.h"
#include "os/log.h"

#include "base/banned.h"

static struct required_library *libraries;

void required_library_register(struct required_library *lib)
{
	lib->next = libraries;
	libraries = lib;
}

void required_library_load(struct required_library *lib)
{
	struct err err;

	if (dynlib_load(&lib->dynlib, &err) == 0)
		return;
	log_failure(&err);
	_exit(EXIT_UNAVAILABLE);
}

void required_library_load_all(void)
{
	for (struct required_library *lib = libraries; lib != nullptr; lib = lib->next)
		required_library_load(lib);
}
