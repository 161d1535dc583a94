/*
 * Stages a load's rows with its key directories, and gives these up if they leave no room (load_keys.h).
 */
#include "adapters/load/load_keys_impl.h"
#include "adapters/load/load_mode.h"
#include <inttypes.h>
#include <stdio.h>

#define STAGED_NOTE "key-staged" /* of a payload: all row tasks are finished, so its pieces may be gone */

static sluice_status remove_pieces(load_job *job, sluice_error *err)
{
    const ad_directories *all = &job->keys->all;
    uint32_t task = 0;

    load_keys_unmap(job);
    for (const ad_key_set *set = all->sets; set < all->sets + all->set_count; set++) {
        for (uint32_t i = 0; i < set->pieces; i++) {
            char name[WK_SPOOL_NAME], path[WK_SPOOL_PATH];
            co_result_name(&job->runner, all->pieces, task++, name);
            wk_spool_path(&job->runner.spool, name, path);
            PF_TRY(pf_remove_if_there(job->runner.spool.volume, path, err));
        }
    }
    return SLUICE_OK;
}

typedef struct staged_files {
    const load_job *job;
    char prefix[PF_ID_TEXT + 1], directory[64];
} staged_files;

/* The names of a payload's fragments, runs and directories begin with "<attempt>-<number from load_file_number>". */
static sluice_status remove_if_staged(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    const staged_files *files = context;
    const size_t length = strlen(files->prefix);
    char path[WK_SPOOL_PATH];
    char *end = NULL;

    if (kind != PF_KIND_FILE || strncmp(name, files->prefix, length) != 0)
        return SLUICE_OK;
    const uint64_t number = strtoull(name + length, &end, 10);
    if (end == name + length || *end != '.' || number >> 40 != files->job->payload.number)
        return SLUICE_OK;
    PF_ALWAYS(snprintf(path, sizeof path, "%s/%s", files->directory, name) < (int)sizeof path);
    return pf_remove_if_there(files->job->runner.spool.volume, path, err);
}

static sluice_status remove_staged_files(const load_job *job, sluice_error *err)
{
    static const char *const kinds[] = {"fragments", "keys"};
    const st_schema *schema = job->payload.schema;
    staged_files files = {.job = job};
    char attempt[PF_ID_TEXT];

    pf_id_text(&job->runner.spool.attempt, attempt);
    (void)snprintf(files.prefix, sizeof files.prefix, "%s-", attempt);
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        for (size_t i = 0; i < sizeof kinds / sizeof *kinds && load_is_named(job, type); i++) {
            (void)snprintf(files.directory, sizeof files.directory, "tables/%" PRIu64 "/%s", type->table, kinds[i]);
            PF_TRY(pf_list(job->runner.spool.volume, files.directory, remove_if_staged, &files, err));
        }
    }
    return SLUICE_OK;
}

/* No plan has been made of this payload. The pieces go first, to make room for the note: a later leader can write them again. */
static sluice_status give_up_directories(load_job *job, sluice_error *err)
{
    PF_TRY(remove_pieces(job, err));
    PF_TRY(co_note_put(&job->runner.spool, LOAD_NO_ROOM_NOTE, 0, "", 0, NULL, err));
    return remove_staged_files(job, err);
}

static sluice_status stage_coded_rows(load_job *job, sluice_error *err)
{
    PF_TRY(ad_directories_run(&job->runner, &job->keys->all, err));
    PF_TRY(load_keys_pin_if_reused(job, err));
    PF_TRY(load_rows_run(job, err));
    return co_note_put(&job->runner.spool, STAGED_NOTE, job->payload.number, "", 0, NULL, err);
}

sluice_status load_keys_stage_rows(load_job *job, st_snapshot *base, bool *ret_is_staged, sluice_error *err)
{
    bool was_staged = false;

    *ret_is_staged = true;
    PF_TRY(load_keys_choose(job, base, err));
    if (job->keys->all.count == 0)
        return load_rows_run(job, err);
    PF_TRY(co_note_read(&job->runner.spool, STAGED_NOTE, job->payload.number, NULL, &was_staged, err));
    if (was_staged) {
        PF_TRY(load_keys_pin_if_reused(job, err));
        PF_TRY(load_rows_run(job, err));
        return remove_pieces(job, err);
    }
    const sluice_status status = stage_coded_rows(job, err);
    if (status == SLUICE_OK)
        return remove_pieces(job, err); /* later phases get their room */
    if (status != SLUICE_QUOTA && status != SLUICE_NO_SPACE && status != SLUICE_RESOURCE_LIMIT)
        return status;
    pf_error_clear(err);
    *ret_is_staged = false;
    return give_up_directories(job, err);
}
