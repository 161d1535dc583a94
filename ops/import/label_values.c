/*
 * The columns and values of an input that is loaded by label (by_label.h).
 *
 * A text has no kind, so a column is read as the first of these: the type of the label's own column or first value, the type
 * in the header row or the file, and the inferred one. Other labels of a shared type have no influence. A value that cannot be
 * read so has its natural type. A *literal* field skips the first, so that no stored value decides what the input means.
 *
 * Where a property can have several kinds, nothing is inferred from a CSV cell's neighbours: one row in two files must name
 * one node. The output of `scan` is read as the label's scan types it.
 */
#include "ops/import/by_label.h"
#include "ops/write/inputs.h"
#include "store/arrow/list.h"
#include "store/schema/extra.h"
#include "store/schema/grow.h"
#include <inttypes.h>

/* ---- what the graph has ---- */

typedef struct first_value {
    st_element row;
    pf_buffer json;
} first_value;

static sluice_status take_first(void *context, st_element row, st_datum value, sluice_error *err)
{
    first_value *first = context;

    PF_TRY(st_canonical_to_json(value, true, &first->json, err));
    first->row = row;
    return SLUICE_CANCELLED; /* ends the scan */
}

/* Sets *ret_type only if there is a value, and to WK_UNTYPED if that is in `_extra` and no string. */
static sluice_status find_first(st_snapshot *snapshot, const st_type_def *type, const st_scope *scope, const char *name,
                                bool *ret_found, st_type *ret_type, sluice_error *err)
{
    const st_rule rule = {.kind = ST_RULE_UNIQUE, .scope = *scope, .properties = &name, .count = 1};
    const int at = st_type_find_property(type, name);
    st_row_cursor cursor = {0};
    first_value first = {0};

    PF_TRY(st_table_reader_get(snapshot, type->table, &cursor.reader, err));
    sluice_status status = st_rule_scan(&rule, cursor.reader, NULL, (st_watch){0}, take_first, &first, err);
    if ((*ret_found = first.row.reader != NULL)) {
        *ret_type = first.json.data[0] == '"' ? ST_STRING : WK_UNTYPED;
        status = st_row_cursor_load(&cursor, first.row.place, err);
        if (status == SLUICE_OK && at >= 0 &&
            !st_column_is_null(&cursor.columns[at + (type->edge ? 2 : 0)], cursor.row))
            *ret_type = type->properties[at].type;
    }
    st_row_cursor_close(&cursor);
    pf_buffer_free(&first.json);
    return status;
}

sluice_status lab_is_provisional(st_snapshot *snapshot, uint64_t table, const char *name, bool by_label, bool *ret_is,
                                 sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(snapshot)->schema;
    const st_type_def *type = st_schema_find_table(schema, table);
    const int at = type ? st_type_find_property(type, name) : -1;
    bool found = true;

    if (at >= 0 &&
        (type->properties[at].type == ST_STRING || (by_label && st_vector_length(type->properties[at].type))) &&
        st_property_is_inferred(&type->properties[at]) && st_property_may_retype(schema, type, (uint32_t)at, ST_STRING))
        PF_TRY(
            find_first(snapshot, type, &(st_scope){type->edge, .type = type->name}, name, &found, &(st_type){0}, err));
    *ret_is = !found;
    return SLUICE_OK;
}

static sluice_status find_stored_type(lab_pass *pass, lab_field *field, bool *ret_known, sluice_error *err)
{
    const st_source *source = pass->input->source;
    bool found = false;

    field->type = WK_UNTYPED;
    for (uint32_t i = 0; i < source->part_count && !found; i++) {
        const st_type_def *type = source->parts[i].type;
        const int at = st_type_find_property(type, field->name);
        const bool own = at >= 0 && (source->type || !type->shared || !pass->base->open);
        bool provisional = false;
        if (own && pass->base->open)
            PF_TRY(lab_is_provisional(pass->snapshot, type->table, field->name, !pass->input->source->type,
                                      &provisional, err));
        if ((found = own && !provisional))
            field->type = type->properties[at].type;
        else if (!own)
            PF_TRY(find_first(pass->snapshot, type, &source->scope, field->name, &found, &field->type, err));
        field->exact = provisional || (!source->type && (at < 0 || st_property_is_inferred(&type->properties[at])));
        field->loose = provisional || lab_is_loose(pass->base, type, at);
        *ret_known |= own || found;
    }
    return SLUICE_OK;
}

