/* See load_respelled.h. */
#include "adapters/load/load_respelled.h"
#include "adapters/load/load_wide.h"
#include "adapters/load/sync/load_sync.h"
#include "store/labels/rule_values.h"
#include "store/schema/labels.h"
#include "store/schema/row_properties.h"
#include "worker/ingest/padding.h"
#include "worker/load/key_forms.h"
#include <stdio.h>

#define NEW_KEYS_MAX    4096u  /* in the sample */
#define JUDGED_KEYS     64u    /* of those, whose spellings are looked up */
#define STORED_KEYS_MAX 8192u  /* in the sample */
#define DELETED_MAX     65536u /* keys that a sync compares */
#define ODD_PROBES_MAX  4096u
#define KEY_BYTES_MAX   (8u << 20) /* of all that are kept; further odd keys are not compared */

typedef struct kept_key { /* in comparison.bytes */
    size_t start, length;
} kept_key;

typedef struct new_key {
    kept_key key;
    kept_key stored; /* with the same folded form, and not in the input; empty: none was found */
    bool replaces;   /* the load deletes that */
} new_key;

typedef struct key_holder { /* a node type, and its columns that hold the keys */
    const st_type_def *type;
    wk_run_plan key; /* all columns that the rule's value depends on */
} key_holder;

typedef struct comparison { /* of the values of one constraint */
    load_job *job;
    const st_rule *rule;
    st_snapshot *base;
    const st_schema *schema;
    PF_ARRAY(key_holder) holders;
    PF_ARRAY(st_column) layout; /* of a holder's type; only its key's columns are set */
    bool has_stored;            /* keys that the load compares with */
    bool is_deleted;            /* the stored keys that are being read */
    uint64_t budget;            /* of the keys that are being read */
    uint32_t probes;            /* for odd keys */
    PF_ARRAY(kept_key) odd;     /* of the input */
    PF_ARRAY(new_key) added;
    pf_number_map odd_by_form, added_by_form; /* by the hash of the normal form, and of the folded form */
    kept_key alike[2]; /* the first new key with the normal form of another, and that; or empty */
    pf_buffer bytes, value, form, other;
    st_elements found;
} comparison;

typedef sluice_status key_fn(comparison *c, st_datum key, sluice_error *err);

/* ---- reading the input's keys ---- */

typedef enum key_choice { ODD_KEYS /* and perhaps others */, NEW_KEYS, ALL_KEYS } key_choice;

static sluice_status visit_fragment(comparison *c, const key_holder *holder, wk_side *side, uint32_t fragment,
                                    uint64_t rows, key_fn *each, sluice_error *err)
{
    const bool has_dead = wk_side_may_have_dead(side, fragment);
    wk_key key;

    for (uint64_t row = 0; row < rows && c->budget > 0; row++) {
        if (has_dead && wk_side_is_dead(side, fragment, row))
            continue;
        c->budget--;
        PF_TRY(wk_side_key(side, &holder->key, fragment, (uint32_t)row, &key, err));
        for (uint32_t i = 0; i < key.count; i++)
            c->layout.items[holder->key.columns[i]] = *key.columns[i];
        PF_TRY(st_rule_value_in(c->rule, c->schema, holder->type, c->layout.items, key.row, &c->value, err));
        if (c->value.length > 0)
            PF_TRY(each(c, st_bytes_of(&c->value), err));
    }
    return SLUICE_OK;
}

static sluice_status open_side(const comparison *c, const key_holder *holder, const wk_catalogue *rows,
                               wk_side **ret_side, sluice_error *err)
{
    PF_TRY(wk_side_of_added(c->job->runner.spool.volume, holder->type, rows, ret_side, err));
    if (rows == &c->job->catalogue) /* a sync stages its input as scratch files */
        wk_side_set_spool(*ret_side, &c->job->runner.spool);
    wk_side_read_in_place(*ret_side); /* a rule's value may depend on the labels and on `_extra` */
    return SLUICE_OK;
}

