/*
 * Marks the use of a limit that a simulator may lower, so that a short run fills the caches and
 * queues that a real cluster fills only after gigabytes. FoundationDB calls such limits knobs.
 *
 * In the executables, KNOB(NAME) is the constant NAME. The replica's simulator compiles the same
 * sources with the definition in tests/sim/replica/knobs.h, which must list NAME. The size of an
 * array stays the constant itself.
 */
#ifndef BASE_KNOB_H
#define BASE_KNOB_H

#ifndef KNOB
#define KNOB(name) (name)
#endif

#endif
