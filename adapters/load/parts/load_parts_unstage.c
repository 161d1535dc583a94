/*
 * The staged parts of a load that also has an unbound one. The ordinary load that commits it must see all rows, because an edge
 * under a label may end at a node that was staged by type. A part cannot know that it will be in such a load, and storing every
 * input a second time would slow down all others. So here the driver copies the staged values into annotated Arrow
 * streams (worker/ingest/arrow_input.h), one for each input.
 *
 * A row keeps the values that its record had, and lacks those that it lacked. Its line is its record's number, which
 * is its line in the input unless that has blank lines or line breaks in values.
 * An input without rows becomes an empty stream, since an overwrite or a sync still covers its type.
 */
#include "adapters/load/parts/load_parts_impl.h"
#include "store/arrow/bits.h"
#include "store/arrow/ipc.h"
#include "worker/ingest/arrow_input.h"
#include "worker/load/absent.h"

static const wk_dialect annotated_arrow = {.format = "arrow", .allow_nul = true, .annotated = true};

typedef struct stream { /* of one input */
    struct load_gathered_input *input;
    pf_scratch *file;
    st_ipc_writer *writer;
    uint32_t count;    /* of its columns, without the annotations that follow them in the last three arrays */
    uint32_t *sources; /* the staged column of each */
    st_column_spec *specs;
    st_column_builder **builders;
    st_column *views;
    st_column_spec *staged; /* owns the names and members of `specs` */
    uint32_t staged_count;
} stream;

typedef struct unstaging {
    co_job_answer answer; /* first: the job's `lead` gets its address */
    load_gathered *gathered;
    load_job *job;
    pf_buffer absent;
    stream out;
} unstaging;

/* ---- a stream ---- */

static sluice_status put_bytes(void *context, const void *bytes, size_t length, sluice_error *err)
{
    stream *out = context;

    out->input->size += length;
    return pf_scratch_append(out->file, bytes, length, err);
}

/* A delete stages no values but those that identify its rows. */
static bool has_values(const load_job *job, const st_type_def *type, uint32_t column)
{
    const uint32_t endpoints = type->edge ? 2 : 0;

    return job->spec->options->mode != CO_LOAD_DELETE || column < endpoints ||
           st_type_key_has(type, column - endpoints);
}

static sluice_status choose_columns(stream *out, const load_job *job, const st_type_def *type, sluice_error *err)
{
    static char line[] = "_line", absent[] = "_absent";

    PF_TRY(st_type_columns(job->payload.schema, type, &out->staged, &out->staged_count, err));
    PF_TRY(PF_NEW(out->sources, (size_t)out->staged_count + 1, err));
    PF_TRY(PF_NEW(out->specs, (size_t)out->staged_count + WK_ANNOTATIONS, err));
    for (uint32_t i = 0; i < out->staged_count; i++) {
        if (!has_values(job, type, i))
            continue;
        out->specs[out->count] = out->staged[i];
        out->specs[out->count].nullable = true;
        out->sources[out->count++] = i;
    }
    out->specs[out->count + WK_ANNOTATION_LINE] = (st_column_spec){.name = line, .type = ST_INT64};
    out->specs[out->count + WK_ANNOTATION_ABSENT] =
        (st_column_spec){.name = absent, .type = ST_BYTES, .nullable = true};
    return SLUICE_OK;
}

static sluice_status begin_stream(unstaging *u, uint32_t input, sluice_error *err)
{
    stream *out = &u->out;

    *out = (stream){.input = &u->gathered->inputs[input], .file = u->gathered->bytes};
    if (out->input->size > 0) /* its chunks are not consecutive */
        return load_parts_blame_result(SLUICE_CORRUPT, err);
    out->input->given.dialect = &annotated_arrow;
    out->input->given.is_sparse = u->job->spec->inputs[input].was_sparse;
    out->input->offset = pf_scratch_bytes(out->file);
    PF_TRY(choose_columns(out, u->job, u->job->files[input].columns.type, err));
    const uint32_t count = out->count + WK_ANNOTATIONS;
    PF_TRY(PF_NEW(out->builders, count, err));
    PF_TRY(PF_NEW(out->views, count, err));
    for (uint32_t i = 0; i < count; i++)
        PF_TRY(st_column_builder_new(&out->specs[i], &out->builders[i], err));
    return st_ipc_writer_new(&(st_ipc_options){.context = out, .put = put_bytes}, out->specs, count, NULL, &out->writer,
                             err);
}

