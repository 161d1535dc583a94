#include "worker/maintain/lost_runs.h"

#include "platform/array.h"
#include "platform/check.h"
#include "store/read/reader.h"
#include "store/state/codec.h" /* st_add_copy */
#include "worker/sink/sink.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static st_run_ref *find_run(const st_edit_add *add, const wk_run_plan *plan)
{
    for (uint32_t i = 0; i < add->run_count; i++)
        if (add->runs[i].use == plan->use && (plan->use != ST_RUN_UNIQUE || add->runs[i].unique == plan->unique))
            return &add->runs[i];
    return NULL;
}

static sluice_status is_lost(st_table_reader *reader, uint32_t i, const wk_run_plan *plan, bool *ret_lost,
                             sluice_error *err)
{
    const st_run_ref *named = find_run(&reader->list.fragments[i], plan);
    sluice_error error = {0};
    st_run *run = NULL;
    bool same = true;
    *ret_lost = true;
    if (!named)
        return SLUICE_OK;
    sluice_status status = st_run_open(st_graph_volume(reader->graph), reader->table, &named->info, &run, &error);
    if (status == SLUICE_OK && named->use == ST_RUN_UNIQUE)
        status = st_run_matches(reader, i, named, run, &same, &error);
    st_run_close(run);
    *ret_lost = status == SLUICE_CORRUPT || !same;
    if (status != SLUICE_OK && status != SLUICE_CORRUPT && err)
        *err = error;
    return status == SLUICE_CORRUPT ? SLUICE_OK : status;
}

sluice_status wk_runs_are_lost(st_table_reader *reader, uint32_t i, bool *ret_lost, sluice_error *err)
{
    wk_run_plan *plans = NULL;
    uint32_t count = 0;
    *ret_lost = false;
    PF_TRY(wk_run_plans(reader->type, &plans, &count, err));
    sluice_status status = SLUICE_OK;
    for (uint32_t k = 0; k < count && !*ret_lost && status == SLUICE_OK; k++)
        status = is_lost(reader, i, &plans[k], ret_lost, err);
    st_table_reader_replace(reader, i, NULL); /* frees what was unpacked */
    free(plans);
    return status;
}

/* ---- making one again ---- */

typedef struct naming { /* of the files of one fragment */
    const char *prefix;
    uint64_t number;
    uint32_t tries;
} naming;

static sluice_status write_run(pf_volume *volume, uint64_t table, st_run_ref *run, const naming *names,
                               st_run_entry *entries, uint64_t count, sluice_error *err)
{
    static const char *const uses[] = {
        [ST_RUN_KEY] = "key", [ST_RUN_FROM] = "from", [ST_RUN_TO] = "to", [ST_RUN_UNIQUE] = "u"};
    sluice_error error = {0};
    sluice_status status = SLUICE_ALREADY_EXISTS;
    for (uint32_t i = 0; i < names->tries && status == SLUICE_ALREADY_EXISTS; i++) {
        char name[sizeof run->info.name], unique[16] = "";
        if (run->use == ST_RUN_UNIQUE)
            (void)snprintf(unique, sizeof unique, "%u", run->unique);
        (void)snprintf(name, sizeof name, "%s%" PRIu64 ".%s%s.run", names->prefix, names->number + i, uses[run->use],
                       unique);
        status = st_run_write(volume, table, name, entries, count, &run->info, &error);
    }
    if (status == SLUICE_ALREADY_EXISTS)
        return pf_fail(err, SLUICE_INTERNAL, "a run was tried %u times without success", names->tries);
    if (status != SLUICE_OK && err)
        *err = error;
    return status;
}

static sluice_status rebuild(st_table_reader *reader, uint32_t i, const naming *names, st_run_ref *run,
                             sluice_error *err)
{
    st_run_entry *entries = NULL;
    uint64_t count = 0;
    sluice_status status = st_reader_hash_rows(reader, i, run, &entries, &count, err);
    if (status == SLUICE_OK)
        status = write_run(st_graph_volume(reader->graph), reader->table, run, names, entries, count, err);
    free(entries);
    return status;
}

sluice_status wk_runs_rebuild(st_table_reader *reader, uint32_t i, const char *prefix, uint64_t number, uint32_t tries,
                              st_edit_add *ret_add, sluice_error *err)
{
    naming names = {.prefix = prefix, .number = number, .tries = tries};
    wk_run_plan *plans = NULL;
    uint32_t count = 0;
    st_edit_add made = {0};
    sluice_status status;
    PF_TRY(wk_run_plans(reader->type, &plans, &count, err));
    PF_GOTO(status, done, st_add_copy(&reader->list.fragments[i], &made, err));
    PF_GOTO(status, done, PF_RESIZE(made.runs, (size_t)made.run_count + count + 1, err));
    for (uint32_t k = 0; k < count; k++) {
        bool lost = false;
        PF_GOTO(status, done, is_lost(reader, i, &plans[k], &lost, err));
        if (!lost)
            continue;
        st_run_ref *run = find_run(&made, &plans[k]);
        if (!run) {
            run = &made.runs[made.run_count++];
            *run = (st_run_ref){.use = plans[k].use, .unique = plans[k].unique};
        }
        PF_GOTO(status, done, rebuild(reader, i, &names, run, err));
    }
    *ret_add = made;
    made = (st_edit_add){0};
done:
    st_table_reader_replace(reader, i, NULL);
    st_add_free(&made);
    free(plans);
    return status;
}
