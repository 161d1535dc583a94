/* See cli/cmd_host_uncopied.h. */
#include "cli/cmd_host_uncopied.h"
#include "host/failover/uncopied.h"

static const char removed[] = "{removed?{removed*removed {.}\n}|nothing is set aside\n}";
static const char listed[] =
    "{uncopied?{uncopied*{graph?{graph}|{entry}}: {commits} uncopied {commits=1?commit|commits}, set aside at {time}\n"
    "  path: {path}\n"
    "  holds {bytes:size} of disk, shares {shared_bytes:size}, and {expires?expires at {expires}|never expires}\n"
    "{problem?  warning: the list is incomplete: {problem}\n}"
    "{uncertain?  warning: some may have been copied, but the copy has deleted the history that would show it\n}"
    "{new_branches?  branches that the copy lacks: {new_branches*{.}|, }\n}"
    "{new_checkpoints?  checkpoints that the copy lacks: {new_checkpoints*{.}|, }\n}"
    "{branches*  branch {branch}: {commits} {commits=1?commit|commits}{since? since {since}}\n"
    "{log*    {commit}  {time}  {kind}{operation?  operation {operation}}\n}}"
    "|\n}|nothing is set aside\n}";

static sluice_status render_report(void *run, const st_node *report, sluice_error *err)
{
    return cli_render(run, op_member(report, "removed") ? removed : listed, report, err);
}

sluice_status cli_host_uncopied(cli_run *run, const char *config_file, const char *unwanted, sluice_error *err)
{
    cli_json document;
    sluice_status status;
    cli_json_begin(&document);
    st_json_object(&document.json);
    PF_GOTO(status, done, host_uncopied_report(config_file, unwanted, &document.json, err));
    st_json_object_end(&document.json);
    if (run->arguments.json)
        return cli_json_end(run, &document, err);
    PF_GOTO(status, done, st_json_end(&document.json, false, err));
    status = op_with_document(document.buffer.data, document.buffer.length, render_report, run, err);
done:
    pf_buffer_free(&document.buffer);
    return status;
}
