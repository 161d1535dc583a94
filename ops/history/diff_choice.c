/*
 * The rows that a diff covers (diff.h).
 *
 * A name is looked up in both snapshots, because either may lack it. In a closed graph, a bare name stands for its type and
 * also for its label, so that a review misses no row of either.
 */
#include "ops/history/diff.h"
#include "store/labels/source.h"
#include "store/read/row_cursor.h"
#include <stdlib.h>

sluice_status op_diff_add_source(op_diff *diff, st_snapshot *snapshot, const char *name, sluice_error *err)
{
    PF_TRY(PF_ARRAY_RESERVE(&diff->chosen, 1, err));
    PF_TRY(st_source_open_given(snapshot, name, ST_WANT_ANY, &diff->chosen.items[diff->chosen.count], err));
    diff->chosen.count++;
    return SLUICE_OK;
}

static sluice_status add_name(op_diff *diff, st_snapshot *snapshot, const char *name, sluice_error *err)
{
    char label[ST_LABEL_NAME_BYTES];
    const st_schema *schema = st_snapshot_view(snapshot)->schema;
    if (!schema->open && st_spell_label(schema, name, ST_WANT_ANY, label))
        PF_TRY(op_diff_add_source(diff, snapshot, label, err));
    return op_diff_add_source(diff, snapshot, name, err);
}

sluice_status op_diff_choose(op_diff *diff, const op_value *names, sluice_error *err)
{
    for (uint64_t i = 0; i < names->number; i++) {
        const sluice_status older = add_name(diff, diff->from, names->items[i], err);
        if (older != SLUICE_USAGE)
            PF_TRY(older);
        pf_error_clear(err);
        const sluice_status newer = add_name(diff, diff->to, names->items[i], err);
        if (newer != SLUICE_USAGE || older == SLUICE_USAGE)
            PF_TRY(newer);
        pf_error_clear(err);
    }
    return SLUICE_OK;
}

void op_diff_free(op_diff *diff)
{
    for (size_t i = 0; i < diff->chosen.count; i++)
        st_source_close(diff->chosen.items[i]);
    PF_ARRAY_FREE(&diff->chosen);
}

op_coverage op_diff_coverage(const op_diff *diff, uint64_t table)
{
    op_coverage coverage = diff->chosen.count > 0 ? OP_COVERS_NONE : OP_COVERS_ALL;
    for (size_t i = 0; i < diff->chosen.count; i++) {
        if (!st_source_part(diff->chosen.items[i], table))
            continue;
        if (diff->chosen.items[i]->type)
            return OP_COVERS_ALL;
        coverage = OP_COVERS_SOME;
    }
    return coverage;
}

/* Pairing reads the keys of all types that record twins. A node with a declared key never has one. */
sluice_status op_diff_pair_twins(const op_diff *diff, st_diff_pairs *twins, sluice_error *err)
{
    const st_type_def *type;
    for (uint32_t at = 0; (type = st_diff_next_type(diff->from, diff->to, &at));)
        if ((type->edge || type->key_count == 0 || st_has_generated_key(type)) &&
            op_diff_coverage(diff, type->table) != OP_COVERS_NONE)
            return co_pair_twins(diff->from, diff->to, diff->watch, twins, err);
    return SLUICE_OK;
}

typedef struct row_filter {
    const op_diff *diff;
    uint64_t table;
    st_row_change_fn *each;
    void *context;
} row_filter;

static sluice_status pass_if_covered(void *context, const st_row_change *change, sluice_error *err)
{
    const row_filter *filter = context;
    bool covered = false;
    for (size_t i = 0; i < filter->diff->chosen.count && !covered; i++) {
        st_source *source = filter->diff->chosen.items[i];
        const st_part *part = st_source_part(source, filter->table);
        const bool older = source->snapshot == filter->diff->from;
        const st_row_place *row = older ? &change->from : &change->to;
        if (part && change->kind != (older ? ST_INSERTED : ST_DELETED))
            PF_TRY(st_source_has_row(source, part->type, ST_PLACE(row->fragment, row->position), &covered, err));
    }
    return covered ? filter->each(filter->context, change, err) : SLUICE_OK;
}

sluice_status op_diff_table(const op_diff *diff, uint64_t table, st_diff_pairs twins, st_row_change_fn *each,
                            void *context, sluice_error *err)
{
    st_diff_options options = OP_DIFF_OPTIONS;
    options.pairs = twins;
    options.watch = diff->watch;
    row_filter filter = {diff, table, each, context};
    switch (op_diff_coverage(diff, table)) {
    case OP_COVERS_ALL:
        return st_diff_table_with(diff->from, diff->to, table, &options, each, context, err);
    case OP_COVERS_SOME:
        return st_diff_table_with(diff->from, diff->to, table, &options, pass_if_covered, &filter, err);
    case OP_COVERS_NONE:
        break;
    }
    return SLUICE_OK;
}
