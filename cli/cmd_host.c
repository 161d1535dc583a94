/*
 * host backup, restore, promote, list and verify: all graphs of a host, with their names, settings and tokens (host/backup/backup.h).
 */
#include "cli/cmd_host_release.h"
#include "cli/cmd_host_uncopied.h"
#include "cli/error.h"
#include "cli/render.h"
#include "host/backup/backup.h"
#include "host/failover/failover.h"
#include "platform/files/temporary.h"
#include "store/value/scalar.h"
#include <string.h>

enum { HOST_CONFIG, HOST_GRAPH, HOST_AS, HOST_AT, HOST_FROM, HOST_DRY_RUN, HOST_TAKE_OVER, HOST_REMOVE, HOST_OPTIONS };
static const op_field host_options[HOST_OPTIONS] = {
    [HOST_CONFIG] = {"config", 'c', OP_TEXT, "FILE", "the host's configuration; restore creates it if it is missing",
                     0},
    [HOST_GRAPH] = {"graph", 0, OP_TEXT, "NAME", "restore: only the graph with this name or entry", 0},
    [HOST_AS] = {"as", 0, OP_TEXT, "NAME", "restore: the new name of that graph", 0},
    [HOST_AT] = {"at", 0, OP_TEXT, "TIME", "restore: that graph as it was then, such as 2026-01-31T12:00:00Z", 0},
    [HOST_FROM] = {"from", 0, OP_TEXT, "DIR", "restore: that graph as it is in this directory of a host", 0},
    [HOST_DRY_RUN] = {"dry-run", 0, OP_FLAG, NULL, "promote: only report what would be lost or fail", 0},
    [HOST_TAKE_OVER] = {"take-over", 0, OP_FLAG, NULL, "restore: also fence the host that wrote the backup", 0},
    [HOST_REMOVE] = {"remove", 0, OP_TEXT, "PATH|all", "uncopied: delete that directory, or all of them", 0},
};

#define COPIED "{graphs} {graphs=1?graph|graphs}: copied {copied.bytes:size}"
static const char backed_up[] =
    "backed up " COPIED ", reused {reused.bytes:size}{deleted?; deleted {deleted} of removed graphs}\n";
static const char restored[] = "restored " COPIED "{time? as of {time}}{skipped?; skipped {skipped}}"
                               "{revoked_tokens?; omitted {revoked_tokens} revoked {revoked_tokens=1?token|tokens}}\n";
static const char promoted[] =
    "primary in term {term}{graphs? with " COPIED "}{skipped?; skipped {skipped}}{set_aside?; set aside {set_aside}}\n";

static const char forecast[] =
    "{estimated?about }{graphs} {graphs=1?graph|graphs} to take over from term {previous_term}; "
    "{last_heard?its owner was last heard at {last_heard}|no heartbeat says when its owner was last heard}\n"
    "{local?commits that were not yet copied are lost for: {local*{.}|, }\n}"
    "{failures*cannot take over {graph}: {message} ({code})\n}"
    "{needed_bytes?{needed_bytes:size} to fetch{missing_bytes?, for which the disk lacks {missing_bytes:size}}\n}";

/* With the key "-", the warning is about the whole backup, and `name` is its place. */
static void warn(const char *key, const char *name, const sluice_error *error)
{
    const char *text = error->text[0] ? error->text : error->message;
    if (strcmp(key, "-") == 0)
        cli_note("warning: %s: %s (%s)", name, text, sluice_status_name(error->code));
    else
        cli_note("warning: graph %s (%s): %s (%s)", name, key, text, sluice_status_name(error->code));
}

static sluice_status render_copies(cli_run *run, const st_node *report, sluice_error *err)
{
    static const cli_column columns[] = {{"graph", "{graph}", 0, 0},
                                         {"state", "{state}", 0, 0},
                                         {"time", "{time}", 0, 0},
                                         {"entry", "{entry}", 0, 0},
                                         {"kept since", "{kept_since?{kept_since}}", 0, 0},
                                         {0}};
    return cli_render_table(run, columns, op_member_first(report, "copies"), err);
}

typedef struct report_form {
    cli_run *run;
    const char *text; /* a template; NULL: the table of copies */
} report_form;

static sluice_status render(void *context, const st_node *report, sluice_error *err)
{
    const report_form *form = context;
    return form->text ? cli_render(form->run, form->text, report, err) : render_copies(form->run, report, err);
}

static st_json *begin_report(cli_json *report)
{
    cli_json_begin(report);
    st_json_object(&report->json);
    return &report->json;
}

/* Frees the report. */
static sluice_status print_report(cli_run *run, cli_json *report, const char *text, sluice_error *err)
{
    st_json_object_end(&report->json);
    if (run->arguments.json)
        return cli_json_end(run, report, err);
    sluice_status status = st_json_end(&report->json, false, err);
    if (status == SLUICE_OK)
        status = op_with_document(report->buffer.data, report->buffer.length, render, &(report_form){run, text}, err);
    pf_buffer_free(&report->buffer);
    return status;
}

