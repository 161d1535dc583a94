/* Searching the receipt window (store/state/receipt_window.h). */
#include "store/state/receipt_window.h"
#include "platform/check.h"
#include "platform/clock.h"
#include "store/state/row_record.h"
#include <stdlib.h>
#include <string.h>

static bool next_in_row_record(const st_record *record, size_t *index, pf_id *ret_operation)
{
    uint32_t count = 0;
    const pf_id *operations = st_row_manifest_operations(record, &count);
    while (*index < count) {
        *ret_operation = operations[(*index)++];
        if (!pf_id_is_nil(ret_operation))
            return true;
    }
    return false;
}

bool st_manifest_next_operation(const st_record *record, size_t *offset, pf_id *ret_operation)
{
    if (st_is_row_record(record))
        return next_in_row_record(record, offset, ret_operation);
    static const char name[] = "\"operation\":\""; /* a manifest is canonical, and quotes in its texts are escaped */
    const char *at = record->manifest + *offset, *end = record->manifest + record->manifest_length;
    char text[PF_ID_TEXT] = "";
    while ((at = memmem(at, (size_t)(end - at), name, sizeof name - 1)) != NULL) {
        at += sizeof name - 1;
        if ((size_t)(end - at) < sizeof text)
            break;
        memcpy(text, at, sizeof text - 1);
        *offset = (size_t)(at - record->manifest);
        if (pf_id_parse(text, ret_operation))
            return true;
    }
    return false;
}

/* ---- the set: linear probing; a slot is 48 bits of hash above the minute of the commit, modulo 2^16 ---- */

#define MINUTE_US      INT64_C(60000000)
#define MINUTE_BITS    16u
#define FIRST_CAPACITY 1024u

void st_untimed_ids_free(st_untimed_ids *ids)
{
    free(ids->slots);
    *ids = (st_untimed_ids){0};
}

static uint64_t hash_of(const pf_id *operation)
{
    return (pf_xxh64_of(operation->bytes, sizeof operation->bytes) | UINT64_C(1) << 63) >> MINUTE_BITS;
}

/* The slot with this hash, or the free one where it belongs. */
static uint64_t *slot_of(const st_untimed_ids *ids, uint64_t hash)
{
    size_t at = (size_t)hash & (ids->capacity - 1);
    while (ids->slots[at] != 0 && ids->slots[at] >> MINUTE_BITS != hash)
        at = (at + 1) & (ids->capacity - 1);
    return &ids->slots[at];
}

/* Makes room, and drops what has left the window. */
static sluice_status rehash(st_untimed_ids *ids, sluice_error *err)
{
    uint16_t oldest = (uint16_t)((pf_wall_us() - ST_RECEIPT_WINDOW_US) / MINUTE_US);
    st_untimed_ids next = {.through = ids->through, .capacity = FIRST_CAPACITY};
    for (size_t i = 0; i < ids->capacity; i++)
        next.count += ids->slots[i] != 0 && (uint16_t)(ids->slots[i] - oldest) < INT16_MAX;
    while (next.capacity / 2 < next.count)
        next.capacity *= 2;
    next.slots = calloc(next.capacity, sizeof *next.slots);
    if (!next.slots)
        return pf_fail_memory(err);
    for (size_t i = 0; i < ids->capacity; i++)
        if (ids->slots[i] != 0 && (uint16_t)(ids->slots[i] - oldest) < INT16_MAX)
            *slot_of(&next, ids->slots[i] >> MINUTE_BITS) = ids->slots[i];
    free(ids->slots);
    *ids = next;
    return SLUICE_OK;
}

static sluice_status add(st_untimed_ids *ids, const pf_id *operation, int64_t time_us, sluice_error *err)
{
    if (ids->count >= ids->capacity / 4 * 3)
        PF_TRY(rehash(ids, err));
    uint64_t hash = hash_of(operation), *slot = slot_of(ids, hash);
    uint16_t minute = (uint16_t)(time_us / MINUTE_US);
    ids->count += *slot == 0;
    if (*slot == 0 || (uint16_t)(minute - *slot) < INT16_MAX) /* the later commit counts */
        *slot = hash << MINUTE_BITS | minute;
    return SLUICE_OK;
}

