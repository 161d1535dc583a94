/*
 * The control state as a document: the manifest of a record in control/. An opening record may also have notes, which
 * describe the log itself (control_log.h).
 */
#include "store/graph/internal.h"

#include "platform/array.h"
#include "store/format/fields.h"
#include "store/graph/fingerprints.h"
#include "store/graph/used_ids.h"
#include "store/schema/nearest.h"
#include <stdlib.h>
#include <string.h>

static const st_field range_fields[] = {
    ST_FIELD_U64(st_range, first, "first"),
    ST_FIELD_U64(st_range, last, "last"),
    {0},
};

static sluice_status check_boundary(void *value, sluice_error *err)
{
    const st_boundary *boundary = value;
    for (const st_range *range = boundary->kept; range < boundary->kept + boundary->kept_count; range++)
        if (range->last < range->first || range->last >= boundary->below ||
            (range > boundary->kept && range->first <= range[-1].last))
            return pf_fail(err, SLUICE_CORRUPT, "control: the kept ranges are malformed");
    return SLUICE_OK;
}

static const st_field boundary_fields[] = {
    ST_FIELD_U64(st_boundary, incarnation, "incarnation"),
    ST_FIELD_U64(st_boundary, below, "below"),
    ST_FIELD_LIST(st_boundary, kept, kept_count, "kept", .fields = range_fields),
    ST_FIELD_CHECK(check_boundary),
    {0},
};

static const st_field checkpoint_fields[] = {
    ST_FIELD_STRING(st_checkpoint, name, "name"),
    ST_FIELD_U64(st_checkpoint, incarnation, "incarnation"),
    ST_FIELD_U64(st_checkpoint, generation, "generation"),
    ST_FIELD_U64(st_checkpoint, index, "index"),
    ST_FIELD_ID(st_checkpoint, commit, "commit"),
    ST_FIELD_U64(st_checkpoint, time_us, "time"),
    {0},
};

static const st_field receipt_fields[] = {
    ST_FIELD_ID(st_control_receipt, operation, "operation"),
    ST_FIELD_SHA256(st_control_receipt, request, "request"),
    ST_FIELD_TEXT(st_control_receipt, kind, "kind"),
    ST_FIELD_SHA256(st_control_receipt, ref, "ref"),
    ST_FIELD_U64(st_control_receipt, incarnation, "incarnation"),
    ST_FIELD_ID(st_control_receipt, commit, "commit"),
    ST_FIELD_U64(st_control_receipt, generation, "generation"),
    ST_FIELD_U64(st_control_receipt, index, "index"),
    ST_FIELD_BOOL(st_control_receipt, done, "done"),
    ST_FIELD_U64(st_control_receipt, time_us, "time"),
    {0},
};

/* Errors quote it. */
static bool is_feature_name(const char *text, size_t length)
{
    return length > 0 && strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-") == length;
}

static const st_field feature_fields[] = {
    ST_FIELD_TEXT(st_listed_feature, name, "name", .valid = is_feature_name),
    ST_FIELD_BOOL(st_listed_feature, readers, "readers"),
    ST_FIELD_BOOL(st_listed_feature, enforced, "enforced"),
    {0},
};

/* Every open decodes the state, so a receipt is searched for only if an earlier one has the same hash. */
static bool has_distinct_receipts(const st_control *control)
{
    bool seen[16 * ST_CONTROL_RECEIPTS_MAX] = {0};
    for (uint32_t i = 0; i < control->receipt_count; i++) {
        const st_control_receipt *receipt = &control->receipts[i];
        const st_control earlier = {.receipts = control->receipts, .receipt_count = i};
        const size_t slot = pf_xxh64_of(&receipt->operation, sizeof receipt->operation) % (sizeof seen / sizeof *seen);
        if (seen[slot] && st_control_find_receipt(&earlier, &receipt->operation, &receipt->ref))
            return false;
        seen[slot] = true;
    }
    return true;
}

static sluice_status check_control(void *value, sluice_error *err)
{
    const st_control *control = value;
    bool valid = has_distinct_receipts(control);
    for (uint32_t i = 1; i < control->boundary_count; i++)
        valid &= control->boundaries[i - 1].incarnation < control->boundaries[i].incarnation;
    for (uint32_t i = 1; i < control->checkpoint_count; i++)
        valid &= strcmp(control->checkpoints[i - 1].name, control->checkpoints[i].name) < 0;
    return valid ? SLUICE_OK : pf_fail(err, SLUICE_CORRUPT, "control: a list is out of order or has duplicates");
}

