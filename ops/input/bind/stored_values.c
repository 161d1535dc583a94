/*
 * Values that the binder leaves as they are stored (binder.h).
 *
 * A label's scan has one type per column and no tags, so it writes 10 as 10.0, a duration as a string and a datetime in UTC.
 * A cell that equals what a scan writes for the stored value is therefore replaced by that value.
 *
 * Where no key names the stored element, it is found among the row's *lookalikes*: the elements whose scan has the same hash in
 * some columns. A group of elements is indexed at its first search. The hash only proposes; each value is then compared.
 */
#include "ops/input/bind/binder.h"
#include "ops/input/bind/float_lists.h"
#include "ops/input/bind/points.h"
#include "store/labels/source_impl.h"
#include "store/schema/points.h"
#include <inttypes.h>

#define LOOKALIKES 2u                 /* their set among job->keys */
#define EXACT_MAX  (INT64_C(1) << 53) /* a float holds every integer up to this one */

static bool is_uniform(const st_source *source, const bind_field *field, const char *name)
{
    bool uniform = !field->member && field->scanned->type != ST_JSON;

    for (uint32_t i = 0; uniform && i < source->part_count; i++) {
        const int at = st_type_find_property(source->parts[i].type, name);
        uniform = at < 0 || source->parts[i].type->properties[at].type == field->scanned->type;
    }
    return uniform;
}

sluice_status bind_find_scanned(const bind_input *input, bind_field *field, const char *name, sluice_error *err)
{
    st_source *source = input->source;

    if (field->scanned || source->type)
        return SLUICE_OK;
    PF_TRY(st_source_describe(source, err));
    for (uint32_t i = 0; i < source->count && !field->scanned; i++)
        if (strcmp(source->specs[i].name, name) == 0) {
            field->scanned = &source->specs[i];
            field->member = st_source_member(source, i);
            field->uniform = is_uniform(source, field, name);
        }
    return SLUICE_OK;
}

/* Puts the JSON that a scan writes for the value into binder->text. `member` is NULL for a column's value. */
static sluice_status print_stored(bind_state *binder, st_typed stored, const st_node *member, sluice_error *err)
{
    binder->text.length = 0;
    if (member)
        return st_member_json(member, st_schema_has_points(binder->base), &binder->text, err);
    return st_datum_json(stored.type, stored.datum, &binder->text, err);
}

/* As in JSON Lines, and in any format's column of several kinds. */
static sluice_status equals_json(bind_state *binder, uint32_t column, st_typed stored, const st_node *member,
                                 bool *ret_equal, sluice_error *err)
{
    const bind_input *input = binder->input;
    const wk_cell *cell = &input->table->cells[column];
    const st_datum text = {cell->text, cell->length};

    if (cell->kind <= WK_CELL_STORED && input->fields.items[column].scanned->type != ST_JSON &&
        !(cell->kind == WK_CELL_STORED ? input->table->columns[column].stored == ST_JSON : input->from_scan))
        return SLUICE_OK;
    binder->bytes.length = 0;
    PF_TRY(print_stored(binder, stored, member, err));
    if (cell->kind == WK_CELL_STRING)
        PF_TRY(st_datum_json(ST_STRING, text, &binder->bytes, err));
    *ret_equal =
        st_canonical_equal(st_bytes_of(&binder->text), binder->bytes.length ? st_bytes_of(&binder->bytes) : text);
    return SLUICE_OK;
}

/* The type in which the scan wrote a stored value. The floats that made it write 10 as 10.0 may be gone by now, as in a sync that is
 * repeated. */
static st_type find_scan_type(const bind_input *input, const bind_field *field, st_typed stored)
{
    if (field->scanned->type == ST_JSON)
        return stored.type;
    if (!input->from_scan || field->scanned->type != ST_INT64 || stored.type != ST_INT64 ||
        field->value.type != ST_FLOAT64)
        return field->scanned->type;
    int64_t integer;
    memcpy(&integer, stored.datum.bytes, sizeof integer);
    return integer >= -EXACT_MAX && integer <= EXACT_MAX ? ST_FLOAT64 : ST_INT64;
}

