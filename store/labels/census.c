/* See census.h. */
#include "store/labels/census.h"
#include "platform/number_map.h"
#include "store/format/mix.h"
#include "store/labels/element_text.h"
#include "store/labels/source_impl.h"
#include "store/schema/grow.h"
#include "store/schema/row_properties.h"

typedef struct survey {
    st_snapshot *snapshot;
    st_watch watch;
    st_census *census;
    pf_number_map known; /* by hash; after a collision, the next number */
    st_fact *last;
    const st_type_def *type;
    bool samples;
    PF_ARRAY(uint32_t) columns; /* that are scanned: the endpoints if it samples, and then properties */
    st_column *layout;          /* those of a batch, at their positions in the type's layout */
    st_properties row;
    pf_buffer labels, ends[2];
} survey;

/* Its rows may differ in their labels, so a column says nothing about a label until such a row has a value in it. */
static bool has_varying_labels(const st_type_def *type)
{
    return type->shared || st_type_stores_labels(type);
}

static int compare_facts(const void *left, const void *right)
{
    const st_fact *a = left, *b = right;
    int order = a->edge != b->edge ? a->edge - b->edge : strcmp(a->texts[0], b->texts[0]);
    order = order ? order : (int)a->kind - (int)b->kind;
    order = order ? order : strcmp(a->texts[1], b->texts[1]);
    return order ? order : strcmp(a->texts[2], b->texts[2]);
}

/* Sets s->last. */
static sluice_status note(survey *s, st_fact_kind kind, const char *label, const char *one, const char *two,
                          sluice_error *err)
{
    st_census *census = s->census;
    st_fact fact = {s->type->edge, kind, .texts = {label, one, two}};
    uint64_t hash = kind;
    for (int i = 0; i < 3; i++)
        hash = st_mix(hash + pf_xxh64_of(fact.texts[i], strlen(fact.texts[i])));
    for (size_t at; (at = pf_number_map_find(&s->known, hash)) != PF_NO_POSITION; hash++)
        if (compare_facts(&fact, s->last = &census->facts.items[at]) == 0)
            return SLUICE_OK;
    for (int i = 0; i < 3; i++)
        if (!(fact.texts[i] = pf_arena_copy(&census->arena, fact.texts[i], strlen(fact.texts[i]))))
            return pf_fail_memory(err);
    PF_TRY(PF_ARRAY_PUSH(&census->facts, err, fact));
    s->last = &census->facts.items[census->facts.count - 1];
    return pf_number_map_add(&s->known, hash, census->facts.count - 1, err);
}

static sluice_status note_property(survey *s, const char *label, const st_property *property, sluice_error *err)
{
    return st_property_is_hidden(property)
               ? SLUICE_OK
               : note(s, ST_FACT_PROPERTY, label, property->name, st_type_name(property->type), err);
}

/* Without `keys`, by the endpoints' types. */
static sluice_status note_ends(survey *s, const char *label, const st_column *keys, uint64_t row, sluice_error *err)
{
    const st_type_def *types = st_snapshot_view(s->snapshot)->schema->types;
    for (uint32_t end = 0; end < 2; end++) {
        st_element node;
        PF_TRY(keys ? st_edge_node(s->snapshot, s->type, end, &keys[end], row, &node, err) : SLUICE_OK);
        PF_TRY(keys ? st_element_labels(node, &s->ends[end], err)
                    : st_row_labels(&types[end ? s->type->to : s->type->from], (st_datum){0}, &s->ends[end], err));
        PF_TRY(pf_buffer_append(&s->ends[end], "", s->ends[end].length == 0, err));
    }
    ST_EACH_LABEL(from, &s->ends[0])
    {
        ST_EACH_LABEL(to, &s->ends[1])
        {
            PF_TRY(note(s, ST_FACT_ENDS, label, from, to, err));
        }
    }
    return SLUICE_OK;
}

static sluice_status note_values(survey *s, const char *label, sluice_error *err)
{
    if (!has_varying_labels(s->type)) {
        for (const st_node *member = s->row.extra.first; member; member = member->next)
            if (member->kind != ST_NODE_NULL)
                PF_TRY(note(s, ST_FACT_PROPERTY, label, member->name, "any", err));
        return SLUICE_OK;
    }
    for (st_named property = {0}; st_properties_next(&s->row, &property);)
        PF_TRY(st_named_in_column(&s->row, &property)
                   ? note_property(s, label, st_named_definition(&s->row, &property), err)
                   : note(s, ST_FACT_PROPERTY, label, property.name, "any", err));
    return SLUICE_OK;
}