static sluice_status write_batch(stream *out, sluice_error *err)
{
    if (!out->writer || st_builder_length(out->builders[0]) == 0)
        return SLUICE_OK;
    for (uint32_t i = 0; i < out->count + WK_ANNOTATIONS; i++)
        st_builder_view(out->builders[i], &out->views[i]);
    PF_TRY(st_ipc_write(out->writer, out->views, out->views[0].length, err));
    for (uint32_t i = 0; i < out->count + WK_ANNOTATIONS; i++)
        st_builder_truncate(out->builders[i], 0);
    return SLUICE_OK;
}

static void free_stream(stream *out)
{
    for (uint32_t i = 0; out->builders && i < out->count + WK_ANNOTATIONS; i++)
        st_column_builder_free(out->builders[i]);
    st_ipc_writer_free(out->writer);
    st_type_columns_free(out->staged, out->staged_count);
    free(out->sources);
    free(out->specs);
    free(out->builders);
    free(out->views);
    *out = (stream){0};
}

static sluice_status end_stream(stream *out, sluice_error *err)
{
    PF_TRY(write_batch(out, err));
    if (out->writer)
        PF_TRY(st_ipc_finish(out->writer, NULL, err));
    free_stream(out);
    return SLUICE_OK;
}

static sluice_status select_stream(unstaging *u, uint32_t input, sluice_error *err)
{
    if (u->out.input == &u->gathered->inputs[input])
        return SLUICE_OK;
    PF_TRY(end_stream(&u->out, err));
    return begin_stream(u, input, err);
}

/* ---- the rows ---- */

/* `absent` has a bit for each staged column. The reader counts each member of an endpoint as a column. */
static sluice_status put_absent(const stream *out, const uint8_t *absent, sluice_error *err)
{
    st_column_builder *builder = out->builders[out->count + WK_ANNOTATION_ABSENT];
    uint8_t bits[WK_ABSENT_BYTES + (2 * ST_KEY_MEMBERS_MAX + 7) / 8] = {0};
    uint32_t leaf = 0;

    if (!absent)
        return st_append_null(builder, err);
    for (uint32_t i = 0; i < out->count; i++) {
        if (st_bit(absent, out->sources[i]))
            st_bit_set(bits, leaf);
        leaf += out->specs[i].child_count > 0 ? out->specs[i].child_count : 1;
    }
    return st_append_bytes(builder, bits, (leaf + 7) / 8, err);
}

static sluice_status put_row(unstaging *u, load_origin origin, const st_column *columns, uint64_t row,
                             const uint8_t *absent, sluice_error *err)
{
    stream *out = &u->out;

    PF_TRY(select_stream(u, origin.input, err));
    for (uint32_t i = 0; i < out->count; i++) {
        const st_column *column = &columns[out->sources[i]];
        if (!st_type_reads_as(column->type, out->specs[i].type))
            return load_parts_blame_result(SLUICE_CORRUPT, err);
        PF_TRY(st_append_from(out->builders[i], column, row, err));
    }
    out->input->records++;
    PF_TRY(st_append_i64(out->builders[out->count + WK_ANNOTATION_LINE], (int64_t)(origin.record + 1), err));
    return put_absent(out, absent, err);
}

