/* See shell_batches.h. */
#include "cli/shell_batches.h"

#include "platform/check.h"
#include "platform/process/memory.h"
#include <ctype.h>
#include <strings.h>

#define SPACES            " \t\r\n"
#define JOINED_START      "UNWIND $rows "
#define JOINED_BYTES      ((uint64_t)16 << 20) /* of rows, as JSON */
#define TRANSACTION_BYTES ((uint64_t)16 << 20) /* a larger transaction of the dump is not held */
#define MEMORY_PER_BYTE   64u                  /* of --memory, for each byte of rows */

typedef enum step_kind { OTHER, BEGIN, BATCH, COMMIT } step_kind;

typedef struct held_step {
    step_kind kind;
    size_t lines; /* before it */
    cli_restore_step_ids ids;
    char *text;
    char *joined_text;   /* of a batch: its action after JOINED_START */
    char *parameter;     /* of a batch: NAME=[ROWS] */
    bool uses_parameter; /* `text` does; otherwise it has the rows itself */
} held_step;

struct cli_batches {
    PF_ARRAY(held_step) steps;
    size_t complete;                    /* the steps of the complete units, which come first */
    uint64_t bytes, open_bytes;         /* of the complete units, and of the open one */
    uint64_t failed_bytes;              /* of the last joined transaction that failed; 0: none has */
    char operation[CLI_OPERATION_TEXT]; /* that the next unit inherits; or empty */
};

sluice_status cli_batches_open(cli_batches **ret_batches, sluice_error *err)
{
    return PF_NEW(*ret_batches, 1, err);
}

static void free_step(held_step *step)
{
    free(step->text);
    free(step->joined_text);
    free(step->parameter);
}

static void forget_steps(cli_batches *batches)
{
    while (batches->steps.count > 0)
        free_step(&batches->steps.items[--batches->steps.count]);
    batches->complete = batches->bytes = batches->open_bytes = 0;
}

void cli_batches_close(cli_batches *batches)
{
    if (!batches)
        return;
    forget_steps(batches);
    PF_ARRAY_FREE(&batches->steps);
    free(batches);
}

/* ---- running ---- */

static bool has_failed(const cli_shell_state *shell)
{
    return shell->run->exit_status != 0;
}

/* Runs a text with the mark of a held step, under the inherited id. */
static sluice_status run_as(cli_shell_state *shell, const held_step *step, char *text, const char *parameters,
                            sluice_error *err)
{
    cli_restore *restore = shell->restore;
    const cli_restore_step_ids current = restore->ids;
    restore->ids = step->ids;
    memcpy(restore->ids.operation, restore->batches->operation, sizeof restore->ids.operation);
    shell->own_parameters = parameters;
    const sluice_status status = cli_shell_run_step(shell, text, err);
    shell->own_parameters = NULL;
    restore->ids = current;
    return status;
}

/* Runs `text` with the rows of the batches from `first` to `last` as the parameter `name`. */
static sluice_status run_with_rows(cli_shell_state *shell, const held_step *first, const held_step *last, char *text,
                                   int name_length, const char *name, sluice_error *err)
{
    pf_buffer json = {0};
    size_t bytes = (size_t)name_length + sizeof "{\"\":[]}";
    sluice_status status;
    for (const held_step *step = first; step <= last; step++)
        bytes += step->kind == BATCH ? strlen(step->parameter) : 0;
    PF_TRY(pf_buffer_reserve(&json, bytes, err)); /* growing would copy the rows twice more */
    pf_memory_to_fill(json.data, bytes);
    PF_GOTO(status, done, pf_buffer_append_format(&json, err, "{\"%.*s\":[", name_length, name));
    for (const held_step *step = first; step <= last; step++) {
        if (step->kind != BATCH)
            continue;
        const char *rows = strchr(step->parameter, '[') + 1;
        PF_GOTO(status, done, pf_buffer_append_text(&json, rows, err));
        json.data[json.length - 1] = ','; /* was the bracket */
    }
    json.length--;
    PF_GOTO(status, done, pf_buffer_append(&json, "]}", sizeof "]}", err));
    status = run_as(shell, last, text, (const char *)json.data, err);
done:
    pf_buffer_free(&json);
    return status;
}

static sluice_status run_transaction(cli_shell_state *shell, const held_step *first, const held_step *last,
                                     sluice_error *err)
{
    char begin[] = ":begin", commit[] = ":commit";
    PF_TRY(run_as(shell, last, begin, "{}", err));
    for (const held_step *step = first; step <= last && !has_failed(shell); step++) {
        const held_step *start = step;
        if (start->kind != BATCH)
            continue;
        while (step < last && (step[1].kind != BATCH || strcmp(step[1].joined_text, start->joined_text) == 0))
            step++;
        PF_TRY(run_with_rows(shell, start, step, start->joined_text, (int)strlen("rows"), "rows", err));
    }
    return has_failed(shell) ? SLUICE_OK : run_as(shell, last, commit, "{}", err);
}

