/* See load_respelled.h. */
#include "adapters/load/load_respelled.h"
#include "adapters/load/load_wide.h"
#include "adapters/load/sync/load_sync.h"
#include "store/fragment/unpacked.h"
#include "store/labels/rule_values.h"
#include "store/read/row_cursor.h"
#include "store/schema/labels.h"
#include "store/schema/row_properties.h"
#include "store/value/value.h"
#include "worker/ingest/padding.h"
#include "worker/load/spelling.h"
#include <stdio.h>

#define NEW_KEYS_MAX    65536u
#define STORED_KEYS_MIN 16384u /* that are compared, however small the input is */
#define STORED_KEYS_MAX 131072u
#define DELETED_MAX     (1u << 20) /* keys that a sync compares */
#define STORED_PER_ROW  4u         /* of the input */
#define SAMPLE_RUN      4096u      /* keys of one fragment, since opening it costs as much */
#define KEY_BYTES_MAX   1024u      /* longer keys are not compared */
#define TEXT_BYTES_MAX  (4u << 20) /* of the new keys, and as many of the stored ones in pairs */
#define PROBED_PLAIN    32u        /* new keys whose usual spellings are looked up, */
#define PROBED_ODD      256u       /* and further ones that are padded, quoted or not ASCII */
#define CHANCE_FACTOR   4u         /* times as many pairs as chance would make are no chance */
#define CHANCE_OF_ONE   0.02       /* from so many expected pairs on, one more is chance too */
#define KEYLESS_MAX     (1u << 20) /* rows without a key that a load reads before it takes the least samples */
#define ALL_KEYS        UINT64_MAX

typedef struct kept_text { /* in comparison.texts */
    size_t start, length;
} kept_text;

typedef struct key_pair {
    kept_text added, stored;
    bool needs_folding; /* their normal forms differ */
    bool are_twins;     /* then `stored` may be a new key too */
    bool is_in_input;   /* the stored key, so only twins are still a pair */
} key_pair;

typedef struct key_holder { /* a node type, and its columns that hold the keys */
    const st_type_def *type;
    wk_run_plan key; /* ST_RUN_KEY: just the members; otherwise all columns that the rule's value depends on */
    uint64_t rows;   /* stored ones */
    st_table_reader *reader;
    const st_row_set *vanished; /* all stored rows that the input lacks; NULL: they are not known */
} key_holder;

typedef struct comparison { /* of the values of one constraint */
    load_job *job;
    const st_rule *rule;
    st_snapshot *base;
    const st_schema *schema;
    const pf_number_map *wide_types; /* from a table to its position in job->wide->types */
    uint64_t *keyless;               /* rows that were read and had no key, in all comparisons of the plan */
    uint64_t stored_rows;            /* of all holders */
    double credit;                   /* rows that a sample may yet take; it passes from one holder to the next */
    PF_ARRAY(st_column) layout;      /* of the holder's type; only its key's columns are set */
    st_elements found;
    PF_ARRAY(key_holder) holders;
    const key_holder *holder; /* whose keys are being read */
    PF_ARRAY(kept_text) added;
    pf_number_map added_by_form, added_by_canonical;
    PF_ARRAY(key_pair) pairs;
    pf_number_map pairs_by_stored; /* the hash of its text */
    pf_number_map stored_forms;    /* of a sample, */
    uint64_t stored_sampled;       /* which has so many keys */
    pf_buffer texts, text, usual, value;
    wk_speller speller;
} comparison;

/* `key` has a zero between its members, and lasts for the call. */
typedef sluice_status key_fn(comparison *c, wk_name key, sluice_error *err);

static const key_holder *end_of_holders(const comparison *c)
{
    return c->holders.items + c->holders.count;
}

/* ---- reading keys ---- */

typedef struct key_cursor {
    wk_side *side;
    const wk_run_plan *plan;
    const st_rule *rule; /* NULL: the plan's columns are the key */
    wk_key key;
    uint64_t first, end; /* the places of its batch */
} key_cursor;

static sluice_status move_cursor(key_cursor *cursor, uint64_t place, sluice_error *err)
{
    wk_key *key = &cursor->key;

    if (place >= cursor->first && place < cursor->end && !key->is_sparse) {
        key->row = place - cursor->first;
        return SLUICE_OK;
    }
    PF_TRY(wk_side_key(cursor->side, cursor->plan, (uint32_t)(place >> 32), (uint32_t)place, key, err));
    uint64_t rows = key->columns[0]->length;
    for (uint32_t i = 1; i < key->count; i++) /* a column that the fragment lacks is longer than the batch */
        if (key->columns[i]->length < rows)
            rows = key->columns[i]->length;
    cursor->first = place - key->row;
    cursor->end = cursor->first + rows;
    return SLUICE_OK;
}

