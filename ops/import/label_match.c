/*
 * The element that a row of a load by label means (by_label.h). An insert always makes a new one.
 *
 *   | element  | is identified by                                                                      |
 *   | node     | `_id`; else its key; else the unique value that starts in the leftmost column         |
 *   | edge     | its endpoints, with `_id` or else its first unique value, if the input has either     |
 *   | endpoint | `_id`, a key or a unique value, in the snapshot or among the nodes of this load       |
 *
 * Of several such edges, a delete takes all, a sync takes them in order, and an upsert is refused. The loader identifies the
 * edges of a type without `_id`.
 */
#include "ops/import/by_label.h"
#include "store/read/rule_check.h"
#include "store/schema/grow.h"
#include "store/schema/pattern_ids.h"
#include "store/schema/placement.h"
#include "store/schema/scalar.h"

/* ---- elements that the pass remembers, under job->key ---- */

static sluice_status set_text(pf_buffer *buffer, const void *text, size_t length, sluice_error *err)
{
    buffer->length = 0;
    PF_TRY(pf_buffer_reserve(buffer, length + 1, err));
    buffer->data[length] = '\0';
    return pf_buffer_append(buffer, text, length, err);
}

static sluice_status set_id(pf_buffer *key, uint64_t id, sluice_error *err)
{
    char text[ST_SCALAR_TEXT_MAX];
    return set_text(key, text, st_format_i64((int64_t)id, text), err);
}

/* The tag is a rule's digest, a table, or a hash of the input's name. */
static sluice_status seek(lab_pass *pass, uint64_t tag, st_datum value, sluice_error *err)
{
    PF_TRY(set_text(&pass->job->key, &tag, sizeof tag, err));
    return pf_buffer_append(&pass->job->key, value.bytes, value.length, err);
}

/* Node types keep their numbers as the schema grows, and edge types once all nodes are placed. */
static sluice_status remember(lab_pass *pass, const lab_element *element, sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(pass->schema, element->table);
    imp_key *entry;
    int64_t id;

    PF_TRY(imp_key_get(pass->job, pass->set, &entry, err));
    entry->table = (uint64_t)(type - pass->schema->types) & 0xFFFFFF;
    entry->line =
        lab_has_id(type) && st_parse_i64((const char *)element->key.data, element->key.length, &id) == ST_PARSE_OK;
    entry->row_hash = entry->line ? (uint64_t)id : pass->keys.length;
    if (entry->line)
        return SLUICE_OK;
    PF_TRY(pf_buffer_append(&pass->keys, &element->key.length, sizeof(size_t), err));
    return pf_buffer_append(&pass->keys, element->key.data, element->key.length, err);
}

static sluice_status recall(lab_pass *pass, lab_element *element, sluice_error *err)
{
    const imp_key *entry = imp_key_find(pass->job, pass->set);
    size_t length;

    element->table = entry ? pass->schema->types[entry->table].table : 0;
    element->stored.reader = NULL;
    if (!entry || entry->line)
        return entry ? set_id(&element->key, entry->row_hash, err) : SLUICE_OK;
    memcpy(&length, pass->keys.data + entry->row_hash, sizeof length);
    return set_text(&element->key, pass->keys.data + entry->row_hash + sizeof length, length, err);
}

/* ---- stored elements ---- */

static sluice_status read_element(lab_pass *pass, st_element row, lab_element *element, sluice_error *err)
{
    const st_type_def *type = row.reader->type;
    const st_column *key[ST_KEY_MEMBERS_MAX];
    st_row_cursor cursor = {.reader = row.reader};
    uint64_t id = 0;

    *element = (lab_element){type->table, element->key, row};
    element->key.length = 0;
    if (type->key_count == 0) {
        PF_TRY(st_place_row_id(row.reader, row.place, &id, err));
        return set_id(&element->key, id, err);
    }
    sluice_status status = st_row_cursor_load(&cursor, row.place, err);
    for (uint32_t i = 0; status == SLUICE_OK && i < type->key_count; i++)
        key[i] = &cursor.columns[type->key[i] + (type->edge ? 2 : 0)];
    if (status == SLUICE_OK)
        status = (type->key_count > 1 ? st_key_to_json : st_key_to_text)(key, type->key_count, cursor.row,
                                                                         &element->key, err);
    free(cursor.columns);
    st_reader_limit_unpacked(row.reader, (uint32_t)(row.place >> 32), &pass->row_bytes);
    return status;
}

/* Empty for a null, and for the column -1. */
static sluice_status read_text(st_element row, int column, pf_buffer *text, sluice_error *err)
{
    st_row_cursor cursor = {.reader = row.reader};

    text->length = 0;
    if (column < 0)
        return SLUICE_OK;
    sluice_status status = st_row_cursor_load(&cursor, row.place, err);
    if (status == SLUICE_OK && !st_column_is_null(&cursor.columns[column], cursor.row))
        status = st_value_text(&cursor.columns[column], cursor.row, text, err);
    free(cursor.columns);
    return status;
}

