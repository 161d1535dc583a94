/*
 * What the columns of an input mean to the binder, and as which type their values are read (binder.h).
 *
 * A text has no kind, so a column is read as the first of these: the type of the label's own column or first value, the type
 * in the header row or the file, and the inferred one. Other labels of a shared type have no influence. A *literal* field skips
 * the first, so that no stored value decides what the input means. The exception is a property that holds only text, which stays
 * text. For a file of an export, the type in its schema file replaces the inferred one.
 *
 * A column of CSV has one type in all inputs of a name, as in an import (column_formats.c). Only a property that already has
 * several kinds is read cell by cell, so that a file still matches it. The output of `scan` is read as the label's scan types it.
 *
 *   | a field is | if                                                     | so                                          |
 *   | loose      | its property may have values of any type               | a value that does not fit goes to `_extra`  |
 *   | exact      | neither a declared nor a stored column gives its type  | the JSON 3 stays an integer, and "3" text   |
 *   | literal    | it is loose, and its input is no scan and no export    | the JSON "2020-01-01" is no date either     |
 *   | by_cell    | it is loose and in CSV, and the stored kinds differ    | 12 is a number and 007 text, cell by cell   |
 */
#include "ops/input/bind/binder.h"
#include "ops/input/bind/points.h"
#include "ops/input/import/value_formats.h"
#include "ops/write/inputs.h"
#include "store/format/mix.h"
#include "store/labels/first_value.h"
#include "store/labels/spilled_vectors.h"

/* ---- what the graph has ---- */

/* An empty vector column of a named type stays for such an input, as that of `embed` is, since it rounds nothing. */
static bool gives_float32(const bind_input *input, const char *property)
{
    const uint32_t column = input->as_stored ? bind_find_field(input, property) : IMP_NONE;

    return column != IMP_NONE && st_is_float32_vectors(input->table->columns[column].stored);
}

sluice_status bind_is_provisional(bind_state *binder, const bind_input *input, const st_type_def *type, int at,
                                  bool *ret_is, sluice_error *err)
{
    const bool also_vector =
        st_vector_length(type->properties[at].type) > 0 && !gives_float32(input, type->properties[at].name);
    const uint64_t question = bind_question(BIND_IS_PROVISIONAL, type->table, 2 * (uint64_t)at + also_vector);
    const size_t known = pf_number_map_find(&binder->facts, question);

    *ret_is = known == 1;
    if (!(binder->base->open || input->policy.evolves) || known != PF_NO_POSITION)
        return SLUICE_OK;
    PF_TRY(
        st_column_is_provisional(binder->snapshot, type->table, type->properties[at].name, also_vector, ret_is, err));
    return pf_number_map_add(&binder->facts, question, *ret_is, err);
}

static sluice_status find_first_value(bind_state *binder, const st_type_def *type, const char *name,
                                      st_first_value *ret_first, sluice_error *err)
{
    const st_source *source = binder->input->source;
    const uint64_t question =
        bind_question(BIND_FIRST_VALUE, (uintptr_t)source + st_mix(type->table), pf_xxh64_of(name, strlen(name)));
    const size_t known = pf_number_map_find(&binder->facts, question);

    *ret_first = (st_first_value){.type = ST_KINDS};
    if (known != PF_NO_POSITION)
        *ret_first = (st_first_value){known & 1, known & 2, (st_type)(known >> 2)};
    if (known != PF_NO_POSITION || !st_type_may_have_property(type, name, strlen(name)))
        return SLUICE_OK;
    PF_TRY(imp_check_in(binder->job, err));
    PF_TRY(st_find_first_value(binder->snapshot, type, &source->scope, name, ret_first, err));
    return pf_number_map_add(&binder->facts, question,
                             (size_t)ret_first->type << 2 | ret_first->in_column << 1 | ret_first->found, err);
}

