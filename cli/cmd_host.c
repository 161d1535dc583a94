/*
 * host backup, restore, promote, list and verify: all graphs of a host, with their names, settings and tokens (host/backup/backup.h).
 */
#include "cli/cmd_host_uncopied.h"
#include "cli/error.h"
#include "cli/render.h"
#include "host/backup/backup.h"
#include "host/failover/failover.h"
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
    "{graphs} {graphs=1?graph|graphs} to take over from term {previous_term}; "
    "{last_heard?its owner was last heard at {last_heard}|no heartbeat says when its owner was last heard}\n"
    "{local?commits that were not yet copied are lost for: {local*{.}|, }\n}"
    "{failures*cannot take over {graph}: {message} ({code})\n}"
    "{needed_bytes?{needed_bytes:size} to fetch{missing_bytes?, for which the disk lacks {missing_bytes:size}}\n}";

static void warn(const char *key, const char *name, const sluice_error *error)
{
    cli_note("warning: graph %s (%s): %s (%s)", name, key, error->text[0] ? error->text : error->message,
             sluice_status_name(error->code));
}

static sluice_status render_copies(cli_run *run, const st_node *report, sluice_error *err)
{
    static const cli_column columns[] = {{"graph", "{graph}", 0, 0},
                                         {"state", "{state}", 0, 0},
                                         {"time", "{time}", 0, 0},
                                         {"entry", "{entry}", 0, 0},
                                         {"kept since", "{kept_since?{kept_since}}", 0, 0},
                                         {0}};
    if (strcmp(run->arguments.operands[0], "verify") == 0)
        return cli_render(run, "verified {graphs} {graphs=1?graph|graphs}\n", report, err);
    return cli_render_table(run, columns, op_member_first(report, "copies"), err);
}

static sluice_status render(void *context, const st_node *report, sluice_error *err)
{
    cli_run *run = context;
    if (op_member(report, "copies"))
        return render_copies(run, report, err);
    if (op_member(report, "term"))
        return cli_render(run, promoted, report, err);
    return cli_render(run, strcmp(run->arguments.operands[0], "backup") == 0 ? backed_up : restored, report, err);
}

static sluice_status render_forecast(void *run, const st_node *report, sluice_error *err)
{
    return cli_render(run, forecast, report, err);
}

/* With --json, standard output has one document, so a promotion reports on standard error. */
static sluice_status print_forecast(cli_run *run, const host_backup_call *call, bool dry, sluice_error *err)
{
    cli_json document;
    sluice_status status;
    cli_json_begin(&document);
    st_json_object(&document.json);
    if (dry)
        op_put_bool(&document.json, "dry_run", true);
    else
        op_put_text(&document.json, "event", "forecast");
    PF_GOTO(status, done, host_promotion_forecast(call, dry, &document.json, err));
    st_json_object_end(&document.json);
    if (run->arguments.json && dry)
        return cli_json_end(run, &document, err);
    PF_GOTO(status, done, st_json_end(&document.json, false, err));
    if (run->arguments.json) {
        PF_GOTO(status, done, pf_buffer_append(&document.buffer, "", 1, err));
        cli_say((const char *)document.buffer.data);
    } else {
        PF_GOTO(status, done,
                op_with_document(document.buffer.data, document.buffer.length, render_forecast, run, err));
        status = pf_output_flush(run->out, err);
    }
done:
    pf_buffer_free(&document.buffer);
    return status;
}

static sluice_status run_verb(cli_run *run, const char *verb, host_backup_call *call, sluice_error *err)
{
    bool verifies = strcmp(verb, "verify") == 0, inspects = verifies || strcmp(verb, "list") == 0;
    bool takes_over = cli_option_value(run, HOST_TAKE_OVER)->given,
         promotes = takes_over || strcmp(verb, "promote") == 0;
    cli_json document;
    cli_json_begin(&document);
    st_json_object(&document.json);
    sluice_status status = inspects                       ? host_backup_inspect(call, verifies, &document.json, err)
                           : promotes                     ? host_promote(call, takes_over, err)
                           : strcmp(verb, "restore") == 0 ? host_restore(call, err)
                                                          : host_backup(call, err);
    if (status != SLUICE_OK) {
        pf_buffer_free(&document.buffer);
        return status;
    }
    if (inspects)
        op_put_number(&document.json, "graphs", call->report.graphs);
    else
        host_backup_put(&document.json, &call->report);
    if (strcmp(verb, "restore") == 0)
        op_put_number(&document.json, "revoked_tokens", call->revoked);
    if (!promotes && call->term && !call->graph)
        cli_note("warning: another host owns this backup; with it as the destination, this host refuses writes until "
                 "`sluice host restore --take-over`");
    if (promotes) {
        op_put_number(&document.json, "term", call->term);
        op_put_number(&document.json, "set_aside", call->set_aside);
    }
    st_json_object_end(&document.json);
    if (run->arguments.json)
        return cli_json_end(run, &document, err);
    status = st_json_end(&document.json, false, err);
    if (status == SLUICE_OK)
        status = op_with_document(document.buffer.data, document.buffer.length, render, run, err);
    pf_buffer_free(&document.buffer);
    return status;
}