/* These two leave c->text empty if the row has no key. */
static sluice_status read_members(comparison *c, const wk_key *key, sluice_error *err)
{
    for (uint32_t i = 0; i < key->count; i++) {
        const st_column *member = key->columns[i];
        if (st_column_is_null(member, key->row)) {
            c->text.length = 0;
            return SLUICE_OK;
        }
        if (member->type == ST_STRING) {
            const st_datum value = st_column_datum(member, key->row);
            PF_TRY(pf_buffer_append(&c->text, value.bytes, value.length, err));
        } else {
            PF_TRY(st_value_text(member, key->row, &c->text, err));
        }
        PF_TRY(pf_buffer_append(&c->text, "", 1, err));
    }
    return SLUICE_OK;
}

static sluice_status read_rule_value(comparison *c, const key_cursor *cursor, sluice_error *err)
{
    PF_ASSERT(cursor->key.count == cursor->plan->count);
    for (uint32_t i = 0; i < cursor->key.count; i++)
        c->layout.items[cursor->plan->columns[i]] = *cursor->key.columns[i];
    PF_TRY(
        st_rule_value_in(cursor->rule, c->schema, c->holder->type, c->layout.items, cursor->key.row, &c->value, err));
    for (st_datum rest = st_bytes_of(&c->value); rest.length > 0;) {
        const st_datum member = st_canonical_next(&rest), content = st_canonical_content(member);
        if (st_canonical_is_string(st_canonical_kind(member)))
            PF_TRY(pf_buffer_append(&c->text, content.bytes, content.length, err));
        else
            PF_TRY(st_canonical_to_json(member, false, &c->text, err));
        PF_TRY(pf_buffer_append(&c->text, "", 1, err));
    }
    return SLUICE_OK;
}

static sluice_status visit_row(comparison *c, const key_cursor *cursor, key_fn *each, sluice_error *err)
{
    c->text.length = 0;
    PF_TRY(cursor->rule ? read_rule_value(c, cursor, err) : read_members(c, &cursor->key, err));
    *c->keyless += c->text.length == 0;
    if (c->text.length == 0 || c->text.length - 1 > KEY_BYTES_MAX)
        return SLUICE_OK;
    return each(c, (wk_name){(const char *)c->text.data, c->text.length - 1}, err);
}

static sluice_status visit_key(comparison *c, key_cursor *cursor, uint64_t place, key_fn *each, sluice_error *err)
{
    if (wk_side_is_base(cursor->side) && place >= cursor->end && st_unpacked_is_over_budget())
        st_reader_drop_unpacked(c->holder->reader);
    PF_TRY(move_cursor(cursor, place, err));
    return visit_row(c, cursor, each, err);
}

static const st_rule *rule_of_holder(const comparison *c)
{
    return c->holder->key.use == ST_RUN_KEY ? NULL : c->rule;
}

typedef struct key_source {
    const st_type_def *type;
    const wk_run_plan *plan;
    const wk_catalogue *rows; /* without those that update; NULL: the base */
    const st_rule *rule;      /* as in key_cursor */
} key_source;

static sluice_status open_side(const comparison *c, const key_source *source, wk_side **ret_side, sluice_error *err)
{
    if (!source->rows)
        return wk_side_of_base(c->base, source->type, ret_side, err);
    PF_TRY(wk_side_of_added(c->job->runner.spool.volume, source->type, source->rows, ret_side, err));
    if (source->rows == &c->job->catalogue) /* a sync stages its input as scratch files */
        wk_side_set_spool(*ret_side, &c->job->runner.spool);
    return SLUICE_OK;
}

static uint64_t count_rows(const comparison *c, const key_source *source, const wk_side *side, uint32_t fragment)
{
    if (!source->rows)
        return st_table_reader_list(c->holder->reader)->fragments[fragment].fragment.rows;
    return source->rows->items[wk_side_item(side, fragment)].add.fragment.rows;
}

/* The staged rows that a later one supersedes or the checks skip are dead, but the input has their keys. */
static sluice_status visit_fragment(comparison *c, const key_source *source, wk_side *side, uint32_t fragment,
                                    uint64_t most, key_fn *each, sluice_error *err)
{
    const uint64_t rows = count_rows(c, source, side, fragment);
    const bool has_dead = most != ALL_KEYS && wk_side_may_have_dead(side, fragment);
    key_cursor cursor = {side, source->plan, .rule = source->rule};
    sluice_status status = SLUICE_OK;

    if (source->rows) /* a side of its own frees the decompressed columns */
        PF_TRY(open_side(c, source, &cursor.side, err));
    for (uint64_t row = 0, visited = 0; row < rows && visited < most && status == SLUICE_OK; row++) {
        if (has_dead && wk_side_is_dead(side, fragment, row))
            continue;
        status = visit_key(c, &cursor, wk_row_code(fragment, row), each, err);
        visited++;
    }
    if (source->rows)
        wk_side_close(cursor.side);
    return status;
}

