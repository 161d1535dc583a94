/*
 * mcp: checks its flags, and hands over to the Model Context Protocol server of the Python package (sluice.mcp), which
 * is built on the protocol's official SDK.
 */
#include "cli/hosted.h"
#include "platform/process/program.h"
#include <inttypes.h>
#include <stdlib.h>

#define REMEDY                                                                                                         \
    "install the Python package with its extra: pip install '.[mcp]' in Sluice's sources, with Python 3.14 or "        \
    "later; SLUICE_PYTHON names that interpreter"

enum { MCP_BRANCH, MCP_WRITE, MCP_MAX_ROWS, MCP_MAX_BYTES, MCP_MEMORY, MCP_TIMEOUT, MCP_OPTIONS };
static const op_field options[MCP_OPTIONS] = {
    [MCP_BRANCH] = {"branch", 0, OP_TEXT, "B", "the branch to read, or at which --write starts (default: main)", 0},
    [MCP_WRITE] = {"write", 0, OP_TEXT, "B", "allow writes to this branch only, and create it if needed", 0},
    [MCP_MAX_ROWS] = {"max-rows", 0, OP_NUMBER, "N", "truncate a result after N rows (default: 100)", OP_POSITIVE},
    [MCP_MAX_BYTES] = {"max-bytes", 0, OP_SIZE, "SIZE", "truncate a result's rows at this size (default: 64K)",
                       OP_POSITIVE},
    [MCP_MEMORY] = {"memory", 0, OP_SIZE, "SIZE", "memory limit of a statement (default: half of RAM)", OP_POSITIVE},
    [MCP_TIMEOUT] = {"timeout", 0, OP_NUMBER, "SECONDS", "fail a statement that takes longer (default: 30)",
                     OP_POSITIVE},
};

/* Modules in the working directory, which a client chooses, must not take the place of installed ones. */
static const char script[] = "import sys\n"
                             "sys.path[:] = [path for path in sys.path if path]\n"
                             "try:\n"
                             "    from sluice.mcp import main\n"
                             "except ImportError as error:\n"
                             "    sys.stderr.write('sluice: %s cannot run the MCP server: %s (NOT_FOUND)\\n'\n"
                             "                     % (sys.executable, error) + \"hint: " REMEDY "\\n\")\n"
                             "    sys.exit(8)\n"
                             "main()\n";

static sluice_status run_mcp(cli_run *run, sluice_error *err)
{
    const char *python = getenv("SLUICE_PYTHON");
    pf_arena arena = {0};
    char *arguments[MCP_OPTIONS + 6] = {0};
    unsigned count = 0;
    PF_TRY(cli_check_name(run->arguments.operands[0], cli_option_value(run, MCP_WRITE)->given, &(bool){false}, err));
#define ADD(...) (arguments[count++] = pf_arena_format(&arena, __VA_ARGS__))
    ADD("%s", python && *python ? python : "python3");
    ADD("-c");
    ADD("%s", script);
    for (unsigned i = 0; i < MCP_OPTIONS; i++) {
        const op_value *value = cli_option_value(run, i);
        if (value->given && options[i].kind == OP_TEXT)
            ADD("--%s=%s", options[i].name, value->text);
        else if (value->given)
            ADD("--%s=%" PRIu64, options[i].name, value->number);
    }
    ADD("--");
    ADD("%s", run->arguments.operands[0]);
#undef ADD
    sluice_status status = arena.failed ? pf_fail_memory(err) : pf_become_program(arguments, err);
    if (!arena.failed)
        pf_hint(err, REMEDY);
    pf_arena_free(&arena);
    return status;
}

const cli_command cli_mcp = {.name = "mcp",
                             .operands = "GRAPH",
                             .summary = "Serve a graph to a language model's client, over the Model Context Protocol.",
                             .least = 1,
                             .most = 1,
                             .options = options,
                             .option_count = MCP_OPTIONS,
                             .run = run_mcp};
