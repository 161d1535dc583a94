/*
 * Choosing the columns of a source (source.h).
 *
 * The schema settles a property that has one type in all parts. Any other is *doubtful*, and its values decide: a column
 * without a value in the source's rows has no influence. The first pass reads `_extra`, and the second the doubtful columns.
 * Both need only one row of each shape (source_shapes.c). In the rare case that numbers need a decimal, they are repeated
 * on all rows.
 *
 * An inferred column of an open graph may be empty, as after CREATE INDEX. So for a label it is doubtful too, unless a first
 * batch has a value. An empty one comes last and is not shown, unless the label has no rows. Queries that name it stay valid.
 */
#include "store/fragment/cells.h"
#include "store/labels/element_text.h"
#include "store/labels/source_impl.h"
#include "store/schema/grow.h"
#include "store/schema/nearest.h"
#include "store/schema/points.h"
#include <stdio.h>

#define FAMILIES    16u /* six of scalars and six of lists, json, row ids, structs, and ST_ANY_LIST */
#define COLUMNS_MAX (ST_SCHEMA_PROPERTIES_MAX - 2) /* beyond it, a member of `_extra` gets none */

typedef enum origin { DECLARED, INFERRED, SHARED } origin; /* of a column */

typedef struct property {
    char *name;
    const char *member; /* NULL unless `_extra` has values */
    st_type first;      /* the type that was seen first */
    bool several;       /* others were seen too */
    bool doubtful;
    bool inferred;
    bool declared;          /* it is shown even without a value */
    const st_type_def *end; /* whose composite key it holds */
    st_tally tallies[FAMILIES];
    uint32_t count;
} property;

typedef struct survey {
    st_source *source;
    PF_ARRAY(property *) found, sorted; /* in order of appearance, and by name */
    bool measuring;
    const st_part *part;
    uint32_t *columns, count; /* of the part's layout, that a pass reads */
    property **owners;        /* of those; NULL for `_extra` */
    st_converter scratch;
    pf_buffer cached;
    pf_arena arena;
} survey;

/* ---- stored columns ---- */

int st_stored_column(const st_type_def *type, const char *name)
{
    if (type->edge && (strcmp(name, "from") == 0 || strcmp(name, "to") == 0))
        return name[0] == 't';
    return st_hidden_column(type, name);
}

const char *st_stored_name(const st_type_def *type, uint32_t column)
{
    const uint32_t ends = type->edge ? 2 : 0;
    return column >= ends ? type->properties[column - ends].name : column ? "to" : "from";
}

static const st_type_def *end_of(const st_schema *schema, const st_type_def *type, uint32_t column)
{
    return type->edge && column < 2 ? &schema->types[column ? type->to : type->from] : NULL;
}

st_type st_stored_type(const st_schema *schema, const st_type_def *type, uint32_t column)
{
    const st_type_def *end = end_of(schema, type, column);
    if (!end)
        return type->properties[column - (type->edge ? 2 : 0)].type;
    return end->key_count == 1 ? end->properties[end->key[0]].type : end->key_count ? ST_STRUCT : ST_ROW_ID;
}

bool st_source_shows(const st_source *source, const char *stored_name)
{
    return source->type || stored_name[0] != '_' || strcmp(stored_name, ST_PROPERTY_ID) == 0;
}

const char *st_member_column(const st_source *source, const st_node *member, char room[ST_ALIAS_BYTES])
{
    const char *name = member->name;
    if (!name[0] || strlen(name) != member->name_length)
        return NULL;
    if (name[0] == '_' ? !st_hidden_find(name) && strcmp(name, "_row_id") != 0
                       : !source->scope.edges || (strcmp(name, "from") != 0 && strcmp(name, "to") != 0))
        return name;
    (void)snprintf(room, ST_ALIAS_BYTES, ST_PROPERTY_EXTRA ".%s", name);
    return room;
}