static sluice_status find_stored_type(bind_state *binder, bind_field *field, bool *ret_known, sluice_error *err)
{
    const st_source *source = binder->input->source;
    bool found = false;

    field->type = WK_UNTYPED;
    for (uint32_t i = 0; i < source->part_count && !found; i++) {
        const st_type_def *type = source->parts[i].type;
        const int at = st_type_find_property(type, field->name);
        const bool own = at >= 0 && (source->type || !type->shared || !binder->base->open);
        st_first_value first = {0};
        bool provisional = false;
        if (own)
            PF_TRY(bind_is_provisional(binder, binder->input, type, at, &provisional, err));
        if (!own)
            PF_TRY(find_first_value(binder, type, field->name, &first, err));
        found = own ? !provisional : first.found;
        if (own ? found : first.in_column || first.type == ST_STRING)
            field->type = own ? type->properties[at].type : first.type;
        if (provisional && binder->input->as_stored && st_vector_length(type->properties[at].type) > 0)
            field->type = ST_EXACT_VECTORS; /* the input is meant for a vector, so even CSV has lists there */
        field->exact =
            provisional || (!binder->input->as_stored && (at < 0 || st_property_is_inferred(&type->properties[at])));
        field->loose = provisional || st_fit_keeps_kinds(&binder->input->policy, binder->base, type, at);
        *ret_known |= own || found;
    }
    return SLUICE_OK;
}

/* ---- columns ---- */

uint32_t bind_find_field(const bind_input *input, const char *property)
{
    for (uint32_t i = 0; i < input->fields.count; i++)
        if (input->fields.items[i].role == BIND_PROPERTY && strcmp(input->fields.items[i].name, property) == 0)
            return i;
    return IMP_NONE;
}

static const char *trim_name(const bind_state *binder, const char *name)
{
    if (binder->input->table->format != WK_FORMAT_CSV || binder->input->from_scan) /* `scan` writes names exactly */
        return name;
    size_t length = strlen(name += strspn(name, " \t"));
    while (length > 0 && strchr(" \t", name[length - 1]))
        length--;
    return imp_format(binder->job, "%.*s", (int)length, name);
}

/* The property that an earlier import made of a column whose name is invalid; NULL. */
static const char *find_renamed(const bind_state *binder, const st_type_def *type, const bind_field *field)
{
    if (binder->job->as_loaded || st_has_generated_key(type) || imp_equals(field->parts.name, "_row_id"))
        return NULL;
    const char *name = imp_valid_name(binder->job, field->parts.name);
    const int exact = st_type_find_property(type, name);
    for (uint32_t i = exact < 0 ? 0 : (uint32_t)exact; i < type->property_count; i++) {
        const char *stored = type->properties[i].name;
        if (wk_is_loosely(&(wk_name){name, strlen(name)}, stored))
            return imp_column_find(binder->input->table, stored, 0) == IMP_NONE ? stored : NULL;
    }
    return NULL;
}

/* With a declared table, a heading means what it does to the loader (worker/ingest/header.c). */
static const char *property_of(const bind_state *binder, const bind_field *field)
{
    const st_type_def *type = binder->input->declared;
    const char *name = imp_format(binder->job, "%.*s", (int)field->parts.name.length, field->parts.name.text);
    const bool is_id = imp_has_word(&field->parts, "ID");

    if (!type)
        name = trim_name(binder, name);
    if (!type || st_type_find_property(type, name) >= 0)
        return is_id && !name[0] ? "id" : name;
    if (is_id)
        return type->key_count == 1 ? type->properties[type->key[0]].name : "";
    for (uint32_t i = 0; i < type->property_count; i++)
        if (!st_property_is_hidden(&type->properties[i]) &&
            wk_is_loosely(&field->parts.name, type->properties[i].name) &&
            imp_column_find(binder->input->table, type->properties[i].name, 0) == IMP_NONE)
            return type->properties[i].name;
    const char *renamed = find_renamed(binder, type, field);
    if (renamed)
        return renamed;
    return imp_evolves(binder->job) || binder->job->options.ignore_unknown ? name : trim_name(binder, name);
}