static bool parse_time(const char *text, int64_t *ret_us)
{
    const st_parse parse = st_parse_timestamp(text, strlen(text), ret_us);
    return (parse == ST_PARSE_OK || parse == ST_PARSE_INEXACT) && *ret_us > 0;
}

static sluice_status run_host(cli_run *run, sluice_error *err)
{
    const char *verb = run->arguments.operands[0];
    host_backup_call call = {.config_file = cli_text_or(run, HOST_CONFIG, NULL),
                             .archive = run->arguments.operand_count > 1 ? run->arguments.operands[1] : NULL,
                             .failed = warn,
                             .from = cli_text_or(run, HOST_FROM, NULL),
                             .graph = cli_text_or(run, HOST_GRAPH, NULL),
                             .name = cli_text_or(run, HOST_AS, NULL)};
    const char *at = cli_text_or(run, HOST_AT, NULL);
    bool restores = strcmp(verb, "restore") == 0;
    bool inspects = strcmp(verb, "list") == 0 || strcmp(verb, "verify") == 0;
    const bool promotes = strcmp(verb, "promote") == 0, dry = cli_option_value(run, HOST_DRY_RUN)->given;
    const bool is_uncopied = strcmp(verb, "uncopied") == 0;
    const char *unwanted = cli_text_or(run, HOST_REMOVE, NULL);
    const char *problem =
        !restores && !inspects && !is_uncopied && strcmp(verb, "backup") != 0 && strcmp(verb, "promote") != 0
            ? "the subcommands are backup, restore, promote, list, verify and uncopied"
        : unwanted && !is_uncopied                         ? "--remove requires host uncopied"
        : call.archive && is_uncopied                      ? "uncopied uses the configured directory"
        : !call.config_file && !(inspects && call.archive) ? "--config is missing"
        : cli_option_value(run, HOST_TAKE_OVER)->given && (!restores || call.graph)
            ? "--take-over requires host restore of all graphs"
        : call.archive && strcmp(verb, "promote") == 0 ? "promote uses the configured destination"
        : call.name && !call.graph                     ? "--as requires --graph"
        : dry && !promotes                             ? "--dry-run requires host promote"
        : call.from && (!call.graph || at)             ? "--from requires --graph, and excludes --at"
        : at && !call.graph                            ? "--at requires --graph"
        : at && !parse_time(at, &call.at_us)           ? "--at needs a time, such as 2026-01-31T12:00:00Z"
        : call.graph && !restores                      ? "--graph requires host restore"
                                                       : NULL;
    if (problem) {
        pf_fail(err, SLUICE_USAGE, "host: %s", problem);
        pf_hint(err, "usage: sluice host %s", run->command->operands);
        return SLUICE_USAGE;
    }
    if (dry)
        return print_forecast(run, &call, true, err);
    sluice_error unreported = {0}; /* it must not prevent a promotion, which has its own checks */
    if (promotes && print_forecast(run, &call, false, &unreported) != SLUICE_OK && unreported.code != SLUICE_USAGE &&
        unreported.code != SLUICE_FENCED)
        cli_note("warning: cannot report what the promotion loses: %s", unreported.message);
    return is_uncopied ? cli_host_uncopied(run, call.config_file, unwanted, err) : run_verb(run, verb, &call, err);
}

const cli_command cli_host = {.name = "host",
                              .operands = "backup|restore|promote|list|verify|uncopied [PLACE] --config FILE",
                              .summary =
                                  "Back up or restore a host's graphs, settings and tokens, or promote its standby.",
                              .options = host_options,
                              .option_count = HOST_OPTIONS,
                              .least = 1,
                              .most = 2,
                              .run = run_host};
