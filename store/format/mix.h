/*
 * The bijection of 64 bits between a key that is one number and its hash (store/fragment/key.h), for keys and for runs. Both are
 * format: what is stored by one release is read by the next.
 */
#ifndef STORE_FORMAT_MIX_H
#define STORE_FORMAT_MIX_H

#include <stdint.h>

/* The finaliser of splitmix64. */
static inline uint64_t st_mix(uint64_t x)
{
    x = (x ^ (x >> 30)) * 0xBF58476D1CE4E5B9u;
    x = (x ^ (x >> 27)) * 0x94D049BB133111EBu;
    return x ^ (x >> 31);
}

/* Its inverse: the multipliers are those of the other two, modulo 2^64. */
static inline uint64_t st_unmix(uint64_t x)
{
    x = (x ^ (x >> 31) ^ (x >> 62)) * 0x319642B2D24D8EC3u;
    x = (x ^ (x >> 27) ^ (x >> 54)) * 0x96DE1B173F119089u;
    return x ^ (x >> 30) ^ (x >> 60);
}

#endif