bool bind_names_extra(wk_name column)
{
    return imp_equals(column, ST_PROPERTY_EXTRA);
}

static bind_role role_of(const bind_state *binder, uint32_t column, bind_field *field)
{
    const bind_input *input = binder->input;
    const char *name = field->name = property_of(binder, field);

    for (bind_role end = BIND_FROM; input->edge && end <= BIND_TO; end++)
        if (column == input->columns[end] || bind_names_end(&field->parts, end, false)) {
            field->name = strchr(name, '.') ? strchr(name, '.') + 1 : input->ends[end].key;
            return input->ends[end].source ? end : BIND_PASSED;
        }
    if (imp_has_word(&field->parts, "LABEL TYPE") || (input->only && column == input->label_column) ||
        strcmp(name, st_label_property(input->edge)) == 0)
        return input->source->type ? BIND_PASSED : BIND_LABELS;
    if (name[0] && name[0] != '_' && bind_has_point_heading(field) && bind_takes_points(binder, field))
        return BIND_PROPERTY;
    if (!name[0] ||
        (field->parts.typed && !imp_has_word(&field->parts, "ID") && !wk_heading_type(&field->parts, &(st_type){0})))
        return BIND_PASSED;
    if (strcmp(name, ST_PROPERTY_ID) == 0)
        return BIND_ID;
    if (bind_names_extra((wk_name){name, strlen(name)}))
        return BIND_EXTRA;
    return st_hidden_find(name) || strcmp(name, "_row_id") == 0 ? BIND_PASSED : BIND_PROPERTY;
}

static bool has_rule(const bind_state *binder, const char *name)
{
    for (const st_rule *rule = binder->base->rules; rule < binder->base->rules + binder->base->rule_count; rule++)
        for (uint32_t i = 0; i < rule->count; i++)
            if (strcmp(rule->properties[i], name) == 0 && st_scopes_shared(&rule->scope, &binder->input->source->scope))
                return true;
    return false;
}

typedef struct spellings { /* of a column's name, among the properties that the input's label has */
    const char *first, *other;
} spellings;

static sluice_status offer_spelling(bind_state *binder, const bind_field *field, const char *name, spellings *found,
                                    sluice_error *err)
{
    if (!wk_is_loosely(&field->parts.name, name) || imp_column_find(binder->input->table, name, 0) != IMP_NONE)
        return SLUICE_OK;
    bool is_known = has_rule(binder, name);
    PF_TRY(find_stored_type(binder, &(bind_field){.name = name}, &is_known, err));
    if (is_known && !found->first)
        found->first = name;
    else if (is_known && strcmp(found->first, name) != 0)
        found->other = name;
    return SLUICE_OK;
}

/* Gives a column the name of the label's property that it spells otherwise, unless the label also has its exact name. */
static sluice_status match_name(bind_state *binder, bind_field *field, sluice_error *err)
{
    const bind_input *input = binder->input;
    const st_schema *base = binder->base;
    spellings found = {0};
    bool is_known = has_rule(binder, field->name);

    PF_TRY(find_stored_type(binder, &(bind_field){.name = field->name}, &is_known, err));
    if (is_known || input->from_scan)
        return SLUICE_OK;
    for (uint32_t part = 0; part < input->source->part_count; part++) {
        const st_type_def *type = input->source->parts[part].type;
        for (const st_property *each = type->properties; each < type->properties + type->property_count; each++)
            if (!st_property_is_hidden(each))
                PF_TRY(offer_spelling(binder, field, each->name, &found, err));
    }
    for (const st_rule *rule = base->rules; rule < base->rules + base->rule_count; rule++)
        for (uint32_t i = 0; i < rule->count; i++)
            PF_TRY(offer_spelling(binder, field, rule->properties[i], &found, err));
    if (found.other)
        return imp_fail(input->table, 1, SLUICE_INPUT_SYNTAX, "give the column the exact name of its property", err,
                        "column \"%s\" may be %s or %s", field->name, found.first, found.other);
    if (found.first)
        field->name = found.first;
    return SLUICE_OK;
}