/* ---- properties ---- */

static int compare_name(const void *name, const void *item)
{
    return strcmp(name, (*(property *const *)item)->name);
}

static property *find_property(const survey *s, const char *name)
{
    const size_t at = PF_ARRAY_LOWER_BOUND(&s->sorted, name, compare_name);
    return at < s->sorted.count && strcmp(s->sorted.items[at]->name, name) == 0 ? s->sorted.items[at] : NULL;
}

static sluice_status add_property(survey *s, const char *name, st_type type, property **ret_property, sluice_error *err)
{
    const size_t at = PF_ARRAY_LOWER_BOUND(&s->sorted, name, compare_name);
    property *added = NULL;
    PF_TRY(PF_ARENA_NEW(&s->arena, added, 1, err));
    added->first = type;
    if (!(added->name = pf_arena_copy(&s->source->arena, name, strlen(name))))
        return pf_fail_memory(err);
    PF_TRY(PF_ARRAY_RESERVE(&s->sorted, 1, err));
    memmove(s->sorted.items + at + 1, s->sorted.items + at, (s->sorted.count++ - at) * sizeof(property *));
    *ret_property = s->sorted.items[at] = added;
    return PF_ARRAY_PUSH(&s->found, err, added);
}

static st_tally *tally_of(property *p, st_type type)
{
    for (uint32_t i = 0; i < p->count; i++)
        if (p->tallies[i].type == type || st_family_of(p->tallies[i].type) == st_family_of(type))
            return &p->tallies[i];
    PF_ALWAYS(p->count < FAMILIES);
    p->tallies[p->count].type = type;
    return &p->tallies[p->count++];
}

static sluice_status observe(survey *s, st_tally *tally, st_typed value, sluice_error *err)
{
    if (!s->measuring)
        st_tally_add(tally, value);
    return s->measuring && st_tally_needs_digits(tally) ? st_tally_measure(tally, value, &s->scratch.text, err)
                                                        : SLUICE_OK;
}

static sluice_status declare(survey *s, const char *name, st_type type, origin from, sluice_error *err)
{
    property *p = find_property(s, name);
    if (!p)
        PF_TRY(add_property(s, name, type, &p, err));
    p->several |= p->first != type;
    p->doubtful |= p->several || from == SHARED || (type == ST_STRUCT && s->source->part_count > 1);
    p->declared |= from == DECLARED;
    p->inferred |= from == INFERRED;
    if (s->source->type) /* so that its family comes first */
        st_tally_add(tally_of(p, type), (st_typed){.type = type});
    return SLUICE_OK;
}

static sluice_status declare_part(survey *s, const st_type_def *type, sluice_error *err)
{
    const st_source *source = s->source;
    for (uint32_t i = 0; i < st_layout_width(type); i++) {
        const char *name = st_stored_name(type, i);
        const bool optional = !source->type && name[0] != '_' && !end_of(source->schema, type, i);
        const bool inferred =
            optional && source->schema->open && st_property_is_inferred(&type->properties[i - (type->edge ? 2 : 0)]);
        const origin from = optional && type->shared ? SHARED : inferred ? INFERRED : DECLARED;
        const st_type stored = st_stored_type(source->schema, type, i);
        if (!st_source_shows(source, name))
            continue;
        PF_TRY(declare(s, name, stored, from, err));
        if (stored == ST_STRUCT && source->part_count == 1 && !source->type)
            find_property(s, name)->end = end_of(source->schema, type, i);
    }
    return SLUICE_OK;
}

/* ---- the passes ---- */

static sluice_status copy_name(st_source *source, const char *name, const char **once, sluice_error *err)
{
    return *once || (*once = pf_arena_copy(&source->arena, name, strlen(name))) ? SLUICE_OK : pf_fail_memory(err);
}

