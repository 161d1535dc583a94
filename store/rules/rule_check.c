/* See rule_check.h and rule_impl.h. */
#include "store/arrow/bits.h"
#include "store/arrow/list.h"
#include "store/diff/touched.h"
#include "store/labels/element_text.h"
#include "store/labels/extra_scan.h"
#include "store/rules/rule_impl.h"
#include "store/schema/copy.h"
#include <stdio.h>

#define UNBOUND_ROW (UINT64_C(1) << 63) /* from here on, ids stand in for those that the commit will assign */
#define FEW_LABELS  16u                 /* of a type, for which a filter is not worth a pass over the rows */

/* ---- states ---- */

static sluice_status append_fragment(st_table_reader *reader, st_edit_add add, sluice_error *err)
{
    st_row_set *dead = NULL;
    if (!add.first_row_given && !add.fragment.explicit_ids)
        add.first_row = UNBOUND_ROW + ST_PLACE(reader->list.count, 0);
    PF_TRY(add.dead.present ? st_deletion_read(st_graph_volume(reader->graph), reader->table, &add.dead, &dead, err)
                            : st_row_set_new(&dead, err));
    const sluice_status status = st_reader_append(reader, &add, dead, err);
    st_row_set_free(dead);
    return status;
}

static sluice_status hide_rows(st_table_reader *reader, const st_edit *edit, sluice_error *err)
{
    st_table_list *list = &reader->list;
    st_row_set *ids = NULL;
    for (uint32_t i = 0; edit->replace && i < list->count; i++) {
        if (!list->dead[i])
            PF_TRY(st_row_set_new(&list->dead[i], err));
        list->dead_count[i] = list->fragments[i].fragment.rows;
        PF_TRY(st_row_set_add_range(list->dead[i], 0, list->dead_count[i], err));
    }
    PF_TRY(st_row_set_new(&ids, err));
    sluice_status status = st_deleted_rows(reader->graph, edit, ids, err);
    if (status == SLUICE_OK)
        status = st_reader_hide(reader, ids, err);
    st_row_set_free(ids);
    return status;
}

sluice_status st_snapshot_apply(st_snapshot *recast, const st_edit *edit, st_written *ret_written, sluice_error *err)
{
    st_table_reader *reader = NULL;
    PF_ASSERT(recast->recast && edit->out_count == 0);
    PF_TRY(st_table_reader_get(recast, edit->table, &reader, err));
    *ret_written = (st_written){edit->table, .first = reader->list.count};
    if (reader->list.count > 0)
        PF_TRY(hide_rows(reader, edit, err));
    for (uint32_t i = 0; i < edit->add_count; i++)
        PF_TRY(append_fragment(reader, edit->adds[i], err));
    return SLUICE_OK;
}

static const st_written *find_written(const st_validation *state, uint64_t table)
{
    for (uint32_t i = 0; i < state->written_count; i++)
        if (state->written[i].table == table)
            return &state->written[i];
    return NULL;
}

static sluice_status written_part(const st_validation *state, const st_written *written, st_row_part *ret_part,
                                  sluice_error *err)
{
    *ret_part = (st_row_part){.is_written = true};
    if (!written)
        return SLUICE_OK;
    if (!(ret_part->reader = written->added))
        PF_TRY(st_table_reader_get(state->after, written->table, &ret_part->reader, err));
    ret_part->first = written->first;
    ret_part->end = ret_part->reader->list.count;
    return SLUICE_OK;
}

sluice_status st_parts_of(const st_validation *state, const st_type_def *type, st_row_part ret_parts[2],
                          sluice_error *err)
{
    const st_written *written = find_written(state, type->table);
    const st_table_entry *entry = st_view_table(state->after->view, type->table);
    ret_parts[0] = (st_row_part){.gone = written ? written->gone : NULL};
    if (entry && entry->rows > 0 && !(written && written->replaces)) {
        PF_TRY(st_table_reader_get(state->after, type->table, &ret_parts[0].reader, err));
        ret_parts[0].end = written && !written->added ? written->first : ret_parts[0].reader->list.count;
    }
    return written_part(state, written, &ret_parts[1], err);
}

sluice_status st_part_has(const st_row_part *part, uint64_t place, bool *ret_has, sluice_error *err)
{
    uint64_t id = 0;
    *ret_has = place >> 32 >= part->first && place >> 32 < part->end;
    if (!*ret_has || st_row_set_count(part->gone) == 0)
        return SLUICE_OK;
    PF_TRY(st_place_row_id(part->reader, place, &id, err));
    *ret_has = !st_row_set_contains(part->gone, id);
    return SLUICE_OK;
}

