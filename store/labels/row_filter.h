/*
 * Filters for rows of one type that no source (source.h) describes, such as those that a load has staged. They test a property
 * wherever its value lies.
 *
 * | the property | its constants                       | a value in `_extra`                                        |
 * |--------------|-------------------------------------|------------------------------------------------------------|
 * | has a column | have the column's type              | meets only `!= null` if it is a list, or of another kind   |
 * | has none     | have each type that they can denote | is compared with those of its kind, if there is one        |
 */
#ifndef STORE_LABELS_ROW_FILTER_H
#define STORE_LABELS_ROW_FILTER_H

#include "store/read/filter.h"

/* Lets `=`, `!=` and `in` take a name for the key of an endpoint, where that is a number. `end` is 0 for `from` and 1 for `to`.
 * `find` may set *named, and then appends the key's text, or nothing if no node has the name. */
typedef struct st_endpoint_names {
    sluice_status (*find)(void *context, uint32_t end, st_datum name, bool *named, pf_buffer *key, sluice_error *err);
    void *context;
} st_endpoint_names;

/* As st_filter_parse, for the type's layout. In an open schema, it takes any other name for that of a property without a column.
 * The filter borrows the type. It serves st_filter_mark and the functions below. */
sluice_status st_row_filter_parse(const char *text, const st_schema *schema, const st_type_def *type,
                                  st_endpoint_names endpoints, st_filter **ret_filter, sluice_error *err);
/* The names that it took for properties without a column, by number from 0; then NULL. */
const char *st_row_filter_member(const st_filter *filter, size_t number);
/* Clears keep[i] unless row first + i passes. `first` is 0 unless `rows` is 1. `columns` has the address of each
 * element of one array in the type's layout. */
sluice_status st_row_filter_decide(const st_filter *filter, const st_column *const *columns, uint64_t first,
                                   uint64_t rows, uint8_t *keep, sluice_error *err);

#endif
