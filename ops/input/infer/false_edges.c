/*
 * Finds tables of nodes that have two columns named like endpoints, such as airports with `dst` and `source`.
 *
 * Such a table has a unique id, and the two columns neither share values nor hold keys of other nodes. A list of edges
 * between two kinds of nodes can look the same, and may show any one further sign of nodes by chance. So the table
 * becomes nodes only on two such signs, or if most rows lack an endpoint. With one sign it stays edges, and raises a doubt.
 *
 * The signs of nodes are:
 *   - A nearly unique `name` or `title` precedes the two columns.
 *   - The two columns follow at least two others, and mix conventions, as `source` and `dst` do.
 *     Outside JSON, it counts as well if the target comes first and is not next to the source.
 *   - The two columns have few different values, and follow at least four others, or two if they are not adjacent.
 *
 * A table also holds nodes if both columns hold dates, as in from,to,rate.
 */
#include "ops/input/infer/questions.h"

#define ID_NAMES      "id key uuid slug identifier code"
#define TITLE_NAMES   "name title full_name"
#define ROWS_AT_LEAST 2u

static const char *name_of(imp_job *job, const imp_group *group, uint32_t column)
{
    return imp_column_name(job, group->source->table, column);
}

/* The first column other than the endpoints with one of these names; IMP_NONE. */
static uint32_t find_named(imp_job *job, const imp_group *group, const char *names)
{
    for (uint32_t i = 0; i < group->source->table->count; i++) {
        const char *name = name_of(job, group, i);
        if (i != group->ends[0] && i != group->ends[1] && wk_is_one_of(name, strlen(name), names))
            return i;
    }
    return IMP_NONE;
}

static uint32_t find_id(imp_job *job, const imp_group *group, const char *type)
{
    const uint32_t named = find_named(job, group, ID_NAMES);

    if (group->ends[0] == 0 || group->ends[1] == 0)
        return named;
    const char *first = name_of(job, group, 0);
    return named == IMP_NONE || imp_refers_to(first, type) ? 0 : named;
}

/* source and dst, or src and target; or the target comes first, apart from the source. */
static bool mixes_conventions(imp_job *job, const imp_group *group)
{
    const char *from = name_of(job, group, group->ends[0]), *to = name_of(job, group, group->ends[1]);

    return (wk_is_one_of(from, strlen(from), "source") && wk_is_one_of(to, strlen(to), "dst tgt")) ||
           (wk_is_one_of(from, strlen(from), "src") && wk_is_one_of(to, strlen(to), "target destination")) ||
           (!group->source->table->json && group->ends[1] + 1 < group->ends[0]);
}

/* Might the endpoints be keys of nodes that have another column for them, or the positions of rows? */
static bool has_other_nodes(const imp_inference *in)
{
    IMP_EACH (const imp_type, type, in->types)
        if (!type->edge && (type->first || type->known))
            return true;
    return false;
}

typedef enum evidence { FOR_EDGES, INCONCLUSIVE, FOR_NODES } evidence;

static sluice_status weigh(imp_inference *in, const imp_group *group, uint32_t id, uint64_t limit,
                           evidence *ret_evidence, sluice_error *err)
{
    const uint32_t *ends = group->ends, first = ends[0] < ends[1] ? ends[0] : ends[1];
    const uint32_t title = find_named(in->job, group, TITLE_NAMES);
    imp_profile p;

    PF_TRY(imp_profile_columns(in, group, (uint32_t[]){ends[0], ends[1], id, title}, 4, limit, &p, err));
    const uint64_t sources = p.common[0][0], targets = p.common[1][1];
    const bool may_be_nodes =
        p.common[2][2] == p.rows && p.common[0][1] * 20 <= (sources < targets ? sources : targets);
    const bool has_titles = title < first && p.common[3][3] * 10 >= p.rows * 9;
    const bool holds_categories =
        (first > 3 || (first > 1 && ends[1] != ends[0] + 1)) && sources <= p.rows / 10 / (targets + !targets);
    const bool has_gaps =
        group->fields[ends[0]].values.count * 2 < group->rows || group->fields[ends[1]].values.count * 2 < group->rows;
    const int signs = has_titles + holds_categories + (first > 1 && mixes_conventions(in->job, group));

    *ret_evidence = FOR_EDGES;
    if (may_be_nodes && (has_gaps || signs >= 2))
        *ret_evidence = FOR_NODES;
    else if (may_be_nodes && signs == 1)
        *ret_evidence = INCONCLUSIVE;
    return SLUICE_OK;
}

