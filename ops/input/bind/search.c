/*
 * Searching the base, and the nodes of the load, for the element with an `_id`, a key or a unique value (binder.h).
 *
 * Every search logs what it sought. An `_id` and a key are hashed as their text, like a unique value (stored_index.c).
 */
#include "ops/input/bind/points.h"
#include "ops/input/bind/verdicts.h"
#include "store/format/mix.h"
#include "store/labels/element_text.h"
#include "store/value/scalar.h"

sluice_status bind_set_text(pf_buffer *buffer, const void *text, size_t length, sluice_error *err)
{
    buffer->length = 0;
    PF_TRY(pf_buffer_reserve(buffer, length + 1, err));
    buffer->data[length] = '\0';
    return pf_buffer_append(buffer, text, length, err);
}

bind_entry bind_key_entry(st_datum text)
{
    bind_entry entry = bind_entry_of(text.bytes, text.length);

    entry.rule = BIND_NO_RULE;
    return entry;
}

bind_entry bind_id_entry(int64_t id)
{
    char text[ST_SCALAR_TEXT_MAX];
    const size_t length = st_format_i64(id, text);

    return bind_key_entry((st_datum){text, length});
}

/* ---- stored rows ---- */

/* Rows of one table with equal labels get the same answer, unless the source is an alias that also has endpoints. */
sluice_status bind_has_row(bind_state *binder, st_source *source, st_element row, bool *ret_has, sluice_error *err)
{
    const st_type_def *type = row.reader->type;
    st_datum cell;

    if ((*ret_has = !source->type && !source->alias && source->scope.count == 0))
        return SLUICE_OK;
    const st_part *part = st_source_part(source, type->table);
    if (source->alias && source->scope.edges)
        return st_source_has_row(source, type, row.place, ret_has, err);
    *ret_has = part != NULL;
    if (!part || part->whole)
        return SLUICE_OK;
    PF_TRY(st_element_cell(row, st_label_column(type), &cell, err));
    const uint64_t question =
        bind_question(BIND_IN_SOURCE, (uintptr_t)part, cell.bytes ? pf_xxh64_of(cell.bytes, cell.length) : 0);
    const size_t known = pf_number_map_find(&binder->facts, question);
    *ret_has = known == 1;
    st_reader_limit_unpacked(row.reader, (uint32_t)(row.place >> 32), &binder->row_bytes);
    if (known != PF_NO_POSITION)
        return SLUICE_OK;
    PF_TRY(st_source_has_row(source, type, row.place, ret_has, err));
    return pf_number_map_add(&binder->facts, question, *ret_has, err);
}

sluice_status bind_stored_row(bind_state *binder, const bind_entry *entry, st_element *ret_row, sluice_error *err)
{
    ret_row->place = entry->place;
    return bind_reader_get(binder, entry->type, &ret_row->reader, err);
}

sluice_status bind_read_id(st_element row, uint64_t *ret_id, sluice_error *err)
{
    const st_type_def *type = row.reader->type;
    st_datum cell;

    if (type->key_count == 0)
        return st_place_row_id(row.reader, row.place, ret_id, err);
    PF_TRY(st_element_cell(row, (int)type->key[0] + (type->edge ? 2 : 0), &cell, err));
    PF_ALWAYS(cell.length == sizeof *ret_id);
    memcpy(ret_id, cell.bytes, sizeof *ret_id);
    return SLUICE_OK;
}

static sluice_status read_key(st_element row, pf_buffer *text, sluice_error *err)
{
    const st_type_def *type = row.reader->type;
    uint32_t columns[ST_KEY_MEMBERS_MAX];
    st_row_key key;

    for (uint32_t i = 0; i < type->key_count; i++)
        columns[i] = type->key[i] + (type->edge ? 2 : 0);
    PF_TRY(st_row_key_read(row.reader, columns, type->key_count, (uint32_t)(row.place >> 32), (uint32_t)row.place, &key,
                           err));
    return (type->key_count > 1 ? st_key_to_json : st_key_to_text)(key.columns, type->key_count, key.row, text, err);
}

sluice_status bind_read_element(bind_state *binder, st_element row, bind_element *element, sluice_error *err)
{
    const st_type_def *type = row.reader->type;

    *element = (bind_element){type, .key = element->key, .stored = row};
    element->key.length = 0;
    PF_TRY(bind_has_id(type) ? bind_read_id(row, &element->id, err) : read_key(row, &element->key, err));
    st_reader_limit_unpacked(row.reader, (uint32_t)(row.place >> 32), &binder->row_bytes);
    return SLUICE_OK;
}

