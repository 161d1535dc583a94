/*
 * Finds the dump of an earlier night beside tonight's, and a whole file beside its own parts. Files that differ only in a date or a
 * number are read as parts of one table, which is right for the events of each day. But if one has most rows of the other, and as many
 * copies of each, they are two versions of the table, and a type without a key would get those rows twice.
 *
 * A *version* is the numbered parts of one name and one date, or the file of that name and date that has no number. The first rows of
 * each version are sought in those of the next and of the last. Only one version is read to its end: the last, for the one before it.
 */
#include "ops/input/import/dated.h"
#include "ops/input/import/record.h"
#include "platform/files/path.h"

#define SAMPLED_ROWS 200u
#define FIRST_ROWS   1000u /* in which they are sought, unless the version is the last */
#define MANY_COPIES  16u   /* of one row, from which on two dumps seldom have the same number */
#define DAY_LENGTH   8     /* of YYYYMMDD */
#define UNDATED      "~"   /* sorts after every date, since the current dump may have none */

typedef struct dated_input {
    uint64_t file;    /* its name without the date, and its type */
    const char *date; /* followed by "+" if the name has no number of a part */
    uint32_t number;
} dated_input;

typedef PF_ARRAY(dated_input) dated_inputs;

typedef struct version {
    const dated_input *first, *end;
    const imp_table *sample; /* its first part that has rows, once that is known */
} version;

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

static size_t count_date_digits(const char *date)
{
    return strcspn(date, " ");
}

/* imp_find_date takes the first number for the day, so 01-31-2026 has the month 31. Then all dates are written that way. */
static void correct_month_first(imp_job *job, dated_inputs list)
{
    bool is_month_first = false;

    for (const dated_input *input = list.items; input < list.items + list.count; input++)
        is_month_first |= count_date_digits(input->date) >= DAY_LENGTH && strncmp(input->date + 4, "12", 2) > 0;
    for (dated_input *input = list.items; is_month_first && input < list.items + list.count; input++) {
        const char *date = input->date;
        if (count_date_digits(date) >= DAY_LENGTH)
            input->date = imp_format(job, "%.4s%.2s%.2s%s", date, date + 6, date + 4, date + DAY_LENGTH);
    }
}

static size_t count_all_digits(const char *text)
{
    size_t count = 0;

    for (; *text; text++)
        count += *text >= '0' && *text <= '9';
    return count;
}

/* Does the name have a number that belongs neither to its stem nor to its date? */
static bool is_part(imp_job *job, const char *path)
{
    const char *name = pf_path_name(path), *date = imp_find_date(job, name);

    if (date && date[0]) { /* it is empty without memory */
        const char *text = date + count_date_digits(date) + 1, *at = strstr(name, text);
        name = imp_format(job, "%.*s%s", (int)(at - name), name, at + strlen(text));
    }
    return count_all_digits(name) > count_all_digits(imp_file_stem(job, name));
}

static const char *name_version(imp_job *job, const char *path)
{
    const char *date = imp_find_date(job, path);

    return imp_format(job, "%s%s", date ? date : UNDATED, is_part(job, path) ? "" : "+");
}

/* By file, and then by date. The list is empty unless the inputs have several dates. */
static sluice_status list_dated(imp_job *job, dated_inputs *ret_list, sluice_error *err)
{
    const co_load_input *inputs = (const void *)job->inputs.data;
    bool has_several_dates = false;

    *ret_list = (dated_inputs){0};
    for (uint32_t i = 0; may_double_rows(job) && i < job->options.input_count; i++) {
        if (inputs[i].remap.partitions) /* a directory such as day=2026-03-01 gives its rows that date */
            continue;
        const char *date = name_version(job, inputs[i].path);
        PF_TRY(PF_ARENA_RESERVE(&job->arena, ret_list, 1, err));
        ret_list->items[ret_list->count++] = (dated_input){0, date, i};
        has_several_dates |= strcmp(ret_list->items[0].date, date) != 0;
    }
    if (has_several_dates)
        correct_month_first(job, *ret_list);
    else
        ret_list->count = 0;
    for (size_t i = 0; i < ret_list->count; i++) {
        const co_load_input *input = &inputs[ret_list->items[i].number];
        ret_list->items[i].file = imp_file_hash(job, input->path) + pf_xxh64_of(input->type, strlen(input->type));
    }
    PF_ARRAY_SORT(ret_list, compare_dated);
    return SLUICE_OK;
}

