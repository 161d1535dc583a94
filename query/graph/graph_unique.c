/* See graph_unique.h. */
#include "query/graph/graph_unique.h"
#include "query/graph/graph_impl.h"
#include "query/graph/graph_statistics.h"
#include "store/read/key_text.h"
#include "store/rules/rule_check.h"

#define DEFINITION_ROWS  100000u /* a host checks them again for each later statement of the transaction */
#define HASHED_ROW_BYTES 128u

typedef struct check { /* of one row against one rule */
    qy_graph *graph;
    qy_ref row;
    const st_rule *added; /* by the statement */
    qy_names labels, properties;
    qy_value values[ST_KEY_MEMBERS_MAX];
    pf_arena arena; /* of the row */
    qy_refs found;
    sluice_error *err;
} check;

static sluice_status make_names(check *c, const char *const *texts, uint32_t count, qy_names *ret_names)
{
    PF_TRY(PF_ARENA_NEW(&c->arena, ret_names->items, count, c->err));
    for (uint32_t i = 0; i < count; i++)
        ret_names->items[i] = (qy_name){.text = texts[i], .length = (uint32_t)strlen(texts[i])};
    ret_names->count = count;
    return SLUICE_OK;
}

/* ---- the rows with a row's value ---- */

static sluice_status read_value(check *c, qy_value *values, bool *ret_has)
{
    PF_TRY(qy_row_matches(c->graph, c->row, &c->labels, ret_has, c->err));
    for (size_t i = 0; i < c->properties.count && *ret_has; i++) {
        PF_TRY(qy_row_property(c->graph, c->row, &c->properties.items[i], &c->arena, &values[i], c->err));
        *ret_has = values[i].kind != QY_NULL;
    }
    return SLUICE_OK;
}

static bool may_have_changed(const check *c, const qy_table *table, const qy_pending *row)
{
    for (size_t i = 0; i < c->properties.count; i++)
        if (qy_written_cell(row, qy_table_column(table, &c->properties.items[i])))
            return true;
    return qy_written_cell(row, table->extra_column) ||
           (c->labels.count > 0 && qy_written_cell(row, table->labels_column));
}

/* Has the pending row a value that it lacks in the snapshot? */
static sluice_status read_new_value(check *c, bool *ret_has)
{
    const qy_table *table = qy_table_of(c->graph, c->row);
    qy_pending *row = qy_pending_of(table, c->row.id);
    qy_value old[ST_KEY_MEMBERS_MAX];
    bool same = false;
    *ret_has = false;
    PF_TRY(may_have_changed(c, table, row) ? read_value(c, c->values, ret_has) : SLUICE_OK);
    if (!*ret_has || c->row.id & QY_NEW_ROW)
        return SLUICE_OK;
    row->hidden = true;
    const sluice_status status = read_value(c, old, &same);
    row->hidden = false;
    PF_TRY(status);
    for (size_t i = 0; i < c->properties.count && same; i++)
        same = qy_order(old[i], c->values[i]) == 0;
    *ret_has = !same;
    return SLUICE_OK;
}

static sluice_status find_value(check *c, const st_rule *rule, bool if_new)
{
    const st_scope *scope = &rule->scope;
    bool has = false;
    PF_TRY(make_names(c, scope->labels, scope->type ? 0 : scope->count, &c->labels));
    PF_TRY(make_names(c, rule->properties, rule->count, &c->properties));
    PF_TRY(if_new ? read_new_value(c, &has) : read_value(c, c->values, &has));
    if (!has)
        return SLUICE_OK;
    if (scope->type)
        return qy_table_find(c->graph, qy_table_of(c->graph, c->row), NULL, &c->properties, c->values, &c->found,
                             c->err);
    QY_EACH_TABLE (table, c->graph, scope->edges, &c->labels)
        if (st_rule_extent(rule, table->type) != ST_NO_ROWS)
            PF_TRY(qy_table_find(c->graph, table, &c->labels, &c->properties, c->values, &c->found, c->err));
    return SLUICE_OK;
}

/* Reading a stored number of these types can fail (query/value/convert.h). */
static bool is_left_to_commit(const st_rule *rule, const st_type_def *type)
{
    for (uint32_t i = 0; i < rule->count; i++) {
        const int column = st_type_find_property(type, rule->properties[i]);
        const st_type kind = column < 0 ? ST_STRING : st_type_kind(type->properties[column].type);
        if (kind == ST_UINT64 || kind == ST_DECIMAL)
            return true;
    }
    return false;
}

