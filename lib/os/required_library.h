/*
 * Loads the libraries that a tool requires, but that its shortest calls do not use. Linking a
 * library would add up to a tenth to the time of each such call.
 *
 *	#define Z_FUNCTIONS(X) X(deflate) X(inflate)
 *	REQUIRED_LIBRARY_DECLARE(zlib, Z_FUNCTIONS);
 *	REQUIRED_LIBRARY_DEFINE(zlib, Z_FUNCTIONS, "zlib1g", "zlib", "libz.so.1");
 *
 *	zlib()->inflate(...);
 *
 * Such a library has no substitute. If it cannot be loaded, the process exits with
 * EXIT_UNAVAILABLE, so it must be loaded before the call changes anything. opt_main therefore loads
 * all of these libraries before it runs a verb, unless the verb is among the tool's lazy_verbs.
 */
#ifndef OS_REQUIRED_LIBRARY_H
#define OS_REQUIRED_LIBRARY_H

#include "os/dynlib.h"

/* All members are private. */
struct required_library {
	struct dynlib dynlib;
	struct required_library *next; /* in the list of those that the executable contains */
};

/*
 * Declare the function `name`, which loads the library if necessary and returns the table of the
 * symbols that the macro LIST names. The function is thread-safe.
 */
#define REQUIRED_LIBRARY_DECLARE(name, LIST) \
	struct name##_symbols { \
		LIST(DYNLIB_MEMBER) \
	}; \
	struct name##_library { \
		struct required_library base; \
		struct name##_symbols symbols; \
	}; \
	static inline const struct name##_symbols *name(void) \
	{ \
		extern struct name##_library name##_library; \
\
		if (!dynlib_is_loaded(&name##_library.base.dynlib)) \
			required_library_load(&name##_library.base); \
		return &name##_library.symbols; \
	} \
	static_assert(true)

/* Define a declared library in one source file. The last arguments are those of DYNLIB_INIT. */
#define REQUIRED_LIBRARY_DEFINE(name, LIST, ...) \
	static const char *const name##_names[] = { LIST(DYNLIB_NAME) NULL }; \
	struct name##_library name##_library = { \
		.base.dynlib = DYNLIB_INIT(name##_names, &name##_library.symbols, __VA_ARGS__) \
	}; \
	[[gnu::constructor]] static void name##_register(void) \
	{ \
		required_library_register(&name##_library.base); \
	} \
	static_assert(true)

void required_library_register(struct required_library *lib); /* private */
void required_library_load(struct required_library *lib); /* private */

/* Load every required library that the executable can call, or exit. */
void required_library_load_all(void);

#endif
