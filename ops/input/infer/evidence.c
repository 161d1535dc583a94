/*
 * Evidence about a table that has neither a key nor endpoint columns by name: pairs of columns, and matrices.
 */
#include "ops/input/import/first_row.h"
#include "ops/input/infer/questions.h"
#include <strings.h>

#define PAIRED 64u /* leading columns that are compared with each other */

/* Equal but for one word or letter, such as gene_a and gene_b, x_id and y_id, or start_stop and end_stop. */
static bool are_counterparts(const char *a, const char *b)
{
    static const char *const marks[][2] = {{"1", "2"},       {"a", "b"},       {"x_", "y_"},      {"from", "to"},
                                           {"src", "dst"},   {"start", "end"}, {"left", "right"}, {"source", "target"},
                                           {"head", "tail"}, {"pre", "post"},  {"orig", "dest"}};
    size_t same = 0;

    while (a[same] && a[same] == b[same])
        same++;
    for (size_t i = 0; i < sizeof marks / sizeof *marks; i++)
        for (size_t at = same - (same > 0); at <= same; at++) { /* pre and post share a letter */
            size_t from = strlen(marks[i][0]), to = strlen(marks[i][1]);
            if (strncasecmp(a + at, marks[i][0], from) == 0 && strncasecmp(b + at, marks[i][1], to) == 0 &&
                strcmp(a + at + from, b + at + to) == 0 && strlen(a) > 2 && strncmp(a, "column", 6) != 0)
                return true;
        }
    return false;
}

bool imp_holds_dates(const imp_values *values)
{
    const st_type type = imp_values_type(values);
    const char *shown = values->untyped.shown; /* in quotes */

    if (values->count > 0 && (type == ST_DATE || type == ST_TIMESTAMP))
        return true;
    return shown && strlen(shown) > 2 &&
           wk_form_of(&values->untyped.table->dialect.spelling,
                      &(wk_cell){WK_CELL_BARE, shown + 1, strlen(shown) - 2}) == WK_FORM_DATE;
}

bool imp_starts_series(const imp_property *first, const imp_property *second)
{
    if (!second->next)
        return false;
    const char *a = first->name, *b = second->name, *c = second->next->name;
    size_t at = 0;

    while (a[at] && a[at] == b[at])
        at++;
    return a[at] && b[at] == a[at] + 1 && strncmp(b, c, at) == 0 && c[at] == b[at] + 1 &&
           strcmp(b + at + 1, c + at + 1) == 0;
}

static bool may_be_endpoint(const imp_property *property)
{
    const char *name = property->name;
    const bool is_time = strcasestr(name, "year") || strcasestr(name, "time") || imp_holds_dates(&property->values);

    return imp_is_key_type(property->type) && !is_time;
}

static bool are_named_pair(const imp_type *type, const imp_property *a, const imp_property *b)
{
    if (a == type->properties && b == a->next && wk_is_one_of(b->name, strlen(b->name), "target dst"))
        return true;
    return a->type == b->type && are_counterparts(a->name, b->name) && !imp_starts_series(a, b);
}

bool imp_find_named_pair(const imp_type *type, imp_property *ret_pair[2])
{
    uint32_t count = 0;

    for (imp_property *a = type->properties; a && count++ < PAIRED; a = a->next)
        IMP_EACH (imp_property, b, may_be_endpoint(a) ? a->next : NULL)
            if (are_named_pair(type, a, b) && may_be_endpoint(b)) {
                ret_pair[0] = a;
                ret_pair[1] = b;
                return true;
            }
    return false;
}

typedef struct overlap {
    imp_property *const *pair;
    uint32_t set; /* an entry's row_hash has a bit per column */
    bool shared;
} overlap;