/* The output of `scan` and `export` has no tags. */
static bool is_literal(const bind_input *input)
{
    return !input->as_stored && !input->only && !input->from_scan;
}

/* Would inference find this type in a text, if all its cells have it? */
static bool is_inferable(st_type type)
{
    return type == ST_STRING || type == ST_DATE || type == ST_TIMESTAMP || type == ST_INT64 || type == ST_FLOAT64 ||
           type == ST_BOOL;
}

static void report_column(const bind_state *binder, const bind_field *field)
{
    const imp_property property = {.name = field->name, .values = field->values, .type = field->type};

    if (!field->by_cell)
        imp_report_values(binder->job, &(imp_type){.name = binder->input->name}, &property);
}

static bool is_key_member(const bind_state *binder, const char *name)
{
    for (const st_type_def *type = binder->base->types;
         type < binder->base->types + binder->base->type_count && !type->edge; type++)
        for (uint32_t i = 0; i < type->key_count; i++)
            if (strcmp(type->properties[type->key[i]].name, name) == 0)
                return true;
    return false;
}

/* Only an import's own route can infer the columns of the endpoints. If it skips bad rows, it refuses no JSON input for a new member. */
static bool import_refuses_column(const bind_state *binder, const bind_input *input, uint32_t column)
{
    if ((input->edge && !bind_find_ends(input->table, (uint32_t[2]){0})) ||
        (input->table->json && binder->job->options.skip_bad_rows))
        return false;
    return imp_is_new_column(binder->job, input->table, input->declared, column, input->fields.items[column].name);
}

/* An import has its own uses for some columns that a declared table lacks. */
static bool adds_property(const bind_state *binder, const bind_input *input, uint32_t column)
{
    if (imp_evolves(binder->job))
        return true;
    return binder->base->open &&
           (binder->job->as_loaded || !input->declared || import_refuses_column(binder, input, column));
}

sluice_status bind_find_any_value(bind_state *binder, const char *name, st_first_value *ret_first, sluice_error *err)
{
    const st_source *source = binder->input->source;

    *ret_first = (st_first_value){0};
    for (uint32_t i = 0; i < source->part_count && !ret_first->found; i++)
        PF_TRY(find_first_value(binder, source->parts[i].type, name, ret_first, err));
    return SLUICE_OK;
}

/* Only a CSV cell leaves its kind open. The values decide, wherever they lie, and not the type of a column. */
static sluice_status find_usual_type(bind_state *binder, bind_field *field, sluice_error *err)
{
    const bind_input *input = binder->input;
    st_first_value first = {0};

    field->usual_type = WK_UNTYPED;
    if (!field->loose || input->table->format != WK_FORMAT_CSV || wk_heading_type(&field->parts, &(st_type){0}))
        return SLUICE_OK;
    PF_TRY(bind_find_any_value(binder, field->name, &first, err));
    field->has_stored_values = first.found;
    if (!first.found)
        return SLUICE_OK;
    PF_TRY(bind_find_scanned(input, field, field->name, err));
    const bool is_mixed = field->scanned && field->scanned->type == ST_JSON;
    field->usual_type = is_mixed ? WK_UNTYPED : first.type;
    return SLUICE_OK;
}

static bool is_scanned_as_json(const bind_input *input, const bind_field *field)
{
    return input->from_scan && field->scanned && field->scanned->type == ST_JSON;
}

bool bind_is_scanned_text(const bind_input *input, const bind_field *field)
{
    return input->from_scan && input->table->format == WK_FORMAT_CSV && field->scanned &&
           field->scanned->type == ST_STRING;
}