/* All keys, if there are at most `most`. Otherwise about so many, from fragments at even distances among the rows. */
static sluice_status visit_sample(comparison *c, const key_source *source, uint64_t most, key_fn *each,
                                  bool *ret_is_complete, sluice_error *err)
{
    wk_side *side = NULL;
    uint64_t total = 0;
    sluice_status status = SLUICE_OK;

    if (most != ALL_KEYS && most > SAMPLE_RUN &&
        *c->keyless > KEYLESS_MAX) /* each label of a shared type reads its rows */
        most = SAMPLE_RUN;
    PF_TRY(open_side(c, source, &side, err));
    for (uint32_t i = 0; i < wk_side_count(side); i++)
        total += count_rows(c, source, side, i);
    *ret_is_complete = total <= most;
    for (uint32_t i = 0; i < wk_side_count(side) && status == SLUICE_OK; i++) {
        if (*ret_is_complete) {
            status = visit_fragment(c, source, side, i, most, each, err);
            continue;
        }
        const double rows = (double)count_rows(c, source, side, i);
        c->credit += rows * (double)most / (double)total;
        if (c->credit < SAMPLE_RUN)
            continue;
        const double taken = c->credit < rows ? c->credit : rows;
        c->credit -= taken;
        status = visit_fragment(c, source, side, i, (uint64_t)taken, each, err);
    }
    wk_side_close(side);
    return status;
}

/* The holders share `most` by their rows. */
static sluice_status visit_stored(comparison *c, uint64_t most, key_fn *each, bool *ret_is_complete, sluice_error *err)
{
    const key_source source = {c->holder->type, &c->holder->key, .rule = rule_of_holder(c)};

    if (c->stored_rows > most)
        most = (uint64_t)((double)most * (double)c->holder->rows / (double)c->stored_rows);
    return visit_sample(c, &source, most, each, ret_is_complete, err);
}

static const load_wide_type *find_records(const comparison *c, const st_type_def *type)
{
    const size_t at = pf_number_map_find(c->wide_types, type->table);
    return at == PF_NO_POSITION ? NULL : &c->job->wide->types.items[at];
}

static st_datum find_cell(const mut_typed *record, const st_type_def *type, uint32_t column)
{
    if (type->edge) /* only its endpoints are read */
        return *record->ends[column];
    for (uint32_t i = 0; i < record->set_count; i++)
        if (record->set[i].property == column)
            return record->set[i].value;
    return column == type->key[0] ? *record->key : (st_datum){0};
}

static sluice_status collect_column(const comparison *c, const st_type_def *type, uint32_t column,
                                    st_column_builder **ret_builder, st_column *ret_column, sluice_error *err)
{
    const load_wide_type *records = find_records(c, type);
    const st_type_def *node = c->holder->type;
    const st_property *property = &node->properties[type->edge ? node->key[0] : column];

    PF_TRY(st_column_builder_new(&(st_column_spec){property->name, .type = property->type, .nullable = true},
                                 ret_builder, err));
    for (size_t i = records->first; i < records->end; i++)
        PF_TRY(st_append_datum(*ret_builder, find_cell(&c->job->wide->records.items[i], type, column), err));
    st_builder_view(*ret_builder, ret_column);
    return SLUICE_OK;
}

/* The records of a wide load are few, so all are read. */
static sluice_status visit_records(comparison *c, const key_source *source, bool only_new, key_fn *each,
                                   sluice_error *err)
{
    const load_wide_type *records = find_records(c, source->type);
    const uint32_t count = source->plan->count;
    st_column_builder *builders[ST_KEY_LEAVES_MAX + 1] = {0};
    key_cursor cursor = {.plan = source->plan, .rule = source->rule, .key.count = count};
    wk_key *key = &cursor.key;
    st_column ids;
    sluice_status status = SLUICE_OK;

    for (uint32_t i = 0; i < count; i++) {
        PF_GOTO(status, done,
                collect_column(c, source->type, source->plan->columns[i], &builders[i], &key->storage[i], err));
        key->columns[i] = &key->storage[i];
    }
    if (only_new)
        PF_GOTO(status, done, collect_column(c, source->type, source->type->key[0], &builders[count], &ids, err));
    for (; key->row < records->end - records->first; key->row++) {
        bool is_stored = false;
        if (only_new)
            PF_GOTO(status, done,
                    st_table_find_key(c->holder->reader, (const st_column *[]){&ids}, 1, key->row, &is_stored,
                                      &(uint32_t){0}, &(uint64_t){0}, err));
        if (!is_stored)
            PF_GOTO(status, done, visit_row(c, &cursor, each, err));
    }
done:
    for (uint32_t i = 0; i <= count; i++)
        st_column_builder_free(builders[i]);
    return status;
}

