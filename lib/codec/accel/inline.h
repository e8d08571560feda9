/*
 * INLINE: for the parts of a kernel, since vectors stay in registers only within one function.
 * With a sanitizer such a function takes minutes to compile, and nobody measures it.
 */
#ifndef CODEC_ACCEL_INLINE_H
#define CODEC_ACCEL_INLINE_H

#ifdef SANITIZED
#define INLINE static inline
#else
#define INLINE __attribute__((always_inline)) static inline
#endif

#endif
