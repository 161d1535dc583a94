/*
 * The commands that create a graph or change its data or schema.
 */
#include "cli/render.h"

#define UNCHANGED "{$dry-run?checked; nothing was changed|nothing to do}"
#define DRY_RUN   "dry run: nothing was changed\n"

const cli_command cli_init = {.name = "init",
                              .operands = "GRAPH --schema FILE | GRAPH --infer TYPE=FILE... | GRAPH --open",
                              .summary = "Create a graph at GRAPH: a directory, or s3://BUCKET/PREFIX.",
                              .least = 1,
                              .most = UINT32_MAX,
                              .forms = {{&op_init_def, .text = "{path}\ngraph {graph_id}\n"}}};

#define REPLACED "new: {inserted}, updated: {updated}, removed: {deleted}\n"
static const char load_text[] = "{plan_file?plan in {plan_file}|{schema_changes*schema: {text}\n}"
                                "{synced?{rows*{.?{@}: {.} rows\n}}|{rows*{@}: {.} rows\n}}"
                                "{updated?" REPLACED "|{deleted?" REPLACED "}}"
                                "{superseded?superseded by a later row with the same key: {superseded} rows\n}"
                                "{rejected?left out: {rejected} bad rows\n}"
                                "{commit?" CLI_REPEATED CLI_COMMIT ", {seconds:2} s|" UNCHANGED "}}\n";
static const op_field infer_option = {"infer", 0, OP_FLAG, NULL, "print the inferred schema, and load nothing", 0};

static sluice_status check_infer(cli_run *run, sluice_error *err)
{
    if (run->form->flag && cli_option_named(run, "on-error")->number == 1)
        return pf_fail(err, SLUICE_USAGE, "--infer cannot be combined with --on-error skip");
    return SLUICE_OK;
}

static const char *const load_everyday[] = {"mode",    "keep",  "max-deleted", "detach",  "evolve", "on-error",
                                            "rejects", "index", "branch",      "dry-run", "op-id",  NULL};

const cli_command cli_load = {
    .name = "load",
    .operands = "GRAPH TYPE=FILE...",
    .summary = "Load files into a graph, as one commit.",
    .least = 1,
    .most = UINT32_MAX,
    .options = &infer_option,
    .option_count = 1,
    .run = check_infer,
    .everyday = load_everyday,
    .forms = {{&op_load_def, .text = load_text},
              {&op_infer_def, .flag = "infer", .lenient = true, .text = "schema of {types} types in {schema_file}\n"}}};

static const char *const import_everyday[] = {"key",    "endpoints", "link",  "create-nodes", "open",    "mode",
                                              "evolve", "on-error",  "index", "branch",       "dry-run", NULL};

const cli_command cli_import = {"import",
                                "GRAPH [TYPE=]PATH...",
                                "Load files as they are: infer the types, and create the graph if needed.",
                                1,
                                UINT32_MAX,
                                .forms = {{&op_import_def, .text = load_text}},
                                .everyday = import_everyday};

static const cli_column imports_columns[] = {
    {"name", "{name}", 0, 0}, {"kind", "{kind}", 0, 0}, {"flags", "{flags}", 0, 0}, {0}};

const cli_command cli_imports = {.name = "imports",
                                 .operands = "show|forget GRAPH [NAME...]",
                                 .summary = "Show or forget what a graph remembers of its imports.",
                                 .least = 2,
                                 .most = UINT32_MAX,
                                 .forms = {{&op_imports_show_def, .operands = "GRAPH", .columns = imports_columns},
                                           {&op_imports_forget_def, .operands = "GRAPH NAME...",
                                            .text = "{commit?" CLI_REPEATED CLI_COMMIT "|" UNCHANGED "}\n"}}};

static const char mutate_text[] = CLI_CHANGES "\n"
                                              "{skipped?skipped: {skipped} whose \"if\" did not hold\n}"
                                              "{commit?" CLI_REPEATED CLI_COMMIT "|" UNCHANGED "}\n";

static sluice_status default_to_standard_input(cli_run *run, sluice_error *err)
{
    (void)err;
    if (!op_given(&run->call, "file"))
        op_set_text(&run->call, "file", "-");
    return SLUICE_OK;
}

const cli_command cli_mutate = {.name = "mutate",
                                .operands = "GRAPH [FILE]",
                                .summary = "Insert, update, delete and assert individual rows, as one commit.",
                                .least = 1,
                                .most = 2,
                                .run = default_to_standard_input,
                                .forms = {{&op_mutate_def, .text = mutate_text}}};

static sluice_status render_merge(cli_run *run, const st_node *result, sluice_error *err)
{
    static const char conflicts[] = CLI_CONFLICTS("{$into?{$into}|main}", "{$source}");
    static const char merged[] =
        CLI_REPEATED "{outcome}"
                     "{commit?: " CLI_CHANGES "; " CLI_COMMIT
                     "|{dry_run?: would insert {inserted}, update {updated}, delete {deleted}}}\n" CLI_SETTLED
                     "{dry_run?" DRY_RUN "}"
                     "{branch_deleted?deleted {$source}\n}"
                     "{reason?the deletion of {$source} is not complete: {reason}\n}";
    return cli_render(run, op_member(result, "conflicts") ? conflicts : merged, result, err);
}

const cli_command cli_merge = {.name = "merge",
                               .operands = "GRAPH SOURCE",
                               .summary = "Merge a branch into another, as one commit.",
                               .least = 2,
                               .most = 2,
                               .forms = {{&op_merge_def, .render = render_merge}}};

static const char revert_text[] =
    "{commit?" CLI_CHANGES "\n" CLI_REPEATED CLI_COMMIT "|{dry_run?" CLI_CHANGES "|nothing to do}}\n"
    "{dry_run?" DRY_RUN "}";

const cli_command cli_revert = {.name = "revert",
                                .operands = "GRAPH --to PLACE",
                                .summary = "Restore an older state of a branch, as a new commit.",
                                .least = 1,
                                .most = 1,
                                .forms = {{&op_revert_def, .text = revert_text}}};

static sluice_status render_schema_change(cli_run *run, const st_node *result, sluice_error *err)
{
    static const char plan[] = "{steps?|nothing to change\n}{steps*{text} ({cost}{rows?: {rows}}{why?: "
                               "{why}})\n}{violation?existing rows do not allow it: {violation}\n}";
    static const char applied[] = "{commit?" CLI_REPEATED CLI_COMMIT "|nothing to do}\n";
    return cli_render(run, op_member(result, "steps") ? plan : applied, result, err);
}

const cli_command cli_schema = {
    .name = "schema",
    .operands = "show|plan|apply|open GRAPH [FILE]",
    .summary = "Print the schema, plan or apply a change to it, or open it to new labels and properties.",
    .least = 2,
    .most = 3,
    .forms = {{&op_schema_show_def, .operands = "GRAPH", .lenient = true},
              {&op_schema_plan_def, .operands = "GRAPH FILE", .instead = "merge-rule", .lenient = true,
               .render = render_schema_change},
              {&op_schema_apply_def, .operands = "GRAPH FILE", .instead = "merge-rule", .lenient = true,
               .render = render_schema_change},
              {&op_schema_open_def, .operands = "GRAPH", .render = render_schema_change}}};