/* Sets c->found, which includes the row if it has a value. */
static sluice_status find_holders(check *c, const st_rule *rule, bool if_new)
{
    const st_type_def *type = qy_table_of(c->graph, c->row)->type;
    c->found.count = 0;
    return st_rule_extent(rule, type) == ST_NO_ROWS || is_left_to_commit(rule, type) ? SLUICE_OK
                                                                                     : find_value(c, rule, if_new);
}

/* ---- refusing ---- */

static sluice_status fail_key(const check *c)
{
    pf_buffer *text = &c->graph->text;
    qy_key key;
    text->length = key.count = 0;
    PF_TRY(qy_key_add_row(c->graph, &key, c->row, c->err));
    PF_TRY(st_key_to_json(key.columns, key.count, 0, text, c->err));
    return pf_fail_private(c->err, SLUICE_KEY_CONFLICT, "a key already exists", "%s %.*s already exists",
                           qy_table_of(c->graph, c->row)->type->name, (int)text->length, (const char *)text->data);
}

static sluice_status check_rule(check *c, const st_rule *rule, bool if_new)
{
    qy_graph *graph = c->graph;
    PF_TRY(find_holders(c, rule, if_new));
    if (c->found.count < 2)
        return SLUICE_OK;
    if (c->found.items[0].table == c->found.items[1].table && st_rule_is_key(rule, qy_table_of(graph, c->row)->type))
        return fail_key(c);
    graph->canonical.length = 0;
    for (uint32_t i = 0; i < rule->count; i++)
        PF_TRY(qy_add_canonical(graph, c->values[i], c->err));
    return st_fail_duplicate(rule, st_bytes_of(&graph->canonical), c->err);
}

static sluice_status check_rules(check *c, const qy_table *table)
{
    const st_schema *schema = c->graph->schema;
    qy_value labels;
    PF_TRY(qy_row_labels(c->graph, c->row, &c->arena, &labels, c->err));
    for (uint32_t i = 0; i <= labels.length; i++) {
        const qy_value name = i < labels.length ? labels.items[i] : qy_cstring(table->type->name);
        if (name.kind != QY_STRING)
            continue;
        QY_EACH_CONSTRAINT (rule, c->graph, schema, name)
            if (!schema->rules[rule].scope.type == (i < labels.length))
                PF_TRY(check_rule(c, &schema->rules[rule], true));
    }
    return SLUICE_OK;
}

/* ---- the declared keys of relationships, which include their endpoints and are no rules ---- */

static bool has_key(const st_type_def *type, const qy_pending *edge, const qy_pending *like)
{
    for (uint32_t i = 0; i < type->key_count; i++)
        if (qy_order(*qy_written_cell(edge, (int)type->key[i]), *qy_written_cell(like, (int)type->key[i])) != 0)
            return false;
    return !edge->deleted && qy_new_ends(edge)[0].node == qy_new_ends(like)[0].node &&
           qy_new_ends(edge)[1].node == qy_new_ends(like)[1].node;
}

static sluice_status check_edge_key(check *c, qy_table *table, qy_pending *edge)
{
    uint64_t hash = 0, place = QY_NO_ROW;
    const qy_value ends[] = {qy_node(qy_new_endpoint(table, edge->id, 0)),
                             qy_node(qy_new_endpoint(table, edge->id, 1))};
    PF_TRY(qy_hash_all(c->graph, ends, 2, &hash, c->err));
    for (uint32_t i = 0; i < table->type->key_count; i++) {
        const qy_value *member = qy_written_cell(edge, (int)table->type->key[i]);
        if (!member || member->kind == QY_NULL) /* a later statement may set it */
            return SLUICE_OK;
        PF_TRY(qy_hash_all(c->graph, member, 1, &hash, c->err));
    }
    PF_TRY(qy_locate_same_key(c->graph, qy_pending_ref(edge), &place, c->err));
    if (place != QY_NO_ROW && !qy_row_is_deleted(table, place)) {
        qy_use_table(c->graph, table, QY_LISTS); /* with ON ERROR, the statement goes on and commits */
        return fail_key(c);
    }
    const uint32_t tag = qy_hash_tag(hash);
    const qy_hashed_row *last = qy_hashed_rows_find(&table->edge_keys, tag);
    for (const qy_hashed_row *other = last; other; other = other->previous) {
        if (other->id != edge->id && has_key(table->type, qy_pending_of(table, other->id), edge))
            return fail_key(c);
        PF_TRY(qy_graph_step(c->graph, c->err));
    }
    return last && last->id == edge->id
               ? SLUICE_OK
               : qy_hashed_rows_add(&table->edge_keys, &c->graph->writes, tag, edge->id, c->err);
}

/* ---- declared tuples, which also hold for the stored rows that lack their type's labels ---- */

