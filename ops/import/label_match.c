/*
 * The node that a row of a load by label means (by_label.h). An insert always makes a new one.
 *
 *   | element  | is identified by                                                                      |
 *   | node     | `_id`; else its key; else the unique value that starts in the leftmost column         |
 *   | endpoint | `_id`, a key or a unique value, in the snapshot or among the nodes of this load       |
 */
#include "ops/import/label_match.h"
#include "store/rules/rule_check.h"
#include "store/schema/grow.h"
#include "store/schema/placement.h"
#include "store/value/scalar.h"

/* ---- elements that the pass remembers, under job->key ---- */

sluice_status lab_set_text(pf_buffer *buffer, const void *text, size_t length, sluice_error *err)
{
    buffer->length = 0;
    PF_TRY(pf_buffer_reserve(buffer, length + 1, err));
    buffer->data[length] = '\0';
    return pf_buffer_append(buffer, text, length, err);
}

sluice_status lab_set_id(pf_buffer *key, uint64_t id, sluice_error *err)
{
    char text[ST_SCALAR_TEXT_MAX];
    return lab_set_text(key, text, st_format_i64((int64_t)id, text), err);
}

sluice_status lab_seek(lab_pass *pass, uint64_t tag, st_datum value, sluice_error *err)
{
    PF_TRY(lab_set_text(&pass->job->key, &tag, sizeof tag, err));
    return pf_buffer_append(&pass->job->key, value.bytes, value.length, err);
}

/* Node types keep their numbers as the schema grows, and edge types once all nodes are placed. */
sluice_status lab_remember(lab_pass *pass, const lab_element *element, sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(pass->schema, element->table);
    imp_key *entry;
    int64_t id;

    PF_TRY(imp_key_get(pass->job, pass->set, &entry, err));
    entry->table = (uint64_t)(type - pass->schema->types) & 0xFFFFFF;
    entry->line = st_has_generated_key(type) &&
                  st_parse_i64((const char *)element->key.data, element->key.length, &id) == ST_PARSE_OK;
    entry->row_hash = entry->line ? (uint64_t)id : pass->keys.length;
    if (entry->line)
        return SLUICE_OK;
    PF_TRY(pf_buffer_append(&pass->keys, &element->key.length, sizeof(size_t), err));
    return pf_buffer_append(&pass->keys, element->key.data, element->key.length, err);
}

sluice_status lab_recall(lab_pass *pass, lab_element *element, sluice_error *err)
{
    const imp_key *entry = imp_key_find(pass->job, pass->set);
    size_t length;

    element->table = entry ? pass->schema->types[entry->table].table : 0;
    element->stored.reader = NULL;
    if (!entry || entry->line)
        return entry ? lab_set_id(&element->key, entry->row_hash, err) : SLUICE_OK;
    memcpy(&length, pass->keys.data + entry->row_hash, sizeof length);
    return lab_set_text(&element->key, pass->keys.data + entry->row_hash + sizeof length, length, err);
}

/* ---- stored elements ---- */

sluice_status lab_read_element(lab_pass *pass, st_element row, lab_element *element, sluice_error *err)
{
    const st_type_def *type = row.reader->type;
    const st_column *key[ST_KEY_MEMBERS_MAX];
    st_row_cursor cursor = {.reader = row.reader};
    uint64_t id = 0;

    *element = (lab_element){type->table, element->key, row};
    element->key.length = 0;
    if (type->key_count == 0) {
        PF_TRY(st_place_row_id(row.reader, row.place, &id, err));
        return lab_set_id(&element->key, id, err);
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

sluice_status lab_read_text(st_element row, int column, pf_buffer *text, sluice_error *err)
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
    PF_TRY(lab_set_text(&pass->text, text.bytes, text.length, err));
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
    PF_TRY(lab_read_element(s->pass, row, &s->candidate, err));
    take_candidate(s);
    return SLUICE_OK;
}

static sluice_status offer_loaded(search *s, uint64_t tag, st_datum value, sluice_error *err)
{
    PF_TRY(lab_seek(s->pass, tag, value, err));
    PF_TRY(lab_recall(s->pass, &s->candidate, err));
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
    PF_TRY(lab_find_stored(s->pass, rule, value, err));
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
        if (st_has_generated_key(type) != generated || st_scope_extent(&s->among->scope, type) == ST_NO_ROWS)
            continue;
        PF_TRY(find_key(s->pass, type->table, text, &row, err));
        PF_TRY(row.reader ? offer_stored(s, row, err) : offer_loaded(s, type->table, text, err));
    }
    return SLUICE_OK;
}

/* ---- the row's own values ---- */

sluice_status lab_read_unique(lab_pass *pass, const st_rule *rule, sluice_error *err)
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

