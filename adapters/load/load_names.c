/*
 * Load-local names (worker/load/names.h): which inputs name their rows, and which ends of edges are such names.
 *
 * Where an input of a node type without a key names its rows, ends of edges to that type, in the same load, are these
 * names; where none does, they are ids of rows that are in the graph. Inputs that name rows are staged before all
 * others. Then the load takes a block of row ids of its own (a gap when it comes to nothing; a dry run takes none) and
 * edges are staged with these ids in place of the names. Names of one type may lie in several spaces, as the headers of
 * neo4j-admin have them: (N) in :ID(N) and :START_ID(N). A single space says nothing.
 */
#include "adapters/load/load_job.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- which rows have names ---- */

static bool has_naming(const wk_mapping *mapping, wk_naming which)
{
    for (uint32_t i = 0; i < mapping->field_count; i++)
        if (mapping->targets[i].names == which)
            return true;
    return false;
}

static sluice_status names_row(void *ret_names, wk_record *record, sluice_error *err)
{
    (void)err;
    *(bool *)ret_names = record->mapping && has_naming(record->mapping, WK_NAMES_ROW);
    return SLUICE_OK;
}

static sluice_status find_names_rows(load_job *job, uint32_t input, sluice_error *err)
{
    load_file *file = &job->files[input];
    wk_columns *columns = &file->columns;

    if (columns->type->edge || columns->type->key_count > 0 || file->fault.present)
        return SLUICE_OK;
    if (columns->mapping.targets)
        columns->names_rows = has_naming(&columns->mapping, WK_NAMES_ROW);
    else
        PF_TRY(load_first_record(job, input, names_row, &columns->names_rows, err));
    return SLUICE_OK;
}

const load_name_set *load_names_of(const load_job *job, const st_type_def *node)
{
    for (uint32_t i = 0; i < job->names.set_count; i++)
        if (job->names.sets[i].node == node)
            return &job->names.sets[i];
    return NULL;
}

sluice_status load_names_find(load_job *job, sluice_error *err)
{
    load_names *names = &job->names;

    PF_TRY(PF_NEW(names->sets, job->spec->input_count, err));
    for (uint32_t i = 0; i < job->spec->input_count; i++) {
        wk_columns *columns = &job->files[i].columns;
        PF_TRY(find_names_rows(job, i, err));
        if (!columns->names_rows || load_names_of(job, columns->type))
            continue;
        load_name_set *set = &names->sets[names->set_count++];
        set->node = columns->type;
        wk_name_type_make(columns->type->table, &set->type);
        set->names = (wk_names){.spool = &job->runner.spool,
                                .payload = &job->payload.number,
                                .type = &set->type,
                                .catalogue = &names->catalogue};
    }
    return SLUICE_OK;
}

void load_names_name_ends(load_job *job, uint32_t input)
{
    wk_columns *columns = &job->files[input].columns;
    const st_schema *schema = job->payload.schema;

    for (unsigned end = 0; columns->type->edge && end < 2; end++) {
        columns->named[end] =
            load_names_of(job, &schema->types[end == 0 ? columns->type->from : columns->type->to]) != NULL;
        job->names.wanted |= columns->named[end];
    }
}

/* ---- spaces ---- */

/* What stands in parentheses behind the colon of a column's name. */
static sluice_status find_space(const load_file *file, wk_naming which, char **ret_space, sluice_error *err)
{
    const wk_mapping *mapping = &file->columns.mapping;

    *ret_space = NULL;
    for (uint32_t i = 0; mapping->targets && i < mapping->field_count; i++) {
        const char *colon = mapping->targets[i].names == which ? strchr(mapping->targets[i].name, ':') : NULL;
        const char *open = colon ? strchr(colon, '(') : NULL, *close = open ? strchr(open, ')') : NULL;
        if (close == NULL)
            continue;
        *ret_space = strndup(open + 1, (size_t)(close - open - 1));
        return *ret_space ? SLUICE_OK : pf_fail_memory(err);
    }
    return SLUICE_OK;
}