static bool is_named(const comparison *c, const st_type_def *type)
{
    return c->job->wide ? find_records(c, type) != NULL : load_is_named(c->job, type);
}

/* Either a sample of the input's new keys, or all of its keys. */
static sluice_status visit_input(comparison *c, key_source source, bool only_new, key_fn *each, sluice_error *err)
{
    bool is_complete;

    if (!is_named(c, source.type))
        return SLUICE_OK;
    if (c->job->wide)
        return visit_records(c, &source, only_new, each, err);
    source.rows = only_new ? c->job->plan.added : &c->job->catalogue;
    c->credit = SAMPLE_RUN;
    return visit_sample(c, &source, only_new ? NEW_KEYS_MAX : ALL_KEYS, each, &is_complete, err);
}

static sluice_status visit_places(comparison *c, const st_row_set *places, key_fn *each, sluice_error *err)
{
    const uint64_t most = *c->keyless > KEYLESS_MAX ? STORED_KEYS_MIN : DELETED_MAX;
    st_row_iterator rows = {.set = places};
    key_cursor cursor = {.plan = &c->holder->key, .rule = rule_of_holder(c)};
    sluice_status status = SLUICE_OK;
    uint64_t place;

    PF_TRY(wk_side_of_base(c->base, c->holder->type, &cursor.side, err));
    for (uint64_t i = 0; i < most && status == SLUICE_OK && st_row_next(&rows, &place); i++)
        status = visit_key(c, &cursor, place, each, err);
    wk_side_close(cursor.side);
    return status;
}

/* ---- finding pairs ---- */

static sluice_status keep_text(comparison *c, wk_name text, kept_text *ret_kept, sluice_error *err)
{
    *ret_kept = (kept_text){c->texts.length, text.length};
    PF_TRY(pf_buffer_append(&c->texts, text.text, text.length, err));
    return pf_buffer_append(&c->texts, "", 1, err);
}

static wk_name text_of(const comparison *c, kept_text kept)
{
    return (wk_name){(const char *)c->texts.data + kept.start, kept.length};
}

static bool is_same_text(wk_name one, wk_name other)
{
    return one.length == other.length && (one.length == 0 || memcmp(one.text, other.text, one.length) == 0);
}

/* *ret_at: the first new key with this canonical form, unless that is `key` itself; otherwise PF_NO_POSITION. */
static sluice_status find_twin(comparison *c, wk_name key, uint64_t *ret_form, size_t *ret_at, sluice_error *err)
{
    PF_TRY(wk_hash_form(&c->speller, key, WK_CANONICAL_FORM, ret_form, err));
    *ret_at = pf_number_map_find(&c->added_by_canonical, *ret_form);
    if (*ret_at != PF_NO_POSITION && is_same_text(key, text_of(c, c->added.items[*ret_at])))
        *ret_at = PF_NO_POSITION;
    return SLUICE_OK;
}

static sluice_status note_added(comparison *c, wk_name key, sluice_error *err)
{
    kept_text kept;
    uint64_t form;
    size_t twin;

    if (c->texts.length > TEXT_BYTES_MAX)
        return SLUICE_OK;
    PF_TRY(wk_hash_form(&c->speller, key, WK_FOLDED_FORM, &form, err));
    PF_TRY(pf_number_map_add(&c->added_by_form, form, c->added.count, err));
    PF_TRY(find_twin(c, key, &form, &twin, err));
    PF_TRY(pf_number_map_add(&c->added_by_canonical, form, c->added.count, err));
    PF_TRY(keep_text(c, key, &kept, err));
    if (twin != PF_NO_POSITION && c->stored_rows > 0) {
        const key_pair pair = {kept, c->added.items[twin], .are_twins = true, .is_in_input = true};
        PF_TRY(PF_ARRAY_PUSH(&c->pairs, err, pair));
    }
    return PF_ARRAY_PUSH(&c->added, err, kept);
}