/* The version of the input before `end`. */
static version find_last_version(const dated_input *first, const dated_input *end)
{
    version found = {.first = end, .end = end};

    while (found.first > first && found.first[-1].file == end[-1].file &&
           strcmp(found.first[-1].date, end[-1].date) == 0)
        found.first--;
    return found;
}

sluice_status imp_has_dated_files(imp_job *job, bool *ret_has, sluice_error *err)
{
    dated_inputs list;

    *ret_has = false;
    PF_TRY(list_dated(job, &list, err));
    for (size_t i = 1; i < list.count; i++)
        *ret_has |=
            list.items[i - 1].file == list.items[i].file && strcmp(list.items[i - 1].date, list.items[i].date) != 0;
    return SLUICE_OK;
}

/* ---- rows ---- */

typedef struct row_counts { /* of one version */
    uint64_t all, copies[SAMPLED_ROWS];
} row_counts;

typedef struct overlap {
    const imp_table *tables[2]; /* a part with rows of each version, the later one first */
    pf_number_map positions;    /* in row_counts.copies, by the hash of a sampled row */
    uint32_t sampled;
    row_counts *counts; /* of the version that is being read */
} overlap;

/* Tries the same position first, or each row would cost the square of its columns. */
static uint32_t find_namesake(const imp_table *other, const imp_table *table, uint32_t column)
{
    return imp_column_find(other, table->columns[column].name, column < other->count ? column : 0);
}

/* Of the columns that both versions have, in any order. */
static uint64_t hash_row(const overlap *rows, const imp_table *table)
{
    uint64_t hash = 0;

    for (uint32_t i = 0; i < table->count && !table->fault; i++) {
        if (!imp_has_value(table, i) || table->cells[i].length == 0 ||
            find_namesake(rows->tables[1], table, i) == IMP_NONE)
            continue;
        const uint32_t column = find_namesake(rows->tables[0], table, i);
        if (column != IMP_NONE)
            hash += pf_xxh64_of(table->cells[i].text, table->cells[i].length) * (2 * column + 1);
    }
    return hash;
}

static sluice_status sample_row(void *context, imp_table *table, sluice_error *err)
{
    overlap *rows = context;
    const uint64_t hash = hash_row(rows, table);

    if (hash == 0 || rows->sampled == SAMPLED_ROWS || pf_number_map_find(&rows->positions, hash) != PF_NO_POSITION)
        return SLUICE_OK;
    return pf_number_map_add(&rows->positions, hash, rows->sampled++, err);
}

static sluice_status count_row(void *context, imp_table *table, sluice_error *)
{
    overlap *rows = context;
    const size_t at = pf_number_map_find(&rows->positions, hash_row(rows, table));

    rows->counts->all++;
    if (at != PF_NO_POSITION)
        rows->counts->copies[at]++;
    return SLUICE_OK;
}

static sluice_status accept_row(void *, imp_table *, sluice_error *)
{
    return SLUICE_OK;
}

/* The first part that has rows, or NULL. Reading them also lists the columns of JSON. */
static sluice_status find_rows(imp_job *job, version of, const imp_table **ret_table, sluice_error *err)
{
    *ret_table = NULL;
    for (const dated_input *part = of.first; part < of.end && !*ret_table; part++) {
        imp_table *table = &job->tables[part->number];
        PF_TRY(imp_scan_run(&(imp_scan){job, table, SAMPLED_ROWS, accept_row, .with_malformed = true}, err));
        if (table->row > 0)
            *ret_table = table;
    }
    return SLUICE_OK;
}

typedef sluice_status row_fn(void *context, imp_table *table, sluice_error *err);

/* The parts share the limit. */
static sluice_status scan_version(imp_job *job, version of, uint64_t limit, row_fn *each, overlap *rows,
                                  sluice_error *err)
{
    const uint64_t share = limit == IMP_ALL_ROWS ? limit : limit / (uint64_t)(of.end - of.first) + 1;

    for (const dated_input *part = of.first; part < of.end; part++)
        PF_TRY(
            imp_scan_run(&(imp_scan){job, &job->tables[part->number], share, each, rows, .with_malformed = true}, err));
    return SLUICE_OK;
}

