/*
 * The value of a cell, as its field says that it is read (fields.c). A value that cannot be read so has its natural type.
 */
#include "ops/input/bind/binder.h"
#include "ops/input/bind/float_lists.h"
#include "ops/input/bind/points.h"
#include "ops/input/import/value_formats.h"
#include "store/value/point.h"
#include <inttypes.h>

static bool is_time(st_type type)
{
    return type == ST_DATE || type == ST_TIMESTAMP;
}

static bool is_number_or_bool(st_type type)
{
    return type == ST_INT64 || type == ST_FLOAT64 || type == ST_BOOL;
}

bool bind_kind_fits(const imp_table *table, uint32_t column, st_type type)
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

static bool parse_as(const bind_input *input, uint32_t column, st_type type)
{
    bind_field *field = &input->fields.items[column];
    const wk_cell *cell = &input->table->cells[column];
    const st_text_style style = {.separator = field->parts.array && cell->kind < WK_CELL_STORED ? ';' : 0};
    char spelled[WK_SPELLED_MAX];
    const size_t length =
        type == ST_STRING ? 0 : wk_respell(&input->table->dialect.spelling, type, cell->text, cell->length, spelled);

    field->value = (bind_value){type, .present = true};
    if (st_datum_parse(type, style, length ? spelled : cell->text, length ? length : cell->length, &field->room,
                       &field->value.datum, NULL) == SLUICE_OK)
        return true;
    field->value.datum = (st_datum){0};
    return false;
}

/* Is 007 a string? The loader reads it as 7, but has no say in a property of several kinds or in a value that identifies an element. */
static bool keeps_codes(const bind_state *binder, const bind_field *field)
{
    const bind_input *input = binder->input;
    bool keeps = !input->only;

    if (binder->mode != CO_LOAD_INSERT && binder->mode != CO_LOAD_OVERWRITE && input->columns[BIND_ID] == IMP_NONE)
        for (size_t i = 0; i < input->rules.count && input->rules.items[0]->kind != ST_RULE_KEY; i++)
            for (uint32_t k = 0; k < input->rules.items[i]->count; k++)
                keeps |= strcmp(input->rules.items[i]->properties[k], field->name) == 0;
    return imp_evolves(binder->job) || field->guard.refuses_codes ||
           (keeps && field->loose && !wk_heading_type(&field->parts, &(st_type){0}));
}

/* Would the field's type make another value of it? */
static bool is_changed(const bind_state *binder, uint32_t column)
{
    const imp_table *table = binder->input->table;
    const bind_field *field = &binder->input->fields.items[column];
    const wk_cell *cell = &table->cells[column];
    const st_type item = st_type_has_items(field->type) ? st_type_item(field->type) : field->type;

    if (wk_float_rounds_integer(field->type, cell->text, cell->length))
        return true;
    if (field->exact && cell->kind == WK_CELL_LIST && item == ST_STRING && !field->parts.typed)
        return natural_type(table, column) != field->type;
    if (!is_number_or_bool(item) &&
        !(field->literal && !field->parts.typed && cell->kind > WK_CELL_STORED && (is_time(item) || item == ST_BYTES)))
        return false;
    if (!field->literal && item == ST_FLOAT64 && cell->kind == WK_CELL_STRING &&
        wk_is_one_of(cell->text, cell->length, "NaN Infinity -Infinity"))
        return false;
    if ((field->exact && cell->kind > WK_CELL_STORED) || (field->loose && cell->kind == WK_CELL_STRING))
        return natural_type(table, column) != field->type;
    return cell->kind != WK_CELL_STORED && item == field->type && keeps_codes(binder, field) &&
           !(wk_nature_of(&table->dialect.spelling, cell).possible & (1u << item | 1u << ST_FLOAT64));
}

/* In CSV, a scan writes a property of several kinds as JSON. Only its strings and lists differ from their text. */
static bool read_json(const bind_state *binder, uint32_t column)
{
    const bind_input *input = binder->input;
    bind_field *field = &input->fields.items[column];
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
    field->value = (bind_value){ST_STRING, {copy->data, text->length}, .present = true, .decoded = true};
    binder->job->arena.failed |= !copied;
    st_tree_free(tree);
    return copied;
}