/* With --json, standard output has one document, so a promotion reports on standard error. */
static sluice_status print_forecast(cli_run *run, const host_backup_call *call, bool dry, sluice_error *err)
{
    cli_json document;
    sluice_status status;
    begin_report(&document);
    if (dry)
        op_put_bool(&document.json, "dry_run", true);
    else
        op_put_text(&document.json, "event", "forecast");
    PF_GOTO(status, done, host_promotion_forecast(call, dry, &document.json, err));
    if (dry || !run->arguments.json) {
        PF_TRY(print_report(run, &document, forecast, err));
        return pf_output_flush(run->out, err);
    }
    st_json_object_end(&document.json);
    PF_GOTO(status, done, st_json_end(&document.json, false, err));
    PF_GOTO(status, done, pf_buffer_append(&document.buffer, "", 1, err));
    cli_say((const char *)document.buffer.data);
done:
    pf_buffer_free(&document.buffer);
    return status;
}

/* ---- the verbs ---- */

static bool is_given(cli_run *run, unsigned option)
{
    return cli_option_value(run, option)->given;
}

static sluice_status run_backup(cli_run *run, host_backup_call *call, sluice_error *err)
{
    cli_json report;
    PF_TRY(host_backup(call, err));
    host_backup_put(begin_report(&report), &call->report);
    return print_report(run, &report, backed_up, err);
}

static sluice_status run_promote(cli_run *run, host_backup_call *call, sluice_error *err)
{
    const bool restores = is_given(run, HOST_TAKE_OVER);
    sluice_error unreported = {0}; /* it must not prevent a promotion, which has its own checks */
    cli_json report;
    if (is_given(run, HOST_DRY_RUN))
        return print_forecast(run, call, true, err);
    if (!restores && print_forecast(run, call, false, &unreported) != SLUICE_OK && unreported.code != SLUICE_USAGE &&
        unreported.code != SLUICE_FENCED)
        cli_note("warning: cannot report what the promotion loses: %s", unreported.message);
    PF_TRY(host_promote(call, restores, err));
    host_backup_put(begin_report(&report), &call->report);
    if (restores)
        op_put_number(&report.json, "revoked_tokens", call->revoked);
    op_put_number(&report.json, "term", call->term);
    op_put_number(&report.json, "set_aside", call->set_aside);
    return print_report(run, &report, promoted, err);
}

static sluice_status run_restore(cli_run *run, host_backup_call *call, sluice_error *err)
{
    cli_json report;
    if (is_given(run, HOST_TAKE_OVER))
        return run_promote(run, call, err);
    PF_TRY(host_restore(call, err));
    if (call->term && !call->graph)
        cli_note("warning: another host owns this backup; with it as the destination, this host refuses writes until "
                 "`sluice host restore --take-over`");
    host_backup_put(begin_report(&report), &call->report);
    op_put_number(&report.json, "revoked_tokens", call->revoked);
    return print_report(run, &report, restored, err);
}

static sluice_status inspect_backup(cli_run *run, host_backup_call *call, bool verifies, sluice_error *err)
{
    cli_json report;
    const sluice_status status = host_backup_inspect(call, verifies, begin_report(&report), err);
    const bool lists_the_others = !verifies && call->report.graphs > 0;
    if (status != SLUICE_OK && !lists_the_others) {
        pf_buffer_free(&report.buffer);
        return status;
    }
    op_put_number(&report.json, "graphs", call->report.graphs);
    PF_TRY(print_report(run, &report, verifies ? "verified {graphs} {graphs=1?graph|graphs}\n" : NULL, err));
    PF_TRY(pf_output_flush(run->out, err));
    return status;
}

static sluice_status run_list(cli_run *run, host_backup_call *call, sluice_error *err)
{
    return inspect_backup(run, call, false, err);
}

static sluice_status run_verify(cli_run *run, host_backup_call *call, sluice_error *err)
{
    return inspect_backup(run, call, true, err);
}

static sluice_status run_uncopied(cli_run *run, host_backup_call *call, sluice_error *err)
{
    return cli_host_uncopied(run, call->config_file, cli_text_or(run, HOST_REMOVE, NULL), err);
}

static sluice_status run_release(cli_run *run, host_backup_call *call, sluice_error *err)
{
    if (call->archive && !call->config_file)
        return cli_host_release(run, call->archive, err);
    pf_fail(err, SLUICE_USAGE, "host: release takes a graph, and no --config");
    pf_hint(err, "usage: sluice host release GRAPH");
    return SLUICE_USAGE;
}

typedef struct host_verb {
    const char *name;
    sluice_status (*run)(cli_run *run, host_backup_call *call, sluice_error *err);
    const char *configured; /* the setting that it uses instead of a PLACE; NULL: it accepts one */
    bool place_suffices;    /* with a PLACE, it needs no --config */
} host_verb;