/* ---- columns ---- */

static sluice_status survey_row(void *context, imp_table *table, sluice_error *err)
{
    const lab_pass *pass = context;
    lab_input *input = pass->input;

    while (input->fields.count < table->count) {
        const char *heading = table->columns[input->fields.count].heading;
        PF_TRY(PF_ARRAY_PUSH(&input->fields, err,
                             (lab_field){.heading = heading, .parts = wk_heading_split(heading, strlen(heading))}));
    }
    for (uint32_t i = 0; i < table->count && lab_has_row(input); i++)
        imp_values_add(pass->job, &input->fields.items[i].values, table, &table->cells[i]);
    return SLUICE_OK;
}

static bool names_end(const lab_field *field, lab_role end, bool by_synonym)
{
    const wk_name name = field->parts.name;
    const char *dot = memchr(name.text, '.', name.length);

    if (by_synonym)
        return imp_is_one_of(name.text, name.length, end == LAB_TO ? "dst target" : "src source");
    return imp_has_word(&field->parts, end == LAB_TO ? "END_ID" : "START_ID") ||
           imp_is_one_of(name.text, dot ? (size_t)(dot - name.text) : name.length, end == LAB_TO ? "to" : "from");
}

sluice_status lab_survey(lab_pass *pass, sluice_error *err)
{
    lab_input *input = pass->input;

    PF_TRY(imp_scan_run(&(imp_scan){pass->job, input->table, IMP_ALL_ROWS, survey_row, pass, false}, err));
    if (!input->only)
        PF_TRY(survey_row(pass, input->table, err)); /* it may have no row */
    memset(input->columns, 0xff, sizeof input->columns);
    for (lab_role end = LAB_FROM; end <= LAB_TO; end++)
        for (int by_synonym = 0; by_synonym < 2; by_synonym++)
            for (uint32_t i = 0; i < input->fields.count && input->columns[end] == IMP_NONE; i++)
                if (names_end(&input->fields.items[i], end, by_synonym))
                    input->columns[end] = i;
    input->edge = input->columns[LAB_FROM] != IMP_NONE && input->columns[LAB_TO] != IMP_NONE;
    return SLUICE_OK;
}

uint32_t lab_find_field(const lab_input *input, const char *property)
{
    for (uint32_t i = 0; i < input->fields.count; i++)
        if (input->fields.items[i].role == LAB_PROPERTY && strcmp(input->fields.items[i].name, property) == 0)
            return i;
    return IMP_NONE;
}

/* With a type's name, a heading means what it does to the loader (worker/ingest/header.c). */
static const char *property_of(const lab_pass *pass, const lab_field *field)
{
    const st_type_def *type = pass->input->source->type;
    const char *name = imp_format(pass->job, "%.*s", (int)field->parts.name.length, field->parts.name.text);
    const bool is_id = imp_has_word(&field->parts, "ID");

    if (!type && pass->input->table->format == WK_FORMAT_CSV &&
        !pass->input->from_scan) { /* `scan` writes names exactly */
        size_t length = strlen(name += strspn(name, " \t"));
        while (length > 0 && strchr(" \t", name[length - 1]))
            length--;
        name = imp_format(pass->job, "%.*s", (int)length, name);
    }
    if (!type || st_type_find_property(type, name) >= 0)
        return is_id && !name[0] ? "id" : name;
    if (is_id)
        return type->key_count == 1 ? type->properties[type->key[0]].name : "";
    for (uint32_t i = 0; i < type->property_count && !pass->job->options.ignore_unknown; i++)
        if (!st_property_is_hidden(&type->properties[i]) &&
            wk_is_loosely(&field->parts.name, type->properties[i].name) &&
            imp_column_find(pass->input->table, type->properties[i].name, 0) == IMP_NONE)
            return type->properties[i].name;
    return name;
}

