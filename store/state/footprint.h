/*
 * How much disk the fragments of a list keep in use, and how much of that a rewrite would free.
 *
 * A thin fragment (store/fragment/borrows.h) keeps its lenders whole, with their replaced columns and deleted rows. A file
 * may serve several fragments, and may itself be listed. It is then divided by the live bytes that each has in it.
 *
 * A key directory (store/fragment/key_directory.h) is in no footprint, because only the rewrite of its last user frees it. It
 * counts once in the stored bytes of a list.
 *
 * Invariant: the footprints of a list add up to the size of its distinct fragment files. No file is read.
 */
#ifndef STORE_STATE_FOOTPRINT_H
#define STORE_STATE_FOOTPRINT_H

#include "platform/array.h"
#include "store/state/state.h"

typedef struct st_footprint {
    uint64_t bytes;
    uint64_t dead; /* about so many of them hold no live value */
} st_footprint;

/* The stored size of all rows of a fragment, wherever their columns are. */
uint64_t st_add_row_bytes(const st_edit_add *add);
uint64_t st_add_plain_bytes(const st_edit_add *add); /* about the same without packing */
/* That size of one file alone. */
static inline uint64_t st_file_plain_bytes(const st_fragment_info *file)
{
    return file->plain_bytes > file->bytes ? file->plain_bytes : file->bytes;
}
/* The oldest file that a fragment needs. Two fragments with the same base have the same row at each position. */
const char *st_add_base_name(const st_edit_add *add);
/* As if the fragment shared no file. */
st_footprint st_add_footprint(const st_edit_add *add, uint64_t dead_rows);
/* Would a rewrite free at least as much as it writes? */
bool st_footprint_is_half_dead(st_footprint footprint);

/* One for each fragment of the list. The caller frees them. */
sluice_status st_list_footprints(const st_table_list *list, st_footprint **ret_footprints, sluice_error *err);
/* The distinct key directories of some fragments. They point into those. Zeroed at first; PF_ARRAY_FREE ends it. */
typedef PF_ARRAY(const st_directory_ref *) st_directory_set;
sluice_status st_directory_set_add(st_directory_set *set, const st_edit_add *add, sluice_error *err);
uint64_t st_directory_set_bytes(const st_directory_set *set);

/* The bytes of all footprints and key directories. */
sluice_status st_list_stored_bytes(const st_table_list *list, uint64_t *ret_bytes, sluice_error *err);

/* The size of the rows without packing. Work and memory follow it, and not the stored size, so it decides how a job is divided. */
uint64_t st_list_plain_bytes(const st_table_list *list);
sluice_status st_table_plain_bytes(st_graph *graph, const st_view *view, const st_table_entry *entry,
                                   uint64_t *ret_bytes, sluice_error *err);

#endif
