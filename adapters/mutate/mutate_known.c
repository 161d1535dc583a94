/*
 * Searching for the element that a record names (mutate_bind.h). A name means what the earlier records have made of it, so the
 * base's rows are corrected by *facts* about the elements that those records have touched.
 *
 * Facts cost more than a record does, so none are kept about nodes, or about edges, until a record searches for one. The earlier
 * records of that kind are then followed first.
 * Conditions are left to the model. An element whose unique values or labels one may have changed is in doubt, and naming it by
 * value is refused. An element that one may have deleted keeps its name, as it would keep a key.
 */
#include "adapters/mutate/mutate_bind.h"
#include "coord/read_set/rule_reads.h"
#include "store/format/mix.h"
#include "store/labels/bare_names.h"
#include "store/labels/element_text.h"
#include "store/read/schema_search.h"
#include "store/read/semi_join.h"

typedef enum fact_kind {
    NODE_WITH_KEY,      /* of a table */
    EDGE_WITH_KEY,      /* of a table; without the `_id`, the first of a list */
    EDGES_FROM,         /* of a table and a node's key */
    ELEMENT_WITH_VALUE, /* of a rule: the last one that a record gave it */
} fact_kind;

typedef struct mut_fact {
    fact_kind kind;
    bool is_read; /* EDGES_FROM, ELEMENT_WITH_VALUE: the base has been searched */
    uint64_t owner;
    st_datum subject;
    mut_element *element; /* NULL: none is known */
    mut_element *stored;  /* of ELEMENT_WITH_VALUE: the one that has it in the base */
} mut_fact;

typedef struct mut_held {
    const st_rule *rule;
    const mut_fact *value; /* NULL: none, or only a part of it was set */
    struct mut_held *next;
} mut_held;

void mut_known_free(mut_known *known)
{
    if (!known->follows[false] && !known->follows[true])
        return;
    pf_arena_free(&known->arena);
    pf_number_map_free(&known->facts);
    free(known->rows.items);
    pf_buffer_free(&known->scratch);
}

static sluice_status get_fact(mut_known *known, fact_kind kind, uint64_t owner, st_datum subject, mut_fact **ret_fact,
                              sluice_error *err)
{
    uint64_t hash = pf_xxh64_of(subject.bytes, subject.length) + st_mix(owner + kind);
    for (size_t at; (at = pf_number_map_find(&known->facts, hash)) != PF_NO_POSITION; hash++) {
        const mut_fact *fact = *ret_fact = (mut_fact *)(uintptr_t)at;
        if (fact->kind == kind && fact->owner == owner && st_canonical_equal(fact->subject, subject))
            return SLUICE_OK;
    }
    PF_TRY(PF_ARENA_NEW(&known->arena, *ret_fact, 1, err));
    **ret_fact = (mut_fact){kind, .owner = owner,
                            .subject = {pf_arena_copy(&known->arena, subject.bytes, subject.length), subject.length}};
    if (!(*ret_fact)->subject.bytes)
        return pf_fail_memory(err);
    return pf_number_map_add(&known->facts, hash, (uintptr_t)*ret_fact, err);
}

static sluice_status note_read(const mut_binder *binder, co_read_kind kind, uint64_t table, const st_column *const *key,
                               uint32_t count, uint64_t row, sluice_error *err)
{
    return co_read_hash(&binder->bound->reads, (co_read){kind, {.table = table}}, st_key_hash_row(key, count, row),
                        err);
}

/* ---- nodes by key ---- */

/* The node need not exist. *ret_is_new: nothing was known of it, so the base has not been asked. */
static sluice_status get_node(mut_known *known, uint64_t table, st_datum key, mut_element **ret_node, bool *ret_is_new,
                              sluice_error *err)
{
    mut_fact *fact = NULL;
    PF_TRY(get_fact(known, NODE_WITH_KEY, table, key, &fact, err));
    if ((*ret_is_new = !fact->element)) {
        PF_TRY(PF_ARENA_NEW(&known->arena, fact->element, 1, err));
        *fact->element = (mut_element){table, .keys[MUT_OWN] = fact->subject};
    }
    *ret_node = fact->element;
    return SLUICE_OK;
}

