/* See spilled_vectors.h. */
#include "store/labels/spilled_vectors.h"
#include "platform/volume/allowance.h"
#include "platform/volume/free_space.h"
#include "store/arrow/list.h"
#include "store/labels/extra_scan.h"
#include "store/read/reader.h"
#include "store/schema/placement.h"
#include "store/schema/row_properties.h"
#include "store/state/footprint.h"
#include "store/value/scalar.h"
#include <math.h>
#include <stdio.h>

#define VECTOR_COPIES 5u /* of 8 bytes an item: two as pending writes, the spool, a scratch copy, and the commit */
#define ROW_COPIES    2u /* of the other values */

/* ---- one vector ---- */

st_type st_column_for_vectors(const st_schema *schema, const st_type_def *type, const char *name, uint32_t dimensions)
{
    const int property = st_visible_property(type, name);
    if (property < 0)
        return schema->open && st_type_takes_column(schema, type, name) ? ST_EXACT_VECTORS : ST_KINDS;
    const st_type column = type->properties[property].type;
    if (column == ST_LIST_OF(ST_FLOAT64) || column == ST_LIST_OF(ST_FLOAT32))
        return column;
    const uint32_t length = st_vector_length(column);
    return length > 0 && (dimensions == 0 || dimensions == length) ? column : ST_KINDS;
}

bool st_has_exact_vectors(const st_type_def *type, const char *name)
{
    const int property = st_visible_property(type, name);
    return property >= 0 && type->properties[property].type == ST_EXACT_VECTORS;
}

static bool read_number(const st_node *item, double *ret_number)
{
    return item->kind == ST_NODE_NUMBER && st_parse_f64(item->text, item->length, ret_number) == ST_PARSE_OK &&
           isfinite(*ret_number);
}

/* Does it round to a finite float32? The shortest text of FLT_MAX is slightly greater than FLT_MAX. */
static bool is_within_float32(double number)
{
    return fabs(number) < 0x1.ffffffp127;
}

/* A statement reads a float32 by its shortest text. */
static bool reads_back_from_float32(double number)
{
    char text[ST_SCALAR_TEXT_MAX];
    double read = 0;
    return is_within_float32(number) && st_parse_f64(text, st_format_f32((float)number, text), &read) == ST_PARSE_OK &&
           read == number;
}

static bool is_vector(const st_node *member, uint32_t dimensions)
{
    bool is = member->kind == ST_NODE_ARRAY && member->count > 0 && member->count <= ST_VECTOR_LENGTH_MAX &&
              (dimensions == 0 || member->count == dimensions);
    for (const st_node *item = member->first; is && item; item = item->next)
        is = item->kind == ST_NODE_NUMBER;
    return is;
}

bool st_vector_fits_exactly(const st_node *member, st_type column)
{
    bool fits = is_vector(member, st_vector_length(column));
    for (const st_node *item = member->first; fits && item; item = item->next) {
        double number = 0;
        fits = strpbrk(item->text, ".eE") && read_number(item, &number) &&
               (column == ST_EXACT_VECTORS || reads_back_from_float32(number));
    }
    return fits;
}

bool st_number_needs_float64(double number)
{
    const bool is_float32 = is_within_float32(number) && (double)(float)number == number;
    return isfinite(number) && !is_float32 && !reads_back_from_float32(number);
}

bool st_vector_needs_float64(const st_node *list)
{
    for (const st_node *item = list->first; item; item = item->next) {
        double number = 0;
        if (read_number(item, &number) && st_number_needs_float64(number))
            return true;
    }
    return false;
}

/* ---- the survey ---- */

typedef struct surveyor {
    const st_rule *index;
    st_type column;
    st_properties row;
    st_spilled_vectors *found;
    uint64_t items_max, items_read;
} surveyor;

