/*
 * serve: hosts one graph, or those of a configuration, until it is stopped (host/serve.h does the work).
 */
#include "cli/error.h"
#include "cli/hosted.h"
#include "cli/output.h"
#include "cli/words.h"
#include "host/access/access.h"
#include "host/base/config.h"
#include "host/explorer/explorer.h"
#include "ops/remote/remote.h"
#include "platform/files/decode.h"
#include "platform/files/secret_file.h"
#include "platform/net/local_socket.h"
#include "platform/percent.h"
#include "platform/process/memory.h"
#include "platform/s3/s3.h"
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BOLT_PORT      7687
#define URL_BYTES      128 /* with any numeric address */
#define TOKEN_FILE_MAX 4096
#define MEMORY_LEAST   (UINT64_C(64) << 20)

enum {
    SERVE_CONFIG,
    SERVE_CHECK,
    SERVE_STANDBY,
    SERVE_PROMOTE_AFTER,
    SERVE_PORT, /* the first option of `serve GRAPH` */
    SERVE_HTTP_PORT,
    SERVE_LISTEN,
    SERVE_ALLOW_PLAIN_TEXT,
    SERVE_TOKEN_FILE,
    SERVE_MEMORY,
    SERVE_AS_NEO4J,
    SERVE_NEO4J_IDS,
    SERVE_NEO4J_EXPLAIN,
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
    [SERVE_PORT] = {"port", 0, OP_NUMBER, "N", "serve GRAPH over Bolt on this port (default 7687; 0: any free one)", 0},
    [SERVE_HTTP_PORT] = {"http-port", 0, OP_NUMBER, "N",
                         "also serve the HTTP API and the explorer, on this port (0: any free one)", 0},
    [SERVE_LISTEN] = {"listen", 0, OP_TEXT, "ADDRESS", "serve GRAPH at this numeric address (default 127.0.0.1)", 0},
    [SERVE_ALLOW_PLAIN_TEXT] = {"allow-plain-text", 0, OP_FLAG, NULL,
                                "let --listen go beyond loopback, although nothing is encrypted", 0},
    [SERVE_TOKEN_FILE] = {"token-file", 0, OP_TEXT, "FILE",
                          "unless SLUICE_TOKEN is set, read the password from this file, which is generated if missing",
                          0},
    [SERVE_MEMORY] = {"memory", 0, OP_SIZE, "SIZE",
                      "memory limit of each statement (default: up to half of RAM, or of the container's limit)", 0},
    [SERVE_AS_NEO4J] = {"as-neo4j", 0, OP_FLAG, NULL, "give Neo4j's name to drivers that refuse other servers", 0},
    [SERVE_NEO4J_IDS] = {"neo4j-ids", 0, OP_FLAG, NULL,
                         "show element ids in Neo4j's form, and ids that fit a JavaScript number", 0},
    [SERVE_NEO4J_EXPLAIN] = {"neo4j-explain", 0, OP_FLAG, NULL,
                             "has no effect: EXPLAIN over Bolt always has Neo4j's form", 0},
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

/* ---- serve GRAPH ---- */

typedef struct single {
    cli_run *run;
    const char *address;
    const char *token;
    const char *token_file;            /* from which it was read; or NULL */
    pf_buffer file_text;               /* of that file */
    char generated[HOST_SECRET_BYTES]; /* a token is printed only if it is this one, which nothing else keeps */
    bool created;
} single;

static bool is_given(const cli_run *run, uint32_t option)
{
    return cli_option_value(run, option)->given;
}

/* `http_port` is 0 if HTTP is not served. */
static sluice_status print_addresses(const single *served, const char *bolt, const char *http, unsigned http_port,
                                     sluice_error *err)
{
    cli_run *run = served->run;
    const bool is_temporary = served->token == served->generated;
    PF_TRY(cli_print(run, err, "address:  %s\n", bolt));
    if (http_port) {
        PF_TRY(cli_print(run, err, "http:     %s\n", http));
        char name[UI_TITLE_BYTES], encoded[3 * UI_TITLE_BYTES];
        ui_name_graph(run->arguments.operands[0], name);
        encoded[pf_percent_encode(name, strlen(name), "-._", encoded)] = '\0';
        PF_TRY(
            cli_print(run, err, "explorer: http://%s:%u" UI_PATH "#graph=%s\n", served->address, http_port, encoded));
    }
    PF_TRY(cli_print(run, err, "user:     neo4j\n"));
    if (served->token_file && strcmp(served->token_file, "-") == 0)
        PF_TRY(cli_print(run, err, "password: read from standard input\n"));
    else if (served->token_file)
        PF_TRY(cli_print(run, err, "password: in the file %s\n", served->token_file));
    else
        PF_TRY(cli_print(run, err, "password: %s\n", is_temporary ? served->token : "the value of SLUICE_TOKEN"));
    return cli_print(run, err, "Serving %s%s; Ctrl-C stops.%s\n", served->created ? "the new graph " : "",
                     run->arguments.operands[0],
                     is_temporary ? " Set SLUICE_TOKEN to keep one password across starts." : "");
}

static sluice_status announce(void *context, co_ports ports, sluice_error *err)
{
    const single *served = context;
    cli_run *run = served->run;
    cli_json document;
    char bolt[URL_BYTES], http[URL_BYTES];
    (void)snprintf(bolt, sizeof bolt, "bolt://%s:%u", served->address, ports.bolt);
    (void)snprintf(http, sizeof http, "http://%s:%u/v1/graphs/" UI_GRAPH, served->address, ports.http);
    if (run->arguments.json) {
        cli_json_begin(&document);
        st_json_object(&document.json);
        op_put_text(&document.json, "url", bolt);
        if (ports.http)
            op_put_text(&document.json, "http_url", http);
        op_put_text(&document.json, "user", "neo4j");
        op_put_text(&document.json, "token", served->token == served->generated ? served->token : NULL);
        op_put_bool(&document.json, "created", served->created);
        st_json_object_end(&document.json);
        PF_TRY(cli_json_end(run, &document, err));
    } else {
        PF_TRY(print_addresses(served, bolt, http, ports.http, err));
    }
    return pf_output_flush(run->out, err);
}

static sluice_status check_address(const cli_run *run, const char *address, sluice_error *err)
{
    char place[URL_BYTES];
    bool is_loopback = false;
    const int length = snprintf(place, sizeof place, "%s:0", address);
    if ((size_t)length >= sizeof place || !pf_address_is_valid(place, &is_loopback))
        return pf_fail(err, SLUICE_USAGE,
                       "--listen takes localhost or a numeric address without a port, such as 0.0.0.0 or [::1]");
    if (is_loopback)
        return SLUICE_OK;
    if (!is_given(run, SERVE_ALLOW_PLAIN_TEXT)) {
        pf_fail(err, SLUICE_USAGE, "--listen: the password and the data would cross the network in plain text");
        pf_hint(err, "use --config with \"tls\", or add --allow-plain-text if you trust all who can reach the address");
        return SLUICE_USAGE;
    }
    cli_note("warning: the password and the data are not encrypted at %s; keep untrusted networks from reaching it "
             "(publish a container's ports on 127.0.0.1), or use --config with \"tls\"",
             address);
    return SLUICE_OK;
}

/* Beyond three quarters, the kernel might kill the server before a statement reaches its limit. */
static sluice_status check_memory(const op_value *memory, sluice_error *err)
{
    const uint64_t available = pf_memory_available(), most = available / 4 * 3;
    if (memory->given && memory->number < MEMORY_LEAST)
        return pf_fail(err, SLUICE_USAGE, "--memory is at least 64M");
    if (memory->number <= most)
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "--memory is at most %lluM here, three quarters of the %lluM that the server may use",
            (unsigned long long)(most >> 20), (unsigned long long)(available >> 20));
    pf_hint(err, "in a container, raise its memory limit first");
    return SLUICE_USAGE;
}