static sluice_status look_up_node(mut_binder *binder, uint64_t table, st_datum key, mut_element **ret_node,
                                  sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(binder->job->schema, table);
    st_table_reader *reader = NULL;
    mut_key_columns view;
    uint32_t fragment = 0;
    uint64_t position = 0;
    bool is_new = false;
    PF_TRY(get_node(&binder->known, table, key, ret_node, &is_new, err));
    if (!is_new || !type)
        return SLUICE_OK;
    mut_element *node = *ret_node;
    mut_key_view(type, key, &view);
    PF_TRY(note_read(binder, CO_READ_ROW, table, view.columns, view.count, 0, err));
    PF_TRY(st_table_reader_get(binder->job->write->base, table, &reader, err));
    PF_TRY(st_table_find_key(reader, view.columns, view.count, 0, &node->exists, &fragment, &position, err));
    if (node->exists)
        node->row = (st_element){reader, ST_PLACE(fragment, position)};
    return SLUICE_OK;
}

static sluice_status get_stored_node(mut_binder *binder, st_element row, const st_join_value *key,
                                     mut_element **ret_node, sluice_error *err)
{
    st_datum packed;
    bool is_new = false;
    PF_TRY(mut_key_of_row(binder, key->key.columns, key->count, key->key.row, &packed, err));
    PF_TRY(get_node(&binder->known, row.reader->table, packed, ret_node, &is_new, err));
    if (is_new) {
        (*ret_node)->exists = true;
        (*ret_node)->row = row;
    }
    return SLUICE_OK;
}

/* ---- edges by key ---- */

static sluice_status get_edge_fact(mut_known *known, uint64_t table, const st_datum ends[2], st_datum id,
                                   mut_fact **ret_fact, sluice_error *err)
{
    known->scratch.length = 0;
    for (unsigned part = 0; part < MUT_KEY_PARTS; part++)
        PF_TRY(mut_pack(&known->scratch, part == MUT_OWN ? id : ends[part], err));
    return get_fact(known, EDGE_WITH_KEY, table, st_bytes_of(&known->scratch), ret_fact, err);
}

/* The edge need not exist. Whether the base has it is known only after list_edges. */
static sluice_status get_edge(mut_known *known, uint64_t table, const st_datum keys[MUT_KEY_PARTS],
                              mut_element **ret_edge, sluice_error *err)
{
    mut_fact *fact = NULL, *list = NULL;
    PF_TRY(get_edge_fact(known, table, keys, keys[MUT_OWN], &fact, err));
    if (!fact->element) {
        st_datum rest = fact->subject;
        PF_TRY(get_edge_fact(known, table, keys, (st_datum){0}, &list, err));
        PF_TRY(PF_ARENA_NEW(&known->arena, fact->element, 1, err));
        *fact->element = (mut_element){table, .next = list->element};
        for (unsigned part = 0; part < MUT_KEY_PARTS; part++)
            fact->element->keys[part] = mut_unpack(&rest);
        list->element = fact->element;
    }
    *ret_edge = fact->element;
    return SLUICE_OK;
}

static sluice_status get_stored_edge(mut_binder *binder, st_element row, mut_element **ret_edge, sluice_error *err)
{
    static const st_run_use uses[MUT_KEY_PARTS] = {ST_RUN_FROM, ST_RUN_TO, ST_RUN_KEY};
    st_datum keys[MUT_KEY_PARTS];
    for (unsigned part = 0; part < MUT_KEY_PARTS; part++) {
        st_join_value key;
        PF_TRY(st_join_read(&(st_join_side){row.reader, .use = uses[part]}, row.place, &key, err));
        const uint32_t first = part == MUT_OWN ? key.count - 1 : 0; /* the key begins with the endpoints */
        PF_TRY(mut_key_of_row(binder, key.key.columns + first, key.count - first, key.key.row, &keys[part], err));
    }
    PF_TRY(get_edge(&binder->known, row.reader->table, keys, ret_edge, err));
    (*ret_edge)->exists |= !(*ret_edge)->row.reader && (*ret_edge)->life == 0;
    (*ret_edge)->row = row;
    return SLUICE_OK;
}

typedef struct listing {
    mut_binder *binder;
    st_table_reader *reader;
} listing;

static sluice_status list_edge(void *context, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    const listing *list = context;
    *stop = false;
    return get_stored_edge(list->binder, (st_element){list->reader, ST_PLACE(fragment, position)}, &(mut_element *){0},
                           err);
}