static sluice_status survey_row(surveyor *survey, const st_column *layout, uint64_t row, sluice_error *err)
{
    const st_rule *index = survey->index;
    const st_type_def *type = survey->row.type;
    PF_TRY(st_properties_read(&survey->row, layout, row, err));
    const st_node *member = st_properties_find(&survey->row, index->properties[0]).member;
    if (!member || !is_vector(member, index->dimensions ? index->dimensions : st_vector_length(survey->column)))
        return SLUICE_OK;
    if (st_rule_extent(index, type) == ST_SOME_ROWS &&
        !st_scope_has_row(&index->scope, type, st_properties_labels(&survey->row)))
        return SLUICE_OK;
    const bool fits = st_vector_fits_exactly(member, survey->column);
    if (fits || survey->column != ST_EXACT_VECTORS)
        survey->items_read += member->count;
    survey->found->is_partial = survey->items_read > survey->items_max;
    if (!fits) {
        survey->found->others++;
        return SLUICE_OK;
    }
    survey->found->fitting++;
    survey->found->items += member->count;
    for (const st_node *item = member->first; item; item = item->next)
        survey->found->text += item->length + 1;
    return SLUICE_OK;
}

static sluice_status survey_rows(st_snapshot *rows, surveyor *survey, st_watch watch, sluice_error *err)
{
    const st_type_def *type = survey->row.type;
    const uint32_t width = type->property_count + (type->edge ? 2 : 0);
    uint32_t scanned[2], count = 0; /* the members and the labels */
    st_column *layout = NULL;
    const st_batch *batch = NULL;
    st_scan *scan = NULL;
    sluice_status status;

    for (uint32_t i = 0; i < width; i++)
        if (st_properties_needs(&survey->row, i)) {
            PF_ASSERT(count < sizeof scanned / sizeof *scanned);
            scanned[count++] = i;
        }
    PF_TRY(PF_NEW(layout, width, err));
    PF_GOTO(status, done, st_scan_open(rows, type, scanned, count, &scan, err));
    while (!survey->found->is_partial && (status = st_scan_next(scan, &batch, err)) == SLUICE_OK && batch) {
        for (uint32_t i = 0; i < count; i++)
            layout[scanned[i]] = batch->columns[i];
        for (uint64_t row = 0; row < batch->rows && !survey->found->is_partial; row++)
            if (st_properties_may_spill(&survey->row, layout, row))
                PF_GOTO(status, done, survey_row(survey, layout, row, err));
        PF_GOTO(status, done, st_watch_step(watch, batch->rows, err));
    }
done:
    st_scan_close(scan);
    free(layout);
    return status;
}

sluice_status st_survey_vectors(st_snapshot *rows, uint64_t table, const st_rule *index, st_type column,
                                uint64_t items_max, st_watch watch, st_spilled_vectors *ret_survey, sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(st_snapshot_view(rows)->schema, table);
    st_table_reader *reader = NULL;
    st_row_set *places = NULL;

    PF_ASSERT(index->kind == ST_RULE_VECTOR);
    *ret_survey = (st_spilled_vectors){0};
    if (!type || !st_type_spills(type) || column == ST_KINDS)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(rows, table, &reader, err));
    sluice_status status = st_extra_places(reader, index->properties[0], watch, &places, err);
    const bool may_have_any = places != NULL;
    st_row_set_free(places);
    if (status != SLUICE_OK || !may_have_any)
        return status;
    surveyor survey = {index, column, st_properties_of(type), ret_survey, .items_max = items_max};
    status = survey_rows(rows, &survey, watch, err);
    st_properties_free(&survey.row);
    return status;
}

/* ---- room ---- */

