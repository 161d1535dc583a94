/*
 * Which stored rows an update changes in each property, so that a writer of another property of a row does not conflict.
 *
 * Invariant: a property's set is complete, or has more entries than the limit.
 */
#ifndef WORKER_LOAD_CHANGED_CELLS_H
#define WORKER_LOAD_CHANGED_CELLS_H

#include "store/state/state.h"

typedef struct wk_changed_cells {
    struct wk_changed_property {
        st_row_set *places; /* NULL: none */
        uint64_t added;     /* by wk_changed_cells_add */
    } *properties;
    uint32_t count;
    uint64_t limit;
} wk_changed_cells;

sluice_status wk_changed_cells_new(const st_type_def *type, uint64_t limit, wk_changed_cells *ret_cells,
                                   sluice_error *err);
void wk_changed_cells_free(wk_changed_cells *cells); /* safe on a zeroed one */
/* No cell may be added twice. */
sluice_status wk_changed_cells_add(wk_changed_cells *cells, uint32_t property, uint64_t place, sluice_error *err);

#endif
