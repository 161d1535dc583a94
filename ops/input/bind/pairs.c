/*
 * The phase `pair`: rows that claim the same relationship or unique value, which may lie in any chunks (binder.h).
 *
 *   | claims of                     | correction                                                                             |
 *   | a unique value, when skipping | the first element keeps it, and rows of others are rejected                            |
 *   | a new edge, in an upsert      | all get the id of the first, so the loader folds them                                  |
 *   | new edges, in a sync          | each gets a parallel id                                                                |
 *   | stored edges, in a sync       | a row is the stored edge with its values. The others are new, and lose nothing to them |
 *
 * So the order of parallel relationships in an input does not matter. A single row for a single stored edge needs no correction.
 *
 * Inputs with more properties are paired first, since a row with fewer may also equal the relationship that one of theirs means.
 * Of several relationships with its values, a row takes the one that the fewest inputs have a row for, and then the one with
 * the fewest properties that other inputs give.
 *
 * The value of a new property is not hashed. A row that has one is paired last, and only if that leaves no choice, since a guess could
 * move a kept value to another relationship.
 *
 * A task's result names the properties that a sync loses because it replaces a parallel relationship by a new one.
 */
#include "adapters/load/sync/load_sync.h"
#include "ops/input/bind/binder.h"
#include "store/format/mix.h"
#include "store/rules/rule_check.h"
#include "store/schema/row_properties.h"

/* ---- claims of unique values ---- */

/* The validator would fail the whole load for a duplicate that no probe of the loader finds. */
static bool is_claimed(const bind_state *binder, const st_rule *rule)
{
    const st_type_def *type = binder->element.type;

    if (binder->mode == CO_LOAD_DELETE || (type && type->edge && !st_has_generated_key(type)))
        return false;
    return !type || binder->input->spread[bind_rule_number(binder, rule)] || !st_rule_is_declared(rule, type);
}

sluice_status bind_refuse_stored_duplicate(bind_state *binder, sluice_error *err)
{
    for (size_t i = 0; i < binder->input->rules.count; i++) {
        const st_rule *rule = binder->input->rules.items[i];
        bind_element other = {0};
        bind_search search = {binder, .result = &other};
        sluice_error cause = {0};
        if (!is_claimed(binder, rule))
            continue;
        binder->task->summary.checks_values = true;
        PF_TRY(bind_read_unique(binder, rule, err));
        const sluice_status status =
            binder->value.length ? bind_search_value(&search, rule, st_bytes_of(&binder->value), &(bool){0}, err)
                                 : SLUICE_OK;
        const bool is_other = other.type && !(binder->element.type && bind_is_same(&other, &binder->element));
        pf_buffer_free(&other.key);
        PF_TRY(status);
        if (!is_other)
            continue;
        const sluice_status code = st_fail_duplicate(rule, st_bytes_of(&binder->value), &cause);
        return BIND_REFUSE(binder, code, cause.hint, "%s", cause.text);
    }
    return SLUICE_OK;
}

/* Equal for the rows of one element. */
static uint64_t hash_element(const bind_state *binder)
{
    const bind_element *element = &binder->element;

    if (binder->group)
        return binder->group;
    if (element->key.length > 0)
        return pf_xxh64_of(element->key.data, element->key.length) + element->type->table;
    return element->type && !bind_has_id(element->type)
               ? binder->row
               : st_mix(element->id) + (element->type ? element->type->table : 0);
}

sluice_status bind_claim_value(bind_state *binder, const st_rule *rule, sluice_error *err)
{
    binder->value.length = 0;
    if (!binder->is_doomed && is_claimed(binder, rule))
        PF_TRY(bind_read_unique(binder, rule, err));
    if (binder->value.length == 0)
        return SLUICE_OK;
    bind_entry claim = bind_entry_of(binder->value.data, binder->value.length);
    claim.hash += rule->digest;
    claim.kind = BIND_CLAIMS_VALUE;
    claim.rule = bind_rule_number(binder, rule) & BIND_NO_RULE;
    claim.place = binder->row;
    claim.key = hash_element(binder);
    return bind_list_add(&binder->task->lists[BIND_CLAIMS], claim, err);
}

/* ---- corrections ---- */

