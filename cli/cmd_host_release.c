/* See cli/cmd_host_release.h. */
#include "cli/cmd_host_release.h"
#include "cli/hosted.h"
#include "cli/output.h"
#include "host/manage/release.h"
#include "ops/document.h"
#include <stdlib.h>

sluice_status cli_host_release(cli_run *run, const char *graph, sluice_error *err)
{
    char *hint = cli_read_hint(graph);
    bool released = false;
    cli_json report;
    const sluice_status status = host_release(graph, hint, &released, err);
    free(hint);
    PF_TRY(status);
    if (!run->arguments.json)
        return cli_print(run, err, "%s\n", released ? "released" : "no host keeps other writers out of this graph");
    cli_json_begin(&report);
    st_json_object(&report.json);
    op_put_bool(&report.json, "released", released);
    st_json_object_end(&report.json);
    return cli_json_end(run, &report, err);
}
