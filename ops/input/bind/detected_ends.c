/*
 * Edges that name nodes with generated keys by their unique values.
 *
 * A plan maps endpoints only to keys, so it cannot load such edges. A load by label can (chosen_edges.c). Inference therefore
 * sets job->binds_edges and fails. The import then assumes the --endpoints that were detected, and starts that load.
 */
#include "ops/input/bind/binder.h"
#include "ops/input/infer/questions.h"
#include "platform/check.h"

/* A load by label puts all rows of an input under the input's name, and infers no key. Returns NULL if that suits the group, and
 * otherwise a hint. */
static const char *find_obstacle(imp_job *job, const imp_group *group)
{
    const imp_table *table = group->source->table;
    const char *name = group->type->name, *path = table->given.path;
    char word[PF_WORD_BYTES];

    if (group->source->group_count > 1 || table->converted || table->envelope)
        return imp_format(job, "split %s into one CSV file for each type", path);
    if (!group->edge && !group->type->known)
        return imp_format(job, "import %s first, in a command of its own", path);
    if (strcmp(name, bind_name_of(job, table->number)) != 0)
        return imp_format(job, "name the input, as in %s", pf_word(word, imp_format(job, "%s=%s", name, path)));
    return NULL;
}

/* The value of --endpoints for the group. */
static const char *format_endpoints(imp_job *job, const imp_group *group)
{
    const imp_table *table = group->source->table;
    const char *ends[2];
    uint32_t usual[2];

    const bool has_usual_columns = bind_find_ends(table, usual) && memcmp(usual, group->ends, sizeof usual) == 0;
    for (int end = 0; end < 2; end++) {
        ends[end] = imp_find_endpoint_label(group, end);
        if (!has_usual_columns)
            ends[end] = imp_format(job, "%s:%s", ends[end], table->columns[group->ends[end]].name);
    }
    return imp_format(job, "%s,%s", ends[0], ends[1]);
}

/* One choice of endpoints applies to all files of a type. Returns NULL if it suits the later ones, and otherwise a hint. */
static const char *find_other_endpoints(imp_job *job, const imp_group *group)
{
    IMP_EACH (const imp_group, other, group->next)
        if (group->edge && other->edge && strcmp(group->type->name, other->type->name) == 0 &&
            strcmp(format_endpoints(job, group), format_endpoints(job, other)) != 0)
            return imp_format(job, "%s and %s have different endpoints, so import them one at a time",
                              group->source->table->given.path, other->source->table->given.path);
    return NULL;
}

static sluice_status assume_endpoints(imp_job *job, const imp_group *group, sluice_error *err)
{
    const imp_table *table = group->source->table;

    op_on_info(job->call,
               imp_format(job, "%s: edges from column %s to column %s, which name their nodes by unique values",
                          table->given.path, table->columns[group->ends[0]].name, table->columns[group->ends[1]].name));
    if (group->doubt)
        op_warn(job->call, OP_WARN_KIND_DOUBTFUL, "%s", group->doubt);
    return imp_assume(job, "endpoints", group->type->name, format_endpoints(job, group), &(bool){false}, err);
}

sluice_status bind_assume_endpoints(imp_job *job, sluice_error *err)
{
    const char *hint = NULL;

    PF_ASSERT(job->inference && job->binds_edges);
    for (const imp_group *group = job->inference->groups; group && !hint; group = group->next)
        hint = find_obstacle(job, group);
    for (const imp_group *group = job->inference->groups; group && !hint; group = group->next)
        hint = find_other_endpoints(job, group);
    if (hint) {
        job->binds_edges = false;
        pf_hint(err, "%s", hint);
        return SLUICE_USAGE;
    }
    pf_error_clear(err);
    IMP_EACH (const imp_group, group, job->inference->groups)
        if (group->edge)
            PF_TRY(assume_endpoints(job, group, err));
    return SLUICE_OK;
}
