/*
 * Which values of a load go to `_extra`, and their form there (bound_rows.h). The rules are those of store/element/fit.h.
 */
#include "ops/input/bind/bound_rows.h"
#include "store/arrow/list.h"
#include "worker/ingest/hints.h"

/* ---- fitting ---- */

st_offer bind_describe_offer(const bind_field *field, const st_type_def *type, int at, st_type value)
{
    const st_type_match match = at < 0 ? ST_MATCH_NONE : st_match_types(type->properties[at].type, value);
    return (st_offer){field->name, strlen(field->name), at, match, true, value, .is_settled = true};
}

/* A column that can neither hold a value nor spill it counts as taking it: the loader then reports why it cannot. */
bool bind_fits_column(bind_state *binder, const bind_input *input, const bind_field *field, const st_schema *schema,
                      const st_type_def *type, int at, st_typed text)
{
    st_offer offer = bind_describe_offer(field, type, at, text.type);
    const st_type column = type->properties[at].type;

    if (offer.match != ST_MATCH_EXACT && st_vector_length(column) > 0 && !field->parts.typed &&
        (!text.datum.bytes || st_datum_parse(column, (st_text_style){0}, text.datum.bytes, text.datum.length,
                                             &binder->job->datum, &(st_datum){0}, NULL) != SLUICE_OK))
        offer.match = ST_MATCH_NONE;
    return st_fit_decide(&input->policy, schema, type, &offer).kind != ST_FIT_EXTRA;
}

/* ---- members ---- */

static sluice_status put_tagged(bind_state *binder, st_type type, st_datum value, sluice_error *err)
{
    pf_buffer *json = &binder->text;
    size_t start = json->length;

    if (!value.bytes || type == ST_JSON)
        return st_datum_json(type, value, json, err);
    if (st_type_has_items(type)) {
        PF_TRY(pf_buffer_append_text(json, "[", err));
        for (st_datum item; st_items_next(type, &value, &item);) {
            PF_TRY(pf_buffer_append_text(json, json->length > start + 1 ? "," : "", err));
            PF_TRY(put_tagged(binder, st_type_item(type), item, err));
        }
        return pf_buffer_append_text(json, "]", err);
    }
    binder->value.length = 0;
    PF_TRY(st_canonical_datum(type, value, &binder->value, err));
    PF_TRY(st_canonical_to_json(st_bytes_of(&binder->value), true, json, err));
    while (start < json->length && strchr("-0123456789", json->data[start]))
        start++;
    const bool looks_integral = (type == ST_FLOAT32 || type == ST_FLOAT64) && start == json->length;
    return pf_buffer_append_text(json, looks_integral ? ".0" : "", err);
}

static bool can_be_member(const bind_offered *offer, const st_node *json)
{
    if (offer->flags & BIND_MUST_SPILL)
        return true;
    if (!offer->value.bytes || (offer->type == ST_JSON && json->kind == ST_NODE_OBJECT))
        return false;
    IMP_EACH (const st_node, item, offer->type == ST_JSON ? json->first : NULL)
        if (item->kind == ST_NODE_OBJECT || item->kind == ST_NODE_ARRAY)
            return false;
    return true;
}

static sluice_status put_node(const bind_field *field, st_node member, pf_buffer *extra, sluice_error *err)
{
    member.name = field->member ? field->member : field->name;
    member.name_length = strlen(member.name);
    return st_extra_put(extra, &member, err);
}

static void refuse_member(const bind_field *field, const bind_offered *offer, wk_fault *fault)
{
    const st_datum text = offer->text.bytes ? offer->text : offer->value;
    char shown[WK_SHOWN_ROOM];

    wk_fault_set(fault, SLUICE_CONSTRAINT_TYPE, "column %s: %s cannot be stored in this property", field->name,
                 wk_shown(text.bytes, text.length, shown));
    if (bind_has_options(field) && !offer->value.bytes)
        wk_hint(fault, "correct the value, or the options in the column's header");
    else
        wk_hint(fault, "a map needs a column of its type: add one with `schema apply`");
}

sluice_status bind_put_member(bind_state *binder, const bind_field *field, const bind_offered *offer, pf_buffer *extra,
                              wk_fault *fault, sluice_error *err)
{
    st_tree *tree = NULL;
    sluice_status status = SLUICE_OK;

    if (!offer)
        return put_node(field, (st_node){.kind = ST_NODE_NULL}, extra, err);
    binder->text.length = 0;
    PF_TRY(offer->flags & BIND_TEXT_IS_LIST
               ? pf_buffer_append(&binder->text, offer->text.bytes, offer->text.length, err)
               : put_tagged(binder, offer->type, offer->value, err));
    PF_TRY(st_tree_parse((const char *)binder->text.data, binder->text.length, ST_JSON_VALUE_NODES, &tree,
                         &(const char *){0}, &(uint64_t){0}, err));
    if (can_be_member(offer, st_tree_root(tree)))
        status = put_node(field, *st_tree_root(tree), extra, err);
    else
        refuse_member(field, offer, fault);
    st_tree_free(tree);
    return status;
}

sluice_status bind_check_member(bind_state *binder, uint32_t column, sluice_error *err)
{
    const bind_field *field = &binder->input->fields.items[column];
    const wk_cell *cell = &binder->input->table->cells[column];
    const bind_offered offer = {field->value.type, 0, field->value.datum, {cell->text, cell->length}};
    bool is_valid = offer.value.bytes != NULL;
    st_tree *tree = NULL;
    wk_fault fault;

    if (is_valid && offer.type == ST_JSON && !field->value.tagged) {
        PF_TRY(st_tree_parse(offer.value.bytes, offer.value.length, ST_JSON_VALUE_NODES, &tree, &(const char *){0},
                             &(uint64_t){0}, err));
        is_valid = can_be_member(&offer, st_tree_root(tree));
        st_tree_free(tree);
    }
    if (is_valid)
        return SLUICE_OK;
    refuse_member(field, &offer, &fault);
    return BIND_REFUSE(binder, fault.code, fault.hint, "%s", fault.text);
}

sluice_status bind_remove_member(pf_buffer *extra, const char *name, sluice_error *err)
{
    st_extra given = {0};
    pf_buffer rest = {0};
    sluice_status status = SLUICE_OK;

    PF_TRY(st_extra_parse(st_bytes_of(extra), &given, err));
    const st_node *removed = st_extra_find(&given, name, strlen(name));
    for (const st_node *member = given.first; removed && member && status == SLUICE_OK; member = member->next)
        if (member != removed)
            status = st_extra_put(&rest, member, err);
    if (removed) {
        pf_buffer_free(extra);
        *extra = rest;
    }
    st_tree_free(given.tree);
    return status;
}