static sluice_status match_stored(comparison *c, wk_name key, sluice_error *err)
{
    uint64_t form, normal[2];
    size_t twin;

    PF_TRY(wk_hash_form(&c->speller, key, WK_FOLDED_FORM, &form, err));
    const size_t at = pf_number_map_find(&c->added_by_form, form);
    if (at == PF_NO_POSITION || c->texts.length > 2 * (size_t)TEXT_BYTES_MAX)
        return SLUICE_OK;
    const uint64_t exact = pf_xxh64_of(key.text, key.length);
    PF_TRY(find_twin(c, key, &form, &twin, err));
    const bool has_twin = twin != PF_NO_POSITION;
    key_pair pair = {.added = c->added.items[has_twin ? twin : at], .are_twins = has_twin};
    if (pf_number_map_find(&c->pairs_by_stored, exact) != PF_NO_POSITION || is_same_text(key, text_of(c, pair.added)))
        return SLUICE_OK;
    PF_TRY(wk_hash_form(&c->speller, key, WK_NORMAL_FORM, &normal[0], err));
    PF_TRY(wk_hash_form(&c->speller, text_of(c, pair.added), WK_NORMAL_FORM, &normal[1], err));
    pair.needs_folding = normal[0] != normal[1];
    PF_TRY(keep_text(c, key, &pair.stored, err));
    PF_TRY(pf_number_map_add(&c->pairs_by_stored, exact, c->pairs.count, err));
    return PF_ARRAY_PUSH(&c->pairs, err, pair);
}

static sluice_status probe_spelling(comparison *c, wk_name key, sluice_error *err)
{
    c->value.length = c->found.count = 0;
    PF_TRY(st_canonical_datum(ST_STRING, (st_datum){key.text, key.length}, &c->value, err));
    PF_TRY(st_rule_find_in(c->rule, c->holder->reader, st_bytes_of(&c->value), &c->found, err));
    return c->found.count > 0 ? match_stored(c, key, err) : SLUICE_OK;
}

static sluice_status probe_spellings(comparison *c, kept_text added, wk_usual first, wk_usual end, sluice_error *err)
{
    uint64_t last = 0;

    for (wk_usual usual = first; usual < end; usual++) {
        PF_TRY(wk_spell_as_usual(&c->speller, text_of(c, added), usual, &c->usual, err));
        const wk_name spelled = {(const char *)c->usual.data, c->usual.length};
        if (spelled.length == 0 || is_same_text(spelled, text_of(c, added)))
            continue;
        const uint64_t hash = pf_xxh64_of(spelled.text, spelled.length);
        if (hash != last)
            PF_TRY(probe_spelling(c, spelled, err));
        last = hash;
    }
    return SLUICE_OK;
}

static bool is_odd(wk_name key)
{
    for (size_t i = 0; i < key.length; i++)
        if ((uint8_t)key.text[i] >= 0x80)
            return true;
    return wk_bare_form(key).length < key.length;
}

/* A small input beside a large graph would hardly meet the sample. */
static sluice_status probe_usual_spellings(comparison *c, sluice_error *err)
{
    const size_t step = c->added.count / PROBED_PLAIN + 1;

    for (size_t i = 0, odd = 0; i < c->added.count; i++) {
        const kept_text added = c->added.items[i];
        if (i % step != 0 && (odd >= PROBED_ODD || !is_odd(text_of(c, added))))
            continue;
        odd += i % step != 0;
        PF_TRY(probe_spellings(c, added, WK_BARE, WK_USUALS, err));
    }
    return SLUICE_OK;
}

static uint64_t choose_sample_size(const comparison *c)
{
    const wk_catalogue *staged = &c->job->catalogue;
    uint64_t most = STORED_KEYS_MIN;

    if (c->job->wide)
        most += STORED_PER_ROW * c->job->wide->records.count;
    for (uint32_t i = 0; i < staged->count && most < STORED_KEYS_MAX; i++)
        for (const key_holder *holder = c->holders.items; holder < end_of_holders(c); holder++)
            if (staged->items[i].table == holder->type->table)
                most += STORED_PER_ROW * staged->items[i].add.fragment.rows;
    return most < STORED_KEYS_MAX ? most : STORED_KEYS_MAX;
}

static sluice_status match_sample(comparison *c, uint64_t most, sluice_error *err)
{
    bool is_complete;

    PF_TRY(visit_stored(c, most, match_stored, &is_complete, err));
    return is_complete || c->rule->count > 1 ? SLUICE_OK : probe_usual_spellings(c, err);
}