static sluice_status add_correction(bind_state *binder, const bind_entry *claim, bind_fix kind, bind_entry fix,
                                    sluice_error *err)
{
    fix.hash = st_mix(claim->place);
    fix.check = 0;
    fix.kind = kind & 0xF;
    return bind_list_add(&binder->task->lists[BIND_CORRECTIONS], fix, err);
}

static bind_input *input_of(const bind_state *binder, const bind_entry *claim)
{
    return &binder->inputs[bind_piece_of(binder, claim->place)->input];
}

static sluice_status reject_duplicates(bind_state *binder, bind_entries claims, sluice_error *err)
{
    for (const bind_entry *claim = claims.items + 1; claim < claims.items + claims.count; claim++)
        if (claim->key != claims.items->key)
            PF_TRY(add_correction(binder, claim, BIND_FIX_DUPLICATE, (bind_entry){.rule = claim->rule}, err));
    return SLUICE_OK;
}

static sluice_status join_repeats(bind_state *binder, bind_entries claims, sluice_error *err)
{
    for (const bind_entry *claim = claims.items + 1; claim < claims.items + claims.count; claim++)
        if (claim->key != claims.items->key)
            PF_TRY(add_correction(binder, claim, BIND_FIX_NEW_ID, (bind_entry){.key = claims.items->key}, err));
    return SLUICE_OK;
}

/* ---- parallel relationships ---- */

/* Their endpoints do not identify them, so their ids must not record a pattern (store/schema/pattern_ids.h). */
static sluice_status separate_parallels(bind_state *binder, bind_entries claims, sluice_error *err)
{
    for (const bind_entry *claim = claims.items; claim < claims.items + claims.count; claim++) {
        const uint64_t id = bind_parallel_edge_id(binder, input_of(binder, claim), claim->place);
        PF_TRY(add_correction(binder, claim, BIND_FIX_NEW_ID, (bind_entry){.key = id}, err));
    }
    return SLUICE_OK;
}

typedef struct candidate {
    uint64_t hash; /* of its table and values */
    const bind_entry *entry;
    /* Of a stored relationship: */
    uint32_t demand;        /* the sets of rows, as pair_rows takes them, that have one with its values */
    uint32_t given;         /* its properties that those sets give, whatever the values */
    bool is_left_by_chance; /* a row with its values took another one, which differs in a property that the row lacks */
} candidate;
typedef PF_ARRAY(candidate) candidates;

typedef struct unpaired_rows { /* of one input, which took no stored relationship */
    const bind_input *input;
    uint32_t flags; /* of any of them */
} unpaired_rows;

typedef struct pairing {
    PF_ARRAY(bind_input *) inputs; /* one for each set of columns among the claims */
    candidates stored, rows;       /* the first has those that no row has taken */
    PF_ARRAY(unpaired_rows) unpaired;
    bool has_new_property; /* some claim has that flag */
    load_emptied_lines emptied;
} pairing;

static int compare_candidates(const void *left, const void *right)
{
    const candidate *a = left, *b = right;

    if (a->hash != b->hash)
        return a->hash < b->hash ? -1 : 1;
    if (a->demand != b->demand)
        return a->demand < b->demand ? -1 : 1;
    if (a->given != b->given)
        return a->given < b->given ? -1 : 1;
    return (a->entry > b->entry) - (a->entry < b->entry);
}

/* `stored` is NULL for a new relationship. */
static sluice_status settle_row(bind_state *binder, const bind_entry *claim, const bind_entry *stored,
                                sluice_error *err)
{
    const bool was_stored = claim->kind == BIND_CLAIMS_THE_ONLY;

    if (was_stored == (stored != NULL))
        return SLUICE_OK;
    if (binder->limits_shares)
        PF_TRY(bind_count_remaining(binder, stored ? 1 : -1, err));
    if (stored)
        return add_correction(
            binder, claim, claim->rule & BIND_IS_LOOKALIKE ? BIND_FIX_STORED_VALUES : BIND_FIX_STORED_ID, *stored, err);
    const uint64_t id = bind_parallel_edge_id(binder, binder->input, claim->place);
    return add_correction(binder, claim, BIND_FIX_NEW_ID, (bind_entry){.key = id}, err);
}

