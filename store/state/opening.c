/*
 * Opening records (manifest.h, docs/internals/format.md "Opening record"): the state that a segment continues, whole,
 * with the table of receipts; so that older segments are needed for nothing that is read every day, and can go.
 *
 * State pages keep the addresses under which generations know them; the opening record says where it repeats each. A
 * new branch's first opening record is where its pages are, so it gives them addresses of its own: (branch, continued
 * number).
 */
#include "platform/check.h"
#include "store/schema/large.h"
#include "store/state/ledger.h"
#include "store/state/manifest_parts.h"
#include "store/state/page.h"
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

void st_opening_free(st_opening *opening)
{
    free(opening->pages);
    free(opening->places);
    free(opening->skips);
    *opening = (st_opening){0};
}

/* ---- the document ---- */

typedef struct manifest {
    st_opening opening;
    st_attachments attachments;
} manifest;

static const st_field fork_fields[] = {
    ST_FIELD_U64(st_fork, incarnation, "incarnation"),
    ST_FIELD_U64(st_fork, generation, "generation"),
    ST_FIELD_NUMBER(st_fork, index, "index"),
    {0},
};

/* Each item of "pages" holds an item of two lists. */
typedef struct repetition {
    uint32_t attachment;
} repetition;
static const st_field repetition_fields[] = {ST_FIELD_NUMBER(repetition, attachment, "here"), {0}};
static const st_field pages_fields[] = {
    ST_FIELD_LIST(manifest, opening.pages, opening.page_count, "pages", .fields = st_state_page_fields),
    ST_FIELD_LIST(manifest, opening.places, opening.page_count, "pages", .fields = repetition_fields),
    {0},
};

static void write_pages(st_json *json, const void *value)
{
    const st_opening *opening = &((const manifest *)value)->opening;
    st_put_name(json, "pages");
    st_json_array(json);
    for (uint32_t i = 0; i < opening->page_count; i++) {
        st_json_object(json);
        st_fields_write_members(json, st_state_page_fields, &opening->pages[i]);
        st_fields_write_members(json, repetition_fields, &opening->places[i]);
        st_json_object_end(json);
    }
    st_json_array_end(json);
}

static sluice_status read_pages(const cJSON *object, void *value, sluice_error *err)
{
    return st_fields_read(object, pages_fields, value, err);
}

static sluice_status check_skips(void *value, sluice_error *err)
{
    const st_opening *opening = &((const manifest *)value)->opening;
    return st_skips_check(opening->number, opening->skips, opening->skip_count, err);
}

static sluice_status check_unrecorded(void *value, sluice_error *err)
{
    const st_opening *opening = &((const manifest *)value)->opening;
    if (opening->unrecorded.first > opening->number)
        return pf_fail(err, SLUICE_CORRUPT, "an opening record has unrecorded ids of a later generation");
    return SLUICE_OK;
}

static const st_field manifest_fields[] = {
    ST_FIELD_FORMAT("sluice-opening-state/1"),
    ST_FIELD_U64(manifest, opening.incarnation, "incarnation"),
    ST_FIELD_U64(manifest, opening.number, "number"),
    ST_FIELD_NUMBER(manifest, opening.index, "index"),
    ST_FIELD_SHA256(manifest, opening.schema_identity, "schema"),
    ST_FIELD_ID(manifest, opening.head, "head", .presence = ST_NULLABLE),
    ST_FIELD_TIME(manifest, opening.head_time_us, "time"),
    ST_FIELD_U64(manifest, opening.row_block, "row_block"),
    ST_FIELD_U64(manifest, opening.next_row, "next_row"),
    ST_FIELD_OBJECT(manifest, opening.fork, fork_fields, "fork", .presence = ST_NULLABLE),
    ST_FIELD_CUSTOM(write_pages, read_pages, .fields = pages_fields),
    ST_FIELD_LIST(manifest, opening.skips, opening.skip_count, "skips", .fields = st_skip_fields),
    ST_FIELD_CHECK(check_skips),
    ST_FIELD_U64(manifest, opening.merge, "merge"),
    ST_FIELD_NUMBER(manifest, opening.receipts, "receipts"),
    ST_FIELD_U64(manifest, opening.unrecorded.first, "unrecorded", .presence = ST_OPTIONAL),
    ST_FIELD_CHECK(check_unrecorded),
    ST_FIELD_TIME(manifest, opening.unrecorded.due_us, "due", .presence = ST_OPTIONAL),
    ST_FIELD_TIME(manifest, opening.unrecorded.forgotten_us, "forgotten", .presence = ST_OPTIONAL),
    ST_FIELD_TIME(manifest, opening.unrecorded.ahead_us, "ahead", .presence = ST_OPTIONAL),
    ST_FIELD_INLINE(manifest, attachments, st_attachments_fields),
    {0},
};

