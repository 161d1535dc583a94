/*
 * The values that a sync would lose with rows that have no key (load_sync.h).
 *
 * Such a row changes by being deleted and inserted. A vanished row that has values which the sync should keep is a *holder*.
 * An added row with a holder's endpoints may be its new version. Nodes have none, so any added one may be.
 *
 *   | stored edges between the endpoints | added rows | result                                                  |
 *   | any                                | 0          | the holder is deleted                                   |
 *   | 1                                  | 1          | they are *paired*: the row updates it, as in a sync by label |
 *   | otherwise, and for nodes           |            | nothing tells which is which, so its values are reported |
 *
 * In a sync of several files, the report also treats a row as a holder if a record may set its value to null by lacking it. That is
 * right only if the added row's own file has the member, which the caller judges.
 *
 * The caller also needs the number of values that each part of a file clears. A value counts only if its holder is *matched* with one
 * added row: the two are paired, or they are equal in the columns that every part gives and in the members of `_extra` that every
 * record gives. Any other holder may simply have been deleted.
 *
 * The leader does all of this, at a cost that follows the vanished and added rows. It leaves the pairs in a list for the workers.
 */
#include "adapters/load/sync/load_sync.h"
#include "platform/check.h"
#include "platform/digest.h"
#include "store/arrow/bits.h"
#include "store/read/row_cursor.h"
#include "store/read/semi_join.h"
#include "store/schema/equality.h"
#include <stdio.h>

typedef struct input_link { /* in a list of the inputs that have added rows with some endpoints */
    uint32_t input;
    size_t next; /* 1 + its position, or 0 */
} input_link;

typedef struct pair_rows {  /* the rows with the endpoints of a holder */
    uint64_t holder, added; /* the place of one of each */
    uint64_t stored_count, added_count;
    size_t inputs; /* the first link, as input_link.next */
} pair_rows;

typedef struct keyless {
    const load_job *job;
    const load_sync_type *sync;
    wk_given by_all; /* the columns that all records give */
    uint64_t records;
    st_properties stored;
    wk_emptied *emptied; /* NULL: nothing is noted */
    wk_emptied *nulled;  /* likewise, for the values of holders that an absent member replaces */
    bool notes_kept;     /* values too, and not only cleared ones */
    wk_diff ends;        /* its fingerprints cover only the endpoints, and the label of a shared type */
    st_row_set *holders, *added, *chosen;
    PF_ARRAY(pair_rows) pairs;
    pf_number_map positions; /* in `pairs`, by fingerprint */
    PF_ARRAY(input_link) links;
    pf_number_map inputs;          /* pair_rows.inputs by the place of a chosen row; only with `nulled` */
    pf_number_map matches;         /* the input of the added row, by the place of a matched holder */
    bool is_matching;              /* `ends` covers the common values too, and each added row has a link */
    pf_number_map noted;           /* hashes of a list of several inputs, a property and labels */
    const wk_catalogue *catalogue; /* of `added` */
    wk_origin_cursor origins;      /* in it */
} keyless;

static sluice_status open_keyless(load_job *job, keyless *k, sluice_error *err)
{
    const wk_diff *diff = &k->sync->diff;
    const st_type_def *type = diff->type;
    const uint32_t ends = type->edge ? 2 : 0;
    st_extent *skipped;

    k->job = job;
    k->records = diff->staged.starts[diff->staged.fragments];
    k->stored = st_properties_of(type);
    PF_TRY(load_sync_find_lacking(job, type, LOAD_SOME_RECORD, &k->by_all.absent, err));
    PF_TRY(PF_ARENA_NEW(&job->plan.arena, skipped, (size_t)ends + type->property_count + 1, err));
    for (uint32_t column = ends; column < ends + type->property_count; column++)
        if (!type->edge || (int)column != k->stored.label_column)
            skipped[column] = ST_ALL_ROWS;
    k->ends = *diff;
    k->ends.kept = skipped;
    k->ends.filter = NULL;
    PF_TRY(st_row_set_new(&k->holders, err));
    PF_TRY(st_row_set_new(&k->added, err));
    return st_row_set_new(&k->chosen, err);
}

