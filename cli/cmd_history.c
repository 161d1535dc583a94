/*
 * The commands for commits, changes, branches and checkpoints.
 */
#include "cli/plot.h"
#include "cli/render.h"
#include <string.h>

static const cli_column commit_columns[] = {{"", "{lines}", 0, 0},
                                            {"commit", "{commit}", 0, 0},
                                            {"generation", "{generation}", CLI_RIGHT, 5},
                                            {"kind", "{kind}", 0, 4},
                                            {"time", "{time}", 0, 3},
                                            {"inserted", "{inserted}", CLI_RIGHT, 2},
                                            {"updated", "{updated}", CLI_RIGHT, 2},
                                            {"deleted", "{deleted}", CLI_RIGHT, 2},
                                            {"merged", "{merged}", 0, 1},
                                            {"message", "{message}", CLI_CUT, 0},
                                            {0}};

static sluice_status render_log(cli_run *run, const st_node *entry, sluice_error *err)
{
    static const cli_column audit[] = {{"operation", "{operation_id}", 0, 0},
                                       {"commit", "{commit}", 0, 0},
                                       {"kind", "{kind}", 0, 0},
                                       {"classification", "{classification}", 0, 0},
                                       {"outcome", "{outcome}", 0, 0},
                                       {"time", "{time}", 0, 0},
                                       {0}};
    if (op_given(&run->call, "audit"))
        return cli_render_row(run, audit, entry, err);
    return cli_render_row(run, &commit_columns[op_given(&run->call, "graph") ? 0 : 1], entry, err);
}

const cli_command cli_log = {.name = "log",
                             .operands = "GRAPH",
                             .summary = "List the commits of a branch, newest first.",
                             .least = 1,
                             .most = 1,
                             .forms = {{&op_log_def, .render = render_log}}};

/* The commit, then each commit around it, then the figures to plot. */
static sluice_status render_show(cli_run *run, const st_node *document, sluice_error *err)
{
    static const char commit[] = "commit {commit}\n"
                                 "generation {generation}{index?, after {index} other commit{index=1?|s} in it}\n"
                                 "kind {kind}, by {actor}, at {time}\n"
                                 "{parents*parent {.}\n}"
                                 "{operation_id?operation {operation_id}\n}"
                                 "{message?message {message}\n}" CLI_CHANGES "\n"
                                 "{rejected?left out: {rejected} bad rows of the input\n}"
                                 "{types*  {type?{type}|?}: {rows} rows, {bytes:size}\n}\n";
    cli_plotted_commit recent[CLI_PLOT_BARS];
    uint32_t count = 0;
    if (op_member(document, "types"))
        return cli_render(run, commit, document, err);
    if (op_member(document, "lines"))
        return cli_render_row(run, commit_columns, document, err);
    for (const st_node *one = op_member_first(document, "recent"); one && count < CLI_PLOT_BARS; one = one->next)
        recent[count++] =
            (cli_plotted_commit){(int64_t)op_member_number(one, "time_us"), op_member_number(one, "rows")};
    PF_TRY(cli_end_table(run, err));
    PF_TRY(cli_plot_commits(run, recent, count, err));
    return cli_plot_hosted(run, run->graph, err);
}

const cli_command cli_show = {.name = "show",
                              .operands = "GRAPH COMMIT",
                              .summary =
                                  "Print a commit and its history: by id, generation, time, checkpoint or branch.",
                              .least = 2,
                              .most = 2,
                              .forms = {{&op_show_def, .render = render_show}}};

/* One line for each value of a changed row, or a single one if it has none. */
static sluice_status render_each_value(cli_run *run, const cli_column *columns, const st_node *row, sluice_error *err)
{
    const st_node *value = op_member_first(row, "values");
    if (!row)
        return cli_render_row(run, columns, NULL, err);
    do {
        const st_node second = {.kind = ST_NODE_OBJECT,
                                .name = "value",
                                .name_length = strlen("value"),
                                .first = value ? value->first : NULL};
        const st_node first = {
            .kind = ST_NODE_OBJECT, .name = "row", .name_length = strlen("row"), .first = row->first, .next = &second};
        PF_TRY(cli_render_row(run, columns, &(st_node){.kind = ST_NODE_OBJECT, .first = &first}, err));
    } while (value && (value = value->next));
    return SLUICE_OK;
}