/* Sets field->type to WK_UNTYPED unless the stored values decide it. *ret_known: some element or rule has the property. */
static sluice_status consult_graph(bind_state *binder, bind_field *field, bool *ret_known, sluice_error *err)
{
    const bind_input *input = binder->input;

    *ret_known = has_rule(binder, field->name);
    field->exact = !input->as_stored;
    field->loose = binder->base->open;
    PF_TRY(find_stored_type(binder, field, ret_known, err));
    if (!input->only && binder->mode != CO_LOAD_INSERT)
        PF_TRY(bind_find_scanned(input, field, field->name, err));
    const bool is_filled_in = input->policy.evolves && field->type == WK_UNTYPED && bind_is_scanned_text(input, field);
    if (input->from_scan && field->scanned && field->loose && field->type != field->scanned->type && !is_filled_in)
        field->type = is_scanned_as_json(input, field) || st_type_kind(field->scanned->type) == ST_DECIMAL
                          ? WK_UNTYPED
                          : field->scanned->type;
    if (input->from_scan && field->loose)
        (void)wk_heading_type(&field->parts, &field->type);
    field->stored_type = field->type;
    field->literal = field->loose && is_literal(input);
    if (input->edge && bind_replaces(binder)) {
        st_first_value first;
        PF_TRY(bind_find_any_value(binder, field->name, &first, err));
        field->is_new = !first.found;
    }
    PF_TRY(find_usual_type(binder, field, err));
    if (field->literal && field->usual_type == ST_STRING)
        field->type = ST_STRING;
    else if (field->literal && is_inferable(field->type))
        field->type = WK_UNTYPED;
    return SLUICE_OK;
}

static sluice_status infer_type(bind_state *binder, uint32_t column, bind_field *field, sluice_error *err)
{
    const bind_input *input = binder->input;
    const st_type typed = input->table->columns[column].stored;
    const bool mixed = is_scanned_as_json(input, field), is_csv = input->table->format == WK_FORMAT_CSV;

    if (field->unread) {
        (void)pf_fail(err, SLUICE_READ_SET_CHANGED, "another commit changed what the columns of an input mean");
        pf_hint(err, "run the load again");
        return SLUICE_READ_SET_CHANGED;
    }
    field->type = bind_prefer_integers(field, typed != WK_UNTYPED ? typed : imp_values_type(&field->values));
    if (field->type == WK_UNTYPED || (field->type == ST_JSON && typed == WK_UNTYPED &&
                                      (field->literal || mixed || field->values.kinds < 1u << WK_CELL_OBJECT)))
        field->type = ST_STRING;
    if (is_csv && field->is_key && field->values.words & WK_WORDS_OF_KEYS)
        field->type = ST_STRING;
    if (bind_keeps_usual_type(field) ||
        (field->is_key && field->literal && field->type == ST_STRING && field->usual_type == ST_INT64))
        field->type = field->usual_type;
    const bool has_several_kinds = field->has_stored_values && field->usual_type == WK_UNTYPED;
    field->by_cell = (has_several_kinds && !input->only && !input->as_stored) || (mixed && field->loose && is_csv);
    if (!input->as_stored && !mixed && !input->only && is_csv && binder->mode != CO_LOAD_DELETE)
        report_column(binder, field);
    return SLUICE_OK;
}

/* A text does not show whether 12 was a string. A stored column still decides, as it does for any export. */
static void take_exported_type(const bind_input *input, uint32_t column, bind_field *field)
{
    const st_type exported = imp_find_exported_type(input->table, column);

    if (exported == WK_UNTYPED || !field->loose || field->stored_type != WK_UNTYPED || field->parts.typed)
        return;
    field->type = exported;
    field->literal = field->exact = false;
    field->needs_binder = true;
}

