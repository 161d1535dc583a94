/*
 * Reads and changes the control state, through the log in control/ (incarnation 0).
 *
 * A change is one record, appended under control's publish lock. It holds the complete state or a delta
 * (control_delta.c). The handle caches the state, and reads only the records that have followed it.
 *
 * Invariants:
 *   1. Counters only grow.
 *   2. Each opening record is a complete state, so reading needs only the active segment.
 *   3. So is each generation at a multiple of ST_CONTROL_RECEIPTS_MAX, where ref_check.c and used_ids.c find old receipts.
 *
 * Crash rule: a change settles the tail before it reads it, and returns after its flush. So no number is handed out
 * twice, and a crash leaves at worst a gap.
 */
#include "store/graph/internal.h"
#include "store/graph/random_ids.h"

#include "platform/array.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "store/format/json.h"
#include "store/graph/fingerprints.h"
#include "store/graph/term.h"
#include "store/graph/transaction.h"
#include "store/graph/upgrade.h"
#include "store/graph/used_ids.h"
#include "store/log/horizon.h"
#include <string.h>

#define CONTROL_INCARNATION UINT64_C(0)

sluice_status st_control_make(pf_volume *volume, const st_control *first, sluice_error *err)
{
    static const pf_sha256 nothing;
    const pf_buffer notes = {0};
    pf_buffer manifest = {0};
    st_log *log = NULL;
    st_append_outcome outcome;
    pf_sha256 digest;
    sluice_status status;

    PF_GOTO(status, done, st_control_encode(first, &manifest, err));
    PF_GOTO(status, done,
            st_log_make(volume, ST_CONTROL_FOLDER, (uint64_t)ST_SEGMENT_FIRST, CONTROL_INCARNATION, 0, &nothing,
                        &manifest, &notes, err));
    PF_GOTO(status, done, st_log_open(volume, ST_CONTROL_FOLDER, CONTROL_INCARNATION, PF_WRITE, &log, err));
    PF_GOTO(status, done, st_log_append(log, &manifest, NULL, NULL, &outcome, &digest, err));
    PF_GOTO(status, done, st_log_sync_mark(log, err));
    PF_GOTO(status, done, st_log_check_suspect(log, err)); /* a mark that was not written: make it afresh */
done:
    st_log_close(log);
    pf_buffer_free(&manifest);
    return status;
}

sluice_status st_control_log(st_graph *graph, st_log **ret_log, sluice_error *err)
{
    if (!graph->control)
        PF_TRY(st_graph_open_log(graph, ST_CONTROL_FOLDER, CONTROL_INCARNATION, &graph->control, err));
    *ret_log = graph->control;
    return SLUICE_OK;
}

typedef PF_ARRAY(st_record) record_list;

static bool is_cached(const st_graph *graph, uint64_t number, const pf_sha256 *digest)
{
    return graph->now_at != 0 && graph->now_at == number && pf_sha256_equal(&graph->now_digest, digest);
}

/* The records from the tail back to a complete state or to the cached one, newest first. */
static sluice_status read_back(st_graph *graph, st_log_position at, record_list *records, sluice_error *err)
{
    for (bool is_delta = true; is_delta && !is_cached(graph, at.number, &at.digest); at.number--) {
        PF_TRY(PF_ARRAY_PUSH(records, err, (st_record){0}));
        st_record *record = &records->items[records->count - 1];
        PF_TRY(at.number == st_log_base(graph->control) ? st_log_read_opening_manifest(graph->control, record, err)
                                                        : st_log_read(graph->control, at.number, record, err));
        is_delta = st_control_is_delta(record);
        at.digest = record->parent;
    }
    return SLUICE_OK;
}

static sluice_status replay(st_graph *graph, const record_list *records, sluice_error *err)
{
    graph->now_at = 0;
    for (size_t i = records->count; i-- > 0;) {
        const st_record *record = &records->items[i];
        if (st_control_is_delta(record)) {
            PF_TRY(st_control_apply_delta(record, &graph->now, err));
        } else {
            st_control_free(&graph->now);
            PF_TRY(st_control_decode(record->manifest, record->manifest_length, &graph->now, err));
        }
    }
    return SLUICE_OK;
}

