/*
 * See pass.h. A table is divided once, by the first pass that has workers for all its rows. Finding the records of its chunks is a
 * run of tasks too (worker/ingest/boundary.h).
 */
#include "ops/input/passes/pass.h"
#include "ops/input/passes/stored.h"

#define CHUNK_LEAST       (UINT64_C(256) << 10)
#define CHUNKS_PER_WORKER 8u   /* so that the last tasks, and those that the caller runs, are a small part */
#define ROW_BYTES         100u /* a guess, by which the first rows of a table count as work */
#define BOUNDARY_STEP     ((size_t)256 << 10)
#define PACKED_WORK       8u /* a compressed byte takes as long to unpack as so many take to read */

typedef struct piece_name {
    uint32_t table; /* among those of the pass */
    uint32_t chunk; /* IMP_NONE: the table is not divided */
} piece_name;

typedef struct pass_run {
    imp_job *job;
    const imp_pass *pass;
    imp_table *tables;
    uint32_t table_count;
    uint64_t *wanted; /* per table */
    bool *has_stopped;
    PF_ARRAY(piece_name) pieces;
    wk_boundaries *boundaries; /* per piece, while tables are being divided */
} pass_run;

typedef struct scan_end { /* of a table after a piece; a worker saves it last */
    uint64_t row, stop, truncated;
} scan_end;

static bool is_read_by_caller(const imp_table *table)
{
    return table->document || table->converted;
}

/* ---- dividing tables ---- */

/* Arrow and Parquet keep the loader's larger chunks, since a small one would decode most of a batch in vain. */
static uint64_t choose_chunk_bytes(const imp_table *table, uint64_t total, unsigned workers)
{
    const uint64_t most = wk_chunk_size(table->format == WK_FORMAT_ARROW ? total : 0);
    const uint64_t share = total / workers / CHUNKS_PER_WORKER;

    if (table->format == WK_FORMAT_ARROW || most < CHUNK_LEAST || share > most)
        return most;
    return share > CHUNK_LEAST ? share : CHUNK_LEAST;
}

static sluice_status scan_boundaries(const imp_table *table, uint64_t start, uint64_t end, uint8_t *bytes,
                                     wk_boundaries *ret_boundaries, sluice_error *err)
{
    const wk_input *input = &table->input;
    const uint64_t first = start > input->mark ? start : input->mark;
    wk_boundary_scan scan;

    wk_boundary_begin(&scan, &input->lexer, first - start);
    for (uint64_t at = first; at < end; at += BOUNDARY_STEP) {
        const size_t length = end - at < BOUNDARY_STEP ? (size_t)(end - at) : BOUNDARY_STEP;
        PF_TRY(wk_source_read(&input->source, at, bytes, length, err));
        memset(bytes + length, 0, WK_LEX_SLACK);
        wk_boundary_feed(&scan, bytes, length);
    }
    if (end < input->source.size)
        PF_TRY(wk_source_read(&input->source, end, bytes, 1, err));
    wk_boundary_end(&scan, end < input->source.size ? bytes[0] : WK_AT_END, ret_boundaries);
    return SLUICE_OK;
}

static sluice_status find_boundaries(void *context, uint32_t index, sluice_error *err)
{
    pass_run *run = context;
    const piece_name piece = run->pieces.items[index];
    const imp_table *table = &run->tables[piece.table];
    const uint64_t start = piece.chunk * table->chunk_bytes, left = table->input.source.size - start;
    const uint64_t length = left < table->chunk_bytes ? left : table->chunk_bytes;
    wk_boundaries *boundaries = &run->boundaries[index];
    uint8_t *bytes;

    PF_TRY(imp_tally(run->job, boundaries, sizeof *boundaries, imp_merge_flags, err)); /* they are zero until then */
    boundaries->bytes = length;
    if (table->format == WK_FORMAT_ARROW)
        return SLUICE_OK;
    if (!(bytes = malloc(BOUNDARY_STEP + WK_LEX_SLACK)))
        return pf_fail_memory(err);
    const sluice_status status = scan_boundaries(table, start, start + length, bytes, boundaries, err);
    free(bytes);
    return status;
}

static sluice_status list_chunks(pass_run *run, uint32_t table, sluice_error *err)
{
    for (uint32_t chunk = 0; chunk < run->tables[table].chunk_count; chunk++)
        PF_TRY(PF_ARRAY_PUSH(&run->pieces, err, (piece_name){table, chunk}));
    return SLUICE_OK;
}

