/* See unique_ids.h. */
#include "adapters/common/unique_ids.h"

bool ad_shares_unique(const st_type_def *type, const st_unique *unique, const st_type_def *other)
{
    const st_unique *twin = other ? st_type_find_unique(other, unique->id) : NULL;
    bool same = twin && twin->count == unique->count;
    for (uint32_t i = 0; same && i < unique->count; i++)
        same = other->properties[twin->properties[i]].id == type->properties[unique->properties[i]].id;
    return same;
}

bool ad_runs_stay_valid(const st_table_list *list, const st_type_def *before, const st_type_def *after)
{
    for (const st_edit_add *add = list->fragments; add && add < list->fragments + list->count; add++) {
        for (uint32_t i = 0; i < add->run_count; i++) {
            if (add->runs[i].use != ST_RUN_UNIQUE)
                continue;
            const st_unique *unique = st_type_find_unique(after, add->runs[i].unique);
            if (unique ? !ad_shares_unique(after, unique, before) : add->runs[i].unique >= after->next_unique)
                return false;
        }
    }
    return true;
}