sluice_status st_opening_encode(const st_opening *opening, const st_attachments *attachments, pf_buffer *buffer,
                                sluice_error *err)
{
    return st_fields_encode(manifest_fields, &(manifest){*opening, *attachments}, buffer, err);
}

sluice_status st_opening_decode(const st_record *record, st_opening *ret_opening, st_attachments *ret_attachments,
                                sluice_error *err)
{
    manifest read = {0};
    if (record->kind != ST_RECORD_OPENING)
        return pf_fail(err, SLUICE_CORRUPT, "record %llu is not an opening record", (unsigned long long)record->number);
    PF_TRY(st_fields_decode(manifest_fields, record->manifest, record->manifest_length, &read, err));
    if (read.opening.number != record->number) {
        st_fields_free(manifest_fields, &read);
        return pf_fail(err, SLUICE_CORRUPT, "an opening record continues the wrong generation");
    }
    *ret_opening = read.opening;
    *ret_attachments = read.attachments;
    return SLUICE_OK;
}

/* ---- building ---- */

typedef struct opening_build {
    st_opening opening;
    st_attachments attachments;
    pf_buffer *bytes; /* of the attachments */
    pf_buffer page;
    bool compresses;
    ZSTD_CCtx *compressor;
} opening_build;

static void build_free(opening_build *build)
{
    st_opening_free(&build->opening);
    st_attachments_free(&build->attachments);
    pf_buffer_free(&build->page);
    ZSTD_freeCCtx(build->compressor);
}

static sluice_status add_page(opening_build *build, const st_state_page *page, sluice_error *err)
{
    st_opening *opening = &build->opening;
    opening->pages[opening->page_count] = *page;
    PF_TRY(st_state_page_attach(&build->page, build->compresses ? &build->compressor : NULL, &build->attachments,
                                build->bytes, &opening->places[opening->page_count], err));
    opening->page_count++;
    return SLUICE_OK;
}

/* The pages as the generation has them; they encode to the bytes that they were read from. */
static sluice_status repeat_pages(opening_build *build, const st_view *view, sluice_error *err)
{
    uint32_t first = 0;
    for (uint32_t i = 0; i < view->page_count; i++) {
        const st_state_page *page = &view->pages[i];
        uint32_t taken = 0;
        PF_ASSERT(first + page->entries <= view->table_count);
        build->page.length = 0;
        PF_TRY(st_state_page_encode(view->tables + first, page->entries, ST_STATE_PAGE_MAX, &build->page, &taken, err));
        pf_sha256 digest = pf_sha256_of(build->page.data, build->page.length);
        if (taken != page->entries || !pf_sha256_equal(&digest, &page->digest))
            return pf_fail(err, SLUICE_INTERNAL, "a state page changed in memory");
        PF_TRY(add_page(build, page, err));
        first += taken;
    }
    return SLUICE_OK;
}

/* Fresh pages for a new branch, addressed by the record that is being built. They omit the parent's ledger. */
static sluice_status make_pages(opening_build *build, const st_view *view, sluice_error *err)
{
    for (uint32_t first = 0; first < view->table_count;) {
        uint32_t taken = 0;
        if (view->tables[first].id == ST_LEDGER_TABLE) { /* which always begins a page */
            first++;
            continue;
        }
        build->page.length = 0;
        PF_TRY(st_state_page_encode(view->tables + first, view->table_count - first, ST_STATE_PAGE_MAX, &build->page,
                                    &taken, err));
        st_state_page page = {.incarnation = build->opening.incarnation,
                              .generation = build->opening.number,
                              .attachment = build->attachments.count,
                              .entries = taken,
                              .digest = pf_sha256_of(build->page.data, build->page.length)};
        PF_TRY(add_page(build, &page, err));
        first += taken;
    }
    return SLUICE_OK;
}