static sluice_status join_boundaries(pass_run *run, sluice_error *err)
{
    for (size_t first = 0; first < run->pieces.count;) {
        imp_table *table = &run->tables[run->pieces.items[first].table];
        wk_chunk *chunks;
        wk_shape shape;
        IMP_NEW(run->job, chunks, table->chunk_count);
        PF_TRY(
            table->input.format->join(&table->input, &run->boundaries[first], table->chunk_count, chunks, &shape, err));
        table->chunks = chunks;
        first += table->chunk_count;
    }
    return SLUICE_OK;
}

static sluice_status divide_tables(pass_run *run, uint64_t bytes, unsigned workers, sluice_error *err)
{
    for (uint32_t i = 0; i < run->table_count; i++) {
        imp_table *table = &run->tables[i];
        if (run->wanted[i] != IMP_ALL_ROWS || table->chunks || is_read_by_caller(table))
            continue;
        table->chunk_bytes = choose_chunk_bytes(table, bytes, workers);
        table->chunk_count = (uint32_t)((table->input.source.size + table->chunk_bytes - 1) / table->chunk_bytes);
        if (table->chunk_count > 1)
            PF_TRY(list_chunks(run, i, err));
    }
    if (run->pieces.count == 0)
        return SLUICE_OK;
    PF_TRY(PF_NEW(run->boundaries, run->pieces.count, err));
    PF_TRY(
        imp_tasks_run(run->job, &(imp_tasks){(uint32_t)run->pieces.count, workers, run, .run = find_boundaries}, err));
    PF_TRY(join_boundaries(run, err));
    run->pieces.count = 0;
    return SLUICE_OK;
}

sluice_status imp_is_divided(imp_job *job, const imp_table *table, bool *ret_is_divided, sluice_error *err)
{
    const uint64_t bytes = imp_count_input_bytes(job);
    unsigned workers = 1;

    PF_TRY(imp_count_workers(job, bytes, &workers, err));
    *ret_is_divided = workers > 1 && !is_read_by_caller(table) &&
                      table->input.source.size > choose_chunk_bytes(table, bytes, workers);
    return SLUICE_OK;
}

/* ---- pieces ---- */

/* The piece points to `view`. */
static imp_piece describe_piece(const pass_run *run, piece_name name, wk_chunk_view *view)
{
    imp_table *table = &run->tables[name.table];
    imp_piece piece = {{run->job, table, run->wanted[name.table], .reports_progress = true}, true, true};

    if (name.chunk == IMP_NONE)
        return piece;
    *view = (wk_chunk_view){&table->input, NULL, name.chunk * table->chunk_bytes, &table->chunks[name.chunk],
                            .piece = load_local_piece(&run->job->spec)};
    const bool has_header = table->input.format->has_header && !table->input.dialect->no_header;
    piece.scan.chunk = view;
    piece.scan.first_row = view->place->first_record - (has_header && view->place->first_record > 0);
    piece.is_first = name.chunk == 0;
    piece.is_last = name.chunk + 1 == table->chunk_count;
    return piece;
}

static bool is_wanted(const pass_run *run, piece_name name)
{
    return !run->has_stopped[name.table] && !(run->pass->is_halted && *run->pass->is_halted);
}

static sluice_status read_rows(const imp_pass *pass, imp_piece *piece, sluice_error *err)
{
    if (pass->read)
        return pass->read(pass->context, piece, err);
    piece->scan.each = pass->each;
    piece->scan.context = pass->context;
    return imp_scan_run(&piece->scan, err);
}

/* The worker's next task gets the table as it was. */
static sluice_status read_in_worker(const pass_run *run, imp_piece *piece, sluice_error *err)
{
    imp_job *job = run->job;
    imp_table *table = piece->scan.table;
    const imp_table before = *table;

    if (is_read_by_caller(table))
        return imp_require_caller(job, err);
    PF_TRY(read_rows(run->pass, piece, err));
    if (table->as_text != before.as_text || (table->count != before.count && !run->pass->take))
        return imp_require_caller(job, err);
    const scan_end end = {table->row, table->stop, table->truncated};
    table->columns = before.columns;
    table->cells = before.cells;
    table->count = before.count;
    table->room = before.room;
    return pf_buffer_append(&job->task->saved, &end, sizeof end, err);
}

static sluice_status read_piece(void *context, uint32_t index, sluice_error *err)
{
    pass_run *run = context;
    const piece_name name = run->pieces.items[index];
    wk_chunk_view view;
    imp_piece piece = describe_piece(run, name, &view);

    if (!is_wanted(run, name))
        return SLUICE_OK;
    if (run->job->task)
        return read_in_worker(run, &piece, err);
    PF_TRY(read_rows(run->pass, &piece, err));
    run->has_stopped[name.table] = piece.scan.table->stop;
    return SLUICE_OK;
}

