/*
 * Receipts: the commits themselves. A look-up goes through the records of the active segment, newest first, then
 * the table that its opening record carries of the segments before: so it costs the same however long the history is.
 * Nearly every operation is a new one, and a filter that the handle keeps up with the log says so without reading.
 * Receipts that have left the table are sought in closed segments (receipt_window.h), and lasting ids in the ledger (ledger.h).
 */
#include "platform/check.h"
#include "platform/clock.h"
#include "store/log/horizon.h"
#include "store/state/commit_edit.h"
#include "store/state/ledger.h"
#include "store/state/manifest.h"
#include "store/state/receipt_window.h"
#include <stdlib.h>
#include <string.h>

sluice_status st_opening_read(st_log *log, st_opening *ret_opening, st_receipt_table *ret_table, sluice_error *err)
{
    st_record record = {0};
    st_attachments attachments = {0};
    const void *bytes = NULL;
    size_t length = 0;
    sluice_status status;
    PF_GOTO(status, done,
            ret_table ? st_log_read_opening(log, &record, err) : st_log_read_opening_manifest(log, &record, err));
    PF_GOTO(status, done, st_opening_decode(&record, ret_opening, &attachments, err));
    if (ret_table) {
        PF_GOTO(status, done, st_attachment_get(&record, &attachments, ret_opening->receipts, &bytes, &length, err));
        PF_GOTO(status, done, st_receipts_decode(bytes, length, ret_table, err));
        status = st_unrecorded_inherit(&ret_opening->unrecorded, log, ret_table, err);
        if (status != SLUICE_OK)
            st_receipts_free(ret_table);
    }
done:
    if (status != SLUICE_OK)
        st_opening_free(ret_opening);
    st_attachments_free(&attachments);
    st_record_free(&record);
    return status;
}

/* ---- noted ones ---- */

#define NOTED 2048u /* generations of a handle: about what a segment of small ones holds */

typedef struct noted_receipts { /* of one generation */
    uint64_t incarnation, number;
    pf_sha256 digest;
    st_receipt *items;
    uint32_t count;
} noted_receipts;

typedef struct noted_table {
    size_t used; /* later entries were never handed out, so a short command does not touch their pages */
    noted_receipts entries[NOTED];
} noted_table;

static void release_noted(void *data)
{
    noted_table *all = data;
    for (size_t i = 0; i < all->used; i++)
        free(all->entries[i].items);
    free(all);
}

static noted_receipts *place_of(st_graph *graph, uint64_t incarnation, uint64_t number)
{
    noted_table *all = st_graph_keep(graph, ST_KEPT_RECEIPTS, sizeof(*all), release_noted);
    size_t at = (size_t)((incarnation + number) % NOTED);
    if (!all)
        return NULL;
    if (at >= all->used)
        all->used = at + 1;
    return &all->entries[at];
}

void st_receipts_note(st_graph *graph, const st_generation *generation, const pf_sha256 *digest)
{
    noted_receipts *place = place_of(graph, generation->incarnation, generation->number);
    if (!place)
        return;
    st_receipt *items = calloc(generation->commit_count ? generation->commit_count : 1, sizeof(*items));
    uint32_t count = 0;
    for (uint32_t i = 0; items && i < generation->commit_count; i++)
        if (!pf_id_is_nil(&generation->commits[i].operation))
            items[count++] = st_receipt_of(generation, i);
    free(place->items);
    *place = (noted_receipts){generation->incarnation, generation->number, *digest, items, count};
}

/* The opening record has the receipts of earlier segments, as far as they have not expired. */
static void release_earlier_notes(st_graph *graph, const st_log *log)
{
    noted_table *all = st_graph_kept(graph, ST_KEPT_RECEIPTS)->data;
    const uint64_t incarnation = st_log_incarnation(log), base = st_log_base(log);
    for (size_t i = 0; all && i < all->used; i++) {
        noted_receipts *noted = &all->entries[i];
        if (noted->incarnation == incarnation && noted->number <= base) {
            free(noted->items);
            *noted = (noted_receipts){0};
        }
    }
}

/* NULL: not at hand. */
static const noted_receipts *find_noted(st_graph *graph, st_log *log, uint64_t number)
{
    const pf_sha256 *digest = st_log_recent_digest(log, number);
    const noted_receipts *place = digest ? place_of(graph, st_log_incarnation(log), number) : NULL;
    bool is_it = place && place->items && place->number == number && place->incarnation == st_log_incarnation(log) &&
                 pf_sha256_equal(&place->digest, digest);
    return is_it ? place : NULL;
}

