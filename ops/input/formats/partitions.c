/*
 * Hive partitions: directories named COLUMN=VALUE supply columns that a file lacks.
 *
 *   Parquet                    its reader takes the directories directly above the file
 *   CSV and JSON with a plan   the same directories are columns of the table, inferred like CSV fields
 *   any other input            the loader fills existing properties from the directories that a search has found. Those
 *                              that the user spelled out count only after the mark "/./", as in rsync. So a path alone
 *                              carries them to a host. A load by label makes columns of those that are new to the label.
 */
#include "ops/input/formats/job.h"
#include "platform/files/path.h"
#include "platform/percent.h"
#include <stdlib.h>

#define MARK       "/./"
#define NAME_BYTES ((size_t)256) /* more than in any directory's name */

typedef struct imp_partition {
    struct imp_partition *next;
    const char *name;
    wk_cell value;
} imp_partition;

/* Decodes a column's name or value. The result is empty if it is too long. */
static const char *unescape(imp_job *job, const char *text, const char *end)
{
    char plain[3 * NAME_BYTES];

    if ((size_t)(end - text) > sizeof plain)
        return "";
    const size_t length = pf_percent_decode(text, (size_t)(end - text), PF_PERCENT_KEEP_NUL, plain);
    return length > NAME_BYTES ? "" : imp_format(job, "%.*s", (int)length, plain);
}

static bool is_null(const char *value)
{
    return !value[0] || strcmp(value, "__HIVE_DEFAULT_PARTITION__") == 0;
}

/* ---- for the loader ---- */

static bool has_own_partitions(const imp_job *job, const char *name)
{
    const char *dot = strrchr(name, '.');
    const bool planned = op_field_index(job->call->op, "plan-out") >= 0 || imp_option(job, "plan")->given;

    return strcasestr(name, ".parquet") || (dot && strcasecmp(dot, ".pq") == 0) ||
           (planned && !(dot && wk_is_one_of(dot, strlen(dot), ".arrow .arrows .feather .ipc")));
}

sluice_status imp_list_partitions(imp_job *job, co_load_input *input, size_t named, sluice_error *err)
{
    const char *path = input->path, *mark = strstr(path, MARK), *name = pf_path_name(path);
    const char *start = mark && mark < path + named ? mark : path + named;
    const wk_partition **last = &input->remap.partitions;

    if (has_own_partitions(job, name))
        return SLUICE_OK;
    for (const char *end; start < name && (end = strchr(start, '/')); start = end + 1) {
        const char *equals = memchr(start, '=', (size_t)(end - start));
        wk_partition *partition;
        if (!equals || equals == start)
            continue;
        const char *column = unescape(job, start, equals), *value = unescape(job, equals + 1, end);
        if (job->arena.failed)
            return pf_fail_memory(err);
        if (!column[0] || (!value[0] && equals + 1 < end))
            return pf_fail_private(err, SLUICE_RESOURCE_LIMIT, "a partition is too long",
                                   "%s: a partition is longer than 256 bytes", path);
        IMP_NEW(job, partition, 1);
        *partition = (wk_partition){NULL, column, is_null(value) ? NULL : value, (size_t)(start - path)};
        *last = partition;
        last = &partition->next;
    }
    return SLUICE_OK;
}

const char *imp_marked_path(imp_job *job, const co_load_input *input)
{
    if (!input->remap.partitions || strstr(input->path, MARK))
        return input->path;
    const int at = (int)input->remap.partitions->offset;
    return imp_format(job, "%.*s" MARK "%s", at ? at - 1 : 1, at ? input->path : ".", input->path + at);
}

/* ---- for a plan ---- */

static sluice_status add_column(imp_job *job, imp_table *table, const char *name, sluice_error *err)
{
    PF_TRY(imp_column_add(job, table, (wk_name){name, strlen(name)}, WK_UNTYPED, err));
    table->columns[table->count - 1].ignored = job->entries != NULL; /* a given plan need not map it */
    return SLUICE_OK;
}

sluice_status imp_add_partition(imp_job *job, imp_table *table, const char *name, const char *value, sluice_error *err)
{
    imp_partition **last = &table->partitions;

    for (uint32_t i = 0; !table->json && i < table->count; i++)
        if (st_ascii_is(imp_heading_of(table, i).name.text, imp_heading_of(table, i).name.length, name))
            return SLUICE_OK;
    while (*last)
        last = &(*last)->next;
    IMP_NEW(job, *last, 1);
    **last = (imp_partition){.name = name, .value = {WK_CELL_NULL, "", 0}};
    if (value)
        (*last)->value = (wk_cell){WK_CELL_QUOTED, value, strlen(value)};
    table->partition_columns += !table->json;
    return table->json ? SLUICE_OK : add_column(job, table, name, err);
}

/* The directory that ends at `end` in the table's path, after its parents. */
static sluice_status add_directory(imp_job *job, imp_table *table, const char *end, sluice_error *err)
{
    const char *path = table->given.path, *start = pf_path_name_before(path, end);
    const char *slash = pf_path_separator_before(path, start), *equals = memchr(start, '=', (size_t)(end - start));

    if (!equals || equals == start)
        return SLUICE_OK;
    if (slash)
        PF_TRY(add_directory(job, table, slash, err));
    const char *name = unescape(job, start, equals), *value = unescape(job, equals + 1, end);
    if (!name[0] || (!value[0] && equals + 1 < end))
        return imp_fail(table, 0, SLUICE_RESOURCE_LIMIT, NULL, err, "a partition is longer than 256 bytes");
    return imp_add_partition(job, table, name, is_null(value) ? NULL : value, err);
}

sluice_status imp_find_partitions(imp_job *job, sluice_error *err)
{
    for (imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        const char *slash = pf_path_separator_before(table->given.path, pf_path_name(table->given.path));
        /* --infer describes a load, which adds no property for them. */
        if (slash && !job->schema_only && table->format != WK_FORMAT_ARROW && !table->converted)
            PF_TRY(add_directory(job, table, slash, err));
    }
    return SLUICE_OK;
}

sluice_status imp_fill_partitions(imp_job *job, imp_table *table, sluice_error *err)
{
    IMP_EACH (const imp_partition, partition, table->partitions) {
        uint32_t column = imp_column_find(table, partition->name, 0);
        if (column == IMP_NONE) { /* JSON: after the members of its first record */
            column = table->count;
            PF_TRY(add_column(job, table, partition->name, err));
        }
        if (!table->json || table->cells[column].kind == WK_CELL_ABSENT)
            table->cells[column] = partition->value;
    }
    return SLUICE_OK;
}
