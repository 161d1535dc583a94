/*
 * Where one type has the searched values (ranking.h): in the columns of an index, or in loose rows.
 */
#include "store/arrow/list.h"
#include "store/index/vector.h"
#include "store/labels/extra_scan.h"
#include "store/read/key_pass.h"
#include "store/search/ranking.h"
#include "store/value/value.h"
#include <stdio.h>

/* ---- binding ---- */

/* Prefers an index of the type, which has files. */
static void choose_index(st_searcher *searcher, uint32_t dimensions)
{
    st_index_def *def = &searcher->def;
    for (uint32_t i = 0; i < searcher->type->index_count && !def->name[0]; i++) {
        const st_index_def *own = &searcher->type->indexes[i];
        if (own->kind == def->kind && own->option == def->option && own->count == def->count &&
            (own->dimensions == 0 || own->dimensions == dimensions) &&
            memcmp(own->properties, def->properties, def->count * sizeof *def->properties) == 0)
            *def = *own;
    }
    searcher->index = st_index_of(searcher->snapshot->graph, searcher->type, def);
}

static bool has_value(const st_searcher *searcher, st_datum cell)
{
    (void)searcher;
    return cell.bytes != NULL;
}

sluice_status st_searcher_bind(st_searcher *searcher, const st_rule *rule, uint32_t dimensions, sluice_error *err)
{
    st_index_def *def = &searcher->def;
    *def = (st_index_def){.kind = st_rule_index_kind(rule->kind), .option = rule->option};
    searcher->rule = rule = searcher->part->rule ? searcher->part->rule : rule;
    st_row_set_free(searcher->loose);
    searcher->loose = NULL;
    for (uint32_t i = 0; i < rule->count && searcher->reader; i++) {
        const int column = st_visible_property(searcher->type, rule->properties[i]);
        if (column < 0)
            continue;
        const st_type type = searcher->type->properties[column].type;
        if (st_search_accepts(def->kind, type) &&
            (!dimensions || !st_vector_length(type) || st_vector_length(type) == dimensions))
            def->properties[def->count++] = (uint32_t)column;
        else
            PF_TRY(st_searcher_collect(searcher, (uint32_t)column, has_value, &searcher->loose, err));
    }
    const bool covered = dimensions > 0 && st_vector_extras(searcher->type, def) >= 0;
    for (uint32_t i = 0; i < rule->count && searcher->reader && !covered; i++)
        PF_TRY(st_extra_places(searcher->reader, rule->properties[i], searcher->request->watch, &searcher->loose, err));
    choose_index(searcher, dimensions);
    return searcher->loose && searcher->outside ? st_row_set_remove_set(searcher->loose, searcher->outside, err)
                                                : SLUICE_OK;
}

/* ---- the value of a loose row ---- */

void st_searcher_skip(const st_searcher *searcher, const char *property)
{
    st_skipped *skipped = searcher->request->skipped;
    if (skipped && !skipped->warning[0])
        (void)snprintf(skipped->warning, sizeof skipped->warning,
                       "the search skipped values of %s.%s that have another type or number of dimensions",
                       st_rule_owner(searcher->rule), strlen(property) <= UINT8_MAX ? property : "...");
}

static sluice_status put_item(st_searcher *searcher, const st_node *item, sluice_error *err)
{
    if (searcher->def.kind == ST_INDEX_TEXT)
        return item->kind == ST_NODE_NULL
                   ? SLUICE_OK
                   : st_items_put(ST_LIST_OF(ST_STRING), (st_datum){item->text, item->length}, &searcher->value, err);
    return pf_buffer_append(&searcher->value, &(float){st_vector_item(item)}, sizeof(float), err);
}

/* `node` may be NULL. */
static sluice_status put_node(st_searcher *searcher, const char *name, const st_node *node, sluice_error *err)
{
    const st_node_kind kind = searcher->def.kind == ST_INDEX_TEXT ? ST_NODE_STRING : ST_NODE_NUMBER;
    if (!node || node->kind == ST_NODE_NULL)
        return SLUICE_OK;
    if (kind == ST_NODE_STRING && node->kind == kind)
        return put_item(searcher, node, err);
    bool fits = node->kind == ST_NODE_ARRAY;
    for (const st_node *item = node->first; item && fits; item = item->next)
        fits = item->kind == kind || item->kind == ST_NODE_NULL;
    for (const st_node *item = node->first; item && fits; item = item->next)
        PF_TRY(put_item(searcher, item, err));
    if (!fits)
        st_searcher_skip(searcher, name);
    return SLUICE_OK;
}

