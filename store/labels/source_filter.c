/*
 * Filters of a source (source.h), for the stored columns of each part.
 *
 * A part's filter decides on the source's own columns, which it computes for the candidates. Its nodes are a translation
 * that every passing row meets unless a tested value of that row has spilled, so runs, indexes and bounds stay in use.
 * Where the stored columns are the source's, the translation is exact and is the whole filter.
 */
#include "store/labels/element_text.h"
#include "store/labels/source_impl.h"
#include "store/read/extra_order.h"
#include "store/read/filter_impl.h"
#include "store/value/scalar.h"
#include <math.h>

typedef struct part_test {
    const st_source *source;
    const st_where *where;
    const st_part *part;
    int labels;        /* the column, unless the part is whole */
    st_filter *filter; /* that is being built */
    bool spilled_too;  /* properties with spilled values are translated */
} part_test;

static sluice_status own_filter(st_source *source, st_filter *filter, sluice_error *err)
{
    const sluice_status status = PF_ARRAY_PUSH(&source->state->filters, err, filter);
    if (status != SLUICE_OK)
        st_filter_free(filter);
    return status;
}

sluice_status st_source_adopt(st_source *source, st_filter *filter, st_where **ret_where, sluice_error *err)
{
    st_where *where = *ret_where = NULL;
    bool *needed = NULL;
    if (!filter)
        return SLUICE_OK;
    PF_TRY(own_filter(source, filter, err));
    PF_TRY(PF_ARENA_NEW(&source->arena, where, 1, err));
    PF_TRY(PF_ARENA_NEW(&source->arena, where->tested, source->tested_count, err));
    PF_TRY(PF_ARENA_NEW(&source->arena, needed, source->tested_count, err));
    where->filter = filter;
    st_filter_mark(filter, needed);
    for (uint32_t i = 0; i < source->tested_count; i++)
        if (needed[i])
            where->tested[where->count++] = i;
    *ret_where = where;
    return SLUICE_OK;
}

/* A unique value stands for the generated key of an endpoint. An integer stays a key wherever it may be a declared one,
 * and under a type's name. */
static sluice_status find_endpoint(void *context, uint32_t column, st_datum name, bool *named, pf_buffer *id,
                                   sluice_error *err)
{
    const st_source *source = context;
    const bool to = strcmp(source->specs[column].name, "to") == 0;
    bool generated = false, declared = source->type != NULL, *types = NULL;
    st_element node = {0};
    if (!source->scope.edges || (!to && strcmp(source->specs[column].name, "from") != 0))
        return SLUICE_OK;
    PF_TRY(PF_NEW(types, source->schema->type_count + 1, err));
    for (const st_part *part = source->parts; part < source->parts + source->part_count; part++) {
        const uint32_t end = to ? part->type->to : part->type->from;
        generated |= types[end] = st_has_generated_key(&source->schema->types[end]);
        declared |= !types[end];
    }
    *named = generated && !(declared && st_parse_i64(name.bytes, name.length, &(int64_t){0}) == ST_PARSE_OK);
    const st_naming naming = {source->snapshot, &(st_scope){0}, .types = types};
    const sluice_status status = *named ? st_node_find(&naming, name.bytes, name.length, &node, err) : SLUICE_OK;
    free(types);
    return status == SLUICE_OK && node.reader ? st_node_id_text(node, id, err) : status;
}

sluice_status st_source_where(st_source *source, const char *text, const char *parameters, st_where **ret_where,
                              sluice_error *err)
{
    st_filter *filter = NULL;
    if (text) {
        PF_TRY(st_source_describe(source, err));
        PF_TRY(st_filter_parse_named(text, parameters, source->specs, source->tested_count,
                                     (st_filter_names){find_endpoint, source, .exact = !source->type}, &filter, err));
    }
    return st_source_adopt(source, filter, ret_where, err);
}

/* ---- deciding ---- */

static sluice_status test_values(const part_test *test, const st_column *const *stored, uint64_t first, uint64_t rows,
                                 uint8_t *keep, sluice_error *err)
{
    const st_where *where = test->where;
    st_projection projection;
    st_column *views = NULL;
    const st_column **columns = NULL;
    sluice_status status;
    PF_GOTO(status, done,
            st_projection_begin(test->source, test->part->type, where->tested, where->count, &projection, err));
    PF_GOTO(status, done, PF_NEW(views, where->count, err));
    PF_GOTO(status, done, PF_NEW(columns, test->source->tested_count, err));
    PF_GOTO(status, done, st_project(&projection, stored, first, rows, keep, views, err));
    for (uint32_t i = 0; i < where->count; i++)
        columns[where->tested[i]] = &views[i];
    st_filter_apply(where->filter, columns, rows, keep);
done:
    free(columns);
    free(views);
    st_projection_free(&projection);
    return status;
}

