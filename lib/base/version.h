/*
 * The version of the current or upcoming release. The Makefile reads it for `make dist`.
 */
#ifndef BASE_VERSION_H
#define BASE_VERSION_H

#define HOLDFAST_VERSION "0.2.0"

#endif
