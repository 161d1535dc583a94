/*
 * The phase `nodes`: each row of nodes becomes a bound row, as its verdict says (verdicts.h).
 *
 * If the load has relationships, the task also lists the keys and unique values that its rows give, so that endpoints can name
 * those nodes. A declared key is in the task's file of keys, after its length.
 */
#include "ops/input/bind/bound_rows.h"
#include "ops/input/bind/verdicts.h"
#include "store/value/scalar.h"

/* ---- keys ---- */

sluice_status bind_make_key(bind_state *binder, const char *const *properties, uint32_t count, sluice_error *err)
{
    const bind_input *input = binder->input;
    pf_buffer *key = &binder->element.key;

    key->length = 0;
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t column = bind_find_field(input, properties[i]);
        const bind_value *value = column == IMP_NONE ? NULL : &input->fields.items[column].value;
        if (!value || !value->datum.bytes) /* the loader refuses the row */
            return bind_set_text(key, "", 0, err);
        if (count == 1)
            return st_datum_text(value->type, value->datum, key, err);
        PF_TRY(pf_buffer_append_text(key, i ? "," : "[", err));
        PF_TRY(st_datum_json(value->type, value->datum, key, err));
    }
    return pf_buffer_append_text(key, key->length ? "]" : "", err);
}

/* The value of the COLUMN=VALUE directory that gives the type's key, if that is one property and no field has it. Otherwise NULL. */
static const char *find_directory_key(const bind_input *input, const st_type_def *type)
{
    if (!bind_directories_of(input) || type->key_count != 1)
        return NULL;
    const char *name = type->properties[type->key[0]].name;
    const wk_partition *directory = wk_partition_find(bind_directories_of(input), name);
    return directory && bind_find_field(input, name) == IMP_NONE ? directory->value : NULL;
}

/* The loader reports an invalid value. */
static sluice_status respell_key(bind_state *binder, const char *spelled, pf_buffer *key, sluice_error *err)
{
    const bind_text_format format = {.spelling = binder->input->table->dialect.spelling};

    return bind_respell_key(binder, &format, binder->element.type, (st_datum){spelled, strlen(spelled)}, key,
                            &(bool){0}, err);
}

/* A unique value has matched a node, stored or from an earlier row. A directory that names another key must not be ignored. */
static sluice_status check_directory_key(bind_state *binder, sluice_error *err)
{
    const pf_buffer *stored = &binder->element.key, *given = &binder->value;
    const char *spelled = find_directory_key(binder->input, binder->element.type);

    if (!spelled)
        return SLUICE_OK;
    PF_TRY(respell_key(binder, spelled, &binder->value, err));
    if (given->length == stored->length &&
        (given->length == 0 || memcmp(given->data, stored->data, given->length) == 0))
        return SLUICE_OK;
    return BIND_REFUSE(binder, SLUICE_CONSTRAINT_UNIQUE, "correct the unique value, or the directory's name",
                       "a unique value belongs to a node with another key than the directory gives");
}

static sluice_status give_declared_key(bind_state *binder, const bind_verdict *verdict, sluice_error *err)
{
    const st_type_def *type = binder->element.type;
    const st_datum earlier = bind_texts_get(&binder->verdicts->texts, (uint32_t)verdict->key);
    const char *properties[ST_KEY_MEMBERS_MAX];

    for (uint32_t i = 0; i < type->key_count; i++)
        properties[i] = type->properties[type->key[i]].name;
    PF_TRY(bind_make_key(binder, properties, type->key_count, err));
    if (binder->element.key.length > 0)
        return SLUICE_OK;
    if (earlier.bytes) {
        PF_TRY(bind_set_text(&binder->element.key, earlier.bytes, earlier.length, err));
        return check_directory_key(binder, err);
    }
    binder->directory_key = find_directory_key(binder->input, type);
    return binder->directory_key ? respell_key(binder, binder->directory_key, &binder->element.key, err) : SLUICE_OK;
}

static bool has_chosen_id(const bind_state *binder)
{
    return binder->element.id - binder->first_id >= binder->rows[0];
}

/* The loader would update the row with that key, although it has other labels. */
static sluice_status check_key_is_free(bind_state *binder, sluice_error *err)
{
    const bind_element *node = &binder->element;
    st_element other = {0};

    if (bind_covers_table(binder->input) || binder->mode == CO_LOAD_INSERT || node->type->key_count == 0)
        return SLUICE_OK;
    if (!st_has_generated_key(node->type))
        PF_TRY(bind_find_key(binder, node->type, st_bytes_of(&node->key), &other, err));
    else if (has_chosen_id(binder))
        PF_TRY(bind_find_id(binder, node->type, (int64_t)node->id, &other, err));
    if (other.reader && binder->directory_key)
        return BIND_REFUSE(binder, SLUICE_KEY_CONFLICT, "give the key as a column",
                           "the directory's key exists, but in a load by label a directory identifies no stored node");
    return other.reader ? bind_refuse_taken(binder, err) : SLUICE_OK;
}

static sluice_status make_new_node(bind_state *binder, const bind_verdict *verdict, sluice_error *err)
{
    const wk_cell *id = bind_cell(binder->input, BIND_ID);
    bind_element *node = &binder->element;
    int64_t given;

    node->id = bind_needs_claims(binder, binder->input) ? verdict->key : binder->first_id + binder->row;
    if (!bind_has_id(node->type))
        PF_TRY(give_declared_key(binder, verdict, err));
    else if (id && st_parse_i64(id->text, id->length, &given) == ST_PARSE_OK)
        node->id = (uint64_t)given;
    else
        binder->gives_id = id != NULL;
    return check_key_is_free(binder, err);
}