static sluice_status find_key(lab_pass *pass, uint64_t table, st_datum text, st_element *ret_row, sluice_error *err)
{
    st_table_reader *reader = NULL;
    st_key_values key;
    uint32_t fragment = 0;
    uint64_t position = 0;
    bool found = false;

    ret_row->reader = NULL;
    if (!st_schema_find_table(pass->base, table))
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(pass->snapshot, table, &reader, err));
    PF_TRY(set_text(&pass->text, text.bytes, text.length, err));
    sluice_status status = st_key_parse(reader->type, (const char *)pass->text.data, &key, NULL);
    if (status == SLUICE_OK)
        status = st_table_find_key(reader, key.columns, key.count, 0, &found, &fragment, &position, err);
    else
        status = status == SLUICE_USAGE ? SLUICE_OK : pf_fail_memory(err);
    st_key_values_free(&key);
    *ret_row = (st_element){found ? reader : NULL, ST_PLACE(fragment, position)};
    return status;
}

/* ---- searching ---- */

typedef struct search {
    lab_pass *pass;
    st_source *among; /* NULL: any */
    lab_element *result, candidate;
    bool by_value, ambiguous;
} search;

static bool is_same(const lab_element *a, const lab_element *b)
{
    return a->table == b->table && st_canonical_equal(st_bytes_of(&a->key), st_bytes_of(&b->key));
}

static void take_candidate(search *s)
{
    const lab_element other = *s->result;

    s->ambiguous |= other.table && !is_same(&other, &s->candidate);
    if (other.table)
        return;
    *s->result = s->candidate;
    s->candidate = other;
}

static sluice_status offer_stored(search *s, st_element row, sluice_error *err)
{
    bool belongs = row.reader != NULL;

    if (belongs && s->among)
        PF_TRY(st_source_has_row(s->among, row.reader->type, row.place, &belongs, err));
    if (!belongs)
        return SLUICE_OK;
    PF_TRY(read_element(s->pass, row, &s->candidate, err));
    take_candidate(s);
    return SLUICE_OK;
}

static sluice_status offer_loaded(search *s, uint64_t tag, st_datum value, sluice_error *err)
{
    PF_TRY(seek(s->pass, tag, value, err));
    PF_TRY(recall(s->pass, &s->candidate, err));
    if (s->candidate.table &&
        (!s->among || !(s->among->type || s->among->alias) || st_source_part(s->among, s->candidate.table)))
        take_candidate(s);
    return SLUICE_OK;
}

static sluice_status search_value(void *context, const st_rule *rule, st_datum value, bool *found, sluice_error *err)
{
    search *s = context;
    st_elements *rows = &s->pass->found;

    s->by_value = true;
    rows->count = 0;
    PF_TRY(st_rule_find(rule, s->pass->snapshot, value, rows, err));
    for (size_t i = 0; i < rows->count; i++)
        PF_TRY(offer_stored(s, rows->items[i], err));
    PF_TRY(offer_loaded(s, rule->digest, value, err));
    *found = s->result->table != 0;
    return SLUICE_OK;
}

static sluice_status search_key(search *s, const wk_cell *cell, bool generated, sluice_error *err)
{
    const st_schema *schema = s->pass->schema;
    const st_datum text = {cell->text, cell->length};

    if (generated && st_parse_i64(cell->text, cell->length, &(int64_t){0}) != ST_PARSE_OK)
        return SLUICE_OK;
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count && !type->edge; type++) {
        st_element row;
        if (lab_has_id(type) != generated || st_scope_extent(&s->among->scope, type) == ST_NO_ROWS)
            continue;
        PF_TRY(find_key(s->pass, type->table, text, &row, err));
        PF_TRY(row.reader ? offer_stored(s, row, err) : offer_loaded(s, type->table, text, err));
    }
    return SLUICE_OK;
}

/* ---- the row's own values ---- */

/* pass->value is empty if the row lacks a property. */
static sluice_status read_value(lab_pass *pass, const st_rule *rule, sluice_error *err)
{
    pass->value.length = 0;
    for (uint32_t i = 0; i < rule->count; i++) {
        const lab_value *value = &pass->input->fields.items[lab_find_field(pass->input, rule->properties[i])].value;
        if (!value->datum.bytes) {
            pass->value.length = 0;
            break;
        }
        PF_TRY(st_canonical_datum(value->type, value->datum, &pass->value, err));
    }
    return SLUICE_OK;
}

/* The text 7 stands for a number or a string. A bit of `choice` gives a property its second reading, if it has one. */
static bool choose_reading(lab_pass *pass, const st_rule *rule, uint32_t choice)
{
    for (uint32_t i = 0; i < rule->count; i++) {
        const uint32_t column = lab_find_field(pass->input, rule->properties[i]);
        const lab_field *field = &pass->input->fields.items[column];
        if (!field->value.tagged || field->by_cell)
            lab_read_value(pass, column);
        if (choice >> i & 1 &&
            (!field->value.present || (field->literal && wk_heading_type(&field->parts, &(st_type){0})) ||
             !lab_reread_value(pass, column)))
            return false;
    }
    return true;
}

/* Calls `has` with each reading in pass->value. The row keeps the one that finds an element, or else the first. */
typedef sluice_status reading_fn(void *context, const st_rule *rule, bool *ret_found, sluice_error *err);
static sluice_status try_readings(lab_pass *pass, const st_rule *rule, reading_fn *has, void *context,
                                  sluice_error *err)
{
    uint32_t kept = 0;

    for (uint32_t choice = 0; choice < 1u << rule->count; choice++) {
        bool found = false;
        if (!choose_reading(pass, rule, choice))
            continue;
        PF_TRY(read_value(pass, rule, err));
        if (pass->value.length > 0)
            PF_TRY(has(context, rule, &found, err));
        kept = found ? choice : kept;
    }
    (void)choose_reading(pass, rule, kept);
    return SLUICE_OK;
}