static void close_keyless(keyless *k)
{
    st_properties_free(&k->stored);
    st_row_set_free(k->holders);
    st_row_set_free(k->added);
    st_row_set_free(k->chosen);
    free(k->pairs.items);
    free(k->links.items);
    pf_number_map_free(&k->positions);
    pf_number_map_free(&k->inputs);
    pf_number_map_free(&k->matches);
    pf_number_map_free(&k->noted);
    pf_unmap(&k->origins.order);
}

/* ---- holders ---- */

/* Could a stored row have a property that some record lacks? For the report, a member of a given `_extra` counts too. */
static bool may_have_holders(const keyless *k)
{
    const st_type_def *type = k->stored.type;
    const uint32_t columns = (type->edge ? 2 : 0) + type->property_count;

    for (uint32_t i = 0; i < (columns + 7) / 8; i++)
        if (k->by_all.absent[i] != 0)
            return true;
    return k->emptied && st_type_spills(type);
}

static bool has_default(const st_properties *row, const st_named *property)
{
    float room;

    if (!st_named_in_column(row, property))
        return false;
    const st_datum usual = st_value_datum(&st_named_definition(row, property)->default_value, &room);
    return usual.bytes && st_canonical_equal(usual, st_column_datum(&row->columns[property->column], row->row));
}

/* Notes the value for each input that may have the row's new version, and counts it for the input of its match. */
static sluice_status note_nulled(keyless *k, uint64_t place, const st_named *property, sluice_error *err)
{
    const size_t first = pf_number_map_find(&k->inputs, place), match = pf_number_map_find(&k->matches, place);
    const st_datum labels = st_properties_labels(&k->stored);

    PF_ALWAYS(first != PF_NO_POSITION && first > 0);
    if (match != PF_NO_POSITION) {
        wk_emptied_set_input(k->nulled, (uint32_t)match);
        PF_TRY(wk_emptied_note(k->nulled, &k->stored, property, err));
    }
    if (k->links.items[first - 1].next > 0) { /* all nodes share one list, which may have thousands of inputs */
        const uint64_t parts[] = {first, pf_xxh64_of(property->name, property->length),
                                  labels.bytes ? pf_xxh64_of(labels.bytes, labels.length) : 0};
        const uint64_t hash = pf_xxh64_of(parts, sizeof parts);
        if (pf_number_map_find(&k->noted, hash) != PF_NO_POSITION)
            return SLUICE_OK;
        PF_TRY(pf_number_map_add(&k->noted, hash, 0, err));
    }
    for (size_t at = first; at > 0; at = k->links.items[at - 1].next) {
        wk_emptied_set_input(k->nulled, k->links.items[at - 1].input);
        const wk_emptied_entry uncounted = {
            property->column, {property->name, property->length}, labels, k->nulled->source, .rows = 0};
        PF_TRY(wk_emptied_put(k->nulled, &uncounted, err));
    }
    return SLUICE_OK;
}

static sluice_status judge_value(keyless *k, uint64_t place, const st_named *property, sluice_error *err)
{
    const uint64_t as_member = wk_tally_records(&k->sync->members, property);

    if (as_member == k->records || wk_gives(&k->by_all, property) || has_default(&k->stored, property))
        return SLUICE_OK;
    const bool is_kept = wk_keeps(k->sync->diff.keep, &k->stored, property, &k->by_all);
    const bool is_member = wk_replaces_member(&k->stored, property, &k->by_all);
    const bool may_be_null = k->sync->keep.is_sparse || is_member;
    const bool is_cleared = !is_kept && !(may_be_null && wk_gives(&k->sync->diff.given, property));
    const bool is_nulled = !is_kept && !is_cleared && k->nulled;
    const bool is_lost_if_replaced = is_kept || is_nulled || (is_cleared && is_member && k->emptied);
    if (is_lost_if_replaced && !k->notes_kept)
        return st_row_set_add(k->holders, place, err);
    if (is_nulled)
        return note_nulled(k, place, property, err);
    if (!k->emptied || !(is_kept || is_cleared))
        return SLUICE_OK;
    return wk_emptied_note(k->emptied, &k->stored, property, err);
}

