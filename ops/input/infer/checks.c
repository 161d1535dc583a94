/*
 * Examines the decisions of inference for signs that the graph will not be the one that the user means. It changes none of them,
 * and each warning names the option that does.
 */
#include "ops/input/import/links.h"
#include "ops/input/infer/questions.h"

#define LOOPS_AT_LEAST 2u

static sluice_status find_other_edge(imp_inference *in, imp_group *group, sluice_error *err)
{
    imp_table *table = group->source->table;
    const wk_cell *from = &table->cells[group->ends[0]], *to = &table->cells[group->ends[1]];

    (void)in, (void)err;
    if (from->length != to->length || (from->length > 0 && memcmp(from->text, to->text, from->length) != 0))
        *(bool *)group->work = true;
    table->stop = *(bool *)group->work;
    return SLUICE_OK;
}

/* A header row with :START_ID has stated the endpoints, so its loops are meant. */
static bool may_have_loops(const imp_group *group)
{
    const wk_heading from = imp_heading_of(group->source->table, group->ends[0]);

    if (imp_has_word(&from, "START_ID"))
        return false;
    return group->pairs && !group->pairs->next && group->pairs->ends[0] == group->pairs->ends[1] &&
           group->pairs->ends[0]->key_count <= 1 && group->source->group_count == 1;
}

/* The first row of a table usually settles it, and starting workers would take longer. */
static sluice_status check_loops(imp_inference *in, const imp_type *type, sluice_error *err)
{
    bool has_other_edge = type->rows < LOOPS_AT_LEAST;
    const imp_group_pass pass = {find_other_edge, .tallies = {{&has_other_edge, sizeof(bool), imp_merge_flags}}};
    char word[PF_WORD_BYTES];

    if (imp_states_endpoint_columns(in->job, type->name) ||
        imp_had_stated_endpoints(type->first->source->table, type->name))
        return SLUICE_OK;
    IMP_EACH (imp_group, group, in->groups)
        has_other_edge |= group->type == type && !may_have_loops(group);
    if (!has_other_edge)
        PF_TRY(imp_scan_group(in, type->first, IMP_FIRST_ROWS, &pass, &has_other_edge, err));
    if (!has_other_edge) {
        PF_TRY(imp_need_all_rows(in->job, err));
        PF_TRY(imp_scan_type(in, type, &pass, &has_other_edge, err));
    }
    if (has_other_edge)
        return SLUICE_OK;
    const imp_table *table = type->first->source->table;
    return imp_add_finding(
        in, OP_WARN_ONLY_LOOPS,
        imp_format(in->job,
                   "%s: every edge leads from a node to itself, since %s and %s are equal in each row; if other "
                   "columns are the endpoints, add --endpoints %s",
                   table->given.path, table->columns[type->first->ends[0]].name,
                   table->columns[type->first->ends[1]].name,
                   pf_word(word, imp_format(in->job, "%s=:COLUMN,:COLUMN", type->name))),
        err);
}

sluice_status imp_check_decisions(imp_inference *in, sluice_error *err)
{
    imp_job *job = in->job;

    if (job->schema_only)
        return SLUICE_OK;
    IMP_EACH (const imp_type, type, in->types)
        if (type->edge && type->first)
            PF_TRY(check_loops(in, type, err));
    return SLUICE_OK;
}
