/*
 * Finds the key directories (store/fragment/key_directory.h) that keep the key of a node which is no longer live.
 *
 * A directory refers to no node row, so a deletion, an overwrite and a changed key all leave it as it is. The only way to know is to
 * look each of its keys up. The verdict on a file is remembered, since many fragments share it.
 */
#ifndef ADAPTERS_MAINTAIN_ERASED_KEYS_H
#define ADAPTERS_MAINTAIN_ERASED_KEYS_H

#include "platform/array.h"
#include "store/read/snapshot.h"

typedef struct maintain_key_check { /* zeroed at first, but for the first two members */
    st_graph *graph;
    const st_reach *earlier; /* NULL, or a commit whose live nodes count as live too, unless it has expired */
    PF_ARRAY(struct maintain_verdict) verdicts;
} maintain_key_check;

/* Has the directory of this endpoint of a fragment a key that is no live node at `base`? False if there is no directory. */
sluice_status maintain_has_erased_key(maintain_key_check *check, st_snapshot *base, const st_type_def *edges,
                                      const st_edit_add *add, uint32_t end, bool *ret_has, sluice_error *err);
/* The same for either endpoint. */
sluice_status maintain_keeps_erased_key(maintain_key_check *check, st_snapshot *base, const st_type_def *edges,
                                        const st_edit_add *add, bool *ret_keeps, sluice_error *err);
/* The same for any fragment of the table. */
sluice_status maintain_table_keeps_erased_key(maintain_key_check *check, st_snapshot *base, const st_type_def *edges,
                                              bool *ret_keeps, sluice_error *err);
void maintain_key_check_free(maintain_key_check *check);

static inline const st_type_def *maintain_endpoint_type(const st_schema *schema, const st_type_def *edges, uint32_t end)
{
    return &schema->types[end == 0 ? edges->from : edges->to];
}

#endif
