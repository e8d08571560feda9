/*
 * INLINE forces the helpers of a SIMD kernel to be inlined, because vectors stay in registers only
 * within one function. Sanitizer builds do not force it: the result would take minutes to compile,
 * and their speed is not measured.
 */
#ifndef CODEC_ACCEL_INLINE_H
#define CODEC_ACCEL_INLINE_H

#ifdef SANITIZED
#define INLINE static inline
#else
#define INLINE __attribute__((always_inline)) static inline
#endif

#endif