static sluice_status put_cell(st_searcher *searcher, const char *name, st_type type, st_datum cell, sluice_error *err)
{
    pf_buffer json = {0};
    st_tree *tree = NULL;
    sluice_status status;
    if (type != ST_JSON && !st_search_accepts(searcher->def.kind, type)) {
        st_searcher_skip(searcher, name);
        return SLUICE_OK;
    }
    PF_GOTO(status, done, st_datum_json(type, cell, &json, err));
    PF_GOTO(status, done,
            st_tree_parse((const char *)json.data, json.length, ST_JSON_VALUE_NODES + 1, &tree, &(const char *){0},
                          &(uint64_t){0}, err));
    status = put_node(searcher, name, st_tree_root(tree), err);
done:
    st_tree_free(tree);
    pf_buffer_free(&json);
    return status;
}

static sluice_status put_property(st_searcher *searcher, st_hit row, const st_extra *extra, const char *name,
                                  sluice_error *err)
{
    const int column = row.fragment == ST_UNSTORED ? -1 : st_visible_property(searcher->type, name);
    st_stored stored;
    if (column >= 0) {
        PF_TRY(st_searcher_read(searcher, row.fragment, row.position, (uint32_t)column, &stored, err));
        if (!st_column_is_null(&stored.column, row.position - stored.first))
            return put_cell(searcher, name, stored.column.type,
                            st_column_datum(&stored.column, row.position - stored.first), err);
    }
    return put_node(searcher, name, st_extra_find(extra, name, strlen(name)), err);
}

/* `extras` is NULL if the row has none. */
static sluice_status visit(st_searcher *searcher, st_hit row, const st_stored *extras, st_loose_fn *each, void *context,
                           sluice_error *err)
{
    st_extra extra = {0};
    bool any = false;
    sluice_status status = SLUICE_OK;
    PF_TRY(st_watch_step(searcher->request->watch, 1, err));
    if (extras)
        PF_TRY(st_extra_read(&extras->column, row.position - extras->first, &extra, err));
    searcher->value.length = 0;
    for (uint32_t i = 0; i < searcher->rule->count && status == SLUICE_OK; i++) {
        const size_t before = searcher->value.length;
        status = put_property(searcher, row, &extra, searcher->rule->properties[i], err);
        any |= searcher->value.length > before;
        if (status == SLUICE_OK && searcher->def.kind == ST_INDEX_TEXT)
            status = st_items_put(ST_LIST_OF(ST_STRING), (st_datum){0}, &searcher->value, err);
    }
    st_tree_free(extra.tree);
    PF_TRY(status);
    return any ? each(context, row, (st_datum){searcher->value.data, searcher->value.length}, err) : SLUICE_OK;
}

sluice_status st_searcher_each_loose(st_searcher *searcher, uint32_t fragment, uint64_t *allowed, st_loose_fn *each,
                                     void *context, sluice_error *err)
{
    const int column = searcher->loose ? st_extra_index(searcher->type) : -1;
    for (uint64_t place = ST_PLACE(fragment, 0);
         searcher->loose && st_row_set_read(searcher->loose, place, &place, 1) && place >> 32 == fragment; place++) {
        const st_hit row = {.fragment = fragment, .position = (uint32_t)place};
        const st_row_set *dead = searcher->list->dead[fragment];
        st_stored extras;
        if (!st_is_allowed(allowed, row.position) || (dead && st_row_set_contains(dead, row.position)))
            continue;
        if (allowed)
            allowed[row.position / 64] &= ~(UINT64_C(1) << row.position % 64);
        if (column >= 0)
            PF_TRY(st_searcher_read(searcher, fragment, row.position, (uint32_t)column, &extras, err));
        PF_TRY(visit(searcher, row, column >= 0 ? &extras : NULL, each, context, err));
    }
    return SLUICE_OK;
}

sluice_status st_searcher_each_unstored(st_searcher *searcher, st_loose_fn *each, void *context, sluice_error *err)
{
    st_stored rows = {0};
    if (searcher->part->unstored)
        st_builder_view(searcher->part->unstored, &rows.column);
    for (uint64_t i = 0; i < rows.column.length; i++)
        PF_TRY(visit(searcher, (st_hit){.fragment = ST_UNSTORED, .position = i}, &rows, each, context, err));
    return SLUICE_OK;
}
