/*
 * Encodes and applies the deltas of control/. A delta records one branch or checkpoint operation, or a change of the
 * counters, in a few hundred bytes. Any other change is stored as a complete state.
 *
 * A delta's manifest has the form of a state, with all features and counters but only the added receipt and checkpoint.
 * The attachment marks the record as a delta, and holds the rest of the change.
 *
 * Invariant: a delta is written only if applying it gives exactly the new state.
 */
#include "store/graph/internal.h"

#include "platform/array.h"
#include "platform/check.h"
#include "store/format/fields.h"
#include <string.h>

typedef struct edits {
    char *dropped;  /* the name of a checkpoint; NULL: none */
    uint64_t *done; /* positions in the new list of receipts */
    uint32_t done_count;
} edits;

static const st_field edit_fields[] = {
    ST_FIELD_FORMAT("sluice-control-delta/1"),
    ST_FIELD_STRING(edits, dropped, "dropped", .presence = ST_OPTIONAL),
    ST_FIELD_LIST(edits, done, done_count, "done", .item = ST_AS_U64, .presence = ST_OPTIONAL),
    {0},
};

/* ---- copying and comparing states ---- */

void st_control_copy_counters(const st_control *from, st_control *to)
{
    to->next_table = from->next_table;
    to->next_property = from->next_property;
    to->next_incarnation = from->next_incarnation;
    to->next_row_block = from->next_row_block;
}

static sluice_status copy_lists(const st_control *from, st_control *to, sluice_error *err)
{
    PF_TRY(PF_NEW(to->features, (size_t)from->feature_count + 1, err));
    PF_TRY(PF_NEW(to->voided_epochs, (size_t)from->voided_count + 1, err));
    PF_TRY(PF_NEW(to->receipts, (size_t)from->receipt_count + 1, err));
    PF_TRY(PF_NEW(to->checkpoints, (size_t)from->checkpoint_count + 1, err));
    for (uint32_t i = 0; i < from->feature_count; i++)
        to->features[to->feature_count++] = from->features[i];
    for (uint32_t i = 0; i < from->voided_count; i++)
        to->voided_epochs[to->voided_count++] = from->voided_epochs[i];
    for (uint32_t i = 0; i < from->receipt_count; i++)
        to->receipts[to->receipt_count++] = from->receipts[i];
    for (uint32_t i = 0; i < from->checkpoint_count; i++) {
        to->checkpoints[to->checkpoint_count++] = from->checkpoints[i];
        if (!(to->checkpoints[i].name = strdup(from->checkpoints[i].name)))
            return pf_fail_memory(err);
    }
    PF_TRY(PF_NEW(to->boundaries, (size_t)from->boundary_count + 1, err));
    for (uint32_t i = 0; i < from->boundary_count; i++) {
        const st_boundary *source = &from->boundaries[i];
        st_boundary *copy = &to->boundaries[to->boundary_count++];
        *copy = (st_boundary){.incarnation = source->incarnation, .below = source->below};
        PF_TRY(PF_NEW(copy->kept, (size_t)source->kept_count + 1, err));
        for (uint32_t k = 0; k < source->kept_count; k++)
            copy->kept[copy->kept_count++] = source->kept[k];
    }
    return SLUICE_OK;
}

sluice_status st_control_copy(const st_control *control, st_control *ret_copy, sluice_error *err)
{
    *ret_copy = (st_control){0};
    st_control_copy_counters(control, ret_copy);
    const sluice_status status = copy_lists(control, ret_copy, err);
    if (status != SLUICE_OK)
        st_control_free(ret_copy);
    return status;
}

static bool same_receipt(const st_control_receipt *a, const st_control_receipt *b)
{
    return pf_id_equal(&a->operation, &b->operation) && pf_sha256_equal(&a->request, &b->request) &&
           strcmp(a->kind, b->kind) == 0 && pf_sha256_equal(&a->ref, &b->ref) && a->incarnation == b->incarnation &&
           pf_id_equal(&a->commit, &b->commit) && a->generation == b->generation && a->index == b->index &&
           a->done == b->done && a->time_us == b->time_us;
}

static bool same_checkpoint(const st_checkpoint *a, const st_checkpoint *b)
{
    return strcmp(a->name, b->name) == 0 && a->incarnation == b->incarnation && a->generation == b->generation &&
           a->index == b->index && pf_id_equal(&a->commit, &b->commit) && a->time_us == b->time_us;
}

static bool same_boundary(const st_boundary *a, const st_boundary *b)
{
    return a->incarnation == b->incarnation && a->below == b->below && a->kept_count == b->kept_count &&
           (a->kept_count == 0 || memcmp(a->kept, b->kept, a->kept_count * sizeof *a->kept) == 0);
}

static bool same_feature(const st_listed_feature *a, const st_listed_feature *b)
{
    return strcmp(a->name, b->name) == 0 && a->readers == b->readers && a->enforced == b->enforced;
}

