/*
 * Statements keep all nodes with a constrained label in the type that has the constraint (query/graph/graph_schema.c). A branch
 * without the constraint may have given the label to nodes of other types, which would escape it in the merge.
 */
#include "adapters/merge/merge_job.h"
#include "store/arrow/list.h"
#include "store/schema/extra.h"
#include <stdio.h>
#include <string.h>

static bool row_has_label(const st_type_def *type, const st_column *labels, uint64_t row, const char *label)
{
    if (st_column_is_null(labels, row))
        return st_type_has_label(type, label);
    for (st_datum rest = st_column_datum(labels, row), item; st_items_next(labels->type, &rest, &item);)
        if (item.length == strlen(label) && memcmp(item.bytes, label, item.length) == 0)
            return true;
    return false;
}

static sluice_status type_has_label(st_snapshot *rows, const st_type_def *type, const char *label, bool *ret_has,
                                    sluice_error *err)
{
    const int column = st_hidden_column(type, ST_PROPERTY_LABELS);
    st_scan *scan = NULL;
    const st_batch *batch = NULL;
    sluice_status status = SLUICE_OK;
    *ret_has = false;
    PF_TRY(st_scan_open(rows, type, &(uint32_t){(uint32_t)column}, column >= 0, &scan, err));
    while (!*ret_has && (status = st_scan_next(scan, &batch, err)) == SLUICE_OK && batch)
        for (uint64_t row = 0; row < batch->rows && !*ret_has; row++)
            *ret_has = column < 0 || row_has_label(type, batch->columns, row, label);
    st_scan_close(scan);
    return status;
}

/* Another type than `table` that has a node with the label, or NULL. */
static sluice_status find_sharer(st_snapshot *rows, uint64_t table, const char *label, const st_type_def **ret_type,
                                 sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(rows)->schema;
    bool has = false;
    *ret_type = NULL;
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count && !has; type++) {
        if (!type->edge && type->table != table && st_type_may_have_label(type, label))
            PF_TRY(type_has_label(rows, type, label, &has, err));
        *ret_type = has ? type : NULL;
    }
    return SLUICE_OK;
}

static bool is_owner(const st_type_def *type)
{
    return type && !type->edge && st_type_label_count(type) == 1 &&
           (type->unique_count > 0 || (type->key_count > 0 && st_type_find_property(type, ST_PROPERTY_ID) < 0));
}

static sluice_status check_owner(mrg_job *job, const st_type_def *type, sluice_error *err)
{
    st_snapshot *const sides[] = {job->write->base, job->source.snapshot};
    const char *label = st_type_label(type, 0);
    const st_type_def *sharer = NULL;
    bool owns[2];
    char text[800];
    for (unsigned i = 0; i < 2; i++)
        owns[i] = is_owner(st_schema_find_table(st_snapshot_view(sides[i])->schema, type->table));
    if (owns[0] == owns[1])
        return SLUICE_OK;
    PF_TRY(find_sharer(sides[owns[1]], type->table, label, &sharer, err));
    if (sharer) /* that side's schema was declared so */
        return SLUICE_OK;
    PF_TRY(find_sharer(job->merged, type->table, label, &sharer, err));
    if (!sharer)
        return SLUICE_OK;
    (void)snprintf(text, sizeof text,
                   "one branch constrained the label %s, and the other gave it to nodes of type %s, which the "
                   "constraint cannot cover",
                   label, sharer->name);
    const uint32_t listed = job->result->conflict_count;
    PF_TRY(mrg_schema_conflict(job, type->name, NULL, NULL, text, err));
    if (job->result->conflict_count > listed)
        job->result->conflicts[listed].remedy =
            "REMOVE the label from those nodes on their branch, or DROP CONSTRAINT on the other; then merge again";
    return SLUICE_OK;
}

sluice_status mrg_check_owners(mrg_job *job, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(job->merged)->schema;
    for (uint32_t i = 0; i < schema->type_count && schema->open; i++)
        if (is_owner(&schema->types[i]))
            PF_TRY(check_owner(job, &schema->types[i], err));
    return SLUICE_OK;
}