/* Makes graph->now the state at the known tail. A read moves that tail if gc has removed its segment. */
static sluice_status load_state(st_graph *graph, sluice_error *err)
{
    for (;; pf_error_clear(err)) {
        const st_log_position tail = st_log_end(graph->control);
        record_list records = {0};
        sluice_status status = read_back(graph, tail, &records, err);
        const bool has_moved = st_log_end(graph->control).segment != tail.segment;
        if (status == SLUICE_OK && !has_moved && (status = replay(graph, &records, err)) == SLUICE_OK) {
            graph->now_at = tail.number;
            graph->now_digest = tail.digest;
        }
        for (size_t i = 0; i < records.count; i++)
            st_record_free(&records.items[i]);
        PF_ARRAY_FREE(&records);
        if (!has_moved)
            return status;
    }
}

sluice_status st_control_refresh(st_graph *graph, sluice_error *err)
{
    st_log *log;
    PF_TRY(st_control_log(graph, &log, err));
    PF_TRY(st_log_refresh(log, err));
    return load_state(graph, err);
}

sluice_status st_control_read(st_graph *graph, st_control *ret_control, sluice_error *err)
{
    PF_TRY(st_control_refresh(graph, err));
    return st_control_copy(&graph->now, ret_control, err);
}

static sluice_status check_record(void *context, const st_record *record, sluice_error *err)
{
    st_control_check *check = context;
    st_control_notes notes = {0};
    if (st_control_is_delta(record)) {
        check->documents++;
        return st_control_apply_delta(record, NULL, err);
    }
    PF_TRY(st_control_notes_decode(record, &notes, err));
    free(notes.carried);
    return st_control_check_next(check, record->manifest, record->manifest_length, err);
}

sluice_status st_control_verify(st_graph *graph, uint64_t *ret_records, sluice_error *err)
{
    st_log *log;
    st_control_check check = {0};
    *ret_records = 0;
    PF_TRY(st_control_log(graph, &log, err));
    pf_file *pins = NULL;
    (void)st_branch_hold(graph, ST_MAIN_INCARNATION, &pins, NULL); /* without it, what gc deletes is reported */
    sluice_status status = st_log_verify(log, check_record, &check, err);
    if (status == SLUICE_OK)
        status = load_state(graph, err);
    (void)pf_close(pins, NULL); /* only locked */
    *ret_records = check.documents;
    pf_buffer_free(&check.receipts);
    return status;
}

/* ---- changing ---- */

typedef struct next_opening {
    st_graph *graph;
    st_control_notes notes;
} next_opening;

static sluice_status encode_opening(void *context, pf_buffer *manifest, pf_buffer *attachments, sluice_error *err)
{
    next_opening *next = context;
    PF_TRY(load_state(next->graph, err));
    manifest->length = 0;
    PF_TRY(st_control_encode(&next->graph->now, manifest, err));
    return st_control_notes_encode(&next->notes, attachments, err);
}

/* Under control's publish lock. */
static sluice_status settle(st_graph *graph, sluice_error *err)
{
    PF_TRY(st_log_heal(graph->control, &(st_opening_source){&(next_opening){.graph = graph}, encode_opening}, err));
    return st_log_settle(graph->control, err);
}

static sluice_status prepare_change(st_graph *graph, sluice_error *err)
{
    PF_TRY(settle(graph, err));
    return load_state(graph, err);
}

/* Under control's publish lock, after settling. */
static sluice_status upgrade_locked(st_graph *graph, sluice_error *err)
{
    const st_opening_source opening = {&(next_opening){.graph = graph}, encode_opening};
    return st_graph_upgrade_log(graph, graph->control, &opening, err);
}

/* Does the change only reserve ids or void epochs? The write that asks for it may still be refused, so it upgrades no
 * graph. Every format holds it as a complete state. */
static bool only_prepares_write(const st_control *before, const st_control *after)
{
    st_control rest = *after;
    st_control_copy_counters(before, &rest);
    rest.voided_epochs = before->voided_epochs;
    rest.voided_count = before->voided_count;
    return st_control_equal(before, &rest);
}

/* A reader replays every delta since the last complete state, so a small state is always stored complete. */
static bool may_store_delta(const st_graph *graph)
{
    return st_log_version(graph->control) == ST_FORMAT && graph->now.receipt_count >= ST_DELTAS_FROM &&
           (graph->now_at + 1) % ST_CONTROL_RECEIPTS_MAX != 0;
}