static sluice_status choose_type(bind_state *binder, uint32_t column, bind_field *field, sluice_error *err)
{
    PF_TRY(bind_take_stated_type(binder, column, err));
    take_exported_type(binder->input, column, field);
    PF_TRY(bind_find_spelling(binder, column, err));
    if (field->type == WK_UNTYPED && !wk_heading_type(&field->parts, &field->type))
        PF_TRY(infer_type(binder, column, field, err));
    bind_apply_guess(binder, column);
    return SLUICE_OK;
}

static sluice_status open_property(bind_state *binder, uint32_t column, bind_field *field, sluice_error *err)
{
    const bind_input *input = binder->input;
    bool known = false;

    PF_TRY(match_name(binder, field, err));
    const bool is_repeated = bind_find_field(input, field->name) != column;
    if (is_repeated && input->table->json && !binder->job->as_loaded && binder->request->binder.is_optional) {
        field->role = BIND_PASSED; /* an import renames it; choice.c cannot see the members of JSON in advance */
        return SLUICE_OK;
    }
    if (is_repeated)
        return imp_fail(input->table, 1, SLUICE_INPUT_SYNTAX, "remove one of them, or name it x:IGNORE", err,
                        "column \"%s\" is named twice", field->name);
    PF_TRY(consult_graph(binder, field, &known, err));
    if (!known && binder->job->options.ignore_unknown) {
        field->role = BIND_PASSED;
        field->heading = input->source->type ? field->heading : ":IGNORE"; /* another label may have such a column */
        return SLUICE_OK;
    }
    if (input->table->columns[column].stored == WK_UNREADABLE)
        return imp_fail(input->table, 1, SLUICE_CONSTRAINT_TYPE, "cast or remove it", err,
                        "column \"%s\" has a type that no property can hold", field->name);
    if (!known && !adds_property(binder, input, column))
        field->role = BIND_PASSED;
    const bool is_added = !known && field->role == BIND_PROPERTY && input->declared && !imp_evolves(binder->job);
    if (is_added && !binder->job->as_loaded) /* an import reports its decisions */
        op_warn(binder->job->call, OP_WARN_PROPERTY_NEW, "%s.%s is a new property; --ignore-unknown skips such columns",
                input->name, field->name);
    field->identifies = has_rule(binder, field->name) || (!input->edge && is_key_member(binder, field->name));
    if (field->role == BIND_PROPERTY && bind_has_point_heading(field))
        return bind_open_points(binder, field, err);
    field->heading = imp_format(binder->job, "%s%s", field->name, field->heading + field->parts.name.length);
    return field->role == BIND_PROPERTY ? choose_type(binder, column, field, err) : SLUICE_OK;
}

bool bind_options_fit(const bind_field *field, st_type type)
{
    wk_target target = {0};
    const bool fit = !wk_heading_style(field->parts, type, &target);

    free(target.format);
    return fit;
}

/* Options that do not fit the stored type describe values of the heading's own. The loader reports options that are invalid. */
static sluice_status read_options(bind_state *binder, bind_field *field, sluice_error *err)
{
    wk_target *options;

    if (field->loose && !bind_options_fit(field, field->type))
        (void)wk_heading_type(&field->parts, &field->type);
    IMP_NEW(binder->job, options, 1);
    if (!wk_heading_style(field->parts, field->type, options))
        field->options = options;
    if (!options->spelled)
        options->spelling = binder->input->table->dialect.spelling;
    if (options->format)
        options->spelling.date_format = imp_format(binder->job, "%s", options->format);
    free(options->format);
    options->format = NULL;
    return SLUICE_OK;
}

