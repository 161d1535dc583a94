/*
 * Identifying the row of a record (mutate_bind.h): its table and keys.
 *
 * | the record gives                      | its row                                                           |
 * |---------------------------------------|-------------------------------------------------------------------|
 * | a type and a key of that type         | that one, without a search; the model finds out whether it exists |
 * | another "key"                         | the element with that key in any type, or with that unique value  |
 * | no "key", in an upsert                | the element with the key in "set", or else with its unique values |
 * | the endpoints of an edge with `_id`   | the only such edge, if nothing above applies                      |
 *
 * If a search finds nothing, an insert or upsert creates the element, and any other record misses it. The steps for nodes and for
 * relationships fill in what they find. The last step reads the remaining keys from the record, and refuses one that lacks them.
 */
#include "adapters/mutate/mutate_bind.h"
#include "store/format/tokens.h"
#include "store/fragment/fragment_format.h"
#include "store/labels/bare_names.h"
#include "store/labels/declared.h"
#include "store/schema/open_hint.h"
#include "store/schema/placement.h"
#include "store/value/scalar.h"

static bool creates(const mut_draft *draft)
{
    return mut_op_creates(draft->given.op);
}

static bool is_upsert(const mut_draft *draft)
{
    return draft->given.op == MUT_UPSERT;
}

/* For a type of a closed schema, only an object can be a unique value. Anything else that is no key stays that fault. */
static bool must_be_key(const mut_binder *binder, const mut_draft *draft, const st_node *name)
{
    return draft->name->type && !binder->schema->open && (!name || name->kind != ST_NODE_OBJECT);
}

static bool is_alias(const mut_name *name)
{
    return name->source && name->source->alias;
}

static bool is_label(const mut_name *name)
{
    return !name->type && !is_alias(name);
}

static st_node text_node(const char *text)
{
    return (st_node){ST_NODE_STRING, .text = text, .length = strlen(text)};
}

/* A search has not found the element that the record needs. */
static sluice_status miss(mut_binder *binder, mut_draft *draft, const char *kind, const st_node *name,
                          sluice_error *err)
{
    mut_job *job = binder->job;
    const bool asserts = draft->given.op == MUT_ASSERT;
    pf_buffer json = {0};
    if ((draft->is_void = asserts && draft->given.absent))
        return SLUICE_OK;
    const sluice_status status = st_node_write(name, ST_TOKENS_DEPTH, &json, err);
    mut_fault(job, job->record,
              asserts          ? SLUICE_WRITE_CONFLICT
              : creates(draft) ? SLUICE_CONSTRAINT_ENDPOINT
                               : SLUICE_NOT_FOUND,
              "%sthere is no %s %.*s", asserts ? "the assertion does not hold: " : "", kind, (int)json.length,
              json.data ? (const char *)json.data : "");
    if (asserts)
        mut_hint(job, MUT_ASSERTION_HINT);
    else
        mut_hint(job,
                 "give a key, or a unique value that the element has before this line; SHOW CONSTRAINTS lists those");
    pf_buffer_free(&json);
    return status;
}

/* The same for a node that was sought by its name. */
static sluice_status miss_node(mut_binder *binder, mut_draft *draft, const st_scope *scope, const char *kind,
                               const st_node *name, sluice_error *err)
{
    PF_TRY(miss(binder, draft, kind, name, err));
    if (draft->given.op == MUT_ASSERT)
        return SLUICE_OK;
    const char *displaced = st_bare_find_displaced(&(st_name){binder->job->schema, scope, name, .form = ST_NAME_JSON});
    if (displaced)
        mut_hint(binder->job,
                 "this value means the key; give any other unique value with its property, as in {\"%s\": ...}",
                 displaced);
    return SLUICE_OK;
}

static void take_element(mut_draft *draft, const mut_element *element)
{
    draft->binding.table = element->table;
    memcpy(draft->keys, element->keys, sizeof draft->keys);
}

/* The unique value by which a new element was sought becomes its own. */
static void keep_name(mut_job *job, mut_draft *draft, const st_rule *rule)
{
    const bool is_object = draft->given.key->kind == ST_NODE_OBJECT;
    if ((draft->binding.keeps_name = is_object || rule)) {
        draft->binding.named_property = is_object ? NULL : rule->properties[0];
        return;
    }
    mut_fault(job, job->record, SLUICE_INPUT_SYNTAX, "the new element has several unique properties");
    mut_hint(job, "name the property in \"key\", as in {\"name\": \"Ada\"}");
}

