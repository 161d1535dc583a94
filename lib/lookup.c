/*
 * Look-ups (sluice/lookup.h): rows by key, links by node. Each handle keeps what it has opened.
 */
#include "lib/handle.h"
#include "lib/value.h"
#include "platform/arena.h"
#include "platform/array.h"
#include "platform/check.h"
#include "store/edges/links.h"
#include "store/fragment/cells.h"
#include "store/labels/element_text.h"
#include "store/labels/source.h"
#include "store/schema/extra.h"
#include "store/value/scalar.h"
#include <stdlib.h>
#include <string.h>

/* ---- rows ---- */

struct sluice_rows {
    sluice_snapshot *snapshot;
    const st_type_def *type;
    st_table_reader *reader;
    uint32_t *columns; /* properties */
    uint32_t width, fragments;
    bool spills;      /* the type may have values outside their columns */
    bool *any;        /* per column: its name ended in ANY_KIND */
    int32_t *places;  /* per fragment and column: where it stands there; NOT_LOOKED_UP, ABSENT */
    pf_buffer *texts; /* per column: the text of a decimal or list */
    /* Per fragment: held once a text points into it, since other readers of the snapshot free decompressed columns. */
    st_fragment **held;
    /* A text stays valid until the handle is closed. So a packed one is copied, until whole columns would take no more memory
     * or the copies reach COPIES_BYTES. Later texts lie in decoded columns, which have a budget. */
    pf_arena copies;
    uint64_t copies_left;
    lib_key key;
    lib_closer closer;
};
enum { NOT_LOOKED_UP = -2, ABSENT = -1 };
enum { COPIES_BYTES = 16 << 20 };

/* Other callers read the member of their column's kind, so their lookup fails at a value that does not fit it. */
#define ANY_KIND ":any"

static int find_any_kind(const st_type_def *type, const char *name)
{
    for (uint32_t i = 0; i < type->property_count; i++) {
        const size_t length = strlen(type->properties[i].name);
        if (strncmp(name, type->properties[i].name, length) == 0 && strcmp(name + length, ANY_KIND) == 0)
            return (int)i;
    }
    return -1;
}

static sluice_status choose_columns(sluice_rows *rows, const char *const *columns, size_t count, sluice_error *err)
{
    const st_type_def *type = rows->type;
    rows->spills = st_type_spills(type);
    rows->width = columns ? (uint32_t)count : type->property_count;
    if (columns && count > type->property_count)
        return pf_fail(err, SLUICE_USAGE, "more columns than the type has properties");
    rows->columns = malloc(((size_t)rows->width + 1) * sizeof *rows->columns);
    if (!rows->columns)
        return pf_fail_memory(err);
    PF_TRY(PF_NEW(rows->any, (size_t)rows->width + 1, err));
    for (uint32_t i = 0; i < rows->width; i++) {
        int found = (int)i;
        if (columns) {
            PF_TRY(lib_need(columns[i], "the name of a column", err));
            found = st_type_find_property(type, columns[i]);
            if ((rows->any[i] = found < 0))
                found = find_any_kind(type, columns[i]);
        }
        if (found < 0)
            return pf_fail_private(err, SLUICE_USAGE, "the type has no such property", "%s has no property \"%s\"",
                                   type->name, columns[i]);
        rows->columns[i] = (uint32_t)found;
    }
    return SLUICE_OK;
}

static sluice_status make_places(sluice_rows *rows, sluice_error *err)
{
    size_t count = (size_t)rows->fragments * rows->width;
    rows->places = malloc((count + 1) * sizeof *rows->places);
    rows->texts = calloc((size_t)rows->width + 1, sizeof *rows->texts);
    rows->held = calloc((size_t)rows->fragments + 1, sizeof(st_fragment *));
    if (!rows->places || !rows->texts || !rows->held)
        return pf_fail_memory(err);
    for (size_t i = 0; i < count; i++)
        rows->places[i] = NOT_LOOKED_UP;
    return SLUICE_OK;
}

