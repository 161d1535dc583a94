/*
 * How a load by label reads a column, beyond what its heading says (import/value_formats.h). A stated type or a format that is
 * found becomes part of the field's heading.
 *
 * A load has no record, so it leaves a guess with each column that it adds (store/schema/guess.h). NULL and \N are null in text that is
 * new or guessed. Other stored text keeps those words.
 */
#include "ops/input/bind/leader.h"
#include "ops/input/import/value_formats.h"
#include "store/labels/rule_values.h"

static void warn(const bind_state *binder, imp_finding_note doubt)
{
    if (doubt.text)
        op_warn(binder->job->call, doubt.code, "warning: %s", doubt.text);
}

/* `kind` begins with a colon. */
static void retype_heading(const bind_state *binder, bind_field *field, const char *kind)
{
    const char *text = imp_format(binder->job, "%s%s", field->name, kind);
    const size_t length = strlen(text) > strlen(kind) ? strlen(field->name) : 0;

    field->heading = text;
    field->parts = wk_heading_split(text + length, strlen(text + length));
    field->parts.name = (wk_name){text, length};
}

static wk_column_type find_column_type(const bind_state *binder, uint32_t column)
{
    const bind_input *input = binder->input;
    return imp_find_column_type(binder->job, input->table, column, input->name, input->fields.items[column].name);
}

static bool is_unique_or_key(const bind_state *binder, const char *name)
{
    for (const st_rule *rule = binder->base->rules; rule < binder->base->rules + binder->base->rule_count; rule++)
        for (uint32_t i = 0; st_rule_is_constraint(rule) && i < rule->count; i++)
            if (strcmp(rule->properties[i], name) == 0 && st_scopes_shared(&rule->scope, &binder->input->source->scope))
                return true;
    return false;
}

/* The union of the guesses of the label's columns for a property, if they are of this kind. */
static st_guess find_guess_of_kind(const bind_input *input, const char *property, st_type kind)
{
    const st_source *source = input->source;
    st_guess guess = 0;

    for (uint32_t i = 0; i < source->part_count; i++) {
        const st_type_def *type = source->parts[i].type;
        const int at = st_type_find_property(type, property);
        if (at >= 0 && bind_is_same_kind(kind, type->properties[at].type))
            guess |= type->properties[at].guess;
    }
    return guess;
}

static st_guess find_guess(const bind_input *input, const bind_field *field)
{
    return find_guess_of_kind(input, field->name, field->type);
}

st_guess bind_make_guess(const bind_input *input, const bind_field *field, st_type column)
{
    const bool is_stated = field->parts.typed && !field->is_respelled;
    const bool is_guessed = !is_stated && !input->as_stored;
    const bool is_json_text = is_guessed && input->table->json && !field->is_key;

    if ((is_guessed && st_type_is_number(column)) || (column == ST_STRING && (field->reads_null_words || is_json_text)))
        return imp_make_guess(column, &field->values);
    return 0;
}

sluice_status bind_take_stated_type(bind_state *binder, uint32_t column, sluice_error *err)
{
    const bind_input *input = binder->input;
    bind_field *field = &input->fields.items[column];
    const wk_column_type given = find_column_type(binder, column);
    const wk_heading kind = wk_heading_split(given.heading, strlen(given.heading));
    st_type stated;

    field->is_key = is_unique_or_key(binder, field->name);
    if (!wk_heading_type(&kind, &stated) || (field->parts.typed && !given.is_stated))
        return SLUICE_OK;
    if (!field->loose && field->type != WK_UNTYPED && !wk_stated_type_fits(stated, field->type))
        return given.is_stated ? imp_refuse_stated_type(input->table, input->name, field->name, field->type, err)
                               : SLUICE_OK;
    retype_heading(binder, field, given.heading);
    field->is_stated = true;
    field->needs_binder = field->loose || input->table->format != WK_FORMAT_CSV;
    field->usual_type = WK_UNTYPED;
    if (field->loose)
        field->type = stated;
    return SLUICE_OK;
}