static sluice_status put_rows(unstaging *u, const wk_staged *item, st_fragment *fragment, st_column *columns,
                              sluice_error *err)
{
    const st_type_def *type = u->job->files[item->argument].columns.type;
    const uint32_t count = st_fragment_columns(fragment);
    const size_t stride = wk_rows_absent_stride(count);
    uint64_t position = 0, bad = 0;

    if (count != (type->edge ? 2 : 0) + type->property_count ||
        (u->absent.length > 0 && u->absent.length != item->add.fragment.rows * stride))
        return load_parts_blame_result(SLUICE_CORRUPT, err);
    for (uint32_t batch = 0; batch < st_fragment_batches(fragment); batch++) {
        PF_TRY(load_check_cancelled(u->job->runner.executor, 0, err));
        for (uint32_t i = 0; i < count; i++)
            PF_TRY(st_fragment_column(fragment, batch, i, &columns[i], err));
        for (uint64_t row = 0; row < st_fragment_batch_rows(fragment, batch); row++, position++) {
            while (bad < item->bad_count && item->bad[bad] == position + bad)
                bad++;
            const load_origin origin = load_origin_of(u->job, item, item->first_record + position + bad);
            const st_type_def *own = u->job->files[origin.input].columns.type;
            if (!own || own->table != type->table || own->property_count != type->property_count)
                return load_parts_blame_result(SLUICE_CORRUPT, err);
            PF_TRY(put_row(u, origin, columns, row, u->absent.length ? u->absent.data + position * stride : NULL, err));
        }
        PF_TRY(write_batch(&u->out, err));
        st_fragment_drop_unpacked(fragment);
    }
    return SLUICE_OK;
}

static sluice_status unstage_item(unstaging *u, uint32_t number, sluice_error *err)
{
    const wk_staged *item = &u->job->catalogue.items[number];
    const wk_spool *spool = &u->job->runner.spool;
    char name[WK_SPOOL_NAME];
    st_fragment *fragment = NULL;
    st_column *columns = NULL;
    sluice_status status;

    if (item->add.fragment.rows == 0)
        return SLUICE_OK;
    load_side_file(u->job, "absent", number, name);
    PF_TRY(wk_absent_read(spool, name, &u->absent, err));
    PF_TRY(wk_fragment_open(spool, item->table, &item->add.fragment, &fragment, err));
    PF_GOTO(status, done, PF_NEW(columns, (size_t)st_fragment_columns(fragment) + 1, err));
    status = put_rows(u, item, fragment, columns, err);
done:
    free(columns);
    st_fragment_close(fragment);
    return status;
}

static sluice_status list_skipped(unstaging *u, uint32_t number, sluice_error *err)
{
    const wk_staged *item = &u->job->catalogue.items[number];
    const cJSON *bad = u->job->spec->bad_rows[number];

    for (uint64_t i = 0; i < item->bad_count; i++, bad = bad->next) {
        const load_skipped_row row = {load_origin_of(u->job, item, item->first_record + item->bad[i]).input, bad};
        PF_TRY(PF_ARRAY_PUSH(&u->gathered->skipped, err, row));
    }
    return SLUICE_OK;
}

static sluice_status lead_unstaging(void *context, void *answer, sluice_error *err)
{
    unstaging *u = answer;
    uint32_t number = 0;

    u->job = context;
    /* A commit that is tried again may have other results, so it shares no side files with the tries before. */
    PF_TRY(co_input_add(&u->job->runner, &co_description_input, "", 0, &number, err));
    PF_TRY(load_parts_adopt(u->job, number, err));
    for (uint32_t i = 0; i < u->job->catalogue.count; i++) {
        PF_TRY(list_skipped(u, i, err));
        PF_TRY(unstage_item(u, i, err));
    }
    for (uint32_t i = 0; i < u->job->spec->input_count; i++)
        if (u->job->files[i].columns.type && u->gathered->inputs[i].records == 0)
            PF_TRY(select_stream(u, i, err));
    return end_stream(&u->out, err);
}

sluice_status load_unstage(st_graph *graph, load_commit *commit, load_gathered *gathered, sluice_error *err)
{
    co_job *job = &commit->spec.job;
    co_job_type type = load_job_type;
    unstaging u = {.gathered = gathered};

    PF_TRY(load_parts_find_types(graph, commit, err));
    type.lead = lead_unstaging;
    job->type = &type;
    job->graph = graph;
    const sluice_status status = co_job_run(job, &u.answer, err);
    co_attempt_leave(&job->attempt);
    job->type = &load_job_type;
    free_stream(&u.out);
    pf_buffer_free(&u.absent);
    return status;
}
