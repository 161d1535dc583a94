/*
 * Refuses the Parquet files of Delta, Iceberg and Hudi tables. Only a table's log tells which of its files and rows are
 * current, so reading the files would bring deleted rows back.
 */
#include "ops/input/formats/job.h"
#include "platform/files/path.h"

#define SNAPSHOT "write its current rows to one file, and load that: "

static const struct table_format {
    const char *title;
    const char *log, *suffix; /* a directory in the table's root, and how the name of a file in it ends */
    const char *data;         /* the directory of the data files; "": any */
    const char *hint;
} formats[] = {
    {"a Delta", "_delta_log", ".json", "",
     SNAPSHOT "python3 -c 'import sys,deltalake,pyarrow.parquet as p; "
              "p.write_table(deltalake.DeltaTable(sys.argv[1]).to_pyarrow_table(),\"rows.parquet\")' DIRECTORY"},
    {"an Iceberg", "metadata", ".metadata.json", "data/",
     SNAPSHOT "python3 -c 'import sys,pyiceberg.table as t,pyarrow.parquet as p; p.write_table(t.StaticTable."
              "from_metadata(sys.argv[1]).scan().to_arrow(),\"rows.parquet\")' NEWEST.metadata.json"},
    {"a Hudi", ".hoodie", "hoodie.properties", "",
     SNAPSHOT "in Spark, spark.read.format(\"hudi\").load(DIRECTORY).write.parquet(\"rows\")"},
};

static sluice_status stop_at_log(void *context, const pf_found *found, sluice_error *err)
{
    (void)err;
    return found->listed && strstr(pf_path_name(found->path), context) ? SLUICE_ALREADY_EXISTS : SLUICE_OK;
}

/* `root`: the length of the directory in `path`, with its slash. A log that cannot be listed counts as absent. */
static sluice_status check_root(imp_job *job, const char *path, int root, sluice_error *err)
{
    for (const struct table_format *f = formats; f < formats + sizeof formats / sizeof *formats; f++) {
        const char *log = imp_format(job, "%.*s%s", root, path, f->log);
        if (strncmp(path + root, f->data, strlen(f->data)) != 0 || !(pf_is_s3_url(path) || pf_path_exists(log)) ||
            imp_expand(job, log, stop_at_log, (void *)(uintptr_t)f->suffix, NULL) != SLUICE_ALREADY_EXISTS)
            continue;
        (void)pf_fail_private(
            err, SLUICE_UNSUPPORTED_FORMAT, "an input belongs to a table format that is not read",
            "%s belongs to %s table, which is not read: its files also hold deleted and replaced rows", path, f->title);
        pf_hint(err, "%s; --format parquet reads the files as they are", f->hint);
        return SLUICE_UNSUPPORTED_FORMAT;
    }
    return SLUICE_OK;
}

sluice_status imp_refuse_table_formats(imp_job *job, sluice_error *err)
{
    const co_load_input *inputs = (const void *)job->inputs.data;
    const char *previous = "";

    for (size_t i = 0; i < job->inputs.length / sizeof *inputs && !job->options.dialect.format; i++) {
        if (inputs[i].scratch || !strcasestr(pf_path_name(inputs[i].path), ".parquet"))
            continue;
        char *path;
        IMP_NEW(job, path, strlen(inputs[i].path) + 1);
        pf_path_use_slashes(memcpy(path, inputs[i].path, strlen(inputs[i].path) + 1));
        bool remote = pf_is_s3_url(path);
        size_t root = remote ? strlen("s3://") + strcspn(path + strlen("s3://"), "/") + 1 : 0;
        for (size_t length; root <= (size_t)(pf_path_name(path) - path); root += length + 1) {
            length = strcspn(path + root, "/");
            bool checked = *previous && strncmp(previous, path, root) == 0 && strncmp(path + root, "data/", 5) != 0;
            if (!checked && length > 0 && !strstr(path + root, "../") &&
                strncmp(previous, path, root + length + 1) != 0)
                PF_TRY(check_root(job, path, (int)root, err));
            if (remote && memchr(path + root, '=', length)) /* spares the requests for each partition */
                break;
        }
        previous = path;
    }
    return SLUICE_OK;
}
