/*
 * The phase `identify`: the stored node that each row names, and the names by which other rows can mean the same (verdicts.h).
 *
 * A node is identified by its `_id`; else by its key; else by all its unique values, whatever the order of their columns. A row is
 * refused if one of them finds a node that has another value for a second: it may correct that value, or be a new node.
 * With --identify-by, only the first chosen value counts. If that finds no node, a sync tries the others in the order of the option.
 *
 * The task's file has the claims. Its result is the number of second choices, and the texts.
 */
#include "ops/input/bind/bound_rows.h"
#include "ops/input/bind/verdicts.h"
#include "store/format/mix.h"
#include "store/labels/element_text.h"
#include "store/value/scalar.h"
#include <inttypes.h>
#include <stdio.h>

#define NAMES_MAX 0xFFFFFFu /* of a row */

typedef struct bind_claimant {
    bind_search search;
    bind_texts texts;
    pf_number_map label_cells; /* the number of the labels, by a hash of the input and the cell */
    uint64_t second_choices;
    bind_node_claim claim; /* of the current row */
    PF_ARRAY(bind_node_name) names;
} bind_claimant;

bool bind_needs_claims(const bind_state *binder, const bind_input *input)
{
    return !input->edge && (binder->mode != CO_LOAD_INSERT || input->columns[BIND_LABELS] != IMP_NONE);
}

/* ---- refusals: a text is the code, the hint and the message ---- */

sluice_status bind_refuse_several_nodes(bind_state *binder, sluice_error *err)
{
    return BIND_REFUSE(binder, SLUICE_KEY_CONFLICT, "give _id, or under :LABEL the column's type, as in code:string",
                       "the row matches several nodes of %s", binder->input->name);
}

bool bind_has_rival_rules(const bind_input *input)
{
    return !input->identify_by && input->rules.count > 1 && input->rules.items[0]->kind != ST_RULE_KEY;
}

static const char *list_choice(const bind_state *binder, const st_rule *rule)
{
    const char *flags = "";

    for (uint32_t i = 0; i < rule->count; i++)
        flags = imp_format(binder->job, "%s --identify-by %s", flags, rule->properties[i]);
    return flags;
}

sluice_status bind_refuse_disagreement(bind_state *binder, sluice_error *err)
{
    const st_rule *const *rules = binder->input->rules.items;
    const char *hint = imp_format(binder->job, "state which one identifies a node, with%s or with%s",
                                  list_choice(binder, rules[0]), list_choice(binder, rules[1]));

    return BIND_REFUSE(binder, SLUICE_KEY_CONFLICT, hint,
                       "the unique values of the row do not find the same node of %s", binder->input->name);
}

sluice_status bind_keep_refusal(bind_state *binder, bind_texts *texts, uint32_t *ret_number, sluice_error *err)
{
    wk_fault *fault = &binder->fault;

    PF_ASSERT(fault->present);
    pf_error_clear(err);
    fault->present = false;
    PF_TRY(bind_set_text(&binder->bytes, &fault->code, sizeof fault->code, err));
    PF_TRY(pf_buffer_append(&binder->bytes, fault->hint, strlen(fault->hint) + 1, err));
    PF_TRY(pf_buffer_append(&binder->bytes, fault->text, strlen(fault->text) + 1, err));
    return bind_texts_add(texts, st_bytes_of(&binder->bytes), ret_number, err);
}

sluice_status bind_repeat_refusal(bind_state *binder, st_datum text, sluice_error *err)
{
    const char *hint = (const char *)text.bytes + sizeof(sluice_status);
    sluice_status code;

    memcpy(&code, text.bytes, sizeof code);
    return BIND_REFUSE(binder, code, hint[0] ? hint : NULL, "%s", hint + strlen(hint) + 1);
}

/* ---- names ---- */

static bind_node_name name_of(bind_entry entry, uint32_t rule, uint32_t choice)
{
    return (bind_node_name){entry.hash, (uint32_t)entry.check & 0x3FFFFFu, entry.kind, rule & BIND_NO_RULE,
                            .choice = choice & 0xFFFF};
}

