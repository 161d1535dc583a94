/*
 * The operators that write. A change to null does nothing.
 */
#include "query/graph/graph_merge.h"
#include "query/graph/graph_unique.h"
#include "query/graph/increments.h"
#include "query/run/labels.h"

#define AN_ELEMENT "a node or relationship"

static sluice_status eval_properties(qy_run *run, const qy_op *op, const qy_element *element, qy_value *ret)
{
    *ret = qy_null();
    if (element->properties)
        PF_TRY(qy_eval_as(run, element->properties, QY_IS(QY_MAP), "a map of properties", ret));
    for (size_t i = 0; op->type == &qy_op_merge && ret->kind == QY_MAP && i < ret->length; i++) {
        const qy_entry *entry = &ret->entries[i];
        if (entry->value.kind != QY_NULL)
            continue;
        sluice_status status =
            qy_fail(run->cx.err, QY_SEMANTIC_ERROR, "MergeReadOwnWrites",
                    "MERGE cannot match or create the null property `%.*s`", (int)entry->key.length, entry->key.text);
        pf_hint(run->cx.err, "merge on the identifying properties only, and SET the others");
        return status;
    }
    return SLUICE_OK;
}

/* MERGE must be able to match what it creates, but a float32 rounds a value. */
static sluice_status check_matchable(qy_run *run, qy_ref made, qy_value properties)
{
    for (size_t i = 0; properties.kind == QY_MAP && i < properties.length; i++) {
        const qy_entry *entry = &properties.entries[i];
        qy_name name = {.text = entry->key.text, .length = entry->key.length};
        qy_value stored, equal;
        if (!qy_has_kind(entry->value, QY_IS(QY_FLOAT) | QY_IS(QY_LIST)))
            continue;
        PF_TRY(qy_graph_property(run->graph, made, &name, run->cx.arena, &stored, run->cx.err));
        PF_TRY(qy_equals(&run->cx, stored, entry->value, &equal));
        if (qy_order(stored, entry->value) == 0 || qy_is_true(equal))
            continue;
        sluice_status status = qy_fail(run->cx.err, QY_TYPE_ERROR, "InvalidPropertyType",
                                       "the property `%.*s` would change this value, so MERGE could never match it",
                                       (int)name.length, name.text);
        pf_hint(run->cx.err, "a float32 is rounded; give the value as it is stored, or SET it");
        return status;
    }
    return SLUICE_OK;
}

/* `sum` is NULL for CREATE. MERGE gets the sum of the element's terms there. */
static sluice_status initialize(qy_run *run, qy_ref made, qy_value properties, uint64_t *sum)
{
    if (properties.kind == QY_MAP)
        PF_TRY(qy_graph_set_all(run->graph, made, properties, false, run->cx.err));
    if (!sum)
        return SLUICE_OK;
    PF_TRY(check_matchable(run, made, properties));
    return qy_graph_sum_terms(run->graph, made, properties, sum, run->cx.err);
}

static bool has_dump_label(const qy_names *labels)
{
    for (size_t i = 0; i < labels->count; i++)
        if (qy_is_dump_label(&labels->items[i]))
            return true;
    return false;
}

static sluice_status add_lasting_labels(qy_run *run, const qy_names *labels, qy_names *lasting)
{
    for (size_t i = 0; i < labels->count; i++)
        if (!qy_is_dump_label(&labels->items[i]))
            PF_TRY(qy_names_add(run->cx.arena, lasting, labels->items[i], run->cx.err));
    return SLUICE_OK;
}

/* A dump creates a node under a temporary label, and gives it its own labels there or by a SET of the same statement. */
static sluice_status find_lasting_labels(qy_run *run, const qy_element *element, qy_names *lasting)
{
    PF_TRY(add_lasting_labels(run, &element->names, lasting));
    QY_EACH (clause, run->ast->query->branches.items[0].clauses)
        QY_EACH (update, (*clause)->updates) {
            const bool labels_variable = update->kind == QY_U_ADD_LABELS && update->target->kind == QY_X_VARIABLE;
            if (labels_variable && update->target->slot == element->slot)
                PF_TRY(add_lasting_labels(run, &update->names, lasting));
        }
    return SLUICE_OK;
}

static sluice_status create_node(qy_run *run, const qy_op *op, const qy_element *element, uint64_t *sum)
{
    qy_value *slot = &run->frame[element->slot], properties;
    qy_names labels, lasting = {0};
    qy_ref node;
    if (!element->declares)
        return slot->kind == QY_NODE ? SLUICE_OK
                                     : qy_fail_kind(run, "a node at the end of the new relationship", *slot);
    PF_TRY(eval_properties(run, op, element, &properties));
    PF_TRY(qy_eval_names(run, element->names, &element->computed, &labels));
    const bool is_of_dump = has_dump_label(&element->names);
    if (is_of_dump)
        PF_TRY(find_lasting_labels(run, element, &lasting));
    PF_TRY(qy_graph_create_node(run->graph, &labels, is_of_dump ? &lasting : NULL, &node, run->cx.err));
    *slot = qy_node(node);
    return initialize(run, node, properties, sum);
}

