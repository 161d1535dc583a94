/*
 * Adds the stored labels and values of a resource to its row in an upsert of RDF (rdf.h), since triples add up.
 *
 * The loader replaces a node's labels, and its values of each property that its row gives. So each node of the input is sought in the
 * graph before the load, and a block of nodes is written again if one of them gains a fact. A blank node is not sought: if it is
 * stored, it has the same triples (scopes.c).
 *
 * A stored value that no literal can stand for, such as a map, is lost, and counted for a warning.
 */
#include "ops/input/passes/stored.h"
#include "ops/input/rdf/triples.h"
#include "store/labels/element_text.h"
#include "store/labels/rule_values.h"
#include "store/schema/extra.h"

typedef struct uniter {
    rdf_import *import;
    st_table_reader *reader;
    st_column_builder *key;
    uint64_t row_bytes; /* for st_reader_limit_unpacked */
    rdf_area block;
    pf_buffer records; /* of that block, as they will be loaded */
    /* Of the current node: */
    uint64_t position;
    st_element row;
    PF_ARRAY(rdf_value) values;
    PF_ARRAY(rdf_value) all; /* those, and the stored ones that they lack */
    pf_arena arena;          /* the bytes of the latter */
    pf_number_map given;     /* hashes of its labels, or of its values of one term */
    pf_buffer stored, text, canonical, json, item;
    st_datum_room room;
} uniter;

static void note_loss(uniter *u, const char *name)
{
    struct rdf_losses *losses = &u->import->losses;

    losses->values++;
    if (losses->name && losses->first <= u->position)
        return;
    losses->first = u->position;
    losses->name = name;
}

static sluice_status add_stored(uniter *u, rdf_value value, sluice_error *err)
{
    value.datum.bytes = pf_arena_copy(&u->arena, value.datum.bytes, value.datum.length);
    return value.datum.bytes ? PF_ARRAY_PUSH(&u->all, err, value) : pf_fail_memory(err);
}

static bool is_given(const uniter *u, const void *bytes, size_t length)
{
    return pf_number_map_find(&u->given, pf_xxh64_of(bytes, length)) != PF_NO_POSITION;
}

static sluice_status add_given(uniter *u, const void *bytes, size_t length, sluice_error *err)
{
    return is_given(u, bytes, length) ? SLUICE_OK : pf_number_map_add(&u->given, pf_xxh64_of(bytes, length), 0, err);
}

/* ---- labels ---- */

static sluice_status unite_labels(uniter *u, size_t classes, sluice_error *err)
{
    const st_type_def *type = u->reader->type;

    pf_number_map_clear(&u->given);
    for (size_t i = 0; i < classes; i++) {
        const char *name = u->import->terms.items[u->values.items[i].term].name;
        PF_TRY(add_given(u, name, strlen(name), err));
    }
    for (uint32_t i = 0; i < st_type_label_count(type); i++)
        PF_TRY(add_given(u, st_type_label(type, i), strlen(st_type_label(type, i)), err));
    PF_TRY(st_element_labels(u->row, &u->stored, err));
    ST_EACH_LABEL(label, &u->stored)
    if (!is_given(u, label, strlen(label)))
        PF_TRY(add_stored(u, (rdf_value){u->all.items->term, RDF_CLASS, .datum = {label, strlen(label) + 1}}, err));
    return SLUICE_OK;
}

/* ---- values ---- */

/* Sets u->canonical to the bytes of one value, or of the list of several. */
static sluice_status make_canonical(uniter *u, const rdf_value *values, size_t count, sluice_error *err)
{
    st_json json;

    u->text.length = u->canonical.length = 0;
    st_json_begin(&json, &u->text);
    rdf_put_json(&json, values, count, true);
    PF_TRY(st_json_end(&json, false, err));
    return st_canonical_json((const char *)u->text.data, u->text.length, false, &u->canonical, err);
}

/* A declared column converts what it can (rows.c), so the value also counts as that column would store it. */
static sluice_status add_converted(uniter *u, const rdf_value *value, const char *name, sluice_error *err)
{
    const int at = st_visible_property(u->reader->type, name);
    st_datum text = value->datum, converted = {0};

    if (at < 0)
        return SLUICE_OK;
    const st_type column = u->reader->type->properties[at].type;
    const st_type item = st_type_has_items(column) ? st_type_item(column) : column;
    if (value->kind < RDF_STRING) {
        u->text.length = 0;
        PF_TRY(st_datum_text(rdf_shape_type(value->kind), value->datum, &u->text, err));
        text = st_bytes_of(&u->text);
    }
    if (st_datum_parse(item, (st_text_style){0}, text.bytes, text.length, &u->room, &converted, NULL) != SLUICE_OK)
        return SLUICE_OK;
    u->canonical.length = 0;
    PF_TRY(st_canonical_datum(item, converted, &u->canonical, err));
    return add_given(u, u->canonical.data, u->canonical.length, err);
}

