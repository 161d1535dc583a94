/*
 * Finding values that lie in `_extra` instead of their column (extra_scan.h).
 */
#include "store/read/extra_scan.h"
#include <string.h>

static const char *find_member(const st_type_def *type, const st_extra *extra, const char *name)
{
    if (name)
        return st_extra_find(extra, name, strlen(name)) ? name : NULL;
    for (const st_node *member = extra->first; member; member = member->next) {
        const int property = st_extra_property(type, member);
        if (property >= 0)
            return type->properties[property].name;
    }
    return NULL;
}

static sluice_status search_row(const st_type_def *type, const st_column *extras, uint64_t row, const char *name,
                                const char **found, uint64_t *count, sluice_error *err)
{
    st_extra extra;
    PF_TRY(st_extra_read(extras, row, &extra, err));
    const char *member = find_member(type, &extra, name);
    *found = *found ? *found : member;
    if (member && count)
        ++*count;
    st_tree_free(extra.tree);
    return SLUICE_OK;
}

sluice_status st_extra_search(st_snapshot *rows, const st_type_def *type, const char *name, const char **ret_found,
                              uint64_t *rows_found, sluice_error *err)
{
    const int column = st_hidden_column(type, ST_PROPERTY_EXTRA);
    st_scan *scan = NULL;
    const st_batch *batch = NULL;
    sluice_status status = SLUICE_OK;
    *ret_found = NULL;
    if (column < 0)
        return SLUICE_OK;
    PF_TRY(st_scan_open(rows, type, &(uint32_t){(uint32_t)column}, 1, &scan, err));
    while ((rows_found || !*ret_found) && (status = st_scan_next(scan, &batch, err)) == SLUICE_OK && batch)
        for (uint64_t row = 0; row < batch->rows; row++)
            PF_GOTO(status, done, search_row(type, batch->columns, row, name, ret_found, rows_found, err));
done:
    st_scan_close(scan);
    return status;
}