static sluice_status open_members(bind_state *binder, sluice_error *err)
{
    bind_input *input = binder->input;

    if (!input->edge || input->columns[BIND_EXTRA] == IMP_NONE)
        bind_texts_free(&input->members);
    for (uint32_t i = 0; i < input->members.ends.count; i++) {
        const st_datum name = bind_texts_get(&input->members, i + 1);
        st_first_value first = {.found = true};
        if (i < BIND_EXAMINED_MEMBERS && !memchr(name.bytes, 0, name.length))
            PF_TRY(bind_find_any_value(
                binder, imp_format(binder->job, "%.*s", (int)name.length, (const char *)name.bytes), &first, err));
        if (!first.found)
            input->new_members |= UINT64_C(1) << i;
        input->columns_hash += st_mix(pf_xxh64_of(name.bytes, name.length) + 1 + first.found);
    }
    return SLUICE_OK;
}

static sluice_status check_second_pair(bind_state *binder, sluice_error *err)
{
    const bind_input *input = binder->input;
    imp_column_pairs pairs;
    bool known = false;

    imp_find_pairs(binder->job, input->table, &pairs);
    if (pairs.count < 2 || pairs.ends[0][0] != input->columns[BIND_FROM])
        return SLUICE_OK;
    PF_TRY(find_stored_type(binder, &(bind_field){.name = property_of(binder, &input->fields.items[pairs.ends[1][0]])},
                            &known, err));
    if (!known)
        imp_warn_of_second_pair(binder->job, input->table, &pairs);
    return SLUICE_OK;
}

/* Has an import made a property of the whole heading, as of "Price: USD"? */
static sluice_status has_colon_in_name(bind_state *binder, const bind_field *field, bool *ret_has, sluice_error *err)
{
    *ret_has = false;
    if (!field->parts.typed || !field->parts.name.length || wk_heading_type(&field->parts, &(st_type){0}) ||
        imp_has_word(&field->parts, "ID START_ID END_ID LABEL TYPE IGNORE point"))
        return SLUICE_OK;
    const char *name = imp_valid_name(binder->job, (wk_name){field->heading, strlen(field->heading)});
    return find_stored_type(binder, &(bind_field){.name = name}, ret_has, err);
}

sluice_status bind_open_fields(bind_state *binder, sluice_error *err)
{
    bind_input *input = binder->input;

    input->from_scan = !input->source->type && !input->only &&
                       (imp_column_find(input->table, ST_PROPERTY_ID, 0) != IMP_NONE ||
                        imp_column_find(input->table, st_label_property(input->edge), 0) != IMP_NONE);
    input->columns_hash = st_mix((uintptr_t)input->source);
    for (uint32_t i = 0; i < input->fields.count; i++) {
        bind_field *field = &input->fields.items[i];
        if (input->from_scan)
            PF_TRY(bind_find_scanned(input, field, field->heading, err));
        bool is_one_name;
        PF_TRY(has_colon_in_name(binder, field, &is_one_name, err));
        if (field->scanned || is_one_name) /* a colon is part of its name */
            field->parts = (wk_heading){.name = {field->heading, strlen(field->heading)}};
        field->role = role_of(binder, i, field);
        if (field->role == BIND_PROPERTY)
            PF_TRY(open_property(binder, i, field, err));
        else if (field->role < BIND_PROPERTY && input->columns[field->role] == IMP_NONE)
            input->columns[field->role] = i;
        if (field->role != BIND_PROPERTY)
            continue;
        if (bind_has_options(field) && !bind_has_point_heading(field))
            PF_TRY(read_options(binder, field, err));
        if (bind_has_point_maps(binder, input, field))
            imp_warn_of_point_maps(binder->job, input->name, field->name);
        field->name_hash = pf_xxh64_of(field->name, strlen(field->name));
        input->columns_hash += pf_xxh64_of(field->heading, strlen(field->heading));
    }
    imp_end_value_report(binder->job);
    PF_TRY(bind_doubt_values(binder, err));
    IMP_EACH (const wk_partition, partition, bind_directories_of(input))
        input->columns_hash += st_mix(pf_xxh64_of(partition->name, strlen(partition->name)));
    PF_TRY(open_members(binder, err));
    return input->edge && !input->from_scan && !input->only ? check_second_pair(binder, err) : SLUICE_OK;
}
