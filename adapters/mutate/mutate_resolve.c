/*
 * Resolving a text (mutate_names.h). Each record is written again with its type, its keys, and the hidden properties that
 * carry its labels. The schema grows as it would for a statement, except that it gets no new label and no new column.
 */
#include "adapters/mutate/mutate_names.h"
#include "store/labels/element_text.h"
#include "store/labels/source.h"
#include "store/schema/extra.h"
#include "store/schema/grow.h"
#include "store/schema/pattern_ids.h"
#include "store/schema/placement.h"
#include "store/value/scalar.h"
#include <inttypes.h>
#include <stdio.h>

#define RECORD_DEPTH (ST_JSON_VALUE_DEPTH + 2)

typedef struct resolver {
    mut_names names;
    mut_resolved *out;
    PF_ARRAY(st_source *) sources; /* of the base's schema */
    bool helps;                    /* a record or the schema has changed */
    pf_arena scratch;              /* for one record */
} resolver;

typedef struct draft {
    st_node root, set; /* copies, whose members are copies too */
    const char *op;
    const st_source *source;
    uint64_t table;      /* 0: the record stays as it is */
    const char *ends[2]; /* the keys of an edge's endpoints; NULL: not understood */
    bool is_dropped;
} draft;

/* ---- editing a record ---- */

/* Text that is written as it is. */
static st_node raw(const char *json)
{
    return (st_node){ST_NODE_NUMBER, .text = json, .length = strlen(json)};
}

static st_node string(const char *text)
{
    return (st_node){ST_NODE_STRING, .text = text, .length = strlen(text)};
}

/* Replaces or appends a member of a copy; without a name, appends an element. */
static sluice_status put(resolver *all, st_node *parent, const char *name, st_node value, sluice_error *err)
{
    const st_node **link = &parent->first;
    st_node *copy;
    while (*link && (!name || strcmp((*link)->name, name) != 0))
        link = &((st_node *)(uintptr_t)*link)->next;
    PF_TRY(PF_ARENA_NEW(&all->scratch, copy, 1, err));
    *copy = value;
    copy->name_length = name && name != value.name ? strlen(name) : value.name_length;
    copy->name = name;
    copy->next = *link ? (*link)->next : NULL;
    copy->position = *link ? (*link)->position : parent->count++;
    *link = copy;
    return SLUICE_OK;
}

static sluice_status put_missing(resolver *all, st_node *object, const st_node *members, sluice_error *err)
{
    for (const st_node *member = members ? members->first : NULL; member; member = member->next)
        if (!st_node_member(object, member->name))
            PF_TRY(put(all, object, member->name, *member, err));
    return SLUICE_OK;
}

static bool is_op(const draft *record, const char *op)
{
    return strcmp(record->op, op) == 0;
}

static bool makes(const draft *record)
{
    return is_op(record, "insert") || is_op(record, "upsert");
}

static mut_naming naming_of(const st_source *source)
{
    if (!source || source->type)
        return MUT_BY_TYPE;
    return source->name[0] == ':' || (source->scope.edges && !source->alias) ? MUT_BY_LABEL : MUT_BY_ALIAS;
}

/* For a type of a closed schema, an invalid or missing key stays that fault. Only an object gives a unique value. */
static bool is_only_key(const draft *record, const st_node *name)
{
    return record->source->type && !record->source->schema->open && (!name || name->kind != ST_NODE_OBJECT);
}

/* ---- the schema ---- */

static const st_type_def *type_of(const resolver *all, uint64_t table)
{
    return st_schema_find_table(all->names.schema, table);
}

static sluice_status begin_growth(resolver *all, sluice_error *err)
{
    if (!all->out->grown)
        PF_TRY(st_schema_copy(all->names.schema, &all->out->grown, err));
    all->names.schema = all->out->grown;
    all->helps = true;
    return SLUICE_OK;
}

