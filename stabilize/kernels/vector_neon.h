/* The vector operations of the kernels, in NEON: a register for each half. vector_avx2.h says what they do. */
#pragma once

#include <arm_neon.h>

#define KERNEL /* every ARM64 processor has NEON */

typedef struct { int16x8_t low, high; } I16;
typedef struct { int32x4_t low, high; } I32;
typedef struct { float32x4_t low, high; } F32;

#define BINARY(Type, name, of_half) \
    INLINE Type name(Type a, Type b) { return (Type){of_half(a.low, b.low), of_half(a.high, b.high)}; }

INLINE int16x8_t load_half(const void *at) { return vreinterpretq_s16_u8(vld1q_u8((const uint8_t *)at)); }
INLINE int16x8_t greater_half(int16x8_t a, int16x8_t b) { return vreinterpretq_s16_u16(vcgtq_s16(a, b)); }
INLINE int16x8_t where_half(int16x8_t mask, int16x8_t yes, int16x8_t no) { return vbslq_s16(vreinterpretq_u16_s16(mask), yes, no); }
INLINE int16x8_t narrow_half(int32x4_t a, int32x4_t b) { return vcombine_s16(vqmovn_s32(a), vqmovn_s32(b)); }
INLINE int16x8_t shuffle_half(int16x8_t a, int16x8_t b) {
    return vreinterpretq_s16_u8(vqtbl1q_u8(vreinterpretq_u8_s16(a), vandq_u8(vreinterpretq_u8_s16(b), vdupq_n_u8(0x8F))));
}
INLINE int32x4_t plus_product_half(int32x4_t sum, int16x8_t a, int16x8_t b) {
    return vaddq_s32(sum, vpaddq_s32(vmull_s16(vget_low_s16(a), vget_low_s16(b)), vmull_high_s16(a, b)));
}

#if defined(__GNUC__) || defined(__clang__)
INLINE void prefetch(const void *at, ptrdiff_t offset) { __builtin_prefetch((const void *)((uintptr_t)at + offset)); }
#else
#include <intrin.h>
INLINE void prefetch(const void *at, ptrdiff_t offset) { __prefetch((const void *)((uintptr_t)at + offset)); }
#endif

INLINE I16 all(int value) { return (I16){vdupq_n_s16((int16_t)value), vdupq_n_s16((int16_t)value)}; }
INLINE I16 load_halves(const void *low, const void *high) { return (I16){load_half(low), load_half(high)}; }
INLINE I16 load(const void *at) { return load_halves(at, (const char *)at + 16); }
INLINE void store(void *at, I16 a) {
    vst1q_u8((uint8_t *)at, vreinterpretq_u8_s16(a.low));
    vst1q_u8((uint8_t *)at + 16, vreinterpretq_u8_s16(a.high));
}
INLINE void store_u8(uint8_t *at, I16 a) { vst1q_u8(at, vcombine_u8(vqmovun_s16(a.low), vqmovun_s16(a.high))); }

BINARY(I16, add, vaddq_s16)
BINARY(I16, sub, vsubq_s16)
BINARY(I16, mul, vqrdmulhq_s16)
BINARY(I16, mul_low, vmulq_s16)
BINARY(I16, minimum, vminq_s16)
BINARY(I16, maximum, vmaxq_s16)
BINARY(I16, bit_and, vandq_s16)
BINARY(I16, bit_or, vorrq_s16)
BINARY(I16, bit_xor, veorq_s16)
BINARY(I16, greater, greater_half)
INLINE I16 shift_left(I16 a, int bits) { return (I16){vshlq_s16(a.low, all(bits).low), vshlq_s16(a.high, all(bits).low)}; }
INLINE I16 shift_right(I16 a, int bits) { return shift_left(a, -bits); }
INLINE I16 where(I16 mask, I16 yes, I16 no) {
    return (I16){where_half(mask.low, yes.low, no.low), where_half(mask.high, yes.high, no.high)};
}
INLINE int any_common_bit(I16 a, I16 b) {
    I16 common = bit_and(a, b);
    return vmaxvq_u32(vreinterpretq_u32_s16(vorrq_s16(common.low, common.high))) != 0;
}

INLINE I16 from_left(I16 a) { return (I16){vextq_s16(vdupq_n_s16(0), a.low, 7), vextq_s16(a.low, a.high, 7)}; }
INLINE I16 from_right(I16 a) { return (I16){vextq_s16(a.low, a.high, 1), vextq_s16(a.high, vdupq_n_s16(0), 1)}; }

BINARY(I16, shuffle_bytes, shuffle_half)
BINARY(I16, interleave_low, vzip1q_s16)
BINARY(I16, interleave_high, vzip2q_s16)
INLINE I16 narrow_halves(I32 a, I32 b) { return (I16){narrow_half(a.low, b.low), narrow_half(a.high, b.high)}; }
INLINE int first_of_half(I16 a, int half) { return half ? vgetq_lane_s16(a.high, 0) : vgetq_lane_s16(a.low, 0); }

INLINE I32 plus_product(I32 sum, I16 a, I16 b) {
    return (I32){plus_product_half(sum.low, a.low, b.low), plus_product_half(sum.high, a.high, b.high)};
}

INLINE I32 all_i32(int32_t value) { return (I32){vdupq_n_s32(value), vdupq_n_s32(value)}; }
BINARY(I32, bit_and_i32, vandq_s32)
INLINE I32 shift_right_i32(I32 a, int bits) {
    return (I32){vshlq_s32(a.low, vdupq_n_s32(-bits)), vshlq_s32(a.high, vdupq_n_s32(-bits))};
}
INLINE F32 to_f32(I32 a) { return (F32){vcvtq_f32_s32(a.low), vcvtq_f32_s32(a.high)}; }
INLINE I32 round_to_i32(F32 a) { return (I32){vcvtnq_s32_f32(a.low), vcvtnq_s32_f32(a.high)}; }

INLINE F32 all_f32(float value) { return (F32){vdupq_n_f32(value), vdupq_n_f32(value)}; }
INLINE F32 load_f32(const float *at) { return (F32){vld1q_f32(at), vld1q_f32(at + 4)}; }
INLINE F32 load_halves_f32(const float *low, const float *high) { return (F32){vld1q_f32(low), vld1q_f32(high)}; }
INLINE F32 spread_pair_f32(const float *at) { return (F32){vdupq_n_f32(at[0]), vdupq_n_f32(at[1])}; }
INLINE void store_f32(float *at, F32 a) {
    vst1q_f32(at, a.low);
    vst1q_f32(at + 4, a.high);
}
BINARY(F32, add_f32, vaddq_f32)
BINARY(F32, sub_f32, vsubq_f32)
BINARY(F32, mul_f32, vmulq_f32)
BINARY(F32, add_pairs_f32, vpaddq_f32)
BINARY(F32, minimum_f32, vminnmq_f32)
BINARY(F32, maximum_f32, vmaxnmq_f32)
INLINE F32 plus_product_f32(F32 sum, F32 a, F32 b) {
    return (F32){vfmaq_f32(sum.low, a.low, b.low), vfmaq_f32(sum.high, a.high, b.high)};
}
INLINE float total_f32(F32 a) {
    float32x4_t four = vaddq_f32(a.low, a.high);
    return vaddv_f32(vadd_f32(vget_low_f32(four), vget_high_f32(four)));
}

#undef BINARY
