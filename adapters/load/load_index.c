/*
 * The adjacency of a load's own edges, published by the load's commit. With --index, all of them get it. Without, only
 * the types with many edges do, in place of endpoint runs and without far endpoints.
 *
 * Once the probes hold, the fragments that a plan adds are put into covers, type by type in the order of the input, and
 * built by adapters/common/covers.h. Every process finds the same covers: workers have equal shares of the
 * memory. Adjacency depends on nothing but its fragments and has the rows that were left out, too; so a later plan
 * takes the files of an earlier one, unless the fragments are the plan's own.
 *
 * If the fragments of a type with many edges are committed as they are staged, they are staged without endpoint runs.
 * Their adjacency is built before the probes, which read it in place of the runs.
 *
 * Crash rule: files and folder are synced before an edit names them, and are litter of the attempt until then.
 */
#include "adapters/common/covers.h"
#include "adapters/load/load_mode.h"
#include <inttypes.h>
#include <stdio.h>

#define NAMES_PER_TASK 256u

static uint64_t edges_of(const load_job *job, const load_cover *at, uint32_t item)
{
    const wk_staged *staged = &job->plan.added->items[item];
    return staged->table == at->table ? staged->add.fragment.rows : 0;
}

/* Do the covers of this type serve as the runs of all its fragments? Naming them in the fragments changes no answer. */
static bool replaces_runs(const load_job *job, const load_cover *at)
{
    uint64_t edges = 0;

    for (uint32_t item = 0; item < job->plan.added->count; item++) {
        if (edges_of(job, at, item) > 0 && !wk_has_own_end_runs(&job->plan.added->items[item].add))
            return true;
        edges += edges_of(job, at, item);
    }
    return job->spec->options->index && wk_neighbourhood_is_runs(edges);
}

/* The cover behind this one, or the first behind a zeroed one. */
static bool next_cover(const load_job *job, load_cover *at)
{
    const st_schema *schema = job->payload.schema;
    uint64_t most = wk_neighbourhood_edges(WK_COVER_EDGES), edges = 0;
    uint32_t fragments = 0;

    for (; at->type < schema->type_count; at->type++, at->end = 0) {
        if (!schema->types[at->type].edge)
            continue;
        at->table = schema->types[at->type].table;
        if (at->end == 0)
            at->replaces_runs = replaces_runs(job, at);
        if (!at->replaces_runs && !job->spec->options->index)
            continue;
        for (at->first = at->end; at->end < job->plan.added->count; at->end++) {
            uint64_t more = edges_of(job, at, at->end);
            if (edges > 0 && edges + more > most)
                break;
            fragments += more > 0;
            if (at->replaces_runs && fragments > WK_COVER_FRAGMENTS)
                break;
            edges += more;
        }
        if (edges > 0) {
            at->ordinal++;
            return true;
        }
    }
    return false;
}

static sluice_status describe_file(void *context, uint32_t file, wk_neighbourhood *work, sluice_error *err)
{
    load_job *job = context;
    load_cover *at = &job->plan.cover;
    const st_edit_add **fragments = NULL;
    const uint32_t ordinal = file / 2 + 1;
    char attempt[PF_ID_TEXT];

    if (job->spec->mode->added)
        PF_TRY(job->spec->mode->added(job, err));
    if (at->ordinal > ordinal) /* mostly tasks come in order, and the search resumes */
        *at = (load_cover){0};
    while (at->ordinal < ordinal)
        PF_ALWAYS(next_cover(job, at));
    PF_TRY(PF_NEW(fragments, at->end - at->first, err));
    work->fragments = fragments;
    for (uint32_t item = at->first; item < at->end; item++)
        if (edges_of(job, at, item) > 0)
            fragments[work->count++] = &job->plan.added->items[item].add;
    work->table = at->table;
    work->omits_far = !job->spec->options->index;
    work->number = ((uint64_t)job->plan.number << 40) + (uint64_t)file * NAMES_PER_TASK;
    work->tries = NAMES_PER_TASK;
    pf_id_text(&job->runner.spool.attempt, attempt);
    (void)snprintf(work->prefix, sizeof work->prefix, "%s-", attempt);
    return SLUICE_OK;
}

static const ad_covering covering = {&load_piece_phase, &load_index_phase, describe_file, NULL};

static sluice_status write_piece(void *context, co_task *task, sluice_error *err)
{
    return ad_cover_piece(&((load_job *)context)->runner, &covering, task, err);
}

static sluice_status write_file(void *context, co_task *task, sluice_error *err)
{
    PF_TRY(ad_cover_file(&((load_job *)context)->runner, &covering, task, err));
    return PF_FAILPOINT(LOAD_AFTER_ADJACENCY, err);
}

/* A load in parts may be committed again in the same attempt, with other results of its parts. */
static uint32_t scope_of_fragments(const void *context)
{
    const load_job *job = context;
    return job->spec->mode->added || job->spec->parts ? job->plan.number : job->payload.number;
}

const co_task_phase load_piece_phase = {"piece",
                                        write_piece,
                                        .id = 56,
                                        .input = &load_plan_input,
                                        .scope = scope_of_fragments,
                                        .streams = true,
                                        .after = load_after_result};
const co_task_phase load_index_phase = {
    "index", write_file, .id = 52, .input = &load_plan_input, .scope = scope_of_fragments, .after = load_after_result};

static sluice_status name_in_fragments(load_job *job, const load_cover *at, sluice_error *err)
{
    wk_cover cover;

    PF_TRY(ad_cover_result(&job->runner, &covering, at->ordinal - 1, &cover, err));
    cover.replaces_runs = at->replaces_runs;
    for (uint32_t item = at->first; item < at->end; item++) {
        if (edges_of(job, at, item) == 0)
            continue;
        PF_TRY(wk_neighbourhood_attach(&cover, &job->plan.added->items[item].add, err));
        cover.index.ordinal++;
    }
    return SLUICE_OK;
}

static sluice_status name_covers(load_job *job, sluice_error *err)
{
    for (load_cover at = {0}; next_cover(job, &at);)
        PF_TRY(name_in_fragments(job, &at, err));
    return SLUICE_OK;
}

sluice_status load_index_run(load_job *job, sluice_error *err)
{
    ad_cover_sizes sizes = {0};

    for (load_cover at = {0}; next_cover(job, &at);) {
        uint64_t edges = 0;
        for (uint32_t item = at.first; item < at.end; item++)
            edges += edges_of(job, &at, item);
        ad_cover_sizes_add(&sizes, edges);
    }
    if (sizes.count == 0)
        return SLUICE_OK;
    job->runner.attempt.litter =
        true; /* replaced runs, a task that was tried twice, a cover whose rows are all left out */
    PF_TRY(ad_covers_run(&job->runner, &covering, sizes, err));
    for (load_cover at = {0}; next_cover(job, &at);) {
        char folder[64];
        (void)snprintf(folder, sizeof folder, "tables/%" PRIu64 "/indexes", at.table);
        if (at.first == 0)
            PF_TRY(pf_sync_dir(job->runner.spool.volume, folder, err));
    }
    job->plan.covered = true;
    return name_covers(job, err);
}

sluice_status load_index_for_probes(load_job *job, bool leads, sluice_error *err)
{
    if (!load_can_cover_early(job))
        return SLUICE_OK;
    for (load_cover at = {0}; next_cover(job, &at);)
        for (uint32_t item = at.first; item < at.end; item++)
            if (edges_of(job, &at, item) > 0 && wk_lacks_end_runs(&job->plan.added->items[item].add))
                return leads ? load_index_run(job, err) : name_covers(job, err);
    return SLUICE_OK;
}