static sluice_status eval_type(qy_run *run, const qy_element *element, qy_names *ret)
{
    PF_TRY(qy_eval_names(run, element->names, &element->computed, ret));
    if (ret->count == 1)
        return SLUICE_OK;
    return qy_fail(run->cx.err, QY_ARGUMENT_ERROR, "NoSingleRelationshipType",
                   "a new relationship needs exactly one type, but the list has %zu", ret->count);
}

static sluice_status create_relationship(qy_run *run, const qy_op *op, const qy_element *element, uint64_t *sum)
{
    int ahead = element->direction == ST_IN ? -1 : 1;
    qy_value properties;
    qy_names type;
    qy_ref made;
    PF_TRY(eval_type(run, element, &type));
    PF_TRY(eval_properties(run, op, element, &properties));
    PF_TRY(qy_graph_create_relationship(run->graph, qy_ref_of(run->frame[element[-ahead].slot]), type.items,
                                        qy_ref_of(run->frame[element[ahead].slot]), &made, run->cx.err));
    run->frame[element->slot] = qy_relationship(made);
    return initialize(run, made, properties, sum);
}

/* The position of the element that creates the node at this one; SIZE_MAX if the node was bound before. */
static size_t find_creator(const qy_pattern *pattern, size_t at)
{
    const qy_element *elements = pattern->elements.items;
    for (size_t i = elements[at].declares ? at : 0; i <= at; i += 2)
        if (elements[i].declares && elements[i].slot == elements[at].slot)
            return i;
    return SIZE_MAX;
}

static uint32_t count_links(const qy_pattern *pattern)
{
    uint32_t count = 0;
    for (size_t i = 1; i < pattern->elements.count; i += 2)
        count += find_creator(pattern, i - 1) != SIZE_MAX || find_creator(pattern, i + 1) != SIZE_MAX;
    return count;
}

static sluice_status record_relationship(qy_run *run, const qy_pattern *pattern, size_t at, const uint64_t *sums,
                                         st_pattern_link *link)
{
    const qy_element *element = &pattern->elements.items[at];
    uint64_t sum = sums[at];
    for (unsigned end = 0; end < 2; end++) {
        const size_t node = find_creator(pattern, (element->direction == ST_IN) == end ? at - 1 : at + 1);
        link->creates[end] = node != SIZE_MAX;
        sum += link->creates[end] ? st_endpoint_term(sums[node], end) : 0;
    }
    const bool is_link = link->creates[0] || link->creates[1];
    const size_t relationships = pattern->elements.count / 2;
    const st_pattern_traits traits = {.undirected = element->direction == ST_BOTH,
                                      .partial = relationships > 1 && link->count < relationships};
    PF_TRY(qy_graph_record_pattern(run->graph, qy_ref_of(run->frame[element->slot]), sum, is_link ? link : NULL, traits,
                                   run->cx.err));
    link->position += is_link;
    return SLUICE_OK;
}

static sluice_status create(qy_run *run, const qy_op *op, const qy_pattern *pattern)
{
    const qy_element *elements = pattern->elements.items;
    st_pattern_link link = {0};
    uint64_t *sums = NULL;
    if (op->type == &qy_op_merge) {
        PF_TRY(PF_ARENA_NEW(run->cx.arena, sums, pattern->elements.count, run->cx.err));
        link.count = count_links(pattern);
    }
    for (size_t i = 0; i < pattern->elements.count; i += 2) {
        PF_TRY(qy_tick(run, 1));
        PF_TRY(create_node(run, op, &elements[i], sums ? &sums[i] : NULL));
        if (i == 0)
            continue;
        PF_TRY(create_relationship(run, op, &elements[i - 1], sums ? &sums[i - 1] : NULL));
        PF_TRY(sums ? record_relationship(run, pattern, i - 1, sums, &link) : SLUICE_OK);
    }
    if (sums && pattern->elements.count == 1)
        PF_TRY(qy_graph_record_pattern(run->graph, qy_ref_of(run->frame[elements->slot]), *sums, NULL,
                                       (st_pattern_traits){0}, run->cx.err));
    return pattern->symbol ? qy_eval(run, pattern->path, &run->frame[pattern->slot]) : SLUICE_OK;
}