static void check_never_lowered(const st_control *before, const st_control *after)
{
    PF_ALWAYS(after->next_table >= before->next_table && after->next_property >= before->next_property &&
              after->next_incarnation >= before->next_incarnation && after->next_row_block >= before->next_row_block);
}

/* Under control's publish lock. After success the handle has the new state. */
static sluice_status update_locked(st_graph *graph, st_log *log, st_control_change_fn *change, void *context,
                                   sluice_error *err)
{
    const st_opening_source opening = {&(next_opening){.graph = graph}, encode_opening};
    pf_buffer manifest = {0}, attachment = {0};
    st_control control = {0};
    st_append_outcome outcome;
    pf_sha256 digest;
    sluice_status status;

    PF_TRY(prepare_change(graph, err));
    PF_TRY(st_control_copy(&graph->now, &control, err));
    PF_GOTO(status, done, change(context, &control, err));
    PF_ALWAYS(graph->now_at == st_log_end(log).number);
    check_never_lowered(&graph->now, &control);
    if (st_control_equal(&graph->now, &control))
        goto done;
    if (st_log_version(log) < ST_FORMAT && !only_prepares_write(&graph->now, &control))
        PF_GOTO(status, done, upgrade_locked(graph, err));
    if (may_store_delta(graph))
        PF_GOTO(status, done, st_control_encode_delta(&graph->now, &control, &manifest, &attachment, err));
    if (manifest.length == 0)
        PF_GOTO(status, done, st_control_encode(&control, &manifest, err));
    PF_GOTO(status, done, st_fence_check(graph->volume, err));
    PF_GOTO(status, done, st_log_append(log, &manifest, &attachment, &opening, &outcome, &digest, err));
    st_control_free(&graph->now);
    graph->now = control;
    graph->now_at = st_log_end(log).number;
    graph->now_digest = digest;
    control = (st_control){0};
    (void)st_receipt_index_extend(graph, NULL); /* without it, refs are checked against the log */
done:
    st_control_free(&control);
    pf_buffer_free(&manifest);
    pf_buffer_free(&attachment);
    return status;
}

static sluice_status lock_log(st_graph *graph, pf_deadline deadline, st_log **ret_log, sluice_error *err)
{
    PF_ASSERT(graph->access == PF_WRITE);
    PF_TRY(st_control_log(graph, ret_log, err));
    if (!graph->control_locks)
        PF_TRY(lk_lockfile_open(graph->volume, ST_CONTROL_FOLDER "/locks", &graph->control_locks, err));
    return lk_take(graph->control_locks, LK_BYTE_PUBLISH, PF_LOCK_EXCLUSIVE, deadline, err);
}

typedef struct control_update {
    st_graph *graph;
    st_control_change_fn *change;
    void *context;
    pf_deadline deadline;
} control_update;

static sluice_status lock_and_update(void *context, sluice_error *err)
{
    const control_update *update = context;
    st_log *log = NULL;
    PF_TRY(lock_log(update->graph, update->deadline, &log, err));
    sluice_status status = update_locked(update->graph, log, update->change, update->context, err);
    lk_release(update->graph->control_locks, LK_BYTE_PUBLISH);
    return status;
}

sluice_status st_control_update(st_graph *graph, st_control_change_fn *change, void *context, pf_deadline deadline,
                                sluice_error *err)
{
    control_update update = {graph, change, context, deadline};
    return st_graph_transact(graph, lock_and_update, &update, deadline, err);
}

sluice_status st_control_read_durable(st_graph *graph, pf_deadline deadline, st_control *ret_control, sluice_error *err)
{
    st_log *log = NULL;
    sluice_status status = SLUICE_OK;
    PF_TRY(st_control_log(graph, &log, err));
    PF_TRY(st_log_refresh(log, err));
    if (graph->access == PF_WRITE && st_log_end(log).number > st_log_end(log).acknowledged) {
        PF_TRY(lock_log(graph, deadline, &log, err));
        status = settle(graph, err);
        lk_release(graph->control_locks, LK_BYTE_PUBLISH);
    }
    PF_TRY(status);
    PF_TRY(load_state(graph, err));
    return st_control_copy(&graph->now, ret_control, err);
}