sluice_status st_part_places(const st_row_part *part, st_row_set **ret_places, sluice_error *err)
{
    *ret_places = NULL;
    if (part->first == 0 && part->end == part->reader->list.count)
        return SLUICE_OK;
    PF_TRY(st_row_set_new(ret_places, err));
    for (uint32_t i = part->first; i < part->end; i++)
        PF_TRY(st_row_set_add_range(*ret_places, ST_PLACE(i, 0), part->reader->list.fragments[i].fragment.rows, err));
    return SLUICE_OK;
}

static sluice_status each_row(const st_row_part *part, st_watch watch, st_suspect_fn *each, void *context,
                              sluice_error *err)
{
    uint64_t row_bytes = 0, count = 0;
    for (uint32_t i = part->first; i < part->end; i++) {
        for (uint64_t position = 0; position < part->reader->list.fragments[i].fragment.rows; position++) {
            bool has = false;
            if (!st_table_reader_row_is_dead(part->reader, i, position))
                PF_TRY(st_part_has(part, ST_PLACE(i, position), &has, err));
            if (has)
                PF_TRY(each(context, (st_element){part->reader, ST_PLACE(i, position)}, part->is_written, err));
            if (++count % ST_WATCH_ROWS != 0)
                continue;
            st_reader_limit_unpacked(part->reader, i, &row_bytes);
            PF_TRY(st_watch_step(watch, ST_WATCH_ROWS, err));
        }
    }
    return SLUICE_OK;
}

sluice_status st_each_suspect(const st_validator *validator, const st_type_def *type, bool entirely,
                              st_suspect_fn *each, void *context, sluice_error *err)
{
    const st_validation *job = validator->job;
    st_row_part parts[2] = {0};
    if (entirely)
        PF_TRY(st_rely_on_table(validator, type, err));
    PF_TRY(entirely ? st_parts_of(job, type, parts, err)
                    : written_part(job, find_written(job, type->table), &parts[1], err));
    PF_TRY(each_row(&parts[0], job->watch, each, context, err));
    return each_row(&parts[1], job->watch, each, context, err);
}

sluice_status st_row_before(const st_validator *validator, st_element row, st_element *ret_row, sluice_error *err)
{
    st_table_reader *reader = NULL;
    uint64_t id = 0, position = 0;
    uint32_t fragment = 0;
    bool found = false;
    *ret_row = (st_element){0};
    PF_TRY(st_place_row_id(row.reader, row.place, &id, err));
    if (id >= UNBOUND_ROW || !validator->older || !st_schema_find_table(validator->older, row.reader->table))
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(validator->job->before, row.reader->table, &reader, err));
    PF_TRY(st_reader_find_row(reader, id, &found, &fragment, &position, err));
    if (found && !st_table_reader_row_is_dead(reader, fragment, position))
        *ret_row = (st_element){reader, ST_PLACE(fragment, position)};
    return SLUICE_OK;
}

/* ---- reporting ---- */

sluice_status st_rely_on_table(const st_validator *validator, const st_type_def *type, sluice_error *err)
{
    const st_validation *job = validator->job;
    return job->reliance && st_schema_find_table(validator->older, type->table)
               ? job->reliance->table(job->context, type->table, err)
               : SLUICE_OK;
}

sluice_status st_report_violation(const st_validator *validator, const st_violation *violation, sluice_error *err)
{
    const sluice_error *error = violation->error;
    if (validator->job->violated)
        return validator->job->violated(validator->job->context, violation, err);
    if (err)
        *err = *error;
    return error->code;
}

const char *st_scope_text(const st_scope *scope, char room[ST_SHOWN_ROOM])
{
    (void)snprintf(room, ST_SHOWN_ROOM, "%s", scope->type ? scope->type : "");
    for (size_t i = 0, at = 0; i < scope->count && !scope->type; i++, at = strlen(room))
        (void)snprintf(room + at, ST_SHOWN_ROOM - at, "%s%s", i > 0 ? ":" : "", scope->labels[i]);
    return room;
}

sluice_status st_caption_text(st_element row, char room[ST_SHOWN_ROOM], sluice_error *err)
{
    pf_buffer json = {0};
    const sluice_status status = st_row_caption(row, &json, NULL, err);
    if (status == SLUICE_OK)
        (void)snprintf(room, ST_SHOWN_ROOM, "%.*s", (int)json.length, (const char *)json.data);
    pf_buffer_free(&json);
    return status;
}

/* ---- types ---- */

st_scope st_scope_of_type(const st_type_def *type)
{
    return (st_scope){.edges = type->edge,
                      .count = st_type_label_count(type),
                      .labels = (const char *const *)(type->labeled ? type->labels.names : &type->name),
                      .type = st_type_label_count(type) > 0 ? NULL : type->name};
}