static bool same_space(const char *a, const char *b)
{
    return strcmp(a ? a : "", b ? b : "") == 0;
}

/* Are the names of a type in more than one space, and is `space` one of them? */
static bool has_spaces(const load_job *job, const st_type_def *node, const char *space, bool *ret_known)
{
    const char *first = NULL;
    bool any = false, several = false;

    *ret_known = false;
    for (uint32_t i = 0; i < job->spec->input_count; i++) {
        const load_file *file = &job->files[i];
        if (!file->columns.names_rows || file->columns.type != node)
            continue;
        several |= any && !same_space(first, file->spaces[0]);
        first = any ? first : file->spaces[0];
        any = true;
        *ret_known |= same_space(space, file->spaces[0]);
    }
    return several;
}

static void use_space(load_job *job, load_file *file, unsigned which, const st_type_def *node)
{
    bool known;
    const char *space = file->spaces[which] ? file->spaces[which] : "";
    char shown[WK_SHOWN_ROOM];

    if (!has_spaces(job, node, space, &known))
        return;
    file->columns.spaces[which] = space;
    if (known || file->fault.present)
        return;
    wk_fault_set(&file->fault, SLUICE_INPUT_SYNTAX, "the %s of the edges: no input names rows of type %s in a space %s",
                 which == 1 ? "beginnings" : "ends", node->name, wk_shown(space, strlen(space), shown));
    (void)snprintf(file->fault.hint, sizeof file->fault.hint, "specify the id space, as in \":%s(SPACE)\"",
                   which == 1 ? "START_ID" : "END_ID");
    file->fault.line = 1;
}

sluice_status load_names_spaces(load_job *job, sluice_error *err)
{
    static const wk_naming which[3] = {WK_NAMES_ROW, WK_NAMES_FROM, WK_NAMES_TO};
    const st_schema *schema = job->payload.schema;

    for (uint32_t i = 0; job->names.set_count > 0 && i < job->spec->input_count; i++)
        for (unsigned w = 0; w < 3; w++)
            PF_TRY(find_space(&job->files[i], which[w], &job->files[i].spaces[w], err));
    for (uint32_t i = 0; job->names.set_count > 0 && i < job->spec->input_count; i++) {
        load_file *file = &job->files[i];
        const st_type_def *type = file->columns.type;
        if (file->columns.names_rows)
            use_space(job, file, 0, type);
        for (unsigned end = 0; end < 2; end++)
            if (file->columns.named[end])
                use_space(job, file, 1 + end, &schema->types[end == 0 ? type->from : type->to]);
    }
    return SLUICE_OK;
}

/* ---- probes ---- */

sluice_status load_names_probes(load_job *job, sluice_error *err)
{
    load_names *names = &job->names;

    if (names->set_count == 0)
        return SLUICE_OK;
    PF_TRY(PF_RESIZE(job->plan.probes, (size_t)job->plan.probe_count + names->set_count, err));
    wk_probe *probes = job->plan.probes;
    for (uint32_t i = 0; i < job->plan.probe_count; i++)
        probes[i].node_named = probes[i].rule == WK_RULE_ENDS && load_names_of(job, probes[i].node);
    memmove(probes + names->set_count, probes, job->plan.probe_count * sizeof *probes); /* keys come first */
    job->plan.probe_count += names->set_count;
    for (uint32_t s = 0; s < names->set_count; s++) {
        probes[s] = (wk_probe){.rule = WK_RULE_KEY, .type = &names->sets[s].type.type, .alone = true, .of_names = true};
        probes[s].plan = (wk_run_plan){.use = ST_RUN_UNIQUE, .count = 1};
        for (uint32_t i = 0; i < names->catalogue.count; i++)
            if (names->catalogue.items[i].table == names->sets[s].node->table)
                probes[s].entries += names->catalogue.items[i].add.fragment.rows;
    }
    return SLUICE_OK;
}