/* ---- nodes ---- */

static sluice_status add_labels(mut_binder *binder, mut_draft *draft, const mut_element *node, sluice_error *err)
{
    const st_scope *scope = &draft->name->scope;
    st_labels labels = {0};
    if (node->in_doubt || node->may_be_deleted) {
        mut_fault(binder->job, binder->job->record, SLUICE_INPUT_SYNTAX,
                  "an earlier line may or may not have changed this node");
        mut_hint(binder->job, "add its labels in a later mutation");
    }
    draft->binding.table = node->table;
    sluice_status status = mut_element_labels(binder, node, &labels, err);
    for (uint32_t i = 0; i < scope->count && status == SLUICE_OK; i++)
        status = st_labels_add(&labels, scope->labels[i], err);
    if (status == SLUICE_OK)
        status = mut_relabel(binder, draft, &labels, err);
    st_labels_free(&labels);
    return status;
}

static sluice_status find_among(mut_binder *binder, const mut_draft *draft, const st_scope *scope, const st_node *name,
                                mut_match *match, sluice_error *err)
{
    if (name)
        return mut_find_by_name(binder, scope, name, match, err);
    return is_upsert(draft) ? mut_find_by_values(binder, scope, draft->given.set, match, err) : SLUICE_OK;
}

/* An upsert of several labels also takes a node that has only some, and adds the others. */
static sluice_status find_node(mut_binder *binder, mut_draft *draft, const st_node *name, mut_match *match,
                               sluice_error *err)
{
    st_scope scope = draft->name->scope;
    PF_TRY(find_among(binder, draft, &scope, name, match, err));
    const st_outsider_rule rule = st_outsider_decide(&st_policies[ST_MUTATION], binder->schema, draft->name->type,
                                                     is_alias(draft->name), is_upsert(draft));
    if (match->element || scope.count < 2 || rule != ST_OUTSIDER_GAINS_LABELS)
        return SLUICE_OK;
    scope.any = true;
    PF_TRY(find_among(binder, draft, &scope, name, match, err));
    return match->element ? add_labels(binder, draft, match->element, err) : SLUICE_OK;
}

/* Under a label with a constraint, a number that no node has is a unique value, and not an `_id`. */
static sluice_status choose_node_key(mut_binder *binder, mut_draft *draft, const mut_match *match, sluice_error *err)
{
    const st_type_def *type = mut_type_of(binder, draft->binding.table);
    const unsigned forms = (draft->name->type ? 0 : MUT_KEY_ANY_KIND) | (match->by_value ? 0 : MUT_KEY_SPELLED);
    const bool is_value = st_has_generated_key(type) && match->by_value && is_label(draft->name);
    st_datum *key = &draft->keys[MUT_OWN];
    if (!draft->given.key)
        return mut_key_read(binder, type, draft->given.set, MUT_KEY_AMONG_OTHERS | MUT_KEY_SPELLED, key, err);
    if (type->key_count > 0 && !is_value)
        PF_TRY(mut_key_read(binder, type, draft->given.key, forms, key, err));
    if (!key->bytes && match->by_value)
        keep_name(binder->job, draft, match->rule);
    return SLUICE_OK;
}

static sluice_status create_node(mut_binder *binder, mut_draft *draft, const mut_match *match, sluice_error *err)
{
    mut_binding *binding = &draft->binding;
    if (!draft->name->type)
        PF_TRY(mut_route(binder, draft, (uint64_t[2]){0}, err));
    if (!binding->table)
        return SLUICE_OK;
    if (!draft->name->type && !st_type_is_exactly(mut_type_of(binder, binding->table), &draft->name->scope))
        binding->labels = &draft->name->scope;
    PF_TRY(choose_node_key(binder, draft, match, err));
    if (draft->keys[MUT_OWN].bytes || match->by_value)
        binding->op = MUT_INSERT; /* a node without the labels may have the key, and must not be updated */
    return SLUICE_OK;
}

