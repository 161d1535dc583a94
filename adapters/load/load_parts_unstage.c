/*
 * The staged parts of a load that also has an unbound one. The ordinary load that commits it must see all rows, because an edge
 * under a label may end at a node that was staged by type. A part cannot know that it will be in such a load, and storing every
 * input a second time would slow down all others. So here the driver writes the staged rows as JSON Lines.
 *
 * A row keeps the values that its record had, and lacks those that it lacked. It is on the line of its record's number, which
 * is its line in the input unless that has blank lines or line breaks in values. The lines of skipped rows stay blank.
 * An input without rows becomes a header row, since an overwrite or a sync still covers its type.
 */
#include "adapters/load/load_parts_impl.h"
#include "store/arrow/bits.h"
#include "worker/load/absent.h"

#define FLUSH_BYTES ((size_t)1 << 20)

static const wk_dialect json_lines = {.format = "jsonl", .allow_nul = true};
static const wk_dialect header_only = {.format = "csv"};

typedef struct unstaging {
    co_job_answer answer; /* first: the job's `lead` gets its address */
    load_gathered *gathered;
    load_job *job;
    pf_buffer text, absent;
    struct load_gathered_input *input; /* that is being written */
    uint64_t lines;                    /* that it has so far */
} unstaging;

static sluice_status flush_text(unstaging *u, sluice_error *err)
{
    PF_TRY(pf_scratch_append(u->gathered->bytes, u->text.data, u->text.length, err));
    if (u->input)
        u->input->size += u->text.length;
    u->text.length = 0;
    return SLUICE_OK;
}

static sluice_status seek_record(unstaging *u, load_origin origin, sluice_error *err)
{
    struct load_gathered_input *input = &u->gathered->inputs[origin.input];

    if (input != u->input || u->text.length >= FLUSH_BYTES)
        PF_TRY(flush_text(u, err));
    if (input != u->input) {
        if (input->records > 0) /* its chunks are not consecutive */
            return load_parts_blame_result(SLUICE_CORRUPT, err);
        u->input = input;
        u->lines = 0;
        input->given.dialect = &json_lines;
        input->offset = pf_scratch_bytes(u->gathered->bytes);
    }
    for (; u->lines < origin.record; u->lines++)
        PF_TRY(pf_buffer_append(&u->text, "\n", 1, err));
    return SLUICE_OK;
}

/* A delete stages no values but those that identify its rows. */
static bool has_value(const load_job *job, const st_type_def *type, uint32_t column, const uint8_t *absent)
{
    const uint32_t endpoints = type->edge ? 2 : 0;

    if (job->spec->options->mode == CO_LOAD_DELETE)
        return column < endpoints || st_type_key_has(type, column - endpoints);
    return !absent || !st_bit(absent, column);
}

static uint32_t count_columns(const st_type_def *type)
{
    return (type->edge ? 2 : 0) + type->property_count;
}

static const char *column_name(const st_type_def *type, uint32_t column)
{
    const uint32_t endpoints = type->edge ? 2 : 0;

    return column >= endpoints ? type->properties[column - endpoints].name : column == 0 ? "from" : "to";
}

static sluice_status put_row(unstaging *u, const st_type_def *type, const st_column *columns, uint64_t row,
                             const uint8_t *absent, sluice_error *err)
{
    const char *separator = "";

    PF_TRY(pf_buffer_append(&u->text, "{", 1, err));
    for (uint32_t i = 0; i < count_columns(type); i++) {
        const char *name = column_name(type, i);
        if (!has_value(u->job, type, i, absent))
            continue;
        PF_TRY(pf_buffer_append_text(&u->text, separator, err));
        PF_TRY(st_datum_json(ST_STRING, (st_datum){name, strlen(name)}, &u->text, err));
        PF_TRY(pf_buffer_append(&u->text, ":", 1, err));
        PF_TRY(st_value_json(&columns[i], row, &u->text, err));
        separator = ",";
    }
    u->lines++;
    u->input->records++;
    return pf_buffer_append(&u->text, "}\n", 2, err);
}

static sluice_status put_rows(unstaging *u, const wk_staged *item, st_fragment *fragment, st_column *columns,
                              sluice_error *err)
{
    const st_type_def *type = u->job->files[item->argument].columns.type;
    const uint32_t count = st_fragment_columns(fragment);
    const size_t stride = wk_rows_absent_stride(count);
    uint64_t position = 0, bad = 0;

    if (count != count_columns(type) || (u->absent.length > 0 && u->absent.length != item->add.fragment.rows * stride))
        return load_parts_blame_result(SLUICE_CORRUPT, err);
    for (uint32_t batch = 0; batch < st_fragment_batches(fragment); batch++) {
        PF_TRY(load_check_cancelled(u->job->runner.executor, 0, err));
        for (uint32_t i = 0; i < count; i++)
            PF_TRY(st_fragment_column(fragment, batch, i, &columns[i], err));
        for (uint64_t row = 0; row < st_fragment_batch_rows(fragment, batch); row++, position++) {
            while (bad < item->bad_count && item->bad[bad] == position + bad)
                bad++;
            PF_TRY(seek_record(u, load_origin_of(u->job, item, item->first_record + position + bad), err));
            PF_TRY(put_row(u, type, columns, row, u->absent.length ? u->absent.data + position * stride : NULL, err));
        }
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

static sluice_status put_header(unstaging *u, uint32_t input, sluice_error *err)
{
    const st_type_def *type = u->job->files[input].columns.type;

    PF_TRY(seek_record(u, (load_origin){.input = input}, err));
    PF_ASSERT(u->text.length == 0);
    u->input->given.dialect = &header_only;
    for (uint32_t i = 0; i < count_columns(type); i++) {
        const wk_name name = {column_name(type, i), strlen(column_name(type, i))};
        if (has_value(u->job, type, i, NULL))
            PF_TRY(load_put_heading(&u->text, name, WK_UNTYPED, err));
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
            PF_TRY(put_header(u, i, err));
    return flush_text(u, err);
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
    pf_buffer_free(&u.text);
    pf_buffer_free(&u.absent);
    return status;
}
