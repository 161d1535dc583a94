/*
 * Hive partitions: directories named COLUMN=VALUE supply columns that a file lacks.
 *
 * The loader fills existing properties from all such directories of a path. One that a search has found must have a property,
 * unlike one that the user spelled out (import/directories.c). The mark "/./" ends the latter, as in rsync, so a path alone
 * carries both kinds to a host. Two kinds of input have *own* directories instead, which are those directly above the file:
 *
 *   Parquet                    its reader makes text columns of them, and leaves the others to the loader
 *   CSV and JSON with a plan   they are columns of the table, inferred like CSV fields. So are the others that have a property,
 *                              or that a search has found
 */
#include "ops/input/formats/partitions.h"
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

static bool is_parquet(const char *name)
{
    const char *dot = strrchr(name, '.');

    return strcasestr(name, ".parquet") || (dot && strcasecmp(dot, ".pq") == 0);
}

bool imp_is_planned_text(const imp_job *job, const char *path)
{
    const char *name = pf_path_name(path), *dot = strrchr(name, '.');
    const bool is_planned = op_field_index(job->call->op, "plan-out") >= 0 || imp_option(job, "plan")->given;
    const bool is_arrow = dot && wk_is_one_of(dot, strlen(dot), ".arrow .arrows .feather .ipc");

    return is_planned && !is_arrow && !is_parquet(name);
}

/* The reader gets an unpacked copy of a compressed file, without a path. */
static bool is_plain_parquet(const char *name)
{
    const char *dot = strrchr(name, '.');

    return is_parquet(name) && !wk_is_one_of(dot, strlen(dot), ".gz .zst");
}

/* The start of the path's own directories, or else of the file's name. */
static const char *find_own_partitions(const imp_job *job, const char *path)
{
    const char *own = pf_path_name(path);

    if (!is_plain_parquet(own) && !imp_is_planned_text(job, path))
        return own;
    for (const char *end; (end = pf_path_separator_before(path, own));) {
        const char *start = pf_path_name_before(path, end), *equals = memchr(start, '=', (size_t)(end - start));
        if (!equals || equals == start)
            break;
        own = start;
    }
    return own;
}

/* Decodes the directory between these places of the path. *ret_partition is NULL unless it is named COLUMN=VALUE. */
static sluice_status read_partition(imp_job *job, const char *path, const char *start, const char *end,
                                    wk_partition **ret_partition, sluice_error *err)
{
    const char *equals = memchr(start, '=', (size_t)(end - start));

    *ret_partition = NULL;
    if (!equals || equals == start)
        return SLUICE_OK;
    const char *column = unescape(job, start, equals), *value = unescape(job, equals + 1, end);
    if (job->arena.failed)
        return pf_fail_memory(err);
    if (!column[0] || (!value[0] && equals + 1 < end))
        return pf_fail_private(err, SLUICE_RESOURCE_LIMIT, "a partition is too long",
                               "%s: a partition is longer than 256 bytes", path);
    IMP_NEW(job, *ret_partition, 1);
    **ret_partition = (wk_partition){NULL, column, is_null(value) ? NULL : value, (size_t)(start - path)};
    return SLUICE_OK;
}

sluice_status imp_list_partitions(imp_job *job, co_load_input *input, size_t named, sluice_error *err)
{
    const char *path = input->path, *mark = strstr(path, MARK), *own = find_own_partitions(job, path);
    const char *start = mark && mark < path + named ? mark : path + named;
    const wk_partition **last = &input->remap.partitions;

    for (const char *end; start < own && (end = strchr(start, '/')); start = end + 1) {
        wk_partition *partition;
        PF_TRY(read_partition(job, path, start, end, &partition, err));
        if (!partition)
            continue;
        *last = partition;
        last = &partition->next;
    }
    return SLUICE_OK;
}

sluice_status imp_list_named_partitions(imp_job *job, const co_load_input *input, const wk_partition **ret_first,
                                        size_t *ret_adjacent, sluice_error *err)
{
    const char *path = input->path, *name = find_own_partitions(job, path);
    const size_t found = input->remap.partitions ? input->remap.partitions->offset : (size_t)(name - path);
    bool is_adjacent = true;

    *ret_first = NULL;
    *ret_adjacent = (size_t)(name - path);
    for (const char *end; (end = pf_path_separator_before(path, name));) {
        wk_partition *partition;
        name = pf_path_name_before(path, end);
        const wk_name directory = {name, (size_t)(end - name)};
        if (imp_equals(directory, "..")) /* the file need not lie below the directories before it */
            break;
        PF_TRY(read_partition(job, path, name, end, &partition, err));
        is_adjacent &= partition || directory.length == 0 || imp_equals(directory, ".");
        if (is_adjacent)
            *ret_adjacent = (size_t)(name - path);
        if (partition && partition->offset < found) {
            partition->next = *ret_first;
            *ret_first = partition;
        }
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

static bool mentions(const st_node *node, const char *name)
{
    if (node->kind == ST_NODE_STRING && imp_equals((wk_name){node->text, node->length}, name))
        return true;
    IMP_EACH (const st_node, child, node->first)
        if (mentions(child, name))
            return true;
    return false;
}

/* Makes columns of these directories, or with an entry of a plan, of those that it mentions. The innermost of a name wins. */
static sluice_status add_listed(imp_job *job, imp_table *table, const wk_partition *list, const st_node *entry,
                                sluice_error *err)
{
    IMP_EACH (const wk_partition, partition, list)
        if (!wk_partition_find(partition->next, partition->name) && (!entry || mentions(entry, partition->name)))
            PF_TRY(imp_add_partition(job, table, partition->name, partition->value, err));
    return SLUICE_OK;
}

static sluice_status find_partitions(imp_job *job, imp_table *table, const char *slash, sluice_error *err)
{
    const st_node *entry = job->entries ? job->entries[table->number] : NULL;
    const wk_partition *all = NULL;
    size_t adjacent;

    /* A plan spells out its paths, and its graph may not exist yet. So imp_check_partitions has not chosen for it. */
    if (entry)
        PF_TRY(imp_list_named_partitions(job, &(co_load_input){.path = table->given.path}, &all, &adjacent, err));
    if (table->format == WK_FORMAT_ARROW || table->converted) {
        if (!table->given.remap.partitions)
            table->given.remap.partitions = all;
        return SLUICE_OK;
    }
    PF_TRY(add_directory(job, table, slash, err));
    PF_TRY(add_listed(job, table, table->given.remap.partitions, NULL, err));
    table->given.remap.partitions = NULL;
    return add_listed(job, table, all, entry, err);
}

sluice_status imp_find_partitions(imp_job *job, sluice_error *err)
{
    for (imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        const char *slash = pf_path_separator_before(table->given.path, pf_path_name(table->given.path));
        if (slash && !job->schema_only) /* --infer describes a load, which adds no property for them */
            PF_TRY(find_partitions(job, table, slash, err));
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