static sluice_status visit_staged(comparison *c, const key_holder *holder, key_choice choice, key_fn *each,
                                  sluice_error *err)
{
    const wk_catalogue *rows = choice == NEW_KEYS ? c->job->plan.added : &c->job->catalogue;
    sluice_status status = SLUICE_OK;
    wk_side *all = NULL;

    PF_TRY(open_side(c, holder, rows, &all, err));
    for (uint32_t i = 0; i < wk_side_count(all) && status == SLUICE_OK && c->budget > 0; i++) {
        const wk_staged *staged = &rows->items[wk_side_item(all, i)];
        wk_side *side = NULL; /* one of its own frees the decompressed columns */
        if (choice == ODD_KEYS && !staged->has_odd_keys)
            continue;
        status = open_side(c, holder, rows, &side, err);
        if (status == SLUICE_OK)
            status = visit_fragment(c, holder, side, i, staged->add.fragment.rows, each, err);
        wk_side_close(side);
    }
    wk_side_close(all);
    return status;
}

/* Leaves c->value empty unless each member has a column and a value. */
static sluice_status read_record(comparison *c, const st_type_def *type, const mut_typed *record, sluice_error *err)
{
    c->value.length = 0;
    for (uint32_t member = 0; member < c->rule->count; member++) {
        const int column = st_visible_property(type, c->rule->properties[member]);
        st_datum cell = column == (int)type->key[0] ? *record->key : (st_datum){0};
        for (uint32_t i = 0; i < record->set_count; i++)
            if ((int)record->set[i].property == column)
                cell = record->set[i].value;
        if (!cell.bytes) {
            c->value.length = 0;
            return SLUICE_OK;
        }
        PF_TRY(st_canonical_datum(type->properties[column].type, cell, &c->value, err));
    }
    return SLUICE_OK;
}

static sluice_status is_stored(comparison *c, st_datum key, bool *ret_is, sluice_error *err)
{
    c->found.count = 0;
    if (c->has_stored)
        PF_TRY(st_rule_find(c->rule, c->base, key, &c->found, err));
    *ret_is = c->found.count > 0;
    return SLUICE_OK;
}

static const load_wide_type *find_records(const load_wide *wide, const st_type_def *type)
{
    for (size_t i = 0; i < wide->types.count; i++)
        if (wide->types.items[i].table == type->table)
            return &wide->types.items[i];
    return NULL;
}

static sluice_status visit_records(comparison *c, const key_holder *holder, key_choice choice, key_fn *each,
                                   sluice_error *err)
{
    const load_wide_type *records = find_records(c->job->wide, holder->type);

    for (size_t i = records->first; i < records->end; i++) {
        bool is_old = false;
        PF_TRY(read_record(c, holder->type, &c->job->wide->records.items[i], err));
        if (c->value.length > 0 && choice == NEW_KEYS)
            PF_TRY(is_stored(c, st_bytes_of(&c->value), &is_old, err));
        if (c->value.length > 0 && !is_old)
            PF_TRY(each(c, st_bytes_of(&c->value), err));
    }
    return SLUICE_OK;
}

static bool is_named(const comparison *c, const st_type_def *type)
{
    return c->job->wide ? find_records(c->job->wide, type) != NULL : load_is_named(c->job, type);
}

static sluice_status visit_input(comparison *c, key_choice choice, uint64_t most, key_fn *each, sluice_error *err)
{
    c->budget = most;
    for (const key_holder *holder = c->holders.items; holder < c->holders.items + c->holders.count; holder++)
        if (is_named(c, holder->type))
            PF_TRY((c->job->wide ? visit_records : visit_staged)(c, holder, choice, each, err));
    return SLUICE_OK;
}

/* ---- comparing keys ---- */

static st_datum key_of(const comparison *c, kept_key kept)
{
    return (st_datum){c->bytes.data + kept.start, kept.length};
}

/* It may move the keys that were kept before. */
static sluice_status keep_key(comparison *c, st_datum key, kept_key *ret_kept, sluice_error *err)
{
    *ret_kept = (kept_key){c->bytes.length, key.length};
    return pf_buffer_append(&c->bytes, key.bytes, key.length, err);
}