static sluice_status collect_noted(const noted_receipts *noted, st_receipt_table *table, sluice_error *err)
{
    for (uint32_t i = 0; i < noted->count; i++)
        PF_TRY(st_receipts_add(table, &noted->items[i], err));
    return SLUICE_OK;
}

static sluice_status collect(const st_generation *generation, st_receipt_table *table, sluice_error *err)
{
    for (uint32_t i = 0; i < generation->commit_count; i++) {
        st_receipt receipt = st_receipt_of(generation, i);
        if (!pf_id_is_nil(&receipt.operation))
            PF_TRY(st_receipts_add(table, &receipt, err));
    }
    return SLUICE_OK;
}

/* Adds the receipts of the generations (from, until]. */
static sluice_status collect_range(st_graph *graph, st_log *log, uint64_t from, uint64_t until, st_receipt_table *table,
                                   sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    for (uint64_t number = from; number < until && status == SLUICE_OK;) {
        st_record record = {0};
        st_generation generation = {0};
        const noted_receipts *noted = find_noted(graph, log, ++number);
        const st_generation *kept = noted ? NULL : st_record_kept(graph, log, number);
        if (noted || kept) {
            status = noted ? collect_noted(noted, table, err) : collect(kept, table, err);
            continue;
        }
        status = st_log_read(log, number, &record, err);
        if (status == SLUICE_OK)
            status = st_generation_decode(&record, &generation, err);
        if (status == SLUICE_OK)
            status = collect(&generation, table, err);
        st_generation_free(&generation);
        st_record_free(&record);
    }
    return status;
}

sluice_status st_receipts_advance(st_graph *graph, st_log *log, const st_view *head, st_opening *ret_before,
                                  st_receipt_table *ret_table, sluice_error *err)
{
    PF_TRY(st_opening_read(log, ret_before, ret_table, err));
    PF_TRY(collect_range(graph, log, ret_before->number, head->generation, ret_table, err));
    return st_unrecorded_advance(&ret_before->unrecorded, log, head, ret_table, err);
}

/* Walks the unrecorded ids of the active opening record, if any of them may have left its table. */
static sluice_status walk_unrecorded(st_graph *graph, st_log *log, st_unrecorded unrecorded, const pf_id *operation,
                                     st_receipt_fn *each, void *context, sluice_error *err)
{
    st_view *head = NULL;

    if (unrecorded.first == 0 || unrecorded.due_us != 0)
        return SLUICE_OK;
    PF_TRY(st_view_load(graph, log, false, &head, err));
    sluice_status status = st_unrecorded_subtract(&unrecorded, log, head, err);
    st_view_free(head);
    if (status == SLUICE_OK)
        status = st_unrecorded_walk(log, &unrecorded, operation, each, context, err);
    if (status == SLUICE_CORRUPT)
        pf_hint(err, ST_LEDGER_HINT);
    return status;
}

/* ---- operations that have none ---- */

#define FILTER_BITS   (1u << 20) /* with four for each of 22,000 operations, one new one in 24,000 is looked up */
#define FILTER_PROBES 4u
#define FILTERS       4u /* logs of a handle */

/* A Bloom filter over the operations that a look-up would find: those of one segment's table, its unrecorded ids, and
 * those of the generations behind it. It goes on into later segments, whose tables hold no others, while all of these
 * generations must still have their receipts. */
typedef struct operation_filter {
    uint64_t incarnation, segment;  /* segment 0: of none */
    uint64_t base, number;          /* it has generations (base, number], */
    pf_sha256 digest;               /* the last of them with this digest */
    int64_t floor_us;               /* of the table */
    int64_t base_us;                /* the time of `base` */
    uint64_t added;                 /* operations since */
    uint64_t released;              /* the notes up to this generation */
    int64_t forgotten_us, ahead_us; /* as in st_unrecorded */
    bool has_unrecorded;            /* false until an id that may be lasting is looked up, since no other needs them */
    uint8_t bits[FILTER_BITS / 8];
} operation_filter;

static uint32_t bit_of(pf_xxh128 hash, uint32_t probe)
{
    return (uint32_t)((hash.low + probe * (hash.high | 1)) % FILTER_BITS);
}

