/*
 * Parameters of a query. They reach DuckDB as values, never as SQL text.
 *
 * A number without a given type is an int64 or a float64. In SQL text 0.7 is a DECIMAL, which DuckDB compares in the
 * type of the other side, so that it equals a float32 0.7 and loses no digit against a wide decimal. A parameter that a
 * condition uses is therefore a DECIMAL too. Elsewhere it stays a float64, whose arithmetic does not overflow.
 */
#ifndef OPS_SQL_PARAMETERS_H
#define OPS_SQL_PARAMETERS_H

#include "ops/field.h"
#include "store/value/value.h"

typedef enum sql_fallback {                   /* for a statement that failed without it */
                            SQL_INTEGERS = 1, /* an integer that fits is an INTEGER, as its literal is */
                            SQL_FLOATS = 2    /* a condition uses float64 too */
} sql_fallback;

/* Binds each NAME=VALUE, whose type follows from the value's JSON, or NAME:TYPE=VALUE, with a property type and a value
 * in its text form. `text` is the statement's. USAGE if the statement has no such parameter or a value is invalid. */
sluice_status sql_bind(void *statement, const char *text, const op_value *parameters, unsigned fallbacks,
                       sluice_error *err);

typedef struct sql_value { /* zero it first; `datum` points into the other members or the parameter's text */
    st_type type;
    st_datum datum;
    st_datum_room room;
    st_tree *tree;
} sql_value;
/* What sql_bind binds, without fallbacks, to a parameter that a condition uses. False if it is missing or invalid. */
bool sql_compared_value(const op_value *parameters, const char *name, sql_value *value);
void sql_value_free(sql_value *value);

/* The fallback that may cure one of DuckDB's errors; 0: none. */
unsigned sql_fallback_for(const char *problem);

#endif