static bool is_same(st_datum one, st_datum other)
{
    return one.length == other.length && memcmp(one.bytes, other.bytes, one.length) == 0;
}

/* Leaves the form in c->form. */
static sluice_status hash_form(comparison *c, st_datum key, wk_key_form form, uint64_t *ret_hash, sluice_error *err)
{
    PF_TRY(wk_make_key_form(key, form, &c->form, err));
    *ret_hash = pf_xxh64_of(c->form.data, c->form.length);
    return SLUICE_OK;
}

static sluice_status note_odd(comparison *c, st_datum key, sluice_error *err)
{
    kept_key kept;
    uint64_t form;

    PF_TRY(hash_form(c, key, WK_NORMAL_FORM, &form, err));
    if (is_same(key, st_bytes_of(&c->form)) || c->bytes.length > KEY_BYTES_MAX)
        return SLUICE_OK;
    PF_TRY(keep_key(c, key, &kept, err));
    PF_TRY(pf_number_map_add(&c->odd_by_form, form, c->odd.count, err));
    return PF_ARRAY_PUSH(&c->odd, err, kept);
}

/* Sets c->alike if the input has an odd key with the same normal form, or the graph has that form itself. */
static sluice_status compare_with_odd(comparison *c, st_datum key, sluice_error *err)
{
    bool is_found = false;
    uint64_t form;

    PF_TRY(hash_form(c, key, WK_NORMAL_FORM, &form, err));
    const size_t at = pf_number_map_find(&c->odd_by_form, form);
    if (at != PF_NO_POSITION && !is_same(key, key_of(c, c->odd.items[at]))) {
        c->alike[1] = c->odd.items[at];
        return keep_key(c, key, &c->alike[0], err);
    }
    if (!is_same(key, st_bytes_of(&c->form)) && c->probes++ < ODD_PROBES_MAX)
        PF_TRY(is_stored(c, st_bytes_of(&c->form), &is_found, err));
    if (!is_found)
        return SLUICE_OK;
    PF_TRY(keep_key(c, st_bytes_of(&c->form), &c->alike[1], err));
    return keep_key(c, key, &c->alike[0], err);
}

static sluice_status note_added(comparison *c, st_datum key, sluice_error *err)
{
    new_key added = {0};
    uint64_t form;

    if (c->alike[0].length == 0)
        PF_TRY(compare_with_odd(c, key, err));
    if (!c->has_stored || c->added.count == NEW_KEYS_MAX || key.length > KEY_BYTES_MAX / NEW_KEYS_MAX)
        return SLUICE_OK;
    PF_TRY(hash_form(c, key, WK_FOLDED_FORM, &form, err));
    PF_TRY(pf_number_map_add(&c->added_by_form, form, c->added.count, err));
    PF_TRY(keep_key(c, key, &added.key, err));
    return PF_ARRAY_PUSH(&c->added, err, added);
}

/* A sync may replace one odd key by its normal form, since that is a repair. */
static sluice_status match_stored(comparison *c, st_datum stored, sluice_error *err)
{
    uint64_t form, normal[2];

    PF_TRY(hash_form(c, stored, WK_FOLDED_FORM, &form, err));
    const size_t at = pf_number_map_find(&c->added_by_form, form);
    new_key *added = at == PF_NO_POSITION ? NULL : &c->added.items[at];
    if (!added || added->stored.length > 0 || is_same(stored, key_of(c, added->key)))
        return SLUICE_OK;
    PF_TRY(hash_form(c, stored, WK_NORMAL_FORM, &normal[0], err));
    PF_TRY(hash_form(c, key_of(c, added->key), WK_NORMAL_FORM, &normal[1], err));
    const bool is_repair =
        c->is_deleted && normal[0] == normal[1] && is_same(key_of(c, added->key), st_bytes_of(&c->form));
    PF_TRY(keep_key(c, stored, &added->stored, err));
    added->replaces = c->is_deleted && !is_repair;
    if (normal[0] == normal[1] && !is_repair && c->alike[0].length == 0) {
        c->alike[0] = added->key;
        c->alike[1] = added->stored;
    }
    return SLUICE_OK;
}