static const st_field control_fields[] = {
    ST_FIELD_FORMAT("sluice-control/1"),
    ST_FIELD_LIST(st_control, features, feature_count, "features", .fields = feature_fields, .presence = ST_OPTIONAL),
    ST_FIELD_U64(st_control, next_table, "next_table"),
    ST_FIELD_U64(st_control, next_property, "next_property"),
    ST_FIELD_U64(st_control, next_incarnation, "next_incarnation"),
    ST_FIELD_U64(st_control, next_row_block, "next_row_block"),
    ST_FIELD_LIST(st_control, boundaries, boundary_count, "boundaries", .fields = boundary_fields),
    ST_FIELD_LIST(st_control, voided_epochs, voided_count, "voided_epochs", .item = ST_AS_ID, .max = ST_VOIDED_MAX),
    ST_FIELD_LIST(st_control, checkpoints, checkpoint_count, "checkpoints", .fields = checkpoint_fields,
                  .max = ST_CHECKPOINTS_MAX),
    ST_FIELD_LIST(st_control, receipts, receipt_count, "receipts", .fields = receipt_fields,
                  .max = ST_CONTROL_RECEIPTS_MAX),
    ST_FIELD_CHECK(check_control),
    {0},
};

sluice_status st_control_encode(const st_control *control, pf_buffer *buffer, sluice_error *err)
{
    return st_fields_encode(control_fields, control, buffer, err);
}

sluice_status st_control_decode(const void *bytes, size_t length, st_control *ret_control, sluice_error *err)
{
    st_control control = {0};
    PF_TRY(st_fields_decode(control_fields, bytes, length, &control, err));
    *ret_control = control;
    return SLUICE_OK;
}

void st_control_free(st_control *control)
{
    st_fields_free(control_fields, control);
    *control = (st_control){0};
}

/* ---- notes ---- */

static const st_field carried_fields[] = {
    ST_FIELD_TEXT(st_control_receipt, kind, "kind"),
    ST_FIELD_SHA256(st_control_receipt, ref, "ref"),
    ST_FIELD_U64(st_control_receipt, incarnation, "incarnation"),
    ST_FIELD_U64(st_control_receipt, generation, "generation"),
    {0},
};

static const st_field notes_fields[] = {
    ST_FIELD_FORMAT("sluice-control-notes/1"),
    ST_FIELD_BOOL(st_control_notes, permits_deltas, "deltas"),
    ST_FIELD_LIST(st_control_notes, carried, carried_count, "receipts", .fields = carried_fields),
    ST_FIELD_U64(st_control_notes, digest_bytes, "digests", .presence = ST_OPTIONAL),
    ST_FIELD_U64(st_control_notes, writer_bytes, "writers", .presence = ST_OPTIONAL),
    ST_FIELD_U64(st_control_notes, used_id_bytes, "operations", .presence = ST_OPTIONAL),
    {0},
};

/* The length of the binary lists that follow the line of JSON. */
static uint64_t count_list_bytes(const st_control_notes *notes)
{
    return (uint64_t)notes->digest_bytes + notes->writer_bytes + notes->used_id_bytes;
}

static bool has_complete_entries(const st_control_notes *notes)
{
    return notes->digest_bytes % ST_DIGEST_PRINT_BYTES == 0 && notes->writer_bytes % ST_WRITER_PRINT_BYTES == 0 &&
           notes->used_id_bytes % ST_USED_ID_BYTES == 0;
}

sluice_status st_control_notes_encode(const st_control_notes *notes, pf_buffer *buffer, sluice_error *err)
{
    if (!notes->permits_deltas && notes->carried_count == 0 && count_list_bytes(notes) == 0)
        return SLUICE_OK;
    PF_TRY(st_fields_encode(notes_fields, notes, buffer, err));
    PF_TRY(pf_buffer_append(buffer, notes->digests, notes->digest_bytes, err));
    PF_TRY(pf_buffer_append(buffer, notes->writers, notes->writer_bytes, err));
    return pf_buffer_append(buffer, notes->used_ids, notes->used_id_bytes, err);
}