sluice_status lab_try_readings(lab_pass *pass, const st_rule *rule, lab_reading_fn *has, void *context,
                               sluice_error *err)
{
    uint32_t kept = 0;
    bool any = false, restored = false;

    for (uint32_t choice = 0; choice < 1u << rule->count; choice++) {
        bool found = false;
        if (!choose_reading(pass, rule, choice))
            continue;
        PF_TRY(lab_read_unique(pass, rule, err));
        if (pass->value.length > 0)
            PF_TRY(has(context, rule, &found, err));
        kept = found ? choice : kept;
        any |= found;
    }
    (void)choose_reading(pass, rule, kept);
    if (!any)
        PF_TRY(lab_keep_unique(pass, rule, &restored, err));
    if (!restored)
        return SLUICE_OK;
    PF_TRY(lab_read_unique(pass, rule, err));
    return has(context, rule, &any, err);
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
        (type->edge && !st_has_generated_key(type)))
        return SLUICE_OK;
    PF_TRY(lab_read_unique(pass, rule, err));
    const sluice_status status =
        pass->value.length ? search_value(&s, rule, st_bytes_of(&pass->value), &(bool){0}, err) : SLUICE_OK;
    pf_buffer_free(&s.candidate.key);
    if (status != SLUICE_OK || !s.ambiguous)
        return status;
    pass->needed = true;
    const sluice_status code = st_fail_duplicate(rule, st_bytes_of(&pass->value), &cause);
    return LAB_REFUSE(pass, code, cause.hint, "%s", cause.text);
}

sluice_status lab_finish_row(lab_pass *pass, sluice_error *err)
{
    const lab_input *input = pass->input;

    if (pass->exists)
        PF_TRY(lab_keep_stored(pass, pass->element.stored, err));
    for (size_t i = 0; pass->job->options.skip_bad_rows && i < input->rules.count; i++)
        PF_TRY(refuse_duplicate(pass, input->rules.items[i], err));
    PF_TRY(lab_check_repeat(pass, err));
    PF_TRY(lab_put_row(pass, err));
    PF_TRY(lab_remember_node(pass, err));
    if (pass->limits_shares && pass->exists)
        PF_TRY(lab_count_remaining(pass, err));
    for (size_t i = 0; i < input->rules.count && pass->element.key.length > 0; i++) {
        PF_TRY(lab_read_unique(pass, input->rules.items[i], err));
        PF_TRY(lab_seek(pass, input->rules.items[i]->digest, st_bytes_of(&pass->value), err));
        if (pass->value.length > 0)
            PF_TRY(lab_remember(pass, &pass->element, err));
    }
    return SLUICE_OK;
}

sluice_status lab_refuse_missing(lab_pass *pass, sluice_error *err)
{
    return LAB_REFUSE(pass, SLUICE_NOT_FOUND, "--on-error skip skips such rows", "there is no such %s of %s to delete",
                      pass->input->edge ? "edge" : "node", pass->input->name);
}

sluice_status lab_refuse_taken(lab_pass *pass, sluice_error *err)
{
    return LAB_REFUSE(pass, SLUICE_KEY_CONFLICT, "correct the key, or name that row's label",
                      "the key is that of a row outside %s", pass->input->name);
}

sluice_status lab_make_key(lab_pass *pass, const st_type_def *type, sluice_error *err)
{
    const lab_input *input = pass->input;
    const wk_cell *id = lab_cell(input, LAB_ID);
    pf_buffer *key = &pass->element.key;

    key->length = 0;
    if (st_has_generated_key(type))
        return id ? lab_set_text(key, id->text, id->length, err) : lab_set_id(key, pass->next_id++, err);
    for (uint32_t i = 0; !type->edge && i < type->key_count; i++) {
        const uint32_t column = lab_find_field(input, type->properties[type->key[i]].name);
        const lab_value *value = column == IMP_NONE ? NULL : &input->fields.items[column].value;
        if (!value || !value->datum.bytes) /* the loader refuses the row */
            return lab_set_text(key, "", 0, err);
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
        st_has_generated_key(input->source->type))
        s->among = NULL; /* a second node with this value would be refused */
    for (size_t i = 0;
         !id && i < input->rules.count && (!s->by_value || rank_of(input, rules[i]) == rank_of(input, rules[i - 1]));
         i++)
        PF_TRY(lab_try_readings(pass, rules[i], has_node, s, err));
    if (s->ambiguous)
        return LAB_REFUSE(pass, SLUICE_KEY_CONFLICT, "give _id, or under :LABEL the column's type, as in code:string",
                          "the row matches several nodes of %s", input->name);
    if (id || s->by_value || pass->mode == CO_LOAD_OVERWRITE ||
        (input->source->type && !st_has_generated_key(input->source->type)))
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
    if (pass->labels.length == 0 && st_type_is_exactly(type, &(st_scope){.count = labels->count, .labels = names}))
        return SLUICE_OK;
    for (uint32_t i = 0; pass->base->open && i < labels->count; i++)
        PF_TRY(st_schema_allow_label(pass->schema, *table, names[i], err));
    if (!st_type_stores_labels(type))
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
    PF_TRY(lab_seek(pass, ~pass->element.table, st_bytes_of(&pass->element.key), err));
    return lab_remember(pass, &(lab_element){pass->element.table, .key = pass->labels}, err);
}

