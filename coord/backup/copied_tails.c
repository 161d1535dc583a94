/* Notes and checks the tails of a graph's copies (copied_tails.h). A file holds its time, and then the digests. */
#include "coord/backup/copied_tails.h"

#include "platform/bytes.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/join.h"
#include "store/bucket/bucket.h"
#include "store/format/document.h"
#include "store/graph/control_log.h"
#include "store/graph/fingerprints.h"
#include "store/log/horizon.h"
#include "store/state/writers.h"
#include <string.h>

#define PREFIX     "copied-"
#define FILES_MAX  64u
#define TIME_BYTES 8u

typedef struct noted_tails {
    pf_volume *volume;
    pf_buffer bytes; /* of all files */
    unsigned count;
    char oldest[64];
    uint64_t oldest_us;
} noted_tails;

static sluice_status read_note(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    noted_tails *notes = context;
    char path[sizeof notes->oldest];
    pf_buffer bytes = {0};
    if (kind != PF_KIND_FILE || strncmp(name, PREFIX, strlen(PREFIX)) != 0 ||
        !PF_JOIN(path, sizeof path, "cache/", name))
        return SLUICE_OK;
    const bool is_readable = /* another backup may be replacing it */
        st_document_read(notes->volume, path, ST_BACKUP_MAX, &bytes, NULL) == SLUICE_OK && bytes.length >= TIME_BYTES;
    const uint64_t time_us = is_readable ? pf_get_u64(bytes.data) : 0;
    if (notes->count++ == 0 || time_us < notes->oldest_us) {
        notes->oldest_us = time_us;
        memcpy(notes->oldest, path, strlen(path) + 1);
    }
    const sluice_status status =
        is_readable ? pf_buffer_append(&notes->bytes, bytes.data, bytes.length, err) : SLUICE_OK;
    pf_buffer_free(&bytes);
    return status;
}

/* ---- noting ---- */

static bool can_note(const co_backup_job *job)
{
    return job->hooks.destination && !job->hooks.fetches && st_graph_access(job->source) == PF_WRITE &&
           !st_is_bucket(st_graph_volume(job->source));
}

static sluice_status open_note(pf_volume *volume, const char *destination, pf_file **ret_file, sluice_error *err)
{
    noted_tails notes = {.volume = volume};
    char path[sizeof notes.oldest];
    bool exists = false;
    PF_ALWAYS(PF_JOIN(path, sizeof path, "cache/" PREFIX, PF_DECIMAL(pf_xxh64_of(destination, strlen(destination)))));
    PF_TRY(pf_is_there(volume, path, &exists, err));
    if (exists)
        return pf_open(volume, path, PF_WRITE, ret_file, err);
    const sluice_status status = pf_list(volume, "cache", read_note, &notes, err);
    pf_buffer_free(&notes.bytes);
    PF_TRY(status);
    if (notes.count >= FILES_MAX) {
        PF_ALWAYS(strncmp(notes.oldest, "cache/" PREFIX, strlen("cache/" PREFIX)) == 0);
        PF_TRY(pf_remove_if_there(volume, notes.oldest, err));
        PF_TRY(PF_FAILPOINT(NOTE_AFTER_EVICTION, err));
    }
    return pf_create(volume, path, ret_file, err);
}

static sluice_status encode_note(const co_backup_job *job, pf_buffer *bytes, sluice_error *err)
{
    uint8_t time[TIME_BYTES];
    pf_put_u64(time, (uint64_t)pf_wall_us());
    PF_TRY(pf_buffer_append(bytes, time, sizeof time, err));
    for (const st_log_cut *tail = job->cut.logs; tail < job->cut.logs + job->cut.log_count; tail++) {
        const st_log_cut *old = st_cut_find_log(&job->before, tail->incarnation);
        PF_TRY(pf_buffer_append(bytes, &tail->digest, sizeof tail->digest, err));
        PF_TRY(pf_buffer_append(bytes, old ? &old->digest : &tail->digest, sizeof tail->digest, err));
    }
    return SLUICE_OK;
}

