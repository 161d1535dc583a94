/*
 * The node that an endpoint names: by its `_id`, a key or a unique value, in the base or among the nodes of this load (binder.h).
 *
 * In a large load, most endpoints are the plain text of one indexed value. The *quick search* takes those with a single probe of each
 * index. Everything else, and every refusal, is left to the full search, whose results each process remembers.
 */
#include "ops/input/bind/end_names.h"
#include "ops/input/bind/verdicts.h"
#include "ops/input/bind/window.h"
#include "ops/input/import/links.h"
#include "store/arrow/bits.h"
#include "store/value/scalar.h"
#include "worker/ingest/hints.h"
#include <ctype.h>

#define ENDPOINTS 1u /* their set among job->keys */

/* The forms of a cell in the quick search. All bare values of one form mean the same property. */
typedef enum cell_form { TEXT_WORD, TEXT_INTEGER, JSON_WORD, JSON_DIGITS, JSON_INTEGER, CELL_FORMS } cell_form;
enum { UNDECIDED, MEANT, NOT_MEANT }; /* bind_end.meanings */

static const char *word_of(bind_role end)
{
    return end == BIND_TO ? "to" : "from";
}

/* ---- opening ---- */

typedef struct rule_marks {
    const bind_state *binder;
    bool *rules;
} rule_marks;

static sluice_status mark_rule(void *context, const st_rule *rule, st_datum value, bool *found, sluice_error *err)
{
    const rule_marks *marks = context;

    (void)value, (void)found, (void)err;
    marks->rules[bind_rule_number(marks->binder, rule)] = true;
    return SLUICE_OK;
}

sluice_status bind_open_end(bind_state *binder, bind_role role, sluice_error *err)
{
    const bind_input *input = binder->input;
    bind_end *end = &binder->input->ends[role];
    uint32_t count = 0;

    end->column = IMP_NONE;
    for (uint32_t i = 0; i < input->fields.count; i++) {
        if (input->fields.items[i].role != role)
            continue;
        end->column = count++ == 0 ? i : IMP_NONE;
        PF_TRY(bind_open_end_field(binder, &input->fields.items[i], err));
    }
    if (!end->source || count != 1)
        return SLUICE_OK;
    const char *property = input->fields.items[end->column].name;
    for (const st_type_def *type = binder->base->types;
         type < binder->base->types + binder->base->type_count && !type->edge; type++)
        if (!st_has_generated_key(type) && st_scope_extent(&end->source->scope, type) != ST_NO_ROWS)
            return SLUICE_OK;
    if (property && strcmp(property, ST_PROPERTY_ID) == 0)
        return SLUICE_OK;
    st_node value = {ST_NODE_STRING, .text = "x", .length = 1, .name = property,
                     .name_length = property ? strlen(property) : 0};
    const st_node object = {ST_NODE_OBJECT, .first = &value, .count = 1};
    PF_TRY(PF_NEW(end->rules, binder->base->rule_count, err));
    if (!property)
        PF_TRY(PF_NEW(end->meanings, (size_t)binder->base->rule_count * CELL_FORMS, err));
    st_name name = {binder->base, &end->source->scope, property ? &object : &value, .form = ST_NAME_TEXT};
    return st_name_values(&name, mark_rule, &(rule_marks){binder, end->rules}, err);
}

void bind_forget_searches(bind_state *binder)
{
    imp_keys_clear(binder->job);
    pf_buffer_free(&binder->keys);
    for (bind_list_kind kind = 0; kind < BIND_CLAIMS; kind++) {
        free(binder->logged[kind]);
        binder->logged[kind] = NULL;
    }
}

/* ---- the quick search ---- */

typedef enum shape {
    DOUBTFUL, /* it may be another spelling of a value */
    INTEGER,  /* as a number is written */
    WORD      /* it can only be a string */
} shape;

/* No number, date or JSON has these hyphens. Testing the digits of a UUID would mispredict several branches. */
static bool has_shape_of_uuid(const wk_cell *cell)
{
    const char *text = cell->text;

    return cell->length == 36 && text[8] == '-' && text[13] == '-' && text[18] == '-' && text[23] == '-' &&
           isxdigit((unsigned char)text[0]) && isxdigit((unsigned char)text[4]);
}