/* 0 for a key, else by its leftmost column; IMP_NONE if the input lacks one. */
static uint32_t rank_of(const lab_input *input, const st_rule *rule)
{
    uint32_t first = IMP_NONE;

    for (uint32_t i = 0; i < rule->count; i++) {
        const uint32_t column = lab_find_field(input, rule->properties[i]);
        if (column == IMP_NONE)
            return IMP_NONE;
        first = column < first ? column : first;
    }
    return rule->kind == ST_RULE_KEY ? 0 : first + 1;
}

/* The validator would fail the whole load for a duplicate that no probe of the loader finds. */
static sluice_status refuse_duplicate(lab_pass *pass, const st_rule *rule, sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(pass->schema, pass->element.table);
    search s = {pass, .result = &pass->element};
    sluice_error cause = {0};

    if (pass->mode == CO_LOAD_DELETE || (!st_rule_is_spread(pass->schema, rule) && st_rule_is_declared(rule, type)) ||
        (type->edge && !lab_has_id(type)))
        return SLUICE_OK;
    PF_TRY(read_value(pass, rule, err));
    const sluice_status status =
        pass->value.length ? search_value(&s, rule, st_bytes_of(&pass->value), &(bool){0}, err) : SLUICE_OK;
    pf_buffer_free(&s.candidate.key);
    if (status != SLUICE_OK || !s.ambiguous)
        return status;
    pass->needed = true;
    const sluice_status code = st_fail_duplicate(rule, st_bytes_of(&pass->value), &cause);
    return LAB_REFUSE(pass, code, cause.hint, "%s", cause.text);
}

static sluice_status finish_row(lab_pass *pass, sluice_error *err)
{
    const lab_input *input = pass->input;

    if (pass->exists)
        PF_TRY(lab_keep_stored(pass, pass->element.stored, &(bool){0}, err));
    for (size_t i = 0; pass->job->options.skip_bad_rows && i < input->rules.count; i++)
        PF_TRY(refuse_duplicate(pass, input->rules.items[i], err));
    PF_TRY(lab_put_row(pass, err));
    for (size_t i = 0; i < input->rules.count && pass->element.key.length > 0; i++) {
        PF_TRY(read_value(pass, input->rules.items[i], err));
        PF_TRY(seek(pass, input->rules.items[i]->digest, st_bytes_of(&pass->value), err));
        if (pass->value.length > 0)
            PF_TRY(remember(pass, &pass->element, err));
    }
    return SLUICE_OK;
}

static sluice_status refuse_missing(lab_pass *pass, sluice_error *err)
{
    return LAB_REFUSE(pass, SLUICE_NOT_FOUND, "--on-error skip skips such rows", "there is no such %s of %s to delete",
                      pass->input->edge ? "edge" : "node", pass->input->name);
}

static sluice_status refuse_taken(lab_pass *pass, sluice_error *err)
{
    return LAB_REFUSE(pass, SLUICE_KEY_CONFLICT, "correct the key, or name that row's label",
                      "the key is that of a row outside %s", pass->input->name);
}

static sluice_status make_key(lab_pass *pass, const st_type_def *type, sluice_error *err)
{
    const lab_input *input = pass->input;
    const wk_cell *id = lab_cell(input, LAB_ID);
    pf_buffer *key = &pass->element.key;

    key->length = 0;
    if (lab_has_id(type))
        return id ? set_text(key, id->text, id->length, err) : set_id(key, pass->next_id++, err);
    for (uint32_t i = 0; !type->edge && i < type->key_count; i++) {
        const uint32_t column = lab_find_field(input, type->properties[type->key[i]].name);
        const lab_value *value = column == IMP_NONE ? NULL : &input->fields.items[column].value;
        if (!value || !value->datum.bytes) /* the loader refuses the row */
            return set_text(key, "", 0, err);
        if (type->key_count == 1)
            return st_datum_text(value->type, value->datum, key, err);
        PF_TRY(pf_buffer_append_text(key, i ? "," : "[", err));
        PF_TRY(st_datum_json(value->type, value->datum, key, err));
    }
    return pf_buffer_append_text(key, key->length ? "]" : "", err);
}

/* ---- nodes ---- */

/* An upsert of :A:B gives B to the node of A that has the row's unique value. */
static bool adds_labels(const lab_pass *pass)
{
    return pass->mode == CO_LOAD_UPSERT && !pass->input->source->type && !pass->input->source->alias;
}

static sluice_status has_node(void *context, const st_rule *rule, bool *ret_found, sluice_error *err)
{
    search *s = context;
    const bool had = s->result->table != 0;

    s->pass->needed |= rule->kind != ST_RULE_KEY && s->pass->mode != CO_LOAD_OVERWRITE;
    if (adds_labels(s->pass))
        s->among = rule->scope.type ? s->pass->input->source : NULL;
    PF_TRY(search_value(s, rule, st_bytes_of(&s->pass->value), ret_found, err));
    *ret_found &= !had;
    return SLUICE_OK;
}

