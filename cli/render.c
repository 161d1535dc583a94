#include "cli/render.h"
#include "cli/error.h"
#include "ops/warning.h"
#include "platform/check.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- templates ---- */

/* The first of `stops` outside nested placeholders. */
static const char *skip_to(const char *at, const char *stops)
{
    for (unsigned depth = 0; *at && (depth > 0 || !strchr(stops, *at)); at++)
        depth += (*at == '{') - (*at == '}');
    return at;
}

/* `made` holds a result that is not part of the document. */
static const st_node *look_up(const cli_run *run, const st_node *node, const char *path, size_t length, st_node *made)
{
    char copy[64] = "", *rest = copy;
    PF_ALWAYS(length < sizeof copy);
    memcpy(copy, path, length);
    if (*path == '$' || *path == '@') {
        const op_value value = *path == '$' ? *op_arg(&run->call, copy + 1) : (op_value){.text = node->name};
        *made = (st_node){.kind = value.text ? ST_NODE_STRING : ST_NODE_BOOL,
                          .boolean = value.given,
                          .text = value.text,
                          .length = value.text ? strlen(value.text) : 0};
        return made;
    }
    while (*path != '.' && rest)
        node = op_member(node, strsep(&rest, "."));
    return node;
}

static bool has_text(const st_node *node)
{
    return node && (node->kind == ST_NODE_STRING || node->kind == ST_NODE_NUMBER);
}

static bool is_true(const st_node *node)
{
    if (has_text(node))
        return node->kind == ST_NODE_STRING ? node->length > 0 : strcmp(node->text, "0") != 0;
    return node && (node->kind == ST_NODE_BOOL ? node->boolean : node->first != NULL);
}

static sluice_status append_json(pf_buffer *out, const st_node *node, sluice_error *err)
{
    pf_buffer text = {0};
    sluice_status status = st_node_write(node, ST_JSON_DEPTH, &text, err);
    if (status == SLUICE_OK)
        status = op_append_visible(out, text.data, text.length, err);
    pf_buffer_free(&text);
    return status;
}

static sluice_status append_value(pf_buffer *out, const st_node *node, const char *format, sluice_error *err)
{
    char size[OP_SIZE_TEXT];
    if (strncmp(format, ":json", 5) == 0)
        return node ? append_json(out, node, err) : pf_buffer_append_text(out, "(none)", err);
    if (!has_text(node))
        return SLUICE_OK;
    if (*format != ':')
        return op_append_visible(out, node->text, node->length, err);
    if (strncmp(format, ":size", 5) != 0)
        return pf_buffer_append_format(out, err, "%.*f", format[1] - '0', strtod(node->text, NULL));
    op_size_text(strtoull(node->text, NULL, 10), size);
    return pf_buffer_append_text(out, size, err);
}

/* Up to the end of the part. The depth is that of a constant template. NOLINTNEXTLINE(misc-no-recursion) */
static sluice_status expand(const cli_run *run, const char *at, const st_node *document, pf_buffer *out,
                            sluice_error *err)
{
    for (;; at = skip_to(at, "}") + 1) {
        size_t plain = strcspn(at, "{|}");
        st_node made;
        PF_TRY(pf_buffer_append(out, at, plain, err));
        if (at[plain] != '{')
            return SLUICE_OK;
        at += plain + 1;
        const char *verb = at + strcspn(at, ":?=*}");
        const st_node *node = look_up(run, document, at, (size_t)(verb - at), &made);
        if (*verb == ':' || *verb == '}') {
            PF_TRY(append_value(out, node, verb, err));
            continue;
        }
        const char *first = verb + strcspn(verb, "?*") + 1, *second = skip_to(first, "|}");
        second += *second == '|';
        if (*verb != '*') {
            bool holds = *verb == '?' ? is_true(node)
                                      : has_text(node) && node->length == (size_t)(first - verb - 2) &&
                                            memcmp(node->text, verb + 1, node->length) == 0;
            PF_TRY(expand(run, holds ? first : second, document, out, err));
            continue;
        }
        for (const st_node *item = node ? node->first : NULL; item; item = item->next) {
            PF_TRY(expand(run, first, item, out, err));
            PF_TRY(expand(run, item->next ? second : "", item, out, err));
        }
    }
}

