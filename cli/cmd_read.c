/*
 * The commands that read rows.
 */
#include "cli/error.h"
#include "cli/render.h"
#include "ops/cypher/statement.h"
#include "ops/sql/sql.h"
#include "ops/sql/sql_text.h"
#include "platform/files/decode.h"
#include "platform/process/line_editor.h"
#include "platform/process/terminal.h"

static sluice_status render_count(cli_run *run, const st_node *counts, sluice_error *err)
{
    static const cli_column columns[] = {{"type", "{@}", 0, 0}, {"rows", "{.}", CLI_RIGHT, 0}, {0}};
    return op_given(&run->call, "type") ? cli_render(run, "{.*{.}}\n", counts, err)
                                        : cli_render_table(run, columns, counts ? counts->first : NULL, err);
}

const cli_command cli_count = {.name = "count",
                               .operands = "GRAPH [TYPE]",
                               .summary = "Print the number of rows of a type, or of every type.",
                               .least = 1,
                               .most = 2,
                               .forms = {{&op_count_def, .render = render_count}}};

const cli_command cli_get = {.name = "get",
                             .operands = "GRAPH TYPE KEY...",
                             .summary = "Print nodes by key.",
                             .least = 3,
                             .most = UINT32_MAX,
                             .forms = {{&op_get_def, .text = "{.*{@}: {.:json}\n}\n"}}};

const cli_command cli_scan = {.name = "scan",
                              .operands = "GRAPH TYPE",
                              .summary = "Print the rows of a type.",
                              .least = 2,
                              .most = 2,
                              .forms = {{.op = &op_scan_def}}};

const cli_command cli_search = {.name = "search",
                                .operands = "GRAPH TYPE",
                                .summary = "Print the rows that best match words, a vector or both.",
                                .least = 2,
                                .most = 2,
                                .forms = {{.op = &op_search_def}}};

/* Prompts for lines up to a semicolon or Ctrl-D. */
static sluice_status read_typed(cli_run *run, sluice_error *err)
{
    size_t (*statement_length)(const char *) = run->call.op == &op_sql_def ? sql_statement_length : op_query_length;
    pf_buffer *text = &run->text;
    pf_editor *editor = NULL;
    sluice_status status;
    size_t before;
    cli_say("End the statement with a semicolon. For more than one, run `sluice shell GRAPH`.");
    PF_GOTO(status, done, pf_editor_open(NULL, NULL, NULL, &editor, err));
    do {
        before = text->length;
        PF_GOTO(status, done, pf_editor_read(editor, before ? "...> " : "> ", OP_QUERY_MAX, text, err));
        PF_GOTO(status, done, pf_buffer_append(text, "", 1, err));
    } while (--text->length > before && statement_length((const char *)text->data) == 0);
done:
    pf_editor_close(editor);
    return status;
}

static sluice_status read_query(cli_run *run, sluice_error *err)
{
    if (op_given(&run->call, "query") && strcmp(op_text(&run->call, "query"), "-") != 0)
        return SLUICE_OK;
    PF_TRY(pf_is_terminal(0) && !run->hosted ? read_typed(run, err)
                                             : pf_input_read_text("-", QY_MAX_TEXT_BYTES, &run->text, err));
    PF_TRY(pf_buffer_append(&run->text, "", 1, err));
    const char *text = (const char *)run->text.data;
    if (strlen(text) + 1 < run->text.length)
        return pf_fail(err, SLUICE_USAGE, "the query contains a zero byte: save it as UTF-8");
    op_set_text(&run->call, "query", text);
    return SLUICE_OK;
}

const cli_command cli_sql = {.name = "sql",
                             .operands = "GRAPH [QUERY]",
                             .summary = "Run an SQL query, given as an argument or on standard input.",
                             .least = 1,
                             .most = 2,
                             .forms = {{.op = &op_sql_def}},
                             .run = read_query};