static sluice_status judge_row(keyless *k, st_row_cursor *cursor, uint64_t place, sluice_error *err)
{
    st_properties *row = &k->stored;

    PF_TRY(st_row_cursor_load(cursor, place, err));
    PF_TRY(st_properties_read(row, cursor->columns, cursor->row, err));
    for (st_named property = {0}; st_properties_next(row, &property);)
        PF_TRY(judge_value(k, place, &property, err));
    if (!st_properties_labels(row).bytes)
        return SLUICE_OK;
    const st_named labels = st_properties_column(row, (uint32_t)row->label_column);
    return judge_value(k, place, &labels, err);
}

static sluice_status judge_rows(keyless *k, const st_row_set *places, sluice_error *err)
{
    st_row_cursor cursor = {.reader = k->sync->diff.reader};
    st_row_iterator rows = {.set = places};
    uint64_t row_bytes = 0;
    sluice_status status = SLUICE_OK;

    for (uint64_t place; status == SLUICE_OK && st_row_next(&rows, &place);) {
        status = judge_row(k, &cursor, place, err);
        st_reader_limit_unpacked(cursor.reader, (uint32_t)(place >> 32), &row_bytes);
    }
    st_row_cursor_close(&cursor);
    return status;
}

/* ---- rows with the same endpoints ---- */

static pair_rows *find_pair(const keyless *k, const wk_diff_row *row)
{
    const size_t at = pf_number_map_find(&k->positions, row->print.low);
    return at == PF_NO_POSITION ? NULL : &k->pairs.items[at];
}

static sluice_status add_holder(void *context, const wk_diff_row *row, sluice_error *err)
{
    keyless *k = context;

    if (find_pair(k, row))
        return SLUICE_OK;
    PF_TRY(pf_number_map_add(&k->positions, row->print.low, k->pairs.count, err));
    return PF_ARRAY_PUSH(&k->pairs, err, (pair_rows){.holder = row->place});
}

static sluice_status count_added(void *context, const wk_diff_row *row, sluice_error *err)
{
    keyless *k = context;
    pair_rows *pair = find_pair(k, row);

    if (!pair)
        return SLUICE_OK;
    pair->added = row->place;
    pair->added_count++;
    if (!k->nulled)
        return SLUICE_OK;
    wk_origin origin;
    PF_TRY(wk_origin_cursor_find(&k->origins, k->catalogue, row->place, &origin, err));
    const uint32_t input = load_origin_of(k->job, origin.chunk, origin.record).input;
    if (!k->is_matching && pair->inputs > 0 && k->links.items[pair->inputs - 1].input == input)
        return SLUICE_OK;
    PF_TRY(PF_ARRAY_PUSH(&k->links, err, (input_link){input, pair->inputs}));
    pair->inputs = k->links.count;
    return SLUICE_OK;
}

static sluice_status count_stored(void *context, const wk_diff_row *row, sluice_error *err)
{
    pair_rows *pair = find_pair(context, row);

    (void)err;
    if (pair)
        pair->stored_count++;
    return SLUICE_OK;
}

static sluice_status choose_replaced(void *context, const wk_diff_row *row, sluice_error *err)
{
    keyless *k = context;
    const pair_rows *pair = find_pair(k, row);

    if (pair->added_count == 0)
        return SLUICE_OK;
    if (k->nulled)
        PF_TRY(pf_number_map_add(&k->inputs, row->place, pair->inputs, err));
    return st_row_set_add(k->chosen, row->place, err);
}

/* Sets `chosen` to the holders that one of the `added` rows of this catalogue may replace. */
static sluice_status find_replaced(keyless *k, const wk_catalogue *catalogue, sluice_error *err)
{
    st_table_reader *reader = k->sync->diff.reader;

    k->catalogue = catalogue;
    PF_TRY(wk_diff_each_row(&k->ends, reader, NULL, k->holders, add_holder, k, err));
    PF_TRY(wk_diff_each_row(&k->ends, NULL, catalogue, k->added, count_added, k, err));
    return wk_diff_each_row(&k->ends, reader, NULL, k->holders, choose_replaced, k, err);
}

