/* See covers.h. */
#include "adapters/common/covers.h"
#include "platform/check.h"
#include <stdlib.h>
#include <string.h>

#define PIECE_EDGES (UINT64_C(256) << 10) /* at least; each piece hashes all edges of its cover again */
#define PIECES_MAX  64u                   /* of one file */

typedef struct split {
    uint32_t pieces, files; /* 0 pieces: the files are not split */
} split;

/* As many as let all tasks run at once, counting a small file as a part of the largest. */
static uint32_t choose_pieces(unsigned workers, ad_cover_sizes sizes)
{
    const uint64_t most = sizes.largest / co_task_work(PIECE_EDGES);
    if (most == 0)
        return 0;
    const unsigned idle = workers > sizes.earlier_tasks ? workers - sizes.earlier_tasks : 0;
    uint64_t pieces = idle * sizes.largest / (2 * sizes.edges);
    pieces = pieces < most ? pieces : most;
    if (pieces < 2)
        return sizes.earlier_tasks > 0 && 2 * sizes.count < workers;
    return pieces < PIECES_MAX ? (uint32_t)pieces : PIECES_MAX;
}

static sluice_status read_split(const co_runner *runner, const ad_covering *covering, split *ret_split,
                                sluice_error *err)
{
    bool found = false;
    *ret_split = (split){0};
    return co_note_get(&runner->spool, covering->pieces->name, co_result_scope(runner, covering->pieces), ret_split,
                       sizeof *ret_split, &found, err);
}

sluice_status ad_covers_run(const co_runner *runner, const ad_covering *covering, ad_cover_sizes sizes,
                            sluice_error *err)
{
    split chosen = {choose_pieces(runner->executor->workers, sizes), 2 * sizes.count};

    PF_ASSERT(covering->pieces->streams);
    if (chosen.pieces > 0) {
        PF_TRY(co_note_put(&runner->spool, covering->pieces->name, co_result_scope(runner, covering->pieces), &chosen,
                           sizeof chosen, NULL, err));
        PF_TRY(read_split(runner, covering, &chosen, err)); /* an earlier leader's counts */
        PF_TRY(co_phase_run(runner, covering->pieces, 2 * sizes.count * chosen.pieces + sizes.earlier_tasks, err));
    } else if (covering->earlier) {
        PF_TRY(co_phase_run(runner, covering->earlier, sizes.earlier_tasks, err));
    }
    return co_phase_run(runner, covering->files, 2 * sizes.count, err);
}

static sluice_status describe(const co_runner *runner, const ad_covering *covering, uint32_t file, bool is_piece,
                              wk_neighbourhood *ret_work, sluice_error *err)
{
    *ret_work = (wk_neighbourhood){.volume = runner->spool.volume,
                                   .spool = &runner->spool,
                                   .is_piece = is_piece,
                                   .direction = file % 2 ? ST_ADJACENCY_IN : ST_ADJACENCY_OUT};
    return covering->describe(runner->context, file, ret_work, err);
}

sluice_status ad_cover_piece(const co_runner *runner, const ad_covering *covering, co_task *task, sluice_error *err)
{
    char joined[WK_SPOOL_NAME];
    wk_neighbourhood work;
    split chosen;
    bool done = false;

    PF_TRY(read_split(runner, covering, &chosen, err));
    const uint32_t pieces = chosen.pieces, all = chosen.files * pieces;
    PF_ALWAYS(pieces > 0);
    if (covering->earlier && task->index >= all)
        return co_task_run(runner, &(co_task){.phase = covering->earlier, .index = task->index - all}, err);
    co_result_name(runner, covering->files, task->index / pieces, joined);
    PF_TRY(wk_spool_has(&runner->spool, joined, &done, err));
    if (done) /* under an earlier plan or leader */
        return SLUICE_OK;
    sluice_status status = describe(runner, covering, task->index / pieces, true, &work, err);
    if (status == SLUICE_OK)
        status = wk_neighbourhood_piece(&work, task->index % pieces, pieces, task->name, err);
    free(work.fragments);
    return status;
}

static sluice_status map_piece(const wk_spool *spool, const char *path, pf_map *ret_map, sluice_error *err)
{
    pf_file *file = NULL;
    PF_TRY(pf_open(spool->volume, path, PF_READ, &file, err));
    sluice_status status = pf_map_file(file, ret_map, err);
    (void)pf_close(file, NULL); /* only read */
    return status;
}

static sluice_status write_file(const co_runner *runner, const ad_covering *covering, uint32_t file,
                                const wk_neighbourhood *work, st_run_info *ret_info, sluice_error *err)
{
    char name[WK_SPOOL_NAME], paths[PIECES_MAX][WK_SPOOL_PATH];
    pf_map maps[PIECES_MAX] = {0};
    split chosen;
    sluice_status status = SLUICE_OK;

    PF_TRY(read_split(runner, covering, &chosen, err));
    const uint32_t pieces = chosen.pieces;
    PF_ALWAYS(pieces <= PIECES_MAX);
    for (uint32_t i = 0; i < pieces; i++) {
        co_result_name(runner, covering->pieces, file * pieces + i, name);
        wk_spool_path(&runner->spool, name, paths[i]);
        if (status == SLUICE_OK)
            status = map_piece(&runner->spool, paths[i], &maps[i], err);
    }
    if (pieces > 0 && status == SLUICE_OK)
        status = wk_neighbourhood_join(work, maps, pieces, ret_info, err);
    if (pieces == 0 || status == SLUICE_NOT_FOUND) {
        pf_error_clear(err);
        status = wk_neighbourhood_write(work, ret_info, err);
    }
    for (uint32_t i = 0; i < pieces; i++) {
        pf_unmap(&maps[i]);
        if (status == SLUICE_OK) /* here and not with the attempt, which one process removes */
            status = pf_remove_if_there(runner->spool.volume, paths[i], err);
    }
    return status;
}

sluice_status ad_cover_file(const co_runner *runner, const ad_covering *covering, co_task *task, sluice_error *err)
{
    wk_neighbourhood work;
    st_run_info result;
    sluice_status status;

    memset(&result, 0, sizeof result); /* its padding is stored */
    PF_GOTO(status, done, describe(runner, covering, task->index, false, &work, err));
    PF_GOTO(status, done, write_file(runner, covering, task->index, &work, &result, err));
    status = co_put(&task->result, &result, sizeof result, err);
done:
    free(work.fragments);
    return status;
}

sluice_status ad_cover_result(const co_runner *runner, const ad_covering *covering, uint32_t cover, wk_cover *ret_cover,
                              sluice_error *err)
{
    st_run_info out, in;
    PF_TRY(co_result_copy(runner, covering->files, 2 * cover, &out, sizeof out, err));
    PF_TRY(co_result_copy(runner, covering->files, 2 * cover + 1, &in, sizeof in, err));
    *ret_cover = (wk_cover){.index = {.present = true, .out = out, .in = in}, .serves_as_runs = true};
    return SLUICE_OK;
}