/* Makes the base's edges from a node known, once. A concurrent edge from it restarts the plan. */
static sluice_status list_edges(mut_binder *binder, uint64_t table, st_datum from, sluice_error *err)
{
    const st_schema *stored = binder->job->schema;
    const st_type_def *type = st_schema_find_table(stored, table);
    listing list = {.binder = binder};
    mut_fact *fact = NULL;
    mut_key_columns view;
    PF_TRY(get_fact(&binder->known, EDGES_FROM, table, from, &fact, err));
    if (fact->is_read || !type)
        return SLUICE_OK;
    fact->is_read = true;
    mut_key_view(&stored->types[type->from], from, &view);
    PF_TRY(note_read(binder, CO_READ_COUNT, table, view.columns, view.count, 0, err));
    PF_TRY(st_table_reader_get(binder->job->write->base, table, &list.reader, err));
    const st_column members = {.type = ST_STRUCT, .length = 1, .children = view.storage, .child_count = view.count};
    const st_column *end = view.count > 1 ? &members : view.storage;
    return st_table_each_match(list.reader, ST_RUN_FROM, 0, &end, 1, 0, list_edge, &list, err);
}

/* ---- following records ---- */

static sluice_status is_in_scope(const mut_binder *binder, const mut_element *element, const st_scope *scope,
                                 bool *ret_in, sluice_error *err)
{
    const st_type_def *type = mut_type_of(binder, element->table);
    *ret_in = element->exists && st_scope_extent(scope, type) != ST_NO_ROWS;
    if (!*ret_in || scope->type)
        return SLUICE_OK;
    if (element->life == 0 && !element->labels)
        return st_element_in_scope(element->row, scope, ret_in, err);
    *ret_in = element->labels ? st_scopes_shared(scope, element->labels) >= (scope->any ? 1 : scope->count)
                              : st_scope_has_row(scope, type, (st_datum){0});
    return SLUICE_OK;
}

static mut_held *find_held(const mut_element *element, const st_rule *rule)
{
    mut_held *held = element->held;
    while (held && held->rule != rule)
        held = held->next;
    return held;
}

static sluice_status follow_value(mut_binder *binder, mut_element *element, const st_rule *rule, const st_node *values,
                                  bool is_conditional, sluice_error *err)
{
    const bool has_points = binder->bound->records[element->last].reads_points;
    mut_known *known = &binder->known;
    mut_fact *value = NULL;
    bool is_given = false;
    known->scratch.length = 0;
    for (uint32_t i = 0; i < rule->count; i++) {
        const st_node *member = st_node_member(values, rule->properties[i]);
        is_given |= member != NULL;
        PF_TRY(st_canonical_node(member && mut_is_property_value(member) ? member : NULL, has_points, &known->scratch,
                                 err));
    }
    if (!is_given)
        return SLUICE_OK;
    element->in_doubt |= is_conditional;
    if (!st_canonical_has_null(st_bytes_of(&known->scratch))) {
        PF_TRY(get_fact(known, ELEMENT_WITH_VALUE, (uintptr_t)rule, st_bytes_of(&known->scratch), &value, err));
        value->element = element;
        known->kinds[rule - binder->job->schema->rules].written |=
            st_bare_kind_of_json(st_node_member(values, rule->properties[0]));
    }
    mut_held *held = find_held(element, rule);
    if (!held) {
        PF_TRY(PF_ARENA_NEW(&known->arena, held, 1, err));
        *held = (mut_held){rule, .next = element->held};
        element->held = held;
    }
    held->value = value;
    return SLUICE_OK;
}

static bool constrains(const st_schema *schema, uint32_t type, uint32_t rule)
{
    return st_rule_is_constraint(&schema->rules[rule]) &&
           st_scope_extent(&schema->rules[rule].scope, &schema->types[type]) != ST_NO_ROWS;
}

/* Skips the rules of other types, unless the schema has grown. */
static uint32_t next_rule(const mut_binder *binder, const mut_element *element, uint32_t first)
{
    const st_schema *schema = binder->job->schema;
    if (binder->schema != schema || first == schema->rule_count)
        return first;
    const uint32_t type = (uint32_t)(st_schema_find_table(schema, element->table) - schema->types);
    return st_schema_search(binder->job->write->base, constrains, type, first, schema->rule_count);
}