const st_type_def *st_declared_before(const st_validator *validator, const st_type_def *declared)
{
    const st_schema *older = validator->older, *schema = validator->schema;
    const st_type_def *before = older && older->open ? st_schema_find_table(older, declared->table) : NULL;
    const bool is_same =
        before && st_type_has_same_labels(before, declared) &&
        (!before->edge || (st_type_has_same_labels(&older->types[before->from], &schema->types[declared->from]) &&
                           st_type_has_same_labels(&older->types[before->to], &schema->types[declared->to])));
    return is_same ? before : NULL;
}

/* Have stored rows the same labels and values as before? They do if the type has only grown. */
static bool keeps_meaning(const st_type_def *before, const st_type_def *after)
{
    bool keeps = st_type_has_same_labels(before, after) && before->property_count <= after->property_count &&
                 before->key_count == after->key_count && st_has_generated_key(before) == st_has_generated_key(after);
    for (uint32_t i = 0; keeps && i < after->property_count; i++) {
        const st_property *now = &after->properties[i],
                          *old = i < before->property_count ? &before->properties[i] : NULL;
        keeps = old ? old->id == now->id && old->type == now->type && strcmp(old->name, now->name) == 0
                    : st_initial_is_null(now);
    }
    return keeps;
}

bool st_type_needs_validation(const st_schema *schema, const st_type_def *type)
{
    const uint32_t position = (uint32_t)(st_schema_find_table(schema, type->table) - schema->types);
    if (type->shared && type->edge)
        return true;
    for (uint32_t i = 0; i < schema->rule_count && (schema->open || schema->rules[i].listed); i++)
        if (st_rule_is_constraint(&schema->rules[i]) && st_rule_reaches(&schema->rules[i], type) &&
            st_rule_is_spread(schema, &schema->rules[i]))
            return true;
    for (uint32_t i = 0; i < schema->type_count && schema->open; i++)
        if (st_properties_reach(schema, position, i) || st_limits_reach(schema, position, i))
            return true;
    return false;
}

/* ---- suspects and their labels ---- */

static uint64_t bit_of(const void *label, size_t length)
{
    return pf_xxh64_of(label, length) % ST_LABEL_BITS;
}

bool st_suspect_may_match(const st_suspect *suspect, const st_scope *scope)
{
    return scope->edges == suspect->type->edge &&
           st_bit(suspect->labels, bit_of(scope->labels[0], strlen(scope->labels[0])));
}

const st_suspect *st_suspect_of(const st_validator *validator, const st_type_def *type)
{
    for (size_t i = 0; i < validator->suspects.count; i++)
        if (validator->suspects.items[i].type == type)
            return &validator->suspects.items[i];
    return NULL;
}

static uint32_t search_for_any(const st_validator *validator, const st_subjects *subjects, st_schema_test *test,
                               uint32_t first, uint32_t end)
{
    uint32_t lowest = end;
    if (validator->older != validator->schema || validator->job->before->recast || subjects->count > ST_FEW_SUBJECTS)
        return first;
    for (uint32_t i = 0; i < subjects->count; i++) {
        const uint32_t found = st_schema_search(validator->job->before, test, subjects->items[i], first, end);
        lowest = found < lowest ? found : lowest;
    }
    return lowest;
}

static bool has_label_bit(const st_schema *schema, uint32_t bit, uint32_t index)
{
    const st_rule *rule = &schema->rules[index];
    return st_rule_is_constraint(rule) && !rule->scope.type &&
           bit_of(rule->scope.labels[0], strlen(rule->scope.labels[0])) == bit;
}

uint32_t st_next_rule(const st_validator *validator, uint32_t first)
{
    return search_for_any(validator, &validator->label_bits, has_label_bit, first, validator->schema->rule_count);
}

uint32_t st_next_declared(const st_validator *validator, st_schema_test *reach, uint32_t first)
{
    return search_for_any(validator, &validator->types, reach, first, validator->schema->type_count);
}

static void add_subject(st_subjects *subjects, uint32_t subject)
{
    if (subjects->count < ST_FEW_SUBJECTS)
        subjects->items[subjects->count] = subject;
    subjects->count += subjects->count <= ST_FEW_SUBJECTS;
}

/* For the newest suspect. */
static void note_label(st_validator *validator, st_datum label)
{
    st_suspect *suspect = &validator->suspects.items[validator->suspects.count - 1];
    const uint64_t bit = bit_of(label.bytes, label.length);
    if (!st_bit(suspect->labels, bit))
        add_subject(&validator->label_bits, (uint32_t)bit);
    suspect->labels[bit / 8] |= (uint8_t)(1u << bit % 8);
}

