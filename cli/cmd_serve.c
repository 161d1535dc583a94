/*
 * serve: hosts one graph over Bolt, or those of a configuration, until it is stopped (host/serve.h does the work).
 */
#include "cli/error.h"
#include "cli/hosted.h"
#include "cli/output.h"
#include "cli/words.h"
#include "host/access/access.h"
#include "host/base/config.h"
#include "ops/remote/remote.h"
#include <stdio.h>
#include <stdlib.h>

#define BOLT_PORT 7687

enum {
    SERVE_CONFIG,
    SERVE_CHECK,
    SERVE_STANDBY,
    SERVE_PROMOTE_AFTER,
    SERVE_PORT,
    SERVE_AS_NEO4J,
    SERVE_NEO4J_IDS,
    SERVE_OPTIONS
};
static const op_field serve_options[SERVE_OPTIONS] = {
    [SERVE_CONFIG] = {"config", 'c', OP_TEXT, "FILE", "the configuration file (see docs/reference/configuration.md)",
                      0},
    [SERVE_CHECK] = {"check", 0, OP_FLAG, NULL, "validate the configuration and exit", 0},
    [SERVE_STANDBY] = {"standby", 0, OP_FLAG, NULL,
                       "follow the configured backup and serve reads, until `sluice host promote`", 0},
    [SERVE_PROMOTE_AFTER] =
        {"promote-after", 0, OP_TEXT, "SECONDS",
         "as a standby, take over when the primary has been silent this long; when replaced, become a standby", 0},
    [SERVE_PORT] = {"port", 0, OP_NUMBER, "N", "serve GRAPH on this port of 127.0.0.1 (default 7687; 0: any free one)",
                    0},
    [SERVE_AS_NEO4J] = {"as-neo4j", 0, OP_FLAG, NULL, "give Neo4j's name to drivers that refuse other servers", 0},
    [SERVE_NEO4J_IDS] = {"neo4j-ids", 0, OP_FLAG, NULL,
                         "show element ids in Neo4j's form, and ids that fit a JavaScript number", 0},
};

static void warn_of_missing(const char *what, const char *path)
{
    cli_note("warning: %s %s does not exist", what, path);
}

static void warn(const char *subject, const char *problem)
{
    cli_note("warning: %s: %s", subject, problem);
}

static sluice_status check(cli_run *run, const char *file, co_serve_role role, sluice_error *err)
{
    cli_json document;
    uint32_t graphs = 0;
    PF_TRY(co_serve_check(file, role, warn_of_missing, warn, &graphs, err));
    if (!run->arguments.json)
        return cli_print(run, err, "%s is in order: %u graph%s\n", file, graphs, graphs == 1 ? "" : "s");
    cli_json_begin(&document);
    st_json_object(&document.json);
    st_json_name(&document.json, "ok");
    st_json_bool(&document.json, true);
    st_json_name(&document.json, "graphs");
    st_json_unsigned(&document.json, graphs);
    st_json_object_end(&document.json);
    return cli_json_end(run, &document, err);
}

typedef struct single {
    cli_run *run;
    char token[HOST_SECRET_BYTES]; /* empty if it is the user's own, which is not printed */
    bool created;
} single;

static sluice_status announce(void *context, uint16_t port, sluice_error *err)
{
    const single *served = context;
    cli_run *run = served->run;
    cli_json document;
    char url[32];
    (void)snprintf(url, sizeof url, "bolt://127.0.0.1:%u", port);
    if (run->arguments.json) {
        cli_json_begin(&document);
        st_json_object(&document.json);
        op_put_text(&document.json, "url", url);
        op_put_text(&document.json, "user", "neo4j");
        op_put_text(&document.json, "token", *served->token ? served->token : NULL);
        op_put_bool(&document.json, "created", served->created);
        st_json_object_end(&document.json);
        PF_TRY(cli_json_end(run, &document, err));
    } else {
        PF_TRY(cli_print(run, err, "address:  %s\nuser:     neo4j\npassword: %s\nServing %s%s; Ctrl-C stops.%s\n", url,
                         *served->token ? served->token : "the value of SLUICE_TOKEN",
                         served->created ? "the new graph " : "", run->arguments.operands[0],
                         *served->token ? " Set SLUICE_TOKEN to keep one password across starts." : ""));
    }
    return pf_output_flush(run->out, err);
}

static sluice_status serve_graph(cli_run *run, sluice_error *err)
{
    const op_value *port = cli_option_value(run, SERVE_PORT);
    const char *path = run->arguments.operands[0], *token = getenv("SLUICE_TOKEN");
    single served = {.run = run};
    if (port->number > UINT16_MAX)
        return pf_fail(err, SLUICE_USAGE, "--port is at most %u", UINT16_MAX);
    if (op_is_url(path))
        return pf_fail(err, SLUICE_USAGE, "serve takes a directory or an s3:// address");
    if (setenv("SLUICE_LOG", "error", 0) != 0) /* clients get the errors of their statements */
        return pf_fail_memory(err);
    if (!token || !*token) {
        host_token_make(served.token, (char[PF_SHA256_TEXT]){0});
        token = served.token;
    }
    const bolt_guest_options options = {.graph = path,
                                        .token = token,
                                        .port = port->given ? (uint16_t)port->number : BOLT_PORT,
                                        .as_neo4j = cli_option_value(run, SERVE_AS_NEO4J)->given,
                                        .neo4j_ids = cli_option_value(run, SERVE_NEO4J_IDS)->given,
                                        .run_words = cli_run_words,
                                        .ready = announce,
                                        .context = &served};
    return bolt_serve_guest(&options, &served.created, err);
}

static sluice_status run_serve(cli_run *run, sluice_error *err)
{
    const char *file = cli_text_or(run, SERVE_CONFIG, NULL);
    const bool has_graph = run->arguments.operand_count > 0;
    const char *promote_after = cli_text_or(run, SERVE_PROMOTE_AFTER, NULL);
    co_serve_role role = {.standby = cli_option_value(run, SERVE_STANDBY)->given};
    if (has_graph ? file || role.standby || promote_after || cli_option_value(run, SERVE_CHECK)->given
                  : !file || cli_option_value(run, SERVE_PORT)->given || cli_option_value(run, SERVE_AS_NEO4J)->given ||
                        cli_option_value(run, SERVE_NEO4J_IDS)->given) {
        (void)pf_fail(err, SLUICE_USAGE, "serve takes either a graph or --config, each with its own flags");
        pf_hint(err, "usage: sluice serve GRAPH [--port N] [--as-neo4j] [--neo4j-ids], "
                     "or: sluice serve --config FILE [--check]");
        return SLUICE_USAGE;
    }
    if (has_graph)
        return serve_graph(run, err);
    if (promote_after && !host_parse_seconds(promote_after, &role.promote_after_ms))
        return pf_fail(err, SLUICE_USAGE, "--promote-after takes a number of seconds from 0.1 to 86400");
    return cli_option_value(run, SERVE_CHECK)->given ? check(run, file, role, err)
                                                     : co_serve(file, role, cli_run_words, err);
}

const cli_command cli_serve = {
    .name = "serve",
    .operands = "GRAPH | --config FILE",
    .summary = "Serve one graph over Bolt, creating it if needed, or host several for many clients.",
    .options = serve_options,
    .option_count = SERVE_OPTIONS,
    .least = 0,
    .most = 1,
    .run = run_serve};