static sluice_status observe_member(survey *s, const st_node *member, sluice_error *err)
{
    char room[ST_ALIAS_BYTES];
    const char *name = st_member_column(s->source, member, room);
    property *p = name ? find_property(s, name) : NULL;
    st_typed value;
    if (member->kind == ST_NODE_NULL || (!p && s->source->type))
        return SLUICE_OK;
    if (!p && (!name || s->found.count >= COLUMNS_MAX))
        return copy_name(s->source, member->name, &s->source->omitted, err);
    PF_TRY(st_member_value(&s->scratch, member, st_schema_has_points(s->source->schema), &value, err));
    if (!p)
        PF_TRY(add_property(s, name, value.type, &p, err));
    PF_TRY(copy_name(s->source, member->name, &p->member, err));
    p->several |= p->first != value.type;
    p->doubtful = true;
    return observe(s, tally_of(p, value.type), value, err);
}

/* `cells` are of the pass's column `i`, perhaps in a narrower type. */
static sluice_status observe_cell(survey *s, uint32_t i, const st_column *cells, uint64_t row, sluice_error *err)
{
    property *p = s->owners[i];
    sluice_status status = SLUICE_OK;
    st_extra extra;
    if (st_column_is_null(cells, row))
        return SLUICE_OK;
    if (!p) {
        PF_TRY(st_extra_read(cells, row, &extra, err));
        for (const st_node *member = extra.first; member && status == SLUICE_OK; member = member->next)
            status = observe_member(s, member, err);
        st_tree_free(extra.tree);
        return status;
    }
    const st_type type = st_stored_type(s->source->schema, s->part->type, s->columns[i]);
    st_tally *tally = tally_of(p, type);
    if (type == ST_STRUCT) {
        const st_type_def *end = end_of(s->source->schema, s->part->type, s->columns[i]);
        tally->inexact |= p->end && p->end != end;
        p->end = end;
    }
    const bool by_value = type != ST_STRUCT && (s->measuring || (p->several && cells->type == type));
    return observe(s, tally, by_value ? (st_typed){cells->type, st_cell(cells, row)} : (st_typed){.type = type}, err);
}

static sluice_status observe_all(survey *s, sluice_error *err)
{
    st_scan *scan = NULL;
    const st_batch *batch = NULL;
    sluice_status status = st_part_scan(s->source, s->part, s->columns, s->count, &scan, err);
    while (status == SLUICE_OK && (status = st_scan_next(scan, &batch, err)) == SLUICE_OK && batch)
        for (uint32_t i = 0; i < s->count; i++)
            for (uint64_t row = 0; row < batch->rows && status == SLUICE_OK; row++)
                status = observe_cell(s, i, &batch->columns[i], row, err);
    st_scan_close(scan);
    return status;
}

static sluice_status observe_rows(survey *s, const st_row_places *places, sluice_error *err)
{
    st_element element;
    PF_TRY(st_table_reader_get(s->source->snapshot, s->part->type->table, &element.reader, err));
    for (size_t k = 0; k < places->count; k++) {
        bool belongs = false;
        element.place = places->items[k];
        PF_TRY(st_source_has_row(s->source, s->part->type, element.place, &belongs, err));
        for (uint32_t i = 0; i < s->count && belongs; i++) {
            st_column cells;
            uint64_t row = 0;
            PF_TRY(st_element_column(element, s->columns[i], &cells, &row, err));
            PF_TRY(observe_cell(s, i, &cells, row, err));
        }
    }
    return SLUICE_OK;
}

/* A source that names a type has counted its columns' types already. */
static bool needs_cells(const survey *s, const property *p)
{
    return p && p->doubtful &&
           (!s->source->type || s->measuring || (p->several && st_type_has_long_integers(p->first)));
}