/* As in a column of one kind. The property may have gained other kinds since the scan. */
static sluice_status equals_typed(bind_state *binder, uint32_t column, st_typed stored, bool *ret_equal,
                                  sluice_error *err)
{
    const bind_input *input = binder->input;
    const wk_cell *cell = &input->table->cells[column];
    const bool mixed = input->fields.items[column].scanned->type == ST_JSON;
    const st_type type = find_scan_type(input, &input->fields.items[column], stored);
    st_datum given = {cell->text, cell->length};

    if (type == ST_ANY_LIST || (cell->kind == WK_CELL_STORED && input->table->columns[column].stored != type) ||
        (mixed && input->from_scan && type == ST_STRING && input->fields.items[column].value.type != ST_STRING))
        return SLUICE_OK;
    /* A node that an upsert gives the label may have a value that the label's scan could not write. */
    const sluice_status status = st_family_cast(&binder->scratch, stored, type, &stored.datum, err);
    if (status == SLUICE_CONSTRAINT_TYPE)
        pf_error_clear(err);
    if (status != SLUICE_OK || !stored.datum.bytes)
        return status == SLUICE_CONSTRAINT_TYPE ? SLUICE_OK : status;
    if (cell->kind > WK_CELL_STORED)
        return equals_json(binder, column, (st_typed){type, stored.datum}, NULL, ret_equal, err);
    if (cell->kind == WK_CELL_STORED) {
        *ret_equal = st_datum_parse(type, (st_text_style){0}, cell->text, cell->length, &binder->job->datum, &given,
                                    NULL) == SLUICE_OK &&
                     st_canonical_equal(stored.datum, given);
        return SLUICE_OK;
    }
    binder->text.length = 0;
    PF_TRY(st_datum_text(type, stored.datum, &binder->text, err));
    *ret_equal = st_canonical_equal(st_bytes_of(&binder->text), given);
    return SLUICE_OK;
}

/* Is the cell the member's own JSON, apart from spaces? Equal values would not prove it, since they lack the member's tags. */
static sluice_status repeats_member(bind_state *binder, const wk_cell *cell, const st_node *member, bool *ret_equal,
                                    sluice_error *err)
{
    st_datum compact;

    binder->text.length = 0;
    PF_TRY(st_node_write(member, ST_JSON_VALUE_DEPTH, &binder->text, err));
    *ret_equal = st_datum_parse(ST_JSON, (st_text_style){0}, cell->text, cell->length, &binder->job->datum, &compact,
                                NULL) == SLUICE_OK &&
                 st_canonical_equal(st_bytes_of(&binder->text), compact);
    return SLUICE_OK;
}

/* A scan's column of several kinds has JSON text, which Arrow gives to Python as a string. So "30" for a stored 30 may be no edit. */
static sluice_status check_spelled_value(bind_state *binder, uint32_t column, st_typed stored, const st_node *member,
                                         sluice_error *err)
{
    const bind_input *input = binder->input;
    const wk_cell *cell = &input->table->cells[column];
    bind_field *field = &input->fields.items[column];
    char shown[WK_SHOWN_ROOM];

    if (cell->kind != WK_CELL_STRING || field->value.type != ST_STRING || field->scanned->type != ST_JSON ||
        field->warned)
        return SLUICE_OK;
    PF_TRY(print_stored(binder, stored, member, err));
    if (!st_canonical_equal(st_bytes_of(&binder->text), (st_datum){cell->text, cell->length}))
        return SLUICE_OK;
    field->warned = true;
    BIND_WARN(binder, OP_WARN_VALUE_UNFIT, bind_subject(input, "spelled", field->name),
              "warning: %s:%" PRIu64 ": the string %s replaces the value of %s.%s that it spells; a scan writes this "
              "property as JSON, since it has several kinds, so parse that text, or load the Arrow table itself",
              input->table->given.path, input->table->line, wk_shown(cell->text, cell->length, shown), input->name,
              field->name);
    return SLUICE_OK;
}

