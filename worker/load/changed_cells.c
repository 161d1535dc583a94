/* See changed_cells.h. */
#include "worker/load/changed_cells.h"

#include "platform/array.h"
#include "platform/check.h"

sluice_status wk_changed_cells_new(const st_type_def *type, uint64_t limit, wk_changed_cells *ret_cells,
                                   sluice_error *err)
{
    *ret_cells = (wk_changed_cells){.count = type->property_count, .limit = limit};
    return PF_NEW(ret_cells->properties, type->property_count, err);
}

void wk_changed_cells_free(wk_changed_cells *cells)
{
    for (uint32_t i = 0; cells->properties && i < cells->count; i++)
        st_row_set_free(cells->properties[i].places);
    free(cells->properties);
    *cells = (wk_changed_cells){0};
}

sluice_status wk_changed_cells_add(wk_changed_cells *cells, uint32_t property, uint64_t place, sluice_error *err)
{
    PF_ASSERT(property < cells->count);
    struct wk_changed_property *changed = &cells->properties[property];
    if (changed->added++ > cells->limit)
        return SLUICE_OK;
    if (!changed->places)
        PF_TRY(st_row_set_new(&changed->places, err));
    return st_row_set_add(changed->places, place, err);
}