static sluice_status read_part(survey *s, const st_part *part, bool extras, sluice_error *err)
{
    const st_source *source = s->source;
    const uint32_t width = st_layout_width(part->type);
    st_row_places examples = {0};
    s->part = part;
    s->count = 0;
    PF_TRY(PF_ARENA_NEW(&s->arena, s->columns, width + 1, err));
    PF_TRY(PF_ARENA_NEW(&s->arena, s->owners, width, err));
    for (uint32_t i = 0; i < width; i++) {
        const char *name = st_stored_name(part->type, i);
        s->owners[s->count] = extras ? NULL : find_property(s, name);
        if (extras ? strcmp(name, ST_PROPERTY_EXTRA) == 0 : needs_cells(s, s->owners[s->count]))
            s->columns[s->count++] = i;
    }
    if (s->count == 0)
        return SLUICE_OK;
    if (source->state->sample)
        return observe_rows(s, source->state->sample, err);
    /* Shapes have neither digits nor the labels of endpoints. */
    if (s->measuring || (source->alias && source->scope.edges && !(source->ends[0]->type && source->ends[1]->type)))
        return observe_all(s, err);
    sluice_status status = st_part_examples(source->snapshot, part, s->columns, s->count, &examples, err);
    if (status == SLUICE_OK)
        status = observe_rows(s, &examples, err);
    free(examples.items);
    return status;
}

static bool find_first_row(const st_table_reader *reader, uint32_t *ret_fragment, uint64_t *ret_position)
{
    const st_table_list *list = st_table_reader_list(reader);
    uint32_t i = 0;
    while (i < list->count && list->dead_count[i] >= list->fragments[i].fragment.rows)
        i++;
    *ret_fragment = i;
    *ret_position = 0;
    while (i < list->count && st_table_reader_row_is_dead(reader, i, *ret_position))
        ++*ret_position;
    return i < list->count;
}

/* Declares the columns that have a value in the table's first row, if that is the source's, and leaves the others in the
 * array. On an object store, a scan would download them from all batches of a fragment. */
static sluice_status probe_first_row(survey *s, const st_type_def *type, uint32_t *columns, uint32_t *count,
                                     bool *has_rows, sluice_error *err)
{
    st_table_reader *reader = NULL;
    st_fragment *fragment = NULL;
    uint32_t number = 0, left = 0;
    uint64_t position = 0;
    bool belongs = false;
    PF_TRY(st_table_reader_get(s->source->snapshot, type->table, &reader, err));
    if (find_first_row(reader, &number, &position))
        PF_TRY(st_source_has_row(s->source, type, ST_PLACE(number, position), &belongs, err));
    if (!belongs)
        return SLUICE_OK;
    PF_TRY(st_table_reader_fragment(reader, number, &fragment, err));
    for (uint32_t i = 0; i < *count; i++) {
        const int at = st_layout_find(type, fragment, columns[i]);
        bool is_null = true;
        if (at >= 0)
            PF_TRY(st_fragment_is_null(fragment, position, (uint32_t)at, &is_null, err));
        if (is_null)
            columns[left++] = columns[i];
        else
            *has_rows = find_property(s, st_stored_name(type, columns[i]))->declared = true;
    }
    *count = left;
    return SLUICE_OK;
}

/* Declares the inferred properties that have a value in the part's first batch. Sets *has_rows if it finds one. */
static sluice_status probe_part(survey *s, const st_part *part, bool *has_rows, sluice_error *err)
{
    st_scan *scan = NULL;
    const st_batch *batch = NULL;
    uint32_t *columns, count = 0;
    PF_TRY(PF_ARENA_NEW(&s->arena, columns, st_layout_width(part->type), err));
    for (uint32_t i = 0; i < st_layout_width(part->type); i++) {
        const property *p = find_property(s, st_stored_name(part->type, i));
        if (p && !p->declared && !p->doubtful)
            columns[count++] = i;
    }
    if (count > 0)
        PF_TRY(probe_first_row(s, part->type, columns, &count, has_rows, err));
    if (count == 0)
        return SLUICE_OK;
    sluice_status status = st_part_scan(s->source, part, columns, count, &scan, err);
    if (status == SLUICE_OK)
        status = st_scan_next(scan, &batch, err);
    for (uint32_t i = 0; status == SLUICE_OK && batch && i < count; i++)
        if (batch->columns[i].nulls < batch->columns[i].length)
            *has_rows = find_property(s, st_stored_name(part->type, columns[i]))->declared = true;
    st_scan_close(scan);
    return status;
}