static void destroy_rows(void *handle)
{
    sluice_rows *rows = handle;
    for (uint32_t i = 0; rows->held && i < rows->fragments; i++)
        st_fragment_close(rows->held[i]);
    free(rows->held);
    pf_arena_free(&rows->copies);
    if (rows->snapshot)
        lib_snapshot_release(rows->snapshot);
    free(rows->columns);
    free(rows->places);
    for (uint32_t i = 0; rows->texts && i < rows->width; i++)
        pf_buffer_free(&rows->texts[i]);
    free(rows->texts);
    free(rows->any);
    free(rows);
}

/* The type that a user's name means. A label must be all rows of one type. */
static sluice_status find_table(st_snapshot *snapshot, const char *name, const st_type_def **ret_type,
                                sluice_error *err)
{
    st_source *source = NULL;
    PF_TRY(st_source_open_given(snapshot, name, ST_WANT_ANY, &source, err));
    *ret_type = source->part_count == 1 && source->parts->whole ? source->parts->type : NULL;
    st_source_close(source);
    if (*ret_type)
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_USAGE, "look-ups need the rows of one type",
                    "the rows of %s are not those of one type, which look-ups need", name);
    pf_hint(err, "use sluice_get or sluice_neighbors, or name one type as type:NAME");
    return SLUICE_USAGE;
}

sluice_status sluice_rows_open(sluice_snapshot *snapshot, const char *type, const char *const *columns,
                               size_t column_count, sluice_rows **ret_rows, sluice_error *err)
{
    sluice_status status;
    PF_TRY(lib_need(ret_rows, "ret_rows", err));
    *ret_rows = NULL;
    LIB_ENTER_SNAPSHOT(snapshot, err);
    PF_TRY(lib_need(type, "the type", err));
    sluice_rows *rows = calloc(1, sizeof *rows);
    if (!rows)
        return pf_fail_memory(err);
    PF_GOTO(status, failed, find_table(snapshot->snapshot, type, &rows->type, err));
    if (rows->type->edge) {
        status = pf_fail_private(err, SLUICE_USAGE, "an edge type has no key", "%s is an edge type", type);
        goto failed;
    }
    PF_GOTO(status, failed, choose_columns(rows, columns, column_count, err));
    PF_GOTO(status, failed, st_table_reader_get(snapshot->snapshot, rows->type->table, &rows->reader, err));
    rows->fragments = st_table_reader_fragments(rows->reader);
    PF_GOTO(status, failed, make_places(rows, err));
    for (uint32_t i = 0; i < rows->fragments; i++)
        rows->copies_left += st_table_reader_list(rows->reader)->fragments[i].fragment.rows / 2;
    rows->snapshot = snapshot;
    lib_snapshot_hold(snapshot);
    *ret_rows = rows;
    return SLUICE_OK;
failed:
    destroy_rows(rows);
    return status;
}

void sluice_rows_close(sluice_rows *rows)
{
    if (rows)
        lib_guard_defer(&rows->snapshot->graph->guard, &rows->closer, destroy_rows, rows);
}

size_t sluice_rows_width(const sluice_rows *rows)
{
    return rows->width;
}

static bool has_bytes(const sluice_value *value)
{
    return value->kind == SLUICE_TEXT || value->kind == SLUICE_BYTES;
}