sluice_status st_control_notes_decode(const st_record *opening, st_control_notes *ret_notes, sluice_error *err)
{
    *ret_notes = (st_control_notes){0};
    if (opening->attachments_length == 0)
        return SLUICE_OK;
    const uint8_t *start = opening->attachments, *end = memchr(start, '\n', opening->attachments_length);
    const size_t line = end ? (size_t)(end - start) + 1 : opening->attachments_length;
    PF_TRY(st_fields_decode(notes_fields, start, line, ret_notes, err));
    if (count_list_bytes(ret_notes) != opening->attachments_length - line || !has_complete_entries(ret_notes)) {
        st_fields_free(notes_fields, ret_notes);
        *ret_notes = (st_control_notes){0};
        return pf_fail(err, SLUICE_CORRUPT, "control: the fingerprints or operation ids have the wrong length");
    }
    ret_notes->digests = start + line;
    ret_notes->writers = ret_notes->digests + ret_notes->digest_bytes;
    ret_notes->used_ids = ret_notes->writers + ret_notes->writer_bytes;
    return SLUICE_OK;
}

/* ---- checking successive states ---- */

/* No string can contain these, because its quotes are escaped. */
#define LIST_START    ",\"receipts\":["
#define RECEIPT_START "{\"operation\":\""
#define DOCUMENT_END  "]}\n"

/* The document is valid if its list is the one before, less the oldest if that was full, plus one receipt of a new
 * operation, and if it is valid with only that receipt. False proves nothing. */
static bool adds_one_receipt(const st_control_check *check, const char *text, const char *list, const char *end)
{
    const size_t id_end = strlen(RECEIPT_START) + PF_ID_TEXT - 1;
    const char *shared = (const char *)check->receipts.data, *shared_end = shared + check->receipts.length;
    if (check->count == ST_CONTROL_RECEIPTS_MAX)
        shared = memmem(shared + 1, check->receipts.length - 1, RECEIPT_START, strlen(RECEIPT_START));
    const size_t length = shared ? (size_t)(shared_end - shared) : 0;
    if (!shared || (size_t)(end - list) <= length + id_end || memcmp(list, shared, length) != 0 ||
        list[length] != ',' || memmem(shared, length, list + length + 1, id_end))
        return false;
    pf_buffer reduced = {0};
    st_control control = {0};
    const char *added = list + length + 1;
    const bool valid = pf_buffer_append(&reduced, text, (size_t)(list - text), NULL) == SLUICE_OK &&
                       pf_buffer_append(&reduced, added, (size_t)(end - added), NULL) == SLUICE_OK &&
                       st_control_decode(reduced.data, reduced.length, &control, NULL) == SLUICE_OK &&
                       control.receipt_count == 1;
    st_control_free(&control);
    pf_buffer_free(&reduced);
    return valid;
}

sluice_status st_control_check_next(st_control_check *check, const char *text, size_t length, sluice_error *err)
{
    const char *start = memmem(text, length, LIST_START, strlen(LIST_START)), *end = text + length;
    const char *list = start ? start + strlen(LIST_START) : end;
    if (start && check->count > 0 && adds_one_receipt(check, text, list, end)) {
        check->count += check->count < ST_CONTROL_RECEIPTS_MAX;
        check->decoded++;
    } else {
        st_control control = {0};
        PF_TRY(st_control_decode(text, length, &control, err));
        check->count = control.receipt_count;
        check->decoded += control.receipt_count;
        st_control_free(&control);
    }
    PF_ALWAYS(start && (size_t)(end - list) >= strlen(DOCUMENT_END)); /* a valid state is canonical */
    check->documents++;
    check->receipts.length = 0;
    if (check->count == 0)
        return SLUICE_OK;
    return pf_buffer_append(&check->receipts, list, (size_t)(end - list) - strlen(DOCUMENT_END), err);
}

/* ---- changing a state ---- */

static void drop_receipts_like(st_control *control, const st_control_receipt *receipt)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < control->receipt_count; i++) {
        const st_control_receipt *other = &control->receipts[i];
        if (!pf_id_equal(&other->operation, &receipt->operation) || !pf_sha256_equal(&other->ref, &receipt->ref))
            control->receipts[kept++] = *other;
    }
    control->receipt_count = kept;
}