static sluice_status probe_inferred(survey *s, sluice_error *err)
{
    bool has_rows = false, any = false;
    uint64_t rows = 1;
    for (uint32_t i = 0; i < s->source->part_count; i++)
        PF_TRY(probe_part(s, &s->source->parts[i], &has_rows, err));
    for (size_t i = 0; i < s->found.count; i++)
        any |= s->found.items[i]->inferred;
    if (any && !has_rows)
        PF_TRY(st_source_count(s->source, &rows, err));
    for (size_t i = 0; i < s->found.count; i++) {
        property *p = s->found.items[i];
        p->declared |= p->inferred && rows == 0;
        p->doubtful |= !p->declared;
    }
    return SLUICE_OK;
}

static sluice_status read_values(survey *s, sluice_error *err)
{
    for (uint32_t i = 0; i < s->source->part_count; i++)
        PF_TRY(read_part(s, &s->source->parts[i], true, err));
    for (uint32_t i = 0; i < s->source->part_count; i++)
        PF_TRY(read_part(s, &s->source->parts[i], false, err));
    return SLUICE_OK;
}

/* ---- the result ---- */

/* Lists without values join the other lists, or else count as lists of strings. */
static void place_empty_lists(property *p)
{
    st_tally *empty = NULL;
    bool others = false;
    for (st_tally *tally = p->tallies; tally < p->tallies + p->count; tally++) {
        empty = tally->type == ST_ANY_LIST ? tally : empty;
        others |= tally != empty && st_type_kind(tally->type) == ST_LIST;
    }
    if (empty)
        *empty = others ? p->tallies[--p->count] : (st_tally){.type = ST_LIST_OF(ST_STRING)};
}

/* Does a type's column become json or text for numbers of several types, although a wider type would hold them? */
static bool keeps_kinds(const st_source *source, const property *p)
{
    const st_form form = source->state->form;
    if (!source->type || !p->tallies->varies || form == ST_FORM_SQL)
        return false;
    return form != ST_FORM_ARROW || !st_type_is_number(p->first);
}

static bool has_facets(const st_source *source, const property *p)
{
    return (p->count > 1 || p->tallies->inexact || keeps_kinds(source, p)) && !(source->type && p->first == ST_JSON);
}

/* Does a label lie in one declared type, whose column for the property allows no null? */
static bool is_required(const st_source *source, const property *p)
{
    if (source->part_count != 1 || st_has_generated_key(source->parts->type))
        return false;
    const st_type_def *type = source->parts->type;
    const int at = st_type_find_property(type, p->name);
    return at >= 0 ? !type->properties[at].nullable : st_stored_column(type, p->name) >= 0;
}

static sluice_status choose_spec(st_source *source, const property *p, st_column_spec *spec, sluice_error *err)
{
    const st_form form = source->state->form;
    spec->type = p->count == 0 ? p->first : st_tally_type(p->tallies);
    if (source->type) {
        if (has_facets(source, p))
            spec->type = form == ST_FORM_ARROW || form == ST_FORM_CSV ? ST_STRING : ST_JSON;
        return SLUICE_OK;
    }
    const bool mixed = has_facets(source, p) || (spec->type == ST_STRUCT && !p->end);
    *spec = (st_column_spec){p->name, mixed ? ST_JSON : spec->type, .nullable = !is_required(source, p)};
    if (!p->end || spec->type != ST_STRUCT)
        return SLUICE_OK;
    PF_TRY(PF_ARENA_NEW(&source->arena, spec->children, p->end->key_count, err));
    for (; spec->child_count < p->end->key_count; spec->child_count++) {
        const st_property *member = &p->end->properties[p->end->key[spec->child_count]];
        spec->children[spec->child_count] = (st_column_spec){.name = member->name, .type = member->type};
    }
    return SLUICE_OK;
}

