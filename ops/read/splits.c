/*
 * splits: divides the scan of a type or label (store/labels/split.h), for a client that cannot hold a snapshot.
 */
#include "ops/operation.h"
#include "ops/read/shown.h"
#include "store/labels/split.h"
#include <string.h>

static const op_field fields[] = {
    OP_TYPE_FIELD(OP_REQUIRED),
    {"count", 0, OP_NUMBER, "N", "return at most N splits (default: one for each 64 MiB)", OP_POSITIVE},
    OP_SNAPSHOT_FIELDS,
    {0},
};

static sluice_status report_splits(op_call *call, const char *lines, sluice_error *err)
{
    st_json *json = op_begin(call);

    op_put_id(json, "commit", &st_snapshot_view(call->snapshot)->head);
    op_put_array(json, "splits");
    for (const char *line = lines; *line; line = strchr(line, '\n') + 1)
        st_json_bytes_text(json, line, strcspn(line, "\n"));
    st_json_array_end(json);
    return op_end(call, err);
}

static sluice_status run_splits(op_call *call, sluice_error *err)
{
    const uint64_t count = op_number(call, "count");
    st_source *source = NULL;
    pf_buffer lines = {0};
    sluice_status status;

    PF_TRY(op_pin(call, err));
    PF_TRY(st_split_source_open(call->snapshot, op_text(call, "type"), &source, err));
    PF_GOTO(status, done, st_source_describe(source, err));
    op_warn_of_omitted(call, source);
    PF_GOTO(status, done, st_splits_write(source, count < UINT32_MAX ? (uint32_t)count : UINT32_MAX, &lines, err));
    PF_GOTO(status, done, pf_buffer_append(&lines, "", 1, err));
    status = report_splits(call, (const char *)lines.data, err);
done:
    st_source_close(source);
    pf_buffer_free(&lines);
    return status;
}

const op_def op_splits_def = {.name = "splits", .fields = fields, .run = run_splits};