sluice_status st_control_add_receipt(st_control *control, const st_control_receipt *receipt, sluice_error *err)
{
    drop_receipts_like(control, receipt);
    if (control->receipt_count == ST_CONTROL_RECEIPTS_MAX)
        memmove(control->receipts, control->receipts + 1, --control->receipt_count * sizeof *receipt);
    return PF_APPEND(control->receipts, control->receipt_count, err, *receipt);
}

sluice_status st_control_add_voided(st_control *control, const pf_id *epoch, sluice_error *err)
{
    if (control->voided_count == ST_VOIDED_MAX)
        memmove(control->voided_epochs, control->voided_epochs + 1, --control->voided_count * sizeof *epoch);
    return PF_APPEND(control->voided_epochs, control->voided_count, err, *epoch);
}

const st_control_receipt *st_control_find_receipt(const st_control *control, const pf_id *operation,
                                                  const pf_sha256 *ref)
{
    for (uint32_t i = control->receipt_count; i-- > 0;)
        if (pf_id_equal(&control->receipts[i].operation, operation) && pf_sha256_equal(&control->receipts[i].ref, ref))
            return &control->receipts[i];
    return NULL;
}

/* The first that is not below the name. */
static uint32_t checkpoint_bound(const st_control *control, const char *name)
{
    uint32_t at = 0;
    while (at < control->checkpoint_count && strcmp(control->checkpoints[at].name, name) < 0)
        at++;
    return at;
}

const st_checkpoint *st_control_find_checkpoint(const st_control *control, const char *name)
{
    uint32_t at = checkpoint_bound(control, name);
    bool found = at < control->checkpoint_count && strcmp(control->checkpoints[at].name, name) == 0;
    return found ? &control->checkpoints[at] : NULL;
}

void st_control_hint_at_checkpoint(const st_control *control, const char *name, sluice_error *err)
{
    st_nearest nearest;
    st_nearest_begin(&nearest, name);
    for (uint32_t i = 0; i < control->checkpoint_count; i++)
        st_nearest_offer(&nearest, control->checkpoints[i].name);
    if (nearest.best)
        pf_hint(err, "did you mean the checkpoint \"%s\"?", nearest.best);
    else
        pf_hint(err, "`sluice checkpoint list GRAPH` lists them");
}

sluice_status st_control_add_checkpoint(st_control *control, const st_checkpoint *checkpoint, sluice_error *err)
{
    uint32_t at = checkpoint_bound(control, checkpoint->name);
    if (st_control_find_checkpoint(control, checkpoint->name))
        return pf_fail_private(err, SLUICE_ALREADY_EXISTS, "a checkpoint of this name exists",
                               "the checkpoint \"%s\" already exists", checkpoint->name);
    if (control->checkpoint_count == ST_CHECKPOINTS_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a graph has at most %u checkpoints", ST_CHECKPOINTS_MAX);
    PF_TRY(PF_RESIZE(control->checkpoints, (size_t)control->checkpoint_count + 1, err));
    st_checkpoint *grown = control->checkpoints;
    char *name = strdup(checkpoint->name);
    if (!name)
        return pf_fail_memory(err);
    memmove(grown + at + 1, grown + at, (control->checkpoint_count - at) * sizeof(*grown));
    grown[at] = *checkpoint;
    grown[at].name = name;
    control->checkpoint_count++;
    return SLUICE_OK;
}

bool st_control_drop_checkpoint(st_control *control, const char *name)
{
    uint32_t at = checkpoint_bound(control, name);
    if (!st_control_find_checkpoint(control, name))
        return false;
    free(control->checkpoints[at].name);
    control->checkpoint_count--;
    memmove(control->checkpoints + at, control->checkpoints + at + 1,
            (control->checkpoint_count - at) * sizeof(*control->checkpoints));
    return true;
}

void st_control_mark_done(st_control *control, uint64_t incarnation, const char *but)
{
    for (uint32_t i = 0; i < control->receipt_count; i++)
        control->receipts[i].done |=
            control->receipts[i].incarnation == incarnation && strcmp(control->receipts[i].kind, but) != 0;
}

bool st_control_is_voided(const st_control *control, const pf_id *epoch)
{
    for (uint32_t i = 0; i < control->voided_count; i++)
        if (pf_id_equal(&control->voided_epochs[i], epoch))
            return true;
    return false;
}
