/* See retype.h. */
#include "store/state/retype.h"
#include "store/schema/copy.h"
#include "store/schema/grow.h"

sluice_status st_view_retype_property(const st_view *view, st_schema *schema, uint64_t table, uint32_t index,
                                      st_type type, sluice_error *err)
{
    const st_table_entry *entry = st_view_table(view, table);
    const bool has_files = entry && (entry->page_count > 0 || entry->edit_count > 0);
    st_type_def *def;
    PF_TRY(st_schema_own_type(schema, table, &def, err));
    for (uint32_t i = 0; has_files && i < def->unique_count; i++)
        for (uint32_t k = 0; k < def->uniques[i].count; k++)
            if (def->uniques[i].properties[k] == index)
                def->uniques[i].id = def->next_unique++;
    return st_schema_retype_property(schema, table, index, type, err);
}
