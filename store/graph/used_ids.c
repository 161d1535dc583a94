/* Collects and searches the operation ids in the old records of control/ (store/graph/used_ids.h). */
#include "store/graph/used_ids.h"
#include "store/graph/internal.h"

#include "platform/array.h"
#include "platform/bytes.h"
#include "platform/check.h"
#include "store/log/horizon.h"
#include <stdlib.h>
#include <string.h>

#define STRIDE  ST_CONTROL_RECEIPTS_MAX
#define NO_TIME INT64_MAX /* never expires */

static uint64_t hash_id(const pf_id *operation, const pf_sha256 *ref)
{
    uint8_t bytes[sizeof operation->bytes + sizeof ref->bytes];
    memcpy(bytes, operation->bytes, sizeof operation->bytes);
    memcpy(bytes + sizeof operation->bytes, ref->bytes, sizeof ref->bytes);
    return pf_xxh64_of(bytes, sizeof bytes);
}

static int64_t time_of(const pf_id *operation)
{
    return pf_id_has_time(operation) ? pf_id_time_ms(operation) * 1000 : NO_TIME;
}

static bool has_expired(const st_control *full, int64_t id_time_us)
{
    PF_ASSERT(full->receipt_count == ST_CONTROL_RECEIPTS_MAX);
    return id_time_us < full->receipts[0].time_us;
}

static sluice_status add_id(struct st_used_ids *used, uint64_t hash, int64_t time_us, sluice_error *err)
{
    if (pf_number_map_find(&used->positions, hash) != PF_NO_POSITION)
        return SLUICE_OK;
    PF_TRY(PF_ARRAY_PUSH(used, err, (struct st_used_id){hash, time_us}));
    return pf_number_map_add(&used->positions, hash, used->count - 1, err);
}

/* Adds the ids of the receipts in a complete state. */
static sluice_status add_state(struct st_used_ids *used, const st_record *record, sluice_error *err)
{
    st_control control = {0};
    sluice_status status = st_control_decode(record->manifest, record->manifest_length, &control, err);
    for (uint32_t i = 0; status == SLUICE_OK && i < control.receipt_count; i++) {
        const st_control_receipt *receipt = &control.receipts[i];
        status = add_id(used, hash_id(&receipt->operation, &receipt->ref), time_of(&receipt->operation), err);
    }
    st_control_free(&control);
    return status;
}

/* Replaces the handle's ids by those of the opening record with which the log begins. */
static sluice_status read_opening(st_graph *graph, sluice_error *err)
{
    struct st_used_ids *used = &graph->used_ids;
    const uint64_t first = st_log_first(graph->control);
    st_record opening = {0};
    st_control_notes notes = {0};
    sluice_status status;

    used->first = used->count = 0;
    pf_number_map_clear(&used->positions);
    PF_GOTO(status, done, st_log_read_first_opening(graph->control, &opening, err));
    PF_GOTO(status, done, st_control_notes_decode(&opening, &notes, err));
    for (uint32_t at = 0; at < notes.used_id_bytes; at += ST_USED_ID_BYTES)
        PF_GOTO(status, done, add_id(used, pf_get_u64(notes.used_ids + at), NO_TIME, err));
    PF_GOTO(status, done, add_state(used, &opening, err));
    used->first = first;
    used->next = (first + STRIDE - 1) / STRIDE * STRIDE;
done:
    free(notes.carried);
    st_record_free(&opening);
    return status;
}

/* Brings the handle's ids up to the state that it has read. */
static sluice_status read_new_records(st_graph *graph, sluice_error *err)
{
    struct st_used_ids *used = &graph->used_ids;

    if (used->first != st_log_first(graph->control))
        PF_TRY(read_opening(graph, err));
    for (; used->next <= graph->now_at; used->next += STRIDE) {
        st_record record = {0};
        PF_TRY(st_log_read(graph->control, used->next, &record, err));
        const sluice_status status = add_state(used, &record, err);
        st_record_free(&record);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

/* The same without a lock, so gc may restart the log and delete those records meanwhile. */
static sluice_status read_across_restarts(st_graph *graph, sluice_error *err)
{
    for (;; pf_error_clear(err)) {
        const uint64_t first = st_log_first(graph->control);
        const sluice_status status = read_new_records(graph, err);
        if (status == SLUICE_OK && st_log_first(graph->control) == first)
            return SLUICE_OK;
        PF_TRY(st_control_refresh(graph, err));
        if (st_log_first(graph->control) == first)
            return status;
    }
}

sluice_status st_control_may_have_used(st_graph *graph, const pf_id *operation, const pf_sha256 *ref, bool *ret_used,
                                       sluice_error *err)
{
    PF_ASSERT(graph->now_at != 0);
    *ret_used = false;
    if (graph->now.receipt_count < ST_CONTROL_RECEIPTS_MAX)
        return SLUICE_OK;
    const sluice_status status = read_across_restarts(graph, err);
    const bool has_damaged_history = status == SLUICE_CORRUPT && graph->now_at != 0;
    if (has_damaged_history && pf_id_is_generated(operation)) {
        pf_error_clear(err);
    } else if (status != SLUICE_OK) {
        if (has_damaged_history)
            pf_hint(err, "the file records used operation ids: restore the graph from a backup, or give no id");
        return status;
    }
    *ret_used = has_expired(&graph->now, time_of(operation)) ||
                pf_number_map_find(&graph->used_ids.positions, hash_id(operation, ref)) != PF_NO_POSITION;
    return SLUICE_OK;
}

sluice_status st_used_ids_to_carry(st_graph *graph, pf_buffer *hashes, sluice_error *err)
{
    const struct st_used_ids *used = &graph->used_ids;
    const st_control *now = &graph->now;
    pf_number_map in_state = {0};
    sluice_status status = SLUICE_OK;

    if (now->receipt_count < ST_CONTROL_RECEIPTS_MAX)
        return SLUICE_OK;
    PF_TRY(read_new_records(graph, err));
    for (uint32_t i = 0; i < now->receipt_count; i++) {
        const uint64_t hash = hash_id(&now->receipts[i].operation, &now->receipts[i].ref);
        PF_GOTO(status, done, pf_number_map_add(&in_state, hash, i, err));
    }
    for (size_t i = 0; i < used->count; i++) {
        const struct st_used_id *id = &used->items[i];
        uint8_t bytes[ST_USED_ID_BYTES];
        if (has_expired(now, id->time_us) || pf_number_map_find(&in_state, id->hash) != PF_NO_POSITION)
            continue;
        pf_put_u64(bytes, id->hash);
        PF_GOTO(status, done, pf_buffer_append(hashes, bytes, sizeof bytes, err));
    }
done:
    pf_number_map_free(&in_state);
    return status;
}