/* What the rules below make of a plain number, where that is an int64 or a float64. Otherwise false. */
static bool read_plain_number(const bind_input *input, bind_field *field, const wk_cell *cell)
{
    static const double powers[] = {1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13};
    const bool is_number = field->type == ST_INT64 || field->type == ST_FLOAT64;
    const bool keeps_kind = field->by_cell ? field->values.typed > 0 && field->type != ST_UINT64
                                           : field->exact && cell->kind == WK_CELL_NUMBER;
    wk_plain_number number;

    if ((cell->kind != WK_CELL_BARE && cell->kind != WK_CELL_NUMBER) ||
        !(is_number || (keeps_kind && field->by_cell)) || input->table->dialect.spelling.decimal_comma ||
        !wk_read_plain_number(cell->text, cell->length, &number) ||
        (!keeps_kind && field->type == ST_INT64 && number.fraction > 0))
        return false;
    const double real =
        (double)number.digits / powers[number.fraction]; /* both are exact, so it is rounded correctly */
    const bool is_integer = keeps_kind ? number.fraction == 0 : field->type == ST_INT64;
    memcpy(field->room.fixed, is_integer ? (const void *)&number.digits : &real, sizeof real);
    field->value = (bind_value){is_integer ? ST_INT64 : ST_FLOAT64, {field->room.fixed, sizeof real}, .present = true};
    return true;
}

/* A cell that does not follow the options gets no datum. The loader reports it, unless it is a word for null. */
static void read_with_options(bind_field *field, const wk_cell *cell)
{
    const wk_target *options = field->options;

    if (options &&
        wk_parse_spelled(&options->spelling, true, field->type, options->style, (st_datum){cell->text, cell->length},
                         &field->room, &field->value.datum, NULL) != SLUICE_OK)
        field->value.datum = (st_datum){0};
}

static bool is_null_word(const bind_field *field, const wk_cell *cell)
{
    return imp_is_null_word(cell) &&
           !(field->is_key && wk_find_null_word(cell->text, cell->length, false) & WK_WORDS_OF_KEYS);
}

/* A cell of another type gets no datum, so the loader refuses it. */
static void read_as_stated(const bind_input *input, uint32_t column)
{
    bind_field *field = &input->fields.items[column];
    const wk_cell *cell = &input->table->cells[column];

    if (parse_as(input, column, field->type))
        field->value.decoded = cell->kind >= WK_CELL_STORED;
    else if (is_null_word(field, cell))
        field->value.present = false;
}

/* May the cell still have the type that its row's mark gives? A number that was edited to 007 has become a code. */
static bool has_marked_type(const imp_table *table, uint32_t column)
{
    const imp_column *given = &table->columns[column];
    const wk_cell *cell = &table->cells[column];

    if (cell->kind != WK_CELL_QUOTED || !given->is_marked)
        return false;
    if (!st_type_is_number(given->marked_type) || cell->length == 0 || cell->text[0] != '0')
        return true;
    return wk_nature_of(&table->dialect.spelling, cell).possible != 1u << ST_STRING;
}