static sluice_status keep_value(bind_state *binder, uint32_t column, st_typed stored, const st_node *member,
                                sluice_error *err)
{
    bind_field *field = &binder->input->fields.items[column];
    pf_buffer *copy = &field->room.buffer;
    const bool is_identical = field->value.datum.bytes && field->value.type == stored.type &&
                              st_canonical_equal(field->value.datum, stored.datum);
    bool equal = is_identical && stored.type == ST_FLOAT64; /* however the input spells it */

    if (!member && is_identical) {
        field->value.kept = true;
        return SLUICE_OK;
    }
    PF_TRY(bind_print_floats(binder->input, column, err));
    if (is_identical && member->kind == ST_NODE_ARRAY)
        PF_TRY(repeats_member(binder, &binder->input->table->cells[column], member, &equal, err));
    if (!equal)
        PF_TRY(equals_json(binder, column, stored, member, &equal, err));
    if (!equal)
        PF_TRY(equals_typed(binder, column, stored, &equal, err));
    if (!equal)
        PF_TRY(check_spelled_value(binder, column, stored, member, err));
    if (!equal && member && field->value.type == ST_STRING && binder->input->from_scan && !field->warned &&
        st_schema_has_points(binder->base) && st_point_from_node(member, &(st_point){0}))
        bind_warn_of_point_text(binder, field);
    if (!equal && member && member->kind == ST_NODE_OBJECT && field->value.type == ST_STRING &&
        binder->input->from_scan && !field->warned) {
        BIND_WARN(
            binder, OP_WARN_VALUE_UNFIT, bind_subject(binder->input, "edited", field->name),
            "warning: %s: an edited value of %s.%s becomes a string; to keep its type, tag it in JSON Lines, as in "
            "{\"$duration\": \"P1D\"}",
            binder->input->table->given.path, binder->input->name, field->name);
        field->warned = true;
    }
    if (!equal)
        return SLUICE_OK;
    copy->length = 0;
    PF_TRY(pf_buffer_reserve(copy, 1, err)); /* an empty string is not null */
    PF_TRY(member ? st_node_write(member, ST_JSON_VALUE_DEPTH, copy, err)
                  : pf_buffer_append(copy, stored.datum.bytes, stored.datum.length, err));
    field->value = (bind_value){member ? ST_JSON : stored.type, st_bytes_of(copy), .present = true,
                                .tagged = member != NULL,       .decoded = true,   .kept = true};
    return SLUICE_OK;
}

static bool is_compared(const bind_field *field, const st_rule *rule)
{
    bool named = !rule;

    if (field->role != BIND_PROPERTY || !field->scanned || (field->parts.typed && !rule))
        return false;
    for (uint32_t i = 0; !named && i < rule->count; i++)
        named = strcmp(rule->properties[i], field->name) == 0;
    return named;
}

/* May some cell stand for another value than it was read as? */
static bool is_doubtful(const bind_input *input)
{
    for (uint32_t i = 0; i < input->fields.count; i++) {
        const bind_field *field = &input->fields.items[i];
        if (is_compared(field, NULL) && imp_has_value(input->table, i) &&
            (!field->uniform || field->value.type != field->scanned->type))
            return true;
    }
    return false;
}

/* Does a lookalike have all values that the row gives? */
static bool is_compared_in_full(const bind_input *input)
{
    for (uint32_t i = 0; i < input->fields.count; i++) {
        const bind_field *field = &input->fields.items[i];
        if (field->role == BIND_PROPERTY && !field->is_new && !is_compared(field, NULL) &&
            (field->scanned || field->value.present))
            return false;
    }
    return true;
}

static st_type scanned_type(const bind_field *field)
{
    return field->scanned->type == ST_ANY_LIST ? ST_JSON : field->scanned->type;
}

/* Adds a value, as the scan's column holds it, to the hash of a row. */
static sluice_status hash_value(bind_state *binder, uint32_t column, st_typed value, const st_node *member,
                                uint64_t *hash, sluice_error *err)
{
    const st_type type = scanned_type(&binder->input->fields.items[column]);

    PF_TRY(bind_set_text(&binder->text, &binder->input->fields.items[column].name_hash, sizeof(uint64_t), err));
    PF_TRY(st_family_cast(&binder->scratch, value, type, &value.datum, err));
    PF_TRY(member && type == ST_JSON ? st_member_json(member, st_schema_has_points(binder->base), &binder->text, err)
                                     : st_datum_json(type, value.datum, &binder->text, err));
    *hash += st_canonical_hash(st_bytes_of(&binder->text));
    return SLUICE_OK;
}

/* Adds the element's values to `hash`, or without that keeps those that the row repeats. */
static sluice_status visit_values(bind_state *binder, st_element element, const st_rule *rule, uint64_t *hash,
                                  sluice_error *err)
{
    const bind_input *input = binder->input;
    st_row_cursor row = {.reader = element.reader};
    st_extra extra = {0};
    sluice_status status;

    PF_GOTO(status, done, st_row_cursor_load(&row, element.place, err));
    PF_GOTO(status, done, st_row_extra(element.reader->type, row.columns, row.row, &extra, err));
    for (uint32_t i = 0; i < input->fields.count; i++) {
        const bind_field *field = &input->fields.items[i];
        const st_node *member = NULL;
        st_typed stored = {0};
        if (!is_compared(field, rule) ||
            (!hash && (field->parts.typed || field->value.kept || !imp_has_value(input->table, i))))
            continue;
        const int at = st_hidden_column(element.reader->type, field->name);
        if (at >= 0 && !st_column_is_null(&row.columns[at], row.row))
            stored = (st_typed){row.columns[at].type, st_column_datum(&row.columns[at], row.row)};
        else if (field->member && (member = st_extra_find(&extra, field->member, strlen(field->member))))
            PF_GOTO(status, done,
                    st_member_value(&binder->scratch, member, st_schema_has_points(binder->base), &stored, err));
        if (stored.datum.bytes)
            PF_GOTO(status, done,
                    hash ? hash_value(binder, i, stored, member, hash, err)
                         : keep_value(binder, i, stored, member, err));
    }
    st_reader_limit_unpacked(element.reader, (uint32_t)(element.place >> 32), &binder->row_bytes);
done:
    st_tree_free(extra.tree);
    free(row.columns);
    return status;
}