void co_backup_note_tails(const co_backup_job *job)
{
    pf_buffer bytes = {0};
    pf_file *file = NULL;
    if (can_note(job) && encode_note(job, &bytes, NULL) == SLUICE_OK &&
        open_note(st_graph_volume(job->source), job->hooks.destination, &file, NULL) == SLUICE_OK &&
        pf_write(file, 0, bytes.data, bytes.length, NULL) == SLUICE_OK)
        (void)PF_FAILPOINT(NOTE_AFTER_WRITE, NULL);
    (void)pf_close(file, NULL);
    pf_buffer_free(&bytes);
}

/* ---- checking ---- */

/* A restored graph also descends from the cut in its own stamp. */
static sluice_status is_noted(const co_backup_job *job, const st_log_cut *tail, bool *ret_noted, sluice_error *err)
{
    noted_tails notes = {.volume = st_graph_volume(job->source)};
    st_cut stamp = {0};
    const st_log_cut *origin = st_cut_read(notes.volume, ST_BACKUP_FILE, &stamp, NULL) == SLUICE_OK
                                   ? st_cut_find_log(&stamp, tail->incarnation)
                                   : NULL;
    const sluice_status status = pf_list_if_there(notes.volume, "cache", read_note, &notes, err);
    *ret_noted =
        (origin && pf_sha256_equal(&origin->digest, &tail->digest)) ||
        (notes.bytes.length > 0 && memmem(notes.bytes.data, notes.bytes.length, &tail->digest, sizeof tail->digest));
    st_cut_free(&stamp);
    pf_buffer_free(&notes.bytes);
    return status;
}

static sluice_status fail_unproven(sluice_error *err)
{
    pf_fail(err, SLUICE_ALREADY_EXISTS,
            "the destination may hold another history of this graph: gc has dropped the records that would tell, and "
            "the graph has no note of making that copy");
    pf_hint(err, "back up into a new destination");
    return SLUICE_ALREADY_EXISTS;
}

static sluice_status prove_branch(st_graph *source, st_graph *copy, const st_log_cut *tail, bool *ret_proven,
                                  sluice_error *err)
{
    st_log *log = NULL;
    PF_TRY(st_graph_log(source, tail->incarnation, &log, err));
    *ret_proven = st_log_dropped_count(log) == 0;
    if (!*ret_proven)
        PF_TRY(st_log_digest_at(log, tail->number, ret_proven, &(pf_sha256){0}, err));
    if (*ret_proven)
        return SLUICE_OK;
    PF_TRY(st_graph_log(copy, tail->incarnation, &log, err));
    return st_writers_prove_prefix(source, log, tail->number, ret_proven, err);
}

/* If even the fingerprint is gone, it suffices that the copy would lose no branch and no checkpoint. */
static sluice_status prove_control(st_graph *source, st_graph *copy, const st_log_cut *tail, bool *ret_proven,
                                   sluice_error *err)
{
    st_log *log = NULL;
    PF_TRY(st_control_log(source, &log, err));
    *ret_proven = tail->number + 1 >= st_log_first(log);
    if (!*ret_proven)
        PF_TRY(st_fingerprints_match_control(source, tail, &(bool){false}, ret_proven, err));
    return *ret_proven ? SLUICE_OK : st_control_has_names(source, copy, ret_proven, err);
}

static sluice_status check_tail(const co_backup_job *job, const st_log_cut *tail, sluice_error *err)
{
    st_graph *copy = NULL;
    bool is_proven = false;
    PF_TRY(st_graph_at(job->to, &job->before, &copy, err));
    const sluice_status status =
        (tail->incarnation ? prove_branch : prove_control)(job->view, copy, tail, &is_proven, err);
    st_graph_close(copy);
    PF_TRY(status);
    if (!is_proven)
        PF_TRY(is_noted(job, tail, &is_proven, err));
    return is_proven ? SLUICE_OK : fail_unproven(err);
}

sluice_status co_backup_check_dropped_tails(co_backup_job *job, sluice_error *err)
{
    for (uint32_t i = 0; i < job->before.log_count; i++) {
        const st_log_cut *tail = &job->before.logs[i], *own = st_cut_find_log(&job->cut, tail->incarnation);
        if (own && own->segment != tail->segment && own->number != tail->number)
            PF_TRY(check_tail(job, tail, err));
    }
    return SLUICE_OK;
}