sluice_status bind_check_type_items(bind_state *binder, sluice_error *err)
{
    imp_job *job = binder->job;
    bool *used;

    if (!job->options.dialect.stated_types)
        return SLUICE_OK;
    PF_TRY(imp_new_type_marks(job, &used, err));
    for (const bind_input *input = binder->inputs; input < binder->inputs + binder->input_count; input++)
        for (uint32_t i = 0; i < input->fields.count; i++) {
            const bind_field *field = &input->fields.items[i];
            if (field->role != BIND_PROPERTY)
                continue;
            const wk_column_type given = imp_find_column_type(job, input->table, i, input->name, field->name);
            imp_mark_type_item(job, &given, used);
        }
    return imp_check_type_items(job, used, err);
}

/* ---- numbers and dates ---- */

bool bind_keeps_usual_type(const bind_field *field)
{
    const st_type usual = field->usual_type;

    if (!field->literal || usual == WK_UNTYPED || usual == ST_JSON || st_type_has_items(usual) || usual >= ST_KINDS)
        return false;
    return !bind_is_same_kind(usual, imp_values_type(&field->values));
}

st_type bind_prefer_integers(const bind_field *field, st_type own)
{
    const imp_digits *digits = &field->values.digits;
    const bool may_be_versions = digits->changes && wk_may_be_versions(digits->decimals);
    const bool are_whole = field->values.count > 0 && !digits->has_fraction && !may_be_versions &&
                           !(digits->changes & ~(1u << WK_CHANGE_ZEROS));
    const bool is_json = field->values.kinds >> (WK_CELL_STORED + 1);

    return own == ST_FLOAT64 && field->literal && field->stored_type == ST_INT64 && are_whole && !is_json ? ST_INT64
                                                                                                          : own;
}

/* Has a user written the file, rather than a scan or an export? */
static bool is_foreign_csv(const bind_input *input)
{
    return input->table->format == WK_FORMAT_CSV && !input->from_scan && !input->as_stored &&
           !input->table->given.is_exported;
}

static imp_spelling find_spelling(const bind_state *binder, const imp_values *values)
{
    const bind_input *input = binder->input;
    const char *stated = input->table->dialect.spelling.date_format;

    if (input->table->json && stated && values->kinds == 1u << WK_CELL_STRING &&
        bind_is_same_kind(imp_values_type(values), ST_DATE))
        return (imp_spelling){imp_format(binder->job, strchr(stated, ',') ? "{format:'%s'}" : "{format:%s}", stated),
                              .spelling.date_format = stated};
    for (uint32_t i = 0; i < input->fields.count && imp_points_may_separate(input->table, values); i++)
        if (imp_has_decimal_comma(&input->fields.items[i].values))
            return (imp_spelling){"{}", .is_doubtful = true};
    return imp_find_spelling(binder->job, input->table, values);
}

/* The strings of JSON become dates only in a property that is new, or that has dates. */
static sluice_status may_respell(bind_state *binder, const bind_field *field, bool *ret_may, sluice_error *err)
{
    const bind_input *input = binder->input;
    st_first_value first;

    *ret_may = is_foreign_csv(input);
    if (!input->table->json || !field->literal || field->type != WK_UNTYPED || input->table->given.is_exported ||
        !find_spelling(binder, &field->values).options)
        return SLUICE_OK;
    PF_TRY(bind_find_any_value(binder, field->name, &first, err));
    *ret_may = !first.found || first.type == ST_DATE || first.type == ST_TIMESTAMP;
    return SLUICE_OK;
}

/* The numbers that an earlier input of this load gives to the same property, unless their type is stated; NULL. */
static const bind_field *find_earlier_numbers(const bind_input *earlier, const bind_input *input, const char *name)
{
    if (!earlier->source || earlier->edge != input->edge ||
        !st_scopes_shared(&earlier->source->scope, &input->source->scope))
        return NULL;
    for (const bind_field *field = earlier->fields.items; field < earlier->fields.items + earlier->fields.count;
         field++) {
        const bool is_stated = field->parts.typed && !field->is_respelled;
        if (field->role == BIND_PROPERTY && field->name && strcmp(field->name, name) == 0 && !is_stated &&
            field->values.units && st_type_is_number(field->type))
            return field;
    }
    return NULL;
}

