/* The number of elements in an array. */
#ifndef BASE_ARRAY_H
#define BASE_ARRAY_H

/* This is a constant expression. For a pointer, the compiler warns (-Wsizeof-pointer-div). */
#define ARRAY_COUNT(array) (sizeof(array) / sizeof((array)[0]))

#endif