static sluice_status identify_node(search *s, sluice_error *err)
{
    lab_pass *pass = s->pass;
    const lab_input *input = pass->input;
    const st_rule *const *rules = input->rules.items;
    const wk_cell *id = lab_cell(input, LAB_ID);

    if (id)
        PF_TRY(search_key(s, id, true, err));
    if (input->source->type && pass->mode == CO_LOAD_UPSERT && input->labels.count == 1 &&
        lab_has_id(input->source->type))
        s->among = NULL; /* a second node with this value would be refused */
    for (size_t i = 0;
         !id && i < input->rules.count && (!s->by_value || rank_of(input, rules[i]) == rank_of(input, rules[i - 1]));
         i++)
        PF_TRY(try_readings(pass, rules[i], has_node, s, err));
    if (s->ambiguous)
        return LAB_REFUSE(pass, SLUICE_KEY_CONFLICT, "give _id, or under :LABEL the column's type, as in code:string",
                          "the row matches several nodes of %s", input->name);
    if (id || s->by_value || pass->mode == CO_LOAD_OVERWRITE ||
        (input->source->type && !lab_has_id(input->source->type)))
        return SLUICE_OK;
    return LAB_REFUSE(pass, SLUICE_CONSTRAINT_NULL,
                      "give _id, or the properties of a unique constraint (case matters); CREATE CONSTRAINT adds one",
                      "no key or unique value identifies this node of %s", input->name);
}

static sluice_status place_labels(lab_pass *pass, const st_labels *labels, sluice_error *err)
{
    const char *const *names = (const char *const *)labels->names;
    const st_source *source = pass->input->source;
    uint64_t *table = &pass->element.table;
    const st_type_def *type = *table          ? NULL
                              : source->alias ? source->parts->type
                                              : st_node_type_for(pass->schema, names, labels->count);
    st_json json;

    if (type)
        *table = type->table;
    if (!*table && !pass->base->open)
        return LAB_REFUSE(pass, SLUICE_CONSTRAINT_CHECK, "name a type, or add one with `schema apply`",
                          "the schema has no type for this node of %s", pass->input->name);
    if (!*table)
        PF_TRY(st_schema_place_node(pass->schema, names, labels->count, table, err));
    type = st_schema_find_table(pass->schema, *table);
    bool own = st_type_label_count(type) == labels->count && pass->labels.length == 0;
    for (uint32_t i = 0; i < labels->count; i++)
        own &= st_type_has_label(type, names[i]);
    if (own)
        return SLUICE_OK;
    for (uint32_t i = 0; pass->base->open && i < labels->count; i++)
        PF_TRY(st_schema_allow_label(pass->schema, *table, names[i], err));
    if (st_label_column(type) < 0)
        return LAB_REFUSE(pass, SLUICE_CONSTRAINT_CHECK, "give it \"other_labels\" with `schema apply`",
                          "a node of type %s cannot have these labels", type->name);
    pass->labels.length = 0;
    st_json_begin(&json, &pass->labels);
    st_labels_write(&json, NULL, labels);
    return st_json_end(&json, false, err);
}

/* Another input may name the node too, and must not undo the labels that this row gives it. */
static sluice_status remember_labels(lab_pass *pass, sluice_error *err)
{
    if (pass->mode != CO_LOAD_UPSERT || pass->labels.length == 0 || pass->input + 1 == pass->inputs + pass->input_count)
        return SLUICE_OK;
    PF_TRY(seek(pass, ~pass->element.table, st_bytes_of(&pass->element.key), err));
    return remember(pass, &(lab_element){pass->element.table, .key = pass->labels}, err);
}

/* Sets pass->labels to those that the found node has so far; none stand for its type's. */
static sluice_status recall_labels(lab_pass *pass, sluice_error *err)
{
    const st_element stored = pass->element.stored;
    lab_element last = {.key = pass->labels};

    PF_TRY(seek(pass, ~pass->element.table, st_bytes_of(&pass->element.key), err));
    const sluice_status status = recall(pass, &last, err);
    pass->labels = last.key;
    return status != SLUICE_OK || last.table || !pass->exists
               ? status
               : read_text(stored, st_label_column(stored.reader->type), &pass->labels, err);
}

static sluice_status list_labels(const lab_pass *pass, st_labels *labels, sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(pass->schema, pass->element.table);
    sluice_status status = SLUICE_OK;
    st_tree *tree = NULL;

    for (uint32_t i = 0; pass->labels.length == 0 && i < st_type_label_count(type); i++)
        PF_TRY(st_labels_add(labels, st_type_label(type, i), err));
    if (pass->labels.length > 0)
        PF_TRY(st_tree_parse((const char *)pass->labels.data, pass->labels.length, UINT32_MAX, &tree,
                             &(const char *){0}, &(uint64_t){0}, err));
    for (const st_node *item = tree ? st_tree_root(tree)->first : NULL; item && status == SLUICE_OK; item = item->next)
        status = item->kind == ST_NODE_STRING ? st_labels_add(labels, item->text, err) : SLUICE_OK;
    st_tree_free(tree);
    return status;
}

