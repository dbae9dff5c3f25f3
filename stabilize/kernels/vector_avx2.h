/* The vector operations of the kernels, in AVX2. vector_neon.h has the same interface, which is documented here.
 *
 * A vector has 256 bits, in two halves. The types are structs, so that every compiler rejects the operators and implicit
 * conversions that only some of them have. Operations without a suffix are those of I16.
 */
#pragma once

#include <immintrin.h>

/* module.c must run on any x86-64 processor, in order to refuse it. So AVX2 is enabled for marked functions only; MSVC,
 * which has no such mark, enables it for the other files (setup.py).
 */
#if defined(__GNUC__) || defined(__clang__)
#define KERNEL __attribute__((target("avx2,fma")))
#else
#define KERNEL
#endif

typedef struct { __m256i v; } I16; /* 16 lanes */
typedef struct { __m256i v; } I32; /* 8 lanes */
typedef struct { __m256 v; } F32; /* 8 lanes */

#define BINARY(Type, name, intrinsic) INLINE Type name(Type a, Type b) { return (Type){intrinsic(a.v, b.v)}; }

/* Ask for the cache line `offset` bytes after an address; it need not exist. */
INLINE void prefetch(const void *at, ptrdiff_t offset) { _mm_prefetch((const char *)((uintptr_t)at + offset), _MM_HINT_T0); }

/* Loads and stores need no alignment. */
INLINE I16 all(int value) { return (I16){_mm256_set1_epi16((int16_t)value)}; }
INLINE I16 load(const void *at) { return (I16){_mm256_loadu_si256((const __m256i *)at)}; }
INLINE void store(void *at, I16 a) { _mm256_storeu_si256((__m256i *)at, a.v); }
INLINE I16 load_halves(const void *low, const void *high) {
    __m256i first = _mm256_castsi128_si256(_mm_loadu_si128((const __m128i *)low));
    return (I16){_mm256_inserti128_si256(first, _mm_loadu_si128((const __m128i *)high), 1)};
}
/* A byte for each lane; the store saturates. */
INLINE void store_u8(uint8_t *at, I16 a) {
    _mm_storeu_si128((__m128i *)at, _mm_packus_epi16(_mm256_castsi256_si128(a.v), _mm256_extracti128_si256(a.v, 1)));
}

BINARY(I16, add, _mm256_add_epi16)
BINARY(I16, sub, _mm256_sub_epi16)
BINARY(I16, mul, _mm256_mulhrs_epi16) /* rounded product / 2^15; not for two of INT16_MIN */
BINARY(I16, mul_low, _mm256_mullo_epi16) /* the lower 16 bits of the product */
BINARY(I16, minimum, _mm256_min_epi16)
BINARY(I16, maximum, _mm256_max_epi16)
BINARY(I16, bit_and, _mm256_and_si256)
BINARY(I16, bit_or, _mm256_or_si256)
BINARY(I16, bit_xor, _mm256_xor_si256)
BINARY(I16, greater, _mm256_cmpgt_epi16) /* a mask: -1 or 0 */
INLINE I16 shift_left(I16 a, int bits) { return (I16){_mm256_slli_epi16(a.v, bits)}; }
INLINE I16 shift_right(I16 a, int bits) { return (I16){_mm256_srai_epi16(a.v, bits)}; } /* keeps the sign */
INLINE I16 where(I16 mask, I16 yes, I16 no) { return (I16){_mm256_blendv_epi8(no.v, yes.v, mask.v)}; }
INLINE int any_common_bit(I16 a, I16 b) { return !_mm256_testz_si256(a.v, b.v); }

/* Each lane takes the value of its neighbour; the one without a neighbour takes 0. */
INLINE I16 from_left(I16 a) { return (I16){_mm256_alignr_epi8(a.v, _mm256_permute2x128_si256(a.v, a.v, 0x08), 14)}; }
INLINE I16 from_right(I16 a) { return (I16){_mm256_alignr_epi8(_mm256_permute2x128_si256(a.v, a.v, 0x81), a.v, 2)}; }

/* These work within each half. */
BINARY(I16, shuffle_bytes, _mm256_shuffle_epi8) /* for each byte i of b: byte i % 16 of a, or 0 if i >= 0x80 */
BINARY(I16, interleave_low, _mm256_unpacklo_epi16) /* a0 b0 ... a3 b3 */
BINARY(I16, interleave_high, _mm256_unpackhi_epi16) /* a4 b4 ... a7 b7 */
INLINE I16 narrow_halves(I32 a, I32 b) { return (I16){_mm256_packs_epi32(a.v, b.v)}; } /* a0 ... a3 b0 ... b3, saturated */
INLINE int first_of_half(I16 a, int half) {
    return (int16_t)_mm_cvtsi128_si32(half ? _mm256_extracti128_si256(a.v, 1) : _mm256_castsi256_si128(a.v));
}

/* Add the products of two neighbouring lanes to each lane of the sum. */
INLINE I32 plus_product(I32 sum, I16 a, I16 b) { return (I32){_mm256_add_epi32(sum.v, _mm256_madd_epi16(a.v, b.v))}; }

INLINE I32 all_i32(int32_t value) { return (I32){_mm256_set1_epi32(value)}; }
BINARY(I32, bit_and_i32, _mm256_and_si256)
INLINE I32 shift_right_i32(I32 a, int bits) { return (I32){_mm256_srai_epi32(a.v, bits)}; }
INLINE F32 to_f32(I32 a) { return (F32){_mm256_cvtepi32_ps(a.v)}; }
INLINE I32 round_to_i32(F32 a) { return (I32){_mm256_cvtps_epi32(a.v)}; } /* ties to even; only for what fits */

INLINE F32 all_f32(float value) { return (F32){_mm256_set1_ps(value)}; }
INLINE F32 load_f32(const float *at) { return (F32){_mm256_loadu_ps(at)}; }
INLINE F32 load_halves_f32(const float *low, const float *high) { return (F32){_mm256_castsi256_ps(load_halves(low, high).v)}; }
INLINE F32 spread_pair_f32(const float *at) { /* at[0] throughout the low half, at[1] throughout the high one */
    return (F32){_mm256_blend_ps(_mm256_broadcast_ss(at), _mm256_broadcast_ss(at + 1), 0xF0)};
}
INLINE void store_f32(float *at, F32 a) { _mm256_storeu_ps(at, a.v); }
BINARY(F32, add_f32, _mm256_add_ps)
BINARY(F32, sub_f32, _mm256_sub_ps)
BINARY(F32, mul_f32, _mm256_mul_ps)
BINARY(F32, add_pairs_f32, _mm256_hadd_ps) /* in each half: a0 + a1, a2 + a3, b0 + b1, b2 + b3 */
BINARY(F32, minimum_f32, _mm256_min_ps) /* b if a is NaN; b must not be */
BINARY(F32, maximum_f32, _mm256_max_ps)
INLINE F32 plus_product_f32(F32 sum, F32 a, F32 b) { return (F32){_mm256_fmadd_ps(a.v, b.v, sum.v)}; } /* rounded once */
INLINE float total_f32(F32 a) {
    __m128 four = _mm_add_ps(_mm256_castps256_ps128(a.v), _mm256_extractf128_ps(a.v, 1));
    __m128 two = _mm_add_ps(four, _mm_movehl_ps(four, four));
    return _mm_cvtss_f32(_mm_add_ss(two, _mm_movehdup_ps(two)));
}

#undef BINARY