/* The input has every stored key that has not vanished, so only twins matter among those. */
static sluice_status match_synced(comparison *c, sluice_error *err)
{
    PF_TRY(visit_places(c, c->holder->vanished, match_stored, err));
    const size_t lacked = c->pairs.count;
    for (size_t i = 0, odd = 0; c->rule->count == 1 && i < c->added.count && odd < PROBED_ODD; i++)
        if (is_odd(text_of(c, c->added.items[i]))) {
            PF_TRY(probe_spellings(c, c->added.items[i], WK_COMPOSED, WK_DECOMPOSED + 1, err));
            odd++;
        }
    for (size_t i = lacked; i < c->pairs.count; i++)
        c->pairs.items[i].is_in_input = true;
    return SLUICE_OK;
}

/* ---- ruling pairs out ---- */

static sluice_status note_in_input(comparison *c, wk_name key, sluice_error *err)
{
    const size_t at = pf_number_map_find(&c->pairs_by_stored, pf_xxh64_of(key.text, key.length));

    (void)err;
    if (at != PF_NO_POSITION)
        c->pairs.items[at].is_in_input = true;
    return SLUICE_OK;
}

/* An import lists only those endpoints as nodes that the graph lacks, so the edges count too. They name no unique values. */
static sluice_status search_input(comparison *c, sluice_error *err)
{
    const key_holder *holder = c->holder;
    st_rule unscoped = *c->rule; /* a row that updates a node need not repeat its labels */
    const st_schema *schema = c->schema;

    unscoped.scope = (st_scope){.type = holder->type->name};
    const key_source nodes = {holder->type, &holder->key, .rule = rule_of_holder(c) ? &unscoped : NULL};
    PF_TRY(visit_input(c, nodes, false, note_in_input, err));
    if (holder->key.use != ST_RUN_KEY)
        return SLUICE_OK;
    for (const st_type_def *edge = schema->types; edge < schema->types + schema->type_count; edge++)
        for (uint32_t end = 0; edge->edge && end < 2; end++) {
            const wk_run_plan endpoint = {.columns = {end}, .count = 1};
            if (&schema->types[end ? edge->to : edge->from] == holder->type)
                PF_TRY(visit_input(c, (key_source){edge, .plan = &endpoint}, false, note_in_input, err));
        }
    return SLUICE_OK;
}

static sluice_status note_stored_form(comparison *c, wk_name key, sluice_error *err)
{
    uint64_t form;

    PF_TRY(wk_hash_form(&c->speller, key, WK_FOLDED_FORM, &form, err));
    c->stored_sampled++;
    return pf_number_map_add(&c->stored_forms, form, 0, err);
}

static bool is_pair(const key_pair *pair, bool folded)
{
    return pair->needs_folding == folded && (pair->are_twins || !pair->is_in_input);
}

static size_t count_pairs(const comparison *c, bool folded)
{
    size_t count = 0;

    for (size_t i = 0; i < c->pairs.count; i++)
        count += is_pair(&c->pairs.items[i], folded);
    return count;
}

/* A new key meets a stored one by chance about as often as a stored key meets another. */
static sluice_status is_folding_chance(comparison *c, bool *ret_is_chance, sluice_error *err)
{
    const size_t pairs = count_pairs(c, true);
    bool is_complete;

    c->credit = SAMPLE_RUN;
    if (pairs > 0 && c->stored_sampled == 0)
        for (c->holder = c->holders.items; c->holder < end_of_holders(c); c->holder++)
            PF_TRY(visit_stored(c, NEW_KEYS_MAX, note_stored_form, &is_complete, err));
    const uint64_t repeated = c->stored_sampled - c->stored_forms.count;
    const double expected = repeated ? (double)c->added.count * (double)repeated / (double)c->stored_sampled : 0;
    *ret_is_chance = (double)pairs <= CHANCE_FACTOR * expected + (expected >= CHANCE_OF_ONE);
    return SLUICE_OK;
}

static sluice_status count_telling_pairs(comparison *c, size_t *ret_count, sluice_error *err)
{
    bool is_chance = false;

    PF_TRY(is_folding_chance(c, &is_chance, err));
    *ret_count = count_pairs(c, false) + (is_chance ? 0 : count_pairs(c, true));
    return SLUICE_OK;
}

/* ---- the message ---- */

static sluice_status show_key(comparison *c, const key_pair *pair, kept_text kept, char ret_shown[WK_ESCAPED_ROOM],
                              sluice_error *err)
{
    char shown[WK_SHOWN_ROOM];

    c->text.length = 0;
    PF_TRY(pf_buffer_append(&c->text, text_of(c, kept).text, kept.length + 1, err));
    for (size_t i = 0; i < kept.length && c->rule->count > 1; i++)
        if (c->text.data[i] == '\0')
            c->text.data[i] = ',';
    if (pair->needs_folding)
        (void)wk_shown(c->text.data, kept.length, ret_shown);
    else /* they may look alike */
        (void)wk_escape_shown(wk_shown(c->text.data, kept.length, shown), ret_shown);
    return SLUICE_OK;
}

