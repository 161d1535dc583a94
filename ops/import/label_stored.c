/*
 * Values that a load by label leaves as they are stored (by_label.h).
 *
 * A label's scan has one type per column and no tags, so it writes 10 as 10.0, a duration as a string and a datetime in UTC.
 * A cell that equals what a scan writes for the stored value is therefore replaced by that value.
 *
 * Where no key names the stored element, it is found among the row's *lookalikes*: the elements whose scan has the same hash in
 * some columns. A group of elements is indexed at its first search. The hash only proposes; each value is then compared.
 */
#include "ops/import/label_match.h"
#include "store/labels/source_impl.h"

sluice_status lab_find_scanned(const lab_input *input, lab_field *field, const char *name, sluice_error *err)
{
    st_source *source = input->source;

    if (field->scanned || source->type)
        return SLUICE_OK;
    PF_TRY(st_source_describe(source, err));
    for (uint32_t i = 0; i < source->count && !field->scanned; i++)
        if (strcmp(source->specs[i].name, name) == 0) {
            field->scanned = &source->specs[i];
            field->member = st_source_member(source, i);
        }
    return SLUICE_OK;
}

/* As in JSON Lines, and in any format's column of several kinds. `member` is NULL for a column's value. */
static sluice_status equals_json(lab_pass *pass, uint32_t column, st_typed stored, const st_node *member,
                                 bool *ret_equal, sluice_error *err)
{
    const lab_input *input = pass->input;
    const wk_cell *cell = &input->table->cells[column];
    const st_datum text = {cell->text, cell->length};

    if (cell->kind <= WK_CELL_STORED && input->fields.items[column].scanned->type != ST_JSON &&
        !(cell->kind == WK_CELL_STORED ? input->table->columns[column].stored == ST_JSON : input->from_scan))
        return SLUICE_OK;
    pass->text.length = pass->row.length = 0;
    PF_TRY(member ? st_member_json(member, &pass->text, err)
                  : st_datum_json(stored.type, stored.datum, &pass->text, err));
    if (cell->kind == WK_CELL_STRING)
        PF_TRY(st_datum_json(ST_STRING, text, &pass->row, err));
    *ret_equal = st_canonical_equal(st_bytes_of(&pass->text), pass->row.length ? st_bytes_of(&pass->row) : text);
    return SLUICE_OK;
}

/* As in a column of one kind. The property may have gained other kinds since the scan. */
static sluice_status equals_typed(lab_pass *pass, uint32_t column, st_typed stored, bool *ret_equal, sluice_error *err)
{
    const lab_input *input = pass->input;
    const wk_cell *cell = &input->table->cells[column];
    const bool mixed = input->fields.items[column].scanned->type == ST_JSON;
    const st_type type = mixed ? stored.type : input->fields.items[column].scanned->type;
    st_datum given = {cell->text, cell->length};

    if (type == ST_ANY_LIST || (cell->kind == WK_CELL_STORED && input->table->columns[column].stored != type) ||
        (mixed && input->from_scan && type == ST_STRING && input->fields.items[column].value.type != ST_STRING))
        return SLUICE_OK;
    PF_TRY(st_family_cast(&pass->scratch, stored, type, &stored.datum, err));
    if (!stored.datum.bytes)
        return SLUICE_OK;
    if (cell->kind > WK_CELL_STORED)
        return equals_json(pass, column, (st_typed){type, stored.datum}, NULL, ret_equal, err);
    if (cell->kind == WK_CELL_STORED) {
        *ret_equal = st_datum_parse(type, (st_text_style){0}, cell->text, cell->length, &pass->job->datum, &given,
                                    NULL) == SLUICE_OK &&
                     st_canonical_equal(stored.datum, given);
        return SLUICE_OK;
    }
    pass->text.length = 0;
    PF_TRY(st_datum_text(type, stored.datum, &pass->text, err));
    *ret_equal = st_canonical_equal(st_bytes_of(&pass->text), given);
    return SLUICE_OK;
}