/* The node may have been deleted, and then the upsert creates it under the same key. One binding serves both cases only if the
 * node has no labels but the record's. */
static sluice_status allow_recreation(mut_binder *binder, mut_draft *draft, const mut_match *match, sluice_error *err)
{
    const st_type_def *type = mut_type_of(binder, match->element->table);
    const mut_name *name = draft->name;
    st_labels labels = {0};
    const sluice_status status = mut_element_labels(binder, match->element, &labels, err);
    const bool has_others = labels.count != (name->type ? st_type_label_count(type) : name->scope.count);
    st_labels_free(&labels);
    if (status != SLUICE_OK)
        return status;
    if (has_others || type->key_count == 0)
        mut_refuse_doubt(binder->job);
    else if (draft->given.key)
        keep_name(binder->job, draft, match->rule);
    if (!name->type && !st_type_is_exactly(type, &name->scope))
        draft->binding.labels = &name->scope;
    draft->binding.may_recreate = true;
    return SLUICE_OK;
}

/* Makes a name of the key among the values of an upsert: that of the label's declared table, or else `_id`. *ret_name stays NULL if
 * the values lack it. */
static sluice_status name_by_key(mut_binder *binder, const mut_draft *draft, const st_node **ret_name,
                                 sluice_error *err)
{
    const st_type_def *declared = draft->name->source ? st_declared_table(draft->name->source) : NULL;
    const uint32_t count = declared ? declared->key_count : 1;
    const st_node *name = NULL;
    for (uint32_t i = 0; i < count; i++) {
        const char *property = declared ? declared->properties[declared->key[i]].name : ST_PROPERTY_ID;
        const st_node *value = st_node_member(draft->given.set, property);
        if (!value)
            return SLUICE_OK;
        PF_TRY(mut_with_member(binder->arena, property, value, &name, err));
    }
    *ret_name = name;
    return SLUICE_OK;
}

static sluice_status identify_node(mut_binder *binder, mut_draft *draft, sluice_error *err)
{
    const st_type_def *type = draft->name->type;
    const st_node *name = draft->given.key ? draft->given.key : draft->given.row_id;
    mut_match match = {0};
    if (must_be_key(binder, draft, name) || (type && !name && !is_upsert(draft)))
        return SLUICE_OK;
    if (type)
        PF_TRY(mut_key_read(binder, type, name ? name : draft->given.set, name ? 0 : MUT_KEY_AMONG_OTHERS,
                            &draft->keys[MUT_OWN], err));
    if (draft->keys[MUT_OWN].bytes)
        return SLUICE_OK;
    if (!name && is_upsert(draft) && draft->given.set)
        PF_TRY(name_by_key(binder, draft, &name, err));
    PF_TRY(find_node(binder, draft, name, &match, err));
    if (match.element) {
        take_element(draft, match.element);
        if (creates(draft) && match.by_value && match.element->may_be_deleted)
            return allow_recreation(binder, draft, &match, err);
        if (is_upsert(draft) && mut_type_of(binder, match.element->table)->key_count == 0)
            draft->binding.op = MUT_UPDATE;
        return SLUICE_OK;
    }
    if (creates(draft))
        return create_node(binder, draft, &match, err);
    if (!name || (type && !match.by_value))
        return SLUICE_OK;
    return miss_node(binder, draft, &draft->name->scope, draft->name->text, name, err);
}

/* ---- relationships ---- */

/* An endpoint under a label may give its own, as in {"node": ":City", "key": "Paris"}. */
static sluice_status narrow_end(mut_binder *binder, const st_node **name, mut_name **ret_among, sluice_error *err)
{
    const st_node *text = mut_end_has_name(*name) ? st_node_member(*name, "node") : NULL;
    *ret_among = NULL;
    if (text && text->kind == ST_NODE_STRING)
        PF_TRY(mut_find_name(binder, text, false, false, ret_among, err));
    if (*ret_among)
        *name = st_node_member(*name, "key");
    return SLUICE_OK;
}

