/*
 * The types of `IS ::` and valueType().
 *
 * A type is itself a list. Its first item is the qy_kinds that it includes entirely, as an integer. Each further item is
 * a type T, and adds LIST<T>.
 */
#ifndef QUERY_VALUE_VALUE_TYPE_H
#define QUERY_VALUE_VALUE_TYPE_H

#include "query/value/functions.h"

/* The standard names in the order of valueType(), then synonyms, then a row without words. */
extern const struct qy_type_name {
    const char *words;
    qy_kinds kinds;
} qy_type_names[];

extern const qy_function qy_is_typed; /* (value, type); statements cannot call it by name */
sluice_status qy_value_type(const qy_call *call, qy_value *ret);

#endif
