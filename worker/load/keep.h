/*
 * What a sync does with the stored value of a property that its record does not give (given.h). The rule goes by the property's
 * name, so it does not matter whether the value lies in a column or in `_extra`. The first row that applies decides:
 *
 *   | the property                                                          | the value  |
 *   | is named by --keep, for all rows or a name of this one; or `_twins`   | stays      |
 *   | was given by earlier versions of the input                            | is cleared |
 *   | is no column of an input with a header, nor a member of its `_extra`  | stays      |
 *   | is `_labels`, or a vector P or the string P_source, as `embed` writes | stays      |
 *   | has no column, and the record gives `_extra` itself                   | is cleared |
 *   | is given by another record, so that its absence means null            | is cleared |
 *   | was never given by earlier versions, if those are known               | stays      |
 *   | is any other                                                          | is cleared |
 *
 * A cleared value becomes the default or null. If no record gives the property, that is reported (emptied.h).
 *
 * A record that lists labels replaces only those that earlier versions gave. If they are unknown, it replaces all. A label that
 * no record lists is then reported, or stays under --keep _labels.
 *
 * P_source is a hash of the embedded text. It stays when that text changes, so the next `embed` finds the row.
 */
#ifndef WORKER_LOAD_KEEP_H
#define WORKER_LOAD_KEEP_H

#include "store/labels/source.h"
#include "worker/load/given.h"

/* One reading of an argument of --keep, in which a dot may or may not follow a name of rows. */
typedef struct wk_keep_entry {
    uint32_t argument;
    st_source *source; /* owned; NULL: all rows */
    const char *property;
} wk_keep_entry;

typedef PF_ARRAY(wk_keep_entry) wk_keep_list; /* of one sync, under one schema */

typedef struct wk_keep { /* of one type; all is borrowed */
    const wk_keep_list *listed;
    bool overwrites;     /* the sync stands for an overwrite, so it clears all but `_twins` */
    bool is_sparse;      /* some input has no header: each record names its own properties */
    bool knows_supplied; /* of all such inputs */
    const char *const *
        supplied; /* the properties that earlier versions of the inputs gave, also as "[TYPE]NAME", and as ":A" their labels */
    size_t supplied_count;
    const wk_given *any; /* what any record gives; NULL: nothing is known to be given */
    /* Which input has this staged row? Small files share a chunk. */
    uint32_t (*find_input)(const void *load, const wk_staged *chunk, uint64_t position);
    const void *load;
} wk_keep;

/* Each argument is PROPERTY or NAME.PROPERTY, with the name of a type, a label or a relationship type. They and the schema are
 * borrowed. Call wk_keep_list_close also if this fails; it is safe on a zeroed one. */
sluice_status wk_keep_list_open(const st_schema *schema, const char *const *arguments, uint32_t count,
                                wk_keep_list *ret_list, sluice_error *err);
void wk_keep_list_close(wk_keep_list *list);
/* Which rows of the type does the entry mean? */
st_extent wk_keep_entry_extent(const wk_keep_entry *entry, const st_type_def *type);

/* Does this row keep its value? Of the row's columns, only its labels are read. Without a row: do all rows of the type? */
bool wk_keeps(const wk_keep *keep, const st_properties *stored, const st_named *property, const wk_given *given);
/* Which rows of the type keep the value in this column? `layout` has no row. With ST_SOME_ROWS, wk_keeps decides.
 * For `_extra` it is ST_NO_ROWS, since each member is decided by its name. */
st_extent wk_keep_extent(const wk_keep *keep, const st_properties *layout, uint32_t column, const wk_given *given);
/* Sets `packed` to the labels that a record lists, with the stored ones that stay. It is empty if none stays. */
sluice_status wk_keep_labels(const wk_keep *keep, const st_properties *stored, const st_properties *record,
                             pf_buffer *packed, bool *ret_is_doubtful, sluice_error *err);
bool wk_keep_knows_labels(const wk_keep *keep);
/* Does a record that gives `_extra` itself say that its row lacks this property? */
bool wk_replaces_member(const st_properties *stored, const st_named *property, const wk_given *given);

#endif
