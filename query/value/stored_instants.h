/*
 * The values of columns of dates and timestamps, which count from 1970 (temporal.c). Each is within the range of its kind
 * and needs no memory, so these cannot fail.
 */
#ifndef QUERY_VALUE_STORED_INSTANTS_H
#define QUERY_VALUE_STORED_INSTANTS_H

#include "query/value/value.h"

qy_value qy_stored_date(int32_t days);
/* A zoneless datetime. */
qy_value qy_stored_timestamp(int64_t microseconds);

#endif
