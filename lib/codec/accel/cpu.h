/*
 * Which extensions of the instruction set kernels may use: those that the processor has, less what
 * was left out for a test or a comparison.
 */
#ifndef CODEC_ACCEL_CPU_H
#define CODEC_ACCEL_CPU_H

#include <stdbool.h>

#include "base/err.h"
#include "base/exit.h"
#include "base/span.h"

enum cpu_extension {
	CPU_SHA = 1, /* the SHA instructions of x86 */
	CPU_AVX2 = 2,
	CPU_AVX512 = 4, /* F and BW */
	CPU_VPCLMUL = 8, /* VPCLMULQDQ and AVX2 */
	CPU_GFNI = 16 /* GFNI and AVX-512 */
};

bool cpu_has(enum cpu_extension extension);

/* Whether it is AMD's Zen 4, which does AVX-512 in two halves. For a choice by speed alone. */
bool cpu_is_zen4(void);

/*
 * From now on only those of this list are used, as in "avx2,sha"; "generic" is none of them. Called
 * before threads start. -EINVAL for an unknown name, -ENOTSUP where the processor lacks one.
 */
int cpu_restrict(struct span names, struct err *err) __attribute__((warn_unused_result));

/*
 * For the main of a tool: the same by the value of HOLDFAST_CPU, which may be NULL. EXIT_YES, or
 * another code and a message.
 */
enum exit_code cpu_restrict_tool(const char *tool, const char *value);

#endif
