/*
 * Counts the stored labels and values that an upsert of RDF will remove (rdf.h).
 *
 * An upsert replaces a node's labels, and its values of each property that the input gives it. But RDF is often published in files
 * whose triples add up, so the user may not expect that. Each node of the input is therefore sought in the graph before the load.
 * A blank node is not: if it is stored, it has the same triples (scopes.c).
 *
 * The counts serve only a warning. So they must hold at the commit only if --strict would refuse that warning.
 */
#include "ops/input/passes/stored.h"
#include "ops/input/rdf/triples.h"
#include "store/labels/element_text.h"
#include "store/labels/rule_values.h"
#include "store/schema/extra.h"

typedef struct counter {
    rdf_import *import;
    st_table_reader *reader;
    st_column_builder *key;
    uint64_t row_bytes; /* for st_reader_limit_unpacked */
    rdf_area block;
    /* Of the current node: */
    uint64_t position;
    st_element row;
    PF_ARRAY(rdf_value) values;
    pf_number_map given; /* hashes of its labels, or of its values of one term */
    pf_buffer stored, text, canonical;
    st_datum_room room;
} counter;

static void note_loss(counter *c, uint64_t *count, const char *kind, const char *name)
{
    struct rdf_losses *losses = &c->import->losses;

    (*count)++;
    if (losses->name && losses->first <= c->position)
        return;
    losses->first = c->position;
    losses->name = imp_format(c->import->job, "%s %s", kind, name);
}

static bool is_given(const counter *c, const void *bytes, size_t length)
{
    return pf_number_map_find(&c->given, pf_xxh64_of(bytes, length)) != PF_NO_POSITION;
}

static sluice_status add_given(counter *c, const void *bytes, size_t length, sluice_error *err)
{
    return is_given(c, bytes, length) ? SLUICE_OK : pf_number_map_add(&c->given, pf_xxh64_of(bytes, length), 0, err);
}

/* ---- labels ---- */

static sluice_status count_labels(counter *c, size_t classes, sluice_error *err)
{
    const st_type_def *type = c->reader->type;

    pf_number_map_clear(&c->given);
    for (size_t i = 0; i < classes; i++) {
        const char *name = c->import->terms.items[c->values.items[i].term].name;
        PF_TRY(add_given(c, name, strlen(name), err));
    }
    for (uint32_t i = 0; i < st_type_label_count(type); i++)
        PF_TRY(add_given(c, st_type_label(type, i), strlen(st_type_label(type, i)), err));
    PF_TRY(st_element_labels(c->row, &c->stored, err));
    ST_EACH_LABEL(label, &c->stored)
    if (!is_given(c, label, strlen(label)))
        note_loss(c, &c->import->losses.labels, "label", label);
    return SLUICE_OK;
}

/* ---- values ---- */

/* Sets c->canonical to the bytes of one value, or of the list of several. */
static sluice_status make_canonical(counter *c, const rdf_value *values, size_t count, sluice_error *err)
{
    st_json json;

    c->text.length = c->canonical.length = 0;
    st_json_begin(&json, &c->text);
    rdf_put_json(&json, values, count, true);
    PF_TRY(st_json_end(&json, false, err));
    return st_canonical_json((const char *)c->text.data, c->text.length, false, &c->canonical, err);
}

/* A declared column converts what it can (rows.c), so the value also counts as that column would store it. */
static sluice_status add_converted(counter *c, const rdf_value *value, const char *name, sluice_error *err)
{
    const int at = st_visible_property(c->reader->type, name);
    st_datum text = value->datum, converted = {0};

    if (at < 0)
        return SLUICE_OK;
    const st_type column = c->reader->type->properties[at].type;
    const st_type item = st_type_has_items(column) ? st_type_item(column) : column;
    if (value->kind < RDF_STRING) {
        c->text.length = 0;
        PF_TRY(st_datum_text(rdf_shape_type(value->kind), value->datum, &c->text, err));
        text = st_bytes_of(&c->text);
    }
    if (st_datum_parse(item, (st_text_style){0}, text.bytes, text.length, &c->room, &converted, NULL) != SLUICE_OK)
        return SLUICE_OK;
    c->canonical.length = 0;
    PF_TRY(st_canonical_datum(item, converted, &c->canonical, err));
    return add_given(c, c->canonical.data, c->canonical.length, err);
}

static sluice_status count_missing_items(counter *c, const st_node *stored, const char *name, sluice_error *err)
{
    IMP_EACH (const st_node, item, stored->kind == ST_NODE_ARRAY ? stored->first : stored) {
        c->canonical.length = 0;
        PF_TRY(st_canonical_node(item, false, &c->canonical, err));
        if (!is_given(c, c->canonical.data, c->canonical.length))
            note_loss(c, &c->import->losses.values, "value of", name);
    }
    return SLUICE_OK;
}

