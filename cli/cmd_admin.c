/*
 * The commands that inspect, maintain, repair and copy a graph.
 */
#include "cli/render.h"
#include <string.h>

#define READERS                                                                                                        \
    "{readers*a reader{pid? (process {pid}, {process})} keeps "                                                        \
    "{generation?generations {generation} to {head}|all generations} of {branch?{branch}|a deleted branch}\n}"

static sluice_status render_status(cli_run *run, const st_node *status, sluice_error *err)
{
    static const char head[] =
        "graph {graph_id}, {mode} writers, on {filesystem}"
        "{filesystem=overlay?: deleted when the container is removed|"
        "{journal?| without a journal: check the filesystem after a power loss}}\n"
        "{quota_bytes?uses {disk_bytes:size} of its quota of {quota_bytes:size}\n}"
        "{retention_missing?warning: the graph is growing, and no retention expires its history; "
        "ask the host's operator to set \"retention\" for it, or in \"defaults\"\n}";
    static const char branch[] = "\nbranch {branch?{branch}|?}: {damaged?CORRUPT, run sluice verify|generation "
                                 "{generation}, head {head}, {time}}{pending?, its last commit is not acknowledged "
                                 "yet}{suspect?, SUSPECT after an I/O error: run sluice recover}\n";
    static const cli_column types[] = {{"type", "{type}", 0, 0},
                                       {"kind", "{kind}", 0, 0},
                                       {"rows", "{rows}", CLI_RIGHT, 0},
                                       {"size", "{bytes:size}", CLI_RIGHT, 0},
                                       {"fragments", "{fragments}", CLI_RIGHT, 0},
                                       {"indexed", "{indexed}", CLI_RIGHT, 0},
                                       {0}};
    static const char tail[] = "{intents?\n}{intents*intent {id}: {kind}, {stage}, {classification}\n}{gates*held: "
                               "{gate} of {branch}\n}{unknown_entries?\n{unknown_entries} {unknown_entries=1?entry "
                               "that is|entries that are} not Sluice's in the graph's directory\n}" READERS;
    PF_TRY(cli_render(run, head, status, err));
    for (const st_node *one = op_member_first(status, "branches"); one; one = one->next) {
        PF_TRY(cli_render(run, branch, one, err));
        if (!op_member_bool(one, "damaged"))
            PF_TRY(cli_render_table(run, types, op_member_first(one, "types"), err));
        PF_TRY(cli_render(run,
                          "{types*{indexes?indexes of {type}:\n}{indexes*  {index} ({kind}): {built} of {wanted} "
                          "files, {bytes:size}\n}}",
                          one, err));
    }
    return cli_render(run, tail, status, err);
}

const cli_command cli_status = {.name = "status",
                                .operands = "GRAPH",
                                .summary = "Show branches, sizes, pending intents and held gates.",
                                .least = 1,
                                .most = 1,
                                .forms = {{&op_status_def, .render = render_status}}};

#define MAINTAINED                                                                                                     \
    "{tables*{@}: {before.fragments} -> {after.fragments} fragments, {before.bytes:size} -> {after.bytes:size}"        \
    "{edge?, indexed: {before.indexed} -> {after.indexed}}\n}"                                                         \
    "{commit?" CLI_REPEATED CLI_COMMIT ", {seconds:2} s\n|{index_files?|nothing to do\n}}"                             \
    "{index_files?built {index_files} index {index_files=1?file|files}\n}"
#define LEASE                                                                                                          \
    "the lease of a running or killed write ({name}), which expires at {expires}; run gc after that, "                 \
    "or now with SLUICE_LEASE_SECONDS=0, which makes running writes fail"
static const char optimize_text[] =
    MAINTAINED "{holders*still held by {kind=reader?{pid?a reader (process {pid}, {process})|a backup or reader}"
               " of {name?{name}|a deleted branch}"
               "|{kind=lease?" LEASE "|{kind} {name}}}\n}"
               "{holders?delete these branches and checkpoints, and let backups and readers finish; "
               "then run `sluice gc GRAPH --keep 1`\n|"
               "{$purge?the history holds the old data until it expires: `sluice gc GRAPH --keep 1`\n}}";

const cli_command cli_optimize = {.name = "optimize",
                                  .operands = "GRAPH [TYPE...]",
                                  .summary = "Compact small fragments and deleted rows into a few large fragments.",
                                  .least = 1,
                                  .most = UINT32_MAX,
                                  .forms = {{&op_optimize_def, .text = optimize_text}}};

const cli_command cli_index = {.name = "index",
                               .operands = "GRAPH [TYPE...]",
                               .summary = "Build the adjacency for traversals, and missing key runs and index files.",
                               .least = 1,
                               .most = UINT32_MAX,
                               .forms = {{&op_index_def, .text = MAINTAINED}}};