static lab_role role_of(const lab_pass *pass, uint32_t column, lab_field *field)
{
    const lab_input *input = pass->input;
    const char *name = field->name = property_of(pass, field);

    for (lab_role end = LAB_FROM; input->edge && end <= LAB_TO; end++)
        if (column == input->columns[end] || names_end(field, end, false)) {
            field->name = strchr(name, '.') ? strchr(name, '.') + 1 : NULL;
            return input->ends[end] ? end : LAB_PASSED;
        }
    if (imp_has_word(&field->parts, "LABEL TYPE") || (input->only && column == input->label_column) ||
        strcmp(name, st_label_property(input->edge)) == 0)
        return input->source->type ? LAB_PASSED : LAB_LABELS;
    if (!name[0] ||
        (field->parts.typed && !imp_has_word(&field->parts, "ID") && !wk_heading_type(&field->parts, &(st_type){0})))
        return LAB_PASSED;
    if (strcmp(name, ST_PROPERTY_ID) == 0)
        return LAB_ID;
    if (strcmp(name, ST_PROPERTY_EXTRA) == 0)
        return LAB_EXTRA;
    return st_hidden_find(name) || strcmp(name, "_row_id") == 0 ? LAB_PASSED : LAB_PROPERTY;
}

static bool has_rule(const lab_pass *pass, const char *name)
{
    for (const st_rule *rule = pass->base->rules; rule < pass->base->rules + pass->base->rule_count; rule++)
        for (uint32_t i = 0; i < rule->count; i++)
            if (strcmp(rule->properties[i], name) == 0 && st_scopes_shared(&rule->scope, &pass->input->source->scope))
                return true;
    return false;
}

/* Other names stand for types, which convert. The output of `scan` has no tags. */
static bool is_literal(const lab_input *input)
{
    return !input->source->type && !input->source->alias && !input->only &&
           (input->edge || imp_is_label_name(input->name)) && !input->from_scan;
}

static bool is_time(st_type type)
{
    return type == ST_DATE || type == ST_TIMESTAMP;
}

static bool is_number_or_bool(st_type type)
{
    return type == ST_INT64 || type == ST_FLOAT64 || type == ST_BOOL;
}

/* Under a type's name, only a rule's values, which may identify elements: the loader infers the others by column. */
static bool reads_by_cell(const lab_pass *pass, const lab_field *field)
{
    const lab_input *input = pass->input;

    if (input->table->format != WK_FORMAT_CSV || !field->loose || input->only)
        return false;
    if (field->literal || imp_is_label_name(input->name))
        return true;
    return (pass->mode == CO_LOAD_UPSERT || pass->mode == CO_LOAD_SYNC) &&
           imp_column_find(input->table, ST_PROPERTY_ID, 0) == IMP_NONE &&
           (input->source->type ? field->exact && st_has_generated_key(input->source->type)
                                : has_rule(pass, field->name));
}

static void report_column(const lab_pass *pass, const lab_field *field)
{
    const char *name = pass->input->name;
    imp_property property = {.name = field->name, .values = field->values, .type = field->type};

    if (field->by_cell && field->type != ST_STRING && field->values.null_words > field->values.empty)
        op_note(pass->job->call, "%s.%s reads NULL, NA or \\N as null; to keep the text, name the column %s:string",
                name, field->name, field->name);
    if (!field->by_cell || field->type != ST_STRING || field->values.typed == 0) /* else lab_check_kind reports */
        imp_report_values(pass->job, &(imp_type){.name = name}, &property);
}

static sluice_status bind_property(lab_pass *pass, uint32_t column, lab_field *field, sluice_error *err)
{
    const lab_input *input = pass->input;
    const st_type stored = input->table->columns[column].stored;
    const bool grows = imp_evolves(pass->job) || (pass->base->open && !input->source->type);
    bool known = has_rule(pass, field->name);

    if (lab_find_field(input, field->name) != column)
        return imp_fail(input->table, 1, SLUICE_INPUT_SYNTAX, "remove one of them, or name it x:IGNORE", err,
                        "column \"%s\" is named twice", field->name);
    field->exact = !input->source->type;
    field->loose = pass->base->open;
    PF_TRY(find_stored_type(pass, field, &known, err));
    if (!input->only && pass->mode != CO_LOAD_INSERT)
        PF_TRY(lab_find_scanned(input, field, field->name, err));
    const bool mixed = input->from_scan && field->scanned && field->scanned->type == ST_JSON;
    if (input->from_scan && field->scanned && field->loose && field->type != field->scanned->type)
        field->type = mixed || st_type_kind(field->scanned->type) == ST_DECIMAL ? WK_UNTYPED : field->scanned->type;
    if (input->from_scan && field->loose)
        (void)wk_heading_type(&field->parts, &field->type);
    field->was_text = field->type == ST_STRING;
    field->literal = field->loose && is_literal(input);
    if (field->literal && (field->type == ST_STRING || is_time(field->type) || is_number_or_bool(field->type)))
        field->type = WK_UNTYPED; /* inference finds no other type in a text */
    if (!known && pass->job->options.ignore_unknown) {
        field->role = LAB_PASSED;
        field->heading = input->source->type ? field->heading : ":IGNORE"; /* another label may have such a column */
        return SLUICE_OK;
    }
    if (stored == WK_UNREADABLE)
        return imp_fail(input->table, 1, SLUICE_CONSTRAINT_TYPE, "cast or remove it", err,
                        "column \"%s\" has a type that no property can hold", field->name);
    if (!known && !grows)
        field->role = LAB_PASSED;
    field->heading = imp_format(pass->job, "%s%s", field->name, field->heading + field->parts.name.length);
    if (field->type != WK_UNTYPED || wk_heading_type(&field->parts, &field->type))
        return SLUICE_OK;
    field->type = stored != WK_UNTYPED ? stored : imp_values_type(&field->values);
    if (field->type == WK_UNTYPED || (field->type == ST_JSON && stored == WK_UNTYPED &&
                                      (field->literal || mixed || field->values.kinds < 1u << WK_CELL_OBJECT)))
        field->type = ST_STRING;
    field->by_cell = reads_by_cell(pass, field) || (mixed && field->loose && input->table->format == WK_FORMAT_CSV);
    if (pass->needed && !mixed && !input->only && input->table->format == WK_FORMAT_CSV && pass->mode != CO_LOAD_DELETE)
        report_column(pass, field);
    return SLUICE_OK;
}