static sluice_status examine(imp_inference *in, imp_group *group, const char *type, sluice_error *err)
{
    imp_job *job = in->job;
    imp_table *table = group->source->table;
    const uint32_t id = find_id(job, group, type);
    const bool has_dates = imp_holds_dates(&group->fields[group->ends[0]].values) &&
                           imp_holds_dates(&group->fields[group->ends[1]].values);
    evidence found = FOR_EDGES;
    uint64_t keys[2] = {0, 0};

    if (id != IMP_NONE && group->rows >= ROWS_AT_LEAST)
        PF_TRY(weigh(in, group, id, IMP_FIRST_ROWS, &found, err));
    if (found != FOR_EDGES && group->rows > IMP_FIRST_ROWS)
        PF_TRY(weigh(in, group, id, IMP_ALL_ROWS, &found, err));
    if (has_dates && (group->ends[0] < 2 || group->ends[1] < 2)) /* for the others, see endpoint_columns.c */
        found = FOR_NODES;
    if (found == FOR_EDGES)
        return SLUICE_OK;
    PF_TRY(imp_need_all_rows(job, err));
    if (has_other_nodes(in))
        PF_TRY(imp_count_keys(in, group, group->ends, 2, keys, err));
    if (keys[0] * 2 >= group->rows || keys[1] * 2 >= group->rows)
        return SLUICE_OK;
    const char *from = name_of(job, group, group->ends[0]), *to = name_of(job, group, group->ends[1]);
    char word[PF_WORD_BYTES], columns[PF_WORD_BYTES];
    if (found == INCONCLUSIVE) {
        group->doubt = imp_format(job,
                                  "warning: %s became edges, although %s is unique and %s and %s have no value in "
                                  "common; if its rows are nodes, add --key %s; if they are edges, add --endpoints %s",
                                  table->given.path, name_of(job, group, id), from, to,
                                  pf_word(word, imp_format(job, "%s=%s", type, name_of(job, group, id))),
                                  pf_word(columns, imp_format(job, "%s=:%s,:%s", type, from, to)));
        return SLUICE_OK;
    }
    const char *cause = imp_format(job, "%s and %s hold dates", from, to);
    if (!has_dates)
        cause =
            imp_format(job, "%s is unique and %s and %s have no value in common", name_of(job, group, id), from, to);
    table->why_nodes =
        imp_format(job, "warning: %s became nodes, since %s; if its rows are edges, add --endpoints %s",
                   table->given.path, cause, pf_word(word, imp_format(job, "%s=FROM_TYPE,TO_TYPE", type)));
    in->again = true;
    return SLUICE_OK;
}

sluice_status imp_find_false_edges(imp_inference *in, sluice_error *err)
{
    imp_job *job = in->job;

    IMP_EACH (imp_group, group, job->schema_only ? NULL : in->groups) {
        const imp_source *source = group->source;
        const imp_table *table = source->table;
        if (group->type || source->group_count > 1 || source->layout.mixed || source->layout.pairs.count > 1 ||
            source->layout.labels[1] != IMP_NONE || table->converted || imp_heading_of(table, group->ends[0]).typed ||
            strchr("~_", table->columns[group->ends[0]].heading[0]))
            continue; /* nodes, or edges by a convention that leaves no doubt */
        const char *type = imp_type_name(in, group), *own = table->given.type[0] ? table->given.type : table->stem;
        if (strcmp(type, own) == 0 && !imp_stored_edges(job, type) && !imp_choice(job, "endpoints", type) &&
            !imp_choice(job, "edge-key", type))
            PF_TRY(examine(in, group, type, err));
    }
    return SLUICE_OK;
}