/* NULL if the name means nothing of this kind. */
static sluice_status find_source(resolver *all, const st_node *name, bool edges, const st_source **ret_source,
                                 sluice_error *err)
{
    st_source *source = NULL;
    *ret_source = NULL;
    if (!name || name->kind != ST_NODE_STRING)
        return SLUICE_OK;
    for (size_t i = 0; i < all->sources.count && !*ret_source; i++)
        if (all->sources.items[i]->scope.edges == edges && strcmp(all->sources.items[i]->name, name->text) == 0)
            *ret_source = all->sources.items[i];
    PF_TRY(PF_ARRAY_RESERVE(&all->sources, 1, err));
    if (!*ret_source)
        PF_TRY(st_source_find(all->names.job->schema, name->text, edges ? ST_WANT_EDGES : ST_WANT_NODES, &source, err));
    if (source && source->scope.edges == edges)
        *ret_source = all->sources.items[all->sources.count++] = source;
    else
        st_source_close(source);
    return SLUICE_OK;
}

static sluice_status make_room(resolver *all, uint64_t table, const st_node *member, sluice_error *err)
{
    const int property = st_extra_property(type_of(all, table), member);
    if (!st_spill_needs_growth(all->names.schema, type_of(all, table), property))
        return SLUICE_OK;
    PF_TRY(begin_growth(all, err));
    return st_schema_allow_spill(all->out->grown, table, property, err);
}

/* ---- nodes ---- */

static sluice_status refuse_missing(resolver *all, sluice_status code, const char *before, const char *kind,
                                    const st_node *name, sluice_error *err)
{
    mut_job *job = all->names.job;
    pf_buffer *json = &all->names.json;
    json->length = 0;
    PF_TRY(st_node_write(name, RECORD_DEPTH, json, err));
    mut_fault(job, job->record, code, "%sthere is no %s %.*s", before, kind, (int)json->length,
              (const char *)json->data);
    mut_hint(job, "give a key, or a unique value that the element has before this line; SHOW CONSTRAINTS lists those");
    return SLUICE_OK;
}

static sluice_status miss(resolver *all, draft *record, const char *kind, const st_node *name, sluice_error *err)
{
    const st_node *absent = st_node_member(&record->root, "absent");
    all->helps = true;
    if (!is_op(record, "assert"))
        return refuse_missing(all, makes(record) ? SLUICE_CONSTRAINT_ENDPOINT : SLUICE_NOT_FOUND, "", kind, name, err);
    record->is_dropped = absent && absent->kind == ST_NODE_BOOL && absent->boolean;
    return record->is_dropped
               ? SLUICE_OK
               : refuse_missing(all, SLUICE_WRITE_CONFLICT, "the assertion does not hold: ", kind, name, err);
}

/* Unless the record sets them itself. */
static sluice_status put_labels(resolver *all, draft *record, st_node labels, sluice_error *err)
{
    return st_node_member(&record->set, ST_PROPERTY_LABELS) ? SLUICE_OK
                                                            : put(all, &record->set, ST_PROPERTY_LABELS, labels, err);
}

static sluice_status place_node(resolver *all, draft *record, sluice_error *err)
{
    const st_scope *scope = &record->source->scope;
    const st_type_def *type = st_node_type_for(all->names.schema, scope->labels, scope->count);
    st_node labels = {.kind = ST_NODE_ARRAY};
    record->table = type ? type->table : 0;
    if (!type && all->names.schema->open) {
        PF_TRY(begin_growth(all, err));
        PF_TRY(st_schema_place_node(all->out->grown, scope->labels, scope->count, &record->table, err));
        type = type_of(all, record->table);
    }
    if (!type || st_type_is_exactly(type, scope))
        return SLUICE_OK;
    for (uint32_t i = 0; i < scope->count; i++)
        PF_TRY(put(all, &labels, NULL, string(scope->labels[i]), err));
    return put_labels(all, record, labels, err);
}

/* The unique value by which a new node was sought becomes its own. */
static sluice_status keep_name(resolver *all, draft *record, const st_node *name, const st_rule *rule,
                               sluice_error *err)
{
    mut_job *job = all->names.job;
    if (name->kind == ST_NODE_OBJECT)
        return put_missing(all, &record->set, name, err);
    if (rule)
        return st_node_member(&record->set, rule->properties[0])
                   ? SLUICE_OK
                   : put(all, &record->set, rule->properties[0], *name, err);
    mut_fault(job, job->record, SLUICE_INPUT_SYNTAX, "the new element has several unique properties");
    mut_hint(job, "say which one \"key\" gives, as in {\"name\": \"Ada\"}");
    return SLUICE_OK;
}

