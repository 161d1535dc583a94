/* Searches the receipts of closed segments (store/state/receipt_window.h). */
#include "store/state/receipt_window.h"
#include "platform/check.h"
#include "platform/clock.h"
#include "store/log/horizon.h"
#include "store/state/ledger.h"
#include "store/state/row_record.h"
#include <stdlib.h>
#include <string.h>

st_receipt st_receipt_of(const st_generation *generation, uint32_t index)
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

static bool is_lasting(const st_receipt *receipt)
{
    if (pf_id_is_generated(&receipt->operation))
        return pf_id_time_ms(&receipt->operation) * 1000 > receipt->time_us;
    return !pf_id_is_nil(&receipt->operation);
}

bool st_may_be_lasting(const pf_id *operation, int64_t ahead_us)
{
    if (pf_id_is_generated(operation))
        return pf_id_time_ms(operation) * 1000 <= ahead_us;
    return !pf_id_is_nil(operation);
}

/* ---- walking back ---- */

typedef struct walk {
    int64_t since_us;       /* covers the commits from this time on */
    uint64_t after;         /* in generations after this one */
    const pf_id *operation; /* NULL: it seeks all lasting ids */
    st_receipt_fn *each;
    void *context;
    int64_t ahead_us; /* as in st_unrecorded */
    bool found;       /* `operation` */
    uint64_t next;    /* the newest generation that may be unvisited; 0: done */
} walk;

static bool may_be_sought(const walk *at, const pf_id *operation)
{
    if (at->operation)
        return pf_id_equal(operation, at->operation);
    return st_may_be_lasting(operation, at->ahead_us);
}

static sluice_status visit(walk *at, const st_receipt *receipt, sluice_error *err)
{
    const bool is_sought = at->operation ? pf_id_equal(&receipt->operation, at->operation) : is_lasting(receipt);
    if (!is_sought)
        return SLUICE_OK;
    at->found = at->operation != NULL;
    return at->each(at->context, receipt, err);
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
            PF_GOTO(status, done, visit(at, item, err));
    uint64_t oldest = table.count > 0 ? table.items[0].generation : opening.number; /* may be there only in part */
    *ret_next = at->next = !at->found && table.floor_us >= at->since_us && oldest > at->after ? oldest : 0;
done:
    st_receipts_free(&table);
    st_attachments_free(&attachments);
    st_opening_free(&opening);
    return status;
}

static bool may_have_sought_operation(const walk *at, const st_record *record)
{
    pf_id operation;
    for (size_t offset = 0; st_manifest_next_operation(record, &offset, &operation);)
        if (may_be_sought(at, &operation))
            return true;
    return false;
}

static sluice_status visit_generation(walk *at, st_log *log, uint64_t number, sluice_error *err)
{
    st_record record = {0};
    st_generation generation = {0};
    sluice_status status = st_log_read_lineage(log, number, &record, err);
    if (status == SLUICE_OK && may_have_sought_operation(at, &record))
        status = st_generation_decode(&record, &generation, err);
    for (uint32_t i = 0; status == SLUICE_OK && i < generation.commit_count; i++) {
        const st_receipt receipt = st_receipt_of(&generation, i);
        status = visit(at, &receipt, err);
    }
    st_generation_free(&generation);
    st_record_free(&record);
    return status;
}

/* The walk stops at the horizon, even if a clock that is behind asks for older commits. */
static sluice_status walk_back(walk *at, st_log *log, sluice_error *err)
{
    uint64_t first = st_log_horizon(log);
    if (at->after >= first)
        first = at->after + 1;
    PF_TRY(st_log_walk_openings(log, visit_table, at, err));
    if (at->next < first)
        return SLUICE_OK;
    PF_TRY(st_generation_since(log, first, at->next, at->since_us, &first, err));
    for (; at->next >= first && !at->found; at->next--)
        PF_TRY(visit_generation(at, log, at->next, err));
    return SLUICE_OK;
}

