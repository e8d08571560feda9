/*
 * Selects at run time which version of the SIMD hash routines to use (AVX-512, AVX2 or generic),
 * according to what the processor supports.
 */
#include "codec/hash/lanes_kernel.h"

#include "codec/accel/cpu.h"

#include "base/banned.h"

const struct lanes_kernel *lanes_kernel(unsigned index)
{
#ifdef __x86_64__
	if (cpu_has(CPU_AVX512) && index-- == 0)
		return &lanes_avx512;
	if (cpu_has(CPU_AVX2) && index-- == 0)
		return &lanes_avx2;
#endif
	return index == 0 ? &lanes_generic : NULL;
}