/* Sets match->node, unless the new node has no key. `name` may be NULL. */
static sluice_status create_node(resolver *all, draft *record, const st_node *name, mut_match *match, sluice_error *err)
{
    const mut_job *job = all->names.job;
    char id[24];
    if (!record->source->type)
        PF_TRY(place_node(all, record, err));
    if (!record->table)
        return SLUICE_OK;
    const st_type_def *type = type_of(all, record->table);
    const bool generates = st_has_generated_key(type);
    if (name && type->key_count > 0 && !(generates && match->by_value && record->source->name[0] == ':'))
        PF_TRY(mut_node_by_key(&all->names, type, name, false, &match->node, err));
    if (name && !match->node && !match->by_value)
        return SLUICE_OK;
    if (name && !match->node)
        PF_TRY(keep_name(all, record, name, match->rule, err));
    if (!match->node)
        PF_TRY(mut_node_by_key(&all->names, type, &record->set, true, &match->node, err));
    (void)snprintf(id, sizeof id, "%" PRId64, mut_generated_id(job));
    if (!match->node && generates && (match->by_value || is_op(record, "insert")))
        PF_TRY(mut_node_by_key(&all->names, type, (st_node[]){raw(id)}, false, &match->node, err));
    if (!match->node && !match->by_value)
        return SLUICE_OK;
    if (name) /* an empty member is not written */
        PF_TRY(put(all, &record->root, "key", raw(""), err));
    return put(all, &record->root, "op", string("insert"), err); /* a node without the labels may have the key */
}

/* `given` is a value of `_labels`. The model refuses an invalid one. */
static sluice_status follow_labels(resolver *all, mut_node *node, const st_node *given, sluice_error *err)
{
    const st_type_def *type = type_of(all, node->table);
    const uint32_t count = given->kind == ST_NODE_ARRAY ? given->count : st_type_label_count(type);
    const st_node *item = given->kind == ST_NODE_ARRAY ? given->first : NULL;
    const char **labels;
    st_scope *scope;
    PF_TRY(PF_ARENA_NEW(&all->names.arena, labels, count, err));
    PF_TRY(PF_ARENA_NEW(&all->names.arena, scope, 1, err));
    for (uint32_t i = 0; i < count; i++, item = item ? item->next : NULL) {
        const char *label = !item ? st_type_label(type, i) : item->kind == ST_NODE_STRING ? item->text : "";
        if (!(labels[i] = pf_arena_copy(&all->names.arena, label, strlen(label))))
            return pf_fail_memory(err);
    }
    *scope = (st_scope){.count = count, .labels = labels};
    node->labels = scope;
    return SLUICE_OK;
}

static sluice_status list_labels(resolver *all, const mut_node *node, st_labels *labels, sluice_error *err)
{
    pf_buffer *stored = &all->names.value;
    for (uint32_t i = 0; node->labels && i < node->labels->count; i++)
        PF_TRY(st_labels_add(labels, node->labels->labels[i], err));
    if (node->labels)
        return SLUICE_OK;
    PF_TRY(node->life == 0 ? st_element_labels(node->row, stored, err)
                           : st_row_labels(type_of(all, node->table), (st_datum){0}, stored, err));
    for (size_t at = 0; at < stored->length; at += strlen((const char *)stored->data + at) + 1)
        PF_TRY(st_labels_add(labels, (const char *)stored->data + at, err));
    return SLUICE_OK;
}

/* Sets `_labels` to those of the node and of the record. The caller frees `labels`. */
static sluice_status add_labels(resolver *all, draft *record, const mut_node *node, st_labels *labels,
                                sluice_error *err)
{
    const st_scope *scope = &record->source->scope;
    mut_job *job = all->names.job;
    st_node list = {.kind = ST_NODE_ARRAY};
    if (node->in_doubt) {
        mut_fault(job, job->record, SLUICE_INPUT_SYNTAX, "an earlier line may or may not have changed this node");
        mut_hint(job, "add its labels in a later mutation");
    }
    PF_TRY(list_labels(all, node, labels, err));
    for (uint32_t i = 0; i < scope->count; i++) {
        PF_TRY(st_labels_add(labels, scope->labels[i], err));
        if (st_type_may_have_label(type_of(all, node->table), scope->labels[i]))
            continue;
        PF_TRY(begin_growth(all, err));
        PF_TRY(st_schema_allow_label(all->out->grown, node->table, scope->labels[i], err));
    }
    for (uint32_t i = 0; i < labels->count; i++) {
        const char *label = pf_arena_copy(&all->scratch, labels->names[i], strlen(labels->names[i]));
        PF_TRY(label ? put(all, &list, NULL, string(label), err) : pf_fail_memory(err));
    }
    return put_labels(all, record, list, err);
}

