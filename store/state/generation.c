/*
 * Generation manifests (manifest.h, docs/internals/format.md "Manifest"): what one record of a branch's log publishes.
 */
#include "platform/check.h"
#include "store/log/horizon.h"
#include "store/state/assignments.h"
#include "store/state/change.h"
#include "store/state/manifest.h"
#include "store/state/manifest_parts.h"
#include "store/state/row_record.h"
#include <stdlib.h>
#include <string.h>

static sluice_status damaged(const char *what, sluice_error *err)
{
    return pf_fail(err, SLUICE_CORRUPT, "a generation's manifest is damaged: %s", what);
}

void st_commit_free(st_commit *commit)
{
    free(commit->message);
    free(commit->edits);
    free(commit->merged);
    commit->merged = NULL;
    commit->merged_count = 0;
    commit->message = NULL;
    commit->edits = NULL;
    commit->edit_count = 0;
}

bool st_generation_merges(const st_generation *generation)
{
    for (uint32_t i = 0; i < generation->commit_count; i++)
        if (generation->commits[i].merged_count > 0)
            return true;
    return false;
}

void st_generation_free(st_generation *generation)
{
    for (uint32_t i = 0; i < generation->commit_count; i++)
        st_commit_free(&generation->commits[i]);
    free(generation->commits);
    free(generation->pages);
    free(generation->skips);
    *generation = (st_generation){0};
}

/* ---- the document ---- */

typedef struct manifest {
    st_generation generation;
    st_attachments attachments;
    const st_commit_text *texts; /* for writing; NULL: no commit is rendered */
    bool compact;                /* what a lineage kept: neither pages nor skip pointers nor attachments */
} manifest;

static bool is_staged(const void *edit)
{
    return !((const st_commit_edit *)edit)->attached;
}

static const st_field edit_fields[] = {
    ST_FIELD_U64(st_commit_edit, table, "table", .min = ST_FIRST_TABLE),
    ST_FIELD_NUMBER(st_commit_edit, attachment, "attachment", .presence = ST_NULLABLE,
                    ST_FLAG(st_commit_edit, attached)),
    ST_FIELD_FILE(st_commit_edit, file, "file", .presence = ST_NULLABLE, .when = is_staged),
    ST_FIELD_SHA256(st_commit_edit, digest, "digest"),
    ST_FIELD_U64(st_commit_edit, first_row, "first"),
    ST_FIELD_U64(st_commit_edit, rows, "rows"),
    ST_FIELD_U64(st_commit_edit, bytes, "bytes"),
    {0},
};

/* A commit has four parts. The first and third are known before the publish lock is taken (st_commit_render). */
static const st_field request_fields[] = {
    ST_FIELD_INCLUDE(st_commit_id_fields),
    ST_FIELD_SHA256(st_commit, delta, "delta"),
    ST_FIELD_INCLUDE(st_commit_origin_fields),
    {0},
};

static const st_field order_fields[] = {
    ST_FIELD_TIME(st_commit, time_us, "time"),
    ST_FIELD_ID(st_commit, parents[0], "parent", .presence = ST_NULLABLE),
    {0},
};

static const st_field content_fields[] = {
    ST_FIELD_LIST(st_commit, edits, edit_count, "edits", .fields = edit_fields),
    ST_FIELD_NUMBER(st_commit, changes_attachment, "changes"),
    {0},
};

static const st_field commit_fields[] = {
    ST_FIELD_INCLUDE(request_fields),
    ST_FIELD_INCLUDE(order_fields),
    ST_FIELD_INCLUDE(st_commit_effect_fields),
    ST_FIELD_INCLUDE(content_fields),
    {0},
};

static const st_field commits_fields[] = {
    ST_FIELD_LIST(manifest, generation.commits, generation.commit_count, "commits", .fields = commit_fields),
    {0},
};

sluice_status st_commit_render(const st_commit *commit, pf_buffer *lines, sluice_error *err)
{
    st_json json;
    st_json_begin(&json, lines);
    st_fields_write_members(&json, request_fields, commit);
    PF_TRY(st_json_end(&json, true, err));
    st_json_begin(&json, lines);
    st_fields_write_members(&json, st_commit_effect_fields, commit);
    return st_json_end(&json, true, err);
}