/* ---- pairing ---- */

void load_sync_pairs_name(const load_job *job, const st_type_def *type, char ret_name[WK_SPOOL_NAME])
{
    (void)snprintf(ret_name, WK_SPOOL_NAME, "changes-%u-pairs-%td", job->plan.number,
                   type - job->payload.schema->types);
}

static sluice_status add_change(void *added, const wk_event *event, sluice_error *err)
{
    return st_row_set_add(added, wk_row_code(event->item, event->position), err);
}

static bool is_paired(const pair_rows *pair)
{
    return pair->stored_count == 1 && pair->added_count == 1;
}

static sluice_status count_parallel(keyless *k, sluice_error *err)
{
    st_table_reader *reader = k->sync->diff.reader;
    st_row_set *neighbours = NULL;

    PF_TRY(st_row_set_new(&neighbours, err));
    sluice_status status =
        st_semi_join((st_join_side){reader, .use = ST_RUN_FROM}, (st_join_side){reader, k->chosen, .use = ST_RUN_FROM},
                     (st_watch){0}, neighbours, err);
    if (status == SLUICE_OK)
        status = wk_diff_each_row(&k->ends, reader, NULL, neighbours, count_stored, k, err);
    st_row_set_free(neighbours);
    return status;
}

static sluice_status write_pairs(const load_job *job, const keyless *k, sluice_error *err)
{
    char name[WK_SPOOL_NAME];
    wk_events list;

    load_sync_pairs_name(job, k->stored.type, name);
    PF_TRY(wk_events_begin(&job->runner.spool, name, &list, err));
    for (const pair_rows *pair = k->pairs.items; pair < k->pairs.items + k->pairs.count; pair++) {
        if (!is_paired(pair))
            continue;
        const wk_event event = {.item = (uint32_t)(pair->added >> 32),
                                .position = (uint32_t)pair->added,
                                .has_other = true,
                                .other_in_base = true,
                                .other_item = (uint32_t)(pair->holder >> 32),
                                .other_position = (uint32_t)pair->holder};
        const sluice_status status = wk_events_add(&list, &event, err);
        if (status != SLUICE_OK) {
            wk_events_abandon(&list);
            return status;
        }
    }
    return wk_events_end(&list, err);
}

static sluice_status each_change(const load_job *job, const load_sync_type *sync, wk_event_fn *each, void *context,
                                 sluice_error *err)
{
    for (uint32_t join = 0, joins = wk_diff_joins(&sync->diff); join < joins; join++) {
        char name[WK_SPOOL_NAME];
        bool found = false;
        load_sync_changes_name(job, sync->first_join + join, name);
        PF_TRY(wk_events_each(&job->runner.spool, name, each, context, &found, err));
        if (!found)
            return load_sync_fail_without_list(name, err);
    }
    return SLUICE_OK;
}

static sluice_status pair_edges(load_job *job, keyless *k, sluice_error *err)
{
    PF_TRY(open_keyless(job, k, err));
    if (may_have_holders(k))
        PF_TRY(judge_rows(k, k->sync->vanished, err));
    if (st_row_set_count(k->holders) == 0)
        return SLUICE_OK;
    PF_TRY(each_change(job, k->sync, add_change, k->added, err));
    PF_TRY(find_replaced(k, &job->catalogue, err));
    if (st_row_set_count(k->chosen) == 0)
        return SLUICE_OK;
    PF_TRY(count_parallel(k, err));
    return write_pairs(job, k, err);
}

sluice_status load_sync_pair_edges(load_job *job, const load_sync_type *sync, sluice_error *err)
{
    keyless k = {.sync = sync};

    const sluice_status status = pair_edges(job, &k, err);
    close_keyless(&k);
    return status;
}

/* ---- matching ---- */