static sluice_status keep_value(lab_pass *pass, uint32_t column, st_typed stored, const st_node *member,
                                sluice_error *err)
{
    lab_field *field = &pass->input->fields.items[column];
    pf_buffer *copy = &field->room.buffer;
    bool equal = false;

    if (!member && field->value.datum.bytes && field->value.type == stored.type &&
        st_canonical_equal(field->value.datum, stored.datum)) {
        field->value.kept = true;
        return SLUICE_OK;
    }
    PF_TRY(equals_json(pass, column, stored, member, &equal, err));
    if (!equal)
        PF_TRY(equals_typed(pass, column, stored, &equal, err));
    if (!equal && member && member->kind == ST_NODE_OBJECT && field->value.type == ST_STRING &&
        pass->input->from_scan && !field->warned) {
        op_note(pass->job->call,
                "warning: %s: an edited value of %s.%s becomes a string; to keep its type, tag it in JSON Lines, as in "
                "{\"$duration\": \"P1D\"}",
                pass->input->table->given.path, pass->input->name, field->name);
        field->warned = true;
    }
    if (!equal)
        return SLUICE_OK;
    copy->length = 0;
    PF_TRY(pf_buffer_reserve(copy, 1, err)); /* an empty string is not null */
    PF_TRY(member ? st_node_write(member, ST_JSON_VALUE_DEPTH, copy, err)
                  : pf_buffer_append(copy, stored.datum.bytes, stored.datum.length, err));
    field->value = (lab_value){member ? ST_JSON : stored.type, st_bytes_of(copy), .present = true,
                               .tagged = member != NULL,       .decoded = true,   .kept = true};
    return SLUICE_OK;
}

static bool is_compared(const lab_field *field, const st_rule *rule)
{
    bool named = !rule;

    if (field->role != LAB_PROPERTY || !field->scanned || (field->parts.typed && !rule))
        return false;
    for (uint32_t i = 0; !named && i < rule->count; i++)
        named = strcmp(rule->properties[i], field->name) == 0;
    return named;
}

/* May the cell stand for another value than it was read as? */
static bool is_doubtful(const lab_input *input, uint32_t column)
{
    const lab_field *field = &input->fields.items[column];
    const st_type type = field->value.type;

    return is_compared(field, NULL) && imp_has_value(input->table, column) &&
           (field->member || type != field->scanned->type || (type != ST_STRING && type != ST_INT64));
}

static st_type scanned_type(const lab_field *field)
{
    return field->scanned->type == ST_ANY_LIST ? ST_JSON : field->scanned->type;
}

/* Adds a value, as the scan's column holds it, to the hash of a row. */
static sluice_status hash_value(lab_pass *pass, uint32_t column, st_typed value, const st_node *member, uint64_t *hash,
                                sluice_error *err)
{
    const st_type type = scanned_type(&pass->input->fields.items[column]);

    PF_TRY(lab_set_text(&pass->text, &column, sizeof column, err));
    PF_TRY(st_family_cast(&pass->scratch, value, type, &value.datum, err));
    PF_TRY(member && type == ST_JSON ? st_member_json(member, &pass->text, err)
                                     : st_datum_json(type, value.datum, &pass->text, err));
    *hash += st_canonical_hash(st_bytes_of(&pass->text));
    return SLUICE_OK;
}

/* Adds the element's values to `hash`, or without that keeps those that the row repeats. */
static sluice_status visit_values(lab_pass *pass, st_element element, const st_rule *rule, uint64_t *hash,
                                  sluice_error *err)
{
    const lab_input *input = pass->input;
    st_row_cursor row = {.reader = element.reader};
    st_extra extra = {0};
    sluice_status status;

    PF_GOTO(status, done, st_row_cursor_load(&row, element.place, err));
    PF_GOTO(status, done, st_row_extra(element.reader->type, row.columns, row.row, &extra, err));
    for (uint32_t i = 0; i < input->fields.count; i++) {
        const lab_field *field = &input->fields.items[i];
        const st_node *member = NULL;
        st_typed stored = {0};
        if (!is_compared(field, rule) ||
            (!hash && (field->parts.typed || field->value.kept || !imp_has_value(input->table, i))))
            continue;
        const int at = st_hidden_column(element.reader->type, field->name);
        if (at >= 0 && !st_column_is_null(&row.columns[at], row.row))
            stored = (st_typed){row.columns[at].type, st_column_datum(&row.columns[at], row.row)};
        else if (field->member && (member = st_extra_find(&extra, field->member, strlen(field->member))))
            PF_GOTO(status, done, st_member_value(&pass->scratch, member, &stored, err));
        if (stored.datum.bytes)
            PF_GOTO(status, done,
                    hash ? hash_value(pass, i, stored, member, hash, err) : keep_value(pass, i, stored, member, err));
    }
    st_reader_limit_unpacked(element.reader, (uint32_t)(element.place >> 32), &pass->row_bytes);
done:
    if (pass->stored.tree || hash)
        st_tree_free(extra.tree);
    else
        pass->stored = extra;
    free(row.columns);
    return status;
}