static shape find_shape(const wk_cell *cell, int64_t *ret_integer)
{
    const char *text = cell->text;
    size_t digits = 0;

    if (cell->length == 0 || cell->kind > WK_CELL_NUMBER)
        return DOUBTFUL;
    if (has_shape_of_uuid(cell))
        return WORD;
    for (*ret_integer = 0; digits < cell->length && digits < 18 && text[digits] >= '0' && text[digits] <= '9'; digits++)
        *ret_integer = *ret_integer * 10 + (text[digits] - '0');
    if (digits == cell->length)
        return text[0] != '0' || digits == 1 ? INTEGER : DOUBTFUL;
    if (cell->kind == WK_CELL_NUMBER)
        return DOUBTFUL;
    const char first = (char)(text[0] | 0x20);
    if ((unsigned char)text[0] >= 0x80 || (first >= 'a' && first <= 'z'))
        return cell->length > strlen("infinity") || !memchr("tfni", first, 4) ||
                       !wk_is_one_of(text, cell->length, "true false nan inf infinity")
                   ? WORD
                   : DOUBTFUL;
    /* No number and no date has such a letter, but most UUIDs and other codes that start with a digit do. */
    for (size_t i = digits; digits > 0 && i < cell->length; i++)
        if ((text[i] | 0x20) >= 'a' && (text[i] | 0x20) <= 'd' && cell->length > 4 && text[4] != '-')
            return WORD;
    return DOUBTFUL;
}

typedef struct quick_search {
    const bind_end *end;
    const bind_entry *match;
    bool is_stored, is_unsure;
    bool takes_strings, takes_numbers;
} quick_search;

static void take_entries(quick_search *search, bind_entries all, bool are_stored)
{
    for (size_t i = 0; i < all.count; i++) {
        const bind_entry *entry = &all.items[i];
        if (entry->rule == BIND_NO_RULE || !search->end->rules[entry->rule])
            continue;
        const bool fits = st_canonical_is_string(entry->kind)
                              ? search->takes_strings
                              : st_canonical_is_number(entry->kind) && search->takes_numbers;
        search->is_unsure |=
            !fits || (search->match && (search->match->type != entry->type || search->match->key != entry->key));
        search->is_stored |= are_stored;
        search->match = search->match ? search->match : entry;
    }
}

static void begin_probe(const bind_state *binder, const bind_end *end, const wk_cell *cells, bind_probe *probe)
{
    int64_t integer = 0;
    const shape form = end->rules ? find_shape(&cells[end->column], &integer) : DOUBTFUL;

    probe->match = NULL;
    probe->is_integer = form == INTEGER;
    probe->is_begun = form == WORD || (form == INTEGER && !bind_may_be_id(binder, integer));
    if (!probe->is_begun)
        return;
    const bind_entry sought = bind_entry_of(cells[end->column].text, cells[end->column].length);
    probe->hash = sought.hash;
    probe->check = sought.check;
    bind_index_prefetch_bucket(&binder->indexes[BIND_STORED_NODES], probe->hash);
    bind_index_prefetch_bucket(&binder->indexes[BIND_LOADED_NODES], probe->hash);
}

static void finish_probe(const bind_state *binder, const bind_end *end, const wk_cell *cells, bind_probe *probe)
{
    const wk_cell_kind kind = cells[end->column].kind;
    const bind_entry sought = {probe->hash, .check = probe->check & 0xFFFFFF};
    quick_search search = {end, .takes_strings = kind != WK_CELL_NUMBER, .takes_numbers = kind != WK_CELL_STRING};

    take_entries(&search, bind_index_find(&binder->indexes[BIND_STORED_NODES], &sought), true);
    take_entries(&search, bind_index_find(&binder->indexes[BIND_LOADED_NODES], &sought), false);
    probe->match = search.is_unsure ? NULL : search.match;
    probe->is_stored = search.is_stored;
    if (!probe->match)
        return;
    const bind_list_kind list = probe->is_stored ? BIND_STORED_NODES : BIND_LOADED_NODES;
    const bind_table *table = bind_table_of(&binder->indexes[list], probe->hash);
    probe->number = table->first + (uint64_t)(probe->match - table->entries);
    if (binder->logged[list])
        bind_prefetch(&binder->logged[list][probe->number / 8]);
}