static sluice_status read_value(sluice_rows *rows, uint32_t fragment, st_fragment *opened, uint32_t batch, uint64_t row,
                                uint32_t i, sluice_value *ret_value, sluice_error *err)
{
    int32_t *place = &rows->places[(size_t)fragment * rows->width + i];
    const bool may_copy = st_type_width(rows->type->properties[rows->columns[i]].type) > 0 || rows->copies_left > 0;
    st_column column;
    st_cell_room room;
    room.used = 0;
    if (*place == NOT_LOOKED_UP)
        *place = st_layout_find(rows->type, opened, rows->columns[i]);
    if (*place == ABSENT)
        PF_TRY(st_table_reader_column(rows->reader, opened, batch, rows->columns[i], &column, err));
    else
        PF_TRY(st_fragment_cell_in(opened, batch, (uint32_t)*place, row, may_copy ? &room : NULL, &column, err));
    if ((st_type_kind(column.type) != ST_DECIMAL && st_type_kind(column.type) != ST_LIST) ||
        st_column_is_null(&column, row)) {
        *ret_value = lib_value_at(&column, row);
        if (has_bytes(ret_value) && room.used > 0) {
            rows->copies_left = rows->copies.bytes < COPIES_BYTES ? rows->copies_left - 1 : 0;
            ret_value->bytes = pf_arena_copy(&rows->copies, ret_value->bytes, ret_value->length);
            return ret_value->bytes ? SLUICE_OK : pf_fail_memory(err);
        }
        if (has_bytes(ret_value) && !rows->held[fragment]) { /* promised until the handle is closed */
            (void)st_table_reader_pin(rows->reader, fragment);
            st_fragment_hold(opened);
            rows->held[fragment] = opened;
        }
        return SLUICE_OK;
    }
    pf_buffer *text = &rows->texts[i];
    text->length = 0;
    PF_TRY(st_value_text(&column, row, text, err));
    if (text->length > UINT32_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the text of a list exceeds 4 GiB: read it with a scan");
    *ret_value = (sluice_value){.kind = SLUICE_TEXT, .length = (uint32_t)text->length, .bytes = text->data};
    return SLUICE_OK;
}

/* A value that does not fit its column is a number, a bool, or else its text form. */
static sluice_status read_spilled(sluice_rows *rows, uint64_t place, uint32_t i, sluice_value *value, sluice_error *err)
{
    const st_property *property = &rows->type->properties[rows->columns[i]];
    pf_buffer *buffer = &rows->texts[i];
    st_type type;
    buffer->length = 0;
    PF_TRY(st_element_spilled((st_element){rows->reader, place}, property->name, property->type == ST_JSON, buffer,
                              &type, err));
    const char *text = buffer->length ? (const char *)buffer->data : "";
    if (type == ST_BOOL)
        *value = (sluice_value){SLUICE_BOOL, .boolean = text[0] == 't'};
    else if (type == ST_INT64 && st_parse_i64(text, buffer->length, &value->int64) == ST_PARSE_OK)
        value->kind = SLUICE_INT64;
    else if (type == ST_FLOAT64 && st_parse_f64(text, buffer->length, &value->real) == ST_PARSE_OK)
        value->kind = SLUICE_REAL;
    else if (type != ST_KINDS)
        *value = (sluice_value){SLUICE_TEXT, (uint32_t)buffer->length, .text = text};
    return SLUICE_OK;
}

static sluice_status refuse_spilled(const sluice_rows *rows, uint32_t i, sluice_error *err)
{
    const st_property *property = &rows->type->properties[rows->columns[i]];
    pf_fail_private(err, SLUICE_CONSTRAINT_TYPE, "a stored value is not of its column's type",
                    "this row's value of %s.%s is not of the column's type, %s", rows->type->name, property->name,
                    st_type_name(property->type));
    pf_hint(err, "name the column \"%s" ANY_KIND "\" in sluice_rows_open, and check the kind of each value",
            property->name);
    return SLUICE_CONSTRAINT_TYPE;
}

sluice_status sluice_rows_get(sluice_rows *rows, const sluice_value *key, size_t members, sluice_value *ret_values,
                              bool *ret_found, sluice_error *err)
{
    st_fragment *opened = NULL;
    uint32_t fragment = 0, batch = 0;
    uint64_t position = 0, row = 0;
    PF_TRY(lib_need(ret_found, "ret_found", err));
    *ret_found = false;
    PF_TRY(lib_need(rows, "the rows", err));
    LIB_ENTER_SNAPSHOT(rows->snapshot, err);
    PF_TRY(lib_key_fill(&rows->key, rows->type, key, members, err));
    PF_TRY(
        st_table_find_key(rows->reader, rows->key.pointers, rows->key.count, 0, ret_found, &fragment, &position, err));
    if (!*ret_found || rows->width == 0)
        return SLUICE_OK;
    PF_TRY(lib_need(ret_values, "ret_values", err));
    PF_TRY(st_table_reader_fragment(rows->reader, fragment, &opened, err));
    st_fragment_locate(opened, position, &batch, &row);
    for (uint32_t i = 0; i < rows->width; i++) {
        PF_TRY(read_value(rows, fragment, opened, batch, row, i, &ret_values[i], err));
        if (!rows->spills || ret_values[i].kind != SLUICE_NULL)
            continue;
        PF_TRY(read_spilled(rows, ST_PLACE(fragment, position), i, &ret_values[i], err));
        if (!rows->any[i] && ret_values[i].kind != SLUICE_NULL)
            return refuse_spilled(rows, i, err);
    }
    return SLUICE_OK;
}

/* ---- links ---- */

struct sluice_links {
    sluice_snapshot *snapshot;
    st_links *links;
    uint32_t end, width; /* the near end; the members of a far key */
    sluice_value *items; /* the values of the last call */
    size_t count, capacity;
    pf_buffer texts; /* their bytes, in order: a node's edges may lie in more fragments than stay mapped */
    lib_key key;
    lib_closer closer;
};

static void destroy_links(void *handle)
{
    sluice_links *links = handle;
    st_links_close(links->links);
    lib_snapshot_release(links->snapshot);
    free(links->items);
    pf_buffer_free(&links->texts);
    free(links);
}

sluice_status sluice_links_open(sluice_snapshot *snapshot, const char *edge, sluice_direction direction,
                                sluice_links **ret_links, sluice_error *err)
{
    const st_type_def *type = NULL;
    PF_TRY(lib_need(ret_links, "ret_links", err));
    *ret_links = NULL;
    LIB_ENTER_SNAPSHOT(snapshot, err);
    PF_TRY(lib_need(edge, "the type", err));
    PF_TRY(find_table(snapshot->snapshot, edge, &type, err));
    if (!type->edge)
        return pf_fail_private(err, SLUICE_USAGE, "links require an edge type", "%s is a node type", edge);
    if (direction != SLUICE_OUT && direction != SLUICE_IN)
        return pf_fail(err, SLUICE_USAGE, "the direction must be SLUICE_OUT or SLUICE_IN");
    sluice_links *links = calloc(1, sizeof *links);
    if (!links)
        return pf_fail_memory(err);
    sluice_status status = st_links_open(snapshot->snapshot, type, NULL, &links->links, err);
    if (status != SLUICE_OK) {
        free(links);
        return status;
    }
    links->end = direction == SLUICE_IN;
    links->width = lib_key_width(links->links->ends[!links->end]);
    links->snapshot = snapshot;
    lib_snapshot_hold(snapshot);
    *ret_links = links;
    return SLUICE_OK;
}

void sluice_links_close(sluice_links *links)
{
    if (links)
        lib_guard_defer(&links->snapshot->graph->guard, &links->closer, destroy_links, links);
}

size_t sluice_links_width(const sluice_links *links)
{
    return links->width;
}

static sluice_status take_key(void *context, const st_column *members, uint32_t count, uint64_t row, sluice_error *err)
{
    sluice_links *links = context;
    if (count != links->width)
        return pf_fail(err, SLUICE_CORRUPT, "an endpoint has %u members, but its type's key has %u", (unsigned)count,
                       (unsigned)links->width);
    PF_TRY(PF_ARRAY_RESERVE(links, count, err));
    for (uint32_t i = 0; i < count; i++) {
        sluice_value value = lib_value_at(&members[i], row);
        if (has_bytes(&value) && value.length > 0)
            PF_TRY(pf_buffer_append(&links->texts, value.bytes, value.length, err));
        links->items[links->count++] = value;
    }
    return SLUICE_OK;
}

static sluice_status take_keys(sluice_links *links, sluice_error *err)
{
    size_t at = 0;
    links->texts.length = 0;
    PF_TRY(pf_buffer_reserve(&links->texts, 1, err));
    PF_TRY(st_links_each(links->links, links->end, &links->key.whole, take_key, links, err));
    for (sluice_value *value = links->items; links->count > 0 && value < links->items + links->count; value++)
        if (has_bytes(value)) {
            value->bytes = links->texts.data + at;
            at += value->length;
        }
    return SLUICE_OK;
}

static sluice_status take_words(sluice_links *links, sluice_error *err)
{
    const uint64_t *words = NULL;
    uint64_t count = 0;
    st_type type = lib_key_type(links->links->ends[!links->end], 0);
    PF_TRY(st_links_words(links->links, links->end, &links->key.whole, &words, &count, err));
    PF_TRY(PF_ARRAY_RESERVE(links, count, err));
    for (uint64_t i = 0; i < count; i++)
        links->items[links->count++] = lib_value_of_word(type, words[i]);
    return SLUICE_OK;
}

static sluice_status begin(sluice_links *links, const sluice_value *key, size_t members, sluice_error *err)
{
    links->count = 0;
    return lib_key_fill(&links->key, links->links->ends[links->end], key, members, err);
}

sluice_status sluice_links_get(sluice_links *links, const sluice_value *key, size_t members,
                               const sluice_value **ret_keys, size_t *ret_count, sluice_error *err)
{
    PF_TRY(lib_need(ret_keys, "ret_keys", err));
    PF_TRY(lib_need(ret_count, "ret_count", err));
    *ret_keys = NULL;
    *ret_count = 0;
    PF_TRY(lib_need(links, "the links", err));
    LIB_ENTER_SNAPSHOT(links->snapshot, err);
    PF_TRY(begin(links, key, members, err));
    if (links->links->exact[0] && links->links->exact[1])
        PF_TRY(take_words(links, err));
    else
        PF_TRY(take_keys(links, err));
    *ret_keys = links->items;
    *ret_count = links->count / links->width;
    return SLUICE_OK;
}

/* One whole number: what lib_value_at gives as int64, and its word is. */
static bool is_int64(const st_type_def *type)
{
    st_type key = lib_key_type(type, 0);
    return lib_key_width(type) == 1 && (key == ST_INT32 || key == ST_INT64 || key == ST_DATE || key == ST_TIMESTAMP);
}

/* Where hashes do not tell the keys (builds for tests may force them to be equal). */
static sluice_status numbers_of_values(sluice_links *links, const int64_t **ret_keys, size_t *ret_count,
                                       sluice_error *err)
{
    PF_TRY(st_links_each(links->links, links->end, &links->key.whole, take_key, links, err));
    for (size_t i = 0; i < links->count; i++) { /* numbers are shorter than values: each is read before it is covered */
        int64_t number = links->items[i].int64;
        memcpy((uint8_t *)links->items + i * sizeof number, &number, sizeof number);
    }
    *ret_keys = (const int64_t *)(const void *)links->items;
    *ret_count = links->count;
    return SLUICE_OK;
}

sluice_status sluice_links_get_int64(sluice_links *links, int64_t key, const int64_t **ret_keys, size_t *ret_count,
                                     sluice_error *err)
{
    const sluice_value value = {.kind = SLUICE_INT64, .int64 = key};
    const uint64_t *words = NULL;
    uint64_t count = 0;
    PF_TRY(lib_need(ret_keys, "ret_keys", err));
    PF_TRY(lib_need(ret_count, "ret_count", err));
    *ret_keys = NULL;
    *ret_count = 0;
    PF_TRY(lib_need(links, "the links", err));
    LIB_ENTER_SNAPSHOT(links->snapshot, err);
    PF_TRY(begin(links, &value, 1, err));
    if (!is_int64(links->links->ends[links->end]) || !is_int64(links->links->ends[!links->end]))
        return pf_fail(err, SLUICE_USAGE, "both endpoint keys must be single integers: use sluice_links_get");
    if (!links->links->exact[0] || !links->links->exact[1])
        return numbers_of_values(links, ret_keys, ret_count, err);
    PF_TRY(st_links_words(links->links, links->end, &links->key.whole, &words, &count, err));
    *ret_keys = (const int64_t *)words;
    *ret_count = count;
    return SLUICE_OK;
}