static sluice_status find_columns(bind_state *binder, const st_type_def *type, const st_column *const *key,
                                  uint32_t count, st_element *ret_row, sluice_error *err)
{
    st_table_reader *reader = NULL;
    uint32_t fragment = 0;
    uint64_t position = 0;
    bool found = false;

    PF_TRY(st_table_reader_get(binder->snapshot, type->table, &reader, err));
    PF_TRY(st_table_find_key(reader, key, count, 0, &found, &fragment, &position, err));
    *ret_row = (st_element){found ? reader : NULL, ST_PLACE(fragment, position)};
    return SLUICE_OK;
}

sluice_status bind_find_id(bind_state *binder, const st_type_def *type, int64_t id, st_element *ret_row,
                           sluice_error *err)
{
    static char name[] = ST_PROPERTY_ID;
    st_column column;

    ret_row->reader = NULL;
    if (!st_schema_find_table(binder->base, type->table))
        return SLUICE_OK;
    if (!binder->id_column)
        PF_TRY(st_column_builder_new(&(st_column_spec){name, .type = ST_INT64}, &binder->id_column, err));
    st_builder_truncate(binder->id_column, 0);
    PF_TRY(st_append_i64(binder->id_column, id, err));
    st_builder_view(binder->id_column, &column);
    return find_columns(binder, type, (const st_column *[]){&column}, 1, ret_row, err);
}

/* A text may be another spelling of a key, so the key's own text is logged. */
static sluice_status find_parsed_key(bind_state *binder, const st_type_def *type, const st_key_values *key,
                                     st_element *ret_row, sluice_error *err)
{
    binder->text.length = 0;
    PF_TRY((key->count > 1 ? st_key_to_json : st_key_to_text)(key->columns, key->count, 0, &binder->text, err));
    PF_TRY(bind_log_sought(binder, bind_key_entry(st_bytes_of(&binder->text)).hash, err));
    return find_columns(binder, type, key->columns, key->count, ret_row, err);
}

sluice_status bind_find_key(bind_state *binder, const st_type_def *type, st_datum text, st_element *ret_row,
                            sluice_error *err)
{
    st_key_values key;

    ret_row->reader = NULL;
    if (!st_schema_find_table(binder->base, type->table))
        return SLUICE_OK;
    PF_TRY(bind_set_text(&binder->text, text.bytes, text.length, err));
    sluice_status status = st_key_parse(type, (const char *)binder->text.data, &key, NULL);
    if (status == SLUICE_OK)
        status = find_parsed_key(binder, type, &key, ret_row, err);
    else
        status = status == SLUICE_USAGE ? SLUICE_OK : pf_fail_memory(err);
    st_key_values_free(&key);
    return status;
}

sluice_status bind_respell_key(bind_state *binder, const bind_text_format *format, const st_type_def *type,
                               st_datum text, pf_buffer *key, bool *ret_valid, sluice_error *err)
{
    const st_type key_type = type->properties[type->key[0]].type;
    st_datum value = {0};

    PF_ASSERT(type->key_count == 1);
    key->length = 0;
    *ret_valid = wk_parse_spelled(&format->spelling, true, key_type, format->style, text, &binder->job->datum, &value,
                                  NULL) == SLUICE_OK &&
                 value.bytes;
    return *ret_valid ? st_datum_text(key_type, value, key, err) : bind_set_text(key, text.bytes, text.length, err);
}

/* ---- candidates ---- */

bool bind_is_same(const bind_element *a, const bind_element *b)
{
    return a->type->table == b->type->table &&
           (bind_has_id(a->type) ? a->id == b->id : st_canonical_equal(st_bytes_of(&a->key), st_bytes_of(&b->key)));
}

static void take_candidate(bind_search *search)
{
    bind_element *candidate = &search->binder->candidate;
    const bind_element other = *search->result;

    search->matches++;
    search->ambiguous |= other.type && !bind_is_same(&other, candidate);
    if (other.type)
        return;
    *search->result = *candidate;
    *candidate = other;
}