void bind_probe_ends(bind_state *binder, bind_held_row *rows, uint32_t count)
{
    const bind_end *ends = binder->input->ends;

    for (bind_held_row *row = rows; row < rows + count; row++)
        for (int end = 0; end < 2; end++)
            begin_probe(binder, &ends[end], row->cells, &row->probes[end]);
    for (const bind_held_row *row = rows; row < rows + count; row++)
        for (const bind_probe *probe = row->probes; probe < row->probes + 2; probe++)
            if (probe->is_begun) {
                bind_index_prefetch_entries(&binder->indexes[BIND_STORED_NODES], probe->hash);
                bind_index_prefetch_entries(&binder->indexes[BIND_LOADED_NODES], probe->hash);
            }
    for (bind_held_row *row = rows; row < rows + count; row++)
        for (int end = 0; end < 2; end++)
            if (row->probes[end].is_begun)
                finish_probe(binder, &ends[end], row->cells, &row->probes[end]);
}

/* Many endpoints name one node. */
static sluice_status log_match(bind_state *binder, const bind_probe *probe, sluice_error *err)
{
    const bind_list_kind kind = probe->is_stored ? BIND_STORED_NODES : BIND_LOADED_NODES;

    if (!binder->logged[kind])
        PF_TRY(PF_NEW(binder->logged[kind], binder->indexes[kind].count / 8 + 1, err));
    if (st_bit(binder->logged[kind], probe->number))
        return SLUICE_OK;
    st_bit_set(binder->logged[kind], probe->number);
    return bind_log_sought(binder, probe->hash, err);
}

static cell_form form_of(const wk_cell *cell, bool is_integer)
{
    if (cell->kind == WK_CELL_NUMBER)
        return JSON_INTEGER;
    if (cell->kind > WK_CELL_STORED)
        return is_integer ? JSON_DIGITS : JSON_WORD;
    return is_integer ? TEXT_INTEGER : TEXT_WORD;
}

/* A declared format, such as %Y%m%d, makes a date of some words or integers. */
static bool is_date(const bind_input *input, uint32_t column, const wk_cell *cell)
{
    const bind_text_format *format = input->fields.items[column].end_format;
    char text[WK_SPELLED_MAX];

    return format && wk_spelling_applies(&format->spelling, ST_TIMESTAMP) &&
           wk_respell(&format->spelling, ST_TIMESTAMP, cell->text, cell->length, text) > 0;
}

static sluice_status find_in_rule(void *context, const st_rule *rule, st_datum value, bool *found, sluice_error *err)
{
    const st_rule *const *holder = context;

    (void)value, (void)err;
    *found |= rule == *holder;
    return SLUICE_OK;
}

/* Would the full search accept a node that has a bare value of this form under the rule? */
static sluice_status decide_meaning(const bind_state *binder, const bind_end *end, const st_rule *rule, cell_form form,
                                    uint8_t *ret_meaning, sluice_error *err)
{
    const bool is_word = form == TEXT_WORD || form == JSON_WORD;
    const st_node sample = {form == JSON_INTEGER ? ST_NODE_NUMBER : ST_NODE_STRING, .text = is_word ? "x" : "1",
                            .length = 1};
    st_name name = {binder->base,
                    &end->source->scope,
                    &sample,
                    form >= JSON_WORD ? ST_NAME_JSON : ST_NAME_TEXT,
                    .given_kinds = binder->given_kinds,
                    .snapshot = binder->snapshot,
                    .held_kinds = binder->held_kinds};

    PF_TRY(st_name_values(&name, find_in_rule, (void *)&rule, err));
    *ret_meaning = name.is_found && !name.doubt[0] ? MEANT : NOT_MEANT;
    return SLUICE_OK;
}

/* Does the endpoint mean the property in which the probe has found it? */
static sluice_status check_meaning(const bind_state *binder, bind_role role, const bind_probe *probe, bool *ret_meant,
                                   sluice_error *err)
{
    const bind_end *end = &binder->input->ends[role];

    *ret_meant = true;
    if (!end->meanings)
        return SLUICE_OK;
    const wk_cell *cell = &binder->held->cells[end->column];
    const cell_form form = form_of(cell, probe->is_integer);
    uint8_t *meaning = &end->meanings[(size_t)probe->match->rule * CELL_FORMS + form];
    if (*meaning == UNDECIDED)
        PF_TRY(decide_meaning(binder, end, &binder->base->rules[probe->match->rule], form, meaning, err));
    *ret_meant = *meaning == MEANT && !is_date(binder->input, end->column, cell);
    return SLUICE_OK;
}