/* Bolt carries any text, but the clients of the HTTP API send only such tokens. */
static bool fits_http_header(const char *token, size_t length)
{
    for (size_t i = 0; i < length; i++)
        if (!isgraph((unsigned char)token[i]))
            return false;
    return length > 0;
}

static sluice_status read_token_file(single *served, const char *path, sluice_error *err)
{
    pf_buffer *text = &served->file_text;
    const bool is_standard_input = strcmp(path, "-") == 0;
    if (!is_standard_input && pf_secret_file_ensure(path, served->generated, err) != SLUICE_OK) {
        pf_hint(err, "name a file in a writable directory on a local disk, or set SLUICE_TOKEN");
        return err->code;
    }
    PF_TRY(pf_input_read_text(path, TOKEN_FILE_MAX, text, err));
    size_t start = pf_utf8_mark_length(text->data, text->length);
    while (start < text->length && isspace(text->data[start]))
        start++;
    text->length -= start;
    memmove(text->data, text->data + start, text->length);
    while (text->length > 0 && isspace(text->data[text->length - 1]))
        text->length--;
    if (!fits_http_header((const char *)text->data, text->length)) {
        pf_fail_private(err, SLUICE_USAGE, "the file of --token-file holds no valid password",
                        "%s must hold one line of ASCII letters, digits and punctuation, without spaces in it", path);
        pf_hint(err, "correct the file, or remove it to have a password generated");
        return SLUICE_USAGE;
    }
    PF_TRY(pf_buffer_append(text, "", 1, err));
    served->token = (const char *)text->data;
    served->token_file = path;
    return SLUICE_OK;
}

