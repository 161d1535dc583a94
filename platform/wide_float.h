/*
 * A floating-point type with at least 64 significant bits. A Windows thread may round long double arithmetic to 53.
 */
#ifndef PLATFORM_WIDE_FLOAT_H
#define PLATFORM_WIDE_FLOAT_H

#ifdef _WIN32
typedef __float128 pf_wide_float;
#else
typedef long double pf_wide_float;
#endif

#endif