/* As in a load, an upsert of several labels also takes a node that has only some, and adds the others. */
static sluice_status match_partly(resolver *all, draft *record, const st_node *name, mut_match *match,
                                  sluice_error *err)
{
    st_scope some = record->source->scope;
    st_labels labels = {0};
    if (some.count < 2 || naming_of(record->source) != MUT_BY_LABEL || !all->names.schema->open)
        return SLUICE_OK;
    some.any = true;
    PF_TRY(name ? mut_node_by_name(&all->names, &some, name, match, err)
                : mut_node_by_values(&all->names, &some, &record->set, match, err));
    const sluice_status status = match->node ? add_labels(all, record, match->node, &labels, err) : SLUICE_OK;
    st_labels_free(&labels);
    return status;
}

static sluice_status follow(resolver *all, draft *record, mut_node *node, sluice_error *err)
{
    const bool is_conditional = st_node_member(&record->root, "if") != NULL;
    const st_node *labels = st_node_member(&record->set, ST_PROPERTY_LABELS);
    record->table = node->table;
    if (makes(record) && !node->exists) {
        node->exists = true;
        node->in_doubt = false;
        node->life = all->names.job->record;
        node->labels = record->source->type ? NULL : &record->source->scope;
    }
    if (is_op(record, "delete")) {
        node->in_doubt |= is_conditional;
        node->exists &= is_conditional;
    }
    node->in_doubt |= labels && is_conditional;
    if (labels && !is_conditional && !record->source->scope.edges)
        PF_TRY(follow_labels(all, node, labels, err));
    return mut_node_set(&all->names, node, &record->set, is_conditional, err);
}

static sluice_status resolve_node(resolver *all, draft *record, sluice_error *err)
{
    const st_source *source = record->source;
    const st_node *key = st_node_member(&record->root, "key"),
                  *name = key ? key : st_node_member(&record->root, "_row_id");
    mut_match match = {0};
    if (source->type && (name || makes(record)))
        PF_TRY(mut_node_by_key(&all->names, source->type, name ? name : &record->set, !name, &match.node, err));
    if (match.node)
        return follow(all, record, match.node, err);
    if (is_only_key(record, name))
        return SLUICE_OK;
    if (name)
        PF_TRY(mut_node_by_name(&all->names, &source->scope, name, &match, err));
    else if (is_op(record, "upsert"))
        PF_TRY(mut_node_by_values(&all->names, &source->scope, &record->set, &match, err));
    if (!match.node && is_op(record, "upsert"))
        PF_TRY(match_partly(all, record, name, &match, err));
    all->helps |= match.by_value;
    if (!match.node && makes(record))
        PF_TRY(create_node(all, record, name, &match, err));
    else if (!match.node && name && (match.by_value || !source->type))
        return miss(all, record, source->name, name, err);
    else if (match.node && is_op(record, "upsert") && type_of(all, match.node->table)->key_count == 0)
        PF_TRY(put(all, &record->root, "op", string("update"), err));
    if (match.node && name == key)
        PF_TRY(put(all, &record->root, "key", raw(match.node->key), err));
    return match.node ? follow(all, record, match.node, err) : SLUICE_OK;
}

/* ---- relationships ---- */

/* *ret_table is 0 if the endpoint is not understood, or missing. */
static sluice_status resolve_end(resolver *all, draft *record, unsigned end, uint64_t *ret_table, sluice_error *err)
{
    const char *member = end == 0 ? "from" : "to";
    const st_type_def *edge = record->source->type;
    const st_source *among = record->source->ends[end];
    const st_type_def *type = edge    ? &record->source->schema->types[end == 0 ? edge->from : edge->to]
                              : among ? among->type
                                      : NULL;
    const st_node *name = st_node_member(&record->root, member);
    mut_match match = {0};
    if (!name)
        return SLUICE_OK;
    if (type)
        PF_TRY(mut_node_by_key(&all->names, type, name, false, &match.node, err));
    if (type && (match.node || is_only_key(record, name))) {
        *ret_table = type->table;
        record->ends[end] = match.node ? match.node->key : NULL;
        return SLUICE_OK;
    }
    if (!type && name->kind == ST_NODE_OBJECT && name->count == 2 && st_node_member(name, "key") &&
        st_node_member(name, "node")) {
        PF_TRY(find_source(all, st_node_member(name, "node"), false, &among, err));
        name = among ? st_node_member(name, "key") : name;
    }
    PF_TRY(mut_node_by_name(&all->names, among ? &among->scope : &(st_scope){.type = type ? type->name : NULL}, name,
                            &match, err));
    all->helps |= match.by_value;
    if (!match.node)
        return match.by_value || !edge ? miss(all, record,
                                              among  ? among->name
                                              : type ? type->name
                                                     : "node",
                                              name, err)
                                       : SLUICE_OK;
    *ret_table = match.node->table;
    record->ends[end] = match.node->key;
    return put(all, &record->root, member, raw(match.node->key), err);
}