void bind_read_value(const bind_state *binder, uint32_t column)
{
    const bind_input *input = binder->input;
    bind_field *field = &input->fields.items[column];
    const wk_cell *cell = &input->table->cells[column];
    const imp_column *given = &input->table->columns[column];
    const wk_floats *floats = given->floats;

    field->value = (bind_value){field->type, .present = cell->kind > WK_CELL_NULL};
    if (field->reads_null_words && cell->kind == WK_CELL_BARE && wk_is_sure_null(cell->text, cell->length))
        field->value.present = false;
    if (field->reads_quoted_nulls && cell->length == 0)
        field->value.present = false;
    if (!field->value.present)
        return;
    if (has_marked_type(input->table, column) && parse_as(input, column, given->marked_type))
        return;
    field->value.type = field->type;
    if (floats && floats->value.bytes) {
        PF_ASSERT(floats->type == field->type);
        field->value.datum = floats->value;
        return;
    }
    if (field->type == ST_JSON && cell->kind == WK_CELL_STRING) {
        pf_buffer *json = &field->room.buffer;
        json->length = 0;
        binder->job->arena.failed |=
            st_datum_json(ST_STRING, (st_datum){cell->text, cell->length}, json, NULL) != SLUICE_OK;
        field->value = (bind_value){ST_JSON, st_bytes_of(json), .present = true, .decoded = true};
        return;
    }
    if (bind_has_options(field)) {
        read_with_options(field, cell);
        return;
    }
    if (field->is_stated) {
        read_as_stated(input, column);
        return;
    }
    if (read_plain_number(input, field, cell) || (input->from_scan && read_json(binder, column)))
        return;
    if (field->by_cell && (field->type == ST_STRING || field->stored_type == ST_STRING) &&
        cell->length <= strlen("infinity") && wk_is_one_of(cell->text, cell->length, "nan inf infinity") &&
        parse_as(input, column, ST_STRING))
        return; /* among text, these are names and codes */
    const bool own_type =
        field->by_cell && field->values.typed > 0 && field->type != ST_UINT64 && !is_null_word(field, cell);
    if (!own_type && bind_kind_fits(input->table, column, field->type) && !is_changed(binder, column) &&
        parse_as(input, column, field->type))
        return;
    if (is_null_word(field, cell))
        field->value.present = false;
    else
        (void)parse_as(input, column,
                       field->usual_type == ST_STRING && !field->by_cell
                           ? ST_STRING
                           : natural_type(input->table, column)); /* or it is refused where it is stored */
}

bool bind_is_same_kind(st_type a, st_type b)
{
    if (a == WK_UNTYPED)
        return false;
    return a == b || (st_type_is_number(a) && st_type_is_number(b)) || (is_time(a) && is_time(b));
}

/* Is a CSV cell of another kind than the stored values or, if those have no one kind, than most cells of its column? */
static bool is_odd(const bind_field *field)
{
    const imp_values *values = &field->values;
    const st_type type = field->value.type, stored = field->usual_type;

    if (stored != WK_UNTYPED)
        return stored != ST_JSON && !st_type_has_items(stored) && !bind_is_same_kind(stored, type);
    if (!field->by_cell || field->type != ST_STRING)
        return false;
    return (type == ST_STRING) == (2 * values->typed > values->count - values->null_words && values->untyped.shown);
}

/* A scan writes a property of several kinds as JSON. Without its hidden columns, nothing shows that the input is one. */
static bool is_quoted_like_scan(const bind_field *field)
{
    const st_datum value = field->value.datum;
    const char *text = value.bytes;

    return field->scanned && field->scanned->type == ST_JSON && !field->value.kept && !field->value.decoded &&
           value.length >= 2 && text[0] == '"' && text[value.length - 1] == '"';
}

static void warn_of_quotes(bind_state *binder, bind_field *field)
{
    const bind_input *input = binder->input;

    field->warned = true;
    BIND_WARN(binder, OP_WARN_VALUE_UNFIT, bind_subject(input, "quotes", field->name),
              "warning: %s:%" PRIu64
              ": a value of %s.%s is stored with its quotes; a scan writes this property as JSON, "
              "since it has several kinds, so edit its rows as JSON Lines",
              input->table->given.path, input->table->line, input->name, field->name);
}