static const char *choose_remedy(wk_name added, wk_name stored)
{
    if (is_same_text(wk_strip_padding(added), stored))
        return "in CSV, --trim removes the padding outside quotes";
    if (added.length == stored.length + 2 && added.text[0] == '\'' &&
        is_same_text((wk_name){added.text + 1, stored.length}, stored))
        return "in CSV, --quote \"'\" removes the quotes";
    return "if they are the same, restore the stored spelling in the input";
}

static const char *name_scope(const st_rule *rule)
{
    if (rule->kind == ST_RULE_KEY)
        return rule->home;
    return rule->scope.type ? rule->scope.type : rule->scope.labels[0];
}

/* Shows the first pair, and one that needs folding only if there is no other. A line that does not fit is omitted. */
static sluice_status report(comparison *c, size_t count, sluice_error *err)
{
    char added[WK_ESCAPED_ROOM], stored[WK_ESCAPED_ROOM], others[64] = "";
    const bool folded = count_pairs(c, false) == 0;
    const key_pair *pair = c->pairs.items;

    while (!is_pair(pair, folded))
        pair++;
    PF_TRY(show_key(c, pair, pair->added, added, err));
    PF_TRY(show_key(c, pair, pair->stored, stored, err));
    if (count > 1)
        (void)snprintf(others, sizeof others, " (likewise at least %zu more)", count - 1);
    const size_t used = strlen(c->job->respelled), room = sizeof c->job->respelled - used;
    char *line = c->job->respelled + used;
    int length;
    if (pair->is_in_input)
        length = snprintf(line, room,
                          "%s: the new key %s is the same text as the key %s in another Unicode normalization, but "
                          "names another node%s; if they are the same, use one spelling in the input and the graph\n",
                          name_scope(c->rule), added, stored, others);
    else
        length = snprintf(line, room,
                          "%s: the new key %s differs only in spelling from the stored key %s, which the input lacks, "
                          "but names another node%s; %s\n",
                          name_scope(c->rule), added, stored, others,
                          choose_remedy(text_of(c, pair->added), text_of(c, pair->stored)));
    /* A key and a constraint on it find the same pair. */
    if (length < 0 || (size_t)length >= room || strstr(c->job->respelled, line) != line)
        c->job->respelled[used] = '\0';
    return SLUICE_OK;
}

/* ---- one comparison ---- */

static bool may_refuse(load_job *job)
{
    return load_given(job)->spec->options->review.approve != NULL;
}

static sluice_status open_holder(const comparison *c, key_holder *holder, sluice_error *err)
{
    const load_job *job = c->job;
    const co_load_options *options = job->spec->options;

    const bool syncs_types = options->mode == CO_LOAD_SYNC && !options->where && job->scoped.count == 0;
    if (syncs_types && !job->wide && load_is_named(job, holder->type))
        holder->vanished = load_sync_of(job, holder->type)->vanished;
    PF_TRY(st_snapshot_count(c->base, holder->type, &holder->rows, err));
    return st_table_reader_get(c->base, holder->type->table, &holder->reader, err);
}

static sluice_status add_reads(const key_holder *holder, co_write *write, sluice_error *err)
{
    const st_type_def *type = holder->type;
    co_read read = {CO_READ_ROW, {.table = type->table, .property = type->properties[type->key[0]].id, .whole = true}};

    PF_TRY(co_read_set_add(&write->reads, &read, err));
    for (uint32_t i = 0; holder->key.use != ST_RUN_KEY && i < holder->key.count; i++) { /* an update can change these */
        read =
            (co_read){CO_READ_ROW,
                      {.table = type->table, .property = type->properties[holder->key.columns[i]].id, .whole = true}};
        PF_TRY(co_read_set_add(&write->reads, &read, err));
    }
    return SLUICE_OK;
}