static sluice_status follow_values(mut_binder *binder, mut_element *element, const st_node *values, bool is_conditional,
                                   sluice_error *err)
{
    const st_schema *schema = binder->job->schema;
    for (uint32_t i = 0; (i = next_rule(binder, element, i)) < schema->rule_count; i++) {
        bool is_in = false;
        if (st_rule_is_constraint(&schema->rules[i]))
            PF_TRY(is_in_scope(binder, element, &schema->rules[i].scope, &is_in, err));
        if (is_in)
            PF_TRY(follow_value(binder, element, &schema->rules[i], values, is_conditional, err));
    }
    return SLUICE_OK;
}

/* `given` is the record's value for the hidden property. The model refuses an invalid one. */
static sluice_status follow_labels(mut_binder *binder, mut_element *node, const st_node *given, sluice_error *err)
{
    pf_arena *arena = &binder->known.arena;
    const st_type_def *type = mut_type_of(binder, node->table);
    const uint32_t count = given->kind == ST_NODE_ARRAY ? given->count : st_type_label_count(type);
    const st_node *item = given->kind == ST_NODE_ARRAY ? given->first : NULL;
    const char **labels;
    st_scope *scope;
    PF_TRY(PF_ARENA_NEW(arena, labels, count, err));
    PF_TRY(PF_ARENA_NEW(arena, scope, 1, err));
    for (uint32_t i = 0; i < count; i++, item = item ? item->next : NULL) {
        const char *label = !item ? st_type_label(type, i) : item->kind == ST_NODE_STRING ? item->text : "";
        if (!(labels[i] = pf_arena_copy(arena, label, strlen(label))))
            return pf_fail_memory(err);
    }
    *scope = (st_scope){.count = count, .labels = labels};
    node->labels = scope;
    return SLUICE_OK;
}

/* Finds the element of a bound record, or NULL for a row that no search can find. The base is not asked about an insert: if it has
 * the key, the plan fails. */
static sluice_status find_target(mut_binder *binder, uint32_t record, mut_element **ret_element, sluice_error *err)
{
    const mut_binding *binding = &binder->bound->records[record];
    const st_type_def *type = mut_type_of(binder, binding->table);
    const bool inserts = binding->op == MUT_INSERT;
    st_datum keys[MUT_KEY_PARTS];
    mut_binding_keys(binder->bound, record, keys);
    *ret_element = NULL;
    if (type->edge ? !st_has_generated_key(type) : keys[MUT_OWN].length == 0)
        return SLUICE_OK;
    if (!type->edge)
        return inserts ? get_node(&binder->known, binding->table, keys[MUT_OWN], ret_element, &(bool){0}, err)
                       : look_up_node(binder, binding->table, keys[MUT_OWN], ret_element, err);
    if (!inserts)
        PF_TRY(list_edges(binder, binding->table, keys[MUT_FROM], err));
    return get_edge(&binder->known, binding->table, keys, ret_element, err);
}

sluice_status mut_follow(mut_binder *binder, uint32_t record, const mut_written *given, const st_node *values,
                         sluice_error *err)
{
    mut_binding *binding = &binder->bound->records[record];
    const bool is_conditional = given->condition && given->op != MUT_ASSERT;
    const st_node *labels = given->is_edge ? NULL : mut_given_labels(values);
    mut_element *element = NULL;
    PF_TRY(find_target(binder, record, &element, err));
    if (!element)
        return SLUICE_OK;
    element->last = record;
    if (mut_op_creates(given->op) && !element->exists) {
        element->exists = true;
        element->may_be_deleted = element->may_be_new = element->in_doubt = false;
        element->life = record;
        element->labels = NULL;
        element->held = NULL;
    }
    if (mut_op_creates(given->op) && element->may_be_deleted) {
        element->in_doubt |= !binding->may_recreate;
        element->may_be_deleted = false;
        element->may_be_new = true;
        element->held = NULL;
    }
    if (given->op == MUT_DELETE)
        element->may_be_deleted = element->exists &= is_conditional;
    element->in_doubt |= is_conditional && labels;
    if (labels && !is_conditional)
        PF_TRY(follow_labels(binder, element, labels, err));
    else if (binding->labels)
        element->labels = binding->labels;
    return values ? follow_values(binder, element, values, is_conditional, err) : SLUICE_OK;
}