static sluice_status check_second_pair(lab_pass *pass, sluice_error *err)
{
    const lab_input *input = pass->input;
    imp_column_pairs pairs;
    bool known = false;

    imp_find_pairs(pass->job, input->table, &pairs);
    if (pairs.count < 2 || pairs.ends[0][0] != input->columns[LAB_FROM])
        return SLUICE_OK;
    PF_TRY(find_stored_type(pass, &(lab_field){.name = property_of(pass, &input->fields.items[pairs.ends[1][0]])},
                            &known, err));
    if (!known)
        imp_warn_of_second_pair(pass->job, input->table, &pairs);
    return SLUICE_OK;
}

sluice_status lab_bind_fields(lab_pass *pass, sluice_error *err)
{
    lab_input *input = pass->input;

    input->from_scan = !input->source->type && !input->only &&
                       (imp_column_find(input->table, ST_PROPERTY_ID, 0) != IMP_NONE ||
                        imp_column_find(input->table, st_label_property(input->edge), 0) != IMP_NONE);
    for (uint32_t i = 0; i < input->fields.count; i++) {
        lab_field *field = &input->fields.items[i];
        if (input->from_scan)
            PF_TRY(lab_find_scanned(input, field, field->heading, err));
        if (field->scanned) /* a colon is part of its name */
            field->parts = (wk_heading){.name = {field->heading, strlen(field->heading)}};
        field->role = role_of(pass, i, field);
        if (field->role == LAB_PROPERTY)
            PF_TRY(bind_property(pass, i, field, err));
        else if (field->role < LAB_PROPERTY && input->columns[field->role] == IMP_NONE)
            input->columns[field->role] = i;
    }
    return input->edge && !input->from_scan && !input->only ? check_second_pair(pass, err) : SLUICE_OK;
}

/* ---- values ---- */

bool lab_kind_fits(const imp_table *table, uint32_t column, st_type type)
{
    static const st_node_kind kinds[] = {[WK_CELL_STRING] = ST_NODE_STRING,
                                         [WK_CELL_NUMBER] = ST_NODE_NUMBER,
                                         [WK_CELL_BOOL] = ST_NODE_BOOL,
                                         [WK_CELL_LIST] = ST_NODE_ARRAY,
                                         [WK_CELL_OBJECT] = ST_NODE_OBJECT};
    const wk_cell_kind kind = table->cells[column].kind;
    const st_type stored = table->columns[column].stored;

    if (kind != WK_CELL_STORED)
        return kind < WK_CELL_STORED || st_type_accepts(type, kinds[kind]);
    return stored == type || stored == ST_STRING || type == ST_JSON || (is_time(stored) && is_time(type)) ||
           (st_type_is_number(stored) && st_type_is_number(type)) ||
           (st_type_has_items(stored) && st_type_has_items(type));
}