static sluice_status add_name(bind_claimant *own, bind_node_name name, sluice_error *err)
{
    for (bind_node_name *known = own->names.items; !name.sought && known < own->names.items + own->names.count; known++)
        if (known->hash == name.hash && known->kind == name.kind && known->rule == name.rule) {
            known->given |= name.given;
            return SLUICE_OK;
        }
    if (own->names.count == NAMES_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a row of a load by label has too many unique values");
    return PF_ARRAY_PUSH(&own->names, err, name);
}

/* Later rows find a stored node by its stored value without help. */
static sluice_status add_given_values(bind_state *binder, sluice_error *err)
{
    bind_claimant *own = binder->task->claimant;
    const bind_input *input = binder->input;

    for (size_t i = 0; i < input->rules.count; i++) {
        const st_rule *rule = input->rules.items[i];
        const uint32_t number = bind_rule_number(binder, rule);
        if (number == own->claim.stored.rule && !own->claim.is_second_choice)
            continue;
        PF_TRY(bind_read_unique(binder, rule, err));
        if (binder->value.length == 0)
            continue;
        bind_node_name name = name_of(bind_value_entry(rule, st_bytes_of(&binder->value)), number, 0);
        name.given = true;
        PF_TRY(add_name(own, name, err));
    }
    return SLUICE_OK;
}

/* ---- searching the base ---- */

/* NULL: all nodes, since a second node with this value would be refused. */
static st_source *find_searched(const bind_state *binder, const st_rule *rule)
{
    const bind_input *input = binder->input;

    if (input->outsiders == ST_OUTSIDER_GAINS_LABELS)
        return rule->scope.type ? input->source : NULL;
    return input->outsiders == ST_OUTSIDER_TAKEN ? NULL : input->source;
}

static sluice_status has_node(void *context, const st_rule *rule, uint32_t choice, bool *ret_found, sluice_error *err)
{
    bind_claimant *own = context;
    bind_state *binder = own->search.binder;
    const bool had = binder->element.type != NULL;
    const uint64_t matches = own->search.matches;
    const uint32_t number = bind_rule_number(binder, rule);
    bind_node_name name = name_of(bind_value_entry(rule, st_bytes_of(&binder->value)), number, choice);

    own->search.among = find_searched(binder, rule);
    PF_TRY(bind_search_value(&own->search, rule, st_bytes_of(&binder->value), ret_found, err));
    *ret_found = own->search.matches > matches;
    if (*ret_found && !had) {
        own->claim.stored.rule = number;
        own->claim.stored.choice = (uint16_t)choice;
    }
    name.sought = true;
    return own->claim.is_second_choice ? SLUICE_OK : add_name(own, name, err);
}

static sluice_status search_by_id(bind_state *binder, const wk_cell *cell, sluice_error *err)
{
    bind_claimant *own = binder->task->claimant;
    int64_t id;

    if (st_parse_i64(cell->text, cell->length, &id) != ST_PARSE_OK) /* the loader refuses it */
        return SLUICE_OK;
    own->claim.has_id = true;
    own->claim.stored.key = (uint64_t)id;
    if (binder->mode == CO_LOAD_INSERT)
        return SLUICE_OK;
    PF_TRY(bind_search_id(&own->search, id, err));
    bind_node_name name = name_of(bind_id_entry(id), BIND_NO_RULE, 0);
    name.sought = name.given = true;
    return binder->element.type ? SLUICE_OK : add_name(own, name, err);
}

/* Refuses the row if the node that some of its unique values have found has another value under one of the input's rules. */
static sluice_status check_agreement(bind_state *binder, sluice_error *err)
{
    const bind_input *input = binder->input;
    const st_element row = binder->element.stored;

    for (size_t i = 0; i < input->rules.count; i++) {
        const st_rule *rule = input->rules.items[i];
        if (!st_rule_reaches(rule, row.reader->type))
            continue;
        PF_TRY(bind_read_unique(binder, rule, err));
        PF_TRY(st_rule_value(rule, row, &binder->bytes, err));
        if (binder->value.length > 0 && binder->bytes.length > 0 &&
            !st_canonical_equal(st_bytes_of(&binder->value), st_bytes_of(&binder->bytes)))
            return bind_refuse_disagreement(binder, err);
    }
    st_reader_limit_unpacked(row.reader, (uint32_t)(row.place >> 32), &binder->row_bytes);
    return SLUICE_OK;
}

static sluice_status search_by_values(bind_state *binder, sluice_error *err)
{
    bind_claimant *own = binder->task->claimant;
    const bind_input *input = binder->input;
    const st_rule *const *rules = input->rules.items;
    size_t i = 0;

    for (; i < input->identifying_rules &&
           (!own->search.by_value || bind_rank_of(input, rules[i]) == bind_rank_of(input, rules[i - 1]));
         i++)
        PF_TRY(bind_try_readings(binder, rules[i], has_node, own, err));
    if (binder->element.type && bind_has_rival_rules(input))
        PF_TRY(check_agreement(binder, err));
    if (own->search.ambiguous && bind_has_rival_rules(input))
        return bind_refuse_disagreement(binder, err);
    if (own->search.ambiguous)
        return bind_refuse_several_nodes(binder, err);
    if (binder->element.type || binder->mode != CO_LOAD_SYNC || i == input->identifying_rules ||
        rules[0]->kind == ST_RULE_KEY)
        return SLUICE_OK;
    own->claim.is_second_choice = true;
    for (; i < input->identifying_rules && !binder->element.type; i++)
        PF_TRY(bind_try_readings(binder, rules[i], has_node, own, err));
    own->claim.is_second_choice = binder->element.type != NULL;
    own->second_choices += own->claim.is_second_choice;
    return own->search.ambiguous ? bind_refuse_several_nodes(binder, err) : SLUICE_OK;
}

/* An integer that is written as a string, or the reverse. The result is empty for any other value. */
static sluice_status respell_integer(bind_state *binder, const bind_field *field, sluice_error *err)
{
    const st_datum given = field->value.datum;
    const bool is_text = field->value.type == ST_STRING;
    const bool may_be_stored_as_text = field->stored_type == ST_STRING || (field->scanned && !field->uniform);
    char digits[24];
    int64_t integer;

    binder->value.length = 0;
    if (field->value.type == ST_INT64 && may_be_stored_as_text)
        memcpy(&integer, given.bytes, sizeof integer);
    else if (!is_text || st_parse_i64(given.bytes, given.length, &integer) != ST_PARSE_OK)
        return SLUICE_OK;
    const st_datum text = {digits, (size_t)snprintf(digits, sizeof digits, "%" PRId64, integer)};
    if (!is_text)
        return st_canonical_datum(ST_STRING, text, &binder->value, err);
    return st_canonical_equal(text, given)
               ? st_canonical_datum(ST_INT64, (st_datum){&integer, sizeof integer}, &binder->value, err)
               : SLUICE_OK;
}

/* Refuses the string "7" if a node has the number 7, and the reverse. A feed that changes its format means no second node. */
static sluice_status refuse_namesake(bind_state *binder, const st_rule *rule, sluice_error *err)
{
    const bind_input *input = binder->input;
    const uint32_t column = bind_find_field(input, rule->properties[0]);
    const bind_field *field = &input->fields.items[column];
    const bool was_read_as_both = input->table->format == WK_FORMAT_CSV && !(field->literal && field->parts.typed);
    const wk_cell *cell = &input->table->cells[column];
    bind_element other = {0};
    bind_search search = {binder, find_searched(binder, rule), .result = &other};
    char shown[WK_SHOWN_ROOM];

    if (rule->count > 1 || !field->loose || was_read_as_both || !field->value.datum.bytes)
        return SLUICE_OK;
    PF_TRY(respell_integer(binder, field, err));
    if (binder->value.length == 0)
        return SLUICE_OK;
    const sluice_status status = bind_search_value(&search, rule, st_bytes_of(&binder->value), &(bool){0}, err);
    pf_buffer_free(&other.key);
    if (status != SLUICE_OK || !other.type)
        return status;
    const bool is_text = field->value.type == ST_STRING;
    return BIND_REFUSE(
        binder, SLUICE_CONSTRAINT_TYPE,
        "give it in the stored kind, or convert the stored values with a statement; --mode insert adds a second node",
        "column %s: %s is a %s here, but a node of %s has it as a %s", field->name,
        wk_shown(cell->text, cell->length, shown), is_text ? "string" : "number", input->name,
        is_text ? "number" : "string");
}

/* Under a label, names are exact, and the warning of a similar name does not outlast a refusal. */
static const char *suggest_identity(const bind_state *binder, char *hint, size_t room)
{
    const bind_input *input = binder->input;

    for (const st_rule *rule = binder->base->rules; rule < binder->base->rules + binder->base->rule_count; rule++) {
        if (!st_rule_is_constraint(rule) || !st_scopes_shared(&rule->scope, &input->source->scope))
            continue;
        for (uint32_t i = 0; i < rule->count; i++) {
            const uint32_t column = imp_match_column(input->table, rule->properties[i]);
            if (column == IMP_NONE || bind_find_field(input, rule->properties[i]) != IMP_NONE)
                continue;
            (void)snprintf(hint, room,
                           "under a label, names are exact: rename column %s to %s if it means that property",
                           input->table->columns[column].name, rule->properties[i]);
            return hint;
        }
    }
    if (input->source->part_count == 0 && input->rules.count == 0)
        return "CREATE CONSTRAINT adds a unique property; a file of relationships needs the columns from and to";
    return "give _id, or the properties of a unique constraint (case matters); CREATE CONSTRAINT adds one";
}

static sluice_status search_base(bind_state *binder, sluice_error *err)
{
    bind_claimant *own = binder->task->claimant;
    const bind_input *input = binder->input;
    const bool has_loader_key = bind_covers_table(input) && !st_has_generated_key(input->declared);

    if (bind_cell(input, BIND_ID))
        return search_by_id(binder, bind_cell(input, BIND_ID), err);
    if (binder->mode == CO_LOAD_INSERT)
        return SLUICE_OK;
    PF_TRY(search_by_values(binder, err));
    for (size_t i = 0; !binder->element.type && i < input->identifying_rules; i++)
        PF_TRY(refuse_namesake(binder, input->rules.items[i], err));
    if (own->search.by_value || binder->mode == CO_LOAD_OVERWRITE || has_loader_key)
        return SLUICE_OK;
    char hint[sizeof binder->fault.hint];
    return BIND_REFUSE(binder, SLUICE_CONSTRAINT_NULL, suggest_identity(binder, hint, sizeof hint),
                       "no key or unique value identifies this node of %s", input->name);
}

/* ---- the claim ---- */

static sluice_status describe_stored(bind_state *binder, sluice_error *err)
{
    bind_claimant *own = binder->task->claimant;
    const bind_element *node = &binder->element;
    bind_verdict *stored = &own->claim.stored;
    st_datum labels;

    stored->exists = stored->is_known = true;
    stored->type = (uint16_t)(st_schema_find_table(binder->base, node->type->table) - binder->base->types);
    stored->place = node->stored.place;
    stored->key = node->id;
    if (!st_type_stores_labels(node->type))
        return SLUICE_OK;
    PF_TRY(st_element_cell(node->stored, st_label_column(node->type), &labels, err));
    PF_TRY(bind_texts_add(&own->texts, labels, &stored->text, err));
    st_reader_limit_unpacked(node->stored.reader, (uint32_t)(stored->place >> 32), &binder->row_bytes);
    return SLUICE_OK;
}

static sluice_status list_labels(bind_state *binder, const wk_cell *cell, sluice_error *err)
{
    bind_claimant *own = binder->task->claimant;
    const uint64_t hash = pf_xxh64_of(cell->text, cell->length) + (uint64_t)(binder->input - binder->inputs);
    const size_t known = pf_number_map_find(&own->label_cells, hash);
    st_datum labels;

    if (known != PF_NO_POSITION) {
        own->claim.labels = (uint32_t)known;
        return SLUICE_OK;
    }
    PF_TRY(bind_read_labels(binder, cell, &labels, err));
    PF_TRY(bind_texts_add(&own->texts, labels, &own->claim.labels, err));
    return pf_number_map_add(&own->label_cells, hash, own->claim.labels, err);
}

/* A later input may name the node by a unique value alone. */
static sluice_status keep_declared_key(bind_state *binder, sluice_error *err)
{
    bind_claimant *own = binder->task->claimant;
    const bind_input *input = binder->input;

    if (input->rules.count < 2 || input->rules.items[0]->kind != ST_RULE_KEY)
        return SLUICE_OK;
    PF_TRY(bind_make_key(binder, input->rules.items[0]->properties, input->rules.items[0]->count, err));
    return binder->element.key.length
               ? bind_texts_add(&own->texts, st_bytes_of(&binder->element.key), &own->claim.key, err)
               : SLUICE_OK;
}

/* A row that will be skipped must leave its labels to no later row. */
static sluice_status check_values(bind_state *binder, sluice_error *err)
{
    const bind_input *input = binder->input;
    const st_type_def *type = binder->element.type        ? binder->element.type
                              : input->source->part_count ? input->source->parts->type
                                                          : NULL;

    PF_TRY(bind_read_values(binder, false, err));
    for (uint32_t i = 0; i < input->fields.count; i++) {
        const bind_field *field = &input->fields.items[i];
        if (field->role != BIND_PROPERTY || !field->value.present)
            continue;
        PF_TRY(bind_check_kind(binder, i, err));
        const int at = type ? st_type_find_property(type, field->name) : -1;
        const st_typed text = {field->value.type, {input->table->cells[i].text, input->table->cells[i].length}};
        bool is_provisional = false;
        if (at < 0 || bind_fits_column(binder, input, field, binder->base, type, at, text))
            continue;
        PF_TRY(bind_is_provisional(binder, input, type, at, &is_provisional, err));
        PF_TRY(is_provisional ? SLUICE_OK : bind_check_member(binder, i, err));
    }
    return SLUICE_OK;
}

static sluice_status make_claim(bind_state *binder, sluice_error *err)
{
    bind_claimant *own = binder->task->claimant;
    const bind_input *input = binder->input;
    const wk_cell *labels = binder->mode == CO_LOAD_DELETE ? NULL : bind_cell(input, BIND_LABELS);

    if (binder->mode != CO_LOAD_INSERT)
        PF_TRY(bind_read_values(binder, true, err));
    PF_TRY(search_base(binder, err));
    for (size_t i = 0; binder->mode != CO_LOAD_INSERT && i < input->fields.count; i++)
        own->claim.stored.is_restored |= input->fields.items[i].identifies && input->fields.items[i].value.kept;
    own->claim.must_exist = binder->mode == CO_LOAD_DELETE && (!bind_covers_table(input) || own->search.by_value);
    if (binder->element.type)
        PF_TRY(describe_stored(binder, err));
    else if (input->may_repeat)
        PF_TRY(keep_declared_key(binder, err));
    if (binder->job->options.skip_bad_rows && binder->mode == CO_LOAD_UPSERT && (input->may_repeat || labels))
        PF_TRY(check_values(binder, err));
    if (labels)
        PF_TRY(list_labels(binder, labels, err));
    return binder->mode == CO_LOAD_INSERT ? SLUICE_OK : add_given_values(binder, err);
}

static sluice_status claim_row(bind_state *binder, sluice_error *err)
{
    bind_claimant *own = binder->task->claimant;
    bind_node_claim *claim = &own->claim;

    memset(claim, 0, sizeof *claim); /* its padding is written too */
    claim->stored.rule = BIND_NO_RULE;
    claim->stored.type = BIND_NO_TYPE;
    claim->stored.refused = binder->input->table->fault != NULL;
    own->search = (bind_search){binder, binder->input->source, .result = &binder->element};
    own->names.count = 0;
    const sluice_status status = claim->stored.refused ? SLUICE_OK : make_claim(binder, err);
    if (status != SLUICE_OK && !binder->fault.present)
        return status;
    if (status != SLUICE_OK) {
        claim->stored.refused = true;
        PF_TRY(bind_keep_refusal(binder, &own->texts, &claim->stored.text, err));
    }
    claim->name_count = claim->stored.refused ? 0 : own->names.count & NAMES_MAX;
    PF_TRY(bind_file_put(&binder->task->output, claim, sizeof *claim, err));
    return bind_file_put(&binder->task->output, own->names.items, claim->name_count * sizeof *own->names.items, err);
}

/* Most unique values are hashed as the text of their cell. */
static void prefetch_values(bind_state *binder, bind_held_row *rows, uint32_t count)
{
    const bind_input *input = binder->input;
    const bind_index *index = &binder->indexes[BIND_STORED_NODES];
    uint64_t hashes[BIND_WINDOW_ROWS];

    if (index->partitions == 0 || input->rules.count == 0 || input->rules.items[0]->count != 1)
        return;
    const uint32_t column = bind_find_field(input, input->rules.items[0]->properties[0]);
    for (uint32_t i = 0; i < count; i++) {
        hashes[i] = bind_entry_of(rows[i].cells[column].text, rows[i].cells[column].length).hash;
        bind_index_prefetch_bucket(index, hashes[i]);
    }
    for (uint32_t i = 0; i < count; i++)
        bind_index_prefetch_entries(index, hashes[i]);
}

static sluice_status identify_nodes(bind_state *binder, sluice_error *err)
{
    bind_claimant own = {0};
    sluice_status status;

    binder->task->claimant = &own;
    PF_GOTO(status, done, bind_index_get(binder, BIND_STORED_NODES, err));
    PF_GOTO(status, done, bind_each_row(binder, (bind_walk){bind_needs_claims, prefetch_values, claim_row}, err));
    PF_GOTO(status, done, co_put(&binder->task->result, &own.second_choices, sizeof own.second_choices, err));
    status = bind_texts_put(&own.texts, &binder->task->result, err);
done:
    binder->task->claimant = NULL;
    bind_texts_free(&own.texts);
    pf_number_map_free(&own.label_cells);
    free(own.names.items);
    return status;
}

static sluice_status run_identify(void *context, co_task *task, sluice_error *err)
{
    return bind_task_run(context, task, task->index, identify_nodes, err);
}

const co_task_phase bind_identify_phase = {"identify", run_identify, .id = 112, .input = &bind_binding_input,
                                           .after = load_after_result};