/* Sets the endpoint's key and *ret_table, unless the record lacks it or it is invalid. */
static sluice_status identify_end(mut_binder *binder, mut_draft *draft, unsigned end, uint64_t *ret_table,
                                  sluice_error *err)
{
    const st_type_def *edge = draft->name->type;
    const st_source *alias = draft->name->source ? draft->name->source->ends[end] : NULL;
    const st_type_def *type = edge    ? &binder->job->schema->types[end == MUT_FROM ? edge->from : edge->to]
                              : alias ? alias->type
                                      : NULL;
    const st_node *name = end == MUT_FROM ? draft->given.from : draft->given.to;
    if (!name)
        return SLUICE_OK;
    const bool is_key = must_be_key(binder, draft, name);
    const unsigned forms =
        (is_key ? MUT_KEY_SPELLED : 0) | (!edge || st_has_generated_key(edge) ? MUT_KEY_ANY_KIND : 0);
    if (type)
        PF_TRY(mut_key_read(binder, type, name, forms, &draft->keys[end], err));
    if (type && (draft->keys[end].bytes || is_key)) {
        *ret_table = type->table;
        return SLUICE_OK;
    }
    const st_scope *scope = alias ? &alias->scope : &(st_scope){.type = type ? type->name : NULL};
    const char *kind = alias ? alias->name : type ? type->name : "node";
    mut_match match;
    mut_name *among = NULL;
    if (!type)
        PF_TRY(narrow_end(binder, &name, &among, err));
    const st_type_def *declared = NULL;
    if (is_label(draft->name) && draft->name->source && binder->schema->open && !among)
        declared = st_declared_end(draft->name->source, end == MUT_TO);
    st_scope declared_nodes = {.count = 1, .labels = &kind};
    if (declared) {
        kind = st_type_label(declared, 0);
        if (st_type_holds_label(binder->job->schema, declared))
            declared_nodes = (st_scope){.type = declared->name};
        scope = &declared_nodes;
    }
    if (among) {
        scope = &among->scope;
        kind = among->text;
    }
    PF_TRY(mut_find_by_name(binder, scope, name, &match, err));
    if (!match.element)
        return match.by_value || !edge ? miss_node(binder, draft, scope, kind, name, err) : SLUICE_OK;
    *ret_table = match.element->table;
    draft->keys[end] = match.element->keys[MUT_OWN];
    return SLUICE_OK;
}

static bool has_ends(const mut_draft *draft)
{
    return draft->keys[MUT_FROM].bytes && draft->keys[MUT_TO].bytes;
}

static bool gives_id(const mut_draft *draft, int64_t *ret_id)
{
    const st_node *id = draft->given.key || !creates(draft) ? draft->given.key : draft->given.set;
    if (id && id->kind == ST_NODE_OBJECT)
        id = st_node_member(id, ST_PROPERTY_ID);
    else if (id && id->kind == ST_NODE_ARRAY && id->count == 1)
        id = id->first;
    return id && id->text && st_parse_i64(id->text, id->length, ret_id) == ST_PARSE_OK;
}

/* By `_id`, a unique value or its endpoints, in this order. The endpoints must fit if they are given. */
static sluice_status find_edge(mut_binder *binder, const mut_draft *draft, st_datum id, mut_match *match,
                               sluice_error *err)
{
    const st_scope *scope = &draft->name->scope;
    const st_node *key = draft->given.key;
    const uint64_t table = draft->binding.table;
    const st_datum keys[MUT_KEY_PARTS] = {draft->keys[MUT_FROM], draft->keys[MUT_TO], id};
    const bool may_match_ends = has_ends(draft) && draft->given.op != MUT_INSERT;
    if (id.bytes && may_match_ends)
        PF_TRY(mut_find_between(binder, scope, table, keys, match, err));
    if (match->element || (id.bytes && (!key || !is_label(draft->name))))
        return SLUICE_OK;
    if (key)
        PF_TRY(mut_find_by_name(binder, scope, key, match, err));
    else if (is_upsert(draft))
        PF_TRY(mut_find_by_values(binder, scope, draft->given.set, match, err));
    const mut_element *edge = match->element;
    if (edge && has_ends(draft) &&
        (edge->table != table || !st_canonical_equal(edge->keys[MUT_FROM], keys[MUT_FROM]) ||
         !st_canonical_equal(edge->keys[MUT_TO], keys[MUT_TO])))
        match->element = NULL;
    return !key && !match->by_value && may_match_ends ? mut_find_between(binder, scope, table, keys, match, err)
                                                      : SLUICE_OK;
}