static sluice_status locate_failure(qy_run *run, const qy_update *update, sluice_status status)
{
    if (status != SLUICE_OK && (update->target || update->pattern))
        qy_locate(run->cx.err, run->ast->text, run->ast->length,
                  update->target ? update->target->at : update->pattern->at);
    return status;
}

typedef struct assignment {
    qy_value element, value;
    qy_name computed, *name; /* NULL if the element is null */
} assignment;

static sluice_status eval_assignment(qy_run *run, const qy_update *update, assignment *ret)
{
    qy_expr *target = update->target;
    qy_value key;
    PF_TRY(qy_eval_as(run, target->args.items[0], QY_ENTITIES, AN_ELEMENT, &ret->element));
    if (ret->element.kind == QY_NULL)
        return SLUICE_OK;
    ret->name = &target->name;
    if (target->kind != QY_X_PROPERTY) {
        PF_TRY(qy_eval(run, target->args.items[1], &key));
        if (key.kind != QY_STRING)
            return qy_fail_kind(run, "the name of a property", key);
        ret->computed = (qy_name){.text = key.text, .length = key.length};
        ret->name = &ret->computed;
    }
    return qy_eval(run, update->value, &ret->value);
}

/* A value that is no number accumulates only by additions, as a list or a date does. A call of toLower can be repeated. */
static bool may_accumulate(const qy_update *update, qy_value value)
{
    return qy_has_kind(value, QY_NUMBERS) || (update->follows_addition && value.kind != QY_NULL);
}

static sluice_status store_assignment(qy_run *run, const qy_update *update, const assignment *a)
{
    const qy_ref element = qy_ref_of(a->element);
    const bool is_number = qy_has_kind(a->value, QY_NUMBERS);
    if (is_number && (update->is_increment || (update->is_first_increment && qy_is_new(element))))
        return qy_graph_increment(run->graph, element, a->name, a->value, run->cx.err);
    if (a->value.kind == QY_NULL)
        PF_TRY(qy_check_removal(run, element, a->name, update->value));
    PF_TRY(qy_graph_set(run->graph, element, a->name, a->value, run->cx.err));
    if (!may_accumulate(update, a->value) || (!update->is_increment && update->sources.count == 0))
        return SLUICE_OK;
    return qy_note_derived(run->graph, element, a->name, a->value, run->cx.err);
}

/* All values are computed before the first is stored, so `SET n.a = n.b, n.b = n.a` swaps. */
static sluice_status assign(qy_run *run, const qy_update *updates, size_t count)
{
    assignment only = {0}, *all = &only;
    if (count > 1)
        PF_TRY(PF_ARENA_NEW(run->cx.arena, all, count, run->cx.err));
    for (size_t i = 0; i < count; i++)
        PF_TRY(locate_failure(run, &updates[i], eval_assignment(run, &updates[i], &all[i])));
    for (size_t i = 0; i < count; i++) {
        if (all[i].name)
            PF_TRY(locate_failure(run, &updates[i], store_assignment(run, &updates[i], &all[i])));
        PF_TRY(qy_tick(run, 1));
    }
    return SLUICE_OK;
}

static sluice_status note_entry(qy_run *run, const qy_update *update, qy_ref element, qy_value key, qy_value value)
{
    if (!may_accumulate(update, value))
        return SLUICE_OK;
    return qy_note_derived(run->graph, element, &(qy_name){.text = key.text, .length = key.length}, value, run->cx.err);
}

/* Notes the entries of an assigned map that this read may have supplied with their former values. */
static sluice_status note_derived_entries(qy_run *run, const qy_update *update, qy_ref element, qy_value map,
                                          const qy_expr *read)
{
    if (read->kind == QY_X_PROPERTY) {
        const qy_value key = qy_string(read->name.text, read->name.length);
        const qy_value *value = qy_map_find(map, key);
        return value ? note_entry(run, update, element, key, *value) : SLUICE_OK;
    }
    for (uint32_t i = 0; qy_may_read_any_property(read) && i < map.length; i++)
        PF_TRY(note_entry(run, update, element, map.entries[i].key, map.entries[i].value));
    return SLUICE_OK;
}

static sluice_status set_properties(qy_run *run, const qy_update *update)
{
    qy_value element, map;
    PF_TRY(qy_eval_as(run, update->target, QY_ENTITIES, AN_ELEMENT, &element));
    if (element.kind == QY_NULL)
        return SLUICE_OK;
    PF_TRY(qy_eval(run, update->value, &map));
    if (qy_has_kind(map, QY_ENTITIES))
        PF_TRY(qy_graph_properties(run->graph, qy_ref_of(map), QY_READ_VALUES, run->cx.arena, &map, run->cx.err));
    if (map.kind != QY_MAP)
        return qy_fail_kind(run, "a map of properties", map);
    PF_TRY(qy_check_removals(run, qy_ref_of(element), map, update->value));
    PF_TRY(qy_graph_set_all(run->graph, qy_ref_of(element), map, update->kind == QY_U_REPLACE, run->cx.err));
    QY_EACH (read, update->sources)
        PF_TRY(note_derived_entries(run, update, qy_ref_of(element), map, *read));
    return SLUICE_OK;
}