static const host_verb verbs[] = {
    {.name = "backup", .run = run_backup},
    {.name = "restore", .run = run_restore},
    {.name = "promote", .run = run_promote, .configured = "destination"},
    {.name = "list", .run = run_list, .place_suffices = true},
    {.name = "verify", .run = run_verify, .place_suffices = true},
    {.name = "uncopied", .run = run_uncopied, .configured = "directory"},
    {.name = "release", .run = run_release},
};

static const struct {
    const char *verb; /* the only one that accepts the option; or NULL */
    bool needs_graph;
} option_rules[HOST_OPTIONS] = {
    [HOST_GRAPH] = {.verb = "restore"},   [HOST_AS] = {.needs_graph = true},    [HOST_AT] = {.needs_graph = true},
    [HOST_FROM] = {.needs_graph = true},  [HOST_DRY_RUN] = {.verb = "promote"}, [HOST_TAKE_OVER] = {.verb = "restore"},
    [HOST_REMOVE] = {.verb = "uncopied"},
};

/* ---- the arguments ---- */

static const host_verb *find_verb(const char *name) /* or NULL */
{
    for (size_t i = 0; i < sizeof verbs / sizeof *verbs; i++)
        if (strcmp(verbs[i].name, name) == 0)
            return &verbs[i];
    return NULL;
}

static bool parse_time(const char *text, int64_t *ret_us)
{
    const st_parse parse = st_parse_timestamp(text, strlen(text), ret_us);
    return (parse == ST_PARSE_OK || parse == ST_PARSE_INEXACT) && *ret_us > 0;
}

static sluice_status read_arguments(cli_run *run, const host_verb *verb, host_backup_call *call, sluice_error *err)
{
    const char *at = cli_text_or(run, HOST_AT, NULL);
    if (!call->config_file && !(verb->place_suffices && call->archive) && verb->run != run_release)
        return pf_fail(err, SLUICE_USAGE, "host: --config is missing");
    if (call->archive && verb->configured)
        return pf_fail(err, SLUICE_USAGE, "host: %s uses the configured %s", verb->name, verb->configured);
    for (unsigned i = 0; i < HOST_OPTIONS; i++) {
        if (is_given(run, i) && option_rules[i].needs_graph && !call->graph)
            return pf_fail(err, SLUICE_USAGE, "host: --%s requires --graph", host_options[i].name);
        if (is_given(run, i) && option_rules[i].verb && strcmp(option_rules[i].verb, verb->name) != 0)
            return pf_fail(err, SLUICE_USAGE, "host: --%s requires host %s", host_options[i].name,
                           option_rules[i].verb);
    }
    if (is_given(run, HOST_TAKE_OVER) && call->graph)
        return pf_fail(err, SLUICE_USAGE, "host: --take-over requires host restore of all graphs");
    if (at && call->from)
        return pf_fail(err, SLUICE_USAGE, "host: --from excludes --at");
    if (at && !parse_time(at, &call->at_us))
        return pf_fail(err, SLUICE_USAGE, "host: --at needs a time, such as 2026-01-31T12:00:00Z");
    return SLUICE_OK;
}

static sluice_status run_host(cli_run *run, sluice_error *err)
{
    const host_verb *verb = find_verb(run->arguments.operands[0]);
    host_backup_call call = {.config_file = cli_text_or(run, HOST_CONFIG, NULL),
                             .archive = run->arguments.operand_count > 1 ? run->arguments.operands[1] : NULL,
                             .failed = warn,
                             .from = cli_text_or(run, HOST_FROM, NULL),
                             .graph = cli_text_or(run, HOST_GRAPH, NULL),
                             .name = cli_text_or(run, HOST_AS, NULL)};
    if (call.archive && strcmp(call.archive, "-") == 0) {
        pf_fail(err, SLUICE_USAGE, "a host's backup is a directory or an s3:// prefix, and cannot be a stream");
        pf_hint(err,
                "`sluice backup GRAPH - > FILE` writes one graph as a tar archive; for a directory named -, write ./-");
        return SLUICE_USAGE;
    }
    if (!call.config_file) /* else host_config_read does */
        pf_temporary_choose(call.archive);
    if (!verb)
        pf_fail(err, SLUICE_USAGE,
                "host: the subcommands are backup, restore, promote, list, verify, uncopied and release");
    else if (read_arguments(run, verb, &call, err) == SLUICE_OK)
        return verb->run(run, &call, err);
    pf_hint(err, "usage: sluice host %s", run->command->operands);
    return SLUICE_USAGE;
}

const cli_command cli_host = {.name = "host",
                              .operands = "backup|restore|promote|list|verify|uncopied|release [PLACE] [--config FILE]",
                              .summary = "Back up or restore a host, promote its standby, or release a graph from it.",
                              .options = host_options,
                              .option_count = HOST_OPTIONS,
                              .least = 1,
                              .most = 2,
                              .run = run_host};