/* A stored node keeps its labels, unless the row lists them. */
static sluice_status place_node(lab_pass *pass, sluice_error *err)
{
    const lab_input *input = pass->input;
    const bool gains = pass->element.table && adds_labels(pass) && (!pass->exists || input->labels.count > 1);
    const wk_cell *cell = lab_cell(input, LAB_LABELS);
    st_labels labels = {0};
    sluice_status status;
    bool valid = true;

    if (pass->element.table)
        PF_TRY(recall_labels(pass, err));
    if (input->source->type && !pass->element.table)
        pass->element.table = input->source->type->table;
    if (input->source->type || pass->mode == CO_LOAD_DELETE || (pass->exists && !cell && !gains))
        return SLUICE_OK;
    if (!cell && !gains)
        return place_labels(pass, &input->labels, err);
    PF_GOTO(status, done,
            cell ? imp_add_labels((wk_name){cell->text, cell->length}, &labels, &valid, err)
                 : list_labels(pass, &labels, err));
    for (uint32_t i = 0; i < input->labels.count; i++)
        PF_GOTO(status, done, st_labels_add(&labels, input->labels.names[i], err));
    status = valid ? place_labels(pass, &labels, err)
                   : LAB_REFUSE(pass, SLUICE_CONSTRAINT_CHECK, NULL,
                                "a label must be 1 to 255 bytes of UTF-8 without control characters");
done:
    st_labels_free(&labels);
    return status;
}

sluice_status lab_take_node(lab_pass *pass, sluice_error *err)
{
    const st_type_def *named = pass->input->source->type;
    lab_element *node = &pass->element;
    search s = {pass, pass->input->source, .result = node};
    st_element other = {0};

    const sluice_status status = pass->mode == CO_LOAD_INSERT ? SLUICE_OK : identify_node(&s, err);
    pf_buffer_free(&s.candidate.key);
    PF_TRY(status);
    const bool found = node->table != 0;
    pass->exists = found && node->stored.reader;
    if (!found && pass->mode == CO_LOAD_DELETE && (!named || s.by_value))
        return refuse_missing(pass, err);
    PF_TRY(place_node(pass, err));
    const st_type_def *type = st_schema_find_table(pass->schema, node->table);
    const bool given = type->key_count > 0 && (!lab_has_id(type) || lab_cell(pass->input, LAB_ID));
    if (!found)
        PF_TRY(make_key(pass, type, err));
    if (!found && given && !named && pass->mode != CO_LOAD_INSERT)
        PF_TRY(find_key(pass, node->table, st_bytes_of(&node->key), &other, err));
    PF_TRY(other.reader ? refuse_taken(pass, err) : finish_row(pass, err));
    PF_TRY(remember_labels(pass, err));
    PF_TRY(seek(pass, node->table, st_bytes_of(&node->key), err));
    return given && !found ? remember(pass, node, err) : SLUICE_OK;
}

/* ---- endpoints ---- */

static st_node node_of(const imp_table *table, uint32_t column, const char *name)
{
    const wk_cell *cell = &table->cells[column];
    const st_node_kind kind = cell->kind == WK_CELL_NUMBER ? ST_NODE_NUMBER
                              : cell->kind == WK_CELL_BOOL ? ST_NODE_BOOL
                                                           : ST_NODE_STRING;

    return (st_node){kind,
                     .text = cell->text,
                     .length = cell->length,
                     .boolean = cell->length == strlen("true"),
                     .name = name,
                     .name_length = name ? strlen(name) : 0};
}

/* `name` is an object, from the columns from.PROPERTY or to.PROPERTY; or else the value of the one cell. */
static sluice_status search_end(search *s, const st_node *name, const wk_cell *cell, sluice_error *err)
{
    const st_name_form form = cell->kind > WK_CELL_STORED ? ST_NAME_JSON : ST_NAME_TEXT;
    const bool bare = name->kind != ST_NODE_OBJECT;
    st_tree *tree = NULL;

    if (bare || st_node_member(name, ST_PROPERTY_ID))
        PF_TRY(search_key(s, cell, true, err));
    if (bare && !s->result->table)
        PF_TRY(search_key(s, cell, false, err));
    if (s->result->table && (s->among->type || lab_has_id(st_schema_find_table(s->pass->schema, s->result->table))))
        return SLUICE_OK;
    if (bare && cell->length > 0 && cell->text[0] == '{') /* or it is a string */
        (void)st_tree_parse(cell->text, cell->length, ST_JSON_VALUE_NODES, &tree, &(const char *){0}, &(uint64_t){0},
                            NULL);
    const sluice_status status = st_name_values(s->pass->base, &s->among->scope, tree ? st_tree_root(tree) : name,
                                                tree ? ST_NAME_JSON : form, search_value, s, err);
    st_tree_free(tree);
    return status;
}

