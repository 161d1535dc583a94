/*
 * What the values of a table say about its kind, whatever its columns are called.
 *
 * The endpoints of edges among one kind of node draw on one set of values, and the predicates of triples on a small set of
 * their own. So a profile counts the distinct values of each column, and those that two columns have in common.
 */
#include "ops/input/infer/questions.h"

#define PREDICATE_NAMES "p r rel relation relationship predicate pred property verb interaction"

typedef struct profiling {
    const uint32_t *columns;
    uint32_t count;
    uint32_t set; /* an entry's row_hash has a bit for each column with that value */
    imp_profile *profile;
} profiling;

static sluice_status add_row(imp_inference *in, imp_group *group, sluice_error *err)
{
    const profiling *p = group->work;
    const imp_table *table = group->source->table;

    p->profile->rows++;
    for (uint32_t i = 0; i < p->count; i++) {
        if (!imp_has_value(table, p->columns[i]) || table->cells[p->columns[i]].length == 0 ||
            imp_is_null_word(&table->cells[p->columns[i]]))
            continue;
        PF_TRY(imp_key_set(in->job, &table->cells[p->columns[i]], ST_STRING, err));
        imp_mention mention = imp_mention_of(in->job, table, p->set);
        mention.tag = i;
        PF_TRY(imp_collect(in->job, &mention, err));
    }
    return SLUICE_OK;
}

static sluice_status count_value(imp_job *job, void *context, imp_key *entry, bool is_new, const imp_mention *mention,
                                 sluice_error *err)
{
    const profiling *p = context;
    const uint32_t column = mention->tag;

    (void)job, (void)is_new, (void)err;
    if (entry->row_hash & 1u << column)
        return SLUICE_OK;
    entry->row_hash |= 1u << column;
    for (uint32_t other = 0; other < p->count; other++)
        if (entry->row_hash & 1u << other)
            p->profile->common[other][column] = ++p->profile->common[column][other];
    return SLUICE_OK;
}

sluice_status imp_profile_columns(imp_inference *in, const imp_group *group, const uint32_t *columns, uint32_t count,
                                  uint64_t limit, imp_profile *ret_profile, sluice_error *err)
{
    profiling p = {columns, count, ++in->job->sets, ret_profile};
    const imp_tallied counts = {ret_profile, sizeof *ret_profile, imp_merge_counts};
    const imp_group_pass pass = {add_row, {counts}, .combiner = {&p, count_value, .tallies = {counts}}};

    PF_ASSERT(count <= IMP_PROFILED);
    *ret_profile = (imp_profile){0};
    return imp_scan_group(in, group, limit < in->limit ? limit : in->limit, &pass, &p, err);
}

static sluice_status profile_properties(imp_inference *in, const imp_type *type, imp_property *const *properties,
                                        uint64_t limit, imp_profile *ret_profile, sluice_error *err)
{
    uint32_t columns[IMP_PROFILED], count = 0;

    for (; count < IMP_PROFILED && properties[count]; count++)
        columns[count] =
            imp_is_key_type(properties[count]->type) ? imp_column_of(type->first, properties[count]) : IMP_NONE;
    return imp_profile_columns(in, type->first, columns, count, limit, ret_profile, err);
}

/* ---- triples ---- */

/* Three columns look like subject, predicate and object if the first and the last share values that the middle one
 * lacks, or if the middle one has far fewer different values. */
static bool has_triples(const imp_profile *p, imp_property *const columns[3], bool names_allow)
{
    const uint64_t subjects = p->common[0][0], predicates = p->common[1][1], objects = p->common[2][2];
    const uint64_t as_subjects = p->common[0][1], shared = p->common[0][2];

    if (columns[1]->type != ST_STRING) /* small integers have values in common by chance */
        return predicates * 10 <= objects && shared * 2 >= (subjects < objects ? subjects : objects);
    if (p->common[1][2] > shared) /* the predicate may come first */
        return false;
    if (shared > 0) /* values that are all subjects and objects too are nodes */
        return as_subjects == 0 || (shared > as_subjects && predicates < objects && p->common[1][2] < predicates);
    return names_allow && as_subjects == 0 && columns[0]->type == columns[2]->type && predicates * 2 <= p->rows &&
           predicates <= objects && predicates <= subjects;
}

bool imp_may_name_predicates(const imp_type *type, const imp_property *property)
{
    const wk_dialect *dialect = &type->first->source->table->dialect;

    return (dialect->no_header && !dialect->columns) ||
           wk_is_one_of(property->name, strlen(property->name), PREDICATE_NAMES);
}

sluice_status imp_find_predicate(imp_inference *in, imp_type *type, imp_property *const columns[IMP_PROFILED],
                                 sluice_error *err)
{
    imp_profile profile;

    if (in->job->schema_only || !columns[2] || columns[3] || type->first->source->group_count > 1 ||
        !imp_is_key_type(columns[1]->type) || !imp_is_key_type(columns[2]->type))
        return SLUICE_OK;
    const bool names_allow = imp_may_name_predicates(type, columns[1]);
    PF_TRY(profile_properties(in, type, columns, IMP_FIRST_ROWS, &profile, err));
    const bool stands_apart = columns[1]->type == ST_STRING && !profile.common[0][1] && !profile.common[1][2];
    if (type->first->rows > IMP_FIRST_ROWS && (stands_apart || has_triples(&profile, columns, names_allow)))
        PF_TRY(profile_properties(in, type, columns, IMP_ALL_ROWS, &profile, err));
    type->predicate = has_triples(&profile, columns, names_allow) ? columns[1] : NULL;
    return SLUICE_OK;
}

/* ---- the likeliest endpoints ---- */

sluice_status imp_find_similar_pair(imp_inference *in, const imp_type *type, imp_property *const columns[IMP_PROFILED],
                                    const bool preferred[IMP_PROFILED], imp_property *ret_pair[2], bool *ret_found,
                                    sluice_error *err)
{
    imp_profile p;
    uint64_t best = 0;

    PF_TRY(profile_properties(in, type, columns, IMP_ALL_ROWS, &p, err));
    for (uint32_t b = 1; b < IMP_PROFILED && columns[b]; b++)
        for (uint32_t a = 0; a < b; a++) {
            const uint64_t common = p.common[a][b], all = p.common[a][a] + p.common[b][b] - common;
            const uint64_t score = common + (preferred[a] && preferred[b] ? 2 * p.rows : 0);
            if (columns[a]->type != columns[b]->type || common < 3 || common * 2 < all || score <= best)
                continue;
            best = score;
            ret_pair[0] = columns[a];
            ret_pair[1] = columns[b];
        }
    *ret_found = best > 0;
    return SLUICE_OK;
}