static sluice_status note_unpaired(const bind_state *binder, const bind_entry *claim, pairing *all, sluice_error *err)
{
    const bind_input *input = input_of(binder, claim);

    for (size_t i = 0; i < all->unpaired.count; i++)
        if (all->unpaired.items[i].input == input) {
            all->unpaired.items[i].flags |= claim->rule;
            return SLUICE_OK;
        }
    return PF_ARRAY_PUSH(&all->unpaired, err, (unpaired_rows){input, claim->rule});
}

/* In a sorted list. */
static bool has_equal(const candidates *all, const candidate *one)
{
    return (one > all->items && one[-1].hash == one->hash) ||
           (one + 1 < all->items + all->count && one[1].hash == one->hash);
}

/* Lists the rows that have these flags and the columns of the current input, which decide which values count. If there are any, it
 * sorts them and the stored relationships by those values. */
static sluice_status sort_candidates(bind_state *binder, bind_entries claims, uint32_t flags, pairing *all,
                                     sluice_error *err)
{
    const bool of_lookalikes = flags & BIND_IS_LOOKALIKE;

    all->rows.count = 0;
    for (const bind_entry *claim = claims.items; claim < claims.items + claims.count; claim++)
        if ((claim->rule & (BIND_IS_LOOKALIKE | BIND_HAS_NEW_PROPERTY)) == flags &&
            (all->inputs.count == 1 || input_of(binder, claim)->columns_hash == binder->input->columns_hash))
            PF_TRY(PF_ARRAY_PUSH(&all->rows, err, (candidate){claim->key + claim->type, .entry = claim}));
    if (all->rows.count == 0)
        return SLUICE_OK;

    for (candidate *each = all->stored.items; each < all->stored.items + all->stored.count; each++) {
        uint64_t scanned = 0;
        st_element row;
        PF_TRY(bind_stored_row(binder, each->entry, &row, err));
        PF_TRY(bind_hash_stored(binder, row, of_lookalikes ? BIND_HASH_INDIRECT : BIND_HASH_GIVEN, &each->hash, err));
        if (of_lookalikes)
            PF_TRY(bind_hash_scanned(binder, row, &scanned, err));
        each->hash += scanned + each->entry->type;
    }
    PF_ARRAY_SORT(&all->stored, compare_candidates);
    PF_ARRAY_SORT(&all->rows, compare_candidates);
    return SLUICE_OK;
}

/* A step for candidates that sort_candidates has prepared with these flags. */
typedef sluice_status pairing_step(bind_state *binder, uint32_t flags, pairing *all, sluice_error *err);

static sluice_status count_demand(bind_state *binder, uint32_t flags, pairing *all, sluice_error *err)
{
    candidate *stored = all->stored.items, *end = stored + all->stored.count;

    (void)flags;
    for (candidate *each = stored; each < end; each++) {
        st_element element;
        PF_TRY(bind_stored_row(binder, each->entry, &element, err));
        PF_TRY(bind_count_given(binder, element, &each->given, err));
    }
    for (const candidate *row = all->rows.items; row < all->rows.items + all->rows.count; row++)
        for (; stored < end && stored->hash <= row->hash; stored++)
            stored->demand += stored->hash == row->hash;
    return SLUICE_OK;
}

/* A row takes `taken`. If it might as well take the next one, that one inherits the doubt. */
static sluice_status note_choice(bind_state *binder, candidate *taken, const candidate *end, sluice_error *err)
{
    uint64_t hashes[2];

    if (taken + 1 == end || taken[1].hash != taken->hash || taken[1].demand != taken->demand ||
        taken[1].given != taken->given)
        return SLUICE_OK;
    for (int i = 0; i < 2; i++) {
        st_element row;
        PF_TRY(bind_stored_row(binder, taken[i].entry, &row, err));
        PF_TRY(bind_hash_stored(binder, row, BIND_HASH_EVERY_PROPERTY, &hashes[i], err));
    }
    taken[1].is_left_by_chance |= taken->is_left_by_chance || hashes[0] != hashes[1];
    return SLUICE_OK;
}

static bool is_only_choice(const pairing *all, const candidate *row, const candidate *stored)
{
    return !has_equal(&all->rows, row) && !has_equal(&all->stored, stored) && !stored->is_left_by_chance;
}