static st_type natural_type(const imp_table *table, uint32_t column)
{
    const wk_cell *cell = &table->cells[column];

    if (cell->kind == WK_CELL_STORED)
        return table->columns[column].stored;
    if (cell->kind == WK_CELL_STRING || cell->kind == WK_CELL_OBJECT)
        return cell->kind == WK_CELL_STRING ? ST_STRING : ST_JSON;
    const wk_nature nature = wk_nature_of(&table->dialect.spelling, cell);
    const st_type type = imp_values_type(&(imp_values){~nature.natural, ~nature.possible, .kinds = 1u << cell->kind});
    if (cell->kind == WK_CELL_NUMBER)
        return type != WK_UNTYPED && !memchr(cell->text, '.', cell->length) ? type : ST_FLOAT64;
    if (type == ST_LIST_OF(ST_DATE) || type == ST_LIST_OF(ST_TIMESTAMP))
        return nature.nested ? ST_JSON : ST_LIST_OF(ST_STRING);
    return nature.nested ? ST_JSON : type == WK_UNTYPED ? ST_STRING : type;
}

static bool parse_as(const lab_input *input, uint32_t column, st_type type)
{
    lab_field *field = &input->fields.items[column];
    const wk_cell *cell = &input->table->cells[column];
    const st_text_style style = {.separator = field->parts.array && cell->kind < WK_CELL_STORED ? ';' : 0};
    char spelled[WK_SPELLED_MAX];
    const size_t length =
        type == ST_STRING ? 0 : wk_respell(&input->table->dialect.spelling, type, cell->text, cell->length, spelled);

    field->value = (lab_value){type, .present = true};
    if (st_datum_parse(type, style, length ? spelled : cell->text, length ? length : cell->length, &field->room,
                       &field->value.datum, NULL) == SLUICE_OK)
        return true;
    field->value.datum = (st_datum){0};
    return false;
}

/* Under a type's name, the loader reads 007 as 7. It has no say in a value that identifies an element. */
static bool keeps_codes(const lab_pass *pass, const lab_field *field)
{
    const lab_input *input = pass->input;
    bool keeps = input->edge ? field->literal : imp_is_label_name(input->name) && !input->only;

    if (pass->mode != CO_LOAD_INSERT && pass->mode != CO_LOAD_OVERWRITE && input->columns[LAB_ID] == IMP_NONE)
        for (size_t i = 0; i < input->rules.count && input->rules.items[0]->kind != ST_RULE_KEY; i++)
            for (uint32_t k = 0; k < input->rules.items[i]->count; k++)
                keeps |= strcmp(input->rules.items[i]->properties[k], field->name) == 0;
    return imp_evolves(pass->job) || (keeps && field->loose && !wk_heading_type(&field->parts, &(st_type){0}));
}

/* Would the field's type make another value of it? */
static bool is_changed(const lab_pass *pass, uint32_t column)
{
    const imp_table *table = pass->input->table;
    const lab_field *field = &pass->input->fields.items[column];
    const wk_cell *cell = &table->cells[column];
    const st_type item = st_type_has_items(field->type) ? st_type_item(field->type) : field->type;

    if (!is_number_or_bool(item) &&
        !(field->literal && !field->parts.typed && cell->kind > WK_CELL_STORED && (is_time(item) || item == ST_BYTES)))
        return false;
    if (!field->literal && item == ST_FLOAT64 && cell->kind == WK_CELL_STRING &&
        imp_is_one_of(cell->text, cell->length, "NaN Infinity -Infinity"))
        return false;
    if (field->exact && cell->kind > WK_CELL_STORED)
        return natural_type(table, column) != field->type;
    return cell->kind != WK_CELL_STORED && item == field->type && keeps_codes(pass, field) &&
           !(wk_nature_of(&table->dialect.spelling, cell).possible & (1u << item | 1u << ST_FLOAT64));
}

/* In CSV, a scan writes a property of several kinds as JSON. Only its strings and lists differ from their text. */
static bool read_json(const lab_pass *pass, uint32_t column)
{
    const lab_input *input = pass->input;
    lab_field *field = &input->fields.items[column];
    const wk_cell *cell = &input->table->cells[column];
    st_tree *tree = NULL;

    if (!field->by_cell || !field->scanned || field->scanned->type != ST_JSON || cell->length == 0)
        return false;
    if (cell->text[0] == '[' && parse_as(input, column, ST_JSON))
        return field->value.tagged = true;
    if (cell->text[0] != '"' || st_tree_parse(cell->text, cell->length, ST_JSON_VALUE_NODES, &tree, &(const char *){0},
                                              &(uint64_t){0}, NULL) != SLUICE_OK)
        return false;
    const st_node *text = st_tree_root(tree);
    pf_buffer *copy = &field->room.buffer;
    copy->length = 0;
    const bool copied = pf_buffer_append(copy, text->text, text->length + 1, NULL) == SLUICE_OK;
    field->value = (lab_value){ST_STRING, {copy->data, text->length}, .present = true, .decoded = true};
    pass->job->arena.failed |= !copied;
    st_tree_free(tree);
    return copied;
}