/* A declared column belongs to the type's own labels, also while it is empty. */
static bool counts_without_value(const st_type_def *type, const char *label, const st_property *property)
{
    return !has_varying_labels(type) ||
           (!type->shared && !st_property_is_inferred(property) && st_type_has_label(type, label));
}

/* Notes `count` rows like this one; without `columns`, as the type alone describes them. */
static sluice_status note_rows(survey *s, const st_column *columns, uint64_t row, uint64_t count, sluice_error *err)
{
    const st_type_def *type = s->type;
    if (columns)
        PF_TRY(st_properties_read(&s->row, columns, row, err));
    PF_TRY(st_row_labels(type, columns ? st_properties_labels(&s->row) : (st_datum){0}, &s->labels, err));
    PF_TRY(pf_buffer_append(&s->labels, "", s->labels.length == 0 && count > 0, err));
    ST_EACH_LABEL(label, &s->labels)
    {
        PF_TRY(note(s, ST_FACT_ROWS, label, "", "", err));
        const uint64_t earlier = s->last->table == type->table ? s->last->table_rows : 0;
        s->last->rows += count;
        s->last->table = type->table;
        s->last->table_rows = earlier + count;
        for (uint32_t i = 0; earlier == 0 && i < type->property_count; i++)
            if (counts_without_value(type, label, &type->properties[i]))
                PF_TRY(note_property(s, label, &type->properties[i], err));
        if (type->edge && earlier < (s->samples ? ST_CENSUS_SAMPLE : 1))
            PF_TRY(note_ends(s, label, s->samples ? columns : NULL, row, err));
        if (columns)
            PF_TRY(note_values(s, label, err));
    }
    return SLUICE_OK;
}

static sluice_status choose_columns(survey *s, sluice_error *err)
{
    const st_type_def *type = s->type, *types = st_snapshot_view(s->snapshot)->schema->types;
    const uint32_t ends = type->edge ? 2 : 0;
    s->samples = type->edge && (st_type_stores_labels(&types[type->from]) || st_type_stores_labels(&types[type->to]));
    s->columns.count = 0;
    st_properties_free(&s->row);
    s->row = st_properties_of(type);
    for (uint32_t i = 0; i < ends + type->property_count; i++)
        if (i < ends ? s->samples : has_varying_labels(type) || st_properties_needs(&s->row, i))
            PF_TRY(PF_ARRAY_PUSH(&s->columns, err, i));
    return PF_RESIZE(s->layout, (size_t)ends + type->property_count + 1, err);
}

static sluice_status note_type(survey *s, sluice_error *err)
{
    const st_batch *batch = NULL;
    st_scan *scan = NULL;
    uint64_t rows = 0, seen = 0;
    sluice_status status;
    PF_TRY(st_snapshot_count(s->snapshot, s->type, &rows, err));
    PF_TRY(choose_columns(s, err));
    if (rows == 0 || s->columns.count == 0)
        return note_rows(s, NULL, 0, rows, err);
    PF_TRY(st_scan_open(s->snapshot, s->type, s->columns.items, (uint32_t)s->columns.count, &scan, err));
    while ((status = st_scan_next(scan, &batch, err)) == SLUICE_OK && batch) {
        PF_GOTO(status, done, st_watch_step(s->watch, batch->rows, err));
        for (size_t i = 0; i < s->columns.count; i++)
            s->layout[s->columns.items[i]] = batch->columns[i];
        for (uint64_t row = 0; row < batch->rows; row++)
            PF_GOTO(status, done, note_rows(s, s->layout, row, 1, err));
        seen += batch->rows;
        if (s->samples && s->columns.count == 2 && seen >= ST_CENSUS_SAMPLE) {
            status = note_rows(s, NULL, 0, rows - seen, err);
            break;
        }
    }
done:
    st_scan_close(scan);
    return status;
}

sluice_status st_census_take(st_snapshot *snapshot, st_watch watch, st_census *census, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(snapshot)->schema;
    survey s = {snapshot, watch, .census = census};
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < schema->type_count && status == SLUICE_OK; i++) {
        s.type = &schema->types[i];
        status = note_type(&s, err);
    }
    PF_ARRAY_SORT(&census->facts, compare_facts);
    pf_number_map_free(&s.known);
    free(s.columns.items);
    free(s.layout);
    st_properties_free(&s.row);
    pf_buffer_free(&s.labels);
    pf_buffer_free(&s.ends[0]);
    pf_buffer_free(&s.ends[1]);
    return status;
}

void st_census_free(st_census *census)
{
    free(census->facts.items);
    pf_arena_free(&census->arena);
}
