/*
 * clone, fetch, pull, push and remote.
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

const cli_command cli_clone = {
    .name = "clone",
    .operands = "SOURCE [DIR]",
    .summary = "Make a writable clone or a replica of a graph in a directory, on S3 or at a host's URL.",
    .least = 1,
    .most = 2,
    .forms = {{&op_clone_def, .text = "cloned the branch {branch}: " TRANSFER "\n"}},
    .run = order_operands};

#define SKIPPED "{skipped_history?; skipped commits that the origin has expired}"
#define EXPIRED "{expired?; expired {expired} generation{expired=1?|s}}"

const cli_command cli_fetch = {
    .name = "fetch",
    .operands = "GRAPH",
    .summary = "Receive the origin's commits on a clone's branch origin/main, without merging them.",
    .least = 1,
    .most = 1,
    .forms = {{&op_fetch_def, .text = "{commits?fetched " TRANSFER "|up to date}" SKIPPED EXPIRED "\n"}}};

static const char conflicts_text[] = CLI_CONFLICTS("{$branch?{$branch}|main}", "origin/main");

static sluice_status render_pull(cli_run *run, const st_node *result, sluice_error *err)
{
    static const char of_replica[] = "{commits?pulled " TRANSFER "|up to date}" SKIPPED EXPIRED "\n";
    static const char of_clone[] =
        "{commits?fetched " TRANSFER SKIPPED "\n}" CLI_REPEATED "{outcome=up-to-date?up to date|{outcome}: "
        "{commit?" CLI_CHANGES "; " CLI_COMMIT
        "|would insert {inserted}, update {updated}, delete {deleted}}}\n" CLI_SETTLED;
    if (op_member(result, "conflicts"))
        return cli_render(run, conflicts_text, result, err);
    return cli_render(run, op_member(result, "outcome") ? of_clone : of_replica, result, err);
}

const cli_command cli_pull = {.name = "pull",
                              .operands = "GRAPH",
                              .summary = "Fetch the origin's commits and merge them into a clone, or update a replica.",
                              .least = 1,
                              .most = 1,
                              .forms = {{&op_pull_def, .render = render_pull}}};

static sluice_status render_push(cli_run *run, const st_node *result, sluice_error *err)
{
    static const char pushed[] = "{commits?{dry_run?would push|pushed} {commits} commit{commits=1?|s}"
                                 "{origin_commit?: " CLI_CHANGES "; commit {origin_commit} of {branch} at the origin}"
                                 "|nothing to push}\n";
    return cli_render(run, op_member(result, "conflicts") ? conflicts_text : pushed, result, err);
}

const cli_command cli_push = {.name = "push",
                              .operands = "GRAPH",
                              .summary = "Send a clone's changes to its origin, which merges them as one commit.",
                              .least = 1,
                              .most = 1,
                              .forms = {{&op_push_def, .render = render_push}}};

static const char remote_text[] =
    "{detached?detached from {origin}{replica?; the graph is now writable}\n|"
    "{replica?replica|clone} of the branch {branch} of {origin}{replica?{expiry=local?; keeps its own history}}\n}"
    "{replica?{head?{behind?{behind} commit{behind=1?|s} and {lag_seconds:1} s behind|up to date}\n}|"
    "{ahead} commit{ahead=1?|s} ahead{head?, {behind} behind}\n}"
    "{unreachable?the lag is unknown: {unreachable}\n}";

const cli_command cli_remote = {.name = "remote",
                                .operands = "GRAPH",
                                .summary = "Compare a clone with its origin, change the origin, or detach from it.",
                                .least = 1,
                                .most = 1,
                                .forms = {{&op_remote_def, .text = remote_text}}};