/* Compares the column's unit with that of the stored numbers, or else with that of the first input that has any. */
static void doubt_unit(const bind_state *binder, const bind_field *field, st_type stored, const imp_spelling *found)
{
    const bind_input *input = binder->input;
    const bind_field *first = NULL;
    st_guess guess;

    if (stored != WK_UNTYPED) {
        if (!st_type_is_number(stored))
            return;
        guess = find_guess_of_kind(input, field->name, stored);
    } else {
        if (!field->values.units)
            return;
        for (const bind_input *earlier = binder->inputs; earlier < input && !first; earlier++)
            first = find_earlier_numbers(earlier, input, field->name);
        if (!first)
            return;
        guess = imp_make_guess(first->type, &first->values);
    }
    warn(binder, imp_doubt_unit(binder->job, input->table, input->name, field->name, &field->values, found, guess));
}

/* Does the field have the numbers of a user's JSON file, without a stated type? */
static bool has_foreign_numbers(const bind_state *binder, const bind_field *field)
{
    const bind_input *input = binder->input;

    return input->table->json && !input->from_scan && !input->as_stored && !field->parts.typed &&
           field->values.kinds & 1u << WK_CELL_NUMBER && binder->mode != CO_LOAD_DELETE;
}

sluice_status bind_find_spelling(bind_state *binder, uint32_t column, sluice_error *err)
{
    const bind_input *input = binder->input;
    bind_field *field = &input->fields.items[column];
    const wk_column_type given = find_column_type(binder, column);
    const st_type stored = field->type != WK_UNTYPED ? field->type : field->usual_type;
    bool may;

    if (has_foreign_numbers(binder, field))
        doubt_unit(binder, field, field->stored_type, &(imp_spelling){0});
    PF_TRY(may_respell(binder, field, &may, err));
    if (!may || field->parts.typed || stored == ST_STRING || binder->mode == CO_LOAD_DELETE || field->is_key ||
        (field->unread && !given.is_found))
        return SLUICE_OK;
    if (field->has_stored_values && field->usual_type == WK_UNTYPED) /* some of the stored values may be such texts */
        return SLUICE_OK;
    const imp_spelling found =
        given.is_found ? imp_recall_spelling(binder->job, &given) : find_spelling(binder, &field->values);
    if (given.is_found && found.spelling.date_format)
        PF_TRY(imp_check_recalled_spelling(binder->job, input->table, field->name, &field->values, &found, err));
    if (found.is_doubtful || (imp_may_be_lists(&found, &field->values, field->name) && stored == WK_UNTYPED)) {
        const char *hint,
            *text = imp_ask_of_spelling(binder->job, input->name, field->name, &field->values, &found, &hint);
        return imp_fail(input->table, field->values.untyped.line, SLUICE_INPUT_SYNTAX, hint, err, "%s", text);
    }
    if (!given.is_found)
        doubt_unit(binder, field, stored, &found);
    if (!imp_spelling_converts(&found, stored) &&
        (stored != WK_UNTYPED ||
         (!imp_spelling_converts(&found, ST_DATE) && !imp_spelling_converts(&found, ST_FLOAT64))))
        return SLUICE_OK;
    const st_type own = imp_respell_values(&field->values, &found.spelling);
    if (field->type == WK_UNTYPED)
        field->type = bind_prefer_integers(field, own);
    retype_heading(binder, field, imp_format(binder->job, ":%s%s", st_type_name(field->type), found.options));
    field->is_respelled = true;
    if (!given.is_found && !field->has_stored_values && field->loose)
        imp_note_spelling(binder->job, input->name, field->name, field->type, &found);
    field->needs_binder |= field->loose || !given.is_found;
    return SLUICE_OK;
}