static sluice_status begin_following(mut_binder *binder, bool edges, sluice_error *err)
{
    pf_arena arena = {0};
    sluice_status status = SLUICE_OK;
    if (binder->known.follows[edges])
        return SLUICE_OK;
    binder->known.follows[edges] = true;
    if (!binder->known.kinds)
        PF_TRY(PF_ARENA_NEW(&binder->known.arena, binder->known.kinds, binder->job->schema->rule_count + 1, err));
    for (uint32_t record = 1; record < binder->job->record; record++) {
        const st_node *values = NULL;
        mut_written given;
        if (mut_type_of(binder, binder->bound->records[record].table)->edge != edges)
            continue;
        pf_arena_reset(&arena);
        PF_GOTO(status, done, mut_reread(binder->job, record, &arena, &given, err));
        PF_GOTO(status, done, mut_values_of(&arena, &given, &binder->bound->records[record], &values, err));
        PF_GOTO(status, done, mut_follow(binder, record, &given, values, err));
        if (record % ST_WATCH_ROWS == 0)
            PF_GOTO(status, done, st_watch_step(binder->job->watch, 0, err));
    }
done:
    pf_arena_free(&arena);
    return status;
}

sluice_status mut_element_labels(mut_binder *binder, const mut_element *node, st_labels *labels, sluice_error *err)
{
    pf_buffer *stored = &binder->known.scratch;
    for (uint32_t i = 0; node->labels && i < node->labels->count; i++)
        PF_TRY(st_labels_add(labels, node->labels->labels[i], err));
    if (node->labels)
        return SLUICE_OK;
    PF_TRY(node->life == 0 ? st_element_labels(node->row, stored, err)
                           : st_row_labels(mut_type_of(binder, node->table), (st_datum){0}, stored, err));
    for (size_t at = 0; at < stored->length; at += strlen((const char *)stored->data + at) + 1)
        PF_TRY(st_labels_add(labels, (const char *)stored->data + at, err));
    return SLUICE_OK;
}

/* ---- searching ---- */

typedef struct search {
    mut_binder *binder;
    const st_scope *scope;
    mut_match *match;
    bool has_key;                        /* among the sought values, so that the others identify nothing */
    const st_rule *agreeing, *differing; /* see check_agreement */
} search;

static sluice_status consider(const search *sought, mut_element *element, sluice_error *err)
{
    mut_job *job = sought->binder->job;
    const bool edges = sought->scope->edges;
    bool is_in = false;
    PF_TRY(is_in_scope(sought->binder, element, sought->scope, &is_in, err));
    if (is_in && sought->match->element && sought->match->element != element) {
        mut_fault(job, job->record, SLUICE_INPUT_SYNTAX, "the name matches several %s",
                  edges ? "relationships" : "nodes");
        mut_hint(job, "%s",
                 edges ? "give \"key\": an _id, which a scan shows, or a unique value, as in {\"id\": 7}"
                       : "give the property too, as in {\"name\": \"Ada\"}; an endpoint can be {\"node\": \":Person\", "
                         "\"key\": ...}");
    }
    if (is_in)
        sought->match->element = element;
    return SLUICE_OK;
}

void mut_refuse_doubt(mut_job *job)
{
    mut_fault(job, job->record, SLUICE_INPUT_SYNTAX, "an earlier line may or may not have changed this unique value");
    mut_hint(job, "name the node by its key, or in a later mutation");
}

/* Unless a record has taken the value from the element. */
static sluice_status consider_holder(const search *sought, const st_rule *rule, const mut_fact *value,
                                     mut_element *element, sluice_error *err)
{
    mut_job *job = sought->binder->job;
    const mut_held *held = find_held(element, rule);
    if (element->in_doubt || (element->may_be_new && !held))
        mut_refuse_doubt(job);
    return (held ? held->value == value : element->life == 0) ? consider(sought, element, err) : SLUICE_OK;
}

/* The plan relies on the row's keeping the value and its labels, also if the record only names it as an endpoint. */
static sluice_status get_holder(mut_binder *binder, st_element row, mut_element **ret_element, sluice_error *err)
{
    st_join_value key;
    PF_TRY(st_join_read(&(st_join_side){row.reader, .use = ST_RUN_KEY}, row.place, &key, err));
    PF_TRY(note_read(binder, CO_READ_ROW, row.reader->table, key.key.columns, key.count, key.key.row, err));
    return row.reader->type->edge ? get_stored_edge(binder, row, ret_element, err)
                                  : get_stored_node(binder, row, &key, ret_element, err);
}

