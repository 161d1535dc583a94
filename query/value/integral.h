/*
 * JavaScript's driver sends every number as a float. Neo4j takes a float where a function, a procedure or a slice needs an
 * integer, and programs rely on that. We take only one without a fraction, so nothing is rounded.
 */
#ifndef QUERY_VALUE_INTEGRAL_H
#define QUERY_VALUE_INTEGRAL_H

#include "query/value/value.h"

/* The integer that a float equals. Any other value is returned as it is. */
static inline qy_value qy_narrow_float(qy_value value)
{
    int64_t integer = 0;
    const bool is_integral =
        value.kind == QY_FLOAT && qy_truncate(value.real, &integer) && (double)integer == value.real;
    return is_integral ? qy_integer(integer) : value;
}

#endif