static sluice_status create_edge(mut_binder *binder, mut_draft *draft, st_datum id, const mut_match *match,
                                 sluice_error *err)
{
    const mut_name *name = draft->name;
    draft->binding.op = MUT_INSERT; /* an edge of another label may have the key, and must not be updated */
    if (draft->given.key && match->by_value)
        keep_name(binder->job, draft, match->rule);
    if (id.bytes && !match->by_value) {
        draft->keys[MUT_OWN] = id;
        return SLUICE_OK;
    }
    const char *label = !name->type ? name->scope.labels[0] : name->type->shared ? NULL : st_type_label(name->type, 0);
    const st_edge_ids ids = st_edge_ids_decide(&st_policies[ST_MUTATION], binder->schema, label, !is_upsert(draft));
    const uint64_t number = st_edge_id(ids, (uint64_t)mut_generated_id(binder->job), match->by_value);
    return mut_key_of_id(binder, (int64_t)number, &draft->keys[MUT_OWN], err);
}

/* Under a type's name, an `_id` is simply the key, and only an open schema's own types are searched without one. */
static bool needs_search(const mut_binder *binder, const mut_draft *draft, bool has_id)
{
    const st_type_def *named = draft->name->type;
    if (draft->binding.table && !st_has_generated_key(mut_type_of(binder, draft->binding.table)))
        return false;
    if (draft->given.op == MUT_INSERT)
        return draft->given.key && !(named && has_id);
    return !named || (!has_id && !named->shared && binder->schema->open);
}

/* For a record that has both endpoints or none. */
static sluice_status search_edge(mut_binder *binder, mut_draft *draft, sluice_error *err)
{
    mut_match match = {0};
    st_datum id = {0};
    int64_t number;
    const bool has_id = gives_id(draft, &number);
    if (!needs_search(binder, draft, has_id))
        return SLUICE_OK;
    if (has_id)
        PF_TRY(mut_key_of_id(binder, number, &id, err));
    PF_TRY(find_edge(binder, draft, id, &match, err));
    if (match.element) {
        take_element(draft, match.element);
        if (creates(draft) && match.by_value && match.element->may_be_deleted)
            mut_refuse_doubt(binder->job);
        return SLUICE_OK;
    }
    const bool was_named =
        has_ends(draft) ? !draft->given.key || has_id || match.by_value : match.by_value && !creates(draft);
    if (!was_named)
        return SLUICE_OK;
    return creates(draft)
               ? create_edge(binder, draft, id, &match, err)
               : miss(binder, draft, "such relationship of the type", (st_node[]){text_node(draft->name->text)}, err);
}

static sluice_status identify_edge(mut_binder *binder, mut_draft *draft, sluice_error *err)
{
    const mut_name *name = draft->name;
    uint64_t ends[2] = {0};
    for (unsigned end = MUT_FROM; end <= MUT_TO; end++)
        PF_TRY(identify_end(binder, draft, end, &ends[end], err));
    if (draft->is_void || mut_failed(binder->job))
        return SLUICE_OK;
    if (!name->type && ends[MUT_FROM] && ends[MUT_TO]) {
        PF_TRY(mut_route(binder, draft, ends, err));
        if (!draft->binding.table)
            return miss(binder, draft, "relationship between such nodes of the type",
                        (st_node[]){text_node(name->scope.labels[0])}, err);
        if (creates(draft) && mut_type_of(binder, draft->binding.table)->shared)
            draft->binding.labels = &name->scope;
    }
    const bool lacks_ends = !draft->given.from && !draft->given.to && !is_alias(name);
    return has_ends(draft) || lacks_ends ? search_edge(binder, draft, err) : SLUICE_OK;
}

/* ---- what no search has found ---- */

/* The only table of a label whose rows have no key, or NULL. */
static const st_type_def *find_keyless_part(const st_source *label)
{
    const st_type_def *found = NULL;
    for (uint32_t i = 0; label && i < label->part_count; i++) {
        if (!mut_is_keyless(label->parts[i].type))
            continue;
        if (found || !label->parts[i].whole)
            return NULL;
        found = label->parts[i].type;
    }
    return found;
}

/* A row id names a row only if the label has one table without a key. Any other record lacks a member, which any of the tables
 * can tell. */