/* `values` are all that the node has of one term. */
static sluice_status count_values(counter *c, const rdf_value *values, size_t count, sluice_error *err)
{
    const char *name = c->import->terms.items[values->term].name;
    const st_rule rule = {.kind = ST_RULE_UNIQUE, .scope = {.type = RDF_NODE_TYPE}, .properties = &name, .count = 1};
    st_tree *tree = NULL;

    PF_TRY(st_rule_value(&rule, c->row, &c->stored, err));
    if (c->stored.length == 0)
        return SLUICE_OK;
    PF_TRY(make_canonical(c, values, count, err));
    if (st_canonical_equal(st_bytes_of(&c->stored), st_bytes_of(&c->canonical)))
        return SLUICE_OK;
    pf_number_map_clear(&c->given);
    for (size_t i = 0; i < count; i++) {
        PF_TRY(make_canonical(c, &values[i], 1, err));
        PF_TRY(add_given(c, c->canonical.data, c->canonical.length, err));
        PF_TRY(add_converted(c, &values[i], name, err));
    }
    c->text.length = 0;
    PF_TRY(st_canonical_to_json(st_bytes_of(&c->stored), true, &c->text, err));
    PF_TRY(st_tree_parse((const char *)c->text.data, c->text.length, UINT32_MAX, &tree, &(const char *){0},
                         &(uint64_t){0}, err));
    const sluice_status status = count_missing_items(c, st_tree_root(tree), name, err);
    st_tree_free(tree);
    return status;
}

/* ---- nodes ---- */

/* Its classes come first among its values. */
static sluice_status count_node(counter *c, st_datum key, sluice_error *err)
{
    const rdf_value *values = c->values.items;
    uint32_t fragment = 0;
    uint64_t position = 0;
    size_t at = 0, count;
    bool found = false;
    st_column column;

    st_builder_truncate(c->key, 0);
    PF_TRY(st_append_datum(c->key, key, err));
    st_builder_view(c->key, &column);
    PF_TRY(st_table_find_key(c->reader, (const st_column *[]){&column}, 1, 0, &found, &fragment, &position, err));
    if (!found)
        return SLUICE_OK;
    c->row = (st_element){c->reader, ST_PLACE(fragment, position)};
    while (at < c->values.count && values[at].kind == RDF_CLASS)
        at++;
    if (at > 0)
        PF_TRY(count_labels(c, at, err));
    for (; at < c->values.count; at += count) {
        count = rdf_take_shape(values + at, c->values.count - at, &(unsigned){0});
        PF_TRY(count_values(c, values + at, count, err));
    }
    st_reader_limit_unpacked(c->reader, fragment, &c->row_bytes);
    return SLUICE_OK;
}

static sluice_status count_block(counter *c, const rdf_block *block, sluice_error *err)
{
    PF_TRY(imp_check_in(c->import->job, err));
    PF_TRY(rdf_area_reserve(&c->block, block->extent.length, err));
    PF_TRY(rdf_read(c->import, RDF_ROWS, block->extent, c->block.bytes, err));
    const uint8_t *at = c->block.bytes;
    for (uint32_t i = 0; i < block->records; i++) {
        c->position = st_varint_take(&at);
        const st_datum key = rdf_take_bytes(&at);
        c->values.count = 0;
        for (uint64_t left = st_varint_take(&at); left > 0; left--)
            PF_TRY(PF_ARRAY_PUSH(&c->values, err, rdf_take_value(&at)));
        if (c->values.count > 0 && !rdf_is_blank(key))
            PF_TRY(count_node(c, key, err));
    }
    return SLUICE_OK;
}

static sluice_status count_blocks(counter *c, st_snapshot *snapshot, sluice_error *err)
{
    static char key_name[] = RDF_KEY;
    const st_type_def *type = st_schema_find(st_snapshot_view(snapshot)->schema, RDF_NODE_TYPE);
    const rdf_stream *nodes = c->import->streams.items;

    if (!rdf_is_node_type(type)) /* the schema has changed meanwhile, which the load will notice */
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(snapshot, type->table, &c->reader, err));
    PF_TRY(st_column_builder_new(&(st_column_spec){key_name, .type = ST_STRING}, &c->key, err));
    for (size_t i = 0; i < nodes->blocks.count; i++)
        if (!nodes->blocks.items[i].has_bad_lines)
            PF_TRY(count_block(c, &nodes->blocks.items[i], err));
    return SLUICE_OK;
}

/* The count only makes a warning, so it must be current only if that warning would refuse the import. */
static sluice_status record_reads(imp_job *job, const st_type_def *type, sluice_error *err)
{
    const imp_reliance reliance = op_refuses(job->call, OP_WARN_VALUES_REMOVED) ? IMP_ON_ALL : IMP_FOR_ADVICE;

    for (uint32_t i = 0; i < type->property_count; i++)
        PF_TRY(imp_record_read_of(job, type->name, type->properties[i].name, reliance, &(uint32_t){0}, err));
    return SLUICE_OK;
}

sluice_status rdf_count_losses(rdf_import *import, sluice_error *err)
{
    imp_job *job = import->job;
    st_snapshot *snapshot = NULL;
    counter c = {.import = import};

    if (job->options.mode != CO_LOAD_UPSERT || !job->base || !st_schema_find(job->base, RDF_NODE_TYPE))
        return SLUICE_OK;
    PF_TRY(imp_see(job, &snapshot, err));
    PF_TRY(record_reads(job, st_schema_find(job->base, RDF_NODE_TYPE), err));
    const sluice_status status = count_blocks(&c, snapshot, err);
    pf_buffer *buffers[] = {&c.stored, &c.text, &c.canonical, &c.room.buffer};
    for (size_t i = 0; i < sizeof buffers / sizeof *buffers; i++)
        pf_buffer_free(buffers[i]);
    pf_number_map_free(&c.given);
    free(c.values.items);
    rdf_area_free(&c.block);
    st_column_builder_free(c.key);
    return status;
}