static sluice_status take_stored(void *context, st_element row, st_datum value, sluice_error *err)
{
    comparison *c = context;

    (void)row;
    PF_TRY(match_stored(c, value, err));
    return --c->budget > 0 ? SLUICE_OK : SLUICE_CANCELLED; /* which ends the scan */
}

static sluice_status scan_stored(comparison *c, const key_holder *holder, sluice_error *err)
{
    const load_job *job = c->job;
    const co_load_options *options = job->spec->options;
    st_table_reader *reader = NULL;

    c->is_deleted = options->mode == CO_LOAD_SYNC && !options->where && job->scoped.count == 0 && !job->wide &&
                    load_is_named(job, holder->type);
    const st_row_set *places = c->is_deleted ? load_sync_of(job, holder->type)->vanished : NULL;
    c->budget = (places ? DELETED_MAX : STORED_KEYS_MAX) / c->holders.count + 1;
    PF_TRY(st_table_reader_get(c->base, holder->type->table, &reader, err));
    const sluice_status status = st_rule_scan(c->rule, reader, places, (st_watch){0}, take_stored, c, err);
    c->is_deleted = false;
    return c->budget == 0 ? SLUICE_OK : status;
}

static size_t count_skipped(const comparison *c) /* between the new keys that are judged */
{
    return c->added.count / JUDGED_KEYS + 1;
}

/* The sample of a large graph would hardly meet them. */
static sluice_status probe_usual_forms(comparison *c, sluice_error *err)
{
    for (size_t i = 0; i < c->added.count; i += count_skipped(c))
        for (wk_key_form form = WK_DECOMPOSED_FORM; form < WK_KEY_FORMS && !c->added.items[i].stored.length; form++) {
            const st_datum key = key_of(c, c->added.items[i].key);
            bool is_found = false;
            PF_TRY(wk_make_key_form(key, form, &c->other, err));
            if (!is_same(key, st_bytes_of(&c->other)))
                PF_TRY(is_stored(c, st_bytes_of(&c->other), &is_found, err));
            if (is_found)
                PF_TRY(match_stored(c, st_bytes_of(&c->other), err));
        }
    return SLUICE_OK;
}

/* An input that has both spellings tells them apart. */
static sluice_status excuse_stored(comparison *c, st_datum key, sluice_error *err)
{
    uint64_t form;

    PF_TRY(hash_form(c, key, WK_FOLDED_FORM, &form, err));
    const size_t at = pf_number_map_find(&c->added_by_form, form);
    if (at != PF_NO_POSITION && is_same(key, key_of(c, c->added.items[at].stored)))
        c->added.items[at].stored.length = 0;
    return SLUICE_OK;
}

/* The first of them, if most of the judged keys are respelled; NULL. */
static const new_key *find_respelled(const comparison *c)
{
    const new_key *first = NULL;
    size_t judged = 0, respelled = 0;

    for (size_t i = 0; i < c->added.count; i += count_skipped(c), judged++) {
        if (c->added.items[i].stored.length == 0)
            continue;
        first = first ? first : &c->added.items[i];
        respelled++;
    }
    return respelled * 2 > judged && (respelled > 1 || first->replaces) ? first : NULL;
}

/* ---- the message ---- */

static wk_name text_of(st_datum member)
{
    const st_datum text = st_canonical_content(member);
    return (wk_name){text.bytes, text.length};
}

static const char *choose_remedy(wk_name added, wk_name other)
{
    if (wk_is_padded(added.text, added.length) || wk_is_padded(other.text, other.length))
        return "--trim removes such spaces outside the quotes of CSV";
    if (added.length == other.length + 2 && added.text[0] == '\'')
        return "in CSV, --quote \"'\" removes the quotes";
    return "if they are the same, use one spelling in the input and the graph";
}