static const char verify_text[] =
    "{problem?{object}{type?, of {type}}: {problem}\n}{ok?ok: {checked} objects checked\n}";

const cli_command cli_verify = {.name = "verify",
                                .operands = "GRAPH",
                                .summary = "Check every reachable byte of a graph for damage.",
                                .least = 1,
                                .most = 1,
                                .forms = {{&op_verify_def, .text = verify_text}}};

static sluice_status render_recovered(cli_run *run, const st_node *intent, sluice_error *err)
{
    static const cli_column columns[] = {{"id", "{id}", 0, 0},
                                         {"kind", "{kind}", 0, 0},
                                         {"stage", "{stage}", 0, 0},
                                         {"classification", "{classification}", 0, 0},
                                         {"action", "{action}", 0, 0},
                                         {"outcome", "{outcome}", 0, 0},
                                         {0}};
    return intent ? cli_render_row(run, columns, intent, err) : cli_print(run, err, "nothing to recover\n");
}

const cli_command cli_recover = {.name = "recover",
                                 .operands = "GRAPH",
                                 .summary = "Complete or discard interrupted writes.",
                                 .least = 1,
                                 .most = 1,
                                 .forms = {{&op_recover_def, .render = render_recovered}}};

const cli_command cli_upgrade = {
    .name = "upgrade",
    .operands = "GRAPH",
    .summary = "Convert all branches to the newest format at once, as their next writes would.",
    .least = 1,
    .most = 1,
    .forms = {
        {&op_upgrade_def, .text = "{upgraded?upgraded all branches to format {to}|the graph has format {to}}\n"}}};

#define EXPIRED      "{dry_run?would expire|expired} {generations} generations and {segments} log segments\n"
#define STILL_STORED ", which use space and can hold deleted rows: allow "
#define OR_EXPIRE    ", or let a lifecycle rule expire noncurrent versions\n"
static const char gc_text[] =
    "{path?{path} ({bytes:size})|"
    "{dry_run?would free|freed} {files} file{files=1?|s}, {bytes:size}"
    "; {dry_run?would clean|cleaned} up after {attempts} interrupted write{attempts=1?|s}}\n"
    "{generations?" EXPIRED "|{segments?" EXPIRED
    "}}{damaged?{damaged} damaged log segments were kept; sluice verify lists them\n}"
    "{versions?{dry_run?would delete|deleted} {versions} old versions of objects\n}"
    "{versions_kept?the bucket keeps {versions_kept} old versions" STILL_STORED "s3:DeleteObjectVersion" OR_EXPIRE "}"
    "{versions_unlisted?the bucket keeps old versions" STILL_STORED "s3:ListBucketVersions" OR_EXPIRE "}" READERS
    "{leases*files are still held by " LEASE "\n}";

const cli_command cli_gc = {.name = "gc",
                            .operands = "GRAPH",
                            .summary = "Remove orphaned files, and optionally expire old history.",
                            .least = 1,
                            .most = 1,
                            .forms = {{&op_gc_def, .text = gc_text}}};

static const char backup_text[] = "{first?backed up|brought up to date} {branches} {branches=1?branch|branches}: "
                                  "copied {copied.files} files, {copied.bytes:size}; "
                                  "{reused.files} files, {reused.bytes:size} were there; "
                                  "removed {removed.files} files; {seconds:1} s\n";

/* A tar archive is the whole output. */
static sluice_status choose_backup_output(cli_run *run, sluice_error *err)
{
    static const cli_form archive = {.op = &op_backup_def};
    (void)err;
    if (strcmp(op_text(&run->call, "destination"), "-") == 0)
        run->form = &archive;
    return SLUICE_OK;
}

const cli_command cli_backup = {
    .name = "backup",
    .operands = "GRAPH DEST",
    .summary = "Copy a live graph to another directory or s3:// prefix, incrementally, or to a tar archive (-).",
    .least = 2,
    .most = 2,
    .forms = {{&op_backup_def, .text = backup_text}},
    .run = choose_backup_output};

static const char salvage_text[] =
    "{what?{lost?lost|guessed}: {object}: {what}\n}"
    "{rows*{@}: {.} rows\n}"
    "{from=files?no state: rows of all files; left out by a rule: {rejected}, as another version: {doubled}\n}"
    "{from=state?state of generation {generation}{older?, which is not the newest}; "
    "known to be lost: {lost_rows} rows; left out by a rule: {rejected}"
    "{deletions_unknown?; rows that were deleted may be among these}\n}";

const cli_command cli_salvage = {.name = "salvage",
                                 .operands = "GRAPH TYPE",
                                 .summary =
                                     "Rebuild one table from the intact data of a damaged graph, in a new graph.",
                                 .least = 2,
                                 .most = 2,
                                 .forms = {{&op_salvage_def, .text = salvage_text}}};