static sluice_status decide(const void *context, const st_column *const *stored, uint64_t first, uint64_t rows,
                            uint8_t *keep, sluice_error *err)
{
    const part_test *test = context;
    const st_filter *ends = test->source->state->ends;
    for (uint64_t i = 0; i < rows && test->labels >= 0; i++)
        keep[i] = keep[i] && st_source_has_labels(test->source, test->part, st_cell(stored[test->labels], first + i)) &&
                  (!ends || st_filter_meets(ends, stored, first + i));
    return test->where->filter && memchr(keep, 1, rows) ? test_values(test, stored, first, rows, keep, err) : SLUICE_OK;
}

/* ---- the endpoints of an alias ---- */

static sluice_status push_keys(st_source *nodes, st_filter *filter, sluice_error *err)
{
    st_scan *scan = NULL;
    const st_batch *batch = NULL;
    sluice_status status = st_part_scan(nodes, nodes->parts, nodes->parts->type->key, 1, &scan, err);
    while (status == SLUICE_OK && (status = st_scan_next(scan, &batch, err)) == SLUICE_OK && batch)
        for (uint64_t row = 0; row < batch->rows; row++)
            st_filter_push(filter, st_column_datum(batch->columns, row));
    st_scan_close(scan);
    return status;
}

static sluice_status collect_ends(st_source *source, sluice_error *err)
{
    st_filter *filter = NULL;
    st_condition *both = NULL;
    sluice_status status;
    PF_TRY(st_filter_new(&filter, err));
    for (uint32_t i = 0; i < 2; i++) {
        if (source->ends[i]->parts->whole)
            continue;
        PF_GOTO(status, failed, push_keys(source->ends[i], filter, err));
        both = st_filter_and(
            filter, both,
            st_filter_compare(filter, i, st_stored_type(source->schema, source->parts->type, i), FILTER_EQUAL));
    }
    source->state->ends = filter;
    return st_filter_finish(&source->state->ends, both, err);
failed:
    st_filter_free(filter);
    return status;
}

/* ---- translating; NULL is the condition that every row meets ---- */

/* An integer that meets a comparison with a number also meets the inclusive one with that number's integer part. */
static st_condition *compare_integers(st_filter *filter, const filter_node *node, uint32_t column, st_type type)
{
    st_converter scratch = {0};
    bool known = node->kind != FILTER_NOT_EQUAL && !node->null;
    for (size_t i = 0; i < node->count && known; i++) {
        st_datum value = {0};
        double number = (double)NAN;
        filter->arena.failed |=
            st_family_cast(&scratch, (st_typed){node->type, node->values[i]}, ST_FLOAT64, &value, NULL) != SLUICE_OK;
        if (value.bytes)
            memcpy(&number, value.bytes, sizeof number);
        known = fabs(number) < (type == ST_INT32 ? 0x1p31 : 0x1p53);
        if (known) /* columns are little-endian */
            st_filter_push(filter, (st_datum){&(int64_t){(int64_t)number}, st_type_width(type)});
    }
    st_converter_free(&scratch);
    if (known)
        return st_filter_compare(filter, column, type,
                                 node->kind == FILTER_LESS      ? FILTER_LESS_EQUAL
                                 : node->kind == FILTER_GREATER ? FILTER_GREATER_EQUAL
                                                                : node->kind);
    st_filter_drop_pushed(filter);
    return NULL;
}

static st_condition *translate_comparison(const part_test *test, const filter_node *node)
{
    const st_column_spec *spec = &test->source->specs[node->column];
    const int at = st_stored_column(test->part->type, spec->name);
    const st_type type = at < 0 ? spec->type : st_stored_type(test->source->schema, test->part->type, (uint32_t)at);
    if ((!test->spilled_too && st_source_member(test->source, node->column)) ||
        strcmp(spec->name, ST_PROPERTY_LABELS) == 0)
        return NULL;
    if (at < 0 || (spec->type != ST_JSON && st_family_of(type) != st_family_of(spec->type)))
        return node->null ? NULL : st_filter_never(test->filter);
    if (type != spec->type)
        return spec->type != ST_JSON && (type == ST_INT32 || type == ST_INT64)
                   ? compare_integers(test->filter, node, (uint32_t)at, type)
                   : NULL;
    for (size_t i = 0; i < node->count; i++)
        st_filter_push(test->filter, node->values[i]);
    if (node->null || node->count == 0)
        st_filter_push(test->filter, (st_datum){0});
    return st_filter_compare(test->filter, (uint32_t)at, node->type, node->kind);
}

static st_condition *translate(const part_test *test, const filter_node *node)
{
    if (node->kind < FILTER_ALL)
        return translate_comparison(test, node);
    st_condition *result = node->kind == FILTER_ANY ? st_filter_never(test->filter) : NULL;
    for (const filter_node *term = node->first; term; term = term->next)
        result = node->kind == FILTER_ANY ? st_filter_or(result, translate(test, term))
                                          : st_filter_and(test->filter, result, translate(test, term));
    return result;
}

/* Returns whether the nodes narrow the search at all. */
static bool set_nodes(part_test *test, bool spilled_too)
{
    static filter_node no_terms = {.kind = FILTER_ALL}, always = {FILTER_ANY, .first = &no_terms}; /* never written */
    test->spilled_too = spilled_too;
    st_condition *root = test->where->filter ? translate(test, test->where->filter->root) : NULL;
    test->filter->root = root ? root : &always;
    return root != NULL;
}

