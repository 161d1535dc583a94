/*
 * Recognizes the files that Neo4j's APOC exports, and scripts of Cypher statements, so that an import can name the exact way from
 * Neo4j (docs/recipes/moving-in.md). The warning is only advice, and changes no decision of the import.
 */
#include "ops/input/import/import.h"
#include "ops/input/import/recall.h"
#include "platform/files/path.h"
#include "store/format/utf8.h"

#define HEAD_BYTES     ((size_t)4 << 10)
#define XML_HEAD_BYTES ((size_t)256 << 10) /* GraphML declares all properties before its first node */
#define RESTORE        "`sluice init GRAPH --open` and `sluice shell GRAPH --restore FILE`"

/* Removes spaces and quotes, in which the spellings of one file differ. */
static void compact(char *text)
{
    char *end = text;
    for (; *text; text++)
        if (!strchr(" \t\r\"'", *text))
            *end++ = *text;
    *end = '\0';
}

/* By name, since such a file may already fail at its header row. */
static bool is_script(const char *path)
{
    for (const char *dot = strchr(pf_path_name(path), '.'); dot; dot = strchr(dot + 1, '.')) {
        const size_t length = strcspn(dot + 1, ".");
        if (st_ascii_is(dot + 1, length, "cypher") || st_ascii_is(dot + 1, length, "cql"))
            return !dot[1 + length] || strcmp(dot + 1 + length, ".gz") == 0;
    }
    return false;
}

static bool has_apoc_columns(const imp_table *table)
{
    static const char *const names[] = {"_id", "_start", "_end", "_type"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (imp_column_find(table, names[i], 0) == IMP_NONE)
            return false;
    return true;
}

static bool has_apoc_head(const imp_table *table, const char *head)
{
    if (table->graphml)
        return strstr(head, "labels=:");
    const bool has_node = strstr(head, "type:node,") && strstr(head, "labels:[");
    return has_node || (strstr(head, "type:relationship,") && strstr(head, "start:{"));
}

static sluice_status read_head(const imp_table *table, const load_input *file, pf_buffer *head, sluice_error *err)
{
    const wk_source source = table->unpacked ? table->unpacked->source : load_file_source(file);
    const size_t most = table->graphml ? XML_HEAD_BYTES : HEAD_BYTES;
    const size_t length = source.size < most ? (size_t)source.size : most;

    PF_TRY(pf_buffer_reserve(head, length + 1, err));
    PF_TRY(wk_source_read(&source, 0, head->data, length, err));
    head->data[length] = '\0';
    compact((char *)head->data);
    return SLUICE_OK;
}

static sluice_status check_apoc_export(const imp_job *job, const imp_table *table, bool *ret_is_export,
                                       sluice_error *err)
{
    const bool has_head = table->graphml ? !table->schema : table->json;
    pf_buffer head = {0};

    *ret_is_export = table->format == WK_FORMAT_CSV && !table->graphml && has_apoc_columns(table);
    if (!has_head)
        return SLUICE_OK;
    const sluice_status status = read_head(table, &job->spec.inputs[table->number], &head, err);
    *ret_is_export = status == SLUICE_OK && has_apoc_head(table, (const char *)head.data);
    pf_buffer_free(&head);
    return status;
}

/* A load, a plan, an export of Sluice and an earlier import of the file each show that the way is already chosen. */
static bool wants_advice(const imp_job *job, const imp_table *table)
{
    return !job->schema_only && !job->entries && !job->exported && !imp_recalled_reading(job, table);
}

void imp_warn_of_script(imp_job *job)
{
    for (uint32_t i = 0; i < job->table_count; i++)
        if (wants_advice(job, &job->tables[i]) && is_script(job->tables[i].given.path)) {
            op_warn(job->call, OP_WARN_FILE_CONVERTED,
                    "warning: %s: import reads Cypher statements as rows of text; to run them, use " RESTORE,
                    job->tables[i].given.path);
            return;
        }
}

sluice_status imp_warn_of_apoc_export(imp_job *job, sluice_error *err)
{
    bool is_export = false;

    for (uint32_t i = 0; i < job->table_count && !is_export; i++) {
        if (wants_advice(job, &job->tables[i]))
            PF_TRY(check_apoc_export(job, &job->tables[i], &is_export, err));
        if (is_export)
            op_warn(job->call, OP_WARN_FILE_CONVERTED,
                    "warning: %s: this looks like APOC's export from Neo4j, which lacks constraints, indexes and the "
                    "types of some values, and whose ids become required keys; for an exact copy, export with "
                    "apoc.export.cypher.all, and use " RESTORE,
                    job->tables[i].given.path);
    }
    return SLUICE_OK;
}
