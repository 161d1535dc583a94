/*
 * Inference and plans: any files are refused or become inputs of a load. The first byte chooses the format; form feeds
 * separate two files and, optionally, a plan for them.
 */
#include "ops/input/infer/infer.h"
#include "ops/table.h"
#include "tests/fuzz/support.h"
#include <string.h>

static sluice_status prepare(imp_job *job, sluice_error *err)
{
    PF_TRY(imp_open(job, true, err));
    if (!job->entries) {
        PF_TRY(imp_decide(job, false, err));
        imp_report(job);
    }
    PF_TRY(imp_plan_bind(job, err));
    PF_TRY(imp_split(job, err));
    return imp_check_rows(job, err);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const names[2][3] = {{"a.csv", "b.csv", "plan"}, {"a.json", "b.json", "plan"}};
    pf_scratch *files[3];
    int descriptors[3];
    uint32_t count = 0;
    op_call call = {.op = &op_import_def, .path = ""};
    sluice_error error = {0};

    if (size < 2)
        return 0;
    for (size_t at = 1, length; at < size && count < 3; at += length + 1, count++) {
        const uint8_t *end = memchr(data + at, '\f', size - at);
        length = end ? (size_t)(end - data) - at : size - at;
        fuzz_demand(pf_scratch_open(&files[count], NULL) == SLUICE_OK);
        fuzz_demand(pf_scratch_append(files[count], data + at, length, NULL) == SLUICE_OK);
        descriptors[count] = pf_scratch_descriptor(files[count]);
        if (count < 2)
            fuzz_demand(op_append(op_set(&call, "inputs"), names[data[0] & 1][count], NULL) == SLUICE_OK);
        else
            op_set_text(&call, "plan", "plan");
    }
    pf_inputs_give(names[data[0] & 1], descriptors, count);
    op_set_number(&call, "create-nodes", data[0] & 2);
    op_set_number(&call, "drop-duplicates", data[0] & 4);
    imp_job job = {.call = &call, .options = {.skip_bad_rows = data[0] & 8}, .schema_only = data[0] & 64};
    sluice_status status = prepare(&job, &error);
    fuzz_demand(status != SLUICE_INTERNAL && status != SLUICE_IO && status != SLUICE_INPUT_CHANGED);
    imp_close(&job);
    op_request_free(&call);
    pf_inputs_give(NULL, NULL, 0);
    while (count > 0)
        pf_scratch_close(files[--count]);
    return 0;
}