void lab_read_value(const lab_pass *pass, uint32_t column)
{
    const lab_input *input = pass->input;
    lab_field *field = &input->fields.items[column];
    const wk_cell *cell = &input->table->cells[column];

    field->value = (lab_value){field->type, .present = cell->kind > WK_CELL_NULL};
    if (!field->value.present || (field->parts.options.length > 0 && !imp_has_word(&field->parts, "ID")) ||
        (field->type == ST_JSON && cell->kind == WK_CELL_STRING))
        return;
    if (input->from_scan && read_json(pass, column))
        return;
    if (field->by_cell && (field->type == ST_STRING || field->was_text) &&
        imp_is_one_of(cell->text, cell->length, "nan inf infinity") && parse_as(input, column, ST_STRING))
        return; /* among text, these are names and codes */
    const bool own_type =
        field->by_cell && field->values.typed > 0 && field->type != ST_UINT64 && !imp_is_null_word(cell);
    if (!own_type && lab_kind_fits(input->table, column, field->type) && !is_changed(pass, column) &&
        parse_as(input, column, field->type))
        return;
    if (imp_is_null_word(cell))
        field->value.present = false;
    else
        (void)parse_as(input, column, natural_type(input->table, column)); /* or it is refused where it is stored */
}

/* Among text, 12 may be a name and 1.10 a version. The first gets a warning; the second, which would lose text, an error. */
sluice_status lab_check_kind(lab_pass *pass, uint32_t column, sluice_error *err)
{
    const imp_table *table = pass->input->table;
    lab_field *field = &pass->input->fields.items[column];
    const wk_cell *cell = &table->cells[column];
    const st_type type = field->value.type, scanned = field->scanned ? field->scanned->type : WK_UNTYPED;
    char shown[WK_SHOWN_ROOM];

    if (!field->by_cell || field->value.kept || type == ST_STRING || (field->type != ST_STRING && !field->was_text) ||
        (pass->input->from_scan && scanned == ST_JSON))
        return SLUICE_OK;
    pass->needed = true;
    if (field->type == ST_STRING && wk_nature_of(&table->dialect.spelling, cell).changes & wk_changes_of(type))
        return LAB_REFUSE(
            pass, SLUICE_CONSTRAINT_TYPE,
            "give its type in the header row, as in code:string or price:double; --null WORD reads a word as null",
            "column %s is ambiguous: it has values of several kinds, and %s would lose its spelling as %s", field->name,
            wk_shown(cell->text, cell->length, shown), st_type_name(type));
    if (!field->warned)
        op_note(pass->job->call,
                "warning: %s:%" PRIu64
                ": %s is read as %s, unlike other values of %s.%s; to keep all as text, name the column %s:string",
                table->given.path, table->line, wk_shown(cell->text, cell->length, shown), st_type_name(type),
                pass->input->name, field->name, field->name);
    field->warned = true;
    return SLUICE_OK;
}

bool lab_reread_value(const lab_pass *pass, uint32_t column)
{
    const lab_input *input = pass->input;
    const st_type type = input->fields.items[column].value.type;
    const st_type other = type == ST_STRING ? natural_type(input->table, column) : ST_STRING;

    return input->table->cells[column].kind < WK_CELL_STORED &&
           (other != type ? parse_as(input, column, other) : read_json(pass, column));
}

static bool is_tagged(const st_node *node)
{
    bool any = node->kind == ST_NODE_OBJECT && node->count == 1 && node->first->name[0] == '$' &&
               node->first->kind == ST_NODE_STRING;

    IMP_EACH (const st_node, item, node->kind == ST_NODE_ARRAY ? node->first : NULL) {
        if (item->kind == ST_NODE_ARRAY || (item->kind == ST_NODE_OBJECT && !is_tagged(item)))
            return false;
        any |= item->kind == ST_NODE_OBJECT;
    }
    return any;
}

