/*
 * The labels of a node in a load, and the table that stores it (verdicts.h).
 *
 * A node keeps its table. It also keeps its labels, unless the row lists them or an upsert adds those of its input.
 */
#include "ops/input/bind/verdicts.h"
#include "store/arrow/list.h"
#include "store/schema/open_hint.h"

#define LABEL_LIST ST_LIST_OF(ST_STRING)

static sluice_status pack_labels(const st_labels *labels, pf_buffer *packed, st_datum *ret_value, sluice_error *err)
{
    PF_TRY(bind_set_text(packed, "", 0, err)); /* an empty list is not null */
    for (uint32_t i = 0; i < labels->count; i++)
        PF_TRY(st_items_put(LABEL_LIST, (st_datum){labels->names[i], strlen(labels->names[i])}, packed, err));
    *ret_value = st_bytes_of(packed);
    return SLUICE_OK;
}

static sluice_status add_packed(bind_state *binder, st_datum packed, st_labels *labels, sluice_error *err)
{
    for (st_datum item; st_items_next(LABEL_LIST, &packed, &item);) {
        PF_TRY(bind_set_text(&binder->bytes, item.bytes, item.length, err));
        PF_TRY(st_labels_add(labels, (const char *)binder->bytes.data, err));
    }
    return st_items_end(packed, err);
}

static sluice_status add_input_labels(const bind_input *input, st_labels *labels, sluice_error *err)
{
    for (uint32_t i = 0; i < input->labels.count; i++)
        PF_TRY(st_labels_add(labels, input->labels.names[i], err));
    return SLUICE_OK;
}

/* ---- the labels of a cell ---- */

/* A JSON list, as a scan writes it, is exact. Another text is read as an import reads it. */
static sluice_status parse_labels(wk_name text, bool imported, st_labels *labels, bool *valid, sluice_error *err)
{
    st_tree *tree = NULL;

    if (imported || text.length == 0 || text.text[0] != '[')
        return imp_add_labels(text, labels, valid, err);
    sluice_status status =
        st_tree_parse(text.text, text.length, UINT32_MAX, &tree, &(const char *){0}, &(uint64_t){0}, NULL);
    *valid = status == SLUICE_OK;
    if (!*valid)
        return status == SLUICE_RESOURCE_LIMIT ? pf_fail_memory(err) : SLUICE_OK;
    for (const st_node *item = st_tree_root(tree)->first; item && *valid && status == SLUICE_OK; item = item->next) {
        *valid = item->kind == ST_NODE_STRING && st_label_is_valid(item->text, item->length);
        status = *valid ? st_labels_add(labels, item->text, err) : SLUICE_OK;
    }
    st_tree_free(tree);
    return status;
}

sluice_status bind_read_labels(bind_state *binder, const wk_cell *cell, st_datum *ret_labels, sluice_error *err)
{
    const bind_input *input = binder->input;
    st_labels labels = {0};
    sluice_status status;
    bool valid = true;

    PF_GOTO(status, done, parse_labels((wk_name){cell->text, cell->length}, input->only != NULL, &labels, &valid, err));
    PF_GOTO(status, done, add_input_labels(input, &labels, err));
    status = valid ? pack_labels(&labels, &binder->text, ret_labels, err)
                   : BIND_REFUSE(binder, SLUICE_CONSTRAINT_CHECK, "write several as A;B or [\"A\", \"B\"]",
                                 "a label must be 1 to 255 bytes of UTF-8 without control characters");
done:
    st_labels_free(&labels);
    return status;
}

/* ---- the table ---- */

static sluice_status find_table(bind_state *binder, st_schema *schema, const st_scope *labels, uint64_t *ret_table,
                                sluice_error *err)
{
    const bind_input *input = binder->input;
    const st_type_def *type =
        input->source->alias ? input->source->parts->type : st_node_type_for(schema, labels->labels, labels->count);

    if (type) {
        *ret_table = type->table;
        return SLUICE_OK;
    }
    if (schema->open)
        return st_route_node(&input->policy, schema, labels, ret_table, err);
    return BIND_REFUSE(binder, SLUICE_CONSTRAINT_CHECK, "name a type, or " ST_OPEN_HINT,
                       "the schema has no type for this node of %s", input->name);
}

static sluice_status give_labels(bind_state *binder, st_schema *schema, const st_labels *labels, bind_placement *node,
                                 sluice_error *err)
{
    const st_scope set = {.count = labels->count, .labels = (const char *const *)labels->names};

    if (!node->table)
        PF_TRY(find_table(binder, schema, &set, &node->table, err));
    const st_type_def *type = st_schema_find_table(schema, node->table);
    if (!node->labels.bytes && st_type_is_exactly(type, &set))
        return SLUICE_OK;
    if (!schema->open && !st_type_stores_labels(type))
        return BIND_REFUSE(binder, SLUICE_CONSTRAINT_CHECK,
                           ST_OPEN_HINT "; or give it \"other_labels\" with `schema apply`",
                           "a node of type %s cannot have these labels", type->name);
    if (schema->open && !st_type_takes_labels(schema, type, &set))
        PF_TRY(st_route_labels(&binder->input->policy, schema, node->table, &set, err));
    return pack_labels(labels, &binder->text, &node->labels, err);
}

static sluice_status add_present_labels(bind_state *binder, const st_schema *schema, const bind_placement *node,
                                        st_labels *labels, sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(schema, node->table);

    if (node->labels.bytes)
        return add_packed(binder, node->labels, labels, err);
    for (uint32_t i = 0; i < st_type_label_count(type); i++)
        PF_TRY(st_labels_add(labels, st_type_label(type, i), err));
    return SLUICE_OK;
}

sluice_status bind_place_node(bind_state *binder, st_schema *schema, st_datum listed, bind_placement *node,
                              sluice_error *err)
{
    const bind_input *input = binder->input;
    const bool gains =
        node->table && input->outsiders == ST_OUTSIDER_GAINS_LABELS && (!node->exists || input->labels.count > 1);
    st_labels labels = {0};
    sluice_status status;

    if (input->source->type && !node->table)
        node->table = input->source->type->table;
    if (input->source->type || binder->mode == CO_LOAD_DELETE || (node->exists && !listed.bytes && !gains))
        return SLUICE_OK;
    if (listed.bytes)
        PF_GOTO(status, done, add_packed(binder, listed, &labels, err));
    else if (gains)
        PF_GOTO(status, done, add_present_labels(binder, schema, node, &labels, err));
    PF_GOTO(status, done, add_input_labels(input, &labels, err));
    status = give_labels(binder, schema, &labels, node, err);
done:
    st_labels_free(&labels);
    return status;
}