/* Events with few distinct values recur on the next day by chance, but their number then varies by about its square root. */
static bool has_as_many_copies(const row_counts *earlier, const row_counts *later, uint32_t row)
{
    if (earlier->copies[row] < MANY_COPIES)
        return earlier->copies[row] == later->copies[row];
    const double expected = (double)earlier->copies[row] * (double)later->all / (double)earlier->all;
    const double difference = (double)later->copies[row] - expected;
    return MANY_COPIES * difference * difference <= expected;
}

/* `limit` is the number of rows that are read of each. */
static sluice_status match_rows(imp_job *job, const version versions[2], uint64_t limit, overlap *rows,
                                bool *ret_are_dumps, sluice_error *err)
{
    row_counts later = {0}, earlier = {0};
    uint32_t found = 0, matched = 0;

    PF_TRY(scan_version(job, versions[1], SAMPLED_ROWS, sample_row, rows, err));
    rows->counts = &later;
    PF_TRY(scan_version(job, versions[0], limit, count_row, rows, err));
    for (uint32_t i = 0; i < rows->sampled; i++)
        found += later.copies[i] > 0;
    if (2 * found <= rows->sampled)
        return SLUICE_OK;
    rows->counts = &earlier;
    PF_TRY(scan_version(job, versions[1], limit, count_row, rows, err));
    for (uint32_t i = 0; i < rows->sampled; i++)
        matched += later.copies[i] > 0 && has_as_many_copies(&earlier, &later, i);
    *ret_are_dumps = 2 * matched > rows->sampled;
    return SLUICE_OK;
}

static sluice_status compare_versions(imp_job *job, version later, version earlier, uint64_t limit, bool *ret_are_dumps,
                                      sluice_error *err)
{
    overlap rows = {.tables = {later.sample, earlier.sample}};
    const sluice_status status = match_rows(job, (version[]){later, earlier}, limit, &rows, ret_are_dumps, err);

    pf_number_map_free(&rows.positions);
    if (status == SLUICE_OK && *ret_are_dumps)
        op_warn(job->call, OP_WARN_FILES_OVERLAP,
                "warning: %s: most of its first rows are also in %s; if they are two dumps of one table, remove one",
                earlier.sample->given.path, later.sample->given.path);
    return status;
}

/* The inputs are those of one file. Goes from its last version to its first, and skips those without rows. */
static sluice_status compare_file(imp_job *job, const dated_input *first, const dated_input *end, sluice_error *err)
{
    version last = {0}, next = {0};
    bool are_dumps = false;

    if (find_last_version(first, end).first == first || job->tables[first->number].choices.drops_duplicates)
        return SLUICE_OK;
    while (end > first && !are_dumps) {
        version current = find_last_version(first, end);
        end = current.first;
        PF_TRY(find_rows(job, current, &current.sample, err));
        if (!current.sample)
            continue;
        const bool precedes_last = next.sample == last.sample;
        if (last.sample)
            PF_TRY(compare_versions(job, next, current, precedes_last ? IMP_ALL_ROWS : FIRST_ROWS, &are_dumps, err));
        else
            last = current;
        if (!precedes_last && !are_dumps)
            PF_TRY(compare_versions(job, last, current, FIRST_ROWS, &are_dumps, err));
        next = current;
    }
    return SLUICE_OK;
}

static sluice_status compare_files(imp_job *job, dated_inputs list, sluice_error *err)
{
    for (size_t first = 0, end = 0; first < list.count; first = end) {
        while (end < list.count && list.items[end].file == list.items[first].file)
            end++;
        PF_TRY(compare_file(job, list.items + first, list.items + end, err));
    }
    return SLUICE_OK;
}

/* The number after a day may be a time, or that of a part. So such inputs are compared by their days too. */
sluice_status imp_compare_dated_files(imp_job *job, sluice_error *err)
{
    dated_inputs list;
    bool has_times = false;

    PF_TRY(list_dated(job, &list, err));
    PF_TRY(compare_files(job, list, err));
    for (size_t i = 0; i < list.count; i++) {
        has_times |= count_date_digits(list.items[i].date) > DAY_LENGTH;
        list.items[i].date = imp_format(job, "%.*s", DAY_LENGTH, list.items[i].date);
    }
    return has_times ? compare_files(job, list, err) : SLUICE_OK;
}