static sluice_status search_base(const search *sought, const st_rule *rule, mut_fact *value, sluice_error *err)
{
    mut_binder *binder = sought->binder;
    st_elements *rows = &binder->known.rows;
    rows->count = 0;
    PF_TRY(co_read_value(&binder->bound->reads, binder->job->write->base, rule, value->subject, err));
    PF_TRY(st_rule_find(rule, binder->job->write->base, value->subject, rows, err));
    for (size_t i = 0; i < rows->count; i++) {
        if (rows->items[i].reader->type->edge && !st_has_generated_key(rows->items[i].reader->type))
            continue;
        PF_TRY(get_holder(binder, rows->items[i], &value->stored, err));
        PF_TRY(consider_holder(sought, rule, value, value->stored, err));
    }
    value->is_read = rows->count <= 1; /* the fact has room for one */
    return SLUICE_OK;
}

/* Keeps the constraint under which a new element would get the name. The key of a table that lacks the labels is no such one. */
static void note_rule(const search *sought, const st_rule *rule)
{
    mut_match *match = sought->match;
    const bool is_only =
        !match->by_value || (match->rule && strcmp(match->rule->properties[0], rule->properties[0]) == 0);
    if (sought->scope->type || st_rule_coverage(rule, sought->scope, NULL) != ST_COVERS_NONE)
        match->rule = is_only ? rule : NULL;
    match->by_value = true;
}

static sluice_status search_value(void *context, const st_rule *rule, st_datum value, bool *found, sluice_error *err)
{
    const search *sought = context;
    mut_match *match = sought->match;
    mut_fact *fact = NULL;
    if (sought->has_key && rule->kind != ST_RULE_KEY)
        return SLUICE_OK;
    note_rule(sought, rule);
    PF_TRY(get_fact(&sought->binder->known, ELEMENT_WITH_VALUE, (uintptr_t)rule, value, &fact, err));
    if (fact->element)
        PF_TRY(consider_holder(sought, rule, fact, fact->element, err));
    if (!fact->is_read)
        PF_TRY(search_base(sought, rule, fact, err));
    else if (fact->stored)
        PF_TRY(consider_holder(sought, rule, fact, fact->stored, err));
    *found = match->element != NULL;
    return SLUICE_OK;
}

static st_name make_name(const search *sought, const st_node *json, st_name_form form)
{
    const mut_binder *binder = sought->binder;
    return (st_name){binder->job->schema,
                     sought->scope,
                     json,
                     form,
                     binder->reads_points,
                     .grown = binder->schema,
                     .snapshot = binder->job->write->base,
                     .held_kinds = binder->known.kinds};
}

static sluice_status each_value(search *sought, const st_node *json, st_name_form form, st_name_value_fn *each,
                                sluice_error *err)
{
    mut_job *job = sought->binder->job;
    st_name name = make_name(sought, json, form);
    const sluice_status status = st_name_values(&name, each, sought, err);
    if (name.doubt[0]) {
        mut_fault(job, job->record, SLUICE_INPUT_SYNTAX, "the name may mean the %s or the %s of a %s", name.doubt[0],
                  name.doubt[1], sought->scope->edges ? "relationship" : "node");
        mut_hint(job, "give the property too, as in {\"%s\": ...} or {\"%s\": ...}", name.doubt[0], name.doubt[1]);
    }
    if (status != SLUICE_CONSTRAINT_TYPE)
        return status;
    pf_error_clear(err);
    mut_fault(job, job->record, status, "a unique value is nested deeper than the limit of %d levels",
              ST_JSON_VALUE_DEPTH);
    return SLUICE_OK;
}

static sluice_status search_keys(const search *sought, const st_node *name, unsigned forms, sluice_error *err)
{
    mut_binder *binder = sought->binder;
    const st_name meaning = make_name(sought, name, ST_NAME_JSON);
    for (uint32_t i = 0; !sought->scope->edges && i < binder->schema->type_count; i++) {
        const st_type_def *type = &binder->schema->types[i];
        mut_element *node = NULL;
        st_datum key = {0};
        if (type->edge)
            break;
        if (st_scope_extent(sought->scope, type) != ST_NO_ROWS && st_name_may_be_key(&meaning, type))
            PF_TRY(mut_key_read(binder, type, name, forms, &key, err));
        if (!key.bytes)
            continue;
        PF_TRY(look_up_node(binder, type->table, key, &node, err));
        PF_TRY(consider(sought, node, err));
    }
    return SLUICE_OK;
}