static void write_commits(st_json *json, const void *value)
{
    const manifest *from = value;
    if (!from->texts) {
        st_fields_write_members(json, commits_fields, value);
        return;
    }
    st_put_name(json, "commits");
    st_json_array(json);
    for (uint32_t i = 0; i < from->generation.commit_count; i++) {
        st_json_object(json);
        st_json_raw(json, from->texts[i].lines[0], from->texts[i].lengths[0] - 1);
        st_fields_write_members(json, order_fields, &from->generation.commits[i]);
        st_json_raw(json, from->texts[i].lines[1], from->texts[i].lengths[1] - 1);
        st_fields_write_members(json, content_fields, &from->generation.commits[i]);
        st_json_object_end(json);
    }
    st_json_array_end(json);
}

static sluice_status read_commits(const cJSON *object, void *value, sluice_error *err)
{
    return st_fields_read(object, commits_fields, value, err);
}

/* Members of a group follow each other: parents, times, and the head is the last one. */
static sluice_status check_members(const st_generation *generation, sluice_error *err)
{
    for (uint32_t i = 0; i < generation->commit_count; i++) {
        const st_commit *commit = &generation->commits[i], *before = i > 0 ? commit - 1 : NULL;
        if (commit->time_us < commit->minted_us)
            return damaged("a commit before it was minted", err);
        if (before && (!pf_id_equal(&commit->parents[0], &before->id) || commit->time_us < before->time_us))
            return damaged("a member of a group does not follow the one before", err);
    }
    const st_commit *last = generation->commit_count > 0 ? &generation->commits[generation->commit_count - 1] : NULL;
    if (last && (!pf_id_equal(&generation->head, &last->id) || generation->head_time_us != last->time_us))
        return damaged("its head is not its last commit", err);
    return SLUICE_OK;
}

static sluice_status check_manifest(void *value, sluice_error *err)
{
    const manifest *read = value;
    const st_generation *generation = &read->generation;
    PF_TRY(check_members(generation, err));
    if (generation->merge >= generation->number && generation->merge > 0)
        return damaged("a merge that is not before it", err);
    if (read->compact)
        return generation->skip_count == 0 ? SLUICE_OK : damaged("a collected generation has skip pointers", err);
    return st_skips_check(generation->number, generation->skips, generation->skip_count, err);
}

static const st_field manifest_fields[] = {
    ST_FIELD_FORMAT("sluice-generation/1"),
    ST_FIELD_U64(manifest, generation.incarnation, "incarnation"),
    ST_FIELD_U64(manifest, generation.number, "number"),
    ST_FIELD_SHA256(manifest, generation.schema_identity, "schema"),
    ST_FIELD_ID(manifest, generation.head, "head", .min = 1),
    ST_FIELD_TIME(manifest, generation.head_time_us, "time"),
    ST_FIELD_U64(manifest, generation.row_block, "row_block"),
    ST_FIELD_U64(manifest, generation.next_row, "next_row"),
    ST_FIELD_CUSTOM(write_commits, read_commits, .fields = commits_fields),
    ST_FIELD_LIST(manifest, generation.pages, generation.page_count, "pages", .fields = st_state_page_fields),
    ST_FIELD_LIST(manifest, generation.skips, generation.skip_count, "skips", .fields = st_skip_fields),
    ST_FIELD_U64(manifest, generation.merge, "merge"),
    ST_FIELD_INLINE(manifest, attachments, st_attachments_fields),
    ST_FIELD_CHECK(check_manifest),
    {0},
};

sluice_status st_manifest_encode(const st_generation *generation, const st_commit_text *texts,
                                 const st_attachments *attachments, pf_buffer *buffer, sluice_error *err)
{
    return st_fields_encode(manifest_fields, &(manifest){*generation, *attachments, texts, false}, buffer, err);
}