static sluice_status take_piece(void *context, uint32_t index, co_result *saved, imp_verdict *ret_verdict,
                                sluice_error *err)
{
    pass_run *run = context;
    const piece_name name = run->pieces.items[index];
    imp_table *table = &run->tables[name.table];
    wk_chunk_view view;
    const imp_piece piece = describe_piece(run, name, &view);
    scan_end end;

    if (!is_wanted(run, name)) {
        *ret_verdict = IMP_UNWANTED;
        return SLUICE_OK;
    }
    saved->length -= sizeof end;
    memcpy(&end, saved->data + saved->length, sizeof end);
    if (run->pass->take)
        PF_TRY(run->pass->take(run->pass->context, &piece, saved, ret_verdict, err));
    if (*ret_verdict != IMP_VALID)
        return SLUICE_OK;
    table->row = end.row;
    table->truncated = end.truncated;
    run->has_stopped[name.table] = end.stop;
    return SLUICE_OK;
}

/* ---- the pass ---- */

/* Fills run->wanted, and returns the bytes that workers could read. */
static uint64_t measure_pass(pass_run *run)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < run->table_count; i++) {
        const uint64_t size = run->tables[i].input.source.size;
        run->wanted[i] = run->pass->count_wanted(run->pass->context, &run->tables[i]);
        if (!is_read_by_caller(&run->tables[i]))
            bytes += run->wanted[i] < size / ROW_BYTES ? run->wanted[i] * ROW_BYTES : run->wanted[i] ? size : 0;
    }
    return run->pass->is_serial ? 0 : bytes;
}

static sluice_status run_pass(pass_run *run, sluice_error *err)
{
    imp_tasks tasks = {.context = run, .run = read_piece, .take = take_piece, .reads_seen = imp_probes_graph(run->job)};

    PF_TRY(PF_NEW(run->wanted, (size_t)run->table_count + 1, err));
    PF_TRY(PF_NEW(run->has_stopped, (size_t)run->table_count + 1, err));
    const uint64_t bytes = measure_pass(run);
    PF_TRY(imp_count_workers(run->job, bytes, &tasks.workers, err));
    if (tasks.workers > 1)
        PF_TRY(divide_tables(run, bytes, tasks.workers, err));
    for (uint32_t i = 0; i < run->table_count; i++) {
        if (tasks.workers > 1 && run->wanted[i] == IMP_ALL_ROWS && run->tables[i].chunks)
            PF_TRY(list_chunks(run, i, err));
        else if (run->wanted[i] > 0)
            PF_TRY(PF_ARRAY_PUSH(&run->pieces, err, (piece_name){i, IMP_NONE}));
    }
    tasks.count = (uint32_t)run->pieces.count;
    return imp_collect_run(run->job, &tasks, &run->pass->combiner, bytes, err);
}

sluice_status imp_pass_run(imp_job *job, const imp_pass *pass, sluice_error *err)
{
    pass_run run = {job, pass, job->tables, .table_count = job->table_count};

    if (pass->tables) {
        run.tables = pass->tables;
        run.table_count = pass->table_count;
    }
    const sluice_status status = run_pass(&run, err);
    free(run.wanted);
    free(run.has_stopped);
    free(run.boundaries);
    PF_ARRAY_FREE(&run.pieces);
    return status;
}

/* ---- unpacking ---- */

static sluice_status unpack_table(void *context, uint32_t index, sluice_error *err)
{
    imp_job *job = context;
    const load_input *file = &job->spec.inputs[index];

    if (!file->spooled)
        return SLUICE_OK;
    if (!pf_input_is_regular(file->file)) /* what a worker reads of a stream would be lost with it */
        PF_TRY(imp_require_caller(job, err));
    return imp_table_unpack(job, &job->tables[index], file, err);
}

sluice_status imp_unpack_tables(imp_job *job, sluice_error *err)
{
    imp_tasks tasks = {job->table_count, .context = job, .run = unpack_table};
    uint64_t work = 0, files = 0;

    for (const load_input *file = job->spec.inputs; file < job->spec.inputs + job->table_count; file++)
        if (file->spooled && pf_input_is_regular(file->file)) {
            work += file->identity.size * (file->packing == WK_PACKING_NONE ? 1 : PACKED_WORK);
            files++;
        }
    PF_TRY(imp_count_workers(job, files > 1 ? work : 0, &tasks.workers, err));
    return imp_tasks_run(job, &tasks, err);
}
