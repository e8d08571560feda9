/* Includes cmocka, and hides the differences between its versions 1 and 2. */
#ifndef UNIT_FRAMEWORK_H
#define UNIT_FRAMEWORK_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

/*
 * Version 2 deprecates assert_in_range. Its replacements are missing in version 1, and trigger
 * -Wsign-conversion in 2.0.
 */
#define CMOCKA_DISABLE_DEPRECATION_WARNINGS
#include <cmocka.h>

/* Version 2 defines this common name as a macro. */
#undef stop

#endif
