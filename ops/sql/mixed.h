/*
 * Gives the uses of a mixed column the meaning that they have in openCypher, by rewriting the query's syntax tree.
 *
 * A *mixed* column shows a property with values of several kinds. Its type is json, which DuckDB orders as text and fails to
 * compare with a number. Its VARIANT is no remedy: that sorts 100 before 9.99.
 *
 * | use                                    | becomes                                                               |
 * |----------------------------------------|-----------------------------------------------------------------------|
 * | comparisons, BETWEEN, IN, ANY and LIKE | the value if it has the other operand's kind; other kinds are unequal |
 * | a.v < b.v, count(DISTINCT v)           | a comparison within each kind, so 10 equals 10.0                      |
 * | arithmetic, sum(v), avg(v)             | the value if it is a number, and otherwise null                       |
 * | upper(v), length(v)                    | the value's text                                                      |
 * | ORDER BY, min(v), max(v)               | lists, then strings, bools and numbers                                |
 * | GROUP BY, DISTINCT, UNION, USING       | unchanged, but the scan gives equal numbers equal texts               |
 * | v AS x, max(v), coalesce(v, 0), lag(v) | a mixed column too                                                    |
 * | casts and functions of JSON            | unchanged                                                             |
 *
 * Any other use is refused, since DuckDB would see JSON text. mixed_impl.h describes the rewriter's parts.
 */
#ifndef OPS_SQL_MIXED_H
#define OPS_SQL_MIXED_H

#include "ops/sql/session.h"

#define SQL_ADVICE_BYTES 1024

typedef struct sql_mixed {         /* zeroed at first; the caller frees `text` */
    pf_buffer text;                /* terminated; empty if the query stays as it is */
    char advice[SQL_ADVICE_BYTES]; /* a hint for a query that fails; empty: none */
    bool is_refused;               /* it has a use without a meaning, and must not run */
} sql_mixed;

/* Call it after an attempt to prepare the query has opened its tables. No statement may be running. It enters the
 * session by itself, and only to open further tables. */
sluice_status sql_mixed_rewrite(sql_session *session, const char *text, const op_value *parameters, sql_mixed *mixed,
                                sluice_error *err);

#endif