/* A spelling such as 7.0 stands for a key only where it cannot be a unique value. */
sluice_status mut_find_by_name(mut_binder *binder, const st_scope *scope, const st_node *name, mut_match *ret_match,
                               sluice_error *err)
{
    search sought = {binder, scope, .match = ret_match};
    *ret_match = (mut_match){0};
    PF_TRY(begin_following(binder, scope->edges, err));
    PF_TRY(search_keys(&sought, name, MUT_KEY_ANY_KIND, err));
    if (!ret_match->element)
        PF_TRY(each_value(&sought, name, ST_NAME_JSON, search_value, err));
    return ret_match->element || ret_match->by_value
               ? SLUICE_OK
               : search_keys(&sought, name, MUT_KEY_ANY_KIND | MUT_KEY_SPELLED, err);
}

static sluice_status detect_key(void *context, const st_rule *rule, st_datum value, bool *found, sluice_error *err)
{
    search *sought = context;
    (void)value, (void)found, (void)err;
    sought->has_key |= rule->kind == ST_RULE_KEY;
    return SLUICE_OK;
}

/* Sets `differing` if the matched element has another value under this constraint, in every reading of the record's. */
static sluice_status check_agreement(void *context, const st_rule *rule, st_datum value, bool *found, sluice_error *err)
{
    search *sought = context;
    const mut_element *element = sought->match->element;
    const mut_held *held = find_held(element, rule);
    pf_buffer stored = {0};
    sluice_status status = SLUICE_OK;

    *found = false;
    if (!held && element->life == 0 && st_rule_reaches(rule, element->row.reader->type))
        status = st_rule_value(rule, element->row, &stored, err);
    const st_datum own = held && held->value ? held->value->subject : st_bytes_of(&stored);
    if (own.length == 0 || st_canonical_equal(own, value))
        sought->agreeing = rule;
    if (!sought->differing || sought->differing == rule)
        sought->differing = sought->agreeing == rule ? NULL : rule;
    pf_buffer_free(&stored);
    return status;
}

/* The record may correct the value that differs, or be a new element that has taken over the one that matched. */
static void refuse_disagreement(mut_job *job, const st_rule *differing)
{
    mut_fault(job, job->record, SLUICE_KEY_CONFLICT, "one unique value matches an element that has another %s",
              differing->properties[0]);
    mut_hint(job, "give the value that identifies the element in \"key\", as in {\"id\": 7}");
}

sluice_status mut_find_by_values(mut_binder *binder, const st_scope *scope, const st_node *values, mut_match *ret_match,
                                 sluice_error *err)
{
    *ret_match = (mut_match){0};
    if (!values)
        return SLUICE_OK;
    PF_TRY(begin_following(binder, scope->edges, err));
    search sought = {binder, scope, .match = ret_match};
    PF_TRY(each_value(&sought, values, ST_NAME_PROPERTIES, detect_key, err));
    PF_TRY(each_value(&sought, values, ST_NAME_PROPERTIES, search_value, err));
    if (!ret_match->element || sought.has_key || mut_failed(binder->job))
        return SLUICE_OK;
    PF_TRY(each_value(&sought, values, ST_NAME_PROPERTIES, check_agreement, err));
    if (sought.differing)
        refuse_disagreement(binder->job, sought.differing);
    return SLUICE_OK;
}

sluice_status mut_find_between(mut_binder *binder, const st_scope *scope, uint64_t table,
                               const st_datum keys[MUT_KEY_PARTS], mut_match *ret_match, sluice_error *err)
{
    mut_fact *fact = NULL;
    *ret_match = (mut_match){0};
    PF_TRY(begin_following(binder, scope->edges, err));
    PF_TRY(list_edges(binder, table, keys[MUT_FROM], err));
    PF_TRY(get_edge_fact(&binder->known, table, keys, keys[MUT_OWN], &fact, err));
    for (mut_element *edge = fact->element; edge; edge = keys[MUT_OWN].bytes ? NULL : edge->next)
        PF_TRY(consider(&(search){binder, scope, .match = ret_match}, edge, err));
    return SLUICE_OK;
}
