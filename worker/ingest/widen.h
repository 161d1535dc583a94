/*
 * The wider types that --evolve gives a property, when a value of the input does not fit its own.
 *
 *   int32           int64, else float64
 *   int64, uint64   float64
 *   float32         float64, also for a value that float32 would round
 *   decimal         more digits before or after the point
 *   date            timestamp
 */
#ifndef WORKER_INGEST_WIDEN_H
#define WORKER_INGEST_WIDEN_H

#include "store/schema/convert.h"
#include "worker/ingest/spelling.h"

bool wk_type_may_become(st_type from, st_type to); /* by this table, in one or more steps */
/* Widens a property to hold `wanted` too, if it can, and may allow nulls. A key stays required, and stays an integer. */
void wk_loosen(st_type_def *type, uint32_t index, st_type wanted, bool nullable);
/* The narrowest type that holds the text. `type` itself if it does, and also if none does. */
st_type wk_widened_type(const wk_spelling *spelling, st_type type, const char *text, size_t length,
                        st_converter *scratch);
/* Is `type` an integer type that refuses the text because such a spelling may have lost digits, as 4.00638E+12 has? Without that
 * doubt, the type would hold it or become int64. */
bool wk_may_be_rounded(const wk_spelling *spelling, st_type type, const char *text, size_t length);

#endif
