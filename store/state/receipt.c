/*
 * Receipts: the commits themselves. A look-up goes through the records of the active segment, newest first, then
 * the table that its opening record carries of the segments before: so it costs the same however long the history is.
 * Nearly every operation is a new one, and a filter that the handle keeps up with the log says so without reading.
 * Receipts that have left the table are sought in the receipt window (receipt_window.h).
 */
#include "platform/check.h"
#include "platform/clock.h"
#include "store/log/horizon.h"
#include "store/state/commit_edit.h"
#include "store/state/manifest.h"
#include "store/state/receipt_window.h"
#include <stdlib.h>
#include <string.h>

static st_receipt receipt_of(const st_generation *generation, uint32_t index)
{
    const st_commit *commit = &generation->commits[index];
    return (st_receipt){.operation = commit->operation,
                        .commit = commit->id,
                        .request = commit->request,
                        .incarnation = generation->incarnation,
                        .generation = generation->number,
                        .index = index,
                        .time_us = commit->time_us};
}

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
            items[count++] = receipt_of(generation, i);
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
        st_receipt receipt = receipt_of(generation, i);
        if (!pf_id_is_nil(&receipt.operation))
            PF_TRY(st_receipts_add(table, &receipt, err));
    }
    return SLUICE_OK;
}

sluice_status st_receipts_collect(st_graph *graph, st_log *log, uint64_t from, uint64_t until, st_receipt_table *table,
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

/* ---- operations that have none ---- */

#define FILTER_BITS   (1u << 20) /* with four for each of 22,000 operations, one new one in 24,000 is looked up */
#define FILTER_PROBES 4u
#define FILTERS       4u /* logs of a handle */

/* A Bloom filter over the operations that a look-up would find: of one segment's table and of the generations behind
 * it. It goes on into later segments, whose tables hold no others, while all of these generations must still have their
 * receipts. */
typedef struct operation_filter {
    uint64_t incarnation, segment; /* segment 0: of none */
    uint64_t base, number;         /* it has generations (base, number], */
    pf_sha256 digest;              /* the last of them with this digest */
    int64_t floor_us;              /* of the table */
    int64_t base_us;               /* the time of `base` */
    uint64_t added;                /* operations since */
    uint64_t released;             /* the notes up to this generation */
    st_untimed_ids untimed;        /* of the window, up to `base` or an earlier one */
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

static sluice_status filter_begin(operation_filter *filter, st_log *log, sluice_error *err)
{
    st_receipt_table table = {0};
    st_opening opening = {0};

    PF_TRY(st_opening_read(log, &opening, &table, err));
    memset(filter->bits, 0, sizeof(filter->bits));
    if (filter->incarnation != st_log_incarnation(log))
        st_untimed_ids_free(&filter->untimed);
    filter->incarnation = st_log_incarnation(log);
    filter->segment = st_log_end(log).segment;
    filter->base = filter->number = opening.number;
    filter->floor_us = table.floor_us;
    for (uint32_t i = 0; i < table.count; i++)
        filter_add(filter, &table.items[i].operation);
    filter->base_us = opening.head_time_us;
    filter->added = 0;
    st_opening_free(&opening);
    st_receipts_free(&table);
    return SLUICE_OK;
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
            (!pf_id_has_time(operation) || pf_id_time_ms(operation) > filter->base_us / 1000));
}

static void release_filters(void *data)
{
    operation_filter **all = data;
    for (uint32_t i = 0; i < FILTERS; i++) {
        if (all[i])
            st_untimed_ids_free(&all[i]->untimed);
        free(all[i]);
    }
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
    bool good = filter_is_of(*filter, log);
    if (good)
        PF_TRY(filter_follow(*filter, graph, log, err));
    if (!good || !filter_knows_floor(*filter, log, operation)) {
        PF_TRY(filter_begin(*filter, log, err));
        PF_TRY(filter_follow(*filter, graph, log, err));
    }
    if ((*filter)->released != st_log_base(log))
        release_earlier_notes(graph, log);
    (*filter)->released = st_log_base(log);
    *ret_filter = *filter;
    return SLUICE_OK;
}

/* ---- looking one up ---- */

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
                *ret_receipt = receipt_of(&generation, i);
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

static sluice_status look_up(st_log *log, const pf_id *operation, bool *ret_found, st_receipt *ret_receipt,
                             sluice_error *err)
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
    st_opening_free(&opening);
    st_receipts_free(&table);
    return status;
}

sluice_status st_receipt_find(st_graph *graph, st_log *log, const pf_id *operation, bool *ret_found,
                              st_receipt *ret_receipt, sluice_error *err)
{
    operation_filter *filter = NULL;
    uint64_t generation = 0;

    *ret_found = false;
    *ret_receipt = (st_receipt){0};
    if (pf_id_is_nil(operation))
        return SLUICE_OK;
    PF_TRY(filter_of(graph, log, operation, &filter, err));
    PF_ALWAYS(filter);
    if (filter_may_have(filter, operation))
        PF_TRY(look_up(log, operation, ret_found, ret_receipt, err));
    bool timed = pf_id_has_time(operation);
    if (*ret_found || filter->floor_us == INT64_MIN || (timed && pf_id_time_ms(operation) > filter->floor_us / 1000))
        return SLUICE_OK;
    if ((timed ? pf_id_time_ms(operation) * 1000 : filter->floor_us) < pf_wall_us() - ST_RECEIPT_WINDOW_US) {
        ret_receipt->expired = timed;
        return SLUICE_OK;
    }
    PF_TRY(st_receipt_window_find(log, &filter->untimed, filter->base, operation, &generation, err));
    return generation ? look_in_record(log, generation, operation, ret_found, ret_receipt, err) : SLUICE_OK;
}