/* Clears *ret_is_done after a failure that single steps may avoid, or else will report. */
static sluice_status try_joined(cli_shell_state *shell, const held_step *first, const held_step *last,
                                bool *ret_is_done, sluice_error *err)
{
    sluice_error failure = {0};
    shell->failure = &failure;
    *ret_is_done = run_transaction(shell, first, last, &failure) == SLUICE_OK && !has_failed(shell);
    shell->failure = NULL;
    shell->run->exit_status = 0;
    cli_transaction_close(shell->transaction);
    shell->transaction = NULL;
    if (*ret_is_done || (failure.code != SLUICE_CANCELLED && failure.committed != SLUICE_TRUE))
        return SLUICE_OK;
    *err = failure;
    return failure.code;
}

static void choose_operation(cli_batches *batches, const held_step *first)
{
    if (!batches->operation[0])
        memcpy(batches->operation, first->ids.operation, sizeof batches->operation);
}

/* The id is used up only if the units that end with this step have made a commit. */
static sluice_status finish_units(cli_shell_state *shell, const held_step *last, sluice_error *err)
{
    bool has_commit = false;
    PF_TRY(cli_restore_find_commit(shell, last->ids.steps, &has_commit, err));
    if (has_commit)
        shell->restore->batches->operation[0] = '\0';
    return SLUICE_OK;
}

static sluice_status run_single(cli_shell_state *shell, const held_step *step, sluice_error *err)
{
    shell->lines = step->lines;
    choose_operation(shell->restore->batches, step);
    if (step->uses_parameter)
        PF_TRY(run_with_rows(shell, step, step, step->text, (int)strcspn(step->parameter, "="), step->parameter, err));
    else
        PF_TRY(run_as(shell, step, step->text, "{}", err));
    if (has_failed(shell) || shell->transaction)
        return SLUICE_OK;
    return finish_units(shell, step, err);
}

static sluice_status run_held(cli_shell_state *shell, sluice_error *err)
{
    cli_batches *batches = shell->restore->batches;
    const held_step *steps = batches->steps.items;
    const size_t lines = shell->lines;
    bool is_joined = false;
    if (batches->complete > 1) {
        shell->lines = steps->lines;
        choose_operation(batches, steps);
        PF_TRY(try_joined(shell, steps, &steps[batches->complete - 1], &is_joined, err));
        if (is_joined)
            PF_TRY(finish_units(shell, &steps[batches->complete - 1], err));
        else
            batches->failed_bytes = batches->bytes;
    }
    for (size_t i = is_joined ? batches->complete : 0; i < batches->steps.count; i++) {
        PF_TRY(run_single(shell, &steps[i], err));
        if (has_failed(shell))
            return SLUICE_OK;
    }
    shell->lines = lines;
    return SLUICE_OK;
}

sluice_status cli_batches_flush(cli_shell_state *shell, sluice_error *err)
{
    const sluice_status status = run_held(shell, err);
    forget_steps(shell->restore->batches);
    return status;
}

/* ---- holding ---- */

static bool is_command(const char *text, const char *name)
{
    if (*text != ':')
        return strcasecmp(text, name) == 0;
    text++;
    return strncasecmp(text, name, strlen(name)) == 0 && !text[strlen(name) + strspn(text + strlen(name), SPACES ";")];
}

/* Appends NAME=JSON for the list that follows UNWIND, and sets *ret_action; to NULL if the list is anything but data. */
static sluice_status read_rows(const cli_shell_state *shell, const char *list, pf_buffer *parameter,
                               const char **ret_action, sluice_error *err)
{
    size_t length = 0;
    *ret_action = NULL;
    if (*list != '$') {
        PF_TRY(pf_buffer_append_text(parameter, "rows=", err));
        return op_dump_translate_literal(list, parameter, ret_action, err);
    }
    const char *name = list + 1;
    while (isalnum((unsigned char)name[length]) || name[length] == '_')
        length++;
    for (size_t i = 0; i < shell->parameters.count && !shell->has_unparsed_parameter; i++) {
        const char *item = shell->parameters.items[i];
        if (strncmp(item, name, length) == 0 && item[length] == '=') {
            *ret_action = name + length + strspn(name + length, SPACES);
            return pf_buffer_append_text(parameter, item, err);
        }
    }
    return SLUICE_OK;
}