/* The literal for a value in tagged JSON. False if there is none. */
static bool read_item(const st_node *item, uint64_t *room, rdf_value *value)
{
    static const char *const datatypes[][2] = {
        {"$float", RDF_XSD "double"},           {"$date", RDF_XSD "date"}, {"$datetime", RDF_XSD "dateTime"},
        {"$localdatetime", RDF_XSD "dateTime"}, {"$time", RDF_XSD "time"}, {"$localtime", RDF_XSD "time"},
        {"$duration", RDF_XSD "duration"}};
    const st_node *tagged = item->kind == ST_NODE_OBJECT ? item->first : NULL;
    wk_name text = {item->text, item->length};
    const char *datatype = NULL;

    if (item->kind == ST_NODE_STRING) {
        datatype = "";
    } else if (item->kind == ST_NODE_NUMBER) {
        datatype = strpbrk(item->text, ".eE") ? RDF_XSD "double" : RDF_XSD "integer";
    } else if (item->kind == ST_NODE_BOOL) {
        datatype = RDF_XSD "boolean";
        text = (wk_name){item->boolean ? "1" : "0", 1};
    }
    for (size_t i = 0; tagged && tagged->kind == ST_NODE_STRING && i < sizeof datatypes / sizeof *datatypes; i++)
        if (strcmp(tagged->name, datatypes[i][0]) == 0) {
            datatype = datatypes[i][1];
            text = (wk_name){tagged->text, tagged->length};
        }
    return datatype && rdf_read_literal(text, (wk_name){datatype, strlen(datatype)}, room, value) == RDF_CONVERTED;
}

static sluice_status add_missing_item(uniter *u, const st_node *item, uint32_t term, sluice_error *err)
{
    rdf_value value = {.term = term};
    uint64_t room = 0;

    u->item.length = 0;
    PF_TRY(st_canonical_node(item, false, &u->item, err));
    if (is_given(u, u->item.data, u->item.length))
        return SLUICE_OK;
    if (read_item(item, &room, &value)) {
        PF_TRY(make_canonical(u, &value, 1, err));
        if (st_canonical_equal(st_bytes_of(&u->item), st_bytes_of(&u->canonical)))
            return add_stored(u, value, err);
    }
    note_loss(u, u->import->terms.items[term].name);
    return SLUICE_OK;
}

static sluice_status add_missing_items(uniter *u, const st_node *stored, uint32_t term, sluice_error *err)
{
    IMP_EACH (const st_node, item, stored->kind == ST_NODE_ARRAY ? stored->first : stored)
        PF_TRY(add_missing_item(u, item, term, err));
    return SLUICE_OK;
}

/* `values` are all that the node has of one term. */
static sluice_status unite_values(uniter *u, const rdf_value *values, size_t count, sluice_error *err)
{
    const char *name = u->import->terms.items[values->term].name;
    const st_rule rule = {.kind = ST_RULE_UNIQUE, .scope = {.type = RDF_NODE_TYPE}, .properties = &name, .count = 1};
    st_tree *tree = NULL;

    PF_TRY(st_rule_value(&rule, u->row, &u->stored, err));
    if (u->stored.length == 0)
        return SLUICE_OK;
    PF_TRY(make_canonical(u, values, count, err));
    if (st_canonical_equal(st_bytes_of(&u->stored), st_bytes_of(&u->canonical)))
        return SLUICE_OK;
    pf_number_map_clear(&u->given);
    for (size_t i = 0; i < count; i++) {
        PF_TRY(make_canonical(u, &values[i], 1, err));
        PF_TRY(add_given(u, u->canonical.data, u->canonical.length, err));
        PF_TRY(add_converted(u, &values[i], name, err));
    }
    u->json.length = 0;
    PF_TRY(st_canonical_to_json(st_bytes_of(&u->stored), true, &u->json, err));
    PF_TRY(st_tree_parse((const char *)u->json.data, u->json.length, UINT32_MAX, &tree, &(const char *){0},
                         &(uint64_t){0}, err));
    const sluice_status status = add_missing_items(u, st_tree_root(tree), values->term, err);
    st_tree_free(tree);
    return status;
}

/* ---- nodes ---- */

/* Its classes come first among its values. */
static sluice_status unite_node(uniter *u, st_datum key, sluice_error *err)
{
    const rdf_value *values = u->values.items;
    uint32_t fragment = 0;
    uint64_t position = 0;
    size_t at = 0, count;
    bool found = false;
    st_column column;

    st_builder_truncate(u->key, 0);
    PF_TRY(st_append_datum(u->key, key, err));
    st_builder_view(u->key, &column);
    PF_TRY(st_table_find_key(u->reader, (const st_column *[]){&column}, 1, 0, &found, &fragment, &position, err));
    if (!found)
        return SLUICE_OK;
    u->row = (st_element){u->reader, ST_PLACE(fragment, position)};
    while (at < u->values.count && values[at].kind == RDF_CLASS)
        at++;
    if (at > 0)
        PF_TRY(unite_labels(u, at, err));
    for (; at < u->values.count; at += count) {
        count = rdf_take_shape(values + at, u->values.count - at, &(unsigned){0});
        PF_TRY(unite_values(u, values + at, count, err));
    }
    st_reader_limit_unpacked(u->reader, fragment, &u->row_bytes);
    return SLUICE_OK;
}