/* Among text, 12 may be a name and 1.10 a version. The first gets a warning; the second, which would lose text, an error. */
sluice_status bind_check_kind(bind_state *binder, uint32_t column, sluice_error *err)
{
    const bind_input *input = binder->input;
    const imp_table *table = input->table;
    bind_field *field = &input->fields.items[column];
    const wk_cell *cell = &table->cells[column];
    const st_type type = field->value.type;
    char shown[WK_SHOWN_ROOM];

    if (type == ST_STRING && !field->warned && is_quoted_like_scan(field))
        warn_of_quotes(binder, field);
    if (!field->loose || field->value.kept || table->format != WK_FORMAT_CSV || field->parts.typed ||
        table->given.is_exported || (input->from_scan && field->scanned && field->scanned->type == ST_JSON))
        return SLUICE_OK;
    const bool among_text = field->by_cell && field->type == ST_STRING && type != ST_STRING &&
                            !bind_is_same_kind(field->stored_type, type) && !bind_is_same_kind(field->usual_type, type);
    if (among_text && wk_nature_of(&table->dialect.spelling, cell).changes & wk_changes_of(type))
        return BIND_REFUSE(
            binder, SLUICE_CONSTRAINT_TYPE,
            imp_format(binder->job, "to keep the text, add %s",
                       imp_type_flag(binder->job, input->name, field->name, "string")),
            "column %s is ambiguous: it has values of several kinds, and %s would lose its spelling as %s", field->name,
            wk_shown(cell->text, cell->length, shown), st_type_name(type));
    if (field->warned || table->given.is_exported || !is_odd(field)) /* an export has the kinds that were stored */
        return SLUICE_OK;
    field->warned = true;
    BIND_WARN(binder, OP_WARN_VALUE_UNFIT, bind_subject(input, "kind", field->name),
              "warning: %s:%" PRIu64 ": %s is read as %s, unlike other values of %s.%s; %s, add %s", table->given.path,
              table->line, wk_shown(cell->text, cell->length, shown), st_type_name(type), input->name, field->name,
              type == ST_STRING ? "correct it, or to read the column as text" : "to read the column as text",
              imp_type_flag(binder->job, input->name, field->name, "string"));
    return SLUICE_OK;
}

bool bind_reread_value(const bind_state *binder, uint32_t column)
{
    const bind_input *input = binder->input;
    bind_value *value = &input->fields.items[column].value;
    const st_type type = value->type, other = type == ST_STRING ? natural_type(input->table, column) : ST_STRING;

    if (input->table->cells[column].kind >= WK_CELL_STORED)
        return false;
    const bool has_other = other != type ? parse_as(input, column, other) : read_json(binder, column);
    value->reread = true;
    return has_other;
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

static sluice_status read_tagged(bind_state *binder, uint32_t column, sluice_error *err)
{
    static const st_type types[] = {ST_DATE, ST_TIMESTAMP, ST_FLOAT64, ST_BYTES};
    bind_field *field = &binder->input->fields.items[column];
    const st_datum json = field->value.datum;
    st_tree *tree = NULL;

    if (field->value.type != ST_JSON || bind_holds_maps(binder->input, field) || !json.bytes ||
        !memchr(json.bytes, '$', json.length))
        return SLUICE_OK;
    PF_TRY(st_tree_parse(json.bytes, json.length, ST_JSON_VALUE_NODES, &tree, &(const char *){0}, &(uint64_t){0}, err));
    const st_node *root = st_tree_root(tree);
    const bool is_map =
        binder->input->as_stored && st_node_holds_point(root) && bind_keeps_point_maps(binder, binder->input, field);
    const bool tagged = is_tagged(root) && !is_map;
    st_tree_free(tree);
    field->value.tagged |= tagged && field->loose;
    binder->value.length = 0;
    PF_TRY(st_canonical_json(json.bytes, json.length, false, &binder->value, err));
    for (size_t i = 0; tagged && i < sizeof types / sizeof *types && field->value.type == ST_JSON; i++) {
        st_datum datum;
        PF_TRY(st_canonical_to_datum(st_bytes_of(&binder->value), types[i], &field->room, &datum, err));
        if (datum.bytes)
            field->value = (bind_value){types[i], datum, .present = true, .tagged = true, .decoded = true};
    }
    return SLUICE_OK;
}

sluice_status bind_read_values(bind_state *binder, bool identifying, sluice_error *err)
{
    const bind_input *input = binder->input;

    for (uint32_t i = 0; i < input->fields.count; i++) {
        const bind_field *field = &input->fields.items[i];
        if (field->role != BIND_PROPERTY || (identifying && !field->identifies))
            continue;
        if (field->type == ST_JSON && bind_has_point_heading(field)) {
            PF_TRY(bind_read_points(binder, i, err));
            continue;
        }
        bind_read_value(binder, i);
        if (field->value.type == ST_JSON)
            PF_TRY(read_tagged(binder, i, err));
    }
    return SLUICE_OK;
}