static sluice_status set_labels(qy_run *run, const qy_update *update)
{
    qy_value node;
    PF_TRY(qy_eval_as(run, update->target, QY_IS(QY_NODE), "a node", &node));
    qy_names labels = {0};
    if (node.kind == QY_NODE)
        PF_TRY(qy_eval_names(run, update->names, &update->computed, &labels));
    QY_EACH (label, labels)
        PF_TRY(qy_graph_set_label(run->graph, qy_ref_of(node), label, update->kind == QY_U_ADD_LABELS, run->cx.err));
    return SLUICE_OK;
}

static sluice_status delete_value(qy_run *run, qy_value value, bool detach)
{
    PF_TRY(qy_tick(run, 1));
    if (qy_has_kind(value, QY_ENTITIES))
        return qy_graph_delete(run->graph, qy_ref_of(value), detach, run->cx.err);
    if (value.kind != QY_PATH && value.kind != QY_LIST)
        return value.kind == QY_NULL ? SLUICE_OK : qy_fail_kind(run, "a node, relationship or path to delete", value);
    for (size_t i = 0; i < value.length; i++)
        PF_TRY(delete_value(run, value.items[i], detach));
    return SLUICE_OK;
}

static sluice_status change_rule(qy_run *run, const qy_update *update)
{
    qy_value options = qy_null(), given, *name = update->target ? &given : NULL;
    PF_TRY(name ? qy_eval(run, update->target, name) : SLUICE_OK);
    if (update->kind == QY_U_DROP_RULE)
        return qy_graph_drop_rule(run->graph, update->rule, name, run->cx.err);
    PF_TRY(update->value ? qy_eval(run, update->value, &options) : SLUICE_OK);
    qy_graph_note_definition(run->graph, update->rule);
    return qy_graph_create_rule(run->graph, update->rule, name, options, run->cx.err);
}

static sluice_status apply_update(qy_run *run, const qy_op *op, const qy_update *update)
{
    qy_value value;
    switch (update->kind) {
    case QY_U_CREATE:
        return create(run, op, update->pattern);
    case QY_U_REPLACE:
    case QY_U_EXTEND:
        return set_properties(run, update);
    case QY_U_ADD_LABELS:
    case QY_U_REMOVE_LABELS:
        return set_labels(run, update);
    case QY_U_DELETE:
    case QY_U_DETACH_DELETE:
        PF_TRY(qy_eval(run, update->target, &value));
        return delete_value(run, value, update->kind == QY_U_DETACH_DELETE);
    default:
        return change_rule(run, update);
    }
}

static sluice_status apply_updates(qy_run *run, const qy_op *op, const qy_updates *updates)
{
    for (size_t first = 0, end = 1; first < updates->count; first = end++) {
        const qy_update *update = &updates->items[first];
        while (end < updates->count && updates->items[end].continues)
            end++;
        if (update->kind == QY_U_SET_PROPERTY) {
            PF_TRY(assign(run, update, end - first));
        } else {
            PF_TRY(locate_failure(run, update, apply_update(run, op, update)));
            PF_TRY(qy_tick(run, 1));
        }
    }
    return SLUICE_OK;
}

static sluice_status update_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    (void)s, (void)keep;
    return apply_updates(run, op, &op->clause->updates);
}

const qy_op_type qy_op_update = {"Update", .row = update_row};

/* An empty list of types would match any relationship. */
static sluice_status merge_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    const qy_pattern *pattern = op->clause->patterns.items;
    qy_names type;
    for (size_t i = 1; i < pattern->elements.count; i += 2)
        PF_TRY(eval_type(run, &pattern->elements.items[i], &type));
    return qy_start_inner(run, op, s, keep);
}

/* Each input row is matched against the graph as the earlier rows have left it. */
static sluice_status merge_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    PF_TRY(qy_pull(run, op->inner.items[0], found));
    run->cx.arena = &s->row;
    if (s->count++ > 0 && !*found)
        return SLUICE_OK;
    const qy_updates *updates = *found ? &op->clause->on_match : &op->clause->updates;
    *found = true;
    return apply_updates(run, op, updates);
}

const qy_op_type qy_op_merge = {"Merge", .row = merge_row, .step = merge_step};
