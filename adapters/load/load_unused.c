/* See adapters/load/load_unused.h. */
#include "adapters/load/load_unused.h"
#include "coord/files/objects.h"
#include "coord/gc/gc_bucket.h"
#include "store/bucket/bucket.h"
#include "store/bucket/owner.h"
#include "store/graph/transaction.h"
#include <stdlib.h>
#include <string.h>

typedef struct unused_search {
    const pf_id *attempt;
    PF_ARRAY(pf_sha256) named; /* digests of the attempt's paths that the commit names */
    pf_buffer unused;          /* paths, each with its terminating zero */
} unused_search;

static bool is_foreign(void *context, const char *path)
{
    const unused_search *search = context;
    pf_id attempt;
    return !co_attempt_of_path(path, &attempt) || !pf_id_equal(&attempt, search->attempt);
}

static int compare_digests(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(pf_sha256));
}

static sluice_status note_named(void *context, const char *path, sluice_error *err)
{
    unused_search *search = context;
    return is_foreign(search, path) ? SLUICE_OK : PF_ARRAY_PUSH(&search->named, err, pf_sha256_of(path, strlen(path)));
}

static sluice_status note_staged(void *context, const char *path, sluice_error *err)
{
    unused_search *search = context;
    const pf_sha256 digest = pf_sha256_of(path, strlen(path));
    if (is_foreign(search, path) ||
        bsearch(&digest, search->named.items, search->named.count, sizeof digest, compare_digests))
        return SLUICE_OK;
    return pf_buffer_append(&search->unused, path, strlen(path) + 1, err);
}

static sluice_status find_unused(const load_job *job, const co_receipt *receipt, unused_search *search,
                                 sluice_error *err)
{
    st_log *log = NULL;
    st_record record = {0};

    PF_TRY(st_graph_log(job->runner.graph, receipt->incarnation, &log, err));
    PF_TRY(st_log_refresh(log, err));
    PF_TRY(st_log_read(log, receipt->generation, &record, err));
    const sluice_status status = st_record_new_objects(job->runner.graph, &record, is_foreign, note_named, search, err);
    st_record_free(&record);
    if (status != SLUICE_OK || search->named.count == 0)
        return status;
    qsort(search->named.items, search->named.count, sizeof *search->named.items, compare_digests);
    for (uint32_t i = 0; i < job->catalogue.count; i++) {
        wk_staged *item = &job->catalogue.items[i];
        const st_edit edit = {.table = item->table, .adds = &item->add, .add_count = 1};
        if (item->add.fragment.rows > 0)
            PF_TRY(st_edit_objects(&edit, note_staged, search, err));
    }
    return SLUICE_OK;
}

static bool has_thin_fragment(const wk_catalogue *added)
{
    for (uint32_t i = 0; added && i < added->count; i++)
        if (added->items[i].add.borrows.count > 0)
            return true;
    return false;
}

sluice_status load_delete_unused(const load_job *job, const co_job_answer *answer, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(job->runner.graph);
    unused_search search = {.attempt = &job->runner.spool.attempt};

    if (!st_is_bucket(volume) || !answer->receipt.committed || answer->found || answer->uncertain ||
        !has_thin_fragment(job->plan.added))
        return SLUICE_OK;
    /* A repeated commit of parts reads the staged rows again, and so does a new leader that reports the skipped ones. */
    if (job->spec->parts || job->spec->options->skip_bad_rows)
        return SLUICE_OK;
    sluice_status status = find_unused(job, &answer->receipt, &search, err);
    if (status == SLUICE_OK) {
        PF_ALWAYS(!st_bucket_has_changes(volume)); /* the record is in a committed ROOT */
        status = gc_bucket_delete(volume, &search.unused, err);
        st_bucket_forget_objects(volume);
    }
    PF_ARRAY_FREE(&search.named);
    pf_buffer_free(&search.unused);
    return status;
}