/* pass->row gets what identifies the name, so that each is searched once. */
static sluice_status find_end(lab_pass *pass, lab_role end, sluice_error *err)
{
    const lab_input *input = pass->input;
    const uint64_t tag = 2 * (uint64_t)input->table->number + end + (UINT64_C(1) << 63);
    const char *word = end == LAB_TO ? "to" : "from";
    st_node members[ST_KEY_MEMBERS_MAX], name = {.kind = ST_NODE_OBJECT};
    search s = {pass, input->ends[end], .result = &pass->ends[end]};
    const wk_cell *cell = NULL;
    char shown[WK_SHOWN_ROOM];

    pass->row.length = 0;
    for (uint32_t i = 0; i < input->fields.count && name.count < ST_KEY_MEMBERS_MAX; i++) {
        if (input->fields.items[i].role != end || !imp_has_value(input->table, i))
            continue;
        cell = &input->table->cells[i];
        members[name.count] = node_of(input->table, i, input->fields.items[i].name ? input->fields.items[i].name : "");
        members[name.count].next = name.first;
        name.first = &members[name.count++];
        PF_TRY(pf_buffer_append(&pass->row, (size_t[]){i, cell->kind, cell->length}, 3 * sizeof(size_t), err));
        PF_TRY(pf_buffer_append(&pass->row, cell->text, cell->length, err));
        PF_TRY(pf_buffer_append(&pass->row, "", 1, err));
    }
    for (size_t i = 0, at = 0; i < name.count; at += members[i++].length + 1) /* a node's text is terminated */
        members[i].text = (const char *)pass->row.data + (at += 3 * sizeof(size_t));
    if (!cell)
        return LAB_REFUSE(pass, SLUICE_CONSTRAINT_NULL, "an edge needs the columns from and to",
                          "column %s: there is no value, and it may not be null", word);
    PF_TRY(seek(pass, tag, st_bytes_of(&pass->row), err));
    PF_TRY(recall(pass, s.result, err));
    if (s.result->table)
        return SLUICE_OK;
    const sluice_status status = search_end(&s, name.count == 1 && !members->name[0] ? members : &name, cell, err);
    pf_buffer_free(&s.candidate.key);
    PF_TRY(status);
    pass->needed |=
        s.by_value && (s.result->table || st_parse_i64(cell->text, cell->length, &(int64_t){0}) != ST_PARSE_OK);
    if (s.ambiguous)
        return LAB_REFUSE(pass, SLUICE_CONSTRAINT_ENDPOINT,
                          "give the property or the label in the header row, as in from.name or :START_ID(Person)",
                          "column %s: %s matches several nodes", word, wk_shown(cell->text, cell->length, shown));
    if (!s.result->table)
        return LAB_REFUSE(
            pass, SLUICE_CONSTRAINT_ENDPOINT,
            "add the node, or a unique constraint on the property that names it; --on-error skip skips such edges",
            "column %s: no %s has the key or unique value %s", word,
            s.among->scope.type || s.among->scope.count ? s.among->name : "node",
            wk_shown(cell->text, cell->length, shown));
    PF_TRY(seek(pass, tag, st_bytes_of(&pass->row), err));
    return remember(pass, s.result, err);
}

/* ---- edges ---- */

enum { STORED_COUNT = -1, TAKEN_COUNT = -2, OF_OTHER_LABEL = -3, IS_LISTED = -4, FIRST_PLACE = -5 /* and downwards */ };
#define NO_ID          "\xff" /* in pass->value: neither an id nor a unique value */
#define PARALLEL_TRIES 64     /* of the edges that a row without a key may repeat */

/* Of the edges that have pass->ends and pass->value: the one with this number, or one of the facts above. */
static sluice_status seek_edge(lab_pass *pass, int64_t number, sluice_error *err)
{
    const lab_input *input = pass->input;
    const uint64_t by = input->columns[LAB_ID] != IMP_NONE ? 1 : input->rules.count ? input->rules.items[0]->digest : 0;
    const uint64_t words[] = {(uint64_t)number, pass->ends[0].table, pass->ends[1].table, pass->ends[0].key.length,
                              pass->ends[1].key.length};

    PF_TRY(seek(pass, pf_xxh64_of(input->name, strlen(input->name)) + by,
                (st_datum){words, number == IS_LISTED ? 0 : sizeof words}, err));
    const pf_buffer *parts[] = {&pass->ends[0].key, &pass->ends[1].key, &pass->value};
    for (size_t i = 0; number != IS_LISTED && i < 3; i++)
        PF_TRY(pf_buffer_append(&pass->job->key, parts[i]->data, parts[i]->length, err));
    return SLUICE_OK;
}

static sluice_status count_edge(lab_pass *pass, int64_t fact, unsigned more, int64_t *ret_before, sluice_error *err)
{
    imp_key *entry;

    PF_TRY(seek_edge(pass, fact, err));
    PF_TRY(imp_key_get(pass->job, pass->set, &entry, err));
    *ret_before = (int64_t)entry->row_hash;
    entry->row_hash += more;
    return SLUICE_OK;
}

static sluice_status remember_place(lab_pass *pass, int64_t number, st_element row, sluice_error *err)
{
    imp_key *entry;

    if (number < 0 || !lab_keeps_stored(pass))
        return SLUICE_OK;
    PF_TRY(seek_edge(pass, FIRST_PLACE - number, err));
    PF_TRY(imp_key_get(pass->job, pass->set, &entry, err));
    entry->table = (uint64_t)(st_schema_find_table(pass->base, row.reader->type->table) - pass->base->types) & 0xFFFFFF;
    entry->row_hash = row.place;
    return SLUICE_OK;
}

static sluice_status keep_edge(lab_pass *pass, int64_t number, bool *ret_all, sluice_error *err)
{
    PF_TRY(seek_edge(pass, FIRST_PLACE - number, err));
    const imp_key *entry = imp_key_find(pass->job, pass->set);
    st_element row = {.place = entry ? entry->row_hash : 0};
    if (entry)
        PF_TRY(st_table_reader_get(pass->snapshot, pass->base->types[entry->table].table, &row.reader, err));
    return lab_keep_stored(pass, row, ret_all, err);
}