/* A spilled match is a candidate whatever its other values are, so a lookup that needs none of those properties is better. */
static sluice_status narrow_spilled(part_test *test, const st_projection *projection, sluice_error *err)
{
    const st_type_def *type = test->part->type;
    st_filter *filter = test->filter;
    st_table_reader *reader = NULL;
    st_datum *members = NULL;
    const unsigned with = set_nodes(test, true) ? st_filter_access(filter, type).by : ST_BY_SCAN;
    const unsigned without = set_nodes(test, false) ? st_filter_access(filter, type).by : ST_BY_SCAN;
    if (without >= with || without >= ST_BY_VALUE)
        return SLUICE_OK;
    (void)set_nodes(test, true);
    PF_TRY(st_table_reader_get(test->source->snapshot, type->table, &reader, err));
    PF_TRY(PF_ARENA_NEW(&filter->arena, members, test->source->tested_count, err));
    for (uint32_t i = 0; i < projection->count; i++) {
        const char *member = projection->columns[i].member;
        members[test->where->tested[i]] = (st_datum){member, member ? strlen(member) : 0};
    }
    return st_select_extra_where(reader, test->where->filter, members, &(st_effort){0}, &filter->unindexed, err);
}

static sluice_status build_filter(st_source *source, const st_where *where, const st_part *part,
                                  const st_projection *projection, const st_filter **ret_filter, sluice_error *err)
{
    part_test *test = NULL;
    st_filter *filter = NULL;
    if (source->alias && source->scope.edges && !source->state->ends)
        PF_TRY(collect_ends(source, err));
    PF_TRY(st_filter_new(&filter, err));
    PF_TRY(own_filter(source, filter, err));
    PF_TRY(PF_ARENA_NEW(&source->arena, test, 1, err));
    *test = (part_test){source, where, part, part->whole ? -1 : st_label_column(part->type), .filter = filter};
    filter->decide = part->whole && projection->stored ? NULL : decide;
    filter->context = test;
    filter->width = st_layout_width(part->type);
    PF_TRY(PF_ARENA_NEW(&source->arena, filter->reads, filter->width, err));
    st_projection_mark(projection, filter->reads);
    if (test->labels >= 0)
        filter->reads[test->labels] = true;
    if (source->state->ends)
        st_filter_mark(source->state->ends, filter->reads);
    if (projection->extra >= 0)
        PF_TRY(narrow_spilled(test, projection, err));
    else
        (void)set_nodes(test, true);
    if (filter->arena.failed)
        return pf_fail_memory(err);
    *ret_filter = filter;
    return SLUICE_OK;
}

sluice_status st_source_filter(st_source *source, st_where *where, const st_part *part, const st_filter **ret_filter,
                               sluice_error *err)
{
    st_projection projection;
    *ret_filter = NULL;
    if (!where && part->whole)
        return SLUICE_OK;
    where = where ? where : &source->state->everything;
    if (!where->of_part)
        PF_TRY(PF_ARENA_NEW(&source->arena, where->of_part, source->part_count, err));
    const st_filter **kept = &where->of_part[part - source->parts];
    if ((*ret_filter = *kept))
        return SLUICE_OK;
    sluice_status status = st_projection_begin(source, part->type, where->tested, where->count, &projection, err);
    if (status == SLUICE_OK && source->type && projection.stored)
        *kept = where->filter;
    else if (status == SLUICE_OK)
        status = build_filter(source, where, part, &projection, kept, err);
    st_projection_free(&projection);
    *ret_filter = *kept;
    return status;
}

/* ---- single rows ---- */

sluice_status st_source_meets(st_source *source, st_where *where, const st_type_def *type, uint64_t place,
                              bool *ret_meets, sluice_error *err)
{
    const st_part *part = st_source_part(source, type->table);
    const st_filter *filter = NULL;
    st_stored_row row = {0};
    bool *needed = NULL;
    uint8_t keep = 1;
    *ret_meets = part != NULL;
    if (part)
        PF_TRY(st_source_filter(source, where, part, &filter, err));
    if (!filter)
        return SLUICE_OK;
    PF_TRY(PF_NEW(needed, st_layout_width(type), err));
    st_filter_mark(filter, needed);
    sluice_status status = st_stored_row_read(source->snapshot, type, place, needed, &row, err);
    if (status == SLUICE_OK && filter->decide)
        status = filter->decide(filter->context, row.columns, row.row, 1, &keep, err);
    else if (status == SLUICE_OK)
        keep = st_filter_meets(filter, row.columns, row.row);
    *ret_meets = keep;
    free(row.columns);
    free(needed);
    return status;
}

sluice_status st_source_has_row(st_source *source, const st_type_def *type, uint64_t place, bool *ret_has,
                                sluice_error *err)
{
    return st_source_meets(source, NULL, type, place, ret_has, err);
}