bool st_control_equal(const st_control *a, const st_control *b)
{
    bool same = a->next_table == b->next_table && a->next_property == b->next_property &&
                a->next_incarnation == b->next_incarnation && a->next_row_block == b->next_row_block &&
                a->feature_count == b->feature_count && a->voided_count == b->voided_count &&
                a->boundary_count == b->boundary_count && a->checkpoint_count == b->checkpoint_count &&
                a->receipt_count == b->receipt_count;
    for (uint32_t i = 0; same && i < a->feature_count; i++)
        same = same_feature(&a->features[i], &b->features[i]);
    for (uint32_t i = 0; same && i < a->voided_count; i++)
        same = pf_id_equal(&a->voided_epochs[i], &b->voided_epochs[i]);
    for (uint32_t i = 0; same && i < a->boundary_count; i++)
        same = same_boundary(&a->boundaries[i], &b->boundaries[i]);
    for (uint32_t i = 0; same && i < a->checkpoint_count; i++)
        same = same_checkpoint(&a->checkpoints[i], &b->checkpoints[i]);
    for (uint32_t i = 0; same && i < a->receipt_count; i++)
        same = same_receipt(&a->receipts[i], &b->receipts[i]);
    return same;
}

/* ---- applying ---- */

bool st_control_is_delta(const st_record *record)
{
    return record->kind == ST_RECORD_GENERATION && record->attachments_length > 0;
}

static sluice_status fail_mismatch(sluice_error *err)
{
    return pf_fail(err, SLUICE_CORRUPT, "control: a delta does not fit the state before it");
}

static sluice_status apply(const st_control *added, const edits *rest, st_control *control, sluice_error *err)
{
    if (added->receipt_count > 1 || added->checkpoint_count > 1 || added->boundary_count > 0 ||
        added->voided_count > 0 || added->feature_count != control->feature_count ||
        (rest->dropped && !st_control_drop_checkpoint(control, rest->dropped)))
        return fail_mismatch(err);
    st_control_copy_counters(added, control);
    if (added->checkpoint_count > 0) {
        if (control->checkpoint_count == ST_CHECKPOINTS_MAX ||
            st_control_find_checkpoint(control, added->checkpoints->name))
            return fail_mismatch(err);
        PF_TRY(st_control_add_checkpoint(control, added->checkpoints, err));
    }
    if (added->receipt_count > 0)
        PF_TRY(st_control_add_receipt(control, added->receipts, err));
    for (uint32_t i = 0; i < rest->done_count; i++) {
        if (rest->done[i] >= control->receipt_count)
            return fail_mismatch(err);
        control->receipts[rest->done[i]].done = true;
    }
    return SLUICE_OK;
}

sluice_status st_control_apply_delta(const st_record *record, st_control *control, sluice_error *err)
{
    st_control added = {0};
    edits rest = {0};
    sluice_status status;
    PF_ASSERT(st_control_is_delta(record));
    PF_TRY(st_control_decode(record->manifest, record->manifest_length, &added, err));
    PF_GOTO(status, done, st_fields_decode(edit_fields, record->attachments, record->attachments_length, &rest, err));
    status = control ? apply(&added, &rest, control, err) : SLUICE_OK;
    st_fields_free(edit_fields, &rest);
done:
    st_control_free(&added);
    return status;
}

/* ---- encoding ---- */

/* The first checkpoint of `more` whose name `fewer` lacks; NULL unless `more` has more of them. */
static st_checkpoint *find_extra(const st_control *more, const st_control *fewer)
{
    if (more->checkpoint_count <= fewer->checkpoint_count)
        return NULL;
    uint32_t at = 0;
    while ((at < fewer->checkpoint_count && strcmp(more->checkpoints[at].name, fewer->checkpoints[at].name) == 0) ||
           st_control_find_checkpoint(fewer, more->checkpoints[at].name))
        at++;
    return &more->checkpoints[at];
}

sluice_status st_control_encode_delta(const st_control *before, const st_control *after, pf_buffer *manifest,
                                      pf_buffer *attachment, sluice_error *err)
{
    uint64_t done[ST_CONTROL_RECEIPTS_MAX];
    const st_checkpoint *dropped = find_extra(before, after);
    edits rest = {.dropped = dropped ? dropped->name : NULL, .done = done};
    st_control result, added = {.features = before->features, .feature_count = before->feature_count};
    sluice_status status;

    st_control_copy_counters(after, &added);
    added.checkpoints = find_extra(after, before);
    added.checkpoint_count = added.checkpoints != NULL;
    if (after->receipt_count > 0) {
        added.receipts = &after->receipts[after->receipt_count - 1];
        added.receipt_count =
            before->receipt_count == 0 || !same_receipt(added.receipts, &before->receipts[before->receipt_count - 1]);
    }
    PF_TRY(st_control_copy(before, &result, err));
    PF_GOTO(status, done, apply(&added, &rest, &result, err));
    for (uint32_t i = 0; i < result.receipt_count && i < after->receipt_count; i++) {
        if (after->receipts[i].done && !result.receipts[i].done) {
            result.receipts[i].done = true;
            done[rest.done_count++] = i;
        }
    }
    if (st_control_equal(&result, after)) {
        PF_GOTO(status, done, st_control_encode(&added, manifest, err));
        status = st_fields_encode(edit_fields, &rest, attachment, err);
    }
done:
    st_control_free(&result);
    return status;
}