static sluice_status prepare_graph(single *served, sluice_error *err)
{
    const char *path = served->run->arguments.operands[0];
    const sluice_status status = bolt_guest_prepare(path, &served->created, err);
    if (status == SLUICE_PERMISSION && !err->hint[0] && !pf_is_s3_url(path))
        pf_hint(err,
                "user %u needs to write there: change the directory's owner with chown; in a container, mount a named "
                "volume (-v NAME:DIR), or run as the directory's owner (--user)",
                pf_user());
    return status;
}

/* The graph comes first, since its errors say best why a volume is unfit. */
static sluice_status prepare_graph_and_token(single *served, sluice_error *err)
{
    const char *own = getenv("SLUICE_TOKEN"), *file = cli_text_or(served->run, SERVE_TOKEN_FILE, NULL);
    const bool has_own = own && *own;
    if (has_own && is_given(served->run, SERVE_HTTP_PORT) && !fits_http_header(own, strlen(own)))
        return pf_fail(err, SLUICE_USAGE, "for HTTP, SLUICE_TOKEN may have only ASCII letters, digits and punctuation");
    PF_TRY(prepare_graph(served, err));
    host_token_make(served->generated, (char[PF_SHA256_TEXT]){0});
    served->token = has_own ? own : served->generated;
    return file && !has_own ? read_token_file(served, file, err) : SLUICE_OK;
}

static sluice_status serve_graph(cli_run *run, sluice_error *err)
{
    const op_value *port = cli_option_value(run, SERVE_PORT), *http_port = cli_option_value(run, SERVE_HTTP_PORT);
    const char *path = run->arguments.operands[0];
    single served = {.run = run, .address = cli_text_or(run, SERVE_LISTEN, "127.0.0.1")};
    if (port->number > UINT16_MAX)
        return pf_fail(err, SLUICE_USAGE, "--port is at most %u", UINT16_MAX);
    if (http_port->number > UINT16_MAX)
        return pf_fail(err, SLUICE_USAGE, "--http-port is at most %u", UINT16_MAX);
    if (op_is_url(path))
        return pf_fail(err, SLUICE_USAGE, "serve takes a directory or an s3:// address");
    PF_TRY(check_address(run, served.address, err));
    PF_TRY(check_memory(cli_option_value(run, SERVE_MEMORY), err));
    if (setenv("SLUICE_LOG", "error", 0) != 0) /* clients get the errors of their statements */
        return pf_fail_memory(err);
    sluice_status status = prepare_graph_and_token(&served, err);
    const bolt_guest_options options = {.graph = path,
                                        .token = served.token,
                                        .address = served.address,
                                        .port = port->given ? (uint16_t)port->number : BOLT_PORT,
                                        .http_port = (uint16_t)http_port->number,
                                        .memory = cli_option_value(run, SERVE_MEMORY)->number,
                                        .serves_http = http_port->given,
                                        .as_neo4j = is_given(run, SERVE_AS_NEO4J),
                                        .neo4j_ids = is_given(run, SERVE_NEO4J_IDS),
                                        .run_words = cli_run_words,
                                        .ready = announce,
                                        .context = &served};
    if (status == SLUICE_OK)
        status = bolt_serve_guest(&options, err);
    pf_buffer_free(&served.file_text);
    return status;
}

/* ---- the command ---- */

static bool is_any_given(const cli_run *run, uint32_t first, uint32_t end)
{
    for (uint32_t option = first; option < end; option++)
        if (is_given(run, option))
            return true;
    return false;
}

static sluice_status run_serve(cli_run *run, sluice_error *err)
{
    const char *file = cli_text_or(run, SERVE_CONFIG, NULL);
    const bool has_graph = run->arguments.operand_count > 0;
    const char *promote_after = cli_text_or(run, SERVE_PROMOTE_AFTER, NULL);
    co_serve_role role = {.standby = is_given(run, SERVE_STANDBY)};
    if (has_graph ? is_any_given(run, 0, SERVE_PORT) : !file || is_any_given(run, SERVE_PORT, SERVE_OPTIONS)) {
        (void)pf_fail(err, SLUICE_USAGE, "serve takes either a graph or --config, each with its own flags");
        pf_hint(err, "usage: sluice serve GRAPH [--port N] [--http-port N] [--as-neo4j] ..., "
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