sluice_status lab_keep_stored(lab_pass *pass, st_element element, sluice_error *err)
{
    return element.reader && lab_keeps_stored(pass) ? visit_values(pass, element, NULL, NULL, err) : SLUICE_OK;
}

/* ---- lookalikes ---- */

sluice_status lab_put_place(lab_pass *pass, st_element row, sluice_error *err)
{
    imp_key *entry;

    PF_TRY(imp_key_get(pass->job, pass->set, &entry, err));
    entry->table = (uint64_t)(st_schema_find_table(pass->base, row.reader->type->table) - pass->base->types) & 0xFFFFFF;
    entry->row_hash = row.place;
    return SLUICE_OK;
}

sluice_status lab_get_place(lab_pass *pass, st_element *ret_row, sluice_error *err)
{
    const imp_key *entry = imp_key_find(pass->job, pass->set);

    *ret_row = (st_element){.place = entry ? entry->row_hash : 0};
    return entry ? st_table_reader_get(pass->snapshot, pass->base->types[entry->table].table, &ret_row->reader, err)
                 : SLUICE_OK;
}

typedef struct lookalikes {
    lab_pass *pass;
    uint64_t tag;        /* of the group and the columns */
    const st_rule *rule; /* names the columns; NULL: all */
    uint64_t count;      /* the result, */
    st_element next;     /* and one of them, in turn */
} lookalikes;

/* The entry FIRST counts the lookalikes in `line`; the others follow it. */
enum { IS_INDEXED, TURN, FIRST };

static sluice_status seek_entry(const lookalikes *all, uint64_t hash, uint64_t number, sluice_error *err)
{
    const uint64_t words[] = {(uint64_t)(all->pass->input - all->pass->inputs), hash, number};
    return lab_seek(all->pass, all->tag, (st_datum){words, sizeof words}, err);
}

static sluice_status count_entry(const lookalikes *all, uint64_t hash, uint64_t number, uint64_t *ret_before,
                                 sluice_error *err)
{
    imp_key *entry;

    PF_TRY(seek_entry(all, hash, number, err));
    PF_TRY(imp_key_get(all->pass->job, all->pass->set, &entry, err));
    *ret_before = entry->line++;
    return SLUICE_OK;
}

static sluice_status index_element(void *context, st_element row, sluice_error *err)
{
    const lookalikes *all = context;
    uint64_t hash = 0, number = 0;
    bool belongs = false;

    PF_TRY(st_source_has_row(all->pass->input->source, row.reader->type, row.place, &belongs, err));
    if (!belongs)
        return SLUICE_OK;
    PF_TRY(visit_values(all->pass, row, all->rule, &hash, err));
    PF_TRY(count_entry(all, hash, FIRST, &number, err));
    PF_TRY(seek_entry(all, hash, FIRST + number, err));
    return lab_put_place(all->pass, row, err);
}