/* Numbers are float64 where that is exact, so that a filter may compare them with any number. */
static st_type facet_type(const st_tally *tally)
{
    return tally->type == ST_STRUCT ? ST_JSON : tally->large ? st_tally_type(tally) : st_family_of(tally->type);
}

static sluice_status make_specs(survey *s, sluice_error *err)
{
    st_source *source = s->source;
    st_column_spec *specs = NULL;
    const char **members = NULL;
    uint32_t count = 0;
    size_t room = 0;
    for (size_t i = 0; i < s->found.count; i++)
        room += 2 + s->found.items[i]->count;
    PF_TRY(PF_ARENA_NEW(&source->arena, specs, room, err));
    PF_TRY(PF_ARENA_NEW(&source->arena, members, room, err));
    for (size_t i = 0; i < s->found.count; i++) {
        property *p = s->found.items[i];
        if (!p->declared && p->count == 0)
            continue;
        place_empty_lists(p);
        if (source->type)
            specs[count] = source->state->layout[count];
        members[count] = p->member;
        PF_TRY(choose_spec(source, p, &specs[count++], err));
    }
    source->shown_count = count;
    for (size_t i = 0; i < s->found.count; i++) {
        const property *p = s->found.items[i];
        if (p->inferred && !p->declared && p->count == 0)
            PF_TRY(choose_spec(source, p, &specs[count++], err));
    }
    source->count = count;
    for (size_t i = 0; i < s->found.count; i++) {
        const property *p = s->found.items[i];
        for (uint32_t k = 0; k <= p->count && has_facets(source, p); k++) {
            members[count] = p->member;
            specs[count++] = (st_column_spec){p->name, k ? facet_type(&p->tallies[k - 1]) : ST_JSON, .nullable = true};
        }
    }
    source->tested_count = count;
    source->specs = specs;
    source->state->members = members;
    return SLUICE_OK;
}

/* ---- the cache has each property, followed by its name and that of its member ---- */

static sluice_status remember(survey *s, sluice_error *err)
{
    for (size_t i = 0; i < s->found.count; i++) {
        const property *p = s->found.items[i];
        if (p->end || s->source->omitted) /* too rare to encode */
            return SLUICE_OK;
        PF_TRY(pf_buffer_append(&s->cached, p, sizeof *p, err));
        PF_TRY(pf_buffer_append_format(&s->cached, err, "%s%c%s%c", p->name, 0, p->member ? p->member : "", 0));
    }
    st_source_remember(s->source, s->cached.data, s->cached.length);
    return SLUICE_OK;
}

static sluice_status recall(survey *s, sluice_error *err)
{
    char *at = pf_arena_copy(&s->source->arena, s->cached.data, s->cached.length);
    if (!at)
        return pf_fail_memory(err);
    for (const char *end = at + s->cached.length; at < end; at += strlen(at) + 1) {
        property *p = NULL;
        PF_TRY(PF_ARENA_NEW(&s->arena, p, 1, err));
        memcpy(p, at, sizeof *p);
        p->name = at + sizeof *p;
        at = p->name + strlen(p->name) + 1;
        p->member = *at ? at : NULL;
        PF_TRY(PF_ARRAY_PUSH(&s->found, err, p));
    }
    return SLUICE_OK;
}

/* ---- describing ---- */

