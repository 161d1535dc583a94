/*
 * What a sync does with the stored value of a property that its record does not give (given.h). The rule goes by the property's
 * name, so it does not matter whether the value lies in a column or in `_extra`.
 *
 *   | property                                              | the value                                          |
 *   | named by --keep, for all rows or a name of this one   | is kept                                            |
 *   | without a column, under --keep _extra                 | is kept, unless the record gives `_extra` itself   |
 *   | `_twins`                                              | is kept                                            |
 *   | `_labels`, in an open graph                           | is kept                                            |
 *   | a vector P and the string P_source, as `embed` writes | both are kept, unless the record gives one         |
 *   | any other                                             | becomes the default or null, and is named as lost  |
 *
 * P_source is a hash of the embedded text. It stays when that text changes, so the next `embed` finds the row.
 */
#ifndef WORKER_LOAD_KEEP_H
#define WORKER_LOAD_KEEP_H

#include "store/labels/source.h"
#include "worker/load/given.h"

typedef struct
    wk_keep_entry { /* one reading of an argument of --keep, in which a dot may or may not follow a name of rows */
    uint32_t argument;
    st_source *source; /* owned; NULL: all rows */
    const char *property;
} wk_keep_entry;

typedef struct wk_keep { /* of one sync, under one schema */
    PF_ARRAY(wk_keep_entry) entries;
    bool embeddings, labels;
} wk_keep;

/* Each argument is PROPERTY or NAME.PROPERTY, with the name of a type, a label or a relationship type. They and the schema are
 * borrowed. Call wk_keep_close also if this fails; it is safe on a zeroed one. */
sluice_status wk_keep_open(const st_schema *schema, const char *const *arguments, uint32_t count, bool embeddings,
                           wk_keep *ret_keep, sluice_error *err);
void wk_keep_close(wk_keep *keep);

/* Does this row keep its value? Of the row's columns, only its labels are read. Without a row: do all rows of the type? */
bool wk_keeps(const wk_keep *keep, const st_properties *stored, const st_named *property, const wk_given *given);
/* Which rows of the type keep the value in this column? `layout` has no row. With ST_SOME_ROWS, wk_keeps decides.
 * For `_extra` it is ST_NO_ROWS, since each member is decided by its name. */
st_extent wk_keep_extent(const wk_keep *keep, const st_properties *layout, uint32_t column, const wk_given *given);
/* Which rows of the type does the entry mean? */
st_extent wk_keep_entry_extent(const wk_keep_entry *entry, const st_type_def *type);

#endif