/* Extends the fingerprints of `ends` to the values that a row still has if its part has lost a member. */
static sluice_status cover_common_values(load_job *job, keyless *k, sluice_error *err)
{
    const st_type_def *type = k->stored.type;
    const uint32_t columns = (type->edge ? 2 : 0) + type->property_count;
    load_given_columns given;
    st_extent *skipped;

    PF_TRY(load_sync_find_given(job, type, &given, err));
    PF_TRY(PF_ARENA_NEW(&job->plan.arena, skipped, (size_t)columns + 1, err));
    for (uint32_t column = 0; column < columns; column++) {
        bool is_common = true;
        for (uint32_t i = 0; i < job->spec->input_count && is_common; i++)
            is_common = given.rows[i] == 0 || st_bit(load_columns_of_input(&given, i), column);
        const bool is_covered = is_common || (int)column == st_properties_holder(&k->stored).column;
        skipped[column] = is_covered ? k->sync->diff.kept[column] : k->ends.kept[column];
    }
    k->ends.kept = skipped;
    k->ends.member_quorum = k->records;
    return SLUICE_OK;
}

/* Matches a holder with an equal added row that no other holder has taken. */
static sluice_status take_match(void *context, const wk_diff_row *row, sluice_error *err)
{
    keyless *k = context;
    pair_rows *pair = find_pair(k, row);

    if (pair->inputs == 0 || pf_number_map_find(&k->matches, row->place) != PF_NO_POSITION)
        return SLUICE_OK;
    const input_link link = k->links.items[pair->inputs - 1];
    pair->inputs = link.next;
    return pf_number_map_add(&k->matches, row->place, link.input, err);
}

/* Sets `matches` for the chosen holders. It follows find_replaced, and overwrites `pairs`. */
static sluice_status match_holders(load_job *job, keyless *k, sluice_error *err)
{
    st_table_reader *reader = k->sync->diff.reader;

    if (k->stored.type->edge)
        PF_TRY(count_parallel(k, err));
    for (const pair_rows *pair = k->pairs.items; pair < k->pairs.items + k->pairs.count; pair++)
        if (is_paired(pair))
            PF_TRY(pf_number_map_add(&k->matches, pair->holder, k->links.items[pair->inputs - 1].input, err));
    k->pairs.count = 0;
    pf_number_map_free(&k->positions);
    k->positions = (pf_number_map){0};
    k->is_matching = true;
    PF_TRY(cover_common_values(job, k, err));
    PF_TRY(wk_diff_each_row(&k->ends, reader, NULL, k->chosen, add_holder, k, err));
    PF_TRY(wk_diff_each_row(&k->ends, NULL, k->catalogue, k->added, count_added, k, err));
    return wk_diff_each_row(&k->ends, reader, NULL, k->chosen, take_match, k, err);
}

/* ---- the report ---- */

static sluice_status list_inserted(keyless *k, const wk_catalogue *written, sluice_error *err)
{
    for (uint32_t i = 0; i < written->count; i++) {
        const wk_staged *item = &written->items[i];
        if (item->table != k->stored.type->table || item->updates)
            continue;
        for (uint64_t row = 0; row < item->add.fragment.rows; row++)
            if (!load_row_sets_has(written->dead, i, row))
                PF_TRY(st_row_set_add(k->added, wk_row_code(i, row), err));
    }
    return SLUICE_OK;
}

static sluice_status note_losses(load_job *job, keyless *k, sluice_error *err)
{
    PF_TRY(open_keyless(job, k, err));
    if (may_have_holders(k))
        PF_TRY(judge_rows(k, k->sync->vanished, err));
    if (st_row_set_count(k->holders) == 0)
        return SLUICE_OK;
    PF_TRY(list_inserted(k, job->plan.added, err));
    PF_TRY(find_replaced(k, job->plan.added, err));
    if (k->nulled && st_row_set_count(k->chosen) > 1)
        PF_TRY(match_holders(job, k, err));
    k->notes_kept = true;
    return judge_rows(k, k->chosen, err);
}

sluice_status load_sync_note_replaced(load_job *job, const load_sync_type *sync, wk_emptied *emptied,
                                      wk_emptied *nulled, sluice_error *err)
{
    keyless k = {.sync = sync, .emptied = emptied, .nulled = job->spec->input_count > 1 ? nulled : NULL};

    const sluice_status status = note_losses(job, &k, err);
    close_keyless(&k);
    return status;
}