static sluice_status take_match(bind_state *binder, bind_role role, const bind_probe *probe, bool *ret_found,
                                sluice_error *err)
{
    st_source *among = binder->input->ends[role].source;
    const st_type_def *type = &binder->verdicts->schema->types[probe->match->type];
    bool belongs = false;

    if (st_has_generated_key(type))
        PF_TRY(check_meaning(binder, role, probe, &belongs, err));
    if (belongs && probe->is_stored && (among->type || among->alias || among->scope.count > 0)) {
        st_element row;
        PF_TRY(bind_stored_row(binder, probe->match, &row, err));
        PF_TRY(bind_has_row(binder, among, row, &belongs, err));
    } else if (belongs && (among->type || among->alias)) {
        belongs = st_source_part(among, type->table) != NULL;
    }
    if (!belongs)
        return SLUICE_OK;
    binder->ends[role].type = type;
    binder->ends[role].id = probe->match->key;
    binder->ends[role].key.length = 0;
    binder->ends[role].stored.reader = NULL;
    binder->ends[role].row = probe->match->place;
    if (probe->is_stored && binder->input->lists_connections)
        PF_TRY(bind_stored_row(binder, probe->match, &binder->ends[role].stored, err));
    binder->task->summary.names_by_value = *ret_found = true;
    return log_match(binder, probe, err);
}

/* ---- the full search ---- */

/* A remembered endpoint has its type in `table`, its id or the place of its key in `row_hash`, and in `line` whether it was
 * sought by a value. A later task of the process needs that for its own summary. */
static sluice_status remember(bind_state *binder, imp_key key, const bind_element *node, sluice_error *err)
{
    const st_schema *schema = binder->verdicts->schema;
    imp_key *entry;

    PF_TRY(imp_key_insert(binder->job, key, &entry, err));
    entry->table = (uint64_t)(node->type - schema->types) & 0xFFFFFF;
    entry->line = binder->task->summary.names_by_value;
    entry->row_hash = bind_has_id(node->type) ? node->id : binder->keys.length;
    if (bind_has_id(node->type))
        return SLUICE_OK;
    PF_TRY(pf_buffer_append(&binder->keys, &node->key.length, sizeof(size_t), err));
    return pf_buffer_append(&binder->keys, node->key.data, node->key.length, err);
}

static sluice_status recall(bind_state *binder, const imp_key *entry, bind_element *node, sluice_error *err)
{
    size_t length;

    binder->task->summary.names_by_value |= entry->line != 0;
    node->type = &binder->verdicts->schema->types[entry->table];
    node->id = bind_has_id(node->type) ? entry->row_hash : 0;
    node->key.length = 0;
    if (bind_has_id(node->type))
        return SLUICE_OK;
    memcpy(&length, binder->keys.data + entry->row_hash, sizeof length);
    return bind_set_text(&node->key, binder->keys.data + entry->row_hash + sizeof length, length, err);
}

static sluice_status refuse_doubt(const bind_search *search, bind_role end, const char *shown, sluice_error *err)
{
    bind_state *binder = search->binder;
    const imp_bound_link *link = binder->input->table->bound_link;
    const char *place = link ? "after the link's target" : "in the header row";
    const char *owner = link ? link->labels[1] : word_of(end);
    char hint[sizeof binder->fault.hint];

    (void)snprintf(hint, sizeof hint, "give the property %s, as in %s.%s or %s.%s", place, owner, search->doubt[0],
                   owner, search->doubt[1]);
    return BIND_REFUSE(binder, SLUICE_CONSTRAINT_ENDPOINT, hint, "column %s: %s may mean the %s or the %s of a node",
                       word_of(end), shown, search->doubt[0], search->doubt[1]);
}

