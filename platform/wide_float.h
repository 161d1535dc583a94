/*
 * Arithmetic on long double with at least 64 significant bits. A Windows thread may round it to 53, so a function that
 * computes with long double begins with PF_USE_WIDE_FLOATS. The thread gets its own precision back when that returns.
 *
 * __float128 is no alternative on Windows: Clang and MinGW's libgcc disagree on how a function returns it.
 */
#ifndef PLATFORM_WIDE_FLOAT_H
#define PLATFORM_WIDE_FLOAT_H

#include <float.h>

#ifdef _WIN32
#define PF_USE_WIDE_FLOATS                                                                                             \
    _Pragma("STDC FENV_ACCESS ON") [[gnu::cleanup(win_restore_precision)]] const unsigned short control_word =         \
        win_widen_precision()
#else
#define PF_USE_WIDE_FLOATS static_assert(LDBL_MANT_DIG >= 64)
#endif

#endif