/* `listed` is the row's entry in the index, or NULL. */
static sluice_status offer_stored(bind_search *search, st_element row, const bind_entry *listed, bool *ret_taken,
                                  sluice_error *err)
{
    bind_state *binder = search->binder;
    bind_element *candidate = &binder->candidate;
    bool belongs = true;

    if (search->among)
        PF_TRY(bind_has_row(binder, search->among, row, &belongs, err));
    if (!belongs)
        return SLUICE_OK;
    if (listed && bind_has_id(row.reader->type)) {
        *candidate = (bind_element){row.reader->type, listed->key, candidate->key, .stored = row};
        candidate->key.length = 0;
    } else {
        PF_TRY(bind_read_element(binder, row, candidate, err));
    }
    take_candidate(search);
    *ret_taken = true;
    return SLUICE_OK;
}

static sluice_status read_loaded_key(bind_state *binder, const bind_entry *entry, pf_buffer *key, sluice_error *err)
{
    const uint32_t piece = (uint32_t)(bind_piece_of(binder, entry->place) - binder->pieces.items);
    uint32_t task = 0, length;

    for (uint32_t high = binder->node_tasks; high - task > 1;) {
        const uint32_t middle = task + (high - task) / 2;
        *(binder->tasks.items[middle] <= piece ? &task : &high) = middle;
    }
    if (!binder->key_files)
        PF_TRY(PF_NEW(binder->key_files, binder->node_tasks, err));
    pf_map *keys = &binder->key_files[task];
    if (keys->length == 0)
        PF_TRY(bind_file_map(&binder->load->runner.spool, binder->number, "keys", task, keys, err));
    PF_ALWAYS(entry->key + sizeof length <= keys->length);
    memcpy(&length, keys->data + entry->key, sizeof length);
    return bind_set_text(key, keys->data + entry->key + sizeof length, length, err);
}

/* Of several rows that give one value, an upsert leaves it to the last. Otherwise all but the first are refused. */
static sluice_status offer_loaded(bind_search *search, const bind_entry *sought, const st_type_def *only,
                                  sluice_error *err)
{
    bind_state *binder = search->binder;
    const bind_entries all = bind_index_find(&binder->indexes[BIND_LOADED_NODES], sought);
    const bool last_counts = binder->mode == CO_LOAD_UPSERT && !binder->job->options.skip_bad_rows;
    const st_source *among = search->among;

    for (size_t i = 0; i < all.count; i++) {
        const bind_entry *entry = &all.items[last_counts ? all.count - 1 - i : i];
        const st_type_def *type = &binder->verdicts->schema->types[entry->type];
        if (entry->rule != sought->rule || entry->kind != sought->kind || (only && only->table != type->table))
            continue;
        if (among && (among->type || among->alias) && !st_source_part(among, type->table))
            return SLUICE_OK;
        binder->candidate = (bind_element){type, entry->key, .key = binder->candidate.key, .row = entry->place};
        binder->candidate.key.length = 0;
        if (!bind_has_id(type))
            PF_TRY(read_loaded_key(binder, entry, &binder->candidate.key, err));
        take_candidate(search);
        return SLUICE_OK;
    }
    return SLUICE_OK;
}

/* ---- searches ---- */

static const st_schema *searched_schema(const bind_search *search)
{
    return search->among_loaded ? search->binder->verdicts->schema : search->binder->base;
}

bool bind_may_be_id(const bind_state *binder, int64_t id)
{
    return !binder->uses_index || (binder->ids.any && id >= binder->ids.least && id <= binder->ids.greatest);
}

sluice_status bind_search_id(bind_search *search, int64_t id, sluice_error *err)
{
    bind_state *binder = search->binder;
    const st_schema *schema = searched_schema(search);
    const bind_entry sought = bind_id_entry(id);

    PF_TRY(bind_log_sought(binder, sought.hash, err));
    if (!bind_may_be_id(binder, id))
        return SLUICE_OK;
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count && !type->edge; type++) {
        st_element row;
        if (!st_has_generated_key(type) || st_scope_extent(&search->among->scope, type) == ST_NO_ROWS)
            continue;
        PF_TRY(bind_find_id(binder, type, id, &row, err));
        PF_TRY(row.reader ? offer_stored(search, row, &(bind_entry){.key = (uint64_t)id}, &(bool){0}, err)
                          : offer_loaded(search, &sought, type, err));
    }
    return SLUICE_OK;
}

