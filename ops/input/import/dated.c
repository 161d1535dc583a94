/*
 * Finds the dump of an earlier night beside tonight's. Files that differ only in a date are read as parts of one table, which is right
 * for the events of each day. But if the later file has most rows of the earlier one, they are two versions of it, and a type without
 * a key would get those rows twice.
 *
 * Only the last two dates of each file are compared, so the cost is one more reading of one file.
 */
#include "ops/input/import/dated.h"
#include "ops/input/import/record.h"

#define SAMPLED_ROWS 200u

typedef struct dated_input {
    uint64_t file; /* imp_file_hash */
    const char *date;
    uint32_t number;
} dated_input;

typedef PF_ARRAY(dated_input) dated_inputs;

static int compare_dated(const void *left, const void *right)
{
    const dated_input *a = left, *b = right;
    const int order = a->file != b->file ? pf_compare_u64(&a->file, &b->file) : strcmp(a->date, b->date);

    return order != 0 ? order : (a->number > b->number) - (a->number < b->number);
}

/* An upsert and a load that skips rows unite the versions by their keys, and a plain load appends whatever it gets. */
static bool may_double_rows(const imp_job *job)
{
    const co_load_mode mode = job->options.mode;

    if (job->options.input_count < 2 || job->options.skip_bad_rows || job->exported || job->repeats)
        return false;
    return mode == CO_LOAD_SYNC || mode == CO_LOAD_OVERWRITE || (mode == CO_LOAD_INSERT && !job->schema_only);
}

/* By file, and then by date. A directory such as day=2026-03-01 gives its rows that date, so they differ. */
static sluice_status list_dated(imp_job *job, dated_inputs *ret_list, sluice_error *err)
{
    const co_load_input *inputs = (const void *)job->inputs.data;

    *ret_list = (dated_inputs){0};
    for (uint32_t i = 0; may_double_rows(job) && i < job->options.input_count; i++) {
        const char *date = inputs[i].remap.partitions ? NULL : imp_find_date(job, inputs[i].path);
        if (!date)
            continue;
        const uint64_t type = pf_xxh64_of(inputs[i].type, strlen(inputs[i].type));
        PF_TRY(PF_ARENA_RESERVE(&job->arena, ret_list, 1, err));
        ret_list->items[ret_list->count++] = (dated_input){imp_file_hash(job, inputs[i].path) + type, date, i};
    }
    PF_ARRAY_SORT(ret_list, compare_dated);
    return SLUICE_OK;
}

/* Is this the first input of the last date of a file that has an earlier date too? */
static bool begins_last_date(const dated_inputs *list, size_t at)
{
    const dated_input *own = &list->items[at], *end = list->items + list->count, *next = own;

    if (at == 0 || own[-1].file != own->file || strcmp(own[-1].date, own->date) == 0)
        return false;
    while (next < end && next->file == own->file && strcmp(next->date, own->date) == 0)
        next++;
    return next == end || next->file != own->file;
}

sluice_status imp_has_dated_files(imp_job *job, bool *ret_has, sluice_error *err)
{
    dated_inputs list;

    *ret_has = false;
    PF_TRY(list_dated(job, &list, err));
    for (size_t i = 0; i < list.count && !*ret_has; i++)
        *ret_has = begins_last_date(&list, i);
    return SLUICE_OK;
}

/* ---- rows ---- */

typedef struct overlap {
    const imp_table *earlier;
    pf_number_map positions; /* in is_found, by the hash of a sampled row */
    bool is_found[SAMPLED_ROWS];
    uint32_t sampled, found;
} overlap;

/* Of the columns that the earlier file has, in any order. */
static uint64_t hash_row(const overlap *rows, const imp_table *table)
{
    uint64_t hash = 0;

    for (uint32_t i = 0; i < table->count; i++) {
        const bool has_text = imp_has_value(table, i) && table->cells[i].length > 0;
        const uint32_t column = has_text ? imp_column_find(rows->earlier, table->columns[i].name, i) : IMP_NONE;
        if (column != IMP_NONE)
            hash += pf_xxh64_of(table->cells[i].text, table->cells[i].length) * (2 * column + 1);
    }
    return hash;
}

static sluice_status sample_row(void *context, imp_table *table, sluice_error *err)
{
    overlap *rows = context;
    const uint64_t hash = table->fault ? 0 : hash_row(rows, table);

    if (hash == 0 || rows->sampled == SAMPLED_ROWS || pf_number_map_find(&rows->positions, hash) != PF_NO_POSITION)
        return SLUICE_OK;
    return pf_number_map_add(&rows->positions, hash, rows->sampled++, err);
}

static bool has_most_rows(const overlap *rows)
{
    return 2 * rows->found > rows->sampled;
}

static sluice_status seek_row(void *context, imp_table *table, sluice_error *)
{
    overlap *rows = context;
    const size_t at = table->fault ? PF_NO_POSITION : pf_number_map_find(&rows->positions, hash_row(rows, table));

    if (at == PF_NO_POSITION || rows->is_found[at])
        return SLUICE_OK;
    rows->is_found[at] = true;
    rows->found++;
    table->stop = has_most_rows(rows);
    return SLUICE_OK;
}

/* Compares the input before `first` with the parts of the last date, from `first` on. */
static sluice_status compare_dates(imp_job *job, const dated_input *first, const dated_input *end, sluice_error *err)
{
    imp_table *earlier = &job->tables[first[-1].number];
    overlap rows = {.earlier = earlier};
    sluice_status status = SLUICE_OK;

    if (earlier->choices.drops_duplicates)
        return SLUICE_OK;
    const imp_scan sample = {job, earlier, SAMPLED_ROWS, sample_row, &rows, .with_malformed = true};
    PF_GOTO(status, done, imp_scan_run(&sample, err));
    for (const dated_input *part = first; part < end && part->file == first->file && !has_most_rows(&rows); part++) {
        const imp_scan search = {job,   &job->tables[part->number], IMP_ALL_ROWS, seek_row,
                                 &rows, .with_malformed = true};
        PF_GOTO(status, done, imp_scan_run(&search, err));
    }
    if (has_most_rows(&rows))
        op_warn(
            job->call, OP_WARN_FILES_OVERLAP,
            "warning: %s: most of its first rows are in the file of %s too, so it may be an earlier dump; remove it",
            earlier->given.path, first->date);
done:
    pf_number_map_free(&rows.positions);
    return status;
}

sluice_status imp_compare_dated_files(imp_job *job, sluice_error *err)
{
    dated_inputs list;

    PF_TRY(list_dated(job, &list, err));
    for (size_t i = 0; i < list.count; i++)
        if (begins_last_date(&list, i))
            PF_TRY(compare_dates(job, &list.items[i], list.items + list.count, err));
    return SLUICE_OK;
}