sluice_status st_receipt_window_find(st_log *log, const pf_id *operation, st_receipt_fn *each, void *context,
                                     sluice_error *err)
{
    PF_ASSERT(pf_id_is_generated(operation));
    return walk_back(&(walk){pf_id_time_ms(operation) * 1000, 0, operation, each, .context = context}, log, err);
}

/* ---- unrecorded ids ---- */

sluice_status st_unrecorded_walk(st_log *log, const st_unrecorded *unrecorded, const pf_id *operation,
                                 st_receipt_fn *each, void *context, sluice_error *err)
{
    if (unrecorded->first == 0)
        return SLUICE_OK;
    walk at = {INT64_MIN, unrecorded->first - 1, operation, each, context, .ahead_us = unrecorded->ahead_us};
    return walk_back(&at, log, err);
}

sluice_status st_unrecorded_inherit(st_unrecorded *unrecorded, st_log *log, const st_receipt_table *table,
                                    sluice_error *err)
{
    const int64_t window_us = pf_wall_us() - ST_RECEIPT_WINDOW_US;

    if (st_log_version(log) >= ST_FORMAT_LEDGER || table->floor_us == INT64_MIN || unrecorded->forgotten_us != 0)
        return SLUICE_OK;
    if (table->floor_us < window_us) { /* the table has the entire window */
        unrecorded->forgotten_us = table->floor_us;
        return SLUICE_OK;
    }
    *unrecorded = (st_unrecorded){.forgotten_us = window_us};
    return st_generation_since(log, st_log_horizon(log), st_log_base(log), window_us, &unrecorded->first, err);
}

static sluice_status read_through(const st_view *view, uint64_t *ret_through, sluice_error *err)
{
    st_ledger ledger;
    PF_TRY(st_ledger_read_at(st_view_table(view, ST_LEDGER_TABLE), view->generation, &ledger, err));
    *ret_through = ledger.through;
    st_ledger_free(&ledger);
    return SLUICE_OK;
}

sluice_status st_unrecorded_subtract(st_unrecorded *unrecorded, const st_log *log, const st_view *view,
                                     sluice_error *err)
{
    uint64_t through = 0;

    if (unrecorded->first == 0)
        return SLUICE_OK;
    PF_TRY(read_through(view, &through, err));
    if (through >= st_log_base(log))
        *unrecorded = (st_unrecorded){.forgotten_us = unrecorded->forgotten_us, .ahead_us = unrecorded->ahead_us};
    else if (through >= unrecorded->first)
        unrecorded->first = through + 1;
    return SLUICE_OK;
}

sluice_status st_unrecorded_advance(st_unrecorded *unrecorded, const st_log *log, const st_view *head,
                                    st_receipt_table *table, sluice_error *err)
{
    uint64_t through = 0;

    PF_TRY(st_unrecorded_subtract(unrecorded, log, head, err));
    PF_TRY(read_through(head, &through, err));
    for (uint32_t i = 0; i < table->count; i++) {
        const st_receipt *receipt = &table->items[i];
        if (!is_lasting(receipt))
            continue;
        if (!st_may_be_lasting(&receipt->operation, unrecorded->ahead_us))
            unrecorded->ahead_us = pf_id_time_ms(&receipt->operation) * 1000;
        if (unrecorded->first == 0 && receipt->generation > through) {
            unrecorded->first = receipt->generation;
            unrecorded->due_us = 0;
            if (receipt->time_us <= INT64_MAX - ST_RECEIPTS_AGE_US)
                unrecorded->due_us = receipt->time_us + ST_RECEIPTS_AGE_US;
        }
    }
    st_receipts_trim(table, head->head_time_us);
    if (unrecorded->due_us < 0 || table->floor_us >= unrecorded->due_us - ST_RECEIPTS_AGE_US)
        unrecorded->due_us = 0;
    return SLUICE_OK;
}