static sluice_status refuse_missing_key(const bind_search *search, bind_role end, const char *nodes, const char *shown,
                                        const char *property, sluice_error *err)
{
    bind_state *binder = search->binder;
    const imp_bound_link *link = binder->input->table->bound_link;
    char hint[sizeof binder->fault.hint];

    (void)snprintf(
        hint, sizeof hint, "add the node; or, if the value is another unique one, give its property %s, as in %s.%s",
        link ? "after the link's target" : "in the header row", link ? link->labels[1] : word_of(end), property);
    return BIND_REFUSE(binder, SLUICE_CONSTRAINT_ENDPOINT, hint, "column %s: no %s has the key %s", word_of(end), nodes,
                       shown);
}

static sluice_status refuse_end(const bind_search *search, bind_role end, const bind_end_name *name, sluice_error *err)
{
    const st_scope *scope = &search->among->scope;
    char shown[WK_SHOWN_ROOM];

    (void)wk_shown(name->cell->text, name->cell->length, shown);
    if (!search->ambiguous && bind_lacks_offset(name))
        return BIND_REFUSE(search->binder, SLUICE_CONSTRAINT_TYPE,
                           "give each time its offset, or give the heading one, as in {timezone:+01:00}",
                           "column %s: a time has no offset, and the heading names a time zone instead of one",
                           word_of(end));
    if (search->ambiguous)
        return BIND_REFUSE(search->binder, SLUICE_CONSTRAINT_ENDPOINT,
                           "give the property or the label in the header row, as in from.name or :START_ID(Person)",
                           "column %s: %s matches several nodes", word_of(end), shown);
    if (search->doubt[0])
        return refuse_doubt(search, end, shown, err);
    const char *nodes = scope->type || scope->count ? search->among->name : "node";
    const char *displaced = bind_find_displaced(search, end, name);
    if (displaced)
        return refuse_missing_key(search, end, nodes, shown, displaced, err);
    const char *hint =
        search->binder->mode == CO_LOAD_SYNC
            ? "add the node, or a unique constraint on the property that names it, or remove the edge"
            : "add the node, or a unique constraint on the property that names it; --on-error skip skips such edges";
    return BIND_REFUSE(search->binder, SLUICE_CONSTRAINT_ENDPOINT, hint,
                       "column %s: no %s has the key or unique value %s", word_of(end), nodes, shown);
}

static sluice_status refuse_misspelled_key(bind_state *binder, bind_role end, const wk_cell *cell, sluice_error *err)
{
    char shown[WK_SHOWN_ROOM];

    return BIND_REFUSE(binder, SLUICE_CONSTRAINT_TYPE, WK_HINT_DECIMAL_COMMA,
                       "column %s: %s is not a number in the declared format", word_of(end),
                       wk_shown(cell->text, cell->length, shown));
}

static sluice_status find_fully(bind_state *binder, bind_role end, sluice_error *err)
{
    bind_element *node = &binder->ends[end];
    bind_search search = {binder, binder->input->ends[end].source, node, .among_loaded = true};
    bind_end_name name;

    PF_TRY(bind_read_end_name(binder, end, &name, err));
    if (!name.cell)
        return BIND_REFUSE(binder, SLUICE_CONSTRAINT_NULL, "an edge needs the columns from and to",
                           "column %s: there is no value, and it may not be null", word_of(end));
    const imp_key key = imp_key_digest(binder->job, ENDPOINTS), *known = imp_key_lookup(binder->job, &key);
    if (known && !binder->input->lists_connections) /* which needs the node's row */
        return recall(binder, known, node, err);
    node->type = NULL;
    PF_TRY(bind_search_end_name(&search, &name, err));
    if (search.ambiguous || search.doubt[0] || !node->type)
        return refuse_end(&search, end, &name, err);
    if (bind_has_misspelled_key(binder, &name, node))
        return refuse_misspelled_key(binder, end, name.cell, err);
    node->type = st_schema_find_table(binder->verdicts->schema, node->type->table);
    return known ? SLUICE_OK : remember(binder, key, node, err);
}

sluice_status bind_find_end(bind_state *binder, bind_role end, sluice_error *err)
{
    bool found = false;

    if (binder->held && binder->held->probes[end].match)
        PF_TRY(take_match(binder, end, &binder->held->probes[end], &found, err));
    return found ? SLUICE_OK : find_fully(binder, end, err);
}
