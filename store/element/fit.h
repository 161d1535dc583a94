/*
 * Fitting a value of an element into a row: its property's column, a new or retyped column, `_extra`, or nowhere.
 *
 * The writer describes the value in an st_offer. st_fit_decide reads only the schema. If st_fit_needs_growth, the writer calls
 * st_fit_grow on a private copy of the schema. After a new or retyped column it describes the value and decides again. So one
 * process can grow a schema for all kinds of values in an input, and others can then decide by that schema without changing it.
 *
 * A null has no fit, and neither has a hidden property (store/schema/labels.h).
 */
#ifndef STORE_ELEMENT_FIT_H
#define STORE_ELEMENT_FIT_H

#include "store/element/policy.h"
#include "store/state/state.h"

/* What a column would make of a value. */
typedef enum st_type_match {
    ST_MATCH_NONE,      /* it cannot hold the value */
    ST_MATCH_CONVERTED, /* the value would read back rounded or as another kind, as 1 does from a float column */
    ST_MATCH_EXACT
} st_type_match;

typedef struct st_offer {
    const char *name; /* of the property; need not be terminated */
    size_t length;
    int property;        /* the index of that name's column among the type's properties, or -1 */
    st_type_match match; /* for that column */
    bool has_type;       /* some column type holds the value exactly; an empty or mixed list has none */
    st_type type;
    bool is_settled; /* the column is known to have a value, in the base or from this write, so it keeps its type */
    bool has_point;  /* the value is a point, or a list with one */
} st_offer;

typedef enum st_fit_kind {
    ST_FIT_COLUMN,     /* the column takes the value, converted if need be */
    ST_FIT_NEW_COLUMN, /* the type gets a column for it */
    ST_FIT_RETYPE,     /* the column gets another type if it is empty. The writer checks that, and puts the table in its
                         * read set. If the column has a value, the writer decides again with `is_settled` */
    ST_FIT_EXTRA,      /* the value goes to `_extra`, unchanged */
    ST_FIT_NO_PROPERTY, /* refused: the type has no such property, and gets none */
    ST_FIT_WRONG_TYPE   /* refused: the column cannot hold the value */
} st_fit_kind;

typedef struct st_fit {
    st_fit_kind kind;
    st_type type; /* of a new or retyped column */
} st_fit;

/* The match for a writer that knows only the value's type. It is never ST_MATCH_NONE: the conversion finds that out. */
st_type_match st_match_types(st_type column, st_type value);

st_fit st_fit_decide(const st_policy *policy, const st_schema *schema, const st_type_def *type, const st_offer *offer);
/* Does the column spill every value that it would otherwise convert? With -1: does the type spill a name without a column? */
bool st_fit_keeps_kinds(const st_policy *policy, const st_schema *schema, const st_type_def *type, int property);

bool st_fit_needs_growth(const st_schema *schema, const st_type_def *type, const st_offer *offer, st_fit fit);
/* Grows a private copy of the view's schema, as store/schema/grow.h describes. It needs only the offer's name, property and `has_point`. With
 * ST_FIT_EXTRA and the property -1, it just gives the type `_extra`. */
sluice_status st_fit_grow(const st_view *view, st_schema *schema, uint64_t table, const st_offer *offer, st_fit fit,
                          sluice_error *err);

#endif