#define ID_BYTES 24

/* The `_id` that the record gives, written to `room`, or NULL. */
static const char *given_id(const draft *record, const st_node *key, char room[ID_BYTES])
{
    const st_node *id = key || !makes(record) ? key : &record->set;
    int64_t number;
    if (id && id->kind == ST_NODE_OBJECT)
        id = st_node_member(id, ST_PROPERTY_ID);
    else if (id && id->kind == ST_NODE_ARRAY && id->count == 1)
        id = id->first;
    if (!id || (id->kind != ST_NODE_NUMBER && id->kind != ST_NODE_STRING) ||
        st_parse_i64(id->text, id->length, &number) != ST_PARSE_OK)
        return NULL;
    (void)snprintf(room, ID_BYTES, "%" PRId64, number);
    return room;
}

/* By `_id`, a unique value or its endpoints, in this order. The endpoints must fit if they are given. */
static sluice_status find_edge(resolver *all, const draft *record, const st_node *key, const char *id, mut_match *match,
                               sluice_error *err)
{
    const st_scope *scope = &record->source->scope;
    const char *const *ends = record->ends;
    if (id && ends[0] && !is_op(record, "insert"))
        PF_TRY(mut_edges_between(&all->names, scope, record->table, ends, id, match, err));
    if (match->node || (id && (!key || naming_of(record->source) != MUT_BY_LABEL)))
        return SLUICE_OK;
    if (key)
        PF_TRY(mut_node_by_name(&all->names, scope, key, match, err));
    else if (is_op(record, "upsert"))
        PF_TRY(mut_node_by_values(&all->names, scope, &record->set, match, err));
    const mut_node *edge = match->node;
    if (edge && ends[0] &&
        (edge->table != record->table || strcmp(edge->ends[0], ends[0]) != 0 || strcmp(edge->ends[1], ends[1]) != 0))
        match->node = NULL;
    return key || match->by_value || !ends[0] || is_op(record, "insert")
               ? SLUICE_OK
               : mut_edges_between(&all->names, scope, record->table, ends, NULL, match, err);
}

/* An upsert by endpoints gives the `_id` that MERGE would. */
static sluice_status create_edge(resolver *all, draft *record, const st_node *key, const char *id, mut_match *match,
                                 sluice_error *err)
{
    uint64_t number = (uint64_t)mut_generated_id(all->names.job);
    char text[ID_BYTES];
    if (key && match->by_value)
        PF_TRY(keep_name(all, record, key, match->rule, err));
    if (!id && !match->by_value && is_op(record, "upsert")) {
        const char *label =
            record->source->type ? st_type_label(record->source->type, 0) : record->source->scope.labels[0];
        number = st_pattern_id(st_pattern_term(label, strlen(label), NULL, 0), number);
    }
    (void)snprintf(text, sizeof text, "%" PRIu64, number);
    PF_TRY(mut_edge_by_id(&all->names, record->table, record->ends, id && !match->by_value ? id : text, &match->node,
                          err));
    return put(all, &record->root, "op", string("insert"), err); /* an edge of another label may have the key */
}