static sluice_status check_label(const st_validator *validator, st_element row, st_datum label, sluice_error *err)
{
    char text[256];
    const bool is_valid = label.bytes && st_label_is_valid(label.bytes, label.length);
    *(is_valid ? (char *)mempcpy(text, label.bytes, label.length) : text) = '\0';
    if (is_valid && st_labels_has(&validator->schema->shared_labels, text))
        return SLUICE_OK;
    sluice_error error = {0};
    pf_fail_private(&error, SLUICE_CONSTRAINT_TYPE, "a relationship has a type that the schema lacks",
                    "%s._label: the schema has no relationship type \"%s\"", row.reader->type->name, text);
    pf_hint(&error, "add it to \"shared_labels\" of the schema, or create the relationship with a statement");
    return st_report_violation(validator, &(st_violation){&error, row, .property = ST_PROPERTY_LABEL}, err);
}

static sluice_status read_labels(void *context, st_element row, bool is_written, sluice_error *err)
{
    st_validator *validator = context;
    st_datum labels;
    (void)is_written;
    PF_TRY(st_element_cell(row, st_label_column(row.reader->type), &labels, err));
    labels.bytes = labels.bytes ? labels.bytes : "";
    if (row.reader->type->edge) {
        note_label(validator, labels);
        return check_label(validator, row, labels, err);
    }
    for (st_datum label; st_items_next(ST_LIST_OF(ST_STRING), &labels, &label);)
        note_label(validator, label);
    return SLUICE_OK;
}

static sluice_status add_suspect(st_validator *validator, const st_type_def *type, bool entirely, sluice_error *err)
{
    const bool reads_rows = st_type_stores_labels(type) && (type->edge || type->other_labels.count > FEW_LABELS);
    const uint32_t own = st_type_label_count(type);
    PF_TRY(PF_ARRAY_PUSH(&validator->suspects, err, (st_suspect){type, .entirely = entirely}));
    add_subject(&validator->types, (uint32_t)(type - validator->schema->types));
    for (uint32_t i = 0; i < own + (reads_rows && !entirely ? 0 : type->other_labels.count); i++) {
        const char *label = i < own ? st_type_label(type, i) : type->other_labels.names[i - own];
        note_label(validator, (st_datum){label, strlen(label)});
    }
    return reads_rows && (type->edge || !entirely)
               ? st_each_suspect(validator, type, entirely, read_labels, validator, err)
               : SLUICE_OK;
}

static sluice_status find_suspects(st_validator *validator, sluice_error *err)
{
    const st_schema *schema = validator->schema, *older = validator->older;
    const st_type_def *next = older ? older->types : NULL; /* types mostly keep their order */
    bool maps_become_points = false;                       /* then two spellings of one point become equal */
    if (older && older != schema)
        PF_TRY(st_find_point_maps(validator->job->before, schema, &maps_become_points, err));
    for (uint32_t i = 0; i < schema->type_count && older != schema; i++) {
        const st_type_def *type = &schema->types[i], *before = next;
        if (older && (next == older->types + older->type_count || next->table != type->table))
            before = st_schema_find_table(older, type->table);
        next = before ? before + 1 : next;
        const bool may_gain_points = maps_become_points && st_type_spills(type);
        if (before ? may_gain_points || (!st_type_borrows(type, before) && !keeps_meaning(before, type))
                   : st_view_table(validator->job->after->view, type->table) != NULL)
            PF_TRY(add_suspect(validator, type, true, err));
    }
    const size_t reinterpreted = validator->suspects.count;
    for (uint32_t i = 0; i < validator->job->written_count; i++) {
        const st_type_def *type = st_schema_find_table(schema, validator->job->written[i].table);
        if (type && (reinterpreted == 0 || !st_suspect_of(validator, type)))
            PF_TRY(add_suspect(validator, type, false, err));
    }
    return SLUICE_OK;
}

sluice_status st_validate(const st_validation *validation, sluice_error *err)
{
    st_validator validator = {validation, validation->after->view->schema,
                              .older = validation->before ? validation->before->view->schema : NULL};
    sluice_status status;
    PF_ASSERT(validation->before || !validation->reliance);
    PF_GOTO(status, done, find_suspects(&validator, err));
    if (validator.schema->open) {
        PF_GOTO(status, done, st_check_properties(&validator, err));
        PF_GOTO(status, done, st_check_limits(&validator, err));
    }
    status = st_check_unique(&validator, err);
done:
    free(validator.suspects.items);
    return status;
}