void bind_remember_formats(const bind_state *binder)
{
    imp_job *owner = binder->request->job;

    for (const bind_input *input = binder->inputs; input < binder->inputs + binder->input_count; input++) {
        imp_table *table = &owner->tables[input->table->number];
        if (owner->as_loaded)
            continue;
        for (const bind_field *field = input->fields.items; field < input->fields.items + input->fields.count;
             field++) {
            if (!field->is_respelled || !field->loose)
                continue;
            const imp_spelling found = imp_find_spelling(binder->job, input->table, &field->values);
            if (found.is_settled && found.spelling.date_format && strstr(field->heading, found.options))
                table->dialect.column_types = imp_put_type_item(
                    owner, table->dialect.column_types, imp_format(owner, ".%s=%s", field->name, found.options));
        }
    }
}

/* ---- guessed properties ---- */

static void choose_null_words(const bind_state *binder, uint32_t column)
{
    const bind_input *input = binder->input;
    bind_field *field = &input->fields.items[column];
    const bool is_recorded =
        input->table->dialect.null_words || strstr(find_column_type(binder, column).heading, "{null:words}");

    field->reads_null_words =
        is_recorded || find_guess(binder->input, field) || (field->loose && !field->has_stored_values);
    if (is_recorded || !field->reads_null_words)
        return;
    field->reads_quoted_nulls = input->table->quotes_every_field;
    field->needs_binder |= field->values.sure_nulls > 0 || (field->reads_quoted_nulls && field->values.empty > 0);
}

/* The values of a loose field are judged by its survey instead. */
static void set_guard(const bind_state *binder, bind_field *field)
{
    const imp_table *table = binder->input->table;
    const st_guess guess = find_guess(binder->input, field);

    if (!guess && !imp_was_inferred(binder->job, binder->input->declared))
        return;
    field->guard = (wk_guard){.refuses_codes = true,
                              .watches_floats = field->type == ST_FLOAT64 && table->format == WK_FORMAT_CSV &&
                                                imp_guards_floats(binder->job),
                              .is_key = field->identifies,
                              .digits = wk_first_digits(guess)};
}

void bind_apply_guess(const bind_state *binder, uint32_t column)
{
    bind_field *field = &binder->input->fields.items[column];

    field->guard = (wk_guard){0};
    if (field->parts.typed && !field->is_respelled)
        return;
    if (field->type == ST_STRING && is_foreign_csv(binder->input) && !field->is_key)
        choose_null_words(binder, column);
    else if (field->type != WK_UNTYPED && st_type_is_number(field->type) && !field->loose)
        set_guard(binder, field);
}

sluice_status bind_guard_number(bind_state *binder, uint32_t column, sluice_error *err)
{
    const bind_input *input = binder->input;
    bind_field *field = &input->fields.items[column];
    const wk_cell *cell = &input->table->cells[column];
    const wk_spelling *spelling = field->options ? &field->options->spelling : &input->table->dialect.spelling;
    const char *owner = input->declared ? input->declared->name : input->name;
    wk_fault fault;

    fault.present = false;
    wk_guard_number(&field->guard,
                    &(wk_guarded){field->name, owner, field->name, field->type, spelling, cell->text, cell->length},
                    &fault);
    if (!fault.present)
        return SLUICE_OK;
    return BIND_REFUSE(binder, fault.code, imp_format(binder->job, "%s", fault.hint), "%s", fault.text);
}

/* A scan writes the integers among floats as floats, and such cells keep the stored values. */
static bool may_be_scanned(const bind_field *field)
{
    return field->scanned && field->scanned->type != ST_INT64 && !field->uniform && !field->is_key;
}