static sluice_status pair_rows(bind_state *binder, uint32_t flags, pairing *all, sluice_error *err)
{
    candidate *stored = all->stored.items, *end = stored + all->stored.count, *left = stored;

    for (const candidate *row = all->rows.items; row < all->rows.items + all->rows.count; row++) {
        while (stored < end && stored->hash < row->hash)
            *left++ = *stored++;
        const bool is_paired = stored < end && stored->hash == row->hash &&
                               (!(flags & BIND_HAS_NEW_PROPERTY) || is_only_choice(all, row, stored));
        if (is_paired && all->has_new_property)
            PF_TRY(note_choice(binder, stored, end, err));
        if (!is_paired)
            PF_TRY(note_unpaired(binder, row->entry, all, err));
        PF_TRY(settle_row(binder, row->entry, is_paired ? stored++->entry : NULL, err));
    }
    while (stored < end)
        *left++ = *stored++;
    all->stored.count = (size_t)(left - all->stored.items);
    return SLUICE_OK;
}

/* The input of an unpaired row that lacks the property, or NULL. If other rows have it, that means null, unless it may be kept. */
static const bind_input *find_lacking(const pairing *all, const st_named *property, bool may_be_kept)
{
    for (size_t i = 0; i < all->unpaired.count; i++) {
        const unpaired_rows *rows = &all->unpaired.items[i];
        if (bind_row_lacks(rows->input, rows->flags, property) &&
            (may_be_kept || !bind_has_name(rows->input, property)))
            return rows->input;
    }
    return NULL;
}

static bool has_default(const st_properties *row, const st_named *property)
{
    float room;

    if (!st_named_in_column(row, property))
        return false;
    const st_datum usual = bind_find_default(row->type, property->name, &room).datum;
    return usual.bytes && st_canonical_equal(usual, st_column_datum(&row->columns[property->column], row->row));
}

/* The unpaired row may be this relationship with a changed value. It gets none of the values that its input lacks. */
static sluice_status note_lost_properties(bind_state *binder, const bind_entry *stored, pairing *all, sluice_error *err)
{
    st_element element;

    PF_TRY(bind_stored_row(binder, stored, &element, err));
    st_properties row = st_properties_of(element.reader->type);
    st_row_cursor cursor = {.reader = element.reader};
    sluice_status status;

    PF_GOTO(status, done, st_row_cursor_load(&cursor, element.place, err));
    PF_GOTO(status, done, st_properties_read(&row, cursor.columns, cursor.row, err));
    for (st_named property = {0}; st_properties_next(&row, &property);) {
        const bind_input *input = find_lacking(all, &property, binder->job->options.keep_count > 0);
        const st_datum name = {property.name, property.length};
        if (input && !has_default(&row, &property))
            PF_GOTO(status, done, load_emptied_add_named(&all->emptied, input->source, name, err));
    }
    st_reader_limit_unpacked(element.reader, (uint32_t)(element.place >> 32), &binder->row_bytes);
done:
    st_properties_free(&row);
    free(cursor.columns);
    return status;
}

static int compare_inputs(const void *left, const void *right)
{
    const bind_input *a = *(bind_input *const *)left, *b = *(bind_input *const *)right;
    const uint32_t of_a = bind_count_hashed(a), of_b = bind_count_hashed(b);

    if (of_a != of_b)
        return of_a > of_b ? -1 : 1;
    return (a > b) - (a < b);
}

static sluice_status list_inputs(const bind_state *binder, bind_entries claims, pairing *all, sluice_error *err)
{
    all->inputs.count = 0;
    all->has_new_property = false;
    for (const bind_entry *claim = claims.items; claim < claims.items + claims.count; claim++) {
        bind_input *input = input_of(binder, claim);
        size_t at = all->inputs.count;
        all->has_new_property |= (claim->rule & BIND_HAS_NEW_PROPERTY) != 0;
        while (at > 0 && all->inputs.items[at - 1]->columns_hash != input->columns_hash)
            at--;
        if (at == 0)
            PF_TRY(PF_ARRAY_PUSH(&all->inputs, err, input));
    }
    PF_ARRAY_SORT(&all->inputs, compare_inputs);
    return SLUICE_OK;
}