static sluice_status relax_tuple(check *c, qy_table *table, const st_unique *tuple)
{
    const st_type_def *type = table->type;
    const char *properties[ST_KEY_MEMBERS_MAX];
    bool labeled = true;
    for (uint32_t i = 0; i < tuple->count; i++)
        properties[i] = type->properties[tuple->properties[i]].name;
    const st_rule of_type = {
        .kind = ST_RULE_UNIQUE, .scope.type = type->name, .properties = properties, .count = tuple->count};
    PF_TRY(find_holders(c, &of_type, true));
    if (c->found.count < 2)
        return SLUICE_OK;
    PF_TRY(make_names(c, (const char *const *)(type->labeled ? type->labels.names : &type->name),
                      st_type_label_count(type), &c->labels));
    for (size_t i = 0; i < c->found.count && labeled; i++)
        PF_TRY(qy_row_matches(c->graph, c->found.items[i], &c->labels, &labeled, c->err));
    return labeled ? SLUICE_OK : qy_relax_rules(c->graph, table, (int)tuple->properties[0], c->err);
}

static sluice_status check_row(check *c, qy_pending *row, bool deferred)
{
    qy_table *table = qy_table_of(c->graph, qy_pending_ref(row));
    const bool may_lack_labels = table->rows > 0 && (uint32_t)table->labels_column < table->stored->property_count;
    c->row = qy_pending_ref(row);
    pf_arena_reset(&c->arena);
    for (uint32_t i = 0; may_lack_labels && i < table->type->unique_count; i++)
        if (!table->type->uniques[i].lookup && st_rules_can_relax(c->graph->schema, table->type, -1))
            PF_TRY(relax_tuple(c, table, &table->type->uniques[i]));
    if (deferred)
        return SLUICE_OK;
    if (table->type->edge && row->id & QY_NEW_ROW && !qy_is_keyless(table->type) && !st_has_generated_key(table->type))
        PF_TRY(check_edge_key(c, table, row));
    return check_rules(c, table);
}

/* ---- a new constraint ---- */

void qy_graph_note_definition(qy_graph *graph, const qy_rule_command *command)
{
    graph->definition = command;
}

static sluice_status check_any_row(qy_graph *graph, qy_ref row, void *context, bool *stop, sluice_error *err)
{
    check *c = context;
    (void)graph, (void)stop, (void)err;
    c->row = row;
    pf_arena_reset(&c->arena);
    return check_rule(c, c->added, false);
}

/* Many rows are left to the commit: without room for a hash table, each lookup would scan. */
static sluice_status check_definition(check *c, const qy_rule_command *command)
{
    const uint64_t rows = qy_graph_most_elements(c->graph, command->edges, &command->labels);
    if (rows > DEFINITION_ROWS || !qy_may_cache(c->graph, rows * HASHED_ROW_BYTES))
        return SLUICE_OK;
    const char *properties[ST_KEY_MEMBERS_MAX];
    st_rule like = {.kind = ST_RULE_UNIQUE,
                    .scope = {command->edges, .count = 1, .labels = &command->labels.items->text},
                    .properties = properties,
                    .option = ""};
    PF_ALWAYS(command->properties.count <= ST_KEY_MEMBERS_MAX);
    for (; like.count < command->properties.count; like.count++)
        properties[like.count] = command->properties.items[like.count].text;
    if (!(c->added = st_rules_find(c->graph->schema, &like, NULL))) /* it repeats a property */
        return SLUICE_OK;
    QY_EACH_TABLE (table, c->graph, command->edges, &command->labels)
        PF_TRY(qy_table_each(c->graph, table, check_any_row, c, c->err));
    return SLUICE_OK;
}

sluice_status qy_graph_check_unique(qy_graph *graph, bool deferred, sluice_error *err)
{
    const bool defines = graph->changes.constraints_added > 0 && graph->definition && !deferred;
    if (!defines && graph->unchecked.count == 0)
        return SLUICE_OK;
    check c = {.graph = graph, .err = err};
    sluice_status status;
    PF_GOTO(status, done, defines ? check_definition(&c, graph->definition) : SLUICE_OK);
    for (size_t i = 0; i < graph->unchecked.count; i++) {
        qy_pending *row = graph->unchecked.items[i];
        row->unchecked = false;
        PF_GOTO(status, done, row->deleted ? SLUICE_OK : check_row(&c, row, deferred));
        PF_GOTO(status, done, qy_graph_step(graph, err));
    }
    graph->unchecked.count = 0;
done:
    pf_arena_free(&c.arena);
    PF_ARRAY_FREE(&c.found);
    return status;
}
