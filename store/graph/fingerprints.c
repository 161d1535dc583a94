/* Reads and extends the fingerprints of dropped records (store/graph/fingerprints.h). */
#include "store/graph/fingerprints.h"
#include "store/graph/internal.h"

#include "platform/bytes.h"
#include "platform/check.h"
#include "store/log/horizon.h"
#include <stdlib.h>
#include <string.h>

void st_fingerprints_free(st_fingerprints *prints)
{
    pf_buffer_free(&prints->digests);
    pf_buffer_free(&prints->writers);
}

sluice_status st_fingerprints_read(st_graph *graph, st_fingerprints *ret_prints, sluice_error *err)
{
    st_log *log = NULL;
    st_record opening = {0};
    st_control_notes notes = {0};
    sluice_status status;
    *ret_prints = (st_fingerprints){0};
    PF_TRY(st_control_log(graph, &log, err));
    PF_GOTO(status, done, st_log_read_first_opening(log, &opening, err));
    PF_GOTO(status, done, st_control_notes_decode(&opening, &notes, err));
    PF_GOTO(status, done, pf_buffer_append(&ret_prints->digests, notes.digests, notes.digest_bytes, err));
    status = pf_buffer_append(&ret_prints->writers, notes.writers, notes.writer_bytes, err);
done:
    free(notes.carried);
    st_record_free(&opening);
    return status;
}

static void keep_last_bytes(pf_buffer *list, size_t length)
{
    if (list->length <= length)
        return;
    memmove(list->data, list->data + list->length - length, length);
    list->length = length;
}

/* Keeps one entry for each writer: in the position of its last one, and with its highest generation. */
static sluice_status merge_writers(pf_buffer *list, sluice_error *err)
{
    pf_number_map positions = {0};
    sluice_status status = SLUICE_OK;
    size_t start = list->length;
    for (size_t end = list->length; end > 0 && status == SLUICE_OK; end -= ST_WRITER_PRINT_BYTES) {
        const uint8_t *entry = list->data + end - ST_WRITER_PRINT_BYTES;
        const uint64_t writer = pf_get_u64(entry), generation = pf_get_u64(entry + sizeof writer);
        const size_t kept = pf_number_map_find(&positions, writer);
        if (kept == PF_NO_POSITION) {
            start -= ST_WRITER_PRINT_BYTES;
            memmove(list->data + start, entry, ST_WRITER_PRINT_BYTES);
            status = pf_number_map_add(&positions, writer, start, err);
        } else if (generation > pf_get_u64(list->data + kept + sizeof writer)) {
            memcpy(list->data + kept, entry, ST_WRITER_PRINT_BYTES);
        }
    }
    keep_last_bytes(list, list->length - start);
    keep_last_bytes(list, (size_t)ST_WRITER_PRINTS_MAX * ST_WRITER_PRINT_BYTES);
    pf_number_map_free(&positions);
    return status;
}

sluice_status st_fingerprints_extend(st_graph *graph, const pf_buffer *writers, st_fingerprints *ret_prints,
                                     sluice_error *err)
{
    PF_TRY(st_fingerprints_read(graph, ret_prints, err));
    PF_TRY(st_log_list_digests(graph->control, ST_DIGEST_PRINT_BYTES, &ret_prints->digests, err));
    keep_last_bytes(&ret_prints->digests, (size_t)ST_DIGEST_PRINTS_MAX * ST_DIGEST_PRINT_BYTES);
    if (!writers)
        return SLUICE_OK;
    PF_TRY(pf_buffer_append(&ret_prints->writers, writers->data, writers->length, err));
    return merge_writers(&ret_prints->writers, err);
}

sluice_status st_fingerprints_add_writer(pf_buffer *writers, uint64_t writer, uint64_t generation, sluice_error *err)
{
    uint8_t entry[ST_WRITER_PRINT_BYTES];
    pf_put_u64(entry, writer);
    pf_put_u64(entry + sizeof writer, generation);
    if (writers->length >= 2 * sizeof entry * ST_WRITER_PRINTS_MAX)
        PF_TRY(merge_writers(writers, err));
    return pf_buffer_append(writers, entry, sizeof entry, err);
}

bool st_fingerprints_have_writer(const st_fingerprints *prints, uint64_t writer, uint64_t generation)
{
    for (size_t at = 0; at < prints->writers.length; at += ST_WRITER_PRINT_BYTES)
        if (pf_get_u64(prints->writers.data + at) == writer)
            return pf_get_u64(prints->writers.data + at + sizeof writer) >= generation;
    return false;
}

sluice_status st_fingerprints_match_control(st_graph *graph, const st_log_cut *tail, bool *ret_known, bool *ret_same,
                                            sluice_error *err)
{
    st_fingerprints prints;
    const sluice_status status = st_fingerprints_read(graph, &prints, err);
    const uint64_t first = status == SLUICE_OK ? st_log_first(graph->control) : 0;
    const uint64_t count = prints.digests.length / ST_DIGEST_PRINT_BYTES;
    *ret_known = tail->number < first && first - tail->number <= count;
    *ret_same = *ret_known && memcmp(prints.digests.data + (count - (first - tail->number)) * ST_DIGEST_PRINT_BYTES,
                                     tail->digest.bytes, ST_DIGEST_PRINT_BYTES) == 0;
    st_fingerprints_free(&prints);
    return status;
}
