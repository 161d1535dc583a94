/*
 * The rows of a built-in procedure, made on demand. One that only reads may return a cursor in place of its list of rows.
 * The cursor lives in the arena of the call and owns nothing else, so it can be abandoned after any row.
 */
#ifndef QUERY_RUN_PROCEDURE_CURSOR_H
#define QUERY_RUN_PROCEDURE_CURSOR_H

#include "query/value/value.h"

typedef struct qy_procedure_cursor {
    /* Sets `row` to the outputs, in `arena`, or to NULL at the end. The caller's context has the arena of the call. */
    sluice_status (*next)(void *state, pf_arena *arena, const qy_value **row);
    void *state;
    /* In place of `next`, for a result that lives in the caller's `kept`: copies some of its rows to a vector for each output. */
    void (*fill)(const void *state, size_t first, size_t count, qy_value *const *columns);
    uint32_t count; /* of all those rows */
} qy_procedure_cursor;

static inline qy_value qy_cursor_as_rows(const qy_procedure_cursor *cursor)
{
    return (qy_value){.kind = QY_BYTES, .length = sizeof *cursor, .boxed = cursor};
}

/* NULL for a list. */
static inline const qy_procedure_cursor *qy_cursor_of_rows(qy_value rows)
{
    return rows.kind == QY_BYTES ? rows.boxed : NULL;
}

#endif
