/*
 * Constructing filters (filter.h), for the parser, SQL and statements alike.
 *
 * A condition belongs to the filter that made it, and may be used once. NULL is the condition that every row meets. So a
 * caller may pass NULL for whatever it cannot express, and gets a filter that passes more rows. Constructors do not fail:
 * st_filter_finish reports a lack of memory.
 */
#ifndef STORE_READ_FILTER_BUILD_H
#define STORE_READ_FILTER_BUILD_H

#include "store/read/filter.h"

typedef enum filter_kind {
    FILTER_EQUAL, /* to one of the values */
    FILTER_NOT_EQUAL,
    FILTER_LESS,
    FILTER_LESS_EQUAL,
    FILTER_GREATER,
    FILTER_GREATER_EQUAL,
    FILTER_STARTS_WITH,
    FILTER_CONTAINS,
    FILTER_ALL,
    FILTER_ANY
} filter_kind;

typedef struct filter_node st_condition;

sluice_status st_filter_new(st_filter **ret_filter, sluice_error *err);
/* Copies a value for the next comparison. */
void st_filter_push(st_filter *filter, st_datum value);
void st_filter_drop_pushed(st_filter *filter);
/* Compares a column of the layout with the pushed values, which have this type. FILTER_EQUAL takes any number of them, and
 * the other kinds one. Only FILTER_EQUAL and FILTER_NOT_EQUAL take null. */
st_condition *st_filter_compare(st_filter *filter, uint32_t column, st_type type, filter_kind kind);
st_condition *st_filter_never(st_filter *filter);
st_condition *st_filter_and(st_filter *filter, st_condition *a, st_condition *b);
st_condition *st_filter_or(st_condition *a, st_condition *b);
/* Is it a conjunction, one of whose terms compares the column? */
bool st_condition_compares(const st_condition *condition, uint32_t column);
/* Makes *filter ready for use. It is freed and set to NULL on failure, and if `root` is NULL. */
sluice_status st_filter_finish(st_filter **filter, st_condition *root, sluice_error *err);

bool st_filter_is_never(const st_filter *filter);

#endif