/* The record has both endpoints or none. The model identifies the edges of a type without `_id`. */
static sluice_status identify_edge(resolver *all, draft *record, sluice_error *err)
{
    const st_node *key = st_node_member(&record->root, "key");
    const st_type_def *named = record->source->type;
    char room[ID_BYTES];
    const char *id = given_id(record, key, room);
    mut_match match = {0};
    if ((record->table && !st_has_generated_key(type_of(all, record->table))) ||
        (named && !id && (named->shared || !all->names.schema->open) && !is_op(record, "insert")))
        return SLUICE_OK;
    PF_TRY(find_edge(all, record, key, id, &match, err));
    all->helps |= !id && !is_op(record, "insert");
    if (!match.node && (record->ends[0] ? key && !id && !match.by_value : !match.by_value || makes(record))) {
        if (!record->table && record->source->part_count > 0 && !st_node_member(&record->root, "_row_id"))
            record->table = record->source->parts->type->table; /* the model asks for the endpoints */
        return SLUICE_OK;
    }
    if (!match.node && !makes(record))
        return miss(all, record, "such relationship of the type", (st_node[]){string(record->source->name)}, err);
    if (!match.node)
        PF_TRY(create_edge(all, record, key, id, &match, err));
    PF_TRY(put(all, &record->root, "from", raw(match.node->ends[0]), err));
    PF_TRY(put(all, &record->root, "to", raw(match.node->ends[1]), err));
    PF_TRY(put(all, &record->root, "key", raw(match.node->key), err));
    return follow(all, record, match.node, err);
}

static sluice_status resolve_edge(resolver *all, draft *record, sluice_error *err)
{
    uint64_t ends[2] = {0};
    for (unsigned end = 0; end < 2; end++)
        PF_TRY(resolve_end(all, record, end, &ends[end], err));
    const bool has_keys = record->ends[0] && record->ends[1];
    if (has_keys
            ? record->source->type != NULL
            : !record->source->alias && !st_node_member(&record->root, "from") && !st_node_member(&record->root, "to"))
        return identify_edge(all, record, err);
    if (record->source->type || !ends[0] || !ends[1])
        return SLUICE_OK;
    const char *label = record->source->scope.labels[0];
    const st_type_def *type = st_edge_type_for(all->names.schema, label, ends[0], ends[1]);
    if (type) {
        record->table = type->table;
    } else if (makes(record) && all->names.schema->open) {
        PF_TRY(begin_growth(all, err));
        PF_TRY(st_schema_place_edge(all->out->grown, label, ends[0], ends[1], &record->table, err));
    } else {
        return miss(all, record, "relationship between such nodes of the type", (st_node[]){string(label)}, err);
    }
    if (has_keys)
        PF_TRY(identify_edge(all, record, err));
    return makes(record) && type_of(all, record->table)->shared
               ? put(all, &record->set, ST_PROPERTY_LABEL, string(label), err)
               : SLUICE_OK;
}

/* ---- records ---- */

static sluice_status write_record(resolver *all, draft *record, sluice_error *err)
{
    st_node root = {.kind = ST_NODE_OBJECT};
    for (const st_node *member = record->set.first; member && all->names.schema->open; member = member->next)
        if (member->kind != ST_NODE_NULL && mut_spills(type_of(all, record->table), member, naming_of(record->source)))
            PF_TRY(make_room(all, record->table, member, err));
    for (const st_node *member = record->root.first; member; member = member->next)
        if (member->kind != ST_NODE_NUMBER || member->length > 0)
            PF_TRY(put(all, &root, member->name, *member, err));
    PF_TRY(
        put(all, &root, record->source->scope.edges ? "edge" : "node", string(type_of(all, record->table)->name), err));
    if (record->set.count > 0)
        PF_TRY(put(all, &root, "set", record->set, err));
    return st_node_write(&root, RECORD_DEPTH, &all->out->bytes, err);
}

static sluice_status resolve_record(resolver *all, const st_node *root, draft *record, sluice_error *err)
{
    const st_node *op = st_node_member(root, "op"), *set = st_node_member(root, "set"),
                  *edge = st_node_member(root, "edge");
    if (op && op->kind == ST_NODE_STRING && (!set || set->kind == ST_NODE_OBJECT))
        PF_TRY(find_source(all, edge ? edge : st_node_member(root, "node"), edge != NULL, &record->source, err));
    if (!op || !record->source)
        return SLUICE_OK;
    record->op = op->text;
    record->table = record->source->type ? record->source->type->table : 0;
    all->helps |= !record->source->type;
    PF_TRY(put_missing(all, &record->root, root, err));
    PF_TRY(put_missing(all, &record->set, set, err));
    PF_TRY(edge ? resolve_edge(all, record, err) : resolve_node(all, record, err));
    if (!record->table && record->source->part_count == 1 && record->source->parts[0].whole && !makes(record))
        record->table = record->source->parts[0].type->table; /* such as for an edge's row id */
    return record->table && !record->is_dropped ? write_record(all, record, err) : SLUICE_OK;
}