sluice_status bind_keep_stored(bind_state *binder, st_element element, sluice_error *err)
{
    const bind_input *input = binder->input;

    if (!element.reader || !bind_keeps_stored(binder, input) || !is_doubtful(input))
        return SLUICE_OK;
    return visit_values(binder, element, NULL, NULL, err);
}

sluice_status bind_hash_scanned(bind_state *binder, st_element element, uint64_t *ret_hash, sluice_error *err)
{
    *ret_hash = 0;
    return visit_values(binder, element, NULL, ret_hash, err);
}

/* ---- lookalikes ---- */

typedef struct lookalikes {
    bind_state *binder;
    const bind_entries *group; /* NULL: all elements of the input's name */
    uint64_t tag;              /* of the group and the columns */
    const st_rule *rule;       /* names the columns; NULL: all */
    uint64_t hash;             /* of the row */
    uint64_t count;            /* the result, */
    st_element next;           /* and one of them, in turn */
} lookalikes;

/* The entry FIRST counts the lookalikes in `line`; the others follow it. Each task takes its own turns. */
enum { IS_INDEXED, TURN, FIRST };

static imp_key key_of(const lookalikes *all, uint64_t hash, uint64_t number)
{
    const bind_state *binder = all->binder;
    const uint64_t words[] = {all->tag, all->rule ? (uintptr_t)binder->input->source : binder->input->columns_hash,
                              hash, number, number == TURN ? (uint64_t)binder->task->serial : 0};
    const bind_entry entry = bind_entry_of(words, sizeof words);

    return (imp_key){entry.hash, entry.check, .set = LOOKALIKES};
}

static sluice_status count_entry(const lookalikes *all, uint64_t hash, uint64_t number, uint64_t *ret_before,
                                 sluice_error *err)
{
    imp_key *entry;

    PF_TRY(imp_key_insert(all->binder->job, key_of(all, hash, number), &entry, err));
    *ret_before = entry->line++;
    return SLUICE_OK;
}

static sluice_status index_element(const lookalikes *all, st_element row, sluice_error *err)
{
    bind_state *binder = all->binder;
    uint64_t hash = 0, number = 0;
    bool belongs = false;
    imp_key *entry;

    PF_TRY(bind_has_row(binder, binder->input->source, row, &belongs, err));
    if (!belongs)
        return SLUICE_OK;
    PF_TRY(visit_values(binder, row, all->rule, &hash, err));
    PF_TRY(count_entry(all, hash, FIRST, &number, err));
    PF_TRY(imp_key_insert(binder->job, key_of(all, hash, FIRST + number), &entry, err));
    entry->table =
        (uint64_t)(st_schema_find_table(binder->base, row.reader->type->table) - binder->base->types) & 0xFFFFFF;
    entry->row_hash = row.place;
    return SLUICE_OK;
}

static sluice_status index_type(const lookalikes *all, const st_type_def *type, sluice_error *err)
{
    st_table_reader *reader = NULL;

    PF_TRY(st_table_reader_get(all->binder->snapshot, type->table, &reader, err));
    for (uint32_t i = 0; i < reader->list.count; i++) {
        PF_TRY(imp_check_in(all->binder->job, err));
        for (uint64_t row = 0; row < reader->list.fragments[i].fragment.rows; row++)
            if (!reader->list.dead[i] || !st_row_set_contains(reader->list.dead[i], row))
                PF_TRY(index_element(all, (st_element){reader, ST_PLACE(i, row)}, err));
    }
    return SLUICE_OK;
}

static sluice_status index_elements(const lookalikes *all, sluice_error *err)
{
    const st_source *source = all->binder->input->source;

    for (size_t i = 0; all->group && i < all->group->count; i++) {
        st_element row;
        PF_TRY(bind_stored_row(all->binder, &all->group->items[i], &row, err));
        PF_TRY(index_element(all, row, err));
    }
    for (uint32_t i = 0; !all->group && i < source->part_count; i++)
        PF_TRY(index_type(all, source->parts[i].type, err));
    return SLUICE_OK;
}