sluice_status bind_search_key(bind_search *search, const st_type_def *type, st_datum text, sluice_error *err)
{
    const bind_entry sought = bind_key_entry(text);
    st_element row;

    PF_TRY(bind_find_key(search->binder, type, text, &row, err));
    return row.reader ? offer_stored(search, row, NULL, &(bool){0}, err) : offer_loaded(search, &sought, type, err);
}

static sluice_status search_stored(bind_search *search, const st_rule *rule, st_datum value, const bind_entry *sought,
                                   bool *ret_any, sluice_error *err)
{
    bind_state *binder = search->binder;

    if (!binder->uses_index || !binder->indexed_rules[sought->rule]) {
        binder->found.count = 0;
        PF_TRY(st_rule_find(rule, binder->snapshot, value, &binder->found, err));
        for (size_t i = 0; i < binder->found.count; i++)
            PF_TRY(offer_stored(search, binder->found.items[i], NULL, ret_any, err));
        return SLUICE_OK;
    }
    const bind_entries all = bind_index_find(&binder->indexes[BIND_STORED_NODES], sought);
    for (const bind_entry *entry = all.items; entry < all.items + all.count; entry++) {
        st_element row;
        if (entry->rule != sought->rule || entry->kind != sought->kind)
            continue;
        PF_TRY(bind_stored_row(binder, entry, &row, err));
        PF_TRY(offer_stored(search, row, entry, ret_any, err));
    }
    return SLUICE_OK;
}

sluice_status bind_search_value(void *context, const st_rule *rule, st_datum value, bool *found, sluice_error *err)
{
    bind_search *search = context;
    bind_state *binder = search->binder;
    bind_entry sought = bind_value_entry(rule, value);
    bool is_stored = false;

    sought.rule = bind_rule_number(binder, rule) & BIND_NO_RULE;
    search->by_value = true;
    PF_TRY(bind_log_sought(binder, sought.hash, err));
    PF_TRY(search_stored(search, rule, value, &sought, &is_stored, err));
    if (search->among_loaded && !(is_stored && binder->mode == CO_LOAD_INSERT)) /* that row is a duplicate */
        PF_TRY(offer_loaded(search, &sought, NULL, err));
    *found = search->result->type != NULL;
    return SLUICE_OK;
}

/* ---- the row's own values ---- */

sluice_status bind_read_unique(bind_state *binder, const st_rule *rule, sluice_error *err)
{
    const bind_input *input = binder->input;

    binder->value.length = 0;
    for (uint32_t i = 0; i < rule->count; i++) {
        const bind_value *value = &input->fields.items[bind_find_field(input, rule->properties[i])].value;
        if (!value->datum.bytes) {
            binder->value.length = 0;
            break;
        }
        const bool has_points = value->tagged && bind_reads_point_tags(binder);
        PF_TRY(st_canonical_input(value->type, value->datum, has_points, &binder->value, err));
    }
    return SLUICE_OK;
}

bool bind_choose_reading(bind_state *binder, const st_rule *rule, uint32_t choice)
{
    for (uint32_t i = 0; i < rule->count; i++) {
        const uint32_t column = bind_find_field(binder->input, rule->properties[i]);
        const bind_field *field = &binder->input->fields.items[column];
        if (field->value.reread)
            bind_read_value(binder, column);
        if (choice >> i & 1 &&
            (!field->value.present || (field->literal && wk_heading_type(&field->parts, &(st_type){0})) ||
             !bind_reread_value(binder, column)))
            return false;
    }
    return true;
}

sluice_status bind_try_readings(bind_state *binder, const st_rule *rule, bind_reading_fn *has, void *context,
                                sluice_error *err)
{
    const uint32_t choices = binder->input->table->format == WK_FORMAT_CSV ? 1u << rule->count : 1;
    uint32_t kept = 0;
    bool any = false, restored = false;

    for (uint32_t choice = 0; choice < choices; choice++) {
        bool found = false;
        if (!bind_choose_reading(binder, rule, choice))
            continue;
        PF_TRY(bind_read_unique(binder, rule, err));
        if (binder->value.length > 0)
            PF_TRY(has(context, rule, choice, &found, err));
        kept = found ? choice : kept;
        any |= found;
    }
    (void)bind_choose_reading(binder, rule, kept);
    if (!any)
        PF_TRY(bind_keep_unique(binder, rule, &restored, err));
    if (!restored)
        return SLUICE_OK;
    PF_TRY(bind_read_unique(binder, rule, err));
    return has(context, rule, 0, &any, err);
}