/* Sets pass->labels to those that the found node has so far; none stand for its type's. */
static sluice_status recall_labels(lab_pass *pass, sluice_error *err)
{
    const st_element stored = pass->element.stored;
    lab_element last = {.key = pass->labels};

    PF_TRY(lab_seek(pass, ~pass->element.table, st_bytes_of(&pass->element.key), err));
    const sluice_status status = lab_recall(pass, &last, err);
    pass->labels = last.key;
    return status != SLUICE_OK || last.table || !pass->exists
               ? status
               : lab_read_text(stored, st_label_column(stored.reader->type), &pass->labels, err);
}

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

static sluice_status list_labels(const lab_pass *pass, st_labels *labels, bool *valid, sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(pass->schema, pass->element.table);

    if (pass->labels.length > 0)
        return parse_labels((wk_name){(const char *)pass->labels.data, pass->labels.length}, false, labels, valid, err);
    for (uint32_t i = 0; i < st_type_label_count(type); i++)
        PF_TRY(st_labels_add(labels, st_type_label(type, i), err));
    return SLUICE_OK;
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
            cell ? parse_labels((wk_name){cell->text, cell->length}, input->only != NULL, &labels, &valid, err)
                 : list_labels(pass, &labels, &valid, err));
    for (uint32_t i = 0; i < input->labels.count; i++)
        PF_GOTO(status, done, st_labels_add(&labels, input->labels.names[i], err));
    status = valid ? place_labels(pass, &labels, err)
                   : LAB_REFUSE(pass, SLUICE_CONSTRAINT_CHECK, "write several as A;B or [\"A\", \"B\"]",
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
        return lab_refuse_missing(pass, err);
    PF_TRY(place_node(pass, err));
    const st_type_def *type = st_schema_find_table(pass->schema, node->table);
    const bool given = type->key_count > 0 && (!st_has_generated_key(type) || lab_cell(pass->input, LAB_ID));
    if (!found)
        PF_TRY(lab_make_key(pass, type, err));
    if (!found && given && !named && pass->mode != CO_LOAD_INSERT)
        PF_TRY(find_key(pass, node->table, st_bytes_of(&node->key), &other, err));
    PF_TRY(other.reader ? lab_refuse_taken(pass, err) : lab_finish_row(pass, err));
    PF_TRY(remember_labels(pass, err));
    PF_TRY(lab_seek(pass, node->table, st_bytes_of(&node->key), err));
    return given && !found ? lab_remember(pass, node, err) : SLUICE_OK;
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
    if (s->result->table &&
        (s->among->type || st_has_generated_key(st_schema_find_table(s->pass->schema, s->result->table))))
        return SLUICE_OK;
    if (bare && cell->length > 0 && cell->text[0] == '{') /* or it is a string */
        (void)st_tree_parse(cell->text, cell->length, ST_JSON_VALUE_NODES, &tree, &(const char *){0}, &(uint64_t){0},
                            NULL);
    const sluice_status status = st_name_values(s->pass->base, &s->among->scope, tree ? st_tree_root(tree) : name,
                                                tree ? ST_NAME_JSON : form, search_value, s, err);
    st_tree_free(tree);
    return status;
}

/* pass->row gets what identifies the name, so that each is searched once. A search among all nodes probes every
 * label, so all inputs share its result. */
sluice_status lab_find_end(lab_pass *pass, lab_role end, sluice_error *err)
{
    const lab_input *input = pass->input;
    const st_source *among = input->ends[end];
    const uint64_t tag = among->type || among->alias || among->scope.count > 0
                             ? 2 * (uint64_t)input->table->number + end + (UINT64_C(1) << 63)
                             : (UINT64_C(1) << 63) - 1;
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
        PF_TRY(pf_buffer_append(&pass->row, (size_t[]){name.first->name_length, cell->kind, cell->length},
                                3 * sizeof(size_t), err));
        PF_TRY(pf_buffer_append(&pass->row, name.first->name, name.first->name_length, err));
        PF_TRY(pf_buffer_append(&pass->row, cell->text, cell->length, err));
        PF_TRY(pf_buffer_append(&pass->row, "", 1, err));
    }
    for (size_t i = 0, at = 0; i < name.count; at += members[i++].length + 1) /* a node's text is terminated */
        members[i].text = (const char *)pass->row.data + (at += 3 * sizeof(size_t) + members[i].name_length);
    if (!cell)
        return LAB_REFUSE(pass, SLUICE_CONSTRAINT_NULL, "an edge needs the columns from and to",
                          "column %s: there is no value, and it may not be null", word);
    PF_TRY(lab_seek(pass, tag, st_bytes_of(&pass->row), err));
    PF_TRY(lab_recall(pass, s.result, err));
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
    PF_TRY(lab_seek(pass, tag, st_bytes_of(&pass->row), err));
    return lab_remember(pass, s.result, err);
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
    return input->edge && pass->mode != CO_LOAD_INSERT ? lab_list_edges(pass, err) : SLUICE_OK;
}