static sluice_status find_lookalikes(lookalikes *all, sluice_error *err)
{
    bind_state *binder = all->binder;
    uint64_t hash = 0, searches = 0, turn = 0;

    PF_TRY(count_entry(all, 0, IS_INDEXED, &searches, err));
    if (searches == 0)
        PF_TRY(index_elements(all, err));
    for (uint32_t i = 0; i < binder->input->fields.count; i++) {
        const wk_cell *cell = &binder->input->table->cells[i];
        if (!is_compared(&binder->input->fields.items[i], all->rule) || !imp_has_value(binder->input->table, i))
            continue;
        st_typed value = {.type = scanned_type(&binder->input->fields.items[i])};
        if ((value.type == ST_JSON && cell->kind == WK_CELL_STRING) ||
            st_datum_parse(value.type, (st_text_style){0}, cell->text, cell->length, &binder->job->datum, &value.datum,
                           NULL) != SLUICE_OK)
            value = (st_typed){ST_STRING, {cell->text, cell->length}};
        PF_TRY(hash_value(binder, i, value, NULL, &hash, err));
    }
    const imp_key first = key_of(all, hash, FIRST);
    const imp_key *entry = imp_key_lookup(binder->job, &first);
    all->hash = hash;
    all->count = entry ? entry->line : 0;
    all->next = (st_element){0};
    if (all->count == 0)
        return SLUICE_OK;
    if (all->count > 1)
        PF_TRY(count_entry(all, hash, TURN, &turn, err));
    const imp_key chosen = key_of(all, hash, FIRST + turn % all->count);
    entry = imp_key_lookup(binder->job, &chosen);
    all->next.place = entry->row_hash;
    return bind_reader_get(binder, entry->table, &all->next.reader, err);
}

/* An edited row has no lookalike in all columns. A value that only one element has then says most. */
sluice_status bind_keep_among(bind_state *binder, bind_entries group, uint64_t *ret_hash, sluice_error *err)
{
    const bind_input *input = binder->input;
    lookalikes all = {binder, &group, .tag = group.items->hash};

    *ret_hash = 0;
    if (!bind_keeps_stored(binder, input) || !is_doubtful(input))
        return SLUICE_OK;
    PF_TRY(find_lookalikes(&all, err));
    *ret_hash = all.count > 0 && is_compared_in_full(input) ? all.hash : 0;
    PF_TRY(bind_keep_stored(binder, all.next, err));
    for (unsigned round = 0; round < 2 && all.count == 0; round++)
        for (uint32_t i = 0; i < input->fields.count; i++) {
            const bind_field *field = &input->fields.items[i];
            const st_rule column = {.count = 1, .properties = &field->name};
            lookalikes some = {binder, &group, all.tag + field->name_hash, .rule = &column};
            if (is_compared(field, NULL) && !field->value.kept && imp_has_value(input->table, i))
                PF_TRY(find_lookalikes(&some, err));
            if (round == 1 || some.count == 1)
                PF_TRY(bind_keep_stored(binder, some.next, err));
        }
    return SLUICE_OK;
}

sluice_status bind_keep_unique(bind_state *binder, const st_rule *rule, bool *ret_kept, sluice_error *err)
{
    const bind_input *input = binder->input;
    lookalikes all = {binder, .tag = ~rule->digest, .rule = rule};
    bool lossy = false;

    *ret_kept = false;
    for (uint32_t i = 0; i < rule->count; i++) {
        const uint32_t column = bind_find_field(input, rule->properties[i]);
        const bind_field *field = &input->fields.items[column];
        if (!field->scanned || !field->value.datum.bytes)
            return SLUICE_OK;
        const st_type type = field->scanned->type;
        lossy |=
            is_compared(field, NULL) && (field->member || type == ST_JSON ||
                                         (type != field->value.type && type != ST_STRING && !st_type_is_number(type)));
    }
    if (lossy)
        PF_TRY(find_lookalikes(&all, err));
    if (all.count > 1)
        return BIND_REFUSE(
            binder, SLUICE_KEY_CONFLICT,
            "give _id, or tag the value in JSON Lines, as in {\"$datetime\": \"2020-01-01T01:00+01:00\"}",
            "the row matches several unique values of %s, which differ in type or zone", input->name);
    *ret_kept = all.count == 1;
    return *ret_kept ? visit_values(binder, all.next, rule, NULL, err) : SLUICE_OK;
}
