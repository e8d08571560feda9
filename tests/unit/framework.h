/* Includes cmocka, and hides the differences between its versions 1 and 2. */
#ifndef UNIT_FRAMEWORK_H
#define UNIT_FRAMEWORK_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

/* Version 1 lacks the successors of assert_in_range, and in 2.0 they fail -Wsign-conversion. */
#define CMOCKA_DISABLE_DEPRECATION_WARNINGS
#include <cmocka.h>

/* Version 2 defines this common name as a macro. */
#undef stop

#endif