static sluice_status render_diff(cli_run *run, const st_node *entry, sluice_error *err)
{
    static const cli_column by_type[] = {{"type", "{type}", 0, 0},
                                         {"inserted", "{inserted}", CLI_RIGHT, 0},
                                         {"updated", "{updated}", CLI_RIGHT, 0},
                                         {"deleted", "{deleted}", CLI_RIGHT, 0},
                                         {"schema", "{schema}", 0, 0},
                                         {0}};
    static const cli_column by_row[] = {{"change", "{change}", 0, 0},
                                        {"type", "{type}", 0, 0},
                                        {"key", "{caption?{caption}|{key}}", 0, 0},
                                        {"properties", "{properties*{.}|, }", 0, 0},
                                        {0}};
    static const cli_column by_value[] = {{"change", "{row.change}", 0, 0},
                                          {"type", "{row.type}", 0, 1},
                                          {"key", "{row.caption?{row.caption}|{row.key}}", CLI_CUT, 0},
                                          {"property", "{value.property}", 0, 0},
                                          {"before", "{value.before}", CLI_CUT, 0},
                                          {"after", "{value.after}", CLI_CUT, 0},
                                          {0}};
    if (op_given(&run->call, "values"))
        return render_each_value(run, by_value, entry, err);
    return cli_render_row(run, op_given(&run->call, "keys") ? by_row : by_type, entry, err);
}

const cli_command cli_diff = {
    .name = "diff",
    .operands = "GRAPH A B",
    .summary = "List the changes from A to B: each a commit, generation, time, checkpoint or branch.",
    .least = 3,
    .most = 3,
    .forms = {{&op_diff_def, .render = render_diff}}};

static sluice_status render_undo(cli_run *run, const st_node *result, sluice_error *err)
{
    static const char conflicts[] =
        "{conflicts*conflict {kind}: {type}{key_text? {key_text}}{property?, property {property}}: {text}\n"
        "{values?  values: before the commit (theirs) {values.theirs:json}, after it {values.base:json}, now (ours) "
        "{values.ours:json}\n}"
        "{ours?  last written by commit {ours}\n}}" CLI_DISPUTES;
    static const char undone[] =
        "{commit?" CLI_REPEATED "undid {undone?commit {undone}|the commit}: " CLI_CHANGES "\n" CLI_COMMIT
        "|{dry_run?undoing commit {undone} would insert {inserted}, update {updated}, delete {deleted}\n"
        "dry run: nothing was changed|nothing to do: undoing commit {undone} changes nothing}}\n" CLI_SETTLED;
    return cli_render(run, op_member(result, "conflicts") ? conflicts : undone, result, err);
}

const cli_command cli_undo = {.name = "undo",
                              .operands = "GRAPH PLACE",
                              .summary = "Reverse one commit and keep the later ones, as a new commit.",
                              .least = 2,
                              .most = 2,
                              .forms = {{&op_undo_def, .render = render_undo}}};

const cli_command cli_changes = {.name = "changes",
                                 .operands = "GRAPH",
                                 .summary = "List row changes after a cursor, in commit order.",
                                 .least = 1,
                                 .most = 1,
                                 .forms = {{.op = &op_changes_def}}};

