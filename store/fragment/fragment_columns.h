/*
 * Reading some columns of fragments on an object store without downloading the others.
 *
 * Such a fragment lies in a partial copy (store/bucket/partial.h). It behaves like any other: a column that was not
 * asked for is fetched when it is read. In a directory nothing differs from st_fragment_open.
 */
#ifndef STORE_FRAGMENT_FRAGMENT_COLUMNS_H
#define STORE_FRAGMENT_FRAGMENT_COLUMNS_H

#include "store/fragment/fragment.h"
#include "store/fragment/ranged.h"

typedef struct st_column_choice {
    /* Which columns will be read? It may ask the fragment only for its columns' names and properties. */
    bool (*wants)(const void *context, const st_fragment *fragment, uint32_t column);
    const void *context;
    bool (*wants_batch)(const void *context, const st_fragment *fragment,
                        uint32_t batch); /* by its bounds; NULL: all */
    bool wants_form;                     /* st_fragment_get_form will be called */
    bool wants_sizes;                    /* st_fragment_column_bytes will be called */
} st_column_choice;

sluice_status st_fragment_open_columns(pf_volume *volume, uint64_t table, const st_fragment_info *info,
                                       const st_column_choice *choice, st_fragment **ret_fragment, sluice_error *err);
/* Downloads in parallel what that would for each of at most ST_PREFETCH_MAX fragments. Damage is left to the reader. */
sluice_status st_fragments_prefetch(pf_volume *volume, uint64_t table, const st_fragment_info *const *infos,
                                    size_t count, const st_column_choice *choice, sluice_error *err);
bool st_fragment_is_partial(const st_fragment *fragment);
/* Opens the lenders (borrows.h) and the key directories (key_directory.h) of the chosen columns; `choice` NULL: of all. Otherwise
 * each is opened when its first column is read. */
sluice_status st_fragment_open_lenders(pf_volume *volume, st_fragment *fragment, const st_column_choice *choice,
                                       sluice_error *err);
/* Downloads in parallel what that would for each of at most ST_PREFETCH_MAX thin fragments. */
sluice_status st_lenders_prefetch(pf_volume *volume, uint64_t table, const st_fragment_info *const *infos, size_t count,
                                  const st_column_choice *choice, sluice_error *err);
uint64_t st_fragment_mapped_bytes(const st_fragment *fragment); /* with the lenders that are open */
/* The stored size of a column in all batches. Opens no lender. */
sluice_status st_fragment_column_bytes(st_fragment *fragment, uint32_t column, uint64_t *ret_bytes, sluice_error *err);

/* ---- from fragment_read.c, for fragment_columns.c ---- */

/* Takes over a partial copy that has the footer, also on failure. The fragment has no volume. */
sluice_status st_fragment_open_partial(st_partial *partial, const char *path, uint64_t table,
                                       const st_fragment_info *info, st_fragment **ret_fragment, sluice_error *err);
st_byte_range st_fragment_message_range(const st_fragment *fragment, uint32_t batch);
st_byte_range st_fragment_batch_range(const st_fragment *fragment,
                                      uint32_t batch); /* of a plain file: its message and body */
const struct st_fragment_form *st_fragment_recorded_form(const st_fragment *fragment); /* by the footer alone */
/* Reads the batch's message. */
sluice_status st_fragment_column_range(st_fragment *fragment, uint32_t batch, uint32_t column, st_byte_range *ret_range,
                                       sluice_error *err);

#endif
