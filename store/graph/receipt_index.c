/*
 * The receipt index, cache/branch-receipts (docs/internals/format.md): the name and incarnation of every branch receipt
 * up to one generation of control/. With it, checking the ref of an old branch reads one small file instead of every
 * 256th generation.
 *
 * It is derived data. It can only confirm a ref; whatever it does not confirm is searched for in the log. It is written
 * in place under control's publish lock and never synced: a file that is torn, or belongs to another history, fails its
 * checksum or the digest of its generation, and counts as missing. Object stores have none.
 */
#include "store/graph/internal.h"

#include "platform/bytes.h"
#include "store/bucket/bucket.h"
#include "store/format/document.h"
#include <string.h>

#define PATH      "cache/branch-receipts"
#define FILE_MAX  ((size_t)256 << 20)
#define STRIDE    ST_CONTROL_RECEIPTS_MAX
#define ENTRY     16u /* the first 8 bytes of the name's digest, and the incarnation */
#define AT_DIGEST 8u  /* in the footer, after the generation */
#define AT_CHECK  40u
#define FOOTER    48u

static bool is_generation(st_graph *graph, uint64_t number, const uint8_t *digest)
{
    pf_sha256 found;
    bool known = false;
    return number % STRIDE == 0 && number <= st_log_end(graph->control).number &&
           st_log_digest_at(graph->control, number, &known, &found, NULL) == SLUICE_OK && known &&
           memcmp(found.bytes, digest, sizeof found.bytes) == 0;
}

/* Leaves the entries in `entries` and returns their generation; none and 0 if there is no valid file. */
static uint64_t load(st_graph *graph, pf_buffer *entries)
{
    if (st_document_read(graph->volume, PATH, FILE_MAX, entries, NULL) == SLUICE_OK && entries->length >= FOOTER &&
        (entries->length - FOOTER) % ENTRY == 0) {
        entries->length -= FOOTER;
        const uint8_t *footer = entries->data + entries->length;
        if (pf_get_u64(footer + AT_CHECK) == pf_xxh64_of(entries->data, entries->length + AT_CHECK) &&
            is_generation(graph, pf_get_u64(footer), footer + AT_DIGEST))
            return pf_get_u64(footer);
    }
    entries->length = 0;
    return 0;
}

bool st_receipt_index_confirms(st_graph *graph, uint64_t generation, const pf_sha256 *name, uint64_t incarnation)
{
    struct st_receipt_index *index = &graph->receipt_index;
    if (index->wanted != generation && !st_is_bucket(graph->volume) && !graph->damaged) {
        index->wanted = generation;
        if (load(graph, &index->entries) != generation)
            index->entries.length = 0;
    }
    for (size_t end = index->entries.length; end > 0; end -= ENTRY) {
        const uint8_t *entry = index->entries.data + end - ENTRY;
        const bool same_name = memcmp(entry, name->bytes, 8) == 0, same_number = pf_get_u64(entry + 8) == incarnation;
        if (same_name || same_number)
            return same_name && same_number;
    }
    return false;
}

static sluice_status add_receipts(const st_control *control, pf_buffer *entries, sluice_error *err)
{
    for (uint32_t i = 0; i < control->receipt_count; i++) {
        uint8_t entry[ENTRY];
        memcpy(entry, control->receipts[i].ref.bytes, 8);
        pf_put_u64(entry + 8, control->receipts[i].incarnation);
        if (st_receipt_is_of_branch(&control->receipts[i]))
            PF_TRY(pf_buffer_append(entries, entry, sizeof entry, err));
    }
    return SLUICE_OK;
}

static sluice_status add_restart(st_graph *graph, pf_buffer *entries, sluice_error *err)
{
    st_control control = {0};
    sluice_status status = st_receipts_before_restart(graph, &control.receipts, &control.receipt_count, err);
    if (status == SLUICE_OK)
        status = add_receipts(&control, entries, err);
    st_control_free(&control);
    return status;
}

static sluice_status add_generation(st_graph *graph, uint64_t number, pf_buffer *entries, pf_sha256 *ret_digest,
                                    sluice_error *err)
{
    st_record record = {0};
    st_control control = {0};
    sluice_status status;
    PF_TRY(st_log_read(graph->control, number, &record, err));
    *ret_digest = record.own;
    PF_GOTO(status, done, st_control_decode(record.manifest, record.manifest_length, &control, err));
    status = add_receipts(&control, entries, err);
done:
    st_control_free(&control);
    st_record_free(&record);
    return status;
}

sluice_status st_receipt_index_extend(st_graph *graph, sluice_error *err)
{
    const uint64_t newest = graph->now_at;
    uint8_t footer[FOOTER] = {0};
    pf_buffer bytes = {0};
    pf_file *file = NULL;
    pf_sha256 digest = {0};
    sluice_status status = SLUICE_OK;

    if (newest % STRIDE != 0 || graph->now.receipt_count < STRIDE || st_is_bucket(graph->volume))
        return SLUICE_OK;
    uint64_t number = load(graph, &bytes);
    if (number == newest)
        goto done;
    if (number == 0 && st_log_first(graph->control) > STRIDE) {
        PF_GOTO(status, done, add_restart(graph, &bytes, err));
        number = (st_log_first(graph->control) - 1) / STRIDE * STRIDE;
    }
    while (number < newest)
        PF_GOTO(status, done, add_generation(graph, number += STRIDE, &bytes, &digest, err));
    pf_put_u64(footer, newest);
    memcpy(footer + AT_DIGEST, digest.bytes, sizeof digest.bytes);
    PF_GOTO(status, done, pf_buffer_append(&bytes, footer, sizeof footer, err));
    const size_t checked = bytes.length - (FOOTER - AT_CHECK);
    pf_put_u64(bytes.data + checked, pf_xxh64_of(bytes.data, checked));
    PF_GOTO(status, done, pf_remove_if_there(graph->volume, PATH, err));
    PF_GOTO(status, done, pf_create(graph->volume, PATH, &file, err));
    status = pf_write(file, 0, bytes.data, bytes.length, err);
done:
    (void)pf_close(file, NULL); /* a file that is not complete fails its checksum */
    pf_buffer_free(&bytes);
    return status;
}

sluice_status st_receipt_index_remove(st_graph *graph, sluice_error *err)
{
    return st_is_bucket(graph->volume) ? SLUICE_OK : pf_remove_if_there(graph->volume, PATH, err);
}