static sluice_status take_survey(survey *s, sluice_error *err)
{
    static const char *const bare[] = {"from", "to", ST_PROPERTY_ID};
    const st_source *source = s->source;
    for (uint32_t i = 0; i < source->part_count; i++)
        PF_TRY(declare_part(s, source->parts[i].type, err));
    for (size_t i = source->scope.edges ? 0 : 2; i < 3 && source->part_count == 0; i++)
        PF_TRY(declare(s, bare[i], ST_INT64, DECLARED, err));
    PF_TRY(probe_inferred(s, err));
    PF_TRY(read_values(s, err));
    for (size_t i = 0; i < s->found.count; i++)
        for (uint32_t k = 0; k < s->found.items[i]->count; k++)
            s->measuring |= st_tally_needs_digits(&s->found.items[i]->tallies[k]);
    if (s->measuring)
        PF_TRY(read_values(s, err));
    if (st_source_shows_labels(source))
        PF_TRY(declare(s, ST_PROPERTY_LABELS, ST_LIST_OF(ST_STRING), DECLARED, err));
    return source->state->sample ? SLUICE_OK : remember(s, err);
}

/* Gives a source that names a type the columns of its layout. */
static sluice_status describe_stored(st_source *source, sluice_error *err)
{
    st_source_state *state = source->state;
    PF_ASSERT(source->type && !state->members);
    if (!state->layout)
        PF_TRY(st_type_columns(source->schema, source->type, &state->layout, &state->layout_count, err));
    source->specs = state->layout;
    source->count = source->shown_count = source->tested_count = state->layout_count;
    return SLUICE_OK;
}

sluice_status st_source_describe(st_source *source, sluice_error *err)
{
    survey s = {.source = source};
    if (source->specs)
        return SLUICE_OK;
    if (source->type)
        PF_TRY(describe_stored(source, err));
    if (source->type && (source->state->as_stored || !st_type_spills(source->type)))
        return SLUICE_OK;
    source->specs = NULL;
    sluice_status status =
        !source->state->sample && st_source_recall(source, &s.cached) ? recall(&s, err) : take_survey(&s, err);
    if (status == SLUICE_OK)
        status = make_specs(&s, err);
    pf_buffer_free(&s.cached);
    free(s.found.items);
    free(s.sorted.items);
    st_converter_free(&s.scratch);
    pf_arena_free(&s.arena);
    return status;
}

sluice_status st_source_describe_as(st_source *source, st_form form, sluice_error *err)
{
    source->state->form = form;
    return st_source_describe(source, err);
}

sluice_status st_source_describe_export(st_source *source, st_form form, sluice_error *err)
{
    source->state->for_export = true;
    return st_source_describe_as(source, form, err);
}

sluice_status st_source_describe_rows(st_source *source, const st_row_places *places, st_form form, sluice_error *err)
{
    PF_ASSERT(source->type && !source->specs);
    source->state->form = form;
    source->state->sample = places;
    const sluice_status status = st_source_describe(source, err);
    source->state->sample = NULL;
    return status;
}

sluice_status st_source_column(const st_source *source, const char *name, size_t length, uint32_t *ret_column,
                               sluice_error *err)
{
    char wanted[ST_ALIAS_BYTES];
    st_nearest nearest;
    for (*ret_column = 0; *ret_column < source->count; ++*ret_column)
        if (strlen(source->specs[*ret_column].name) == length &&
            memcmp(source->specs[*ret_column].name, name, length) == 0)
            return SLUICE_OK;
    pf_fail_private(err, SLUICE_USAGE, "an unknown column is requested", "%s has no column \"%.*s\"", source->name,
                    (int)(length < 300 ? length : 300), name);
    (void)snprintf(wanted, sizeof wanted, "%.*s", (int)(length < sizeof wanted ? length : 0), name);
    st_nearest_begin(&nearest, wanted);
    for (uint32_t i = 0; i < source->count; i++)
        st_nearest_offer(&nearest, source->specs[i].name);
    if (nearest.best)
        pf_hint(err, "did you mean %s?", nearest.best);
    return SLUICE_USAGE;
}