/* The loader identifies an edge without `_id`. Its values are compared with the edges between its endpoints, in scan order. */
static sluice_status keep_parallel(lab_pass *pass, sluice_error *err)
{
    int64_t stored = 0, first = 0;
    bool all = false;

    PF_TRY(set_text(&pass->value, NO_ID, sizeof NO_ID, err));
    PF_TRY(count_edge(pass, STORED_COUNT, 0, &stored, err));
    if (stored > 1)
        PF_TRY(count_edge(pass, TAKEN_COUNT, 1, &first, err));
    for (int64_t i = 0; i < stored && i < PARALLEL_TRIES && !all; i++)
        PF_TRY(keep_edge(pass, (first + i) % stored, &all, err));
    return SLUICE_OK;
}

static sluice_status list_edge(void *context, st_element row, sluice_error *err)
{
    lab_pass *pass = context;
    const lab_input *input = pass->input;
    const st_type_def *type = row.reader->type;
    const bool by_id = input->columns[LAB_ID] != IMP_NONE && lab_has_id(type);
    int64_t number = OF_OTHER_LABEL;
    bool belongs = false;

    PF_TRY(st_source_has_row(input->source, type, row.place, &belongs, err));
    if (!belongs && !by_id)
        return SLUICE_OK;
    for (int end = 0; end < 2; end++) {
        pass->ends[end].table = pass->base->types[end ? type->to : type->from].table;
        PF_TRY(read_text(row, end, &pass->ends[end].key, err));
    }
    PF_TRY(read_element(pass, row, &pass->element, err));
    PF_TRY(set_text(&pass->value, pass->element.key.data, by_id ? pass->element.key.length : 0, err));
    if (!lab_has_id(type))
        PF_TRY(set_text(&pass->value, NO_ID, sizeof NO_ID, err));
    else if (!by_id && input->rules.count > 0)
        PF_TRY(st_rule_value(input->rules.items[0], row, &pass->value, err));
    if (belongs)
        PF_TRY(count_edge(pass, STORED_COUNT, 1, &number, err));
    PF_TRY(remember_place(pass, number, row, err));
    PF_TRY(seek_edge(pass, number, err));
    return lab_has_id(type) ? remember(pass, &pass->element, err) : SLUICE_OK;
}

static sluice_status read_identity(lab_pass *pass, sluice_error *err)
{
    const lab_input *input = pass->input;
    const wk_cell *id = lab_cell(input, LAB_ID);
    int64_t number = 0;

    pass->value.length = 0;
    if (input->columns[LAB_ID] == IMP_NONE)
        return input->rules.count > 0 ? read_value(pass, input->rules.items[0], err) : SLUICE_OK;
    if (!id || st_parse_i64(id->text, id->length, &number) != ST_PARSE_OK)
        return LAB_REFUSE(pass, SLUICE_CONSTRAINT_TYPE, "give it in every row, or in none",
                          "column " ST_PROPERTY_ID ": the value is not an integer");
    return set_id(&pass->value, (uint64_t)number, err);
}

/* An edge that only its endpoints identify gets the `_id` that MERGE would give it. */
static sluice_status place_edge(lab_pass *pass, sluice_error *err)
{
    const st_source *source = pass->input->source;
    const char *label = source->type ? NULL : source->scope.labels[0];
    const st_type_def *type = source->type || source->alias
                                  ? source->parts->type
                                  : st_edge_type_for(pass->schema, label, pass->ends[0].table, pass->ends[1].table);

    if (pass->mode == CO_LOAD_DELETE && (!type || lab_has_id(type)))
        return refuse_missing(pass, err);
    if (!type && !pass->base->open)
        return LAB_REFUSE(pass, SLUICE_CONSTRAINT_ENDPOINT, "add the type with `schema apply`",
                          "the schema has no type for %s between these nodes", label);
    if (type)
        pass->element.table = type->table;
    else
        PF_TRY(st_schema_place_edge(pass->schema, label, pass->ends[0].table, pass->ends[1].table, &pass->element.table,
                                    err));
    type = st_schema_find_table(pass->schema, pass->element.table);
    if (label && type->shared && !lab_has_id(type) && (pass->mode == CO_LOAD_DELETE || pass->mode == CO_LOAD_UPSERT) &&
        !st_type_key_has(type, (uint32_t)st_type_find_property(type, ST_PROPERTY_LABEL)))
        return imp_fail(pass->input->table, 0, SLUICE_USAGE, "use --mode sync, or a statement", err,
                        "%s has no key that tells %s from its other relationship types", type->name, label);
    const st_labels *own = &pass->input->labels;
    if ((pass->mode != CO_LOAD_UPSERT && !lab_replaces(pass->job)) || !lab_has_id(type) || !pass->base->open ||
        pass->value.length > 0 || own->count != 1)
        return make_key(pass, type, err);
    const uint64_t term = st_pattern_term(own->names[0], strlen(own->names[0]), NULL, 0);
    return set_id(&pass->element.key, st_pattern_id(term, pass->next_id++), err);
}

static sluice_status take_numbered_edge(lab_pass *pass, int64_t number, sluice_error *err)
{
    PF_TRY(read_identity(pass, err));
    PF_TRY(seek_edge(pass, number, err));
    PF_TRY(recall(pass, &pass->element, err));
    if (!pass->element.table) {
        PF_TRY(place_edge(pass, err));
        if (pass->mode == CO_LOAD_UPSERT) /* a later row may repeat it */
            PF_TRY(remember(pass, &pass->element, err));
    }
    if (lab_keeps_stored(pass))
        PF_TRY(pass->element.key.length > 0 ? keep_edge(pass, number, &(bool){0}, err) : keep_parallel(pass, err));
    pass->needed |=
        pass->input->columns[LAB_ID] == IMP_NONE && pass->element.key.length > 0 && pass->mode != CO_LOAD_OVERWRITE;
    return finish_row(pass, err);
}