/* The survey has seen the values of a loose field. Those of any other reach the loader's guard as text. */
sluice_status bind_list_columns(const bind_state *binder, const bind_input *input, pf_arena *arena,
                                co_load_input *route, sluice_error *err)
{
    co_load_column *columns;

    PF_TRY(PF_ARENA_NEW(arena, columns, input->fields.count + 1, err));
    route->columns = columns;
    if (input->table->format == WK_FORMAT_CSV && !input->from_scan && !input->table->given.is_exported &&
        imp_guards_floats(binder->job))
        route->remap.surveyed = &input->table->dialect;
    for (const bind_field *field = input->fields.items; field < input->fields.items + input->fields.count; field++) {
        const imp_digits *digits = &field->values.digits;
        const bool is_stated = field->parts.typed && !field->is_respelled;
        const bool has_zeros = digits->changes & 1u << WK_CHANGE_ZEROS;
        const bool is_doubted = has_zeros && (field->is_key || wk_may_be_versions(digits->decimals));
        if (field->role != BIND_PROPERTY)
            continue;
        co_load_column *column = &columns[route->column_count++];
        column->property = field->name;
        if (route->remap.surveyed && field->loose && field->type == ST_FLOAT64 && !is_stated && !is_doubted &&
            !may_be_scanned(field) && find_guess(input, field))
            column->digits = (wk_digits){digits->decimals, has_zeros, strstr(field->heading, "decimal:comma}") != NULL};
    }
    return SLUICE_OK;
}

/* ---- doubts ---- */

typedef struct stored_words {
    pf_buffer json;
    bool has_word, has_other;
} stored_words;

static sluice_status add_stored_value(void *context, st_element row, st_datum value, sluice_error *err)
{
    stored_words *words = context;

    (void)row;
    words->json.length = 0;
    PF_TRY(st_canonical_to_json(value, true, &words->json, err));
    if (words->json.length > 2 && words->json.data[0] == '"') {
        const char *text = (const char *)words->json.data + 1;
        const size_t length = words->json.length - 2;
        if (imp_is_placeholder(text, length) || wk_is_null_word(text, length, false)) {
            words->has_word = true;
            return SLUICE_OK;
        }
    }
    words->has_other = true;
    return SLUICE_CANCELLED; /* ends the scan */
}

/* Does the label have values of the property, and may all of them mean null? It reads up to the first that cannot. */
static sluice_status stores_only_words(const bind_state *binder, const char *property, bool *ret_does,
                                       sluice_error *err)
{
    const st_source *source = binder->input->source;
    const st_rule rule = {.kind = ST_RULE_UNIQUE, .scope = source->scope, .properties = &property, .count = 1};
    stored_words words = {0};
    sluice_status status = SLUICE_OK;

    for (uint32_t i = 0; i < source->part_count && status == SLUICE_OK; i++) {
        const st_type_def *type = source->parts[i].type;
        st_table_reader *reader = NULL;
        if (!st_type_may_have_property(type, property, strlen(property)))
            continue;
        status = st_table_reader_get(binder->snapshot, type->table, &reader, err);
        if (status == SLUICE_OK)
            status = st_rule_scan(&rule, reader, NULL, (st_watch){0}, add_stored_value, &words, err);
    }
    pf_buffer_free(&words.json);
    *ret_does = words.has_word && !words.has_other;
    return words.has_other ? SLUICE_OK : status;
}

/* Doubts numbers or dates for a property that stores only words such as unknown. A statement leaves no guess of that. */
static sluice_status doubt_stored_words(const bind_state *binder, const bind_field *field, sluice_error *err)
{
    const bind_input *input = binder->input;
    bool has_only_words = false;

    if (!field->is_key && imp_has_numbers_or_dates(binder->job, input->table, &field->values))
        PF_TRY(stores_only_words(binder, field->name, &has_only_words, err));
    if (has_only_words)
        op_warn(binder->job->call, OP_WARN_WORD_AS_NULL,
                "warning: %s: column %s would be stored as text, only because the graph has words such as NA or "
                "unknown there; if those are null, remove them with a statement first, and otherwise add %s",
                input->table->given.path, field->name, imp_type_flag(binder->job, input->name, field->name, "string"));
    return SLUICE_OK;
}

static sluice_status note_numbers_as_text(const bind_state *binder, const bind_field *field, sluice_error *err)
{
    const st_type own = imp_values_type(&field->values);
    const st_guess guess = find_guess(binder->input, field);

    if (guess & ST_GUESS_WORDS)
        warn(binder, imp_doubt_later_numbers(binder->job, binder->input->table, binder->input->name, field->name,
                                             &field->values, guess));
    else
        PF_TRY(doubt_stored_words(binder, field, err));
    if (own != ST_STRING && own != WK_UNTYPED && field->values.typed > 1 && !field->is_key)
        op_warn(binder->job->call, OP_WARN_NUMBERS_AS_TEXT,
                "%s.%s stays text, since the graph has only text there; to convert the column, add %s",
                binder->input->name, field->name,
                imp_type_flag(binder->job, binder->input->name, field->name, st_type_name(own)));
    return SLUICE_OK;
}