static sluice_status visit_rows(bind_state *binder, bind_entries claims, uint32_t flags, pairing_step *step,
                                pairing *all, sluice_error *err)
{
    PF_TRY(sort_candidates(binder, claims, flags, all, err));
    return all->rows.count > 0 ? step(binder, flags, all, err) : SLUICE_OK;
}

/* Rows with a new property come last. */
static sluice_status visit_inputs(bind_state *binder, bind_entries claims, pairing_step *step, pairing *all,
                                  sluice_error *err)
{
    for (uint32_t flags = 0; flags <= BIND_HAS_NEW_PROPERTY; flags += BIND_HAS_NEW_PROPERTY)
        for (size_t i = 0; i < all->inputs.count; i++) {
            binder->input = all->inputs.items[i];
            PF_TRY(visit_rows(binder, claims, flags, step, all, err));
            PF_TRY(visit_rows(binder, claims, flags | BIND_IS_LOOKALIKE, step, all, err));
        }
    return SLUICE_OK;
}

static sluice_status pair_parallels(bind_state *binder, bind_entries claims, pairing *all, sluice_error *err)
{
    const bind_entries group = bind_index_find(&binder->indexes[BIND_STORED_EDGES], claims.items);

    PF_TRY(bind_log_sought(binder, claims.items->hash + BIND_PAIRED, err));
    all->stored.count = 0;
    all->unpaired.count = 0;
    for (size_t i = 0; i < group.count; i++)
        PF_TRY(PF_ARRAY_PUSH(&all->stored, err, (candidate){.entry = &group.items[i]}));
    PF_TRY(list_inputs(binder, claims, all, err));
    if (all->inputs.count > 1)
        PF_TRY(visit_inputs(binder, claims, count_demand, all, err));
    PF_TRY(visit_inputs(binder, claims, pair_rows, all, err));
    for (size_t i = 0; binder->mode == CO_LOAD_SYNC && all->unpaired.count > 0 && i < all->stored.count; i++)
        PF_TRY(note_lost_properties(binder, all->stored.items[i].entry, all, err));
    return imp_check_in(binder->job, err);
}

/* ---- the task ---- */

static sluice_status settle_claims(bind_state *binder, bind_entries claims, pairing *all, sluice_error *err)
{
    if (claims.items->kind == BIND_CLAIMS_VALUE)
        return reject_duplicates(binder, claims, err);
    if (binder->mode == CO_LOAD_UPSERT)
        return join_repeats(binder, claims, err);
    if (claims.items->kind == BIND_CLAIMS_EDGE)
        return separate_parallels(binder, claims, err);
    return pair_parallels(binder, claims, all, err);
}

static sluice_status settle_partition(bind_state *binder, sluice_error *err)
{
    const bind_exchange lists = bind_lists_of(binder, BIND_CLAIMS);
    pairing all = {0};
    bind_table table;

    PF_TRY(bind_index_get(binder, BIND_STORED_EDGES, err));
    sluice_status status = bind_table_gather(&lists, binder->task->number, &table, err);
    for (uint32_t first = 0, end; status == SLUICE_OK && first < table.count; first = end) {
        const bind_entry *claim = &table.entries[first];
        for (end = first + 1; end < table.count && bind_entries_match(claim, &table.entries[end]);)
            end++;
        if (end - first > 1 || claim->kind == BIND_CLAIMS_ONE_OF)
            status = settle_claims(binder, (bind_entries){claim, end - first}, &all, err);
    }
    if (status == SLUICE_OK)
        status = co_put(&binder->task->result, all.emptied.text.data, all.emptied.text.length, err);
    bind_table_free(&table);
    load_emptied_free(&all.emptied);
    free(all.stored.items);
    free(all.rows.items);
    free(all.inputs.items);
    free(all.unpaired.items);
    return status;
}

static sluice_status run_pair(void *context, co_task *task, sluice_error *err)
{
    return bind_task_run(context, task, task->index, settle_partition, err);
}

const co_task_phase bind_pair_phase = {"pair", run_pair, .id = 115, .input = &bind_binding_input,
                                       .after = load_after_result};
