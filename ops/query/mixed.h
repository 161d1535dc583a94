/*
 * A property with values of several kinds is a json column, which DuckDB orders as text and fails to compare with a number.
 * Its VARIANT is no remedy: that sorts 100 before 9.99. So uses of such a column are rewritten to mean what they do in openCypher.
 *
 * | use                                  | becomes                                                    |
 * |--------------------------------------|------------------------------------------------------------|
 * | v > 9, v = 'a', BETWEEN, IN and LIKE | the value if it has the constant's kind; others are unequal |
 * | a.v < b.v, count(DISTINCT v)         | a comparison within each kind, so 10 equals 10.0           |
 * | arithmetic, sum(v), avg(v)           | the value if it is a number, and otherwise null            |
 * | ORDER BY v, min(v), max(v)           | lists, then strings, bools and numbers                     |
 * | ORDER BY ALL, or by positions        | the same, in a query around it                             |
 * | GROUP BY, DISTINCT, UNION, USING     | unchanged, but the scan gives equal numbers equal texts    |
 * | v AS x, max(v) AS x                  | x is such a column too                                     |
 *
 * Only tokens are read. A name that may also mean another column is left alone, and the macros fail on any other type than
 * json. The remaining uses get advice.
 */
#ifndef OPS_QUERY_MIXED_H
#define OPS_QUERY_MIXED_H

#include "ops/query/session.h"

#define SQL_ADVICE_BYTES 1024

typedef struct sql_mixed {         /* zeroed at first; the caller frees `text` */
    pf_buffer text;                /* terminated; empty if the query stays as it is */
    char advice[SQL_ADVICE_BYTES]; /* empty: none */
    bool has_macros;
} sql_mixed;

/* Considers the tables that have been opened so far. No statement may be running. */
sluice_status sql_mixed_rewrite(sql_session *session, const char *text, const op_value *parameters, sql_mixed *mixed,
                                sluice_error *err);

#endif