/* Shows the first member in which the keys differ. A line that does not fit is omitted. */
static void report(comparison *c, kept_key added, kept_key other, bool are_alike)
{
    const st_rule *rule = c->rule;
    st_datum rest[2] = {key_of(c, added), key_of(c, other)}, members[2];
    char shown[2][WK_SHOWN_ROOM], escaped[2][WK_ESCAPED_ROOM];
    const char *keys[2];

    do {
        members[0] = st_canonical_next(&rest[0]);
        members[1] = st_canonical_next(&rest[1]);
    } while (is_same(members[0], members[1]) && rest[0].length > 0);
    const wk_name texts[2] = {text_of(members[0]), text_of(members[1])};
    const bool is_padded =
        are_alike && (wk_is_padded(texts[0].text, texts[0].length) || wk_is_padded(texts[1].text, texts[1].length));
    for (int i = 0; i < 2; i++) {
        keys[i] = wk_shown(texts[i].text, texts[i].length, shown[i]);
        if (are_alike)
            keys[i] = is_padded ? wk_reveal_padding(shown[i], escaped[i]) : wk_escape_shown(shown[i], escaped[i]);
    }
    const char *name = rule->scope.type ? rule->scope.type : rule->scope.labels[0];
    const char *difference = "in spelling, as most new keys do,";
    if (are_alike)
        difference = is_padded ? "in the spaces around it" : "in its Unicode normalization";
    const size_t used = strlen(c->job->respelled), room = sizeof c->job->respelled - used;
    char *line = c->job->respelled + used;
    const int length =
        snprintf(line, room, "%c%s: the new key %s differs only %s from the key %s, but names another node; %s\n",
                 is_padded ? CO_LOAD_PADDED : CO_LOAD_RESPELLED, rule->kind == ST_RULE_KEY ? rule->home : name, keys[0],
                 difference, keys[1], choose_remedy(texts[0], texts[1]));
    /* A key and a constraint on it find the same pair. */
    if (length < 0 || (size_t)length >= room || strstr(c->job->respelled, line) != line)
        c->job->respelled[used] = '\0';
}

/* ---- one constraint ---- */

static sluice_status compare_keys(comparison *c, sluice_error *err)
{
    PF_TRY(visit_input(c, ODD_KEYS, UINT64_MAX, note_odd, err));
    if (c->odd.count > 0 || c->has_stored)
        PF_TRY(visit_input(c, NEW_KEYS, c->odd.count > 0 ? UINT64_MAX : NEW_KEYS_MAX, note_added, err));
    for (size_t i = 0; i < c->holders.count && c->added.count > 0; i++)
        PF_TRY(scan_stored(c, &c->holders.items[i], err));
    PF_TRY(probe_usual_forms(c, err));
    if (c->alike[0].length > 0) {
        report(c, c->alike[0], c->alike[1], true);
        return SLUICE_OK;
    }
    if (find_respelled(c))
        PF_TRY(visit_input(c, ALL_KEYS, UINT64_MAX, excuse_stored, err));
    const new_key *respelled = find_respelled(c);
    if (respelled)
        report(c, respelled->key, respelled->stored, false);
    return SLUICE_OK;
}

static void free_comparison(comparison *c)
{
    PF_ARRAY_FREE(&c->holders);
    PF_ARRAY_FREE(&c->layout);
    PF_ARRAY_FREE(&c->odd);
    PF_ARRAY_FREE(&c->added);
    PF_ARRAY_FREE(&c->found);
    pf_number_map_free(&c->odd_by_form);
    pf_number_map_free(&c->added_by_form);
    pf_buffer_free(&c->bytes);
    pf_buffer_free(&c->value);
    pf_buffer_free(&c->form);
    pf_buffer_free(&c->other);
}

/* A property without a column is in `_extra`, where it may be of any kind. */
static bool may_have_text(const st_rule *rule, const st_type_def *type)
{
    for (uint32_t i = 0; i < rule->count; i++) {
        const int property = st_visible_property(type, rule->properties[i]);
        if (property < 0 || type->properties[property].type == ST_STRING)
            return true;
    }
    return false;
}