static sluice_status read_statement(cli_run *run, sluice_error *err)
{
    PF_TRY(read_query(run, err));
    if (!run->hosted) /* there the supervisor has decided */
        op_query_route(&run->call);
    op_value *directory =
        op_set(&run->call, "import-dir"); /* only if it is needed, since a host may then ask for its files */
    *directory = op_query_loads(op_text(&run->call, "query"))
                     ? (op_value){.given = true, .text = directory->text ? directory->text : "."}
                     : (op_value){0};
    return SLUICE_OK;
}

const cli_command cli_query = {.name = "query",
                               .operands = "GRAPH [QUERY]",
                               .summary = "Run an openCypher statement, given as an argument or on standard input.",
                               .least = 1,
                               .most = 2,
                               .forms = {{.op = &op_query_def}},
                               .run = read_statement};

const cli_command cli_path = {.name = "path",
                              .operands = "GRAPH TYPE KEY TYPE KEY",
                              .summary = "Print a shortest or cheapest path between two nodes.",
                              .least = 5,
                              .most = 5,
                              .forms = {{.op = &op_path_def}}};

const cli_command cli_neighbors = {.name = "neighbors",
                                   .operands = "GRAPH TYPE KEY",
                                   .summary = "Print the nodes reachable from a node.",
                                   .least = 3,
                                   .most = 3,
                                   .forms = {{.op = &op_neighbors_def}}};

static sluice_status render_description(cli_run *run, const st_node *type, sluice_error *err)
{
    static const cli_column types[] = {{"type", "{type}", 0, 0},
                                       {"of", "{edge?edges|nodes}", 0, 0},
                                       {"rows", "{rows}", CLI_RIGHT, 0},
                                       {"columns", "{properties*{@} {type}{nullable?\?}|, }", CLI_CUT, 0},
                                       {0}};
    static const cli_column labels[] = {{"label", "{label?:{label}|(none)}", 0, 0},
                                        {"of", "{edge?edges|nodes}", 0, 0},
                                        {"rows", "{rows}", CLI_RIGHT, 0},
                                        {"properties", "{properties*{@} {.}|, }", CLI_CUT, 0},
                                        {"rules", "{rules*{kind}({on*{.}|, })|, }", CLI_CUT, 1},
                                        {"between", "{between*{.*({.?:{.}})|->}|, }", CLI_CUT, 2},
                                        {0}};
    static const cli_column columns[] = {{"column", "{column}", CLI_CUT, 0},
                                         {"type", "{type}", 0, 0},
                                         {"values", "{values}", CLI_RIGHT, 1},
                                         {"nulls", "{nulls}", CLI_RIGHT, 0},
                                         {"distinct", "{distinct_exact?|about }{distinct}", CLI_RIGHT, 0},
                                         {"minimum", "{minimum}", CLI_CUT, 0},
                                         {"maximum", "{maximum}", CLI_CUT, 0},
                                         {"most frequent", "{frequent*{value} ({count})|, }", CLI_CUT, 2},
                                         {0}};
    const st_node *first = op_member_first(type, "columns");
    if (!op_given(&run->call, "type"))
        return cli_render_row(run, op_member(type, "rules") ? labels : types, type, err);
    PF_TRY(cli_render(run, "{rows} rows\n", type, err));
    return first ? cli_render_table(run, columns, first, err) : SLUICE_OK;
}

const cli_command cli_describe = {
    .name = "describe",
    .operands = "GRAPH [TYPE]",
    .summary = "Print statistics of each column of a type; without a type, list the types or labels.",
    .least = 1,
    .most = 2,
    .forms = {{&op_describe_def, .render = render_description}}};

const cli_command cli_export = {
    .name = "export",
    .operands = "GRAPH DIR",
    .summary = "Write one file per type: DIR/TYPE.csv, .jsonl, .arrow or .parquet; or DIR/graph.graphml or .cypher.",
    .least = 2,
    .most = 2,
    .forms = {{&op_export_def, .text = "{rows*{$directory}/{stem}.{extension}: {rows} rows, {bytes} bytes\n}"}}};