static bool is_batch(const cli_batches *batches, const char *joined_text)
{
    for (size_t i = batches->steps.count; i-- > 0;)
        if (batches->steps.items[i].kind == BATCH)
            return strcmp(batches->steps.items[i].joined_text, joined_text) == 0 || op_dump_is_batch(joined_text);
    return op_dump_is_batch(joined_text);
}

/* Sets the step's kind if the statement is a batch with at least one row. */
static sluice_status read_batch(const cli_shell_state *shell, const char *text, held_step *step, sluice_error *err)
{
    pf_buffer parameter = {0}, joined_text = {0};
    const char *action = NULL;
    sluice_status status;
    if (strncasecmp(text, "UNWIND ", strlen("UNWIND ")) != 0)
        return SLUICE_OK;
    const char *list = text + strlen("UNWIND ");
    PF_GOTO(status, done, read_rows(shell, list, &parameter, &action, err));
    if (!action || strncasecmp(action, "AS ", strlen("AS ")) != 0)
        goto done;
    PF_GOTO(status, done, pf_buffer_append(&parameter, "", 1, err));
    PF_GOTO(status, done, pf_buffer_append_format(&joined_text, err, JOINED_START "%s%c", action, '\0'));
    const char *rows = strchr((const char *)parameter.data, '=') + 1;
    if (rows[0] == '[' && rows[1] != ']' && is_batch(shell->restore->batches, (const char *)joined_text.data)) {
        step->kind = BATCH;
        step->uses_parameter = *list == '$';
    }
done:
    step->parameter = (char *)parameter.data;
    step->joined_text = (char *)joined_text.data;
    return status;
}

static sluice_status classify(const cli_shell_state *shell, const char *text, held_step *step, sluice_error *err)
{
    const cli_batches *batches = shell->restore->batches;
    const bool is_open = batches->steps.count > batches->complete;
    if (shell->transaction || shell->sources > 0 || batches->open_bytes > TRANSACTION_BYTES)
        return SLUICE_OK;
    if (!is_open && is_command(text, "begin"))
        step->kind = BEGIN;
    else if (is_open && is_command(text, "commit"))
        step->kind = COMMIT;
    else
        return read_batch(shell, text, step, err);
    return SLUICE_OK;
}

/* A failure may have come from a limit on size, so later commits are smaller. */
static uint64_t choose_joined_bytes(const cli_shell_state *shell)
{
    const uint64_t failed = shell->restore->batches->failed_bytes, memory = cli_shell_memory(shell);
    uint64_t bytes = JOINED_BYTES;
    if (memory > 0 && bytes > memory / MEMORY_PER_BYTE)
        bytes = memory / MEMORY_PER_BYTE;
    if (failed > 0 && bytes > failed / 4)
        bytes = failed / 4;
    return bytes;
}

/* Takes over the step's texts if it succeeds. */
static sluice_status hold(cli_batches *batches, held_step *step, const char *text, sluice_error *err)
{
    const bool is_open = batches->steps.count > batches->complete;
    if (!(step->text = strdup(text)))
        return pf_fail_memory(err);
    PF_TRY(PF_ARRAY_PUSH(&batches->steps, err, *step));
    batches->open_bytes += sizeof *step + strlen(step->kind == BATCH ? step->parameter : text);
    if (step->kind == COMMIT || (step->kind == BATCH && !is_open)) {
        batches->complete = batches->steps.count;
        batches->bytes += batches->open_bytes;
        batches->open_bytes = 0;
    }
    *step = (held_step){0};
    return SLUICE_OK;
}

sluice_status cli_batches_offer(cli_shell_state *shell, char *text, bool *ret_is_taken, sluice_error *err)
{
    cli_batches *batches = shell->restore->batches;
    held_step step = {.lines = shell->lines, .ids = shell->restore->ids};
    sluice_status status;
    *ret_is_taken = false;
    if (cli_restore_skips(shell))
        return SLUICE_OK;
    if (strncmp(text, ":param ", strlen(":param ")) == 0) /* held batches have copies of their rows */
        PF_TRY(cli_shell_param_literal(shell, text + strlen(":param "), ret_is_taken, err));
    if (*ret_is_taken)
        return SLUICE_OK;
    PF_GOTO(status, done, classify(shell, text, &step, err));
    *ret_is_taken = step.kind != OTHER;
    if (*ret_is_taken) {
        PF_GOTO(status, done, hold(batches, &step, text, err));
        if (batches->complete == batches->steps.count && batches->bytes >= choose_joined_bytes(shell))
            status = cli_batches_flush(shell, err);
    } else {
        status = cli_batches_flush(shell, err);
        batches->operation[0] = '\0';
    }
done:
    free_step(&step);
    return status;
}
