/*
 * Graph files, recognized by their content: any is refused or becomes inputs of a load.
 */
#include "ops/input/infer/infer.h"
#include "ops/table.h"
#include "tests/fuzz/support.h"
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *name = "graph";
    op_call call = {.op = &op_import_def, .path = ""};
    imp_job job = {.call = &call};
    sluice_error error = {0};
    pf_scratch *file;

    fuzz_demand(pf_scratch_open(&file, NULL) == SLUICE_OK && pf_scratch_append(file, data, size, NULL) == SLUICE_OK);
    int descriptor = pf_scratch_descriptor(file);
    pf_inputs_give(&name, &descriptor, 1);
    fuzz_demand(op_append(op_set(&call, "inputs"), name, NULL) == SLUICE_OK);
    if (imp_open(&job, true, &error) != SLUICE_OK || imp_infer(&job, false, &error) != SLUICE_OK ||
        imp_plan_bind(&job, &error) != SLUICE_OK || imp_split(&job, &error) != SLUICE_OK ||
        imp_check_rows(&job, &error) != SLUICE_OK)
        fuzz_demand(error.code != SLUICE_INTERNAL && error.code != SLUICE_CANCELLED && error.code != SLUICE_IO &&
                    error.code != SLUICE_INPUT_CHANGED &&
                    (!job.table_count || !job.tables[0].converted || !strstr(error.text, "not one JSON object")));
    imp_close(&job);
    op_request_free(&call);
    pf_inputs_give(NULL, NULL, 0);
    pf_scratch_close(file);
    return 0;
}
