/*
 * The control state: read from, and changed through, the log in control/ (incarnation 0), the same mechanism as a
 * branch.
 *
 * A change is authority-first: one record, appended under control's publish lock, is all of it. Killed before the
 * record is whole it did not happen; after that it did, and numbers that it handed out are a gap at worst. Nothing is
 * ever handed out from an end that is not acknowledged: a change settles the end before it reads it, and answers only
 * what was flushed.
 */
#include "store/graph/internal.h"

#include "platform/check.h"
#include "platform/failpoint.h"
#include "store/format/json.h"
#include "store/graph/features.h"
#include "store/graph/term.h"
#include "store/graph/transaction.h"
#include <string.h>

#define CONTROL_INCARNATION UINT64_C(0)

sluice_status st_control_make(pf_volume *volume, unsigned format, const st_control *first, sluice_error *err)
{
    static const pf_sha256 nothing;
    const pf_buffer none = {0};
    pf_buffer manifest = {0};
    st_log *log = NULL;
    st_append_outcome outcome;
    pf_sha256 digest;
    sluice_status status;

    PF_GOTO(status, done, st_control_encode(first, &manifest, err));
    PF_GOTO(status, done,
            st_log_make(volume, ST_CONTROL_FOLDER, format, CONTROL_INCARNATION, 0, &nothing, &manifest, &none, err));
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

/* The record that holds the state at the log's end, as this handle knows it. */
static sluice_status read_newest(st_log *log, st_record *ret_record, sluice_error *err)
{
    uint64_t number = st_log_end(log).number;

    /* Right behind a segment switch the newest state stands in the opening record. */
    PF_TRY(st_log_read_opening_manifest(log, ret_record, err));
    if (ret_record->number == number)
        return SLUICE_OK;
    st_record_free(ret_record);
    return st_log_read(log, number, ret_record, err);
}

static sluice_status read_state(st_log *log, st_control *ret_control, sluice_error *err)
{
    st_record record = {0};
    PF_TRY(read_newest(log, &record, err));
    sluice_status status = st_control_decode(record.manifest, record.manifest_length, ret_control, err);
    st_record_free(&record);
    return status;
}

sluice_status st_control_read(st_graph *graph, st_control *ret_control, sluice_error *err)
{
    st_log *log;
    PF_TRY(st_control_log(graph, &log, err));
    PF_TRY(st_log_refresh(log, err));
    return read_state(log, ret_control, err);
}

static sluice_status check_record(void *context, const st_record *record, sluice_error *err)
{
    return st_control_check_next(context, record->manifest, record->manifest_length, err);
}

sluice_status st_control_verify(st_graph *graph, uint64_t *ret_records, sluice_error *err)
{
    st_log *log;
    st_control_check check = {0};
    *ret_records = 0;
    PF_TRY(st_control_log(graph, &log, err));
    const sluice_status status = st_log_verify(log, check_record, &check, err);
    *ret_records = check.documents;
    pf_buffer_free(&check.receipts);
    return status;
}

/* ---- changing ---- */

/* An opening record of control/ carries the state that stands at the end that it continues. */
static sluice_status encode_opening(void *context, pf_buffer *manifest, pf_buffer *attachments, sluice_error *err)
{
    st_control control = {0};
    (void)attachments;
    PF_TRY(read_state(context, &control, err));
    manifest->length = 0;
    sluice_status status = st_control_encode(&control, manifest, err);
    st_control_free(&control);
    return status;
}

static void check_never_lowered(const st_control *before, const st_control *after)
{
    PF_ALWAYS(after->next_table >= before->next_table && after->next_property >= before->next_property &&
              after->next_incarnation >= before->next_incarnation && after->next_row_block >= before->next_row_block);
    PF_ALWAYS(after->feature_count >= before->feature_count);
}

/* The state in `record`. The handle gives up its own copy if that is the same, which saves decoding it. */
static sluice_status take_state(st_graph *graph, const st_record *record, st_control *ret_control, sluice_error *err)
{
    if (graph->now_at != record->number || !pf_sha256_equal(&graph->now_digest, &record->own))
        return st_control_decode(record->manifest, record->manifest_length, ret_control, err);
    *ret_control = graph->now;
    graph->now = (st_control){0};
    graph->now_at = 0;
    return SLUICE_OK;
}

/* Under control's publish lock. After success the handle has the new state. */
static sluice_status update_locked(st_graph *graph, st_log *log, st_control_change_fn *change, void *context,
                                   sluice_error *err)
{
    st_record before = {0};
    pf_buffer after = {0};
    st_control control = {0};
    st_opening_source opening = {.context = log, .encode = encode_opening};
    st_append_outcome outcome;
    pf_sha256 digest;
    sluice_status status;

    PF_GOTO(status, done, st_log_heal(log, &opening, err));
    PF_GOTO(status, done, st_log_settle(log, err));
    PF_GOTO(status, done, read_newest(log, &before, err));
    PF_GOTO(status, done, take_state(graph, &before, &control, err));
    PF_GOTO(status, done, st_features_check(&control, PF_WRITE, err));
    const st_control counters = control; /* its lists are not used */
    PF_GOTO(status, done, change(context, &control, err));
    check_never_lowered(&counters, &control);
    PF_GOTO(status, done, pf_buffer_reserve(&after, before.manifest_length + ST_RECORD_ALIGN, err));
    PF_GOTO(status, done, st_control_encode(&control, &after, err));
    const bool changed =
        after.length != before.manifest_length || memcmp(after.data, before.manifest, after.length) != 0;
    if (changed) {
        PF_GOTO(status, done, st_fence_check(graph->volume, err));
        PF_GOTO(status, done, st_log_append(log, &after, NULL, &opening, &outcome, &digest, err));
    }
    st_control_free(&graph->now);
    graph->now = control;
    graph->now_at = st_log_end(log).number;
    graph->now_digest = st_log_end(log).digest;
    control = (st_control){0};
    if (changed)
        (void)st_receipt_index_extend(graph, NULL); /* without it, refs are checked against the log */
done:
    st_control_free(&control);
    st_record_free(&before);
    pf_buffer_free(&after);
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

sluice_status st_graph_upgrade(st_graph *graph, unsigned version, pf_deadline deadline, sluice_error *err)
{
    st_log *log = NULL;
    sluice_status status;
    if (version < graph->format)
        version = graph->format;
    PF_TRY(lock_log(graph, deadline, &log, err));
    if (version < st_log_version(log)) /* FORMAT was repaired by hand */
        version = st_log_version(log);
    st_opening_source opening = {.context = log, .encode = encode_opening};
    PF_GOTO(status, done, st_format_raise(graph->volume, version, err));
    graph->format = version;
    PF_GOTO(status, done, PF_FAILPOINT(UPGRADE_AFTER_FORMAT, err));
    PF_GOTO(status, done, st_log_heal(log, &opening, err));
    PF_GOTO(status, done, st_log_settle(log, err));
    status = st_log_upgrade(log, version, &opening, err);
done:
    lk_release(graph->control_locks, LK_BYTE_PUBLISH);
    return status;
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
        st_opening_source opening = {.context = log, .encode = encode_opening};
        PF_TRY(lock_log(graph, deadline, &log, err));
        status = st_log_heal(log, &opening, err);
        if (status == SLUICE_OK)
            status = st_log_settle(log, err);
        lk_release(graph->control_locks, LK_BYTE_PUBLISH);
    }
    PF_TRY(status);
    return read_state(log, ret_control, err);
}

static sluice_status take_row_block(void *context, st_control *control, sluice_error *err)
{
    uint64_t *first = context;
    if (!pf_mul_u64(control->next_row_block, ST_ROW_BLOCK, first))
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the graph has run out of row ids");
    control->next_row_block++;
    return SLUICE_OK;
}

sluice_status st_control_take_row_block(st_graph *graph, pf_deadline deadline, uint64_t *ret_first, sluice_error *err)
{
    return st_control_update(graph, take_row_block, ret_first, deadline, err);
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
    PF_TRY(st_control_update(graph, take_ids, &wanted, deadline, err));
    *ret_table = wanted.table;
    *ret_property = wanted.property;
    return SLUICE_OK;
}