sluice_status st_manifest_decode(const st_record *record, st_generation *ret_generation,
                                 st_attachments *ret_attachments, sluice_error *err)
{
    manifest read = {.compact = record->collected};
    if (record->kind != ST_RECORD_GENERATION)
        return damaged("it belongs to an opening record", err);
    sluice_status status =
        st_is_row_record(record)
            ? st_row_manifest_decode(record, &read.generation, &read.attachments, err)
            : st_fields_decode(manifest_fields, record->manifest, record->manifest_length, &read, err);
    if (status == SLUICE_OK && read.generation.number != record->number)
        status = damaged("its number is not the record's", err);
    if (status == SLUICE_OK) {
        *ret_generation = read.generation;
        *ret_attachments = read.attachments;
        return SLUICE_OK;
    }
    st_generation_free(&read.generation);
    st_attachments_free(&read.attachments);
    return status;
}

bool st_manifest_mentions(const st_record *record, const pf_id *id)
{
    char text[PF_ID_TEXT];
    if (st_is_row_record(record))
        return memmem(record->manifest, record->manifest_length, id->bytes, sizeof id->bytes) != NULL;
    pf_id_text(id, text);
    return memmem(record->manifest, record->manifest_length, text, PF_ID_TEXT - 1) != NULL;
}

/* Replaces the number of each change set by the commit's summary (assignments.h). */
static sluice_status summarize_commits(st_graph *graph, const st_record *record, st_generation *generation,
                                       sluice_error *err)
{
    for (uint32_t i = 0; i < generation->commit_count; i++) {
        uint32_t summary = 0;
        PF_TRY(st_commit_summarize(graph, record, &generation->commits[i], i, &summary, err));
        generation->commits[i].changes_attachment = summary;
    }
    return SLUICE_OK;
}

/* `context` is the st_graph. */
sluice_status st_generation_compact(void *context, const st_record *record, pf_buffer *ret_manifest, sluice_error *err)
{
    st_generation generation = {0};
    const st_attachments none = {0};
    sluice_status status;
    PF_TRY(st_generation_decode(record, &generation, err));
    generation.page_count = 0;
    generation.skip_count = 0;
    PF_GOTO(status, done, summarize_commits(context, record, &generation, err));
    status = st_is_row_record(record) ? st_row_manifest_encode(&generation, &none, ret_manifest, err)
                                      : st_manifest_encode(&generation, NULL, &none, ret_manifest, err);
done:
    st_generation_free(&generation);
    return status;
}

sluice_status st_generation_decode(const st_record *record, st_generation *ret_generation, sluice_error *err)
{
    st_attachments attachments = {0};
    PF_TRY(st_manifest_decode(record, ret_generation, &attachments, err));
    st_attachments_free(&attachments);
    return SLUICE_OK;
}

sluice_status st_generation_read(st_log *log, uint64_t number, st_record *ret_record, st_generation *ret_generation,
                                 sluice_error *err)
{
    PF_TRY(st_log_read_lineage(log, number, ret_record, err));
    return st_generation_decode(ret_record, ret_generation, err);
}

static sluice_status time_of(st_log *log, uint64_t number, int64_t *ret_us, sluice_error *err)
{
    st_record record = {0};
    st_generation generation = {0};
    sluice_status status = st_generation_read(log, number, &record, &generation, err);
    *ret_us = generation.head_time_us;
    st_generation_free(&generation);
    st_record_free(&record);
    return status;
}

sluice_status st_generation_since(st_log *log, uint64_t first, uint64_t last, int64_t us, uint64_t *ret_number,
                                  sluice_error *err)
{
    uint64_t low = first, high = last + 1;
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        const uint64_t known = st_log_known_until(log, middle); /* a dropped one counts as old as the one before it */
        int64_t time = INT64_MIN;
        const sluice_status status =
            known == middle || known >= st_log_first(log) ? time_of(log, known, &time, err) : SLUICE_OK;
        if (status == SLUICE_NOT_FOUND && st_log_known_until(log, middle) != known) { /* gc has just dropped it */
            pf_error_clear(err);
            continue;
        }
        PF_TRY(status);
        if (time < us)
            low = middle + 1;
        else
            high = middle;
    }
    *ret_number = low;
    return SLUICE_OK;
}
