/* See coord/backup/survey.h. */
#include "coord/backup/survey.h"
#include "coord/backup/backup_job.h"
#include "platform/files/user_tree.h"
#include "store/graph/increment.h"
#include "store/read/snapshot.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SPARE_BYTES (UINT64_C(1) << 20)

sluice_status co_check_room(uint64_t bytes, uint64_t free_bytes, sluice_error *err)
{
    if (bytes == 0 || (free_bytes >= SPARE_BYTES && bytes <= free_bytes - SPARE_BYTES))
        return SLUICE_OK;
    pf_fail(err, SLUICE_NO_SPACE, "the graph needs %llu more bytes and 1 MiB to spare, but the disk has %llu free",
            (unsigned long long)bytes, (unsigned long long)free_bytes);
    pf_hint(err, "free some space, or enlarge the disk");
    return SLUICE_NO_SPACE;
}

typedef struct survey {
    pf_volume *local;   /* or NULL */
    co_objects objects; /* of the copy; `named` if the directory needs it */
    bool verifies;
} survey;

static int by_path(const void *path, const void *object)
{
    return strcmp(path, ((const co_object *)object)->path);
}

/* The names of an adjacency file's checks begin with its path and a space. */
static bool is_skipped(void *context, const char *name)
{
    survey *state = context;
    char path[160];
    (void)snprintf(path, sizeof path, "%.*s", (int)strcspn(name, " "), name);
    const bool fetched = state->local && pf_stat_path(state->local, path, &(pf_stat){0}, NULL) == SLUICE_OK;
    co_object *object = state->objects.count
                            ? bsearch(path, state->objects.items, state->objects.count, sizeof *object, by_path)
                            : NULL;
    if (object)
        object->named = !fetched;
    return (fetched || !state->verifies) && !strstr(path, "/lists/"); /* they lead to the other files */
}

static sluice_status fail_at_problem(void *context, const char *object, const char *type, const char *problem,
                                     sluice_error *err)
{
    (void)context, (void)type;
    return pf_fail(err, SLUICE_CORRUPT, "%s: %s", object, problem);
}

static bool have_same_stamp(pf_volume *copy, pf_volume *local)
{
    st_cut theirs = {0}, ours = {0};
    const bool same = st_cut_read(copy, ST_BACKUP_FILE, &theirs, NULL) == SLUICE_OK &&
                      st_cut_read(local, ST_BACKUP_FILE, &ours, NULL) == SLUICE_OK && st_cut_equal(&theirs, &ours);
    st_cut_free(&theirs);
    st_cut_free(&ours);
    return same;
}

sluice_status co_copy_survey(st_graph *copy, const char *local, uint64_t free_bytes, uint64_t *ret_bytes,
                             sluice_error *err)
{
    survey state = {0};
    sluice_status status = SLUICE_OK;
    *ret_bytes = 0;
    if (!pf_folder_is_missing(local))
        PF_TRY(pf_volume_open(local, PF_READ, &state.local, err));
    if (state.local && have_same_stamp(st_graph_volume(copy), state.local))
        goto done;
    PF_GOTO(status, done, co_objects_list(copy, NULL, &state.objects, err));
    PF_GOTO(status, done, st_graph_verify_new(copy, is_skipped, fail_at_problem, &state, &(uint64_t){0}, err));
    for (size_t i = 0; i < state.objects.count; i++) {
        pf_stat stat = {0};
        if (state.objects.items[i].named)
            PF_GOTO(status, done, pf_stat_path(st_graph_volume(copy), state.objects.items[i].path, &stat, err));
        *ret_bytes += stat.size;
    }
    PF_GOTO(status, done, co_check_room(*ret_bytes, free_bytes, err));
    state.verifies = true;
    status = st_graph_verify_new(copy, is_skipped, fail_at_problem, &state, &(uint64_t){0}, err);
done:
    co_objects_free(&state.objects);
    pf_volume_close(state.local);
    return status;
}