static void filter_add(operation_filter *filter, const pf_id *operation)
{
    filter->added++;
    pf_xxh128 hash = pf_xxh128_of(operation->bytes, sizeof(operation->bytes));
    for (uint32_t i = 0; i < FILTER_PROBES; i++)
        filter->bits[bit_of(hash, i) / 8] |= (uint8_t)(1u << bit_of(hash, i) % 8);
}

static bool filter_may_have(const operation_filter *filter, const pf_id *operation)
{
    pf_xxh128 hash = pf_xxh128_of(operation->bytes, sizeof(operation->bytes));
    for (uint32_t i = 0; i < FILTER_PROBES; i++)
        if ((filter->bits[bit_of(hash, i) / 8] & (1u << bit_of(hash, i) % 8)) == 0)
            return false;
    return true;
}

static sluice_status filter_add_receipt(void *filter, const st_receipt *receipt, sluice_error *err)
{
    (void)err;
    filter_add(filter, &receipt->operation);
    return SLUICE_OK;
}

static sluice_status filter_begin(operation_filter *filter, st_graph *graph, st_log *log, const pf_id *operation,
                                  sluice_error *err)
{
    st_receipt_table table = {0};
    st_opening opening = {0};
    sluice_status status = SLUICE_OK;

    PF_TRY(st_opening_read(log, &opening, &table, err));
    memset(filter->bits, 0, sizeof(filter->bits));
    filter->segment = st_log_end(log).segment;
    filter->base = filter->number = opening.number;
    filter->floor_us = table.floor_us;
    for (uint32_t i = 0; i < table.count; i++)
        filter_add(filter, &table.items[i].operation);
    filter->base_us = opening.head_time_us;
    filter->forgotten_us = opening.unrecorded.forgotten_us;
    filter->ahead_us = opening.unrecorded.ahead_us;
    filter->has_unrecorded = st_may_be_lasting(operation, filter->ahead_us);
    if (filter->has_unrecorded)
        status = walk_unrecorded(graph, log, opening.unrecorded, NULL, filter_add_receipt, filter, err);
    filter->added = 0;
    filter->incarnation = 0;
    if (status == SLUICE_OK)
        filter->incarnation = st_log_incarnation(log);
    st_opening_free(&opening);
    st_receipts_free(&table);
    return status;
}

static sluice_status filter_add_next(operation_filter *filter, st_graph *graph, st_log *log, sluice_error *err)
{
    uint64_t number = filter->number + 1;
    const noted_receipts *noted = find_noted(graph, log, number);
    st_record record = {0};
    pf_id operation;

    if (noted) {
        for (uint32_t i = 0; i < noted->count; i++)
            filter_add(filter, &noted->items[i].operation);
        filter->digest = noted->digest;
    } else {
        PF_TRY(st_log_read(log, number, &record, err));
        for (size_t offset = 0; st_manifest_next_operation(&record, &offset, &operation);)
            filter_add(filter, &operation);
        filter->digest = record.own;
        st_record_free(&record);
    }
    filter->number = number;
    return SLUICE_OK;
}

static bool filter_is_of(const operation_filter *filter, st_log *log)
{
    if (filter->incarnation != st_log_incarnation(log))
        return false;
    if (filter->number == filter->base)
        return filter->segment == st_log_end(log).segment;
    const pf_sha256 *digest = st_log_recent_digest(log, filter->number);
    return digest && pf_sha256_equal(digest, &filter->digest);
}

static sluice_status filter_follow(operation_filter *filter, st_graph *graph, st_log *log, sluice_error *err)
{
    while (filter->number < st_log_end(log).number)
        PF_TRY(filter_add_next(filter, graph, log, err));
    return SLUICE_OK;
}

/* Does it say of this operation's expiry what the newest table would, whose floor may have risen up to `base_us`? */
static bool filter_knows_floor(const operation_filter *filter, const st_log *log, const pf_id *operation)
{
    return filter->segment == st_log_end(log).segment ||
           (filter->added <= ST_RECEIPTS_MAX && filter->base_us > pf_wall_us() - ST_RECEIPTS_AGE_US &&
            !filter_may_have(filter, operation) &&
            (!pf_id_is_generated(operation) || pf_id_time_ms(operation) > filter->base_us / 1000));
}

static void release_filters(void *data)
{
    operation_filter **all = data;
    for (uint32_t i = 0; i < FILTERS; i++)
        free(all[i]);
    free(all);
}