/* False if the rule does not identify the type's nodes, or has a nested column there. */
static bool choose_columns(const st_rule *rule, const st_type_def *type, wk_run_plan *ret_key)
{
    const bool is_key = st_rule_is_key(rule, type), has_others = st_rule_extent(rule, type) == ST_SOME_ROWS;

    if (!is_key && !st_has_generated_key(type))
        return false;
    *ret_key = (wk_run_plan){.use = ST_RUN_UNIQUE};
    for (uint32_t i = 0; i < rule->count; i++) {
        const int property = st_visible_property(type, rule->properties[i]);
        if (property < 0)
            continue;
        if (st_type_is_nested(type->properties[property].type))
            return false;
        ret_key->columns[ret_key->count++] = (uint32_t)property;
    }
    const st_properties view = st_properties_of(type);
    for (uint32_t i = 0; i < type->property_count; i++) {
        const bool holds_spilled = (int)i == st_properties_holder(&view).column;
        const bool holds_labels = !holds_spilled && st_properties_needs(&view, i);
        if ((holds_labels && has_others) || (holds_spilled && !is_key))
            ret_key->columns[ret_key->count++] = i;
    }
    return true;
}

/* *ret_matters: the input names a holder, and one may have text. */
static sluice_status list_holders(comparison *c, bool *ret_matters, sluice_error *err)
{
    const co_load_options *options = c->job->spec->options;
    st_snapshot *base = c->base;
    const st_schema *schema = st_snapshot_view(base)->schema;
    bool has_input = false, has_text = false;

    for (uint32_t t = 0; (t = st_rule_next_type(base, c->rule, t)) < schema->type_count; t++) {
        key_holder holder = {.type = st_schema_find_table(c->schema, schema->types[t].table)};
        if (!holder.type || !choose_columns(c->rule, holder.type, &holder.key))
            continue;
        uint64_t rows = 0;
        PF_TRY(st_snapshot_count(base, &schema->types[t], &rows, err));
        c->has_stored |= rows > 0 && options->mode != CO_LOAD_OVERWRITE && !options->overwrites;
        has_input = has_input || is_named(c, holder.type);
        has_text = has_text || may_have_text(c->rule, holder.type);
        PF_TRY(PF_ARRAY_PUSH(&c->holders, err, holder));
        while (c->layout.count < holder.type->property_count)
            PF_TRY(PF_ARRAY_PUSH(&c->layout, err, (st_column){0}));
    }
    *ret_matters = has_input && has_text;
    return SLUICE_OK;
}

static sluice_status examine_constraint(comparison *c, sluice_error *err)
{
    bool matters = false;

    sluice_status status = list_holders(c, &matters, err);
    if (status == SLUICE_OK && matters)
        status = compare_keys(c, err);
    free_comparison(c);
    return status;
}

static bool constrains_nodes(const st_rule *rule)
{
    if (rule->kind == ST_RULE_KEY)
        return true;
    return rule->kind == ST_RULE_UNIQUE && !rule->scope.edges && (rule->scope.type || rule->scope.count > 0);
}

/* The keys of an export were distinct in its graph. */
static bool loads_only_exports(const co_load_options *options)
{
    for (uint32_t i = 0; i < options->input_count; i++)
        if (!options->inputs[i].is_exported)
            return false;
    return options->input_count > 0;
}

sluice_status load_find_respelled(load_job *job, co_write *write, sluice_error *err)
{
    const st_schema *stored = st_snapshot_view(write->base)->schema;
    const co_load_options *options = load_given(job)->spec->options;

    PF_ASSERT((job->wide || write->base == job->plan.base) && !job->respelled[0]);
    if (!options->checks_spelling || job->spec->options->mode == CO_LOAD_DELETE || loads_only_exports(options))
        return SLUICE_OK;
    for (uint32_t i = 0; i < stored->rule_count; i++) {
        comparison c = {job, &stored->rules[i], write->base, .schema = job->wide ? stored : job->payload.schema};
        if (constrains_nodes(c.rule))
            PF_TRY(examine_constraint(&c, err));
    }
    return SLUICE_OK;
}