/* Adds `change` to the counts from which the schema is planned. */
static void count_shapes(rdf_import *import, const rdf_value *values, size_t count, int change)
{
    for (size_t i = 0; i < count;) {
        const uint32_t term = values[i].term;
        unsigned shape;
        i += rdf_take_shape(values + i, count - i, &shape);
        import->shapes[term][shape] += change;
    }
}

static sluice_status put_node(uniter *u, st_datum key, sluice_error *err)
{
    size_t bytes = key.length;

    if (u->all.count > u->values.count) {
        PF_ARRAY_SORT(&u->all, rdf_compare_values);
        count_shapes(u->import, u->values.items, u->values.count, -1);
        count_shapes(u->import, u->all.items, u->all.count, 1);
    }
    for (size_t i = 0; i < u->all.count; i++)
        bytes += u->all.items[i].datum.length + 2 * RDF_NUMBER_MAX;
    PF_TRY(rdf_reserve(&u->records, bytes, err));
    const uint8_t *end =
        rdf_put_node(u->records.data + u->records.length, u->position, key, u->all.items, u->all.count);
    u->records.length = (size_t)(end - u->records.data);
    pf_arena_free(&u->arena);
    return SLUICE_OK;
}

static sluice_status unite_block(uniter *u, rdf_block *block, sluice_error *err)
{
    PF_TRY(imp_check_in(u->import->job, err));
    PF_TRY(rdf_area_reserve(&u->block, block->extent.length, err));
    PF_TRY(rdf_read(u->import, RDF_ROWS, block->extent, u->block.bytes, err));
    const uint8_t *at = u->block.bytes;
    u->records.length = 0;
    for (uint32_t i = 0; i < block->records; i++) {
        u->position = st_varint_take(&at);
        const st_datum key = rdf_take_bytes(&at);
        u->values.count = u->all.count = 0;
        for (uint64_t left = st_varint_take(&at); left > 0; left--) {
            const rdf_value value = rdf_take_value(&at);
            PF_TRY(PF_ARRAY_PUSH(&u->values, err, value));
            PF_TRY(PF_ARRAY_PUSH(&u->all, err, value));
        }
        if (u->values.count > 0 && !rdf_is_blank(key))
            PF_TRY(unite_node(u, key, err));
        PF_TRY(put_node(u, key, err));
    }
    if (u->records.length == block->extent.length)
        return SLUICE_OK;
    return rdf_append(u->import, RDF_ROWS, u->records.data, u->records.length, &block->extent, err);
}

static sluice_status unite_blocks(uniter *u, st_snapshot *snapshot, sluice_error *err)
{
    static char key_name[] = RDF_KEY;
    const st_type_def *type = st_schema_find(st_snapshot_view(snapshot)->schema, RDF_NODE_TYPE);
    rdf_stream *nodes = u->import->streams.items;

    if (!rdf_is_node_type(type)) /* the schema has changed meanwhile, which the load will notice */
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(snapshot, type->table, &u->reader, err));
    PF_TRY(st_column_builder_new(&(st_column_spec){key_name, .type = ST_STRING}, &u->key, err));
    nodes->source.size = 0;
    for (rdf_block *block = nodes->blocks.items; block < nodes->blocks.items + nodes->blocks.count; block++) {
        if (!block->has_bad_lines)
            PF_TRY(unite_block(u, block, err));
        block->start = nodes->source.size;
        nodes->source.size += block->extent.length;
    }
    return SLUICE_OK;
}

/* The rows would undo another writer's change of these values. */
static sluice_status record_reads(imp_job *job, const st_type_def *type, sluice_error *err)
{
    for (uint32_t i = 0; i < type->property_count; i++)
        PF_TRY(imp_record_read_of(job, type->name, type->properties[i].name, IMP_ON_ALL, &(uint32_t){0}, err));
    return SLUICE_OK;
}

sluice_status rdf_add_stored_facts(rdf_import *import, sluice_error *err)
{
    imp_job *job = import->job;
    st_snapshot *snapshot = NULL;
    uniter u = {.import = import};

    if (job->options.mode != CO_LOAD_UPSERT || !job->base || !st_schema_find(job->base, RDF_NODE_TYPE))
        return SLUICE_OK;
    PF_TRY(imp_see(job, &snapshot, err));
    PF_TRY(record_reads(job, st_schema_find(job->base, RDF_NODE_TYPE), err));
    const sluice_status status = unite_blocks(&u, snapshot, err);
    pf_buffer *buffers[] = {&u.stored, &u.text, &u.canonical, &u.json, &u.item, &u.records, &u.room.buffer};
    for (size_t i = 0; i < sizeof buffers / sizeof *buffers; i++)
        pf_buffer_free(buffers[i]);
    pf_number_map_free(&u.given);
    free(u.values.items);
    free(u.all.items);
    pf_arena_free(&u.arena);
    rdf_area_free(&u.block);
    st_column_builder_free(u.key);
    return status;
}