/* ---- walking back ---- */

typedef struct walk {
    int64_t since_us;     /* covers the commits from this time on */
    uint64_t after;       /* in generations after this one */
    st_untimed_ids *into; /* collects them; NULL: seeks `operation` */
    const pf_id *operation;
    uint64_t found;
    uint64_t next;   /* the newest generation that may be unvisited; 0: done */
    int64_t next_us; /* no unvisited commit is later */
} walk;

static sluice_status visit(walk *at, const pf_id *operation, uint64_t generation, int64_t time_us, sluice_error *err)
{
    if (at->into)
        return pf_id_has_time(operation) ? SLUICE_OK : add(at->into, operation, time_us, err);
    if (pf_id_equal(operation, at->operation))
        at->found = generation;
    return SLUICE_OK;
}

static sluice_status visit_table(void *context, const st_record *record, uint64_t *ret_next, sluice_error *err)
{
    walk *at = context;
    st_opening opening = {0};
    st_attachments attachments = {0};
    st_receipt_table table = {0};
    const void *bytes = NULL;
    size_t length = 0;
    sluice_status status;
    PF_GOTO(status, done, st_opening_decode(record, &opening, &attachments, err));
    PF_GOTO(status, done, st_attachment_get(record, &attachments, opening.receipts, &bytes, &length, err));
    PF_GOTO(status, done, st_receipts_decode(bytes, length, &table, err));
    for (const st_receipt *item = table.items; item < table.items + table.count; item++)
        if (item->generation > at->after && item->time_us >= at->since_us)
            PF_GOTO(status, done, visit(at, &item->operation, item->generation, item->time_us, err));
    uint64_t oldest = table.count > 0 ? table.items[0].generation : opening.number; /* may be there only in part */
    *ret_next = at->next = !at->found && table.floor_us >= at->since_us && oldest > at->after ? oldest : 0;
    at->next_us = table.floor_us;
done:
    st_receipts_free(&table);
    st_attachments_free(&attachments);
    st_opening_free(&opening);
    return status;
}

static sluice_status visit_generation(walk *at, st_log *log, uint64_t number, sluice_error *err)
{
    st_record record = {0};
    pf_id operation;
    sluice_status status = st_log_read_lineage(log, number, &record, err);
    for (size_t offset = 0; status == SLUICE_OK && st_manifest_next_operation(&record, &offset, &operation);)
        status = visit(at, &operation, number, at->next_us, err);
    st_record_free(&record);
    return status;
}

static sluice_status walk_back(walk *at, st_log *log, sluice_error *err)
{
    uint64_t first = at->after < st_log_first(log) ? st_log_first(log) : at->after + 1;
    PF_TRY(st_log_walk_openings(log, visit_table, at, err));
    if (at->next < first)
        return SLUICE_OK;
    PF_TRY(st_generation_since(log, first, at->next, at->since_us, &first, err));
    for (; at->next >= first && !at->found; at->next--)
        PF_TRY(visit_generation(at, log, at->next, err));
    return SLUICE_OK;
}

sluice_status st_receipt_window_find(st_log *log, st_untimed_ids *ids, uint64_t until, const pf_id *operation,
                                     uint64_t *ret_generation, sluice_error *err)
{
    walk search = {.since_us = pf_wall_us() - ST_RECEIPT_WINDOW_US, .operation = operation};
    *ret_generation = 0;
    if (pf_id_has_time(operation)) {
        search.since_us = pf_id_time_ms(operation) * 1000;
    } else {
        if (ids->through < until)
            PF_TRY(walk_back(&(walk){.since_us = search.since_us, .after = ids->through, .into = ids}, log, err));
        ids->through = until;
        if (ids->count == 0 || *slot_of(ids, hash_of(operation)) == 0)
            return SLUICE_OK;
    }
    PF_TRY(walk_back(&search, log, err));
    *ret_generation = search.found;
    return SLUICE_OK;
}
