/* Lists and compares the writers of generations (store/state/writers.h). */
#include "store/state/writers.h"

#include "platform/check.h"
#include "store/graph/fingerprints.h"
#include "store/log/horizon.h"
#include "store/state/state.h"

#define RECOVERED_MAX 64u /* the slots for intents */

/* A generation's first commit stands for it. One without an epoch is a writer of its own. */
static sluice_status read_writer(st_log *log, uint64_t number, uint64_t *ret_writer, pf_sha256 *ret_digest,
                                 sluice_error *err)
{
    st_record record = {0};
    st_generation generation = {0};
    const sluice_status status = st_generation_read(log, number, &record, &generation, err);
    *ret_digest = record.own;
    if (generation.commit_count > 0 && !pf_id_is_nil(&generation.commits->epoch))
        *ret_writer = pf_xxh64_of(&generation.commits->epoch, sizeof(pf_id)) ^ st_log_incarnation(log);
    else
        *ret_writer = pf_xxh64_of(ret_digest, sizeof *ret_digest);
    st_generation_free(&generation);
    st_record_free(&record);
    return status;
}

sluice_status st_writers_list(st_log *log, uint64_t first, uint64_t last, pf_buffer *writers, sluice_error *err)
{
    for (uint64_t number = first, writer = 0; number <= last; number++) {
        PF_TRY(read_writer(log, number, &writer, &(pf_sha256){0}, err));
        PF_TRY(st_fingerprints_add_writer(writers, writer, number, err));
    }
    return SLUICE_OK;
}

static sluice_status compare_writers(const st_fingerprints *prints, st_log *own, st_log *other, uint64_t number,
                                     bool *ret_proven, sluice_error *err)
{
    for (uint64_t at = number; number - at <= RECOVERED_MAX && at >= st_log_horizon(other); at--) {
        uint64_t writer = 0;
        pf_sha256 theirs, ours;
        PF_TRY(read_writer(other, at, &writer, &theirs, err));
        if (st_log_known_until(own, at) == at) {
            PF_TRY(st_log_digest_at(own, at, ret_proven, &ours, err));
            *ret_proven = *ret_proven && pf_sha256_equal(&ours, &theirs);
            break;
        }
        *ret_proven = st_fingerprints_have_writer(prints, writer, at);
        if (!*ret_proven)
            break;
    }
    return SLUICE_OK;
}

sluice_status st_writers_prove_prefix(st_graph *graph, st_log *other, uint64_t number, bool *ret_proven,
                                      sluice_error *err)
{
    st_log *own = NULL;
    st_fingerprints prints;
    PF_TRY(st_graph_log(graph, st_log_incarnation(other), &own, err));
    *ret_proven = number < st_log_first(other) && st_log_first(other) == st_log_first(own); /* it has no commit */
    sluice_status status = st_fingerprints_read(graph, &prints, err);
    if (status == SLUICE_OK)
        status = compare_writers(&prints, own, other, number, ret_proven, err);
    st_fingerprints_free(&prints);
    return status;
}