static sluice_status render_history(cli_run *run, const st_node *entry, sluice_error *err)
{
    static const cli_column changes[] = {
        {"edge", "{row.row}", 0, 0},
        {"generation", "{row.generation}", CLI_RIGHT, 0},
        {"change", "{row.change}", 0, 0},
        {"property", "{value.renamed_from?{value.renamed_from} -> }{value.property}", 0, 0},
        {"before", "{value.before}", CLI_CUT, 0},
        {"after", "{value.after}", CLI_CUT, 0},
        {"commit", "{row.commit}", 0, 1},
        {"time", "{row.time}", 0, 3},
        {"actor", "{row.actor}", 0, 2},
        {"message", "{row.message}", CLI_CUT, 0},
        {0}};
    static const cli_column blame[] = {
        {"edge", "{row}", 0, 0},
        {"property", "{property}", 0, 0},
        {"value", "{value:json}", CLI_CUT, 0},
        {"generation", "{commit?{generation}|expired}", CLI_RIGHT, 0},
        {"commit", "{commit}", 0, 1},
        {"time", "{time}", 0, 3},
        {"actor", "{actor}", 0, 2},
        {"message", "{commit?{message}|unchanged since commit {unchanged_since}}", CLI_CUT, 0},
        {0}};
    const size_t first = op_given(&run->call, "to-key") ? 0 : 1;
    if (op_given(&run->call, "blame"))
        return cli_render_row(run, &blame[first], entry, err);
    if (!entry || op_member(entry, "type"))
        return render_each_value(run, &changes[first], entry, err);
    PF_TRY(cli_end_table(run, err));
    return cli_render(
        run, "retained history ends at commit {commit}, generation {generation}: earlier changes have expired\n", entry,
        err);
}

const cli_command cli_history = {.name = "history",
                                 .operands = "GRAPH TYPE KEY [TO-KEY]",
                                 .summary = "List the changes of a node or of the edges between two, newest first.",
                                 .least = 3,
                                 .most = 4,
                                 .forms = {{&op_history_def, .render = render_history}}};

#define NAME_AND_PLACE " {$name}{commit? at commit {commit.id}, generation {commit.generation}}\n"
static const char created[] = CLI_REPEATED "created" NAME_AND_PLACE;
static const char deleted[] = "{repeated?done before: deleted|{dry_run?would delete|deleted}}" NAME_AND_PLACE;

static const cli_column branch_columns[] = {
    {"branch", "{branch?{branch}|?}", 0, 0},
    {"generation", "{damaged?0|{generation}}", CLI_RIGHT, 0},
    {"head", "{damaged?CORRUPT|{head}}", 0, 0},
    {"time", "{time}", 0, 0},
    {"from", "{from?{from.branch?{from.branch}|{from.ancestor?{from.ancestor} (indirectly)|(deleted)}}}", 0, 0},
    {0}};

const cli_command cli_branch = {.name = "branch",
                                .operands = "create|list|delete GRAPH [NAME]",
                                .summary = "Create, list and delete branches.",
                                .least = 2,
                                .most = 3,
                                .forms = {{&op_branch_create_def, .operands = "GRAPH NAME [--from B]", .text = created},
                                          {&op_branch_list_def, .operands = "GRAPH", .columns = branch_columns},
                                          {&op_branch_delete_def, .operands = "GRAPH NAME", .text = deleted}}};

static const cli_column checkpoint_columns[] = {
    {"checkpoint", "{checkpoint}", 0, 0},         {"branch", "{branch}", 0, 0}, {"commit", "{commit}", 0, 0},
    {"generation", "{generation}", CLI_RIGHT, 0}, {"time", "{time}", 0, 0},     {0}};

const cli_command cli_checkpoint = {
    .name = "checkpoint",
    .operands = "create|list|delete GRAPH [NAME]",
    .summary = "Create, list and delete checkpoints: named commits that gc keeps.",
    .least = 2,
    .most = 3,
    .forms = {{&op_checkpoint_create_def, .operands = "GRAPH NAME [--branch B] [--at PLACE]", .text = created},
              {&op_checkpoint_list_def, .operands = "GRAPH", .lenient = true, .columns = checkpoint_columns},
              {&op_checkpoint_delete_def, .operands = "GRAPH NAME", .text = deleted}}};
