/*
 * Defines INLINE, which forces the compiler to inline the helper functions of SIMD code, because
 * vectors stay in registers only within one function. Sanitizer builds do not force inlining: they
 * would take minutes to compile, and their speed is not measured.
 */
#ifndef CODEC_ACCEL_INLINE_H
#define CODEC_ACCEL_INLINE_H

#ifdef SANITIZED
#define INLINE static inline
#else
#define INLINE __attribute__((always_inline)) static inline
#endif

#endif