static void choose_table(mut_job *job, mut_draft *draft)
{
    const st_source *source = draft->name->source;
    const bool is_new_node = creates(draft) && !draft->given.is_edge;
    const st_type_def *keyless = draft->given.row_id ? find_keyless_part(source) : NULL;
    if (keyless) {
        draft->binding.table = keyless->table;
    } else if (source && source->part_count > 0 && !is_new_node &&
               ((source->part_count == 1 && source->parts[0].whole) || (!draft->given.row_id && !draft->given.key))) {
        draft->binding.table = source->parts[0].type->table;
    } else if (is_new_node) {
        mut_fault(job, job->record, SLUICE_INPUT_SYNTAX, "the schema has no type for a new node of %s",
                  draft->name->text);
        mut_hint(job, "name a type, or " ST_OPEN_HINT);
    } else {
        mut_fault(job, job->record, SLUICE_INPUT_SYNTAX, "the record does not identify a %s of %s",
                  draft->given.is_edge ? "relationship" : "node", draft->name->text);
        mut_hint(job, "give %s, or name a type",
                 draft->given.is_edge ? "\"from\" and \"to\", or a unique value in \"key\"" : "\"key\"");
    }
}

static sluice_status require_key(mut_binder *binder, const st_type_def *type, const st_node *json, unsigned forms,
                                 const char *column, st_datum *key, sluice_error *err)
{
    if (key->bytes || mut_failed(binder->job))
        return SLUICE_OK;
    PF_TRY(mut_key_read(binder, type, json, forms | MUT_KEY_SPELLED, key, err));
    return key->bytes ? SLUICE_OK : mut_key_refuse(binder->job, type, json, forms, column, err);
}

static sluice_status require_own_key(mut_binder *binder, mut_draft *draft, const st_type_def *type,
                                     const st_node *values, sluice_error *err)
{
    const mut_written *given = &draft->given;
    st_datum *key = &draft->keys[MUT_OWN];
    if (mut_is_keyless(type) && draft->binding.op != MUT_INSERT)
        return require_key(binder, type, given->row_id ? given->row_id : given->key, 0, ST_FRAGMENT_ROW_ID, key, err);
    if (type->key_count == 0 || key->bytes)
        return SLUICE_OK;
    if (given->key && !draft->binding.keeps_name)
        return require_key(binder, type, given->key, 0, NULL, key, err);
    if (st_has_generated_key(type) && !(values && st_node_member(values, ST_PROPERTY_ID)))
        return mut_key_of_id(binder, mut_generated_id(binder->job), key, err);
    return require_key(binder, type, values, MUT_KEY_AMONG_OTHERS, NULL, key, err);
}

static sluice_status require_keys(mut_binder *binder, mut_draft *draft, sluice_error *err)
{
    const st_type_def *type = mut_type_of(binder, draft->binding.table);
    const st_scope *labels = draft->binding.labels;
    const st_node *values = NULL;
    PF_TRY(mut_values_of(binder->arena, &draft->given, &draft->binding, &values, err));
    if (type->edge && labels) /* a declared key may have it as a member */
        PF_TRY(
            mut_with_member(binder->arena, ST_PROPERTY_LABEL, (st_node[]){text_node(labels->labels[0])}, &values, err));
    if (!mut_check_identity(binder->job, type, draft, values))
        return SLUICE_OK;
    if (draft->given.from) {
        const st_type_def *types = binder->schema->types;
        PF_TRY(require_key(binder, &types[type->from], draft->given.from, 0, "from", &draft->keys[MUT_FROM], err));
        PF_TRY(require_key(binder, &types[type->to], draft->given.to, 0, "to", &draft->keys[MUT_TO], err));
    }
    return require_own_key(binder, draft, type, values, err);
}

sluice_status mut_identify(mut_binder *binder, mut_draft *draft, sluice_error *err)
{
    mut_job *job = binder->job;
    PF_TRY(draft->given.is_edge ? identify_edge(binder, draft, err) : identify_node(binder, draft, err));
    if (!draft->is_void && !mut_failed(job) && !draft->binding.table)
        choose_table(job, draft);
    return draft->is_void || mut_failed(job) ? SLUICE_OK : require_keys(binder, draft, err);
}
