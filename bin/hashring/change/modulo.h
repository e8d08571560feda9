/*
 * What a change of nodes would move under layout modulo: the measure for what a ring saves.
 */
#ifndef HASHRING_CHANGE_MODULO_H
#define HASHRING_CHANGE_MODULO_H

#include "core/ring/spec.h"

/* The part of all keys, from 0 to 1. */
double modulo_moved(const struct ring_spec *old, const struct ring_spec *new);

#endif