/* `words` are null in other columns. */
static void doubt_new_text(const bind_state *binder, const bind_field *field, uint32_t words)
{
    const bind_input *input = binder->input;
    const bool keeps_kinds = field->loose && input->table->json;

    if (field->values.words & words)
        warn(binder, imp_doubt_words(binder->job, input->table, input->name, field->name, field->values.words & words));
    else if (!field->is_key && !keeps_kinds)
        warn(binder, imp_doubt_only_words(binder->job, input->table, input->name, field->name, &field->values));
}

/* May the input choose the type of this field's values? In a closed graph it does so for a column that --evolve adds. */
static bool is_typed_by_input(const bind_input *input, const bind_field *field)
{
    return field->role == BIND_PROPERTY &&
           (field->loose || (input->policy.evolves && field->stored_type == WK_UNTYPED));
}

/* The first values of a property in the CSV of a scan may be text that is restored, or may have been filled in after the scan. */
static void doubt_first_scanned(const bind_state *binder, const bind_field *field)
{
    const bind_input *input = binder->input;

    if (field->type == ST_STRING && !input->policy.evolves && bind_is_scanned_text(input, field))
        warn(binder, imp_doubt_later_numbers(binder->job, input->table, input->name, field->name, &field->values, 0));
    if (field->type != ST_FLOAT64)
        return;
    const imp_floats floats = {field->stored_type, .is_key = field->is_key};
    const imp_finding_note doubt = imp_doubt_digits(binder->job, input->name, field->name, &field->values, floats);
    if (doubt.code == OP_WARN_SPELLING_LOST) /* a scan writes no float as 1.10, but may write any number of digits */
        warn(binder, doubt);
}

static void doubt_scanned_values(const bind_state *binder)
{
    const bind_input *input = binder->input;

    if (input->table->format != WK_FORMAT_CSV)
        return;
    for (const bind_field *field = input->fields.items; field < input->fields.items + input->fields.count; field++)
        if (is_typed_by_input(input, field) && !field->has_stored_values && !field->parts.typed)
            doubt_first_scanned(binder, field);
}

sluice_status bind_doubt_values(const bind_state *binder, sluice_error *err)
{
    const bind_input *input = binder->input;
    const bind_field *end = input->fields.items + input->fields.count;
    uint32_t words = 0;

    if (input->as_stored || input->table->given.is_exported || input->only || binder->mode == CO_LOAD_DELETE)
        return SLUICE_OK;
    if (input->from_scan) {
        doubt_scanned_values(binder);
        return SLUICE_OK;
    }
    for (const bind_field *field = input->fields.items; field < end; field++)
        if (field->role == BIND_PROPERTY && field->type != ST_STRING)
            words |= field->values.words & ~(WK_WORD_BLANK | WK_WORDS_SURE);
    for (const bind_field *field = input->fields.items; field < end; field++) {
        if (!is_typed_by_input(input, field) || (field->parts.typed && !field->is_respelled))
            continue;
        if (!field->has_stored_values)
            warn(binder, imp_doubt_serials(binder->job, input->table, input->name, field->name, &field->values));
        const imp_floats floats = {field->stored_type, field->is_key,
                                   field->is_respelled ? strrchr(field->heading, '{') : NULL};
        if ((field->type == ST_FLOAT64 || field->type == ST_LIST_OF(ST_FLOAT64)) && !may_be_scanned(field))
            warn(binder, imp_doubt_digits(binder->job, input->name, field->name, &field->values, floats));
        else if (field->type == ST_STRING && field->usual_type == ST_STRING)
            PF_TRY(note_numbers_as_text(binder, field, err));
        else if (field->type == ST_STRING && !field->has_stored_values)
            doubt_new_text(binder, field, words);
    }
    return SLUICE_OK;
}
