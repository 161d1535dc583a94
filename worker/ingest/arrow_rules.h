/*
 * The conversion table: for each type of Arrow and each property type, whether and how a value converts. Arrow files,
 * Parquet (as parquet.h presents it) and streams from the same process all ask it. docs/reference/conversions.md prints it.
 */
#ifndef WORKER_INGEST_ARROW_RULES_H
#define WORKER_INGEST_ARROW_RULES_H

#include "store/arrow/array.h"

typedef enum wk_conversion {
    WK_REFUSED = '-', /* the whole column, before a row is read */
    WK_EXACT = 'E',   /* every value */
    WK_CHECKED = 'C', /* exact, or the row is refused */
    WK_NEAREST = 'N', /* as a float is read from text */
    WK_PARSED = 'P',  /* as a quoted CSV field */
    WK_ITEMS = 'I',   /* as its items convert */
    WK_NULLS = '0'    /* the column is refused at its first value: pandas gives this type to a column without values */
} wk_conversion;

typedef struct wk_arrow_rule {
    const char *source;
    /* A wk_conversion for each of: bool, integers, floats, decimal, string, bytes, date, timestamp, json, list. */
    const char *conversions;
    const char *cure; /* for a refused value; for the column, if no property type accepts it */
} wk_arrow_rule;

extern const wk_arrow_rule wk_arrow_rules[]; /* the last has no source */

/* The rule for values of this field; for a nested field that cannot be read, that of the child which is the cause. */
const wk_arrow_rule *wk_arrow_rule_of(const st_arrow_field *field);
const char *wk_arrow_value_cure(const st_arrow_field *field); /* for a refused value, item or member; NULL: none */
wk_conversion wk_arrow_conversion(const st_arrow_field *field, st_type type); /* never WK_ITEMS */
/* The type that holds every value of a readable field. */
st_type wk_arrow_type(const st_arrow_field *field);
/* The type that import gives it; ST_KINDS if it has no values. */
st_type wk_arrow_inferred_type(const st_arrow_field *field);
/* Fails with `code`, the column, its type and a cure. `type` is ST_KINDS if there is no property yet. */
sluice_status wk_arrow_refuse(const char *column, const st_arrow_field *field, st_type type, sluice_status code,
                              sluice_error *err);

#endif
