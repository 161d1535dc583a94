/*
 * The one place that knows the wording of DuckDB's errors, whose causes reach us only as text. Check it when the
 * version of DuckDB changes.
 */
#ifndef PLATFORM_DUCKDB_ERRORS_H
#define PLATFORM_DUCKDB_ERRORS_H

#include <stddef.h>

typedef enum pf_duck_cause {
    PF_DUCK_NO_MEMORY,
    PF_DUCK_NO_SPACE,
    PF_DUCK_BINDING,
    PF_DUCK_DECIMAL,
    PF_DUCK_BARE_ENDPOINT, /* a syntax error at from or to, which are keywords */
    PF_DUCK_MILLIS_RANGE,  /* a timestamp in milliseconds does not fit microseconds */
} pf_duck_cause;

/* Our SQL raises "column NAME" PF_DUCK_OUT_OF_RANGE "TYPE" with error(). */
#define PF_DUCK_OUT_OF_RANGE ": a value is outside the range of "

/* `message` may be NULL. */
bool pf_duck_error_is(const char *message, pf_duck_cause cause);
/* The part of the message that our SQL raised with PF_DUCK_OUT_OF_RANGE; NULL for another error. */
const char *pf_duck_range_error(const char *message);
/* The name, within the message, of a table that does not exist; NULL for another error, or for a NULL message. */
const char *pf_duck_missing_table(const char *message, size_t *ret_length);
/* Do two texts of errors differ at most in the query that they quote? */
bool pf_duck_same_error(const char *a, const char *b);
/* The message's last two lines, if they quote the query and mark a place in it; else NULL. The message may be NULL. */
const char *pf_duck_error_excerpt(const char *message, unsigned long *ret_line);
/* Copies the message without its class, the quoted query and the names of descriptors. */
void pf_duck_trim_error(const char *message, char *ret_text, size_t size);

#endif
