/*
 * Finding where a type and the label with its name have different nodes (label_scan.h).
 */
#include "store/read/label_scan.h"
#include "store/arrow/list.h"
#include "store/schema/extra.h"
#include <string.h>

static bool cell_has(const st_column *labels, uint64_t row, const char *label)
{
    st_datum rest = st_column_datum(labels, row), item;
    while (st_items_next(labels->type, &rest, &item))
        if (item.length == strlen(label) && memcmp(item.bytes, label, item.length) == 0)
            return true;
    return false;
}

/* Looks for a node that has the label or, if `present` is false, one that lacks it. */
static sluice_status find_node(st_snapshot *rows, const st_type_def *type, const char *label, bool present,
                               bool *ret_found, sluice_error *err)
{
    const int column = st_hidden_column(type, ST_PROPERTY_LABELS);
    const bool by_default = st_type_has_label(type, label);
    st_scan *scan = NULL;
    const st_batch *batch = NULL;
    sluice_status status = SLUICE_OK;
    uint64_t count = 0;
    *ret_found = false;
    if (column < 0) {
        PF_TRY(st_snapshot_count(rows, type, &count, err));
        *ret_found = count > 0 && by_default == present;
        return SLUICE_OK;
    }
    PF_TRY(st_scan_open(rows, type, &(uint32_t){(uint32_t)column}, 1, &scan, err));
    while (!*ret_found && (status = st_scan_next(scan, &batch, err)) == SLUICE_OK && batch)
        for (uint64_t row = 0; row < batch->rows && !*ret_found; row++)
            *ret_found =
                present == (st_column_is_null(batch->columns, row) ? by_default : cell_has(batch->columns, row, label));
    st_scan_close(scan);
    return status;
}

sluice_status st_label_search(st_snapshot *rows, const st_type_def *type, const st_type_def **ret_other,
                              sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(rows)->schema;
    *ret_other = NULL;
    if (type->edge || !st_type_has_label(type, type->name))
        return SLUICE_OK;
    for (const st_type_def *other = schema->types; other < schema->types + schema->type_count && !*ret_other; other++) {
        bool found = false;
        if (!other->edge && st_type_may_have_label(other, type->name))
            PF_TRY(find_node(rows, other, type->name, other->table != type->table, &found, err));
        *ret_other = found ? other : NULL;
    }
    return SLUICE_OK;
}