static sluice_status lock_and_upgrade(void *context, sluice_error *err)
{
    const control_update *update = context;
    st_graph *graph = update->graph;
    st_log *log = NULL;
    unsigned format = 0; /* lower than that of the log if FORMAT was repaired by hand */
    sluice_status status;
    PF_TRY(lock_log(graph, update->deadline, &log, err));
    PF_GOTO(status, done, settle(graph, err));
    PF_GOTO(status, done, st_format_read(graph->volume, &format, err));
    if (format < ST_FORMAT || st_log_version(log) < ST_FORMAT)
        status = upgrade_locked(graph, err);
done:
    lk_release(graph->control_locks, LK_BYTE_PUBLISH);
    return status;
}

sluice_status st_graph_upgrade(st_graph *graph, pf_deadline deadline, sluice_error *err)
{
    control_update update = {.graph = graph, .deadline = deadline};
    return st_graph_transact(graph, lock_and_upgrade, &update, deadline, err);
}

sluice_status st_control_restart(st_graph *graph, const pf_buffer *writers, pf_deadline deadline, sluice_error *err)
{
    st_fingerprints prints = {0};
    pf_buffer used_ids = {0};
    next_opening next = {.graph = graph};
    st_log *log = NULL;
    sluice_status status;
    PF_TRY(lock_log(graph, deadline, &log, err));
    PF_GOTO(status, done, prepare_change(graph, err));
    if (st_log_version(log) < ST_FORMAT)
        PF_GOTO(status, done, upgrade_locked(graph, err));
    PF_GOTO(status, done, st_receipts_to_carry(graph, &next.notes.carried, &next.notes.carried_count, err));
    PF_GOTO(status, done, st_fingerprints_extend(graph, writers, &prints, err));
    next.notes.digests = prints.digests.data;
    next.notes.digest_bytes = (uint32_t)prints.digests.length;
    next.notes.writers = prints.writers.data;
    next.notes.writer_bytes = (uint32_t)prints.writers.length;
    PF_GOTO(status, done, st_used_ids_to_carry(graph, &used_ids, err));
    next.notes.used_ids = used_ids.data;
    next.notes.used_id_bytes = (uint32_t)used_ids.length;
    PF_GOTO(status, done, st_fence_check(graph->volume, err));
    PF_GOTO(status, done, st_receipt_index_remove(graph, err));
    status = st_log_restart(log, &(st_opening_source){&next, encode_opening}, err);
done:
    lk_release(graph->control_locks, LK_BYTE_PUBLISH);
    free(next.notes.carried);
    st_fingerprints_free(&prints);
    pf_buffer_free(&used_ids);
    return status;
}

typedef struct block_claim {
    const st_graph *graph;
    uint64_t *first;
} block_claim;

static sluice_status take_row_block(void *context, st_control *control, sluice_error *err)
{
    const block_claim *claim = context;
    return st_control_claim_row_block(claim->graph, control, claim->first, err);
}

sluice_status st_control_take_row_block(st_graph *graph, pf_deadline deadline, uint64_t *ret_first, sluice_error *err)
{
    return st_control_update(graph, take_row_block, &(block_claim){graph, ret_first}, deadline, err);
}

typedef struct taking { /* how many are wanted, and the first of each */
    uint64_t tables, properties;
    uint64_t table, property;
} taking;

static sluice_status take_ids(void *context, st_control *control, sluice_error *err)
{
    taking *wanted = context;
    wanted->table = control->next_table;
    wanted->property = control->next_property;
    if (!pf_add_u64(control->next_table, wanted->tables, &control->next_table) ||
        !pf_add_u64(control->next_property, wanted->properties, &control->next_property))
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the graph has run out of ids");
    return SLUICE_OK;
}

sluice_status st_control_take_ids(st_graph *graph, uint64_t tables, uint64_t properties, pf_deadline deadline,
                                  uint64_t *ret_table, uint64_t *ret_property, sluice_error *err)
{
    taking wanted = {.tables = tables, .properties = properties};
    if (graph->is_writable_clone) {
        *ret_table = st_choose_schema_ids(tables);
        *ret_property = st_choose_schema_ids(properties);
        return SLUICE_OK;
    }
    PF_TRY(st_control_update(graph, take_ids, &wanted, deadline, err));
    *ret_table = wanted.table;
    *ret_property = wanted.property;
    return SLUICE_OK;
}