/* The handle's filter of this log, up to its end. */
static sluice_status filter_of(st_graph *graph, st_log *log, const pf_id *operation, operation_filter **ret_filter,
                               sluice_error *err)
{
    operation_filter **all =
        st_graph_keep(graph, ST_KEPT_OPERATIONS, FILTERS * sizeof(operation_filter *), release_filters);

    if (!all)
        return pf_fail_memory(err);
    operation_filter **filter = all + st_log_incarnation(log) % FILTERS;
    if (!*filter)
        *filter = calloc(1, sizeof(**filter));
    if (!*filter)
        return pf_fail_memory(err);
    const bool needs_unrecorded = st_may_be_lasting(operation, (*filter)->ahead_us);
    const bool good = filter_is_of(*filter, log) && ((*filter)->has_unrecorded || !needs_unrecorded);
    if (good)
        PF_TRY(filter_follow(*filter, graph, log, err));
    if (!good || !filter_knows_floor(*filter, log, operation)) {
        PF_TRY(filter_begin(*filter, graph, log, operation, err));
        PF_TRY(filter_follow(*filter, graph, log, err));
    }
    if ((*filter)->released != st_log_base(log))
        release_earlier_notes(graph, log);
    (*filter)->released = st_log_base(log);
    *ret_filter = *filter;
    return SLUICE_OK;
}

/* ---- looking one up ---- */

#define TRIES_MAX 3u

/* Looks in one record. Decodes it only when the operation's id occurs in it. */
static sluice_status look_in_record(st_log *log, uint64_t number, const pf_id *operation, bool *ret_found,
                                    st_receipt *ret_receipt, sluice_error *err)
{
    st_record record = {0};
    st_generation generation = {0};
    sluice_status status = st_log_read_lineage(log, number, &record, err);
    if (status == SLUICE_OK && st_manifest_mentions(&record, operation)) {
        status = st_generation_decode(&record, &generation, err);
        for (uint32_t i = 0; i < generation.commit_count; i++) {
            if (pf_id_equal(&generation.commits[i].operation, operation)) {
                *ret_found = true;
                *ret_receipt = st_receipt_of(&generation, i);
            }
        }
    }
    st_generation_free(&generation);
    st_record_free(&record);
    return status;
}

static void look_in_table(const st_receipt_table *table, const pf_id *operation, bool *ret_found,
                          st_receipt *ret_receipt)
{
    for (uint32_t i = 0; i < table->count && !*ret_found; i++) {
        if (pf_id_equal(&table->items[i].operation, operation)) {
            *ret_found = true;
            *ret_receipt = table->items[i];
        }
    }
}

static sluice_status take_receipt(void *into, const st_receipt *receipt, sluice_error *err)
{
    (void)err;
    *(st_receipt *)into = *receipt;
    return SLUICE_OK;
}

/* Looks wherever the filter has its ids from. */
static sluice_status look_up(st_graph *graph, st_log *log, const pf_id *operation, bool *ret_found,
                             st_receipt *ret_receipt, sluice_error *err)
{
    st_receipt_table table = {0};
    st_opening opening = {0};
    sluice_status status = SLUICE_OK;

    PF_TRY(st_opening_read(log, &opening, &table, err));
    for (uint64_t number = st_log_end(log).number; number > opening.number && status == SLUICE_OK && !*ret_found;
         number--)
        status = look_in_record(log, number, operation, ret_found, ret_receipt, err);
    if (status == SLUICE_OK)
        look_in_table(&table, operation, ret_found, ret_receipt);
    if (status == SLUICE_OK && !*ret_found && st_may_be_lasting(operation, opening.unrecorded.ahead_us)) {
        status = walk_unrecorded(graph, log, opening.unrecorded, operation, take_receipt, ret_receipt, err);
        *ret_found = ret_receipt->generation != 0;
    }
    st_opening_free(&opening);
    st_receipts_free(&table);
    return status;
}

static sluice_status look_in_window(st_log *log, int64_t floor_us, const pf_id *operation, bool *ret_found,
                                    st_receipt *ret_receipt, sluice_error *err)
{
    if (pf_id_time_ms(operation) > floor_us / 1000)
        return SLUICE_OK;
    ret_receipt->expired = pf_id_time_ms(operation) * 1000 < pf_wall_us() - ST_RECEIPT_WINDOW_US;
    if (ret_receipt->expired)
        return SLUICE_OK;
    PF_TRY(st_receipt_window_find(log, operation, take_receipt, ret_receipt, err));
    *ret_found = ret_receipt->generation != 0;
    return SLUICE_OK;
}

