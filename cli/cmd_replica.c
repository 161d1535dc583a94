/*
 * clone, pull and remote.
 */
#include "cli/command.h"
#include "cli/render.h"
#include "platform/files/path.h"
#include <string.h>

#define TRANSFER "{commits} commit{commits=1?|s}, {files} file{files=1?|s}, {bytes:size}; {seconds:1} s"

/* The operation's graph is the new directory, but the command names the source first. By default the directory has the source's
 * last name. */
static sluice_status order_operands(cli_run *run, sluice_error *err)
{
    const char *source = run->call.path, *directory = op_text(&run->call, "source");
    if (!directory) {
        const char *end = source + strlen(source);
        while (end > source && strchr(pf_paths()->separators, end[-1]))
            end--;
        const char *name = pf_path_name_before(source, end);
        PF_TRY(pf_buffer_append_format(&run->text, err, "%.*s%c", (int)(end - name), name, '\0'));
        directory = (const char *)run->text.data;
    }
    op_set_text(&run->call, "source", source);
    run->call.path = run->graph = directory;
    return SLUICE_OK;
}

const cli_command cli_clone = {.name = "clone",
                               .operands = "SOURCE [DIR] --replica",
                               .summary =
                                   "Make a read-only replica of a graph in a directory, on S3 or at a host's URL.",
                               .least = 1,
                               .most = 2,
                               .forms = {{&op_clone_def, .text = "cloned the branch {branch}: " TRANSFER "\n"}},
                               .run = order_operands};

static const char pull_text[] = "{commits?pulled " TRANSFER "|up to date}"
                                "{skipped_history?; skipped commits that the origin has expired}"
                                "{expired?; expired {expired} generation{expired=1?|s}}\n";

const cli_command cli_pull = {.name = "pull",
                              .operands = "GRAPH",
                              .summary = "Bring a replica up to date with its origin, once or continuously.",
                              .least = 1,
                              .most = 1,
                              .forms = {{&op_pull_def, .text = pull_text}}};

static const char remote_text[] =
    "{detached?detached from {origin}; the graph is now writable\n|"
    "replica of the branch {branch} of {origin}{expiry=local?; keeps its own history}\n}"
    "{head?{behind?{behind} commit{behind=1?|s} and {lag_seconds:1} s behind|up to date}\n}"
    "{unreachable?the lag is unknown: {unreachable}\n}";

const cli_command cli_remote = {.name = "remote",
                                .operands = "GRAPH",
                                .summary = "Show a replica's origin and lag, change the origin, or detach from it.",
                                .least = 1,
                                .most = 1,
                                .forms = {{&op_remote_def, .text = remote_text}}};
