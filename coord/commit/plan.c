/*
 * Encodes and decodes plans, and reads and writes their side files (coord/commit/plan.h).
 *
 * Crash rule: a side file and its directory are synced before the intent's frame with its digest is written. The file
 * never changes afterwards.
 */
#include "coord/commit/plan.h"
#include "platform/array.h"
#include "platform/bytes.h"
#include "platform/sabotage.h"
#include "store/format/document.h"
#include "store/state/notes.h"
#include "store/state/replacements.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HEAD       24u
#define NOTES_PATH 96u
static const char magic[8] = {'S', 'L', 'U', 'I', 'C', 'P', 'L', 'N'};

sluice_status co_plan_encode(const co_read_set *reads, const st_delta *delta, pf_buffer *buffer, sluice_error *err)
{
    uint8_t head[HEAD] = {0};
    size_t start = buffer->length;
    memcpy(head, magic, sizeof magic);
    PF_TRY(pf_buffer_append(buffer, head, sizeof head, err));
    PF_ALWAYS(!delta->in_rows);
    PF_TRY(co_read_set_encode(reads, buffer, err));
    size_t reads_end = buffer->length;
    PF_TRY(st_delta_encode(delta, buffer, err));
    pf_put_u64(buffer->data + start + 8, reads_end - start - HEAD);
    pf_put_u64(buffer->data + start + 16, buffer->length - reads_end);
    for (uint32_t i = 0; i < delta->edit_count; i++)
        for (uint32_t k = 0; k < delta->edits[i].edit.add_count; k++) {
            const st_fragment_info *fragment = &delta->edits[i].edit.adds[k].fragment;
            if (fragment->attached)
                PF_TRY(pf_buffer_append(buffer, fragment->content, (size_t)fragment->bytes, err));
        }
    if (buffer->length - start > CO_PLAN_BYTES_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a plan of %zu bytes is too large for an intent",
                       buffer->length - start);
    return SLUICE_OK;
}

bool co_plan_has_rows(const pf_buffer *plan)
{
    return plan->length > HEAD + pf_get_u64(plan->data + 8) + pf_get_u64(plan->data + 16);
}

static sluice_status take_fragments(const uint8_t *at, const uint8_t *end, st_delta *delta, sluice_error *err)
{
    for (uint32_t i = 0; i < delta->edit_count; i++)
        for (uint32_t k = 0; k < delta->edits[i].edit.add_count; k++) {
            st_fragment_info *fragment = &delta->edits[i].edit.adds[k].fragment;
            if (!fragment->attached)
                continue;
            if (fragment->bytes > (size_t)(end - at))
                return pf_fail(err, SLUICE_CORRUPT, "a plan lacks an attached fragment");
            PF_TRY(PF_NEW(fragment->content, fragment->bytes + 1, err));
            memcpy(fragment->content, at, (size_t)fragment->bytes);
            at += fragment->bytes;
        }
    return at == end ? SLUICE_OK : pf_fail(err, SLUICE_CORRUPT, "a plan has inconsistent lengths");
}

sluice_status co_plan_decode(const void *bytes, size_t length, co_read_set *ret_reads, st_delta *ret_delta,
                             sluice_error *err)
{
    const uint8_t *at = bytes;
    if (length < HEAD || memcmp(at, magic, sizeof magic) != 0)
        return pf_fail(err, SLUICE_CORRUPT, "a plan has no header");
    uint64_t reads = pf_get_u64(at + 8), delta = pf_get_u64(at + 16);
    if (reads > length - HEAD || delta > length - HEAD - reads)
        return pf_fail(err, SLUICE_CORRUPT, "a plan has inconsistent lengths");
    PF_TRY(co_read_set_decode(at + HEAD, (size_t)reads, ret_reads, err));
    sluice_status status = st_delta_decode(at + HEAD + reads, (size_t)delta, ret_delta, err);
    if (status == SLUICE_OK &&
        (status = take_fragments(at + HEAD + reads + delta, at + length, ret_delta, err)) != SLUICE_OK)
        st_delta_free(ret_delta);
    if (status != SLUICE_OK)
        co_read_set_free(ret_reads);
    return status;
}

static sluice_status write_side_file(pf_volume *volume, const co_intent *intent, const char *path,
                                     const pf_buffer *plan, sluice_error *err)
{
    char folder[64], id[PF_ID_TEXT];
    pf_file *file = NULL;
    pf_id_text(&intent->scope.attempt, id);
    (void)snprintf(folder, sizeof folder, "attempts/%s", id);
    PF_TRY(pf_create(volume, path, &file, err));
    sluice_status status = pf_write(file, 0, plan->data, plan->length, err);
    if (status == SLUICE_OK && !PF_SABOTAGE(plan_not_synced))
        status = pf_sync(file, err);
    sluice_status closed = pf_close(file, status == SLUICE_OK ? err : NULL);
    PF_TRY(status);
    PF_TRY(closed);
    return pf_sync_dir(volume, folder, err);
}

sluice_status co_plan_write(pf_volume *volume, const co_intent *intent, const pf_buffer *plan, sluice_error *err)
{
    char path[96];
    co_plan_path(intent, path);
    return write_side_file(volume, intent, path, plan, err);
}