sluice_status st_estimate_move(st_snapshot *rows, uint64_t table, const st_spilled_vectors *survey, bool rewrites_table,
                               uint64_t *ret_bytes, sluice_error *err)
{
    st_table_reader *reader = NULL;
    uint64_t bytes = 0, stored = 0;

    PF_ASSERT(survey->fitting > 0);
    PF_TRY(st_table_reader_get(rows, table, &reader, err));
    for (uint32_t i = 0; i < reader->list.count; i++) {
        bytes += st_add_plain_bytes(&reader->list.fragments[i]);
        stored += reader->list.fragments[i].fragment.rows;
    }
    PF_ALWAYS(stored >= survey->fitting && stored > 0);
    const uint64_t others = bytes > survey->text ? bytes - survey->text : 0, vectors = survey->items * sizeof(double);
    if (rewrites_table)
        *ret_bytes = ROW_COPIES * (others + vectors);
    else
        *ret_bytes = ROW_COPIES * (others / stored + 1) * survey->fitting + VECTOR_COPIES * vectors;
    return SLUICE_OK;
}

uint64_t st_room_for_move(const st_snapshot *rows)
{
    const uint64_t quota = pf_allowance_left(), disk = pf_volume_free_bytes(st_graph_volume(rows->graph));
    return quota < disk ? quota : disk;
}

/* ---- the warning ---- */

typedef struct phrase { /* zeroed; what does not fit is truncated */
    char text[ST_UNINDEXED_WARNING_BYTES];
    size_t length;
} phrase;

static void put_char(phrase *out, char letter)
{
    if (out->length + 1 < sizeof out->text)
        out->text[out->length++] = letter;
}

/* As a statement writes it. */
static void put_name(phrase *out, const char *name)
{
    const bool is_plain = !strchr("0123456789", name[0]) &&
                          !name[strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_")];
    if (!is_plain)
        put_char(out, '`');
    for (; *name; name++) {
        if (*name == '`')
            put_char(out, '`');
        put_char(out, *name);
    }
    if (!is_plain)
        put_char(out, '`');
}

void st_describe_unindexed(const st_rule *index, bool lacks_room, char text[ST_UNINDEXED_WARNING_BYTES])
{
    const st_scope *scope = &index->scope;
    phrase labels = {0}, name = {0};

    for (uint32_t i = 0; i < scope->count; i++) {
        put_char(&labels, i > 0 && scope->any && !scope->type ? '|' : ':');
        put_name(&labels, scope->labels[i]);
    }
    put_name(&name, index->properties[0]);
    const int length = snprintf(
        text, ST_UNINDEXED_WARNING_BYTES,
        "some vectors of the index %.64s are outside their column%s, so searches may be slow, and a scan of their type "
        "may show null; %sthis statement converts them to the column's floats and moves them: "
        "MATCH %sn%s%s WHERE n.%s IS :: LIST<INTEGER|FLOAT> SET n.%s = toFloatList(n.%s)",
        index->name, lacks_room ? ", since the quota or the disk has too little room to move them" : "",
        lacks_room ? "once there is more, " : "", scope->edges ? "()-[" : "(", labels.text,
        scope->edges ? "]->()" : ")", name.text, name.text, name.text);
    if (length >= ST_UNINDEXED_WARNING_BYTES) /* a truncated statement could mean something else */
        (void)snprintf(text, ST_UNINDEXED_WARNING_BYTES,
                       "some vectors of the index %.64s are outside their column; to move them, SET the property to "
                       "toFloatList() of itself",
                       index->name);
}

sluice_status st_check_vectors_indexed(st_snapshot *rows, const st_rule *index, st_watch watch,
                                       char text[ST_UNINDEXED_WARNING_BYTES], sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(rows)->schema;

    text[0] = '\0';
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count && !text[0]; type++) {
        st_spilled_vectors survey;
        if (!st_type_spills(type) || st_rule_extent(index, type) == ST_NO_ROWS)
            continue;
        const st_type column = st_column_for_vectors(schema, type, index->properties[0], index->dimensions);
        PF_TRY(st_survey_vectors(rows, type->table, index, column, 0, watch, &survey, err));
        if (survey.fitting > 0 || (survey.others > 0 && !st_has_exact_vectors(type, index->properties[0])))
            st_describe_unindexed(index, false, text);
    }
    return SLUICE_OK;
}