static sluice_status attach_receipts(opening_build *build, const st_receipt_table *table, sluice_error *err)
{
    pf_buffer bytes = {0};
    sluice_status status = st_receipts_encode(table, &bytes, err);
    if (status == SLUICE_OK)
        status = st_attach(&build->attachments, build->bytes, bytes.data, bytes.length, &build->opening.receipts, err);
    pf_buffer_free(&bytes);
    return status;
}

/* What every opening record of a state says; pages and receipts come after. */
static sluice_status start(opening_build *build, const st_view *view, sluice_error *err)
{
    st_opening *opening = &build->opening;
    size_t most = view->table_count + 1;
    opening->number = view->generation;
    opening->index = view->index;
    opening->schema_identity = view->schema_identity;
    opening->head = view->head;
    opening->head_time_us = view->head_time_us;
    opening->pages = calloc(most, sizeof(*opening->pages));
    opening->places = calloc(most, sizeof(*opening->places));
    opening->skips = calloc(view->skip_count + 1, sizeof(*opening->skips));
    if (!opening->pages || !opening->places || !opening->skips)
        return pf_fail_memory(err);
    for (uint32_t k = 0; k < view->skip_count; k++)
        opening->skips[k] = view->skips[k];
    opening->skip_count = view->skip_count;
    opening->merge = view->merge;
    return SLUICE_OK;
}

sluice_status st_opening_build(st_graph *graph, st_log *log, const st_view *head, pf_buffer *ret_manifest,
                               pf_buffer *ret_attachments, sluice_error *err)
{
    opening_build build = {.bytes = ret_attachments, .compresses = st_schema_is_large(head->schema)};
    st_opening before = {0};
    st_receipt_table receipts = {0};
    sluice_status status;
    PF_ASSERT(head->page_count > 0 || head->table_count == 0);
    PF_GOTO(status, done, st_receipts_advance(graph, log, head, &before, &receipts, err));
    PF_GOTO(status, done, start(&build, head, err));
    build.opening.incarnation = head->incarnation;
    build.opening.row_block = head->row_block;
    build.opening.next_row = head->next_row;
    build.opening.fork = before.fork;
    build.opening.unrecorded = before.unrecorded;
    PF_GOTO(status, done, repeat_pages(&build, head, err));
    PF_GOTO(status, done, attach_receipts(&build, &receipts, err));
    PF_GOTO(status, done, st_opening_encode(&build.opening, &build.attachments, ret_manifest, err));
done:
    st_opening_free(&before);
    st_receipts_free(&receipts);
    build_free(&build);
    return status;
}

sluice_status st_opening_build_fork(st_graph *graph, const st_view *view, uint64_t incarnation, uint64_t row_block,
                                    pf_buffer *ret_manifest, pf_buffer *ret_attachments, sluice_error *err)
{
    opening_build build = {.bytes = ret_attachments};
    st_receipt_table none = {.floor_us = INT64_MIN};
    sluice_status status;
    (void)graph;
    PF_GOTO(status, done, start(&build, view, err));
    build.opening.incarnation = incarnation;
    build.opening.row_block = row_block;
    build.opening.next_row = row_block > 0 ? row_block : 1;
    build.opening.fork =
        (st_fork){.incarnation = view->incarnation, .generation = view->generation, .index = view->index};
    PF_GOTO(status, done, make_pages(&build, view, err));
    PF_GOTO(status, done, attach_receipts(&build, &none, err));
    PF_GOTO(status, done, st_opening_encode(&build.opening, &build.attachments, ret_manifest, err));
done:
    build_free(&build);
    return status;
}

sluice_status st_opening_build_first(pf_buffer *ret_manifest, pf_buffer *ret_attachments, sluice_error *err)
{
    opening_build build = {.bytes = ret_attachments, .opening = {.incarnation = ST_MAIN_INCARNATION}};
    st_receipt_table none = {.floor_us = INT64_MIN};
    sluice_status status = attach_receipts(&build, &none, err);
    if (status == SLUICE_OK)
        status = st_opening_encode(&build.opening, &build.attachments, ret_manifest, err);
    build_free(&build);
    return status;
}