static sluice_status add_pair(imp_inference *in, imp_group *group, sluice_error *err)
{
    overlap *o = group->work;
    imp_table *table = group->source->table;
    uint64_t hash = 0;

    for (int end = 0; end < 2; end++) {
        uint32_t column = imp_column_of(group, o->pair[end]);
        if (!imp_has_value(table, column) || table->cells[column].length == 0)
            return SLUICE_OK;
        PF_TRY(imp_key_set(in->job, &table->cells[column], ST_STRING, err));
        imp_mention mention = imp_mention_of(in->job, table, o->set);
        mention.tag = 1u << end;
        if (mention.key.hash != hash)
            PF_TRY(imp_collect(in->job, &mention, err));
        hash = mention.key.hash;
    }
    table->stop = o->shared;
    return SLUICE_OK;
}

static sluice_status add_column_bit(imp_job *job, void *context, imp_key *entry, bool is_new,
                                    const imp_mention *mention, sluice_error *err)
{
    (void)job, (void)is_new, (void)err;
    ((overlap *)context)->shared |= (entry->row_hash |= mention->tag) == 3;
    return SLUICE_OK;
}

sluice_status imp_share_values(imp_inference *in, const imp_type *type, imp_property *const pair[2], bool *ret_shared,
                               sluice_error *err)
{
    overlap o = {pair, ++in->job->sets, false};
    const imp_combiner combiner = {&o, add_column_bit, .tallies = {{&o.shared, sizeof o.shared, imp_merge_flags}}};

    PF_TRY(imp_scan_type(in, type, &(imp_group_pass){add_pair, .combiner = combiner}, &o, err));
    *ret_shared = o.shared;
    return SLUICE_OK;
}

typedef struct square {
    uint32_t row, names; /* names: 1 if the first column names the rows */
    bool zero_diagonal, binary, named;
} square;

static bool is_digit(const wk_cell *cell, char digit)
{
    return imp_equals((wk_name){cell->text, cell->length}, (char[]){digit, 0}) ||
           imp_equals((wk_name){cell->text, cell->length}, (char[]){digit, '.', '0', 0});
}

static sluice_status weigh_row(imp_inference *in, imp_group *group, sluice_error *err)
{
    square *s = group->work;
    const imp_table *table = group->source->table;

    PF_TRY(imp_require_caller(in->job, err)); /* it has no more rows than columns */
    const uint32_t diagonal = s->names + s->row++;
    if (diagonal >= table->count)
        return SLUICE_OK;
    s->zero_diagonal &= is_digit(&table->cells[diagonal], '0');
    s->named &= imp_equals((wk_name){table->cells[0].text, table->cells[0].length}, table->columns[diagonal].heading);
    for (uint32_t i = 0; i < table->count; i++)
        s->binary &= is_digit(&table->cells[i], '0') || is_digit(&table->cells[i], '1');
    return SLUICE_OK;
}

sluice_status imp_is_matrix(imp_inference *in, const imp_type *type, bool *ret_matrix, sluice_error *err)
{
    const imp_table *table = type->first->source->table;
    square s = {.names = table->count == type->rows + 1, .zero_diagonal = true, .binary = true, .named = true};

    *ret_matrix = false;
    if (type->rows < 3 || type->rows != type->first->rows || table->count != type->rows + s.names)
        return SLUICE_OK;
    for (uint32_t i = s.names; i < table->count; i++) {
        const imp_property *p = type->first->fields[i].property;
        if (!p || (p->values.count && p->type != ST_INT64 && p->type != ST_FLOAT64))
            return SLUICE_OK;
    }
    PF_TRY(imp_scan_type(in, type, &(imp_group_pass){.each = weigh_row}, &s, err));
    *ret_matrix = s.names ? s.named : s.zero_diagonal || s.binary || (table->dialect.no_header && type->rows > 4);
    return SLUICE_OK;
}

bool imp_is_named_features(const imp_type *type)
{
    for (const char *word = type->first->source->table->stem; *word; word += *word == '_') {
        size_t length = strcspn(word, "_");
        if (wk_is_one_of(word, length,
                         "feat feats features label labels attr attrs attributes embedding embeddings coords"))
            return true;
        word += length;
    }
    return false;
}