static sluice_status read_stored_node(bind_state *binder, const bind_verdict *verdict, sluice_error *err)
{
    bind_element *node = &binder->element;
    const st_type_def *type = node->type;

    node->id = verdict->key;
    node->stored.place = verdict->place;
    PF_TRY(bind_reader_get(binder, verdict->type, &node->stored.reader, err));
    if (!bind_has_id(type))
        PF_TRY(bind_read_element(binder, node->stored, node, err));
    node->type = type;
    PF_TRY(bind_has_id(type) ? SLUICE_OK : check_directory_key(binder, err));
    return bind_keep_stored(binder, node->stored, err);
}

/* ---- the index of loaded nodes ---- */

static sluice_status list_entry(bind_state *binder, bind_entry entry, const bind_entry *node, sluice_error *err)
{
    entry.type = node->type;
    entry.place = node->place;
    entry.key = node->key;
    return bind_list_add(&binder->task->lists[BIND_LOADED_NODES], entry, err);
}

static sluice_status list_key(bind_state *binder, bind_entry *node, sluice_error *err)
{
    const bind_element *element = &binder->element;
    const uint32_t length = (uint32_t)element->key.length;

    if (bind_has_id(element->type)) {
        if (binder->exists || !has_chosen_id(binder))
            return SLUICE_OK;
        bind_note_id(&binder->task->summary.ids, (int64_t)element->id);
        return list_entry(binder, bind_id_entry((int64_t)element->id), node, err);
    }
    node->key = bind_file_length(&binder->task->keys);
    PF_TRY(bind_file_put(&binder->task->keys, &length, sizeof length, err));
    PF_TRY(bind_file_put(&binder->task->keys, element->key.data, length, err));
    return binder->exists ? SLUICE_OK : list_entry(binder, bind_key_entry(st_bytes_of(&element->key)), node, err);
}

static sluice_status list_node(bind_state *binder, const bind_verdict *verdict, sluice_error *err)
{
    const bind_input *input = binder->input;
    const bind_element *element = &binder->element;
    bind_entry node = {.type = verdict->type, .place = binder->row, .key = element->id};

    if (bind_has_id(element->type) ? element->type->key_count == 0 && !binder->exists : element->key.length == 0)
        return SLUICE_OK;
    PF_TRY(list_key(binder, &node, err));
    for (size_t i = 0; i < input->rules.count; i++) {
        const uint32_t rule = bind_rule_number(binder, input->rules.items[i]);
        if (verdict->is_known && verdict->rule == rule)
            continue;
        PF_TRY(bind_read_unique(binder, input->rules.items[i], err));
        if (binder->value.length == 0)
            continue;
        bind_entry entry = bind_value_entry(input->rules.items[i], st_bytes_of(&binder->value));
        entry.rule = rule & BIND_NO_RULE;
        PF_TRY(list_entry(binder, entry, &node, err));
    }
    return SLUICE_OK;
}

/* ---- a row ---- */

static const bind_verdict *find_verdict(const bind_state *binder)
{
    const bind_piece *piece = binder->piece;

    if (!bind_needs_claims(binder, binder->input))
        return &binder->verdicts->of_inputs[piece->input];
    return (const bind_verdict *)(const void *)binder->verdicts->rows.data + piece->first_verdict +
           (binder->row - piece->first_row);
}

static sluice_status take_node(bind_state *binder, sluice_error *err)
{
    const bind_verdicts *verdicts = binder->verdicts;
    const bind_verdict *verdict = find_verdict(binder);

    if (verdict->refused)
        return bind_repeat_refusal(binder, bind_texts_get(&verdicts->texts, verdict->text), err);
    if (verdict->choice != 0)
        (void)bind_choose_reading(binder, &binder->base->rules[verdict->rule], verdict->choice);
    for (size_t i = 0; verdict->is_restored && !verdict->exists && i < binder->input->rules.count; i++)
        PF_TRY(bind_keep_unique(binder, binder->input->rules.items[i], &(bool){0}, err));
    binder->element.type = &verdicts->schema->types[verdict->type];
    binder->element.key.length = 0;
    binder->labels = bind_texts_get(&verdicts->texts, verdict->text);
    binder->exists = verdict->exists;
    PF_TRY((verdict->exists ? read_stored_node : make_new_node)(binder, verdict, err));
    PF_TRY(bind_put_row(binder, err));
    return binder->rows[1] > 0 && !binder->is_doomed ? list_node(binder, verdict, err) : SLUICE_OK;
}

static sluice_status bind_nodes(bind_state *binder, sluice_error *err)
{
    PF_TRY(bind_index_get(binder, BIND_STORED_NODES, err));
    PF_TRY(bind_verdicts_get(binder, err));
    return bind_write_rows(binder, (bind_walk){.each = take_node}, err);
}

static sluice_status run_nodes(void *context, co_task *task, sluice_error *err)
{
    return bind_task_run(context, task, task->index, bind_nodes, err);
}

const co_task_phase bind_nodes_phase = {"nodes", run_nodes, .id = 113, .input = &bind_binding_input,
                                        .after = load_after_result};
