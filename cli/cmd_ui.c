/*
 * ui: serves the explorer for one graph until it is interrupted (host/explorer/explorer.h does the work).
 */
#include "cli/error.h"
#include "cli/output.h"
#include "cli/words.h"
#include "host/serve.h"
#include <stdlib.h>

enum { UI_PORT, UI_WRITE, UI_OPTIONS };
static const op_field options[UI_OPTIONS] = {
    [UI_PORT] = {"port", 0, OP_NUMBER, "N", "listen on this port of 127.0.0.1 (default: any free one)", 0},
    [UI_WRITE] = {"write", 0, OP_FLAG, NULL, "allow statements that write", 0},
};

static sluice_status print_link(void *context, const char *link, sluice_error *err)
{
    cli_run *run = context;
    cli_json document;
    if (run->arguments.json) {
        cli_json_begin(&document);
        st_json_object(&document.json);
        op_put_text(&document.json, "url", link);
        st_json_object_end(&document.json);
        PF_TRY(cli_json_end(run, &document, err));
    } else {
        PF_TRY(
            cli_print(run, err, "%s\nOpen this link in a browser; it works once. Ctrl-C stops the explorer.\n", link));
    }
    return pf_output_flush(run->out, err);
}

static sluice_status run_ui(cli_run *run, sluice_error *err)
{
    uint64_t port = cli_option_value(run, UI_PORT)->number;
    if (port > UINT16_MAX)
        return pf_fail(err, SLUICE_USAGE, "--port is at most %u", UINT16_MAX);
    if (setenv("SLUICE_LOG", "error", 0) != 0) /* the page shows the errors of its requests */
        return pf_fail_memory(err);
    sluice_status status = ui_serve(&(ui_options){.graph = run->arguments.operands[0],
                                                  .port = (uint16_t)port,
                                                  .writes = cli_option_value(run, UI_WRITE)->given,
                                                  .run_words = cli_run_words,
                                                  .announce = print_link,
                                                  .context = run},
                                    err);
    if (status == SLUICE_ALREADY_EXISTS)
        pf_hint(err, "choose another --port, or omit it");
    return status;
}

const cli_command cli_ui = {.name = "ui",
                            .operands = "GRAPH",
                            .summary = "Explore a graph in a browser: schema, queries, drawings, search and history.",
                            .options = options,
                            .option_count = UI_OPTIONS,
                            .least = 1,
                            .most = 1,
                            .run = run_ui};