static sluice_status resolve_line(resolver *all, const mut_line *line, sluice_error *err)
{
    const char *bytes = all->names.job->text->bytes + line->offset;
    mut_resolved *out = all->out;
    const size_t start = out->bytes.length;
    draft record = {.root.kind = ST_NODE_OBJECT, .set.kind = ST_NODE_OBJECT};
    st_tree *tree = NULL;
    sluice_status status = SLUICE_OK;
    pf_arena_reset(&all->scratch);
    if (st_tree_parse(bytes, line->length, MUT_RECORD_VALUES, &tree, &(const char *){0}, &(uint64_t){0}, NULL) ==
            SLUICE_OK &&
        st_tree_root(tree)->kind == ST_NODE_OBJECT)
        status = resolve_record(all, st_tree_root(tree), &record, err);
    st_tree_free(tree);
    if (status == SLUICE_CONSTRAINT_TYPE) { /* a value is nested too deeply, which the model reports with its place */
        pf_error_clear(err);
        out->bytes.length = start;
    } else if (status != SLUICE_OK || record.is_dropped) {
        return status;
    }
    if (out->bytes.length == start)
        PF_TRY(pf_buffer_append(&out->bytes, bytes, line->length, err));
    if (out->bytes.length > UINT32_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a mutation has at most 4 GiB once its names are replaced by keys");
    out->text.lines[++out->text.count] =
        (mut_line){(uint32_t)start, (uint32_t)(out->bytes.length - start), line->number, 0, MUT_NOT_JOINED};
    out->text.naming[out->text.count] = naming_of(record.source);
    return SLUICE_OK;
}

/* Resolves the records in [first, end). */
static sluice_status resolve_range(mut_job *job, uint32_t first, uint32_t end, mut_resolved *resolved, bool *ret_helps,
                                   sluice_error *err)
{
    resolver all = {.names = {job, .schema = job->schema}, .out = resolved};
    sluice_status status = SLUICE_OK;
    job->fault = (wk_fault){0};
    resolved->text.source = &mut_json_source;
    PF_TRY(PF_NEW(resolved->text.lines, (size_t)end - first + 1, err));
    PF_TRY(PF_NEW(resolved->text.naming, (size_t)end - first + 1, err));
    for (job->record = first; job->record < end && status == SLUICE_OK && !mut_failed(job); job->record++) {
        status = resolve_line(&all, &job->text->lines[job->record], err);
        if (status == SLUICE_OK && job->record % ST_WATCH_ROWS == 0)
            status = st_watch_step(job->watch, 0, err);
    }
    *ret_helps = all.helps;
    resolved->text.bytes = (const char *)resolved->bytes.data;
    resolved->text.length = resolved->bytes.length;
    resolved->reads = all.names.reads;
    all.names.reads = (co_read_set){0};
    for (size_t i = 0; i < all.sources.count; i++)
        st_source_close(all.sources.items[i]);
    free(all.sources.items);
    pf_arena_free(&all.scratch);
    mut_names_free(&all.names);
    return status;
}

/* The faulty record is tried alone first, so that a plain mistake in a large text costs nothing more. */
sluice_status mut_resolve(mut_job *job, mut_resolved *resolved, sluice_error *err)
{
    const wk_fault fault = job->fault;
    bool helps = false;
    if (fault.record > 0 && (fault.code == SLUICE_INPUT_SYNTAX || fault.code == SLUICE_CONSTRAINT_TYPE))
        PF_TRY(resolve_range(job, (uint32_t)fault.record, (uint32_t)fault.record + 1, resolved, &helps, err));
    mut_resolved_free(resolved);
    job->fault = fault;
    return helps ? resolve_range(job, 1, job->text->count + 1, resolved, &helps, err) : SLUICE_OK;
}

void mut_resolved_free(mut_resolved *resolved)
{
    free(resolved->text.lines);
    free(resolved->text.naming);
    pf_buffer_free(&resolved->bytes);
    st_schema_free(resolved->grown);
    co_read_set_free(&resolved->reads);
    *resolved = (mut_resolved){0};
}