static sluice_status compare_keys(comparison *c, co_write *write, sluice_error *err)
{
    load_job *job = c->job;
    size_t count = 0;
    bool is_sampled = false;

    for (size_t i = 0; i < c->holders.count; i++) {
        PF_TRY(open_holder(c, &c->holders.items[i], err));
        is_sampled |= !c->holders.items[i].vanished;
        c->stored_rows += c->holders.items[i].rows;
    }
    if (c->stored_rows == 0 && !(is_sampled && may_refuse(job))) /* otherwise, that there is none is a read too */
        return SLUICE_OK;
    for (c->holder = c->holders.items; c->holder < end_of_holders(c); c->holder++) {
        const key_source added = {c->holder->type, &c->holder->key, .rule = rule_of_holder(c)};
        PF_TRY(visit_input(c, added, true, note_added, err));
    }
    if (c->added.count == 0)
        return SLUICE_OK;
    const uint64_t most = choose_sample_size(c);
    c->credit = SAMPLE_RUN;
    for (c->holder = c->holders.items; c->holder < end_of_holders(c); c->holder++) {
        const st_row_set *vanished = c->holder->vanished;
        if (!vanished && may_refuse(job)) /* a sync of the whole type has read every row */
            PF_TRY(add_reads(c->holder, write, err));
        PF_TRY(vanished ? match_synced(c, err) : match_sample(c, most, err));
    }
    PF_TRY(count_telling_pairs(c, &count, err));
    if (count > 0 && is_sampled) {
        for (c->holder = c->holders.items; c->holder < end_of_holders(c); c->holder++)
            PF_TRY(search_input(c, err));
        PF_TRY(count_telling_pairs(c, &count, err));
    }
    return count > 0 ? report(c, count, err) : SLUICE_OK;
}

static void free_comparison(comparison *c)
{
    PF_ARRAY_FREE(&c->holders);
    PF_ARRAY_FREE(&c->added);
    PF_ARRAY_FREE(&c->pairs);
    pf_number_map_free(&c->added_by_form);
    pf_number_map_free(&c->added_by_canonical);
    pf_number_map_free(&c->pairs_by_stored);
    pf_number_map_free(&c->stored_forms);
    pf_buffer_free(&c->texts);
    pf_buffer_free(&c->text);
    pf_buffer_free(&c->usual);
    pf_buffer_free(&c->value);
    PF_ARRAY_FREE(&c->layout);
    PF_ARRAY_FREE(&c->found);
    wk_speller_free(&c->speller);
}

/* ---- all keys and constraints ---- */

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
    *ret_key = (wk_run_plan){.use = is_key && !has_others ? ST_RUN_KEY : ST_RUN_UNIQUE};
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
    const st_snapshot *base = c->base;
    const st_schema *schema = st_snapshot_view(base)->schema;
    bool has_input = false, has_text = false;

    for (uint32_t t = 0; (t = st_rule_next_type(base, c->rule, t)) < schema->type_count; t++) {
        key_holder holder = {.type = st_schema_find_table(c->schema, schema->types[t].table)};
        if (!holder.type || !choose_columns(c->rule, holder.type, &holder.key))
            continue;
        has_input = has_input || is_named(c, holder.type);
        has_text = has_text || may_have_text(c->rule, holder.type);
        PF_TRY(PF_ARRAY_PUSH(&c->holders, err, holder));
        while (c->layout.count < holder.type->property_count)
            PF_TRY(PF_ARRAY_PUSH(&c->layout, err, (st_column){0}));
    }
    *ret_matters = has_input && has_text;
    return SLUICE_OK;
}

static sluice_status examine_constraint(comparison *c, co_write *write, sluice_error *err)
{
    bool matters = false;

    sluice_status status = list_holders(c, &matters, err);
    if (status == SLUICE_OK && matters)
        status = compare_keys(c, write, err);
    free_comparison(c);
    return status;
}

static bool constrains_nodes(const st_rule *rule)
{
    if (rule->kind == ST_RULE_KEY)
        return true;
    return rule->kind == ST_RULE_UNIQUE && !rule->scope.edges && (rule->scope.type || rule->scope.count > 0);
}

static bool checks_spelling(load_job *job)
{
    const co_load_mode mode = job->spec->options->mode;
    return load_given(job)->spec->options->checks_spelling && mode != CO_LOAD_OVERWRITE && mode != CO_LOAD_DELETE;
}

sluice_status load_find_respelled(load_job *job, co_write *write, sluice_error *err)
{
    const st_schema *stored = st_snapshot_view(write->base)->schema;
    const st_schema *schema = job->wide ? stored : job->payload.schema;
    pf_number_map wide_types = {0};
    uint64_t keyless = 0;
    sluice_status status = SLUICE_OK;

    PF_ASSERT((job->wide || write->base == job->plan.base) && !job->respelled[0]);
    if (!checks_spelling(job))
        return SLUICE_OK;
    for (size_t i = 0; job->wide && i < job->wide->types.count && status == SLUICE_OK; i++)
        status = pf_number_map_add(&wide_types, job->wide->types.items[i].table, i, err);
    for (uint32_t i = 0; i < stored->rule_count && status == SLUICE_OK; i++) {
        comparison c = {job, &stored->rules[i], write->base, schema, &wide_types, .keyless = &keyless};
        if (constrains_nodes(c.rule))
            status = examine_constraint(&c, write, err);
    }
    pf_number_map_free(&wide_types);
    return status;
}
