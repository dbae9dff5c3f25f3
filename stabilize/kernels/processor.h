/* Whether the kernels can run here. This code runs before that is known, so nothing in it is a KERNEL. */
#pragma once

#include "kernels.h"

#if X86_64
#ifdef _MSC_VER
#include <intrin.h>
#else
#include <cpuid.h>
#endif

typedef struct {
    unsigned eax, ebx, ecx, edx;
} Registers;

static Registers identify(int leaf) {
#ifdef _MSC_VER
    int r[4];
    __cpuidex(r, leaf, 0);
#else
    unsigned r[4];
    __cpuid_count(leaf, 0, r[0], r[1], r[2], r[3]);
#endif
    return (Registers){r[0], r[1], r[2], r[3]};
}

/* XCR0: the registers that the operating system saves when it switches threads. Reading it needs OSXSAVE. */
static unsigned saved_state(void) {
#if defined(__GNUC__) || defined(__clang__)
    unsigned low, high;
    __asm__ volatile("xgetbv" : "=a"(low), "=d"(high) : "c"(0));
    return low;
#else
    return (unsigned)_xgetbv(0);
#endif
}

static int has_bits(unsigned value, unsigned bits) { return (value & bits) == bits; }

/* MSVC takes AVX2 to imply BMI. */
static int processor_is_supported(void) {
    const unsigned fma = 1u << 12, osxsave = 1u << 27, avx = 1u << 28, xmm_and_ymm = 6;
    const unsigned bmi1 = 1u << 3, avx2 = 1u << 5, bmi2 = 1u << 8;
    return identify(0).eax >= 7 && has_bits(identify(1).ecx, fma | osxsave | avx) && has_bits(saved_state(), xmm_and_ymm) &&
           has_bits(identify(7).ebx, bmi1 | avx2 | bmi2);
}
#else
static int processor_is_supported(void) { return 1; }
#endif
