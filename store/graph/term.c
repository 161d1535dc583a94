/* Terms (store/graph/term.h). A term's file is empty and is never removed, so raising needs no lock. */
#include "store/graph/term.h"
#include "platform/failpoint.h"
#include "platform/join.h"
#include "platform/reason.h"
#include "store/bucket/bucket.h"
#include "store/fragment/table_files.h"
#include "store/graph/announce.h"
#include "store/graph/guard.h"
#include "store/graph/internal.h"

#define FENCE_FILE "cache/fenced"

static sluice_status note_term(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    st_term *term = context;
    uint64_t number = 0;
    (void)kind, (void)err;
    if (st_json_text_is_u64(name, &number) && number >= term->number)
        *term = (st_term){true, number};
    return SLUICE_OK;
}

sluice_status st_term_read(pf_volume *volume, st_term *ret_term, sluice_error *err)
{
    *ret_term = st_is_bucket(volume) ? st_bucket_term(volume) : (st_term){0};
    return st_is_bucket(volume) ? SLUICE_OK : pf_list_if_there(volume, ST_TERMS_FOLDER, note_term, ret_term, err);
}

sluice_status st_term_admit(pf_volume *volume, const st_term *writer, sluice_error *err)
{
    st_term term;
    PF_TRY(st_term_read(volume, &term, err));
    return st_term_check(term, writer, err);
}

sluice_status st_term_raise(pf_volume *volume, st_term writer, sluice_error *err)
{
    char path[40];
    bool is_graph = false;
    PF_TRY(st_term_admit(volume, &writer, err));
    if (!writer.guarded || st_is_bucket(volume))
        return SLUICE_OK;
    PF_TRY(pf_is_there(volume, ST_FORMAT_FILE, &is_graph, err));
    if (is_graph)
        PF_TRY(st_format_set_ending(volume, ST_FORMAT_GUARD, err));
    PF_TRY(PF_FAILPOINT(COPY_AFTER_GUARD, err));
    PF_TRY(st_directory_make(volume, ST_TERMS_FOLDER, err));
    (void)PF_JOIN(path, sizeof path, ST_TERMS_FOLDER "/", PF_DECIMAL(writer.number));
    const sluice_status status = st_make_file(volume, path, NULL, 0, err);
    if (status != SLUICE_OK && status != SLUICE_ALREADY_EXISTS)
        return status;
    pf_error_clear(err);
    PF_TRY(pf_sync_dir(volume, ST_TERMS_FOLDER, err));
    PF_TRY(pf_sync_dir(volume, "", err));
    return PF_FAILPOINT(COPY_AFTER_TERM, err);
}

static bool has(pf_volume *volume, const char *path)
{
    return pf_stat_path(volume, path, &(pf_stat){0}, NULL) == SLUICE_OK;
}

static sluice_status create_fence(pf_volume *volume, sluice_error *err)
{
    pf_file *file = NULL;
    PF_TRY(st_directory_make(volume, "cache", err));
    const sluice_status status = pf_create(volume, FENCE_FILE, &file, err);
    if (status != SLUICE_OK && status != SLUICE_ALREADY_EXISTS)
        return status;
    pf_error_clear(err);
    return pf_close(file, err);
}

sluice_status st_fence_set(pf_volume *volume, bool fenced, sluice_error *err)
{
    if (!has(volume, ST_FORMAT_FILE))
        return SLUICE_OK;
    if (!fenced)
        return has(volume, FENCE_FILE) ? pf_remove_if_there(volume, FENCE_FILE, err) : SLUICE_OK;
    if (!has(volume, FENCE_FILE)) {
        (void)st_announce_to_writers(volume, NULL); /* a failure must not prevent the fence, and recurs below */
        PF_TRY(create_fence(volume, err));
    }
    return st_announce_to_writers(volume, err);
}

/* A damaged cache/ denies nothing. A simulated disk has no host, and its recorded schedules count every call. */
sluice_status st_fence_check_role(pf_volume *volume, sluice_error *err)
{
    if (st_is_bucket(volume) || pf_volume_is_sim(volume) || !has(volume, FENCE_FILE))
        return SLUICE_OK;
    pf_fail_for(err, SLUICE_FENCED, PF_REASON_OTHER_OWNER, "the graph belongs to a standby or a replaced host");
    pf_hint(err, "write at the primary; if the graph has left that host, run `sluice host release GRAPH`");
    return SLUICE_FENCED;
}

sluice_status st_fence_check(pf_volume *volume, sluice_error *err)
{
    PF_TRY(st_fence_check_role(volume, err));
    return st_guard_check(volume, err);
}
