/*
 * Hive partitions of CSV and JSON files: directories named COLUMN=VALUE directly above a file supply columns that it
 * lacks. Their values are inferred like CSV fields. The Parquet reader does this itself.
 */
#include "ops/import/infer.h"
#include "platform/files/path.h"
#include <stdlib.h>

typedef struct imp_partition {
    struct imp_partition *next;
    const char *name;
    wk_cell value;
} imp_partition;

static const char *unescape(imp_job *job, const char *text, const char *end)
{
    char plain[256];
    size_t length = 0;

    for (; text < end && length < sizeof plain; text++) {
        bool coded = *text == '%' && end - text > 2 && strspn(text + 1, "0123456789abcdefABCDEF") >= 2;
        long byte = coded ? strtol((char[]){text[1], text[2], '\0'}, NULL, 16) : 0;
        plain[length++] = (char)(byte ? byte : *text);
        text += byte ? 2 : 0;
    }
    return text < end ? "" : imp_format(job, "%.*s", (int)length, plain); /* longer than any directory's name */
}

static sluice_status add_column(imp_job *job, imp_table *table, const char *name, sluice_error *err)
{
    PF_TRY(imp_column_add(job, table, (wk_name){name, strlen(name)}, WK_UNTYPED, err));
    table->columns[table->count - 1].ignored = job->entries != NULL; /* a given plan need not map it */
    return SLUICE_OK;
}

/* The directory that ends at `end` in the table's path, after its parents. */
static sluice_status add_directory(imp_job *job, imp_table *table, const char *end, sluice_error *err)
{
    const char *path = table->given.path, *start = pf_path_name_before(path, end);
    const char *slash = pf_path_separator_before(path, start), *equals = memchr(start, '=', (size_t)(end - start));
    imp_partition **last = &table->partitions;

    if (!equals || equals == start)
        return SLUICE_OK;
    if (slash)
        PF_TRY(add_directory(job, table, slash, err));
    const char *name = unescape(job, start, equals), *value = unescape(job, equals + 1, end);
    if (!name[0] || (!value[0] && equals + 1 < end))
        return imp_fail(table, 0, SLUICE_RESOURCE_LIMIT, NULL, err, "a partition is longer than 256 bytes");
    for (uint32_t i = 0; !table->json && i < table->count; i++)
        if (st_ascii_is(imp_heading_of(table, i).name.text, imp_heading_of(table, i).name.length, name))
            return SLUICE_OK;
    while (*last)
        last = &(*last)->next;
    IMP_NEW(job, *last, 1);
    bool null = !value[0] || strcmp(value, "__HIVE_DEFAULT_PARTITION__") == 0;
    **last =
        (imp_partition){.name = name, .value = {null ? WK_CELL_NULL : WK_CELL_QUOTED, value, null ? 0 : strlen(value)}};
    table->partition_columns += !table->json;
    return table->json ? SLUICE_OK : add_column(job, table, name, err);
}

sluice_status imp_find_partitions(imp_job *job, sluice_error *err)
{
    for (imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        const char *slash = pf_path_separator_before(table->given.path, pf_path_name(table->given.path));
        /* --infer describes a load, which does not read them. */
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