sluice_status lab_read_tagged(lab_pass *pass, uint32_t column, sluice_error *err)
{
    static const st_type types[] = {ST_DATE, ST_TIMESTAMP, ST_FLOAT64, ST_BYTES};
    lab_field *field = &pass->input->fields.items[column];
    const st_datum json = field->value.datum;
    st_tree *tree = NULL;

    if (pass->input->source->type || field->value.type != ST_JSON || (field->type == ST_JSON && !field->loose) ||
        !json.bytes || !memchr(json.bytes, '$', json.length))
        return SLUICE_OK;
    PF_TRY(st_tree_parse(json.bytes, json.length, ST_JSON_VALUE_NODES, &tree, &(const char *){0}, &(uint64_t){0}, err));
    const bool tagged = is_tagged(st_tree_root(tree));
    st_tree_free(tree);
    field->value.tagged |= tagged && field->loose;
    pass->value.length = 0;
    PF_TRY(st_canonical_json(json.bytes, json.length, &pass->value, err));
    for (size_t i = 0; tagged && i < sizeof types / sizeof *types && field->value.type == ST_JSON; i++) {
        st_datum datum;
        PF_TRY(st_canonical_to_datum(st_bytes_of(&pass->value), types[i], &field->room, &datum, err));
        if (datum.bytes)
            field->value = (lab_value){types[i], datum, .present = true, .tagged = true, .decoded = true};
    }
    return SLUICE_OK;
}

/* Appends tagged JSON to pass->text. */
static sluice_status put_tagged(lab_pass *pass, st_type type, st_datum value, sluice_error *err)
{
    pf_buffer *json = &pass->text;
    size_t start = json->length;

    if (!value.bytes || type == ST_JSON)
        return st_datum_json(type, value, json, err);
    if (st_type_has_items(type)) {
        PF_TRY(pf_buffer_append_text(json, "[", err));
        for (st_datum item; st_items_next(type, &value, &item);) {
            PF_TRY(pf_buffer_append_text(json, json->length > start + 1 ? "," : "", err));
            PF_TRY(put_tagged(pass, st_type_item(type), item, err));
        }
        return pf_buffer_append_text(json, "]", err);
    }
    pass->value.length = 0;
    PF_TRY(st_canonical_datum(type, value, &pass->value, err));
    PF_TRY(st_canonical_to_json(st_bytes_of(&pass->value), true, json, err));
    while (start < json->length && strchr("-0123456789", json->data[start]))
        start++;
    return pf_buffer_append_text(json, (type == ST_FLOAT32 || type == ST_FLOAT64) && start == json->length ? ".0" : "",
                                 err);
}

sluice_status lab_put_member(lab_pass *pass, uint32_t column, sluice_error *err)
{
    const lab_field *field = &pass->input->fields.items[column];
    const wk_cell *cell = &pass->input->table->cells[column];
    const lab_value *value = &field->value;
    char shown[WK_SHOWN_ROOM];
    st_tree *tree = NULL;

    pass->text.length = 0;
    PF_TRY(cell->kind == WK_CELL_LIST && !value->decoded ? pf_buffer_append(&pass->text, cell->text, cell->length, err)
                                                         : put_tagged(pass, value->type, value->datum, err));
    PF_TRY(st_tree_parse((const char *)pass->text.data, pass->text.length, ST_JSON_VALUE_NODES, &tree,
                         &(const char *){0}, &(uint64_t){0}, err));
    st_node member = *st_tree_root(tree);
    bool valid = !value->present || (value->datum.bytes && (value->type != ST_JSON || member.kind != ST_NODE_OBJECT));
    IMP_EACH (const st_node, item, value->type == ST_JSON ? member.first : NULL)
        valid &= item->kind != ST_NODE_OBJECT && item->kind != ST_NODE_ARRAY;
    member.name = field->member ? field->member : field->name;
    member.name_length = strlen(member.name);
    const sluice_status status = valid || value->tagged
                                     ? st_extra_put(&pass->extra, &member, err)
                                     : LAB_REFUSE(pass, SLUICE_CONSTRAINT_TYPE,
                                                  "a map, or a value with options in its heading, needs a column of "
                                                  "its type: add one with `schema apply`",
                                                  "column %s: %s cannot be stored in this property", field->name,
                                                  wk_shown(cell->text, cell->length, shown));
    st_tree_free(tree);
    return status;
}
