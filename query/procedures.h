/*
 * The built-in procedures.
 */
#ifndef QUERY_PROCEDURES_H
#define QUERY_PROCEDURES_H

#include "query/query.h"

/* Each in turn; NULL after the last. */
const qy_procedure *qy_procedure_at(size_t index);
/* The kinds that an input accepts besides null. An integer is converted for a FLOAT. */
qy_kinds qy_field_kinds(const qy_procedure_field *field);

#endif