static sluice_status find_lookalikes(lookalikes *all, lab_group_fn *list, sluice_error *err)
{
    lab_pass *pass = all->pass;
    uint64_t hash = 0, searches = 0, turn = 0;

    PF_TRY(count_entry(all, 0, IS_INDEXED, &searches, err));
    if (searches == 0)
        PF_TRY(list(pass, index_element, all, err));
    for (uint32_t i = 0; i < pass->input->fields.count; i++) {
        const wk_cell *cell = &pass->input->table->cells[i];
        if (!is_compared(&pass->input->fields.items[i], all->rule) || !imp_has_value(pass->input->table, i))
            continue;
        st_typed value = {.type = scanned_type(&pass->input->fields.items[i])};
        if ((value.type == ST_JSON && cell->kind == WK_CELL_STRING) ||
            st_datum_parse(value.type, (st_text_style){0}, cell->text, cell->length, &pass->job->datum, &value.datum,
                           NULL) != SLUICE_OK)
            value = (st_typed){ST_STRING, {cell->text, cell->length}};
        PF_TRY(hash_value(pass, i, value, NULL, &hash, err));
    }
    PF_TRY(seek_entry(all, hash, FIRST, err));
    const imp_key *first = imp_key_find(pass->job, pass->set);
    all->count = first ? first->line : 0;
    if (all->count > 1) {
        PF_TRY(count_entry(all, hash, TURN, &turn, err));
        PF_TRY(seek_entry(all, hash, FIRST + turn % all->count, err));
    }
    return lab_get_place(pass, &all->next, err);
}

/* An edited row has no lookalike in all columns. A value that one element has then says most, and the row's position next. */
sluice_status lab_keep_among(lab_pass *pass, uint64_t group, lab_group_fn *list, st_element likely, sluice_error *err)
{
    const lab_input *input = pass->input;
    lookalikes all = {pass, .tag = group};
    bool doubtful = false;

    for (uint32_t i = 0; i < input->fields.count; i++)
        doubtful |= is_doubtful(input, i);
    if (doubtful)
        PF_TRY(find_lookalikes(&all, list, err));
    PF_TRY(lab_keep_stored(pass, all.next, err));
    for (unsigned round = 0; round < 2 && all.count == 0; round++) {
        if (round == 1)
            PF_TRY(lab_keep_stored(pass, likely, err));
        for (uint32_t i = 0; doubtful && i < input->fields.count; i++) {
            const lab_field *field = &input->fields.items[i];
            const st_rule column = {.count = 1, .properties = &field->name};
            lookalikes some = {pass, group + 1 + i, .rule = &column};
            if (is_compared(field, NULL) && !field->value.kept && imp_has_value(input->table, i))
                PF_TRY(find_lookalikes(&some, list, err));
            if (round == 1 || some.count == 1)
                PF_TRY(lab_keep_stored(pass, some.next, err));
        }
    }
    return SLUICE_OK;
}

static sluice_status list_source(lab_pass *pass, lab_row_fn *each, void *context, sluice_error *err)
{
    const st_source *source = pass->input->source;

    for (uint32_t i = 0; i < source->part_count; i++)
        PF_TRY(lab_each_row(pass->job, pass->snapshot, source->parts[i].type->table, each, context, err));
    return SLUICE_OK;
}

sluice_status lab_keep_unique(lab_pass *pass, const st_rule *rule, bool *ret_kept, sluice_error *err)
{
    const lab_input *input = pass->input;
    lookalikes all = {pass, ~rule->digest, .rule = rule};
    bool lossy = false;

    *ret_kept = false;
    for (uint32_t i = 0; i < rule->count; i++) {
        const uint32_t column = lab_find_field(input, rule->properties[i]);
        const lab_field *field = &input->fields.items[column];
        if (!field->scanned || !field->value.datum.bytes)
            return SLUICE_OK;
        const st_type type = field->scanned->type;
        lossy |=
            is_compared(field, NULL) && (field->member || type == ST_JSON ||
                                         (type != field->value.type && type != ST_STRING && !st_type_is_number(type)));
    }
    if (lossy)
        PF_TRY(find_lookalikes(&all, list_source, err));
    if (all.count > 1)
        return LAB_REFUSE(pass, SLUICE_KEY_CONFLICT,
                          "give _id, or tag the value in JSON Lines, as in {\"$datetime\": \"2020-01-01T01:00+01:00\"}",
                          "the row matches several unique values of %s, which differ in type or zone", input->name);
    *ret_kept = all.count == 1;
    return *ret_kept ? visit_values(pass, all.next, rule, NULL, err) : SLUICE_OK;
}