sluice_status cli_render(cli_run *run, const char *template, const st_node *document, sluice_error *err)
{
    pf_buffer text = {0};
    sluice_status status = expand(run, template, document, &text, err);
    if (status == SLUICE_OK && text.length > 0)
        status = cli_write(run, text.data, text.length, err);
    pf_buffer_free(&text);
    return status;
}

/* ---- tables ---- */

static sluice_status begin_table(cli_run *run, const cli_column *columns, sluice_error *err)
{
    uint32_t count = 0;
    while (columns[count].head)
        count++;
    PF_TRY(op_table_begin(run->out, count, &run->table, err));
    for (uint32_t i = 0; i < count; i++) {
        if (columns[i].style & CLI_RIGHT)
            op_table_right(&run->table, i);
        if (columns[i].style & CLI_CUT)
            op_table_may_cut(&run->table, i);
        op_table_may_drop(&run->table, i, columns[i].drop);
        PF_TRY(op_table_text(&run->table, columns[i].head, err));
    }
    return SLUICE_OK;
}

sluice_status cli_render_row(cli_run *run, const cli_column *columns, const st_node *document, sluice_error *err)
{
    pf_buffer cell = {0};
    sluice_status status = run->table.columns > 0 ? SLUICE_OK : begin_table(run, columns, err);
    for (; document && columns->head && status == SLUICE_OK; columns++) {
        cell.length = 0;
        status = expand(run, columns->text, document, &cell, err);
        if (status == SLUICE_OK)
            status = op_table_cell(&run->table, cell.data ? (const char *)cell.data : "", cell.length, err);
    }
    pf_buffer_free(&cell);
    return status;
}

sluice_status cli_end_table(cli_run *run, sluice_error *err)
{
    sluice_status status = run->table.columns > 0 ? op_table_end(&run->table, err) : SLUICE_OK;
    op_table_free(&run->table);
    return status;
}

sluice_status cli_render_table(cli_run *run, const cli_column *columns, const st_node *first, sluice_error *err)
{
    PF_TRY(begin_table(run, columns, err));
    for (const st_node *row = first; row; row = row->next)
        PF_TRY(cli_render_row(run, columns, row, err));
    return cli_end_table(run, err);
}

/* ---- the receivers of a call ---- */

static sluice_status on_document(void *context, const st_node *document, sluice_error *err)
{
    cli_run *run = context;
    run->rendered = true;
    cli_progress_clear(&run->progress);
    if (run->form->render)
        return run->form->render(run, document, err);
    if (run->form->columns)
        return cli_render_row(run, run->form->columns, document, err);
    return document ? cli_render(run, run->form->text, document, err) : SLUICE_OK;
}

static sluice_status show_event(void *context, const st_node *event, sluice_error *err)
{
    cli_run *run = context;
    const char *kind = cli_node_text(event, "event"), *text = cli_node_text(event, "text");
    (void)err;
    if (strcmp(kind, "progress") == 0) {
        cli_progress_show(&run->progress, event);
        return SLUICE_OK;
    }
    cli_progress_clear(&run->progress);
    if (strcmp(kind, "reject") == 0)
        cli_note("%s:%s: %s (%s)", cli_node_text(event, "input"), cli_node_text(event, "line"), text,
                 cli_node_text(event, "code"));
    else if (strcmp(kind, "note") == 0 && op_is_doubt(cli_node_text(event, "code")) && op_is_strict(&run->call))
        cli_note("%s [%s]", text, cli_node_text(event, "code"));
    else if (strcmp(kind, "note") == 0)
        cli_note("%s", text);
    else if (strcmp(kind, "info") == 0)
        cli_say(text);
    return SLUICE_OK;
}

static void on_event(void *context, const char *json)
{
    static const char progress[] = "{\"event\":\"progress\"";
    const cli_run *run = context;
    bool verbatim = run->arguments.json && strncmp(json, progress, sizeof progress - 1) == 0;
    if (verbatim || op_with_document(json, strlen(json), show_event, context, NULL) != SLUICE_OK)
        cli_say(json); /* also what a dying runner printed */
}

void cli_render_begin(cli_run *run)
{
    op_call *call = &run->call;
    call->out = run->out;
    call->context = call->each_context = run;
    call->event = on_event;
    call->detail = !run->arguments.json;
    if (call->detail && (run->form->text || run->form->columns || run->form->render))
        call->each = on_document;
}

sluice_status cli_render_end(cli_run *run, sluice_error *err)
{
    if (run->call.each && !run->rendered)
        PF_TRY(on_document(run, NULL, err));
    return cli_end_table(run, err);
}
