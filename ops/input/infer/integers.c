/*
 * Keys that are written as floats. A data frame writes 2.0 for 2 once its column has held a null, and R writes 3e+05.
 * The loader reads both as integers, so such a column can be an integer key, and each spelling is the same node.
 */
#include "ops/input/infer/questions.h"
#include "store/value/scalar.h"

typedef enum spelling { PLAIN = 1, AS_FLOAT = 2, OTHER = 4 } spelling;

typedef struct census {
    const imp_property *property; /* of nodes; or: */
    const imp_type *node;         /* whose endpoints are read */
    uint32_t set;                 /* 0: only the spellings are wanted */
    unsigned spellings;
    imp_example twice; /* a number that occurs in both spellings */
} census;

/* Not 007, which is a code. */
static bool is_plain(const char *text, size_t length)
{
    size_t sign = length > 0 && text[0] == '-';
    int64_t value;
    return length > sign && (text[sign] > '0' || (length == 1 && text[0] == '0')) &&
           st_parse_i64(text, length, &value) == ST_PARSE_OK;
}

static spelling spelling_of(const imp_table *table, const wk_cell *cell)
{
    char text[WK_SPELLED_MAX];
    size_t length;

    if (is_plain(cell->text, cell->length))
        return PLAIN;
    length = cell->kind == WK_CELL_STRING
                 ? 0
                 : wk_respell(&table->dialect.spelling, ST_INT64, cell->text, cell->length, text);
    return length && is_plain(text, length) ? AS_FLOAT : OTHER;
}

static sluice_status count_property(imp_inference *in, imp_group *group, sluice_error *err)
{
    census *c = group->work;
    imp_table *table = group->source->table;
    uint32_t column = imp_column_of(group, c->property);

    (void)in;
    (void)err;
    if (imp_has_value(table, column))
        c->spellings |= spelling_of(table, &table->cells[column]);
    table->stop = c->spellings & OTHER;
    return SLUICE_OK;
}

sluice_status imp_holds_integers(imp_inference *in, const imp_type *type, const imp_property *property,
                                 bool *ret_integers, sluice_error *err)
{
    census c = {.property = property};
    const imp_group_pass pass = {count_property, .tallies = {{&c.spellings, sizeof c.spellings, imp_merge_flags}}};

    if (!in->job->schema_only && !type->known && !property->declared && property->type == ST_FLOAT64)
        PF_TRY(imp_scan_type(in, type, &pass, &c, err));
    *ret_integers = c.spellings && !(c.spellings & OTHER);
    return SLUICE_OK;
}

static bool leads_to(const imp_group *group, int end, const imp_type *node)
{
    return group->pairs && group->pairs->ends[end] == node;
}

static sluice_status count_endpoints(imp_inference *in, imp_group *group, sluice_error *err)
{
    census *c = group->work;
    const imp_table *table = group->source->table;

    for (int end = 0; end < 2; end++) {
        const wk_cell *cell = &table->cells[group->ends[end]];
        if (!leads_to(group, end, c->node) || cell->kind <= WK_CELL_NULL)
            continue;
        spelling found = spelling_of(table, cell);
        c->spellings |= found;
        if (found == OTHER || !c->set)
            continue;
        PF_TRY(imp_key_set(in->job, cell, ST_INT64, err));
        imp_mention mention = imp_mention_of(in->job, table, c->set);
        mention.tag = found;
        mention.text = (wk_name){cell->text, cell->length};
        mention.row = 2 * table->row + (uint64_t)end;
        PF_TRY(imp_collect(in->job, &mention, err));
    }
    return SLUICE_OK;
}

static sluice_status add_spelling(imp_job *job, void *context, imp_key *entry, bool is_new, const imp_mention *mention,
                                  sluice_error *err)
{
    census *c = context;
    imp_example at = {"", &job->tables[mention->key.table], mention->key.line, mention->row};
    char shown[WK_SHOWN_ROOM];

    (void)is_new, (void)err;
    if ((entry->row_hash |= mention->tag) == (PLAIN | AS_FLOAT) && imp_example_precedes(&at, &c->twice)) {
        at.shown = imp_format(job, "%s", wk_shown(mention->text.text, mention->text.length, shown));
        c->twice = at;
    }
    return SLUICE_OK;
}

sluice_status imp_unify_endpoints(imp_inference *in, imp_type *node, sluice_error *err)
{
    census c = {.node = node};
    const imp_group_pass pass = {
        count_endpoints,
        {{&c.spellings, sizeof c.spellings, imp_merge_flags}},
        .combiner = {&c, add_spelling, .tallies = {{&c.twice, sizeof c.twice, imp_merge_example}}}};

    if (!node->implied || node->first || node->known || node->key[0]->type != ST_STRING)
        return SLUICE_OK;
    bool floats = imp_values_type(&node->key[0]->values) == ST_FLOAT64;
    if (!floats && !node->key[0]->values.typed)
        return SLUICE_OK;
    IMP_EACH (imp_group, group, in->groups) {
        group->work = NULL;
        for (int end = 0; end < 2; end++) {
            if (!leads_to(group, end, node))
                continue;
            const imp_property *property = group->fields[group->ends[end]].property;
            if (property->declared && property->type == ST_STRING)
                return SLUICE_OK;
            group->work = &c;
        }
    }
    PF_TRY(imp_scan_groups(in, IMP_ALL_ROWS, &pass, err));
    if (!(c.spellings & OTHER) && (c.spellings & AS_FLOAT || floats))
        node->key[0]->type = ST_INT64;
    c.set = ++in->job->sets;
    if (c.spellings == (PLAIN | AS_FLOAT | OTHER))
        PF_TRY(imp_scan_groups(in, IMP_ALL_ROWS, &pass, err));
    if (c.twice.shown)
        return imp_ask(in->job, c.twice.table, c.twice.line, SLUICE_CONSTRAINT_ENDPOINT,
                       "write each node one way, or keep both by naming the columns like source:string", err,
                       "the endpoint %s also occurs in another spelling, such as 2 and 2.0, and would be two nodes, "
                       "because other endpoints are not integers",
                       c.twice.shown);
    return SLUICE_OK;
}