static sluice_status has_edge(void *context, const st_rule *rule, bool *ret_found, sluice_error *err)
{
    search *s = context;

    (void)rule;
    PF_TRY(seek_edge(s->pass, 0, err));
    *ret_found = imp_key_find(s->pass->job, s->pass->set) != NULL;
    s->ambiguous |= *ret_found && s->by_value;
    s->by_value |= *ret_found;
    return SLUICE_OK;
}

static sluice_status match_edge(lab_pass *pass, sluice_error *err)
{
    int64_t stored = 0, number = 0;
    search s = {.pass = pass};

    if (pass->input->columns[LAB_ID] == IMP_NONE && pass->input->rules.count > 0)
        PF_TRY(try_readings(pass, pass->input->rules.items[0], has_edge, &s, err));
    PF_TRY(read_identity(pass, err));
    PF_TRY(seek_edge(pass, OF_OTHER_LABEL, err));
    if (imp_key_find(pass->job, pass->set))
        return refuse_taken(pass, err);
    PF_TRY(count_edge(pass, STORED_COUNT, 0, &stored, err));
    if (s.ambiguous || (pass->mode == CO_LOAD_UPSERT && stored > 1))
        return LAB_REFUSE(pass, SLUICE_KEY_CONFLICT, "add the column _id, or a property with a unique constraint",
                          "several edges of %s join these nodes", pass->input->name);
    if (lab_replaces(pass->job))
        PF_TRY(count_edge(pass, TAKEN_COUNT, 1, &number, err));
    pass->exists = number < stored;
    do
        PF_TRY(take_numbered_edge(pass, number, err));
    while (pass->mode == CO_LOAD_DELETE && ++number < stored);
    return SLUICE_OK;
}

sluice_status lab_take_edge(lab_pass *pass, sluice_error *err)
{
    const lab_input *input = pass->input;
    const st_type_def *named = input->source->type;
    const char *label = named ? "" : input->labels.names[0];
    const wk_cell *cell = lab_cell(input, LAB_LABELS);
    char shown[WK_SHOWN_ROOM];

    if (cell && !imp_equals((wk_name){cell->text, cell->length}, label))
        return LAB_REFUSE(pass, SLUICE_CONSTRAINT_CHECK, "give each relationship type its own input",
                          "%s is not the relationship type %s", wk_shown(cell->text, cell->length, shown), label);
    PF_TRY(set_text(&pass->labels, label, strlen(label), err));
    for (lab_role end = LAB_FROM; end <= LAB_TO; end++)
        if (input->ends[end])
            PF_TRY(find_end(pass, end, err));
    if (named && named->shared && lab_has_id(named) && pass->mode != CO_LOAD_INSERT &&
        input->columns[LAB_ID] == IMP_NONE)
        return imp_fail(input->table, 1, SLUICE_INPUT_SYNTAX, "name a relationship type instead", err,
                        "column \"" ST_PROPERTY_ID "\" of type %s is missing", named->name);
    if (pass->mode != CO_LOAD_INSERT && (!named || lab_has_id(named)))
        return match_edge(pass, err);
    PF_TRY(place_edge(pass, err));
    return finish_row(pass, err);
}

/* ---- an input ---- */

static bool covers_input(const lab_pass *pass, const st_rule *rule)
{
    const lab_input *input = pass->input;
    const st_scope own = {.count = input->labels.count, .labels = (const char *const *)input->labels.names};

    if (!st_rule_is_constraint(rule) || rule->scope.edges != input->edge || rank_of(input, rule) == IMP_NONE)
        return false;
    if (rule->scope.type)
        return st_source_part(input->source, st_schema_find(pass->base, rule->scope.type)->table) != NULL;
    return st_scopes_shared(&rule->scope, &own) == rule->scope.count &&
           (!input->source->type || st_rule_extent(rule, input->source->type) != ST_NO_ROWS);
}

sluice_status lab_prepare_matching(lab_pass *pass, sluice_error *err)
{
    lab_input *input = pass->input;
    int64_t listed = 0;

    for (uint32_t i = 0; i < pass->base->rule_count; i++) {
        const st_rule *rule = &pass->base->rules[i];
        size_t at = input->rules.count;
        if (!covers_input(pass, rule))
            continue;
        PF_TRY(PF_ARRAY_PUSH(&input->rules, err, rule));
        for (; at > 0 && rank_of(input, input->rules.items[at - 1]) > rank_of(input, rule); at--)
            input->rules.items[at] = input->rules.items[at - 1];
        input->rules.items[at] = rule;
    }
    if (!input->edge || pass->mode == CO_LOAD_INSERT)
        return SLUICE_OK;
    PF_TRY(count_edge(pass, IS_LISTED, 1, &listed, err));
    for (uint32_t i = 0; !listed && i < input->source->part_count; i++)
        if (lab_has_id(input->source->parts[i].type) || (lab_keeps_stored(pass) && pass->base->open))
            PF_TRY(lab_each_row(pass->job, pass->snapshot, input->source->parts[i].type->table, list_edge, pass, err));
    return SLUICE_OK;
}