static void make_notes_path(const co_intent *intent, char ret_path[NOTES_PATH])
{
    char attempt[PF_ID_TEXT], commit[PF_ID_TEXT];
    pf_id_text(&intent->scope.attempt, attempt);
    pf_id_text(&intent->scope.commit, commit);
    (void)snprintf(ret_path, NOTES_PATH, "attempts/%s/notes-%s", attempt, commit);
}

bool co_plan_keeps_trailer(const st_delta *delta)
{
    return st_delta_changes_notes(delta) || st_delta_lists_replacements(delta) ||
           (delta->trailer.length > 0 && strcmp(delta->commit.kind, "revert") == 0);
}

sluice_status co_plan_write_notes(pf_volume *volume, const co_intent *intent, const st_delta *delta, sluice_error *err)
{
    char path[NOTES_PATH];
    pf_buffer bytes = {0};
    sluice_status status;
    if (!co_plan_keeps_trailer(delta))
        return SLUICE_OK;
    const pf_sha256 digest = pf_sha256_of(delta->trailer.data, delta->trailer.length);
    make_notes_path(intent, path);
    PF_GOTO(status, done, pf_buffer_append(&bytes, delta->trailer.data, delta->trailer.length, err));
    PF_GOTO(status, done, pf_buffer_append(&bytes, &digest, sizeof digest, err));
    status = write_side_file(volume, intent, path, &bytes, err);
done:
    pf_buffer_free(&bytes);
    return status;
}

static sluice_status check_digest(const pf_buffer *plan, const pf_sha256 *digest, sluice_error *err)
{
    pf_sha256 found = pf_sha256_of(plan->data, plan->length);
    return pf_sha256_equal(&found, digest) ? SLUICE_OK
                                           : pf_fail(err, SLUICE_CORRUPT, "the plan of an intent has the wrong digest");
}

sluice_status co_plan_fetch(pf_volume *volume, const char *path, uint64_t length, const pf_sha256 *digest,
                            pf_buffer *buffer, sluice_error *err)
{
    pf_file *file = NULL;
    sluice_error open_error = {0};
    sluice_status status = pf_open(volume, path, PF_READ, &file, &open_error);
    if (status == SLUICE_NOT_FOUND)
        return pf_fail(err, SLUICE_CORRUPT, "the plan of an intent is gone");
    if (status != SLUICE_OK) {
        if (err)
            *err = open_error;
        return status;
    }
    PF_GOTO(status, done, pf_buffer_reserve(buffer, (size_t)length, err));
    PF_GOTO(status, done, pf_read_exact(file, 0, buffer->data, (size_t)length, err));
    buffer->length = (size_t)length;
    status = check_digest(buffer, digest, err);
done:
    (void)pf_close(file, NULL); /* only read */
    return status;
}

static sluice_status read_notes(pf_volume *volume, const co_intent *intent, pf_buffer *patch, sluice_error *err)
{
    char path[NOTES_PATH];
    pf_sha256 digest;
    make_notes_path(intent, path);
    const sluice_status status = st_document_read(volume, path, CO_PLAN_BYTES_MAX, patch, err);
    if (status == SLUICE_NOT_FOUND) { /* the write changes no note */
        pf_error_clear(err);
        return SLUICE_OK;
    }
    PF_TRY(status);
    if (patch->length < sizeof digest)
        return pf_fail(err, SLUICE_CORRUPT, "the notes of an intent are truncated");
    patch->length -= sizeof digest;
    memcpy(&digest, patch->data + patch->length, sizeof digest);
    return check_digest(patch, &digest, err);
}

sluice_status co_plan_read(pf_volume *volume, const co_intent *intent, co_read_set *ret_reads, st_delta *ret_delta,
                           sluice_error *err)
{
    pf_buffer side = {0};
    const pf_buffer *plan = &intent->plan;
    sluice_status status = SLUICE_OK;
    if (intent->plan_inline) {
        PF_GOTO(status, done, check_digest(plan, &intent->plan_digest, err));
    } else {
        char path[96];
        co_plan_path(intent, path);
        PF_GOTO(status, done, co_plan_fetch(volume, path, intent->plan_length, &intent->plan_digest, &side, err));
        plan = &side;
    }
    PF_GOTO(status, done, co_plan_decode(plan->data, plan->length, ret_reads, ret_delta, err));
    pf_sha256 delta;
    status = st_delta_digest(ret_delta, &delta, err);
    if (status == SLUICE_OK &&
        (!pf_sha256_equal(&delta, &intent->delta) || !pf_id_equal(&ret_delta->commit.id, &intent->scope.commit) ||
         ret_reads->incarnation != intent->scope.incarnation))
        status = pf_fail(err, SLUICE_CORRUPT, "the plan of an intent is another write's");
    if (status == SLUICE_OK && !pf_id_is_nil(&intent->scope.attempt))
        status = read_notes(volume, intent, &ret_delta->trailer, err);
    if (status != SLUICE_OK) {
        co_read_set_free(ret_reads);
        st_delta_free(ret_delta);
    }
done:
    pf_buffer_free(&side);
    return status;
}