/* Has gc dropped the metadata that a retry reads? That of a merge also reads the commit's parent. */
static bool has_lost_metadata(const st_log *log, uint64_t generation)
{
    return st_log_dropped_count(log) > 0 && generation <= st_log_horizon(log);
}

/* st_ledger_find in the state at the tail that the handle knows. */
static sluice_status find_in_ledger(st_graph *graph, st_log *log, uint64_t hash, uint64_t after,
                                    uint64_t *ret_generation, sluice_error *err)
{
    st_view *head = NULL;

    PF_TRY(st_view_load(graph, log, false, &head, err));
    const sluice_status status = st_ledger_find(graph, head, hash, after, ret_generation, err);
    st_view_free(head);
    if (status == SLUICE_CORRUPT)
        pf_hint(err, ST_LEDGER_HINT);
    return status;
}

/* A hash in the ledger is only a candidate, which its generation confirms unless that is gone. */
static sluice_status look_in_ledger(st_graph *graph, st_log *log, const pf_id *operation, bool *ret_found,
                                    st_receipt *ret_receipt, sluice_error *err)
{
    for (uint64_t generation = 0; !*ret_found;) {
        PF_TRY(find_in_ledger(graph, log, st_ledger_hash(operation, NULL), generation, &generation, err));
        if (generation == 0)
            break;
        if (has_lost_metadata(log, generation))
            *ret_receipt = (st_receipt){.operation = *operation, .generation = generation, .expired = true};
        else
            PF_TRY(look_in_record(log, generation, operation, ret_found, ret_receipt, err));
    }
    return SLUICE_OK;
}

static sluice_status find_once(st_graph *graph, st_log *log, const pf_id *operation, bool *ret_found,
                               st_receipt *ret_receipt, sluice_error *err)
{
    operation_filter *filter = NULL;

    PF_TRY(filter_of(graph, log, operation, &filter, err));
    PF_ALWAYS(filter);
    if (filter_may_have(filter, operation))
        PF_TRY(look_up(graph, log, operation, ret_found, ret_receipt, err));
    if (*ret_found || filter->floor_us == INT64_MIN)
        return SLUICE_OK;
    if (pf_id_is_generated(operation))
        PF_TRY(look_in_window(log, filter->floor_us, operation, ret_found, ret_receipt, err));
    else if (filter->forgotten_us != 0 && pf_id_has_time(operation))
        ret_receipt->expired = pf_id_time_ms(operation) <= filter->forgotten_us / 1000;
    if (*ret_found || !st_may_be_lasting(operation, filter->ahead_us))
        return SLUICE_OK;
    return look_in_ledger(graph, log, operation, ret_found, ret_receipt, err);
}

/* The tail that the handle knows may be unpinned, so gc can have removed a run or a lineage that a later state does not
 * need. Refreshes the log, and returns whether there is such a state. */
static bool was_overtaken(st_log *log, st_log_position before, sluice_status failed)
{
    if (failed != SLUICE_CORRUPT && failed != SLUICE_NOT_FOUND && failed != SLUICE_READ_SET_CHANGED)
        return false;
    return st_log_refresh(log, NULL) == SLUICE_OK &&
           (st_log_end(log).number != before.number || st_log_end(log).segment != before.segment);
}

sluice_status st_receipt_find(st_graph *graph, st_log *log, const pf_id *operation, bool *ret_found,
                              st_receipt *ret_receipt, sluice_error *err)
{
    for (unsigned tries = 1;; tries++) {
        const st_log_position before = st_log_end(log);
        *ret_found = false;
        *ret_receipt = (st_receipt){0};
        if (pf_id_is_nil(operation))
            return SLUICE_OK;
        const sluice_status status = find_once(graph, log, operation, ret_found, ret_receipt, err);
        if (tries == TRIES_MAX || !was_overtaken(log, before, status))
            return status;
        pf_error_clear(err);
    }
}

sluice_status st_receipt_had_request(st_graph *graph, st_log *log, const st_receipt *expired, const pf_sha256 *request,
                                     bool *ret_had, sluice_error *err)
{
    uint64_t generation = 0;

    PF_ASSERT(expired->expired && expired->generation > 0);
    PF_TRY(find_in_ledger(graph, log, st_ledger_hash(&expired->operation, request), expired->generation - 1,
                          &generation, err));
    *ret_had = generation == expired->generation;
    return SLUICE_OK;
}
