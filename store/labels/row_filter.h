/*
 * The filter of a sync for one type. It tests both stored and staged rows, and finds a property wherever its value lies.
 *
 * It covers the stored rows that a scan of the source shows, because it reads each comparison *by the kinds* of the source's
 * values. If the source has no value of the property, only staged rows have one. The comparison is then read by the
 * property's column, or else *by value*: each value is tested as if its kind were the only one.
 */
#ifndef STORE_LABELS_ROW_FILTER_H
#define STORE_LABELS_ROW_FILTER_H

#include "store/labels/source.h"
#include "store/read/filter.h"

typedef struct st_synced_rows {
    const st_schema *schema; /* it may have grown from that of the sources */
    const st_type_def *type;
    st_source *const
        *sources; /* the synced names that may have rows of the type; a row must pass for each that has it */
    size_t source_count;
    /* Lets `=`, `!=` and `in` take a name for the key of an endpoint, where that is a number. `end` is 0 for `from` and 1 for `to`.
     * It may set *named, and then appends the key's text, or nothing if no node has the name. */
    sluice_status (*find_endpoint)(void *context, uint32_t end, st_datum name, bool *named, pf_buffer *key,
                                   sluice_error *err);
    void *context;
} st_synced_rows;

/* As st_filter_parse, for the type's layout. In an open schema, it takes any other name for that of a property without a column.
 * It appends the kinds that it found in stored rows to `premises`: another snapshot with the same ones gives the same filter.
 * The filter borrows only the type. It serves st_filter_mark and the functions below. */
sluice_status st_row_filter_parse(const char *text, const st_synced_rows *rows, pf_buffer *premises,
                                  st_filter **ret_filter, sluice_error *err);
/* The names that it took for properties without a column, by number from 0; then NULL. */
const char *st_row_filter_member(const st_filter *filter, size_t number);
/* Clears keep[i] unless row first + i passes. `first` is 0 unless `rows` is 1. `columns` has the address of each
 * element of one array in the type's layout. */
sluice_status st_row_filter_decide(const st_filter *filter, const st_column *const *columns, uint64_t first,
                                   uint64_t rows, uint8_t *keep, sluice_error *err);
/* False if the bounds of a stored batch show that none of its rows passes. It reads no column. */
bool st_row_filter_may_pass(const st_filter *filter, const st_fragment *fragment, uint32_t batch);

#endif
